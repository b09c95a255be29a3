package timeline

import (
	"strings"
	"time"

	"ringside/actions"
	"ringside/actions/planning/approval"
	"ringside/backends/base/human"
	"ringside/backends/base/sanitize"
	"ringside/backends/fleet"
)

// TargetsOf returns the targets of a run and of its steps, each once.
func TargetsOf(run actions.RunRecord) []fleet.Target {
	effects := actions.Changes.On(run.Targets...)
	for _, s := range run.Steps {
		effects = append(effects, actions.Effect{Target: s.Target})
		effects = append(effects, s.Effects...)
	}
	return actions.TargetsOf(effects, func(e actions.Effect) bool { return e.Target.Name != "" })
}

// RunBegan returns the event for the start of a run's latest execution. The reason and the override
// are those of that execution alone.
func RunBegan(run actions.RunRecord, at time.Time, reason, override string) Event {
	e := ofRun(run, at, Started)
	e.Reason = reason
	if override != "" {
		e.Reason = strings.TrimPrefix(reason+"; override: "+override, "; ")
	}

	switch {
	case len(run.Earlier) == 0:
	case run.Dismissed():
		e.Verb, e.Text = Dismissed, "dismiss: "+run.Title
	case run.Back:
		e.Verb, e.Text = RolledBack, "roll back: "+run.Title
	default:
		e.Verb, e.Text = Resumed, "resume: "+run.Title
	}
	return e
}

// RunEnded returns the event for the end of a run's latest execution. Its Value is the status.
func RunEnded(run actions.RunRecord) Event {
	e := ofRun(run, run.Ended, Ended)
	e.Value, e.Reason = string(run.Status), sanitize.Line(run.Error)
	if len(run.Paused()) > 0 {
		e.Value = "paused"
	}
	e.Text = e.Value + ": " + run.Title
	return e
}

func ofRun(run actions.RunRecord, at time.Time, verb string) Event {
	return Event{ID: Identify(run.ID, len(run.Earlier), run.Actor.Session, verb), At: at, Kind: Run, Verb: verb,
		Targets: TargetsOf(run), Text: run.Title, By: run.Actor.User, Run: run.ID, Detail: run.Kind}
}

// HoldPlaced returns the event for a new or renewed hold.
func HoldPlaced(h actions.Hold) Event {
	text := "on hold until removed"
	if !h.Until.IsZero() {
		text = "on hold for " + human.Span(h.Until.Sub(h.Since).Round(time.Second))
	}
	if h.Loud {
		text += ", silencing no alerts"
	}
	return Event{ID: Identify(h.Key(), h.Since.UnixNano()), At: h.Since, Kind: Hold, Verb: "placed", Targets: []fleet.Target{h.Target}, Text: text, By: h.By, Reason: h.Why}
}

// HoldExpired returns the event for a hold whose time is over.
func HoldExpired(h actions.Hold) Event {
	return Event{ID: Identify(h.Key(), h.Since.UnixNano(), Ended), At: h.Until, Kind: Hold, Verb: "expired", Targets: []fleet.Target{h.Target},
		Text: "expired: the hold by " + h.By, Reason: h.Why}
}

// HoldReleased returns the event for a release. It has the ID of the expiry, since a hold ends once.
func HoldReleased(h actions.Hold, by string, at time.Time) Event {
	e := HoldExpired(h)
	e.At, e.By = at, by
	e.Verb, e.Text = "released", "removed the hold by "+h.By
	return e
}

// AckPlaced returns the event for an acknowledgement.
func AckPlaced(a actions.Ack) Event {
	return Event{ID: Identify(a.Key(), a.Since.UnixNano()), At: a.Since, Kind: Ack, Verb: "placed", Targets: Unfold(a.Subject), Problem: a.Problem,
		Text: "acknowledged " + a.DescribeEnd() + ": " + a.Text, By: a.By, Reason: a.Note}
}

// AckReleased returns the event for the early end of an acknowledgement.
func AckReleased(a actions.Ack, by string, at time.Time) Event {
	return Event{ID: Identify(a.Key(), a.Since.UnixNano(), Ended), At: at, Kind: Ack, Verb: "released", Targets: Unfold(a.Subject), Problem: a.Problem,
		Text: "no longer acknowledged: " + a.Text, By: by}
}

// RequestChanged returns the event for a request for approval, or for an answer to it.
func RequestChanged(q actions.Request, verb, by, note string, at time.Time) Event {
	return Event{ID: Identify(q.ID, verb, at.UnixNano()), At: at, Kind: Approval, Verb: verb, Targets: q.Run.Targets, Text: verb + ": " + approval.AsRun(q).Title, By: by, Reason: note, Run: q.ID}
}

// kindHosts is the kind of a problem's subject whose name is a range of hosts.
const kindHosts = "hosts"

// Unfold returns the hosts of a subject that is a range, and any other subject as it is.
func Unfold(subject fleet.Target) (targets []fleet.Target) {
	if subject.Kind != kindHosts {
		return []fleet.Target{subject}
	}

	names, err := fleet.Expand(subject.Name)
	if err != nil {
		names = []string{subject.Name}
	}
	for _, name := range names {
		targets = append(targets, fleet.Target{Kind: fleet.KindHost, Name: name, Site: subject.Site, Environment: subject.Environment})
	}
	return targets
}
