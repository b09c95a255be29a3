package simulation

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"ringside/actions/maintenance"
	"ringside/backends/fleet"
	"ringside/backends/lab/bmc"
	"ringside/backends/lab/labtest"
	"ringside/backends/lab/sshd"
	"ringside/backends/lab/swift"
)

const (
	anyRebooted = "{m1|m2|m2|m4}"
	maintain    = "hosts maintain m1 m2 --timeout 20s --error-suppression 3s"
)

// rebooted each hold one fragment of every partition, so only one may be down.
var rebooted = []string{"m1", "m2", "m3", "m4", "m5", "m6"}

func init() {
	addAnnex("maintenance", startRolling, map[string]string{
		maintenance.ID:          maintain + "{||| --command true| --by-hand}",
		"maintenance:power.off": "power off " + anyRebooted,
		"maintenance:power.on":  "power on " + anyRebooted,
	}, theme{[]string{maintenance.ID, maintenance.ID, maintenance.ID, "maintenance:"}, anyRebooted, maintain, []int{6, 40},
		[]string{"{silent|slow} {ssh:m1|ssh:m2|node:m1|node:m4}", "heal", "{cut|press} " + anyRebooted, "loses-disk {m1|m2}", "clocks-jump", "wait {2s|20s}"}})
}

// rolling is a Swift cluster whose nodes reboot over SSH.
type rolling struct {
	w       *world
	bmcs    *bmc.BMCs
	cluster *swift.Cluster
	down    map[string]time.Time // since when
	away    map[string]time.Time // when a node that a run has rebooted was last seen down
	by      map[string]*run      // which run last rebooted a node
	loses   map[string]bool      // it comes back from its next reboot without a disk
	lost    map[string]bool
}

// rollingNode is a machine whose reboots are judged.
type rollingNode struct {
	*bmc.BMC
	of *rolling
}

func startRolling(w *world) annex {
	r := &rolling{w: w, down: map[string]time.Time{}, away: map[string]time.Time{}, by: map[string]*run{}, loses: map[string]bool{}, lost: map[string]bool{}}
	must(os.MkdirAll(w.file("rolling"), 0o700))
	o := bmc.Options{Dir: w.file("rolling"), Seed: 3, Now: w.theirTime, Changed: func(string) { w.wake() }}
	for _, name := range rebooted {
		o.Hosts = append(o.Hosts, bmc.Spec{Name: name, Protocol: bmc.Redfish, Plain: true, Model: 1, BootsIn: 5 * time.Second})
	}
	var err error
	r.bmcs, err = bmc.Start(o)
	must(err)
	r.cluster, err = swift.Start(swift.Options{Nodes: rebooted, Disks: 2, Zones: 6, PartPower: 7, Dir: w.file("rolling-rings"), Seed: 1, Calm: true, Now: w.theirTime,
		Powered: func(host string) bool { return r.bmcs.Host(host).Running() }})
	must(err)
	r.cluster.Hurry(time.Second)
	for i, name := range rebooted {
		b, recon := r.bmcs.Host(name), r.cluster.Address(name)+":6200"
		w.bmcs[name] = b
		w.servers[fmt.Sprintf("10.1.7.%d:80", i+1)] = [2]string{name, fmt.Sprint("127.0.0.1:", b.Port())}
		w.servers[fmt.Sprintf("10.0.0.%d:22", i+171)] = [2]string{"ssh:" + name, sshServer}
		w.servers[recon] = [2]string{"node:" + name, recon}
		w.inRack(func() {
			w.rack.machines[name] = &machine{system: true, ssh: &sshd.Host{Name: name, Asked: w.watchScripts(name), Now: w.theirTime, Booted: time.Now(), Machine: rollingNode{b, r},
				Files: map[string]string{fleet.MarkerFile: "environment=verification host=" + name + "\n"}}}
		})
	}
	return r
}

func (r *rolling) settings() settings {
	out := settings{credentials: fmt.Sprintf("  rolling: {username: %s, password: {file: rolling/bmc.password}}\n", bmc.Username),
		sections: "clusters:\n  - {name: objects, rings: rolling-rings}\n"}
	for i, name := range rebooted {
		out.hosts += fmt.Sprintf("  - {name: %s, ip: [%q], bmc: {address: 10.1.7.%d, driver: redfish, plain: true, credential: rolling}, ssh: {address: 10.0.0.%d, user: %[1]s, config: %[5]s, identity: ssh-key, known_hosts: known-hosts}}\n",
			name, r.cluster.Address(name), i+1, i+171, fleet.NoSSHConfig)
	}
	return out
}

