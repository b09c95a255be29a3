package cli

import (
	"net/http"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"ringside/actions/problem"
	"ringside/backends/base/secrets"
	"ringside/backends/bmc/bmcstate"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/watch"
	"ringside/views/screen"
)

// metrics answers a scrape from the latest snapshot. It never asks a system.
type metrics struct {
	latest    func() *screen.Snapshot
	registry  *prometheus.Registry
	succeeded *prometheus.GaugeVec
	failures  *prometheus.CounterVec
	delivered *prometheus.GaugeVec
}

func newMetrics(version string, latest func() *screen.Snapshot) *metrics {
	m := &metrics{latest: latest, registry: prometheus.NewRegistry(),
		succeeded: prometheus.NewGaugeVec(prometheus.GaugeOpts{Name: "ringside_job_last_success_timestamp_seconds", Help: "When this process last ran the job without an error."}, []string{"name"}),
		failures:  prometheus.NewCounterVec(prometheus.CounterOpts{Name: "ringside_job_failures_total", Help: "How often the job has failed."}, []string{"name"}),
		delivered: prometheus.NewGaugeVec(prometheus.GaugeOpts{Name: "ringside_alertmanager_up", Help: "Whether the Alertmanager has the current alerts and silences."}, []string{"name"})}
	build := prometheus.NewGauge(prometheus.GaugeOpts{Name: "ringside_build_info", Help: "The version of Ringside.", ConstLabels: prometheus.Labels{"version": version}})
	build.Set(1)
	m.registry.MustRegister(m, build, m.succeeded, m.failures, m.delivered, collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	return m
}

func (m *metrics) handler() http.Handler {
	return promhttp.HandlerFor(m.registry, promhttp.HandlerOpts{MaxRequestsInFlight: 4, ErrorHandling: promhttp.ContinueOnError})
}

func desc(name, help string, labels ...string) *prometheus.Desc {
	return prometheus.NewDesc("ringside_"+name, help, labels, nil)
}

// Describe implements prometheus.Collector. Which metrics there are depends on the fleet.
func (*metrics) Describe(chan<- *prometheus.Desc) {}

// Collect implements prometheus.Collector. What is unknown has no sample.
func (m *metrics) Collect(out chan<- prometheus.Metric) {
	s, now := m.latest(), time.Now()
	if s == nil {
		return
	}
	putAs := func(kind prometheus.ValueType) putSample {
		return func(d *prometheus.Desc, value float64, labels ...string) {
			for i, l := range labels {
				labels[i] = strings.ToValidUTF8(secrets.Mask(l), "?")
			}
			out <- prometheus.MustNewConstMetric(d, kind, value, labels...)
		}
	}
	put := putAs(prometheus.GaugeValue)
	put(desc("snapshot_age_seconds", "Time since Ringside last evaluated its data."), now.Sub(s.Now).Seconds())

	held := map[string]bool{}
	for _, h := range s.Holds {
		held[h.Target.Key()] = true
	}
	put(desc("holds", "Targets on hold."), float64(len(held)))

	up, age := desc("source_up", "Whether the source's last poll succeeded.", "source"), desc("source_age_seconds", "Age of the source's last successful poll.", "source")
	for e := range s.State.All() {
		if e.Facts == nil && e.Err == nil {
			continue // a source that only says that it has started
		}
		put(up, number(e.Err == nil), e.Source)
		if d, ok := e.Age(now); ok {
			put(age, d.Seconds(), e.Source)
		}
	}

	problems, counts := desc("problems", "Problems that no other problem explains.", "severity"), map[problem.Severity]float64{}
	for _, p := range s.Problems {
		counts[p.Severity] += number(p.Cause == "")
	}
	for _, severity := range []problem.Severity{problem.Warning, problem.Critical} {
		put(problems, counts[severity], severity.String())
	}

	on, watts := desc("host_power_on", "Whether the host has power.", "host", "source"), desc("host_power_watts", "The host's power draw.", "host", "source")
	for e, f := range watch.Latest[*bmcstate.Facts](s.State) {
		if e.Err == nil && f.Power != bmcstate.Unknown {
			put(on, number(f.Power == bmcstate.On || f.Power == bmcstate.TurningOff), f.Host, e.Source)
		}
		if e.Err == nil && f.Watts > 0 {
			put(watts, f.Watts, f.Host, e.Source)
		}
	}

	collectHosts(s, put)
	collectEndpoints(s, put)
	collectForGraphs(s, put, putAs(prometheus.CounterValue))

	containers := desc("containers", "The engine's containers, by state.", "engine", "state", "source")
	for e, f := range watch.Latest[*docker.Facts](s.State) {
		states := map[string]float64{string(docker.Running): 0}
		for _, c := range f.Containers {
			states[string(c.State)]++
		}
		for state, n := range states {
			if e.Err == nil {
				put(containers, n, f.Engine, state, e.Source)
			}
		}
	}

	live := desc("service_live", "Whether the colour serves the service's users.", "service", "colour")
	for _, svc := range s.Services {
		for _, c := range fleet.Colours {
			if svc.Live != "" {
				put(live, number(svc.Live == c), svc.Name, string(c))
			}
		}
	}

	partitions := desc("swift_partitions", "Partitions in a state. The bounds differ while the state of some disks is unknown.", "cluster", "ring", "state", "bound")
	for _, o := range s.Clusters {
		for _, p := range o.Policies {
			least, most := p.Figures.AtLeast, p.Figures.AtMost
			for state, n := range map[string][2]int{"all": {least.Partitions, most.Partitions}, "degraded": {least.Degraded, most.Degraded},
				"below_quorum": {least.BelowQuorum, most.BelowQuorum}, "unreadable": {least.Unreadable, most.Unreadable}} {
				put(partitions, float64(n[0]), o.Cluster.Name, p.Ring.Title(), state, "at_least")
				put(partitions, float64(n[1]), o.Cluster.Name, p.Ring.Title(), state, "at_most")
			}
		}
	}
}

func number(b bool) float64 {
	if b {
		return 1
	}
	return 0
}
