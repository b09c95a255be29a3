package record

import "slices"

// Trial is a test that a release can fail. Trials are stored, so they never change.
type Trial string

// Trials, in the order in which a release meets them.
const (
	Gate   Trial = "gate"
	Canary Trial = "canary"
	Watch  Trial = "watch"
)

// Outcome is the result of one trial.
type Outcome struct {
	Release string `json:"release"` // the run that deployed it
	Run     string `json:"run"`     // the run that tested it
	Trial   Trial  `json:"trial"`
	Failed  bool   `json:"failed,omitempty"`
	At      int64  `json:"at"` // Unix time in milliseconds
}

// Failure returns the newest failure of a release or its digest that no later trial has made good, or
// nil. A gate does not make good what only users' requests had shown. A release that has passed its
// watch is not blamed for the same digest with other settings.
func (h History) Failure(run, digest string) *Outcome {
	proven := slices.ContainsFunc(h.Outcomes, func(o Outcome) bool { return o.Release == run && o.Trial == Watch && !o.Failed })

	passedGate := false
	for i, o := range h.Outcomes {
		other := h.Release(o.Release)
		sameImage := other != nil && digest != "" && other.Digest == digest
		concerns := o.Release == run || sameImage && !proven

		switch {
		case !concerns:
		case o.Failed && (o.Trial != Gate || !passedGate):
			return &h.Outcomes[i]
		case o.Trial == Watch:
			return nil
		default:
			passedGate = true
		}
	}
	return nil
}
