package rings

import (
	"bytes"
	"context"
	"fmt"
	"maps"

	"ringside/backends/swift"
	"ringside/backends/swift/ring"
)

// withCrowded notes the rings that have their weights, but whose replicas one more round would move further
// apart. It tries that round at once, so that no run waits for min_part_hours in vain.
func (g goal) withCrowded(ctx context.Context, tool builder, files swift.RingFiles, o *swift.Overview) (goal, error) {
	g.crowded = nil
	if g.Action == Remove || g.removesAtOnce(o) {
		return g, nil
	}

	for _, v := range g.listRings(o) {
		if g.findDevices(v.Ring) == nil || g.needsRebalance(v) || v.Ring.Dispersion() == 0 {
			continue
		}
		_, next, err := runCommands(ctx, withoutWaiting{tool}, files, v, append(g.listSettings(v), spellRebalance(v)))
		if err != nil {
			return g, fmt.Errorf("%s: %w", v.Ring.Name, err)
		}
		if g.spreadsReplicas(v.Ring, next.Ring) {
			g.crowded = append(g.crowded, v.Ring.Name)
		}
	}
	return g, nil
}

// worthARound is the part of its crowded replicas that a ring may keep in a round that only spreads them.
const worthARound = 0.9

func (g goal) spreadsReplicas(now, next ring.Named) bool {
	if next.Dispersion() >= worthARound*now.Dispersion() || g.burdensFullDisk(now, next) {
		return false
	}
	before := now.Tolerance(nil)
	return before.Worst(next.Tolerance(nil)) == before
}

// updateCrowded runs the builder only if the files have changed.
func (s *liveSite) updateCrowded(ctx context.Context, files swift.RingFiles, o *swift.Overview) (err error) {
	if maps.EqualFunc(files, s.tried, bytes.Equal) {
		return nil
	}
	if s.goal, err = s.withCrowded(ctx, s.cluster, files, o); err == nil {
		s.tried = files
	}
	return err
}
