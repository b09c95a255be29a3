package problem

import (
	"maps"
	"slices"
	"strings"
	"time"

	"ringside/actions"
)

// AckOf returns the acknowledgement of a problem as it is now, with the effects that are listed under it
// and the problems whose alert it shares.
func AckOf(p Problem, all []Problem) actions.Ack {
	a := actions.Ack{
		Problem:  string(p.ID),
		Subject:  p.Subject,
		Text:     p.Text,
		Critical: p.Severity == Critical,
		Members:  p.Extent(),
	}
	p.extendToLabels(a.Members)

	// The service's proxy may count its users' errors only later.
	isFailingPage := p.IsFailingSite() && p.Service != "" && FaultOf(string(p.ID), true).Partial == ""
	if isFailingPage {
		a.Members[string(UsersGetErrors.Of(p.Service))] = true
	} else if p.IsServiceFailure() {
		a.Members[string(UsersGetErrors.Of(p.Subject.Name))] = true
	}

	related := slices.Clone(p.SharesAlert)
	for _, other := range all {
		if other.Under == p.ID {
			related = append(related, other.ID)
		}
	}
	for _, effect := range all {
		if effect.Cause == p.ID || slices.Contains(related, effect.ID) || slices.Contains(related, effect.Cause) {
			maps.Copy(a.Members, effect.Extent())
		}
	}

	if slices.ContainsFunc(p.Singles(), Problem.hasRecalledParts) { // AddNamedParts then goes by the text
		maps.DeleteFunc(a.Members, func(id string, _ bool) bool { return namesPart(id) })
	}
	return a
}

// AckIndex has the acknowledgements in force, by the components that they are about.
type AckIndex map[Component][]acknowledged

type acknowledged struct {
	Fault
	order int
	says  string
}

// IndexAcks returns the index of those acknowledgements that have not expired.
func IndexAcks(acks []actions.Ack, now time.Time) AckIndex {
	index := AckIndex{}
	for i, a := range acks {
		if !a.Until.After(now) {
			continue
		}

		says := strings.TrimSuffix("acknowledged by "+a.By+": "+a.Note, ": ")
		for id, critical := range a.Seen() {
			f := FaultOf(id, critical)
			index[f.Component] = append(index[f.Component], acknowledged{f, i, says})
		}
	}
	return index
}

// Explain says who has acknowledged all of an Extent, and why. It returns "" if any part is new or worse.
func (index AckIndex) Explain(extent map[string]bool) string {
	var latest acknowledged
	for id, critical := range extent {
		f := FaultOf(id, critical)
		known := index[f.Component]
		i := slices.IndexFunc(known, func(a acknowledged) bool { return a.Includes(f) })
		if i < 0 {
			return ""
		}
		if known[i].order >= latest.order {
			latest = known[i]
		}
	}
	return latest.says
}

// Acknowledge sets Acked on the problems and members that acks cover.
func Acknowledge(problems []Problem, acks []actions.Ack, now time.Time) {
	if len(acks) == 0 {
		return
	}

	acks = slices.Clone(acks)
	for i, a := range acks {
		if ID(a.Problem).Parse().System == BMC {
			acks[i].Members = AddNamedParts(a.Seen(), a.Text, problems...)
		}
	}

	index := IndexAcks(acks, now)
	for i := range problems {
		p := &problems[i]
		p.Acked = index.Explain(p.Extent())
		p.Members = slices.Clone(p.Members)
		for j, member := range p.Members {
			p.Members[j].Acked = index.Explain(member.Extent())
		}
	}
}
