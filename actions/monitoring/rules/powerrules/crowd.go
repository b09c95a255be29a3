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

// crowd collects host problems and merges those that many hosts share.
type crowd struct {
	found []one
	hosts map[spot]int // number of hosts with a BMC
}

// spot is a rack, or a whole site if rack is empty.
type spot struct{ site, rack string }

// one is a match of a rule on a single host.
type one struct {
	*host
	rule  hostRule
	kind  string
	quiet string // reason for the hold, or "" if not on hold
}

func (c *crowd) count(h fleet.Host) {
	if c.hosts == nil {
		c.hosts = map[spot]int{}
	}
	c.hosts[spot{h.Site, ""}]++
	if h.Rack != "" {
		c.hosts[spot{h.Site, h.Rack}]++
	}
}

func (c *crowd) add(l *host, r hostRule, quiet string) {
	if quiet != "" {
		if r.severity < problem.Critical {
			return
		}
		r.severity = problem.Warning
	}
	o := one{host: l, rule: r, quiet: quiet}
	if r.kind != nil {
		o.kind = r.kind(l)
	}
	c.found = append(c.found, o)
}

// same is the key by which problems are merged.
type same struct {
	rule, kind, quiet, environment string
	severity                       problem.Severity
	spot
}

// problems merges the matches by rack. It merges by site instead if more than two racks are
// affected, or if a rack has too few matches of its own.
func (c *crowd) problems() []problem.Problem {
	groups := map[same][]one{}
	var order []same
	add := func(k same, o one) {
		if groups[k] == nil {
			order = append(order, k)
		}
		groups[k] = append(groups[k], o)
	}
	racks, wide := map[same]int{}, map[same]int{}
	for _, o := range c.found {
		k := o.same()
		if racks[k]++; k.rack != "" && racks[k] == problem.GroupFrom {
			wide[k.atSite()]++
		}
	}
	for _, o := range c.found {
		k := o.same()
		if o.rule.by == bySite || racks[k] < problem.GroupFrom || wide[k.atSite()] > 2 {
			k = k.atSite()
		}
		add(k, o)
	}
	var out []problem.Problem
	for _, k := range order {
		list := groups[k]
		if len(list) >= problem.GroupFrom || len(list) > 1 && list[0].rule.by == bySite {
			out = append(out, c.fold(k, list))
			continue
		}
		for _, o := range list {
			out = append(out, o.problem())
		}
	}

	problem.DistinguishIDs(out)
	return out
}

// same returns o's rack-level merge key.
func (o one) same() same {
	return same{o.rule.name, o.kind, o.quiet, o.Environment, o.rule.severity, spot{o.Site, o.Rack}}
}

// atSite returns the site-level merge key.
func (k same) atSite() same { k.rack = ""; return k }

func (o one) problem() problem.Problem {
	p := problem.Problem{ID: "bmc/" + o.rule.name + "/" + o.Name, Severity: o.rule.severity, System: "bmc", Subject: o.Host.Target(),
		Text: o.rule.text(o.host) + problem.HoldSuffix(o.quiet), Why: o.rule.why(o.host), Do: o.rule.do, Advice: o.rule.adviceFor(o), Since: o.rule.since(o.host), DarkHosts: o.rule.dark([]string{o.Name})}
	if o.rule.name == "health" {
		addFailedParts(&p, o.facts)
	}
	return p
}

// fold merges the problems of many hosts into one. If every BMC in a rack or site is
// unreachable, the network is the likely cause.
func (c *crowd) fold(k same, list []one) problem.Problem {
	first := list[0]
	names := make([]string, len(list))
	since := first.rule.since(first.host)
	for i, o := range list {
		names[i] = o.Name
		since = watch.Earlier(since, o.rule.since(o.host))
	}
	text := fmt.Sprintf("%d %s", len(list), first.rule.many(first.host))
	p := problem.Problem{ID: fmt.Sprintf("bmc/%s/%s/%s/%s", k.rule, k.kind, k.site, k.rack), Severity: k.severity, System: "bmc", Since: since, Do: first.rule.do, Advice: first.rule.adviceFor(list...)}
	if k.rule == "unreachable" && c.isAllSilent(k) {
		if len(list) == c.hosts[k.spot] {
			text = "all " + text
		}
		if k.quiet == "" {
			p.Severity = problem.Critical
		}
	}
	p.Subject, p.Text, p.DarkHosts = k.target(names), text+k.where()+problem.HoldSuffix(k.quiet), first.rule.dark(names)
	p.Why = fleet.Fold(names) + "; first: " + first.rule.why(first.host)
	p.Subject.Environment = k.environment

	for _, o := range list {
		member := o.problem()
		member.Severity = p.Severity
		p.Members = append(p.Members, member)
	}
	return p
}

// isAllSilent reports whether every BMC of k's rack or site fails in k's way, in whatever environment.
func (c *crowd) isAllSilent(k same) bool {
	count := 0
	for _, o := range c.found {
		there := o.Site == k.site && (k.rack == "" || o.Rack == k.rack)
		if there && o.rule.name == k.rule && o.kind == k.kind {
			count++
		}
	}
	return count == c.hosts[k.spot]
}

// target returns the rack or site, or the host names if there is no site.
func (s spot) target(names []string) fleet.Target {
	switch {
	case s.rack != "":
		return fleet.Target{Kind: fleet.KindRack, Scope: s.site, Name: s.rack, Site: s.site}
	case s.site != "":
		return fleet.Target{Kind: fleet.KindSite, Name: s.site, Site: s.site}
	}
	return fleet.Target{Kind: fleet.KindSite, Name: fleet.Fold(names)}
}

func (s spot) where() string {
	switch {
	case s.rack != "":
		return " in rack " + s.rack
	case s.site != "":
		return " at " + s.site
	}
	return ""
}
