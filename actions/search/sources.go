package search

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"ringside/actions/reading/deployed"
	"ringside/actions/store/timeline"
	"ringside/backends/base/human"
	"ringside/backends/base/sanitize"
	"ringside/backends/bmc"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
	"ringside/backends/logs"
)

// listSources begins with the timeline, whose marks are drawn while the others are searched.
func (s Searcher) listSources(c choice, files []string, found *logs.Results) []logs.Source {
	history := timelineSource{fleet: s.Fleet, store: s.Timeline}
	if !c.isWholeFleet {
		history.subjects = timeline.Around(s.Fleet, c.subjects)
	}
	sources := []logs.Source{history}

	for _, e := range s.Fleet.Engines {
		if tests := c.containers[e.Name]; tests != nil {
			sources = append(sources, engineSource{s, e.Name, tests})
		}
	}

	var withoutLogin []string
	configured := listConfiguredFiles(s.Fleet, found)
	counting := listCountingLogs(s.Fleet)
	for _, h := range s.Fleet.Hosts {
		if controller, hasBMC := s.BMCs.Controller(h.Name); hasBMC && c.named[h.Name] {
			sources = append(sources, bmcSource{controller})
		}
		if !c.hosts[h.Name] && c.units[h.Name] == nil {
			continue
		}

		shell, hasLogin := s.SSH.Host(h.Name)
		switch {
		case hasLogin:
			source := newHostSource(c, shell, configured[h.Name], files)
			source.Counting = counting
			sources = append(sources, source)
		case c.isWholeFleet && h.SSH == nil: // no search of this fleet could ever include it
			withoutLogin = append(withoutLogin, h.Name)
		default:
			found.NoteGap(h.Name, "it has no SSH address, by which to read its journal and files")
		}
	}
	if withoutLogin != nil {
		found.Remarkf("no journal or file is read on %s, for lack of an SSH address", fleet.Fold(withoutLogin))
	}
	return sources
}

func newHostSource(c choice, shell logs.Shell, configured, files []string) logs.Host {
	h := shell.Spec()
	source := logs.Host{Shell: shell, Whole: c.hosts[h.Name], Files: slices.Clone(files), Expected: files}
	known := slices.Concat(logs.UsualFiles, configured)
	if source.Whole {
		source.Files = append(source.Files, known...)
		return source
	}

	source.UnitFiles = map[string][]string{}
	for _, unit := range c.units[h.Name] {
		own := findUnitFiles(known, unit.Name)
		source.Files = append(source.Files, own...)
		if unit.Systemd != "" {
			source.Units = append(source.Units, unit.Systemd)
			source.UnitFiles[unit.Systemd] = own
		} else { // its lines cannot be told from others
			source.Whole = true
		}
	}
	return source
}

// engineSource is the chosen containers of an engine.
type engineSource struct {
	Searcher
	engine string
	tests  []containerTest
}

func (s engineSource) Name() string { return nameEngine(s.engine) }

func (s engineSource) Search(ctx context.Context, f *logs.Filter, found *logs.Results) error {
	const atOnce = 4 // the engine does the reading, and nice cannot reach it

	all, err := s.listContainers(ctx, s.engine)
	if err != nil {
		return err
	}
	e, _ := s.Docker.Engine(s.engine)
	now, clockErr := e.Now(ctx) // once for all containers; reading a log reports an engine that does not answer

	var sources []logs.Source
	var searched []*docker.Container
	names := s.nameContainers(all)
	for _, c := range all {
		if hasRun := c.State != docker.Created; hasRun && s.isChosen(c) {
			sources = append(sources, logs.Container{Title: names[c.ID], Engine: e, Container: c})
			searched = append(searched, c)
		}
	}

	ahead := logs.KnownClockError(e)
	var removals []docker.Removal
	isComplete := false
	if clockErr == nil { // with a time in its future, the engine would wait for it
		removals, isComplete, _ = e.ListRemovals(ctx, f.Since.Add(ahead), now) // an error leaves it incomplete
	}
	s.noteRemovals(removals, searched, f.Query, ahead, found)
	if !isComplete {
		s.noteNew(ctx, searched, removals, names, f.Since.Add(ahead), found)
	}

	found.Search(ctx, f, sources, atOnce, s.limit())
	return nil
}

func (s engineSource) isChosen(c *docker.Container) bool {
	return !c.IsScratch() && slices.ContainsFunc(s.tests, func(test containerTest) bool { return test(c) })
}

