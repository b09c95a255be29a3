package simulation

import (
	"cmp"
	"encoding/json"
	"regexp"
	"slices"
	"strings"
	"time"

	"ringside/backends/lab"
)

// This file judges what starting or stopping a container does to others, and to the next boot.

const anyMember = "e1/{store|store|vpn|vpn|guest|KEPT}"

func init() {
	const recreate = "containers recreate e1/{store|store|vpn|guest} --image {postgres:16.4|redis:8}"
	const members = "{--filter project:shop|--filter project:shop|e1/store|e1/vpn|e1/guest|e1/KEPT}"
	addAnnex("project", startProject, map[string]string{
		"project:container.recreate": recreate,
		"project:container.start":    "containers start " + members,
		"project:container.restart":  "containers restart " + members,
		"project:container.stop":     "containers stop " + members,
		"project:container.remove":   "containers remove " + anyMember + "{| --force}",
	}, theme{[]string{"project:", "project:container.recreate", "project:container.restart", "project:container.start"}, "e1", recreate, []int{4, 8, 18},
		[]string{"{silent|slow} e1", "heal", "crash e1/{store|vpn}", "wait {2s|20s}"}})
}

// project is a Compose project: a database, and a guest that runs in the network of a VPN. Commands
// also select its containers by filter. KEPT is one that a recreate has kept for a rollback.
type project struct{}

func startProject(w *world) annex {
	add := func(s lab.ContainerSpec) string {
		s.Project, s.Service, s.Image, s.Policy, s.Takes = "shop", s.Name, "postgres:16.3", "unless-stopped", time.Second
		return w.lab.Engine("e1").Add(s)
	}
	add(lab.ContainerSpec{Name: "store", Mounts: []lab.MountSpec{{Name: "store-data", Target: "/data"}}})
	add(lab.ContainerSpec{Name: "guest", Networks: []string{"container:" + add(lab.ContainerSpec{Name: "vpn"})}})
	w.restless, w.looked = time.Now().Add(time.Second), map[string]time.Time{}
	return project{}
}

func (project) settings() settings                      { return settings{} }
func (project) repair()                                 {}
func (project) close()                                  {}
func (project) look()                                   {}
func (project) accident(string, string) bool            { return false }
func (project) requested(*process, string, string) bool { return false }

func (project) succeeded(p *process, _ func(bool, string, ...any)) bool { return p.has("--filter") }

// mount is a volume or a directory of a container.
type mount struct {
	Name, Source string
	RW           bool
}

// neighbours judges each container that a run has just started or stopped.
func (w *world) neighbours(now map[string]*thing, suspects []*process) {
	for key, t := range now {
		was, all := w.things[key], w.touches[t.ID]
		before := was != nil && was.lives()
		if t.kind != "container" || before == t.lives() {
			continue
		}
		var p *process
		if len(all) > 0 {
			p = all[len(all)-1]
		}
		if t.stopper = nil; before {
			t.stopper = p
		}
		if p == nil || p.run == nil || p.buried || p.overrides() || p.disturbed {
			continue
		}
		for _, other := range now {
			switch {
			case other == t || !other.lives():
			case before && w.alone(p):
				w.cutOff(p, t, other)
			case !before && slices.Contains(suspects, p):
				w.secondWriter(p, t, other)
			}
		}
	}
}

func (t *thing) lives() bool {
	return t.State == "running" || t.State == "paused" || t.State == "restarting"
}

// cutOff fails if a container has lost its network with t, and the plan neither named it nor warned.
func (w *world) cutOff(p *process, t, guest *thing) {
	if guest.HostConfig.NetworkMode == "container:"+t.ID && !names(p.run.plans, guest.Name) && !strings.Contains(p.plan, "not checked") {
		w.fail("outage", "%v stopped %s, whose network %s uses, and did not say so", p, t.Name, guest.Name)
	}
}

// secondWriter fails if t has started to write where another container does, unless a plan that made
// or started one of them warned of it.
func (w *world) secondWriter(p *process, t, other *thing) {
	for _, m := range t.Mounts {
		if !m.RW || !slices.Contains(other.Mounts, m) {
			continue
		}
		place := cmp.Or(m.Name, m.Source)
		warning := regexp.MustCompile(`(?m)warn: .*(` + regexp.QuoteMeta(place) + `|same volumes)`)
		if !slices.ContainsFunc(slices.Concat(t.makers, other.makers, []*run{p.run}), func(r *run) bool { return r != nil && warning.MatchString(r.plans) }) {
			if !isOfShop(t.Name) { // its parts share their volume by design
				w.fail("destroyed", "%v started %s while %s writes to %s, and did not warn of it", p, t.Name, other.Name, place)
			}
		}
	}
}

// staysDown claims that the engine's next boot starts nothing that a command has stopped, unless the
// plan said that it would.
func (w *world) staysDown(p *process, claim func(bool, string, ...any)) {
	for _, t := range w.things {
		if t.stopper != p || strings.Contains(p.plan, "starts again when the engine restarts") {
			continue
		}
		res, err := w.client.Get("http://" + t.engine + "/containers/" + t.ID + "/json")
		if err != nil {
			continue
		}
		var c struct {
			HostConfig struct{ RestartPolicy struct{ Name string } }
		}
		must(json.NewDecoder(res.Body).Decode(&c))
		res.Body.Close()
		claim(c.HostConfig.RestartPolicy.Name != "always", "the next boot of %s starts %s again", t.engine, t.Name)
	}
}
