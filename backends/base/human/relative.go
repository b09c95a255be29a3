package human

import (
	"fmt"
	"time"
)

// Rounded rounds a duration to one unit, no smaller than a minute, so that an idle page is not
// redrawn.
func Rounded(d time.Duration) string {
	switch d = d.Abs(); {
	case d < time.Minute:
		return "<1m"
	case d < 59*time.Minute+30*time.Second:
		return fmt.Sprintf("%.0fm", d.Minutes())
	case d < 47*time.Hour+30*time.Minute:
		return fmt.Sprintf("%.0fh", d.Hours())
	}
	return fmt.Sprintf("%.0fd", d.Hours()/24)
}

// Relative describes a time: "in 3d", "19h ago".
func Relative(t, now time.Time) string {
	if t.After(now) {
		return "in " + Rounded(t.Sub(now))
	}
	return Rounded(now.Sub(t)) + " ago"
}
