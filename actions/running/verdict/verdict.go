// Package verdict says how a run has ended. It reads only the record, so every view says the same.
package verdict

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"ringside/actions"
	"ringside/backends/base/human"
	"ringside/backends/base/lazyregexp"
	"ringside/backends/fleet"
)

// Lines returns the last lines about a run: how it left things, what was checked and what was not.
// It is nil until the run has ended. Of a run that was killed, it has only the outages and the jobs that go on.
func Lines(r *actions.RunRecord) []string { return describe(r, true) }

// Brief is Lines without the lists of what was checked, and with one line for what this set-up can never check.
// Where a sentence says which release users have, it stands for the list of targets by state.
func Brief(r *actions.RunRecord) []string { return describe(r, false) }

func describe(r *actions.RunRecord, listChecks bool) []string {
	if r.Ended.IsZero() && r.Unfinished() {
		return describeLiveSites(r)
	}
	if r.Ended.IsZero() || r.Request != nil {
		return nil
	}

	compared, uncompared, limits := describeComparison(r, listChecks)
	targets, users := describeTargets(r), describeUsers(r)
	speaksOfUsers := !listChecks && r.Consent.Moves != nil && users != nil
	if speaksOfUsers {
		targets = slices.DeleteFunc(targets, func(line string) bool { return !namesGap(line) })
	}
	lines := slices.Concat(targets, describeDrained(r), describeCut(r), users, describeLiveSites(r), DescribeNotRestored(r), describeNotUndone(r), DescribeUndoneInUse(r), linesFromSteps(r), compared)
	if listChecks && r.Consent.Checked != nil {
		lines = append(lines, "Checked: "+strings.Join(r.Consent.Checked, ", ")+".")
	}

	limits = slices.Concat(describeUnproven(r), limits)
	for _, what := range r.Consent.Unchecked {
		if !slices.Contains(r.Consent.Limits, what) {
			uncompared = append(uncompared, what)
		} else if !slices.Contains(limits, what) {
			limits = append(limits, what)
		}
	}
	if speaksOfUsers && r.Status == actions.Failed { // nobody takes the release for proven
		limits = nil
	}
	if !listChecks && limits != nil {
		limits = []string{shortenLimits(limits)}
	}

	for _, what := range append(uncompared, limits...) {
		lines = append(lines, "Not checked: "+what+".")
	}
	return lines
}

// explanation matches the clause that says why something cannot be checked.
var explanation = lazyregexp.New(`, (since|which) .*`)

func shortenLimits(limits []string) string {
	text := explanation.ReplaceAllString(limits[0], "")
	if more := len(limits) - 1; more > 0 {
		text += fmt.Sprintf(" (and %d more)", more)
	}
	return text
}

// standing is how a run has left a target.
type standing int

// In the order of the verdict. A target with several steps has the first that applies.
const (
	failed standing = iota
	unconfirmed
	unfinished
	notUndone
	notStarted
	deleted
	down
	frozen
	restarted
	started
	rolledBack
	changed
	leftOut
	unchanged
)

var standingLabels = [...]string{"Failed", "Not confirmed", "Unfinished", "Not rolled back", "Not started", "Deleted", "Down", "Frozen", "Restarted", "Started", "Rolled back", "Done", "Left out", "Unchanged"}

// namesGap reports whether a line of describeTargets lists what the run has skipped, or could not confirm.
func namesGap(line string) bool {
	label, _, _ := strings.Cut(line, ":")
	return label == standingLabels[leftOut] || label == standingLabels[unconfirmed]
}

// combine returns the standing of a target that two steps have left differently.
func (s standing) combine(other standing) standing {
	first, second := min(s, other), max(s, other)
	switch {
	case first != notStarted || first == second:
		return first
	case second == rolledBack: // what was begun has been undone
		return rolledBack
	}
	return unfinished
}

