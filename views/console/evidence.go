package console

import (
	"regexp"
	"slices"
	"strings"

	tea "charm.land/bubbletea/v2"

	"ringside/actions/changes"
	"ringside/backends/fleet"
	"ringside/keymap"
	"ringside/views/screen"
	"ringside/views/screen/graphview"
	"ringside/views/screen/logview"
	"ringside/views/screen/whyview"
)

// This file lets the user act on the hosts, daemons or containers whose output a dialog shows.

// subjectKey is the key of an action, pressed in such a dialog.
type subjectKey struct {
	key     string
	targets []fleet.Target
}

// findSubjects returns the hosts or daemons of a command that shows their output. It returns nil
// unless it can tell all of them from the words alone.
func findSubjects(f *fleet.Fleet, words []string) (targets []fleet.Target) {
	if len(words) < 3 || !slices.Contains([]string{"hosts run", "units logs", "power sel"}, words[0]+" "+words[1]) {
		return nil
	}

	for _, word := range words[2:] {
		if strings.HasPrefix(word, "-") {
			break
		}
		names, _ := fleet.Expand(word)
		for _, name := range names {
			hostName, unit, isUnit := strings.Cut(name, "/")
			host, isKnown := f.Host(hostName)
			target := host.Target()
			if isUnit {
				target = changes.UnitTarget(host, unit)
			}

			if !isKnown || targets != nil && targets[0].Kind != target.Kind {
				return nil
			}
			targets = append(targets, target)
		}
	}
	return targets
}

// Refresh looks for the suspected cause again.
func (d *outputDialog) Refresh(screen.Snapshot) tea.Cmd {
	if d.subjects != nil {
		d.suspect = d.findSuspect()
	}
	return nil
}

// suspectFor returns where a command's output leads.
func (tc *typedCommands) suspectFor(d *outputDialog, words []string) screen.NextStep {
	if dashes := slices.Index(words, "--"); dashes > 0 && d.wasDenied && !slices.Contains(words, "--sudo") {
		return screen.NextStep{Does: "again with sudo", Msg: screen.Command(slices.Insert(slices.Clone(words), dashes, "--sudo"))}
	}

	hasEngine := slices.ContainsFunc(tc.o.Fleet.Engines, func(e fleet.Engine) bool { return e.Host == d.subjects[0].Name })
	if hasEngine && slices.ContainsFunc(d.latest.lines[:min(len(d.latest.lines), 10)], engineDirectory.MatchString) {
		return screen.NextStep{Does: "images", Msg: screen.Go{Screen: "images"}}
	}
	return screen.NextStep{}
}

// engineDirectory matches a line of du about an engine's data.
var engineDirectory = regexp.MustCompile(`\d[KMGT]?\s+\S*/(docker|containerd)(/|$)`)

// isDenial reports whether a program on a host says that it could not read something.
func isDenial(line string) bool { return strings.HasSuffix(line, ": Permission denied") }

// actOnHosts returns nil for a key that does nothing to some hosts or daemons.
func actOnHosts(keys *keymap.Map, subjects []fleet.Target, id keymap.ID, key string) tea.Cmd {
	switch {
	case id == keymap.Acts:
		return screen.Send(screen.Menu{Targets: subjects})
	case key == keys.Key(keymap.RunCommand):
		return screen.AskCommand(hostsOf(subjects))
	case slices.Contains([]keymap.ID{"", keymap.ActStart, keymap.ActStop, keymap.ActRestart, keymap.Shell, keymap.Attach, keymap.Hold, keymap.ShowHistory}, id):
		return screen.Send(subjectKey{key, subjects})
	}
	return nil
}

// actOnSubjects returns nil for a key that does nothing to them.
func (d *outputDialog) actOnSubjects(id keymap.ID, key string) tea.Cmd {
	switch {
	case d.subjects == nil:
		return nil
	case id == keymap.Cause:
		return followSuspect(d.suspect)
	}
	return actOnHosts(d.keys, d.subjects, id, key)
}

// actOnLogged returns nil for a key that does nothing to what has written a log.
func (tc *typedCommands) actOnLogged(subjects []fleet.Target, id keymap.ID, key string) tea.Cmd {
	switch {
	case id == keymap.Cause:
		return followSuspect(tc.findSuspect(subjects))
	case subjects[0].Kind != fleet.KindContainer:
		return actOnHosts(tc.o.Keys, subjects, id, key)
	}

	switch id {
	case keymap.Acts:
		return screen.Send(screen.Menu{Targets: subjects})
	case keymap.ActStart, keymap.ActStop, keymap.ActRestart, keymap.ActPause:
		return screen.Send(screen.ActOnContainers(id, logview.ListContainers(&tc.overview.snap, subjects)))
	case keymap.Hold, keymap.ShowHistory:
		return screen.Send(subjectKey{key, subjects})
	case keymap.Shell, keymap.Attach, keymap.ShowTrace:
		return tc.nav.doOnContainer(subjects, id)
	}
	if own, isOwn := tc.ownCommandOn(key); isOwn {
		return tc.startOwn(own, subjects)
	}
	return nil
}

// hostsOf returns hosts as they are, and for daemons the hosts that they run on.
func hostsOf(targets []fleet.Target) (hosts []fleet.Target) {
	for _, t := range targets {
		if t.Kind == fleet.KindUnit {
			t = fleet.Target{Kind: fleet.KindHost, Name: t.Scope, Site: t.Site, Environment: t.Environment}
		}
		hosts = append(hosts, t)
	}
	return slices.Compact(hosts)
}

func followSuspect(suspect screen.NextStep) tea.Cmd {
	if suspect.Msg == nil {
		return screen.Notice("no suspected cause; its history shows what has changed")
	}
	return screen.Send(suspect.Msg)
}

// subjectHints returns the keys that act on some subjects, for a footer.
func subjectHints(keys *keymap.Map, subjects []fleet.Target, suspect screen.NextStep) (pairs []string) {
	if subjects == nil {
		return nil
	}

	if suspect.Msg != nil {
		pairs = append(pairs, keys.Key(keymap.Cause), suspect.Does)
	}
	pairs = append(pairs, keys.Key(keymap.Acts), "actions")
	if subjects[0].Kind == fleet.KindHost {
		pairs = append(pairs, keys.Key(keymap.RunCommand), "run")
	}
	return pairs
}

// findSuspect returns where the log of some subjects leads.
func (tc *typedCommands) findSuspect(subjects []fleet.Target) screen.NextStep {
	for _, t := range subjects {
		if next := tc.o.Systems.Suspect(&tc.overview.snap, t); next.Msg != nil {
			return next
		}
	}
	return screen.NextStep{}
}

// closeOutputs uncovers the page.
func (s *dialogStack) closeOutputs() {
	s.list = slices.DeleteFunc(s.list, func(d dialog) bool {
		switch d.Overlay.(type) {
		case *outputDialog, *logview.Page, *graphview.Page, *whyview.Page:
			return true
		}
		return false
	})
}
