package impact

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"ringside/actions/reading/ringpush"
	"ringside/backends/base/human"
	"ringside/backends/swift"
	"ringside/backends/swift/ring"
)

// RingNoise is the part of a ring's partitions by which two rebalances of one layout may differ.
const RingNoise = 0.02

// Setback is a tier whose worst outage does more harm under a new ring.
type Setback struct {
	Tier          int // in ring.Tiers
	Before, After ring.Outage
}

// FindSetbacks compares two tolerances of a ring, and returns the gravest setback first. A new kind of harm
// always counts. Where writes on handoffs are usual, as with three replicas in two regions, only a leap
// in them does.
func FindSetbacks(before, after ring.Tolerance) (setbacks []Setback) {
	const usual, leap = 0.1, 0.25
	grows := func(was, is float64) bool { return (was == 0 && is > 0) || is > was+RingNoise }
	for tier, was := range before {
		is := after[tier]
		leaps := is.BelowQuorum > was.BelowQuorum+leap
		quorumCounts := was.Unreadable == 0 && (was.BelowQuorum < usual || leaps)
		if grows(was.Unreadable, is.Unreadable) || (quorumCounts && grows(was.BelowQuorum, is.BelowQuorum)) {
			setbacks = append(setbacks, Setback{Tier: tier, Before: was, After: is})
		}
	}

	slices.SortStableFunc(setbacks, func(a, b Setback) int { return cmp.Compare(b.After.Unreadable, a.After.Unreadable) })
	return setbacks
}

// Describe names a node as o does, which may be nil.
func (s Setback) Describe(o *swift.Overview) string {
	domain := s.After.Domain
	if o != nil {
		if n, known := o.Node(domain); known {
			domain = n.Label()
		}
	}

	harm := "unreadable"
	was := s.Before.Unreadable
	is := s.After.Unreadable
	if is == 0 {
		harm = "below write quorum"
		was = s.Before.BelowQuorum
		is = s.After.BelowQuorum
	}
	return fmt.Sprintf("losing %s %s would leave %s of the partitions %s (now %s)", ring.Tiers[s.Tier], domain, formatShare(is), harm, formatShare(was))
}

// formatShare rounds up, so that one partition is never 0%.
func formatShare(part float64) string { return fmt.Sprintf("%.0f%%", math.Ceil(100*part)) }

// DescribeTolerance gives the worst outage of each tier, before and after.
func DescribeTolerance(before, after ring.Tolerance) string {
	var parts, tiers []string
	describe := func(tier int) string {
		was := describeOutage(before[tier])
		is := describeOutage(after[tier])
		if was == is {
			return is + " (as now)"
		}
		return is + " (now " + was + ")"
	}

	for tier, noun := range ring.Tiers {
		tiers = append(tiers, noun)
		if tier == len(ring.Tiers)-1 || describe(tier) != describe(tier+1) {
			parts = append(parts, "a "+strings.Join(tiers, " or ")+": "+describe(tier))
			tiers = nil
		}
	}
	return "worst loss of " + strings.Join(parts, "; of ")
}

func describeOutage(o ring.Outage) string {
	switch {
	case o.Unreadable > 0:
		return formatShare(o.Unreadable) + " unreadable"
	case o.BelowQuorum > 0:
		return formatShare(o.BelowQuorum) + " below quorum"
	}
	return "no outage"
}

// fillNoise is the part of its size that a full disk may gain by the builder's rounding.
const fillNoise = 0.002

// FindOverfilled returns the disks that gain data and end up full, fullest first.
func FindOverfilled(f swift.Forecast) []swift.Fill {
	return slices.DeleteFunc(slices.Clone(f.Fills), func(d swift.Fill) bool { return d.After < ringpush.FullLimit || d.After <= d.Before+fillNoise })
}

// DescribeOverfilled needs at least one disk.
func DescribeOverfilled(disks []swift.Fill) string {
	text := fmt.Sprintf("%s would be %s full (now %.0f%%)", disks[0].Disk.Label(), describeFill(disks[0]), 100*disks[0].Before)
	if disks[0].AtMost {
		text += ", depending on which policy holds the data"
	}
	if len(disks) > 1 {
		text += fmt.Sprintf(", and %s over %.0f%%", human.Count(len(disks)-1, "more disk"), 100*ringpush.FullLimit)
	}
	return text
}

// DescribeForecast gives the data to move, and the fullest disk before and after.
func DescribeForecast(f swift.Forecast) string {
	if len(f.Fills) == 0 {
		return "the amount of data is unknown: no disk reports its size"
	}

	now := slices.MaxFunc(f.Fills, func(a, b swift.Fill) int { return cmp.Compare(a.Before, b.Before) })
	return fmt.Sprintf("moves about %s; the fullest disk afterwards is %s, at %s (now %s, at %.0f%%)",
		human.Size(int64(f.Moved)), f.Fills[0].Disk.Label(), describeFill(f.Fills[0]), now.Disk.Label(), 100*now.Before)
}

func describeFill(f swift.Fill) string {
	if f.AtMost {
		return fmt.Sprintf("up to %.0f%%", 100*f.After)
	}
	return fmt.Sprintf("about %.0f%%", 100*f.After)
}
