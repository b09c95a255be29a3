package actions

import (
	"context"
	"slices"
	"time"

	"ringside/backends/fleet"
)

// Left is what one run has done to a target and has not put right, going by the records alone.
// unreverted.StillLeft compares it with the world.
type Left struct {
	Run    *RunRecord   `json:"Run"`
	Target fleet.Target `json:"Target"`

	Down     bool     `json:"Down"`
	Drained  bool     `json:"Drained"`  // out of load balancers that Ringside reads
	Depooled bool     `json:"Depooled"` // by a user's command
	Broken   []string `json:"Broken"`   // such as "unit app"

	Servers []DrainedServer `json:"Servers"` // those that are Drained FromPools

	// NeedsProof marks a doubtful record: a drain with NoteUnproven, or a loss that may be mended.
	NeedsProof bool `json:"NeedsProof"`
}

// IsOutOfPool reports whether the target gets no users, although it may work.
func (l Left) IsOutOfPool() bool { return l.Drained || l.Depooled }

// IsOver reports whether nothing is left.
func (l Left) IsOver() bool { return !l.Down && !l.IsOutOfPool() && len(l.Broken) == 0 }

// Keys of the steps that take a host out of its load balancers.
const (
	StepDrain  = "drain"
	StepDepool = "depool"
)

// LeftBy returns what one run has left, whatever came after it.
func LeftBy(run *RunRecord) (out []Left) {
	owed := map[string]bool{} // the targets of the steps that have not finished
	for i := range run.Steps {
		if s := &run.Steps[i]; !slices.Contains([]Status{Succeeded, Skipped, Sent}, s.Status) {
			owed[s.Target.String()] = true
		}
	}

	position := map[string]int{}
	on := func(t fleet.Target) *Left {
		if _, known := position[t.String()]; !known {
			position[t.String()] = len(out)
			out = append(out, Left{Run: run, Target: t})
		}
		return &out[position[t.String()]]
	}

	for i := range run.Steps {
		s := &run.Steps[i]
		if lost := s.Notes[NoteLost]; lost != nil && !run.Alive {
			l := on(s.Target)
			l.Broken = slices.Concat(l.Broken, lost)
		}
		if servers := s.Notes.DrainedServers(); servers != nil {
			l := on(s.Target)
			l.Drained = true
			l.Servers = append(l.Servers, servers...)
		}
		if !s.Ran() || !owed[s.Target.String()] || s.OnlyChangesPools() {
			continue
		}

		for _, e := range s.Effects {
			if e.Restarts() && !run.Alive {
				on(e.Target).Down = true
			}
		}

		drains := s.Target.Kind == fleet.KindHost && (s.Key == StepDrain || s.Key == StepDepool)
		mayStillWait := run.Alive && s.Status == Running
		if drains && !mayStillWait {
			l := on(s.Target)
			l.Drained = l.Drained || s.Key == StepDrain
			l.Depooled = l.Depooled || s.Key == StepDepool
			l.NeedsProof = s.Notes[NoteUnproven] != nil
		}
	}
	return out
}

// Repooled returns when the run's commands have put hosts back.
func (r *RunRecord) Repooled() map[fleet.Target]time.Time {
	var at map[fleet.Target]time.Time
	for i := range r.Steps {
		s := &r.Steps[i]
		tookEffect := (s.Status == Succeeded && !r.Back) || (s.Status == RolledBack && r.Back)
		for _, e := range s.Effects {
			if !tookEffect || e.Verb != PutsBack || e.Manner != ByCommand {
				continue
			}
			if at == nil {
				at = map[fleet.Target]time.Time{}
			}
			at[e.Target] = s.Ended
		}
	}
	return at
}

// depooledAt returns when the run last began to depool a host.
func (r *RunRecord) depooledAt(host string) time.Time {
	return ByTarget(r.Steps, StepDepool)[host].Started
}

func (r *RunRecord) hasDrainedServers() bool {
	return slices.ContainsFunc(r.Steps, func(s StepRecord) bool { return s.Notes[NoteDrained] != nil })
}

