package actions

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"ringside/backends/base/human"
	"ringside/backends/fleet"
)

// Ack records that someone knows about a problem. The problem stays on the screen, but
// it moves below the others and no longer counts in the header.
//
// An Ack always expires, so a forgotten one cannot hide an outage for long. Unlike a
// Hold, it blocks no plans.
type Ack struct {
	Problem  string       `json:"problem"` // a problem.ID
	Subject  fleet.Target `json:"subject"`
	Text     string       `json:"text" redact:"text"` // the problem's text when acknowledged
	Critical bool         `json:"critical"`           // its severity when acknowledged
	By       string       `json:"by"`
	Note     string       `json:"note" redact:"text"`
	Since    time.Time    `json:"since"`
	Until    time.Time    `json:"until"`

	// Members has the ID of each problem that the person saw, with whether it was critical. If it is
	// nil, that was only Problem.
	Members map[string]bool `json:"members,omitempty"`
	// UntilRecovery makes it end with its problems, if that is before Until.
	UntilRecovery bool `json:"until_recovery,omitempty"`
}

// Seen returns the problems that the person saw, as Members has them.
func (a Ack) Seen() map[string]bool {
	if a.Members == nil {
		return map[string]bool{a.Problem: a.Critical}
	}
	return a.Members
}

// LongestAck is how long an acknowledgement lasts at most, unless its author gives a length.
const LongestAck = 8 * time.Hour

// Lasting returns the acknowledgement with its times. Without a length, it ends when its problems do.
func (a Ack) Lasting(length time.Duration, now time.Time) Ack {
	a.Since = now
	a.Until = now.Add(cmp.Or(length, LongestAck))
	a.UntilRecovery = length == 0
	return a
}

// DescribeEnd returns words such as "for 2 h".
func (a Ack) DescribeEnd() string {
	length := human.Span(a.Until.Sub(a.Since).Round(time.Second))
	if a.UntilRecovery {
		return "until recovery, " + length + " at most"
	}
	return "for " + length
}

// Key returns what the ledgers store the acknowledgement under. A group keeps its ID while its
// members change, so one group can have several.
func (a Ack) Key() string {
	if _, single := a.Seen()[a.Problem]; single {
		return a.Problem
	}
	return a.Problem + "#" + Hash(slices.Sorted(maps.Keys(a.Members))...)[:12]
}
