package timeline

import (
	"testing"
	"time"
)

func TestParseTime(t *testing.T) {
	now := time.Date(2026, 3, 2, 9, 0, 0, 0, time.FixedZone("", 9*3600))
	for text, want := range map[string]string{
		"03:12": "2026-03-02 03:12:00", "3:12": "2026-03-02 03:12:00", "23:50": "2026-03-01 23:50:00", "2d": "2026-02-28 09:00:00",
		"2026-03-01T18:12:00Z": "2026-03-02 03:12:00", "2026-03-01": "2026-03-01 00:00:00",
		"25:00": "", "-1h": "", "2027-01-01": "", "": "",
	} {
		got, err := ParseTime(text, now)
		if (err != nil) != (want == "") || err == nil && got.In(now.Location()).Format(time.DateTime) != want {
			t.Errorf("%q: got %v, %v; want %q", text, got, err, want)
		}
	}
}
