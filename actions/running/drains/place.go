package drains

import (
	"context"
	"slices"

	"ringside/actions"
	"ringside/backends/fleet"
	"ringside/backends/webserver"
)

// Labels of the verdict's lines about hosts that are not where their health would put them.
const (
	labelStillServes = "Broken, and still gets visitors, since too few other servers work"
	labelUnreadOut   = "Not seen to work, so it stays drained"
	labelUnreadIn    = "Cannot be read, so it stays in its pools"
	labelBusy        = "The work may still be running, so it stays drained"
)

// Pooling returns what the runner needs to place the host, or nil if it is in no pool.
func (h Host) Pooling() *actions.Pooling {
	if len(h.Servers) == 0 {
		return nil
	}
	return &actions.Pooling{Place: h.place}
}

// AddPooling lets the runner take any of a plan's hosts out if the run breaks it, also one that no step drains.
// It comes after AddSteps.
func (all Servers) AddPooling(env *actions.Env, p *actions.Plan) {
	for _, steps := range splitIntoLanes(p.Steps) {
		first := &steps[0]
		host := Host{Env: env, Target: first.Target, Servers: all[first.Target.Name]}
		switch {
		case len(host.Servers) == 0 || first.Target.Kind != fleet.KindHost:
		case first.Pooling == nil:
			first.Pooling = host.Pooling()
		default:
			first.Pooling.Place = host.place
		}
	}
}

// place implements actions.Pooling.Place.
func (h Host) place(ctx context.Context, pr actions.Progress, state actions.HostState) (err error) {
	label := ""
	switch state {
	case actions.HostWorks:
		err = h.putBack(ctx, pr, seenWorking, h.Servers)
	case actions.HostRestored:
		err = h.putBack(ctx, pr, unproven, h.Servers)
	case actions.HostUntouched:
		err = h.putBack(ctx, pr, seenWorking, h.withoutAdopted(ctx))
	case actions.HostBroken:
		label = h.takeOutBroken(ctx, pr)
	default:
		h.returnWhereNeeded(ctx, pr, h.findLonePools(ctx))
		label = describeDoubt(state, h.IsDrained(ctx))
	}

	if err != nil {
		pr.Log("not put back: %v", err)
		label = "Not put back (" + fleet.Reason(err) + ")"
	}
	notes := actions.DrainNotes(ctx).Without(actions.NotePool)
	if label != "" {
		notes = notes.With(actions.NotePool, label)
	}
	_ = actions.SaveDrainNotes(ctx, notes) // the run reports a ledger that fails
	return err
}

func describeDoubt(state actions.HostState, isDrained bool) string {
	switch {
	case state == actions.HostUnread && isDrained:
		return labelUnreadOut
	case state == actions.HostUnread:
		return labelUnreadIn
	case state == actions.HostBusy && isDrained:
		return labelBusy
	}
	return ""
}

// withoutAdopted leaves out the servers that an earlier run has drained, since nothing has fixed their host.
func (h Host) withoutAdopted(ctx context.Context) []Server {
	noted := actions.DrainNotes(ctx).DrainedServers()
	return slices.DeleteFunc(slices.Clone(h.Servers), func(s Server) bool {
		return slices.ContainsFunc(noted, func(d actions.DrainedServer) bool { return s.is(d) && d.IsAdopted })
	})
}

// takeOutBroken returns a label if the host keeps visitors. Nothing is about to cut its sessions, so it does not
// wait for them.
func (h Host) takeOutBroken(ctx context.Context, pr actions.Progress) (label string) {
	lone := h.findLonePools(ctx)
	h.returnWhereNeeded(ctx, pr, lone)

	out, err := h.drain(ctx, pr, drainOfBroken, lone)
	var all balancers
	if err == nil {
		all, err = h.read(ctx)
	}
	if err == nil {
		err = h.disable(ctx, all, out, func(s Server) bool { return s.IsSticky })
	}
	if err != nil {
		pr.Log("not drained: %v", err)
		return "Broken, and may still get visitors (" + fleet.Reason(err) + ")"
	}

	getsVisitors := func(s Server) bool {
		now, isListed := all.stateOf(s)
		return isListed && now.Setting == webserver.Ready && !now.IsDown
	}
	if slices.ContainsFunc(h.Servers, getsVisitors) {
		return labelStillServes
	}
	return ""
}

// returnWhereNeeded puts a host in doubt back into the pools in which no other server works.
func (h Host) returnWhereNeeded(ctx context.Context, pr actions.Progress, lone []Server) {
	if !h.IsDrained(ctx) {
		return
	}

	needed := slices.Clone(lone)
	all, _ := h.read(ctx) // where that fails, it stays drained
	for _, s := range h.Servers {
		if all[s.Front] != nil && !h.hasSpare(s, all) {
			needed = append(needed, s)
		}
	}
	if len(needed) == 0 {
		return
	}

	if err := h.putBack(ctx, pr, unproven, needed); err != nil {
		pr.Log("not put back: %v", err)
	}
}
