package bmc

import (
	"context"
	"time"

	"ringside/backends/bmc/bmcstate"
)

// Policy is what a host does when power returns after an outage.
type Policy string

// Power restore policies; "" if not reported.
const (
	StayOff   Policy = "off"
	StartUp   Policy = "on"
	AsBefore  Policy = "last" // restore the previous state
	NotTold   Policy = ""
	drawEvery        = time.Minute // how often a running Watch reads the power draw
)

// RestartBMC restarts the BMC without affecting its host. It never retries. Many BMCs go
// down before responding, so callers should poll to confirm the restart.
func (c *Controller) RestartBMC(ctx context.Context) error {
	const op = "restart BMC"
	if err := c.refuseIfUpdateHasBegun(ctx, op); err != nil {
		return err
	}
	return c.sendOnce(ctx, op, actLimit, func(ctx context.Context, d driver) error {
		err := d.restartBMC(ctx)
		if troubleOf(err) == bmcstate.Silent && !isUnsent(err) && ctx.Err() == nil {
			err = nil
		}
		if err == nil {
			c.noteRestart()
		}
		return err
	})
}

// Ping returns nil if the BMC itself answers. It reads nothing of the host.
func (c *Controller) Ping(ctx context.Context) error {
	return c.ask(ctx, "reach BMC", statusLimit, func(ctx context.Context, d driver) error { return d.ping(ctx) })
}

// Policy reads the power restore policy.
func (c *Controller) Policy(ctx context.Context) (p Policy, err error) {
	err = c.ask(ctx, "read power restore policy", actLimit, func(ctx context.Context, d driver) (err error) {
		p, err = d.policy(ctx)
		return err
	})
	return p, err
}

// SetPolicy sets the power restore policy.
func (c *Controller) SetPolicy(ctx context.Context, p Policy) error {
	return c.ask(ctx, "set power restore policy", actLimit, func(ctx context.Context, d driver) error { return d.setPolicy(ctx, p) })
}

// Draw reads the host's power draw in watts.
func (c *Controller) Draw(ctx context.Context) (watts float64, err error) {
	needsLogin := false
	err = c.ask(ctx, "read power draw", actLimit, func(ctx context.Context, d driver) (err error) {
		needsLogin = d != c.chosen()
		watts, err = d.draw(ctx)
		return err
	})
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.drawn = time.Now(); err == nil {
		c.watts = watts
		if needsLogin {
			c.drawn = c.drawn.Add(partsEvery - drawEvery)
		}
	} else if c.watts = 0; troubleOf(err) == bmcstate.Unsupported {
		c.drawn = c.drawn.Add(time.Hour) // unlikely to change soon
	}
	return watts, err
}

// drawDue reports whether it is time to read the power draw again.
func (c *Controller) drawDue() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return time.Since(c.drawn) > drawEvery
}
