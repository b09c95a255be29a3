package syncs

import (
	"slices"
	"time"

	"ringside/actions"
	"ringside/backends/fleet"
)

// Progress is the combined progress of a sync's active runs.
type Progress struct {
	Runs        []*actions.RunRecord // active runs, newest first
	Tags, Ended int                  // total and finished steps
	Done, Total int64                // bytes, for the steps that have started
	Waiting     int                  // steps not yet started; their size is unknown
	Left        time.Duration        // time until the started steps finish
	LeftKnown   bool
}

// Share returns the completed fraction of the started steps, or false if it is unknown.
func (p Progress) Share() (float64, bool) {
	if p.Total <= 0 {
		return 0, false
	}
	return float64(p.Done) / float64(p.Total), true
}

// Going reports whether a run is in progress.
func Going(r *actions.RunRecord) bool { return r.Alive && !r.Status.Final() }

// progress totals a sync's active runs. One run can cover several syncs, so steps are
// matched by their target registry.
func progress(y *Sync, runs []actions.RunRecord) (p Progress) {
	for i := range runs {
		r := &runs[i]
		if !Going(r) || !Of(r, y.Target.Key()) {
			continue
		}
		p.Runs = append(p.Runs, r)
		for _, s := range r.Steps {
			if s.Target.Scope != y.Spec.To {
				continue
			}
			p.Tags++
			switch {
			case s.Status.Final() || s.Status == actions.Skipped:
				p.Ended++
			case s.Total == 0:
				p.Waiting++
			}
			if s.Unit == "bytes" {
				p.Done, p.Total = p.Done+s.Done, p.Total+s.Total
			}
		}
	}
	if rate := y.pace(); rate > 0 && p.Total > p.Done {
		p.Left, p.LeftKnown = time.Duration(float64(p.Total-p.Done)/rate*float64(time.Second)), true
	}
	return p
}

// Of reports whether r is a run of the sync with the given target key.
func Of(r *actions.RunRecord, sync string) bool {
	return r.Kind == "sync.run" && slices.ContainsFunc(r.Targets, func(t fleet.Target) bool { return t.Key() == sync })
}

// paceOver is the number of one-second samples averaged for the transfer rate. Data moves
// in bursts, and averaging keeps the time remaining steady.
const paceOver = 8

// pace returns the sync's recent transfer rate, or 0 if the rate is not available in this
// process.
func (y *Sync) pace() float64 {
	if !y.Flowing {
		return 0
	}
	last := y.Activity.History
	last = last[max(0, len(last)-paceOver):]
	if len(last) == 0 {
		return y.Activity.Rate
	}
	sum := 0.0
	for _, r := range last {
		sum += r
	}
	return sum / float64(len(last))
}
