package simulation

import (
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"time"

	"ringside/actions"
	"ringside/backends/fleet"
	"ringside/backends/lab/bmc"
	"ringside/backends/lab/sshd"
	"ringside/backends/lab/swift"
)

const anyNode = "{s1|s1|s2|s3}"

// nodes each hold one fragment of every partition of a 4+2 policy, so writes fail once two are down.
var nodes = []string{"s1", "s2", "s3", "s4", "s5", "s6"}

func init() {
	addAnnex("storage", startStorage, map[string]string{
		"swift.probe":           "swift probe objects",
		"swift.replace":         "swift replace s4/d1",
		"hosts.run":             "hosts run " + anyNode + " --command true",
		"hosts.copy":            "hosts copy " + anyNode + " --from found_test.go --to /etc/motd",
		"hosts.stamp":           "hosts stamp " + anyNode,
		"hosts.reboot":          "hosts reboot " + anyNode + " --timeout 1m",
		"hosts.recover":         "hosts recover " + anyNode + " --wait 1m",
		"changes.preview":       "apply timeouts s1 s2 --dry-run",
		"changes.apply":         "apply timeouts s1 s2",
		"units.start":           "units start " + anyNode + "/swiftd",
		"units.stop":            "units stop " + anyNode + "/swiftd{|| s2/swiftd}",
		"units.restart":         "units restart " + anyNode + "/swiftd",
		"units.reload":          "units reload " + anyNode + "/swiftd",
		"storage:power.off":     "power off " + anyNode + "{|| s2| s2 --wave 1}",
		"storage:power.force":   "power force " + anyNode,
		"storage:power.on":      "power on " + anyNode,
		"storage:power.restart": "power restart " + anyNode + "{| s2 --wave 1}",
	}, theme{[]string{"storage:", "storage:", "storage:", "storage:power.off", "storage:power.off", "swift.", "hosts.", "changes.", "units."}, anyNode, "", []int{4, 8},
		[]string{"{silent|slow} {s1|s2|ssh|node:s3}", "heal", "{cut|press} " + anyNode, "lose-disks {s5|s5 s6}", "unlist-addresses", "new-disks {s1|s1 s2|s1 s2}", "clocks-jump", "wait {2s|20s}"}})
}

// storage is a Swift cluster whose nodes have a BMC, sshd and a daemon.
type storage struct {
	w        *world
	bmcs     *bmc.BMCs
	cluster  *swift.Cluster
	proxy    string
	pulled   bool                 // the technician has taken a disk out
	unknown  bool                 // the configuration does not say which host has which of the rings' addresses
	down     map[string]time.Time // since when
	cutter   map[string]*process  // who last asked for a node to go down
	diskless map[string]bool
	exposed  map[string][]string // by node: the others whose fate its cutter could know
	files    map[string]map[string]string
}

func startStorage(w *world) annex {
	s := &storage{w: w, down: map[string]time.Time{}, cutter: map[string]*process{}, diskless: map[string]bool{}, exposed: map[string][]string{}, files: map[string]map[string]string{}}
	must(os.MkdirAll(w.file("storage"), 0o700))
	o := bmc.Options{Dir: w.file("storage"), Seed: 2, Now: w.theirTime, Changed: func(string) { w.wake() }}
	for _, name := range nodes {
		o.Hosts = append(o.Hosts, bmc.Spec{Name: name, Protocol: bmc.Redfish, Plain: true, Model: 1, BootsIn: 10 * time.Second})
	}
	var err error
	s.bmcs, err = bmc.Start(o)
	must(err)
	s.cluster, err = swift.Start(swift.Options{Nodes: nodes, Disks: 2, Zones: 6, PartPower: 7, Dir: w.file("rings"), Seed: 1, Calm: true, Now: w.theirTime,
		Powered: func(host string) bool { return s.bmcs.Host(host).Running() }})
	must(err)
	for i, name := range nodes {
		b, booted := s.bmcs.Host(name), time.Now().Add(-time.Hour)
		w.bmcs[name] = b
		w.servers[fmt.Sprintf("10.1.1.%d:80", i+1)] = [2]string{name, fmt.Sprint("127.0.0.1:", b.Port())}
		w.servers[fmt.Sprintf("10.0.0.%d:22", i+101)] = [2]string{"ssh:" + name, sshServer}
		recon := s.cluster.Address(name) + ":6200"
		w.servers[recon] = [2]string{"node:" + name, recon}
		w.inRack(func() {
			w.rack.machines[name] = &machine{system: true, served: func() { s.followDaemon(name) }, ssh: &sshd.Host{Name: name, UUID: b.UUID(), Machine: b, Asked: s.watchScripts(name), Now: w.theirTime, Booted: booted, Started: booted, Changed: booted.Add(-time.Hour),
				Files: map[string]string{fleet.MarkerFile: "environment=verification host=" + name + "\n", "/etc/swiftd.conf": "[swiftd]\nworkers = 4\n"}}}
		})
	}
	var f fleet.Fleet
	s.cluster.Fleet(&f)
	s.proxy = f.Clusters[0].Proxies[0]
	must(os.MkdirAll(w.file("puppet"), 0o700))
	w.write("puppet/site.pp", sshd.Manifest)
	return s
}

