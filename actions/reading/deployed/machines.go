package deployed

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"ringside/actions/reading/record"
	"ringside/backends/base/human"
	"ringside/backends/cloud"
	"ringside/backends/fleet"
	"ringside/backends/traffic"
	"ringside/backends/watch"
)

// NewestImage is what a deploy of machines takes for the newest image of their build, or the configured one.
const NewestImage = "@newest"

// chooseGroup picks the machines of a colour.
func (p *EngineColour) chooseGroup(c fleet.Colour, has record.Holdings) {
	if groups := has.GroupsIn(c); len(groups) > 0 {
		p.Group, p.OtherGroups = groups[0], groups[1:]
	}
}

// Group returns the colour's machines, or nil.
func (c *ColourState) Group() *record.Group {
	if len(c.Engines) == 0 {
		return nil
	}
	return c.Engines[0].Group
}

// Groups returns all that the colour has.
func (c *ColourState) Groups() []*record.Group {
	if c.Group() == nil {
		return nil
	}
	return append([]*record.Group{c.Group()}, c.Engines[0].OtherGroups...)
}

// DescribeShortage says that a group lacks machines, or returns "".
func DescribeShortage(g *record.Group) string {
	if g == nil || len(g.Machines) >= g.Count {
		return ""
	}
	return fmt.Sprintf("%s has only %d of its %d machines", g.Colour, len(g.Machines), g.Count)
}

// DescribeWrongSlots says how a proxy's servers differ from a group's machines, or returns "". A machine without an
// address may be behind any slot, so that is no difference.
func DescribeWrongSlots(side traffic.Side, g *record.Group) string {
	others := slices.Clone(side.Servers)
	withoutAddress := 0
	for _, m := range g.Machines {
		i := slices.IndexFunc(others, func(s traffic.Server) bool { return slices.Contains(m.Addresses(), s.Address) })
		switch {
		case m.Address() == "":
			withoutAddress++
		case i < 0:
			return fmt.Sprintf("%s is at %s, which %s does not have", m.Name, m.Address(), side.Name)
		default:
			others = slices.Delete(others, i, i+1)
		}
	}

	if len(others) > withoutAddress {
		return fmt.Sprintf("%s has the address %s, which is no machine of %s", side.Name, others[0].Address, g.Colour)
	}
	return ""
}

// readCloud returns what a cloud's latest list has of a service. One that an earlier session has saved does not count.
func readCloud(s fleet.Service, state *watch.State) Reading[record.Holdings] {
	facts, entry := cloud.Latest(state, s.Machines.Cloud)
	r := Reading[record.Holdings]{Err: entry.Err}
	if facts == nil || facts.Remembered {
		return r
	}

	_, partial := facts.Instances.Whole()
	r.Facts = record.GatherMachines(s, facts.Instances.Items)
	r.Err = cmp.Or(r.Err, partial)
	r.At = entry.At
	return r
}

// NotePrices lets DescribeCost know the fleet's.
func (s *Service) NotePrices(f *fleet.Fleet) {
	if s.Machines != nil {
		s.prices = f
	}
}

// DescribeCost returns "3 machines, 4.32 USD a day". Without a price for each, it only counts them.
func (s *Service) DescribeCost(g *record.Group) string {
	text := human.Count(len(g.Machines), "machine")
	var perDay float64
	var unit string
	for _, m := range g.Machines {
		perHour, own, isPriced := cloud.Price(s.prices, s.Machines.Cloud, m.Size)
		if !isPriced {
			return text
		}
		if unit = own; m.State == cloud.Running {
			perDay += 24 * perHour
		}
	}
	return fmt.Sprintf("%s, %s a day", text, strings.TrimSpace(fmt.Sprintf("%.2f %s", perDay, unit)))
}
