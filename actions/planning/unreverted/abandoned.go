// Package unreverted finds what runs have left paused, down, drained or broken, and compares that with the readings.
package unreverted

import (
	"slices"
	"strings"

	"ringside/actions"
	"ringside/actions/problem"
	"ringside/backends/base/human"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
)

// AbandonedRuns reports the runs that have left something, and those that wait for a person, unless all
// their targets have had a later successful run of their kind. runs are newest first.
func AbandonedRuns(runs []actions.RunRecord) (out []problem.Problem) {
	leftBy := map[string][]actions.Left{}
	for _, l := range actions.LeftByRuns(runs) {
		leftBy[l.Run.ID] = append(leftBy[l.Run.ID], l)
	}

	for i, run := range runs {
		if run.IsPoolChange && !run.Alive && leftBy[run.ID] != nil {
			out = append(out, describeColleaguesDrain(run, leftBy[run.ID]))
		}
		if run.Kind == "" || run.Alive {
			continue
		}

		left := leftBy[run.ID]
		if run.Status.Final() {
			var broken []actions.Left
			broken, left = splitOffBroken(left)
			if run.Back {
				broken = findBrokenAfterRollback(run, broken, runs[:i])
			}
			if len(broken) > 0 {
				out = append(out, brokenProblem(run, broken))
			}
		}

		waits := IsPaused(run) && !IsSuperseded(run, runs[:i])
		if !waits {
			left = followUpLosses(left, runs[:i])
		}
		if waits || len(left) > 0 {
			p := abandonedProblem(run)
			p.Left = left
			p.OnlyIfLeft = !waits
			if !waits && run.PausedForLosses() && !run.HasOtherVersion() {
				p.Advise("if it works again, dismiss the run; to check it: %s", run.Continuation())
			}
			out = append(out, p)
		}
	}
	return out
}

// describeColleaguesDrain is for a run that only its own account can continue.
func describeColleaguesDrain(run actions.RunRecord, left []actions.Left) problem.Problem {
	return problem.Problem{
		ID:         problem.Runs.Symptom("abandoned").Of(run.ID),
		System:     "runs",
		Severity:   problem.Warning,
		Subject:    RunTarget(run),
		Since:      run.Created,
		Text:       run.Actor.User + "'s run: " + run.Title,
		Why:        "it was started by another account",
		Do:         "ask " + run.Actor.User + " to resume it or roll it back",
		OnlyIfLeft: true,
		Left:       left,
	}
}

// findBrokenAfterRollback keeps the losses of hosts only if the rollback was judged, and has failed.
// Otherwise the change itself reports the restarts that they need.
func findBrokenAfterRollback(run actions.RunRecord, broken []actions.Left, later []actions.RunRecord) []actions.Left {
	wasJudged := slices.ContainsFunc(run.Steps, func(s actions.StepRecord) bool { return s.Notes[actions.NoteJudgedBack] != nil })
	if !wasJudged || run.Status == actions.RolledBack {
		broken = slices.DeleteFunc(broken, func(l actions.Left) bool { return l.Target.Kind == fleet.KindHost })
	}
	return followUpLosses(broken, later)
}

// followUpLosses returns what a run has broken and later runs have not fixed. Of a container's losses, it
// keeps only sites and pages: the engine's readings report the rest as problems of their own. A later success
// fixes a site only if that run has requested it. What is broken on hosts is left to package health.
func followUpLosses(left []actions.Left, later []actions.RunRecord) (standing []actions.Left) {
	isSettled := func(thing string) bool { // such as "site https://shop.example"
		_, name, _ := strings.Cut(thing, " ")
		asksIt := func(s actions.StepRecord) bool {
			isDoubted := slices.ContainsFunc(s.Notes[actions.NoteUncompared], func(note string) bool { return strings.HasPrefix(note, thing) })
			return slices.Contains(s.Notes[actions.NoteAsked], name) && !isDoubted
		}
		foundItWorking := func(r actions.RunRecord) bool {
			return r.Status == actions.Succeeded && slices.ContainsFunc(r.Steps, asksIt)
		}
		return !isSeenByUsers(thing) || slices.ContainsFunc(later, foundItWorking)
	}

	for _, l := range left {
		if l.Broken != nil && l.Target.Kind != fleet.KindHost {
			l.Broken = slices.DeleteFunc(slices.Clone(l.Broken), isSettled)
			l.NeedsProof = true
			if !l.Run.IsMarkedLasting() { // it has recorded no requests, so no later run could end the problem
				l.Broken = nil
			}
		}
		if !l.IsOver() {
			standing = append(standing, l)
		}
	}
	return standing
}

func splitOffBroken(left []actions.Left) (broken, rest []actions.Left) {
	for _, l := range left {
		if l.Broken != nil {
			broken = append(broken, actions.Left{Run: l.Run, Target: l.Target, Broken: l.Broken})
		}
		l.Broken = nil
		if !l.IsOver() {
			rest = append(rest, l)
		}
	}
	return broken, rest
}

