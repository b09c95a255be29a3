package bmc

import (
	"cmp"
	"context"
	"errors"
	"net"
	"strconv"
	"time"

	"ringside/backends/base/safe"
	"ringside/backends/bmc/bmcstate"
)

// Default ports.
const (
	ipmiPort    = 623
	redfishPort = 443
	plainPort   = 80
)

// ports returns the port for each protocol. A custom port applies to both, since one uses
// UDP and the other TCP. However, one protocol's standard port is never tried for the
// other.
func (c *Controller) ports() (ipmi, redfish int) {
	b := c.host.BMC
	ipmi, redfish = ipmiPort, redfishPort
	if b.Plain {
		redfish = plainPort
	}
	switch {
	case b.Port == 0:
	case b.Port == ipmiPort && b.Driver != "redfish":
		ipmi = b.Port
	case b.Port == redfishPort && b.Driver != "ipmi":
		redfish = b.Port
	default:
		ipmi, redfish = b.Port, b.Port
	}
	return ipmi, redfish
}

func (c *Controller) address(port int) string {
	return net.JoinHostPort(c.host.BMC.Address, strconv.Itoa(port))
}

// choose returns the driver, detecting it on the first call.
func (c *Controller) choose(ctx context.Context) (driver, error) {
	if c.closing.Err() != nil {
		return nil, errClosed
	}
	if d := c.chosen(); d != nil {
		return d, nil
	}
	if err := c.choosing.take(ctx); err != nil {
		return nil, err
	}
	defer c.choosing.give()
	if d := c.chosen(); d != nil {
		return d, nil
	}
	i, r := c.drivers()
	var d driver
	switch c.fixedDriver() {
	case "ipmi":
		d = i
	case "redfish":
		d = r
	default:
		var err error
		if d, err = c.find(ctx, i, r); err != nil {
			return nil, err
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closing.Err() != nil {
		return nil, errClosed
	}
	c.driver = d
	c.standsInUntil = time.Time{}
	return d, nil
}

// drivers returns the candidate drivers. They are created once, so that their cached data
// and open sessions survive a call to c.doubt.
func (c *Controller) drivers() (*ipmi, *redfish) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if d := c.fixedDriver(); c.ipmi == nil && d != "redfish" {
		c.ipmi = newIPMI(c)
	}
	if d := c.fixedDriver(); c.redfish == nil && d != "ipmi" {
		c.redfish = newRedfish(c)
	}
	return c.ipmi, c.redfish
}

// auto reports whether the driver is detected automatically.
func (c *Controller) auto() bool { return c.fixedDriver() == "" }

// fixedDriver returns the only protocol that the configuration allows, or "".
func (c *Controller) fixedDriver() string {
	switch b := c.host.BMC; {
	case b.System != "": // IPMI cannot select a system, and would switch its neighbour
		return "redfish"
	case b.Driver == "ipmi", b.Driver == "redfish":
		return b.Driver
	}
	return ""
}

func (c *Controller) chosen() driver {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.standsInUntil.IsZero() && time.Now().After(c.standsInUntil) {
		return nil
	}
	return c.driver
}

// doubt discards a detected driver so that detection runs again. The BMC may have been
// replaced, or one of its protocols disabled.
func (c *Controller) doubt(d driver) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.driver == d && c.auto() {
		c.driver = nil
	}
}

// silentIPMIGrace is how long detection waits for an IPMI that was silent last time, once Redfish has answered.
const silentIPMIGrace = 200 * time.Millisecond

// find probes both protocols concurrently. It prefers IPMI, which needs no certificate, is
// cheapest for the BMC and authenticates the BMC before the password is used. Neither probe
// contains a secret.
func (c *Controller) find(ctx context.Context, i *ipmi, r *redfish) (driver, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	overIPMI, overRedfish := make(chan error, 1), make(chan error, 1)
	safe.Go("probe IPMI on "+c.host.Name, func() { overIPMI <- i.present(ctx) })
	safe.Go("probe Redfish on "+c.host.Name, func() { overRedfish <- r.present(ctx) })

	var ipmiErr, redfishErr error
	var grace <-chan time.Time
	for overIPMI != nil || overRedfish != nil {
		select {
		case ipmiErr = <-overIPMI:
			if ipmiErr == nil {
				return i, nil
			}
			overIPMI = nil
		case redfishErr = <-overRedfish:
			if redfishErr == nil && c.loadLogins(i.name()).Silent {
				grace = time.After(silentIPMIGrace)
			}
			overRedfish = nil
		case <-grace:
			return r, nil
		}
	}

	switch {
	case redfishErr == nil:
		if troubleOf(ipmiErr) == bmcstate.Silent {
			c.noteSilentIPMI()
		}
		return r, nil
	case ctx.Err() != nil:
		return nil, ctx.Err()
	}
	return nil, neither(ipmiErr, redfishErr)
}

// neither combines the errors of both probes, using the Trouble of the probe that got
// further.
func neither(ipmiErr, redfishErr error) error {
	out := &reason{Trouble: troubleOf(ipmiErr), Why: "neither IPMI nor Redfish: " + ipmiErr.Error() + "; " + redfishErr.Error(),
		Hint: "check the address, and that IPMI over LAN or Redfish is enabled"}
	if t := troubleOf(redfishErr); t != bmcstate.Refused && t != bmcstate.Silent {
		out.Trouble = t
		if r, isExplained := errors.AsType[*reason](redfishErr); isExplained && t == bmcstate.BadTLS {
			out.Hint = cmp.Or(r.Hint, out.Hint)
		}
	} else if out.Trouble == bmcstate.Silent && t == bmcstate.Refused {
		out.Trouble = bmcstate.Refused // the host is reachable
	}
	return out
}
