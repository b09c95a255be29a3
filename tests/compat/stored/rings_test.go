//go:build linux

package stored

import (
	"os"
	"os/exec"
	"strings"
	"testing"
)

// ringNet has the nodes' addresses. They are in the recorded rings, and so the same in every lab.
const ringNet = "127.121.0"

// ringChange pauses when only some nodes have the new ring. It needs a real Swift, since the lab has no
// swift-ring-builder. rings.drain and rings.remove store the same parameters, step and rounds.
var ringChange = killed{kind: "rings.add", older: []string{"0.5", "0.8"}, line: "swift rings add n4 --zone r1z4 --step 100 --ring gold",
	pausedBy: failPushes, meanwhile: allowPushes, done: hasNewNode, final: true}

// A ring change has no rollback, so that of every release can be resumed.
func TestRealRingChange(t *testing.T) {
	if os.Getenv("RINGSIDE_TEST_SWIFT_RIG") == "" {
		t.Skip("needs root and what .ci/swift lists: run .ci/run swift")
	}
	t.Parallel()
	for _, release := range ringChange.sampleReleases() {
		t.Run(release, func(t *testing.T) { resumeRingChange(t, release) })
	}
}

func resumeRingChange(t *testing.T, release string) {
	w := newWorld(t, realCluster)
	if *binary != "" {
		ringChange.runUntilPaused(w)
		w.keep(ringChange.name(), w.capture())
	} else {
		w.restore(w.recordedState(release, ringChange.name()))
	}
	ringChange.resume(w)
}

// realCluster is an empty Swift, in which n4 is spare.
func realCluster(w *world) {
	w.rig("swift", "up", ringNet)
	w.t.Cleanup(func() { w.rig("swift", "down") })
	w.rig("swift", "spare", "n4")
	w.rig("swift", "ssh")
	w.rig("swift", "once", "all", "object-replicator")
	w.env = append(w.env, "RINGSIDE_CONFIG="+w.path("rig/ringside.yaml"))
	w.names["cluster's file"] = clusterFile("rig", w.path("rig/rings"))

	copyRings := func(from, to string) {
		const script = `mkdir -p "$1"; cd "$0"; tar -c rings/*.builder rings/*.gz etc/*/*.gz | tar -x -C "$1"`
		w.must(exec.Command("sh", "-ec", script, from, to).Run())
	}
	w.beforeCapture = func() { copyRings(w.path("rig"), w.stateDir()+"/rig") }
	w.afterRestore = func() { copyRings(w.stateDir()+"/rig", w.path("rig")) }
}

func failPushes(w *world) {
	w.rig("swift", "in", "n2", "mount", "--bind", "/usr/bin/false", "/usr/bin/tar")
}

func allowPushes(w *world) {
	w.rig("swift", "in", "n2", "sh", "-c", "! mountpoint -q /usr/bin/tar || umount /usr/bin/tar")
}

// hasNewNode asks Swift's own code about the ring that n2 and the proxy run.
func hasNewNode(w *world) bool {
	const script = `from swift.common.ring import RingData
print([d['ip'] for d in RingData.load('/etc/swift/object.ring.gz').devs])`
	w.rig("swift", "in", "n2", "cmp", "/etc/swift/object.ring.gz", w.path("rig/etc/proxy/object.ring.gz"))
	return strings.Contains(w.rig("swift", "in", "n2", "/usr/bin/python3", "-c", script), ringNet+".4")
}
