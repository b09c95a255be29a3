package swift

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"ringside/backends/ssh"
	"ringside/backends/swift/ring"
)

// diskWorld is a lab cluster whose disks are directories, which the real script reads.
type diskWorld struct {
	*world
	dir    string
	policy *PolicyView
}

const filledParts = 16

func runLocally(ctx context.Context, s ssh.Script, input io.Reader, prefix ...string) ([]byte, error) {
	argv := slices.Concat(prefix, []string{"sh", "-c", s.Text, "sh"}, s.Args)
	cmd := exec.CommandContext(ctx, argv[0], argv[1:]...)
	cmd.Stdin = input
	out, err := cmd.Output()
	return bytes.TrimPrefix(out, []byte("ringside:")), err
}

func newDiskWorld(t *testing.T, ringName string) *diskWorld {
	if _, err := exec.LookPath("python3"); err != nil {
		t.Skip("needs python3")
	}
	options := small()
	options.Nodes = options.Nodes[:4]
	w := &diskWorld{world: newWorld(t, options), dir: t.TempDir()}

	o := w.sweep()
	w.policy, _ = o.Policy(ringName)
	for _, d := range o.Devices {
		w.write(filepath.Join(w.dir, d.Label(), "tmp", "upload"))
	}
	for part := range filledParts {
		for i := range w.policy.Ring.Rows() {
			w.fill(w.primary(part, i), part, i)
		}
	}

	w.memory.path = filepath.Join(w.dir, "memory.json")
	w.shell = func(ctx context.Context, host string, s ssh.Script) ([]byte, error) {
		request, _ := io.ReadAll(s.Input)
		paths := strings.NewReplacer("/srv/node", filepath.Join(w.dir, host), "/etc/swift", w.spec.Rings.Path)
		return runLocally(ctx, s, strings.NewReader(paths.Replace(string(request))))
	}
	return w
}

func (w *diskWorld) primary(part, index int) *DeviceView {
	return w.policy.At[w.policy.Ring.Primaries(part)[index].ID]
}

func (w *diskWorld) handoff(part int) *DeviceView {
	return w.policy.At[slices.Collect(w.policy.Ring.Handoffs(part))[0].ID]
}

func (w *diskWorld) path(d *DeviceView, part int, inside string) string {
	return filepath.Join(w.dir, d.Label(), dataDir(w.policy.Ring), strconv.Itoa(part), inside)
}

func (w *diskWorld) write(path string) {
	if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, nil, 0o644)); err != nil {
		w.t.Fatal(err)
	}
}

func (w *diskWorld) remove(pattern string) {
	paths, _ := filepath.Glob(pattern)
	for _, path := range paths {
		if err := os.RemoveAll(path); err != nil {
			w.t.Fatal(err)
		}
	}
}

func (w *diskWorld) fill(d *DeviceView, part, index int) {
	name := "1500000000.00000.data"
	if w.policy.Ring.Quorum().Erasure() {
		name = fmt.Sprintf("1500000000.00000#%d#d.data", index)
	}
	w.write(w.path(d, part, "0aa/hash/"+name))
	w.write(w.path(d, part, "fbb/hash/"+name))
}

// expect reads the disks, and compares the partitions that wait and the absent replicas, as PART/INDEX.
func (w *diskWorld) expect(waiting int, absent string) Settling {
	w.t.Helper()
	if err := w.Inspect(w.t.Context(), Question{Depth: Fresh}, w.put); err != nil {
		w.t.Fatal(err)
	}
	o := w.overview()
	v, _ := o.Policy(w.policy.Ring.Name)

	var got []string
	for part := range v.Ring.Partitions() {
		for i, id := range v.Held().Holders(part, nil) {
			if id == ring.Nowhere {
				got = append(got, fmt.Sprint(part, "/", i))
			}
		}
	}

	s := o.Settling(v)
	if s.Waiting != waiting || strings.Join(got, " ") != absent {
		w.t.Fatalf("%d wait, want %d; absent %v, want %q; unread: %q", s.Waiting, waiting, got, absent, s.Unread)
	}
	return s
}

