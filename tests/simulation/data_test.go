package simulation

import (
	"slices"
	"strings"
	"time"

	"ringside/backends/lab"
)

// This file judges data that is lost although nothing unnamed was removed: an image that nobody else
// has, and a container that starts on an empty volume.

const (
	movesData = "postgres:18" // it keeps its data in a volume of its own
	external  = "models"      // the volume on e2 that the sandbox "served" expects to exist
)

func init() {
	addAnnex("stock", addStock, map[string]string{
		"stock:container.recreate": "containers recreate e1/{db|db|cache} --image {" + movesData + "|postgres:16.4}",
		"stock:image.remove":       "images remove {e1|e2}/{debian:12|postgres:16.4|" + movesData + "}",
		"stock:image.prune":        "images prune --all",
		"stock:volume.remove":      "volumes remove e2/" + external,
		"stock:sandbox.up":         "sandbox up served --name trial --engine e2",
		"stock:sandbox.drop":       "sandbox drop trial",
	}, theme{[]string{"stock:"}, "{e1|e2}", "", []int{4, 8},
		[]string{"unpublish {debian:12|postgres:16.4}", "{silent|slow} {e1|e2}", "heal", "wait {2s|20s}"}})
}

// stock adds images and volumes that cannot be had again.
type stock struct {
	w           *world
	unpublished map[string]time.Time // by tag: since when no registry has it
	seen        map[string]*thing    // at the last look
	lost        time.Time            // when the external volume was removed
}

func addStock(w *world) annex {
	w.lab.Engine("e1").AddImage(lab.ImageSpec{Ref: movesData, Volume: "/data/18"})
	w.lab.Engine("e2").AddVolume(lab.VolumeSpec{Name: external, Size: 1e9, Age: 24 * time.Hour})
	w.write("served.yaml", "services:\n  db:\n    image: postgres:16.4\n    mem_limit: 1g\n    volumes: [\"models:/models\"]\nvolumes:\n  models: {external: true}\n")
	w.restless, w.looked = time.Now().Add(time.Second), map[string]time.Time{}
	return &stock{w: w, unpublished: map[string]time.Time{}, seen: map[string]*thing{}}
}

func (*stock) settings() settings {
	return settings{sandboxes: "  - {name: served, compose: served.yaml, keep: 3h, warn: 1h, grace: 1h}\n"}
}

func (*stock) repair()                                             {}
func (*stock) close()                                              {}
func (*stock) succeeded(*process, func(bool, string, ...any)) bool { return false }

func (s *stock) accident(verb, tag string) bool {
	if verb == "unpublish" && s.unpublished[tag].IsZero() {
		s.w.lab.Lack(tag)
		s.unpublished[tag] = time.Now()
	}
	return verb == "unpublish"
}

// requested fails if an image that cannot be pulled again is removed without a warning.
func (s *stock) requested(p *process, server, request string) bool {
	name, removes := strings.CutPrefix(request[strings.LastIndex(request, "/images/")+1:], "images/")
	name, _, _ = strings.Cut(name, "?")
	if !removes || !strings.HasPrefix(request, "DELETE") || p.run == nil || p.overrides() {
		return false
	}
	for _, t := range s.w.things {
		for tag, since := range s.unpublished {
			if t.engine == server && slices.Contains(t.RepoTags, tag) && slices.Contains(t.aliases, name) && since.Before(p.confirmed) && !p.run.warned(`registr`) {
				s.w.fail("destroyed", "%v removed %s/%s, which no registry has, and did not warn of it", p, server, tag)
			}
		}
	}
	return false
}

func (s *stock) look() {
	w, key := s.w, "e2volume"+external
	switch was, now := s.seen[key], w.things[key]; {
	case was != nil && now == nil:
		s.lost = time.Now()
	case was == nil && now != nil && !s.lost.IsZero():
		for _, p := range w.processes {
			if !p.buried && slices.Contains(now.makers, p.run) && s.lost.Before(p.confirmed) {
				w.fail("untrue", "%v made an empty volume in place of the external volume %s", p, external)
			}
		}
	}
	s.seen[key] = w.things[key]
	for _, t := range w.things {
		if t.State != "running" || t.Labels["ringside.replaces"] == "" || slices.ContainsFunc(t.makers, func(r *run) bool { return r.warned(`its data`) }) {
			continue
		}
		for _, m := range t.Mounts {
			if v := w.things[t.engine+"volume"+m.Name]; v != nil && len(t.makers) == 1 && slices.Equal(v.makers, t.makers) && t.makers[0] != nil {
				w.fail("untrue", "%v started %s on a new, empty volume, and did not warn of it", t.makers[0].first, t.Name)
			}
		}
	}
}
