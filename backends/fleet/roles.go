package fleet

import (
	"slices"
	"time"
)

// RoleKind says how a part of a release is run.
type RoleKind string

// Kinds of roles. They are stored in labels, so they never change.
const (
	Job       RoleKind = "job"        // runs once for a release, before anything else of it
	Worker    RoleKind = "worker"     // runs on every engine of the live colour
	Singleton RoleKind = "singleton"  // like a worker, but never two at once
	LongLived RoleKind = "long-lived" // not part of a release, and never replaced
)

// Lasts reports whether the role runs for as long as its colour is live.
func (k RoleKind) Lasts() bool { return k == Worker || k == Singleton }

// Role is a service of the Compose file besides the one behind the proxy.
type Role struct {
	Name    string        `json:"Name"`
	Kind    RoleKind      `json:"Kind"`
	Engine  string        `json:"Engine"`  // "" for the default; see Service.Places
	Timeout time.Duration `json:"Timeout"` // how long a deploy waits for a job
}

const defaultJobTimeout = time.Hour

// Hook names a moment at which a command of the user runs.
type Hook string

// Hooks, as ringside.yaml spells them.
const (
	BeforeDeploy   Hook = "before_deploy"
	AfterDeploy    Hook = "after_deploy"
	BeforeSwap     Hook = "before_swap"
	AfterSwap      Hook = "after_swap"
	BeforeRollback Hook = "before_rollback"
	AfterRollback  Hook = "after_rollback"
)

var hooks = []Hook{BeforeDeploy, AfterDeploy, BeforeSwap, AfterSwap, BeforeRollback, AfterRollback}

// Headless reports whether the service has no web role, and so no ports and no proxy.
func (s Service) Headless() bool { return len(s.Traffic) == 0 && len(s.Roles) > 0 && !s.InPlace }

// Has reports whether the service has a role of the given kind.
func (s Service) Has(kind RoleKind) bool {
	return slices.ContainsFunc(s.Roles, func(r Role) bool { return r.Kind == kind })
}

// Role returns the role with the given name.
func (s Service) Role(name string) (Role, bool) {
	if i := slices.IndexFunc(s.Roles, func(r Role) bool { return r.Name == name }); i >= 0 {
		return s.Roles[i], true
	}
	return Role{}, false
}

// Places returns the engines on which a role of a colour runs.
func (s Service) Places(r Role, c Colour) []string {
	switch {
	case r.Engine != "":
		return []string{r.Engine}
	case r.Kind == Worker:
		return s.EnginesOf(c)
	case r.Kind == LongLived:
		return s.Engines[:1]
	}
	return s.EnginesOf(c)[:1]
}

var role = &shape{kind: kindObject, short: "kind", doc: "How one service of the Compose file runs.", fields: []field{
	{name: "kind", required: true, shape: &shape{kind: kindText, enum: []string{string(Job), string(Worker), string(Singleton), string(LongLived)},
		doc: "A job runs once per release. Workers and a singleton run while their colour is live. A deploy never replaces a long-lived part."}},
	{name: "engine", shape: &shape{kind: kindText, max: maxName, doc: "The only engine that runs it. Default: all engines for a worker, otherwise the first."}},
	{name: "timeout", shape: span("How long a deploy waits for a job. Default: 1h.")},
}}

var roles = &shape{kind: kindDict, of: role, empty: true, names: written(`^[A-Za-z0-9][A-Za-z0-9_.-]*$`, "the name of a service in the Compose file"),
	doc: "Other parts of a release, by their names in the Compose file. Jobs run in this order."}

func hooksShape() *shape {
	s := &shape{kind: kindObject, doc: "Commands that run on this machine, and get the run as JSON on standard input."}
	for _, h := range hooks {
		s.fields = append(s.fields, field{name: string(h), shape: &shape{kind: kindTexts, min: 1, use: useCommand, doc: "A list of arguments, or a string for sh -c."}})
	}
	return s
}

// roles decodes a service's roles and hooks, and checks that it has something to run.
func (d *decoder) roles(v *value, s *Service) {
	all := v.get("roles")
	web := v.get("ports") != nil || v.get("traffic") != nil || s.InPlace
	for i, item := range all.list() {
		if item == nil {
			continue
		}
		r := Role{Name: all.keys[i].name, Kind: RoleKind(item.str("kind")), Engine: item.str("engine")}
		switch {
		case r.Kind == Job:
			r.Timeout = d.span(item, "timeout", defaultJobTimeout)
		case item.get("timeout") != nil:
			d.add(item.get("timeout").at, "to give it time to stop, set stop_grace_period in the Compose file", "only a job has a timeout")
		}
		switch {
		case web && r.Name == s.Compose.Service:
			d.add(all.keys[i].at, `remove it from "roles:"`, "%q is already the web role, which serves the users", r.Name)
		case r.Engine != "" && !slices.Contains(s.Engines, r.Engine):
			d.add(item.get("engine").at, "", "%q is not an engine of this service", r.Engine)
		case r.Engine != "" && r.Kind != LongLived && !(slices.Contains(s.EnginesOf(Blue), r.Engine) && slices.Contains(s.EnginesOf(Green), r.Engine)):
			d.add(item.get("engine").at, "remove it, so that the role runs with its colour", "only one colour runs on engine %q", r.Engine)
		}
		s.Roles = append(s.Roles, r)
	}
	for _, name := range []string{"ports", "traffic"} {
		if name == "ports" && s.Machines != nil {
			continue
		}
		if !slices.ContainsFunc(v.keys, func(k key) bool { return k.name == name }) && (web || all == nil) && v.get("own_proxy") == nil {
			d.add(v.at, "", "a service needs a value for %q", name)
		}
	}
	if !web && all != nil && !s.Has(Worker) && !s.Has(Singleton) && !slices.Contains(all.list(), nil) {
		d.add(all.at, `add such a role, or add "ports:" and "traffic:"`, "a service without a proxy needs a worker or a singleton")
	}
	for _, h := range hooks {
		if argv := command(v.get("hooks").get(string(h))); argv != nil {
			if s.Hooks == nil {
				s.Hooks = map[Hook][]string{}
			}
			s.Hooks[h] = argv
		}
	}
}

// roles writes a service's roles and hooks.
func (w *writer) roles(s Service) {
	var list, commands []kv
	for _, r := range s.Roles {
		list = append(list, kv{quote(r.Name), raw(flow(kv{"kind", string(r.Kind)}, kv{"engine", r.Engine}, kv{"timeout", span0(r.Timeout)}))})
	}
	for _, h := range hooks {
		commands = append(commands, kv{string(h), s.Hooks[h]})
	}
	if list != nil {
		w.fields(kv{"roles", raw(flow(list...))})
	}
	if s.Hooks != nil {
		w.fields(kv{"hooks", raw(flow(commands...))})
	}
}
