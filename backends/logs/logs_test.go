package logs

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"ringside/backends/docker"
	"ringside/backends/fleet"
)

var noon = time.Date(2027, 1, 8, 12, 0, 0, 0, time.UTC)

func TestEveryMatchOfAnExpressionHasANeedle(t *testing.T) {
	for expression, want := range map[string][]string{
		`order=\d+`:           {"order="},
		`(refused|timed out)`: {"refused", "timed out"},
		`a(bcd)?`:             {"a"},
		`x|\d`:                nil,
		`(?i)größer`:          {"GR"},
		`a\nbc`:               {"bc"},
	} {
		if f, err := (Query{Text: expression, IsRegexp: true}).Compile(); err != nil || !slices.Equal(f.needles, want) {
			t.Errorf("%s: got %q and %v, want %q", expression, f.needles, err, want)
		}
	}
	if _, err := (Query{Text: "timeout\n"}).Compile(); err == nil {
		t.Error("a line break is accepted, with which grep would match everything")
	}
}

func TestResultsKeepTheNewestAndCountAll(t *testing.T) {
	found := NewResults(Query{Since: noon, Until: noon.Add(time.Hour)}, 3, nil)
	log := &Log{Name: "web"}
	for i := range 1000 {
		second := i * 7 % 1000
		found.Add(Line{At: noon.Add(time.Duration(second) * time.Second), Log: log, Text: fmt.Sprint("order ", second)})
		if kept := len(found.answer.Lines); kept > 6 {
			t.Fatalf("it holds %d lines for a limit of 3", kept)
		}
	}

	a := found.Answer()
	got := fmt.Sprintln(a.Lines[0].Text, len(a.Lines), a.Dropped, a.Matches, a.Bars[0], a.Groups[0].Pattern, a.Groups[0].Count)
	if want := "order 997 3 997 1000 5 order # 1000\n"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestLinesWithoutTimesGiveWayFirst(t *testing.T) {
	found := NewResults(Query{Since: noon, Until: noon.Add(time.Hour)}, 2, nil)
	log := &Log{Name: "web"}
	found.Add(Line{At: noon, Log: log, Text: "dated"})
	for range 10 {
		found.Add(Line{At: noon.Add(time.Hour), Log: log, Text: "undated", IsUndated: true})
	}
	if a := found.Answer(); len(a.Lines) != 2 || a.Lines[0].Text != "dated" || a.Dropped != 9 {
		t.Errorf("got %v and %d dropped, want the dated line, one other, and 9", a.Lines, a.Dropped)
	}
}

// flakySource records from when on it has searched.
type flakySource struct {
	err   error
	since time.Time
}

func (*flakySource) Name() string { return "web1" }

func (s *flakySource) Search(_ context.Context, f *Filter, _ *Results) error {
	s.since = f.Since
	return s.err
}

func TestAFollowedSourceCatchesUpAfterACut(t *testing.T) {
	found := NewResults(Query{Since: noon.Add(-time.Hour), Until: noon}, 10, nil)
	source := &flakySource{}
	follow := func(minute time.Duration, err error) {
		q := Query{Since: noon.Add(minute * time.Minute), Until: noon.Add((minute + 1) * time.Minute)}
		source.err = err
		found.Extend(q.Until)
		found.Search(t.Context(), &Filter{Query: q}, []Source{source}, 1, time.Minute)
	}

	follow(0, nil)
	follow(1, errors.New("no route"))
	follow(2, errors.New("timeout"))
	if got := found.Answer().Gaps; len(got) != 1 {
		t.Errorf("got the gaps %v during the cut, want one", got)
	}
	follow(3, nil)
	if got := found.Answer().Gaps; len(got) > 0 || !source.since.Equal(noon.Add(time.Minute)) {
		t.Errorf("got the gaps %v and a search since %s, want none and 12:01", got, source.since)
	}
}

// fakeEngine has a line for each second up to noon.
type fakeEngine struct {
	Engine
	lines, read int
	rotation    docker.LogRotation
}

func (e *fakeEngine) Logs(ctx context.Context, _ string, o docker.LogOptions, each func(docker.LogLine)) error {
	for i := min(o.Tail, e.lines) - 1; i >= 0 && ctx.Err() == nil; i-- {
		e.read++
		each(docker.LogLine{At: noon.Add(-time.Duration(i) * time.Second), Text: "x", Bytes: 68}) // 100 bytes with its record
	}
	return ctx.Err()
}

func (e *fakeEngine) ReadLogRotation(context.Context, string) docker.LogRotation {
	return e.rotation
}

func (e *fakeEngine) KnownClockAhead() (time.Duration, bool) { return 0, true }
func (e *fakeEngine) Now(context.Context) (time.Time, error) { return time.Now(), nil }

func TestAContainersLogIsReadOnlyAsFarBackAsNeeded(t *testing.T) {
	for _, c := range []struct {
		engine        fakeEngine
		matches, gaps int
	}{
		{fakeEngine{lines: 500_000, rotation: docker.LogRotation{MayDrop: true}}, 3601, 0},
		{fakeEngine{lines: 1000, rotation: docker.LogRotation{MayDrop: true}}, 1000, 1},
		{fakeEngine{lines: 1, rotation: docker.LogRotation{MayDrop: true, Keeps: 25e6}}, 1, 0},
		{fakeEngine{lines: 1000}, 1000, 0},
		{fakeEngine{lines: 200}, 200, 0},
		{fakeEngine{lines: 0}, 0, 0},
	} {
		f, _ := Query{Since: noon.Add(-time.Hour), Until: noon}.Compile()
		found := NewResults(f.Query, 10, nil)
		err := Container{Engine: &c.engine, Container: &docker.Container{Created: noon.AddDate(0, -1, 0)}}.Search(t.Context(), f, found)
		if a := found.Answer(); err != nil || a.Matches != c.matches || len(a.Gaps) != c.gaps || c.engine.read > 5000 {
			t.Errorf("%+v: got %d matches, %v and %v; want %d, %d gaps, and at most 5000 lines read", c.engine, a.Matches, a.Gaps, err, c.matches, c.gaps)
		}
	}
}

func TestWhenARotatedLogMayHaveLostLines(t *testing.T) {
	first := noon.Add(-299 * time.Second)
	for name, c := range map[string]struct {
		fileSize, keeps int64
		lead            time.Duration // from the container's start to its first line
		gaps, remarks   int
	}{
		"its last file is not in use yet":    {fileSize: 16_000, keeps: 32_000, lead: time.Hour},
		"it begins late":                     {fileSize: 14_000, keeps: 28_000, lead: time.Hour, gaps: 1},
		"it has had the time to fill a file": {fileSize: 14_000, keeps: 28_000, lead: 50 * time.Second, gaps: 1},
		"it begins with its container":       {fileSize: 14_000, keeps: 28_000, remarks: 1},
		"one file, which begins busily":      {fileSize: 40_000, lead: 45 * time.Second, gaps: 1},
		"one file, with a small burst":       {fileSize: 10e6, lead: 59 * time.Second, remarks: 1},
		"one file, which begins late":        {fileSize: 10e6, lead: time.Hour, remarks: 1},
		"one file, late and well filled":     {fileSize: 100_000, lead: time.Hour, gaps: 1},
		"a journal, which begins late":       {lead: time.Hour, remarks: 1},
		"one file, which begins slowly":      {fileSize: 10e6, lead: 2 * time.Second, remarks: 1},
	} {
		for _, until := range []time.Time{noon, first.Add(time.Second)} {
			f, _ := Query{Since: noon.Add(-time.Hour), Until: until}.Compile()
			found := NewResults(f.Query, 10, nil)
			e := &fakeEngine{lines: 300, rotation: docker.LogRotation{MayDrop: true, FileSize: c.fileSize, Keeps: c.keeps, Began: first.Add(-c.lead)}}
			err := Container{Engine: e, Container: &docker.Container{}}.Search(t.Context(), f, found)
			if a := found.Answer(); err != nil || len(a.Gaps) != c.gaps || len(a.Remarks) != c.remarks {
				t.Errorf("%s, until %v: got %v, %q and %v; want %d gaps and %d remarks", name, until, a.Gaps, a.Remarks, err, c.gaps, c.remarks)
			}
		}
	}
}

func TestTheLogOfAReplacedContainerIsAGap(t *testing.T) {
	f, _ := Query{Since: noon.Add(-time.Hour), Until: noon}.Compile()
	found := NewResults(f.Query, 10, nil)
	young := &docker.Container{Created: noon.Add(-310 * time.Second), Labels: map[string]string{LabelReplaces: "web-1"}}
	err := Container{Engine: &fakeEngine{lines: 300}, Container: young}.Search(t.Context(), f, found)
	if gaps := found.Answer().Gaps; err != nil || len(gaps) != 1 || !strings.HasPrefix(gaps[0].Why, "it replaced another container") {
		t.Errorf("got the gaps %v and %v, want one for the container that it replaced", gaps, err)
	}
}

func TestASwiftRequestIsToldFromItsLines(t *testing.T) {
	const id = "tx424f74b54a1948c09f3c9-006b41246f"
	start := time.Date(2027, 1, 8, 18, 1, 19, 0, time.UTC)
	if since, until, isID := TransactionRange(id); !isID || !(Query{Since: since, Until: until}).Covers(start) {
		t.Errorf("got %v to %v, want a range around %v", since, until, start)
	}

	a := Answer{Query: Query{Text: id}}
	for _, l := range [][2]string{
		{"h2", `object-server: ::1 - - [08/Jan/2027:18:01:39 +0000] "PUT /d1/26/AUTH_shop/live/a%20b" 201 - "PUT http://x" "` + id + `" "proxy-server 61" 20.0 "-" 120 0`},
		{"h3", `container-server: ::1 - - [08/Jan/2027:18:01:39 +0000] "PUT /d2/4/AUTH_shop/live/a%20b" 201 - "PUT http://x" "` + id + `" "object-server 7" 0.1 "-" 9 0`},
		{"h5", `object-server: ::1 - - [08/Jan/2027:18:01:57 +0000] "PUT /d2/26/AUTH_shop/live/a%20b" 499 - "PUT http://x" "` + id + `" "proxy-server 61" 0.0 "-" 120 0`},
		{"h6", `proxy-server: - - 08/Jan/2027/18/01/19 HEAD /v1/AUTH_shop/live HTTP/1.0 204 - Swift - - - - ` + id + ` - 0.0100 RL - 1799431279.7 1799431279.8 0`},
		{"h6", `proxy-server: ::1 ::1 08/Jan/2027/18/01/40 PUT /v1/AUTH_shop/live/a%2520b%3Fx%3D1 HTTP/1.0 201 - curl AUTH_tk18c2837fe... 3000 - - ` + id + ` - 20.7178 - - 1799431279.7 1799431300.4 0`},
	} {
		a.Lines = append(a.Lines, Line{Log: &Log{Of: fleet.Target{Name: l[0]}}, Text: l[1]})
	}
	want := []string{"The client got 201 for PUT /v1/AUTH_shop/live/a b after 20.72 s, from h6.", "Disks: h2/d1 201, h5/d2 499."}
	if got := DescribeTransaction(a); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
