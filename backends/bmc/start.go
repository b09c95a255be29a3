package bmc

import (
	"context"
	"fmt"
	"slices"

	"github.com/bougou/go-ipmi/pkg/types"

	"ringside/backends/fleet"
)

// Start is what a BMC tells of the last start of its host. Two of them, before and after
// a reset, say whether it took place.
type Start struct {
	Mark  string `json:"mark,omitempty"`  // another one after every start; "" when none is told
	Sure  bool   `json:"sure,omitempty"`  // no start is without its mark
	Stage int    `json:"stage,omitempty"` // how far the start is, from 1; 0 when not told
}

// Since says whether the host was started between an earlier look and this one.
func (s Start) Since(was Start) bool {
	return s.Mark != "" && s.Mark != was.Mark || s.Stage > 0 && s.Stage < was.Stage
}

// Shows says whether a start after this look would be seen: if not, that none is seen
// means nothing.
func (s Start) Shows() bool { return s.Sure || s.Stage > slices.Index(stages, "SetupEntered") }

// stages are the values of BootProgress.LastState (DSP2046), in their order.
var stages = []string{"", "None", "PrimaryProcessorInitializationStarted", "BusInitializationStarted", "MemoryInitializationStarted",
	"SecondaryProcessorInitializationStarted", "PCIResourceConfigStarted", "SystemHardwareInitializationComplete", "SetupEntered", "OSBootStarted", "OSRunning"}

// Start reads what the BMC tells of the last start; a zero Start where it tells nothing.
func (c *Controller) Start(ctx context.Context) (Start, error) {
	var out Start
	err := c.call(ctx, "read the last start", actLimit, func(ctx context.Context, d driver) (err error) {
		out, err = d.start(ctx)
		return err
	})
	return out, err
}

func (d *redfish) start(ctx context.Context) (Start, error) {
	s, err := d.lately(ctx)
	if err != nil {
		return Start{}, err
	}
	return Start{Mark: fleet.Clean(s.LastReset), Sure: s.LastReset != "", Stage: max(0, slices.Index(stages, s.Progress.Last))}, nil
}

// start looks for the newest "System Boot / Restart Initiated" (table 42-3) among the last
// events. Not every host logs it, so that none is there means nothing.
func (d *ipmi) start(ctx context.Context) (Start, error) {
	const initiated, most = types.SensorType(0x1d), 8
	last, _, err := d.entry(ctx, lastEntry)
	if err != nil {
		if t := troubleOf(err); t == Silent || t == Refused {
			return Start{}, err
		}
		return Start{}, nil // there is no log, or nothing in it
	}
	chain := []selEntry{last}
	if last.RecordID > most {
		if more, err := d.chain(ctx, last.RecordID-most+1); err == nil {
			chain = more
		}
	}
	for _, e := range slices.Backward(chain) {
		if e.Standard != nil && e.Standard.SensorType == initiated {
			return Start{Mark: fmt.Sprintf("%04x %d", e.RecordID, e.Standard.Timestamp.Unix())}, nil
		}
	}
	return Start{}, nil
}
