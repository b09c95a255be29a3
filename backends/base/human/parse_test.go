package human

import (
	"testing"
	"time"
)

func TestParseSpan(t *testing.T) {
	const day = 24 * time.Hour
	for text, want := range map[string]time.Duration{
		"0": 0, "90s": 90 * time.Second, "1.5h": 90 * time.Minute, "2d": 2 * day, "1h 30m": 90 * time.Minute, "1d12h": 36 * time.Hour,
		"0.5d": 12 * time.Hour, "2w": 14 * day, " 1 hour  5 mins ": 65 * time.Minute, "1s 500ms": 1500 * time.Millisecond, "-5m": -5 * time.Minute,
	} {
		if got, err := ParseSpan(text); got != want || err != nil {
			t.Errorf("%q = %v, %v; want %v", text, got, err, want)
		}
		if got, err := ParseSpan(Span(want)); want >= 0 && (got != want || err != nil) {
			t.Errorf("%q, as Span prints it, = %v, %v", Span(want), got, err)
		}
	}
	for _, text := range []string{"", "90", "d", "1h 30", "1,5h", "1M", "1 month", "1y", "1 2h", "999999d", "100000d 100000d", "1e3s"} {
		if got, err := ParseSpan(text); err == nil {
			t.Errorf("%q = %v, want an error", text, got)
		}
	}
}
