package rings

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"ringside/actions"
	"ringside/actions/planning/impact"
	"ringside/backends/swift"
	"ringside/backends/swift/ring"
)

// stage is what a goal is rehearsed on.
type stage struct {
	tool    builder
	files   swift.RingFiles
	outlook *swift.Outlook // its After has the new disks

	findHolds func([]*swift.DeviceView) []actions.Finding // on their hosts
}

func (s *liveSite) newStage(ctx context.Context, files swift.RingFiles, l *swift.Outlook) stage {
	return stage{
		tool:      s.cluster,
		files:     files,
		outlook:   l,
		findHolds: func(disks []*swift.DeviceView) []actions.Finding { return s.findHolds(ctx, disks) },
	}
}

// rehearsal is the course of a change, built on copies.
type rehearsal struct {
	rounds int
	first  *round
	files  swift.RingFiles // after the last round
	rings  []*ringCourse

	forecast   swift.Forecast // for the last round
	overfilled []swift.Fill   // in the worst round
	refilled   float64        // the peak of the disks that a round leaves full, and fuller than the round before
}

// ringCourse is what a change does to one ring.
type ringCourse struct {
	present *swift.PolicyView
	final   ring.Named

	before, after, worst ring.Tolerance
}

const (
	// leastRehearsedStep bounds the builder's work for a plan. The first round is always built as it will be run.
	leastRehearsedStep = 20
	maxRehearsedRounds = 50
)

// withoutWaiting builds as if min_part_hours had passed.
type withoutWaiting struct{ builder }

func (w withoutWaiting) RunBuilder(ctx context.Context, name string, builder []byte, commands [][]string) (swift.RingFiles, error) {
	return w.builder.RunBuilder(ctx, name, builder, slices.Concat([][]string{{"pretend_min_part_hours_passed"}}, commands))
}

// rehearse builds every round that moves data. purpose begins its lines of progress.
func (s stage) rehearse(ctx context.Context, g goal, purpose string) (*rehearsal, error) {
	r := &rehearsal{files: s.files}
	o := &swift.Overview{Now: s.outlook.Now.Now, Policies: g.listRings(s.outlook.Now)}
	expected := 1
	for _, v := range o.Policies {
		now := v.Ring.Tolerance(nil)
		r.rings = append(r.rings, &ringCourse{present: v, final: v.Ring, before: now, after: now, worst: now})
		if g.Action != Remove {
			expected = max(expected, min(len(g.listWeights(v.Ring)), 1+100/leastRehearsedStep))
		}
	}
	r.forecastFills(s.outlook)

	for {
		var err error
		if g, err = g.withCrowded(ctx, s.tool, r.files, o); err != nil {
			return nil, err
		}
		if !g.removesAtOnce(o) && !slices.ContainsFunc(o.Policies, g.needsRebalance) {
			return r, nil
		}
		if r.rounds == maxRehearsedRounds {
			return nil, fmt.Errorf("swift-ring-builder does not reach the goal in %d rounds: check the weights and zones", r.rounds)
		}

		actions.ReportPlanning(ctx, fmt.Sprintf("%s: building round %d of %d on copies", purpose, r.rounds+1, max(expected, r.rounds+1)))
		next, err := g.buildRound(ctx, withoutWaiting{s.tool}, r.files, o)
		if next == nil || err != nil {
			return r, err
		}
		if err := r.addRound(next, o); err != nil {
			return nil, err
		}

		r.forecastFills(s.outlook)
		g.Step = max(g.Step, leastRehearsedStep)
	}
}

// addRound also puts the round's rings into o.
func (r *rehearsal) addRound(next *round, o *swift.Overview) (err error) {
	r.rounds++
	r.first = cmp.Or(r.first, next)
	r.files = next.New

	for i, c := range r.rings {
		if !slices.Contains(next.Rings, c.final.Name) {
			continue
		}
		if o.Policies[i], err = parsePolicy(c.final, next.New); err != nil {
			return err
		}
		c.final = o.Policies[i].Ring
		c.after = c.final.Tolerance(nil)
		c.worst = c.worst.Worst(c.after)
	}
	return nil
}

func (r *rehearsal) forecastFills(l *swift.Outlook) {
	var rings []ring.Named
	for _, c := range r.rings {
		rings = append(rings, c.final)
	}

	next := l.Forecast(rings)
	r.refilled = max(r.refilled, findPeak(impact.FindOverfilled(rebase(next, r.forecast))))

	r.forecast = next
	if full := impact.FindOverfilled(r.forecast); findPeak(full) > findPeak(r.overfilled) {
		r.overfilled = full
	}
}

// rebase returns a round's forecast as the run will see it: from the end of the round before.
func rebase(f, previous swift.Forecast) swift.Forecast {
	reached := map[string]float64{}
	for _, d := range previous.Fills {
		reached[d.Disk.ID()] = d.After
	}

	f.Fills = slices.Clone(f.Fills)
	for i, d := range f.Fills {
		if fill, known := reached[d.Disk.ID()]; known {
			f.Fills[i].Before = fill
		}
	}
	return f
}

func findPeak(fills []swift.Fill) float64 {
	if len(fills) == 0 {
		return 0
	}
	return fills[0].After
}
