package deploy

import (
	"context"
	"slices"

	"ringside/actions"
	"ringside/actions/services"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
)

// Guards returns a check that stops a deploy, or its rollback, from touching a colour that has
// since gone live. A deploy that also swaps moves users away first.
func Guards(w services.World) []actions.Guard {
	return []actions.Guard{{Name: "live", Check: func(ctx context.Context, env *actions.Env, plan *actions.Plan) actions.Answer {
		var answers []actions.Answer
		for _, p := range actions.DetailsOf[*params](plan) {
			answers = append(answers, p.checkIdle(ctx, env, w, plan))
		}
		return actions.Join("live", answers...)
	}}}
}

func (p *params) checkIdle(ctx context.Context, env *actions.Env, w services.World, plan *actions.Plan) actions.Answer {
	var silent []string
	s, err := services.Find(env, fleet.Target{Name: p.Service})
	if err == nil {
		silent, err = services.FindUsers(ctx, services.Without{World: w, Silent: p.Behind}, s, p.Colour) // the plan itself switches the proxies that missed a switch
	}
	if err != nil {
		return actions.Found(actions.NewFinding("live", actions.Block, p.Service, err.Error()))
	}
	if silent == nil {
		return actions.Found().Or("live/idle", "no proxy sends users to "+string(p.Colour), env.Now())
	}

	untouched := plan.Origin == nil || len(plan.Origin.Changed()) == 0
	var unseen []actions.Finding
	for _, name := range silent {
		namedByPlan := untouched && slices.Contains(p.Silent, name)
		startedByPlan := slices.ContainsFunc(p.Setups, func(x proxySetup) bool { return x.Proxy == name && x.isPending() })
		if !namedByPlan && !startedByPlan && !slices.Contains(p.Behind, name) {
			unseen = append(unseen, actions.NotChecked("live/unread", s.Name+"/"+name, "does not answer, and may send users to "+string(p.Colour)).Advise("; see ", advice.Command("check")))
		}
	}
	return actions.FoundIfAny(unseen)
}
