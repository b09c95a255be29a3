package graphs

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"ringside/actions"
	"ringside/actions/store/ledger"
	"ringside/actions/store/series"
	"ringside/actions/store/timeline"
	"ringside/backends/fleet"
	"ringside/backends/ssh"
)

var (
	noon      = time.Now().Truncate(time.Hour).Add(-time.Hour)
	afterNoon = series.Range{Since: noon, Step: time.Minute, Columns: 3}
)

func minute(n int) time.Time { return noon.Add(time.Duration(n) * time.Minute) }

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// rig is one account's view of a fleet.
type rig struct {
	Reader
	sources *Sources
	pool    *ssh.Pool
}

func newRig(t *testing.T, f *fleet.Fleet) rig { return newRigSharing(t, f, "") }

func newRigSharing(t *testing.T, f *fleet.Fleet, sharedDir string) rig {
	dir := t.TempDir()
	events, err := ledger.Open(t.Context(), dir+"/ledger.db")
	must(t, err)
	pool := ssh.NewPool(f.Hosts, dir)
	t.Cleanup(func() { must(t, errors.Join(pool.Close(), events.Close())) })

	sources := NewSources(f, dir, sharedDir, pool)
	return rig{Reader: Reader{Fleet: f, Source: sources, Timeline: events}, sources: sources, pool: pool}
}

func (r rig) record(t *testing.T, at time.Time, all ...series.Sample) {
	t.Helper()
	must(t, r.sources.Own.Append(t.Context(), at, all))
}

func (r rig) read(t *testing.T, within series.Range, names ...string) Answer {
	t.Helper()
	targets, err := r.Find(t.Context(), names, within)
	must(t, err)
	a, err := r.Read(t.Context(), targets, within)
	must(t, err)
	return a
}

func sample(subject, metric, part string, value float64) series.Sample {
	return series.Sample{Key: series.Key{Subject: subject, Metric: metric, Part: part}, Value: value}
}

func fleetOf(pattern string) *fleet.Fleet {
	f := &fleet.Fleet{}
	names, _ := fleet.Expand(pattern)
	for _, name := range names {
		f.Hosts = append(f.Hosts, fleet.Host{Name: name})
	}
	return f
}

func TestTargets(t *testing.T) {
	f := fleetOf("web[1-3]")
	f.Hosts[2].Rack = "r1"
	f.Services = []fleet.Service{{Name: "shop"}}
	r := newRig(t, f)
	r.record(t, noon, sample("container:e1/db", series.ContainerMemory, "", 1e9), sample("container:e2/db", series.ContainerMemory, "", 1e9),
		sample("container:e1/shop-green-1mbyjreqkze5b", series.ContainerMemory, "", 1e9), sample("container:web1/email", series.ContainerMemory, "", 1e9))

	for text, want := range map[string]string{
		"web[1-2] web1": "[{host:web1 []} {host:web2 []}]",
		"rack:r1":       "[{host:web3 []}]",
		"web1/sdb":      "[{host:web1 [sdb]}]",
		"web1/email":    "[{container:web1/email []}]",
		"service:shop":  "[{service:shop []}]",
		"db":            "[{container:e1/db []} {container:e2/db []}]",
		"shop-green":    "[{container:e1/shop-green-1mbyjreqkze5b []}]",
		"e2/db":         "[{container:e2/db []}]",
	} {
		if got, err := r.Find(t.Context(), strings.Fields(text), afterNoon); err != nil || fmt.Sprint(got) != want {
			t.Errorf("%s means %v (%v), want %s", text, got, err, want)
		}
	}
	if got, err := r.Find(t.Context(), []string{"web1", "nothing"}, afterNoon); !errors.Is(err, ErrUnknownTarget) {
		t.Errorf("an unknown name gives %v and %v, want an error", got, err)
	}
}

func TestAnEmptyGraphNamesItsSetting(t *testing.T) {
	f := fleetOf("web[1-4]")
	f.Hosts[1].SSH = &fleet.SSH{Address: "web2.invalid"}
	f.Hosts[2].SSH = &fleet.SSH{Address: "web3.invalid", Watch: true}
	r := newRig(t, f)
	r.record(t, noon, sample("host:web2", series.HostPower, "", 300), sample("host:web4", series.HostCPU, "", 0))

	notes := r.read(t, afterNoon, "web[1-4]").Notes
	for i, want := range []string{`web1: CPU, memory, disks and links need a login`, `set "watch: true"`, `web3: nothing was recorded`} {
		if len(notes) != 3 || !strings.Contains(notes[i], want) {
			t.Fatalf("the notes are %q, want three, and %q in number %d", notes, want, i+1)
		}
	}
}

