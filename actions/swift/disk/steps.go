package disk

import (
	"context"
	"encoding/json"
	"fmt"
	"math"
	"slices"
	"time"

	"ringside/actions"
	"ringside/actions/planning/unreverted"
	"ringside/actions/reading/ringpush"
	"ringside/backends/base/human"
	"ringside/backends/base/retry"
	"ringside/backends/bmc"
	"ringside/backends/fleet"
	"ringside/backends/swift"
)

// waitLimit is how long to wait for the new disk, and then for it to fill.
const waitLimit = 14 * 24 * time.Hour

// plan builds the steps. Later steps reverse earlier ones, so the current state does not
// show which are done. They are marked as detached so that a resume skips those that
// succeeded.
func (w World) plan(env *actions.Env, p params) (*actions.Plan, error) {
	var before, between, after []actions.Step
	if h, ok := env.Fleet.Host(p.Host); ok {
		hold := hold{env, h.Target(), p.Target.String()}
		before = append(before, actions.Step{Key: "hold", Name: "hold " + p.Host, Do: hold.set, Undo: hold.release, Undone: hold.gone})
		after = append(after, actions.Step{Key: "release", Name: "remove the hold on " + p.Host, Do: hold.release})
	}
	var light *lamp
	if p.Drive != nil {
		c, ok := w.BMC(p.Host)
		if !ok {
			return nil, fmt.Errorf("%s no longer has a BMC", p.Host)
		}
		light = &lamp{c, p}
		before = append(before, actions.Step{Key: "light", Name: "light " + p.Drive.Slot, Timeout: 3 * time.Minute, Do: light.set(true), Undo: light.set(false),
			Undone: func(ctx context.Context) (bool, error) { return !light.lit(ctx), nil }})
		between = append(between, actions.Step{Key: "light-off", Name: "turn the light off", Timeout: 3 * time.Minute, Do: light.set(false)})
	}
	steps := slices.Concat(before,
		[]actions.Step{{Key: "await-disk", Name: "wait for a new disk at /srv/node/" + p.Name, Timeout: waitLimit, Do: w.awaitDisk(env, p, light)}}, between,
		[]actions.Step{{Key: "await-fill", Name: "wait until it has filled", Timeout: waitLimit, Do: w.awaitFill(env, p)}}, after)

	// The steps up to the light invite somebody to pull the disk. From then on, awaitDisk watches the
	// other copies, and the run must get to releasing its hold.
	for i := range max(1, len(before)) {
		steps[i].Effects = []actions.Effect{{Verb: actions.Changes, Target: p.Target, Detail: &pulled{w, p}}}
		if h, ok := env.Fleet.Host(p.Host); ok {
			steps[i].Effects = append(steps[i].Effects, actions.Changes.On(h.Target())...)
		}
	}

	for i := range steps {
		s := &steps[i]
		s.Target, s.Detached, s.Done = p.Target, true, func(context.Context) (bool, error) { return false, nil }
		if s.Undo == nil {
			s.Undo = func(context.Context, actions.Progress) error { return nil }
		}
	}
	params, err := json.Marshal(p)
	return &actions.Plan{Kind: id, Title: "replace disk " + p.Target.String(), Params: params, Targets: []fleet.Target{p.Target}, Steps: steps,
		HoldPurpose: actions.Replacing(p.Target.String())}, err
}

// hold stops others from powering the host off during the replacement. It never touches
// someone else's hold on the same host.
type hold struct {
	env    *actions.Env
	target fleet.Target
	disk   string
}

// find returns the hold for this disk, or nil.
func (h hold) find(ctx context.Context) (*actions.Hold, error) {
	all, err := h.env.Ledger.Holds(ctx)
	for _, x := range all {
		forDisk := x.Target.Key() == h.target.Key() && x.Purpose == actions.Replacing(h.disk)
		if forDisk && x.Account == "" && x.Stands(h.env.Now()) {
			return &x, err
		}
	}
	return nil, err
}

func (h hold) gone(ctx context.Context) (bool, error) {
	ours, err := h.find(ctx)
	return ours == nil, err
}

func (h hold) set(ctx context.Context, _ actions.Progress) error {
	if ours, err := h.find(ctx); err != nil || ours != nil {
		return err
	}
	return h.env.Ledger.Hold(ctx, actions.Hold{Target: h.target, By: h.env.Actor.User, Why: "replacing disk " + h.disk, Purpose: actions.Replacing(h.disk), Since: h.env.Now()})
}

func (h hold) release(ctx context.Context, _ actions.Progress) error {
	ours, err := h.find(ctx)
	if ours == nil || err != nil {
		return err
	}
	return h.env.Ledger.Release(ctx, *ours, h.env.Actor.User)
}

// lamp is the light on the disk's slot.
type lamp struct {
	c *bmc.Controller
	p params
}

// lit returns false if the BMC does not respond, so that an unresponsive BMC cannot keep
// the hold in place.
func (l *lamp) lit(ctx context.Context) bool {
	lit, err := l.c.DriveLit(ctx, *l.p.Drive)
	return lit && err == nil
}

