package screen

import (
	"cmp"
	"slices"

	"ringside/actions/monitoring/causes"
	"ringside/actions/problem"
)

// acknowledge marks the problems that the snapshot's acknowledgements cover, and moves them to the end.
func (s *Snapshot) acknowledge() {
	problem.Acknowledge(s.Problems, s.Acks, s.Now)
	causes.DetachCritical(s.Fleet, s.Problems, s.Quiet)
	slices.SortStableFunc(s.Problems, func(a, b problem.Problem) int {
		return cmp.Or(min(1, len(a.Acked))-min(1, len(b.Acked)), cmp.Compare(b.Urgency(), a.Urgency()))
	})
}
