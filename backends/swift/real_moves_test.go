package swift

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/gophercloud/gophercloud/v2"
	"github.com/gophercloud/gophercloud/v2/openstack/objectstorage/v1/objects"

	"ringside/backends/ssh"
	"ringside/backends/swift/ring"
)

// realMove changes one ring of a real cluster.
type realMove struct {
	t            *testing.T
	rig          *rig
	world        *world
	ring, policy string
}

const realObjects = 40

// TestRealMoves has a cluster of its own, since it cannot undo what it does to the rings.
func TestRealMoves(t *testing.T) {
	own := &rig{t: t, script: realRig(t).script, dir: filepath.Join(t.TempDir(), "rig")}
	if os.Getenv("RINGSIDE_TEST_ALL") == "" {
		t.Skip("many replication passes: set RINGSIDE_TEST_ALL=1")
	}
	own.rig("up")
	t.Cleanup(func() { own.rig("down") })
	t.Setenv("RINGSIDE_TEST_SWIFT", own.dir)

	t.Run("orphan fragment", func(t *testing.T) { newRealMove(t, "object-1", "ec42").tryOrphan() })
	t.Run("write affinity", func(t *testing.T) { newRealMove(t, "object", "gold").tryWriteAffinity() })
	t.Run("removed nodes", func(t *testing.T) { newRealMove(t, "object-2", "silver2x").tryRemovedNodes() })
	t.Run("unmounted disks", func(t *testing.T) { newRealMove(t, "object", "gold").tryUnmountedDisks() })
}

func newRealMove(t *testing.T, ringName, policy string) *realMove {
	r := realRig(t)
	m := &realMove{t: t, rig: r, world: r.world(t), ring: ringName, policy: policy}
	m.world.memory.path = filepath.Join(t.TempDir(), "memory.json")
	m.world.shell = func(ctx context.Context, host string, s ssh.Script) ([]byte, error) {
		return runLocally(ctx, s, s.Input, "nsenter", "-t", fmt.Sprint(r.pids[host]), "-m", "--")
	}

	r.builder(ringName, "set_min_part_hours", "0")
	m.world.putObjects(t, policy, policy, realObjects, 100)
	time.Sleep(inFlight)
	m.expect("yes")
	return m
}

func (m *realMove) expect(want string) *Overview {
	m.t.Helper()
	if err := m.world.Inspect(m.t.Context(), Question{Depth: Fresh, Rings: []string{m.ring}}, m.world.put); err != nil {
		m.t.Fatal(err)
	}
	o := m.world.overview()
	expectVerdict(m.t, Verdicts.Settled(o, m.ring), want)
	return o
}

// expectDiff judges the builder's ring against the one on a node.
func (m *realMove) expectDiff(want string) {
	m.t.Helper()
	file := m.ring + ".ring.gz"
	next, err := ring.Load(filepath.Join(m.rig.dir, "rings", file))
	if err != nil {
		m.t.Fatal(err)
	}
	outlook, err := m.world.ReadOutlook(m.t.Context(), []Proposal{{m.ring, next, filepath.Join(m.rig.dir, "etc", "n1", file)}}, nil)
	if err != nil {
		m.t.Fatal(err)
	}
	expectVerdict(m.t, Verdicts.Diff(outlook, m.ring), want)
}

func (m *realMove) build(commands ...string) {
	for _, command := range commands {
		m.rig.builder(m.ring, strings.Fields(strings.ReplaceAll(command, "NET", m.rig.net))...)
	}
}

func (m *realMove) push() {
	for _, node := range append([]string{"proxy"}, rigNodes...) {
		m.rig.rig("push", m.ring, node)
	}
}

// restartProxy makes it load the rings, and forget which disks have failed.
func (m *realMove) restartProxy() {
	m.rig.rig("stop", "proxy", "proxy")
	m.rig.rig("start", "proxy", "proxy")
}

func (m *realMove) countUnreadable(container string) (count int) {
	m.restartProxy()
	for i := range realObjects {
		var body []byte
		err := m.world.api.session.do(m.t.Context(), "read", func(ctx context.Context, sc *gophercloud.ServiceClient) (err error) {
			result := objects.Download(ctx, sc, container, fmt.Sprint("o", i), nil)
			body, err = result.ExtractContent()
			return err
		})
		if err != nil || !bytes.Equal(body, bytes.Repeat([]byte{byte(i)}, 100)) {
			count++
		}
	}
	return count
}

func (m *realMove) expectSafeAndReadable() *Overview {
	m.t.Helper()
	o := m.expect("yes")
	if lost := m.countUnreadable(m.policy); lost > 0 {
		m.t.Fatalf("safe, but %d of %d objects are unreadable", lost, realObjects)
	}
	return o
}

