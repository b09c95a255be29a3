package containers

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"ringside/actions"
	"ringside/actions/containers/updates"
	"ringside/backends/base/bound"
	"ringside/backends/base/human"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
)

const rollbackID = "container.rollback"

// reversal holds the parameters of a rollback of some containers: their part of the updates that made them.
type reversal struct {
	Groups  [][]member              `json:"groups"`
	Present map[string]fleet.Target `json:"present"` // by the ID that each member has in Groups
	Kept    map[string]fleet.Target `json:"kept"`    // likewise: the old containers
	Run     string                  `json:"run"`     // its own ID, for the engine's record of rejected images
}

// rollback undoes the update of one application, and leaves the rest of that run.
func rollback(engines Engines) actions.Action {
	return actions.Action{
		ID:    rollbackID,
		Verb:  "rollback",
		Title: "Roll back an update",
		Takes: fleet.KindContainer,
		Many:  true,
		Help:  "Bring back the containers that their latest update replaced.",
		Why: func(env *actions.Env, targets []fleet.Target) string {
			for _, c := range watched(env, targets) {
				if len(targets) == 1 && c.Labels[labelRecreated] == "" {
					return c.Name + " was not updated by Ringside"
				}
			}
			return ""
		},
		Build: func(ctx context.Context, env *actions.Env, targets []fleet.Target, _ actions.Args) (*actions.Plan, error) {
			b := recreateBuilder{env: env, engines: engines}
			if err := b.readHistory(ctx); err != nil {
				return nil, err
			}
			return b.buildRollback(ctx, targets)
		},
		Rebuild: actions.Rebuilding(func(_ context.Context, env *actions.Env, r reversal) (*actions.Plan, error) {
			return r.plan(env, engines)
		}),
	}
}

func (b *recreateBuilder) buildRollback(ctx context.Context, targets []fleet.Target) (*actions.Plan, error) {
	ctx, cancel := bound.Silence(ctx, prepareLimit)
	defer cancel()
	chosen, err := b.findLatestUpdates(ctx, targets)
	if err != nil {
		return nil, err
	}

	r := reversal{Present: map[string]fleet.Target{}, Kept: map[string]fleet.Target{}, Run: actions.NewID(b.env.Now())}
	for _, a := range chosen {
		if _, isPlanned := r.Present[a.Old.ID]; isPlanned {
			continue
		}
		if err := b.addToReversal(ctx, &r, a, chosen); err != nil {
			return nil, err
		}
	}

	p, err := r.plan(b.env, b.engines)
	if err != nil {
		return nil, err
	}
	p.Findings = append(b.findings, actions.NewFinding("rollback/data", actions.Note, "", "volumes keep their current data; if the old image cannot start on that data, Ringside starts the new image again"))
	return p, nil
}

// findLatestUpdates returns the attempts that made the targets. In a project, only its latest run counts.
func (b *recreateBuilder) findLatestUpdates(ctx context.Context, targets []fleet.Target) (chosen []attempt, _ error) {
	var present []*docker.Container
	made := map[string]*docker.Container{}
	for _, r := range readAll(ctx, b.engines, targets) {
		if r.err != nil {
			return nil, r.err
		}
		if !isSpare(r.c) {
			present = append(present, r.c)
			made[r.c.Labels[labelRecreated]] = r.c
		}
	}

	latest := map[string]string{}
	for _, a := range slices.Backward(b.history) {
		c := made[a.Token]
		if c == nil || a.group == nil {
			continue
		}

		if c.Name != a.Old.Name {
			return nil, advice.Errorf("cannot roll back; %w: %s was updated under another name. First run: %s", actions.ErrNoWay, c.Target(), advice.Command("containers rename", c.Target().String(), a.Old.Name))
		}

		application := c.Engine + "/" + cmp.Or(c.Project, c.ID)
		if latest[application] = cmp.Or(latest[application], a.run); latest[application] == a.run {
			chosen = append(chosen, a)
		} else {
			b.findings = append(b.findings, leadingNote("rollback/earlier", a.Old.String(), "stays as it is: it was updated earlier, in run "+a.run))
		}
	}

	if chosen == nil {
		if err := b.explainForeignUpdate(ctx, present); err != nil {
			return nil, err
		}
		return nil, b.history.explainNoRollback(present, subject(targets, "container"))
	}
	return b.addSiblings(ctx, chosen, made)
}

