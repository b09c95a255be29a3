package installs

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"ringside/actions"
	"ringside/actions/planning/guards"
	"ringside/actions/running/runner"
	"ringside/actions/running/runner/runnertest"
	"ringside/actions/store/ledger"
	"ringside/backends/base/retry"
	"ringside/backends/bmc"
	"ringside/backends/bmc/bmcstate"
	"ringside/backends/fleet"
	"ringside/backends/install"
	"ringside/backends/ssh"
	"ringside/backends/watch"
)

// rig is a rack of machines for a synctest bubble.
type rig struct {
	*testing.T
	set      *Set
	env      *actions.Env
	registry *actions.Registry
	runner   *runnertest.Runner
	log      string

	mu            sync.Mutex // also guards the machines
	machines      map[string]*machine
	booting, most int           // hosts between power-on and fetching the answer file
	ahead         time.Duration // of the clock that stamps the log
}

// machine boots in 40 s, unless its fault prevents that.
type machine struct {
	forgetKey   string // set if its key is on record
	isUnplugged bool

	*rig
	name, fault string
	n           int
	on, up      bool
	device      bmc.Device
	slow        time.Duration // to set the boot device, and to free the console
	reports     *bmc.Identity // instead of its MAC address
	exit        int           // of its tests
	boots       int
	changes     int
	console     io.Writer
	stop        func()
}

func newRig(t *testing.T, faults ...string) *rig {
	dir := t.TempDir()
	r := &rig{T: t, log: filepath.Join(dir, "log"), machines: map[string]*machine{}}
	f, list := &fleet.Fleet{File: filepath.Join(dir, "ringside.yaml")}, ""
	for i, fault := range faults {
		m := &machine{rig: r, name: fmt.Sprint("h", i+1), n: i + 1, fault: fault, stop: func() {}}
		r.machines[m.name], list = m, list+m.name+" "+m.mac()+"\n"
		f.Hosts = append(f.Hosts, fleet.Host{Name: m.name, Environment: "verification", Tags: []string{NewTag}, BMC: &fleet.BMC{}, SSH: &fleet.SSH{Address: m.name}})
	}
	fleet.Changes.Set(f, fleet.Change{Name: "base", Hosts: []string{"tag:new"}})
	fleet.Profiles.Set(f, fleet.Profile{Name: "p", Machines: "machines", Logs: []string{"log"}, Report: "/report", Failed: "/failed", Change: "base", Tests: "check",
		DHCPWithin: time.Minute, KernelWithin: time.Minute, AnswersWithin: time.Minute, InstallWithin: time.Minute, SSHWithin: time.Minute})
	l, err := ledger.Open(t.Context(), filepath.Join(dir, "ledger.db"))
	r.must(errors.Join(err, os.WriteFile(r.log, nil, 0o600), os.WriteFile(filepath.Join(dir, "machines"), []byte(list), 0o600)))
	r.set = &Set{Store: install.NewStore(f, dir), Reach: func(host string) (BMC, Shell) { return r.machines[host], r.machines[host] },
		Unverified: func(context.Context, string) string { return "" },
		Apply: func(_ context.Context, _ *actions.Env, _ string, h fleet.Host, _ actions.Progress) error {
			r.mu.Lock()
			defer r.mu.Unlock()
			r.machines[h.Name].changes++
			return nil
		}}
	set := func() *Set { return r.set }
	r.env = &actions.Env{Fleet: f, State: func() *watch.State { return &watch.State{} }, Ledger: l, Actor: ledger.SelfAs("command", ""), Now: time.Now}
	r.registry = actions.NewRegistry(append(guards.Common(), Guards(set)...)...)
	r.registry.Add(Actions(set)...)
	r.runner = runnertest.New(r.env, r.registry, runner.Options{})
	t.Cleanup(func() {
		for _, m := range r.machines {
			m.stop()
		}
		l.Close()
	})
	return r
}

func (r *rig) must(err error) {
	if r.Helper(); err != nil {
		r.Fatal(err)
	}
}

var confirmed = actions.Approval{Confirmed: true, Reason: "test"}

func (r *rig) build(id, hosts string, args actions.Args) (*actions.Plan, error) {
	names, _ := fleet.Expand(hosts)
	var targets []fleet.Target
	for _, name := range names {
		targets = append(targets, Target(fleet.Host{Name: name}))
	}
	if id == RunID {
		args["profile"] = "p"
	}
	return r.registry.Build(r.Context(), r.env, id, targets, args)
}

func (r *rig) start(id, hosts string, args actions.Args) string {
	r.Helper()
	plan, err := r.build(id, hosts, args)
	r.must(err)
	run, err := r.runner.Start(r.Context(), plan, confirmed)
	r.must(err)
	return run
}

