package inventory

import (
	"cmp"
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"strconv"
	"strings"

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

// get returns the first of the named variables that is set. It unwraps NetBox's single-item
// lists and Ansible's "unsafe" strings.
func (v vars) get(names ...string) string {
	for _, name := range names {
		value := v[name]
		if list, ok := value.([]any); ok && len(list) > 0 {
			value = list[0]
		}
		if wrapped, ok := value.(map[string]any); ok {
			value = wrapped["__ansible_unsafe"]
		}
		switch value := value.(type) {
		case float64:
			return strconv.FormatFloat(value, 'f', -1, 64)
		case string:
			if value != "" {
				return fleet.Clean(value)
			}
		}
	}
	return ""
}

// parse reads an inventory. skipped lists hosts with an unusable name or address. Only
// variables that describe a host are kept, since the others may be secrets.
func parse(text []byte, ssh fleet.SSH) (hosts []fleet.Host, skipped []string, err error) {
	var groups map[string]group
	if err := json.Unmarshal(text, &groups); err != nil {
		return nil, nil, errors.New("its output is not JSON in the format of ansible-inventory --list")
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
		return nil, nil, errors.New("it lists more than " + fleet.Count(fleet.MaxHosts, "host"))
	}
	for _, name := range slices.Sorted(maps.Keys(memberOf)) {
		in := memberOf[name] // nearest groups first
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
				tags = append(tags, fleet.Clean(g))
			}
		}
		maps.Copy(v, own[name])
		slices.Sort(tags)
		if h := host(name, tags, v, ssh); fleet.ValidHost(h) {
			hosts = append(hosts, h)
		} else {
			skipped = append(skipped, fleet.Clean(name))
		}
	}
	return hosts, skipped, nil
}

func host(name string, tags []string, v vars, ssh fleet.SSH) fleet.Host {
	h := fleet.Host{Name: name, Tags: tags, Site: v.get("ringside_site", "site", "sites"), Rack: v.get("ringside_rack", "rack", "racks"),
		Role: strings.Join(strings.Fields(v.get("ringside_role", "role", "device_roles")), "-"), Environment: v.get("ringside_environment", "environment", "env")}
	if by := v.get("ansible_connection"); by != "" && by != "smart" && !strings.Contains(by, "ssh") && !strings.Contains(by, "paramiko") {
		return h
	}
	port, _ := strconv.Atoi(v.get("ansible_port", "ansible_ssh_port"))
	ssh.Address, ssh.Port = cmp.Or(v.get("ansible_host", "ansible_ssh_host"), name), cmp.Or(port, ssh.Port)
	if user := v.get("ansible_user", "ansible_ssh_user"); user != "" && !strings.Contains(user, "{{") {
		ssh.User = user
	}
	h.SSH = &ssh
	return h
}