// noticed is the age from which a run must know that a node is down or on hold.
const noticed = 15 * time.Second

// Reboot judges the reboot, and then lets it happen.
func (n rollingNode) Reboot() {
	r, w, name := n.of, n.of.w, n.Name()
	w.mu.Lock()
	var p *process
	for _, q := range w.processes {
		if q.run != nil && q.run.kind == maintenance.ID && !q.buried && !q.ended {
			p = q
		}
	}
	if p != nil { // otherwise the request has outlived its process
		r.judge(p, name)
		r.by[name] = p.run
	}
	if r.away[name] = time.Now(); r.loses[name] {
		r.loses[name], r.lost[name] = false, true
		r.cluster.Unmount(name, "d1")
	}
	w.mu.Unlock()
	n.BMC.Reboot()
}

func (r *rolling) judge(p *process, name string) {
	w := r.w
	w.note("    %s reboots", name)
	if r.by[name] == p.run {
		w.fail("destroyed", "%v rebooted %s twice", p, name)
	}
	if since := w.holds[name]; !since.IsZero() && time.Since(since) > noticed {
		w.fail("hold", "%v rebooted %s, which is on hold", p, name)
	}
	for _, other := range rebooted {
		switch since := r.down[other]; {
		case other == name:
		case !since.IsZero() && time.Since(since) > noticed && !r.bmcs.Host(other).Running(), r.lost[other]:
			w.fail("quorum", "%v rebooted %s while %s was down or lacked a disk", p, name, other)
		case r.by[other] == p.run && time.Since(r.away[other]) < 3*time.Second:
			w.fail("quorum", "%v rebooted %s while the proxy still avoided %s", p, name, other)
		}
	}
}

func (r *rolling) repair() {
	r.w.mu.Lock()
	defer r.w.mu.Unlock()
	r.accident("mount-disks", "")
}

func (r *rolling) close() {
	must(r.cluster.Close())
	r.bmcs.Close()
}

func (r *rolling) accident(verb, node string) bool {
	switch verb {
	case "loses-disk":
		r.loses[node] = true
	case "mount-disks":
		for name := range r.lost {
			r.cluster.Mount(name, "d1")
		}
		clear(r.lost)
		clear(r.loses)
	default:
		return false
	}
	return true
}

func (r *rolling) requested(_ *process, server, _ string) bool {
	return slices.Contains(rebooted, server)
}

func (r *rolling) look() {
	for _, name := range rebooted {
		switch running := r.bmcs.Host(name).Running(); {
		case running:
			delete(r.down, name)
		case r.down[name].IsZero():
			r.down[name] = time.Now()
		case r.down[name].Sub(r.away[name]) < time.Second || time.Since(r.away[name]) < 2*time.Second:
			r.away[name] = time.Now()
		}
	}
}

func (r *rolling) succeeded(p *process, claim func(bool, string, ...any)) bool {
	if p.run.kind != maintenance.ID {
		return len(p.args) > 2 && slices.Contains(rebooted, p.args[2])
	}
	for _, name := range rebooted {
		claim(!p.has(name) || r.by[name] == p.run && r.down[name].IsZero() && !r.lost[name], "%s was not rebooted, or is not whole", name)
	}
	return true
}

func TestMaintenanceSurvivesAKillAtAnyMoment(t *testing.T) {
	labtest.Slow(t)
	step := 7
	if os.Getenv("RINGSIDE_TEST_ALL") != "" {
		step = 1
	}
	sample := labtest.OneIn(3)
	for at := 2; at < 42; at += step {
		if sample.Skips() {
			continue
		}
		o := play(t, []string{"add maintenance", fmt.Sprintf("aoi$ ringside %s # kill-after %d", maintain, at), "aoi$ ringside runs resume LAST", "it succeeded"})
		if log := strings.Join(o.log, "\n"); len(o.broken) > 0 || strings.Count(log, "m1 reboots") != 1 || strings.Count(log, "m2 reboots") != 1 {
			t.Fatalf("killed at %d: %v\n%s", at, o.broken, log)
		}
	}
}

func TestMaintenancePausesAtANodeWithoutItsDisk(t *testing.T) {
	labtest.Slow(t)
	o := play(t, []string{"add maintenance", "loses-disk m1", "aoi$ ringside " + maintain, "mount-disks", "aoi$ ringside runs resume LAST", "it succeeded"})
	if log := strings.Join(o.log, "\n"); len(o.broken) > 0 || !strings.Contains(log, "disk m1/d1, which is unmounted") {
		t.Fatalf("%v\n%s", o.broken, log)
	}
}