func (r *rig) wait(run string) actions.Status { return r.ended(run).Status }

func (r *rig) ended(run string) actions.RunRecord {
	rec, err := r.runner.Wait(r.Context(), run)
	r.must(err)
	return rec
}

func (r *rig) record(host string) *install.Record {
	rec, err := r.set.Store.Record(host)
	r.must(err)
	return &rec
}

// with calls f to inspect or modify a machine.
func (r *rig) with(host string, f func(*machine)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	f(r.machines[host])
}

func (m *machine) mac() string { return fmt.Sprintf("52:54:00:00:00:%02x", m.n) }

func (m *machine) BeginPlan(bmc.PlanNeeds)                 {}
func (m *machine) Notes() bmc.Notes                        { return bmc.Notes{} }
func (m *machine) StartingSince(context.Context) time.Time { return time.Time{} }

func (m *machine) Status(context.Context) (*bmcstate.Facts, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.fault == "silent" {
		return nil, &fleet.Error{Trouble: bmcstate.Silent}
	}
	return &bmcstate.Facts{Power: map[bool]bmcstate.Power{true: bmcstate.On, false: bmcstate.Off}[m.on]}, nil
}

func (m *machine) Identity(context.Context) (bmc.Identity, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	switch {
	case m.fault == "silent":
		return bmc.Identity{}, &fleet.Error{Trouble: bmcstate.Silent}
	case m.reports != nil:
		return *m.reports, nil
	}
	return bmc.Identity{MACs: []string{m.mac()}}, nil
}

func (m *machine) SetBoot(_ context.Context, b bmc.Boot) (bmc.Boot, error) {
	time.Sleep(m.slow)
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.fault != "sticky" || m.device != bmc.PXE {
		m.device = b.Device
	}
	return bmc.Boot{Device: m.device, EFIKnown: m.fault == "legacy"}, nil
}

func (m *machine) Switch(_ context.Context, v bmcstate.Verb) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.stop(); m.fault == "bmc" {
		return nil
	}
	if m.on, m.up = v == bmcstate.TurnOn, false; m.on && m.device == bmc.PXE {
		var ctx context.Context
		ctx, m.stop = context.WithCancel(context.Background())
		m.boots, m.booting = m.boots+1, m.booting+1
		m.most = max(m.most, m.booting)
		go m.boot(ctx, m.fault)
	}
	return nil
}

