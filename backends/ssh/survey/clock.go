package survey

import "time"

// ClockLimit is how far a host's clock may be off. One that was off must come within half of it.
const ClockLimit = time.Minute

// Clock compares a host's time with this machine's.
type Clock struct {
	Known bool
	Ahead time.Duration // at least; negative if it is behind
	IsOff bool

	shown time.Time
}

func parseClock(text string) Clock {
	unix := int64(decimal(text))
	return Clock{Known: unix > 0, shown: time.Unix(unix, 0)}
}

// compare sets Ahead. The host has read its clock at some time between the two, so a slow reading
// never makes it look wrong.
func (c *Clock) compare(asked, answered time.Time) {
	if c.Known {
		c.Ahead = max(0, c.shown.Sub(answered)) + min(0, c.shown.Add(time.Second).Sub(asked))
	}
}

func (c *Clock) judge(wasOff bool) {
	limit := ClockLimit
	if wasOff {
		limit /= 2
	}
	c.IsOff = c.Ahead.Abs() > limit
}
