// Package human words durations, counts, lists and sizes for people.
package human

import (
	"fmt"
	"strings"
	"time"
)

// Span formats d for use in a sentence, rounded to at most two units: "250 ms",
// "1.5 s", "30 min", "1 h 30 min", "3 days". A negative duration counts as zero.
func Span(d time.Duration) string {
	const day = 24 * time.Hour
	// Round before choosing the unit, so that 59.7 s is "1 min" and not "60 s".
	if r := d.Round(time.Millisecond); r > 0 && r < time.Second {
		return fmt.Sprintf("%d ms", r.Milliseconds())
	}
	if r := max(d, 0).Round(100 * time.Millisecond); r < 10*time.Second {
		return fmt.Sprintf("%g s", float64(r.Milliseconds())/1000)
	}
	if r := d.Round(time.Second); r < time.Minute {
		return fmt.Sprintf("%d s", r/time.Second)
	} else if r < time.Hour {
		return twoUnits(r/time.Minute, "min", r%time.Minute/time.Second, "s")
	}
	if r := d.Round(time.Minute); r < 2*day {
		return twoUnits(r/time.Hour, "h", r%time.Hour/time.Minute, "min")
	}
	r := d.Round(time.Hour)
	return twoUnits(r/day, "days", r%day/time.Hour, "h")
}

func twoUnits(n time.Duration, unit string, rest time.Duration, restUnit string) string {
	if rest == 0 {
		return fmt.Sprintf("%d %s", n, unit)
	}
	return fmt.Sprintf("%d %s %d %s", n, unit, rest, restUnit)
}

// Count returns n followed by noun, which is pluralised unless n is 1: "1 request", "2
// proxies". The noun must have a regular plural.
func Count[N ~int | ~int64 | ~uint64](n N, noun string) string {
	ends := func(suffixes ...string) bool {
		for _, s := range suffixes {
			if strings.HasSuffix(noun, s) {
				return true
			}
		}
		return false
	}
	switch {
	case n == 1:
	case ends("s", "x", "ch", "sh"):
		noun += "es"
	case ends("y") && !ends("ay", "ey", "oy"):
		noun = noun[:len(noun)-1] + "ies"
	default:
		noun += "s"
	}
	return fmt.Sprintf("%d %s", n, noun)
}

// Few joins the first few names and counts the rest: "a, b and 3 more". The argument most
// limits how many are listed.
func Few(names []string, most int) string {
	if len(names) <= most {
		return strings.Join(names, ", ")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(names[:most], ", "), len(names)-most)
}

// Plural is like Count, for words that the caller inflects: "1 disk is", "2 disks are".
func Plural(n int, one, more string) string {
	if n == 1 {
		return "1 " + one
	}
	return fmt.Sprintf("%d %s", n, more)
}

// Some lists the first three names and counts the rest.
func Some(names []string) string { return Few(names, 3) }

// About formats d rounded to a single unit.
func About(d time.Duration) string {
	switch {
	case d < time.Minute:
		return fmt.Sprintf("%.0f s", d.Seconds())
	case d < time.Hour:
		return fmt.Sprintf("%.0f min", d.Minutes())
	case d < 48*time.Hour:
		return fmt.Sprintf("%.0f h", d.Hours())
	}
	return fmt.Sprintf("%.0f days", d.Hours()/24)
}
