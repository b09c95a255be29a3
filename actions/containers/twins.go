package containers

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"ringside/actions"
	"ringside/backends/base/bound"
	"ringside/backends/docker"
	"ringside/backends/fleet"
)

// A recreate leaves twins: the old container and the new one, with the same volumes. Both have
// the labels of their project, so a filter selects both. This file lets only one of them start.

// twins decides which of a plan's targets have to stay stopped.
type twins struct {
	engines Engines
	planned map[string]bool                // by ID
	lists   map[string][]*docker.Container // by engine
}

func newTwins(engines Engines, targets []reading) twins {
	x := twins{engines, map[string]bool{}, map[string][]*docker.Container{}}
	for _, r := range targets {
		if r.err == nil {
			x.planned[r.c.ID] = true
		}
	}
	return x
}

// keepStopped reports whether c must not start, because a twin runs or is about to.
func (x twins) keepStopped(ctx context.Context, t fleet.Target, c *docker.Container) (f actions.Finding, skip bool) {
	if c.Mounts == 0 && !isSpare(c) {
		return f, false
	}
	ctx, cancel := bound.Silence(ctx, readLimit)
	defer cancel()
	e, _ := x.engines.Engine(t.Scope)
	var err error
	if x.lists[t.Scope] == nil {
		x.lists[t.Scope], err = e.Brief(ctx)
	}
	var twin *docker.Container
	if err == nil {
		twin, err = rivalOf(ctx, e, c, x.lists[t.Scope], func(o *docker.Container) bool {
			return lives(o) || x.planned[o.ID] && (isSpare(c) || !isSpare(o) && !succeeds(c, o))
		})
	}
	switch {
	case err != nil:
		return actions.NotChecked("state/successor", t.String(), fmt.Sprintf("cannot tell whether another container runs on the same volumes: %v; skipped", err)), true
	case twin == nil:
		return f, false
	}
	level := actions.Warn
	if isSpare(c) && len(x.planned) > 1 {
		level = actions.Note
	}
	return actions.NewFinding("state/superseded", level, t.String(), whyNotBeside(c, twin)+"; skipped"), true
}

// noTwinRuns is the precondition for starting a container. A twin may have come since the plan was made.
func noTwinRuns(e *docker.Engine, id string) actions.Precondition {
	return actions.Precondition{Text: "it would be the only copy running", Holds: func(ctx context.Context) error {
		c, err := e.Get(ctx, id)
		if err != nil || lives(c) || c.Mounts == 0 && !isSpare(c) {
			return err
		}
		var labels []string
		if c.Labels[labelRecreated] == "" && !isSpare(c) { // then a recreate made all its twins
			labels = []string{labelRecreated}
		}
		list, err := e.Brief(ctx, labels...)
		if err != nil {
			return err
		}
		switch twin, err := rivalOf(ctx, e, c, list, lives); {
		case twin == nil:
			return err
		case isSpare(c):
			return actions.LeftOut(fmt.Errorf("%s %s", c.Name, whyNotBeside(c, twin)))
		default:
			return fmt.Errorf("%s is running on the same volumes; stop it first", twin.Name)
		}
	}}
}

func whyNotBeside(c, twin *docker.Container) string {
	if _, kept := c.Replaced(); kept {
		return "is kept for a rollback, and " + twin.Name + " uses the same volumes"
	} else if isSpare(c) {
		return "is left from an unfinished recreate, and " + twin.Name + " uses the same volumes"
	}
	return "cannot run beside " + twin.Name + ", its copy from a recreate on the same volumes"
}

// rivalOf returns a twin of c for which runs reports true, or nil. A spare gives way to any twin. Other
// containers do so only if both write to one place, since a committed image passes the labels on.
func rivalOf(ctx context.Context, e *docker.Engine, c *docker.Container, list []*docker.Container, runs func(*docker.Container) bool) (*docker.Container, error) {
	others := twinsOf(c, list, runs)
	if isSpare(c) && len(others) > 0 {
		return others[0], nil
	}
	return secondWriter(ctx, e, c, others)
}

// twinsOf returns the twins of c in list for which runs reports true.
func twinsOf(c *docker.Container, list []*docker.Container, runs func(*docker.Container) bool) []*docker.Container {
	return slices.DeleteFunc(slices.Clone(list), func(o *docker.Container) bool { return o.ID == c.ID || !runs(o) || !related(c, o) })
}

// secondWriter returns the first of others that writes to a volume or directory that c writes to, or nil.
func secondWriter(ctx context.Context, e *docker.Engine, c *docker.Container, others []*docker.Container) (*docker.Container, error) {
	for _, o := range others {
		ours, err1 := e.Inspect(ctx, c.ID)
		theirs, err2 := e.Inspect(ctx, o.ID)
		if err := cmp.Or(err1, err2); docker.IsNotFound(err) {
			continue
		} else if err != nil {
			return nil, err
		}
		if slices.ContainsFunc(ours.MountList, func(m docker.Mount) bool {
			return !m.ReadOnly && m.Name+m.Source != "" &&
				slices.ContainsFunc(theirs.MountList, func(n docker.Mount) bool { return !n.ReadOnly && n.Name == m.Name && n.Source == m.Source })
		}) {
			return o, nil
		}
	}
	return nil, nil
}

func predecessors(c *docker.Container) []string { return strings.Fields(c.Labels[labelReplaces]) }

// succeeds reports whether c was made to replace o. Earlier releases left only the names to tell.
func succeeds(c, o *docker.Container) bool {
	if original := o.Labels[docker.LabelCopyOf]; original != "" && slices.Contains(predecessors(c), fmt.Sprintf("%.12s", original)) {
		return true
	}
	return slices.Contains(predecessors(c), fmt.Sprintf("%.12s", o.ID)) || o.Name == docker.KeptName(c.Name, o.ID) || c.Name == stagedName(o.Name, o.ID)
}

func related(a, b *docker.Container) bool {
	return succeeds(a, b) || succeeds(b, a) || slices.ContainsFunc(predecessors(a), func(id string) bool { return slices.Contains(predecessors(b), id) })
}

// isSpare reports whether c is kept for a rollback, or is a new container that has not got its name yet.
func isSpare(c *docker.Container) bool {
	_, kept := c.Replaced()
	before := predecessors(c)
	return kept || isHidden(c) || len(before) > 0 && strings.HasSuffix(c.Name, stagedName("", before[0]))
}
