package series

import (
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"
)

var (
	noon = time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	cpu  = Key{Subject: "host:a", Metric: HostCPU}
)

func minute(n int) time.Time { return noon.Add(time.Duration(n) * time.Minute) }

func newStore(t testing.TB) *Store {
	s := NewStore(filepath.Join(t.TempDir(), "graphs", "fleet.db"))
	s.freeAt = func(string) (int64, bool) { return 1 << 40, true }
	return s
}

func record(t testing.TB, s *Store, at time.Time, value float64) {
	t.Helper()
	if err := s.Append(t.Context(), at, []Sample{{cpu, value}}); err != nil {
		t.Fatal(err)
	}
}

func read(t testing.TB, s *Store, r Range) Answer {
	t.Helper()
	a, err := s.Read(t.Context(), Query{Range: r, Metrics: []string{HostCPU}})
	if err != nil {
		t.Fatal(err)
	}
	return a
}

func expectColumns(t *testing.T, s *Store, r Range, want string) {
	t.Helper()
	got := "none"
	for _, found := range read(t, s, r).Series {
		got = fmt.Sprint(found.Mean, found.Peak)
	}
	if got != want {
		t.Errorf("from %v in steps of %v: means and peaks are %s, want %s", r.Since, r.Step, got, want)
	}
}

func expectNote(t *testing.T, s *Store, want string) {
	t.Helper()
	if notes := read(t, s, Range{minute(-5), time.Minute, 60}).Notes; !strings.Contains(strings.Join(notes, "\n"), want) {
		t.Errorf("the notes are %q, want one with %q", notes, want)
	}
}

func TestBlocksKeepTheirValues(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		values := rapid.SliceOf(rapid.Int64Range(gap, 1<<50)).Draw(t, "values")
		if got := decode(nil, fine.encode(values)); !slices.Equal(got, values) {
			t.Fatalf("got %v, want %v", got, values)
		}
	})
}

func TestAGapIsNotZeroAndAColumnKeepsItsPeak(t *testing.T) {
	s := newStore(t)
	expectColumns(t, s, Range{noon, time.Minute, 4}, "none")

	for _, x := range [][2]float64{{0, 10}, {1, 0}, {2, math.NaN()}, {3, 80}, {25, 4}, {26, 6}} {
		record(t, s, minute(int(x[0])), x[1])
	}
	expectColumns(t, s, Range{noon, time.Minute, 5}, "[10 0 NaN 80 NaN] [10 0 NaN 80 NaN]")
	expectColumns(t, s, Range{noon, 2 * time.Minute, 2}, "[5 80] [10 80]")
	expectColumns(t, s, Range{noon, CoarseStep, 4}, "[30 NaN 5 NaN] [80 NaN 6 NaN]")

	record(t, s, minute(24*60), 1)
	expectColumns(t, s, Range{minute(-24 * 60), 36 * time.Hour, 1}, "[17.5] [80]") // from a block's total
}

func TestOldPeriodsExpire(t *testing.T) {
	s := newStore(t)
	if err := s.Append(t.Context(), minute(-1), []Sample{{Key{Subject: "container:e/gone", Metric: ContainerCPU}, 1}}); err != nil {
		t.Fatal(err)
	}
	hour := func(n int) time.Time { return minute(60*n + 55) }
	for n := range 52 {
		record(t, s, hour(n), 7)
	}
	expectColumns(t, s, Range{hour(51 - 48), time.Minute, 1}, "[7] [7]")
	expectColumns(t, s, Range{hour(0), time.Minute, 1}, "none")

	for day := 3; day < 21; day++ {
		record(t, s, hour(24*day), 7)
	}
	expectColumns(t, s, Range{hour(24 * (20 - 14)).Truncate(CoarseStep), CoarseStep, 1}, "[7] [7]")
	expectColumns(t, s, Range{hour(0).Truncate(CoarseStep), CoarseStep, 1}, "none")

	var names int
	err := s.inTransaction(t.Context(), "deferred", func(tx *sql.Tx) error { return tx.QueryRow(`SELECT count(*) FROM series`).Scan(&names) })
	if err != nil || names != 1 {
		t.Errorf("%d names are left (%v), want only the host's", names, err)
	}
}

func TestAClockThatJumpsLosesNoPast(t *testing.T) {
	s := newStore(t)
	record(t, s, minute(0), 1)
	record(t, s, minute(1).AddDate(1, 0, 0), 50)
	record(t, s, time.Unix(3600, 0), 50)
	record(t, s, minute(3), 3)
	expectColumns(t, s, Range{noon, time.Minute, 4}, "[1 NaN NaN 3] [1 NaN NaN 3]")

	record(t, s, minute(10), 9)
	expectColumns(t, s, Range{noon, CoarseStep, 2}, "[1 9] [1 9]") // the jump has ended the first ten minutes
}

func TestAClockThatIsSetBackReplacesNothing(t *testing.T) {
	s := newStore(t)
	for _, n := range []int{0, 1, 10, 20, 20} {
		record(t, s, minute(n), 90)
	}
	if notes := read(t, s, Range{noon, time.Minute, 30}).Notes; notes != nil {
		t.Errorf("after a second writer in one minute, the notes are %q, want none", notes)
	}

	for _, n := range []int{0, 1, 2, 10, 20, 30} {
		record(t, s, minute(n), 5)
	}
	expectColumns(t, s, Range{noon, time.Minute, 3}, "[90 90 5] [90 90 5]")
	expectColumns(t, s, Range{noon, CoarseStep, 4}, "[90 90 90 5] [90 90 90 5]")
	expectNote(t, s, "the clock was set back")
}

