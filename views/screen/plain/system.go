// Package plain provides the whole UI for a plain system: one that is just a list of
// things, each either healthy or not. The system's page, its line on the home screen, its
// problems and its palette entries all derive from that list, so none can be left out.
package plain

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"ringside/actions/problem"
	"ringside/backends/fleet"
	"ringside/views/screen"
	"ringside/views/screen/summary"
)

// System fills in the remaining fields of an entry that has a Name, a Room, Kinds, Sources
// and Items.
func System(system screen.System) screen.System {
	if system.Items == nil || len(system.Kinds) == 0 {
		return system // Systems.Check reports the missing field
	}

	items := withFailingSources(system)
	system.Items = items
	system.Kinds = append(slices.Clip(system.Kinds), system.Kinds[0]+source)
	system.Details = system.Kinds
	system.Screen = func(func()) screen.Screen { return New(system.Name, items) }
	system.Problems = func(s *screen.Snapshot) []problem.Problem { return listProblems(system.Name, items(s)) }

	system.Read = func(s *screen.Snapshot, scope func(string)) {
		for _, item := range items(s) {
			if item.Entry.Facts != nil {
				scope(cmp.Or(item.Target.Scope, item.Target.Name))
			}
		}
	}
	system.Find = func(s *screen.Snapshot) (found []screen.Found) {
		for _, item := range items(s) {
			found = append(found, screen.Found{Name: item.Target.String(), Note: place(item.Target), Target: item.Target})
		}
		return found
	}
	return system
}

// listProblems returns one for each item whose sign needs attention, but only one for a failing source.
func listProblems(system string, items []screen.Item) (problems []problem.Problem) {
	isReported := map[string]bool{} // by source
	for _, item := range items {
		sourceFails := item.Entry.Err != nil
		if sourceFails && isReported[item.Entry.Source] {
			continue
		}
		isReported[item.Entry.Source] = sourceFails

		if severity := severities[item.Sign]; severity > 0 {
			problems = append(problems, problem.Problem{
				ID:       problem.System(system).Symptom(fmt.Sprint(item.Sign)).Of(item.Target.Key()),
				System:   system,
				Severity: severity,
				Subject:  item.Target,
				Text:     item.Says,
				Why:      strings.Join(item.More, "; "),
				Since:    item.Entry.Since,
			})
		}
	}
	return problems
}

// source is the kind suffix for a source that is listed as a thing: "queue source".
const source = " source"

// Source reports whether t is really a source, listed because it is failing or has not been
// read yet.
func Source(t screen.Item) bool { return strings.HasSuffix(t.Target.Kind, source) }

// withFailingSources returns a system's things without duplicate names. Failing or unread sources are
// listed first, except for a source with exactly one thing, because that thing already
// shows the source's state.
func withFailingSources(y screen.System) func(*screen.Snapshot) []screen.Item {
	return func(s *screen.Snapshot) (out []screen.Item) {
		var list []screen.Item
		at, of := map[string]int{}, map[string]int{}
		for _, t := range y.Items(s) {
			of[t.Entry.Source]++
			if i, twice := at[t.Target.Key()]; twice { // an action could hit the wrong one
				list[i].Sign, list[i].Says = summary.Unknown, "duplicate name"
				continue
			}
			if !slices.Contains(y.Kinds, t.Target.Kind) { // no page or action would accept it
				t.Sign, t.Says = summary.Unknown, fmt.Sprintf("its kind, %q, is not in the system's Kinds", t.Target.Kind)
			}
			at[t.Target.Key()] = len(list)
			list = append(list, t)
		}
		for _, src := range y.Sources {
			if e, _ := s.State.Entry(src.Name()); of[e.Source] != 1 && (e.Err != nil || e.Facts == nil) {
				target := fleet.Target{Kind: y.Kinds[0] + source, Name: e.Source[strings.Index(e.Source, "/")+1:]}
				out = append(out, screen.ItemOf(target, e, func(*screen.Item) {}))
			}
		}
		return append(out, list...)
	}
}

// severities maps the signs that need attention to problem severities.
var severities = map[summary.Sign]problem.Severity{summary.Bad: problem.Critical, summary.Warn: problem.Warning, summary.Unknown: problem.Warning}

// place returns a target's kind and site: "plugin tokyo".
func place(t fleet.Target) string { return strings.TrimSpace(t.Kind + " " + t.Site) }
