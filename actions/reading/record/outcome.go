package record

import (
	"cmp"
	"slices"
)

// Trial is a test that a release can fail. Trials are stored, so they never change.
type Trial string

// Trials, in the order in which a release meets them.
const (
	Gate   Trial = "gate"
	Canary Trial = "canary"
	Watch  Trial = "watch"

	// Rollback is a person's verdict. The release that users leave fails it, and the one that they get passes.
	Rollback Trial = "rollback"
)

// Verdict says of a release that it has failed the trial: "failed its gate".
func (t Trial) Verdict() string {
	if t == Rollback {
		return "was rolled back"
	}
	return "failed its " + string(t)
}

// State is like Verdict, for a table: "gate failed".
func (t Trial) State() string {
	if t == Rollback {
		return "rolled back"
	}
	return string(t) + " failed"
}

// Outcome is the result of one trial.
type Outcome struct {
	Release string `json:"release"` // the run that deployed it
	Run     string `json:"run"`     // the run that tested it
	Trial   Trial  `json:"trial"`
	Failed  bool   `json:"failed,omitempty"`
	At      int64  `json:"at"` // Unix time in milliseconds

	By  string `json:"by,omitempty"` // who rolled it back
	Why string `json:"why,omitempty"`
}

// RolledBack returns a person's rollback of a release, unless users have been given it again since, or nil.
// It goes by the release and not by its image, since its settings may have been at fault.
func (h History) RolledBack(run string) *Outcome {
	original := h.Original(run)
	for i, o := range h.Outcomes {
		decides := o.Trial == Rollback || o.Trial == Watch && !o.Failed
		if !decides || h.Original(o.Release) != original {
			continue
		}
		if o.Failed {
			return &h.Outcomes[i]
		}
		return nil
	}
	return nil
}

// Original returns the run of the release that a release repeats, or else its own.
func (h History) Original(run string) string {
	if r := h.Release(run); r != nil {
		return cmp.Or(r.Repeats, run)
	}
	return run
}

// Failure returns the newest failure of a release or its digest that no later trial has made good, or
// nil. A gate does not make good what only users' requests had shown. A release that has passed its
// watch is not blamed for the same digest with other settings.
func (h History) Failure(run, digest string) *Outcome {
	return cmp.Or(h.failedTest(run, digest), h.RolledBack(run))
}

func (h History) failedTest(run, digest string) *Outcome {
	proven := slices.ContainsFunc(h.Outcomes, func(o Outcome) bool { return o.Release == run && o.Trial == Watch && !o.Failed })

	passedGate := false
	for i, o := range h.Outcomes {
		other := h.Release(o.Release)
		sameImage := other != nil && digest != "" && other.Digest == digest
		concerns := o.Release == run || sameImage && !proven

		switch {
		case !concerns, o.Trial == Rollback:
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
