package setup

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"ringside/backends/base/shellquote"
	"ringside/backends/fleet"
	"ringside/backends/inventory"
)

// Sources are the hosts that the user has named, directly or through inventories.
type Sources struct {
	Named       []fleet.Host
	Inventories []fleet.HostsFrom
	Listed      inventory.List

	lists    []*inventory.List // one for each of Inventories
	warnings []string
}

// List runs the inventories. It connects to none of their hosts. One that fails is left out and
// named in the warnings.
func (s *Sources) List(ctx context.Context, inventories []fleet.HostsFrom) (warnings []string) {
	var lists []*inventory.List
	for _, from := range inventories {
		l := inventory.New(&fleet.Fleet{HostsFrom: []fleet.HostsFrom{from}}, "").Get(ctx, 0, false)
		if trouble := cmp.Or(l.Warning, l.Gap()); trouble != "" {
			warnings = append(warnings, fmt.Sprintf("%s; try it in %s: %s", trouble, from.Directory, shellquote.Join(from.Command...)))
		}
		if l.Warning != "" {
			continue
		}
		s.Inventories, lists = append(s.Inventories, from), append(lists, l)
	}

	s.Listed, s.lists, s.warnings = *inventory.Merge(lists), lists, warnings
	return warnings
}

// Hosts returns those that can be reached over SSH.
func (s *Sources) Hosts() []fleet.Host {
	all := (&fleet.Fleet{Hosts: s.Named}).With(s.Listed.Hosts).Hosts
	return slices.DeleteFunc(all, func(h fleet.Host) bool { return h.SSH == nil })
}

// Describe lists the hosts with their logins, for the question before the first connection.
func (s *Sources) Describe() (lines []string) {
	details := func(h fleet.Host) (text string) {
		if h.SSH.User != "" {
			text += " as " + h.SSH.User
		}
		if h.Environment != "" {
			text += " (" + h.Environment + ")"
		}
		return text
	}

	for _, alike := range fleet.GroupBy(s.Hosts(), details) {
		var names, addresses []string
		for _, h := range alike {
			address := fleet.SSH{Address: h.SSH.Address, Port: h.SSH.Port}.URL()
			names, addresses = append(names, h.Name), append(addresses, strings.TrimPrefix(address, "ssh://"))
		}

		line := fleet.Fold(names)
		if !slices.Equal(names, addresses) {
			line += " at " + fleet.Fold(addresses)
		}
		lines = append(lines, line+details(alike[0]))
	}
	return lines
}

func byName(hosts []fleet.Host) map[string]fleet.Host {
	index := make(map[string]fleet.Host, len(hosts))
	for _, h := range hosts {
		index[h.Name] = h
	}
	return index
}

// Incomplete reports whether an inventory, or one of its hosts, was left out.
func (s *Sources) Incomplete() bool { return len(s.warnings)+len(s.Listed.Skipped) > 0 }
