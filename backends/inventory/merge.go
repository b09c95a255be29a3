package inventory

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"ringside/backends/fleet"
)

// Merge returns the lists of several inventories as one, which is as old as the oldest.
func Merge(lists []*List) *List {
	all, position := &List{BMCs: map[string]BMC{}}, map[string]int{}
	var warnings []string
	for _, l := range lists {
		if all.At.IsZero() || (!l.At.IsZero() && l.At.Before(all.At)) {
			all.At = l.At
		}
		if l.Warning != "" {
			warnings = append(warnings, l.Warning)
		}
		all.Skipped = append(all.Skipped, l.Skipped...)
		all.Unparsed = append(all.Unparsed, l.Unparsed...)
		maps.Copy(all.BMCs, l.BMCs)

		for _, h := range l.Hosts {
			if i, listed := position[h.Name]; !listed {
				position[h.Name] = len(all.Hosts)
				all.Hosts = append(all.Hosts, h)
			} else if !mergeHost(&all.Hosts[i], h) {
				all.Skipped = append(all.Skipped, h.Name+" (two inventories give it different addresses)")
			}
		}
	}

	all.Warning = strings.Join(warnings, "; ")
	return all
}

// mergeHost adds what another inventory says of a host. If they mean two machines, it removes the
// login and returns false.
func mergeHost(h *fleet.Host, other fleet.Host) bool {
	h.Tags = slices.Compact(slices.Sorted(slices.Values(slices.Concat(h.Tags, other.Tags))))
	h.Site, h.Rack = cmp.Or(h.Site, other.Site), cmp.Or(h.Rack, other.Rack)
	h.Role, h.From.Role = cmp.Or(h.Role, other.Role), cmp.Or(h.From.Role, other.From.Role)
	offerEnvironment(h, other.Environment, other.From.Environment)

	if h.SSH == nil || other.SSH == nil {
		return true
	}
	sameMachine := h.SSH.Address == other.SSH.Address && cmp.Or(h.SSH.Port, 22) == cmp.Or(other.SSH.Port, 22)
	if !sameMachine {
		h.SSH = nil
	}
	return sameMachine
}

// offerEnvironment gives a host the first environment that is offered, unless a later one is production.
func offerEnvironment(h *fleet.Host, environment, origin string) {
	stricter := fleet.IsProduction(environment) && !fleet.IsProduction(h.Environment)
	if environment != "" && (h.Environment == "" || stricter) {
		h.Environment, h.From.Environment = environment, origin
	}
}
