package command

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"ringside/backends/fleet"
	"ringside/backends/lab"
	"ringside/backends/lab/bmc"
	"ringside/backends/lab/labtest"
	"ringside/backends/lab/swift"
	clusters "ringside/backends/swift"
	"ringside/backends/watch"
	"ringside/views/cli"
)

// newStore returns a bench whose eight hosts are the storage nodes of a cluster.
func newStore(t *testing.T) *bench {
	t.Helper()
	o := &swift.Options{Name: "objects", Site: "tokyo", Environment: "production", Disks: 3, PartPower: 8, Calm: true}
	for n := range 8 {
		o.Nodes = append(o.Nodes, fmt.Sprintf("sw%03d", n+1))
	}
	l, err := lab.Start(lab.Options{Seed: 1, Speed: 20, Hosts: bmc.Many(8), Engines: []lab.EngineOptions{}, Swift: o})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	dir := t.TempDir()
	return &bench{lab: l, env: map[string]string{"XDG_STATE_HOME": dir, "HOME": dir}, change: func(f *fleet.Fleet) {
		patient(f)
		patientBMCs(f, "")
	}}
}

// patient gives a cluster's nodes a timeout long enough for a busy machine.
func patient(f *fleet.Fleet) { f.Clusters[0].Recon.Timeout = 8 * time.Second }

// objects runs a command and returns its JSON rows.
func (b *bench) objects(t *testing.T, args string, code int) (out []map[string]any) {
	t.Helper()
	r := b.line(t, args+" --output json")
	if err := json.Unmarshal([]byte(r.out), &out); err != nil || r.code != code {
		t.Fatalf("%s: exit %d, %v\n%s%s", args, r.code, err, r.out, r.err)
	}
	return out
}

