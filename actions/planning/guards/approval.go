package guards

import (
	"context"

	"ringside/actions"
	"ringside/actions/planning/approval"
	"ringside/backends/base/secrets"
)

// checkApproval says whether a plan needs a colleague's approval, given its other findings.
func checkApproval(_ context.Context, env *actions.Env, p *actions.Plan) actions.Answer {
	if env.Fleet == nil || env.Fleet.Team == nil {
		return actions.DoesNotApply
	}

	refuse := func(key, text string) actions.Answer {
		return actions.Found(actions.Finding{Guard: "approval", Key: key, Level: actions.Block, Firm: true, Text: text})
	}

	switch err := approval.CheckRules(env.Actions, approval.RulesFor(env, env.Actions, p)); {
	case err != nil:
		return refuse("rule", err.Error())
	case !approval.IsNeeded(env, env.Actions, p):
		return actions.DoesNotApply
	case env.Team == nil || actions.HasFinding(p.Findings, actions.TeamUnread):
		return refuse("unread", "needs a colleague's approval, which is impossible without the team's database")
	case actions.HasFinding(p.Findings, "secret") || secrets.Mask(string(p.Params)) != string(p.Params):
		return refuse("secret", "needs a colleague's approval, but contains a secret that a request cannot store; keep the secret in a file on the hosts")
	}
	return actions.Found(actions.NewFinding(approval.FindingNeeded, actions.Note, "", "needs a colleague's approval: confirming it sends a request"))
}
