package traffic

import (
	"context"
	"errors"
	"fmt"

	"ringside/backends/fleet"
)

// Share is the part of the users that a proxy sends to a colour, whichever one is live. The
// zero value is no canary.
type Share struct {
	To      fleet.Colour
	Percent int
}

// shareOf returns a share, or the zero value if it sends nobody anywhere.
func shareOf(to fleet.Colour, percent int) Share {
	if to == "" || percent <= 0 {
		return Share{}
	}
	return Share{to, min(percent, 100)}
}

// Splits reports whether a canary takes users away from the live colour.
func (v *View) Splits() bool { return v.Canary.Percent > 0 && v.Canary.To != v.Live }

// Percent returns the share of users that a colour gets. The live colour must be known.
func (v *View) Percent(c fleet.Colour) int {
	away := 0
	if v.Splits() {
		away = v.Canary.Percent
	}
	if c == v.Live {
		return 100 - away
	}
	return away
}

// Only reports whether all users are on c, and stay there after a reload.
func (v *View) Only(c fleet.Colour) bool { return v.Live == c && v.Agrees() && v.Canary == Share{} }

// Reached reports whether a colour gets at least the given share.
func (v *View) Reached(s Share) bool {
	return v.Live == s.To || v.Canary.To == s.To && v.Canary.Percent >= s.Percent && !v.unloaded
}

// ErrEnded means that a proxy no longer has the canary that it should have.
var ErrEnded = errors.New("the canary was ended by an abort, a rollback or a reload of the proxy")

// Raise sends at least the given share of users to the idle colour. Unless first is set, it
// returns ErrEnded if there is no canary, so that it cannot bring an aborted one back.
func (p *Proxy) Raise(ctx context.Context, to Share, first bool) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	op := fmt.Sprintf("send %d %% to %s", to.Percent, to.To)
	v, err := p.drv.look(ctx)
	switch {
	case err != nil:
	case v.Reached(to):
	case v.Live != to.To.Other():
		err = &MovedError{p.spec.Name, to.To.Other(), v.Live, v.LiveName}
	case v.NoCanary != "":
		err = &reason{why: v.NoCanary}
	case !first && v.Canary.To != to.To:
		err = ErrEnded
	default:
		err = p.drv.split(ctx, v.Live, to)
	}
	return p.fail(op, err)
}

// switchAll switches a proxy that may have a canary, and ends that. No user moves away from
// the target colour in between, and a canary that cannot be ended does not stop the switch.
//
// The canary's colour becomes live before its share ends, so a driver must read the share first.
// Otherwise it could combine the old live colour with the ended share, which looks like an abort.
func (p *Proxy) switchAll(ctx context.Context, v *View, to fleet.Colour) (err error) {
	switched := v.Live == to && v.Agrees()
	if _, atOnce := p.drv.(*nginx); v.Canary == (Share{}) || atOnce {
		return p.drv.swap(ctx, v, to)
	}
	if v.Canary.To != to {
		err = p.drv.split(ctx, v.Live, Share{})
	}
	if !switched {
		err = errors.Join(err, p.drv.swap(ctx, v, to))
	}
	if v.Canary.To == to && err == nil {
		err = p.drv.split(ctx, to, Share{})
	}
	return err
}
