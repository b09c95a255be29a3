package bmc

import (
	"errors"
	"time"
)

// errRefused means that the current power state does not allow the action.
var errRefused = errors.New("not allowed in this power state")

// act is a power action. It returns errRefused or nil; nil does not guarantee that the
// action takes effect.
type act func(c *chassis, now time.Time) error

// do runs due events and then applies a power action.
func (c *chassis) do(a act) error {
	now := c.look()
	defer c.mu.Unlock()
	if c.wrong.has(Stuck) {
		return nil
	}
	return a(c, now)
}

// turnOn powers the host on, which takes a second or two. It does nothing if the host is
// already on, even while it is shutting down.
func (c *chassis) turnOn(now time.Time) error {
	if c.state == off && !c.cycling() {
		c.move++
		c.commanded = true
		c.rise(now)
	}
	return nil
}

// cycling reports whether the host is in the off phase of a power cycle.
func (c *chassis) cycling() bool {
	for _, d := range c.agenda {
		if d.move == c.move {
			return true
		}
	}
	return false
}

// rise transitions from off to on.
func (c *chassis) rise(at time.Time) {
	c.state = turningOn
	c.then(at, c.between(riseTakes, time.Second, 2*time.Second), func(at time.Time) {
		c.turn(at, false)
		c.state = on
		c.log.add(at, acpiWorking)
		c.start(at, bootPowerUp)
	})
}

// fall transitions to off and then calls next.
func (c *chassis) fall(at time.Time, takes time.Duration, next func(at time.Time)) {
	c.state = turningOff
	c.then(at, takes, func(at time.Time) {
		c.darken(at)
		if next != nil {
			next(at)
		}
	})
}

// darken applies the effects of losing power.
func (c *chassis) darken(at time.Time) {
	c.turn(at, c.powered())
	c.state, c.soft = off, false
	c.log.add(at, acpiSoftOff)
	c.run(false)
}

// forceOff cuts the power in any state.
func (c *chassis) forceOff(now time.Time) error {
	switch {
	case c.powered():
		c.move++
		c.soft = false
		c.fall(now, c.between(fallTakes, 300*time.Millisecond, 800*time.Millisecond), nil)
	case c.state == turningOn || c.cycling():
		c.move++
		c.state = off
	}
	return nil
}

// softOff asks the OS to shut down. The OS either takes a few seconds to do so or ignores
// the request.
func (c *chassis) softOff(now time.Time) error {
	if c.state != on {
		return refusedUnless(c.soft)
	}
	if c.wrong.has(NeverSoftOff) {
		return nil
	}
	c.move++
	c.soft = true
	c.fall(now, c.between(softTakes, 4*time.Second, 8*time.Second), nil)
	return nil
}

// cycle powers off, pauses and powers on.
func (c *chassis) cycle(now time.Time) error {
	if !c.powered() {
		return errRefused
	}
	c.move++
	c.soft = false
	c.fall(now, c.between(fallTakes, 300*time.Millisecond, 800*time.Millisecond), func(at time.Time) {
		c.then(at, c.between(pauseTakes, 2*time.Second, 3*time.Second), c.rise)
	})
	return nil
}

// softCycle reboots the OS, as Redfish's GracefulRestart does.
func (c *chassis) softCycle(now time.Time) error {
	if c.state != on {
		return errRefused
	}
	if c.wrong.has(NeverSoftOff) {
		return nil
	}
	c.then(now, c.between(softTakes, 4*time.Second, 8*time.Second), func(at time.Time) { c.start(at, bootWarmReset) })
	return nil
}

// reset reboots the host without cutting power.
func (c *chassis) reset(now time.Time) error {
	if !c.powered() {
		return errRefused
	}
	c.move++
	c.state, c.soft = on, false
	c.start(now, bootHardReset)
	return nil
}

// interrupt sends a diagnostic interrupt (NMI).
func (c *chassis) interrupt(now time.Time) error {
	if !c.powered() {
		return errRefused
	}
	c.log.add(now, nmiAsserted)
	return nil
}

// press simulates a short press of the power button, which shuts down a running host
// gracefully.
func (c *chassis) press(now time.Time) error {
	c.log.add(now, buttonPressed)
	if c.state == off {
		c.turnOn(now)
		c.commanded = false
		return nil
	}
	return c.softOff(now)
}

// cut simulates holding down the power button.
func (c *chassis) cut(at time.Time) {
	if c.state == off {
		return
	}
	c.move++
	c.log.add(at, buttonPressed)
	c.darken(at)
}

func refusedUnless(ok bool) error {
	if ok {
		return nil
	}
	return errRefused
}
