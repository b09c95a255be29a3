package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"slices"

	"ringside/actions"
	"ringside/actions/reading/record"
	"ringside/actions/services"
	"ringside/actions/services/data"
	"ringside/actions/services/lock"
	"ringside/backends/base/human"
	"ringside/backends/docker"
	"ringside/backends/docker/dump"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
)

// Upgrade holds the parameters with which a replacement takes an SQL server to another major version.
type Upgrade struct {
	record.Upgrade
	downtime
	Server   data.Source    `json:"server"`
	Size     int64          `json:"size,omitempty"` // of its databases
	Old      fleet.Target   `json:"old"`
	Earlier  record.Restore `json:"earlier,omitzero"`
	Takeover []string       `json:"takeover,omitempty"`
}

// PlanUpgrade finds the server's writers, and says what will happen.
func PlanUpgrade(ctx context.Context, t *services.Findings, env *actions.Env, found *data.List, server data.Source, move record.Upgrade) *Upgrade {
	u := &Upgrade{Upgrade: move, Server: server, Old: data.Targets(found.Service, server)[0], Earlier: found.History.Restore}
	u.Server.Inner = nil // a database that needs no backup still has to move
	u.chooseWriters(t, env.Fleet, found, []data.Source{server})

	t.Add("replace/upgrade", actions.Warn, found.Name, "is down while a dump of %s is loaded into %s, in %s", u.Part, u.Version, u.To)
	t.Lead("replace/kept", found.Name, "%s is not changed; its settings, such as pg_hba.conf and ALTER SYSTEM, are not copied", u.describeKept())
	u.measure(ctx, t, found)
	return u
}

// measure sets the size, which the run compares with the new volume's disk.
func (u *Upgrade) measure(ctx context.Context, t *services.Findings, found *data.List) {
	ctx, cancel := context.WithTimeout(ctx, planLimit)
	defer cancel()

	var err error
	server := dump.Server{Engine: found.On(u.Engine).Engine, Container: u.Server.Container, Kind: u.Server.Kind}
	if u.Size, err = server.Measure(ctx); err != nil {
		t.Add("replace/room", actions.Warn, found.Name, "not checked: whether the server has room for a second copy: %s", fleet.Reason(err))
		return
	}

	need := secondCopy{kind: server.Kind, size: u.Size}.estimate()
	t.Add("replace/room", actions.Note, found.Name, "needs %s free on %s; with less, Ringside stops nothing", human.Size(need), u.Engine)
	home, _ := findHome(found.Service)
	if free, isKnown := findRoom(home); isKnown && free < u.Size {
		t.Add("replace/dump-room", actions.Warn, found.Name, "its dump may not fit: the databases take %s, and %s has %s free", human.Size(u.Size), home, human.Size(free))
	}
}

func (u Upgrade) describeKept() string { return cmp.Or(u.Kept, "the old container") }

// upgrader is one execution of an upgrade.
type upgrader struct {
	Upgrade
	copier
	engine  *docker.Engine
	writers writerGroup
	plan    *actions.Plan

	hasStoppedOld bool // so a copy that an earlier execution has made is out of date
}

const keyOpen = "open"

// AddTo weaves the upgrade into the plan that recreates the server's container with the new volume.
// Until the writers start, a failure brings the old server back.
func (u Upgrade) AddTo(plan *actions.Plan, env *actions.Env, w services.World, s fleet.Service) error {
	e, err := services.FindEngine(w, u.Engine)
	if err != nil {
		return err
	}
	c := copier{w, env, s}
	x := &upgrader{Upgrade: u, copier: c, engine: e, writers: writerGroup{u.downtime, c}, plan: plan}

	var steps []actions.Step
	for _, step := range plan.Steps {
		woven := x.surround(step)
		for _, added := range woven {
			if len(woven) > 1 {
				added.Target = step.Target
				added.Together = step.Together
			}
			if added.Together != "" {
				skipIf(&added, x.hasOpened)
			}
			steps = append(steps, added)
		}
	}

	plan.Steps = append(steps, x.openStep(), x.siteStep())
	plan.Restored = s.Name + " runs with its old database, which was not changed."
	plan.Mutex = lock.Lock{World: w, Service: s, Takeover: u.Takeover}
	return nil
}