func TestSwiftClusterCommands(t *testing.T) {
	t.Parallel()
	b := newStore(t)
	if r := b.line(t, "swift check"); r.code != 0 || !strings.HasPrefix(r.out, "SWIFT OK - objects: 8 of 8 nodes, 24 of 24 devices up; data not checked | nodes_up=8;;;0;8 devices_up=24;;;0;24 servers_up=8;;;0;8 ") ||
		!strings.Contains(r.out, " quarantined=0;;;0 quarantined_new=0;0;;0 async_pending=0;;;0 used=6") || !strings.Contains(r.out, " first_full=U;259200:;;0 account_replication_age=") {
		t.Errorf("well: %+v", r)
	}
	// The next call compares against the previous values.
	b.lab.Swift().Quarantine("sw005", "0", 3)
	if r := b.line(t, "swift check"); r.code != 1 || !strings.Contains(r.out, "SWIFT WARNING - objects: sw005: 3 more in quarantine; ") || !strings.Contains(r.out, " quarantined_new=3;") {
		t.Errorf("quarantine: %+v", r)
	}
	b.lab.Swift().Quarantine("sw005", "0", -3)
	rows := b.objects(t, "swift status", cli.ExitDone)
	if len(rows) != 4 || rows[0]["ring"] != "account" || rows[0]["nodes_up"] != 8.0 || rows[0]["below_quorum"] != 0.0 || rows[3]["scheme"] != "ec 4+2" {
		t.Errorf("status: %v", rows)
	}
	if rows = b.objects(t, "swift md5 objects", cli.ExitDone); len(rows) != 5 || rows[4]["file"] != "swift.conf" || rows[0]["state"] != "majority" || rows[0]["count"] != 9.0 || rows[0]["ours"] != true {
		t.Errorf("md5: %v", rows)
	}

	if rows = b.objects(t, "swift containers objects --after images --limit 2", cli.ExitDone); len(rows) != 2 || rows[0]["container"] != "logs-2026" || rows[0]["objects"] != 9120004.0 {
		t.Errorf("containers: %v", rows)
	}
	rows = b.objects(t, "swift settled", cli.ExitDone)
	if len(rows) != 4 || rows[2]["safe_to_continue"] != "yes" || rows[2]["nodes_done"] != 8.0 || !strings.Contains(rows[2]["unchecked"].(string), "no builder") {
		t.Errorf("settled: %v", rows)
	}

	dir := b.lab.Swift().Dir()
	diff := "swift diff " + dir + " " + dir
	if rows = b.objects(t, diff+" --cluster objects --fail-on unsafe", cli.ExitDone); rows[2]["safe_to_push"] != "yes" {
		t.Errorf("a ring that moves nothing: %v", rows)
	}
	if rows = b.objects(t, "swift settled --previous "+dir, cli.ExitDone); rows[2]["earlier_ring"] != "given" {
		t.Errorf("settled with the earlier rings: %v", rows)
	}
	for _, line := range []string{diff + " --fail-on unsafe", "swift settled --forget sw001", "swift settled --previous " + dir + "/swift.conf"} {
		if r := b.line(t, line); r.code != cli.ExitUsage {
			t.Errorf("%s: got %+v, want a usage error", line, r)
		}
	}

	b.lab.Swift().Stop("sw002")
	b.objects(t, diff+" --cluster objects --fail-on unsafe", cli.ExitBlocked)
	if rows = b.objects(t, diff+" --cluster objects", cli.ExitDone); rows[2]["safe_to_push"] != "unknown" {
		t.Errorf("a ring that keeps a dead node: %v", rows)
	}
	rows = b.objects(t, "swift settled", cli.ExitFailed)
	if rows[2]["safe_to_continue"] != "unknown" || !strings.Contains(fmt.Sprint(rows[2]["because"]), "sw002") {
		t.Errorf("settled with a dead node: %v", rows)
	}
	b.lab.Swift().Stale("sw004", true)
	rows = b.objects(t, "swift settled", cli.ExitBlocked)
	if rows[0]["safe_to_continue"] != "unknown" || rows[2]["safe_to_continue"] != "no" || !strings.Contains(fmt.Sprint(rows[2]["because"]), "1 has a different ring: sw004") {
		t.Errorf("settled with a stale ring: %v", rows)
	}
	if rows = b.objects(t, "swift settled --ring account --wait 1ms", cli.ExitFailed); len(rows) != 1 || rows[0]["evidence"] != "passes" {
		t.Errorf("settled for one ring: %v", rows)
	}
	if r := b.line(t, "swift settled --ring nothing"); r.code != cli.ExitUsage {
		t.Errorf("settled for an unknown ring: %+v", r)
	}
	if rows = b.objects(t, "swift safe sw001", cli.ExitDone); len(rows) != 1 || rows[0]["host"] != "sw001" {
		t.Errorf("safe for one host: %v", rows)
	}
	b.lab.Swift().Stale("sw004", false)
	b.lab.Swift().Remove("sw003", "d1")
	rows = b.objects(t, "swift nodes", cli.ExitFailed)
	if len(rows) != 8 || rows[1]["host"] != "sw002" || rows[1]["state"] != "down" || rows[1]["load_1m"] != nil || rows[2]["devices_up"] != 2.0 || rows[0]["version"] == nil {
		t.Errorf("nodes: %v", rows)
	}
	rows = b.objects(t, "swift devices", cli.ExitFailed)
	states := map[any]int{}
	for _, r := range rows {
		states[r["state"]]++
	}
	if len(rows) != 24 || states["ok"] != 20 || states["silent"] != 3 || states["absent"] != 1 {
		t.Errorf("devices: %v", states)
	}
	if r := b.line(t, "swift check"); r.code != 2 || !strings.Contains(r.out, "SWIFT CRITICAL - objects: below primary quorum: ") || !strings.Contains(r.out, "warning: objects/sw003: disk d1 is in the rings but not on the node") {
		t.Errorf("a node and a disk less: %+v", r)
	}
	if r := b.line(t, "swift status nowhere"); r.code != cli.ExitUsage || !strings.Contains(r.err, `unknown cluster "nowhere"; the fleet has objects`) {
		t.Errorf("%+v", r)
	}
}

