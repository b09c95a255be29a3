package backup

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"ringside/actions"
	"ringside/actions/services"
	"ringside/actions/services/data"
	"ringside/actions/services/lock"
	"ringside/actions/services/swap"
	"ringside/backends/base/human"
	"ringside/backends/base/sanitize"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
)

// restorer is one execution of a restore.
type restorer struct {
	restoring
	copier
	writers writerGroup
	plan    *actions.Plan

	isPresentSaved bool            // by this execution
	checked        *folder         // the saved data
	halfLoaded     map[string]bool // by step; the application must not start on such data
	loaded         map[string]bool // by step
}

// plan puts everything from the stop to the start into one group, so a failure brings the present data back.
func (p restoring) plan(env *actions.Env, w services.World, s fleet.Service) (*actions.Plan, error) {
	for _, place := range p.places() {
		if !slices.Contains(s.Engines, place.Engine) {
			return nil, fmt.Errorf("%s is no longer an engine of %s", place.Engine, s.Name)
		}
	}

	raw, err := json.Marshal(p)
	plan := &actions.Plan{ID: p.Run, Kind: RestoreID, Title: "restore " + s.Name + " from " + sanitize.Line(filepath.Base(p.Dir)), Params: raw,
		Targets: []fleet.Target{s.Target()}, Parallel: 1, Mutex: lock.Lock{World: w, Service: s, Takeover: p.Takeover}}
	plan.Outcome = "Users of " + s.Name + " get no answer during the restore. They lose everything written since the backup."
	r := &restorer{restoring: p, copier: copier{w, env, s}, plan: plan, halfLoaded: map[string]bool{}, loaded: map[string]bool{}}
	r.writers = writerGroup{p.downtime, r.copier}

	group := []actions.Step{r.beginStep(), r.stopStep()}
	if p.Safety != "" {
		plan.Restored = s.Name + " runs with its previous data."
		group = append(group, r.saveStep())
	}
	if p.Earlier.Unfinished {
		plan.Restored = s.Name + " stays stopped, since an earlier restore has not finished."
	}
	for _, l := range p.Loads {
		group = append(group, r.loadStep(l))
	}
	group = append(group, r.endStep(), r.startStep())
	for i := range group {
		group[i].Together = "restore"

		// Once the service has run on the restored data, a resume only checks. A deploy may have replaced
		// its containers since, and a failed start would bring the old data back.
		skipIf(&group[i], func() bool { return hasSucceeded(plan, "start") })
	}

	var checks []actions.Step
	if p.Snapshot != "" {
		checks = append(checks, r.fetchStep())
	}
	checks = append(checks, r.checkStep())
	if p.Verify {
		checks = append(checks, r.verifyStep())
	}
	plan.Steps = slices.Concat(checks, group, []actions.Step{r.healthStep()})
	for i := range plan.Steps {
		plan.Steps[i].Target = s.Target()
		plan.Steps[i].Timeout = copyLimit
	}
	swap.DeclareWorkOn(env, s, plan.Steps)
	return plan, err
}

// hasSucceeded reports whether an earlier execution has finished a step, and has not undone it.
func hasSucceeded(plan *actions.Plan, key string) bool {
	return slices.ContainsFunc(plan.Recorded, func(s actions.StepRecord) bool {
		return s.Key == key && s.Status == actions.Succeeded && !s.Undoing
	})
}

// skipIf makes a step count as done whenever a condition holds.
func skipIf(step *actions.Step, holds func() bool) {
	isDone := step.Done
	step.Done = func(ctx context.Context) (bool, error) {
		if holds() {
			return true, nil
		}
		return isDone(ctx)
	}

	if step.Undone == nil { // which would be the opposite of the new Done
		step.Undone = func(ctx context.Context) (bool, error) {
			done, err := isDone(ctx)
			if errors.As(err, new(actions.Observed)) {
				err = nil
			}
			return !done && err == nil, err
		}
	}
}

// loaderOf returns that of the backup to be restored.
func (r *restorer) loaderOf(from *folder, pr actions.Progress) loader {
	if r.IsCopy {
		return loader{r.copier, from, pr, asCopy}
	}
	return loader{r.copier, from, pr, asItWas}
}