func TestAGraphShowsItsWorstDiskAndAddsUpProxies(t *testing.T) {
	parts := []series.Series{
		{Key: series.Key{Part: "a"}, Mean: series.Values{1, math.NaN()}, Peak: series.Values{2, math.NaN()}},
		{Key: series.Key{Part: "b"}, Mean: series.Values{3, 5}, Peak: series.Values{4, 5}},
	}
	disks := Graph{Metric: series.MetricNamed(series.DiskLatency), Parts: parts}
	proxies := Graph{Metric: series.MetricNamed(series.ServiceRequests), Parts: parts}

	got := []Point{disks.At(0), proxies.At(0), proxies.At(1)}
	if want := []Point{{3, 4, "b", false}, {4, 6, "", false}, {5, 5, "", true}}; !slices.Equal(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestMarksSayWhatWasWrongThen(t *testing.T) {
	r := newRig(t, fleetOf("web[1-2]"))
	web1, web2 := r.Fleet.Hosts[0].Target(), r.Fleet.Hosts[1].Target()
	problem := func(at int, on fleet.Target, text, verb string) timeline.Event {
		return timeline.Event{ID: fmt.Sprint(at, text), At: minute(at), Kind: timeline.Problem, Verb: verb, Targets: []fleet.Target{on}, Text: text, Key: text, Value: verb}
	}
	run := actions.RunRecord{ID: "r1", Title: "reboot web1", Targets: []fleet.Target{web1}, Status: actions.Succeeded, Ended: minute(2)}
	must(t, r.Timeline.Record(context.Background(),
		problem(-90, web1, "over", timeline.Opened), problem(-80, web1, "over", timeline.Closed),
		problem(-60, web1, "disk is full", timeline.Opened), problem(0, web1, "disk is full", timeline.Closed),
		problem(0, web2, "of another host", timeline.Opened),
		timeline.RunBegan(run, minute(1), "", ""), timeline.RunEnded(run)))

	var got []string
	for _, m := range r.read(t, afterNoon, "web1").Marks {
		got = append(got, fmt.Sprint(m.Text, " ", m.Run, " ", []bool{m.Covers(afterNoon, 0), m.Covers(afterNoon, 1), m.Covers(afterNoon, 2)}))
	}
	if want := []string{"web1: disk is full  [true false false]", "reboot web1 r1 [false true true]"}; !slices.Equal(got, want) {
		t.Errorf("the marks are %q, want %q", got, want)
	}
}

func TestTheSlowDiskRanksFirst(t *testing.T) {
	f := fleetOf("sw[0-9]")
	f.Hosts = append(f.Hosts, fleet.Host{Name: "db1"})
	all := []series.Sample{sample("host:db1", series.HostCPU, "", 95)} // it has no peers
	for i, h := range f.Hosts[:10] {
		subject := "host:" + h.Name
		all = append(all, sample(subject, series.HostCPU, "", 1+float64(i)), sample(subject, series.DiskLatency, "nvme0n1", 0.0002),
			sample(subject, series.DiskLatency, "sda", 0), sample(subject, series.DiskLatency, "sdb", 0.008), sample(subject, series.LinkTraffic, "eth1", 0))
	}
	r := newRig(t, f)
	r.record(t, noon, append(all, sample("host:sw4", series.DiskLatency, "sdb", 0.044))...)

	ranking, err := r.Rank(t.Context(), afterNoon)
	must(t, err)
	want := Rank{Key: series.Key{Subject: "host:sw4", Metric: series.DiskLatency, Part: "sdb"}, Mean: 0.044, Median: 0.008, Peers: 10, Factor: 5}
	if len(ranking.Ranks) != 40 || ranking.Ranks[0] != want || ranking.Ranks[1].Factor >= Unlike {
		t.Errorf("the ranking is %+v, want 40 rows, with %+v first and no other that stands out", ranking.Ranks, want)
	}
}
