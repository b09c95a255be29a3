package fleet

import (
	"slices"
	"strings"
	"time"
)

// Unit is a daemon that should run on some hosts. Exactly one of PIDFile and Systemd
// is set.
type Unit struct {
	Name    string
	Hosts   []string // names, ranges, tag:TAG, site:SITE, role:ROLE
	PIDFile string
	Systemd string
	Files   []string      // configuration files, or shell patterns for them
	Workers bool          // a reload replaces its child processes, as with nginx
	Settle  time.Duration // how long it must stay up after a start, restart or reload; 0 for the default
	Test    string        // a shell command that fails if its configuration is broken
}

// Is reports whether a name is the unit's own, or its name in systemd.
func (u Unit) Is(name string) bool {
	name = strings.TrimSuffix(name, ".service")
	return name != "" && (name == strings.TrimSuffix(u.Name, ".service") || name == strings.TrimSuffix(u.Systemd, ".service"))
}

// UnitNamed returns the listed unit of that name, or else the systemd service.
func UnitNamed(listed []Unit, name string) Unit {
	if i := slices.IndexFunc(listed, func(u Unit) bool { return u.Name == name }); i >= 0 {
		return listed[i]
	}
	if i := slices.IndexFunc(listed, func(u Unit) bool { return u.Is(name) }); i >= 0 {
		return listed[i]
	}

	name = strings.TrimSuffix(name, ".service")
	return Unit{Name: name, Systemd: name + ".service"}
}

// UnitsByHost returns the units of each host that has any.
func (f *Fleet) UnitsByHost() map[string][]Unit {
	out := map[string][]Unit{}
	for _, u := range f.Units {
		selection, _ := f.Select(u.Hosts...) // checked when the file was read
		for _, h := range f.Hosts {
			if selection.Has(h) && !slices.ContainsFunc(out[h.Name], func(o Unit) bool { return o.Name == u.Name }) {
				out[h.Name] = append(out[h.Name], u)
			}
		}
	}
	return out
}

const unitsDoc = "Daemons that should be running with their current configuration files."

var remotePath = written(`^/`, "an absolute path on the host")

var unitShape = &shape{kind: kindObject, doc: "One daemon.", one: []string{"pid_file", "systemd"}, fields: []field{
	{name: "name", required: true, shape: &shape{kind: kindText, syntax: nameSyntax, max: maxName, doc: "Name of the daemon."}},
	{name: "hosts", required: true, shape: &shape{kind: kindTexts, min: 1, doc: "Where it runs: host names, ranges, groups, patterns, tag:TAG, role:ROLE, site:SITE or rack:RACK."}},
	{name: "pid_file", shape: &shape{kind: kindText, syntax: remotePath, doc: "File that holds its process ID."}},
	{name: "systemd", shape: &shape{kind: kindText, syntax: written(`^[A-Za-z0-9][A-Za-z0-9:_.@-]*$`, "the name of a systemd unit"), max: 255, doc: "Its systemd unit."}},
	{name: "files", shape: &shape{kind: kindTexts, min: 1, syntax: remotePath, doc: "Files that it reads when it starts; * and ? are expanded on the host."}},
	{name: "workers", shape: yes("Set if a reload replaces its child processes, as with nginx. The files are then compared with the oldest child.")},
	{name: "test", shape: &shape{kind: kindText, max: 1000, doc: "Shell command that fails if its configuration is broken. It runs before a restart or reload. Default: the test in its systemd unit, if there is one."}},
	{name: "settle", shape: span("How long it must stay up after ringside units start, restart or reload. Default: 10s.")},
}}

func (d *decoder) units(list *value) {
	seen := map[string]Position{}
	for _, v := range list.list() {
		if v == nil {
			continue
		}
		u := Unit{Name: v.str("name"), Hosts: v.get("hosts").texts(), PIDFile: v.str("pid_file"), Systemd: v.str("systemd"),
			Files: v.get("files").texts(), Workers: v.true("workers"), Test: v.str("test")}
		if v.get("settle") != nil {
			u.Settle = max(d.span(v, "settle", 0), time.Millisecond)
		}
		if first, twice := seen[u.Name]; twice && u.Name != "" {
			d.add(v.get("name").at, "", "unit %q is already defined on %s", u.Name, d.line(first))
		}
		seen[u.Name] = v.at
		for _, hosts := range v.get("hosts").list() {
			if hosts != nil {
				d.unitHosts(hosts)
			}
		}
		d.fleet.Units = append(d.fleet.Units, u)
	}
}

// unitHosts rejects a host selection that would leave nothing to watch.
func (d *decoder) unitHosts(v *value) {
	selection, err := d.fleet.Select(v.text)
	switch {
	case err != nil:
		d.bad(v.at, "a range looks like sw[001-240] or sw[1-3,7]", "host range", err)
	case !d.gaps && d.fleet.HostsFrom == nil && !slices.ContainsFunc(d.fleet.Hosts, func(h Host) bool { return h.SSH != nil && selection.Has(h) }):
		d.add(v.at, `these hosts need "ssh:"`, "%q matches no host with an SSH address", v.text)
	}
}

func (w *writer) units(f *Fleet) {
	w.section("units", len(f.Units) > 0, unitsDoc, `units:
  - {name: swiftd, hosts: "tag:swift", pid_file: /run/swiftd.pid, files: /etc/swiftd.conf}
  - {name: nginx, hosts: "sw[001-004]", systemd: nginx, workers: true, files: [/etc/nginx/nginx.conf, "/etc/nginx/conf.d/*"]}`)
	for _, u := range f.Units {
		w.line("  - " + flow(kv{"name", u.Name}, kv{"hosts", u.Hosts}, kv{"pid_file", u.PIDFile}, kv{"systemd", u.Systemd}, kv{"files", u.Files}, kv{"workers", u.Workers}, kv{"test", u.Test}, kv{"settle", span0(u.Settle)}))
	}
}