func TestAnotherProcessContinuesTheTenMinutes(t *testing.T) {
	s := newStore(t)
	record(t, s, minute(8), 2)
	record(t, s, minute(9), 4)

	successor := &Store{path: s.path, freeAt: s.freeAt}
	record(t, successor, minute(200), 1)
	expectColumns(t, successor, Range{noon, CoarseStep, 1}, "[3] [4]")
}

func TestALostFileStartsAgainAndSaysSo(t *testing.T) {
	s := newStore(t)
	record(t, s, minute(0), 1)
	if err := os.RemoveAll(filepath.Dir(s.path)); err != nil {
		t.Fatal(err)
	}
	record(t, s, minute(1), 2)
	expectColumns(t, s, Range{noon, time.Minute, 2}, "[NaN 2] [NaN 2]")
	expectNote(t, s, "was deleted")

	if err := os.WriteFile(s.path, []byte(strings.Repeat("not a database", 1000)), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := s.Read(t.Context(), Query{Range: Range{noon, time.Minute, 1}}); err == nil || !strings.Contains(err.Error(), "damaged") {
		t.Errorf("reading gives %v, want an error that names the damage", err)
	}
	record(t, s, minute(2), 3)
	expectColumns(t, s, Range{noon, time.Minute, 3}, "[NaN NaN 3] [NaN NaN 3]")
	expectNote(t, s, "was damaged")
}

func TestItStopsBeforeTheDiskIsFull(t *testing.T) {
	s := newStore(t)
	record(t, s, minute(0), 1)

	s.freeAt = func(string) (int64, bool) { return minFree - 1, true }
	if err := s.Append(t.Context(), minute(1), []Sample{{cpu, 2}}); err == nil {
		t.Error("it has written to a disk without room")
	}
	expectColumns(t, s, Range{noon, time.Minute, 2}, "[1 NaN] [1 NaN]")
	expectNote(t, s, "recording has stopped")

	s.freeAt = func(string) (int64, bool) { return minFree, true }
	record(t, s, minute(2), 3)
	if notes := read(t, s, Range{noon, time.Minute, 3}).Notes; notes != nil {
		t.Errorf("with room again, the notes are %q", notes)
	}
}

func TestALargeFleetIsToldToUsePrometheus(t *testing.T) {
	s := newStore(t)
	var samples []Sample
	for i := range MaxSeries + 5 {
		samples = append(samples, Sample{Key{Subject: fmt.Sprint("host:", i), Metric: HostCPU}, 1})
	}
	if err := s.Append(t.Context(), noon, samples); err != nil {
		t.Fatal(err)
	}

	if got := len(read(t, s, Range{noon, time.Minute, 1}).Series); got != MaxSeries {
		t.Errorf("%d series were stored, want %d", got, MaxSeries)
	}
	expectNote(t, s, "5 numbers more")
	if _, err := s.Read(t.Context(), Query{Range: Range{noon, time.Minute, 600}, Metrics: []string{HostCPU}}); !errors.Is(err, ErrTooLarge) {
		t.Errorf("a query for all of them gives %v, want %v", err, ErrTooLarge)
	}
}

func TestOneWriterAtATimeAndServeGoesFirst(t *testing.T) {
	s := newStore(t)
	console, other, serve := Writer{ID: "console"}, Writer{ID: "other"}, Writer{ID: "serve", IsServe: true}
	for i, c := range []struct {
		by     Writer
		minute int
		want   bool
	}{
		{console, 0, true}, {other, 0, false}, {console, 1, true},
		{serve, 1, true}, {console, 2, false}, {Writer{ID: "second serve", IsServe: true}, 2, false},
		{console, 3, true},  // serve was killed
		{other, -500, true}, // the clock was set back
	} {
		if got, err := s.Claim(t.Context(), c.by, minute(c.minute)); got != c.want || err != nil {
			t.Errorf("claim %d, by %s: %v (%v), want %v", i, c.by.ID, got, err, c.want)
		}
	}
}

func TestRangesFitTheirColumns(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		until := minute(-rapid.IntRange(0, 5000).Draw(t, "ago"))
		length := time.Duration(rapid.IntRange(1, 14*24*60).Draw(t, "minutes")) * time.Minute
		width := rapid.IntRange(10, 300).Draw(t, "width")

		r := NewRange(until.Add(-length), until, noon, width)
		hasLastMinute := r.StartOf(r.Columns-1).Before(until) && !r.Until().Before(until)
		if err := (Query{Range: r}).Check(); err != nil || r.Columns > width || !hasLastMinute || r.Until().Sub(r.Since) < length {
			t.Fatalf("%+v: %v", r, err)
		}
		if isExpired := noon.Sub(r.Since) > KeepMinutes+2*time.Hour; isExpired && r.Step%CoarseStep != 0 {
			t.Fatalf("%+v needs minutes that are no longer kept", r)
		}
	})
}

func TestGapsSurviveJSON(t *testing.T) {
	text, err := json.Marshal(Values{0, math.NaN(), 1.5})
	var back Values
	if err = errors.Join(err, json.Unmarshal(text, &back)); err != nil || string(text) != "[0,null,1.5]" || fmt.Sprint(back) != "[0 NaN 1.5]" {
		t.Errorf("got %s and %v (%v), want [0,null,1.5] and its values", text, back, err)
	}
}

func TestFormat(t *testing.T) {
	for want, got := range map[string]string{
		"-": Percent.Format(math.NaN()), "0 %": Percent.Format(0), "91 %": Percent.Format(91.2), "4.2 ms": Seconds.Format(0.00421), "1 s": Seconds.Format(0.9996),
		"310 MB/s": BytesPerSecond.Format(310e6), "1 GB": Bytes.Format(999.9e6), "0.02/s": PerSecond.Format(1.0 / 60), "12k": Count.Format(12345),
	} {
		if got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
