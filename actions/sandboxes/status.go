package sandboxes

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"ringside/actions/problem"
	"ringside/backends/base/human"
	"ringside/backends/fleet/advice"
	"ringside/backends/sandbox"
	"ringside/backends/watch"
)

// Row is a snapshot of one sandbox.
type Row struct {
	*sandbox.Sandbox
	Use   sandbox.Use
	Now   time.Time
	Stale bool // its engine or cloud does not answer, so this is the last known state
}

// Key implements lists.Keyed.
func (r *Row) Key() string { return r.ID }

// Rows returns all known sandboxes, sorted by end time.
func Rows(state *watch.State, now time.Time) (out []*Row) {
	for e, f := range watch.Latest[*sandbox.Facts](state) {
		uses, _ := sandbox.LatestUse(state, f.Provider.Name)
		for _, b := range f.Sandboxes {
			out = append(out, &Row{b, uses[b.ID], now, e.Err != nil})
		}
	}
	slices.SortStableFunc(out, func(a, b *Row) int { return a.Ends.Compare(b.Ends) })
	return out
}

// late is how long a stop or deletion may be overdue before we assume that nobody is
// running reap.
const late = time.Hour

// trouble returns a sandbox's problem and the suggested fix, or "" if there is none.
func (r *Row) trouble() (text, do string, command *advice.Advice) {
	reap := advice.Command("sandbox reap").WithFlag("yes")
	runReap := "run " + reap.String() + ", and schedule it with cron or a timer"
	isOver := r.Done || !r.Now.Before(r.Ends)

	switch state := r.State(r.Now); {
	case state == sandbox.NoLease:
		return "has no lease, so it is never deleted automatically", "ask " + r.Owner + ", then extend it or remove it", nil
	case r.Shared && r.InUse() != nil:
		return "deleted, except for parts in use", "sandbox reap deletes the rest once it is no longer in use", nil
	case isOver && r.Instance != nil && r.Instance.Locked:
		return "has ended, but is locked", "ask " + r.Owner + ", then run: " + r.Instance.AdviseOpenStack("unlock"), nil
	case isOver && hasFrozenLease(r.Sandbox):
		return "has ended, and is " + r.Instance.Native, describeFrozenLease(r.Sandbox), advice.Action(DropID, r.Target())
	case state == sandbox.Deleting:
		return "is only partly deleted", "remove it, or wait for the next sandbox reap", nil
	case r.Created.After(r.Now.Add(sandbox.MaxSkew)):
		return "its lease begins in the future", "a clock was wrong; remove it once " + r.Owner + " is done", nil
	case state == sandbox.Overdue && r.Now.Sub(r.Ends) > late:
		return "has ended, but sandbox reap has not stopped it", runReap, reap
	case state == sandbox.Ended && r.Now.Sub(r.Deletion(r.Now)) > late:
		return "should have been deleted by now", runReap, reap
	case state == sandbox.Ended && r.Use.Disk != nil:
		return "has ended and uses " + human.Size(*r.Use.Disk), "extend it to keep its data, or remove it", nil
	case state == sandbox.Ended:
		return "has ended and will be deleted", "extend it to keep its data, or remove it", nil
	case state == sandbox.Ending:
		return "ends " + r.When(), "extend it if " + r.Owner + " still needs it", nil
	}
	return "", "", nil
}

// Problems reports the sandboxes that need a decision or a reap, and wrong clocks.
func Problems(state *watch.State, now time.Time) (out []problem.Problem) {
	for _, r := range Rows(state, now) {
		if text, do, command := r.trouble(); text != "" {
			out = append(out, problem.Problem{ID: problem.Sandboxes.Symptom(string(r.State(r.Now))).Of(r.ID), System: "sandboxes", Severity: problem.Warning,
				Subject: r.Target(), Scope: sandbox.Source + r.RunsOn.Name, Text: "sandbox " + text, Do: do, Advice: command,
				Why: cmp.Or(r.Lost, strings.Join(r.InUse(), "; "), strings.TrimSuffix("it belongs to "+r.Owner+": "+r.Purpose, ": "))})
		}
	}
	for e, f := range watch.Latest[*sandbox.Facts](state) {
		if why := f.Skewed(); why != "" {
			out = append(out, problem.Problem{ID: problem.Sandboxes.Symptom("clock").Of(f.Provider.Name), System: "sandboxes", Severity: problem.Warning, Subject: f.Provider, Scope: e.Source,
				Text: "no sandboxes are created or cleaned up here", Why: why, Do: "fix the incorrect clock"})
		}
	}
	return out
}

// When describes the end time: "in 3d", "ended 19h ago".
func (r *Row) When() string {
	switch state := r.State(r.Now); state {
	case sandbox.NoLease, sandbox.Leftovers, sandbox.Deleting, sandbox.Done:
		return string(state)
	case sandbox.Overdue, sandbox.Ended:
		return "ended " + human.Relative(r.Ends, r.Now)
	}
	return human.Relative(r.Ends, r.Now)
}
