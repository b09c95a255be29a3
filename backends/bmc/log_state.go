package bmc

import (
	"context"
	"fmt"
	"time"

	"github.com/bougou/go-ipmi/pkg/client"
	"github.com/bougou/go-ipmi/pkg/command/storage"

	"ringside/backends/bmc/bmcstate"
)

// LogState is what a BMC reports about its event log as a whole.
type LogState struct {
	Entries int           // 0 if not reported
	IsFull  bool          // it has dropped events, or has no room and does not wrap
	Ahead   time.Duration // of the BMC's clock over ours; 0 if not reported
}

// EventLogState reads the state of the log that Events reads.
func (c *Controller) EventLogState(ctx context.Context) (state LogState, err error) {
	err = c.ask(ctx, "read event log", actLimit, func(ctx context.Context, d driver) (err error) {
		var clock time.Time
		switch d := d.(type) {
		case *ipmi:
			var room logRoom
			if room, err = d.readLogRoom(ctx); err != nil {
				return err
			}
			state = LogState{Entries: room.entries, IsFull: c.dropsEvents(ctx, d, room)}
			clock = d.readClock(ctx)
		case *redfish:
			if state, err = d.readLogState(ctx); err != nil {
				return err
			}
			clock = d.readClock(ctx)
		}

		if !clock.IsZero() {
			state.Ahead = time.Until(clock)
		}
		return nil
	})
	return state, err
}

// logRoom is how full IPMI's log is. IPMI does not say whether a log wraps.
type logRoom struct {
	entries    int
	hasNone    bool
	hasDropped bool
}

// readLogRoom follows section 31.2.
func (d *ipmi) readLogRoom(ctx context.Context) (logRoom, error) {
	const entrySize = 16

	var info storage.GetSELInfoResponse
	err := d.read(ctx, func(ctx context.Context, c *client.Client) error {
		return c.Exchange(ctx, &storage.GetSELInfoRequest{}, &info)
	})
	if err != nil || info.Entries == 0 {
		return logRoom{}, err
	}
	return logRoom{entries: int(info.Entries), hasNone: info.FreeBytes < entrySize, hasDropped: info.OperationSupport.Overflow}, nil
}

// readClock returns zero if the BMC does not report its time (section 31.10).
func (d *ipmi) readClock(ctx context.Context) time.Time {
	var clock storage.GetSELTimeResponse
	_ = d.read(ctx, func(ctx context.Context, c *client.Client) error {
		return c.Exchange(ctx, &storage.GetSELTimeRequest{}, &clock)
	})
	return clock.Time
}

// Redfish's values of OverWritePolicy.
const (
	logWraps = "WrapsWhenFull"
	logStops = "NeverOverWrites"
)

// dropsEvents asks Redfish about a log without room, since a ring buffer never has any.
func (c *Controller) dropsEvents(ctx context.Context, d *ipmi, room logRoom) bool {
	if room.hasDropped || !room.hasNone {
		return room.hasDropped
	}

	if c.logPolicy.Load() == nil {
		_ = c.consultRedfish(ctx, d, "whether the event log wraps", func(ctx context.Context, r *redfish) error {
			return r.log(ctx, func(log *logService) error {
				c.logPolicy.Store(&log.OverWritePolicy)
				return nil
			})
		})
	}
	policy := c.logPolicy.Load()
	return policy != nil && *policy == logStops
}

// logAsPart returns the log as a sensor that warns while it drops events.
func (c *Controller) logAsPart(ctx context.Context, d *ipmi, room logRoom) Part {
	p := Part{
		Kind:        kindSensor,
		Name:        bmcstate.EventLog,
		Source:      sectionIPMI,
		ReadAt:      time.Now(),
		slot:        slot{Section: sectionIPMI, Place: "log"},
		assertsNone: !c.dropsEvents(ctx, d, room),
	}
	if !p.assertsNone {
		p.Health = bmcstate.Warning
		p.Detail = "full; power clear-sel saves and clears it"
	}
	return p
}

func (d *redfish) readLogState(ctx context.Context) (state LogState, err error) {
	err = d.log(ctx, func(log *logService) error {
		var page logPage
		if _, err := d.get(ctx, log.Entries.ID, &page); err != nil {
			return err
		}

		state.Entries = max(page.Count, page.Total, len(page.Members))
		isAtLimit := log.MaxNumberOfRecords > 0 && state.Entries >= log.MaxNumberOfRecords
		hasStopped := isAtLimit && log.OverWritePolicy == logStops
		hasDropped := log.Overflow && log.OverWritePolicy != logWraps
		state.IsFull = hasStopped || hasDropped
		return nil
	})
	return state, err
}

func errIncompleteLog(read, counted int) error {
	return &reason{Trouble: bmcstate.Other, Why: fmt.Sprintf("the BMC counts %d events, but only %d can be read, so the log was not cleared", counted, read)}
}
