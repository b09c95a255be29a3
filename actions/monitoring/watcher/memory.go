package watcher

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"ringside/actions"
	"ringside/actions/monitoring/rules/containerrules"
	"ringside/actions/planning/unreverted"
	"ringside/actions/problem"
	"ringside/actions/reading/identity"
	"ringside/actions/reading/powerlog"
	"ringside/actions/store/timeline"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/ssh/survey"
	"ringside/backends/traffic"
	"ringside/backends/watch"
)

// Memory is what the timeline knows that the present readings do not. It is immutable. A nil Memory
// knows nothing.
type Memory struct {
	Edition int // grows when something has changed that a screen shows

	open    map[string]timeline.Event // by key
	power   map[string]powerState     // by key
	watched bool

	recovered map[problem.Component]time.Time // when the last problem of each has closed

	silentServes map[string]time.Time
	hasServe     bool

	forgotten   map[string]time.Time // when parts were, by key
	faultyHosts map[string]bool      // those with a forgotten part or an open fault

	changes     map[string][]*timeline.Event // by the subject that they changed
	changesRead time.Time

	firstLook time.Time           // of this process
	looked    time.Time           // when the fleet was last read, before this process
	unwatched []actions.RunRecord // the runs since then
	asked     []powerlog.Request  // by those runs
}

func (m *Memory) readUnwatchedRuns(ctx context.Context, ledger actions.Ledger, looked time.Time) (err error) {
	if m.looked = looked; !looked.IsZero() {
		m.unwatched, err = ledger.Runs(ctx, actions.RunQuery{Since: looked.Add(-time.Minute), Limit: maxUnwatchedRuns})
		m.asked = new(powerlog.Cache).Read(m.unwatched)
	}
	return err
}

// mayHaveChanged reports whether a run whose steps are unknown may have changed a target since the last look.
func (m *Memory) mayHaveChanged(f *fleet.Fleet, t fleet.Target) bool {
	return len(m.unwatched) == maxUnwatchedRuns || slices.ContainsFunc(m.unwatched, func(r actions.RunRecord) bool {
		return r.Keys != nil && r.Keys.Meet(identity.KeysOf(&actions.Env{Fleet: f}, t))
	})
}

// Open returns the problems that the timeline has as open, if a watcher keeps it current.
func (m *Memory) Open() (out []problem.Problem) {
	if m == nil || !m.watched {
		return nil
	}
	for _, key := range slices.Sorted(maps.Keys(m.open)) {
		out = append(out, recallProblem(m.open[key]))
	}
	return out
}

func recallProblem(e timeline.Event) problem.Problem {
	severity, subject := problem.Warning, e.Targets[0]
	if e.Severity == problem.Critical.String() {
		severity = problem.Critical
	}
	if e.Detail == "hosts" {
		subject.Kind = problem.KindHosts
	}

	p := problem.Recall(problem.ID(e.Problem), e.Detail, severity, subject, e.Text)
	p.Since = knownSince(e)
	return p
}

// knownSince returns when a stored problem began or, if nobody saw that, when it was first seen.
func knownSince(e timeline.Event) time.Time {
	if e.Since.IsZero() {
		return e.At
	}
	return e.Since
}

// Complete adds the open problems that the readings no longer show, although nothing says that they have
// ended. It also dates each problem from when it was first seen, by whichever process.
func (m *Memory) Complete(problems []problem.Problem, state *watch.State, quiet map[string]string) []problem.Problem {
	if m == nil {
		return problems
	}

	listed := map[string]bool{}
	relapses := m.findRelapses(problems)
	for i := range problems {
		p := &problems[i]
		p.LastRecovery = m.recovered[p.Component()]
		if p.ID.Has(problem.UsersGetErrors) && m.hasCountedLonger(*p, state) {
			p.Severity = max(p.Severity, recallProblem(m.open[problemKey(*p)]).Severity)
		}
		for _, single := range p.Singles() {
			key := problemKey(single)
			listed[key] = true
			if since := m.dateStored(single, relapses); !since.IsZero() && (p.Since.IsZero() || since.Before(p.Since)) {
				p.Since = since
			}
		}
	}

	var missing []problem.Problem
	for key, e := range m.open {
		if listed[key] {
			continue
		}
		if p, lasts := m.carryOver(e, state, quiet); lasts {
			missing = append(missing, p)
		}
	}
	slices.SortStableFunc(missing, func(a, b problem.Problem) int { return cmp.Compare(a.ID, b.ID) })
	return append(problems, missing...)
}

