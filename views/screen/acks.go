package screen

import (
	"cmp"
	"slices"

	"ringside/actions/planning/impact"
)

// acknowledge marks the problems that the snapshot's acknowledgements cover, and moves them to the end.
func (s *Snapshot) acknowledge() {
	impact.Acknowledge(s.Problems, s.Acks, s.Now)
	impact.DetachCritical(s.Fleet, s.Problems, s.Quiet)
	slices.SortStableFunc(s.Problems, func(a, b impact.Problem) int {
		return cmp.Or(min(1, len(a.Acked))-min(1, len(b.Acked)), cmp.Compare(b.Urgency(), a.Urgency()))
	})
}
