package impact

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"ringside/backends/fleet"
	lab "ringside/backends/lab/swift"
	"ringside/backends/swift"
	"ringside/backends/watch"
)

// ringed is a lab cluster of eight hosts in four zones, with three disks per host.
type ringed struct {
	*swift.Cluster
	t     *testing.T
	lab   *lab.Cluster
	fleet *fleet.Fleet
	store *watch.Store
}

func newRinged(t *testing.T) *ringed {
	t.Helper()
	o := lab.Options{Name: "objects", Site: "tokyo", Environment: "production", Disks: 3, PartPower: 8, Calm: true}
	for n := range 8 {
		o.Nodes = append(o.Nodes, fmt.Sprintf("sw%03d", n+1))
	}
	l, err := lab.Start(o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	r := &ringed{t: t, lab: l, fleet: &fleet.Fleet{}, store: watch.NewStore()}
	l.Fleet(r.fleet)
	r.fleet.Clusters[0].Recon.Timeout = time.Minute // allow for a busy machine
	r.Cluster = swift.New(r.fleet, r.fleet.Clusters[0])
	return r
}

// look polls the cluster once and returns the state.
func (r *ringed) look() *swift.Overview {
	r.t.Helper()
	if err := r.Sweep(r.t.Context(), r.store.Put); err != nil {
		r.t.Fatal(err)
	}
	return r.known()
}

func (r *ringed) known() *swift.Overview {
	return Cluster(r.fleet, r.fleet.Clusters[0], r.store.State(), time.Now(), nil)
}

// watch watches the cluster until the test ends.
func (r *ringed) watch() {
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	go func() { r.Watch(ctx, r.store.Put); close(done) }()
	r.t.Cleanup(func() { cancel(); <-done })
}

// until polls until the state satisfies a condition.
func (r *ringed) until(is func(*swift.Overview) bool) {
	r.t.Helper()
	changed, stop := r.store.Subscribe()
	defer stop()
	limit := time.After(60 * time.Second)
	for !is(r.known()) {
		select {
		case <-changed:
		case <-time.After(200 * time.Millisecond):
			r.Refresh()
		case <-limit:
			r.t.Fatalf("not within 30 s; told:\n%s", texts(Swift(r.known(), nil)))
		}
	}
}

// texts returns the problems without their numbers, which depend on the ring.
func texts(list []Problem) string {
	digits := func(r rune) rune {
		if r >= '0' && r <= '9' {
			return '#'
		}
		return r
	}
	var out []string
	for _, p := range list {
		text := strings.Map(digits, p.Text)
		for strings.Contains(text, "##") {
			text = strings.ReplaceAll(text, "##", "#")
		}
		out = append(out, fmt.Sprintf("%v %s: %s", p.Severity, p.Subject, text))
	}
	slices.Sort(out)
	return strings.Join(out, "\n")
}

func TestSwiftProblems(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		fault func(*lab.Cluster)
		quiet map[string]string
		again bool // start watching before the fault
		want  []string
	}{
		"well": {fault: func(*lab.Cluster) {}},
		"a node refuses": {fault: func(c *lab.Cluster) { c.Stop("sw003") },
			want: []string{"warning objects/sw003: storage node does not answer"}},
		"a node on hold": {fault: func(c *lab.Cluster) { c.Stop("sw003") }, quiet: map[string]string{"sw003": "disk swap"}},
		"three nodes": {fault: func(c *lab.Cluster) { c.Stop("sw001"); c.Stop("sw002"); c.Stop("sw003") },
			want: []string{"critical objects: below primary quorum: # of account, # of container, # of gold, # of archive; writes rely on handoffs, writes to archive may be refused",
				"critical objects: partitions are unreadable: # of container, # of gold, # of archive",
				"warning objects: # of # nodes do not answer"}},
		"a disk is not mounted": {fault: func(c *lab.Cluster) { c.Unmount("sw002", "d1") },
			want: []string{"warning objects/sw002: disk d# is not mounted"}},
		"a device that recon never mentions": {fault: func(c *lab.Cluster) { c.Remove("sw002", "d1") },
			want: []string{"warning objects/sw002: disk d# is in the rings but not on the node"}},
		"a replaced disk": {again: true, fault: func(c *lab.Cluster) { c.Empty("sw004", "d2") },
			want: []string{"warning objects/sw004: disk d# is still backfilling"}},
		"a full disk": {fault: func(c *lab.Cluster) { c.Fill("sw004", "d2", true) },
			want: []string{"critical objects/sw004: disk d# is #% full"}},
		"an old ring": {fault: func(c *lab.Cluster) { c.Stale("sw005", true) },
			want: []string{"warning objects: sw# has a different object ring, # versions behind"}},
		"a missing ring": {fault: func(c *lab.Cluster) { c.Lose("sw005", "object-1", true) },
			want: []string{"critical objects: sw# has no object-# ring file"}},
		"swift.conf differs": {fault: func(c *lab.Cluster) { c.Drift("sw006", true) },
			want: []string{"warning objects/sw006: swift.conf differs from the majority"}},
		"quarantine grows": {again: true, fault: func(c *lab.Cluster) { c.Quarantine("sw006", "0", 5) },
			want: []string{"warning objects/sw006: # more in quarantine"}},
		"the deadly pair": {again: true, fault: func(c *lab.Cluster) { c.Drift("sw006", true); c.Quarantine("sw006", "0", 88) },
			want: []string{"critical objects/sw006: stop its auditors: swift.conf differs and objects are being quarantined"}},
		"an old pass": {fault: func(c *lab.Cluster) { c.Delay("sw007", 5*time.Hour) },
			want: []string{"warning objects: object replication: sw# finished its last pass # h ago"}},
		"a wrong clock": {fault: func(c *lab.Cluster) { c.Skew("sw008", 90*time.Second) },
			want: []string{"warning objects/sw008: its clock is off by # min"}},
		"the proxy hangs": {again: true, fault: func(c *lab.Cluster) { c.HangProxy(true) },
			want: []string{"critical objects: proxy #.#.#.#:# does not answer"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := newRinged(t)
			if name == "the proxy hangs" { // this fault needs a short timeout, so poll until the nodes respond in time
				r.fleet.Clusters[0].Recon.Timeout = 2 * time.Second
				r.Cluster = swift.New(r.fleet, r.fleet.Clusters[0])
			}
			slices.Sort(tt.want)
			want := strings.Join(tt.want, "\n")
			if tt.again {
				r.watch()
				r.until(func(o *swift.Overview) bool { return o.Quarantine.Known == len(o.Nodes) && len(o.Nodes) > 0 })
				tt.fault(r.lab)
				r.until(func(o *swift.Overview) bool { return texts(Swift(o, tt.quiet)) == want })
				return
			}
			tt.fault(r.lab)
			if got := texts(Swift(r.look(), tt.quiet)); got != want {
				t.Errorf("told:\n%s\nwant:\n%s", got, want)
			}
		})
	}
}

