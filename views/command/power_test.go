package command

import (
	"bytes"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/spf13/cobra"

	"ringside/backends/fleet"
	"ringside/backends/lab"
	"ringside/backends/lab/bmc"
	"ringside/backends/lab/labtest"
	"ringside/views/cli"
	powercli "ringside/views/power/cli"
)

// newRack returns a bench with 40 hosts. The last four are at a different site, and the
// first runs an engine.
func newRack(t *testing.T) *bench {
	t.Helper()
	specs := bmc.Many(40)
	for i := range specs {
		s := &specs[i]
		s.Rack, s.Tags = fmt.Sprintf("r%d", i/10), []string{"swift"}
		if i%2 == 1 {
			s.Tags = append(s.Tags, "odd")
		}
		if i >= 36 {
			s.Site, s.Rack, s.Environment, s.Protocol = "shanghai", "r0", "production", bmc.Redfish
		}
	}
	dev := engine("dev", "development", spec("web"))
	l, err := lab.Start(lab.Options{Seed: 1, Speed: 20, Hosts: specs, Engines: []lab.EngineOptions{dev}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	dir := t.TempDir()
	return &bench{lab: l, env: map[string]string{"XDG_STATE_HOME": dir, "HOME": dir}, change: func(f *fleet.Fleet) { patientBMCs(f, "") }}
}

// patientBMCs gives every BMC except the silent one a timeout long enough for a heavily
// loaded machine.
func patientBMCs(f *fleet.Fleet, silent string) {
	for _, h := range f.Hosts {
		if h.BMC != nil && h.Name != silent {
			h.BMC.Timeout = 5 * time.Second
		}
	}
}

// line splits a command line at spaces.
func (b *bench) line(t *testing.T, args string) result {
	t.Helper()
	return b.run(t, strings.Fields(args)...)
}

// powers returns the number of hosts that are on, read directly from the lab.
func (b *bench) powers(t *testing.T, n int) (on int) {
	t.Helper()
	for i := range n {
		if b.lab.BMC(fmt.Sprintf("sw%03d", i+1)).Power() == "On" {
			on++
		}
	}
	return on
}

func TestPowerStatus(t *testing.T) {
	labtest.Slow(t)
	t.Parallel()
	b := newRack(t)
	b.lab.BMC("sw007").Set(bmc.FanFault, true)
	if r := b.line(t, "power status"); !strings.Contains(r.out, "39  ■ on   unknown") {
		t.Errorf("got %+v, want no health for so many hosts", r)
	}
	if r := b.line(t, "power status --health"); r.code != cli.ExitDone || !strings.Contains(r.out, "sw[001-006,008-040]     39  ■ on   ok") ||
		!strings.Contains(r.out, "sw007                    1  ■ on   critical  FAN3: critical") {
		t.Errorf("%+v", r)
	}
	if r := b.line(t, "power status --each --ascii sw001-sw003"); r.code != cli.ExitDone || strings.Count(r.out, "\n") != 4 || strings.ContainsFunc(r.out, func(c rune) bool { return c > 127 }) {
		t.Errorf("%+v", r)
	}
	b.lab.BMC("sw012").Set(bmc.Silent, true)
	b.change = func(f *fleet.Fleet) { patientBMCs(f, "sw012") }
	r := b.line(t, "power status sw[011-013] -o json --read-timeout 20s")
	rows := decode(t, r.out)
	if r.code != cli.ExitFailed || len(rows) != 3 || rows[0]["power"] != "on" || rows[1]["power"] != "unknown" || rows[1]["trouble"] != "silent" || rows[1]["error"] == "" {
		t.Errorf("with a silent one: %+v", r)
	}
	documented(t, "power status", rows)
	r = b.line(t, "status -o json --read-timeout 20s")
	rows = decode(t, r.out)
	sites, found := of("power", rows), of("problem", rows)
	if r.code != cli.ExitFailed || len(sites) != 2 || sites[0]["site"] != "tokyo" || sites[0]["on"] != 35.0 || sites[0]["silent"] != 1.0 || sites[0]["faulty"] != 1.0 ||
		!slices.ContainsFunc(found, func(p map[string]any) bool { return p["subject"] == "sw012" && p["text"] == "BMC silent" }) {
		t.Errorf("status: %+v", r)
	}
	documented(t, "status", rows)
	if r = b.line(t, "status --read-timeout 20s"); r.code != cli.ExitFailed || !strings.Contains(r.out, "! warning   sw012    BMC silent") || !strings.Contains(r.out, "shanghai  OK") {
		t.Errorf("status: %+v", r)
	}
	if r = b.line(t, "check --read-timeout 20s"); r.code != cli.ExitFailed || !strings.Contains(r.out, "sw[001-011,013-036]") || !strings.Contains(r.out, "✗ failed  bmc         sw012") {
		t.Errorf("check: %+v", r)
	}
	documented(t, "check", decode(t, b.line(t, "check -o json --read-timeout 20s").out))
}

func TestPowerSelSaysWhatItLeavesOut(t *testing.T) {
	labtest.Slow(t)
	t.Parallel()
	b := newRack(t)
	if r := b.line(t, "power sel sw001 --limit 1 -o json"); len(decode(t, r.out)) != 1 || !strings.Contains(r.err, "left out; to see more, raise --limit") {
		t.Errorf("got %+v, want one entry and a count of the others", r)
	}
	if r := b.line(t, "power sel sw001 --since 2001-01-01"); r.code != cli.ExitDone || r.err != "" {
		t.Errorf("got %+v, want the whole log and no remark", r)
	}
	if r := b.line(t, "power sel sw001 --since soon"); r.code != cli.ExitUsage {
		t.Errorf("got %+v, want a usage error", r)
	}
}

func TestPowerDetails(t *testing.T) {
	labtest.Slow(t)
	t.Parallel()
	b := newRack(t)
	for title, args := range map[string]string{"power sensors": "sw001 sw040", "power sel": "--site shanghai --limit 3", "power info": "tag:odd --rack tokyo/r1"} {
		r := b.line(t, title+" "+args+" -o json")
		if r.code != cli.ExitDone {
			t.Errorf("%s: %+v", title, r)
		}
		documented(t, title, decode(t, r.out))
		if r = b.line(t, title+" "+args); r.code != cli.ExitDone || !strings.Contains(r.out, "HOST") {
			t.Errorf("%s: %+v", title, r)
		}
	}
	for _, row := range decode(t, b.line(t, "power sensors sw001 --kind fan -o json").out) {
		if row["kind"] != "fan" || row["unit"] != "RPM" {
			t.Errorf("%v", row)
		}
	}
	b.lab.BMC("sw002").Set(bmc.Refused, true)
	if r := b.line(t, "power info sw001 sw002 --read-timeout 20s"); r.code != cli.ExitFailed || !strings.Contains(r.out, "sw001") || !strings.Contains(r.err, "sw002") {
		t.Errorf("one refuses: %+v", r)
	}
}

func TestChooseHosts(t *testing.T) {
	labtest.Slow(t)
	t.Parallel()
	b := newRack(t)
	for args, want := range map[string]string{
		"":                                      "sw[001-040]",
		"sw001":                                 "sw001",
		"sw[001-003,007]":                       "sw[001-003,007]",
		"sw001,sw005 sw003":                     "sw[001,003,005]",
		"sw038-sw040":                           "sw[038-040]",
		"site:shanghai":                         "sw[037-040]",
		"rack:r3":                               "sw[031-036]",
		"rack:tokyo/r0 rack:shanghai/r0":        "sw[001-010,037-040]",
		"--rack r0":                             "sw[001-010,037-040]",
		"--rack tokyo/r0 --tag odd":             "sw[002,004,006,008,010]",
		"--tag odd,swift --site shanghai":       "sw[038,040]",
		"sw[001-004] --tag odd":                 "sw[002,004]",
		"--all --except sw[002-039]":            "sw[001,040]",
		"tag:swift --except tag:odd --rack r3":  "sw[031,033,035]",
		"sw001 sw001 sw[001-002] rack:tokyo/r0": "sw[001-010]",
	} {
		var got []string
		r := b.line(t, "power status -o json "+args)
		for _, row := range decode(t, r.out) {
			got = append(got, row["host"].(string))
		}
		if fleet.Fold(got) != want || !slices.IsSorted(got) || len(slices.Compact(slices.Clone(got))) != len(got) {
			t.Errorf("%q: got %v, want %s", args, got, want)
		}
	}
	for args, says := range map[string]string{
		"":                      "which hosts?",
		"sw041":                 "there is no host sw041 in the fleet, which has sw[001-040]",
		"sw[039-045]":           "there is no host sw[041-045]",
		"sw[040-039]":           "runs backwards",
		"sw1":                   "there is no host sw1",
		"sw001-db2":             "there is no host sw001-db2",
		"tag:nothing":           `no host has the tag "nothing"`,
		"--site mars":           `no host has the site "mars"`,
		"sw001 --all":           "not both",
		"sw001 --except sw001":  "no host with a BMC matches",
		"sw001 --rack r3":       "no host with a BMC matches",
		"sw001 --wave 0":        "--wave",
		"sw001 --timeout 1ms":   "--timeout",
		"sw001 --pause forever": "--pause",
	} {
		if r := b.line(t, "power off --yes --reason x "+args); r.code != cli.ExitUsage || !strings.Contains(r.err, says) {
			t.Errorf("%q: %+v", args, r)
		}
	}
	if r := b.line(t, "power boot sw001 --yes --device floppy"); r.code != cli.ExitUsage || !strings.Contains(r.err, "pxe, disk") {
		t.Errorf("%+v", r)
	}
	if n := b.powers(t, 40); n != 40 {
		t.Errorf("%d are on: something was switched", n)
	}
}

// A host that does not shut down is reported, along with the command to force it off.
func TestPowerOff(t *testing.T) {
	t.Parallel()
	b := newRack(t)
	b.lab.BMC("sw003").Set(bmc.NeverSoftOff, true)
	b.lab.BMC("sw004").Set(bmc.NeverSoftOff, true)
	r := b.line(t, "power off rack:tokyo/r0 --yes --reason x --timeout 15s --wave 5")
	if r.code != cli.ExitFailed || !strings.Contains(r.err, "2 hosts are still on: cut the power?\n  ringside demo power force 'sw[003-004]'") {
		t.Fatalf("%+v", r)
	}
	if !strings.Contains(r.out, "sw[001-002,005-010]  done") || !strings.Contains(r.out, "accepted, but not finished in time; now: on") {
		t.Errorf("%s", r.out)
	}
	if b.powers(t, 10) != 2 {
		t.Errorf("%d are on", b.powers(t, 10))
	}
	if r = b.line(t, "power force sw[003-004] --dry-run"); r.code != cli.ExitPlanned || !strings.Contains(r.out, "loses data not yet written to disk") {
		t.Errorf("%+v", r)
	}
	r = b.line(t, "power force sw[003-005] --yes --reason x -o json")
	rows := decode(t, r.out)
	if r.code != cli.ExitDone || b.powers(t, 10) != 0 || len(rows) != 3 || rows[2]["target"] != "sw005" || rows[2]["status"] != "skipped" {
		t.Errorf("%+v", r)
	}
	if r = b.line(t, "power off rack:tokyo/r0 --yes"); r.code != cli.ExitDone || !strings.Contains(r.err, "sw[001-010] is already off") {
		t.Errorf("%+v", r)
	}
	if r = b.line(t, "power status sw001 -o json"); decode(t, r.out)[0]["power"] != "off" {
		t.Errorf("%+v", r)
	}
	if r = b.line(t, "power on rack:tokyo/r0 --yes --reason x --wave 5 --pause 1s"); r.code != cli.ExitDone || b.powers(t, 10) != 10 || strings.Count(r.err, "the next wave starts at") > 1 {
		t.Errorf("%+v", r)
	}
}

// When two commands target the same host, one runs and the other reports who holds the
// lock.
func TestPowerIsHeld(t *testing.T) {
	t.Parallel()
	b := newRack(t)
	b.lab.BMC("sw003").Set(bmc.Stuck, true) // so that the first command runs until it is cancelled
	var out stream
	signals := make(chan os.Signal)
	a := b.app(nil, nil, "", strings.Fields("power off sw003 --yes --reason x --timeout 10m")...)
	a.Out, a.Err, a.Shutdown.Signals = &out, &out, signals
	done := make(chan int)
	go func() { done <- execute(t, a) }()
	for end := time.Now().Add(60 * time.Second); !strings.Contains(b.line(t, "runs list").out, "running"); time.Sleep(5 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatalf("the first does not begin: %s", &out)
		}
	}
	if r := b.line(t, "power off sw[020-021] sw003 --yes --reason x"); r.code != cli.ExitBlocked || !strings.Contains(r.err, "block") && !strings.Contains(r.err, "(command, pid ") {
		t.Errorf("the second was told: %+v", r)
	}
	signals <- os.Interrupt
	<-done
}

// A run stops after too many failures.
func TestPowerStops(t *testing.T) {
	labtest.Slow(t)
	t.Parallel()
	b := newRack(t)
	for _, name := range []string{"sw003", "sw005", "sw006"} {
		b.lab.BMC(name).Set(bmc.Stuck, true)
	}
	r := b.line(t, "power off sw[001-036] --yes --reason x --timeout 10s --wave 4 --max-failures 2")
	if on := b.powers(t, 36); r.code != cli.ExitFailed || on != 36-5 {
		t.Errorf("%d are on: %+v", on, r)
	}
	if !strings.Contains(r.out, "not started: an earlier step failed") || !strings.Contains(r.out, "sw[009-036]") {
		t.Errorf("%s", r.out)
	}
}

func TestPowerOther(t *testing.T) {
	labtest.Slow(t)
	t.Parallel()
	b := newRack(t)
	b.line(t, "hold list") // creates the ledger
	var all sync.WaitGroup // the commands spend most of their time waiting
	for args, says := range map[string]string{
		"power cycle sw001":                 "requested: power off and on again",
		"power reset sw037":                 "requested: reset",
		"power boot sw002 --device pxe":     "read back: pxe once (EFI)",
		"power boot sw038 --device disk":    "read back: disk once (legacy)",
		"power identify sw003":              "requested: light on",
		"power identify sw004 --off":        "requested: light off",
		"power boot sw005 --device bios -y": "read back: bios once (EFI)",

		"power restart sw006":                      "requested: shut down and turn off (ACPI)",
		"power clear-sel sw007":                    " saved with this run",
		"power restore-policy sw008 --policy last": "is already set to last",
		"power restore-policy sw009 --policy on":   "requested: on",
	} {
		all.Go(func() {
			if r := b.line(t, args+" --yes --reason x"); r.code != cli.ExitDone || !strings.Contains(r.err, says) {
				t.Errorf("%s: %+v", args, r)
			}
		})
	}
	all.Wait()
	rows := decode(t, b.line(t, "power info sw002 sw009 -o json").out)
	if rows[0]["boot_device"] != "pxe" || rows[1]["restore_policy"] != "on" {
		t.Errorf("%v", rows)
	}
	if r := decode(t, b.line(t, "power watts sw[020-029] -o json").out); len(r) == 0 || r[0]["hosts"].(float64) < 1 || r[0]["watts"].(float64) < 50 {
		t.Errorf("%v", r)
	}
}

// Before a host goes down, the plan reports what runs on it and who put it on hold.
func TestHostGuards(t *testing.T) {
	labtest.Slow(t)
	t.Parallel()
	b := newRack(t)
	f := b.lab.Fleet()
	b.change(f)
	f.Engines[0].Host = "sw001"
	run := func(args string) result {
		var out, errOut bytes.Buffer
		a := b.app(&out, &errOut, "", strings.Fields(args)...)
		a.Embedded.Fleet = f
		return result{execute(t, a), out.String(), errOut.String()}
	}
	if r := run("power off sw[001-002] --dry-run"); r.code != cli.ExitPlanned || !strings.Contains(r.out, "runs 1 container on engine dev: web") {
		t.Errorf("%+v", r)
	}
	b.lab.Engine("dev").Hang(true)
	if r := run("power off sw001 --dry-run --read-timeout 3s"); r.code != cli.ExitPlanned || !strings.Contains(r.out, "does not answer: its containers are unknown") {
		t.Errorf("%+v", r)
	}
	b.lab.Engine("dev").Hang(false)
	for _, tt := range []struct{ hold, target, key string }{
		{"sw002", "sw[001-003]", "host//sw002"}, {"rack:tokyo/r0", "sw010", "rack/tokyo/r0"}, {"site:tokyo", "sw036", "site//tokyo"}, {"dev", "sw001", "engine//dev"}, {"engine:dev", "sw001", "engine//dev"},
		{"host:sw001", "sw001", "host//sw001"},
	} {
		r := run("hold add " + tt.hold + " --reason repair -o json")
		if rows := decode(t, r.out); r.code != cli.ExitDone || rows[0]["key"] != tt.key {
			t.Errorf("hold add %s: %+v", tt.hold, r)
		}
		if r = run("power off " + tt.target + " --yes --reason x"); r.code != cli.ExitBlocked || !strings.Contains(r.err, "repair") {
			t.Errorf("%s with a hold on %s: %+v", tt.target, tt.hold, r)
		}
		if r = run("hold remove " + tt.key); r.code != cli.ExitDone {
			t.Errorf("release: %+v", r)
		}
	}
	if r := run("hold add sw[001-003] --reason x"); r.code != cli.ExitDone || strings.Count(r.out, "\n") != 4 {
		t.Errorf("%+v", r)
	}
	if r := run("power off sw[001-005] --yes"); r.code != cli.ExitBlocked || !strings.Contains(r.err, "block: sw[001-003]: ") {
		t.Errorf("%+v", r)
	}
	for args, says := range map[string]string{"hold add rack:r0": "use rack:tokyo/r0 or rack:shanghai/r0", "hold add site:mars": "the fleet has no site", "hold add sw[041-042]": "there is no host", "hold add engine:x": "unknown engine"} {
		if r := run(args + " --reason x"); r.code != cli.ExitUsage || !strings.Contains(r.err, says) {
			t.Errorf("%s: %+v", args, r)
		}
	}
	f.Engines[0].Name = "sw005"
	if r := run("hold add sw005 --reason x"); r.code != cli.ExitUsage || !strings.Contains(r.err, "engine:sw005 or host:sw005") {
		t.Errorf("%+v", r)
	}
}

// A run that is interrupted between waves resumes where it stopped.
func TestPowerInterrupted(t *testing.T) {
	t.Parallel()
	b := newRack(t)
	signals := make(chan os.Signal)
	var out, errOut stream
	a := b.app(nil, nil, "", "power", "off", "sw[001-012]", "--yes", "--reason", "test", "--wave", "4", "--pause", "1h")
	a.Out, a.Err, a.Shutdown.Signals = &out, &errOut, signals
	done := make(chan int)
	go func() { done <- execute(t, a) }()
	for end := time.Now().Add(60 * time.Second); !strings.Contains(errOut.String(), "the next wave starts"); time.Sleep(5 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatal(errOut.String())
		}
	}
	signals <- syscall.SIGHUP
	if code := <-done; code != cli.ExitCancelled || b.powers(t, 12) != 8 || strings.Count(errOut.String(), "the next wave starts at") != 1 {
		t.Errorf("exit %d, %d on: %s", code, b.powers(t, 12), errOut.String())
	}
	id := decode(t, b.line(t, "runs list -o json").out)[0]["id"].(string)
	a = b.app(nil, nil, "", "runs", "resume", id, "--yes", "--reason", "go on")
	a.Out, a.Err, a.Shutdown.Signals = &out, &errOut, signals
	go func() { done <- execute(t, a) }()
	for end := time.Now().Add(60 * time.Second); strings.Count(errOut.String(), "the next wave starts") < 2; time.Sleep(5 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatal(errOut.String())
		}
	}
	signals <- os.Interrupt
	if code := <-done; code != cli.ExitCancelled || b.powers(t, 12) != 4 {
		t.Errorf("exit %d, %d on: %s", code, b.powers(t, 12), errOut.String())
	}
}

