package services

import (
	"context"
	"math"
	"slices"
	"strings"
	"testing"

	"ringside/actions/graphs"
	"ringside/actions/store/series"
	"ringside/views/kit"
	"ringside/views/kit/kittest"
	"ringside/views/screen"
	"ringside/views/screen/summary"
)

// steadyHour has 100 requests a second for web, apart from a gap in the first ten minutes.
type steadyHour struct{}

func (steadyHour) Read(_ context.Context, q series.Query) (series.Answer, error) {
	values := slices.Concat(slices.Repeat(series.Values{math.NaN()}, 10), slices.Repeat(series.Values{100}, q.Columns-10))
	key := series.Key{Subject: "service:web", Metric: series.ServiceRequests}
	return series.Answer{Series: []series.Series{{Key: key, Mean: values, Peak: values}}}, nil
}

func TestGraphsAreFullWhenTheConsoleOpens(t *testing.T) {
	w := newWorld()
	w.runs = nil
	isRead := make(chan struct{}, 1)
	w.recent = graphs.NewRecent(graphs.Reader{Fleet: w.fleet, Source: steadyHour{}}, func() { isRead <- struct{}{} })
	w.recent.Get("service:web", w.now)
	go w.recent.Run(t.Context())
	<-isRead

	const gapAndTraffic = "·····█████"
	home := withGraphs(screen.HomePane{Read: func(screen.Snapshot) summary.Content { return summary.Content{} }}).Read(w.snapshot())
	if got := kittest.Plain(strings.Join(home.Graphs[0].Draw(kit.NewTheme(true, false), 70, 8), "\n")); !strings.Contains(got, gapAndTraffic) {
		t.Errorf("Home's graph lacks %s:\n%s", gapAndTraffic, got)
	}

	r := newRobot(t, w, 80, 21).Press("enter").See(gapAndTraffic, "an hour ago", "not recorded")
	swapping(w)
	r.Tick()
	r.See("Requests per second").Miss("an hour ago")
}
