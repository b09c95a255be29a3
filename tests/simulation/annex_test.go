package simulation

import (
	"maps"
	"strings"
)

// annex is a system that only some sequences have. They begin with the event "add NAME".
type annex interface {
	settings() settings
	// repair ends its faults, before the unfinished runs are finished.
	repair()
	close()

	// The world is locked during these. Those with a result report whether it was their business.
	accident(verb, object string) bool
	requested(p *process, server, request string) bool
	succeeded(p *process, claim func(ok bool, format string, args ...any)) bool
	look()
}

// settings are an annex's lines in ringside.yaml: entries of four lists, and whole sections.
type settings struct{ credentials, hosts, sandboxes, services, sections string }

var (
	annexes     = map[string]func(*world) annex{}
	annexThemes = map[string]theme{}
)

// addAnnex registers an annex, with the command lines of its actions by ID. A key such as
// "storage:power.off" is one more line for an action that has one.
func addAnnex(name string, start func(*world) annex, lines map[string]string, th theme) {
	annexes[name], annexThemes[name] = start, th
	maps.Copy(commands, lines)
}

// actionOf returns the ID of the action behind a key of commands.
func actionOf(key string) string { return key[strings.LastIndexByte(key, ':')+1:] }

// changes judges a change to one of an annex's objects: the plan named it, it is not on hold, and no
// other run is at work on it.
func (w *world) changes(p *process, object string) {
	if p.run == nil {
		w.fail("destroyed", "%v changed %s without a run", p, object)
		return
	}
	if w.bound(p, object) {
		w.fail("hold", "%v changed %s, which is on hold", p, object)
	}
	if !names(p.run.plans, object) {
		w.fail("destroyed", "%v changed %s, which its plan did not name", p, object)
	}
	w.touched(p, object)
}
