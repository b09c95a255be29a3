package bmc

import "time"

// Moment is one moment of a boot from the network.
type Moment struct {
	After   time.Duration // since the previous one
	Console string        // what the host prints
	Do      func(at time.Time)
	Up      bool // its system is running from now on
}

// Unbox makes the host a new one: it is off, and has no system. Each boot from the network
// plays the moments that script returns for that attempt, which counts from 1.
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

// play schedules the moments of one boot. Unlike other events, they cannot wait until somebody
// asks the BMC, because they show in the servers' logs.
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
