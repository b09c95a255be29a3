package containers

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"ringside/actions"
	"ringside/actions/reading/deployed"
	"ringside/backends/base/bound"
	"ringside/backends/base/human"
	"ringside/backends/base/safe"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/watch"
)

// readLimit is the timeout for reading one target. An engine that takes longer would not
// complete the action either.
const readLimit = 5 * time.Second

// look reads the current state of every target and adds those that need a step to p. It
// returns a finding for each target that it skips.
func (a act) look(ctx context.Context, env *actions.Env, engines Engines, targets []fleet.Target, p *params) ([]actions.Finding, error) {
	var findings []actions.Finding
	shown := watched(env, targets)
	var reachOf func([]*docker.Container) (map[string]reach, error)
	leavesDown := a.verb == "remove" || (a.ends != nil && a.ends(*p))
	if a.starts() || leavesDown {
		ahead, cancel := context.WithCancel(ctx)
		defer cancel()
		reachOf = readReachAhead(ahead, env, engines, shown)
	}

	readings := readAll(ctx, engines, targets)
	idle, err := a.findIdleMembers(ctx, env, engines, readings)
	if err != nil {
		return nil, err
	}
	twins := newTwins(engines, slices.DeleteFunc(slices.Clone(readings), func(r reading) bool { return idle[r.c] }))

	var planned, chosen []*docker.Container
	for i, r := range readings {
		t, c := targets[i], r.c
		tell := func(id string, level actions.Level, text string) {
			findings = append(findings, actions.NewFinding(id, level, t.String(), text))
		}
		if r.err != nil {
			findings = append(findings, r.trouble(t))
			continue
		}
		if idle[c] {
			findings = append(findings, leadingNote("state/not-running", t.String(), whyIdle(c)+", and stays stopped"))
			continue
		}
		chosen = append(chosen, c)
		if was := shown[c.ID]; was != nil && was.State != c.State {
			tell("stale/changed", actions.Note, fmt.Sprintf("was shown as %s but is now %s", was.State, c.State))
		}
		if t.Name != c.Name && t.ID != "" && t.ID == c.ID {
			tell("stale/renamed", actions.Note, fmt.Sprintf("is now named %s", c.Name))
		}
		t.ID, t.Name = c.ID, c.Name
		if t.Environment == "" {
			t.Environment = c.Environment
		}
		if t.Site == "" {
			t.Site = c.Site
		}
		if why := a.there(c); why != "" {
			tell("state/unchanged", actions.Note, why)
			continue
		}
		if a.same != nil && a.same(c, *p) != "" {
			tell("state/same", actions.Note, a.same(c, *p))
			continue
		}
		if why := cmp.Or(a.whyLeftToUnit(c), a.cannot(c, *p)); why != "" {
			tell("state/skipped", actions.Warn, why+"; skipped")
			continue
		}
		if a.starts() && !lives(c) {
			if f, skip := twins.keepStopped(ctx, t, c); skip {
				findings = append(findings, f)
				continue
			}
		}
		if a.notes != nil {
			for _, f := range a.notes(c, *p) {
				f.Subject = t.String()
				findings = append(findings, f)
			}
		}
		planned = append(planned, c)
		cpus, memory := host(env, c.Engine)
		p.Targets = append(p.Targets, seen{Target: t, State: c.State, Started: c.Started, Finished: c.Finished, Fleeting: c.Fleeting, Grace: c.Grace,
			NanoCPUs: c.NanoCPUs, MemLimit: c.MemLimit, AllCPUs: cpus, AllMemory: memory})
	}
	if len(p.Targets) == 0 {
		return nil, nothing(a.verb, findings)
	}

	if a.starts() {
		var standings deployed.Standings
		if p.Service == "" { // a service's name stands for its live release
			standings = readStandings(ctx, env, engines, planned)
		}
		findings = append(findings, judgeStarts(planned, standings)...)
	}
	if reachOf != nil {
		reaches, err := reachOf(planned)
		if err != nil {
			return nil, err
		}
		for i, s := range p.Targets {
			p.Targets[i].reach = reaches[s.ID]
			if leavesDown {
				findings = append(findings, reaches[s.ID].judgeStop(planned[i])...)
			} else if a.verb == "restart" {
				findings = append(findings, reaches[s.ID].judgeProxies(planned[i], planned)...)
			}
		}
	}
	if a.verb == "remove" { // it is not meant to start again
		findings = slices.DeleteFunc(findings, func(f actions.Finding) bool { return f.ID() == findingUnloadable })
	}

	if err := p.placeTargets(ctx, engines, planned, chosen); err != nil {
		return nil, err
	}
	if a.verb == "restart" && p.Service != "" {
		rotation := p.planRotation(ctx, env, engines, planned)
		findings = append(findings, rotation.Findings...)
		p.assignTurns(ctx, engines, planned, rotation)
	}
	return findings, nil
}