// The console key and the CLI command run the same plan.
func TestSwiftProbe(t *testing.T) {
	t.Parallel()
	b := newStore(t)
	r := b.line(t, "swift probe objects --storage-policy archive --dry-run")
	if r.code != cli.ExitPlanned || !strings.Contains(r.out, "creates container ringside-health-archive in account AUTH_admin") || strings.Contains(r.out, "cannot be undone") {
		t.Errorf("dry: %+v", r)
	}
	if r := b.line(t, "swift probe objects --yes"); r.code != cli.ExitDone || len(b.lab.Swift().Objects("ringside-health")) > 0 {
		t.Errorf("%+v, left %v", r, b.lab.Swift().Objects("ringside-health"))
	}
	runs := b.objects(t, "runs list", cli.ExitDone)
	if len(runs) != 1 || runs[0]["kind"] != "swift.probe" || runs[0]["status"] != "done" {
		t.Errorf("recorded: %v", runs)
	}
	for line, code := range map[string]int{"swift probe": cli.ExitUsage, "swift probe nowhere --yes": cli.ExitUsage, "swift probe objects --storage-policy bronze --yes": cli.ExitUsage, "swift probe objects --read-only": cli.ExitBlocked} {
		if r := b.line(t, line); r.code != code {
			t.Errorf("%s: %+v", line, r)
		}
	}
	b.lab.Swift().Garble(true)
	if r := b.line(t, "swift probe objects --yes"); r.code != cli.ExitFailed || !strings.Contains(r.err+r.out, "the object read back differs") || len(b.lab.Swift().Objects("ringside-health")) > 0 {
		t.Errorf("%+v, left %v", r, b.lab.Swift().Objects("ringside-health"))
	}
}

func TestSwiftProbeOfDaemons(t *testing.T) {
	t.Parallel()
	b := newStore(t)
	probe := func(wait string, code int, says string) {
		t.Helper()
		if r := b.line(t, "swift probe objects --yes --daemons "+wait); r.code != code || !strings.Contains(r.out+r.err, says) {
			t.Errorf("want %q: %+v", says, r)
		}
	}
	probe("soon", cli.ExitUsage, "a duration")
	probe("5m", cli.ExitDone, "the expirer")
	b.lab.Swift().StopExpirer(true)
	probe("1s", cli.ExitFailed, "the expirer") // on a busy machine, the write may take the whole second
	b.lab.Swift().Stop("sw002")
	probe("5m", cli.ExitFailed, "sw002: no answer, so the auditors are unknown")
}

// A power plan reports its impact on the cluster, on top of what is already down, and is
// blocked if data would become unreadable.
func TestPowerPlanSeesPartitions(t *testing.T) {
	t.Parallel()
	b := newStore(t)
	if r := b.line(t, "power off sw001 --dry-run"); r.code != cli.ExitPlanned || !strings.Contains(r.out, "lose a replica") {
		t.Errorf("one host: %+v", r)
	}
	r := b.line(t, "power force sw001-sw004 --yes --reason test")
	if r.code != cli.ExitBlocked || !strings.Contains(r.out+r.err, "become unreadable") || b.powers(t, 8) != 8 {
		t.Errorf("four hosts: %+v; on: %d", r, b.powers(t, 8))
	}
	b.lab.Swift().Stop("sw001")
	b.lab.Swift().Stop("sw002")
	if r := b.line(t, "power off sw003 --yes --reason test"); r.code != cli.ExitBlocked || b.powers(t, 8) != 8 {
		t.Errorf("a third host: %+v", r)
	}
	if r := b.line(t, "power off sw003 --yes --reason test --override drill"); r.code != cli.ExitDone || b.powers(t, 8) != 7 {
		t.Errorf("overridden: %+v", r)
	}
}

// In the demo, some nodes are safe to take down on top of those already down, and others
// are not.
func TestDemoHasSafeNodes(t *testing.T) {
	labtest.Slow(t)
	t.Parallel()
	l, err := lab.Start(lab.Options{Speed: 1, Seed: 1})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	f, store := l.Fleet(), watch.NewStore()
	patient(f)
	c := clusters.New(f, f.Clusters[0])
	if err := c.Sweep(t.Context(), store.Put); err != nil {
		t.Fatal(err)
	}
	o := clusters.Latest(f, f.Clusters[0], store.State(), time.Now(), nil)
	safe, unsafe := 0, 0
	for _, n := range o.Nodes {
		effect, _ := o.WhatIf(clusters.Selection{Nodes: []string{n.Name}})
		falls, devices := 0, 0
		for _, w := range effect {
			falls += w.Then.AtMost.BelowQuorum - w.Now.AtMost.BelowQuorum
			devices += w.Devices
		}
		switch {
		case devices == 0: // it is already down
		case falls == 0:
			safe++
		default:
			unsafe++
		}
	}
	if n := o.NodeCount(); n.Down < 2 || safe == 0 || unsafe == 0 {
		t.Errorf("%+v; %d nodes are safe, %d are not", n, safe, unsafe)
	}
	t.Logf("%d nodes are safe, %d are not", safe, unsafe)
}

