package inventory

import (
	"cmp"
	"encoding/json"
	"errors"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"ringside/backends/base/human"
	"ringside/backends/base/sanitize"
	"ringside/backends/fleet"
)

// group is one group in the output of "ansible-inventory --list". Inventory scripts may
// print a plain list of hosts instead.
type group struct {
	Hosts    []string
	Children []string
	Vars     vars
	Hostvars map[string]vars // only in the "_meta" entry
}

func (g *group) UnmarshalJSON(text []byte) error {
	if json.Unmarshal(text, &g.Hosts) == nil {
		return nil
	}
	type fields group
	return json.Unmarshal(text, (*fields)(g))
}

type vars map[string]any

// find returns the first of the named variables that is set, and a description of it.
func (v vars) find(names ...string) (text, origin string) {
	for _, name := range names {
		if text, _ := v.resolve(name, 0); text != "" {
			return text, "variable " + name
		}
	}
	return "", ""
}

func (v vars) get(names ...string) string {
	text, _ := v.find(names...)
	return text
}

// need is like get, but fails for a value that only Ansible can work out.
func (v vars) need(names ...string) (string, error) {
	for _, name := range names {
		if text, obstacle := v.resolve(name, 0); obstacle != "" {
			return "", errors.New(name + " is " + obstacle)
		} else if text != "" {
			return text, nil
		}
	}
	return "", nil
}

// reference matches a template that only names another variable.
var reference = regexp.MustCompile(`\{\{\s*(\w+)\s*\}\}`)

// Limits for references, which may form a cycle.
const maxDepth, maxReferences = 4, 4

// resolve returns a variable as text, and what keeps that from being its real value. It
// unwraps NetBox's single-item lists and Ansible's "unsafe" strings.
func (v vars) resolve(name string, depth int) (text, obstacle string) {
	value := v[name]
	if list, ok := value.([]any); ok && len(list) > 0 {
		value = list[0]
	}
	if wrapped, ok := value.(map[string]any); ok {
		if wrapped["__ansible_vault"] != nil {
			return "", "encrypted with Ansible Vault"
		}
		value = wrapped["__ansible_unsafe"]
	}
	switch value := value.(type) {
	case float64:
		return strconv.FormatFloat(value, 'f', -1, 64), ""
	case string:
		references := 0
		text = reference.ReplaceAllStringFunc(value, func(template string) string {
			if references++; depth < maxDepth && references <= maxReferences {
				if text, obstacle := v.resolve(reference.FindStringSubmatch(template)[1], depth+1); text != "" && obstacle == "" {
					return text
				}
			}
			return template
		})
		if strings.Contains(text, "{{") || strings.Contains(text, "{%") {
			return sanitize.Line(value), "a template"
		}
	}
	return sanitize.Line(text), ""
}

// member is a host as its inventory has it.
type member struct {
	groups []string
	vars   vars
}

// parse reads an inventory's hosts, by name.
func parse(text []byte) (map[string]member, error) {
	var groups map[string]group
	if err := json.Unmarshal(text, &groups); err != nil {
		return nil, errors.New("its output is not JSON in the format of ansible-inventory --list")
	}
	own, parents := groups["_meta"].Hostvars, map[string][]string{}
	memberOf := map[string][]string{}
	for _, name := range slices.Sorted(maps.Keys(groups)) {
		for _, child := range groups[name].Children {
			parents[child] = append(parents[child], name)
		}
		for _, host := range groups[name].Hosts {
			memberOf[host] = append(memberOf[host], name)
		}
	}
	if len(memberOf) > fleet.MaxHosts {
		return nil, errors.New("it lists more than " + human.Count(fleet.MaxHosts, "host"))
	}

	members := map[string]member{}
	for name, in := range memberOf { // nearest groups first
		for i := 0; i < len(in); i++ {
			for _, parent := range parents[in[i]] {
				if !slices.Contains(in, parent) {
					in = append(in, parent)
				}
			}
		}
		in = slices.DeleteFunc(in, func(g string) bool { return g == "all" })
		v, tags := vars{}, []string(nil)
		maps.Copy(v, groups["all"].Vars)
		for _, g := range slices.Backward(in) {
			if maps.Copy(v, groups[g].Vars); g != "ungrouped" {
				tags = append(tags, sanitize.Line(g))
			}
		}
		maps.Copy(v, own[name])
		slices.Sort(tags)
		v["inventory_hostname"] = name
		v["inventory_hostname_short"], _, _ = strings.Cut(name, ".")
		members[name] = member{tags, v}
	}
	return members, nil
}

// describeAll returns an inventory's hosts. skipped lists those with an unusable name or address, and
// those that are left without an SSH address because of a variable, with the reason. Only
// variables that describe a host are kept, since the others may be secrets.
func (s *source) describeAll(members map[string]member) (hosts []fleet.Host, skipped []string) {
	defaults := s.readDefaults()
	for _, name := range slices.Sorted(maps.Keys(members)) {
		h := s.describe(name, members[name])
		login, unusable := s.login(name, members[name].vars, defaults)
		h.SSH = login
		if !fleet.ValidHost(h) {
			skipped = append(skipped, sanitize.Line(name))
			continue
		}

		hosts = append(hosts, h)
		if unusable != nil {
			skipped = append(skipped, name+" ("+unusable.Error()+")")
		}
	}
	return hosts, skipped
}

func (s *source) describe(name string, m member) fleet.Host {
	h := fleet.Host{Name: name, Tags: m.groups, From: fleet.Origins{Name: s.name},
		Site: m.vars.get("ringside_site", "site", "sites"), Rack: m.vars.get("ringside_rack", "rack", "racks")}
	h.Role, h.From.Role = m.vars.find("ringside_role", "role", "device_roles")
	h.Role = strings.Join(strings.Fields(h.Role), "-")

	if h.Environment, h.From.Environment = m.vars.find("ringside_environment"); h.Environment != "" {
		return h
	}
	offerEnvironment(&h, s.from.Environment, "hosts_from")
	environment, origin := m.vars.find("environment", "env")
	offerEnvironment(&h, environment, origin)

	strictestFirst := func(a, b string) int { return cmp.Compare(fleet.CareOf(b), fleet.CareOf(a)) }
	named := slices.DeleteFunc(slices.Clone(m.groups), func(group string) bool { return !fleet.IsEnvironment(group) })
	slices.SortStableFunc(named, strictestFirst)
	if len(named) > 0 {
		offerEnvironment(&h, named[0], "group "+named[0])
	}
	return h
}
