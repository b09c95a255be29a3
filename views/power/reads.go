package power

import (
	"cmp"
	"context"
	"errors"
	"math"
	"time"

	tea "charm.land/bubbletea/v2"

	"ringside/backends/bmc"
	"ringside/backends/bmc/bmcstate"
	"ringside/backends/fleet"
)

// part is one kind of data that the detail view loads.
type part uint8

const (
	infoPart part = iota
	bootPart
	sensorsPart
	eventsPart
	inventoryPart
	parts
)

// eventsMost is the maximum number of event log entries to read.
const eventsMost = 500

// plan gives each part's polling interval and its timeout, which includes time spent
// queueing for the BMC. A BMC handles one request at a time, and too many requests can
// crash it.
var plan = [parts]struct {
	limit, again time.Duration
	read         func(context.Context, controller) (any, error)
}{
	infoPart:      {15 * time.Second, 10 * time.Minute, func(ctx context.Context, c controller) (any, error) { return c.Info(ctx) }},
	bootPart:      {15 * time.Second, 30 * time.Second, func(ctx context.Context, c controller) (any, error) { return c.Boot(ctx) }},
	sensorsPart:   {30 * time.Second, 5 * time.Second, func(ctx context.Context, c controller) (any, error) { return c.Sensors(ctx) }},
	inventoryPart: {3 * time.Minute, 5 * time.Minute, func(ctx context.Context, c controller) (any, error) { return c.Inventory(ctx) }},
	eventsPart:    {30 * time.Second, 30 * time.Second, func(ctx context.Context, c controller) (any, error) { return c.Events(ctx, eventsMost) }},
}

// afterError is the retry delay after a failure.
const afterError = 15 * time.Second

// untouched lists the errors for which retrying is harmful, because it can lock the account
// or keep the BMC out of free sessions. Only the user can trigger a retry.
var untouched = map[bmcstate.Trouble]bool{bmcstate.WrongPassword: true, bmcstate.SessionsFull: true, bmcstate.Unsupported: true}

// reading is the load state of a part.
type reading struct {
	asked int       // sequence number of the latest attempt; older responses are dropped
	busy  bool      // a request is in flight
	due   bool      // read it as soon as it is visible
	at    time.Time // time of the last successful response; zero if none
	err   error     // error from the last attempt
}

// Messages returned by the detail view's commands.
type (
	answer struct {
		to    *detail
		part  part
		asked int
		value any
		err   error
		at    time.Time
	}
	beat struct {
		to    *detail
		part  part
		asked int
	}
)

// sees reports whether a part is on screen.
func (d *detail) sees(p part) bool {
	for _, i := range d.shown() {
		for _, x := range d.pages[i].parts {
			if x == p {
				return true
			}
		}
	}
	return false
}

// read returns a command that queries the BMC.
func (d *detail) read(p part) tea.Cmd {
	r := &d.reads[p]
	c, ok := d.s.bmc(d.item.Spec.Name)
	if r.busy || !ok {
		return nil
	}
	r.asked++
	r.busy, r.due = true, false
	msg, ctx := answer{to: d, part: p, asked: r.asked}, d.ctx
	return func() tea.Msg {
		ctx, cancel := context.WithTimeout(ctx, plan[p].limit)
		defer cancel()
		msg.value, msg.err = plan[p].read(ctx, c)
		msg.at = time.Now()
		return msg
	}
}

// take stores a response and schedules the next read.
func (d *detail) take(m answer) tea.Cmd {
	r := &d.reads[m.part]
	if m.asked != r.asked {
		return nil
	}
	r.busy, r.err = false, m.err
	if some, _ := m.value.([]bmc.Part); m.err == nil || len(some) > 0 { // an incomplete list may still name the fault
		r.at = m.at
		d.store(m)
	}
	d.fill()
	again := plan[m.part].again
	switch {
	case untouched[trouble(m.err)]:
		return nil
	case m.err != nil:
		again = afterError
	}
	return d.s.later(again, beat{d, m.part, m.asked})
}

func (d *detail) store(m answer) {
	switch v := m.value.(type) {
	case bmc.Info:
		d.info = v
	case bmc.Boot:
		d.boot = v
	case []bmc.Part:
		d.inventory = v
	case []bmc.Event:
		d.events = v
	case []bmc.Sensor:
		d.sensors = v
		for _, x := range v {
			d.remember(x)
		}
	}
}

// historyMost is the number of samples kept per sensor.
const historyMost = 120

func (d *detail) remember(x bmc.Sensor) {
	v := x.Value
	if x.Absent {
		v = math.NaN()
	}
	h := append(d.history[x.Name], v)
	d.history[x.Name] = h[max(0, len(h)-historyMost):]
}

// beat reads a part again or, if it is not visible, marks it as due.
func (d *detail) beat(m beat) tea.Cmd {
	r := &d.reads[m.part]
	if m.asked != r.asked || r.busy {
		return nil
	}
	r.due = true
	return d.start()
}

// trouble classifies err. It returns "" for nil.
func trouble(err error) bmcstate.Trouble {
	if err == nil {
		return ""
	}
	return cmp.Or(fleet.TroubleOf(err), bmcstate.Other)
}

// next describes what happens after a failure.
func next(err error) string {
	if untouched[trouble(err)] {
		return "press r to retry: "
	}
	return "retrying: "
}

// why formats an error without the host name, which is shown next to it.
func why(err error) string {
	if errors.Is(err, context.DeadlineExceeded) && fleet.TroubleOf(err) == "" {
		return "timed out"
	}
	return fleet.Reason(err)
}