// surround returns a step of the recreate with those that the upgrade adds around it.
func (x *upgrader) surround(step actions.Step) []actions.Step {
	switch step.Key {
	case "create":
		return []actions.Step{x.reserveStep(), step}
	case "stop":
		stop := step.Do
		step.Do = func(ctx context.Context, pr actions.Progress) error {
			x.hasStoppedOld = true
			return stop(ctx, pr)
		}
		return []actions.Step{x.tryStep(), x.beginStep(), x.closeStep(), step}
	case "start":
		return []actions.Step{x.copyStep(), step, x.endStep()}
	}
	return []actions.Step{step}
}

// hasOpened reports whether an earlier execution may have let writers reach the new server.
func (x *upgrader) hasOpened() bool {
	return slices.ContainsFunc(x.plan.Recorded, func(s actions.StepRecord) bool { return s.Key == keyOpen && !s.Started.IsZero() })
}

// onceStep returns a step that a resume repeats only if it has not succeeded.
func (x *upgrader) onceStep(key, name string, do func(context.Context, actions.Progress) error) actions.Step {
	step := services.Repeatable(x.service, key, name, do)
	step.Target = x.Old
	step.Timeout = copyLimit
	skipIf(&step, func() bool { return hasSucceeded(x.plan, key) && !x.hasStoppedOld })
	return step
}

func (x *upgrader) reserveStep() actions.Step {
	step := x.onceStep("reserve", "check that "+x.To+" is new", func(ctx context.Context, _ actions.Progress) error {
		if path.IsAbs(x.To) || x.engine.VolumeGone(ctx, x.To) { // a directory is named after the run
			return nil
		}
		return actions.NothingDone(actions.Stale(fmt.Errorf("the volume %s has been created in the meantime; make a new plan", x.To)))
	})

	return withUndo(step, func(ctx context.Context, pr actions.Progress) error {
		if x.plan.Continues() || path.IsAbs(x.To) { // somebody may have used it since the run stopped
			pr.Log("the files of %s stay in %s", x.Version, x.To)
		} else if err := x.engine.RemoveVolume(ctx, x.To); err != nil && !docker.IsNotFound(err) {
			pr.Log("the unused volume %s stays: %v", x.To, err)
		}
		return nil
	})
}

func (x *upgrader) tryStep() actions.Step {
	return withUndo(x.onceStep("try", "set "+x.Version+" up while the old one runs", x.setUpNewServer), x.removeTwin)
}

func (x *upgrader) copyStep() actions.Step {
	step := x.onceStep("copy", "load a dump into "+x.To, x.copyDatabases)
	step.Effects = actions.Changes.InManner(actions.ByOverwrite, x.Old)
	step.UndoEffects = step.Effects
	return withUndo(step, x.removeTwin)
}

// recordStep returns a step that changes the service's record, and changes it back.
func (x *upgrader) recordStep(key, name string, change, changeBack func(*record.History)) actions.Step {
	step := services.Repeatable(x.service, key, name, func(ctx context.Context, _ actions.Progress) error { return x.amendRecord(ctx, change) })
	return withUndo(step, func(ctx context.Context, _ actions.Progress) error { return x.amendRecord(ctx, changeBack) })
}

func (x *upgrader) beginStep() actions.Step {
	begin := func(h *record.History) {
		h.Restore = x.unfinished(x.Run, []data.Source{x.Server})
		h.Restore.Upgrades = x.Part
	}
	return x.recordStep("begin", "record that the data is moving", begin, x.releaseWriters)
}

func (x *upgrader) releaseWriters(h *record.History) {
	if h.Restore.Run == x.Run && h.Restore.Unfinished {
		h.Restore = x.Earlier
	}
}

func (x *upgrader) endStep() actions.Step {
	undone := x.Upgrade.Upgrade
	undone.Undone = true
	return x.recordStep("end", "record that the data is in "+x.To,
		func(h *record.History) { h.SetUpgrade(x.Upgrade.Upgrade) },
		func(h *record.History) { h.SetUpgrade(undone) })
}

