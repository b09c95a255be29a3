package hostrules

import (
	"cmp"
	"fmt"
	"slices"

	"ringside/actions/problem"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
	"ringside/backends/ssh/survey"
	"ringside/backends/watch"
)

// Group is a finding and the hosts that share it. Detail and Do come from the first
// host; Advice covers them all.
type Group struct {
	survey.Finding
	ID    problem.ID
	Rack  string // set if hosts in one rack lost the same link, which suggests a switch fault
	Hosts []*Report

	findings []survey.Finding // one for each host
}

// Names returns the hosts as a range.
func (g *Group) Names() string {
	names := make([]string, len(g.Hosts))
	for i, h := range g.Hosts {
		names[i] = h.Name
	}
	return fleet.Fold(names)
}

// Groups groups identical findings across hosts, worst first.
func Groups(reports []*Report) (out []*Group) {
	lostLinks := countLostLinks(reports)
	groups := map[groupKey]*Group{}
	taken := map[problem.ID]bool{}

	for _, r := range reports {
		for _, f := range r.Findings {
			key := keyInRack(r, f)
			if lostLinks[key] < problem.GroupFrom {
				key = groupKey{text: f.Text, level: f.Level}
			}

			g := groups[key]
			if g == nil {
				g = newGroup(r, f, key, taken)
				if g.Rack != "" {
					g.Do = fmt.Sprintf("%d hosts in rack %s lost the same link: check its switch", lostLinks[key], g.Rack)
				}
				taken[g.ID] = true
				groups[key] = g
				out = append(out, g)
			}
			g.add(r, f)
		}
	}

	slices.SortStableFunc(out, func(a, b *Group) int { return cmp.Compare(b.Level, a.Level) })
	return out
}

// groupKey is what the findings of a group have in common. Site and rack are "" unless the rack is to blame.
type groupKey struct {
	text       string
	level      survey.Level
	site, rack string
}

func keyInRack(r *Report, f survey.Finding) groupKey {
	return groupKey{text: f.Text, level: f.Level, site: r.Site, rack: r.Rack}
}

// countLostLinks counts the hosts of each rack that have lost the same link of a bond.
func countLostLinks(reports []*Report) map[groupKey]int {
	counts := map[groupKey]int{}
	for _, r := range reports {
		for _, f := range r.Findings {
			if f.Kind == survey.KindLostLeg && r.Rack != "" {
				counts[keyInRack(r, f)]++
			}
		}
	}
	return counts
}

// newGroup returns a group without hosts. Its ID names the first host if the finding's key is not enough.
func newGroup(first *Report, f survey.Finding, key groupKey, taken map[problem.ID]bool) *Group {
	symptom := problem.SSH.Symptom(f.Kind)
	g := &Group{
		Finding: f,
		ID:      symptom.OfHosts(key.site, key.rack, f.Key),
		Rack:    key.rack,
	}

	if f.Key == "" || taken[g.ID] {
		g.ID = symptom.OfHosts(key.site, key.rack, f.Key+"/"+first.Name)
	}
	if f.Advice != nil && f.Advice.Action != "" {
		g.Advice = advice.Action(f.Advice.Action) // the group's own, for the targets of all its hosts
	}
	return g
}

func (g *Group) add(r *Report, f survey.Finding) {
	g.Hosts = append(g.Hosts, r)
	g.findings = append(g.findings, f)
	g.Since = watch.Earlier(g.Since, f.Since)

	advisesAction := f.Advice != nil && f.Advice.Action != ""
	if advisesAction && g.Advice != nil && f.Advice.Action == g.Advice.Action {
		g.Advice.Targets = append(g.Advice.Targets, f.Advice.Targets...)
	}
}

func (g *Group) problem() problem.Problem {
	first := g.Hosts[0]
	p := ProblemOf(first, g.Finding)
	p.ID = g.ID
	p.Subject.Name = g.Names()
	if len(g.Hosts) > 1 && g.Detail != "" {
		p.Why = first.Name + ": " + g.Detail
	}
	if g.Rack != "" {
		p.Text = g.Do
		p.Why = g.Text
		p.Do = ""
	}

	for i, r := range g.Hosts {
		p.Members = append(p.Members, ProblemOf(r, g.findings[i]))
	}
	return p
}