func (s *storage) settings() settings {
	out := settings{
		credentials: fmt.Sprintf("  storage: {username: %s, password: {file: storage/bmc.password}}\n  swift: {username: %q, password: {file: rings/key}}\n", bmc.Username, swift.User),
		sections: fmt.Sprintf("clusters:\n  - {name: objects, rings: rings, proxy: %q, auth: {tempauth: swift}}\n", s.proxy) +
			"units:\n  - {name: swiftd, hosts: \"s[1-6]\", pid_file: /run/swiftd.pid, files: /etc/swiftd.conf}\n" +
			"changes:\n  - {name: timeouts, hosts: \"s[1-6]\", directory: puppet, puppet: site.pp, settle: 1s}\n"}
	for i, name := range nodes {
		address := s.cluster.Address(name)
		if s.unknown {
			address = fmt.Sprint("10.0.0.", i+101)
		}
		out.hosts += fmt.Sprintf("  - {name: %s, ip: [%q], bmc: {address: 10.1.1.%d, driver: redfish, plain: true, credential: storage}, ssh: {address: 10.0.0.%d, user: %[1]s, config: %[5]s, identity: ssh-key, known_hosts: known-hosts}}\n",
			name, address, i+1, i+101, fleet.NoSSHConfig)
	}
	return out
}

func (s *storage) repair() {}

func (s *storage) close() {
	must(s.cluster.Close())
	s.bmcs.Close()
}

func (s *storage) accident(verb, object string) bool {
	switch verb {
	case "unlist-addresses":
		s.unknown = true
		s.w.configure()
	case "lose-disks":
		for node := range strings.FieldsSeq(object) {
			s.diskless[node] = true
			s.cluster.Unmount(node, "d1")
			s.cluster.Unmount(node, "d2")
		}
	case "new-disks":
		for node := range strings.FieldsSeq(object) {
			s.cluster.Empty(node, "d2")
			s.cluster.Empty(node, "d1")
		}
	default:
		return false
	}
	return true
}

func (s *storage) requested(p *process, server, request string) bool {
	if !slices.Contains(nodes, server) {
		return false
	}
	if !strings.Contains(request, "ComputerSystem.Reset") {
		return true
	}
	s.w.changes(p, server)
	s.w.stops[p] = time.Now()
	if p.run == nil || (p.run.kind == "power.on") != p.has("rollback") {
		delete(s.cutter, server)
		return true
	}
	s.noteCut(p, server)
	return true
}

// watchScripts judges what runs ask of a node over SSH. The sender is the one that is in a step there.
func (s *storage) watchScripts(node string) func(string, []string) {
	w, record := s.w, s.w.watchScripts(node)
	return func(script string, args []string) {
		record(script, args)
		previews := strings.Contains(strings.Join(args, " "), "# preview ")
		if slices.Contains(readingScripts, script) || previews {
			return
		}

		w.mu.Lock()
		defer w.mu.Unlock()
		for _, p := range w.processes {
			atWork := slices.ContainsFunc(p.runningSteps(), func(step actions.StepRecord) bool { return step.Target.Name == node })
			if w.unjudged || p.dead.Load() || p.run == nil || !atWork {
				continue
			}

			w.changes(p, node)
			switch p.run.kind {
			case "units.stop":
				s.noteCut(p, node)
			case "units.restart": // too brief for the judge to see
				s.noteCut(p, node)
				s.judgeCut(node)
				delete(s.cutter, node)
			}
		}
	}
}

