package powerrules

import (
	"fmt"

	"ringside/actions/problem"
	"ringside/backends/fleet"
	"ringside/backends/watch"
)

// grouping is the level at which a rule's matches are merged.
type grouping uint8

const (
	byRack grouping = iota // by rack, falling back to the site
	bySite
)

// matches collects host problems and merges those that many hosts share.
type matches struct {
	all   []match
	hosts map[place]int // number of hosts with a BMC
}

// place is a rack, or a whole site if rack is empty.
type place struct{ site, rack string }

// match is a match of a rule on a single host.
type match struct {
	*hostReading
	rule  hostRule
	kind  string
	quiet string // reason for the hold, or "" if not on hold
}

func (c *matches) countBMC(h fleet.Host) {
	if c.hosts == nil {
		c.hosts = map[place]int{}
	}
	c.hosts[place{h.Site, ""}]++
	if h.Rack != "" {
		c.hosts[place{h.Site, h.Rack}]++
	}
}

func (c *matches) add(h *hostReading, r hostRule, quiet string) {
	if quiet != "" {
		if r.severity < problem.Critical {
			return
		}
		r.severity = problem.Warning
	}
	m := match{hostReading: h, rule: r, quiet: quiet}
	if r.kind != nil {
		m.kind = r.kind(h)
	}
	c.all = append(c.all, m)
}

// groupKey is the key by which problems are merged.
type groupKey struct {
	symptom                  problem.Symptom
	kind, quiet, environment string
	severity                 problem.Severity
	place
}

// problems merges the matches by rack. It merges by site instead if more than two racks are
// affected, or if a rack has too few matches of its own.
func (c *matches) problems() []problem.Problem {
	groups := map[groupKey][]match{}
	var order []groupKey
	add := func(k groupKey, m match) {
		if groups[k] == nil {
			order = append(order, k)
		}
		groups[k] = append(groups[k], m)
	}

	inRack := map[groupKey]int{}
	crowdedRacks := map[groupKey]int{} // by site
	for _, m := range c.all {
		k := m.key()
		inRack[k]++
		if k.rack != "" && inRack[k] == problem.GroupFrom {
			crowdedRacks[k.atSite()]++
		}
	}

	for _, m := range c.all {
		k := m.key()
		if m.rule.by == bySite || inRack[k] < problem.GroupFrom || crowdedRacks[k.atSite()] > 2 {
			k = k.atSite()
		}
		add(k, m)
	}

	var out []problem.Problem
	for _, k := range order {
		list := groups[k]
		if len(list) >= problem.GroupFrom || (len(list) > 1 && list[0].rule.by == bySite) {
			out = append(out, c.fold(k, list))
			continue
		}
		for _, m := range list {
			out = append(out, m.problem())
		}
	}

	problem.DistinguishIDs(out)
	return out
}

// key returns the rack-level merge key.
func (m match) key() groupKey {
	return groupKey{m.rule.symptom, m.kind, m.quiet, m.Environment, m.rule.severity, place{m.Site, m.Rack}}
}

// atSite returns the site-level merge key.
func (k groupKey) atSite() groupKey { k.rack = ""; return k }

func (m match) problem() problem.Problem {
	p := problem.Problem{
		ID:        m.rule.symptom.Of(m.Name),
		Severity:  m.rule.severity,
		System:    "bmc",
		Subject:   m.Target(),
		Text:      m.rule.text(m.hostReading) + problem.HoldSuffix(m.quiet),
		Why:       m.rule.why(m.hostReading),
		Do:        m.rule.do,
		Advice:    m.rule.adviceFor(m),
		Since:     m.rule.since(m.hostReading),
		DarkHosts: m.rule.listDarkHosts([]string{m.Name}),
	}

	if m.rule.symptom == problem.HardwareFault {
		addFailedParts(&p, m.facts)
	}
	return p
}

// fold merges the problems of many hosts into one. If every BMC in a rack or site is
// unreachable, the network is the likely cause.
func (c *matches) fold(k groupKey, list []match) problem.Problem {
	first := list[0]
	names := make([]string, len(list))
	since := first.rule.since(first.hostReading)
	for i, m := range list {
		names[i] = m.Name
		since = watch.Earlier(since, m.rule.since(m.hostReading))
	}

	text := fmt.Sprintf("%d %s", len(list), first.rule.textOfMany(first.hostReading))
	p := problem.Problem{
		ID:       k.symptom.Of(k.kind, k.site, k.rack),
		Severity: k.severity,
		System:   "bmc",
		Since:    since,
		Do:       first.rule.do,
		Advice:   first.rule.adviceFor(list...),
	}

	if k.symptom == problem.BMCSilent && c.isAllSilent(k) {
		if len(list) == c.hosts[k.place] {
			text = "all " + text
		}
		if k.quiet == "" {
			p.Severity = problem.Critical
		}
	}

	p.Subject = k.target(names)
	p.Text = text + k.describe() + problem.HoldSuffix(k.quiet)
	p.DarkHosts = first.rule.listDarkHosts(names)
	p.Why = fleet.Fold(names) + "; first: " + first.rule.why(first.hostReading)
	p.Subject.Environment = k.environment

	for _, m := range list {
		member := m.problem()
		member.Severity = p.Severity
		p.Members = append(p.Members, member)
	}
	return p
}

// isAllSilent reports whether every BMC of k's rack or site fails in k's way, in whatever environment.
func (c *matches) isAllSilent(k groupKey) bool {
	count := 0
	for _, m := range c.all {
		there := m.Site == k.site && (k.rack == "" || m.Rack == k.rack)
		if there && m.rule.symptom == k.symptom && m.kind == k.kind {
			count++
		}
	}
	return count == c.hosts[k.place]
}

// target returns the rack or site, or the host names if there is no site.
func (s place) target(names []string) fleet.Target {
	switch {
	case s.rack != "":
		return fleet.Target{Kind: fleet.KindRack, Scope: s.site, Name: s.rack, Site: s.site}
	case s.site != "":
		return fleet.Target{Kind: fleet.KindSite, Name: s.site, Site: s.site}
	}
	return fleet.Target{Kind: fleet.KindSite, Name: fleet.Fold(names)}
}

func (s place) describe() string {
	switch {
	case s.rack != "":
		return " in rack " + s.rack
	case s.site != "":
		return " at " + s.site
	}
	return ""
}
