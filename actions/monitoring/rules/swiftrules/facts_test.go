package swiftrules_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"ringside/actions/monitoring/rules/swiftrules"
	"ringside/actions/reading/readingtest"
	"ringside/backends/fleet"
	"ringside/backends/swift"
)

func TestProblemsInNodeFacts(t *testing.T) {
	t.Parallel()
	r := readingtest.NewCluster(t)
	o := r.Poll()
	wrongConf := func(f *swift.Node) { f.SwiftConf.Value = "other" }
	losing := func(f *swift.Node) { wrongConf(f); f.Quarantined.Value.Objects = 5000 }
	const stop = "critical objects: # of # nodes have a different swift.conf and are quarantining objects: stop the auditors"
	for _, c := range []struct {
		nodes  int
		change func(*swift.Node)
		want   string
	}{
		{6, wrongConf, "warning objects: # of # nodes have a swift.conf that differs from ours"},
		{6, losing, stop},
		{8, losing, stop},
		{1, func(f *swift.Node) { f.Replication.Container.Null = true }, "warning objects/sw001: swift-container-replicator has never finished a pass"},
		{1, func(f *swift.Node) { f.Replication.Object.Value.Failure = 1 }, ""},
		{1, func(f *swift.Node) { f.Replication.Object.Value.Failure = 200 }, "warning objects/sw001: its replication fails"},
		{8, func(f *swift.Node) { f.Replication.Object.Value.Handoffs = 157 }, "warning objects: # of # nodes fail to replicate"},
		{5, func(f *swift.Node) {
			f.Replication.Object.Value.Failure, f.Replication.Object.Value.Failing = 2, map[string]map[string]int64{o.Nodes[7].Name: {"d1": 2}}
		}, "warning objects/sw008: replication to it fails"},
		{5, func(f *swift.Node) {
			f.Replication.Container.Value = swift.Replication{Last: time.Now(), Attempted: 3, Synced: 2, Failure: 2, Failing: map[string]map[string]int64{o.Nodes[7].Name: {"d1": 2}}}
		}, ""},
		{1, func(f *swift.Node) { f.Replication.Container.Value.Idle = true }, ""},
		{8, func(f *swift.Node) {
			f.Replication.Container.Value = swift.Replication{Last: time.Now(), Idle: true}
		}, "warning objects: # of # nodes replicate nothing"},
		{1, func(f *swift.Node) { f.Unserved = []string{"10.0.1.1:6300"} }, "warning objects/sw001: no server on its replication address"},
		{8, func(f *swift.Node) { f.Async.Null = true }, "warning objects: # of # nodes have never counted their pending updates"},
		{1, func(f *swift.Node) { f.DriveErrors.Value = 57 }, "warning objects/sw001: a disk may be failing: # drive errors"},
		{1, func(f *swift.Node) { f.Async.Value.Counted = time.Now().Add(-720 * time.Hour) }, "warning objects/sw001: pending updates were last counted # days ago"},
	} {
		for i, n := range o.Nodes {
			r.Amend(n, func(f *swift.Node) {
				if i < c.nodes {
					c.change(f)
				}
			})
		}
		if got := texts(swiftrules.Problems(r.Known(), nil)); got != c.want {
			t.Errorf("%d nodes: %q, want %q", c.nodes, got, c.want)
		}
	}
}

func TestProblemsInProxyFacts(t *testing.T) {
	t.Parallel()
	r := readingtest.NewCluster(t)
	p := r.Poll().Proxies[0]
	for want, change := range map[string]func(*swift.Proxy){
		"warning objects: proxy #.#.#.#:# has a different swift.conf": func(f *swift.Proxy) { f.SwiftConf.Value = "other" },
		"warning objects: the clock of proxy #.#.#.#:# is off by # h": func(f *swift.Proxy) { f.Clock.Value.Skew = -2 * time.Hour },
		"critical objects: proxy #.#.#.#:# is out of service":         func(f *swift.Proxy) { f.Healthy.Value = false },
	} {
		facts := *p.Facts
		change(&facts)
		r.Store.Put(fleet.Reading{Source: swift.ProxySource("objects", r.Spec().Proxies[0]), At: p.At, Facts: &facts})
		if got := texts(swiftrules.Problems(r.Known(), nil)); got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
}

func TestAnAPIThatFailsItsUsersIsCritical(t *testing.T) {
	t.Parallel()
	o := readingtest.NewCluster(t).Poll()
	for failure, want := range map[error]string{
		swift.ErrServerError:   "critical objects: API requests fail",
		errors.New("no route"): "warning objects: API requests fail",
	} {
		o.APIErr = failure
		if got := texts(swiftrules.Problems(o, nil)); got != want {
			t.Errorf("%v: got %q, want %q", failure, got, want)
		}
	}
}

func TestANearlyEmptyDiskThatGainsDataIsNoProblem(t *testing.T) {
	t.Parallel()
	o := readingtest.NewCluster(t).Poll()
	for used, want := range map[int64]bool{8: false, 80: true} {
		d := o.Devices[0]
		usage := *d.Usage
		usage.Size, usage.Used, usage.Avail = 100e9, used*1e9, (100-used)*1e9
		usage.Pace = swift.Pace{BytesPerSecond: 1e7, Over: time.Hour}
		d.Usage = &usage
		d.Expected = usage.Used

		if got := texts(swiftrules.Problems(o, nil)); strings.Contains(got, "at this rate") != want {
			t.Errorf("%d%% full: got %q, want a forecast: %v", used, got, want)
		}
	}
}

func TestRingNodesThatMatchNoHost(t *testing.T) {
	t.Parallel()
	r := readingtest.NewCluster(t)
	r.Poll()
	for _, c := range []struct {
		hosts int
		want  string
	}{{8, ""}, {7, "warning objects: # ring node matches no host: #.#.#.#; list each under ip: of its host"}, {0, ""}} {
		r.Fleet.Hosts = r.Fleet.Hosts[:c.hosts]
		if got := texts(swiftrules.Problems(r.Known(), nil)); got != c.want {
			t.Errorf("%d hosts: %q, want %q", c.hosts, got, c.want)
		}
	}
}
