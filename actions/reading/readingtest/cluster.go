package readingtest

import (
	"context"
	"fmt"
	"testing"
	"time"

	"ringside/backends/fleet"
	lab "ringside/backends/lab/swift"
	"ringside/backends/swift"
	"ringside/backends/watch"
)

// Cluster is a lab cluster of eight hosts in four zones, with three disks per host.
type Cluster struct {
	*swift.Cluster
	t     *testing.T
	Lab   *lab.Cluster
	Fleet *fleet.Fleet
	Store *watch.Store
}

func NewCluster(t *testing.T) *Cluster {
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
	r := &Cluster{t: t, Lab: l, Fleet: &fleet.Fleet{}, Store: watch.NewStore()}
	l.Fleet(r.Fleet)
	r.Fleet.Clusters[0].Recon.Timeout = time.Minute // allow for a busy machine
	r.Cluster = swift.New(r.Fleet, r.Fleet.Clusters[0])
	return r
}

// Poll polls the cluster once and returns the state.
func (r *Cluster) Poll() *swift.Overview {
	r.t.Helper()
	if err := r.Sweep(r.t.Context(), r.Store.Put); err != nil {
		r.t.Fatal(err)
	}
	return r.Known()
}

func (r *Cluster) Known() *swift.Overview {
	return swift.Latest(r.Fleet, r.Fleet.Clusters[0], r.Store.State(), time.Now(), nil)
}

// StartWatch watches the cluster until the test ends.
func (r *Cluster) StartWatch() {
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	go func() { r.Watch(ctx, r.Store.Put); close(done) }()
	r.t.Cleanup(func() { cancel(); <-done })
}

// Until polls until the state satisfies a condition.
func (r *Cluster) Until(is func(*swift.Overview) bool) {
	r.t.Helper()
	changed, stop := r.Store.Subscribe()
	defer stop()
	limit := time.After(60 * time.Second)
	for !is(r.Known()) {
		select {
		case <-changed:
		case <-time.After(200 * time.Millisecond):
			r.Refresh()
		case <-limit:
			r.t.Fatalf("the cluster has not reached that state in a minute: its nodes are %+v", r.Known().NodeCount())
		}
	}
}

// Amend stores a modified copy of a node's facts.
func (r *Cluster) Amend(n *swift.NodeView, change func(*swift.Node)) {
	facts := *n.Facts
	change(&facts)
	r.Store.Put(fleet.Reading{Source: swift.NodeSource("objects", n.Name), At: n.At, Facts: &facts})
}
