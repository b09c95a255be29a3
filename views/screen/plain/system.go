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
func System(y screen.System) screen.System {
	if y.Items == nil || len(y.Kinds) == 0 {
		return y // Systems.Check reports the missing field
	}
	y.Items = whole(y)
	y.Kinds = append(y.Kinds[:len(y.Kinds):len(y.Kinds)], y.Kinds[0]+source)
	y.Screen = func(func()) screen.Screen { return New(y.Name, y.Items) }
	y.Details = y.Kinds
	y.Problems = func(s *screen.Snapshot) (out []problem.Problem) {
		failed := map[string]bool{} // report each failing source only once
		for _, t := range y.Items(s) {
			if t.Entry.Err != nil && failed[t.Entry.Source] {
				continue
			}
			failed[t.Entry.Source] = t.Entry.Err != nil
			if severity := severities[t.Sign]; severity > 0 {
				out = append(out, problem.Problem{ID: problem.System(y.Name).Symptom(fmt.Sprint(t.Sign)).Of(t.Target.Key()), System: y.Name,
					Severity: severity, Subject: t.Target, Text: t.Says, Why: strings.Join(t.More, "; "), Since: t.Entry.Since})
			}
		}
		return out
	}
	y.Read = func(s *screen.Snapshot, scope func(string)) {
		for _, t := range y.Items(s) {
			if t.Entry.Facts != nil {
				scope(cmp.Or(t.Target.Scope, t.Target.Name))
			}
		}
	}
	y.Find = func(s *screen.Snapshot) (out []screen.Found) {
		for _, t := range y.Items(s) {
			out = append(out, screen.Found{Name: t.Target.String(), Note: place(t.Target), Target: t.Target})
		}
		return out
	}
	return y
}

// source is the kind suffix for a source that is listed as a thing: "queue source".
const source = " source"

// Source reports whether t is really a source, listed because it is failing or has not been
// read yet.
func Source(t screen.Item) bool { return strings.HasSuffix(t.Target.Kind, source) }

// whole returns a system's things without duplicate names. Failing or unread sources are
// listed first, except for a source with exactly one thing, because that thing already
// shows the source's state.
func whole(y screen.System) func(*screen.Snapshot) []screen.Item {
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
