package power

import (
	"cmp"
	"slices"
	"strings"

	"ringside/backends/bmc"
	"ringside/views/kit"
	"ringside/views/screen/hosts"
)

// language defines the list's filter syntax, including host ranges.
var language = kit.Language[*item]{
	Text: func(it *item) string { return it.text },
	Name: func(it *item) string { return it.name },
	Fields: []kit.FilterField[*item]{
		{Name: "host", Match: func(it *item, text string) bool {
			if strings.Contains(text, ",") {
				return slices.Contains(strings.Split(text, ","), it.name)
			}
			return strings.Contains(it.name, text)
		}},
		{Name: "state", Match: hasState},
		{Name: "health", Match: func(it *item, text string) bool { return strings.HasPrefix(healthWord(it), text) }},
		{Name: "fault", Match: func(it *item, text string) bool {
			return it.Facts != nil && slices.ContainsFunc(it.Facts.Faults, func(f string) bool { return contains(f, text) })
		}},
		{Name: "site", Match: func(it *item, text string) bool { return contains(it.Spec.Site, text) }},
		{Name: "rack", Match: func(it *item, text string) bool { return contains(it.Spec.Rack, text) }},
		{Name: "env", Match: func(it *item, text string) bool { return contains(it.Spec.Environment, text) }},
		{Name: "tag", Match: func(it *item, text string) bool {
			return slices.ContainsFunc(it.Spec.Tags, func(t string) bool { return contains(t, text) })
		}},
		{Name: "driver", Match: func(it *item, text string) bool { return it.Facts != nil && contains(it.Facts.Driver, text) }},
		{Name: "bmc", Match: func(it *item, text string) bool { return contains(it.bmcAddress(), text) }},
		{Name: "role", Match: func(it *item, text string) bool { return contains(it.Spec.Role, text) }},
		{Name: "kernel", Match: func(it *item, text string) bool { return contains(it.brief().Kernel, text) }},
		{Name: "by", Match: func(it *item, text string) bool {
			return it.changed && contains(cmp.Or(it.last.by, "nobody, unexpected"), text)
		}},
	},
	Special: func(word string) func(*item) bool {
		match := hosts.Ranges(word)
		if match == nil {
			return nil
		}
		return func(it *item) bool { return match(it.name) }
	},
}

func contains(s, text string) bool { return strings.Contains(strings.ToLower(s), text) }

// hasState matches by prefix against the states shown in the list and its counts:
// state:silent, state:wrong, state:unreadable, state:faulty. No other state starts with
// "on", so state:on is exact, unlike state:o.
func hasState(it *item, text string) bool {
	if text == "faulty" || text == "critical" {
		return it.Status.Health != "" && (text == "faulty" || it.Status.Health == bmc.Critical)
	}
	return strings.HasPrefix(strings.ToLower(it.Status.Word), text) || strings.HasPrefix(hosts.Word(it.Status.Kind), text)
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
