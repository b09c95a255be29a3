package simulation

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"ringside/backends/fleet"
	"ringside/backends/lab/bmc"
	"ringside/backends/lab/sshd"
)

// rack holds the machines that boot from the network. Its lock is taken under that of a BMC.
type rack struct {
	mu       sync.Mutex
	machines map[string]*machine
	lag      time.Duration // before a line reaches the log
}

type machine struct {
	ssh      *sshd.Host
	served   func()                    // if set, it is called after each SSH session
	drops    func(command string) bool // if set, it is asked before each
	system   bool                      // its disk has one
	netboots int                       // so far
	looping  bool                      // its installer has started again by itself
	next     string                    // what goes wrong in its next network boot
}

func (w *world) unbox() {
	w.rack.machines = map[string]*machine{}
	list := ""
	for i, name := range hosts {
		b, mac := w.lab.BMC(name), fmt.Sprintf("52:54:00:00:00:%02x", i+1)
		list += name + " " + mac + " " + b.UUID() + "\n"
		m := &machine{system: name[0] != 'n', ssh: &sshd.Host{Name: name, UUID: b.UUID(), Asked: w.watchScripts(name), Now: time.Now, Booted: time.Now(),
			Files: map[string]string{fleet.MarkerFile: "environment=verification host=" + name + "\n"}}}
		if w.rack.machines[name] = m; i >= len(engines) {
			b.Unbox(func(int) []bmc.Moment { return w.netboot(m, name, mac, fmt.Sprint("10.0.0.", i+1)) })
		}
	}
	var err error
	w.sshd, err = sshd.Start(w.root, w.up, func(ctx context.Context, s sshd.Session) int {
		m := w.machine(s.Host)
		if m.drops != nil && m.drops(s.Command) {
			return 255
		}
		code := m.ssh.Serve(ctx, s)
		if m.served != nil {
			m.served()
		}
		return code
	})
	must(err)
	known, err := os.ReadFile(w.file("ssh-known-hosts"))
	must(err)
	_, key, _ := strings.Cut(string(known), " ")
	w.write("known-hosts", "10.0.0.* "+key)
	w.write("machines.txt", list)
	w.write("boot.log", "")
}

// machine returns the state of a machine.
func (w *world) machine(name string) machine {
	w.rack.mu.Lock()
	defer w.rack.mu.Unlock()
	return *w.rack.machines[name]
}

func (w *world) inRack(f func()) {
	w.rack.mu.Lock()
	defer w.rack.mu.Unlock()
	f()
}

// up reports whether a machine runs a system from its disk.
func (w *world) up(name string) bool { return w.bmcs[name].Running() && w.machine(name).system }

func (w *world) netboot(m *machine, name, mac, ip string) []bmc.Moment {
	var fault string
	w.inRack(func() { fault, m.next, m.system, m.looping, m.netboots = m.next, "", false, false, m.netboots+1 })
	w.note("%s boots from the network", name)
	log := func(line string) {
		w.inRack(func() { time.AfterFunc(w.rack.lag, func() { w.appendLog(line) }) })
	}
	get := func(path string) func(time.Time) {
		return func(at time.Time) {
			log(fmt.Sprintf(`%s - - [%s] "GET %s HTTP/1.1" 200 512`, ip, at.Format("02/Jan/2006:15:04:05 -0700"), path))
		}
	}
	boot := []bmc.Moment{
		{After: 5 * time.Second, Do: func(at time.Time) {
			log(fmt.Sprintf("%s dnsmasq-dhcp[1]: DHCPACK(br0) %s %s", at.Format(time.Stamp), ip, mac))
		}},
		{After: 5 * time.Second, Do: get("/vmlinuz")},
		{After: 50 * time.Second, Do: get("/ks/" + name)},
		{After: 20 * time.Second, Do: get("/report")},
		{After: 10 * time.Second, Up: true, Do: func(time.Time) { w.inRack(func() { m.system, m.looping = true, false }) }},
	}
	switch fault {
	case "hangs":
		return boot[:2]
	case "dawdles":
		boot[3].After = 2 * time.Minute
	case "loops": // the network comes first in its boot order, and serves it once more
		again := bmc.Moment{After: 5 * time.Second, Do: func(time.Time) { w.inRack(func() { m.looping = true }) }}
		return slices.Concat(boot[:4], []bmc.Moment{again}, boot)
	}
	return slices.Clip(boot)
}

func (w *world) appendLog(line string) {
	w.inRack(func() {
		f, err := os.OpenFile(w.file("boot.log"), os.O_APPEND|os.O_WRONLY, 0)
		must(err)
		defer f.Close()
		fmt.Fprintln(f, line)
		must(os.Chtimes(f.Name(), time.Now(), time.Now()))
	})
}