// told stores a modified copy of a node's facts.
func (r *ringed) told(n *swift.NodeView, change func(*swift.Node)) {
	facts := *n.Facts
	change(&facts)
	r.store.Put(fleet.Reading{Source: swift.NodeSource("objects", n.Name), At: n.At, Facts: &facts})
}

// Some container updates are always pending; they are a problem only if the backlog does
// not drain.
func TestWaitingUpdates(t *testing.T) {
	r := newRinged(t)
	n := r.look().Nodes[3]
	for _, c := range []struct {
		before, now int64
		told        bool
	}{{0, 9, false}, {0, 10, true}, {5, 40, false}, {90, 90, false}, {400, 399, false}, {400, 400, true}} {
		r.told(n, func(f *swift.Node) {
			f.Async.Value = swift.Async{Pending: c.now, Counted: n.At, Before: c.before, Earlier: n.At.Add(-13 * time.Hour)}
		})
		if got := texts(Swift(r.known(), nil)); got != map[bool]string{true: "warning objects/sw004: # container updates pending and not draining"}[c.told] {
			t.Errorf("%d, then %d: %q", c.before, c.now, got)
		}
	}
}

// Promise (data): An unreachable Swift server is reported as a problem, even while other copies serve its data.
func TestDeadServer(t *testing.T) {
	r := newRinged(t)
	o := r.look()
	for i, n := range o.Nodes {
		r.told(n, func(f *swift.Node) {
			refused := swift.Timed[string]{Err: &fleet.Error{Trouble: swift.Refused, Why: "connection refused"}}
			f.Servers = []swift.Server{{Port: f.Servers[0].Port, Kinds: []swift.Kind{swift.Container}}, {Port: 1, Kinds: []swift.Kind{swift.Object}, Up: refused}}
		})
		want := map[int]string{0: "warning objects/sw001: object server does not answer", 2: "warning objects: # of # nodes have object servers that do not answer"}[i]
		if got := texts(Swift(r.known(), nil)); want != "" && got != want {
			t.Errorf("%d dead: %s", i+1, got)
		}
		if i == 2 {
			break
		}
	}
}