func describeTargets(r *actions.RunRecord) (lines []string) {
	standings := map[string]standing{}
	note := func(name string, now standing) {
		if before, known := standings[name]; known {
			now = before.combine(now)
		}
		standings[name] = now
	}

	isTarget := map[string]bool{}
	for _, t := range r.Targets {
		isTarget[t.Key()] = true
	}

	for _, i := range r.Order() {
		s := r.Steps[i]
		switch now := standingAfter(r, s); {
		case s.Target == actions.Turns:
		case s.OnlyChangesPools() && now != failed && now != unfinished: // see describeDrained
		case len(r.Targets) == 1 && !isTarget[s.Target.Key()] && now != leftOut: // a part of it, such as a service's container
			note(r.Targets[0].String(), now)
		case now != changed && now != rolledBack, s.Status == actions.RolledBack && !r.Back:
			note(s.Target.String(), now)
		default:
			effects := slices.DeleteFunc(slices.Clone(s.Effects), func(e actions.Effect) bool { return standingAfterEffect(e) == changed })
			for _, e := range effects {
				note(e.Target.String(), standingAfterEffect(e))
			}
			if len(effects) == 0 {
				note(s.Target.String(), now)
			}
		}
	}

	var names [len(standingLabels)][]string
	for name, now := range standings {
		names[now] = append(names[now], name)
	}
	for now, list := range names {
		if list != nil {
			lines = append(lines, standingLabels[now]+": "+listNames(list)+".")
		}
	}
	return lines
}

// describeDrained names the hosts that the run has left out of their pools or has found so, and those that it
// could not place by their health.
func describeDrained(r *actions.RunRecord) (lines []string) {
	var hosts, takenOut []string
	byLabel := map[string][]string{}
	for _, s := range r.Steps {
		if s.Notes[actions.NoteTakenOut] != nil && !wasUndoneEarlier(r, s) {
			takenOut = append(takenOut, s.Notes[actions.NoteTakenOut]...)
		}
		if s.Notes[actions.NoteDrained] != nil {
			hosts = append(hosts, s.Target.Name)
		}
		for _, label := range s.Notes[actions.NotePool] {
			byLabel[label] = append(byLabel[label], s.Target.Name)
		}
	}

	if hosts != nil {
		lines = append(lines, "Left drained, without visitors: "+listNames(hosts)+".")
	}
	for _, label := range slices.Sorted(maps.Keys(byLabel)) {
		lines = append(lines, label+": "+listNames(byLabel[label])+".")
	}
	return append(lines, takenOut...)
}

// describeCut counts the sessions that were still open when the work on their host began.
func describeCut(r *actions.RunRecord) (lines []string) {
	for i, drain := range r.Steps {
		if drain.Notes[actions.NoteCut] == nil {
			continue
		}

		isItsWork := func(s actions.StepRecord) bool {
			return s.Target == drain.Target && s.Stage == drain.Stage && s.Key != actions.StepDrain && !s.OnlyChangesPools()
		}
		if slices.ContainsFunc(r.Steps[i:], func(s actions.StepRecord) bool { return isItsWork(s) && s.Acted }) {
			lines = append(lines, drain.Notes[actions.NoteCut]...)
		}
	}
	return lines
}

// wasUndoneEarlier reports whether a drain's notes are from an earlier attempt at a rollback. Each attempt
// undoes a host's drain last.
func wasUndoneEarlier(r *actions.RunRecord, drain actions.StepRecord) bool {
	isLater := func(s actions.StepRecord) bool { return s.Target == drain.Target && s.Started.After(drain.Ended) }
	return r.Back && slices.ContainsFunc(r.Steps, isLater)
}

func standingAfter(r *actions.RunRecord, s actions.StepRecord) standing {
	switch {
	case r.Back && (!s.Undoing || s.Status == actions.Succeeded):
		return notUndone
	case s.Status == actions.Failed:
		return failed
	case s.Status == actions.Sent:
		return unconfirmed
	case s.Status == actions.Running:
		return unfinished
	case s.Status == actions.RolledBack:
		return rolledBack
	case s.Status == actions.Succeeded:
		return changed
	case s.Status == actions.Skipped && s.Error != "":
		return leftOut
	case s.Status == actions.Skipped:
		return unchanged
	}
	return notStarted
}

// standingAfterEffect returns how the effect of a successful step leaves its target.
func standingAfterEffect(e actions.Effect) standing {
	switch {
	case e.Unproven, e.Manner == actions.BySignal, e.Manner == actions.ByReplacement, e.Manner == actions.WhileIdle, e.Manner == actions.WithService:
		return changed
	case e.Verb == actions.Destroys, e.Manner == actions.ByRemoval:
		return deleted
	case e.Manner == actions.ByRestart:
		return restarted
	case e.Manner == actions.ByPause:
		return frozen
	case e.Verb == actions.TakesDown:
		return down
	case e.Verb == actions.Starts:
		return started
	}
	return changed
}