// explainForeignUpdate returns an error if the engine keeps the old container of an update that this ledger lacks.
func (b *recreateBuilder) explainForeignUpdate(ctx context.Context, present []*docker.Container) error {
	var commands []string
	for _, c := range present {
		isRecorded := slices.ContainsFunc(b.history, func(a attempt) bool { return a.Token == c.Labels[labelRecreated] })
		if c.Labels[labelRecreated] == "" || isRecorded {
			continue
		}

		kept := read(ctx, b.engines, fleet.Target{Scope: c.Engine, Name: docker.KeptName(c.Name, c.Labels[labelReplaces])})
		if kept.err != nil && !docker.IsNotFound(kept.err) {
			return kept.err
		}
		if kept.err == nil && kept.c.ImageID != c.ImageID {
			commands = append(commands, advice.Command("containers recreate", c.Engine+"/"+c.Name).With("image", kept.c.ImageID).String())
		}
	}

	if commands == nil {
		return nil
	}
	return fmt.Errorf("cannot roll back here; %w: another account or machine ran that update, and only it has the record. Roll back there, as with sudo -u. "+
		"Or install the old image by its ID, which later updates then leave alone: %s", actions.ErrNoWay, strings.Join(commands, "; "))
}

// explainNoRollback says why no recorded update has made any of the containers.
func (h history) explainNoRollback(present []*docker.Container, subject string) error {
	var run string
	var commands []string
	for _, a := range slices.Backward(h) {
		i := slices.IndexFunc(present, func(c *docker.Container) bool { return c.Engine == a.Old.Scope && c.Name == a.Old.Name })
		if i < 0 || a.Offered == "" || !a.Compose {
			continue
		}

		run = cmp.Or(run, a.run)
		if a.run == run && present[i].ImageID != a.OldImage && !slices.Contains(commands, a.tagCommand()) {
			commands = append(commands, a.tagCommand())
		}
	}

	if commands == nil {
		return fmt.Errorf("nothing to roll back; %w: no recorded update has created %s. Without a team database, only the account that ran an update has its record", actions.ErrNoWay, subject)
	}
	return fmt.Errorf("cannot roll back; %w: since the update in run %s, Compose or another tool has replaced %s. For the earlier image, run %s, and then `docker compose up -d`. %s",
		actions.ErrNoWay, run, subject, strings.Join(commands, " and "), tagIsShared)
}

// addSiblings adds the containers that have gone from the same image to the same image, in whichever run
// or group. made has the chosen ones, by their tokens.
func (b *recreateBuilder) addSiblings(ctx context.Context, chosen []attempt, made map[string]*docker.Container) ([]attempt, error) {
	seen := map[string]bool{}
	for _, a := range slices.Clone(chosen) {
		siblings, err := readSiblings(ctx, b.engines, made[a.Token])
		if err != nil {
			return nil, err
		}

		for _, c := range siblings {
			hasMadeIt := func(o attempt) bool { return o.group != nil && o.Token == c.Labels[labelRecreated] }
			if a.Offered == "" || seen[c.ID] || slices.ContainsFunc(chosen, hasMadeIt) {
				continue
			}
			seen[c.ID] = true

			subject := c.Engine + "/" + c.Name
			b.findings = slices.DeleteFunc(b.findings, func(f actions.Finding) bool { return f.ID() == "rollback/earlier" && f.Subject == subject })
			if i := slices.IndexFunc(b.history, hasMadeIt); i >= 0 && (b.history[i].run == a.run || b.history[i].OldImage == a.OldImage) {
				chosen = append(chosen, b.history[i])
			} else {
				b.findings = append(b.findings, leadingNote("rollback/siblings", subject, "stays on the new image: no container with the old image was kept"))
			}
		}
	}
	return chosen, nil
}