// findFiles returns the ring's data files that were written after a time.
func (m *realMove) findFiles(after time.Time) (paths []string) {
	for _, node := range rigNodes {
		found, _ := filepath.Glob(m.rig.root(node, "/srv/node/*/objects"+strings.TrimPrefix(m.ring, "object")+"/*/*/*/*.data"))
		for _, path := range found {
			if filepath.Base(path) >= fmt.Sprint(after.Unix()) {
				paths = append(paths, path)
			}
		}
	}
	return paths
}

func (m *realMove) tryOrphan() {
	began := time.Now()
	m.world.putObjects(m.t, "orphan", m.policy, 1, 100)
	for _, path := range m.findFiles(began)[1:] {
		if err := os.Remove(path); err != nil {
			m.t.Fatal(err)
		}
	}

	m.build("set_info --id 0 --change-port 6201", "write_ring") // that of the container server
	m.expectDiff("no object server has these disks at their new addresses")
	m.build("set_info --id 0 --change-port 6200")

	m.build("set_weight d0 60", "rebalance --seed 1")
	m.expectDiff("yes")
	m.push()
	m.expect("partitions arrived")

	m.rig.rig("once", "all", "object-reconstructor", "object-reconstructor")
	o := m.expectSafeAndReadable()
	if v, _ := o.Policy(m.ring); o.Settling(v).Orphans.Len() != 1 {
		m.t.Errorf("got %+v, want one orphan", o.OpenPartitions(v))
	}
}

func (m *realMove) tryWriteAffinity() {
	defer m.restartProxy()
	defer m.rig.edit(filepath.Join(m.rig.dir, "etc", "proxy", "proxy-server.conf"), func(conf string) string {
		return strings.Replace(conf, "account_autocreate", "write_affinity = r1z1, r1z2\naccount_autocreate", 1)
	})()

	m.build("set_weight d0 80", "rebalance --seed 1")
	m.push()
	pushed := time.Now()
	m.expect("partitions arrived")
	m.rig.rig("once", "all", "object-replicator")
	m.restartProxy()
	time.Sleep(time.Until(pushed.Add(ringReload + inFlight)))

	began := time.Now()
	m.world.putObjects(m.t, "affinity", m.policy, realObjects, 100)
	for _, path := range m.findFiles(began) {
		if strings.HasPrefix(path, m.rig.root("n4", "/")) {
			m.t.Fatalf("write_affinity has no effect: %s", path)
		}
	}
	time.Sleep(inFlight)
	m.expectSafeAndReadable()
	if lost := m.countUnreadable("affinity"); lost > 0 {
		m.t.Errorf("%d of the new objects are unreadable", lost)
	}
}

func (m *realMove) tryRemovedNodes() {
	m.build("remove NET.2 NET.3 --yes", "rebalance --seed 1") // these two share half of the partitions
	m.expectDiff("too few live copies")
	m.push()
	m.rig.rig("once", "all", "object-replicator")

	o := m.expect("Swift cannot reach")
	if lost, level := m.countUnreadable(m.policy), Verdicts.Guard(o, "n3"); lost == 0 || level != "block" {
		m.t.Fatalf("%d objects are unreadable, guard %q; want some, and a block", lost, level)
	}

	m.build("add r1z3-NET.3:6200/d1 0 r1z3-NET.3:6200/d2 0", "write_ring")
	m.expectDiff("yes")
	m.push()
	m.rig.rig("once", "all", "object-replicator")
	if level := Verdicts.Guard(m.expectSafeAndReadable(), "n2"); level != "" {
		m.t.Errorf("n2 is still guarded: %s", level)
	}
}

func (m *realMove) tryUnmountedDisks() {
	for _, node := range rigNodes[:3] {
		m.rig.in(node, "mkdir", "/srv/node/d3")
	}
	m.build("set_weight r1 0 --yes", "add r1z1-NET.1:6200/d3 100 r1z2-NET.2:6200/d3 100 r1z3-NET.3:6200/d3 100", "rebalance --seed 1")
	m.expectDiff("n1/d3 is unmounted")
	m.push()
	m.expect("3 new disks cannot take their data")

	m.world.memory.path = ""
	m.expect("3 new disks cannot take their data")
	if err := os.RemoveAll(filepath.Join(m.rig.dir, "rings", "backups")); err != nil {
		m.t.Fatal(err)
	}
	m.expect("may never have arrived")

	for _, node := range rigNodes[:3] {
		m.rig.rig("plug", node, "d3")
	}
	m.expect("partitions arrived")
	m.rig.rig("once", "all", "object-replicator")
	m.expectSafeAndReadable()
}
