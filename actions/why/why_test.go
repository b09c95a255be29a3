package why

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"ringside/actions/graphs"
	"ringside/actions/problem"
	"ringside/actions/store/series"
	"ringside/actions/store/timeline"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/logs"
	"ringside/backends/watch"
)

var (
	now  = time.Date(2027, 1, 10, 3, 19, 0, 0, time.UTC)
	web1 = fleet.Target{Kind: fleet.KindHost, Name: "web1"}
)

func ago(minutes int) time.Time { return now.Add(-time.Duration(minutes) * time.Minute) }

func askAboutWeb1(problems ...problem.Problem) Question {
	p := Present{Problems: problems, Now: now}
	p.Fleet = &fleet.Fleet{Hosts: []fleet.Host{{Name: "web1"}, {Name: "web2"}}}
	p.State = watch.NewStore().State()
	return p.AskAbout([]fleet.Target{web1})
}

func TestThePeriodBeginsWithTheTrouble(t *testing.T) {
	web2 := fleet.Target{Kind: fleet.KindHost, Name: "web2"}
	for name, c := range map[string]struct {
		problems     []problem.Problem
		start, until time.Time
		isTroubled   bool
	}{
		"another host's":        {[]problem.Problem{{Subject: web2, Since: ago(7)}}, ago(15), now, false},
		"its own":               {[]problem.Problem{{Subject: web1, Since: ago(7)}}, ago(8), now, true},
		"nobody saw it begin":   {[]problem.Problem{{Subject: web1, Severity: problem.Critical}}, ago(15), now, true},
		"a warning of any age":  {[]problem.Problem{{Subject: web1}}, ago(15), now, false},
		"it has lasted long":    {[]problem.Problem{{Subject: web1, Since: ago(300)}}, ago(301), ago(241), true},
		"one led to the other":  {[]problem.Problem{{Subject: web1, Since: ago(7), Severity: problem.Critical}, {Subject: web1, Since: ago(12), Severity: problem.Critical}}, ago(13), now, true},
		"the newer warning":     {[]problem.Problem{{Subject: web1, Since: ago(12)}, {Subject: web1, Since: ago(7)}}, ago(8), now, true},
		"after a warning":       {[]problem.Problem{{Subject: web1, Since: ago(2), Severity: problem.Critical}, {Subject: web1, Since: ago(9)}}, ago(3), now, true},
		"beside a standing one": {[]problem.Problem{{Subject: web1, Since: ago(7)}, {Subject: web1, Since: ago(900)}}, ago(8), now, true},
	} {
		q := askAboutWeb1(c.problems...)
		p, isTroubled := q.choosePeriod(q.listPresentTroubles())
		if !p.Start.Equal(c.start) || !p.Until.Equal(c.until) || isTroubled != c.isTroubled {
			t.Errorf("%s: got %+v and %t, want %v to %v and %t", name, p, isTroubled, c.start, c.until, c.isTroubled)
		}
	}
}

func TestAPastProblemComesFromTheTimeline(t *testing.T) {
	event := func(minutes int, kind timeline.Kind, verb, text string) timeline.Event {
		return timeline.Event{At: ago(minutes), Kind: kind, Verb: verb, Text: text, Key: text, Targets: []fleet.Target{web1}}
	}
	events := []timeline.Event{
		event(400, timeline.Problem, timeline.Opened, "fan"),
		event(390, timeline.Problem, timeline.Closed, "fan"),
		event(133, timeline.Problem, timeline.Opened, "load"),
		event(131, timeline.Problem, timeline.Closed, "load"),
		event(130, timeline.Change, "boot", "rebooted"),
		event(122, timeline.Change, "edit", "edited"),
		event(120, timeline.Problem, timeline.Opened, "disk"),
		event(110, timeline.Change, "edit", "mended"),
		event(100, timeline.Problem, timeline.Closed, "disk"),
		event(50, timeline.Change, "edit", "later"),
	}
	q := askAboutWeb1()
	q.Around = ago(115)

	troubles := q.listPastTroubles(events)
	p, _ := q.choosePeriod(troubles)
	if len(troubles) != 1 || !p.Start.Equal(ago(121)) || !p.Until.Equal(ago(100)) {
		t.Fatalf("got %+v in %+v, want only the disk, from a minute before it until its end", troubles, p)
	}

	var got []string
	for _, c := range mergeChanges(q.listChanges(events, p), nil, troubles[0].Since) {
		got = append(got, c.Text)
	}
	if want := []string{"web1: edited", "web1: mended", "web1: rebooted"}; !slices.Equal(got, want) {
		t.Errorf("got the changes %q, want %q", got, want)
	}
}