func TestReplicasAreJudgedByTheirData(t *testing.T) {
	w := newDiskWorld(t, "object")
	w.remove(w.path(w.primary(1, 0), 1, ""))      // its source is gone too
	w.remove(w.path(w.primary(2, 1), 2, "fbb"))   // half copied
	w.remove(w.path(w.primary(3, 2), 3, "*/*/*")) // only directories
	w.fill(w.handoff(4), 4, 0)                    // arrived, but not yet removed

	w.write(w.path(w.handoff(5), 5, "hashes.pkl"))
	w.write(w.path(w.primary(6, 0), 6, "ccc/hash/9999999999.00000.data")) // a write that is under way
	w.write(w.path(w.primary(7, 0), 7, "ccc/hash/1500000000.00000.ts"))
	w.expect(3, "1/0 2/1 3/2")

	w.fill(w.primary(1, 0), 1, 0)
	if s := w.expect(2, "2/1 3/2"); s.Moved != 3 || s.PerHour <= 0 || !s.Seen {
		t.Errorf("got %+v, want 1 of 3 seen to arrive", s)
	}

	w.shell = nil
	if s := w.expect(2, "2/1 3/2"); s.Unread == "" {
		t.Error("the failed reading is not reported")
	}
}

func TestFragmentsAreJudgedByTheirIndex(t *testing.T) {
	w := newDiskWorld(t, "object-1")
	w.remove(w.path(w.primary(1, 0), 1, ""))
	w.fill(w.primary(1, 0), 1, 3)
	w.remove(w.path(w.primary(2, 5), 2, ""))
	w.fill(w.handoff(2), 2, 5)
	w.expect(2, "1/0 2/5")
}

func TestALargePartitionWaitsForItsSourceToGo(t *testing.T) {
	w := newDiskWorld(t, "object")
	for suffix := range 2 * SampleSize {
		for _, d := range []*DeviceView{w.primary(1, 0), w.primary(1, 1), w.primary(1, 2), w.handoff(1)} {
			w.write(w.path(d, 1, fmt.Sprintf("%03x/hash/1500000000.00000.data", suffix)))
		}
	}
	w.expect(1, "")

	w.remove(w.path(w.handoff(1), 1, ""))
	w.expect(0, "")
	w.remove(w.path(w.primary(1, 2), 1, "01f"))
	w.expect(1, "1/2")
}

func TestANewDatabaseDoesNotStandInForTheOldOne(t *testing.T) {
	w := newDiskWorld(t, "container")
	w.remove(filepath.Join(w.dir, "*/*/containers"))
	for _, d := range []*DeviceView{w.primary(2, 1), w.primary(2, 2), w.handoff(2)} {
		w.write(w.path(d, 2, "abc/hash/hash.db"))
	}
	w.expect(1, "2/0")

	w.write(w.path(w.primary(2, 0), 2, "abc/hash/hash.db"))
	w.expect(1, "")
	w.remove(w.path(w.handoff(2), 2, ""))
	w.expect(0, "")
}

func TestADeadDiskExcusesOnlyItsOwnReplicas(t *testing.T) {
	for _, name := range []string{"object", "object-1"} {
		w := newDiskWorld(t, name)
		dead := w.primary(1, 0)
		w.lab.Unmount(dead.Node.Host, dead.Name)
		w.fill(w.handoff(1), 1, 0)
		w.remove(w.path(w.primary(1, 1), 1, ""))
		w.expect(1, "1/1")

		w.fill(w.primary(1, 1), 1, 1)
		if s := w.expect(0, ""); !s.Seen || len(s.Dead) != 1 {
			t.Errorf("%s: got %+v, want it settled with one dead disk", name, s)
		}
	}
}

func TestAStrayCopyDoesNotUnsettleButALostDiskDoes(t *testing.T) {
	w := newDiskWorld(t, "object-1")
	w.expect(0, "")
	w.fill(w.handoff(1), 1, 0)
	w.expect(0, "")

	var lost []string
	disk := w.primary(0, 0)
	for part := range filledParts {
		for i := range w.policy.Ring.Rows() {
			if w.primary(part, i) == disk {
				w.remove(w.path(disk, part, ""))
				lost = append(lost, fmt.Sprint(part, "/", i))
			}
		}
	}
	w.expect(len(lost), strings.Join(lost, " "))
}