func (m *Memory) carryOver(e timeline.Event, state *watch.State, quiet map[string]string) (p problem.Problem, lasts bool) {
	p = recallProblem(e)
	switch p.System {
	case problem.ServeSystem:
		return p, m.watched
	case "services":
		return p, p.ID.Has(problem.UsersGetErrors) && m.hasCountedLonger(p, state)
	case "docker":
		if awaitsInspection(state, p.Subject) {
			return p, true
		}
		p, lasts = containerrules.StillDead(state, p.Subject)
		return p, lasts && string(p.ID) == e.Problem
	case "bmc", "hosts":
		_, held := quiet[p.Subject.Name]
		if !held && isUnitStillFailed(state, p) {
			p.Why = "systemd still reports the failure"
			return p, true
		}

		aboutSilence := p.ID.Has(problem.BMCSilent, problem.HostGone, problem.HostOff, problem.HostHung, problem.JumpFails)
		matters := p.Severity == problem.Critical || p.Parts != nil
		if held || aboutSilence || !matters {
			return p, false
		}
		return p, slices.ContainsFunc(e.Sources, func(source string) bool { entry, _ := state.Entry(source); return entry.Err != nil })
	}
	return p, false
}

// hasCountedLonger reports whether a watcher has users' errors open, of which this command has seen only seconds.
func (m *Memory) hasCountedLonger(p problem.Problem, state *watch.State) bool {
	return m.watched && slices.ContainsFunc(m.open[problemKey(p)].Sources, func(source string) bool {
		facts, _ := watch.Get[*traffic.Facts](state, source)
		return facts != nil && facts.Users.IsBrief
	})
}

// awaitsInspection reports whether a container is only listed so far. The list lacks its exit code and
// restarts, so it does not show that a problem has ended.
func awaitsInspection(state *watch.State, t fleet.Target) bool {
	facts, _ := docker.Latest(state, t.Scope)
	return facts != nil && slices.ContainsFunc(facts.Containers, func(c *docker.Container) bool { return c.ID == t.ID && !c.Known })
}

// isUnitStillFailed reports whether a problem is that of a unit which another bastion saw fail. This
// one first read the host afterwards, and so takes the failure for an old one.
func isUnitStillFailed(state *watch.State, p problem.Problem) bool {
	unit, _ := p.ID.Unit()
	facts, _ := survey.Latest(state, p.Subject.Name)
	return facts != nil && slices.ContainsFunc(facts.Services.Items, func(s survey.Service) bool {
		unreported := s.Failed() && s.FailedBefore && s.Listed == ""
		return unreported && s.Name == unit
	})
}

// RecentRuns is how many of the newest runs a process reads.
const RecentRuns = 100

// AbandonedRuns returns the problems of runs, which are newest first. An older run may have been done
// again since, so it is a problem only if it is open as one, or for what it has left.
func (m *Memory) AbandonedRuns(runs []actions.RunRecord) []problem.Problem {
	recent := runs[:min(len(runs), RecentRuns)]
	problems := unreverted.AbandonedRuns(runs)
	for i, p := range problems {
		isOpen := m != nil && m.open[problemKey(p)].Value != ""
		isRecent := slices.ContainsFunc(recent, func(r actions.RunRecord) bool { return r.ID == p.Subject.ID })
		if !isOpen && !isRecent {
			problems[i].OnlyIfLeft = true
		}
	}
	return problems
}