func (r *restorer) open() (*folder, error) {
	from, err := openFolder(r.Dir)
	if err == nil && from.sums[manifestFile] != r.Sum {
		return nil, fmt.Errorf("%s is another backup now; make a new plan", r.Dir)
	}
	return from, err
}

func (r *restorer) checkStep() actions.Step {
	return services.Check(actions.Step{Key: "check", Name: "check the backup's files, and the tools that load them"}, func(ctx context.Context, pr actions.Progress) error {
		from, err := r.open()
		if err != nil {
			return err
		}
		err = from.check(ctx, pr)
		if errors.Is(err, errDamaged) && from.has(copiedFile) && r.Snapshot == "" {
			return actions.Stale(fmt.Errorf("%w. To use its off-site copy, move %s away, and restore %s", err, r.Dir, filepath.Base(r.Dir)))
		} else if err != nil {
			return err
		}
		return r.checkTools(ctx)
	})
}

// verifyStep finds a dump that does not load while the service still runs. Later would be too late:
// the dump of the present data often fails for the same reason.
func (r *restorer) verifyStep() actions.Step {
	return services.Check(actions.Step{Key: "verify", Name: "try its databases in throwaway containers"}, func(ctx context.Context, pr actions.Progress) error {
		from, err := r.open()
		if err != nil {
			return err
		}

		for _, l := range r.Loads {
			if !l.To.IsServer() || r.wasLoaded(l) {
				continue
			}
			it := from.Items[l.Item]
			it.Source = l.To
			if err := r.loaderOf(from, pr).verifyServer(ctx, it); lacksRoom(err) {
				return advice.Errorf("not enough space to test %s: %w; free some space, or add %s", l.To, err, advice.Flag("without-verifying"))
			} else if err != nil {
				return fmt.Errorf("%s: %w. A dump needs the database version that made it, or a later one. If only the temporary container is at fault, add --without-verifying", l.To, err)
			}
		}
		return nil
	})
}

// wasLoaded reports whether an earlier execution has finished a load. The data itself does not show it.
func (r *restorer) wasLoaded(l load) bool { return hasSucceeded(r.plan, l.key()) }

func (r *restorer) isLoaded(l load) bool { return r.loaded[l.key()] || r.wasLoaded(l) }

// isIncomplete reports whether the data is neither all of the backup's, nor all as it was.
func (r *restorer) isIncomplete() bool {
	if r.Safety != "" {
		return len(r.halfLoaded) > 0
	}

	// No load can be undone.
	first, last := r.Loads[0], r.Loads[len(r.Loads)-1]
	begunEarlier := slices.ContainsFunc(r.plan.Recorded, func(s actions.StepRecord) bool { return s.Key == first.key() && s.Acted })
	hasBegun := begunEarlier || len(r.halfLoaded) > 0 || r.isLoaded(first)
	return hasBegun && !r.isLoaded(last)
}

func (l load) key() string { return fmt.Sprint("load/", l.Item) }

func (r *restorer) stopStep() actions.Step {
	step := actions.Step{Key: "stop", Name: "stop " + human.Count(len(r.Writers), "container"), ShowsWithin: time.Minute,
		Done: func(ctx context.Context) (bool, error) {
			if r.wasLoaded(r.Loads[len(r.Loads)-1]) {
				return true, nil
			}
			return r.writers.areStopped(ctx)
		},
		Requires: []actions.Precondition{{Text: "the current data can be saved", Holds: func(context.Context) error {
			if r.Safety != "" && exists(r.Safety) {
				return errors.New("the service has run since its data was saved; start a new restore")
			}
			return nil
		}}},
		Do: r.writers.stop, Undo: r.startWriters, Undone: r.writers.areRunning, UndoRequires: []actions.Precondition{r.isLatest()}}
	step.Commits = true
	step.Effects = actions.TakesDown.InManner(actions.WithService, r.Writers...)

	if r.Earlier.Unfinished { // an undo brings back incomplete data
		return services.Stays(step)
	}
	step.UndoEffects = actions.Starts.InManner(actions.WithService, r.Writers...)
	return step
}

