package cli

import (
	"context"
	"math"
	"reflect"
	"slices"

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
)

// withInventory adds the hosts listed by hosts_from to a newly loaded fleet.
func (a *App) withInventory(f *fleet.Fleet) *fleet.Fleet {
	if a.Inventory = inventory.New(f, a.StateDir()); a.Inventory == nil {
		return f
	}
	switch a.InventoryWait {
	case waitNever:
		a.ListedHosts = a.Inventory.Kept()
	case WaitIfMissing:
		a.ListedHosts = a.Inventory.Get(a.signalled, math.MaxInt64, false)
	case WaitIfOld:
		a.ListedHosts = a.Inventory.Get(a.signalled, f.HostsFrom.Every, false)
	}
	if a.ListedHosts.Warning != "" {
		a.Complain("%s (%s)", a.ListedHosts.Warning, impact.ListInUse(a.ListedHosts))
	}
	return f.With(a.ListedHosts.Hosts)
}

// WatchInventory makes a system refresh the inventory and report its problems.
func (a *App) WatchInventory(s *screen.System) {
	if a.Inventory == nil {
		return
	}
	type facts struct{ problems []impact.Problem }
	const name = impact.InventorySource
	every, inUse := a.Fleet.HostsFrom.Every, a.ListedHosts
	look := func(ctx context.Context) (any, error) {
		l := inUse
		if a.InventoryWait != WaitIfOld { // otherwise this command has just refreshed it
			l = a.Inventory.Get(ctx, every, false)
		}
		var newer *NewList
		if changes := l.Changes(inUse); changes != "" && !l.At.IsZero() {
			newer = &NewList{l, changes}
		}
		a.NewerHosts.Store(newer)
		return &facts{impact.Inventory(l, a.HostChanges())}, nil
	}
	s.Guards = append(s.Guards, actions.Guard{Name: "inventory", Check: a.OutdatedHosts, Asked: actions.EveryStep})
	s.Sources = append(s.Sources, poll.New(name, every, inventory.Limit, look))
	s.Checks = append(s.Checks, screen.Check{Kind: "inventory", Name: a.Fleet.HostsFrom.Command[0], Do: func(context.Context) (string, error) {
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
		used := slices.ContainsFunc(ahead, func(t fleet.Target) bool {
			return t.Kind == fleet.KindHost && t.Name == old.Name || t.Kind == fleet.KindUnit && t.Scope == old.Name
		})
		if used && !slices.ContainsFunc(newer.Hosts, func(h fleet.Host) bool { return h.Name == old.Name && reflect.DeepEqual(h, old) }) {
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
