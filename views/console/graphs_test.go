package console

import (
	"context"
	"testing"

	"ringside/actions"
	"ringside/actions/graphs"
	"ringside/actions/store/series"
	"ringside/actions/store/timeline"
	"ringside/backends/fleet"
	"ringside/views/runs"
	"ringside/views/screen"
)

// steadyPast has one value for the first subject of every query, and no events.
type steadyPast struct{ timeline.Store }

func (steadyPast) Events(context.Context, timeline.Query) ([]timeline.Event, error) { return nil, nil }

func (steadyPast) Read(_ context.Context, q series.Query) (series.Answer, error) {
	s := series.Series{Key: series.Key{Subject: q.Subjects[0], Metric: series.ContainerCPU}, Mean: series.Gaps(q.Columns)}
	s.Mean[q.Columns-1] = 42
	s.Peak = s.Mean
	return series.Answer{Series: []series.Series{s}, From: "serve"}, nil
}

func TestOneKeyShowsTheGraphsOfTheSelection(t *testing.T) {
	t.Parallel()
	r := newRig(t, func(o *Options) {
		o.Graphs = graphs.Reader{Fleet: o.Fleet, Source: steadyPast{}, Timeline: steadyPast{}}
	})
	r.press("%")
	r.sees("tokyo-1/web")
	r.sees("42 %")
	r.sees("from serve")
	r.press("esc")
	if open := len(r.dialogs.list); open != 0 {
		t.Errorf("%d pages are still open after esc", open)
	}
}

func TestAnOwnCommandKeepsTheKeyOfGraphs(t *testing.T) {
	t.Parallel()
	own := fleet.Command{Name: "top", For: fleet.KindContainer, Key: "%", ReadOnly: true}
	r := newRig(t, withShell, func(o *Options) { fleet.Commands.Set(o.Fleet, own) })
	if _, faults := ReadKeys(r.o.Fleet); faults != nil {
		t.Errorf("its key is refused: %v", faults)
	}
	r.press("%")
	r.sees(`["do" "top" "tokyo-1/web"]`)
}

func TestGoingBackFromARunReturnsToThePageThatOpenedIt(t *testing.T) {
	t.Parallel()
	run := actions.RunRecord{ID: "r1", Title: "restart web", Status: actions.Succeeded, Created: noon, Ended: noon}
	r := newRig(t, func(o *Options) {
		o.Graphs = graphs.Reader{Fleet: o.Fleet, Source: steadyPast{}, Timeline: steadyPast{}}
		o.Rooms = append(o.Rooms, screen.NewRoom("runs", runs.New()))
	})
	r.overview.snap.Runs = []actions.RunRecord{run}

	r.press("%")
	r.send(screen.Go{Screen: "runs", Subject: run.ID, Open: "detail"})
	r.misses("42 %")
	r.press("esc")
	r.sees("42 %")
}
