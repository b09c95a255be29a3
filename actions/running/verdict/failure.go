package verdict

import (
	"slices"
	"strings"
	"time"

	"ringside/actions"
	"ringside/backends/base/human"
	"ringside/backends/base/lazyregexp"
	"ringside/backends/fleet"
)

// Failure is what a person needs first when a step has failed.
type Failure struct {
	Causes []Cause  // at least one
	State  []string // where users and data are now
	Rest   []string // the other lines of the brief verdict
}

// Cause is the reason why one step has failed, or several alike.
type Cause struct {
	What, Why string
	LastLines []string
	Source    string // the program that printed them, if its output is saved with the run

	UnreadLog fleet.Target // the container whose log did not arrive in time, if any
}

func (c Cause) String() string { return strings.TrimPrefix(c.What+": ", ": ") + c.Why }

// HasLog reports whether a run has saved the output of a program that failed.
func HasLog(r *actions.RunRecord) bool {
	return slices.ContainsFunc(r.Steps, func(s actions.StepRecord) bool { return s.Notes[actions.NoteLog] != nil })
}

// FindUnreadLog returns the failed container whose log did not arrive in time. Its Name may be an ID.
func FindUnreadLog(r *actions.RunRecord) (container fleet.Target, ok bool) {
	for _, s := range r.Steps {
		if container = unreadLogOf(s); container.Name != "" {
			return container, true
		}
	}
	return container, false
}

func unreadLogOf(s actions.StepRecord) fleet.Target {
	const idDigits, shownDigits = 64, 12
	note := s.Notes[actions.NoteUnreadLog]
	if len(note) != 2 || s.Status != actions.Failed {
		return fleet.Target{}
	}

	container := fleet.Target{Kind: fleet.KindContainer, Scope: note[0], Name: note[1]}
	if len(container.Name) == idDigits {
		container.Name = container.Name[:shownDigits]
	}
	return container
}

// FailureOf returns nil unless the run has stopped because a step failed, or broke something.
func FailureOf(r *actions.RunRecord) *Failure {
	isPaused := r.PausedForLosses()
	if r.Status != actions.Failed && !isPaused {
		return nil
	}
	f := &Failure{Causes: append(findLosses(r), findCauses(r)...)}
	if f.Causes == nil {
		return nil
	}

	users, targets := describeUsers(r), describeTargets(r)
	ending, _, _ := strings.Cut(r.Error, CountSteps(r).Short()) // the ways on follow the count
	if isPaused {
		_, ending, _ = strings.Cut(ending, r.Paused()[0]+".")
		ending = "The run has paused." + ending
	}
	if ending = strings.TrimSpace(ending); ending != "" {
		f.State = []string{ending}
	}
	if !hasReturned(r) {
		f.State = slices.Concat(users, describeOutage(r), f.State)
	}
	f.State = append(describeDowntime(r), f.State...)
	if f.State == nil || (len(r.Targets) > 1 && users == nil) {
		f.State = append(f.State, strings.Join(targets, " "))
	} else {
		targets = slices.DeleteFunc(targets, namesGap) // those stay in the rest
	}
	f.State = append(f.State, DescribeOutages(r)...)
	if jobs := listStartedJobs(r); jobs != nil {
		f.State = append(f.State, "What "+human.Few(jobs, 3)+" changed in the data stays.")
	}
	if NeedsNewRelease(r) && ContinuingHelps(r) { // otherwise the step's own error says so
		f.State = append(f.State, "Fix the cause and deploy again.")
	}

	said := slices.Concat(users, targets, DescribeOutages(r))
	f.Rest = slices.DeleteFunc(Brief(r), func(line string) bool { return slices.Contains(said, line) })
	return f
}

// findLosses reads the report of a pause, in which each loss has its last lines indented below it.
func findLosses(r *actions.RunRecord) (causes []Cause) {
	for _, line := range r.Paused() {
		if detail, isDetail := strings.CutPrefix(line, "  "); isDetail && causes != nil {
			last := &causes[len(causes)-1]
			last.LastLines = append(last.LastLines, strings.TrimPrefix(detail, "| "))
		} else {
			causes = append(causes, Cause{Why: line})
		}
	}
	return causes
}

// trials words the failed checks of a release, by key. Their names say what was hoped for.
var trials = map[string]string{"healthy": "did not start", "gate": "failed its test", "watch": "failed after the switch"}

// buildCommand matches a long RUN line as either of Docker's builders quotes it. The log has it whole.
var buildCommand = lazyregexp.New(`^(.*?)(?:The command '|process ")/bin/sh -c (.{30}).{10,}['"] ((?:returned a non-zero|did not complete).*)`)