// A plan's impact is reported by its worst effect, on top of what is already down.
//
// Promise (data): When a plan takes a storage node down, a replaced disk counts as empty until replication has covered it.
func TestPartitionsOn(t *testing.T) {
	r := newRinged(t)
	r.look()
	ask := func(hosts ...string) map[string]string {
		out := map[string]string{}
		for _, l := range HostLoss(r.fleet, r.store.State(), hosts, time.Now()) {
			if !strings.HasPrefix(l.ID, "partitions/") || l.Subject != "objects" {
				t.Errorf("unexpected: %+v", l)
			}
			out[l.Level] = l.Text
		}
		return out
	}
	if got := ask("sw001"); got["block"] != "" || !strings.Contains(got["note"], "partitions lose a replica: ") {
		t.Errorf("one host: %v", got)
	}
	if got := ask("sw001", "sw002", "sw003", "sw004"); !strings.Contains(got["block"], "become unreadable") || !strings.Contains(got["warn"], "fall below primary quorum") || !strings.Contains(got["warn"], "writes rely on handoffs") {
		t.Errorf("four hosts: %v", got)
	}
	r.told(r.known().Nodes[4], func(f *swift.Node) {
		f.Quarantined.Value = swift.Quarantine{Quarantined: swift.Quarantined{Objects: 5}, Since: time.Now(), Rose: time.Now()}
	})
	if got := ask("sw001"); !strings.Contains(got["warn"], "5 copies were quarantined on sw005") {
		t.Errorf("one host, and quarantine on another: %v", got)
	}
	if got := ask("sw005"); got["warn"] != "" {
		t.Errorf("the host with the quarantine: %v", got)
	}
	if got := ask("elsewhere"); len(got) != 0 {
		t.Errorf("a host of no cluster: %v", got)
	}
	// Replaced disks are still empty, so losing two hosts destroys the last copies.
	if got := ask("sw002", "sw003"); got["block"] != "" {
		t.Errorf("two hosts: %v", got)
	}
	for _, d := range []string{"d1", "d2", "d3"} {
		r.lab.Empty("sw001", d)
	}
	r.look()
	if got := ask("sw002", "sw003"); !strings.Contains(got["block"], "3 disks are still backfilling and count as down: sw001/d1, sw001/d2, sw001/d3") {
		t.Errorf("two hosts and three empty disks: %v", got)
	}
	// Two hosts are already down. Their loss is not attributed to the plan, but a third host
	// holds the last replica of some partitions.
	r.lab.Stop("sw001")
	r.lab.Stop("sw002")
	r.look()
	if got := ask("sw003"); got["block"] == "" {
		t.Errorf("a third host: %v", got)
	}
	if got := ask("sw001"); got["block"] != "" || !strings.Contains(got["warn"], "sw001 is not answering and already counted as down") || got["note"] != "" {
		t.Errorf("a host that is silent: %v", got)
	}
	if got := partitionsOn(r.fleet, &watch.State{}, map[string]bool{"sw001": true}, time.Now()); len(got) != 1 || got[0].Level != "warn" || !strings.Contains(got[0].Text, "impact unknown") {
		t.Errorf("nothing was read: %v", got)
	}
}
