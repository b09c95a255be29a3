package bmc

import (
	"cmp"
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"ringside/backends/base/bound"
	"ringside/backends/fleet"
)

// Part is a piece of a host's hardware, or a sensor that watches one.
type Part struct {
	Kind     string `json:"kind"` // "drive", "memory", "supply"
	Name     string `json:"name"`
	Model    string `json:"model"`
	Serial   string `json:"serial"`
	Firmware string `json:"firmware"`
	Health   Health `json:"health"`
	Detail   string `json:"detail"` // what is wrong, if the BMC says more than Health

	id, listedAs string // the BMC's own ID and name for it
	listedTwice  bool   // a standard resource may describe it too, under another name
	needsPower   bool   // it reads as failed while the host is off, as a fan does
}

// Kinds of parts that are treated specially.
const (
	KindSystem = "system"
	kindSensor = "sensor"
)

// Faulty reports whether h is Warning or Critical.
func (h Health) Faulty() bool { return h == Warning || h == Critical }

func (h Health) rank() int { return slices.Index([]Health{OK, Warning, Critical}, h) }

func worse(a, b Health) Health {
	if b.rank() > a.rank() {
		return b
	}
	return a
}

// label names the part in a fault.
func (p Part) label() string {
	if p.Kind != kindSensor && !strings.Contains(strings.ToLower(p.Name), p.Kind) {
		return p.Kind + " " + p.Name
	}
	return p.Name
}

// describeFault leaves out readings, so that the text stays the same while the fault does.
func (p Part) describeFault() string { return p.label() + ": " + cmp.Or(p.Detail, string(p.Health)) }

// Condition is the immutable result of reading a host's parts.
type Condition struct {
	At     time.Time
	Health Health   // "" if no part reports any
	Faults []string // worst first
	Unread string   // why some parts were not read

	Gap      Gap       `json:",omitempty"` // the kind of Unread
	Sources  []string  `json:",omitempty"` // the protocols that reported parts
	KeptFrom time.Time `json:",omitzero"`  // when the faults that could not be read again were last seen
}

// The parts take tens to hundreds of requests, so they are read far less often than the power.
const (
	partsEvery = 5 * time.Minute
	partsAfter = 20 * time.Second // a change of power: fans need time to spin up

	// partsLimit is how long a command waits for the parts of one host, unless it has a deadline.
	partsLimit = 15 * time.Second
)

// examine is like Status, but reads the parts too.
func (c *Controller) examine(ctx context.Context) (*Facts, error) {
	f, err := c.Status(ctx)
	if err != nil {
		return nil, err
	}

	ctx, cancel := bound.Within(ctx, partsLimit)
	defer cancel()
	c.updateCondition(ctx, f.Power)

	examined := *f
	c.mu.Lock()
	defer c.mu.Unlock()
	c.addCondition(&examined)
	return &examined, nil
}

// updateCondition reads the parts, and reports whether their condition has changed.
func (c *Controller) updateCondition(ctx context.Context, power Power) bool {
	var parts []Part
	var sources []string
	leave, err := bound.Turn(ctx, c.partLanes, walkLimit)
	if err == nil {
		defer leave()
		parts, sources, err = c.readParts(ctx, (*redfish).parts, (*ipmi).parts)
	}
	if errors.Is(ctx.Err(), context.Canceled) {
		return false
	}

	now := conditionOf(excuseUnpowered(parts, power))
	now.Sources = sources

	c.mu.Lock()
	defer c.mu.Unlock()
	was := c.condition
	if err != nil {
		now.Unread, now.Gap = fleet.Reason(err), gapOf(err)
		if now.Gap == GapTime && ctx.Err() == nil { // it had all of walkLimit, so nobody can wait longer
			now.Gap = GapParts
		}
		now.keepFaults(was, parts)
	}
	c.condition = now

	return was == nil || !now.saysTheSame(was)
}

func (c *Condition) saysTheSame(other *Condition) bool {
	return c.Health == other.Health && c.Gap == other.Gap && slices.Equal(c.Faults, other.Faults)
}