// findCauses returns the earliest first. A rollback leaves out the failures on the way forward.
func findCauses(r *actions.RunRecord) (causes []Cause) {
	var steps []actions.StepRecord
	isReported := map[fleet.Target]bool{} // by findLosses
	for _, s := range r.Steps {
		if s.Notes[actions.NoteLost] != nil && r.Status == actions.Interrupted {
			isReported[s.Target] = true
		}
		hasFailedNow := s.Status == actions.Failed && (s.Undoing || !r.Back)
		if hasFailedNow && !isReported[s.Target] {
			steps = append(steps, s)
		}
	}
	slices.SortStableFunc(steps, func(a, b actions.StepRecord) int { return a.Ended.Compare(b.Ended) })

	alike := map[string][]string{}
	for _, s := range steps {
		c := Cause{What: s.Name, Why: s.Why(), LastLines: s.Notes[actions.NoteLastLines], Source: strings.Join(s.Notes[actions.NoteLog], "")}
		c.UnreadLog = unreadLogOf(s)
		if reason := s.Notes[actions.NoteReason]; len(reason) > 0 && s.Undoing == r.Back { // a failed undo adds to the error
			c.Why = reason[0]
		}
		if r.Back {
			c.What = "undo: " + c.What
		} else if trial := trials[s.Key]; trial != "" && len(r.Consent.Moves) == 1 {
			m := r.Consent.Moves[0]
			c.What = m.Service + " " + m.To + " " + trial
			if s.Notes[actions.NoteInconclusive] != nil {
				c.What = m.Service + " " + m.To + " could not be judged"
			}
			if colour, rest, repeats := strings.Cut(c.Why, " "+trial+": "); repeats && !strings.Contains(colour, " ") {
				c.Why = rest
			}
			if rest, isNamed := strings.CutPrefix(c.Why, s.Target.Name+" "); isNamed && s.Target.Kind == fleet.KindContainer {
				c.Why = "its container on " + s.Target.Scope + " " + rest
			}
		}

		if c.LastLines != nil {
			c.Why = buildCommand.ReplaceAllString(c.Why, "${1}RUN $2... $3")
		}

		if alike[c.Why] == nil {
			causes = append(causes, c)
		}
		alike[c.Why] = append(alike[c.Why], s.Target.String())
	}

	for i, c := range causes {
		if others := alike[c.Why][1:]; len(others) > 0 {
			causes[i].What += " (also " + listNames(others) + ")"
		}
	}
	return causes
}

// describeOutage names what a run without a release may have left down.
func describeOutage(r *actions.RunRecord) []string {
	if r.Consent.Moves != nil {
		return nil
	}
	if HasChangedNothing(r) {
		return []string{"Nothing was changed."}
	}

	hasFailed := map[fleet.Target]bool{}
	for _, s := range r.Steps {
		hasFailed[s.Target] = hasFailed[s.Target] || s.Status == actions.Failed
	}

	down := map[string]bool{}
	for _, s := range r.Steps {
		for _, e := range s.Effects {
			isSwitched := e.Verb == actions.Starts || (e.Verb == actions.TakesDown && e.Manner != actions.WhileIdle)
			if s.Ran() && isSwitched && s.Undoing == r.Back {
				down[e.Target.String()] = hasFailed[s.Target] || (e.Manner == actions.WithService && e.Verb == actions.TakesDown)
			}
		}
	}

	var known, possible []string
	for name, mayBeDown := range down {
		switch {
		case isSeenDown(r, name):
			known = append(known, name)
		case mayBeDown:
			possible = append(possible, name)
		}
	}

	var lines []string
	if known != nil {
		lines = append(lines, "Down: "+listNames(known)+".")
	}
	if possible != nil {
		lines = append(lines, listNames(possible)+" may be down.")
	}
	return lines
}

// isSeenDown reports whether a step or the judge has found a unit, named as HOST/UNIT, stopped or failed.
func isSeenDown(r *actions.RunRecord, name string) bool {
	host, unit, _ := strings.Cut(strings.TrimSuffix(name, ".service"), "/")
	return slices.ContainsFunc(r.Steps, func(s actions.StepRecord) bool {
		isNamed := slices.Contains(s.Notes[actions.NoteDown], unit) || slices.Contains(s.Notes[actions.NoteLost], "unit "+unit)
		return s.Target.Name == host && isNamed
	})
}

// describeDowntime names the containers that a failed update has stopped and brought back. The record of
// such a stop lasts until its undo has ended.
func describeDowntime(r *actions.RunRecord) []string {
	var names []string
	var longest time.Duration
	for _, s := range r.Steps {
		if s.Key == "stop" && s.Status == actions.RolledBack {
			names = append(names, s.Target.String())
			longest = max(longest, s.Ended.Sub(s.Started))
		}
	}

	if r.Kind != "container.recreate" || r.Back || names == nil {
		return nil
	}
	return []string{"Downtime of " + listNames(names) + ": up to " + human.Span(longest.Truncate(time.Second)+time.Second) + "."}
}

func listStartedJobs(r *actions.RunRecord) (jobs []string) {
	for _, m := range r.Consent.Moves {
		for _, job := range m.Jobs {
			if slices.ContainsFunc(r.Steps, func(s actions.StepRecord) bool { return s.Acted && s.Key == "job/"+job }) {
				jobs = append(jobs, "the job "+job)
			}
		}
	}
	return jobs
}
