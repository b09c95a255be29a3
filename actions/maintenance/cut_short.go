package maintenance

import (
	"context"
	"slices"

	"ringside/actions"
	"ringside/backends/fleet"
)

// warnOfCutShortRuns names the hosts that a dead run has left in the middle of a wave, if that run shares
// a host with this plan. Only its resume finishes them, and that would reboot the shared host again.
func (b *builder) warnOfCutShortRuns(ctx context.Context) {
	holds, _ := b.env.Ledger.Holds(ctx) // others has reported a failure
	for _, hold := range holds {
		if hold.TurnIn() == "" || b.has(hold.Target.Name) { // the plan says that it leaves that one out
			continue
		}

		run, err := b.env.Ledger.Run(ctx, hold.TurnIn())
		sharesHost := slices.ContainsFunc(run.Targets, func(t fleet.Target) bool { return t.Kind == fleet.KindHost && b.has(t.Name) })
		if err != nil || run.Alive || !sharesHost {
			continue
		}
		f := actions.NewFinding("maintenance/cut-short", actions.Warn, hold.Target.Name, "stays out of service: run "+run.ID+" was cut short there")
		b.findings = append(b.findings, f.AdviseContinuing("; to finish it and that run's other hosts: ", &run))
	}
}
