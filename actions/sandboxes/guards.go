package sandboxes

import (
	"context"
	"fmt"
	"slices"

	"ringside/actions"
	"ringside/actions/planning/livestate"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
	"ringside/backends/sandbox"
)

// Guards returns the checks for sandboxes.
func Guards() []actions.Guard {
	return []actions.Guard{
		{Name: "sandbox", Check: warnOfUndo, Asked: actions.AtPlanning},
		{Name: "sandbox", Check: members},
		{Name: "sandbox", Check: checkRivals, Asked: actions.AfterLocks | actions.BeforeStep}, // a build may come between them
	}
}

// warnOfUndo says that a rollback deletes the sandbox that its run created.
func warnOfUndo(_ context.Context, _ *actions.Env, p *actions.Plan) actions.Answer {
	if !p.Undo {
		return actions.DoesNotApply
	}

	var found []actions.Finding
	for _, t := range actions.TargetsOf(p.EffectsAhead(), func(e actions.Effect) bool { return e.Is(actions.Destroys, fleet.KindSandbox) }) {
		found = append(found, actions.NewFinding("sandbox/undo", actions.Warn, t.String(), "deletes the sandbox with all its data, if this run created it"))
	}
	return actions.FoundIfAny(found)
}

func renames(e actions.Effect) bool { return e.Manner == actions.ByRename }

// disturbs reports whether an effect concerns the users of a container.
func disturbs(e actions.Effect) bool {
	return e.Target.Kind == fleet.KindContainer && (e.Interrupts() || renames(e))
}

// members reports whose sandboxes a container plan affects.
func members(_ context.Context, env *actions.Env, p *actions.Plan) actions.Answer {
	var out []actions.Finding
	effects := p.EffectsAhead()
	disturbed := actions.TargetsOf(effects, disturbs)
	if disturbed == nil || env.State == nil || env.Fleet == nil {
		return actions.DoesNotApply
	}
	at := env.Now()
	for _, t := range disturbed {
		e := livestate.Engine(env.Fleet, env.State(), t.Scope)
		facts := e.Facts
		if facts == nil {
			out = append(out, actions.NotChecked("sandbox/unread", t.Scope, "its current containers are unknown").Advise("; see ", advice.Command("check")))
			continue
		}
		if e.At.Before(at) {
			at = e.At
		}
		i := slices.IndexFunc(facts.Containers, func(c *docker.Container) bool { return c.ID == t.ID })
		if i < 0 {
			continue
		}
		name, owner := sandbox.Of(facts.Containers[i])
		f := actions.Finding{Guard: "sandbox", Key: "part", Level: actions.Warn, Subject: t.String(), Text: fmt.Sprintf("belongs to %s's sandbox %s", owner, name)}
		switch _, err := sandbox.ParseLease(facts.Containers[i].Labels); {
		case name == "":
			continue
		case err == nil:
			f.Key, f.Text = "lease", fmt.Sprintf("stores the lease of %s's sandbox %s, which cannot be cleaned up without it", owner, name)
		case slices.ContainsFunc(effects, renames):
			f.Text += ", and will not be deleted with it once renamed"
		case isOwner(env.Actor, owner):
			f.Level = actions.Note
		}
		out = append(out, f)
	}
	return actions.Found(out...).Or("sandbox/none", "none belongs to a sandbox", at)
}