// findReturning returns the chosen members of a group, and those that cannot stay without them.
func findReturning(group []member, chosen []attempt) (returning []member) {
	for before := -1; before != len(returning); {
		before = len(returning)
		for _, m := range group {
			isChosen := slices.ContainsFunc(chosen, func(a attempt) bool { return a.recreation == m.Recreates })
			if (isChosen || slices.ContainsFunc(returning, m.movesWith)) && !slices.Contains(returning, m) {
				returning = append(returning, m)
			}
		}
	}
	return returning
}

// addToReversal adds what goes back of an attempt's group, and the running members that must stop for that.
// A member that has been removed since stays away.
func (b *recreateBuilder) addToReversal(ctx context.Context, r *reversal, a attempt, chosen []attempt) error {
	returning := findReturning(a.group, chosen)
	now := map[member]*docker.Container{}
	for _, m := range a.group {
		found := read(ctx, b.engines, fleet.Target{Scope: a.Old.Scope, Name: m.target().Name})
		if found.err == nil {
			now[m] = found.c
		} else if !docker.IsNotFound(found.err) {
			return found.err
		}
	}

	returning = slices.DeleteFunc(returning, func(m member) bool { return now[m] == nil })
	for _, m := range a.group {
		isNeeded := m.Recreates == a.recreation || slices.ContainsFunc(returning, m.hosts)
		if now[m] == nil && isNeeded {
			return fmt.Errorf("cannot roll back %s; %w: %s no longer exists", a.Old, actions.ErrNoWay, m.target().Name)
		}
	}

	present := slices.Collect(maps.Values(now))
	g, unread := readGraph(ctx, b.engines, present)
	reaches, err := readReach(ctx, b.env, b.engines, present)
	if err := cmp.Or(unread, err); err != nil {
		return err
	}

	var members []member
	for _, m := range a.group {
		c := now[m]
		mustStop := c != nil && slices.ContainsFunc(returning, func(o member) bool { return slices.Contains(g.stoppedBy(c), now[o]) })
		switch {
		case slices.Contains(returning, m):
			old, err := b.findWayBack(ctx, m.Recreates, c)
			if err != nil {
				return fmt.Errorf("cannot roll back %s; %w: %w", m.target(), actions.ErrNoWay, err)
			}
			r.Kept[m.target().ID] = old.Target()
			m.Recreates.reach = reaches[c.ID]
			m.Recreates.Running = m.Recreates.Running || (lives(c) && !m.Recreates.Job)
		case mustStop && c.State == docker.Running && optOutOf(c) == "":
			m = member{turn: m.turn, Restarts: &seen{Target: c.Target(), position: g.positions(present, present)[c], reach: reaches[c.ID], State: c.State, Started: c.Started, Grace: c.Grace}}
		default:
			continue
		}
		b.findings = append(b.findings, b.judgeGateway(c)...)
		members = append(members, m)
		r.Present[m.target().ID] = c.Target()
	}
	r.Groups = append(r.Groups, members)
	return nil
}

// findWayBack returns the old container, and says what c, the present one, loses.
func (b *recreateBuilder) findWayBack(ctx context.Context, r *recreation, c *docker.Container) (*docker.Container, error) {
	e, _ := b.engines.Engine(c.Engine)
	if c.Labels[labelRecreated] != r.Token {
		return nil, errors.New("it has been replaced again since that update")
	}
	old, err := recreating{recreation: *r, e: e}.old(ctx)
	if err != nil {
		return nil, err
	}

	which := fmt.Sprintf("%.19s", r.OldImage)
	if image, err := e.LineageOf(ctx, r.OldImage); err == nil && !image.Built.IsZero() {
		which = "built " + updates.Date(image.Built)
	}
	b.tellerFor(r.Old)("digest/image", actions.Note, fmt.Sprintf("goes back to %s (%s); later updates skip the image that it runs now", docker.ShortImage(r.OldRef), which))

	const loses = "loses what it has written outside volumes since the update: "
	switch files, isData, err := r.FileRule.FindWrittenSince(ctx, e, old, c); {
	case err != nil:
		b.tellerFor(r.Old)("data/layer", actions.Warn, loses+cmp.Or(human.Few(files, 3), "unknown files")+" (not compared: "+fleet.Reason(err)+")")
	case isData:
		b.tellerFor(r.Old)("data/layer", actions.Warn, loses+human.Few(files, 3)+"; save what you need with docker cp")
	case files != nil:
		b.findings = append(b.findings, leadingNote("data/layer", r.Old.String(), loses+human.Few(files, 3)))
	}
	return old, nil
}

