package bmc

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	"ringside/backends/base/sanitize"
	masking "ringside/backends/base/secrets"
	"ringside/backends/bmc/bmcstate"
	"ringside/backends/fleet"
)

// RelayLasts is how long another process's reading spares a BMC our own polls.
const RelayLasts = 45 * time.Second

// relayed is a reading on its way to other processes.
type relayed struct {
	Facts   *bmcstate.Facts  `json:"facts,omitempty"`
	Trouble bmcstate.Trouble `json:"trouble,omitempty"`
	Why     string           `json:"why,omitempty"`
}

// RelayName names the BMC's readings among processes, whose configurations may differ.
func (c *Controller) RelayName() string {
	b := c.host.BMC
	return strings.TrimSpace(fmt.Sprint(c.Name(), " ", b.Address, " ", b.Port, " ", b.System))
}

// Pack returns a reading as text for Relay. It reports false for a failure that is this process's own.
func Pack(facts any, err error) (string, bool) {
	var r relayed
	if err == nil {
		r.Facts, _ = facts.(*bmcstate.Facts)
	} else if r.Trouble, r.Why = troubleOf(err), masking.Mask(fleet.Reason(err)); r.Trouble == bmcstate.NoSecret || r.Trouble == bmcstate.WrongPassword || r.Trouble == bmcstate.BadTLS {
		return "", false
	}
	text, bad := json.Marshal(r)
	return string(text), bad == nil && (err != nil || r.Facts != nil)
}

// Relay reports a reading that another process made at the given time. While that is recent, Watch
// polls only when it is asked to, or expects a change.
func (c *Controller) Relay(text string, at time.Time) error {
	var r relayed
	if err := json.Unmarshal([]byte(text), &r); err != nil {
		return err
	}
	if time.Since(at) >= RelayLasts {
		return errors.New("the data is out of date")
	}
	c.SparePolls(at.Add(RelayLasts))
	f := r.Facts
	if f == nil {
		c.pass(fleet.Reading{Source: c.Name(), At: at, Err: &fleet.Error{Where: "bmc " + c.host.Name, Op: "read power", Trouble: bmcstate.Trouble(sanitize.Line(string(r.Trouble))), Why: sanitize.Line(r.Why)}})
		return nil
	}
	f.Host, f.Driver, f.Insecure = c.host.Name, sanitize.Line(f.Driver), sanitize.Line(f.Insecure)
	f.Power, f.Was, f.Health = bmcstate.Power(sanitize.Line(string(f.Power))), bmcstate.Power(sanitize.Line(string(f.Was))), bmcstate.Health(sanitize.Line(string(f.Health)))
	f.Summary = bmcstate.Health(sanitize.Line(string(f.Summary)))
	for i, fault := range f.Faults {
		f.Faults[i] = sanitize.Line(fault)
	}
	if f.Parts != nil {
		sanitiseCondition(f.Parts)
	}

	c.mu.Lock()
	c.condition = cmp.Or(f.Parts, c.condition)
	if f.Power != bmcstate.Unknown && !at.Before(c.changed) { // so that our own polls continue its history
		c.known, c.was, c.changed, c.watts = f.Power, f.Was, f.Changed, f.Watts
	}
	c.mu.Unlock()
	c.pass(fleet.Reading{Source: c.Name(), At: at, Facts: f})
	return nil
}

// pass reports a relayed reading, or keeps it for a Watch that has yet to begin.
func (c *Controller) pass(r fleet.Reading) {
	c.listening.Lock()
	defer c.listening.Unlock()
	if c.report == nil {
		c.early = &r
	} else {
		c.report(r)
	}
}

// SparePolls keeps Watch from polling by itself until the given time.
func (c *Controller) SparePolls(until time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.spared = until
}

// sparedFor returns how long Watch has to wait before it polls by itself.
func (c *Controller) sparedFor() time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	if time.Now().Before(c.busy) {
		return 0
	}
	return time.Until(c.spared)
}

// freeSession ends the session that a plan, a detail or an earlier poll has left.
func (c *Controller) freeSession(ctx context.Context) {
	c.mu.Lock()
	i, r := c.ipmi, c.redfish
	c.mu.Unlock()
	_ = c.logOut(context.WithoutCancel(ctx), i, r) // otherwise the session expires
}
