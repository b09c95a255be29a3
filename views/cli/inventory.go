package cli

import (
	"context"
	"math"
	"slices"
	"strings"

	"ringside/actions"
	"ringside/actions/impact"
	"ringside/backends/base/human"
	"ringside/backends/base/poll"
	"ringside/backends/fleet"
	"ringside/backends/inventory"
	"ringside/views/screen"
)

// inventoryWait specifies when a command waits for the hosts_from program. Most commands
// never wait, because a rollback must not depend on that program.
type inventoryWait int

const (
	waitNever     inventoryWait = iota
	WaitIfMissing               // wait if there is no list yet
	WaitIfOld
	WaitAlways // the command plans on hosts
)

// listedKinds are the kinds of targets that an inventory selects.
var listedKinds = []string{fleet.KindHost, fleet.KindUnit, fleet.KindChange}

// BeginPlanning notes the action of a new plan, before the fleet is loaded.
func (a *App) BeginPlanning(x actions.Action) {
	a.Planning = x.ID
	if slices.Contains(listedKinds, x.Takes) {
		a.InventoryWait = WaitAlways
	}
}

// withInventory adds the hosts listed by hosts_from to a newly loaded fleet.
func (a *App) withInventory(f *fleet.Fleet) *fleet.Fleet {
	if a.Inventory = inventory.New(f, a.StateDir()); a.Inventory == nil {
		return f
	}

	wait := a.InventoryWait
	if needsListedLogins(f) {
		wait = max(wait, WaitIfMissing)
	}
	switch wait {
	case waitNever:
		a.ListedHosts = a.Inventory.Kept()
	case WaitIfMissing:
		a.ListedHosts = a.Inventory.Get(a.signalled, math.MaxInt64, false)
	case WaitIfOld:
		a.ListedHosts = a.Inventory.Get(a.signalled, a.Inventory.Every, false)
	case WaitAlways:
		a.ListedHosts = a.Inventory.Get(a.signalled, 0, false)
	}
	if a.ListedHosts.Warning != "" {
		a.Complain("%s (%s)", a.ListedHosts.Warning, impact.ListInUse(a.ListedHosts))
	}
	return f.With(a.ListedHosts.Hosts)
}

// needsListedLogins reports whether only the inventory can say how an engine or rings are reached.
func needsListedLogins(f *fleet.Fleet) bool {
	onListedHost := func(c fleet.Cluster) bool {
		h, _ := f.Host(c.Rings.SSH)
		return c.Rings.SSH != "" && h.SSH == nil && !strings.ContainsAny(c.Rings.SSH, "@:")
	}
	return slices.ContainsFunc(f.Engines, fleet.Engine.LacksLogin) || slices.ContainsFunc(f.Clusters, onListedHost)
}

// WatchInventory makes a system refresh the inventory and report its problems.
func (a *App) WatchInventory(s *screen.System) {
	// Guards are registered before the fleet is loaded.
	s.Guards = append(s.Guards, actions.Guard{Name: "listing", Check: a.refreshForPlan, Asked: actions.AtPlanning},
		actions.Guard{Name: "inventory", Check: a.OutdatedHosts, Asked: actions.EveryStep})
	if a.Inventory == nil {
		return
	}
	type facts struct{ problems []impact.Problem }
	const name = impact.InventorySource
	every, inUse := a.Inventory.Every, a.ListedHosts
	look := func(ctx context.Context) (any, error) {
		l := inUse
		if a.InventoryWait < WaitIfOld { // otherwise this command has just refreshed it
			l = a.Inventory.Get(ctx, every, false)
		}
		a.noteNewerHosts(l)
		return &facts{impact.Inventory(l, a.HostChanges())}, nil
	}
	s.Sources = append(s.Sources, poll.New(name, every, inventory.Limit, look))
	s.Checks = append(s.Checks, screen.Check{Kind: "inventory", Name: a.Fleet.HostsFrom[0].Command[0], Do: func(context.Context) (string, error) {
		if inUse.Warning != "" {
			return "", &fleet.Error{Why: inUse.Warning}
		}
		return human.Count(len(inUse.Hosts), "host"), nil
	}})
	others := s.Problems
	s.Problems = func(snap *screen.Snapshot) []impact.Problem {
		e, _ := snap.State.Entry(name)
		if f, ok := e.Facts.(*facts); ok {
			return append(others(snap), f.problems...)
		}
		return others(snap)
	}
}

