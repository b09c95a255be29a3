package swift

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"
)

func TestAuditors(t *testing.T) {
	o := &Overview{Now: time.Now()}
	add := func(change func(*Node)) {
		running := Timed[Auditor]{At: o.Now, Value: Auditor{Started: o.Now.Add(-100 * time.Hour), Latest: o.Now.Add(-2 * time.Hour)}}
		n := &Node{Servers: []Server{{Kinds: []Kind{Container, Object}}}, Auditor: PerKind[Auditor]{Container: running, Object: running}}
		change(n)
		o.Nodes = append(o.Nodes, &NodeView{Host: fmt.Sprint("n", len(o.Nodes)+1), Facts: n})
	}
	add(func(*Node) {})
	add(func(n *Node) { n.Auditor.Container.Value = Auditor{} })                        // in its first hour
	add(func(n *Node) { n.Auditor.Object.Null, n.Replication.Object.At = true, o.Now }) // it has no objects
	if err := o.auditors(); err != nil {
		t.Error(err)
	}
	add(func(n *Node) { n.Auditor.Object.Null = true })
	add(func(n *Node) {
		n.Auditor.Object.Null, n.Replication.Object = true, Timed[Replication]{At: o.Now, Value: Replication{Attempted: 1}}
	})
	add(func(n *Node) { n.Auditor.Container.Value.Latest = o.Now.Add(-7 * time.Hour) })
	add(func(n *Node) { n.Auditor.Object.Value.Errors = 1 })
	add(func(n *Node) { n.Auditor.Object = Timed[Auditor]{Err: errors.New("500")} })
	want := "n[4-5]: the object auditor has never reported; n6: the container auditor has not reported for over 6 h; n7: the object auditor reports errors; n8: the object auditor cannot be read"
	if got := fmt.Sprint(o.auditors()); got != want {
		t.Error(got)
	}
}

// The object can no longer be read after 2 s, but the check passes only once the expirer has run.
func realDaemons(t *testing.T, r *rig, w *world) {
	if err := w.CheckAuditors(t.Context()); err == nil || !strings.Contains(err.Error(), "n[1-4]: the account auditor has never reported") {
		t.Errorf("before the auditors ran: %v", err)
	}
	expired := make(chan error, 1)
	go func() { expired <- w.CheckExpirer(t.Context(), "", 10*time.Minute) }()
	r.rig("once", "all", "account-auditor", "container-auditor", "object-auditor")
	if err := w.CheckAuditors(t.Context()); err != nil {
		t.Error(err)
	}
	if len(expired) > 0 {
		t.Fatalf("without an expirer: %v", <-expired)
	}
	for len(expired) == 0 {
		r.rig("once", "all", "container-updater")
		r.rig("once", "n1", "object-expirer")
	}
	if err := <-expired; err != nil {
		t.Error(err)
	}
}
