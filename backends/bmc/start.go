package bmc

import (
	"context"
	"fmt"
	"slices"

	"github.com/bougou/go-ipmi/pkg/types"

	"ringside/backends/base/sanitize"
)

// Start is what a BMC reports about its host's last boot. Comparing the values before and
// after a reset shows whether it happened.
type Start struct {
	Mark  string `json:"mark,omitempty"`  // changes on every boot; "" if not reported
	Sure  bool   `json:"sure,omitempty"`  // every boot is guaranteed to change Mark
	Stage int    `json:"stage,omitempty"` // boot progress, from 1; 0 if not reported
	Post  int    `json:"post,omitempty"`  // likewise, by the vendor's own stages

	Protocol string `json:"protocol,omitempty"` // that of Mark and Sure
	Reset    string `json:"reset,omitempty"`    // Redfish's Mark, beside that of IPMI
}

// Since reports whether the host booted between was and s.
func (s Start) Since(was Start) bool {
	isEarlier := func(now, before int) bool { return now > 0 && now < before }
	hasNewMark := s.Mark != "" && s.Mark != was.Mark && s.IsComparable(was)
	hasNewReset := s.Reset != "" && was.Reset != "" && s.Reset != was.Reset
	return hasNewMark || hasNewReset || isEarlier(s.Stage, was.Stage) || isEarlier(s.Post, was.Post)
}

// IsComparable reports whether both were read over the same protocol.
func (s Start) IsComparable(was Start) bool { return was.Protocol == "" || s.Protocol == was.Protocol }

// Shows reports whether a later boot would be detectable. If not, a false result from Since
// means nothing.
func (s Start) Shows() bool { return s.Sure }

// stages lists the values of BootProgress.LastState (DSP2046) in order.
var stages = []string{"", "None", "PrimaryProcessorInitializationStarted", "BusInitializationStarted", "MemoryInitializationStarted",
	"SecondaryProcessorInitializationStarted", "PCIResourceConfigStarted", "SystemHardwareInitializationComplete", "SetupEntered", "OSBootStarted", "OSRunning"}

// Start reads the host's last boot. It returns a zero Start if the BMC does not report it.
func (c *Controller) Start(ctx context.Context) (Start, error) {
	var out Start
	err := c.ask(ctx, "read last boot", actLimit, func(ctx context.Context, d driver) (err error) {
		out, err = d.start(ctx)
		out.Protocol = d.name()
		if err != nil || d.name() != "ipmi" {
			return err
		}

		_ = c.consultRedfish(ctx, d, "the last boot", func(ctx context.Context, r *redfish) error {
			progress, err := r.start(ctx)
			out.Stage = progress.Stage
			out.Post = progress.Post
			out.Reset = progress.Mark
			return err
		})
		return nil
	})
	return out, err
}

func (d *redfish) start(ctx context.Context) (Start, error) {
	s, err := d.lately(ctx)
	if err != nil {
		return Start{}, err
	}

	out := Start{Stage: s.findStage(), Post: postStages[s.postState()]}
	if !parseTime(s.LastReset).IsZero() { // a placeholder has never changed
		out.Mark, out.Sure = sanitize.Line(s.LastReset), true
	}

	// Some BMCs say OSRunning whenever the host is on.
	if booted := out.Stage > slices.Index(stages, "SetupEntered"); booted {
		out.Sure = out.Sure || d.stagesMove.Load()
	} else if out.Stage > slices.Index(stages, "None") {
		d.stagesMove.Store(true)
	}
	return out, nil
}

// start searches recent events for the newest "System Boot / Restart Initiated" (table
// 42-3). Not every host logs it, so its absence means nothing.
func (d *ipmi) start(ctx context.Context) (Start, error) {
	const initiated, most = types.SensorType(0x1d), 8
	last, _, err := d.entry(ctx, lastEntry)
	if err != nil {
		if isUnavailable(err) {
			return Start{}, err
		}
		return Start{}, nil // the log is missing or empty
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

func (s *computerSystem) findStage() int { return max(0, slices.Index(stages, s.Progress.Last)) }

// postStages orders the vendors' own stages. A running host may stay at stage 2.
var postStages = map[string]int{
	// HPE's PostState
	"Reset": earlyPost, "InPost": earlyPost, "InPostDiscoveryStart": earlyPost, "InPostDiscoveryComplete": 2, "FinishedPost": 3,

	// Lenovo's SystemStatus
	"SystemOn_StartingUEFI": earlyPost, "SystemRunningInUEFI": earlyPost, "BootingOSOrInUndetectedOS": 2, "OSBooted": 2,
}

const earlyPost = 1
