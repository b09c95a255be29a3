package bmc

import (
	"cmp"
	"slices"
	"strings"
	"time"
	"unique"

	"ringside/backends/base/human"
	"ringside/backends/base/sanitize"
	"ringside/backends/bmc/bmcstate"
	"ringside/backends/fleet/advice"
)

func (r *record) summarise() *bmcstate.Condition {
	c := &bmcstate.Condition{At: r.At, Updated: r.At, Power: r.Power}
	c.Gap, c.Unread = r.findGap()

	var took time.Duration
	for _, name := range r.Expected {
		section := r.Sections[name]
		took += section.Took
		if c.Gap == "" && !section.At.IsZero() && section.At.Before(c.At) {
			c.At = section.At
		}
	}
	c.Slow = took > slowReading

	var faulty []Part
	judged := slices.Clone(r.Ended)
	for _, p := range r.Parts {
		isCurrent := p.State == "" && !p.ReadAt.Before(c.At)
		if isCurrent && !slices.Contains(c.Sources, p.Source) {
			c.Sources = append(c.Sources, p.Source)
		}
		if isCurrent && p.Health == bmcstate.OK {
			c.Health = bmcstate.OK
		}

		if r.isUnconfirmed(p) {
			p.State = cmp.Or(p.State, bmcstate.Unread)
		}
		if isFaulty(p) {
			faulty = append(faulty, p)
		}
		if isFaulty(p) || isCurrent && p.Health == bmcstate.OK {
			judged = append(judged, p.Label())
			if listed := p.listedLabel(); listed != "" {
				judged = append(judged, listed)
			}
		}
	}
	c.Judged = unique.Make(strings.Join(judged, "\n"))

	for _, p := range foldParts(faulty) {
		if isFaulty(p) {
			c.AddFault(p.asFault())
		}
	}
	return c
}

func (p Part) asFault() bmcstate.Fault {
	return bmcstate.Fault{
		Label:   p.Label(),
		Key:     p.listedLabel(),
		Text:    p.Label() + ": " + p.DescribeHealth(),
		Health:  p.Health,
		Kind:    p.Kind,
		Watches: p.slot.Watches,
		Serial:  p.Serial,
		State:   p.State,
		ReadAt:  p.ReadAt,
	}
}

// findGap says what keeps the record from proving that the host is healthy.
func (r *record) findGap() (_ bmcstate.Gap, why string) {
	isDue := func(section string) bool { return !r.Sections[section].isWholeWithin(healthLasts, r.At) }
	addsUp := r.Gap == bmcstate.GapTime && r.Expected != nil && !slices.ContainsFunc(r.Expected, isDue)
	if r.Gap != "" && !addsUp {
		return r.Gap, r.Unread
	}

	var unread []string
	var hasDrives, judgesDrives bool
	for _, p := range r.Parts {
		if !slices.Contains(r.Expected, p.slot.Section) {
			continue
		}
		if p.State == bmcstate.Unread && !isFaulty(p) { // a fault says that itself
			unread = append(unread, p.Label())
		}
		hasDrives = hasDrives || p.Kind == kindDrive
		judgesDrives = judgesDrives || p.Health != "" && cmp.Or(p.slot.Watches, p.Kind) == kindDrive
	}

	gap := bmcstate.GapParts
	switch {
	case unread != nil:
		why = "no health for " + human.Few(unread, 3)
	case hasDrives && !judgesDrives:
		gap, why = bmcstate.GapDrives, "no health for any drive"
	default:
		return "", ""
	}
	if !r.Settled {
		return bmcstate.GapOff, why + ": the host is off or starting, or its BMC has just restarted"
	}
	if gap == bmcstate.GapParts {
		why += "; to accept that, run " + advice.Command("power forget", "HOST").With("part", "NAME").String()
	}
	return gap, why
}

func isSameCondition(c *bmcstate.Condition, other *bmcstate.Condition) bool {
	sameFault := func(a, b bmcstate.Fault) bool {
		a.ReadAt = b.ReadAt
		return a == b
	}
	return c.Health == other.Health && c.Gap == other.Gap && slices.EqualFunc(c.Failed, other.Failed, sameFault)
}

// expireCondition returns what still counts of a stored condition: its faults, and its health while that is recent.
func expireCondition(c *bmcstate.Condition, now time.Time) *bmcstate.Condition {
	switch {
	case isWithin(c.At, healthLasts, now):
		return c
	case c.Failed == nil:
		return nil
	}

	old := *c
	old.Gap = bmcstate.GapOld
	old.Unread = "the last health check is old"
	return &old
}

// sanitiseCondition cleans a condition that another process has written.
func sanitiseCondition(c *bmcstate.Condition) {
	texts := []*string{(*string)(&c.Health), &c.Unread, (*string)(&c.Gap)}
	for i := range c.Sources {
		texts = append(texts, &c.Sources[i])
	}
	for i := range c.Faults {
		texts = append(texts, &c.Faults[i])
	}
	for i := range c.Failed {
		f := &c.Failed[i]
		texts = append(texts, &f.Label, &f.Key, &f.Text, &f.Serial, (*string)(&f.Health), (*string)(&f.State))
	}

	for _, text := range texts {
		*text = sanitize.Line(*text)
	}
}

// CanSpareParts reports whether the record of a slow BMC is recent and healthy, and nothing contradicts it.
func CanSpareParts(f *bmcstate.Facts, now time.Time) bool {
	if f.Health != bmcstate.OK || f.Faults != nil {
		return false
	}
	return f.Parts.Slow && f.Parts.Power == f.Power && isWithin(f.Parts.At, partsEvery, now)
}