func whyIdle(c *docker.Container) string {
	if isSpare(c) {
		return "is left from an unfinished recreate"
	}
	return "was not running"
}

// leadingNote returns a note that is printed under --yes too.
func leadingNote(id, subject, text string) actions.Finding {
	f := actions.NewFinding(id, actions.Note, subject, text)
	f.Leads = true
	return f
}

// nothing returns the error for a plan with no steps, giving the reason for each target.
func nothing(verb string, findings []actions.Finding) error {
	var why []string
	for _, f := range findings {
		if len(f.About) > 3 {
			f.Subject = "each of " + human.Count(len(f.About), "container")
		}
		why = append(why, strings.TrimSpace(f.Subject+" "+f.Text))
	}
	err := actions.ErrNothingToDo
	for _, f := range findings {
		if f.Level > actions.Note {
			err = errors.New("not possible; nothing was changed")
		}
	}
	isQuietNight := verb == "recreate" && errors.Is(err, actions.ErrNothingToDo)
	if len(why) > 2 && !isQuietNight {
		return fmt.Errorf("%s: %w:\n  %s", verb, err, strings.Join(why, "\n  "))
	}
	return fmt.Errorf("%s: %w: %s", verb, err, strings.Join(why, "; "))
}

// reading is the current state of one target.
type reading struct {
	c        *docker.Container
	replaced *docker.Container // the container that now has the target's name
	err      error
}

// trouble returns the finding for a target that cannot be used. An unreadable target blocks
// the plan: silently acting on the rest is not what the user asked for.
func (r reading) trouble(t fleet.Target) actions.Finding {
	switch {
	case r.replaced != nil:
		return actions.NewFinding("stale/replaced", actions.Warn, t.String(), fmt.Sprintf("was replaced by another container (%.12s); skipped", r.replaced.ID))
	case docker.IsNotFound(r.err):
		return actions.NewFinding("stale/gone", actions.Warn, t.String(), "is gone; skipped")
	}
	f := actions.NotChecked("stale/unread", t.String(), fmt.Sprintf("cannot be read: %v; deselect it, or override to continue with the others", r.err))
	f.Level = actions.Block
	return f
}

// readAll reads the targets, up to eight at a time.
func readAll(ctx context.Context, engines Engines, targets []fleet.Target) []reading {
	out := make([]reading, len(targets))
	safe.Each("read a container", targets, parallel, func(i int, t fleet.Target) {
		out[i] = read(ctx, engines, t)
	})
	return out
}

func read(ctx context.Context, engines Engines, t fleet.Target) (r reading) {
	e, ok := engines.Engine(t.Scope)
	if !ok {
		return reading{err: fmt.Errorf("unknown engine %q", t.Scope)}
	}
	ctx, cancel := bound.Silence(ctx, readLimit)
	defer cancel()
	if t.ID == "" {
		r.c, r.err = e.Get(ctx, t.Name)
		return r
	}
	if r.c, r.err = e.Get(ctx, t.ID); docker.IsNotFound(r.err) {
		if other, err := e.Get(ctx, t.Name); err == nil && other.ID != t.ID {
			r.replaced = other
		}
	}
	return r
}

// why returns the reason the action does not apply, using only cached state. It returns ""
// if the action applies to at least one target, or if any target is unknown.
func (a act) why(env *actions.Env, targets []fleet.Target) (first string) {
	shown := watched(env, targets)
	if len(shown) < len(targets) {
		return ""
	}
	for _, t := range targets {
		c := shown[t.ID]
		// The arguments are not known yet, and force may still allow a removal.
		why := a.there(c)
		if why == "" {
			why = a.cannot(c, params{Force: true})
		}
		if why == "" {
			return ""
		}
		if first == "" {
			first = c.Name + " " + why
		}
	}
	return first
}

// watched looks up the targets by ID in the cached state. Menus call it often, so it scans
// only the targets' engines and stops as soon as it can.
func watched(env *actions.Env, targets []fleet.Target) map[string]*docker.Container {
	out := make(map[string]*docker.Container, len(targets))
	want := make(map[string]map[string]bool) // IDs by engine
	for _, t := range targets {
		if want[t.Scope] == nil {
			want[t.Scope] = map[string]bool{}
		}
		want[t.Scope][t.ID] = true
	}
	for _, f := range watch.Latest[*docker.Facts](env.State()) {
		left := len(want[f.Engine])
		for i := 0; left > 0 && i < len(f.Containers); i++ {
			if c := f.Containers[i]; want[f.Engine][c.ID] {
				out[c.ID] = c
				left--
			}
		}
	}
	return out
}

// host returns the capacity of an engine's host in nano-CPUs and bytes, or 0 if unknown.
func host(env *actions.Env, engine string) (nanoCPUs, memory int64) {
	for _, f := range watch.Latest[*docker.Facts](env.State()) {
		if f.Engine == engine {
			return int64(f.CPUs) * 1e9, f.Memory
		}
	}
	return 0, 0
}
