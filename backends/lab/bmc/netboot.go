package bmc

import "time"

// Moment is one event in a network boot.
type Moment struct {
	After   time.Duration // delay after the previous event
	Console string        // what the host prints
	Do      func(at time.Time)
	Up      bool // the OS is running from this point on
}

// Unbox resets the host to its factory state: powered off, with no OS. Each network boot
// plays the events that the script function returns for that attempt. Attempts are numbered
// from 1.
func (b *BMC) Unbox(script func(attempt int) []Moment) {
	c := b.chassis
	c.look()
	defer c.mu.Unlock()
	c.state, c.running = off, false
	attempt := 0
	c.netboot = func() {
		attempt++
		b.play(c.boots, script(attempt))
	}
}

// play schedules the events of one boot. Unlike other events, they cannot be deferred until
// the BMC is queried, because they appear in the servers' logs.
func (b *BMC) play(boot int, moments []Moment) {
	if len(moments) == 0 {
		return
	}
	m, c := moments[0], b.chassis
	time.AfterFunc(b.bmcs.paced(m.After), func() {
		now := c.look()
		defer c.mu.Unlock()
		if b.bmcs.ctx.Err() != nil || c.boots != boot || !c.powered() {
			return
		}
		if b.tty.show(m); m.Do != nil {
			m.Do(now)
		}
		c.run(m.Up)
		b.play(boot, moments[1:])
	})
}
