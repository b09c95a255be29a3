package command

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"ringside/backends/fleet"
	"ringside/backends/lab"
	"ringside/backends/lab/bmc"
	"ringside/backends/lab/cloud"
	"ringside/backends/lab/labtest"
	"ringside/views/cli"
)

func newBMCBench(t *testing.T, protocol bmc.Protocol) *bench { return newBMCBenchAt(t, protocol, 200) }

func newBMCBenchAt(t *testing.T, protocol bmc.Protocol, speed float64) *bench {
	specs := bmc.Many(3)
	for i := range specs {
		specs[i].Protocol = protocol
	}
	l, err := lab.Start(lab.Options{Seed: 1, Speed: speed, Hosts: specs, Engines: []lab.EngineOptions{}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })

	dir := t.TempDir()
	return &bench{lab: l, env: map[string]string{"XDG_STATE_HOME": dir, "HOME": dir}}
}

func TestFactoryCertificatesAreNamedAndPinned(t *testing.T) {
	labtest.Slow(t)
	t.Parallel()
	b := newBMCBench(t, bmc.Both)
	b.change = func(f *fleet.Fleet) {
		patientBMCs(f, "")
		for _, h := range f.Hosts {
			h.BMC.TLS = nil
		}
	}
	wantRemedies := func(want int) {
		t.Helper()
		for _, line := range []string{"status", "check", "power status", "power parts --all --faulty", "power firmware"} {
			r := b.prints(t, line, cli.ExitDone)
			if got := strings.Count(r.out+r.err, "power pin --all"); got != want {
				t.Errorf("%s names the remedy %d times, want %d: %+v", line, got, want, r)
			}
		}
	}

	b.prints(t, "power pin --all --dry-run", cli.ExitPlanned, "SHA-256")
	b.prints(t, "power pin --all", cli.ExitUsage, "needs confirmation")
	wantRemedies(1)

	run := decode(t, b.prints(t, "power pin --all --yes -o json", cli.ExitDone).out)[0]["run"]
	b.prints(t, "power status --health=false --each", cli.ExitDone, "since its certificate was pinned")
	wantRemedies(0)
	b.prints(t, "power pin --all --yes", cli.ExitDone, "already has a trusted certificate")

	b.prints(t, fmt.Sprint("runs rollback ", run, " --yes"), cli.ExitDone)
	wantRemedies(1)
}

func TestFaultsSetTheExitCodeUntilRepairedOrForgotten(t *testing.T) {
	labtest.Slow(t)
	t.Parallel()
	b := newBMCBenchAt(t, bmc.Both, 0.001) // so that the stopped fan overheats no processor
	useDriver := func(driver string) {
		b.change = func(f *fleet.Fleet) {
			patientBMCs(f, "")
			f.Hosts[0].BMC.Driver = driver
		}
	}

	useDriver("redfish")
	b.prints(t, "power status --fail-on always", cli.ExitUsage, "warning, critical, unknown")
	b.prints(t, "power status --health=false --fail-on critical", cli.ExitFailed)
	b.prints(t, "power status --health=false --fail-on unknown", cli.ExitBlocked)
	b.prints(t, "power status --fail-on warning --fail-on unknown", cli.ExitDone)

	b.lab.BMC("sw001").Set(bmc.FanFault, true)
	b.prints(t, "status", cli.ExitDone, "FAN3")
	b.prints(t, "power status --health=false --fail-on warning", cli.ExitBlocked, "FAN3", "health read")
	b.prints(t, "power forget sw001 --part FAN3", cli.ExitUsage, "no missing or unread part")

	useDriver("ipmi")
	b.lab.BMC("sw001").Set(bmc.FanFault, false)
	b.prints(t, "power forget sw001", cli.ExitDone, "nothing to forget")
	b.prints(t, "power forget sw001 --part FAN3 --dry-run", cli.ExitPlanned, "unread")
	b.prints(t, "power forget sw001 --part FAN3 --read-only", cli.ExitBlocked)
	b.prints(t, "power status --fail-on critical", cli.ExitBlocked, "FAN3 last read")

	b.prints(t, "power forget sw001 --part FAN3 --reason replaced", cli.ExitDone, "forgot 1 part")
	b.prints(t, "power status --fail-on warning", cli.ExitDone)
	b.prints(t, "history sw001", cli.ExitDone, "forgot FAN3")
}

func TestARefusedPasswordWaitsForAPerson(t *testing.T) {
	labtest.Slow(t)
	t.Parallel()
	for _, protocol := range []bmc.Protocol{bmc.IPMI, bmc.Redfish} {
		b := newBMCBench(t, protocol)
		b.change = func(f *fleet.Fleet) { patientBMCs(f, "") }
		for _, asking := range []string{"power status sw001 --retry-login", "power off sw001 --yes --retry-login"} {
			b.lab.BMC("sw001").Set(bmc.WrongPassword, true)
			b.prints(t, "power status sw001", cli.ExitFailed)
			b.lab.BMC("sw001").Set(bmc.WrongPassword, false)

			b.prints(t, "power off sw001 --dry-run", cli.ExitFailed, "next attempt after")
			b.prints(t, "power status sw001", cli.ExitFailed, "--retry-login")
			b.prints(t, "power off sw001 --yes", cli.ExitFailed, "add --retry-login")
			b.prints(t, asking, cli.ExitDone)
			b.prints(t, "power status sw001", cli.ExitDone)
		}
	}
}