// noWriterBut is a precondition that nothing uses the data, except for some containers.
func (r *restorer) noWriterBut(known []fleet.Target) actions.Precondition {
	return actions.Precondition{Text: "nothing else writes to the data", Holds: func(ctx context.Context) error {
		found, err := data.Read(ctx, r.world, r.service)
		if err != nil {
			return err
		}
		for _, c := range findUsers(found, r.places()) {
			if !slices.ContainsFunc(known, func(t fleet.Target) bool { return t.ID == c.ID }) {
				return fmt.Errorf("%s has started in the meantime; start a new restore. The earlier data is in %s", c.Name, cmp.Or(r.Safety, "no backup"))
			}
		}
		return nil
	}}
}

// savePresent saves what the loads replace.
func (r *restorer) savePresent(ctx context.Context, pr actions.Progress, dir string) error {
	found, err := data.Read(ctx, r.world, r.service)
	if err != nil {
		return err
	}

	var items []Item
	for _, l := range r.Loads {
		items = append(items, Item{Source: l.To, wanted: l.Only})
	}

	isReplaced := func(gap Gap) bool { return gap.Cure != byExcept } // a hidden database stays
	whole := saver{copier: r.copier, found: found, pr: pr, isFatal: isReplaced, isAnySize: true, inUse: r.Dir}
	_, err = whole.save(ctx, items, dir)
	whole.floor.noteDeleted()
	r.isPresentSaved = err == nil
	return err
}

func (r *restorer) saveStep() actions.Step {
	return services.Stays(actions.Step{Key: "save", Name: "save the present data", Requires: []actions.Precondition{r.noWriterBut(nil)},
		Done: func(context.Context) (bool, error) { return exists(r.Safety), nil },
		Do: func(ctx context.Context, pr actions.Progress) error {
			if err := r.savePresent(ctx, pr, r.Safety); err != nil {
				return actions.NothingDone(fmt.Errorf("%w; to restore anyway, add --without-saving and --override", err))
			}
			return nil
		}})
}

func (r *restorer) loadStep(l load) actions.Step {
	replace := func(ctx context.Context, from loader, it Item) error {
		r.halfLoaded[l.key()] = true
		if err := from.load(ctx, it, l.To); err != nil {
			return err
		}
		delete(r.halfLoaded, l.key())
		return nil
	}

	overwrites := actions.Changes.InManner(actions.ByOverwrite, l.Objects...)

	step := actions.Step{
		Key:      l.key(),
		Name:     "restore " + l.To.String(),
		Requires: []actions.Precondition{r.noWriterBut(nil)},
		Effects:  overwrites,
		Final:    "the current data is not saved",
		Done:     func(context.Context) (bool, error) { return r.isLoaded(l), nil },
		Do: func(ctx context.Context, pr actions.Progress) error {
			from, err := r.open()
			if err == nil {
				err = r.saveLaterWrites(ctx, pr)
			}
			if err == nil {
				err = replace(ctx, r.loaderOf(from, pr), from.Items[l.Item])
			}
			r.loaded[l.key()] = err == nil
			return err
		}}
	if r.Safety == "" {
		step.Effects = append(step.Effects, actions.Destroys.InManner(actions.ByReplacement, dataOf(r.service))...)
		return step
	}

	step.UndoEffects = overwrites
	return withUndo(step, func(ctx context.Context, pr actions.Progress) error {
		r.halfLoaded[l.key()] = true
		saved, err := r.openSafety(ctx, pr)
		if err == nil {
			err = r.isLatest().Holds(ctx)
		}
		if err == nil {
			err = r.saveLaterWrites(ctx, pr)
		}
		if err == nil {
			err = r.noWriterBut(nil).Holds(ctx)
		}
		if err == nil {
			err = replace(ctx, loader{r.copier, saved, pr, asItWas}, saved.Items[slices.IndexFunc(saved.Items, func(it Item) bool { return it.Is(l.To) })])
		}
		if err != nil {
			return fmt.Errorf("the earlier data is in %s: %w", r.Safety, err)
		}
		return nil
	})
}

// openSafety returns the saved data, once it is known to be whole.
func (r *restorer) openSafety(ctx context.Context, pr actions.Progress) (*folder, error) {
	if r.checked != nil {
		return r.checked, nil
	}
	saved, err := openFolder(r.Safety)
	if err != nil {
		return nil, err
	}

	for _, place := range r.places() {
		if !slices.ContainsFunc(saved.Items, func(it Item) bool { return it.Is(place) }) {
			return nil, fmt.Errorf("%s lacks %s", r.Safety, place)
		}
	}
	if err := saved.check(ctx, pr); err != nil {
		return nil, err
	}
	r.checked = saved
	return saved, nil
}