func TestWhatANodeSaysOfDrainedDisksAndRings(t *testing.T) {
	w := newDiskWorld(t, "object")
	for _, file := range []string{"async_pending-1/abc/update", "containers/7/abc/hash/hash.db", "objects/7/hashes.pkl", "objects/auditor_status_ALL.json", "accounts/7/.lock"} {
		w.write(filepath.Join(w.dir, "sw001/old", file))
	}
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()

	disks := []string{"old", "gone"}
	found, err := w.readHoldings(ctx, "sw001", holdingsRequest{Root: "/srv/node", Disks: disks, Drained: disks})
	if err != nil {
		t.Fatal(err)
	}
	if got, want := found.disks["old"].left, []string{"async_pending-1", "containers"}; !slices.Equal(got, want) {
		t.Errorf("left: %v, want %v", got, want)
	}
	if found.disks["gone"].failed == "" {
		t.Error("a disk that cannot be listed counts as empty")
	}
	if at := found.arrived["object"]; at.Sub(w.policy.Changed) < Delivery {
		t.Errorf("the ring arrived at %v, want long after its date %v", at, w.policy.Changed)
	}
}

func TestProgressOfARebalance(t *testing.T) {
	start := time.Unix(1e9, 0)
	at := func(minutes time.Duration) time.Time { return start.Add(minutes * time.Minute) }
	backlogs := func(a, b int) map[string]Backlog { return map[string]Backlog{"a": {Missing: a}, "b": {Missing: b}} }

	r := Rebalance{}.advance(100, backlogs(60, 40), start, start).advance(75, backlogs(35, 40), at(30), at(1))
	if left, _ := r.Left(); r.PerHour != 50 || left != 90*time.Minute {
		t.Errorf("%v an hour and %v left, want 50 and 90 min", r.PerHour, left)
	}
	if got := r.advance(50, backlogs(10, 40), at(60), at(1)).Backlogs; got["a"].Stuck || !got["b"].Stuck {
		t.Errorf("after an hour: %+v, want only b stuck", got)
	}
	if got := r.advance(75, backlogs(35, 40), at(35), at(31)).Backlogs; !got["a"].Stuck {
		t.Errorf("after a pass that moved nothing: %+v, want all stuck", got)
	}
}

func TestACleanPassIsRemembered(t *testing.T) {
	w := newWorld(t, small())
	w.memory.path = filepath.Join(t.TempDir(), "memory.json")
	w.sweep()

	w.lab.Delay("sw002", 100*time.Hour)
	for _, want := range []int{8, 7} {
		o := w.sweep()
		if s := o.Settling(o.Policies[2]); s.Done != want {
			t.Errorf("memory %q: %v, want %d clean nodes", w.memory.path, s.Passes, want)
		}
		w.memory.path = ""
	}
}

func TestADeadDiskDoesNotSpoilPasses(t *testing.T) {
	w := newWorld(t, small())
	w.lab.Unmount("sw002", "d1")
	o := w.sweep()
	for _, v := range o.Policies {
		if s := o.Settling(v); s.Done != s.Nodes || s.Unlocated {
			t.Errorf("%s: %v, want all clean", v.Ring.Name, s.Passes)
		}
	}
}

func FuzzHoldings(f *testing.F) {
	f.Add([]byte("ring object abc 5\ndisk d1\nleft objects\nlist objects 7\nsample objects 7 0 1 1 4\nend\n"))
	f.Add([]byte("disk d1\nsample objects 7 0 1"))
	f.Fuzz(func(t *testing.T, out []byte) {
		if _, err := parseHoldings(out, time.Now()); err == nil && !bytes.Contains(out, []byte("end")) {
			t.Errorf("accepted the truncated answer %q", out)
		}
	})
}
