package graphs

import (
	"fmt"
	"syscall"
	"testing"
	"time"

	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/lab"
	"ringside/backends/ssh/survey"
	"ringside/backends/watch"
)

func cpuTime() time.Duration {
	var usage syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &usage) // it cannot fail for this process
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}

// BenchmarkMeter takes one minute's samples of 240 hosts with six disks each, and polls 300 containers. Its CPU
// time includes the simulated engine's.
func BenchmarkMeter(b *testing.B) {
	var containers []lab.ContainerSpec
	for i := range 300 {
		containers = append(containers, lab.ContainerSpec{Name: fmt.Sprint("app-", i), Image: "app:1", State: "running"})
	}
	l, err := lab.Start(lab.Options{Engines: []lab.EngineOptions{{Name: "e", Containers: containers}}})
	must(b, err)
	defer l.Close()
	f := fleetOf("sw[001-240]")
	f.Engines = l.Fleet().Engines
	engines, readings := docker.NewSet(f.Engines), watch.NewStore()
	defer engines.Close()
	engine, _ := engines.Engine("e")
	engine.Read(b.Context(), readings.Put)

	meter, now, uptime := &Meter{Fleet: f, Docker: engines}, time.Now(), time.Hour
	measure := func() int {
		uptime += time.Minute
		for _, h := range f.Hosts {
			facts := &survey.Facts{Uptime: uptime, Counters: survey.Counters{Disks: map[string]survey.DiskCounters{}}}
			for disk := range 6 {
				facts.Counters.Disks[fmt.Sprintf("sd%c", 'b'+disk)] = survey.DiskCounters{Requests: uint64(uptime), Waited: uptime}
			}
			readings.Put(fleet.Reading{Source: survey.SourceOf(h.Name), At: now, Facts: facts})
		}
		return len(meter.Next(b.Context(), readings.State(), now))
	}

	measure()
	before := cpuTime()
	for b.Loop() {
		if got, want := measure(), 240*6+300*2; got != want {
			b.Fatalf("%d samples, want %d", got, want)
		}
	}
	b.ReportMetric(float64(cpuTime()-before)/1e6/float64(b.N), "cpu-ms/op")
}
