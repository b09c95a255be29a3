package watcher

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"

	"ringside/actions"
	"ringside/actions/reading/powerlog"
	"ringside/actions/store/timeline"
	"ringside/backends/bmc/bmcstate"
	"ringside/backends/fleet"
	"ringside/backends/watch"
)

const (
	powerPrefix = "power/"
	unaskedMark = " unasked"
	powerVerb   = "power"
)

// powerKey has the BMC's address, since one ledger may serve two fleets with the same names.
func powerKey(h fleet.Host) string {
	return powerPrefix + h.Name + "@" + actions.BMCAddress(h) + ":" + strconv.Itoa(h.BMC.Port)
}

// powerState is a host's power as it was last recorded.
type powerState struct {
	power   bmcstate.Power
	unasked bool // no run has caused it
	at      time.Time
}

func parsePower(e timeline.Event) powerState {
	power, unasked := strings.CutSuffix(e.Value, unaskedMark)
	return powerState{bmcstate.Power(power), unasked, e.At}
}

var opposite = map[bmcstate.Power]bmcstate.Power{bmcstate.On: bmcstate.Off, bmcstate.Off: bmcstate.On}

// readPower returns a host's reading, or no facts unless it is certainly on or off.
func readPower(state *watch.State, h fleet.Host) (watch.Entry, *bmcstate.Facts) {
	facts, entry := bmcstate.Latest(state, h.Name)
	unread := h.BMC == nil || facts == nil || entry.Err != nil
	if unread || opposite[facts.Power] == "" {
		return entry, nil
	}
	return entry, facts
}

// WithPowerChanges returns the state with the unasked power changes that this process did not see
// itself: those that another has recorded, and those that came while nobody was monitoring.
func (m *Memory) WithPowerChanges(f *fleet.Fleet, state *watch.State, asked []powerlog.Request, now time.Time) *watch.State {
	if m == nil || len(m.power) == 0 {
		return state
	}

	recalled := map[string]any{}
	for _, h := range f.Hosts {
		entry, facts := readPower(state, h)
		if facts == nil || !facts.Changed.IsZero() {
			continue
		}

		was, known := m.power[powerKey(h)]
		unnoticed := known && was.power != facts.Power && entry.At.After(was.at)
		recorded := was.unasked && was.power == facts.Power
		if !unnoticed && !recorded {
			continue
		}

		last := latestAsk(h.Name, asked, m.asked)
		askedSince := last.Want == facts.Power && cmp.Or(last.Until, now).After(was.at)
		if askedSince || unnoticed && m.mayHaveChanged(f, h.Target()) {
			continue
		}

		changed := *facts
		changed.Was, changed.Changed = opposite[facts.Power], now.Add(-powerlog.Grace)
		if recorded && was.at.Before(changed.Changed) {
			changed.Changed = was.at
		}
		recalled[entry.Source] = &changed
	}
	return state.WithFacts(recalled)
}

func latestAsk(host string, lists ...[]powerlog.Request) (last powerlog.Request) {
	for _, list := range lists {
		for _, a := range list {
			if a.Host == host && a.At.After(last.At) {
				last = a
			}
		}
	}
	return last
}

// comparePower records each host's power, as an event if no run has changed it.
func (c *comparison) comparePower() {
	for _, h := range c.Fleet.Hosts {
		entry, facts := readPower(c.State, h)
		if facts == nil || c.Now.Sub(facts.Changed) < powerlog.Grace {
			continue
		}

		e := timeline.Event{Key: powerKey(h), Value: string(facts.Power), At: entry.At}
		was := parsePower(c.stored[e.Key])
		if was.power == facts.Power {
			if was.unasked && latestAsk(h.Name, c.Asked, c.memory.asked).At.After(was.at) && facts.Changed.IsZero() { // runs have switched it since
				c.events = append(c.events, e)
			}
			continue
		}
		if !entry.At.After(was.at) {
			continue
		}

		if !facts.Changed.IsZero() && !isAsked(h.Name, facts, c.Asked) {
			e.Value += unaskedMark
			e = asChange(e, powerVerb, h.Target(), "powered "+string(facts.Power)+", not by Ringside")
			e.At = timeBetween(facts.Changed, was.at, entry.At)
		}
		c.events = append(c.events, e)
	}
}

func isAsked(host string, facts *bmcstate.Facts, all []powerlog.Request) bool {
	_, found := powerlog.FindBehind(facts, slices.DeleteFunc(slices.Clone(all), func(a powerlog.Request) bool { return a.Host != host }))
	return found
}
