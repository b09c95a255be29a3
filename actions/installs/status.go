package installs

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"ringside/actions"
	"ringside/actions/problem"
	"ringside/backends/base/human"
	"ringside/backends/fleet"
	"ringside/backends/install"
	"ringside/backends/watch"
)

// Host is one host and its install.
type Host struct {
	*install.Record
	State install.State `json:"state"`
	Spec  fleet.Host    `json:"-"`
}

// Hosts returns the hosts that are new or have an install record, in fleet order.
func Hosts(all *fleet.Fleet, state *watch.State, runs []actions.RunRecord) (out []Host) {
	f, _ := install.Latest(state)
	if f == nil {
		return nil
	}
	alive := Alive(runs)
	for _, h := range all.Hosts {
		if r := f.Records[h.Name]; r != nil {
			out = append(out, Host{r, r.State(alive[r.Run]), h})
		} else if slices.Contains(h.Tags, NewTag) {
			out = append(out, Host{&install.Record{Host: h.Name}, install.New, h})
		}
	}
	return out
}

// Group is a set of hosts in the same state. The first host represents the group.
type Group struct {
	Host
	Hosts []Host
	Names string // folded: sw[001-004]

	key string
}

// Key depends on the hosts, so a mark never carries over to other hosts.
func (g *Group) Key() string { return g.Names }

// Fold groups hosts, most urgent first.
func Fold(hosts []Host) []*Group {
	return FoldBy(hosts, func(h Host) string {
		key := fmt.Sprint(h.State, h.Profile, h.Stage, h.Skipped)
		if h.Stuck() {
			key += h.Spec.Site + "/" + h.Spec.Rack + "/" + h.Cause
		}
		return key
	})
}

// FoldBy is like Fold, for any grouping.
func FoldBy(hosts []Host, key func(Host) string) (out []*Group) {
	at := map[string]*Group{}
	for _, h := range hosts {
		k := key(h)
		if at[k] == nil {
			at[k] = &Group{Host: h, key: k}
			out = append(out, at[k])
		}
		at[k].Hosts = append(at[k].Hosts, h)
	}
	for _, g := range out {
		names := make([]string, len(g.Hosts))
		for i, h := range g.Hosts {
			names[i] = h.Spec.Name
		}
		g.Names = fleet.Fold(names)
	}
	slices.SortStableFunc(out, func(a, b *Group) int {
		return cmp.Or(slices.Index(install.States, a.State)-slices.Index(install.States, b.State), int(a.Stage-b.Stage))
	})
	return out
}

// Says describes the group's state: "stuck at DHCP".
func (g *Group) Says() string {
	switch g.State {
	case install.Stuck, install.Paused, install.Running, install.Aside:
		return string(g.State) + " at " + g.Stage.String()
	}
	if n := len(g.Skipped); n > 0 {
		return string(g.State) + ", " + human.Count(n, "stage") + " skipped"
	}
	return string(g.State)
}

// Problems reports the installs that are stuck, except on quiet hosts.
func Problems(all *fleet.Fleet, state *watch.State, runs []actions.RunRecord, quiet map[string]string) (out []problem.Problem) {
	if _, e := install.Latest(state); e.Err != nil {
		out = append(out, problem.Problem{ID: problem.InstallTrouble.Of("unread"), System: "installs", Severity: problem.Warning, Subject: fleet.Target{Kind: fleet.KindInstall, Name: "installs"},
			Text: "cannot read the install records", Why: fleet.Short(e.Err), Do: "check Ringside's state directory"})
	}
	// A paused install is reported as an unfinished run.
	for _, g := range Fold(slices.DeleteFunc(Hosts(all, state, runs), func(h Host) bool { return h.State != install.Stuck || quiet[h.Spec.Name] != "" })) {
		p := problem.Problem{ID: problem.InstallTrouble.Of(g.key), System: "installs", Severity: problem.Warning, Subject: Target(g.Spec), Scope: install.Source, Since: g.Since,
			Text: "install " + g.Says() + ": " + g.Cause, Why: g.Missing, Do: "fix the cause and retry, or set it aside"}

		group := p
		group.Subject.Name = g.Names
		for _, h := range g.Hosts {
			p.ID, p.Subject, p.Since = problem.InstallTrouble.Of("stuck", h.Spec.Name), Target(h.Spec), h.Since
			group.Members = append(group.Members, p)
		}
		out = append(out, group)
	}
	return out
}

// Fact is a line or a list of a host's evidence.
type Fact struct {
	Name  string
	Lines []string
}

// ListFacts returns a host's evidence, the answer first, with its latest events. age words a past time.
func (h Host) ListFacts(mostEvents int, age func(time.Time) string) (facts []Fact) {
	add := func(name string, lines ...string) {
		if cmp.Or(lines...) != "" {
			facts = append(facts, Fact{name, lines})
		}
	}
	addDated := func(name, text string, at time.Time) {
		if text != "" {
			add(name, text+", "+age(at)+" ago")
		}
	}

	add("cause", h.Cause)
	add("missing", h.Missing)
	addDated("machine", h.DescribeMachine(), h.Check.At)
	add("lease", h.DescribeLease())

	var events, skipped []string
	isLastSeenListed := false
	for _, e := range h.Events[max(0, len(h.Events)-mostEvents):] {
		events = append(events, e.String())
		isLastSeenListed = e.At.Equal(h.SeenAt)
	}
	for _, stage := range h.Skipped {
		skipped = append(skipped, stage.String())
	}

	if !isLastSeenListed {
		addDated("last seen", h.Seen, h.SeenAt)
	}
	add("skipped", strings.Join(skipped, ", "))
	add("tests", h.Tests...)
	add("events", events...)
	return facts
}
