package swift

import (
	"fmt"
	"strconv"
	"strings"

	"ringside/backends/base/human"
	"ringside/backends/swift"
)

// size formats n in binary units with at most three digits: 12.3T, 846G, 4K.
func size(n int64) string { return human.ShortSize(n, 3) }

// percent formats a fraction in at most five columns: 96%, 3.1%.
func percent(part float64) string {
	if part < 0.095 {
		return fmt.Sprintf("%.1f%%", 100*part)
	}
	return fmt.Sprintf("%.0f%%", 100*part)
}

// number formats f without trailing zeros: 100, 2.5.
func number(f float64) string {
	text := strconv.FormatFloat(f, 'f', 2, 64)
	return strings.TrimRight(strings.TrimRight(text, "0"), ".")
}

// span formats an exact count or a range: "412", "412-3000".
func span(least, most int) string {
	if least == most {
		return strconv.Itoa(least)
	}
	return fmt.Sprintf("%d-%d", least, most)
}

// few joins a limited number of names with spaces and counts the rest. For items that
// contain spaces, use human.Few.
func few(names []string, most int) string {
	if len(names) <= most {
		return strings.Join(names, " ")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(names[:most], " "), len(names)-most)
}

// unread reports whether the first responses are still pending. Failures arrive sooner than
// responses.
func unread(c swift.Count) bool { return c.Up == 0 && c.Unknown > c.Down }

// upOf describes how many items are up. Before the first response there is nothing to
// count, so it avoids a misleading "0 of 120".
func upOf(c swift.Count, what string) string {
	switch {
	case unread(c) && c.Down == 0:
		return fmt.Sprintf("%d%s, state unknown", c.Total, what)
	case unread(c):
		return fmt.Sprintf("%d%s, %d down, %d unknown", c.Total, what, c.Down, c.Unknown)
	}
	return fmt.Sprintf("%d of %d%s up", c.Up, c.Total, what)
}