func TestCompleteHosts(t *testing.T) {
	t.Parallel()
	b := newRack(t)
	for args, want := range map[string]string{
		"power off ":         "sw040\tshanghai r0\n",
		"power off tag:":     "tag:odd\n",
		"power off rack:":    "rack:tokyo/r3\n",
		"power off --site ":  "shanghai\n",
		"power boot sw001 -": "--device",
		"hold add ":          "sw001\ttokyo r0\n",
		"hold add site:":     "site:tokyo\n",
	} {
		r := b.run(t, append([]string{cobra.ShellCompRequestCmd}, strings.Split(args, " ")...)...)
		if r.code != cli.ExitDone || !strings.Contains(r.out, want) {
			t.Errorf("%q: %+v", args, r)
		}
	}
}

func TestFoldWithin(t *testing.T) {
	var names []string
	for i := range 40 {
		if i%3 > 0 {
			names = append(names, fmt.Sprintf("sw%03d", i))
		}
	}
	lines := powercli.FoldWithin(names, 30)
	var all []string
	for _, l := range lines {
		some, err := fleet.Expand(l)
		if err != nil || len(l) > 30 {
			t.Errorf("%q is %d wide, %v", l, len(l), err)
		}
		all = append(all, some...)
	}
	if !slices.Equal(all, names) || len(lines) < 3 || len(powercli.FoldWithin(names, 0)) != 1 {
		t.Errorf("%q", lines)
	}
}