// nameContainers returns, by ID, what the console calls the containers of one engine. No two are alike.
func (s Searcher) nameContainers(all []*docker.Container) map[string]string {
	names, uses, isTaken := map[string]string{}, map[string]int{}, map[string]bool{}
	for _, c := range all {
		uses[s.Fleet.NameParts(c.Name)]++
	}

	for _, c := range all {
		name := s.Fleet.NameParts(c.Name)
		if uses[name] > 1 && c.State != docker.Running {
			name += " " + deployed.ReleaseOf(c).Name()
		}
		if len(s.Fleet.Engines) > 1 {
			name = c.Engine + "/" + name
		}
		if isTaken[name] {
			name += fmt.Sprintf(" %.6s", c.ID)
		}
		isTaken[name] = true
		names[c.ID] = name
	}
	return names
}

// bmcSource is a BMC's event log.
type bmcSource struct{ controller *bmc.Controller }

func (s bmcSource) Name() string { return s.controller.Host().Name + " BMC" }

func (s bmcSource) Search(ctx context.Context, f *logs.Filter, found *logs.Results) error {
	const most = 200

	all, err := s.controller.Events(ctx, most)
	if err != nil {
		return err
	}
	state, _ := s.controller.EventLogState(ctx) // not every BMC reports it
	if state.Ahead.Abs() < bmc.ClockSlack {
		state.Ahead = 0
	} else {
		found.Remarkf("the clock of %s is %s off; its times are corrected", s.Name(), human.Span(state.Ahead.Abs()))
	}
	recent := bmc.KeepSince(all, f.Since, time.Now(), state.Ahead)
	if len(recent) == most {
		found.NoteGap(s.Name(), "only its last %d entries were searched", most)
	}

	log := &logs.Log{Name: s.Name(), Kind: logs.KindBMC, Of: s.controller.Host().Target(), Source: s}
	levels := map[string]string{"warning": "WARNING ", "critical": "CRITICAL "}
	for _, e := range slices.Backward(recent) {
		text := sanitize.Line(levels[string(e.Severity)] + strings.TrimPrefix(e.Sensor+": "+e.Text, ": "))
		at := e.At.Add(-state.Ahead)
		switch {
		case !f.Matches(text):
		case e.At.IsZero():
			found.NoteGap(s.Name(), "a matching entry has no time; to see it, run: %s", advice.Command("power sel", s.controller.Host().Name))
		case f.Covers(at):
			found.Add(logs.Line{At: at, Log: log, Text: text})
		}
	}
	found.NoteSearched(log)
	return nil
}

// timelineSource is Ringside's own history. It also marks runs and problems on the time axis.
type timelineSource struct {
	fleet    *fleet.Fleet
	store    timeline.Store
	subjects []string // nil for all
}

func (timelineSource) Name() string { return "ringside" }

func (s timelineSource) Search(ctx context.Context, f *logs.Filter, found *logs.Results) error {
	const most = 10_000

	events, err := s.store.Events(ctx, timeline.Query{Subjects: s.subjects, Since: f.Since, Until: f.Until, Limit: most})
	if len(events) == most {
		found.NoteGap(s.Name(), "only its last %d events were searched", most)
	}

	log := &logs.Log{Name: s.Name(), Kind: logs.KindTimeline, Source: s}
	for _, e := range slices.Backward(events) {
		text := sanitize.Line(describeEvent(e))
		beginsProblem := e.Kind == timeline.Problem && e.Verb == timeline.Opened
		if beginsProblem || (e.Kind == timeline.Run && e.Verb != timeline.Ended) {
			found.AddMark(logs.Mark{At: e.At, Text: sanitize.Line(s.fleet.NameParts(e.Text)), IsProblem: beginsProblem})
		}
		if e.Kind != timeline.Gap && f.Covers(e.At) && f.Matches(text) {
			found.Add(logs.Line{At: e.At, Log: log, Text: text})
		}
	}
	if err == nil {
		found.NoteSearched(log)
	}
	return err
}

func describeEvent(e timeline.Event) string {
	label := e.Label()
	if e.Kind == timeline.Problem && label == e.Severity { // which then counts as its level
		label = strings.ToUpper(label)
	}
	text := strings.TrimSpace(label+" "+timeline.Names(e.Targets)) + ": " + e.Says()
	if e.By != "" {
		text += " (" + e.By + ")"
	}
	return text
}