func brokenProblem(run actions.RunRecord, broken []actions.Left) problem.Problem {
	var lines []string
	for _, l := range broken {
		lines = append(lines, l.Target.Name+": "+human.Few(l.Broken, 3))
	}
	slices.Sort(lines)

	p := problem.Problem{
		ID:         problem.Runs.Symptom("broke").Of(run.ID),
		System:     "runs",
		Severity:   problem.Warning,
		Subject:    RunTarget(run),
		Since:      run.Ended,
		Text:       "left something broken: " + run.Title,
		Why:        human.Few(lines, 3),
		OnlyIfLeft: true,
		Left:       broken,
	}

	next := run.Continuation()
	// If the target is not a host, a rollback has failed. Another attempt may fail too, so advise dismissing the run.
	cannotResume := run.HasOtherVersion() && !run.Back
	if broken[0].Target.Kind != fleet.KindHost || cannotResume {
		next = advice.Command("runs dismiss", run.ID)
	}
	p.Advise("once it is fixed, or to accept the failure: %s", next)
	return p
}

func abandonedProblem(run actions.RunRecord) problem.Problem {
	p := problem.Problem{
		ID:       problem.Runs.Symptom("abandoned").Of(run.ID),
		System:   "runs",
		Severity: problem.Warning,
		Subject:  RunTarget(run),
		Since:    run.Ended,
		Text:     "abandoned run: " + run.Title,
		Why:      "the process of " + run.Actor.User + " on " + run.Actor.Host + " ended before the run did",
	}

	if changes := run.Paused(); len(changes) > 0 {
		p.Text = "paused run: " + run.Title
		p.Why = changes[0]
	}
	if run.Status.Final() {
		p.Text = string(run.Status) + " run: " + run.Title
		p.Why = run.Error
	}
	if isPausedAtHost(run) {
		p.Text = "paused run: " + run.Title
	}

	switch {
	case IsBuiltElsewhere(run):
		p.Advise("only the machine that started it can resume it; start it again from here, or dismiss it: %s", advice.Command("runs dismiss", run.ID))
	case run.Back:
		p.Advise("finish the rollback: %s", run.Continuation())
	case run.HasOtherVersion():
		p.Why += "; it cannot be resumed, because " + run.DescribeVersion()
		adviseRemedy(&p, run, nil)
	case run.CanUndo():
		p.Advise("roll it back, or continue: %s", run.Continuation())
	default:
		p.Advise("dismiss it, or continue: %s", run.Continuation())
	}
	return p
}

// IsBuiltElsewhere reports whether a run builds from another machine's files. Only that machine can resume it
// or roll it back.
func IsBuiltElsewhere(run actions.RunRecord) bool {
	builds := func(s actions.StepRecord) bool { return s.Target.Kind == fleet.KindBuild }
	return run.Elsewhere != "" && slices.ContainsFunc(run.Steps, builds)
}

// RunTarget returns a run as a subject. It is in production if any of its targets is.
func RunTarget(run actions.RunRecord) fleet.Target {
	t := fleet.Target{Kind: fleet.KindRun, ID: run.ID, Name: run.ID}
	for _, target := range run.Targets {
		if t.Environment == "" || fleet.IsProduction(target.Environment) {
			t.Site = target.Site
			t.Environment = target.Environment
		}
	}
	return t
}

// IsSuperseded reports whether later runs have done a run's work on all of its targets, or deleted its sandboxes.
func IsSuperseded(run actions.RunRecord, later []actions.RunRecord) bool {
	system, _, _ := strings.Cut(run.Kind, ".")
	redone := map[string]bool{}
	for _, r := range later {
		related := r.Kind == run.Kind || (system == "service" && strings.HasPrefix(r.Kind, "service."))
		if system == "rings" { // their target is the cluster, whichever disks they change
			related = r.Title == run.Title
		}
		if related && r.Status == actions.Succeeded {
			for _, t := range r.Targets {
				redone[t.Key()] = true
			}
		}

		for _, s := range r.Steps {
			deletesSandbox := slices.ContainsFunc(s.Effects, func(e actions.Effect) bool { return e.Is(actions.Destroys, fleet.KindSandbox) })
			if deletesSandbox && s.Status == actions.Succeeded {
				redone[s.Target.Key()] = true
			}
		}
	}
	return !slices.ContainsFunc(run.Targets, func(t fleet.Target) bool { return !redone[t.Key()] })
}

// StoppedWhileOverwriting reports whether a run has stopped before it had replaced all of its data.
func StoppedWhileOverwriting(run actions.RunRecord) bool {
	hasBegun := slices.ContainsFunc(run.Steps, actions.StepRecord.Ran)
	return hasBegun && slices.ContainsFunc(run.Steps, func(s actions.StepRecord) bool {
		overwrites := slices.ContainsFunc(s.Effects, func(e actions.Effect) bool { return e.Manner == actions.ByOverwrite })
		return overwrites && s.Status != actions.Succeeded
	})
}
