package containers

import (
	"cmp"
	"context"
	"errors"
	"net/url"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"ringside/actions"
	"ringside/actions/reading/deployed"
	"ringside/actions/running/schedule"
	"ringside/backends/base/bound"
	"ringside/backends/base/records"
	"ringside/backends/docker"
	"ringside/backends/fleet"
)

// Jobs returns a daily update for each window. Its engines share a plan, so that production goes last.
func Jobs(engines []*docker.Engine) (jobs []schedule.Job) {
	byWindow := map[string]*nightly{}
	for _, e := range engines {
		window := e.Spec().Updates.Window
		if window == "" {
			continue
		}
		if byWindow[window] == nil {
			n := &nightly{planned: map[*docker.Engine]string{}}
			byWindow[window] = n
			jobs = append(jobs, schedule.Job{
				Name:       "update/" + window,
				Reason:     "its update window",
				Duty:       schedule.Every(time.Minute),
				Plan:       n.plan,
				Unfinished: n.findUnfinished,
				Ended:      n.noteEnd,
			})
		}
		byWindow[window].engines = append(byWindow[window].engines, e)
	}
	return jobs
}

// nightly updates each of its engines once in each window.
type nightly struct {
	engines []*docker.Engine
	planned map[*docker.Engine]string // the date of the last window in which it had its turn

	due        []*docker.Engine // in the present attempt
	hasUnknown bool             // a registry did not answer in it

	window    string        // the date of the latest attempt's
	pause     time.Duration // it doubles, since asking registries all night would use up their limits
	notBefore time.Time
}

func (n *nightly) openedOn(at time.Time) string {
	return n.engines[0].Spec().Updates.OpenedOn(at.Local())
}

// spentWindow is the last window in which an engine was updated. It is stored, to outlast a reload. With
// other settings, the engine gets another turn.
type spentWindow struct {
	Date   string `json:"date"`
	Window string `json:"window"`
	Accept string `json:"accept,omitempty"`
}

func windowOf(e *docker.Engine, date string) spentWindow {
	settings := e.Spec().Updates
	return spentWindow{date, settings.Window, strings.Join(settings.Accept, ",")}
}

func windowFile(env *actions.Env, e *docker.Engine) string {
	return filepath.Join(env.StateDir, "update-windows", url.QueryEscape(e.Spec().Name)+".json")
}

func (n *nightly) hasHadTurn(env *actions.Env, e *docker.Engine, date string) bool {
	var spent spentWindow
	if env.StateDir != "" {
		_ = records.Load(windowFile(env, e), &spent) // without it, the update is repeated
	}
	return n.planned[e] == date || spent == windowOf(e, date)
}

func (n *nightly) endTurn(env *actions.Env, e *docker.Engine, date string) {
	n.planned[e] = date
	if env.StateDir != "" {
		_ = records.Save(windowFile(env, e), windowOf(e, date)) // likewise
	}
}

func (n *nightly) plan(ctx context.Context, env *actions.Env, reg *actions.Registry, _ []deployed.Service) (*actions.Plan, error) {
	opened := n.openedOn(env.Now())
	if opened != n.window {
		n.window = opened
		n.pause = 0
	}
	if opened == "" || (n.pause > 0 && env.Now().Before(n.notBefore)) {
		return nil, actions.ErrNothingToDo
	}

	var due []*docker.Engine
	var targets []fleet.Target
	var silent error
	for _, e := range n.engines {
		if n.hasHadTurn(env, e, opened) {
			continue
		}
		limited, cancel := bound.Silence(ctx, prepareLimit)
		all, err := e.Brief(limited)
		cancel()

		if silent = errors.Join(silent, err); err == nil {
			due = append(due, e)
		}
		for _, c := range all {
			targets = append(targets, c.Target())
		}
	}
	if targets == nil {
		return nil, cmp.Or(silent, actions.ErrNothingToDo)
	}

	slices.SortStableFunc(targets, func(a, b fleet.Target) int { return strings.Compare(a.String(), b.String()) })
	rule := &actions.Unattended{Accepted: map[string][]string{}}
	for _, e := range due {
		rule.Accepted[e.Spec().Name] = e.Spec().Updates.Accept
	}

	p, err := schedule.PlanAndRemember(ctx, env, reg, actions.Order{Action: RecreateID, Targets: targets, Args: actions.Args{ArgSweep: "true"}}, rule)
	n.hasUnknown = slices.ContainsFunc(rule.Skips, func(s actions.Skip) bool { return s.Finding.ID() == findingUnknownImage })
	if err != nil || !p.Blocked() { // a lock may be gone soon
		n.due = due
		for _, e := range due {
			n.planned[e] = opened
		}
	}
	if errors.Is(err, actions.ErrNothingToDo) {
		err = schedule.Idle{Why: err}
	}
	return p, err
}

