package bmc

import (
	"context"

	"ringside/backends/bmc/bmcstate"
)

// Way is a sequence of commands that restarts a host. After a power-off command, the next
// one waits until the host is off.
type Way []bmcstate.Verb

// ways lists the ways to restart a host, best first. Most vendors do not support a power
// cycle.
var ways = map[bmcstate.Verb][]Way{
	bmcstate.Cycle:   {{bmcstate.Cycle}, {bmcstate.ForceOff, bmcstate.TurnOn}, {bmcstate.Reset}},
	bmcstate.Reset:   {{bmcstate.Reset}, {bmcstate.Cycle}, {bmcstate.ForceOff, bmcstate.TurnOn}},
	bmcstate.Restart: {{bmcstate.Restart}, {bmcstate.SoftOff, bmcstate.TurnOn}},
}

// Ways returns the best way to restart the host that this BMC supports. If the BMC does not
// list its commands, Ways returns all candidates, to be tried in order.
func (c *Controller) Ways(ctx context.Context, v bmcstate.Verb) ([]Way, error) {
	var out []Way
	err := c.call(ctx, "read supported commands", actLimit, func(ctx context.Context, d driver) error {
		offer, told, err := d.offers(ctx)
		if err != nil {
			return err
		}
		for _, w := range ways[v] {
			if all(w, offer) && (!told || len(out) == 0) {
				out = append(out, w)
			}
		}
		if len(out) == 0 {
			return &reason{Trouble: bmcstate.Unsupported, Why: "this BMC cannot " + string(v) + " its host", Hint: "restart it from its operating system"}
		}
		return nil
	})
	return out, err
}

func all(w Way, offer func(bmcstate.Verb) bool) bool {
	for _, v := range w {
		if !offer(v) {
			return false
		}
	}
	return true
}
