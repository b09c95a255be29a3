package bmc

import (
	"fmt"
	"sync"
	"time"
)

// Fault is a failure of a BMC or its host that can be switched on and off.
type Fault string

// Faults.
const (
	Silent        Fault = "silent"         // datagrams are dropped; connections are accepted but never answered
	Refused       Fault = "refused"        // the port is closed
	WrongPassword Fault = "wrong-password" // the password was changed; sessions end
	SessionsFull  Fault = "sessions-full"  // another client takes every session slot, ending ours
	Starting      Fault = "starting"       // the BMC reports that it is not ready
	Updating      Fault = "updating"       // IPMI's Get Device ID reports an update of firmware
	NeverSoftOff  Fault = "never-soft-off" // the OS ignores the power button
	Stuck         Fault = "stuck"          // power commands are accepted but ignored
	LegacyOnly    Fault = "legacy-only"    // Redfish accepts a boot mode, but stores Legacy
	FanFault      Fault = "fan"            // a fan has stopped
	SupplyFault   Fault = "power-supply"   // a power supply has failed
	UnknownCA     Fault = "unknown-ca"     // the Redfish certificate is signed by an untrusted CA
)

// effects holds the immediate side effects of switching each fault on or off.
var effects = map[Fault]func(b *BMC, on bool){
	WrongPassword: func(b *BMC, _ bool) { b.dropSessions() },
	SessionsFull:  func(b *BMC, _ bool) { b.dropSessions() },
	UnknownCA: func(b *BMC, _ bool) {
		b.mu.Lock()
		defer b.mu.Unlock()
		if b.web != nil {
			b.web.cut() // so that the next connection sees the change
		}
	},
	FanFault: func(b *BMC, on bool) {
		b.chassis.stopFan(b.chassis.look(), on)
		b.chassis.mu.Unlock()
	},
	SupplyFault: func(b *BMC, on bool) {
		now := b.chassis.look()
		defer b.chassis.mu.Unlock()
		b.chassis.log.add(now, either(on, supplyFailed, supplyBack))
	},
}

func either(first bool, a, b event) event {
	if first {
		return a
	}
	return b
}

// stopFan stops or restarts a fan, causing a processor to heat up or cool down.
func (c *chassis) stopFan(now time.Time, stops bool) {
	c.log.add(now, either(stops, fanStopped, fanBack))
	c.heat.value, c.heat.at = c.heat.now(now, !stops, c.bmcs.pace()), now
	switch {
	case stops:
		c.plan(now.Add(c.bmcs.paced(hotAfter)), always, func(at time.Time) {
			if c.wrong.has(FanFault) && c.powered() && !c.hot {
				c.hot = true
				c.log.add(at, hotProcessor)
			}
		})
	case c.hot:
		c.hot = false
		c.log.add(now, coolProcessor)
	}
}

// Set switches a fault on or off. It is idempotent, and fails only if a closed port cannot
// be reopened.
func (b *BMC) Set(f Fault, on bool) error {
	if !b.wrong.set(f, on) {
		return nil
	}
	switch effect := effects[f]; {
	case f == Refused && on:
		b.close()
	case f == Refused:
		if err := b.open(); err != nil {
			b.wrong.set(f, true)
			return fmt.Errorf("lab: BMC of %s: %w", b.spec.Name, err)
		}
	case effect != nil:
		effect(b, on)
	}
	return nil
}

// Slow delays every response; 0 removes the delay.
func (b *BMC) Slow(d time.Duration) {
	b.wrong.mu.Lock()
	defer b.wrong.mu.Unlock()
	b.wrong.slow = d
}

// restartTakes is how long a BMC restart takes, in simulated time.
const restartTakes = 12 * time.Second

// Restart restarts the BMC without affecting the host. Sessions are lost. For the duration
// d in simulated time (default 12 seconds), IPMI is silent and Redfish returns 503.
func (b *BMC) Restart(d time.Duration) {
	if d == 0 {
		d = restartTakes
	}
	b.wrong.mu.Lock()
	b.wrong.back = time.Now().Add(b.bmcs.paced(d))
	b.wrong.mu.Unlock()
	b.dropSessions()
}

// trouble holds a BMC's current faults.
type trouble struct {
	mu   sync.Mutex
	on   map[Fault]bool
	slow time.Duration // delay of every response
	back time.Time     // when the current restart ends
	wake chan struct{} // closed on the next change; nil if there are no waiters
}

// change returns a channel that is closed when a fault is switched on or off.
func (t *trouble) change() <-chan struct{} {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.wake == nil {
		t.wake = make(chan struct{})
	}
	return t.wake
}

func (t *trouble) has(f Fault) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.on[f]
}

func (t *trouble) set(f Fault, on bool) (changed bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.on == nil {
		t.on = map[Fault]bool{}
	}
	changed = t.on[f] != on
	t.on[f] = on
	if t.wake != nil {
		close(t.wake)
		t.wake = nil
	}
	return changed
}

func (t *trouble) delay() time.Duration {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.slow
}

// away reports whether the BMC is restarting.
func (t *trouble) away() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return !t.back.IsZero() && time.Now().Before(t.back)
}
