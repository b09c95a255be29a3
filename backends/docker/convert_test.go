package docker

import (
	"math"
	"testing"
	"time"

	"github.com/moby/moby/api/types/container"
)

func TestDigestOf(t *testing.T) {
	both := []string{"<none>@<none>", "mirror/web@sha256:aa", "reg/web@sha256:bb"}
	for repo, want := range map[string]string{"reg/web": "sha256:bb", "other": "sha256:aa"} {
		if got := digestOf(repo, both); got != want {
			t.Errorf("%s: %s, want %s", repo, got, want)
		}
	}
	if digestOf("web", nil) != "" || digestOf("web", []string{"<none>@<none>"}) != "" {
		t.Error("a digest from nowhere")
	}
}

func TestHealthFromStatus(t *testing.T) {
	for status, want := range map[string]Health{
		"Up 3 hours (healthy)": Healthy, "Up 3 hours (unhealthy)": Unhealthy, "Up 2 seconds (health: starting)": Starting,
		"Up 3 hours": "", "Up 3 hours (Paused)": "", "Exited (0) 2 hours ago": "",
	} {
		if got := healthFromStatus(status); got != want {
			t.Errorf("%q: %q", status, got)
		}
	}
}

func TestOwnName(t *testing.T) {
	if n := ownName([]string{"/shop/db", "/web\x1b[31m"}); n != "web" {
		t.Errorf("%q", n)
	}
}

func TestNanoCPUs(t *testing.T) {
	for _, tc := range []struct {
		r    container.Resources
		want int64
	}{{container.Resources{NanoCPUs: 5e8}, 5e8}, {container.Resources{CPUQuota: 150000, CPUPeriod: 100000}, 15e8}, {container.Resources{CPUQuota: 50000}, 5e8}, {container.Resources{CPUQuota: -1}, 0}} {
		if got := nanoCPUs(tc.r); got != tc.want {
			t.Errorf("%+v: %d", tc.r, got)
		}
	}
}

func TestSampleOf(t *testing.T) {
	for name, stats := range map[string]map[string]uint64{
		"v1": {"total_inactive_file": 30, "inactive_file": 5},
		"v2": {"inactive_file": 30},
	} {
		s := sampleOf(&container.StatsResponse{MemoryStats: container.MemoryStats{Usage: 100, Limit: 500, Stats: stats}})
		if s.memory != 70 || s.limit != 500 {
			t.Errorf("%s: %+v", name, s)
		}
	}
}

func TestRates(t *testing.T) {
	at := time.Unix(1000, 0)
	a := sample{at: at, cpu: 1e9, rx: 100, wr: 50}
	b := sample{at: at.Add(2 * time.Second), cpu: 6e9, rx: 300, wr: 50, memory: 7}
	if s := rates(a, b); s.CPU != 250 || s.NetRx != 100 || s.DiskWr != 0 || s.Memory != 7 {
		t.Errorf("%+v", s)
	}
	for name, from := range map[string]sample{"first": {}, "restarted": {at: at, cpu: 9e9}, "same moment": {at: b.at}} {
		if s := rates(from, b); !math.IsNaN(s.CPU) || !math.IsNaN(s.NetRx) || s.Memory != 7 {
			t.Errorf("%s: %+v", name, s)
		}
	}
}

func TestHistories(t *testing.T) {
	h := histories{}
	var f *StatsFacts
	for i := range 3 {
		f = h.add("e", map[string]sample{"a": {at: time.Unix(int64(i+1), 0), cpu: uint64(i) * 1e9, memory: int64(i)}})
	}
	s := f.Stats["a"]
	if s.CPU != 100 || s.Memory != 2 {
		t.Errorf("CPU %v and memory %d, want 100 and 2", s.CPU, s.Memory)
	}
	h["a"].seen = time.Now().Add(-keepUnseen)
	h.add("e", map[string]sample{"a": {at: time.Unix(9e6, 0)}})
	if s.Memory != 2 {
		t.Error("facts that were handed out have changed")
	}
	h["a"].seen = time.Now().Add(-keepUnseen - time.Second)
	if h.add("e", nil); !h.lacks([]string{"a"}) {
		t.Error("kept for ever")
	}
}

func TestTable(t *testing.T) {
	mk := func(id, name string, s State) *Container { return &Container{ID: id, Name: name, State: s} }
	tb := newTable()
	tb.replace([]*Container{mk("1", "b", Running), mk("2", "a", Exited)})
	first, changed := tb.list()
	if !changed || len(first) != 2 || first[0].Name != "a" {
		t.Fatalf("%v %v", first, changed)
	}
	if got := tb.unknown([]string{"2"}, 1); len(got) != 1 || got[0] != "2" {
		t.Errorf("looked at comes first: %v", got)
	}
	tb.learn([]string{"1", "2"}, map[string]known{"1": {state: Running, restarts: 3}})
	second, changed := tb.list()
	if !changed || !second[1].Known || second[1].Restarts != 3 || second[0].Known || first[1].Known {
		t.Error("learned the wrong thing, or changed what was handed out")
	}
	tb.replace([]*Container{mk("1", "b", Running), mk("2", "a", Exited)})
	if third, changed := tb.list(); changed || third[1] != second[1] {
		t.Error("an equal list is a change")
	}
	tb.replace([]*Container{mk("1", "b", Exited)})
	if l, _ := tb.list(); len(l) != 1 || l[0].Known {
		t.Error("what was known of another state still holds")
	}
	tb.replace([]*Container{mk("1", "b", Running)})
	if stale := tb.learn([]string{"1"}, map[string]known{"1": {state: Exited, exitCode: 137}}); len(stale) != 1 {
		t.Error("a stale list is not read again")
	}
	if l, _ := tb.list(); l[0].State != Exited || l[0].ExitCode != 137 {
		t.Error("the newer word of the inspect does not hold")
	}
	for range 100 {
		tb.replace([]*Container{mk("1", "b", Running)})
		tb.learn([]string{"1"}, map[string]known{"1": {state: Exited}})
	}
	if stale := tb.learn([]string{"1"}, map[string]known{"1": {state: Exited}}); len(stale) != 0 {
		t.Error("an engine that contradicts itself is asked for ever")
	}
	tb.update([]string{"1", "9"}, []*Container{mk("9", "z", Running)})
	if l, _ := tb.list(); len(l) != 1 || l[0].ID != "9" {
		t.Errorf("%v", l)
	}
}
