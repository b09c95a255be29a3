package backup

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"ringside/actions"
	"ringside/actions/reading/record"
	"ringside/actions/services"
	"ringside/actions/services/data"
	"ringside/backends/base/sanitize"
	"ringside/backends/fleet/advice"
)

// amendRecord changes the service's record on each of its engines.
func (c copier) amendRecord(ctx context.Context, change func(*record.History)) error {
	for _, name := range c.service.Engines {
		e, err := services.FindEngine(c.world, name)
		if err == nil {
			err = services.Amend(ctx, e, c.service.Name, change)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// checkNoRestoreSince fails if a restore has begun or ended since a survey. One with an override
// does not wait for a running backup.
func (c copier) checkNoRestoreSince(ctx context.Context, found *data.List) error {
	estate, err := services.ReadReachableEstate(ctx, c.world, found.Service)
	if err != nil {
		return err
	}

	was, is := found.History.Restore, estate.History.Restore
	if is.Run != was.Run || is.Unfinished != was.Unfinished {
		return fmt.Errorf("the restore in run %s has changed the data meanwhile", is.Run)
	}
	return nil
}

var errIncomplete = errors.New("the data is incomplete")

func (r *restorer) recordUnfinished(ctx context.Context, _ actions.Progress) error {
	return r.amendRecord(ctx, func(h *record.History) { h.Restore = r.unfinished(r.Run, r.places()) })
}

func (r *restorer) recordFinished(ctx context.Context, _ actions.Progress) error {
	return r.amendRecord(ctx, func(h *record.History) {
		h.Restore = record.Restore{Run: r.Run, Jobs: r.Jobs}
		if h.Change.Run != "" { // what it knows of the data no longer holds
			h.Change.Migrated = nil
			h.Change.Private = false
			h.Change.Restoring = ""
			h.Change.Serial++
		}
	})
}

// recordUndone leaves the record to a later restore, if there is one.
func (r *restorer) recordUndone(ctx context.Context, _ actions.Progress) error {
	if r.isIncomplete() {
		return errIncomplete
	}

	return r.amendRecord(ctx, func(h *record.History) {
		switch {
		case h.Restore.Run != r.Run:
		case r.Earlier.Unfinished:
			h.Restore = r.Earlier
		default:
			h.Restore = record.Restore{Run: r.Run}
		}
	})
}

// isLatest is a precondition that no other restore has come in between. This run would resume or undo
// only some of the databases and volumes, and so mix two backups.
func (r *restorer) isLatest() actions.Precondition {
	return actions.Precondition{Text: "no other restore has run since", Holds: func(ctx context.Context) error {
		estate, err := services.ReadEstate(ctx, r.world, r.service)
		if err != nil {
			return err
		}
		if latest := estate.History.Restore.Run; r.isOvertakenBy(latest) {
			return actions.Stale(advice.Errorf(overtakenText, latest, advice.Command("runs dismiss", r.Run)))
		}
		return nil
	}}
}

const overtakenText = "the latest restore is run %s, so this run has nothing left to do; to end this run: %s"

func (p restoring) isOvertakenBy(latest string) bool {
	return !slices.Contains([]string{"", p.Run, p.Earlier.Run}, latest)
}

// refuseOvertaken says in the plan what isLatest would find in the run.
func refuseOvertaken(ctx context.Context, env *actions.Env, w services.World, plan *actions.Plan) (found services.Findings) {
	var p restoring
	if plan.Kind != RestoreID || !plan.Continues() || json.Unmarshal(plan.Params, &p) != nil {
		return nil
	}
	if !plan.Undo && hasSucceeded(plan, "start") { // a resume only checks
		return nil
	}

	s, _ := env.Fleet.Service(p.Service)                 // the plan has found it
	estate, _ := services.ReadReachableEstate(ctx, w, s) // the steps ask again
	if latest := estate.History.Restore.Run; p.isOvertakenBy(latest) {
		found.Refuse("restore/overtaken", s.Name, overtakenText, sanitize.Line(latest), advice.Command("runs dismiss", p.Run))
	}
	return found
}

func (r *restorer) beginStep() actions.Step {
	step := services.Repeatable(r.service, "begin", "record that the data is being replaced", r.recordUnfinished)
	step.Requires = []actions.Precondition{r.isLatest()}
	return withUndo(step, r.recordUndone)
}

func (r *restorer) endStep() actions.Step {
	step := services.Repeatable(r.service, "end", "record that the data is whole", r.recordFinished)
	if r.Safety == "" {
		return step
	}
	return withUndo(step, r.recordUnfinished)
}
