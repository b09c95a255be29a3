package power

import (
	"cmp"
	"net"
	"slices"

	"ringside/backends/base/selector"
	"ringside/backends/bmc/bmcstate"
	"ringside/backends/fleet"
	"ringside/views/screen/hosts"
)

// language defines the list's filter syntax, including host ranges.
var language = selector.Language[*item]{
	Text:   func(it *item) string { return it.text },
	Name:   func(it *item) string { return it.name },
	Fields: slices.Concat(selector.Through(fleet.HostFields, func(it *item) fleet.Host { return *it.Spec }), readFields),
	Expand: fleet.Expand,
}

// readFields are the fields that need a reading of the host.
var readFields = []selector.Field[*item]{
	{Name: "state", Kind: selector.State, Extras: []string{"faulty", "critical"}, Values: spellState},
	selector.NewField("health", selector.State, healthWord),
	{Name: "fault", Kind: selector.Search, Many: true, Values: func(it *item) []string {
		if it.Facts == nil {
			return nil
		}
		return it.Facts.Faults
	}},
	{Name: "driver", Values: func(it *item) []string {
		if it.Facts == nil {
			return nil
		}
		return []string{it.Facts.Driver}
	}},
	{Name: "bmc", Values: func(it *item) []string {
		withoutPort, _, _ := net.SplitHostPort(it.bmcAddress())
		return []string{it.bmcAddress(), withoutPort}
	}},
	selector.NewField("kernel", selector.Whole, func(it *item) string { return it.brief().Kernel }),
	{Name: "by", Values: func(it *item) []string {
		if !it.changed {
			return nil
		}
		return selector.Person(cmp.Or(it.last.by, "nobody, unexpected"))
	}},
}

// spellState returns the states shown in the list and its counts, such as silent, unreadable and faulty.
func spellState(it *item) []string {
	states := []string{it.Status.Word, hosts.Word(it.Status.Kind)}
	if it.overall().Health != "" {
		states = append(states, "faulty")
	}
	if it.overall().Health == bmcstate.Critical {
		states = append(states, "critical")
	}
	return states
}

// healthWord returns the health reported by the BMC: ok, warning or critical. It returns
// faulty if the BMC only lists faults, and none if it reports nothing.
func healthWord(it *item) string {
	switch {
	case it.Facts == nil:
		return "unknown"
	case it.Facts.Health != "":
		return string(it.Facts.Health)
	case len(it.Facts.Faults) > 0:
		return "faulty"
	}
	return "none"
}
