// Package builds implements the Builds page, which shows each declared build, its latest
// output and its log.
package builds

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"ringside/actions"
	plans "ringside/actions/builds"
	"ringside/actions/problem"
	"ringside/actions/services"
	"ringside/backends/base/human"
	"ringside/backends/build"
	"ringside/backends/fleet"
	"ringside/backends/watch"
	"ringside/views/screen"
	"ringside/views/screen/summary"
)

// System returns the system for a fleet's builds.
func System(store *build.Store) screen.System {
	y := screen.System{
		Name: "builds", Room: "containers", Kinds: []string{fleet.KindBuild},
		Screen:   func(func()) screen.Screen { return New() },
		Problems: func(s *screen.Snapshot) []problem.Problem { return plans.Problems(s.Fleet, s.State) },
		Line:     homeLine,
		Read: func(s *screen.Snapshot, scope func(string)) {
			if _, e := build.Latest(s.State); e.Facts != nil {
				scope(build.Source)
			}
		},
		Find: func(s *screen.Snapshot) (out []screen.Found) {
			for _, b := range fleet.Builds.Of(s.Fleet) {
				out = append(out, screen.Found{Name: b.Name, Note: fleet.KindBuild, Target: b.Target()})
			}
			return out
		},
	}
	if len(store.Builds) > 0 {
		y.Sources = []watch.Source{store}
	}
	return y
}

// States of a build that has no record.
const (
	never   build.State = "not built yet"
	unknown build.State = "unknown"
)

// Item is a declared build and its records.
type Item struct {
	build.Record // the latest
	Spec         fleet.Build
	Records      []build.Record     // newest first
	Going        *actions.RunRecord // its run, if active or unfinished
	Log          []string           // the end of the latest log
}

// Key implements lists.Keyed.
func (it *Item) Key() string { return it.Spec.Target().Key() }

// Items returns the builds in fleet order.
func Items(s *screen.Snapshot) (out []*Item) {
	facts, e := build.Latest(s.State)
	for _, spec := range fleet.Builds.Of(s.Fleet) {
		it := &Item{Spec: spec, Record: build.Record{Build: spec.Name, State: unknown, Environment: spec.Environment}}
		out = append(out, it)
		if facts == nil || e.Err != nil {
			continue
		}
		it.Records = slices.Clone(facts.Records[spec.Name])
		for i := range it.Records {
			it.settle(&it.Records[i], s.Runs)
		}
		if it.State = never; len(it.Records) > 0 {
			it.Record = it.Records[0]
		}
		if it.Log = it.Tail; it.Going != nil && it.State != build.Built && it.Log == nil {
			it.Log = plans.Step(it.Going, spec.Name).Output
		}
	}
	return out
}

// settle adds the ledger's information about a record's run to the record.
func (it *Item) settle(r *build.Record, runs []actions.RunRecord) {
	i := slices.IndexFunc(runs, func(run actions.RunRecord) bool { return run.ID == r.Run && plans.Step(&run, r.Build) != nil })
	if i >= 0 && !runs[i].Status.Final() && r.Run == it.Records[0].Run {
		it.Going = &runs[i]
	}
	switch {
	case r.State != build.Running:
	case i < 0:
		r.State = unknown
	case runs[i].Unfinished():
		r.State, r.Error = build.Killed, "Ringside was stopped during the build; resume the run to build again"
	}
}

var signs = map[build.State]summary.Sign{build.Running: summary.Busy, build.Built: summary.Good, build.Failed: summary.Bad, build.Killed: summary.Warn,
	build.Cancelled: summary.Off, build.RolledBack: summary.Off, never: summary.Off, unknown: summary.Unknown}

// unpushed reports whether the image was built but not pushed, and no push is pending.
func (it *Item) unpushed() bool {
	return it.State == build.Built && it.Image != "" && it.Digest == "" && (it.Going == nil || !it.Going.Alive)
}

func (it *Item) sign() summary.Sign {
	if it.unpushed() {
		return summary.Warn
	}
	return signs[it.State]
}

// Says describes the latest build in one line: its last output, its error, or what it
// produced.
func (it *Item) Says() string {
	switch {
	case it.State == build.Running && len(it.Log) > 0:
		return strings.TrimSpace(it.Log[len(it.Log)-1])
	case it.unpushed():
		return "not pushed: " + Made(it.Record)
	}
	return Made(it.Record)
}

// Made describes what a build produced, or why it produced nothing.
func Made(r build.Record) string {
	var parts []string
	if r.Image != "" {
		parts = append(parts, strings.TrimSpace(r.Image[strings.LastIndexByte(r.Image, '/')+1:]+" "+services.Short(r.Digest)))
	}
	for _, m := range r.Machines {
		if m.File == "" {
			parts = append(parts, m.ID)
		} else {
			parts = append(parts, filepath.Base(m.File)+" "+m.SHA256[:min(12, len(m.SHA256))])
		}
	}
	if r.Error != "" {
		return r.Error
	}
	return strings.Join(parts, ", ")
}

// Took returns how long the latest build took, or how long it has been running.
func (it *Item) Took(now time.Time) time.Duration {
	if it.State == build.Running {
		return now.Sub(it.Began).Truncate(time.Second)
	}
	return max(0, it.Ended.Sub(it.Began))
}

// Usual returns the duration of the last successful build before the latest one, or 0 if
// there is none.
func (it *Item) Usual() time.Duration {
	r, _ := build.Newest(it.Records[min(1, len(it.Records)):])
	return r.Ended.Sub(r.Began)
}

// counts summarises builds: "1 running", "2 built".
func counts(items []*Item) (parts []string) {
	for _, state := range []build.State{build.Failed, build.Killed, build.Running, build.Built} {
		if n := len(slices.DeleteFunc(slices.Clone(items), func(it *Item) bool { return it.State != state })); n > 0 {
			parts = append(parts, fmt.Sprint(n, " ", state))
		}
	}
	return parts
}

func homeLine(s *screen.Snapshot) (r summary.Row, c summary.Census, ok bool) {
	items := Items(s)
	for _, state := range []build.State{build.Failed, build.Running} {
		if i := slices.IndexFunc(items, func(it *Item) bool { return it.State == state }); i >= 0 {
			return summary.Row{Key: "builds", Target: items[i].Spec.Target(), Sign: signs[state], Cells: []string{"builds"},
				Line: "builds  " + strings.Join(counts(items), ", ")}, summary.Census{Counted: human.Count(len(items), "build")}, true
		}
	}
	return r, c, false
}
