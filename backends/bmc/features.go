package bmc

import (
	"cmp"
	"context"
	"slices"
	"time"

	"ringside/backends/bmc/bmcstate"
	"ringside/backends/fleet"
)

// withRedfish runs an operation that only Redfish has, even if the power is read over IPMI.
func (c *Controller) withRedfish(ctx context.Context, op string, limit time.Duration, do func(context.Context, *redfish) error) error {
	return c.call(ctx, op, limit, func(ctx context.Context, d driver) error {
		return c.useRedfish(ctx, d, func(r *redfish) error { return do(ctx, r) })
	})
}

// useRedfish calls use with the Redfish driver. Beside IPMI, its session lasts only that long, or as long as a plan's.
func (c *Controller) useRedfish(ctx context.Context, main driver, use func(*redfish) error) error {
	if r, ok := main.(*redfish); ok {
		return use(r)
	}
	if !c.auto() {
		return &reason{Trouble: bmcstate.Unsupported, Why: "it needs Redfish, but the driver is ipmi", Hint: "remove driver: ipmi if the BMC also has Redfish", Err: errNoRedfish}
	}

	_, r := c.drivers()
	defer c.releaseRedfish(ctx, r)
	_, err := r.lately(ctx)
	c.noteUpdating(SaysUpdating(err))
	if err == nil {
		c.noteSelfTest(ctx, r)
		return use(r)
	}

	return &reason{Trouble: bmcstate.Unsupported, Why: needsRedfish + fleet.Reason(c.fail("", err)), Err: c.classifyRedfish(ctx, r, err)}
}

// releaseRedfish logs out of the Redfish beside IPMI, unless a plan keeps the session. BMCs have few.
func (c *Controller) releaseRedfish(ctx context.Context, r *redfish) {
	if c.readVisit().began.IsZero() {
		_ = c.logOut(context.WithoutCancel(ctx), nil, r) // otherwise the session expires
	}
}

// ipmiService is how Redfish describes a BMC's IPMI.
type ipmiService struct {
	ServiceEnabled, ProtocolEnabled bool
	Port                            int
}

// manager is the Redfish resource of the BMC itself.
type manager struct {
	path string

	Status                        statusOf
	DateTime                      string
	VirtualMedia, NetworkProtocol link
	Actions                       struct {
		OEM map[string]struct{ Target string }
	}
	SerialConsole struct{ ConnectTypesSupported []string }
}

// manager returns the system, and its BMC if that is listed.
func (d *redfish) manager(ctx context.Context) (s *computerSystem, m manager, err error) {
	if s, err = d.lately(ctx); err != nil {
		return nil, m, err
	}
	root, err := d.rootOf(ctx)
	if err != nil {
		return nil, m, err
	}

	paths, err := d.members(ctx, s.Links.ManagedBy, root.Managers)
	if len(paths) > 0 {
		m.path = paths[0]
		_, err = d.part(ctx, m.path, &m)
	}
	return s, m, err
}

// consoleDriver returns a new IPMI driver for the serial console. A BMC that is read over Redfish is
// asked whether, and where, it has IPMI too.
func (c *Controller) consoleDriver(ctx context.Context, op string) (*ipmi, error) {
	console := newIPMI(c)
	return console, c.call(ctx, op, actLimit, func(ctx context.Context, d driver) error {
		r, overRedfish := d.(*redfish)
		if !overRedfish {
			return nil
		}
		if r.wanted != "" {
			return &reason{Trouble: bmcstate.Unsupported, Why: "it needs IPMI, but this BMC manages several systems and IPMI cannot select one"}
		}

		s, m, err := r.manager(ctx)
		if err != nil {
			return err
		}
		var protocols struct{ IPMI ipmiService }
		if _, err := r.part(ctx, m.NetworkProtocol.ID, &protocols); err != nil {
			return err
		}

		offered := protocols.IPMI.ProtocolEnabled || s.SerialConsole.IPMI.ServiceEnabled || slices.Contains(m.SerialConsole.ConnectTypesSupported, "IPMI")
		if !offered {
			return &reason{Trouble: bmcstate.Unsupported, Why: "it needs IPMI, which this BMC does not offer"}
		}
		console.address = c.address(cmp.Or(protocols.IPMI.Port, s.SerialConsole.IPMI.Port, ipmiPort))
		return nil
	})
}
