package fleet

import (
	"cmp"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"ringside/backends/base/human"
	"ringside/backends/base/lazyregexp"
)

// Target kinds used by changes.
const (
	KindChange = "change"
	KindUnit   = "unit" // a daemon; Scope is its host
)

// Change describes a directory of configuration files, the hosts it applies to, and how to
// apply it. Exactly one of Puppet, Playbook, Ansible and Script is set.
type Change struct {
	Name        string        `key:"name" json:"Name" doc:"Name of the change."`
	Hosts       []string      `key:"hosts" need:"yes" json:"Hosts" doc:"Where to apply it: host names, ranges, groups, patterns, tag:TAG, role:ROLE, site:SITE or rack:RACK."`
	Environment string        `key:"environment" json:"Environment"`
	Directory   string        `key:"directory" need:"yes" json:"Directory" doc:"Its files, relative to the main file."`
	Include     []string      `key:"include" json:"Include" doc:"Files to send although Git ignores them, as patterns."`
	Exclude     []string      `key:"exclude" json:"Exclude" doc:"Files to exclude from the change, as patterns."`
	Puppet      string        `key:"puppet" json:"Puppet" doc:"Manifest, or directory of manifests, for puppet apply."`
	Playbook    string        `key:"playbook" json:"Playbook" doc:"Playbook, which Ansible runs from this machine with the directory's own configuration and inventory."`
	Ansible     string        `key:"ansible" json:"Ansible" doc:"Playbook, which runs on each host with a local connection."`
	Script      string        `key:"script" json:"Script" doc:"Executable that makes the change."`
	DryRun      string        `key:"dry_run" use:"free" json:"DryRun" doc:"Argument that makes the script only print what it would do."`
	Program     string        `key:"program" json:"Program" doc:"Name or path of puppet or ansible-playbook, where it runs."`
	Args        []string      `key:"args" use:"free" json:"Args" doc:"Extra arguments. They are recorded with each run, so do not include secrets."`
	Sudo        bool          `key:"sudo" json:"Sudo" doc:"Run as root with sudo -n."`
	NoStaging   bool          `key:"no_staging" json:"NoStaging,omitempty" doc:"Set if there is no staging environment to test it in, so that production needs no override."`
	Units       []string      `key:"units" json:"Units" doc:"The units that it configures (default: all units of each host)."`
	Settle      string        `key:"settle" use:"duration" json:"Settle" doc:"How long the units must stay up afterwards. Default: 10s."`
	Retires     []string      `key:"retires" use:"free" json:"Retires,omitempty" doc:"What the change removes or moves on purpose, written as a paused run reports it, such as port 8000 or unit old-app."`
	Health      string        `key:"health" use:"command" json:"Health" doc:"Command that must succeed on the host afterwards."`
	Timeout     time.Duration `key:"timeout" json:"Timeout" doc:"How long one host may take. Default: 30m."`
}

// Changes is the section of the configuration file that declares changes.
var Changes = NewSection[Change]("changes", "Configuration that Ringside previews and applies with Puppet, Ansible or a script.", `changes:
  - {name: base, hosts: "tag:swift", environment: production, directory: puppet, puppet: site.pp}`)

// Entry returns the path of the manifest, playbook or script, relative to the change's
// directory.
func (c Change) Entry() string { return cmp.Or(c.Puppet, c.Playbook, c.Ansible, c.Script) }

// Settling returns how long the units must stay up after the change.
func (c Change) Settling() time.Duration {
	d, _ := human.ParseSpan(cmp.Or(c.Settle, "10s")) // checked when the file was read
	return d
}

// Dir returns the directory of the change on this machine.
func (c Change) Dir(f *Fleet) string {
	if filepath.IsAbs(c.Directory) {
		return c.Directory
	}
	return filepath.Join(filepath.Dir(f.File), c.Directory)
}

// Selects returns the change's hosts that have an SSH address, in fleet order.
func (c Change) Selects(f *Fleet) (out []Host) {
	selection, _ := f.Select(c.Hosts...) // checked when the file was read
	for _, h := range f.Hosts {
		if h.SSH != nil && selection.Has(h) {
			out = append(out, h)
		}
	}
	return out
}

// playbookArgs are the options of ansible-playbook that cannot work in a change, with what to do instead.
var playbookArgs = map[string]string{
	"-l": "choose the hosts with hosts:", "--limit": "choose the hosts with hosts:",
	"-C": "use ringside apply --dry-run", "--check": "use ringside apply --dry-run",
	"-J": "use --vault-password-file", "--ask-vault-pass": "use --vault-password-file", "--ask-vault-password": "use --vault-password-file",
	"-K": "use --become-password-file", "--ask-become-pass": "use --become-password-file",
	"-k": "use --connection-password-file", "--ask-pass": "use --connection-password-file", "--step": "it prompts for input, and a run has no terminal",
}

var retirable = lazyregexp.New(`^(unit|port|connection to port|site|site on port|container|mount|endpoint) \S+$`)

// check enforces the rules that struct tags cannot express.
func (c Change) check(d *decoder, v *value) {
	switch tools := slices.DeleteFunc([]string{c.Puppet, c.Playbook, c.Ansible, c.Script}, func(s string) bool { return s == "" }); {
	case len(tools) != 1:
		d.add(v.at, "", `a change needs exactly one of "puppet", "playbook", "ansible" and "script"`)
	case !filepath.IsLocal(c.Entry()):
		d.add(v.at, "", "%q is not inside the change's directory", c.Entry())
	case (c.Script == "") != (c.DryRun == ""):
		d.add(v.at, `such as "dry_run: -n"`, `"script" and "dry_run" must be set together: Ringside previews every change`)
	case c.Environment == "":
		d.add(v.at, "", `a change needs an "environment" to compare with the markers of its hosts`)
	}
	d.duration(v.get("settle"), 0, time.Hour)
	for _, thing := range c.Retires {
		if _, err := path.Match(thing, ""); err != nil || !retirable.MatchString(thing) {
			d.add(v.get("retires").at, `such as "port 8000", "unit old-app" or "site https://old.example"`, "%q is not something that Ringside checks after a change", thing)
		}
	}
	for _, arg := range c.Args {
		name, _, _ := strings.Cut(arg, "=")
		if why := playbookArgs[name]; why != "" && c.Playbook != "" {
			d.add(v.get("args").at, why, "a playbook cannot have %s in args", name)
		}
	}
	for _, hosts := range v.get("hosts").list() {
		if hosts != nil {
			d.unitHosts(hosts)
		}
	}
	for _, name := range c.Units {
		if !slices.ContainsFunc(d.fleet.Units, func(u Unit) bool { return u.Name == name }) {
			d.add(v.get("units").at, `declare it under "units:"`, "there is no unit %q", name)
		}
	}
}
