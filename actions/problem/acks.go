package problem

import (
	"maps"
	"slices"
	"strings"
	"time"

	"ringside/actions"
	"ringside/backends/fleet"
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

	isServiceDown := p.IsFailingSite() && p.Subject.Name == p.Service && FaultOf(string(p.ID), true).Partial == ""
	if isServiceDown { // its proxy may count its users' errors only later
		a.Members[string(UsersGetErrors.Of(p.Service))] = true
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
		if a.Members == nil {
			a.Members = map[string]bool{a.Problem: a.Critical}
		}

		says := strings.TrimSuffix("acknowledged by "+a.By+": "+a.Note, ": ")
		for id, critical := range a.Members {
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
		if a.Members == nil {
			acks[i].Members = inferMembers(a, problems)
		}
		if ID(a.Problem).Parse().System == BMC {
			acks[i].Members = AddNamedParts(acks[i].Members, a.Text, problems...)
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

// inferMembers returns the Members of an acknowledgement from a release that stored none. Failed parts
// are left to AddNamedParts.
func inferMembers(a actions.Ack, problems []Problem) map[string]bool {
	members := map[string]bool{a.Problem: a.Critical}
	for _, p := range problems {
		for _, single := range listAcknowledged(a, p) {
			for id := range single.Extent() {
				if !namesPart(id) {
					members[id] = a.Critical
				}
			}
		}
	}
	return members
}

// listAcknowledged returns those members of a present problem that the acknowledgement's author must have seen.
func listAcknowledged(a actions.Ack, p Problem) []Problem {
	if !p.Is(a.Problem) {
		return nil
	}
	if p.Subject.Kind == KindHosts {
		named, _ := fleet.Expand(a.Subject.Name)
		hasJoinedSince := func(host Problem) bool { return !slices.Contains(named, host.Subject.Name) }
		return slices.DeleteFunc(slices.Clone(p.Singles()), hasJoinedSince)
	}
	if isChangedGroup := p.Members != nil && p.Text != a.Text; isChangedGroup {
		return nil
	}
	return p.Singles()
}
