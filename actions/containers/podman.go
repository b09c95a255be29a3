package containers

import (
	"context"
	"slices"

	"ringside/actions"
	"ringside/backends/base/shellquote"
	"ringside/backends/docker"
	"ringside/backends/fleet"
)

const findingPodman = "engine/podman"

// refusedOnPodman names the kinds of plans that count on what only Docker does. Podman's update of a container's
// limits, for one, resets its restart policy.
var refusedOnPodman = map[string]string{
	RecreateID:         "updates",
	"container.limits": "changes of limits",
	"service.deploy":   "deploys",
	"service.replace":  "deploys",
	"sandbox.up":       "sandboxes",
}

// isOnPodman takes a container that has been read.
func isOnPodman(engines Engines, c *docker.Container) bool {
	e, _ := engines.Engine(c.Engine)
	return e.IsPodman()
}

func describePodman(engine, refused string) string {
	return engine + " runs Podman, on which Ringside refuses " + refused
}

// podmanGuard blocks the plans of refusedOnPodman. It never blocks the way back of a run.
func podmanGuard(engines Engines) actions.Guard {
	return actions.Guard{Name: "engine", Asked: actions.AtPlanning, Check: func(_ context.Context, env *actions.Env, p *actions.Plan) actions.Answer {
		refused := refusedOnPodman[p.Kind]
		if refused == "" || p.Undo {
			return actions.DoesNotApply
		}

		var found []actions.Finding
		for _, name := range enginesOf(env, p) {
			if e, isKnown := engines.Engine(name); isKnown && e.IsPodman() { // the plan has read it
				f := actions.NewFinding(findingPodman, actions.Block, name, describePodman("it", refused))
				f.Firm = true
				found = append(found, f)
			}
		}
		if found == nil {
			return actions.DoesNotApply
		}
		return actions.Found(found...)
	}}
}

// enginesOf returns the names of the engines that a plan may change, and perhaps of other things.
func enginesOf(env *actions.Env, p *actions.Plan) (names []string) {
	for _, t := range p.Targets {
		names = append(names, t.Scope)
		if t.Kind == fleet.KindService {
			s, _ := env.Fleet.Service(t.Name)
			names = append(names, s.Engines...)
		}
	}
	for _, e := range p.EffectsAhead() {
		if e.Target.Kind == fleet.KindEngine {
			names = append(names, e.Target.Name)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// whyLeftToUnit returns why an action does not apply to a container that systemd runs, or "". The unit would take
// a stop for a failure, and may then delete the container.
func (a act) whyLeftToUnit(c *docker.Container) string {
	unit := c.Unit()
	if unit == "" || !slices.Contains([]string{"start", "stop", "restart", "kill", "remove", "rename"}, a.verb) {
		return ""
	}

	verb := "stop"
	if a.starts() {
		verb = a.verb
	}
	return "belongs to the systemd unit " + unit + ": on its host, run `" + shellquote.Join("systemctl", verb, unit) + "` (with --user, if Podman is rootless)"
}
