package disk

import (
	"context"
	"slices"

	"ringside/actions"
	"ringside/actions/planning/impact"
	"ringside/actions/reading/ringpush"
	"ringside/backends/fleet"
	"ringside/backends/swift"
)

// pulled is the Detail of an effect that has somebody pull a disk.
type pulled struct {
	world World
	params
}

// Guard checks that the partitions on a disk have other copies.
func Guard() actions.Guard { return actions.Guard{Name: "disk", Check: checkCopies} }

func checkCopies(ctx context.Context, env *actions.Env, plan *actions.Plan) actions.Answer {
	for _, e := range plan.EffectsAhead() {
		disk, pulls := e.Detail.(*pulled)
		if !pulls {
			continue
		}

		o, d, err := disk.world.look(ctx, env, disk.Target.Scope, disk.Device, swift.Fresh)
		if err != nil {
			return actions.Found(actions.NotChecked("partitions/unread", disk.Target.Name, "its partitions may have no other copy: "+fleet.Reason(err)))
		}
		return impact.GuardAnswer(loss(ctx, env, o, d), nil)
	}
	return actions.DoesNotApply
}

// loss returns the impact of pulling a disk. It detects other replacements in progress by
// their holds, because a healthy disk that is waiting to be pulled still looks like a good
// copy.
func loss(ctx context.Context, env *actions.Env, o *swift.Overview, d *swift.DeviceView) []impact.Loss {
	holds, _ := env.Ledger.Holds(ctx) // if the ledger is unusable, the hold step fails anyway
	leaving := slices.DeleteFunc(slices.Clone(o.Devices), func(x *swift.DeviceView) bool {
		purpose := actions.Replacing(o.Cluster.Name + "/" + x.Label())
		return x == d || !slices.ContainsFunc(holds, func(h actions.Hold) bool { return h.Purpose == purpose })
	})
	return impact.DiskLoss(o, d, leaving)
}

// blocking returns the first reason not to pull a disk, or "". A reading that did not finish is the guard's concern.
func blocking(losses []impact.Loss) string {
	if i := slices.IndexFunc(losses, func(l impact.Loss) bool { return l.Level == "block" && l.ID != "partitions/unchecked" }); i >= 0 {
		return losses[i].Text
	}
	return ""
}

// awaitDisk waits for the new disk. It may be days before someone replaces the old one, so
// awaitDisk keeps checking the other copies and leaves the light on only while the old disk
// is safe to pull.
func (w World) awaitDisk(env *actions.Env, p params, lamp *lamp) func(context.Context, actions.Progress) error {
	return func(ctx context.Context, progress actions.Progress) error {
		lit, warned, first := lamp != nil && lamp.lit(ctx), false, true
		if !p.Down && p.Serial == "" && p.FileSystem == "" {
			progress.Log("without a serial number, Ringside must see the disk unmounted or empty; if it was replaced and refilled before Ringside noticed, cancel this run and roll it back to remove the hold")
		}

		return w.await(ctx, env, p, progress, func(o *swift.Overview, d *swift.DeviceView) bool {
			if d.Dead() && p.Serial == "" { // it has been pulled, or has failed meanwhile
				p.Down = true
			}
			if mounted(d) && w.replaced(ctx, p, d) {
				if d.Return.IsUnsure {
					progress.Log("%s", ringpush.DescribeUnsureReturn(d))
				}
				return true
			}
			why := ""
			if !p.Forced {
				why = blocking(loss(ctx, env, o, d))
			}
			switch {
			case why != "" && !warned:
				progress.Log("DO NOT pull the disk; if it is already out, keep it: %s", why)
			case why == "" && warned:
				progress.Log("its partitions have other good copies again")
			case why == "" && first && lit: // the dialog shows only the running step's output
				lamp.tell(progress)
			}
			first = false
			if warned = why != ""; lamp != nil && lit == warned {
				lit = !warned
				_ = lamp.set(lit)(ctx, progress) // set logs its own failures
			}
			return false
		})
	}
}