func TestComputeNodesKnowTheirGuests(t *testing.T) {
	t.Parallel()
	b := newBMCBench(t, bmc.Redfish)
	nova := cloudBench(t, b, cloud.Options{Name: "os", Kind: cloud.OpenStack, Operator: true, Machines: []cloud.Machine{
		{Name: "db", Node: "SW001.example.com"}, {Name: "theirs", Node: "sw002", Project: "p2"}, {Name: "idle", Node: "sw003", Off: time.Hour}}})[0]

	b.prints(t, "hold add instance:os/db --reason backup --for 1h --yes", cli.ExitDone)
	b.prints(t, "power off sw001 --dry-run", cli.ExitBlocked, "runs os/db, put on hold")
	b.prints(t, "power off sw002 --dry-run", cli.ExitPlanned, "1 instance of other projects: theirs (research)")
	b.prints(t, "power off sw003 --yes", cli.ExitDone)

	b.prints(t, "instances list --all-projects host:sw002", cli.ExitDone, "theirs")
	b.prints(t, "instances list host:sw001", cli.ExitDone, "db")
	b.prints(t, "instances stop theirs --dry-run", cli.ExitUsage, "no instance matches")
	for _, line := range []string{"instances list", "instances list --known", "cost --by instance", "status"} {
		if r := b.prints(t, line, cli.ExitDone); strings.Contains(r.out, "theirs") {
			t.Errorf("%s has another project's instance: %s", line, r.out)
		}
	}

	nova.Set(cloud.Faults{NodeDown: "SW001.example.com"})
	b.prints(t, "status", cli.ExitDone, "is down, with 1 instance")
	b.prints(t, "instances list state:unknown", cli.ExitDone, "db")

	nova.Set(cloud.Faults{LoggedOut: true})
	b.prints(t, "power off sw001 --dry-run", cli.ExitBlocked, "put on hold")
	b.prints(t, "power off sw002 --dry-run", cli.ExitPlanned, "not checked", "guests are unknown")
}

func TestInstanceActionsEndAsTheLogSays(t *testing.T) {
	labtest.Slow(t)
	t.Parallel()
	b := newBench(t)
	nova := cloudBench(t, b, cloud.Options{Name: "os", Kind: cloud.OpenStack, Machines: []cloud.Machine{{Name: "a"}, {Name: "broken", Fault: "no disk"}}})[0]

	for _, verb := range []string{"reset", "reboot", "force", "start", "delete"} {
		nova.Set(cloud.Faults{GiveUp: true})
		b.prints(t, "instances "+verb+" a --yes --reason x", cli.ExitFailed, "nova recorded the")
		nova.Set(cloud.Faults{})
		b.prints(t, "instances "+verb+" a --yes --reason x", cli.ExitDone)
	}
	b.prints(t, "instances start broken --dry-run", cli.ExitBlocked, "instances reset os/broken")
	b.prints(t, "instances list --all-projects", cli.ExitFailed, "is not allowed to list other projects")
}

func TestAnOperatorsLoginPlacesAMembersInstances(t *testing.T) {
	t.Parallel()
	b := newBench(t)

	// The lab derives IDs from the cloud's name, so these two have the same instance.
	member := cloudBench(t, b, cloud.Options{Name: "os", Kind: cloud.OpenStack, Machines: []cloud.Machine{{Name: "db"}}})[0]
	b.prints(t, "instances list host:compute1", cli.ExitFailed, "the host of os/db is unknown")
	b.prints(t, "instances stop name:db !host:compute1 --dry-run", cli.ExitFailed, "the host of os/db is unknown")

	operator := cloudBench(t, b, cloud.Options{Name: "os", Kind: cloud.OpenStack, Operator: true, Machines: []cloud.Machine{{Name: "db", Project: "p2"}}})[0]
	admin := operator.Spec()
	admin.Name = "admin"
	b.change = func(f *fleet.Fleet) { fleet.Clouds.Set(f, member.Spec(), admin) }
	b.prints(t, "instances list host:compute1", cli.ExitDone, "db")
	b.prints(t, "instances stop host:compute1 --dry-run", cli.ExitPlanned, "stop os/db")

	operator.Set(cloud.Faults{NodeDown: "compute1"})
	b.prints(t, "instances list db", cli.ExitDone, "unknown")
}

func TestAPowerCommandLogsInOnceOverEachProtocol(t *testing.T) {
	labtest.Slow(t)
	t.Parallel()
	for protocol, want := range map[bmc.Protocol]int{bmc.IPMI: 1, bmc.Redfish: 1, bmc.Both: 2} {
		b := newBMCBench(t, protocol)
		b.change = func(f *fleet.Fleet) { patientBMCs(f, "") }
		sim := b.lab.BMC("sw001")

		for _, command := range []string{"boot --device disk", "cycle", "force", "on"} {
			before := sim.Counters().Opened
			b.prints(t, "power "+command+" sw001 --yes --reason test", cli.ExitDone)
			if after := sim.Counters(); after.Opened-before > want || after.Open != 0 {
				t.Errorf("%s over %s: got %d logins and %d open sessions, want at most %d and none", command, protocol, after.Opened-before, after.Open, want)
			}
		}
	}
}
