package containers

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"ringside/actions"
	"ringside/actions/containers/carryover"
	"ringside/actions/monitoring/notices"
	"ringside/actions/monitoring/rules/containerrules"
	"ringside/actions/problem"
	"ringside/backends/base/human"
	"ringside/backends/base/sanitize"
	"ringside/backends/docker"
	"ringside/backends/docker/sharing"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
	"ringside/backends/watch"
)

// keptFiles is an old container with files that an update has not carried over.
type keptFiles struct {
	*docker.Container
	successor  string
	places     []string
	roots      []string // what to fetch
	isOnlyCopy bool     // of a database or of users' data
	since      time.Time
}

// findKeptFiles goes by the notes of the runs, as long as their old containers exist.
func findKeptFiles(runs []actions.RunRecord, state *watch.State, now time.Time) (found []keptFiles) {
	for i := range runs {
		if runs[i].Kind != RecreateID || !runs[i].Status.Final() {
			continue
		}
		for _, s := range runs[i].Steps {
			if s.Notes[noteExpires] == nil || s.Status != actions.Succeeded {
				continue
			}
			kept := readKeptFiles(s, state, now)
			isNewest := !slices.ContainsFunc(found, func(o keptFiles) bool { return o.Container == kept.Container })
			if kept.places != nil && isNewest {
				found = append(found, kept)
			}
		}
	}
	return found
}

func readKeptFiles(s actions.StepRecord, state *watch.State, now time.Time) keptFiles {
	facts, _ := docker.Latest(state, s.Target.Scope)
	if facts == nil {
		return keptFiles{}
	}
	kept := keptFiles{Container: sharing.Of(facts).Named(docker.KeptName(s.Target.Name, s.Target.ID)), successor: s.Target.Name, since: s.Ended}
	if kept.Container == nil {
		return keptFiles{}
	}

	// A container that Compose has made since then got none of the files.
	expires, _ := time.Parse(time.RFC3339, cmp.Or(s.Notes[noteExpires]...))
	successor := sharing.Of(facts).Named(s.Target.Name)
	hasLostHeir := now.After(expires) && successor != nil && !succeeds(successor, kept.Container)

	kept.places = s.Notes[noteOnlyCopy]
	if kept.places == nil && hasLostHeir {
		kept.places = s.Notes[noteCarried]
	}
	if kept.isOnlyCopy = kept.places != nil; !kept.isOnlyCopy {
		kept.places = s.Notes[noteStaying]
	}
	if kept.roots = s.Notes[noteRoots]; kept.roots == nil {
		kept.roots = kept.places
	}
	return kept
}

// KeepsFiles reports whether a run may still be the reason for a problem or a notice about an old container.
func KeepsFiles(run actions.RunRecord) bool {
	return slices.ContainsFunc(run.Steps, func(s actions.StepRecord) bool { return s.Notes[noteExpires] != nil })
}

// OnlyCopies reports the old containers that never expire, since no other has their data.
func OnlyCopies(runs []actions.RunRecord, state *watch.State, now time.Time) (problems []problem.Problem) {
	for _, kept := range findKeptFiles(runs, state, now) {
		if !kept.isOnlyCopy {
			continue
		}

		t := kept.Target()
		p := problem.Problem{
			ID:       problem.OnlyCopyKept.Of(t.String()),
			Severity: problem.Warning,
			System:   "docker",
			Subject:  t,
			Since:    kept.since,
			Text:     sanitize.Line("has the only copy of " + human.Few(kept.places, 2)),
			Why:      kept.successor + " runs without that data, so this old container does not expire",
		}
		p.Advise("copy it out with %s; then run %s", carryover.DescribeFetch(kept.Name, kept.places), advice.Command("containers remove", t.String()))
		problems = append(problems, p)
	}
	return problems
}

// mostListed is more than the top directories of nearly any container.
const mostListed = 12

const fromBeforeUpdate = " from before an update"

// DescribeKeptFiles returns a quiet line for each other old container with files of its own, or one for many.
func DescribeKeptFiles(runs []actions.RunRecord, state *watch.State, now time.Time) (lines []notices.Notice) {
	for _, kept := range findKeptFiles(runs, state, now) {
		if kept.isOnlyCopy {
			continue
		}
		lines = append(lines, notices.Notice{
			Kind:    notices.Kept,
			Subject: kept.Target().String(),
			Targets: []fleet.Target{kept.Target()},
			Text:    sanitize.Line("keeps " + human.Few(kept.places, mostListed) + fromBeforeUpdate),
			Do:      "while it is kept, you can copy them out: " + carryover.DescribeFetch(kept.Name, kept.roots),
			Since:   kept.since,
			Count:   1,
		})
	}

	const mostLines = 3
	if len(lines) > mostLines {
		return []notices.Notice{foldKeptFiles(lines)}
	}
	return lines
}

func foldKeptFiles(lines []notices.Notice) notices.Notice {
	all := notices.Notice{
		Kind:  notices.Kept,
		Text:  human.Count(len(lines), "old container") + " keep files from before an update",
		Do:    "while they are kept, you can copy the files out; the result of each update shows the command",
		Since: lines[0].Since,
		Count: len(lines),
	}

	var engines, each []string
	for _, line := range lines {
		each = append(each, line.Subject+" "+strings.TrimSuffix(line.Text, fromBeforeUpdate))
		all.Targets = append(all.Targets, line.Targets...)
		engines = append(engines, line.Targets[0].Scope)
	}
	all.Why = strings.Join(each, "; ")
	all.Subject = fleet.Fold(slices.Compact(slices.Sorted(slices.Values(engines))))
	return all
}

// DescribeOrphans returns a quiet line for each engine with old containers whose successors have been removed.
// No update comes to those again, so they never expire.
func DescribeOrphans(m *containerrules.Memo, engines []fleet.Engine, state *watch.State) (lines []notices.Notice) {
	for _, e := range engines {
		facts, _ := docker.Latest(state, e.Name)
		if facts == nil {
			continue
		}

		var orphans []fleet.Target
		var names []string
		for _, c := range m.FindUnsteady(facts) {
			if isOrphan(c, sharing.Of(facts)) {
				orphans = append(orphans, c.Target())
				names = append(names, c.Target().String())
			}
		}
		if orphans == nil {
			continue
		}

		remove := advice.Command("containers remove", names...)
		lines = append(lines, notices.Notice{
			Kind:    notices.Kept,
			Subject: fleet.Fold(names),
			Targets: orphans,
			Text:    "kept for a rollback, but the new container is gone",
			Why:     "such an old container does not expire, and keeps its volumes in use",
			Do:      "to delete it with the files in it, run " + remove.String(),
			Advice:  remove,
			Count:   len(orphans),
		})
	}
	return lines
}

func isOrphan(c *docker.Container, all sharing.Picture) bool {
	if c.State == docker.Running || !strings.Contains(c.Name, "-old-") { // spares most containers the search
		return false
	}
	name, isKept := c.Replaced()
	return isKept && all.Named(name) == nil && all.Named(stagedName(name, c.ID)) == nil
}
