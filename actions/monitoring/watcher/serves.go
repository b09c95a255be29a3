package watcher

import (
	"maps"
	"strings"
	"time"

	"ringside/actions/monitoring/rules/teamrules"
	"ringside/actions/store/timeline"
)

// Each serve renews an observation under servePrefix and its machine's name, and empties it when it stops.
const servePrefix = "serve/"

// forgetServeAfter ends the problem of a machine that no longer exists.
const forgetServeAfter = 7 * 24 * time.Hour

func (w *Watcher) beatAsServe(now time.Time) []timeline.Event {
	last := w.stored[servePrefix+w.host]
	isRecent := last.Value != "" && now.Sub(last.At) < timeline.BeatEvery
	if w.role != Serve || isRecent {
		return nil
	}
	return []timeline.Event{renewal(servePrefix+w.host, now)}
}

// findSilentServes takes the observations that have changed since the last call.
func (w *Watcher) findSilentServes(m *Memory, news []timeline.Event, now time.Time) {
	for _, e := range news {
		host, isServe := strings.CutPrefix(e.Key, servePrefix)
		if isSelf := w.role == Serve && host == w.host; isServe && !isSelf {
			w.serves[host] = e
		}
	}

	silent := map[string]time.Time{}
	m.hasServe = false
	for host, beat := range w.serves {
		switch age := now.Sub(beat.At); {
		case beat.Value == "": // it was stopped
		case age < teamrules.ServeSilentAfter:
			m.hasServe = true
		case age < forgetServeAfter:
			silent[host] = beat.At
		}
	}
	if !maps.EqualFunc(silent, m.silentServes, time.Time.Equal) {
		m.silentServes = silent
		m.Edition++
	}
}

// SilentServes returns the last sign of life of each serve that was not stopped, by its machine.
func (m *Memory) SilentServes() map[string]time.Time {
	if m == nil {
		return nil
	}
	return m.silentServes
}

// HasServe reports whether a live serve shares this timeline, and so its acknowledgements.
func (m *Memory) HasServe() bool { return m != nil && m.hasServe }
