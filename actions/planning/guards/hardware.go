package guards

import (
	"context"

	"ringside/actions"
	"ringside/backends/base/human"
)

// nameHardwareFaults notes the recorded faults of the hosts that a plan restarts.
func nameHardwareFaults(_ context.Context, env *actions.Env, p *actions.Plan) actions.Answer {
	if env.RecordedFaults == nil {
		return actions.DoesNotApply
	}

	var found []actions.Finding
	for _, host := range actions.TargetsOf(p.EffectsAhead(), func(e actions.Effect) bool { return e.Boots() && e.Restarts() }) {
		if faults := env.RecordedFaults(host.Name); len(faults) > 0 {
			f := actions.NewFinding("hardware/faults", actions.Note, host.Name, "restarts with faulty hardware: "+human.Few(faults, 3))
			f.Leads = true
			found = append(found, f)
		}
	}
	return actions.FoundIfAny(found)
}
