package impact

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"ringside/backends/fleet"
)

// foldFrom is the minimum number of hosts in a rack or site that must share a problem for
// it to be reported as a single problem.
const foldFrom = 4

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
		if r.severity < Critical {
			return
		}
		r.severity = Warning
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
	severity                       Severity
	spot
}

// problems merges the matches by rack. It merges by site instead if more than two racks are
// affected, or if a rack has too few matches of its own.
func (c *crowd) problems() []Problem {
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
		if racks[k]++; k.rack != "" && racks[k] == foldFrom {
			wide[k.atSite()]++
		}
	}
	for _, o := range c.found {
		k := o.same()
		if o.rule.by == bySite || racks[k] < foldFrom || wide[k.atSite()] > 2 {
			k = k.atSite()
		}
		add(k, o)
	}
	var out []Problem
	for _, k := range order {
		list := groups[k]
		if len(list) >= foldFrom || len(list) > 1 && list[0].rule.by == bySite {
			out = append(out, c.fold(k, list))
			continue
		}
		for _, o := range list {
			out = append(out, o.problem())
		}
	}

	distinguishIDs(out)
	return out
}

// same returns o's rack-level merge key.
func (o one) same() same {
	return same{o.rule.name, o.kind, o.quiet, o.Environment, o.rule.severity, spot{o.Site, o.Rack}}
}

// atSite returns the site-level merge key.
func (k same) atSite() same { k.rack = ""; return k }

func (o one) problem() Problem {
	p := Problem{ID: "bmc/" + o.rule.name + "/" + o.Name, Severity: o.rule.severity, System: "bmc", Subject: HostTarget(o.Host),
		Text: o.rule.text(o.host) + held(o.quiet), Why: o.rule.why(o.host), Do: o.rule.do, Advice: o.rule.adviceFor(o), Since: o.rule.since(o.host), dark: o.rule.dark([]string{o.Name})}
	if o.rule.name == "health" {
		p.addFailedParts(o.facts)
	}
	return p
}

// fold merges the problems of many hosts into one. If every BMC in a rack or site is
// unreachable, the network is the likely cause.
func (c *crowd) fold(k same, list []one) Problem {
	first := list[0]
	names := make([]string, len(list))
	since := first.rule.since(first.host)
	for i, o := range list {
		names[i] = o.Name
		since = earlier(since, o.rule.since(o.host))
	}
	text := fmt.Sprintf("%d %s", len(list), first.rule.many(first.host))
	p := Problem{ID: fmt.Sprintf("bmc/%s/%s/%s/%s", k.rule, k.kind, k.site, k.rack), Severity: k.severity, System: "bmc", Since: since, Do: first.rule.do, Advice: first.rule.adviceFor(list...)}
	if k.rule == "unreachable" && c.isAllSilent(k) {
		if len(list) == c.hosts[k.spot] {
			text = "all " + text
		}
		if k.quiet == "" {
			p.Severity = Critical
		}
	}
	p.Subject, p.Text, p.dark = k.target(names), text+k.where()+held(k.quiet), first.rule.dark(names)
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

func held(why string) string {
	if why == "" {
		return ""
	}
	return " (on hold: " + why + ")"
}

// earlier returns the earlier of two times, ignoring a zero time.
func earlier(a, b time.Time) time.Time {
	if a.IsZero() || b.IsZero() {
		return cmp.Or(a, b)
	}
	return slices.MinFunc([]time.Time{a, b}, time.Time.Compare)
}