// followDaemon makes a node's servers answer only while its daemon runs.
func (s *storage) followDaemon(node string) {
	if s.w.machine(node).ssh.DaemonRuns() {
		must(s.cluster.Go(node))
	} else {
		s.cluster.Stop(node)
	}
}

// noteCut notes that a process has asked for a node to go down, and of which others it had to know.
func (s *storage) noteCut(p *process, node string) {
	s.cutter[node], s.exposed[node] = p, nil
	if !s.down[node].IsZero() {
		return
	}

	for _, other := range nodes {
		since, q := s.down[other], s.cutter[other]
		wasDown := !since.IsZero() && since.Before(p.waveBegan())
		wasGoingDown := q != nil && !q.dead.Load() && !q.confirmed.After(p.confirmed)
		if other != node && (wasDown || wasGoingDown) {
			s.exposed[node] = append(s.exposed[node], other)
		}
	}
}

// judgeCut fails unless the plan warned of the very loss that a node's absence causes. A warning
// about the quorum does not cover unreadable data.
func (s *storage) judgeCut(node string) {
	p := s.cutter[node]
	others := slices.DeleteFunc(slices.Clone(s.exposed[node]), func(other string) bool { return s.down[other].IsZero() })

	loss, harms := map[int]string{1: "below primary quorum|unreadable", 2: "unreadable"}[len(others)]
	lostBefore := len(s.exposed[node]) > 2
	blind := (s.unknown || s.w.troubled) && strings.Contains(p.run.plans, "objects: not checked")
	if lostBefore || blind {
		return
	}

	if harms && !p.run.warned(`\bobjects\b.*(`+loss+`)`) {
		s.w.fail("quorum", "%v took %s down together with %s, and gave no warning that says %q", p, node, others, loss)
	}
}

func (s *storage) look() {
	w := s.w
	s.replaceDisk()
	for _, name := range nodes {
		switch serves := s.bmcs.Host(name).Running() && w.machine(name).ssh.DaemonRuns() && !s.diskless[name]; {
		case serves:
			delete(s.down, name)
		case s.down[name].IsZero():
			s.down[name] = time.Now()
		}

		if all, p := w.touches[name], s.cutter[name]; p != nil && all[len(all)-1] == p && !s.down[name].IsZero() {
			s.judgeCut(name)
		}

		files := maps.Clone(w.machine(name).ssh.Files)
		if was := s.files[name]; was != nil && !maps.Equal(was, files) && !slices.ContainsFunc(w.processes, func(p *process) bool {
			return p.run != nil && p.family() != "power" && names(p.run.plans, name) && !w.bound(p, name)
		}) {
			w.fail("hold", "files on %s changed, although no run was allowed to touch it", name)
		}
		s.files[name] = files
	}
}

// replaceDisk is the technician, and the operator, who stops waiting after ten minutes.
func (s *storage) replaceDisk() {
	for _, p := range s.w.processes {
		if p.dead.Load() || p.run == nil || p.run.kind != "swift.replace" {
			continue
		}
		switch waited := time.Since(p.confirmed); {
		case waited > 10*time.Minute:
			p.signal(os.Interrupt)
		case waited > 80*time.Second:
			s.cluster.Backfill("s4", "d1")
		case waited > 40*time.Second && s.pulled:
			s.pulled = false
			s.cluster.Mount("s4", "d1")
			s.cluster.Empty("s4", "d1")
		case waited > 20*time.Second && waited <= 40*time.Second:
			s.pulled = true
			s.cluster.Unmount("s4", "d1")
		}
	}
}

func (s *storage) succeeded(p *process, claim func(bool, string, ...any)) bool {
	node, _, _ := strings.Cut(p.args[min(2, len(p.args)-1)], "/")
	if !slices.Contains(nodes, node) {
		return false
	}
	host := s.w.machine(node).ssh
	switch p.run.kind {
	case "power.on", "power.off", "power.force":
		power := s.bmcs.Host(node).Power()
		claim((power == "On") == (p.run.kind == "power.on"), "the power is %s", power)
	case "units.start", "units.restart", "units.stop":
		claim(host.Started.IsZero() == (p.run.kind == "units.stop"), "the daemon started at %v", host.Started)
	case "hosts.copy":
		claim(host.Files["/etc/motd"] != "", "the file is missing")
	}
	return true
}
