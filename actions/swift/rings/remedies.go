package rings

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	"ringside/actions"
	"ringside/actions/planning/impact"
	"ringside/actions/reading/ringpush"
	"ringside/backends/fleet/advice"
	"ringside/backends/swift"
	"ringside/backends/swift/ring"
)

// remedy is another command that may avoid what a plan objects to.
type remedy struct {
	goal    goal
	command *advice.Advice
	lead    string
}

// judge returns the objections to a rehearsed goal. It advises a command only if its own rehearsal passes.
// order is the command that asked for the goal.
func (s stage) judge(ctx context.Context, g goal, r *rehearsal, order *advice.Advice) []actions.Finding {
	findings := r.listObjections(g, s.outlook.After)
	gravest := -1
	for _, matches := range []func(actions.Finding) bool{isAboutRoom, isBlock, isLasting} {
		if gravest < 0 {
			gravest = slices.IndexFunc(findings, matches)
		}
	}
	if gravest < 0 {
		return findings
	}

	f := &findings[gravest]
	if !isAboutRoom(*f) {
		f.Text += r.explainWeights(f.Subject)
		s.adviseFirst(ctx, f, s.proposeOverload(ctx, g, r, order), isLasting)
		return findings
	}

	// A change that fits may still crowd a zone as this one does. Its own plan then advises on that.
	rulesOut := isBlock
	if slices.ContainsFunc(findings[:gravest], isBlock) {
		rulesOut = isAboutRoom
	}
	if s.adviseFirst(ctx, f, s.proposeWeights(g, r, order), rulesOut); f.Advice == nil && ctx.Err() == nil {
		f.Text += "; add more disks first"
	}
	return findings
}

func isAboutRoom(f actions.Finding) bool { return f.Key == roomKey }

func isBlock(f actions.Finding) bool { return f.Level == actions.Block }

func isLasting(f actions.Finding) bool { return f.Key != passingKey }

// adviseFirst adds to f the first remedy that no objection of its own rules out.
func (s stage) adviseFirst(ctx context.Context, f *actions.Finding, remedies []remedy, rulesOut func(actions.Finding) bool) {
	for _, x := range remedies {
		if hasRefusal(s.reviewDisks(ctx, x.goal, x.command)) {
			continue
		}

		r, err := s.rehearse(ctx, x.goal, "trying a safer change")
		if err == nil && r.rounds > 0 && !slices.ContainsFunc(r.listObjections(x.goal, s.outlook.After), rulesOut) {
			*f = f.Advise(x.lead, x.command)
			return
		}
	}
}

// maxOverload, in percent, is far beyond what any disk has room for.
const maxOverload = 10000

func (s stage) proposeOverload(ctx context.Context, g goal, r *rehearsal, order *advice.Advice) []remedy {
	given := g.Overload
	for _, c := range r.rings {
		if impact.FindSetbacks(c.before, c.after) == nil {
			continue
		}
		required, err := s.tool.AskOverload(ctx, c.final.Name, r.files[c.final.Name+builderSuffix])
		if err == nil && required > 100*c.present.Builder.Overload {
			g.Overload = max(g.Overload, math.Floor(required)+1) // with just as much, rounding leaves a partition crowded
		}
	}

	if g.Overload == given || g.Overload > maxOverload {
		return nil
	}
	return []remedy{{g, order.With("overload", formatWeight(g.Overload)), "; a ring overload avoids it: "}}
}

// roomyFill is the fullness that proposed weights aim at.
const roomyFill = 0.9

