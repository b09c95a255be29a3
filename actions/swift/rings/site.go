package rings

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"ringside/actions"
	"ringside/actions/impact"
	"ringside/backends/base/human"
	"ringside/backends/base/safe"
	"ringside/backends/swift"
	"ringside/backends/swift/ring"
	"ringside/backends/watch"
)

// liveSite is the site of a real cluster.
type liveSite struct {
	env     *actions.Env
	cluster *swift.Cluster
	params
}

const (
	ringSuffix    = ".ring.gz"
	builderSuffix = ".builder"

	// closeWatch is how long after a push the disks get no rest between readings.
	closeWatch     = 5 * time.Minute
	buildersAtOnce = 5
)

func (s *liveSite) readFiles(ctx context.Context) (swift.RingFiles, error) {
	return s.cluster.ReadRingFiles(ctx)
}

func (s *liveSite) push(ctx context.Context, r *round) error {
	return s.cluster.Deliver(ctx, r.Shipment)
}

func parseRings(files swift.RingFiles, names []string) (rings map[string]*ring.Ring, err error) {
	rings = map[string]*ring.Ring{}
	for _, name := range names {
		if rings[name], err = ring.Parse(name+ringSuffix, files[name+ringSuffix]); err != nil {
			return nil, err
		}
	}
	return rings, nil
}

func (s *liveSite) inspect(ctx context.Context, files swift.RingFiles, last *round) (st status, err error) {
	q := swift.Question{Depth: swift.Pending, Rings: slices.Sorted(maps.Keys(s.Disks))}
	if last == nil || time.Since(last.Pushed) < closeWatch {
		q.Depth = swift.Fresh
	}
	if last != nil && last.Proof == "" {
		if q.Previous, err = parseRings(last.Old, last.Rings); err != nil {
			return st, err
		}
	}

	store := watch.NewStore()
	if err := cmp.Or(s.cluster.Inspect(ctx, q, store.Put), ctx.Err()); err != nil {
		return st, err
	}
	o := impact.Cluster(s.env.Fleet, s.cluster.Spec(), store.State(), s.env.Now(), nil)
	if err := cmp.Or(checkUnchanged(o, files), s.checkBuilders(o), checkDeployed(o)); err != nil {
		return st, foreignChange{err}
	}
	if err := s.checkDead(o); err != nil {
		return st, err
	}

	st.overview = o
	if s.Action == Remove && s.removesNext(o) { // an earlier move may be waiting for these very disks
		return st, nil
	}
	s.judgeArrival(&st)
	st.notBefore = s.findEarliestRebalance(o, last)
	return st, nil
}

func checkUnchanged(o *swift.Overview, files swift.RingFiles) error {
	for _, r := range o.Rings.Rings {
		if r.File().MD5 != files.Sum(r.Name+ringSuffix) {
			return fmt.Errorf("somebody else has changed the ring %s in %s; once every node has it, a resume continues from there", r.Name, o.Rings.From)
		}
	}
	return nil
}

// unreadRing outweighs any number of partitions, so a failed reading never passes for progress.
const unreadRing = 1 << 24

// judgeArrival accepts only the data as proof, never replication passes.
func (g goal) judgeArrival(st *status) {
	o := st.overview
	var awaited []string
	sampled := 0
	for _, p := range impact.Pushes(o) {
		name := p.Policy.Ring.Name
		if g.Disks[name] == nil {
			continue
		}

		sampled += p.Sampled
		st.moved += p.Moved
		st.arrived += p.Moved - p.Waiting
		st.outstanding += p.Waiting
		switch {
		case !p.Seen || p.Incomplete || p.Policy.Off.Len() > len(p.Dead):
			st.outstanding += unreadRing
			awaited = append(awaited, name+": data not checked: "+cmp.Or(p.Unread, strings.Join(p.Because, "; ")))
		case p.Waiting+p.Stranded > 0:
			awaited = append(awaited, name+": "+p.DescribeWait(o))
		}
	}

	if g.removesNext(o) {
		for _, d := range slices.DeleteFunc(g.listDisks(o), isEmpty) {
			st.outstanding += max(1, len(d.Remains))
			awaited = append(awaited, d.Label()+" is not empty yet: "+cmp.Or(strings.Join(d.Remains, ", "), "not read"))
		}
	}

	if awaited != nil {
		st.awaited = human.Few(awaited, 2)
	}
	st.proof = "the data has arrived, by samples of " + human.Count(sampled, "partition")
}

