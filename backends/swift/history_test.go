package swift

import (
	"fmt"
	"testing"
	"time"
)

var t0 = time.Date(2026, 11, 25, 12, 0, 0, 0, time.UTC)

func minutes(n int) time.Time { return t0.Add(time.Duration(n) * time.Minute) }

// The quarantine keeps growing until it is cleared, so only recent additions are reported.
func TestQuarantineBaseline(t *testing.T) {
	var p history
	for i, c := range []struct {
		at           int
		count, fresh int64
		since, rose  time.Time
	}{
		{0, 5, 0, minutes(0), time.Time{}},
		{1, 5, 0, minutes(0), time.Time{}},
		{2, 9, 4, minutes(0), minutes(2)},
		{3, 9, 4, minutes(0), minutes(2)},
		{4, 2, 0, minutes(4), time.Time{}}, // emptied
		{5, 3, 1, minutes(4), minutes(5)},
		{13 * 60, 3, 1, minutes(4), minutes(5)},
		{26 * 60, 3, 0, minutes(13 * 60), minutes(5)}, // no longer recent
	} {
		q := p.quarantined(Quarantined{Objects: c.count}, minutes(c.at))
		if q.New() != c.fresh || !q.Since.Equal(c.since) || !q.Rose.Equal(c.rose) || q.Total() != c.count {
			t.Errorf("%d: %+v", i, q)
		}
	}
}

// The count is compared with the first one seen, and later with the one from 12 hours ago,
// however often it is read.
func TestAsyncBefore(t *testing.T) {
	var p history
	jitter := 3 * time.Millisecond // variation in skew between polls
	for i, c := range []struct {
		pending int64
		counted time.Time
		before  int64
		earlier time.Time
	}{
		{7, minutes(0), 0, time.Time{}},
		{7, minutes(0).Add(-jitter), 0, time.Time{}},
		{12, minutes(5), 7, minutes(0)},
		{1, minutes(10), 7, minutes(0)},
		{30, minutes(13 * 60), 7, minutes(0)},
		{40, minutes(26 * 60), 30, minutes(13 * 60)},
	} {
		a := p.async(Async{Pending: c.pending, Counted: c.counted})
		if a.Before != c.before || !a.Earlier.Equal(c.earlier) {
			t.Errorf("%d: %+v", i, a)
		}
	}
}

// TestPace checks the fill rate, its extrapolation limit, and detection of a replaced disk.
func TestPace(t *testing.T) {
	const gb = 1 << 30
	var p history
	look := func(used int64, minute int) Usage {
		return p.usage(Usage{Device: "d1", Mounted: true, Size: 1000 * gb, Used: used, Avail: 1000*gb - used}, minutes(minute))
	}
	for _, c := range []struct {
		what   string
		minute int
		used   int64
		pace   float64 // GB per minute
		full   int     // minutes; 0 if unknown
		since  int
		anew   bool
	}{
		{"first seen", 0, 900, 0, 0, 0, false},
		{"too early", 9, 909, 0, 0, 0, false},
		{"measured", 10, 910, 1, 90, 0, false},
		{"a pace of ten minutes says little of tomorrow", 11, 901, 1.0 / 11, 0, 0, false},
		{"half a day later", 13 * 60, 940, 40.0 / 780, 1170, 0, false},
		{"emptied", 13*60 + 1, 10, 0, 0, 13*60 + 1, true},
		{"a burst on an empty disk", 13*60 + 12, 40, 30.0 / 11, 0, 13*60 + 1, true},
	} {
		u := look(c.used*gb, c.minute)
		if got := u.Pace.BytesPerSecond * 60 / gb; got < c.pace*0.99 || got > c.pace*1.01 {
			t.Errorf("%s: %v GB a minute", c.what, got)
		}
		in, ok := u.Pace.Full(u.Avail)
		if ok != (c.full > 0) || (in-time.Duration(c.full)*time.Minute).Abs() > time.Minute {
			t.Errorf("%s: full in %v, %v", c.what, in, ok)
		}
		if !u.Since.Equal(minutes(c.since)) || u.Anew != c.anew {
			t.Errorf("%s: there since %v, anew: %v", c.what, u.Since, u.Anew)
		}
	}
	p.usage(Usage{Device: "d1"}, minutes(800))
	if u := look(41*gb, 801); u.Since != minutes(13*60+1) {
		t.Errorf("a disk that was away and came back as it was is called another one: %+v", u)
	}
}

func TestSeen(t *testing.T) {
	for _, c := range []struct {
		s     Timed[int]
		known bool
		why   string
	}{
		{Timed[int]{}, false, "not read yet"},
		{Timed[int]{Value: 1, At: t0}, true, ""},
		{Timed[int]{At: t0, Null: true}, false, "never ran, or its cache file is broken"},
		{Timed[int]{Err: fmt.Errorf("refused")}, false, "refused"},
		{Timed[int]{Value: 1, At: t0, Err: fmt.Errorf("refused")}, true, ""},
	} {
		if IsKnown(c.s) != c.known || WhyUnknown(c.s) != c.why {
			t.Errorf("%+v: %v %q", c.s, IsKnown(c.s), WhyUnknown(c.s))
		}
	}
}

func TestArrival(t *testing.T) {
	var p history
	for minute, want := range []Arrival{{"a", minutes(0), false}, {"a", minutes(0), false}, {"b", minutes(2), true}, {"b", minutes(2), true}} {
		if got := p.rings(map[string]string{"object": want.MD5}, minutes(minute))["object"]; got != want {
			t.Errorf("minute %d: %+v", minute, got)
		}
	}
}
