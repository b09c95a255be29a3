package graphs

import (
	"fmt"
	"os"
	"slices"
	"testing"
	"time"

	"ringside/actions/store/series"
	"ringside/backends/docker"
	"ringside/backends/endpoint"
	"ringside/backends/fleet"
	"ringside/backends/lab"
	"ringside/backends/sitecheck"
	"ringside/backends/ssh/sshtest"
	"ringside/backends/ssh/survey"
	"ringside/backends/traffic"
	"ringside/backends/watch"
)

func expectSamples(t *testing.T, when string, got []series.Sample, want ...string) {
	t.Helper()
	var texts []string
	for _, s := range got {
		if s.Metric != series.DiskSpace { // this machine's
			texts = append(texts, fmt.Sprintf("%s %s %g", s.Metric, s.Part, s.Value))
		}
	}
	slices.Sort(texts)
	if !slices.Equal(texts, want) {
		t.Errorf("%s, the samples are %q, want %q", when, texts, want)
	}
}

func TestAHostsCountersBecomeRates(t *testing.T) {
	farm := sshtest.Start(t, "a")
	must(t, os.Remove(farm.Path("a", "proc"))) // a link to this machine's
	r := newRig(t, &fleet.Fleet{Hosts: farm.Hosts})
	hosts, readings, meter := survey.NewSource(r.Fleet, r.pool).Hosts, watch.NewStore(), &Meter{Fleet: r.Fleet}
	measure := func(boot string, minutes int) []series.Sample {
		n := minutes * 60
		farm.Write("a", "proc/sys/kernel/random/boot_id", boot)
		farm.Write("a", "proc/uptime", fmt.Sprint(n, ".00 0"))
		farm.Write("a", "proc/meminfo", "MemTotal: 1000 kB\nMemAvailable: 400 kB")
		farm.Write("a", "proc/stat", fmt.Sprintf("cpu  %d 0 %d %d %d 0 0 0 %[1]d 0\ncpu0 1 1 1 1 1 1 1 1 1 1", 20*n, 5*n, 70*n, 5*n))
		farm.Write("a", "proc/diskstats", fmt.Sprintf(" 7 0 loop0 %d 0 0 9 0 0 0 0 0 0 0\n 8 0 sda %[1]d 0 0 %d %[1]d 0 0 %[2]d 0 0 0\n 8 1 sda1 %[1]d 0 0 9 0 0 0 0 0 0 0\n"+
			" 8 16 sdb 5 0 0 9 0 0 0 0 0 7 0\n 8 32 sdc 5 0 0 9 0 0 0 0 1 %[3]d 0", n, 4*n, 1000*n))
		farm.Write("a", "proc/net/dev", fmt.Sprintf("veth1: %d 0 0 0 0 0 0 0 0 0 0\n  eth0:%[1]d 0 %d 0 0 0 0 0 %[1]d 0 0 0 0 0 0 0", 500*n, n))
		survey.ReadAll(t.Context(), hosts, readings.Put)
		return meter.Next(t.Context(), readings.State(), time.Now())
	}

	const memory = "host_memory  60"
	rates := []string{"disk_latency sda 0.004", "disk_latency sdb 0", "disk_latency sdc 60", "host_cpu  25", memory, "link_errors eth0 1", "link_traffic eth0 1000"}
	expectSamples(t, "at first", measure("one", 1), memory)
	expectSamples(t, "a minute later", measure("one", 2), rates...)
	expectSamples(t, "between two readings", meter.Next(t.Context(), readings.State(), time.Now()), rates...)
	expectSamples(t, "after a reboot", measure("two", 3), memory)
	expectSamples(t, "after an hour without readings", measure("two", 60), memory)
	expectSamples(t, "with an old reading", meter.Next(t.Context(), readings.State(), time.Now().Add(2*time.Minute)))
}

