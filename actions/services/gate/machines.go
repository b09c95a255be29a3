package gate

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"ringside/actions/reading/deployed"
	"ringside/actions/reading/record"
	"ringside/actions/services"
	"ringside/backends/base/human"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
	"ringside/backends/traffic"
)

// listMachineWays returns a way to each machine. None is ever left out, since no proxy's test request can stand in
// for all of them.
func listMachineWays(s fleet.Service, machines int) (ways []Way) {
	for n := range machines {
		ways = append(ways, Way{Cloud: s.Machines.Cloud, Nth: n + 1})
	}
	return ways
}

// WithMachines returns the ways for a group that is yet to be created, with that many machines.
func WithMachines(ways []Way, s fleet.Service, machines int) []Way {
	return append(listMachineWays(s, machines), slices.DeleteFunc(ways, func(w Way) bool { return w.Cloud != "" })...)
}

// openOnMachine connects from the first proxy's host, as users' requests do.
func (w Way) openOnMachine(ctx context.Context, world services.World, s fleet.Service, c fleet.Colour) (asker, error) {
	list, _, err := services.ReadReplicas(ctx, world, s, w.Cloud, c)
	if err != nil {
		return asker{}, err
	}
	i := slices.IndexFunc(list, func(r deployed.Replica) bool { return r.Nth == w.Nth || (w.Nth == 0 && r.Runs) })
	if i < 0 || list[i].Address == "" {
		return asker{}, fmt.Errorf("%s has no such machine with an address", c)
	}

	proxies := world.Proxies(s.Name)
	if len(proxies) == 0 {
		return asker{}, errors.New("no proxy answers")
	}
	header, err := traffic.GateHeaders(ctx, s.Gate)
	if err != nil {
		return asker{}, err
	}

	x := askDirectly(s, proxies[0].ServerAt(list[i].Address).Dial, list[i].Address, header)
	x.inside = uint16(s.Machines.Port)
	x.close = func() {}
	return x, nil
}

// readGroup returns the colour's machines as they are now.
func (g Gate) readGroup(ctx context.Context) (*record.Group, error) {
	has, err := services.ReadMachines(ctx, g.World, g.Service)
	if err != nil {
		return nil, err
	}
	groups := has.GroupsIn(g.Colour)
	if len(groups) != 1 {
		return nil, fmt.Errorf("%s has %s of machines", g.Colour, human.Count(len(groups), "group"))
	}
	return groups[0], nil
}

// admitGroup ends the gate of machines. It makes sure that the proxies lead to exactly those that were tested, and
// will after a restart. Nothing here is the release's fault.
func (g Gate) admitGroup(ctx context.Context) error {
	group, err := g.readGroup(ctx)
	if err == nil {
		err = g.checkAllTested(group)
	}
	for _, x := range g.World.Proxies(g.Service.Name) {
		if err == nil {
			err = g.saveSlots(ctx, x, group)
		}
	}

	if err != nil {
		return services.Inconclusive(fmt.Errorf("%s cannot have users: %w", g.Colour, err))
	}
	return nil
}

func (g Gate) checkAllTested(group *record.Group) error {
	if shortage := deployed.DescribeShortage(group); shortage != "" {
		return errors.New(shortage)
	}
	for _, r := range deployed.GroupReplicas(g.Service.Machines.Cloud, group) {
		switch {
		case !r.Runs:
			return fmt.Errorf("%s %s", r, r.Trouble)
		case r.Address == "" || !slices.Contains(g.Ways, Way{Cloud: r.Target.Scope, Nth: r.Nth}):
			return fmt.Errorf("%s was not tested", r)
		}
	}
	return nil
}

func (g Gate) saveSlots(ctx context.Context, x *traffic.Proxy, group *record.Group) error {
	v, err := x.LookAtRoute(ctx)
	if err != nil {
		return err
	}
	if why := deployed.DescribeWrongSlots(v.Side(g.Colour), group); why != "" {
		return advice.Errorf("%s; run: %s", why, advice.Action("service.settle", g.Service.Target()))
	}
	return x.SaveSlots(ctx, g.Colour)
}

// slowStartHint is the advice for a release that ran out of time.
func (g Gate) slowStartHint() string {
	if g.Service.Machines != nil && g.Fresh {
		return "; if it needs longer to start, raise machines.boot"
	}
	return services.SlowStartHint
}

// countReplicas returns among how many a proxy spreads its requests.
func (g Gate) countReplicas() int {
	if g.Service.Machines != nil {
		return len(slices.DeleteFunc(slices.Clone(g.Ways), func(w Way) bool { return w.Cloud == "" }))
	}
	return len(g.Service.EnginesOf(g.Colour)) * g.Service.Ports.Replicas()
}
