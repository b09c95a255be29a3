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
	p := Problem{ID: id, System: system, Severity: severity, Subject: subject, Text: text, Why: "as last seen; it cannot be checked from here now", Recalled: true}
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

// AbandonedRuns reports the runs that stopped partway and wait for a person. It leaves out those whose
// targets have all had a later successful run of its kind. runs are newest first.
func AbandonedRuns(runs []actions.RunRecord) (out []Problem) {
	brokenBy := map[string][]string{}
	for host, losses := range actions.StandingLosses(runs) {
		for _, l := range losses {
			brokenBy[l.Run] = append(brokenBy[l.Run], host+": "+human.Few(l.Things, 3))
		}
	}

	for i, run := range runs {
		if run.Dismissed() && run.Status.Final() {
			continue
		}
		if broken := brokenBy[run.ID]; broken != nil && run.Status.Final() && !run.Back { // a change reports the restarts that its rollback needs
			slices.Sort(broken)
			p := Problem{ID: "runs/broke/" + run.ID, System: "runs", Severity: Warning, Subject: RunTarget(run), Since: run.Ended,
				Text: "left something broken: " + run.Title, Why: human.Few(broken, 3)}
			p.Advise("once it is fixed, or to accept it: %s", advice.Command("runs resume", run.ID))
			out = append(out, p)
		}

		takenOver := run.Status == actions.Interrupted && run.Ended.IsZero()
		if !AwaitsDecision(run) || run.Kind == "" || takenOver {
			continue
		}
		if !slices.ContainsFunc(run.Steps, actions.StepRecord.Ran) || isSuperseded(run, runs[:i]) {
			continue
		}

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
		p.left = LeftBy(run)

		if run.Back {
			p.Advise("finish the rollback: %s", advice.Command("runs rollback", run.ID))
		} else if !run.CanUndo() {
			p.Advise("dismiss it, or continue: %s", advice.Command("runs resume", run.ID))
		} else {
			p.Advise("roll it back, or continue: %s", advice.Command("runs resume", run.ID))
		}
		out = append(out, p)
	}
	return out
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

func isSuperseded(run actions.RunRecord, later []actions.RunRecord) bool {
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