// describeUnproven lists what the run's steps did not wait to see.
func describeUnproven(r *actions.RunRecord) (unproven []string) {
	var cameUp, wentDown, commanded []string
	watched := slices.ContainsFunc(r.Steps, func(s actions.StepRecord) bool {
		return s.Notes[actions.NoteCompared] != nil && r.Back == (s.Notes[actions.NoteJudgedBack] != nil)
	})
	for _, s := range r.Steps {
		tookEffect := s.Status == actions.Succeeded || s.Status == actions.Sent
		if r.Back {
			tookEffect = s.Status == actions.RolledBack
		}

		for _, e := range s.Effects {
			comesUp := e.Verb == actions.Starts || e.Manner == actions.ByRestart
			switch name := e.Target.String(); {
			case e.Verb == actions.RunsCommand && s.Acted:
				commanded = append(commanded, name)
			case !tookEffect, e.Awaited, watched:
			case comesUp:
				cameUp = append(cameUp, name)
			case e.Unproven:
				wentDown = append(wentDown, name)
			}
		}
	}

	if cameUp != nil {
		unproven = append(unproven, "whether the software on "+listNames(cameUp)+" works again")
	}
	if wentDown != nil {
		unproven = append(unproven, "whether "+listNames(wentDown)+" went down")
	}
	if commanded != nil {
		unproven = append(unproven, "what the command did to "+listNames(commanded))
	}
	return unproven
}

// listNames returns names as a range, or the first few if that would be long.
func listNames(names []string) string {
	const room = 60
	if folded := fleet.Fold(names); len(folded) <= room {
		return folded
	}
	slices.Sort(names)
	return human.Few(slices.Compact(names), 3)
}

// linesFromSteps returns what the run's steps have added to its verdict. What gates say of several
// targets alike is one line.
func linesFromSteps(r *actions.RunRecord) (lines []string) {
	const anyTarget = "\x00"
	targets := map[string][]string{}
	for _, s := range r.Steps {
		if s.Status != actions.Succeeded || r.Back {
			continue
		}
		for _, line := range s.Notes[actions.NoteVerdict] {
			if s.Key == "gate" {
				line = strings.Replace(line, " "+s.Target.String()+" ", anyTarget, 1)
			}
			if targets[line] == nil {
				lines = append(lines, line)
			}
			targets[line] = append(targets[line], s.Target.String())
		}
	}

	for i, line := range lines {
		lines[i] = strings.Replace(line, anyTarget, " "+listNames(targets[line])+" ", 1)
	}
	return lines
}

// DescribeNotRestored names the files that a rollback has left as the run wrote them. It is nil if there are none.
func DescribeNotRestored(r *actions.RunRecord) []string {
	hosts := map[string][]string{} // by file
	for _, s := range r.Steps {
		for _, file := range s.Notes[actions.NoteNotRestored] {
			hosts[file] = append(hosts[file], s.Target.Name)
		}
	}

	if len(hosts) == 0 || !r.Back {
		return nil
	}
	return []string{"Not restored: there is no backup of " + human.Few(sayWhere(hosts), 10) + "."}
}

// describeNotUndone names what a rollback has left of the steps that it has undone.
func describeNotUndone(r *actions.RunRecord) []string {
	var left []string
	for _, s := range r.Steps {
		if s.Status == actions.RolledBack {
			left = append(left, s.Notes[actions.NoteNotUndone]...)
		}
	}

	if left == nil {
		return nil
	}
	slices.Sort(left)
	return []string{"Not undone: " + human.Few(slices.Compact(left), 5) + "."}
}

// DescribeUndoneInUse names the daemons that still run what a rollback has undone. It is nil if there are none.
func DescribeUndoneInUse(r *actions.RunRecord) []string {
	var units []string
	for _, s := range r.Steps {
		for _, unit := range s.Notes[actions.NoteUndoneInUse] {
			units = append(units, s.Target.Name+"/"+unit)
		}
	}

	if units == nil || !r.Back {
		return nil
	}
	return []string{"Still running the undone configuration: " + listNames(units) + "."}
}