func TestWavesDoNotSpareSwift(t *testing.T) {
	t.Parallel()
	b := newStore(t)
	for line, noted := range map[string]bool{"restart sw[001-008] --wave 1": true, "restart sw[001-008] --wave 8": false, "off sw[001-008] --wave 1": false} {
		if r := b.line(t, "power "+line+" --dry-run --read-timeout 1m"); r.code != cli.ExitBlocked || strings.Contains(r.out, "waits only for the BMCs") != noted {
			t.Errorf("%s: %+v", line, r)
		}
	}
}

func TestBothChecksReportANodeWithoutAHost(t *testing.T) {
	t.Parallel()
	b := newStore(t)
	b.change = func(f *fleet.Fleet) {
		patient(f)
		f.Hosts = f.Hosts[:7]
		patientBMCs(f, "")
	}
	for _, line := range []string{"swift check", "check --output json"} {
		if r := b.line(t, line); r.code == cli.ExitDone || !strings.Contains(r.out, "1 ring node matches no host") || !strings.Contains(r.out, "under ip:") {
			t.Errorf("%s: %+v", line, r)
		}
	}
}

func TestWhatIfOnAConfiguredCluster(t *testing.T) {
	labtest.Slow(t)
	t.Parallel()
	b := newStore(t)
	for line, want := range map[string]float64{"sw001": 3, "objects sw001 sw002": 6, "sw[001-003]:d1": 3, "--cluster objects --down sw001/d1": 1, "objects": 0, "objects/sw001/d1": 1, "--down sw001": 3} {
		rows := b.objects(t, "swift what-if "+line, 0)
		if got := rows[len(rows)-1]["devices_off"]; got != want {
			t.Errorf("%s: %v devices are down, want %v", line, got, want)
		}
	}
	for _, what := range []string{"sw009", "sw[008-009]", "sw001:d9"} {
		if r := b.line(t, "swift what-if "+what); r.code != cli.ExitUsage {
			t.Errorf("%s: %+v", what, r)
		}
	}
	for _, line := range []string{"swift rings", "swift rings objects"} {
		if rows := b.objects(t, line, 0); len(rows) != 4 {
			t.Errorf("%s: got %v, want four rings", line, rows)
		}
	}
	if zone, named := b.objects(t, "swift what-if r1z1", 0), b.objects(t, "swift what-if zone=r1z1", 0); zone[0]["devices_off"] != named[0]["devices_off"] {
		t.Errorf("got %v for r1z1, want %v", zone, named)
	}
	if rows := b.objects(t, "swift safe objects --down sw001", 0); rows[0]["host"] != "sw001" || rows[0]["off"] != true {
		t.Errorf("safe: %v", rows)
	}
	b.lab.Swift().Unmount("sw005", "d1")
	if rows := b.objects(t, "swift what-if sw001", 0); rows[len(rows)-1]["devices_off"] != 4.0 {
		t.Errorf("a disk that is down now does not count: %v", rows)
	}
	b.lab.Swift().Stop("sw002")
	if rows := b.objects(t, "swift safe objects/sw002", 0); len(rows) != 1 || rows[0]["off"] != true {
		t.Errorf("got %v, want sw002 alone, and down", rows)
	}
}

func TestSafeDoesNotGuessAnErasureCode(t *testing.T) {
	t.Parallel()
	b := newStore(t)
	b.change = func(f *fleet.Fleet) {
		patient(f)
		f.Clusters[0].SwiftConf = t.TempDir() + "/swift.conf"
	}
	b.says(t, cli.ExitFailed, "swift safe", "may be erasure coded")
}
