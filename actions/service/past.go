package service

import (
	"context"
	"encoding/json"
	"strings"

	"ringside/actions"
	"ringside/backends/fleet"
	"ringside/backends/impact"
)

// Runs returns a service's most recent runs. An unreadable ledger counts as empty.
func Runs(ctx context.Context, env *actions.Env, s fleet.Service) []actions.RunRecord {
	if env.Ledger == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, AnswerLimit)
	defer cancel()
	runs, _ := env.Ledger.Runs(ctx, actions.RunQuery{Target: s.Target().Key(), Limit: 50})
	return runs
}

// Gates maps the ID of each run that deployed a release to that release's latest gate step,
// from either the deploy or a later swap. runs must be sorted newest first. Releases with no
// gate in runs are omitted.
func Gates(runs []actions.RunRecord) map[string]*actions.StepRecord {
	out := map[string]*actions.StepRecord{}
	for i := range runs {
		for k := range runs[i].Steps {
			s := &runs[i].Steps[k]
			if !strings.HasPrefix(s.Name, "gate of ") || !strings.HasPrefix(runs[i].Kind, "service.") {
				continue
			}
			by := deployedBy(&runs[i])
			if out[by] == nil && by != "" {
				out[by] = s
			}
			break
		}
	}
	return out
}

// deployedBy returns the ID of the run that deployed the release that r tested.
func deployedBy(r *actions.RunRecord) string {
	if r.Kind == "service.deploy" {
		return r.ID
	}
	var p struct {
		Will impact.Release `json:"will"`
	}
	if json.Unmarshal(r.Params, &p) != nil { // written by a different version
		return ""
	}
	return p.Will.Run
}
