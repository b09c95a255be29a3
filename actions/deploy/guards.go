package deploy

import (
	"context"
	"encoding/json"

	"ringside/actions"
	"ringside/actions/service"
	"ringside/backends/fleet"
)

// Guards returns a check that stops a resumed or rolled-back deploy from touching a colour
// that has since gone live. A deploy that also swaps moves users away first.
func Guards(w service.World) []actions.Guard {
	return []actions.Guard{{Name: "live", Check: func(ctx context.Context, env *actions.Env, plan *actions.Plan) actions.Answer {
		var p params
		if plan.Kind != "service.deploy" || json.Unmarshal(plan.Params, &p) != nil || p.Swap != nil {
			return actions.DoesNotApply
		}
		s, err := service.Find(env, fleet.Target{Name: p.Service})
		if err == nil {
			err = service.Used(ctx, service.Without{World: w, Silent: p.Behind}, s, p.Colour) // the plan itself switches the proxies that missed a switch
		}
		if err == nil {
			return actions.Found().Or("live/idle", "no proxy that answers sends users to "+string(p.Colour), env.Now())
		}
		return actions.Found(actions.Finding{Guard: "live", Level: actions.Block, Subject: p.Service, Text: err.Error()})
	}}}
}
