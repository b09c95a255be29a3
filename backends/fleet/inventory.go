package fleet

import (
	"cmp"
	"slices"
	"time"
)

// HostsFrom is a program that lists additional hosts in Ansible's JSON format.
type HostsFrom struct {
	Command     []string
	Directory   string // "" for that of the configuration file
	Environment string
	Every       time.Duration
	SSH         SSH // defaults for its hosts, except the address; host variables can override them
}

const hostsFromDoc = "More hosts, from a program that prints an Ansible inventory as JSON."

var hostsFromShape = &shape{kind: kindMany, min: 1, doc: hostsFromDoc + " Give a list for several inventories.", of: inventoryShape}

var inventoryShape = &shape{kind: kindObject, doc: "One inventory.", fields: []field{
	{name: "command", required: true, shape: &shape{kind: kindTexts, min: 1, lines: true, use: useCommand,
		doc: "The program: a list of arguments, or a string for sh -c."}},
	{name: "directory", shape: fileAt("Where the program runs, and finds its ansible.cfg. Default: the directory of this file.")},
	{name: "environment", shape: environmentShape},
	{name: "every", shape: span("How long to use its output before running it again. Default: 10m.")},
	{name: "ssh", shape: &shape{kind: kindObject, doc: "SSH settings for all its hosts.", empty: true,
		fields: slices.DeleteFunc(slices.Clone(ssh.fields), func(f field) bool { return f.name == "address" })}},
}}

func (d *decoder) hostsFrom(list *value) {
	for _, v := range list.list() {
		if v == nil {
			continue
		}

		from := HostsFrom{Command: command(v.get("command")), Environment: d.environment(v), Every: d.span(v, "every", 10*time.Minute), SSH: *d.ssh(v.get("ssh"))}
		if dir := v.str("directory"); dir != "" {
			from.Directory = d.path(dir)
		}
		d.fleet.HostsFrom = append(d.fleet.HostsFrom, from)
	}
}

func (w *writer) hostsFrom(f *Fleet) {
	w.section("hosts_from", f.HostsFrom != nil, hostsFromDoc, `hosts_from:
  - {command: [ansible-inventory, --list], ssh: {watch: true}}`)
	for _, from := range f.HostsFrom {
		w.line("  - " + flow(kv{"command", from.Command}, kv{"directory", from.Directory}, kv{"environment", from.Environment},
			kv{"every", span1(from.Every)}, kv{"ssh", sshText(from.SSH)}))
	}
}

// ValidHost reports whether an inventory host would be valid in the configuration file. For
// example, its name and address must not start with a dash.
func ValidHost(h Host) bool {
	return len(h.Name) <= 255 && nameSyntax.re.MatchString(h.Name) &&
		(h.SSH == nil || h.SSH.Address != "" && h.SSH.Address[0] != '-' && checkHostAddress(h.SSH.Address) == nil)
}

// With returns a copy of the fleet with the inventory's hosts added. If a host is also in
// the file, the file takes precedence; the inventory only adds tags and fills in missing
// fields.
func (f *Fleet) With(hosts []Host) *Fleet {
	out, at := *f, map[string]int{}
	out.Hosts, out.Sites = slices.Clone(f.Hosts), slices.Clone(f.Sites)
	for i, h := range f.Hosts {
		at[h.Name] = i
	}
	for _, h := range hosts {
		i, known := at[h.Name]
		if !known {
			i, out.Hosts = len(out.Hosts), append(out.Hosts, Host{Name: h.Name, Environment: f.Environment, From: Origins{Name: h.From.Name}})
		}
		own := &out.Hosts[i]
		if own.Role == "" {
			own.From.Role = h.From.Role
		}
		own.Site, own.Rack, own.Role, own.SSH = cmp.Or(own.Site, h.Site), cmp.Or(own.Rack, h.Rack), cmp.Or(own.Role, h.Role), cmp.Or(own.SSH, h.SSH)
		// The fleet's default must not make a production host a lesser one.
		if !known || own.Environment == "" || own.Environment == f.Environment && IsProduction(h.Environment) {
			own.Environment, own.From.Environment = cmp.Or(h.Environment, own.Environment), h.From.Environment
		}
		if notice := environmentNotice(h.Environment); notice != "" && !slices.Contains(out.Notices, "inventory: "+notice) {
			out.Notices = append(slices.Clip(out.Notices), "inventory: "+notice)
		}
		own.Tags = slices.Compact(slices.Sorted(slices.Values(slices.Concat(own.Tags, h.Tags))))
		if own.Site != "" && !slices.ContainsFunc(out.Sites, func(s Site) bool { return s.Name == own.Site }) {
			out.Sites = append(out.Sites, Site{Name: own.Site})
		}
	}

	out.noteSpellings()
	out.placeEngines()
	return &out
}
