package containers

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"ringside/actions"
	"ringside/backends/docker"
)

// RecreateID is the kind of all updates.
const RecreateID = "container.recreate"

// noteBadStart marks a step at which a container did not come up. It is stored.
const noteBadStart = "bad-start"

// blamingImage makes a step note its failure, unless that is due to a cancel or a lost connection.
func blamingImage(step actions.Step, e *docker.Engine) actions.Step {
	do := step.Do
	step.Do = func(ctx context.Context, pr actions.Progress) error {
		err := do(ctx, pr)
		if err == nil || errors.Is(ctx.Err(), context.Canceled) {
			return err
		}

		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), readLimit)
		defer cancel()
		if _, _, silent := e.Ping(ctx); silent == nil {
			pr.Note(actions.Notes{noteBadStart: {"yes"}})
		}
		return err
	}
	return step
}

// isBadStart allows for an undo that was cut short, after which the step no longer shows as failed.
func isBadStart(s actions.StepRecord) bool {
	return s.Notes[noteBadStart] != nil && (s.Status == actions.Failed || s.Undoing)
}

// outcome is what became of one container in a run.
type outcome int

const (
	undecided outcome = iota
	installed
	failedToStart
	undone
)

// attempt is one container's part in a recorded run.
type attempt struct {
	*recreation
	outcome
	run   string
	ended time.Time

	group          []member
	conflicts      []string // see noteConflicts
	undecided      []string // see noteUndecided
	hasReturnedTag bool     // see noteTagReturned
	stayed         []string // the places of the files that did not come along
	leftData       bool     // see noteOnlyCopy; also if that is unknown
	wasDropped     bool     // from an update of several that has failed

	hasFailedRun  bool
	isUnversioned bool // its run chose the files to carry by a rule that this version does not know
}

func (a attempt) isRejected() bool {
	return a.Offered != "" && (a.outcome == failedToStart || a.outcome == undone)
}

func (a attempt) fate() string {
	if a.outcome == undone {
		return "was rolled back in run " + a.run
	}
	return "failed in run " + a.run
}

// history holds attempts, oldest first. Within a run, the rejections are last.
type history []attempt

// rememberedRuns is how many updates a plan looks back.
const rememberedRuns = 1000

func (b *recreateBuilder) readHistory(ctx context.Context) error {
	if b.env.Ledger == nil {
		return nil
	}
	var runs []actions.RunRecord
	for _, kind := range []string{RecreateID, rollbackID} {
		some, err := b.env.Ledger.Runs(ctx, actions.RunQuery{Kind: kind, Limit: rememberedRuns})
		if err != nil {
			return fmt.Errorf("cannot read which images have failed before: %w", err)
		}
		runs = append(runs, some...)
	}
	b.history = historyOf(runs)
	return nil
}

func historyOf(runs []actions.RunRecord) (h history) {
	for _, run := range runs {
		var params struct {
			recreation
			update
		}
		if json.Unmarshal(run.Params, &params) != nil { // another account's are private
			continue
		}
		if params.Old.ID != "" {
			params.Groups = [][]member{{{Recreates: &params.recreation}}}
		}

		for _, group := range params.Groups {
			for _, m := range group {
				if m.Recreates != nil {
					h = append(h, attemptOf(run, m, group, params.Old.ID == ""))
				}
			}
		}
	}
	slices.SortStableFunc(h, func(a, b attempt) int { return cmp.Or(a.ended.Compare(b.ended), cmp.Compare(a.outcome, b.outcome)) })
	return h
}

func attemptOf(run actions.RunRecord, m member, group []member, isOneOfSeveral bool) attempt {
	a := attempt{recreation: m.Recreates, run: run.ID, ended: cmp.Or(run.Ended, run.Created)}
	if run.Kind == rollbackID {
		if run.Status == actions.Succeeded {
			a.outcome = undone
		}
		return a
	}

	a.group = group
	a.isUnversioned = run.Version == actions.Unversioned
	a.hasFailedRun = run.Status == actions.Failed
	a.outcome = outcomeOf(run, m, group)
	a.wasDropped = isOneOfSeveral && a.outcome == undecided && run.Status == actions.Failed && !run.Back
	for _, s := range run.Steps {
		if s.Target.ID == a.Old.ID {
			a.conflicts = append(a.conflicts, s.Notes[noteConflicts]...)
			a.undecided = append(a.undecided, s.Notes[noteUndecided]...)
			a.hasReturnedTag = a.hasReturnedTag || s.Notes[noteTagReturned] != nil
			a.stayed = append(a.stayed, s.Notes[noteDetails]...)
			if s.Notes[noteDetails] == nil {
				a.stayed = append(a.stayed, s.Notes[noteStaying]...)
			}
			isUnlisted := s.Key == keyListFiles && (s.Status != actions.Succeeded || s.Notes[noteUnlisted] != nil)
			a.leftData = a.leftData || isUnlisted || s.Notes[noteOnlyCopy] != nil
		}
	}
	return a
}

func lastStepOf(run actions.RunRecord, m member) (last actions.StepRecord) {
	for _, s := range run.Steps {
		if s.Target.ID == m.target().ID && (s.Key == "rename-new" || s.Key == "start") {
			last = s
		}
	}
	return last
}

// hasFailedGate blames the image whose rollback made the group work, and those that cannot be told from it.
func hasFailedGate(run actions.RunRecord, m member, group []member) bool {
	gateFailed := slices.ContainsFunc(run.Steps, func(s actions.StepRecord) bool {
		return isBadStart(s) && stepsOf(group, keyGate)(actions.Step{Key: s.Key, Target: s.Target})
	})
	deepest := slices.IndexFunc(group, func(o member) bool { return o.hasNewImage() && lastStepOf(run, o).Status == actions.RolledBack })
	return gateFailed && deepest >= 0 && m.movesWith(group[deepest])
}

// outcomeOf also blames a new image if a dependent with its old image did not come up again.
func outcomeOf(run actions.RunRecord, m member, group []member) outcome {
	last := lastStepOf(run, m)
	failed := func(other member) bool {
		return slices.ContainsFunc(run.Steps, func(s actions.StepRecord) bool {
			return s.Key != keyGate && s.Target.ID == other.target().ID && isBadStart(s)
		})
	}
	brokeDependent := slices.ContainsFunc(group, func(other member) bool {
		return (other.Restarts != nil || other.Recreates.Offered == "") && failed(other)
	})

	switch wasTakenBack := last.Status == actions.RolledBack; {
	case failed(m), wasTakenBack && (brokeDependent || hasFailedGate(run, m, group)):
		return failedToStart
	case wasTakenBack && run.Back:
		return undone
	case last.Status == actions.Succeeded && run.Status.Final() && !last.Undoing:
		return installed
	}
	return undecided
}

// rejected returns the images that have not been installed since they failed or were undone.
func (h history) rejected() map[string]attempt {
	found := map[string]attempt{}
	for _, a := range h {
		if a.isRejected() {
			found[a.Offered] = a
		} else if a.outcome == installed {
			delete(found, a.Offered)
		}
	}
	return found
}
