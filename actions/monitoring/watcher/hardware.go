package watcher

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"ringside/actions/problem"
	"ringside/actions/store/timeline"
	"ringside/backends/bmc/bmcstate"
	"ringside/backends/fleet"
	"ringside/backends/watch"
)

const forgottenPrefix = "forgotten/"

func forgottenKey(h fleet.Host, label string) string {
	return keyOf(forgottenPrefix, h.Name+"/"+label, h.Target())
}

// ForgetPart returns the event with which a person ends the fault of a missing or unread part.
func ForgetPart(h fleet.Host, label string, now time.Time) timeline.Event {
	e := renewal(forgottenKey(h, label), now)
	e.ID = timeline.Identify(e.Key, e.Value)
	return asChange(e, "forget", h.Target(), "forgot "+label)
}

// WithOthersFaults returns the state with what this account's records of parts cannot know: the faults
// that only another bastion or an earlier release has seen, and the parts that were forgotten elsewhere.
func (m *Memory) WithOthersFaults(f *fleet.Fleet, state *watch.State) *watch.State {
	if m == nil || len(m.faultyHosts) == 0 {
		return state
	}

	changed := map[string]any{}
	for _, h := range f.Hosts {
		if !m.faultyHosts[h.Name] {
			continue
		}
		facts, entry := bmcstate.Latest(state, h.Name)
		if facts == nil {
			continue
		}

		own := cmp.Or(facts.Parts, &bmcstate.Condition{}).Failed
		all := slices.Concat(own, slices.DeleteFunc(m.listReportedFaults(h), facts.AccountsFor))
		all = slices.DeleteFunc(all, func(fault bmcstate.Fault) bool {
			return fault.State != "" && m.forgotten[forgottenKey(h, fault.Label)].After(fault.ReadAt)
		})
		if !slices.Equal(all, own) {
			changed[entry.Source] = facts.WithFailedParts(all)
		}
	}
	return state.WithFacts(changed)
}

func (m *Memory) listReportedFaults(h fleet.Host) []bmcstate.Fault {
	e, isOpen := m.open[keyOf(problemPrefix, string(problem.HardwareFault.Of(h.Name)), h.Target())]
	if !isOpen {
		return nil
	}

	faults := recallProblem(e).Parts
	for i := range faults {
		faults[i].ReadAt = e.At
		faults[i].Health = bmcstate.Health(e.Severity)
	}
	return faults
}

// indexHardware notes an observation that WithOthersFaults needs.
func (m *Memory) indexHardware(e timeline.Event) {
	isForgotten := strings.HasPrefix(e.Key, forgottenPrefix) && len(e.Targets) > 0
	if isForgotten {
		m.forgotten[e.Key] = e.At
	}
	if isForgotten || (isOpenProblem(e) && problem.ID(e.Problem).Has(problem.HardwareFault)) {
		m.faultyHosts[e.Targets[0].Name] = true
	}
}
