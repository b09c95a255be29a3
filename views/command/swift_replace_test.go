package command

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"ringside/actions"
	"ringside/actions/store/ledger"
	"ringside/backends/bmc"
	"ringside/backends/fleet"
	"ringside/backends/lab"
	labbmc "ringside/backends/lab/bmc"
	"ringside/backends/lab/labtest"
	"ringside/backends/lab/swift"
	"ringside/backends/ssh/sshtest"
	"ringside/views/cli"
)

// newDiskBench returns a cluster of six nodes with one disk each. sw001 has Redfish, and
// its host finds the disk with awk and a stand-in for lsblk.
func newDiskBench(t *testing.T) (*bench, *sshtest.Farm) {
	t.Parallel()
	hosts := labbmc.Many(6)
	hosts[0].Protocol = labbmc.Redfish
	l, err := lab.Start(lab.Options{Seed: 1, Speed: 200, Hosts: hosts, Engines: []lab.EngineOptions{}, Swift: &swift.Options{
		Name: "objects", Environment: "development", Disks: 1, PartPower: 6, Calm: true, Nodes: []string{"sw001", "sw002", "sw003", "sw004", "sw005", "sw006"}}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	farm := sshtest.Start(t, "sw001", "sw002")
	for _, h := range farm.Hosts {
		farm.Write(h.Name, "etc/fstab", "#/dev/old /srv/node/d1 xfs\n/dev/sdb1 /srv/node/d1 xfs defaults 0 0\n")
		farm.Script(h.Name, "lsblk", fmt.Sprintf(`[ "$3" = /dev/sdb1 ] && printf 'part \ndisk %s\n'`, labbmc.DriveSerial(h.Name, "d1")))
	}
	dir := t.TempDir()
	return &bench{lab: l, env: map[string]string{"XDG_STATE_HOME": dir, "HOME": dir}, change: func(f *fleet.Fleet) {
		patient(f)
		patientBMCs(f, "")
		f.Hosts[0].SSH, f.Hosts[1].SSH = farm.Hosts[0].SSH, farm.Hosts[1].SSH
	}}, farm
}

// holdForReplacement places the hold of a run that replaces a host's d1.
func holdForReplacement(t *testing.T, b *bench, host string) {
	t.Helper()
	l, err := ledger.Open(t.Context(), filepath.Join(b.env["XDG_STATE_HOME"], "ringside", "ledger.db"))
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()

	disk := "objects/" + host + "/d1"
	target := fleet.Target{Kind: fleet.KindHost, Name: host}
	if err := l.Hold(t.Context(), actions.Hold{Target: target, By: "ops", Why: "replacing disk " + disk, Purpose: actions.Replacing(disk), Since: time.Now()}); err != nil {
		t.Fatal(err)
	}
}

// othersToo sets or releases the holds for two other disk replacements.
func othersToo(t *testing.T, b *bench, on bool) {
	t.Helper()
	for _, h := range []string{"sw002", "sw003"} {
		if on {
			holdForReplacement(t, b, h)
		} else if r := b.run(t, "hold", "remove", h, "--yes", "--reason", "done"); r.code != 0 {
			t.Fatalf("remove the hold on %s: %+v", h, r)
		}
	}
}

// Promise (data): Ringside refuses to replace a disk while one of its partitions has no other good copy, even if the disk has already failed.
func TestReplaceDiskChecks(t *testing.T) {
	labtest.Slow(t)
	b, farm := newDiskBench(t)
	plan := func(disk string, code int, want string) {
		t.Helper()
		if r := b.line(t, "swift replace --dry-run "+disk); r.code != code || !strings.Contains(r.out+r.err, want) {
			t.Errorf("%s: want exit code %d and %q: %+v", disk, code, want, r)
		}
	}
	plan("objects/sw001/d1", cli.ExitPlanned, "it is in Bay 1, serial number LAB-SW001-D1")
	plan("sw002/d1", cli.ExitPlanned, "no slot will be lit; find the disk by its serial number LAB-SW002-D1: it needs Redfish")
	plan("sw003/d1", cli.ExitPlanned, "no slot will be lit, because its serial number is unknown")
	plan("sw001/d9", cli.ExitUsage, "no device sw001/d9")
	os.Remove(farm.Path("sw002", "proc")) // a link to the real one
	farm.Write("sw002", "proc/mounts", "/dev/sdb1 /srv/node/d7 xfs rw 0 0\n")
	plan("sw002/d1", cli.ExitPlanned, "/etc/fstab names /dev/sdb1, but that is mounted at /srv/node/d7")
	othersToo(t, b, true)
	plan("sw001/d1", cli.ExitBlocked, "is being replaced too")
	othersToo(t, b, false)
	plan("sw001/d1", cli.ExitPlanned, "all its partitions have another good copy")
	b.lab.Swift().Break("sw002", "d1")
	b.lab.Swift().Break("sw003", "d1")
	plan("sw001/d1", cli.ExitBlocked, "no other good copy")
	b.lab.Swift().Break("sw001", "d1")
	plan("sw001/d1", cli.ExitBlocked, "no other good copy")
}

func TestOneReplacementDoesNotBlockAnotherOnItsHost(t *testing.T) {
	labtest.Slow(t)
	t.Parallel()
	b := newStore(t)
	b.lab.Swift().Break("sw001", "d1")
	b.lab.Swift().Break("sw001", "d2")

	holdForReplacement(t, b, "sw001")
	if r := b.line(t, "swift replace --dry-run sw001/d2"); r.code != cli.ExitPlanned {
		t.Errorf("beside another replacement: got %+v, want a plan", r)
	}

	b.run(t, "hold", "add", "host:sw001", "--reason", "a new fan")
	if r := b.line(t, "swift replace --dry-run sw001/d2"); r.code != cli.ExitBlocked {
		t.Errorf("with a person's hold: got %+v, want a block", r)
	}
}

func TestReplaceDisk(t *testing.T) {
	labtest.Slow(t)
	b, farm := newDiskBench(t)
	bmcs := bmc.NewSet(b.lab.Fleet())
	defer bmcs.Close()
	c, _ := bmcs.Controller("sw001")
	drive, err := c.FindDrive(t.Context(), labbmc.DriveSerial("sw001", "d1"))
	if err != nil {
		t.Fatal(err)
	}
	is := func(lit, held bool) bool {
		on, err := c.DriveLit(t.Context(), drive)
		return err == nil && on == lit && strings.Contains(b.line(t, "hold list").out, "replacing disk") == held
	}
	// start begins a run and cancels it while it is waiting for the disk.
	var a *cli.App
	start := func(meanwhile func()) (run string) {
		ctx, cancel := context.WithCancel(t.Context())
		done := make(chan struct{})
		a = b.app(new(bytes.Buffer), new(bytes.Buffer), "", "swift", "replace", "sw001/d1", "--every", "50ms", "--yes", "--reason", "broken")
		go func() { defer close(done); tree(a).ExecuteContext(ctx); a.Close() }()
		sshtest.Until(t, "the light and the hold", func() bool { return is(true, true) })
		meanwhile()
		cancel()
		<-done
		return b.objects(t, "runs list", 0)[0]["id"].(string)
	}
	b.line(t, "hold list")   // creates the ledger
	oldDiskWorks := func() { // the old disk's data does not count as progress
		var wait actions.StepRecord
		sshtest.Until(t, "a look at the disk", func() bool {
			wait = a.Shutdown.Runner.Load().Live()[0].Steps[2]
			return strings.Contains(strings.Join(wait.Output, "\n"), "disk state")
		})
		if wait.Total != 0 || !strings.Contains(wait.Output[0], "is lit: pull the disk") {
			t.Errorf("while it waits: %+v", wait)
		}
	}
	if r := b.line(t, "runs rollback --yes --reason early "+start(oldDiskWorks)); r.code != 0 {
		t.Fatalf("after a rollback: %+v", r)
	}
	b.lab.Swift().Break("sw001", "d1")
	othersLeave := func() {
		othersToo(t, b, true)
		sshtest.Until(t, "the light to go off", func() bool { return is(false, true) })
		othersToo(t, b, false)
		sshtest.Until(t, "the light to come back", func() bool { return is(true, true) })
	}
	if r := b.line(t, "runs rollback --yes --reason wrong "+start(othersLeave)); r.code != 0 || !is(false, false) {
		t.Fatalf("after a rollback: %+v", r)
	}

	run := start(func() {})
	b.lab.Swift().Mount("sw001", "d1")
	farm.Script("sw001", "lsblk", "echo disk NEW")
	if r := b.line(t, "runs resume --yes --reason arrived "+run); r.code != 0 || !is(false, false) || !strings.Contains(r.err, "wait until it has filled") {
		t.Errorf("after the new disk: %+v", r)
	}
}
