package impact

import (
	"maps"
	"slices"
	"strings"
	"time"

	"ringside/actions"
	"ringside/backends/fleet"
)

// AckOf returns the acknowledgement of a problem as it is now, with the effects that are listed under it.
func AckOf(p Problem, all []Problem) actions.Ack {
	a := actions.Ack{Problem: p.ID, Subject: p.Subject, Text: p.Text, Critical: p.Severity == Critical, Members: p.Extent()}
	for _, effect := range all {
		if effect.Cause == p.ID {
			maps.Copy(a.Members, effect.Extent())
		}
	}

	if slices.ContainsFunc(p.Singles(), Problem.hasRecalledParts) { // AddNamedParts then goes by the text
		maps.DeleteFunc(a.Members, func(id string, _ bool) bool { return strings.Contains(id, partMark) })
	}
	return a
}

// AckedBy says who has acknowledged all of an Extent, and why. It returns "" if any part is new or worse.
func AckedBy(extent map[string]bool, acks []actions.Ack, now time.Time) string {
	latest := -1
	for id, critical := range extent {
		i := slices.IndexFunc(acks, func(a actions.Ack) bool {
			sawCritical, saw := a.Members[id]
			if a.Members == nil {
				sawCritical, saw = a.Critical, a.Problem == id
			}
			asSevere := sawCritical || !critical
			return saw && asSevere && a.Until.After(now)
		})
		if i < 0 {
			return ""
		}
		latest = max(latest, i)
	}

	if latest < 0 {
		return ""
	}
	return strings.TrimSuffix("acknowledged by "+acks[latest].By+": "+acks[latest].Note, ": ")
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
		if strings.HasPrefix(a.Problem, "bmc/") {
			acks[i].Members = AddNamedParts(acks[i].Members, a.Text, problems...)
		}
	}

	for i := range problems {
		p := &problems[i]
		p.Acked, p.Members = AckedBy(p.Extent(), acks, now), slices.Clone(p.Members)
		for j, member := range p.Members {
			p.Members[j].Acked = AckedBy(member.Extent(), acks, now)
		}
	}
}

// inferMembers returns what the author of an earlier release's acknowledgement saw. Its subject names
// the hosts of a range; any other group must be unchanged.
func inferMembers(a actions.Ack, problems []Problem) map[string]bool {
	members := map[string]bool{a.Problem: a.Critical}
	hosts, _ := fleet.Expand(a.Subject.Name) // only for a range
	for _, p := range problems {
		if !p.Is(a.Problem) {
			continue
		}
		for _, single := range p.Singles() {
			saw := p.Members == nil || p.Text == a.Text
			if p.Subject.Kind == KindHosts {
				saw = slices.Contains(hosts, single.Subject.Name)
			}
			for id := range single.Extent() {
				if saw && !strings.Contains(id, partMark) {
					members[id] = a.Critical
				}
			}
		}
	}
	return members
}
