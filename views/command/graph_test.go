package command

import (
	"bytes"
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"time"

	"ringside/actions/store/series"
	"ringside/backends/lab"
	"ringside/views/cli"
	"ringside/views/demo"
)

type graphedSeries struct {
	Metric      string
	StepSeconds int `json:"step_seconds"`
	Points      []struct {
		At   time.Time
		Peak float64
	}
}

func TestGraphPrintsWhatWasRecorded(t *testing.T) {
	t.Parallel()
	b := newBench(t)
	recorder := b.app(&bytes.Buffer{}, &bytes.Buffer{}, "")
	if _, err := recorder.Load(); err != nil {
		t.Fatal(err)
	}
	defer recorder.Close()
	at := time.Now().Add(-5 * time.Minute).Truncate(time.Minute)
	memory := series.Sample{Key: series.Key{Subject: "container:dev/gone", Metric: series.ContainerMemory}, Value: 1 << 30}
	if err := recorder.Graphs.Own.Append(t.Context(), at, []series.Sample{memory}); err != nil {
		t.Fatal(err)
	}

	var rows []graphedSeries
	r := b.run(t, "graph", "gone", "-o", "json")
	if err := json.Unmarshal([]byte(r.out), &rows); err != nil || len(rows) != 1 || len(rows[0].Points) != 1 {
		t.Fatalf("got %+v (%v), want one series with one point", r, err)
	}
	if got := rows[0].Points[0]; !got.At.Equal(at) || got.Peak != memory.Value || rows[0].StepSeconds != 60 {
		t.Errorf("got %+v, want %g in the minute from %v", rows[0], memory.Value, at)
	}

	b.expectLine(t, cli.ExitDone, "graph dev/gone --since 1h", "Memory", "0-1.5 GB", "not recorded")
	b.expectLine(t, cli.ExitDone, "graph", "Nothing was compared")
	b.expectLine(t, cli.ExitUsage, "graph nobody", "nothing with graphs has that name")
	b.expectLine(t, cli.ExitUsage, "graph gone --since 15d", "14 days")
}

func TestTheDemosGraphsAgreeWithItsHistory(t *testing.T) {
	t.Parallel()
	start := demo.Start(func(demo.Choice) (*demo.World, error) {
		l, err := lab.Start(lab.Options{Small: true, Seed: 1})
		if err != nil {
			return nil, err
		}
		w := &demo.World{Embedded: cli.Embedded{Fleet: l.Fleet()}, Close: l.Close}
		w.Builder, err = l.AddSmallSite(w.Fleet)
		return w, err
	})

	readCPU := func(flags string) graphedSeries {
		var out, errOut bytes.Buffer
		env := map[string]string{"HOME": t.TempDir()}
		code := Main(t.Context(), cli.Options{Args: strings.Fields("demo --small graph app1 -o json " + flags), Out: &out, Err: &errOut,
			Getenv: func(name string) string { return env[name] }, Extra: start.Command})

		var rows []graphedSeries
		err := json.Unmarshal(out.Bytes(), &rows)
		cpu := slices.IndexFunc(rows, func(s graphedSeries) bool { return s.Metric == series.HostCPU })
		if err != nil || code != 0 || cpu < 0 {
			t.Fatalf("exit %d and no graph of the CPU (%v): %.300s %s", code, err, &out, &errOut)
		}
		return rows[cpu]
	}

	if got := len(readCPU("--since 14d").Points); got < 14*144-3 {
		t.Errorf("14 days have %d points, want one for each ten minutes", got)
	}
	if got := len(readCPU("--around 650m").Points); got != 60-12 {
		t.Errorf("%d of 60 minutes have a value, want all but the 12 in which nobody was monitoring", got)
	}
}