// proposeWeights returns changes that would fill no disk.
func (s stage) proposeWeights(g goal, r *rehearsal, order *advice.Advice) (remedies []remedy) {
	full := impact.FindOverfilled(r.forecast)
	if len(full) == 0 {
		return nil
	}
	isOwn := slices.ContainsFunc(g.listDisks(s.outlook.After), func(d *swift.DeviceView) bool { return d.ID() == full[0].Disk.ID() })
	if g.Action == Add && isOwn {
		return s.proposeLighterAddition(g, full[0], order)
	}

	o := s.outlook.Now
	var crowded []*swift.DeviceView
	fits, relieved := 1.0, math.Inf(1) // a part of the change, and a weight for the crowded disks
	for _, f := range full {
		crowded = append(crowded, f.Disk)
		fits = min(fits, (roomyFill-f.Before)/(f.After-f.Before))
		relieved = min(relieved, f.Disk.Weight*(1-(f.After-roomyFill)/min(f.After, findMeanFill(r.forecast))))
	}

	if g.Action == Drain && fits > 0 {
		now := slices.MaxFunc(g.listDisks(o), func(a, b *swift.DeviceView) int { return cmp.Compare(a.Weight, b.Weight) }).Weight
		partial := g
		partial.Until = new(ringpush.RoundWeight(now - fits*(now-g.lowestWeight())))
		remedies = append(remedies, remedy{partial, order.With("weight", formatWeight(*partial.Until)), "; to move only the data that fits: "})
	}

	disks := keepDisks(o.Devices, func(d *swift.DeviceView) bool {
		return slices.ContainsFunc(crowded, func(x *swift.DeviceView) bool { return x.ID() == d.ID() })
	})
	disks = addDeadInTheWay(o, disks)
	relief := goal{Action: Drain, Step: usualStep, Until: new(ringpush.RoundWeight(max(0, relieved)))}.withLeaving(o, disks)
	return append(remedies, remedy{relief, adviseOn(Drain, o, disks).With("weight", formatWeight(*relief.Until)), "; lower its weight first: "})
}

func findMeanFill(f swift.Forecast) (mean float64) {
	for _, d := range f.Fills {
		mean += d.After / float64(len(f.Fills))
	}
	return mean
}

func (s stage) proposeLighterAddition(g goal, fullest swift.Fill, order *advice.Advice) []remedy {
	weight := math.Inf(1)
	for _, v := range g.listRings(s.outlook.After) {
		joining := g.Disks[v.Ring.Name]
		for _, d := range joining {
			if diskID(d) == fullest.Disk.ID() {
				weight = min(weight, weighBySize(v, joining, d), ringpush.RoundWeight(d.Weight*roomyFill/fullest.After))
			}
		}
	}
	if weight < leastWeight || math.IsInf(weight, 1) {
		return nil
	}

	g.Disks = maps.Clone(g.Disks)
	for name, disks := range g.Disks {
		g.Disks[name] = slices.Clone(disks)
		for i := range disks {
			g.Disks[name][i].Weight = weight
		}
	}
	return []remedy{{g, order.With("weight", formatWeight(weight)), "; to use a weight that fits: "}}
}

// explainWeights says how much weight is missing outside the crowded node, zone or region of the first of some rings.
func (r *rehearsal) explainWeights(names string) string {
	name, _, _ := strings.Cut(names, ",")
	c := r.rings[slices.IndexFunc(r.rings, func(c *ringCourse) bool { return c.final.Name == name })]
	quorum := c.final.Quorum()
	s := impact.FindSetbacks(c.before, c.after)[0]

	spare := c.final.Rows() - quorum.Read()
	if s.After.Unreadable == 0 {
		spare = c.final.Rows() - quorum.Write(c.final.Rows())
	}
	inside := 0.0
	for _, d := range c.final.Devices() {
		if d.Domain(s.Tier) == s.After.Domain {
			inside += d.Weight
		}
	}

	missing := inside*c.final.Replicas()/float64(max(1, spare)) - c.final.Weight()
	if missing < leastWeight {
		return ""
	}
	return fmt.Sprintf("; it has a weight of %s, so other %ss need %s more weight in total", formatWeight(ringpush.RoundWeight(inside)), ring.Tiers[s.Tier], formatWeight(ringpush.RoundWeight(missing)))
}