func (a *App) noteNewerHosts(l *inventory.List) {
	var newer *NewList
	if changes := l.Changes(a.ListedHosts); changes != "" && !l.At.IsZero() {
		newer = &NewList{l, changes}
	}
	a.NewerHosts.Store(newer)
}

// refreshForPlan reads the inventory again for a new plan on its hosts, unless the command has just
// done so. OutdatedHosts then judges by the new list.
func (a *App) refreshForPlan(ctx context.Context, env *actions.Env, p *actions.Plan) actions.Answer {
	if a.Inventory == nil {
		return actions.DoesNotApply
	}

	x, _ := env.Actions.Get(p.Kind)
	isTarget := func(h fleet.Host) bool { return hasHost(p.Targets, h.Name) }
	if p.Continues() || !slices.Contains(listedKinds, x.Takes) || !slices.ContainsFunc(a.ListedHosts.Hosts, isTarget) {
		return actions.DoesNotApply
	}

	l := a.ListedHosts
	if a.InventoryWait != WaitAlways {
		l = a.Inventory.Get(ctx, 0, false)
		a.noteNewerHosts(l)
	}

	switch changes := a.HostChanges(); {
	case l.Warning != "":
		return actions.Found(actions.NotChecked("listing/unread", "", "whether these are still the right hosts: "+l.Warning+" ("+impact.ListInUse(l)+")"))
	case changes != "" && x.Takes == fleet.KindChange:
		return actions.Found(actions.NewFinding("listing/changed", actions.Warn, "", "hosts may be missed, because the inventory has changed ("+changes+"): press r to reload"))
	}
	return actions.DoesNotApply
}

// hasHost reports whether a host, or one of its units, is among the targets.
func hasHost(targets []fleet.Target, host string) bool {
	return slices.ContainsFunc(targets, func(t fleet.Target) bool {
		return t.Kind == fleet.KindHost && t.Name == host || t.Kind == fleet.KindUnit && t.Scope == host
	})
}

// NewList is a list of hosts that the console has not loaded yet.
type NewList struct {
	*inventory.List
	changes string
}

// OutdatedHosts blocks a plan if any of its hosts has since been changed in or removed from
// the inventory. Their old addresses may now belong to other machines.
func (a *App) OutdatedHosts(_ context.Context, _ *actions.Env, p *actions.Plan) actions.Answer {
	newer := a.NewerHosts.Load()
	if newer == nil || p.Undo {
		return actions.DoesNotApply
	}
	var out []actions.Finding
	ahead := p.TargetsAhead()
	for _, old := range a.ListedHosts.Hosts {
		if hasHost(ahead, old.Name) && !slices.ContainsFunc(newer.Hosts, func(h fleet.Host) bool { return h.Name == old.Name && inventory.Same(h, old) }) {
			out = append(out, actions.Finding{Guard: "inventory", Level: actions.Block, Subject: old.Name, Text: "changed or removed in the inventory: press r to reload, then try again"})
		}
	}
	return actions.Found(actions.Fold(out)...).Or("inventory/same", "the inventory has not changed these hosts", newer.At)
}

// HostChanges describes how the inventory differs from the fleet. It returns "" if they match.
func (a *App) HostChanges() string {
	if l := a.NewerHosts.Load(); l != nil {
		return l.changes
	}
	return ""
}

// WithNewHosts returns a new app whose fleet has the latest host list. The configuration is
// not reloaded, so that a half-edited file cannot make the console exit.
func (a *App) WithNewHosts() (*App, error) {
	next := New(a.Options, a.declare)
	next.Options, next.Flags, next.Log, next.signalled = a.Options, a.Flags, a.Log, a.signalled
	next.configured, next.Inventory, next.ListedHosts = a.configured, a.Inventory, a.ListedHosts
	if l := a.NewerHosts.Load(); l != nil {
		next.ListedHosts = l.List
	}
	if err := next.adopt(a.configured.With(next.ListedHosts.Hosts)); err != nil {
		return nil, err
	}
	next.BMCs.Inherit(a.BMCs)
	return next, nil
}
