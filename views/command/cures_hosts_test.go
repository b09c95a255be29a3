package command

import (
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"ringside/backends/base/retry"
	"ringside/backends/fleet"
	"ringside/backends/lab"
	"ringside/backends/lab/bmc"
	"ringside/backends/lab/labtest"
	"ringside/backends/ssh/sshtest"
	"ringside/backends/ssh/survey"
	"ringside/views/cli"
)

func TestCuresOfBMCs(t *testing.T) {
	labtest.Slow(t)
	t.Parallel()
	rack := bmc.Many(5)
	for i := range rack {
		rack[i].Protocol = bmc.Both
	}
	b := startBench(t, lab.Options{Seed: 1, Speed: 200, Hosts: rack, Engines: []lab.EngineOptions{}})
	b.change = func(f *fleet.Fleet) {
		patientBMCs(f, "")
		for _, h := range f.Hosts {
			h.BMC.TLS = nil
		}
	}
	followCure(t, b.patient, "bmc/unread", "power.pin")

	for _, h := range rack {
		b.lab.BMC(h.Name).Cut()
	}
	followCure(t, b.patient, "bmc/unasked/", "power.on")
	for _, h := range rack {
		sshtest.Until(t, h.Name+" to run", b.lab.BMC(h.Name).Running)
	}
}

func TestCureOfAHungHost(t *testing.T) {
	labtest.Slow(t)
	t.Parallel()
	e := engine("e", "development", lab.ContainerSpec{Name: "web", Policy: "always"})
	e.Host = "sw001"
	b := startBench(t, lab.Options{Seed: 1, Speed: 200, Hosts: bmc.Many(2), Engines: []lab.EngineOptions{e}})
	farm := sshtest.Start(t, "sw001", "sw002")
	b.change = func(f *fleet.Fleet) {
		patientBMCs(f, "")
		for i, h := range farm.Hosts {
			login := *h.SSH
			login.Watch = true
			f.Hosts[i].SSH = &login
		}
	}

	countBoots := func() int {
		_, times := b.lab.BMC("sw001").Booted()
		return times
	}
	before := countBoots()
	farm.SetDown("sw001", true)
	b.lab.Engine("e").Stop()

	// A simulated host finishes its boot, and starts its engine, only when something looks at it.
	hasRebooted := func() bool { return countBoots() > before && b.lab.BMC("sw001").Running() }
	once(t, hasRebooted, func() { farm.SetDown("sw001", false) })

	followCure(t, b.patient, "bmc/hung/", "hosts.recover")
	b.wantContainers(t, "web running")
}

// once does something in the background as soon as it is due.
func once(t *testing.T, isDue func() bool, do func()) {
	var wg sync.WaitGroup
	t.Cleanup(wg.Wait)
	wg.Go(func() {
		for retry.Rest(t.Context(), 50*time.Millisecond, nil) {
			if isDue() {
				do()
				return
			}
		}
	})
}

func TestCuresOfOldKernelsAndConfigurations(t *testing.T) {
	labtest.Slow(t)
	t.Parallel()
	b := startBench(t, lab.Options{Seed: 1, Speed: 20})
	b.change = func(f *fleet.Fleet) {
		patientBMCs(f, "")
		unit := f.Units[0]
		unit.Hosts = []string{"sw021", "sw022", "sw201", "sw202"}
		hosts := slices.DeleteFunc(f.Hosts, func(h fleet.Host) bool { return !slices.Contains(unit.Hosts, h.Name) })
		*f = fleet.Fleet{Sites: f.Sites, Credentials: f.Credentials, Hosts: hosts, Units: []fleet.Unit{unit}}
	}

	followCure(t, b.patient, "ssh///"+survey.KindStale, "units.restart")
	followCure(t, b.patient, "ssh///kernel/", "hosts.maintain")
	b.says(t, cli.ExitDone, "hosts check", "HOSTS OK - 4 of 4 answer")
}

func TestCuresOfDaemons(t *testing.T) {
	labtest.Slow(t)
	b := scriptBench(t, 2, "")
	b.write("files/run", shellChange(4, "", ""))
	onBoth := func(script string) {
		b.in("h1", script)
		b.in("h2", script)
	}

	onBoth("etc/init.d/swiftd stop")
	followCure(t, b.patient, "ssh///unit/", "units.start")
	b.is("h1", "workers = 4 running")
	b.is("h2", "workers = 4 running")

	onBoth("kill -STOP $(cat run/swiftd.pid)")
	followCure(t, b.patient, "ssh///unit/", "units.restart")
	b.want(cli.ExitDone, "hosts check", "HOSTS OK")

	b.in("h1", "etc/init.d/swiftd stop")
	b.want(cli.ExitDone, "hold add h1/swiftd --reason repair")
	b.want(cli.ExitDone, "units start h1/swiftd --override test --yes --reason test")
	followCure(t, b.patient, "ssh///unit/", "units.stop")
	b.is("h1", "workers = 4 stopped")
}

func TestCuresOfChanges(t *testing.T) {
	labtest.Slow(t)
	b := scriptBench(t, 2, "")
	const apply = "apply c --yes --reason test"

	b.write("files/run", shellChange(8, "restart swiftd", "etc/init.d/swiftd restart"))
	b.SetDown("h2", true)
	b.want(cli.ExitFailed, apply)
	b.SetDown("h2", false)
	followCure(t, b.patient, "changes/c/behind", "apply c h2")
	b.is("h2", "workers = 8 running")

	b.write("files/run", strings.Replace(shellChange(16, "restart swiftd", "etc/init.d/swiftd restart"), "sleep", "[ ! -e obstacle ] || exit 1; sleep", 1))
	b.Write("h2", "obstacle", "")
	b.want(cli.ExitFailed, apply)
	b.in("h2", "rm obstacle")
	followCure(t, b.patient, "changes/c/failed", "apply c h2")
	b.is("h2", "workers = 16 running")
}

func TestCureOfAFailedDisk(t *testing.T) {
	labtest.Slow(t)
	b, farm := newDiskBench(t)
	b.lab.Swift().Break("sw001", "d1")

	b.line(t, "runs list") // creates the ledger
	asksForTheDisk := func() bool { return strings.Contains(b.line(t, "runs list").out, " 2/") }
	once(t, asksForTheDisk, func() {
		farm.Script("sw001", "lsblk", "echo disk NEW")
		b.lab.Swift().Mount("sw001", "d1")
	})
	followCure(t, b.patient, "swift/objects/disk/", "swift.replace")
}