func TestRebootOfAGroupTakesTheHostsOfPowerRestart(t *testing.T) {
	t.Parallel()
	withBMC := fleet.Host{Name: "metal", Tags: []string{"web"}, SSH: &fleet.SSH{}, BMC: &fleet.BMC{}}
	without := fleet.Host{Name: "vm", Tags: []string{"web", "virtual"}, SSH: &fleet.SSH{}}

	for line, want := range map[string]string{
		"tag:web":                    "metal",
		"--all":                      "metal",
		"tag:web --include-ssh-only": "metal vm",
		"tag:web vm":                 "metal vm",
		"tag:virtual":                "vm",
	} {
		var said bytes.Buffer
		a := newApp(cli.Options{Err: &said})
		a.Fleet = &fleet.Fleet{Hosts: []fleet.Host{withBMC, without}}
		choice, c := &cli.HostChoice{Ssh: true, OrBMC: true}, &cobra.Command{}
		choice.Flags(a, c)
		if err := c.ParseFlags(strings.Fields(line)); err != nil {
			t.Fatal(err)
		}

		picked, err := choice.PickForRun(a, c.Flags().Args())
		var names []string
		for _, h := range picked {
			names = append(names, h.Name)
		}
		if got := strings.Join(names, " "); got != want || err != nil {
			t.Errorf("%s: got %q, %v; want %q", line, got, err, want)
		}
		if strings.Contains(said.String(), "skipping vm") != (want == "metal") {
			t.Errorf("%s: said %q; want a notice exactly if vm is left out", line, &said)
		}
		if code := cli.CodeOf(choice.Finish(a, nil)); (code == cli.ExitFailed) != (want == "metal") {
			t.Errorf("%s: got exit code %d; want 3 exactly if vm is left out", line, code)
		}
	}
}
