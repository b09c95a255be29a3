package lab

import (
	"context"
	"fmt"
	"strings"
	"time"

	"ringside/backends/fleet"
	"ringside/backends/lab/sshd"
)

// demoUnit is the demo's daemon. Its hosts are polled in the background; other hosts are
// read only when the Hosts page is opened.
var demoUnit = fleet.Unit{Name: "swiftd", Hosts: []string{"rack:t02", "rack:t06"}, PIDFile: "/run/swiftd.pid", Files: []string{"/etc/swiftd.conf"}, Settle: 200 * time.Millisecond}

// These hosts run an old kernel, so their reboot is due.
const (
	outdatedFirst, outdatedLast = 201, 212
	oldKernel                   = "6.1.0-38-amd64"
)

// sshStories gives some hosts, selected by number, a fault or quirk.
var sshStories = []struct {
	first, last int
	apply       func(*sshd.Host)
}{
	{21, 24, func(h *sshd.Host) {
		h.Changed = h.Now().Add(-6 * day)
		h.Files["/etc/swiftd.conf"] = strings.Replace(h.Files["/etc/swiftd.conf"], "workers = 4", "workers = 16", 1)
	}},
	{33, 33, func(h *sshd.Host) {
		h.Files[fleet.MarkerFile] = strings.Replace(h.Files[fleet.MarkerFile], "production", "verification", 1)
	}},
	{37, 37, func(h *sshd.Host) { h.HasSlowDisk = true }},
	{101, 114, func(h *sshd.Host) { h.LegDown = true }},
	{outdatedFirst, outdatedLast, func(h *sshd.Host) { h.Kernel, h.Booted = oldKernel, h.Booted.Add(-90*day) }},
}

// startSSH makes the demo's hosts answer over SSH while they are powered on.
func (l *Lab) startSSH() (err error) {
	l.systems = map[string]*sshd.Host{}
	for i, spec := range l.opts.Hosts {
		booted := l.opts.Now().Add(-time.Duration(30+i/rackSize) * day)
		h := &sshd.Host{Name: spec.Name, UUID: l.BMC(spec.Name).UUID(), Machine: l.BMC(spec.Name), Kernel: "6.1.0-42-amd64", Installed: "6.1.0-42-amd64", Now: l.opts.Now, Disk: 30 + i*7%19,
			Booted: booted, Started: booted.Add(time.Minute), Changed: booted.Add(-day), Files: map[string]string{
				fleet.MarkerFile:   fmt.Sprintf("environment=%s host=%s\n", spec.Environment, spec.Name),
				"/etc/swiftd.conf": "[swiftd]\nbind = 0.0.0.0:6200\nworkers = 4\nlog = syslog\ndevices = /srv/node\n",
			}}
		for _, s := range sshStories {
			if s.first <= i+1 && i+1 <= s.last && !l.opts.Healthy {
				s.apply(h)
			}
		}
		if l.opts.Small {
			l.opts.fitSmallHost(i, h)
		}
		if l.cluster != nil {
			h.FailedDisks = func() []string { return l.cluster.ListFailedDisks(spec.Name) }
			h.LogUploads = l.cluster.LogUploads
		}
		l.systems[spec.Name] = h
	}
	l.sshd, err = sshd.Start(l.opts.Dir, func(host string) bool { return l.systems[host] != nil && l.BMC(host).Running() },
		func(ctx context.Context, s sshd.Session) int { return l.systems[s.Host].Serve(ctx, s) })
	return err
}

// fleetSSH adds the SSH addresses and the unit.
func (l *Lab) fleetSSH(f *fleet.Fleet) {
	if l.sshd == nil {
		return
	}
	for i := range f.Hosts {
		f.Hosts[i].SSH = l.sshd.SSH(f.Hosts[i].Name)
	}
	f.Units = []fleet.Unit{demoUnit}
}

// UUIDs returns the UUID that each host reports over SSH.
func (l *Lab) UUIDs() map[string]string {
	out := make(map[string]string, len(l.systems))
	for name, h := range l.systems {
		out[name] = h.UUID
	}
	return out
}