func (r *restorer) startStep() actions.Step {
	step := services.Repeatable(r.service, "start", "start "+human.Count(len(r.Writers), "container"), r.startWriters)
	step.Effects = actions.Starts.InManner(actions.WithService, r.Writers...)
	if r.Safety == "" {
		return step
	}

	step.UndoEffects = actions.TakesDown.InManner(actions.WithService, r.Writers...)
	step.UndoRequires = []actions.Precondition{r.noWriterBut(r.Writers)}
	return withUndo(step, r.prepareRollback)
}

// withUndo gives a step an undo that can be repeated, and counts as undone once that has succeeded.
func withUndo(step actions.Step, undo func(context.Context, actions.Progress) error) actions.Step {
	undone := false // used by a single lane, so no race
	step.Undone = func(context.Context) (bool, error) { return undone, nil }
	step.Undo = func(ctx context.Context, pr actions.Progress) error {
		err := undo(ctx, pr)
		undone = err == nil
		return err
	}
	return step
}

// verifySafety keeps a rollback from emptying a working database for a dump that does not load.
func (r *restorer) verifySafety(ctx context.Context, pr actions.Progress, saved *folder) error {
	for _, it := range saved.Items {
		if !it.IsServer() {
			continue
		}
		if err := (loader{r.copier, saved, pr, asItWas}).verifyServer(ctx, it); lacksRoom(err) {
			pr.Log("not checked: whether the earlier data of %s loads: %v", it.Source, err)
		} else if err != nil {
			untried := advice.Command("services restore", r.Service, r.Safety).WithFlag("without-verifying")
			return advice.Errorf("the earlier data of %s does not load: %w. The service keeps the restored data. If only the temporary container is at fault, run %s", it.Source, err, untried)
		}
	}
	return nil
}

// prepareRollback stops the writers, and saves what they have written since the restore.
func (r *restorer) prepareRollback(ctx context.Context, pr actions.Progress) error {
	saved, err := r.openSafety(ctx, pr)
	if err != nil {
		return err
	}
	if r.plan.Undo && r.Verify {
		if err := r.verifySafety(ctx, pr, saved); err != nil {
			return actions.NothingDone(err)
		}
	}
	if err := r.writers.stop(ctx, pr); err != nil || !r.plan.Undo {
		return err
	}

	if err := r.saveBeforeOverwriting(ctx, pr); err != nil {
		return errors.Join(err, r.startWriters(ctx, pr))
	}
	return nil
}

func (r *restorer) healthStep() actions.Step {
	return services.Check(actions.Step{Key: "healthy", Name: "check that " + r.Service + " is up"}, func(ctx context.Context, pr actions.Progress) error {
		lines := r.describeResult()
		if !hasSucceeded(r.plan, "healthy") { // otherwise the run has paused for its pages, which the runner asks again
			unchecked, err := r.writers.checkSite(ctx)
			if err != nil {
				pr.Log("%s", strings.Join(lines, "\n"))
				return fmt.Errorf("the data is restored, but %s does not work: %w", r.Service, err)
			}
			lines = append(lines, unchecked...)
		}

		pr.Note(actions.Notes{actions.NoteVerdict: lines})
		return nil
	})
}

func (r *restorer) describeResult() []string {
	lines := []string{"Restored: " + data.Describe(r.places()) + "."}
	if r.Passed != nil {
		lines = append(lines, "Passed over for "+filepath.Base(r.Dir)+": "+human.Few(r.Passed, 3)+".")
	}
	if r.Safety != "" {
		lines = append(lines, "The data from before is in "+r.Safety)
	}
	if from, err := r.open(); err == nil {
		lines = append(lines, describeLeftOut(append(dropOutside(from.LeftOut), r.Outside...))...)
	}
	for _, text := range r.Kept {
		lines = append(lines, "Not restored: "+text+".")
	}

	if r.service.Has(fleet.Job) && !r.Fits {
		lines = append(lines, "The data may lack the live release's migration. To run that: "+services.RedeployLine(r.env.Fleet, r.service))
	}
	return lines
}
