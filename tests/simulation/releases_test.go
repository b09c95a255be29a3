package simulation

import (
	"slices"
	"strings"

	"ringside/backends/fleet"
)

// switched judges the release that a proxy has just begun to send users to.
func (w *world) switched(proxy, from, to string) {
	all := w.touches[proxy]
	if len(all) == 0 || all[len(all)-1] == nil || all[len(all)-1].overrides() {
		return
	}
	p := all[len(all)-1]
	if p.run != nil && p.run.first.overrides() {
		return
	}
	back := p.run == nil || p.has("rollback") || p.run.kind == "service.rollback" || slices.Contains(all[:len(all)-1], p) // a run may take its own switch back
	for _, t := range w.containersOf(to) {
		image := t.Labels[fleet.LabelImage]
		if !back && (strings.HasSuffix(image, ":bad-flaky") || strings.HasSuffix(image, ":bad-health")) {
			w.fail("outage", "%v sent the users of %s to %s, which fails its health requests", p, proxy, t.Name)
		}
		if p.run != nil && p.run.namesAnother(to, image) && t.deployed() && t.born.After(p.run.first.started) && !w.troubled {
			w.fail("untrue", "%v sent the users of %s to %s, which its plan did not name", p, proxy, t.Name)
		}
		for _, later := range w.containersOf(from) {
			if t.born.Before(later.born) && later.contracts() &&
				(later.makers[0].first.account == p.account || !strings.Contains(p.plan, "may include a contract migration")) {
				w.fail("outage", "%v sent the users of %s back to %s, which cannot run after %s", p, proxy, t.Name, later.Name)
			}
		}
	}
}

// namesAnother reports whether r is a swap or rollback to a colour, and has another image in its title.
func (r *run) namesAnother(colour, image string) bool {
	title, _, _ := strings.Cut(r.first.plan, "\n")
	_, tag, found := strings.Cut(title, " to "+colour+" ")
	return (r.kind == "service.swap" || r.kind == "service.rollback") && found && !strings.HasSuffix(image, ":"+tag)
}

// deployed reports whether a deploy made a container.
func (t *thing) deployed() bool {
	return len(t.makers) == 1 && t.makers[0] != nil && t.makers[0].kind == "service.deploy"
}

// contracts reports whether older releases cannot run after that of a container.
func (t *thing) contracts() bool {
	return len(t.makers) == 1 && t.makers[0] != nil && t.makers[0].first.has("--contract-migration")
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
