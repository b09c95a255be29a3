package health

import (
	"context"
	"slices"
	"strings"
	"time"

	"ringside/actions"
	"ringside/backends/base/safe"
	"ringside/backends/bmc/bmcstate"
	"ringside/backends/fleet"
)

// hardware is what a host's BMC said before a restart. Runs store it.
type hardware struct {
	Health bmcstate.Health            `json:"health,omitempty"`
	Faults map[string]bmcstate.Health `json:"faults,omitempty"` // by label
	Whole  bool                       `json:"whole,omitempty"`  // all parts were read
}

const hardwareLimit = 20 * time.Second

// BMC is a host's management controller. *bmc.Controller implements it.
type BMC interface {
	Status(context.Context) (*bmcstate.Facts, error)
	AddPartsIfStale(context.Context, *bmcstate.Facts) *bmcstate.Facts
	AddAllParts(context.Context, *bmcstate.Facts) *bmcstate.Facts
}

func (c Comparer) controllerOf(place fleet.Target) (_ BMC, hasBMC bool) {
	if c.BMC == nil || place.Kind != fleet.KindHost {
		return nil, false
	}
	return c.BMC(place.Name)
}

// noteHardware notes the faults of a host that is about to restart. One that hangs gets no further delay.
func (c Comparer) noteHardware(ctx context.Context, want *expectation) {
	restarts := slices.ContainsFunc(want.effects, func(e actions.Effect) bool { return e.Boots() && e.Restarts() })
	controller, hasBMC := c.controllerOf(want.place)
	if !hasBMC || !restarts {
		return
	}

	ctx, cancel := context.WithTimeout(ctx, hardwareLimit)
	defer cancel()
	f, err := controller.Status(ctx)
	if err != nil {
		want.before.Unknown = append(want.before.Unknown, "hardware, since its BMC did not answer")
		return
	}
	if !want.before.Unreachable {
		f = controller.AddPartsIfStale(ctx, f)
	}

	want.before.Hardware = &hardware{Health: f.Health, Whole: f.Examined(), Faults: map[string]bmcstate.Health{}}
	for _, fault := range f.ListFaults() {
		want.before.Hardware.Faults[fault.Label] = fault.Health
	}
}

// judgeHardware reads the parts once, when the hosts have settled, since that takes many requests.
func (c Comparer) judgeHardware(ctx context.Context, watches []*placeWatch) {
	ctx, cancel := context.WithTimeout(ctx, hardwareLimit)
	defer cancel()

	safe.Each("read a host's parts", watches, safe.AllAtOnce, func(_ int, w *placeWatch) {
		controller, hasBMC := c.controllerOf(w.want.place)
		if !hasBMC || w.want.before.Hardware == nil || w.want.isRollback {
			return
		}

		if f, err := controller.Status(ctx); err != nil {
			w.latest.uncompared = append(w.latest.uncompared, "hardware, since its BMC did not answer")
		} else {
			w.judgeFaults(controller.AddAllParts(ctx, f))
		}
	})
}

// judgeFaults takes a fault for a loss if it is new, or has become critical.
func (w *placeWatch) judgeFaults(now *bmcstate.Facts) {
	was := w.want.before.Hardware
	w.latest.now.markRead(kindHardware)
	if !now.Examined() {
		w.latest.uncompared = append(w.latest.uncompared, "some hardware, which its BMC did not report")
	}

	faults := now.ListFaults()
	if len(faults) == 0 && now.Health.Faulty() && !was.Health.Faulty() {
		faults = []bmcstate.Fault{{Label: "health", Text: string(now.Health)}}
	}

	for _, fault := range faults {
		earlier, isKnown := was.Faults[fault.Label]
		hasBecomeCritical := fault.Health == bmcstate.Critical && earlier != bmcstate.Critical
		if isKnown && !hasBecomeCritical {
			continue
		}

		detail := strings.TrimLeft(strings.TrimPrefix(fault.Text, fault.Label), ": ")
		current := component{Kind: kindHardware, Name: fault.Label, State: failed, Symptom: strings.TrimSuffix("is faulty after the restart: "+detail, ": ")}
		mayBeOld := !isKnown && !was.Whole && was.Health.Faulty()
		if !mayBeOld && !w.want.isAccepted(current) {
			w.latest.lost = append(w.latest.lost, current)
		} else {
			w.latest.remarks = append(w.latest.remarks, current.key()+" "+current.Symptom)
		}
	}
}
