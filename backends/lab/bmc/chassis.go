package bmc

import (
	"slices"
	"sync"
	"time"

	"ringside/backends/lab/sim"
)

// power is a host's power state. IPMI reports only on or off; Redfish reports all four.
type power string

const (
	off        power = "Off"
	turningOn  power = "PoweringOn"
	on         power = "On"
	turningOff power = "PoweringOff" // still powered
)

// chassis is one simulated host. It has no goroutine: scheduled events run on the next
// access, backdated to the time they were due.
type chassis struct {
	bmcs  *BMCs
	seed  uint64
	spec  *Spec
	wrong *trouble

	mu        sync.Mutex // guards everything below
	agenda    []due      // soonest first
	state     power
	soft      bool // turning off through an OS shutdown
	commanded bool // the last power-on was caused by a command
	move      int  // power transition counter; events of superseded transitions are dropped
	boot      bootOptions
	running   bool   // the OS is running
	booted    string // device used for the last boot
	efi       bool   // the override of the last boot asked for UEFI
	boots     int
	netboot   func()    // simulates a network boot; nil for the default
	started   time.Time // time of the last boot
	identify  identify
	restores  byte // restore policy: 0 off, 1 previous, 2 on (IPMI v2.0 section 28.8)
	log       eventLog
	warmth    trend // 0 is room temperature, 1 is the temperature under load
	spin      trend // fan speed
	heat      trend // 1 is the maximum temperature with a failed fan
	hot       bool  // the overheating has been logged
}

// due is a scheduled event.
type due struct {
	at   time.Time
	move int // run only if this is still the current transition; 0 means always
	do   func(at time.Time)
}

const (
	always    = 0
	firstMove = 1
)

func newChassis(s *BMCs, spec *Spec, seed uint64, wrong *trouble) *chassis {
	now := s.opts.Now()
	c := &chassis{
		bmcs: s, spec: spec, seed: seed, wrong: wrong, state: on, restores: 1, running: !spec.Off, commanded: true, booted: "disk", started: now.Add(-26 * time.Hour), move: firstMove,
		warmth: settled(now, !spec.Off, warmthSlow), spin: settled(now, !spec.Off, spinSlow), heat: settled(now, false, heatSlow),
	}
	if spec.Off {
		c.state = off
	}
	c.past(now)
	if spec.CutAfter > 0 && s.opts.Speed > 0 {
		c.plan(now.Add(s.paced(spec.CutAfter)), always, c.cut)
	}
	return c
}

// look locks the chassis and runs all due events. The caller must unlock it.
func (c *chassis) look() (now time.Time) {
	now = c.bmcs.opts.Now()
	c.mu.Lock()
	for len(c.agenda) > 0 && !c.agenda[0].at.After(now) {
		d := c.agenda[0]
		c.agenda = slices.Delete(c.agenda, 0, 1)
		if d.move == always || d.move == c.move {
			d.do(d.at)
		}
	}
	return now
}

// run records that the OS started or stopped.
func (c *chassis) run(is bool) {
	if c.running == is {
		return
	}
	c.running = is
	if tell := c.bmcs.opts.Changed; tell != nil {
		tell(c.spec.Name)
	}
}

// plan schedules the function do, which runs only if move is still the current transition
// at that time.
func (c *chassis) plan(at time.Time, move int, do func(time.Time)) {
	i, _ := slices.BinarySearchFunc(c.agenda, at, func(d due, at time.Time) int {
		if d.at.After(at) {
			return 1
		}
		return -1 // after others due at the same time
	})
	c.agenda = slices.Insert(c.agenda, i, due{at, move, do})
}

// then schedules the next step of the current power transition.
func (c *chassis) then(at time.Time, after time.Duration, do func(time.Time)) {
	c.plan(at.Add(c.bmcs.paced(after)), c.move, do)
}

// powered reports whether the power is on, as IPMI sees it.
func (c *chassis) powered() bool { return c.state == on || c.state == turningOff }

// Per-host random traits, derived from the seed.
const (
	riseTakes uint64 = iota
	fallTakes
	softTakes
	pauseTakes
	bootTakes
	roomIs
	loadIs
	loadPhase
	pastBegan
	pastEnded
	pastEvents
	wobbles = 1000 // start of a range, with one value per time slot
	stories = 2000 // start of a range, with one value per past event
)

// whim returns a host-specific number in [0, 1).
func (c *chassis) whim(n uint64) float64 { return sim.Unit(sim.Mix(c.seed, n)) }

// between returns a host-specific duration within a range.
func (c *chassis) between(n uint64, low, high time.Duration) time.Duration {
	return low + time.Duration(c.whim(n)*float64(high-low))
}