func (m *machine) boot(ctx context.Context, fault string) {
	ip := fmt.Sprint("10.0.0.", m.n)
	if fault == "vlan" {
		ip = fmt.Sprint("10.9.0.", m.n)
	}
	dhcp := func(text string) string { return fmt.Sprint("@S dnsmasq-dhcp[1]: ", m.n, " ", text) } // each host has its own transaction ID
	get := func(path string, status int) string {
		return fmt.Sprintf(`%s - - [@H] "GET %s HTTP/1.1" %d 1`, ip, path, status)
	}
	ack := dhcp("DHCPACK(br0) " + ip + " " + m.mac())
	lease, kernel, answers, report := dhcp("vendor class: PXEClient\n")+ack, get("/vmlinuz", 200), get("/ks/a", 200), get("/report", 200)
	tftp := func(format string) string { return "@S boot in.tftpd[7]: " + fmt.Sprintf(format, "::ffff:"+ip) }
	packages := strings.TrimSpace(strings.Repeat(get("/Packages/bash.rpm", 200)+"\n", 400))
	dhcpd := "@S boot dhcpd[1]: DHCPACK on " + ip + " to " + m.mac() + " via eth0"
	script, broken := map[string][]string{
		"cable": {}, "dhcp": {dhcp("DHCPDISCOVER(br0) " + m.mac() + " ignored")}, "disk": {dhcp("vendor class: udhcp\n") + ack},
		"bootfile": {lease}, "kernel": {lease, get("/vmlinuz", 404)}, "vlan": {lease, kernel}, "initrd": {lease, kernel, "Kernel panic: Unable to mount root fs"},
		"answer": {lease, kernel, get("/ks/a", 404)}, "hang": {lease, kernel, answers}, "ssh": {lease, kernel, answers, report},
		"frozen": {lease, kernel}, "route": {lease, kernel, dhcp("vendor class: udhcp\n") + ack},
		"late": {lease, kernel, answers, "1", "2", "3", "4", "5", "6", "7", "8", "9", report, "login:"},
		"lost": {lease, kernel, answers, get("/report", 404), "login:"},
		"loop": {lease, kernel, answers, report, lease, kernel},

		"ignored":   {"login:"},
		"localboot": {lease, tftp("Client %s finished grub.cfg"), "login:"},
		"bios":      {lease, tftp("Client %s finished pxelinux.0")},
		"grub":      {lease, tftp("RRQ from %s filename shimx64.efi\n") + tftp("RRQ from %s filename grubx64.efi\n") + tftp("Client %s File not found grubx64.efi")},
		"unmatched": {lease, kernel, get("/autoinstall/a", 200), packages, report},
		"moved":     {lease, kernel, answers, report, dhcp("DHCPACK(br0) 10.7.0.1 " + m.mac())},
		"poweroff":  {lease, kernel, answers, report, "Power down"},
		"static":    {lease, kernel, answers, strings.Replace(report, "10.0.", "10.1.", 1), "login:"},
		"anaconda":  {lease, kernel, answers, "The installer will now terminate.", "1", "2", report, "login:"},
		"dracut":    {lease, kernel, "Entering emergency mode. Exit the shell to continue."},
		"failed":    {lease, kernel, answers, get("/failed", 404) + "\n" + packages},
		"Cobbler": {dhcpd, tftp("Client %s finished /images/el9/vmlinuz"), get("/cblr/svc/op/autoinstall/system/"+m.name, 200),
			get("/cblr/svc/op/trig/mode/pre/system/"+m.name, 200), packages, get("/cblr/svc/op/trig/mode/post/system/"+m.name, 200), dhcpd, "login:"},
		"Foreman": {dhcpd, tftp("Client %s finished boot/el9-Xq3-vmlinuz"), get("/unattended/provision?token=1", 200),
			packages, strings.Replace(get("/unattended/built?token=1", 201), "GET", "POST", 1), dhcpd, "login:"},
	}[fault]
	if !broken {
		script = []string{lease, kernel, answers, report, "login:"}
	}
	for _, line := range script {
		select {
		case <-ctx.Done():
			return
		case <-time.After(8 * time.Second):
		}
		m.with(m.name, func(*machine) {
			f, _ := os.OpenFile(m.log, os.O_APPEND|os.O_WRONLY, 0)
			defer f.Close()
			now := time.Now().Add(m.ahead)
			strings.NewReplacer("@S", now.Format(time.Stamp), "@H", now.Format("02/Jan/2006:15:04:05 -0700")).WriteString(f, line+"\n")
			if m.up = line == "login:"; m.console != nil {
				io.WriteString(m.console, line+"\n")
			}
			if line == "Power down" {
				m.on = false
			}
			if line == answers {
				m.booting--
			}
		})
	}
}

func (m *machine) Console(ctx context.Context, s bmc.Serial) (err error) {
	m.with(m.name, func(*machine) {
		if m.fault == "colleague" && !s.Take {
			err = &fleet.Error{Trouble: bmc.Taken, Why: "in use"}
		} else {
			m.console = s.Out
		}
	})
	if err == nil {
		s.Opened()
		<-ctx.Done()
		time.Sleep(m.slow)
	}
	return err
}

func (m *machine) Marker(context.Context) (fleet.Marker, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	switch {
	case m.fault == "jump", m.isUnplugged:
		return "", &fleet.Error{Trouble: ssh.Unreachable}
	case !m.up, m.fault == "firewall":
		return "", &fleet.Error{Trouble: ssh.Refused}
	case m.fault == "mute":
		return "", &fleet.Error{Trouble: ssh.Mute}
	case m.fault == "key":
		return "", &fleet.Error{Trouble: ssh.UnknownKey}
	case m.fault == "changed key":
		return "", &fleet.Error{Trouble: ssh.ChangedKey}
	case m.fault == "unmarked":
		return "", nil
	case m.fault == "environment":
		return "environment=production", nil
	}
	return fleet.Marker("environment=verification host=" + m.name), nil
}

// Run prints two results, five seconds apart.
func (m *machine) Run(ctx context.Context, s ssh.Script) (ssh.Result, error) {
	io.WriteString(s.Stream, "1..2\nok 1\n")
	retry.Rest(ctx, 5*time.Second, nil)
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.fault != "tests" {
		io.WriteString(s.Stream, "ok 2\n")
	}
	return ssh.Result{Code: m.exit}, ctx.Err()
}

func (m *machine) ForgetKeyCommand(context.Context) string { return m.forgetKey }

func (m *machine) RefusesNewKey(context.Context) bool { return m.fault == "key" }

func (m *machine) RecordKey(context.Context) error { return nil }

func (m *machine) LookUpAddresses(context.Context) []string {
	return []string{fmt.Sprint("10.1.0.", m.n)}
}
