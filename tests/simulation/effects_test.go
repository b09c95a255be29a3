package simulation

import (
	"context"
	"errors"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"

	"ringside/actions"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/lab"
	"ringside/views/cli"
	"ringside/views/screen"
)

// This file fails a run that changes an object which its effects do not name. Locks, holds, silences
// and the health check all follow from those.

// followPlans adds a guard that only notes what the command's plans declare.
func (p *process) followPlans(a *cli.App) {
	note := func(_ context.Context, _ *actions.Env, plan *actions.Plan) actions.Answer {
		p.w.mu.Lock()
		defer p.w.mu.Unlock()
		for _, step := range plan.Steps {
			p.effects = slices.Concat(p.effects, step.Effects, step.UndoEffects)
			p.stopsCanary = p.stopsCanary || step.Key == "stop-canary"
			if !step.Looks {
				p.effects = append(p.effects, actions.Changes.On(step.Target)...)
			}
		}
		for i, e := range p.effects {
			if e.Is(actions.Destroys, fleet.KindImage) && e.Identity == "" {
				p.effects[i].Identity = p.findPlannedImage(e.Target)
			}
		}
		if p.w.tamper != nil {
			p.w.tamper(a, plan)
		}
		return actions.DoesNotApply
	}

	var systems screen.Systems
	for _, entry := range a.Entries() {
		entry.System.Actions = reachShop(a, entry.System.Actions)
		systems = append(systems, entry.System)
	}
	a.Actions = append(systems, screen.System{Guards: []actions.Guard{{Name: "simulation", Check: note, Asked: actions.AtPlanning}}}).Registry()
}

// findPlannedImage returns the image that a tag had when the plan was made. An approved plan was
// made by the command that sent the request. The world is locked.
func (p *process) findPlannedImage(tag fleet.Target) string {
	request, isApproved := strings.CutPrefix(strings.Join(p.args, " "), "runs start ")
	request, _, _ = strings.Cut(request, " ")
	for _, earlier := range p.w.processes {
		if !isApproved || !strings.Contains(earlier.output.String(), "request "+request) {
			continue
		}
		for _, e := range earlier.effects {
			if e.Verb == actions.Destroys && e.Target == tag {
				return e.Identity
			}
		}
	}
	return p.w.lab.Engine(tag.Scope).ImageID(tag.Name)
}

// declares reports whether one of the process's effects changes a target of that kind which matches.
func (p *process) declares(kind string, matches func(fleet.Target) bool) bool {
	return slices.ContainsFunc(p.effects, func(e actions.Effect) bool {
		return e.Verb != actions.Uses && e.Target.Kind == kind && matches(e.Target)
	})
}

func (p *process) declaresName(kind, name string) bool {
	return p.declares(kind, func(t fleet.Target) bool { return t.Name == name })
}

func (p *process) declaresHost(host string) bool {
	return p.declaresName(fleet.KindHost, host) || p.declares(fleet.KindUnit, func(t fleet.Target) bool { return t.Scope == host })
}

func (p *process) movesUsers() bool {
	return slices.ContainsFunc(p.effects, func(e actions.Effect) bool { return e.Verb == actions.SendsUsers })
}

// checkDeclared judges a request for a change. The world is locked.
func (w *world) checkDeclared(p *process, server, request string) {
	if p == nil { // over SSH, any command may have sent it
		named := slices.ContainsFunc(w.processes, func(p *process) bool { return !p.buried && p.declaresHost(server) })
		if !named && !strings.Contains(request, "# preview ") {
			w.fail("undeclared", "%s got %.60q, but no command's effects name it", server, request)
		}
		return
	}

	if object := w.findUndeclared(p, server, request); object != "" {
		w.fail("undeclared", "%v changed %s, which its effects do not name: %.100s", p, object, request)
	}
}

var (
	instanceRequest = regexp.MustCompile(`/servers/([^/?]+)`)
	tagRequest      = regexp.MustCompile(`/v2/(.+)/manifests/`)
	engineRequest   = regexp.MustCompile(`^(\w+) (?:/v[\d.]+)?/(\w+)/?([^?]*)\??(.*)`)
)

// findUndeclared returns the object of a request, or "" if that is declared, new or Ringside's own.
func (w *world) findUndeclared(p *process, server, request string) string {
	instance, repository := instanceRequest.FindStringSubmatch(request), tagRequest.FindStringSubmatch(request)
	named := true
	switch {
	case slices.Contains(engines, server):
		return w.findUndeclaredOnEngine(p, server, request)
	case slices.Contains(proxies, server):
		named = p.declaresName(fleet.KindProxy, server) || p.movesUsers()
	case strings.Contains(request, "/redfish/"):
		named = p.declaresName(fleet.KindHost, server) || w.miswired
	case instance != nil:
		named = p.declares(fleet.KindInstance, func(t fleet.Target) bool { return t.ID == instance[1] })
	case repository != nil:
		named = p.declares(fleet.KindTag, func(t fleet.Target) bool { return strings.HasPrefix(t.String(), server+"/"+repository[1]) })
	}
	return unless(named, server)
}

