package compose

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"

	"ringside/backends/base/lazyregexp"
	"ringside/backends/base/sanitize"
)

// ErrUnset means that a project needs a variable that has no value.
var ErrUnset = errors.New("needs a variable")

// maxScale limits the containers of one service in a sandbox.
const maxScale = 100

// Project is one copy of a Compose project.
type Project struct {
	Members []Member // each comes after its dependencies
	Notes   []Note   // of the project and all its services
	Version string   // changes with the settings

	variables map[string]bool
}

// Uses reports whether the project may use a variable.
func (p *Project) Uses(name string) bool {
	return p.variables[name] || name == "COMPOSE_PROFILES" || name == "COMPOSE_FILE"
}

// Member is one container of a project. Its networks still have the addresses of the file;
// see Moves.
type Member struct {
	Container
	Service string
	Number  int // from 1
	Name    string
	Supply  Supply
	After   []Dependency
	Volumes []string // the named volumes it mounts that belong to the project
	Copies  []Copy
}

// Dependency is a service that must meet a condition before another starts.
type Dependency struct {
	Service   string `json:"Service"`
	Condition string `json:"Condition"`
	Required  bool   `json:"Required"`
	Restart   bool   `json:"Restart"`
}

// ReadProject reads what "docker compose up" would start, for one copy of the project with the
// given name. Names and ports that would collide with another copy are replaced.
func ReadProject(ctx context.Context, file, project string, vars map[string]string) (*Project, error) {
	src := Source{File: file, Vars: map[string]string{}}
	maps.Copy(src.Vars, vars)
	src.Vars["COMPOSE_PROJECT_NAME"] = project
	r, err := open(src, true)
	if err != nil {
		return nil, err
	}
	p, err := r.load(ctx, r.env, true)
	if err != nil {
		return nil, r.failed(err)
	}
	p, err = r.resolve(r.enabled(p))
	if p == nil {
		return nil, err
	}
	r.separate(p)
	out, errs, unresolved := &Project{variables: r.used}, []error{err}, r.unresolved(ctx)
	r.notes = append(r.notes, r.listVariables(slices.Sorted(maps.Keys(r.missing))).NoteUnset(Variables{})...)
	out.Notes, out.Version = r.notes, r.versionOf(p)
	for _, name := range ordered(p, p.ServiceNames(), func(string, types.ServiceDependency) bool { return true }) {
		one, s := *r, p.Services[name]
		one.Service = name
		for number := 1; number <= min(s.GetScale(), maxScale); number++ {
			c := one.convert(p, unresolved, number)
			c.out.OpenPorts = findOpenPorts(c.s)
			if out.Members = append(out.Members, *c.out); number > 1 {
				continue
			}
			errs = append(errs, c.errs...)
			for _, n := range c.out.Notes {
				n.Text = name + ": " + n.Text
				out.Notes = append(out.Notes, n)
			}
		}
	}
	if len(out.Members) == 0 {
		errs = append(errs, fmt.Errorf("%s: the file starts no service; if all have profiles, choose some with --set COMPOSE_PROFILES=NAME", r.File))
	}
	for _, f := range r.files {
		for _, word := range variable.FindAll(f.Content, -1) { // a pass-through variable is never looked up
			out.variables[string(word)] = true
		}
	}
	return out, errors.Join(errs...)
}

// versionOf returns a fingerprint that is too short to give a secret away, and the same in every checkout.
func (r *reader) versionOf(p *types.Project) string {
	text, err := p.MarshalJSON()
	if err != nil {
		return ""
	}
	return fmt.Sprintf("%.2x", sha256.Sum256([]byte(strings.ReplaceAll(string(text), r.dir, "."))))
}

var variable = lazyregexp.New(`\w+`)

// ordered returns the services and the dependencies that follow accepts, each after those.
func ordered(p *types.Project, services []string, follow func(string, types.ServiceDependency) bool) (out []string) {
	seen := map[string]bool{}
	var add func(string)
	add = func(name string) {
		if seen[name] {
			return
		}
		seen[name] = true
		needs := p.Services[name].DependsOn
		for _, need := range slices.Sorted(maps.Keys(needs)) {
			if follow(need, needs[need]) {
				add(need)
			}
		}
		out = append(out, name)
	}
	for _, name := range services {
		add(name)
	}
	return out
}

