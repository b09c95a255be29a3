package changes

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"ringside/actions"
	"ringside/backends/base/retry"
	"ringside/backends/fleet"
	"ringside/backends/ssh/change"
	"ringside/backends/ssh/survey"
)

// outcome is what only a change can know of a host's units: whether it has kept their holds, and
// whether they have loaded its files.
type outcome struct {
	started, stale   []string
	held             []string // the stale units that are on hold
	reloadable       []string // the stale units that the change only reloads
	down             []string // the units that were up before, and are stopped without a hold
	disturbed        string   // a unit that was restarted or stopped despite a hold
	undoneInUse      []string // see findUndoneInUse
	notUndone        []string // what a rollback leaves, apart from files
	notRestored      []string // the files that it leaves
	nothingToRestore bool     // the change failed before it wrote a file
	broken           error
	facts            *survey.Facts
}

// inspect reads the units. A daemon may need a moment to reload, so one that appears broken is read
// again. unloaded has the unlisted units whose files are to count like those of listed ones.
func (x *hostStep) inspect(ctx context.Context, before map[string]int, unloaded unitFiles) (o outcome, err error) {
	holds, err := x.holds(ctx)
	if err != nil {
		return o, err
	}

	units := x.units(holds, unloaded)
	for try := 0; try == 0 || o.broken != nil && try < 5 && retry.Rest(ctx, x.set.patience/60, nil); try++ {
		o = outcome{}
		if o.facts, err = x.set.readUnits(ctx, x.name(), units); err != nil {
			return o, err
		}
		for i, spec := range units {
			x.addUnit(&o, spec, o.facts.Units[i], before, holds, unloaded)
		}
	}
	return o, nil
}

func (x *hostStep) addUnit(o *outcome, spec fleet.Unit, u survey.Unit, before map[string]int, holds change.Holds, unloaded unitFiles) {
	isIt := func(other fleet.Unit) bool { return other.Name == u.Name }
	listed := slices.ContainsFunc(x.store.Units[x.name()], isIt)
	ours := !listed || slices.ContainsFunc(x.watched(), isIt)
	held := holds[x.name()+"/"+u.Name] != ""
	pid, known := before[u.Name]
	changesItsFiles := slices.ContainsFunc(x.effects, func(e change.Effect) bool { return e.On(spec, change.File) })
	isStale := u.State == survey.Stale || (changesItsFiles && u.MayHaveLostFile())

	if ours && !held && (pid != 0 && u.State == survey.Stopped || died(u, x.running)) {
		o.down = append(o.down, u.Name)
	}
	switch {
	case held && known && pid == 0 && u.Life() != 0:
		o.started = append(o.started, u.Name)
	case held && known && pid != u.Life():
		o.disturbed = u.Name
	case !held && !ours:
	case u.State == survey.Unknown && listed:
		o.broken = fmt.Errorf("cannot check %s: %s", u.Name, u.Why)
	case !held && u.Rejected:
		o.broken = &actions.BrokenError{Why: describeRejection(u.Name)}
	case isStale && (listed || unloaded[u.Name] != nil):
		o.stale = append(o.stale, u.Name)
		if held || holds[x.name()] != "" {
			o.held = append(o.held, u.Name)
		} else if x.onlyReloads(spec) && !u.DaemonReloadDue && !strings.HasPrefix(u.File, "/etc/systemd/") {
			o.reloadable = append(o.reloadable, u.Name)
		}
	}
}

func describeRejection(unit string) string {
	return unit + " was reloaded, but rejected its configuration files; a restart may stop it"
}

func (x *hostStep) onlyReloads(u fleet.Unit) bool {
	restarts := func(e change.Effect) bool { return e.On(u, change.Start, change.Restart) && !e.Reload }
	return x.foresees(u, change.Restart) && !slices.ContainsFunc(x.effects, restarts)
}

// addFailed adds the other daemons that ran before a change, and have failed since.
func (o *outcome) addFailed(ranBefore []string) {
	for _, name := range ranBefore {
		if now, _ := o.facts.Service(name); now.Failed() && now.Listed == "" && !slices.Contains(o.down, name) {
			o.down = append(o.down, name)
		}
	}
}

// died reports whether a unit that had processes is now "active (exited)". That is all systemd
// says when the daemon of an init script dies.
func died(u survey.Unit, running []string) bool {
	return u.Sub == "exited" && slices.Contains(running, u.Name)
}

// log reports the outcome. down has the units to report as stopped.
func (o outcome) log(progress actions.Progress, down []string) {
	for _, unit := range o.held {
		progress.Log("%s keeps the old configuration while it is on hold", unit)
	}
	progress.Detail("checked the units")
	for _, unit := range o.started {
		progress.Log("started despite its hold: %s", unit)
	}
	owed := slices.DeleteFunc(slices.Clone(o.stale), func(unit string) bool { return slices.Contains(o.held, unit) })
	for _, unit := range owed {
		if slices.Contains(o.reloadable, unit) {
			progress.Log("needs a reload: %s", unit)
		} else {
			progress.Log("needs a restart: %s", unit)
		}
	}
	for _, unit := range down {
		progress.Log("still stopped: %s", unit)
	}

	notes := actions.Notes{actions.NoteStarted: o.started, actions.NoteOwed: owed, actions.NoteReload: o.reloadable, actions.NoteDown: down, actions.NoteUndoneInUse: o.undoneInUse}
	if o.notUndone != nil {
		notes = notes.With(actions.NoteNotUndone, o.notUndone...)
	}
	if o.notRestored != nil {
		notes = notes.With(actions.NoteNotRestored, o.notRestored...)
	}
	if o.nothingToRestore {
		notes = notes.With(actions.NoteNothingToUndo, "yes")
	}
	progress.Note(notes)
}
