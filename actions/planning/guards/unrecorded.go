package guards

import (
	"errors"

	"ringside/actions"
)

// NeedsNoLedger reports whether an action that is not urgent still runs if the ledger is broken, as on a full
// disk. A restart may be what ends an outage, and it leaves nothing to roll back.
func NeedsNoLedger(action string) bool { return action == "container.restart" }

// MayRunUnrecorded reports whether a plan runs even if the ledger cannot record it.
func MayRunUnrecorded(p *actions.Plan) bool { return p.Hurries() || NeedsNoLedger(p.Kind) }

// answerUnreadLedger returns the finding of a guard that cannot read the ledger. For a plan that NeedsNoLedger,
// that is only a note, as it is for a rollback.
func answerUnreadLedger(p *actions.Plan, f actions.Finding, err error) actions.Answer {
	if NeedsNoLedger(p.Kind) && errors.Is(err, actions.ErrBrokenLedger) {
		f = actions.NewFinding(f.ID(), actions.Note, f.Subject, "not checked: "+f.Text)
		f.Leads = true
	}
	return actions.Found(f)
}
