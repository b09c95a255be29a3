package containers

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"ringside/actions"
	"ringside/actions/problem"
	"ringside/backends/base/sanitize"
	"ringside/backends/docker"
	"ringside/backends/docker/sharing"
	"ringside/backends/fleet/advice"
	"ringside/backends/watch"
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

	group      []member
	conflicts  []string // see noteConflicts
	stayed     []string // the places of the files that did not come along
	leftData   bool     // see noteOnlyCopy; also if that is unknown
	wasDropped bool     // from an update of several that has failed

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

// ifWithdrawn ends an advice. An update that finds nothing to do leaves no run, so it cannot end a problem.
const ifWithdrawn = "; if the image has been withdrawn: %s"

// RejectedImages reports the containers that stay on their image because the newer one was bad, or
// because a run could not get to them.
func RejectedImages(runs []actions.RunRecord, state *watch.State) (problems []problem.Problem) {
	var unsuccessful []actions.RunRecord
	for i := range runs {
		isFailedUpdate := runs[i].Kind == RecreateID && runs[i].Status != actions.Succeeded && !runs[i].Dismissed()
		if runs[i].Kind == rollbackID || isFailedUpdate {
			unsuccessful = append(unsuccessful, runs[i])
		}
	}

	told := map[string]bool{}
	for _, a := range slices.Backward(historyOf(unsuccessful)) {
		facts, _ := docker.Latest(state, a.Old.Scope)
		isBehind := a.isRejected() || (a.wasDropped && a.Offered != "")
		if facts == nil || !isBehind || told[a.Old.String()] {
			continue
		}
		told[a.Old.String()] = true

		c := sharing.Of(facts).Named(a.Old.Name)
		if c == nil || c.ImageID != a.OldImage {
			continue
		}

		release := c.Engine + "/" + cmp.Or(c.Project, c.ID) + "@" + a.Offered
		if told[release] {
			continue
		}
		told[release] = a.isRejected()

		if !a.isRejected() {
			why := "run " + a.run + " failed before its update was complete"
			if a.conflicts != nil {
				why = describeConflicts(a.conflicts)
			}
			p := problemOfSkip(c, why, a.ended)
			p.Advise("fix the cause, or review the update: %s"+ifWithdrawn, p.Advice, advice.Command("runs dismiss", a.run))
			problems = append(problems, p)
			continue
		}

		p := problem.Problem{ID: problem.ImageRejected.Of(a.Old.String()), Severity: problem.Warning, System: "docker", Subject: c.Target(), Since: a.ended,
			Text: "not updated: its new image " + a.fate(), Why: fmt.Sprintf("updates skip %s (%.19s)", docker.ShortImage(a.Ref), a.Offered)}
		if a.outcome == failedToStart && a.Compose {
			p.Why += "; `docker compose up` does not, unless you move the tag back with " + a.tagCommand() + ". " + tagIsShared
		}

		const tryAgain = "publish a fixed image, or try this one again: %s"
		if again := adviseImage(c, facts.Containers, a.Ref); a.hasFailedRun {
			p.Advise(tryAgain+ifWithdrawn, again, advice.Command("runs dismiss", a.run))
		} else {
			p.Advise(tryAgain, again)
		}
		problems = append(problems, p)
	}
	return problems
}

// AddSkipped adds the containers that unattended updates leave out, until somebody replaces them.
func AddSkipped(problems []problem.Problem, skips []actions.Skip, state *watch.State) []problem.Problem {
	for _, s := range skips {
		facts, _ := docker.Latest(state, s.Target.Scope)
		if facts == nil {
			continue
		}

		if c := sharing.Of(facts).Named(s.Target.Name); c != nil && c.ID == s.Target.ID {
			p := problemOfSkip(c, s.Finding.Text+" ["+actions.SpellKey(s.Finding.ID())+"]", s.Since)
			if s.Finding.ID() == findingOlder {
				p.Advise("if its release was withdrawn, follow the tag: %s", adviseImage(c, facts.Containers, c.Image+":"+c.Tag))
			}
			problems = append(slices.DeleteFunc(problems, func(o problem.Problem) bool { return o.ID == p.ID }), p)
		}
	}
	return problems
}

func problemOfSkip(c *docker.Container, why string, since time.Time) problem.Problem {
	t := c.Target()
	consequence, _, _ := strings.Cut(why, ", ")
	if open := strings.LastIndex(consequence, " ("); open > strings.LastIndex(consequence, ")") {
		consequence = consequence[:open]
	}

	p := problem.Problem{
		ID:       problem.UpdateSkipped.Of(t.String()),
		Severity: problem.Warning,
		System:   "docker",
		Subject:  t,
		Since:    since,
		Text:     sanitize.Line(fmt.Sprintf("not updated: %.100s", consequence)),
		Why:      sanitize.Line(why),
	}
	p.Advise("fix the cause, or review the update: %s", advice.Command("containers recreate", t.String()))
	return p
}