func unless(named bool, object string) string {
	if named {
		return ""
	}
	return object
}

func (w *world) findUndeclaredOnEngine(p *process, engine, request string) string {
	found := engineRequest.FindStringSubmatch(request)
	method, collection, ref := found[1], found[2], found[3]
	query, _ := url.ParseQuery(found[4])

	switch {
	case collection == "images" && isOfShop(ref):
	case collection == "containers" && ref == "create":
		w.creators[engine+"/"+query.Get("name")] = p
	case collection == "containers":
		ref, operation, _ := strings.Cut(ref, "/")
		if id, c := w.lab.Engine(engine).Describe(ref); id != "" && !slices.Contains([]string{"wait", "attach", "resize"}, operation) {
			return w.findUndeclaredContainer(p, engine, id, c, operation)
		}
	case collection == "volumes" && method == "DELETE":
		return unless(p.declaresVolume(engine, ref), "the volume "+ref)
	case collection == "images" && method == "DELETE":
		idOf := w.lab.Engine(engine).ImageID
		named := p.declares(fleet.KindImage, func(t fleet.Target) bool { return t.Scope == engine && idOf(t.Name) == idOf(ref) })
		planned := slices.ContainsFunc(p.effects, func(e actions.Effect) bool { return e.Target.Scope == engine && e.Identity == idOf(ref) })
		return unless(named || planned || idOf(ref) == "", "the image "+ref)
	}
	return ""
}

func (p *process) declaresVolume(engine, name string) bool {
	isRecord := strings.HasPrefix(name, "ringside-")
	ofSandbox := p.declares(fleet.KindSandbox, func(t fleet.Target) bool { return t.Scope == engine && strings.Contains(name, t.Name+"_") })
	return isRecord || ofSandbox || p.declares(fleet.KindVolume, func(t fleet.Target) bool { return t.Scope == engine && t.Name == name })
}

func (w *world) findUndeclaredContainer(p *process, engine, id string, c lab.ContainerSpec, operation string) string {
	if isOfShop(c.Name) {
		return unless(p.declaresName(fleet.KindService, "shop"), "the container "+c.Name)
	}
	if strings.HasPrefix(c.Name, "ringside-") { // a lock or a scratch container, through which a volume can be written
		for _, m := range c.Mounts {
			if writes := operation == "archive" || operation == "exec"; writes && !m.ReadOnly && !p.declaresVolume(engine, m.Name) {
				return "the volume " + m.Name
			}
		}
		return ""
	}

	if w.creators[id] == nil { // it has not been renamed yet
		w.creators[id] = w.creators[engine+"/"+c.Name]
	}
	isNew := w.creators[id] != nil && w.creators[id].run == p.run
	followsUsers := fleet.RoleKind(c.Labels[fleet.LabelRoleKind]).Lasts() && p.movesUsers()
	ofSandbox := p.declaresName(fleet.KindSandbox, c.Labels[docker.LabelSandbox])
	named := p.declares(fleet.KindContainer, func(t fleet.Target) bool {
		return t.Scope == engine && (t.ID == id || t.ID == "" && t.Name == c.Name)
	})
	// An abort waits for no engine, so its plan cannot name the canary's containers.
	endsCanary := p.stopsCanary && c.Labels[fleet.LabelColour] != "" && (operation == "update" || operation == "stop")
	return unless(named || isNew || followsUsers || endsCanary || ofSandbox, "the container "+c.Name)
}

func TestAnUndeclaredChangeFails(t *testing.T) {
	for object, change := range map[string]func(context.Context, *docker.Engine) error{
		"the container cache": func(ctx context.Context, e *docker.Engine) error { return e.Stop(ctx, "cache", nil) },
		"the volume backup":   func(ctx context.Context, e *docker.Engine) error { return e.RemoveVolume(ctx, "backup") },
	} {
		tamper := func(a *cli.App, plan *actions.Plan) {
			declared := plan.Steps[0].Do
			plan.Steps[0].Do = func(ctx context.Context, pr actions.Progress) error {
				e, _ := a.Docker.Engine("e1")
				return errors.Join(change(ctx, e), declared(ctx, pr))
			}
		}

		o := play(t, []string{"aoi$ ringside containers limits e1/db --cpus 1"}, func(w *world) { w.tamper = tamper })
		if want := "changed " + object + ", which its effects do not name"; len(o.broken) == 0 || !strings.Contains(o.broken[0], want) {
			t.Errorf("got %q, want %q", o.broken, want)
		}
	}
}
