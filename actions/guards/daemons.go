package guards

import (
	"context"
	"slices"

	"ringside/actions"
	"ringside/actions/impact"
	"ringside/actions/present"
)

// nameDaemons says what runs on the hosts that a plan takes down. Every host runs something, so it
// is only a note. So is a host that does not answer, since that is often why it is switched.
func nameDaemons(_ context.Context, env *actions.Env, p *actions.Plan) actions.Answer {
	if env.State == nil || p.TakesTurns() {
		return actions.DoesNotApply
	}

	silent := actions.DetailsOf[impact.FoundSilent](p)
	var found []actions.Finding
	for _, host := range impact.OutageOf(p.EffectsAhead()).Hosts {
		if slices.Contains(silent, impact.FoundSilent(host)) {
			continue
		}

		reading := present.Host(env.Fleet, env.State(), host)
		if reading.Facts != nil {
			found = append(found, impact.DescribeDaemons(host, reading.Facts)...)
		}
		if reading.Err != nil {
			found = append(found, actions.NewFinding("daemons/unread", actions.Note, host, "what runs there now is unknown: it gave no answer over SSH"))
		}
	}
	return actions.FoundIfAny(found)
}
