package livestate

import (
	"context"
	"math"
	"slices"
	"strings"
	"sync/atomic"

	"ringside/actions"
	"ringside/backends/fleet"
	"ringside/backends/inventory"
)

// HostList is the part of a fleet that hosts_from lists, and what has changed there since.
type HostList struct {
	Wait      InventoryWait           // must be set before AddTo
	Inventory *inventory.Inventory    // nil without hosts_from
	InUse     *inventory.List         // the inventory's hosts that are in the fleet
	Newer     atomic.Pointer[NewList] // a newer list that differs, or nil
}

// NewList is a list of hosts that the console has not loaded yet.
type NewList struct {
	*inventory.List
	changes string
}

// InventoryWait specifies when a command waits for the hosts_from program. Most commands
// never wait, because a rollback must not depend on that program.
type InventoryWait int

const (
	waitNever     InventoryWait = iota
	WaitIfMissing               // wait if there is no list yet
	WaitIfOld
	WaitAlways // the command plans on hosts
)

// listedKinds are the kinds of targets that an inventory selects.
var listedKinds = []string{fleet.KindHost, fleet.KindUnit, fleet.KindChange}

// PrepareFor makes the list as fresh as a plan of the action needs it.
func (hosts *HostList) PrepareFor(x actions.Action) {
	if slices.Contains(listedKinds, x.Takes) {
		hosts.Wait = WaitAlways
	}
}

// AddTo adds the hosts listed by hosts_from to a newly loaded fleet.
func (hosts *HostList) AddTo(ctx context.Context, f *fleet.Fleet, stateDir string) *fleet.Fleet {
	if hosts.Inventory = inventory.New(f, stateDir); hosts.Inventory == nil {
		return f
	}

	wait := hosts.Wait
	if needsListedLogins(f) {
		wait = max(wait, WaitIfMissing)
	}
	switch wait {
	case waitNever:
		hosts.InUse = hosts.Inventory.Kept()
	case WaitIfMissing:
		hosts.InUse = hosts.Inventory.Get(ctx, math.MaxInt64, false)
	case WaitIfOld:
		hosts.InUse = hosts.Inventory.Get(ctx, hosts.Inventory.Every, false)
	case WaitAlways:
		hosts.InUse = hosts.Inventory.Get(ctx, 0, false)
	}
	return f.With(hosts.InUse.Hosts)
}

// needsListedLogins reports whether only the inventory can say how an engine or rings are reached.
func needsListedLogins(f *fleet.Fleet) bool {
	onListedHost := func(c fleet.Cluster) bool {
		h, _ := f.Host(c.Rings.SSH)
		return c.Rings.SSH != "" && h.SSH == nil && !strings.ContainsAny(c.Rings.SSH, "@:")
	}
	return slices.ContainsFunc(f.Engines, fleet.Engine.LacksLogin) || slices.ContainsFunc(f.Clusters, onListedHost)
}

// Refresh reads the inventory again if that is due, and returns the newest list.
func (hosts *HostList) Refresh(ctx context.Context) *inventory.List {
	l := hosts.InUse
	if hosts.Wait < WaitIfOld { // otherwise this command has just refreshed it
		l = hosts.Inventory.Get(ctx, hosts.Inventory.Every, false)
	}
	hosts.noteNewerHosts(l)
	return l
}

func (hosts *HostList) noteNewerHosts(l *inventory.List) {
	var newer *NewList
	if changes := l.Changes(hosts.InUse); changes != "" && !l.At.IsZero() {
		newer = &NewList{l, changes}
	}
	hosts.Newer.Store(newer)
}

// Changes describes how the inventory differs from the fleet. It returns "" if they match.
func (hosts *HostList) Changes() string {
	if l := hosts.Newer.Load(); l != nil {
		return l.changes
	}
	return ""
}

// Guards returns the guards against a plan on hosts that the inventory no longer lists like that.
func (hosts *HostList) Guards() []actions.Guard {
	return []actions.Guard{
		{Name: "listing", Check: hosts.refreshForPlan, Asked: actions.AtPlanning},
		{Name: "inventory", Check: hosts.blockOutdated, Asked: actions.EveryStep},
	}
}

// refreshForPlan reads the inventory again for a new plan on its hosts, unless the command has just
// done so. blockOutdated then judges by the new list.
func (hosts *HostList) refreshForPlan(ctx context.Context, env *actions.Env, p *actions.Plan) actions.Answer {
	if hosts.Inventory == nil {
		return actions.DoesNotApply
	}

	x, _ := env.Actions.Get(p.Kind)
	isTarget := func(h fleet.Host) bool { return hasHost(p.Targets, h.Name) }
	if p.Continues() || !slices.Contains(listedKinds, x.Takes) || !slices.ContainsFunc(hosts.InUse.Hosts, isTarget) {
		return actions.DoesNotApply
	}

	l := hosts.InUse
	if hosts.Wait != WaitAlways {
		l = hosts.Inventory.Get(ctx, 0, false)
		hosts.noteNewerHosts(l)
	}

	switch changes := hosts.Changes(); {
	case l.Warning != "":
		return actions.Found(actions.NotChecked("listing/unread", "", "whether these are still the right hosts: "+l.Warning+" ("+l.DescribeFallback()+")"))
	case changes != "" && x.Takes == fleet.KindChange:
		return actions.Found(actions.NewFinding("listing/changed", actions.Warn, "", "hosts may be missed, because the inventory has changed ("+changes+")"))
	}
	return actions.DoesNotApply
}

// blockOutdated blocks a plan if any of its hosts has since been changed in or removed from
// the inventory. Their old addresses may now belong to other machines.
func (hosts *HostList) blockOutdated(_ context.Context, _ *actions.Env, p *actions.Plan) actions.Answer {
	newer := hosts.Newer.Load()
	if newer == nil || p.Undo {
		return actions.DoesNotApply
	}
	var out []actions.Finding
	ahead := p.TargetsAhead()
	for _, old := range hosts.InUse.Hosts {
		if hasHost(ahead, old.Name) && !slices.ContainsFunc(newer.Hosts, func(h fleet.Host) bool { return h.Name == old.Name && inventory.Same(h, old) }) {
			out = append(out, actions.Finding{Guard: "inventory", Level: actions.Block, Subject: old.Name, Text: "changed or removed in the inventory: make the plan again"})
		}
	}
	return actions.Found(actions.Fold(out)...).Or("inventory/same", "the inventory has not changed these hosts", newer.At)
}

// hasHost reports whether a host, or one of its units, is among the targets.
func hasHost(targets []fleet.Target, host string) bool {
	return slices.ContainsFunc(targets, func(t fleet.Target) bool {
		return t.Kind == fleet.KindHost && t.Name == host || t.Kind == fleet.KindUnit && t.Scope == host
	})
}