func TestWhichGraphsHaveMoved(t *testing.T) {
	gap := math.NaN()
	for name, c := range map[string]struct {
		metric        string
		before, since series.Values
		want          string
	}{
		"errors begin":          {series.ServiceErrors, series.Values{0, 0, 0, 0, 0}, series.Values{0, 5}, "0 to 5"},
		"users stay away":       {series.ServiceRequests, series.Values{8, 9, 8, 7, 8}, series.Values{1, 0}, "8 to 0"},
		"a disk fills":          {series.DiskSpace, series.Values{60, 60, 60, 60, 60}, series.Values{70, 99}, "60 to 99"},
		"it always varies":      {series.HostCPU, series.Values{10, 80, 15, 85, 20}, series.Values{90, 88}, "steady"},
		"one spike":             {series.HostCPU, series.Values{10, 10, 10, 10, 10}, series.Values{10, 95, 10, 10, 10}, "steady"},
		"tripled, and little":   {series.ResponseTime, series.Values{0.01, 0.01}, series.Values{0.03, 0.03}, "steady"},
		"a new container spins": {series.ContainerCPU, series.Values{gap, gap}, series.Values{99, 99}, "0 to 99"},
		"no numbers before":     {series.HostCPU, series.Values{gap, gap}, series.Values{99, 99}, "unknown"},
	} {
		values := slices.Concat(c.before, c.since)
		a := graphs.Answer{Range: series.Range{Since: ago(len(values)), Step: time.Minute, Columns: len(values)}}
		a.Graphs = []graphs.Graph{{Metric: series.MetricNamed(c.metric), Parts: []series.Series{{Mean: values, Peak: values}}}}

		got := "unknown"
		if moves, steady := compareGraphs(a, ago(len(c.since))); moves != nil {
			got = fmt.Sprint(moves[0].Before, " to ", moves[0].After)
		} else if steady != nil {
			got = "steady"
		}
		if got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}

func TestEveryMetricHasAThreshold(t *testing.T) {
	for _, m := range series.Metrics {
		if limit := thresholds[m.Name]; limit.points == 0 && limit.noise == 0 {
			t.Errorf("%s has no threshold", m.Name)
		}
	}
}

func TestSwiftIsJudgedByItsProxies(t *testing.T) {
	const proxy = "10.0.0.9 10.0.0.9 10/Jan/2027/03/01/40 PUT /v1/AUTH_shop/live/s4 HTTP/1.0 201 - curl - 3000 - - tx42 - %s - - 1 2 0"
	tally := newSwiftTally(ago(5))
	for range 5 {
		tally.add(logs.Line{At: ago(20), Text: fmt.Sprintf(proxy, "0.0400")})
		tally.add(logs.Line{At: ago(2), Text: fmt.Sprintf(proxy, "20.7178")})
		tally.add(logs.Line{At: ago(2), Text: `10.0.0.6 - - [10/Jan/2027:03:17:00 +0000] "PUT /d2/26/AUTH_shop/live/s4" 201 - "-" "tx42" "proxy-server 61" 99.0`})
		tally.add(logs.Line{At: ago(2), Text: "ERROR with Object server 10.0.0.5:6200/d1 re: Expect: 100-continue"})
	}

	want := Timing{Method: "PUT", Requests: 5, Before: 41 * time.Millisecond, Since: 20718 * time.Millisecond}
	if got := tally.listTimings(); len(got) != 1 || got[0] != want || !got[0].IsSlower() {
		t.Errorf("got %+v, want %+v, which is slower", got, want)
	}
	if got := tally.listBlames(&fleet.Fleet{}); len(got) != 1 || got[0].Node != "10.0.0.5" || got[0].Errors != 5 || got[0].Disks[0] != "d1" {
		t.Errorf("got %+v, want 5 errors at d1 of 10.0.0.5", got)
	}
}

func TestAWarningOfWhatItNeedsDoesNotSetThePeriod(t *testing.T) {
	p, isTroubled := askAboutWeb1().choosePeriod([]Trouble{{Since: ago(30), start: ago(31)}})
	if !p.Start.Equal(ago(15)) || isTroubled {
		t.Errorf("got %v and %t, want the last 15 minutes of a healthy subject", p.Start, isTroubled)
	}
}

func TestOnlyAReloadOutsideOfRunsIsAChange(t *testing.T) {
	swap := Change{At: ago(9), ended: ago(7), Text: "swap", Run: "r1"}
	got := mergeChanges([]Change{swap}, []Change{{At: ago(8), Text: "its reload"}, {At: ago(3), Text: "by hand"}}, ago(2))
	if len(got) != 2 || got[0].Text != "by hand" || got[1] != swap {
		t.Errorf("got %+v, want the reload by hand, and then the swap", got)
	}
}

func TestTimesWithoutAMonitorAreNamed(t *testing.T) {
	for name, c := range map[string]struct {
		gap             timeline.Event
		unread, remarks int
	}{
		"in the period":      {timeline.Unwatched(ago(12), ago(5)), 1, 0},
		"never before":       {timeline.Unwatched(time.Time{}, ago(5)), 1, 0},
		"in the time before": {timeline.Unwatched(ago(60), ago(40)), 0, 1},
		"long ago":           {timeline.Unwatched(ago(300), ago(200)), 0, 0},
		"a restart":          {timeline.Unwatched(ago(5), ago(5).Add(20*time.Second)), 0, 0},
	} {
		r := Report{Period: logs.Period{From: ago(75), Start: ago(15), Until: now}}
		if r.noteUnwatched([]timeline.Event{c.gap}, now); len(r.Unread) != c.unread || len(r.Remarks) != c.remarks {
			t.Errorf("%s: got %q as unread and %q as remarks, want %d and %d", name, r.Unread, r.Remarks, c.unread, c.remarks)
		}
	}
}

func TestATargetWithoutGraphsIsNamed(t *testing.T) {
	q := askAboutWeb1()
	q.Parts = append(q.Parts, fleet.Target{Kind: fleet.KindHost, Name: "web2"})
	r := Report{Steady: []graphs.Graph{{Subject: "host:web2"}}}
	if r.noteUncompared(q); len(r.Unread) != 1 || !strings.HasPrefix(r.Unread[0], "graphs of web1:") {
		t.Errorf("got %q, want only web1", r.Unread)
	}
}

func TestAGraphMovesBeforeItsMinuteIsRecorded(t *testing.T) {
	key := series.Key{Subject: "service:shop", Metric: series.ServiceErrors, Part: "edge"}
	a := graphs.Answer{Range: series.Range{Since: ago(7), Step: time.Minute, Columns: 6}}
	a.Graphs = []graphs.Graph{{Metric: series.MetricNamed(key.Metric), Parts: []series.Series{{Key: key, Mean: make(series.Values, 6), Peak: make(series.Values, 6)}}}}

	moves, _ := compareGraphs(withPresent(a, map[series.Key]float64{key: 4}, now.Add(5*time.Second)), ago(1))
	if len(moves) != 1 || moves[0].After != 4 {
		t.Errorf("got %+v, want the errors at 4", moves)
	}
}

func TestSessionsThatWaitForALock(t *testing.T) {
	var top docker.Processes
	for _, title := range []string{
		"postgres -D /var/lib/postgresql/data", "postgres: checkpointer", "postgres: shop shop 172.18.0.4(5011) idle",
		"postgres: shop shop [local] idle in transaction",
		"postgres: shop shop 172.18.0.3(41234) SELECT waiting", "postgres: 15/main: shop shop 172.18.0.3(41236) ALTER TABLE waiting",
	} {
		top.Rows = append(top.Rows, []string{"postgres", title})
	}
	if got := findLock(&top); got.Waiting != 2 || !slices.Equal(got.Holders, []string{"idle in transaction from [local]"}) {
		t.Errorf("got %+v, want two that wait, and the open transaction", got)
	}
}
