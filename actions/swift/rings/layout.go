package rings

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"ringside/actions"
	"ringside/actions/planning/impact"
	"ringside/backends/base/human"
	"ringside/backends/swift"
	"ringside/backends/swift/ring"
)

// checkDiskCount fails for the one layout that the builder refuses. o must have the new disks.
func (g goal) checkDiskCount(o *swift.Overview) error {
	for _, v := range g.listRings(o) {
		weights := g.finalWeights(v.Ring)
		maps.DeleteFunc(weights, func(_ int, w float64) bool { return w == 0 })
		if len(weights) < v.Ring.Rows() {
			remedy := "add others first"
			if g.Action == Remove {
				remedy = "add new ones with --replacement"
			}
			return fmt.Errorf("too few disks left: the %g replicas of %s would share %s; %s", v.Ring.Replicas(), v.Ring.Name, human.Count(len(weights), "disk"), remedy)
		}
	}
	return nil
}

const (
	roomKey    = "room"
	passingKey = "meanwhile" // of what is worse only between the rounds
)

// listObjections returns what the change makes worse.
func (r *rehearsal) listObjections(g goal, o *swift.Overview) (findings []actions.Finding) {
	for _, c := range r.rings {
		if f, objects := c.judgeTolerance(g, o); objects {
			findings = addForRing(findings, f, c.final.Name)
		}
	}

	if full := impact.FindOverfilled(r.forecast); len(full) > 0 {
		findings = append(findings, block(roomKey, "%s", impact.DescribeOverfilled(full)))
	} else if r.overfilled != nil {
		findings = append(findings, warn(passingKey, "between the rounds, %s", impact.DescribeOverfilled(r.overfilled)))
	}
	return findings
}

func (c *ringCourse) judgeTolerance(g goal, o *swift.Overview) (f actions.Finding, objects bool) {
	if lasting := impact.FindSetbacks(c.before, c.after); lasting != nil {
		worst := lasting[0]
		f = warn(ring.Tiers[worst.Tier]+"s", "%s", worst.Describe(o))

		tooFewLeft := g.Action != Add && worst.After.BelowQuorum >= 0.5
		if (worst.After.Unreadable > 0 || tooFewLeft) && !c.easesDeadDisks() {
			f.Level = actions.Block
		}
		return f, true
	}

	passing := impact.FindSetbacks(c.before, c.worst)
	if passing == nil {
		return f, false
	}
	f = note(passingKey, "between the rounds, %s", passing[0].Describe(o))
	if passing[0].After.Unreadable > 0 {
		f.Level = actions.Warn
	}
	return f, true
}

// easesDeadDisks reports whether the final ring is no worse than the present one is without its dead disks.
func (c *ringCourse) easesDeadDisks() bool {
	dead := c.present.Ring.NewOff()
	for id, d := range c.present.At {
		if d != nil && isDead(d) {
			dead.Add(id)
		}
	}
	return dead.Len() > 0 && impact.FindSetbacks(c.present.Ring.Tolerance(dead), c.after) == nil
}

// addForRing makes one line of what is true of several rings.
func addForRing(findings []actions.Finding, f actions.Finding, name string) []actions.Finding {
	if i := slices.IndexFunc(findings, func(other actions.Finding) bool { return other.Text == f.Text && other.Level == f.Level }); i >= 0 {
		findings[i].Subject += "," + name
		return findings
	}
	f.Subject = name
	return append(findings, f)
}

// describeEnd returns the notes on before and after.
func (r *rehearsal) describeEnd() []actions.Finding {
	findings := []actions.Finding{note("data", "%s", impact.DescribeForecast(r.forecast))}
	for _, c := range r.rings {
		findings = addForRing(findings, note("tolerance", "%s", impact.DescribeTolerance(c.before, c.after)), c.final.Name)
	}
	return findings
}

// bounds is the worst that a plan has shown. No round may be worse than that, and than the present.
type bounds struct {
	Tolerance map[string]ring.Tolerance `json:"tolerance"` // by ring
	Fullness  float64                   `json:"fullness"`  // of the disks that fill up; 0 if none does
}

// fullnessLeeway is how far a disk that was accepted as full may exceed its forecast.
const fullnessLeeway = 0.02

func (r *rehearsal) findBounds() *bounds {
	b := &bounds{Tolerance: map[string]ring.Tolerance{}, Fullness: max(findPeak(r.overfilled), r.refilled)}
	for _, c := range r.rings {
		b.Tolerance[c.final.Name] = c.worst
	}
	return b
}

const planAgain = "which the plan did not show; dismiss this run, and plan it again on the command line"

// checkBounds judges a round's rings. A plan of release 0.5 has no bounds, so it is stopped only for what
// blocks a plan today, and was not overridden.
func (p params) checkBounds(l *swift.Outlook, rings []ring.Named) error {
	shown := cmp.Or(p.Bounds, &bounds{})
	wasOverridden := func(key string) bool { return p.Bounds == nil && slices.Contains(p.Overridden, "rings/"+key) }

	for _, next := range rings {
		v, _ := l.Now.Policy(next.Name)
		now := v.Ring.Tolerance(nil)
		for _, s := range impact.FindSetbacks(now.Worst(shown.Tolerance[next.Name]), next.Tolerance(nil)) {
			isSlight := s.After.Unreadable == 0 && (p.Bounds == nil || s.After.BelowQuorum <= impact.RingNoise)
			if !isSlight && !slices.ContainsFunc([]string{"nodes", "zones", "regions"}, wasOverridden) {
				s.Before = now[s.Tier]
				return fmt.Errorf("%s: %s, %s", next.Name, s.Describe(l.After), planAgain)
			}
		}
	}

	// The upper bounds of single rounds can add up to more than the one that was accepted for the whole change.
	isAccepted := func(f swift.Fill) bool {
		return f.AtMost && shown.Fullness > 0 && f.Before <= shown.Fullness+fullnessLeeway
	}
	full := slices.DeleteFunc(impact.FindOverfilled(l.Forecast(rings)), isAccepted)
	if findPeak(full) > shown.Fullness+fullnessLeeway && !wasOverridden(roomKey) {
		return fmt.Errorf("%s, %s", impact.DescribeOverfilled(full), planAgain)
	}
	return nil
}