func (r *reader) activeProfiles() []string {
	return strings.FieldsFunc(r.env["COMPOSE_PROFILES"], func(c rune) bool { return c == ',' || c == ' ' })
}

// enabled returns the project with only the services of the active profiles, and those that
// they require.
func (r *reader) enabled(p *types.Project) *types.Project {
	profiles := r.activeProfiles()
	active := slices.DeleteFunc(p.ServiceNames(), func(name string) bool { return !p.Services[name].HasProfile(profiles) })
	active = ordered(p, active, func(_ string, d types.ServiceDependency) bool { return d.Required })
	return p.WithServicesDisabled(slices.DeleteFunc(p.ServiceNames(), func(name string) bool { return slices.Contains(active, name) })...)
}

// separate renames what copies of a project would otherwise share, and turns references to a
// container_name into references to its service.
func (r *reader) separate(p *types.Project) {
	inUse := p.WithoutUnnecessaryResources()
	own := func(kind, name string, external types.External) string {
		if bool(external) || strings.HasPrefix(name, p.Name+"_") {
			return name
		}
		r.notes = append(r.notes, Note{kind, sanitize.Line(fmt.Sprintf("%s %s becomes %s_%[2]s", kind, name, p.Name)), Harmless})
		return p.Name + "_" + name
	}
	for _, key := range inUse.VolumeNames() {
		v := p.Volumes[key]
		v.Name = own("volume", v.Name, v.External)
		p.Volumes[key] = v
	}
	for _, key := range inUse.NetworkNames() {
		const bridge = "com.docker.network.bridge.name"
		n := p.Networks[key]
		n.Name = own("network", n.Name, n.External)
		if name := n.DriverOpts[bridge]; name != "" && !bool(n.External) {
			delete(n.DriverOpts, bridge)
			r.notes = append(r.notes, Note{"network", sanitize.Line(fmt.Sprintf("network %s: the engine chooses a name for its bridge, instead of %s", key, name)), Harmless})
		}
		for _, pool := range n.Ipam.Config {
			if !bool(n.External) {
				r.notes = append(r.notes, Note{"subnet", sanitize.Line(fmt.Sprintf("network %s gets a free subnet instead of %s; its addresses change with it in the services' settings, but not inside files", key, pool.Subnet)), Harmless})
			}
		}
		p.Networks[key] = n
	}
	services := map[string]string{}
	for name, s := range p.Services {
		if s.ContainerName != "" {
			services[s.ContainerName] = name
		}
	}
	for name, s := range p.Services {
		// sibling returns the service whose container a reference names, and the rest of the reference.
		sibling := func(ref, prefix string) (string, bool) {
			ref, prefixed := strings.CutPrefix(ref, prefix)
			container, _, _ := strings.Cut(ref, ":")
			service := services[container]
			if !prefixed || service == "" || service == name {
				return "", false
			}
			if s.DependsOn == nil {
				s.DependsOn = types.DependsOnConfig{}
			}
			if _, known := s.DependsOn[service]; !known {
				s.DependsOn[service] = types.ServiceDependency{Condition: types.ServiceConditionStarted, Required: true}
			}
			return service + ref[len(container):], true
		}
		for _, mode := range []*string{&s.NetworkMode, &s.Ipc, &s.Pid} {
			if service, ok := sibling(*mode, types.ContainerPrefix); ok {
				*mode = types.ServicePrefix + service
			}
		}
		for i, from := range s.VolumesFrom {
			if service, ok := sibling(from, types.ContainerPrefix); ok {
				s.VolumesFrom[i] = service
			}
		}
		s.ExternalLinks = slices.DeleteFunc(s.ExternalLinks, func(link string) bool {
			service, ok := sibling(link, "")
			if ok && !strings.Contains(link, ":") {
				service += ":" + link
			}
			if ok {
				s.Links = append(s.Links, service)
			}
			return ok
		})
		p.Services[name] = s
	}
}