func TestACounterThatRestartsIsAGap(t *testing.T) {
	was := survey.Counters{CPUBusy: 9, CPUTotal: 99, Disks: map[string]survey.DiskCounters{"sda": {Requests: 9}}, Links: map[string]survey.LinkCounters{"eth0": {Bytes: 9}}}
	is := survey.Counters{CPUBusy: 1, CPUTotal: 10, Disks: map[string]survey.DiskCounters{"sda": {Requests: 1}}, Links: map[string]survey.LinkCounters{"eth0": {Bytes: 1}}}
	expectSamples(t, "after a reset", compareCounters("a", was, is, time.Minute))
}

func TestAServicesCountsBecomeRates(t *testing.T) {
	readings, meter := watch.NewStore(), &Meter{Fleet: &fleet.Fleet{}}
	measure := func(since, at time.Time, responses, errors int64) []series.Sample {
		users := traffic.Usage{Counts: sitecheck.Counts{Responses: responses, Errors: errors}, Since: since, At: at}
		readings.Put(fleet.Reading{Source: traffic.SourceOf("shop", "lb"), At: at, Facts: &traffic.Facts{Service: "shop", Proxy: "lb", Users: users}})
		return meter.Next(t.Context(), readings.State(), at)
	}

	expectSamples(t, "at first", measure(noon, minute(10), 6000, 0))
	expectSamples(t, "a minute later", measure(noon, minute(11), 6600, 30), "service_errors lb 0.5", "service_requests lb 10")
	expectSamples(t, "without a new reading", meter.Next(t.Context(), readings.State(), minute(12)))
	expectSamples(t, "after a swap", measure(minute(13).Add(-20*time.Second), minute(13), 100, 0), "service_errors lb 0", "service_requests lb 5")
}

func TestContainersAreRecordedByNameAndAConsoleYieldsToServe(t *testing.T) {
	l, err := lab.Start(lab.Options{Engines: []lab.EngineOptions{{Name: "e", Containers: []lab.ContainerSpec{{Name: "db", Image: "postgres:16", State: "running"}}}}})
	must(t, err)
	defer l.Close()
	r := newRig(t, l.Fleet())
	engines := docker.NewSet(r.Fleet.Engines)
	defer engines.Close()
	engine, _ := engines.Engine("e")
	state := watch.Once(t.Context(), engine)

	now := time.Now().Truncate(time.Minute)
	within := series.Range{Since: now.Add(-time.Minute), Step: time.Minute, Columns: 3}
	console := Recorder{Sources: r.sources, Meter: &Meter{Fleet: r.Fleet, Docker: engines}, State: func() *watch.State { return state }}
	must(t, console.recordMinute(t.Context(), now))
	must(t, console.recordMinute(t.Context(), now.Add(time.Minute)))
	_, err = r.sources.Own.Claim(t.Context(), series.Writer{ID: "another process", IsServe: true}, now.Add(time.Minute))
	must(t, err)
	must(t, console.recordMinute(t.Context(), now.Add(90*time.Second)))

	var got []string
	for _, g := range r.read(t, within, "db").Graphs {
		got = append(got, fmt.Sprint(g.Metric.Name, []bool{g.At(0).Peak >= 0, g.At(1).Peak >= 0, g.At(2).Peak >= 0}))
	}
	if want := []string{"container_cpu[false true false]", "container_memory[true true false]"}; !slices.Equal(got, want) {
		t.Errorf("the minutes with values are %q, want %q", got, want)
	}
}

func TestAnEndpointHasAValueOnlyWhenItWasProbed(t *testing.T) {
	f := &fleet.Fleet{}
	fleet.Endpoints.Set(f, fleet.Endpoint{Name: "shop", URL: "https://shop.example/"})
	readings, meter := watch.NewStore(), &Meter{Fleet: f}
	readings.Put(fleet.Reading{Source: endpoint.Of(f)[0].Source(), At: time.Now(), Facts: &endpoint.Report{}})
	held := []series.Sample{{Key: series.Key{Subject: "endpoint:shop", Metric: series.ResponseTime}, Value: 0.002}}

	expectSamples(t, "just after a probe", meter.dropOldResponses(slices.Clone(held), readings.State(), time.Now()), "response_time  0.002")
	expectSamples(t, "three minutes later", meter.dropOldResponses(held, readings.State(), time.Now().Add(3*time.Minute)))
}
