package impact

import (
	"slices"
	"strings"
	"time"

	"ringside/actions"
	"ringside/backends/base/human"
	"ringside/backends/base/sanitize"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
	"ringside/backends/watch"
)

// Problems that rest on what Ringside has recorded, and not only on the present readings.

// PowerGrace is how long a power change waits for a run to explain it.
const PowerGrace = askedGrace

// Recall returns a stored problem that this process cannot check.
func Recall(id, system string, severity Severity, subject fleet.Target, text string) Problem {
	p := Problem{ID: id, System: system, Severity: severity, Subject: subject, Text: text, Why: "last known state; it cannot be checked from here now", Recalled: true}
	if strings.HasPrefix(id, HealthProblem) {
		p.Parts = parseFailedParts(text)
	}
	if strings.HasPrefix(id, "bmc/unasked/") || strings.HasPrefix(id, "bmc/lost/") {
		p.dark = []string{subject.Name}
	}
	return p
}

// StillDead returns the problem of a container that died too long ago to be reported as new. It is
// for a problem that is open: that ends when the container is started or removed.
func StillDead(s *watch.State, t fleet.Target) (Problem, bool) {
	entry, _ := s.Entry("docker/" + t.Scope)
	if facts, read := entry.Facts.(*docker.Facts); read {
		for _, c := range facts.Containers {
			if c.ID == t.ID && c.State == docker.Exited {
				return container(c, c.Finished)
			}
		}
	}
	return Problem{}, false
}

// AbandonedRuns reports the runs that have left something, and those that wait for a person, unless all
// their targets have had a later successful run of their kind. runs are newest first.
func AbandonedRuns(runs []actions.RunRecord) (out []Problem) {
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
			p.left = left
			p.OnlyIfLeft = !waits
			if !waits && run.PausedForLosses() {
				p.Advise("if it works again, dismiss the run; to check it: %s", run.Continuation())
			}
			out = append(out, p)
		}
	}
	return out
}

// describeColleaguesDrain is for a run that only its own account can continue.
func describeColleaguesDrain(run actions.RunRecord, left []actions.Left) Problem {
	return Problem{
		ID:         "runs/abandoned/" + run.ID,
		System:     "runs",
		Severity:   Warning,
		Subject:    RunTarget(run),
		Since:      run.Created,
		Text:       run.Actor.User + "'s run: " + run.Title,
		Why:        "it is in another account's records",
		Do:         "ask " + run.Actor.User + " to resume it or roll it back",
		OnlyIfLeft: true,
		left:       left,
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

// followUpLosses returns what stands once later runs have worked on a run's containers or service. Their
// success mends a site only if they have asked it. The judge follows up the losses of hosts.
func followUpLosses(left []actions.Left, later []actions.RunRecord) (standing []actions.Left) {
	isSettled := func(thing string) bool {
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
			if !l.Run.IsMarkedLasting() { // it is an earlier release's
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
		if l.Broken = nil; !l.IsOver() {
			rest = append(rest, l)
		}
	}
	return broken, rest
}

func brokenProblem(run actions.RunRecord, broken []actions.Left) Problem {
	var lines []string
	for _, l := range broken {
		lines = append(lines, l.Target.Name+": "+human.Few(l.Broken, 3))
	}
	slices.Sort(lines)

	p := Problem{ID: "runs/broke/" + run.ID, System: "runs", Severity: Warning, Subject: RunTarget(run), Since: run.Ended,
		Text: "left something broken: " + run.Title, Why: human.Few(lines, 3), OnlyIfLeft: true, left: broken}

	next := run.Continuation()
	if broken[0].Target.Kind != fleet.KindHost { // its rollback has failed, perhaps because a later run is in the way
		next = advice.Command("runs dismiss", run.ID)
	}
	p.Advise("once it is fixed, or to accept it: %s", next)
	return p
}

func abandonedProblem(run actions.RunRecord) Problem {
	p := Problem{ID: "runs/abandoned/" + run.ID, System: "runs", Severity: Warning, Subject: RunTarget(run), Since: run.Ended,
		Text: "abandoned run: " + run.Title, Why: "the process of " + run.Actor.User + " on " + run.Actor.Host + " ended before the run did"}
	if changes := run.Paused(); len(changes) > 0 {
		p.Text, p.Why = "paused run: "+run.Title, changes[0]
	}
	if run.Status.Final() {
		p.Text, p.Why = string(run.Status)+" run: "+run.Title, run.Error
	}
	if isPausedAtHost(run) {
		p.Text = "paused run: " + run.Title
	}

	switch {
	case run.Back:
		p.Advise("finish the rollback: %s", run.Continuation())
	case run.CanUndo():
		p.Advise("roll it back, or continue: %s", run.Continuation())
	default:
		p.Advise("dismiss it, or continue: %s", run.Continuation())
	}
	return p
}

// RunTarget returns a run as a subject. It is in production if any of its targets is.
func RunTarget(run actions.RunRecord) fleet.Target {
	t := fleet.Target{Kind: fleet.KindRun, ID: run.ID, Name: run.ID}
	for _, target := range run.Targets {
		if t.Environment == "" || fleet.IsProduction(target.Environment) {
			t.Site, t.Environment = target.Site, target.Environment
		}
	}
	return t
}

// IsSuperseded reports whether later runs have done a run's work on all of its targets, or deleted its sandboxes.
func IsSuperseded(run actions.RunRecord, later []actions.RunRecord) bool {
	system, _, _ := strings.Cut(run.Kind, ".")
	redone := map[string]bool{}
	for _, r := range later {
		related := r.Kind == run.Kind || system == "service" && strings.HasPrefix(r.Kind, "service.")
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

// ServeSystem is the System of the problems that only one "ringside serve" can see.
const ServeSystem = "serve"

// BadConfiguration is the problem of a "ringside serve" that could not reload.
func BadConfiguration(f *fleet.Fleet, bastion string, err error, since time.Time) Problem {
	p := Problem{ID: "serve/configuration/" + bastion, System: ServeSystem, Severity: Warning, Since: since,
		Subject: fleet.Target{Kind: ServeSystem, Name: bastion, Environment: f.Environment},
		Text:    "serve could not reload, and keeps its old configuration", Why: sanitize.Line(err.Error())}
	p.Advise("correct the file, test it with %s, and reload again", checkConnections)
	return p
}