func (x *upgrader) closeStep() actions.Step {
	step := actions.Step{
		Key:         "close",
		Name:        "stop " + human.Count(len(x.Writers), "writer"),
		Timeout:     writerLimit,
		Commits:     true,
		Effects:     actions.TakesDown.InManner(actions.WithService, x.Writers...),
		UndoEffects: actions.Starts.InManner(actions.WithService, x.Writers...),
		Done:        x.writers.areStopped,
		Do:          x.writers.stop,
	}

	return withUndo(step, func(ctx context.Context, pr actions.Progress) error {
		if hasSucceeded(x.plan, keyOpen) { // a deploy may have replaced them since
			return nil
		}
		return x.startWriters(ctx, pr)
	})
}

// startWriters first waits for the server, since an application may not try a second time.
func (x *upgrader) startWriters(ctx context.Context, pr actions.Progress) error {
	_, _ = awaitServer(ctx, dump.Server{Engine: x.engine, Container: x.Server.Container, Kind: x.Server.Kind}, restartLimit) // the site's test judges it
	return x.writers.start(ctx, pr)
}

// lateWrites marks the undo that leaves behind what users have written since an upgrade.
type lateWrites struct{ upgrade *upgrader }

func (x *upgrader) openStep() actions.Step {
	step := x.onceStep(keyOpen, "start "+human.Count(len(x.Writers), "writer"), func(ctx context.Context, pr actions.Progress) error {
		return errors.Join(x.startWriters(ctx, pr), x.amendRecord(ctx, x.releaseWriters))
	})
	step.Unbroken = x.plan.Steps[0].Together
	step.Effects = actions.Starts.InManner(actions.WithService, x.Writers...)
	step.UndoEffects = []actions.Effect{{Verb: actions.Changes, Target: x.service.Target(), Detail: lateWrites{x}}}
	return step
}

func (x *upgrader) siteStep() actions.Step {
	step := actions.Step{Key: "healthy", Name: "check that " + x.service.Name + " works", Target: x.Old, Timeout: copyLimit}
	return services.Check(step, func(ctx context.Context, pr actions.Progress) error {
		lines, err := x.writers.checkSite(ctx)
		if err != nil {
			return fmt.Errorf("%s does not work with %s: %w. To go back: %s", x.service.Name, x.Version, err, advice.Command("runs rollback", x.Run).Needing("override"))
		}

		moved := fmt.Sprintf("%s runs %s in %s. The old files stay in %s.", x.Part, x.Version, x.To, x.describeKept())
		if x.Named != x.To {
			moved += " Ringside always mounts the new files. If you run docker compose yourself, it mounts what the Compose file says."
		}
		pr.Note(actions.Notes{actions.NoteVerdict: append([]string{moved}, lines...)})
		return nil
	})
}

// UpgradeGuard blocks the rollback of an upgrade whose writers have started. It also blocks the
// rest of one whose service somebody else has brought back since.
func UpgradeGuard() actions.Guard {
	return actions.Guard{Name: "upgrade", Check: func(ctx context.Context, _ *actions.Env, p *actions.Plan) actions.Answer {
		var t services.Findings
		for _, late := range actions.DetailsOf[lateWrites](p) {
			if x := late.upgrade; x.hasOpened() {
				t.Add("upgrade/writes", actions.Block, x.service.Name, "goes back to the data from before %s; data written since then stays in %s", x.Version, x.To)
			}
		}

		x := findUpgrader(p)
		takesUpUnfinished := x != nil && p.Continues() && !x.hasOpened()
		if takesUpUnfinished && !p.Underway() && x.isOvertaken(ctx) {
			t.Add("upgrade/overtaken", actions.Block, x.service.Name, "has been brought back in another way, and would lose what was written since; to end this run: %s", advice.Command("runs dismiss", x.Run))
		}
		return actions.FoundIfAny(t)
	}}
}

// findUpgrader returns nil for any other plan.
func findUpgrader(p *actions.Plan) *upgrader {
	for _, step := range p.Steps {
		for _, e := range step.UndoEffects {
			if late, isIt := e.Detail.(lateWrites); isIt {
				return late.upgrade
			}
		}
	}
	return nil
}

// isOvertaken reports whether a restore has run since, or a backup has declared the data whole.
func (x *upgrader) isOvertaken(ctx context.Context) bool {
	estate, _ := services.ReadReachableEstate(ctx, x.world, x.service) // a silent engine fails the steps
	latest := estate.History.Restore
	if latest.Run == x.Run {
		return !latest.Unfinished
	}
	return latest.Run != "" && latest.Run != x.Earlier.Run
}