// noteEnd implements schedule.Job.Ended. Once a container has failed, nothing is tried again: that would
// reach the engines that the run has spared.
func (n *nightly) noteEnd(env *actions.Env, run actions.RunRecord, err error) (outlook string) {
	due := n.due
	n.due = nil

	hasFailed := slices.ContainsFunc(run.Steps, func(s actions.StepRecord) bool { return s.Status == actions.Failed && s.Key != "pull" })
	if hasFailed || run.Paused() != nil {
		for _, e := range slices.Concat(due, n.enginesOf(run)) {
			n.endTurn(env, e, cmp.Or(n.planned[e], n.openedOn(run.Created)))
		}
		return "no retry before the next update window"
	}

	isComplete := err == nil && !n.hasUnknown && run.Status != actions.Interrupted
	for _, e := range due {
		if isComplete {
			n.endTurn(env, e, n.window)
		} else {
			delete(n.planned, e)
		}
	}
	if isComplete || due == nil {
		return ""
	}

	n.pause = min(max(2*n.pause, 30*time.Second), 30*time.Minute)
	n.notBefore = env.Now().Add(n.pause)
	if n.openedOn(n.notBefore) == "" {
		return "no retry before the next update window"
	}
	return "retrying after " + n.notBefore.Local().Format(time.TimeOnly)
}

func (n *nightly) enginesOf(run actions.RunRecord) []*docker.Engine {
	return slices.DeleteFunc(slices.Clone(n.engines), func(e *docker.Engine) bool {
		return !slices.ContainsFunc(run.Targets, func(t fleet.Target) bool { return t.Scope == e.Spec().Name })
	})
}

// mostConclusions is how often serve takes up one run. After that it needs a person.
const mostConclusions = 5

// findUnfinished returns the job's own runs that were cut short. One that has paused waits for a person.
func (n *nightly) findUnfinished(ctx context.Context, env *actions.Env) (own []actions.RunRecord, _ error) {
	ctx, cancel := bound.Silence(ctx, prepareLimit)
	defer cancel()

	runs, err := env.Ledger.Runs(ctx, actions.RunQuery{Unfinished: true, Kind: RecreateID})
	for _, run := range runs {
		isOwn := run.Actor.Console == env.Actor.Console && run.Unfinished()
		needsPerson := run.Paused() != nil || run.HasOtherVersion() || len(run.Earlier) >= mostConclusions
		e := n.lastEngineOf(run)
		if !isOwn || needsPerson || e == nil {
			continue
		}

		if _, _, silent := e.Ping(ctx); silent != nil { // it may still be booting
			err = errors.Join(err, silent)
		} else {
			own = append(own, run)
		}
	}
	return own, err
}

// lastEngineOf returns the engine at which a run has stopped, or nil if that is another job's.
func (n *nightly) lastEngineOf(run actions.RunRecord) *docker.Engine {
	var name string
	for i, s := range run.Steps {
		if i == 0 || s.Acted {
			name = s.Target.Scope
		}
	}

	if i := slices.IndexFunc(n.engines, func(e *docker.Engine) bool { return e.Spec().Name == name }); i >= 0 {
		return n.engines[i]
	}
	return nil
}