// keepFaults adds the earlier faults of the parts that an incomplete reading did not reach.
func (c *Condition) keepFaults(earlier *Condition, read []Part) {
	if earlier == nil {
		return
	}

	for _, fault := range earlier.Faults {
		if slices.ContainsFunc(read, func(p Part) bool { return strings.HasPrefix(fault, p.label()+": ") }) {
			continue
		}
		c.Faults = append(c.Faults, fault)
		c.Health = worse(c.Health, earlier.Health)
		c.KeptFrom = cmp.Or(earlier.KeptFrom, earlier.At)
	}
}

// readParts prefers Redfish, which knows drives and modules. If that finds no fault, IPMI's sensors
// still may. It returns what it has read even with an error.
func (c *Controller) readParts(ctx context.Context, overRedfish func(*redfish, context.Context) ([]Part, error), overIPMI func(*ipmi, context.Context) ([]Part, error)) (parts []Part, sources []string, err error) {
	err = c.call(ctx, "read parts", walkLimit, func(ctx context.Context, d driver) error {
		err := c.useRedfish(ctx, d, func(r *redfish) (err error) {
			parts, err = overRedfish(r, ctx)
			return err
		})

		if parts != nil {
			sources = append(sources, "redfish")
		}

		i, hasIPMI := d.(*ipmi)
		if !hasIPMI || slices.ContainsFunc(parts, isFaulty) {
			return err
		}
		if errors.Is(err, errNoRedfish) {
			err = nil
		}

		var sensors []Part
		var unread error
		if parts == nil {
			sensors, unread = overIPMI(i, ctx)
			parts = sensors
		} else {
			sensors, unread = i.parts(ctx)
			parts = append(parts, slices.DeleteFunc(sensors, func(p Part) bool { return !isFaulty(p) })...)
		}
		if sensors != nil {
			sources = append(sources, "ipmi")
		}
		return cmp.Or(unread, err)
	})
	return parts, sources, err
}

func isFaulty(p Part) bool { return p.Health.Faulty() }

// excuseUnpowered clears the health of what cannot work without power, and sorts the worst first.
func excuseUnpowered(parts []Part, power Power) []Part {
	for i, p := range parts {
		if p.needsPower && power != On && power != Unknown {
			parts[i].Health, parts[i].Detail = "", ""
		}
	}

	slices.SortStableFunc(parts, func(a, b Part) int { return max(0, b.Health.rank()) - max(0, a.Health.rank()) })
	return parts
}

func conditionOf(parts []Part) *Condition {
	c := &Condition{At: time.Now()}
	for _, p := range parts {
		c.Health = worse(c.Health, p.Health)
		if isFaulty(p) && !slices.Contains(c.Faults, p.describeFault()) {
			c.Faults = append(c.Faults, p.describeFault())
		}
	}
	return c
}

// addCondition sets f's health from the BMC's own summary and the parts. A summary can report a
// fault, but leaves too much out to prove that there is none. The caller must hold c.mu.
func (c *Controller) addCondition(f *Facts) {
	f.Health, f.Faults, f.Parts = c.summary.Health, c.summary.Faults, c.condition
	if p := f.Parts; p != nil {
		f.Health, f.Faults = worse(f.Health, p.Health), slices.Concat(p.Faults, f.Faults)
	}
	if f.Health == OK && !f.Examined() {
		f.Health = ""
	}
}

// Examined reports whether all parts have been read.
func (f *Facts) Examined() bool { return f.Parts != nil && f.Parts.Unread == "" }

// noteSummary keeps the health that a poll reported. A change makes the parts due. The caller must hold c.mu.
func (c *Controller) noteSummary(f *Facts, at time.Time) {
	changed := f.Health != c.summary.Health || !slices.Equal(f.Faults, c.summary.Faults)
	switch {
	case c.changed.Equal(at):
		c.partsDue = at.Add(partsAfter)
	case changed && (c.condition != nil || f.Health.Faulty()):
		c.partsDue = at
	case c.partsDue.IsZero():
		c.partsDue = at.Add(c.schedule.partsDelay)
	}
	c.summary = Condition{Health: f.Health, Faults: f.Faults}
}

// takePartsTurn reports whether Watch should read the parts now. If so, it must clear c.examining.
func (c *Controller) takePartsTurn() bool {
	c.mu.Lock()
	defer c.mu.Unlock()

	now := time.Now()
	if now.Before(c.partsDue) || now.Before(c.spared) || c.examining.Swap(true) {
		return false
	}
	c.partsDue = now.Add(c.schedule.partsEvery - rand.N(partsEvery/10))
	return true
}
