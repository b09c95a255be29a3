package team

import (
	"context"
	"fmt"
	"testing"
	"time"

	"ringside/actions"
	"ringside/actions/store/team/teamtest"
	"ringside/backends/fleet"
	"ringside/views/runs"
	"ringside/views/screen"
)

// BenchmarkStartOn500Hosts measures from the confirmation of a plan to its first action, 150 ms away
// from the database. It also reports the time to build the plan, and to connect.
func BenchmarkStartOn500Hosts(b *testing.B) {
	d := teamtest.New(b)
	d.Member("aoi", true)
	f := d.Join(&fleet.Fleet{}, "aoi", teamtest.NewLink(b, d.Direct, 150*time.Millisecond).Address)
	var targets []fleet.Target
	for i := range 500 {
		name := fmt.Sprint("sw", i)
		f.Hosts, targets = append(f.Hosts, fleet.Host{Name: name, BMC: &fleet.BMC{Address: fmt.Sprintf("127.1.%d.%d", i/250, i%250)}}), append(targets, host(name))
	}
	acted := make(chan time.Time, 2000)
	x := open(b, f, b.TempDir(), "aoi", &world{})
	began := time.Now()
	must(b, x.State(b.Context()).Err)
	connect := time.Since(began)
	var build, start time.Duration
	for b.Loop() {
		began = time.Now()
		p := x.plan("test.act", targets...)
		build += time.Since(began)
		p.Steps = p.Steps[:len(targets)]
		for i := range p.Steps {
			p.Steps[i].Together, p.Steps[i].Do = "", func(context.Context, actions.Progress) error { acted <- time.Now(); return context.Canceled }
		}
		began = time.Now()
		x.wait(x.runner.Start(b.Context(), p, yes))
		for start += (<-acted).Sub(began); len(acted) > 0; {
			<-acted
		}
	}
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(float64(connect.Milliseconds()), "connect-ms")
	b.ReportMetric(float64(build.Milliseconds())/float64(b.N), "build-ms")
	b.ReportMetric(float64(start.Milliseconds())/float64(b.N), "start-ms")
}

// BenchmarkOpenRuns measures a console's first reading of the team's runs and the drawing of the page.
func BenchmarkOpenRuns(b *testing.B) {
	for _, n := range []int{0, 10_000} {
		d := teamtest.New(b)
		x := member(b, d, "aoi", d.Direct, &world{})
		for range n / 500 {
			var batch []object
			for range 500 {
				run := sample("earlier", host("h1"), host("h2"), host("h3"))
				run.ID, run.Status = run.ID+fmt.Sprint(len(batch)), actions.Succeeded
				batch = append(batch, x.whole(run, nil, false))
			}
			must(b, x.DB.Bulk(b.Context(), "upload_runs", object{"runs": batch}, nil))
		}
		b.Run(fmt.Sprint(n), func(b *testing.B) {
			for b.Loop() {
				clear(x.known)
				list, err := x.Runs(b.Context(), actions.RunQuery{Limit: 100})
				page := runs.New()
				page.Resize(140, 40)
				page.Refresh(screen.Snapshot{Runs: list, Team: x.State(b.Context()), Now: time.Now()})
				if err != nil || len(list) != min(n, 100) || page.View() == "" {
					b.Fatal(len(list), err)
				}
			}
		})
	}
}
