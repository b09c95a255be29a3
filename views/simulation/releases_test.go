package simulation

import (
	"slices"
	"strings"
)

// switched judges the release that a proxy has just begun to send users to.
func (w *world) switched(proxy, from, to string) {
	all := w.touches[proxy]
	if len(all) == 0 || all[len(all)-1] == nil || all[len(all)-1].overrides() {
		return
	}
	p := all[len(all)-1]
	back := p.has("rollback") || p.run != nil && p.run.kind == "service.rollback"
	for _, t := range w.containersOf(to) {
		version := t.Labels["ringside.version"]
		if !back && len(all) > 1 && all[len(all)-2] == p { // it takes its own switch back
			back = true
		}
		if !back && (strings.HasSuffix(version, "bad-flaky") || strings.HasSuffix(version, "bad-health")) && !p.run.first.overrides() {
			w.fail("outage", "%v sent the users of %s to %s, which fails its health requests", p, proxy, t.Name)
		}
		for _, later := range w.containersOf(from) {
			if t.born.Before(later.born) && len(later.makers) == 1 && later.makers[0] != nil && later.makers[0].first.has("--contract-migration") {
				w.fail("outage", "%v sent the users of %s back to %s, which cannot run after %s", p, proxy, t.Name, later.Name)
			}
		}
	}
}

// containersOf returns the running containers of a colour.
func (w *world) containersOf(colour string) (out []*thing) {
	for _, t := range w.things {
		if t.State == "running" && slices.Contains(w.serving[colour], t.ID) {
			out = append(out, t)
		}
	}
	return out
}
