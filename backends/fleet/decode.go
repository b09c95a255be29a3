package fleet

import (
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/goccy/go-yaml/ast"

	"ringside/backends/base/ownfile"
)

// Parse parses a configuration. file is used in messages and to resolve relative paths. The
// error is a *ConfigError listing every problem.
func Parse(file string, src []byte) (*Fleet, error) { return parseWith(&decoder{}, file, src) }

func parseWith(d *decoder, file string, src []byte) (*Fleet, error) {
	ps := &problems{file: file, texts: map[string]string{}}
	d.problems = ps
	d.fleet = &Fleet{File: file}
	v := d.read("", src)
	d.include(v)
	if v != nil && !d.tooLarge && !d.unread {
		d.decode(v)
	}
	d.fleet.Notices = append(d.fleet.Notices, ps.notices...)
	if len(ps.list) == 0 && len(d.fleet.Hosts) == 0 && d.fleet.HostsFrom == nil && len(d.fleet.Engines) == 0 && len(d.fleet.Clusters) == 0 && len(d.fleet.Registries) == 0 && len(d.fleet.sections) == 0 {
		ps.add(Position{}, `add one, such as: hosts: [{name: web1, ssh: {address: web1.example}}]; or try "ringside demo"`,
			"has no hosts, engines, clusters or registries, so there is nothing to monitor")
	}
	if err := ps.err(); err != nil {
		return nil, err
	}
	return d.fleet, nil
}

// read checks one file against the schema. included is its path, or "" for the main file.
func (d *decoder) read(included string, src []byte) *value {
	c := &checker{problems: d.problems, included: included, src: ownfile.Text(src), targets: map[*ast.AliasNode]ast.Node{}}
	before := len(d.list)
	n := c.readYAML(len(src))
	if n == nil {
		d.unread = d.unread || len(d.list) > before
		return nil
	}
	c.link(n, map[string]ast.Node{})
	return c.check(n, root, "the file", Position{1, 1, included})
}

// decoder builds the fleet from validated values and runs the checks that span several
// places in the file: references, names, ranges and addresses.
type decoder struct {
	*problems
	isForeign bool // the file is not the one in use, and must declare nothing for the process

	fleet  *Fleet
	sites  map[string]bool
	hosts  map[string]int // name to index in fleet.Hosts
	unread bool           // a file is not YAML, so references to its entries cannot be checked
	gaps   bool           // the hosts map is incomplete because of an invalid entry
	// seenBMCs holds indexes into fleet.Hosts, by address and port, then by system.
	seenBMCs map[string]map[string]int
	ips      map[string]int // IP address to index in fleet.Hosts
}

func (d *decoder) decode(v *value) {
	f := d.fleet
	d.environments(v.get("environments"))
	f.Environment = d.environment(v)
	f.StrictWarnings = v.true("strict_warnings")
	f.Theme = v.str("theme")
	f.NoProbes = v.true("no_probes")
	d.consoleColours(v.get("colours"))
	d.sites = map[string]bool{}
	if s := v.get("sites"); s != nil {
		for i, k := range s.keys {
			f.Sites = append(f.Sites, Site{k.name, s.items[i].str("note")})
			d.sites[k.name] = true
		}
	}
	d.credentials(v.get("credentials"))
	if k := v.get("keys"); k != nil {
		f.Keys = make(map[string][]string, len(k.keys))
		for i, key := range k.keys {
			f.Keys[key.name] = k.items[i].texts()
		}
	}
	d.hosts, d.seenBMCs, d.ips = map[string]int{}, map[string]map[string]int{}, map[string]int{}
	refused := 0
	for _, h := range v.get("hosts").list() {
		if h != nil && d.host(h) {
			continue
		}
		d.gaps = true
		if refused++; d.tooLarge || refused > maxProblems { // each further range would be expanded in vain
			return
		}
	}
	f.noteSpellings()
	d.hostsFrom(v.get("hosts_from"))
	d.units(v.get("units"))
	f.ReadOnlyCommands = v.get("read_only_commands").texts()
	engines := map[string]Position{}
	for _, e := range v.get("engines").list() {
		if e != nil && !d.tooLarge && len(d.list) <= maxProblems {
			d.engine(e, engines)
		}
	}
	t := &taken{names: map[string]Position{}, ports: map[string]string{}, switches: map[string]string{}}
	for _, s := range v.get("services").list() {
		if s != nil {
			d.service(s, t)
		}
	}
	clusters := map[string]Position{}
	for _, c := range v.get("clusters").list() {
		if c != nil {
			d.cluster(c, clusters)
		}
	}
	d.registries(v.get("registries"))
	d.syncs(v.get("syncs"))
	d.team(v.get("team"))
	d.receivers(v.get("notify"))
	d.heartbeat(v.get("heartbeat"))
	d.serve(v.get("serve"))
	for _, s := range sections {
		s.decode(d, v.get(s.name))
	}
	for i, s := range slices.DeleteFunc(slices.Clone(v.get("services").list()), func(s *value) bool { return s == nil }) {
		if f.Services[i].Machines != nil {
			d.placeMachines(s, &f.Services[i])
		}
	}
}

func (d *decoder) credentials(v *value) {
	d.fleet.Credentials = map[string]Credential{}
	if v == nil {
		return
	}
	for i, k := range v.keys {
		c := v.items[i]
		d.fleet.Credentials[k.name] = Credential{Name: k.name, Username: c.str("username"), Password: d.secret(c.get("password")), Where: k.at}
	}
}

// secret decodes the source of a secret.
func (d *decoder) secret(v *value) Secret {
	s := Secret{Env: v.str("env"), Command: command(v.get("command"))}
	if file := v.str("file"); file != "" {
		s.File = d.path(file)
	}
	return s
}

// credentialOf returns the credential name under key, checking that it exists.
func (d *decoder) credentialOf(v *value, key string) string {
	c := v.get(key)
	if c == nil {
		return ""
	}
	if _, ok := d.fleet.Credentials[c.text]; !ok {
		d.none(c.at, `credentials are defined under "credentials:"`, "credential", c.text, maps.Keys(d.fleet.Credentials))
	}
	return c.text
}

// site returns the site set in v, checking that it exists.
func (d *decoder) site(v *value) string {
	s := v.get("site")
	if s == nil {
		return ""
	}
	if !d.sites[s.text] {
		d.none(s.at, `sites are defined under "sites:"`, "site", s.text, maps.Keys(d.sites))
	}
	return s.text
}

// path resolves p, expanding ~ to the home directory. Relative paths are relative to the
// configuration file.
func (d *decoder) path(p string) string { return resolvePath(d.file, p) }

// Resolve returns the file that a path in a Section means, or "" for none.
func (f *Fleet) Resolve(path string) string {
	if path == "" {
		return ""
	}
	return resolvePath(f.File, path)
}

func resolvePath(file, p string) string {
	if rest, ok := strings.CutPrefix(p, "~/"); ok {
		if home, err := os.UserHomeDir(); err == nil {
			return filepath.Join(home, rest)
		}
	}
	if filepath.IsAbs(p) {
		return p
	}
	return filepath.Join(filepath.Dir(file), p)
}