// findEarliestRebalance also counts min_part_hours from the push, which may be long after the rebalance.
func (g goal) findEarliestRebalance(o *swift.Overview, last *round) time.Time {
	times := []time.Time{{}}
	for _, v := range g.listRings(o) {
		if !g.needsRebalance(v) || v.Builder.MinPartHours == 0 {
			continue
		}
		hours := time.Duration(v.Builder.MinPartHours) * time.Hour
		times = append(times, v.Builder.LastMoves.Add(hours))
		if last != nil {
			times = append(times, last.Pushed.Add(hours))
		}
	}
	return slices.MaxFunc(times, time.Time.Compare)
}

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
	if !keepsSettings || builder.Hints(next.Ring, o.Now).Obsolete || !maps.Equal(weighDisks(next), s.expectWeights(v)) {
		return nil, errors.New("swift-ring-builder made another ring than it was asked for")
	}
	if onlyRebalanced := len(commands) == 1; onlyRebalanced && s.countOwed(next) >= s.countOwed(v.Ring) {
		return nil, nil
	}
	return built, nil
}

func diskID(d ring.Device) string { return ring.Canonical(d.IP) + "/" + d.Name }

func weighDisks(r ring.Named) map[string]float64 {
	weights := map[string]float64{}
	for _, d := range r.Devices() {
		weights[diskID(*d)] = d.Weight
	}
	return weights
}

// expectWeights returns what weighDisks should say after the ring's next round.
func (g goal) expectWeights(v *swift.PolicyView) map[string]float64 {
	weights, removes := weighDisks(v.Ring), !g.needsRebalance(v)
	for _, d := range g.Disks[v.Ring.Name] {
		if now, there := weights[diskID(d)]; removes {
			delete(weights, diskID(d))
		} else if there || g.Action == Add {
			weights[diskID(d)] = g.stepWeight(now, d.Weight)
		}
	}
	return weights
}

func (s *liveSite) gate(ctx context.Context, r *round) error {
	rings, err := parseRings(r.New, r.Rings)
	if err != nil {
		return err
	}
	var proposals []swift.Proposal
	for _, name := range r.Rings {
		proposals = append(proposals, swift.Proposal{Name: name, Ring: rings[name]})
	}

	outlook, err := s.cluster.ReadOutlook(ctx, proposals, nil)
	if err != nil {
		return err
	}
	destinations := outlook
	if len(outlook.After.Devices) > len(outlook.Now.Devices) { // only a survey says whether new disks are empty
		if destinations, err = s.cluster.Survey(ctx, s.Disks); err != nil {
			return err
		}
	}

	if err := s.judgeOutlook(outlook, destinations, r); err != nil {
		return err
	}
	if r.To, err = s.cluster.ListRecipients(outlook, s.takesOut); err != nil {
		return err
	}
	if err := s.cluster.CheckShipment(ctx, r.Shipment); err != nil {
		return err
	}
	return actions.Admit(ctx) // somebody may have placed a hold since the last round
}

func (p params) judgeOutlook(l, destinations *swift.Outlook, r *round) error {
	if err := cmp.Or(checkUnchanged(l.Now, r.Old), p.checkDead(l.Now)); err != nil {
		return err
	}
	if p.removesNext(l.Now) {
		if err := p.checkRemovable(l.Now); err != nil {
			return err
		}
	}
	for _, f := range slices.Concat(p.checkDestinations(destinations), p.checkLayout(l.Now)) {
		if f.Firm || !slices.Contains(p.Overridden, f.ID()) {
			return errors.New(f.Text)
		}
	}

	for _, name := range r.Rings {
		switch push := impact.JudgeProposal(l, name); {
		case push.Safe != impact.Yes:
			return p.explainUnsafe(l.Now, name, push.Because)
		case !push.Seen:
			return fmt.Errorf("%s: the disks must be read over SSH: %s", name, push.Unread)
		}
	}
	return nil
}

// explainUnsafe also names the way out for dead disks, since no flag passes the gate.
func (g goal) explainUnsafe(o *swift.Overview, name string, because []string) error {
	err := fmt.Errorf("%s: %s", name, strings.Join(because, "; "))
	if g.Action == Remove && slices.ContainsFunc(g.listDisks(o), isDead) {
		return fmt.Errorf("%w; no flag accepts this risk: to take it, remove the disks with swift-ring-builder and push the rings yourself", err)
	}
	return err
}