// plan runs the update's steps backwards. Each group is all-or-nothing, so a failure brings the new image back.
func (r reversal) plan(env *actions.Env, engines Engines) (*actions.Plan, error) {
	raw, err := json.Marshal(r)
	if err != nil {
		return nil, err
	}
	p := &actions.Plan{
		ID:       r.Run,
		Kind:     rollbackID,
		Params:   raw,
		Parallel: 1,
		Restored: "The new image runs again. If the old image cannot start on the data, stop the container, restore its data, and roll back again.",
	}

	var returning []fleet.Target
	undoing := &actions.Plan{Undo: true, Origin: &actions.RunRecord{ID: r.Run}, Recorded: []actions.StepRecord{}}
	for i, group := range r.Groups {
		g := newGroupGate(env, engines, undoing, fmt.Sprint("rollback ", i+1), group)
		steps, err := g.planSteps()
		if err != nil {
			return nil, err
		}

		for _, step := range slices.Backward(steps) {
			if reversedNames[step.Key] != "" {
				p.Steps = append(p.Steps, r.reverse(g, step))
			}
		}
		for _, m := range group {
			p.Targets = append(p.Targets, r.Present[m.target().ID])
			if m.Recreates != nil {
				returning = append(returning, m.target())
			}
		}
	}

	keepOrder(p.Steps)
	p.Title = "roll back the update of " + subject(returning, "container")
	return p, nil
}

// reversedNames has the steps of an update that a rollback must undo, by key.
var reversedNames = map[string]string{
	"hide":       "show the old container to Compose again",
	"start":      "stop it",
	"rename-new": "set the new container aside",
	"rename-old": "give the old container its name",
	"policy":     "turn on the restart policy of the old container",
	"stop":       "start it, and check that it works",
	"create":     "remove the new container",
}

// reverse returns the step that does the undo of another.
func (r reversal) reverse(g *groupGate, s actions.Step) actions.Step {
	t := r.Present[s.Target.ID]
	on := func(effects []actions.Effect) (moved []actions.Effect) {
		for _, e := range effects {
			e.Target = t
			moved = append(moved, e)
		}
		return moved
	}

	back := actions.Step{
		Key:          "undo-" + s.Key,
		Name:         t.String() + ": " + reversedNames[s.Key],
		Target:       t,
		Timeout:      s.Timeout,
		ShowsWithin:  actions.DefaultStepTimeout,
		Together:     g.name,
		Requires:     s.UndoRequires,
		Done:         s.Undone,
		Do:           s.Undo,
		Effects:      on(s.UndoEffects),
		UndoRequires: append(s.Requires, g.newContainersExist()),
		Undone:       s.Done,
		Undo:         s.Do,
		UndoEffects:  on(s.Effects),
	}
	if kept, isReplaced := r.Kept[s.Target.ID]; isReplaced {
		back.AddEffectsBothWays(actions.Changes.On(kept)...)
	}
	for _, x := range g.recreates {
		back.Requires = append(back.Requires, x.unclaimed())
	}

	if s.Undone == nil {
		back.Done = func(ctx context.Context) (bool, error) {
			inEffect, err := s.Done(ctx)
			if errors.As(err, new(actions.Observed)) {
				err = nil
			}
			return !inEffect && err == nil, err
		}
	}
	if s.Key == "create" {
		back.Together = ""
		back.Unbroken = g.name
		back.Undo = nil
		back.Final = "to get its image again, recreate it"
	}
	return back
}

func (g *groupGate) newContainersExist() actions.Precondition {
	return actions.Precondition{Text: "the new containers still exist", Holds: func(ctx context.Context) error {
		for _, x := range g.recreates {
			if c, err := x.fresh(ctx); c == nil {
				return cmp.Or(err, advice.Errorf("it has been removed; run %s", advice.Command("containers recreate", x.Old.String())))
			}
		}
		return nil
	}}
}
