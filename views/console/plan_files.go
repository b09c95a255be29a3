package console

import (
	"cmp"
	"context"
	"slices"
	"time"

	tea "charm.land/bubbletea/v2"

	"ringside/actions"
	"ringside/actions/planning/livestate"
	"ringside/backends/fleet"
	"ringside/views/screen"
)

// planFiles is what a plan is made from. It is immutable, since the dialog's commands use it.
type planFiles struct {
	files   Files // nil if nothing can change
	edition int
	fleet   *fleet.Fleet
	targets []fleet.Target
	limit   time.Duration // for reading them
}

// The time that a plan waits for a reload, and that the way back does.
const (
	reloadTime       = 20 * time.Second
	urgentReloadTime = 3 * time.Second
)

// filesRead is the state of a plan's files at one moment.
type filesRead struct {
	FileState
	inputs livestate.Stamp
}

// outdatedMsg says that the files of a plan have changed.
type outdatedMsg struct {
	d       *planDialog
	state   FileState
	changed string
}

// filesDueMsg is the result of a look at the files of a plan.
type filesDueMsg struct {
	d        *planDialog
	attempt  int
	outdated tea.Msg // or nil
}

func (f planFiles) read() filesRead {
	if f.files == nil {
		return filesRead{}
	}

	ctx, cancel := context.WithTimeout(context.Background(), f.limit)
	defer cancel()
	return filesRead{f.files.Check(ctx), livestate.StampInputs(f.fleet, f.targets)}
}

// findChanges returns an outdatedMsg if the files are no longer those that were read, and else nil.
func (d *planDialog) findChanges(was, now filesRead) tea.Msg {
	if now.Edition != d.source.edition || now.Broken != was.Broken {
		return outdatedMsg{d, now.FileState, "the configuration"}
	}
	if changed := was.inputs.Changes(now.inputs); changed != "" {
		return outdatedMsg{d, now.FileState, changed}
	}
	return nil
}

// watchFiles compares the files of a plan under review, or of one that could not be made, again and again.
func (d *planDialog) watchFiles() tea.Cmd {
	if !d.followsFiles() || d.source.files == nil {
		return nil
	}

	was := d.filesRead
	attempt := d.attempt
	return tea.Tick(filesPace, func(time.Time) tea.Msg { return filesDueMsg{d, attempt, d.findChanges(was, d.source.read())} })
}

// heedFiles withdraws a plan whose files have changed, unless its run has begun meanwhile.
func (d *planDialog) heedFiles(msg filesDueMsg) tea.Cmd {
	switch {
	case msg.d != d || msg.attempt != d.attempt || !d.followsFiles():
		return nil
	case msg.outdated == nil:
		return d.watchFiles()
	}

	d.phase = building
	d.question = nil
	return screen.Send(msg.outdated)
}

func (d *planDialog) followsFiles() bool { return d.awaitsConfirmation() && d.phase != building }

func (d *planDialog) awaitsConfirmation() bool {
	hasNoPlan := d.phase == refused && d.plan == nil
	return d.phase == building || d.phase == review || hasNoPlan
}

// warnOfBrokenFiles says that a plan is made from older files. That is never in the way back.
func warnOfBrokenFiles(p *actions.Plan, broken string) {
	if broken == "" {
		return
	}

	level := actions.Warn
	if p.Undo || p.TakesUsersBack() {
		level = actions.Note
	}
	p.AddFinding(actions.NewFinding("configuration/broken", level, "", "this plan uses the last good configuration, and may miss changes: "+broken))
}

// openOperation opens a plan dialog. describe is called again whenever the files have changed.
func (pl *planner) openOperation(describe func() operation) tea.Cmd {
	return pl.dialogs.open(pl.newDialog(describe), pl.followUp)
}

func (pl *planner) newDialog(describe func() operation) *planDialog {
	op := describe()
	d := newPlanDialog(op, pl.o.Runner, pl.o.ReadOnly, pl.o.Env.Now)
	d.describe = describe
	d.seen = &pl.overview.snap
	if op.approved != "" { // the plan is a colleague's
		return d
	}

	d.source = planFiles{files: pl.files.Files, edition: int(pl.files.edition.Load()), fleet: pl.o.Fleet, targets: op.targets, limit: reloadTime}
	if op.undo || op.action.Urgent {
		d.source.targets = nil
		d.source.limit = urgentReloadTime
	}
	return d
}

// planAgain replaces a dialog, so that neither its pending results nor its typed confirmation count.
func (pl *planner) planAgain(old *planDialog, changed string) tea.Cmd {
	i := slices.IndexFunc(pl.dialogs.list, func(open dialog) bool { return open.Overlay == old })
	if i < 0 {
		return nil
	}

	d := pl.newDialog(old.describe)
	d.Restyle(old.theme)
	d.given = map[string]string{"reason": cmp.Or(old.form.value("reason"), old.given["reason"]), "override": old.given["override"]}
	if d.changed = old.changed; old.plan != nil {
		d.changed = changed
	}

	pl.dialogs.list[i].Overlay = d
	return d.Open()
}

// withCurrentCare returns targets that were chosen before a reload with the environment that they
// have now, where that calls for more care.
func (pl *planner) withCurrentCare(targets []fleet.Target) []fleet.Target {
	if pl.files.edition.Load() == 0 {
		return targets
	}

	environments := map[string]string{}
	for _, y := range pl.o.Systems {
		if y.Find != nil && slices.Contains(y.Kinds, targets[0].Kind) {
			for _, found := range y.Find(&pl.overview.snap) {
				environments[found.Target.Key()] = found.Target.Environment
			}
		}
	}

	targets = slices.Clone(targets)
	for i, t := range targets {
		now := environments[t.Key()]
		switch t.Kind {
		case fleet.KindHost, fleet.KindUnit:
			host, _ := pl.o.Fleet.Host(cmp.Or(t.Scope, t.Name))
			now = host.Environment
		case fleet.KindContainer, fleet.KindImage, fleet.KindVolume:
			engine, _ := pl.o.Fleet.Engine(t.Scope)
			now = cmp.Or(now, engine.Environment)
		}
		if now != "" && fleet.CareOf(now) > fleet.CareOf(t.Environment) {
			targets[i].Environment = now
		}
	}
	return targets
}