// drainedAt returns when the run last began to drain a host whose servers it has out.
func (r *RunRecord) drainedAt(host string) (at time.Time) {
	for i := range r.Steps {
		if s := &r.Steps[i]; s.Target.Name == host && s.Notes[NoteDrained] != nil {
			at = s.Started
		}
	}
	return at
}

// findAdoptions returns, by host, when a run last took over the drained servers of earlier ones.
func findAdoptions(runs []RunRecord) map[string]time.Time {
	at := map[string]time.Time{}
	for _, run := range runs {
		for i := range run.Steps {
			if s := &run.Steps[i]; s.Notes[NoteAdopted] != nil && s.Started.After(at[s.Target.Name]) {
				at[s.Target.Name] = s.Started
			}
		}
	}
	return at
}

// LeftByRuns is the one reading of what runs have left. It leaves out what a later run has put right, and
// what a person has dismissed, except for drained servers.
func LeftByRuns(runs []RunRecord) (out []Left) {
	repooled := map[string]time.Time{}
	for i := range runs {
		for host, at := range runs[i].Repooled() {
			if at.After(repooled[host.Name]) {
				repooled[host.Name] = at
			}
		}
	}
	losses := StandingLosses(runs)
	adopted := findAdoptions(runs)

	for i := range runs {
		run := &runs[i]
		isClosed := run.Status == Succeeded || run.Dismissed()
		if isClosed && !run.hasDrainedServers() {
			continue
		}

		for _, l := range LeftBy(run) {
			if isClosed { // no reading would report a server that stays drained
				l = Left{Run: run, Target: l.Target, Drained: l.Servers != nil, Servers: l.Servers, NeedsProof: true}
			}
			if l.Servers != nil && adopted[l.Target.Name].After(run.drainedAt(l.Target.Name)) {
				l.Drained, l.Servers = false, nil
			}
			if l.Depooled && repooled[l.Target.Name].After(run.depooledAt(l.Target.Name)) {
				l.Depooled = false
			}

			lossStands := run.PausedForLosses() || (run.Back && run.Status == Failed)
			if l.Target.Kind == fleet.KindHost {
				lossStands = slices.ContainsFunc(losses[l.Target.Name], func(loss Loss) bool { return loss.Run == run.ID })
			}
			if !lossStands {
				l.Broken = nil
			}

			if !l.IsOver() {
				out = append(out, l)
			}
		}
	}
	return out
}

// MarkIfLasting notes in the first step of a run that is ending whether it leaves something, or has put
// right what another left. The ledger finds it by that, however many runs follow. The result says whether
// the step has changed.
func (r RunRecord) MarkIfLasting() (changed bool) {
	if len(r.Steps) == 0 {
		return false
	}

	r.Alive = false
	leaves := r.hasDrainedServers() || (!r.Dismissed() && LeftBy(&r) != nil)
	mends := r.Repooled() != nil || slices.ContainsFunc(r.Steps, func(s StepRecord) bool {
		return s.Notes[NoteMended] != nil || s.Notes[NoteAdopted] != nil
	})

	switch first := &r.Steps[0]; {
	case (leaves || mends) == r.IsMarkedLasting():
		return false
	case leaves || mends:
		first.Notes = first.Notes.With(NoteLasting, "yes")
	default:
		first.Notes = first.Notes.Without(NoteLasting)
	}
	return true
}

// IsMarkedLasting reports what MarkIfLasting has found.
func (r RunRecord) IsMarkedLasting() bool {
	return len(r.Steps) > 0 && r.Steps[0].Notes[NoteLasting] != nil
}

// AddLastingRuns returns the runs together with those of RunQuery.Lasting, newest first. Of other
// accounts' runs, those are only the changes of pools.
func AddLastingRuns(ctx context.Context, l Ledger, runs []RunRecord) ([]RunRecord, error) {
	listed := map[string]bool{}
	for _, run := range runs {
		listed[run.ID] = true
	}

	lasting, err := l.Runs(ctx, RunQuery{Lasting: true})
	for _, run := range lasting {
		if !listed[run.ID] && (run.Kind != "" || run.IsPoolChange) {
			runs = append(runs, run)
		}
	}

	slices.SortStableFunc(runs, func(a, b RunRecord) int { return b.Created.Compare(a.Created) })
	return runs, err
}
