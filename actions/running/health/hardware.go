package health

import (
	"context"
	"slices"
	"strings"
	"time"

	"ringside/actions"
	"ringside/backends/base/safe"
	"ringside/backends/bmc"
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

func (c Comparer) controllerOf(place fleet.Target) *bmc.Controller {
	if c.BMCs == nil || place.Kind != fleet.KindHost {
		return nil
	}
	controller, _ := c.BMCs.Controller(place.Name)
	return controller
}

// noteHardware notes the faults of a host that is about to restart. One that hangs gets no further delay.
func (c Comparer) noteHardware(ctx context.Context, w *placeWatch) {
	restarts := slices.ContainsFunc(w.effects, func(e actions.Effect) bool { return e.Boots() && e.Restarts() })
	controller := c.controllerOf(w.place)
	if controller == nil || !restarts {
		return
	}

	ctx, cancel := context.WithTimeout(ctx, hardwareLimit)
	defer cancel()
	f, err := controller.Status(ctx)
	if err != nil {
		w.before.Unknown = append(w.before.Unknown, "hardware, since its BMC did not answer")
		return
	}
	if !w.before.Blind && !bmc.CanSpareParts(f, time.Now()) {
		f = controller.AddParts(ctx, f, bmc.Brief)
	}

	w.before.Hardware = &hardware{Health: f.Health, Whole: f.Examined(), Faults: map[string]bmcstate.Health{}}
	for _, fault := range f.ListFaults() {
		w.before.Hardware.Faults[fault.Label] = fault.Health
	}
}

// judgeHardware reads the parts once, when the hosts have settled, since that takes many requests.
func (c Comparer) judgeHardware(ctx context.Context, watches []*placeWatch) {
	ctx, cancel := context.WithTimeout(ctx, hardwareLimit)
	defer cancel()

	safe.Each("read a host's parts", watches, safe.AllAtOnce, func(_ int, w *placeWatch) {
		controller := c.controllerOf(w.place)
		if controller == nil || w.before.Hardware == nil || w.back {
			return
		}

		if f, err := controller.Status(ctx); err != nil {
			w.uncompared = append(w.uncompared, "hardware, since its BMC did not answer")
		} else {
			w.judgeFaults(controller.AddParts(ctx, f, bmc.Whole))
		}
	})
}

// judgeFaults takes a fault for a loss if it is new, or has become critical.
func (w *placeWatch) judgeFaults(now *bmcstate.Facts) {
	was := w.before.Hardware
	w.now.markRead(kindHardware)
	if !now.Examined() {
		w.uncompared = append(w.uncompared, "some hardware, which its BMC did not report")
	}

	faults := now.ListFaults()
	if len(faults) == 0 && now.Health.Faulty() && !was.Health.Faulty() {
		faults = []bmcstate.Fault{{Label: "health", Text: string(now.Health)}}
	}

	for _, fault := range faults {
		earlier, isKnown := was.Faults[fault.Label]
		if isKnown && (fault.Health == earlier || fault.Health != bmcstate.Critical) {
			continue
		}

		detail := strings.TrimLeft(strings.TrimPrefix(fault.Text, fault.Label), ": ")
		is := thing{Kind: kindHardware, Name: fault.Label, State: failed, Says: strings.TrimSuffix("is faulty after the restart: "+detail, ": ")}
		mayBeOld := !isKnown && !was.Whole && was.Health.Faulty()
		if !mayBeOld && !w.isAccepted(is) {
			w.lost = append(w.lost, is)
		} else {
			w.remarks = append(w.remarks, is.key()+" "+is.Says)
		}
	}
}
