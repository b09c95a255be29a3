package containers

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"ringside/actions"
	"ringside/actions/containers/carryover"
	"ringside/actions/problem"
	"ringside/backends/base/human"
	"ringside/backends/base/sanitize"
	"ringside/backends/docker"
	"ringside/backends/docker/sharing"
	"ringside/backends/fleet/advice"
	"ringside/backends/watch"
)

// ifWithdrawn ends an advice. An update that finds nothing to do leaves no run, so it cannot end a problem.
const ifWithdrawn = "; if the image has been withdrawn: %s"

// lagging is a container that stays on its image after an attempt to update it.
type lagging struct {
	attempt
	c     *docker.Container
	facts *docker.Facts
}

// findLagging returns the latest attempt for each container whose new image was bad, or that a run could not get to.
func findLagging(runs []actions.RunRecord, state *watch.State) (found []lagging) {
	var unsuccessful []actions.RunRecord
	for i := range runs {
		isFailedUpdate := runs[i].Kind == RecreateID && runs[i].Status != actions.Succeeded && !runs[i].Dismissed()
		if runs[i].Kind == rollbackID || isFailedUpdate {
			unsuccessful = append(unsuccessful, runs[i])
		}
	}

	seen := map[string]bool{}
	for _, a := range slices.Backward(historyOf(unsuccessful)) {
		facts, _ := docker.Latest(state, a.Old.Scope)
		isBehind := a.isRejected() || (a.wasDropped && a.Offered != "")
		if facts == nil || !isBehind || seen[a.Old.String()] {
			continue
		}
		seen[a.Old.String()] = true

		if c := sharing.Of(facts).Named(a.Old.Name); c != nil && c.ImageID == a.OldImage {
			found = append(found, lagging{a, c, facts})
		}
	}
	return found
}

// FindLagging returns the IDs of the containers that the problems of RejectedImages are about.
func FindLagging(runs []actions.RunRecord, state *watch.State) (ids []string) {
	for _, l := range findLagging(runs, state) {
		ids = append(ids, l.c.ID)
	}
	return ids
}

// hasOwnCause is false for a container that a run has only not got to.
func (l lagging) hasOwnCause() bool {
	return l.isRejected() || l.conflicts != nil || l.undecided != nil
}

// explains reports whether the problem of l says why another container is behind too.
func (l lagging) explains(other lagging) bool {
	if l.isRejected() && l.Offered == other.Offered {
		return other.isRejected() || !other.hasOwnCause()
	}
	return l.run == other.run && !other.hasOwnCause()
}

// RejectedImages reports the containers that stay on their image because the newer one was bad, or
// because a run could not get to them. One bad image is one problem, on however many engines.
func RejectedImages(runs []actions.RunRecord, state *watch.State) (problems []problem.Problem) {
	all := findLagging(runs, state)
	for len(all) > 0 {
		i := max(0, slices.IndexFunc(all, lagging.hasOwnCause))
		cause := all[i]

		var others []string
		all = slices.DeleteFunc(slices.Delete(all, i, i+1), func(l lagging) bool {
			if cause.explains(l) {
				others = append(others, l.Old.String())
			}
			return cause.explains(l)
		})

		p := cause.problem()
		if others != nil {
			slices.Sort(others)
			p.Why += "; also not updated: " + human.Few(others, 5)
		}
		problems = append(problems, p)
	}
	return problems
}

func (l lagging) problem() problem.Problem {
	dismiss := advice.Command("runs dismiss", l.run)
	if !l.isRejected() {
		why := "run " + l.run + " failed before its update was complete"
		if l.conflicts != nil {
			why = describeConflicts(l.conflicts)
		} else if l.undecided != nil {
			why = carryover.DescribeUndecided(l.undecided)
		}

		p := problemOfSkip(l.c, why, l.ended)
		p.Advise("fix the cause, or review the update: %s"+ifWithdrawn, p.Advice, dismiss)
		return p
	}

	p := problem.Problem{
		ID:       problem.ImageRejected.Of(l.Old.String()),
		Severity: problem.Warning,
		System:   "docker",
		Subject:  l.c.Target(),
		Since:    l.ended,
		Text:     "not updated: its new image " + l.fate(),
		Why:      fmt.Sprintf("updates skip %s (%.19s)", docker.ShortImage(l.Ref), l.Offered),
	}
	if l.outcome == failedToStart && l.Compose && !l.hasReturnedTag {
		p.Why += "; `docker compose up` does not, unless you move the tag back with " + l.tagCommand() + ". " + tagIsShared
	}

	tryAgain := "publish a fixed image, or try this one again: %s"
	if isLocal := l.Offered == l.ImageID && l.c.Digest == ""; isLocal && l.hasReturnedTag {
		tryAgain = "build a fixed image, or try this one again: run " + describeTagging(l.ImageID, l.Ref) + ", and %s"
	}
	if again := adviseImage(l.c, l.facts.Containers, l.Ref); l.hasFailedRun {
		p.Advise(tryAgain+ifWithdrawn, again, dismiss)
	} else {
		p.Advise(tryAgain, again)
	}
	return p
}

// AddSkipped adds the containers that unattended updates leave out, until somebody replaces them.
func AddSkipped(problems []problem.Problem, skips []actions.Skip, state *watch.State) []problem.Problem {
	for _, s := range skips {
		facts, _ := docker.Latest(state, s.Target.Scope)
		if facts == nil || s.Finding.ID() == findingPodman { // nothing about that container is to be fixed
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