func (l *lamp) tell(progress actions.Progress) {
	progress.Log("%s is lit: pull the disk with the serial number %s", l.p.Drive.Slot, l.p.Serial)
}

// set turns the light on or off. A failure is reported but does not stop the replacement.
func (l *lamp) set(on bool) func(context.Context, actions.Progress) error {
	c, p := l.c, l.p
	return func(ctx context.Context, progress actions.Progress) error {
		lit, err := !on, c.LightDrive(ctx, *p.Drive, p.Serial, on)
		if err == nil {
			lit, err = c.DriveLit(ctx, *p.Drive)
		}
		switch {
		case err != nil:
			progress.Log("the light may NOT have changed: %s; find the disk by serial number %s", fleet.Reason(err), p.Serial)
		case lit != on:
			progress.Log("the BMC accepted the request but does not show the change; find the disk by serial number %s", p.Serial)
		case on:
			l.tell(progress)
		}
		return nil
	}
}

// awaitFill waits until the new disk has its data. That becomes a problem after an hour without progress.
func (w World) awaitFill(env *actions.Env, p params) func(context.Context, actions.Progress) error {
	return func(ctx context.Context, progress actions.Progress) error {
		fill := filling{advanced: env.Now(), leastAwaited: math.MaxInt}
		progress.Note(unreverted.NoteWait("the data of "+p.Target.Name, fill.advanced))
		defer progress.Note(nil)

		return w.await(ctx, env, p, progress, func(_ *swift.Overview, d *swift.DeviceView) bool {
			fill.observe(d, env.Now())
			progress.Note(unreverted.NoteWait("the data of "+p.Target.Name+": "+describeDisk(d), fill.advanced))
			if mounted(d) {
				progress.Amount(min(d.Usage.Used, d.Expected), d.Expected, "bytes")
			}
			return mounted(d) && d.Data == swift.Up && d.Awaited == 0
		})
	}
}

// filling follows the progress of a new disk.
type filling struct {
	advanced     time.Time
	leastAwaited int
	used         int64 // at the last progress
}

// observe counts growth only from a thousandth of the disk's share, since new writes also reach a disk
// to which replication fails.
func (f *filling) observe(d *swift.DeviceView, now time.Time) {
	if !mounted(d) {
		return
	}

	hasFewerAwaited := d.Awaited > 0 && d.Awaited < f.leastAwaited
	if hasFewerAwaited {
		f.leastAwaited = d.Awaited
	}
	if hasFewerAwaited || d.Usage.Used > f.used+d.Expected/1000 {
		f.advanced = now
		f.used = d.Usage.Used
	}
}

// await polls the device until it meets a condition, and logs whenever its state changes.
func (w World) await(ctx context.Context, env *actions.Env, p params, progress actions.Progress, met func(*swift.Overview, *swift.DeviceView) bool) error {
	for said := ""; ; {
		state := ""
		if o, d, err := w.look(ctx, env, p.Target.Scope, p.Device, swift.Pending); err != nil {
			state = "cannot check the disk: " + fleet.Reason(err)
		} else {
			if met(o, d) {
				return nil
			}
			state = describeDisk(d)
		}
		if state != said && ctx.Err() == nil {
			progress.Log("%s", state)
		}
		if said = state; !retry.Rest(ctx, p.Every, nil) {
			return fmt.Errorf("stopped waiting; resume the run, or roll it back to remove the hold: %w", ctx.Err())
		}
	}
}

// describeDisk says what the run is waiting for, and what is in the way.
func describeDisk(d *swift.DeviceView) string {
	state := "disk state: " + string(d.State)
	switch {
	case !d.IsMounted():
		return state + ringpush.WarnOfReturn(d)
	case ringpush.Obstacle(d) != "":
		return ringpush.Obstacle(d)
	case d.Return.HasOldContents():
		return "deleted objects may come back: " + ringpush.DescribeLateReturn(d) + "; unmount it, and put in an empty disk"
	case d.Awaited > 0:
		return "waiting for " + human.Count(d.Awaited, "partition") + "; if that number does not fall, swift settled says why"
	}
	return state
}

func mounted(d *swift.DeviceView) bool { return d.State == swift.DeviceOK && d.Usage != nil }

// replaced reports whether a mounted disk ends the wait. One that had failed does, whichever disk it is:
// the next step waits for its data. One that worked, or is known to be back too late, must show that it is another.
func (w World) replaced(ctx context.Context, p params, d *swift.DeviceView) bool {
	if mayBeAnyDisk := p.Down && !d.Return.HasOldContents(); mayBeAnyDisk {
		return true
	}
	if p.FileSystem != "" && d.FileSystem.ID != "" {
		return d.FileSystem.ID != p.FileSystem
	}

	isFilling := (d.Usage.Anew && !p.Seen.IsZero() && d.Usage.Since.After(p.Seen)) || d.Usage.Used < p.Used/2
	if isFilling {
		return true
	}
	if p.Serial == "" {
		return false
	}

	serial, err := w.serial(ctx, p)
	return err == nil && serial != p.Serial
}
