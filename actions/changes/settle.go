package changes

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"ringside/actions"
	"ringside/backends/base/human"
	"ringside/backends/base/retry"
	"ringside/backends/fleet"
	"ringside/backends/ssh/change"
	"ringside/backends/ssh/survey"
)

// outcome describes how a run changed a host's units.
type outcome struct {
	started, stale []string
	held           []string // the stale units that are on hold
	down           []string // the units that were up before, and are stopped without a hold
	disturbed      string   // a unit that was restarted or stopped despite a hold
	broken         error
	lives          map[string]int // of the change's units that are up and not on hold
	facts          *survey.Facts
}

// compare reads the state of the units. A daemon may need a moment to start, so a unit that
// appears broken is read again.
func (x *hostStep) compare(ctx context.Context, before map[string]int) (o outcome, err error) {
	holds, err := x.holds(ctx)
	if err != nil {
		return o, err
	}
	fed := x.watched()
	for try := 0; try == 0 || o.broken != nil && try < 5 && retry.Rest(ctx, x.set.patience/60, nil); try++ {
		facts, err := x.set.facts(ctx, x.name())
		if err != nil {
			return o, err
		}
		o = outcome{lives: map[string]int{}, facts: facts}
		for i, u := range facts.Units {
			spec := x.store.Units[x.name()][i]
			pid, known := before[u.Name]
			held, ours := holds[x.name()+"/"+u.Name] != "", slices.ContainsFunc(fed, func(f fleet.Unit) bool { return f.Name == u.Name })
			if ours && !held && u.Life() != 0 {
				o.lives[u.Name] = u.Life()
			}
			if ours && !held && (pid != 0 && u.State == survey.Stopped || died(u, x.running)) {
				o.down = append(o.down, u.Name)
			}
			switch {
			case held && known && pid == 0 && u.Life() != 0:
				o.started = append(o.started, u.Name)
			case held && known && pid != u.Life():
				o.disturbed = u.Name
			case !held && !ours:
			case u.State == survey.Unknown:
				o.broken = fmt.Errorf("cannot check %s: %s", u.Name, u.Why)
			case !held && died(u, x.running):
				o.broken = fmt.Errorf("%s has no process left after the change, although systemd calls it active", u.Name)
			case !held && u.Rejected:
				o.broken = fmt.Errorf("%s was reloaded, but did not accept its files; a restart may stop it", u.Name)
			case u.State == survey.Stale:
				if o.stale = append(o.stale, u.Name); held || holds[x.name()] != "" {
					o.held = append(o.held, u.Name)
				}
			case u.State == survey.Stopped && !held && !x.leavesStopped(spec) && (pid != 0 || x.foresees(spec, change.Start, change.Restart)):
				o.broken = fmt.Errorf("%s is not running after the change", u.Name)
			}
		}
	}
	return o, nil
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
	progress.Log("checked the units")
	for _, unit := range o.started {
		progress.Log("started despite its hold: %s", unit)
	}
	owed := slices.DeleteFunc(slices.Clone(o.stale), func(unit string) bool { return slices.Contains(o.held, unit) })
	for _, unit := range owed {
		progress.Log("needs a restart: %s", unit)
	}
	for _, unit := range down {
		progress.Log("still stopped: %s", unit)
	}
	progress.Note(actions.Notes{actions.NoteStarted: o.started, actions.NoteOwed: owed, actions.NoteDown: down})
}

// settled is like compare, but returns only once the units have stayed up for the settling time,
// or one has not.
func (x *hostStep) settled(ctx context.Context, before map[string]int) (outcome, error) {
	o, err := x.compare(ctx, before)
	lives := o.lives
	for end := time.Now().Add(x.settle); err == nil && o.fine() && len(lives) > 0 && time.Now().Before(end); {
		if !retry.Rest(ctx, min(2*time.Second, time.Until(end)), nil) {
			return o, ctx.Err()
		}
		o, err = x.compare(ctx, before)
		for _, u := range x.store.Fed(x.name()) {
			switch was, now := lives[u.Name], o.lives[u.Name]; {
			case err != nil, was == 0, now == was, now == 0 && x.leavesStopped(u):
			case now != 0 && was == before[u.Name] && x.foresees(u, change.Restart): // the change did not wait for its restart
				lives[u.Name], end = now, time.Now().Add(x.settle)
			default:
				o.broken = fmt.Errorf("%s did not stay up after the change", u.Name)
			}
		}
	}
	return o, err
}

func (o outcome) fine() bool { return o.broken == nil && o.started == nil && o.disturbed == "" }

// unwell returns why a host whose last run did not succeed cannot count as up to date, although
// nothing is left to change there. A daemon that keeps crashing is running most of the time.
func (s *Set) unwell(ctx context.Context, b *change.Store, run change.Run) error {
	host := run.Host.Spec().Name
	facts, err := s.facts(ctx, host)
	if err != nil {
		return err
	}
	for _, u := range facts.Units {
		ours := slices.ContainsFunc(b.Fed(host), func(f fleet.Unit) bool { return f.Name == u.Name })
		if ours && u.Life() != 0 && u.Age > 0 && u.Age < b.Change.Settling() {
			return fmt.Errorf("%s has not stayed up for %s since the change", u.Name, human.Span(b.Change.Settling()))
		}
	}
	return (&hostStep{set: s, run: run}).healthy(ctx)
}

// healthy logs in again and runs the change's health check, up to three times. The open connection
// would hide a change that locks Ringside out.
func (x *hostStep) healthy(ctx context.Context) (failed error) {
	for try := 0; try == 0 || failed != nil && try < 3 && retry.Rest(ctx, x.set.patience/60, nil); try++ {
		limited, cancel := context.WithTimeout(ctx, callLimit)
		if failed = x.run.Host.Verify(limited, 0); failed != nil {
			failed = fmt.Errorf("a new login fails since the change: %s; fix that on the host's console, since a rollback must log in too", why(failed))
		} else if !x.midway {
			if failed = x.run.Healthy(limited); failed != nil {
				failed = fmt.Errorf("the health check failed: %s", why(failed))
			}
		}
		cancel()
	}
	if failed != nil {
		return cmp.Or(ctx.Err(), failed)
	}
	return nil
}
