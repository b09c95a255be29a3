package trace

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/docker/go-units"

	"ringside/actions/reading/deployed"
	"ringside/backends/docker"
	"ringside/backends/fleet"
)

// Instances returns the containers that represent a service in an environment, preferring
// live ones. The service is a blue-green service, a Compose service (optionally
// PROJECT/SERVICE) or a container name. Blue-green services with the same repository count
// as one.
func Instances(services []deployed.Service, all []*docker.Container, name, environment string) (out []*docker.Container) {
	same := map[string]bool{name: true}
	for _, s := range services {
		for _, o := range services {
			if s.Name == name && !fleet.SameEnvironment(o.Environment, s.Environment) && docker.ShortImage(o.Image) == docker.ShortImage(s.Image) {
				same[o.Name] = true
			}
		}
	}
	best := 0
	for _, c := range all {
		rank := 0
		switch {
		case !fleet.SameEnvironment(c.Environment, environment) || name == "":
			continue
		case same[c.Labels[fleet.LabelService]]:
			rank = 2
		case c.Labels[fleet.LabelService] == "" && (c.Service == name || c.Project+"/"+c.Service == name || c.Name == name):
			rank = 1
		default:
			continue
		}
		if c.State == docker.Running && !Idle(services, c) {
			rank += 2
		}
		if rank > best {
			best, out = rank, nil
		}
		if rank == best {
			out = append(out, c)
		}
	}
	return out
}

// Instance holds the data that Diff compares for one container.
type Instance struct {
	*docker.Detail
	Engine *docker.Facts
	Base   string
	Marker string // its host's marker; "" if missing or unreadable
}

// Difference holds one property's values in two environments.
type Difference struct {
	Kind   string    `json:"kind"` // image, container, variable, limit or host
	Name   string    `json:"name"`
	Values [2]string `json:"values"` // with secrets masked; multiple values are joined by " | "
	Same   bool      `json:"same"`
}

// property holds a value in two forms: for display and for comparison.
type property struct{ kind, name, shown, plain string }

var kinds = []string{"image", "container", "variable", "limit", "host"}

// Diff compares two sets of containers. Secrets are compared, but never returned.
func Diff(sides [2][]Instance) (out []Difference) {
	type key struct{ kind, name string }
	values := map[key]*[2][]property{}
	var order []key
	for side, instances := range sides {
		for _, in := range instances {
			for _, p := range in.properties() {
				k := key{p.kind, p.name}
				if values[k] == nil {
					values[k], order = new([2][]property), append(order, k)
				}
				values[k][side] = append(values[k][side], p)
			}
		}
	}
	for _, k := range order {
		d := Difference{Kind: k.kind, Name: k.name}
		var plain [2]map[string]bool
		for side, list := range values[k] {
			if len(list) < len(sides[side]) {
				list = append(list, property{shown: "(not set)", plain: "\x00"})
			}
			shown := map[string]bool{}
			plain[side] = map[string]bool{}
			for _, p := range list {
				shown[cmp.Or(p.shown, "(none)")], plain[side][p.plain] = true, true
			}
			d.Values[side] = strings.Join(slices.Sorted(maps.Keys(shown)), " | ")
		}
		if d.Same = maps.Equal(plain[0], plain[1]); !d.Same && d.Values[0] == d.Values[1] {
			d.Values[1] += " (another value)"
		}
		out = append(out, d)
	}
	slices.SortStableFunc(out, func(a, b Difference) int { return slices.Index(kinds, a.Kind) - slices.Index(kinds, b.Kind) })
	return out
}

func (in Instance) properties() (out []property) {
	add := func(kind, name string, of func(*docker.Detail) string) {
		out = append(out, property{kind, name, of(in.Detail), of(in.Plain)})
	}
	open := func(kind, name, value string) { add(kind, name, func(*docker.Detail) string { return value }) }
	open("image", "name", docker.ShortImage(deployed.ReleaseOf(&in.Container).Image))
	open("image", "digest", cmp.Or(in.Digest, in.ImageID))
	open("image", "base", cmp.Or(docker.ShortImage(in.Base), "unknown"))
	add("image", "revision", func(d *docker.Detail) string { return d.Labels[fleet.LabelRevision] })
	add("container", "command", func(d *docker.Detail) string { return strings.Join(slices.Concat(d.Entrypoint, d.Cmd), " ") })
	add("container", "health check", func(d *docker.Detail) string { return strings.Join(d.HealthTest, " ") })
	open("container", "user", in.User)
	open("container", "directory", in.WorkDir)
	open("container", "restart", in.Policy)
	open("container", "log driver", in.LogDriver)
	open("container", "networks", strings.Join(in.Networks, ", "))
	var ports []string
	for _, p := range in.Ports {
		ports = append(ports, strings.TrimPrefix(fmt.Sprintf("%d:%d/%s", p.Public, p.Private, p.Protocol), "0:"))
	}
	open("container", "ports", strings.Join(slices.Compact(ports), ", "))
	for _, m := range in.MountList {
		source := cmp.Or(m.Name, m.Source, m.Type)
		if len(m.Name) == 64 {
			source = "anonymous volume"
		}
		if m.ReadOnly {
			source += ", read-only"
		}
		open("container", "mount "+m.Target, source)
	}
	for i, v := range in.Env {
		add("variable", v.Name, func(d *docker.Detail) string { return d.Hide(d.Env[i].Value) })
	}
	limit := func(name string, n int64, text string) {
		if n <= 0 {
			text = ""
		}
		open("limit", name, text)
	}
	l := in.Limits
	limit("cpus", l.NanoCPUs, fmt.Sprint(float64(l.NanoCPUs)/1e9))
	limit("memory", l.Memory, units.BytesSize(float64(l.Memory)))
	limit("memory and swap", l.MemorySwap, units.BytesSize(float64(l.MemorySwap)))
	limit("processes", l.PIDs, fmt.Sprint(l.PIDs))
	open("host", "kernel", in.Engine.Kernel)
	open("host", "system", in.Engine.OS+" "+in.Engine.Arch)
	open("host", "engine", in.Engine.Version)
	open("host", "marker", cmp.Or(in.Marker, "unknown"))
	return out
}
