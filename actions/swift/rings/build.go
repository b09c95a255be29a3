package rings

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"strconv"
	"time"

	"ringside/backends/base/safe"
	"ringside/backends/swift"
	"ringside/backends/swift/ring"
)

const buildersAtOnce = 5

func (s *liveSite) build(ctx context.Context, files swift.RingFiles, st status) (*round, error) {
	views := s.listRings(st.overview)
	built := make([]swift.RingFiles, len(views))
	err := safe.UntilError(ctx, "build rings", len(views), buildersAtOnce, func(ctx context.Context, i int) (err error) {
		if built[i], err = s.buildRing(ctx, files, st.overview, views[i]); err != nil {
			return fmt.Errorf("%s: %w", views[i].Ring.Name, err)
		}
		return nil
	})
	if err = cmp.Or(err, ctx.Err()); err != nil {
		return nil, err
	}

	r := &round{Shipment: swift.Shipment{Old: files, New: maps.Clone(files), Built: time.Now()}}
	for i, v := range views {
		if built[i] != nil {
			maps.Copy(r.New, built[i])
			r.Rings = append(r.Rings, v.Ring.Name)
		}
	}

	switch {
	case r.Rings != nil:
		return r, nil
	case s.Action != Add && !s.isReached(st.overview):
		return nil, errors.New("swift-ring-builder moves no more replicas off the disks: check the weights and zones of the others")
	}
	return nil, nil
}

// buildRing returns nil if the ring needs no round, or would gain nothing by one.
func (s *liveSite) buildRing(ctx context.Context, files swift.RingFiles, o *swift.Overview, v *swift.PolicyView) (swift.RingFiles, error) {
	commands, name := s.listCommands(o, v), v.Ring.Name
	if commands == nil {
		return nil, nil
	}
	built, err := s.cluster.RunBuilder(ctx, name, files[name+builderSuffix], commands)
	if err != nil {
		return nil, err
	}

	next := v.Ring
	if next.Ring, err = ring.Parse(name+ringSuffix, built[name+ringSuffix]); err != nil {
		return nil, err
	}
	builder, err := ring.ParseBuilder(name+builderSuffix, built[name+builderSuffix])
	if err != nil {
		return nil, err
	}

	keepsSettings := builder.MinPartHours == v.Builder.MinPartHours && next.File().Format == v.Ring.File().Format
	if !keepsSettings || builder.Hints(next.Ring, o.Now).Obsolete || !maps.Equal(weighDisks(next), s.expectWeights(o, v)) {
		return nil, errors.New("swift-ring-builder made another ring than it was asked for")
	}
	if onlyRebalanced := len(commands) == 1; onlyRebalanced && s.countOwed(next) >= s.countOwed(v.Ring) {
		return nil, nil
	}
	return built, nil
}

func weighDisks(r ring.Named) map[string]float64 {
	weights := map[string]float64{}
	for _, d := range r.Devices() {
		weights[diskID(*d)] = d.Weight
	}
	return weights
}

// expectWeights returns what weighDisks should say after the ring's next round.
func (g goal) expectWeights(o *swift.Overview, v *swift.PolicyView) map[string]float64 {
	weights := weighDisks(v.Ring)
	for _, d := range g.Disks[v.Ring.Name] {
		if now, there := weights[diskID(d)]; there || g.Action == Add {
			weights[diskID(d)] = g.stepWeight(now, d.Weight)
		}
	}

	if g.removesNext(o) {
		for _, d := range g.leaving().Disks[v.Ring.Name] {
			delete(weights, diskID(d))
		}
	}
	return weights
}

// listEdits returns the builder's commands for the next step of weight.
func (g goal) listEdits(r ring.Named) (commands [][]string) {
	var added, weighted []string
	for _, wanted := range g.Disks[r.Name] {
		switch d := r.FindDisk(wanted.IP, wanted.Name); {
		case d == nil && g.Action == Add:
			added = append(added, formatDevice(wanted), formatWeight(g.stepWeight(0, wanted.Weight)))
		case d != nil && g.stepWeight(d.Weight, wanted.Weight) != d.Weight:
			weighted = append(weighted, fmt.Sprint("d", d.ID), formatWeight(g.stepWeight(d.Weight, wanted.Weight)))
		}
	}

	if weighted != nil {
		commands = append(commands, append([]string{"set_weight"}, weighted...))
	}
	if added != nil {
		commands = append(commands, append([]string{"add"}, added...))
	}
	return commands
}

func formatWeight(w float64) string { return strconv.FormatFloat(w, 'f', -1, 64) }

func formatDevice(d ring.Device) string {
	return fmt.Sprintf("r%dz%d-%sR%s/%s", d.Region, d.Zone,
		net.JoinHostPort(d.IP, strconv.Itoa(d.Port)), net.JoinHostPort(d.ReplicationIP, strconv.Itoa(d.ReplicationPort)), d.Name)
}

// frozenHours is more than a builder can count, so it moves only the replicas of removed disks.
const frozenHours = "256"

// listCommands returns all of the builder's commands for a ring's next round, or nil.
func (g goal) listCommands(o *swift.Overview, v *swift.PolicyView) [][]string {
	rebalance := []string{"rebalance", "--force"} // saves a small change too; min_part_hours still holds
	if format := v.Ring.File().Format; format > 1 {
		rebalance = append(rebalance, "--format-version", strconv.Itoa(format))
	}

	var commands [][]string
	if g.needsRebalance(v) {
		commands = g.listEdits(v.Ring)
		if !g.removesNext(o) {
			return append(commands, rebalance)
		}
	}

	if leaving := g.leaving().findDevices(v.Ring); leaving != nil && g.removesNext(o) {
		remove := []string{"remove", "--yes"}
		for _, d := range leaving {
			remove = append(remove, fmt.Sprint("d", d.ID))
		}
		commands = append(commands, remove)
	}
	if commands == nil {
		return nil
	}

	rebalance = append(rebalance, "--seed", "1") // the run builds the ring that its plan has checked
	return append(commands, []string{"set_min_part_hours", frozenHours}, rebalance, []string{"set_min_part_hours", strconv.Itoa(v.Builder.MinPartHours)})
}
