package screen

import (
	"cmp"
	"slices"

	"ringside/actions/monitoring/causes"
	"ringside/actions/monitoring/engineholds"
	"ringside/actions/problem"
)

// acknowledge marks the problems that the snapshot's acknowledgements cover, and moves them to the end.
// The others are ranked again, now that their effects are known.
func (s *Snapshot) acknowledge() {
	problem.Acknowledge(s.Problems, s.Acks, s.Now)
	causes.DetachCritical(s.Fleet, s.Problems, s.Quiet)
	harms := problem.HarmsWithEffects(s.Problems)
	slices.SortStableFunc(s.Problems, func(a, b problem.Problem) int {
		return cmp.Or(min(1, len(a.Acked))-min(1, len(b.Acked)), cmp.Compare(b.Urgency(), a.Urgency()), cmp.Compare(harms[b.ID], harms[a.ID]))
	})
}

// DescribeAckReach says that an acknowledgement made here may stop no message. Otherwise it returns "".
func (s *Snapshot) DescribeAckReach() string {
	if s.Fleet.Team != nil || !engineholds.NotifiesAnybody(s.Fleet) || s.Memory.HasServe() {
		return ""
	}
	return "ringside serve on another machine or account will still send messages; to stop them, acknowledge there too"
}
