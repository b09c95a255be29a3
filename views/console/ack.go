package console

import "time"

// ack detects when a frame has reached the terminal, so that new data is sent no faster
// than a slow link can carry it. A few frames after new data, ack queries the terminal's
// device attributes. The reply grants credit for the next update, after a pause of one
// round trip that keeps the link free for keystrokes. ack is a pure state machine: it takes
// events and returns steps.
type ack struct {
	phase ackPhase
	gen   int
	asked time.Time
	owed  int // outstanding replies
}

type ackPhase uint8

const (
	ackIdle ackPhase = iota
	ackPainting
	ackAsked
	ackResting
)

type ackEvent uint8

const (
	ackTick     ackEvent = iota // the screen received new data
	ackDue                      // the data should be drawn by now
	ackStill                    // the data was drawn and nothing changed
	ackAnswered                 // the terminal replied
	ackLate                     // no reply within ackLimit
	ackRested                   // the pause is over
)

// ackMsg is a timer event. Events from an old generation are ignored.
type ackMsg struct {
	event ackEvent
	gen   int
}

// ackStep tells the caller what to do: query the terminal, grant credit to the pump, or
// deliver an event after a delay.
type ackStep struct {
	ask, credit bool
	after       time.Duration
	then        ackMsg
}

const (
	// The renderer flushes a query before the frame from the same update, so the query must
	// wait a few frames to arrive after the data.
	ackAfter = 100 * time.Millisecond
	ackLimit = 5 * time.Second
)

func (a *ack) on(event ackEvent, gen int, now time.Time) ackStep {
	if event == ackAnswered {
		a.owed = max(0, a.owed-1)
		if a.phase != ackAsked || a.owed > 0 { // a reply to an older query
			return ackStep{}
		}
		a.phase = ackResting
		return ackStep{after: now.Sub(a.asked), then: ackMsg{ackRested, a.gen}}
	}
	if event != ackTick && gen != a.gen {
		return ackStep{}
	}
	switch {
	case event == ackTick:
		a.gen++
		a.phase = ackPainting
		return ackStep{after: ackAfter, then: ackMsg{ackDue, a.gen}}
	case event == ackDue && a.phase == ackPainting:
		a.phase, a.asked = ackAsked, now
		a.owed++
		return ackStep{ask: true, after: ackLimit, then: ackMsg{ackLate, a.gen}}
	case event == ackStill && a.phase == ackPainting, // nothing was sent, so there is nothing to wait for
		event == ackLate && a.phase == ackAsked, event == ackRested && a.phase == ackResting:
		a.phase = ackIdle
		return ackStep{credit: true}
	}
	return ackStep{}
}

// pending reports whether a reply is outstanding. If the console exited now, the reply would
// end up in the shell.
func (a *ack) pending() bool { return a.phase == ackAsked }
