package simulation

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"ringside/backends/lab/registry"
)

const anyTag = "{near|far}/team/app:{v1|v2|latest}"

func init() {
	addAnnex("registries", startRegistries, map[string]string{
		"sync.run":   "sync run out",
		"tag.copy":   "registry copy near/team/app:{v1|v2} --to {near|far}/team/app:{v1|latest}",
		"tag.delete": "registry delete " + anyTag,
	}, theme{[]string{"sync.", "tag.", "tag."}, "e1", "", []int{4, 10},
		[]string{"{silent|slow} {near|far}", "heal", "push " + anyTag, "push " + anyTag, "wait {2s|20s}"}})
}

// registries are two registries and a sync between them. The far one deletes only by digest.
type registries struct {
	w       *world
	library *registry.Library
	by      map[string]*registry.Registry
	tags    map[string]string    // the digests when the judge last looked
	pushed  map[string]time.Time // by digest
	writers map[string][]*process
}

func startRegistries(w *world) annex {
	r := &registries{w: w, library: registry.NewLibrary(), by: map[string]*registry.Registry{}, tags: map[string]string{}, pushed: map[string]time.Time{}, writers: map[string][]*process{}}
	for _, name := range []string{"near", "far"} {
		one, err := registry.Start(r.library, registry.Options{Name: name, Page: 2, NoTagDelete: name == "far"})
		must(err)
		r.by[name], w.servers[one.Address()] = one, [2]string{name, one.Address()}
	}
	for _, tag := range []string{"near/team/app:v1", "near/team/app:v2", "near/team/app:latest", "far/team/app:v1"} {
		r.push(tag)
	}
	return r
}

// push is somebody's CI job.
func (r *registries) push(ref string) {
	name, tag, _ := strings.Cut(ref, "/team/app:")
	built := r.library.Build(registry.Image{Name: fmt.Sprint("build ", len(r.pushed)), Platforms: []string{"linux/amd64"},
		Layers: func(string) []registry.Layer {
			return []registry.Layer{{Name: fmt.Sprint("layer ", len(r.pushed)), Size: 500}}
		}})
	r.by[name].Push("team/app", tag, built)
	r.tags[ref], r.pushed[built.Digest] = built.Digest, time.Now()
}

func (r *registries) settings() settings {
	return settings{sections: fmt.Sprintf("registries:\n  near: {address: %q, plain_http: true}\n  far: {address: %q, plain_http: true}\n", r.by["near"].Address(), r.by["far"].Address()) +
		"syncs:\n  - {name: out, from: near, to: far, repositories: [team/app]}\n"}
}

func (r *registries) repair() {}

func (r *registries) close() {
	for _, one := range r.by {
		one.Stop()
	}
}

func (r *registries) accident(verb, object string) bool {
	if verb == "push" {
		r.push(object)
	}
	return verb == "push"
}

func (r *registries) requested(p *process, server, _ string) bool {
	if r.by[server] == nil {
		return false
	}
	r.writers[server] = append(r.writers[server], p)
	return true
}

// look fails if a tag has lost its image to a run that could have known better. A registry has no
// conditional write, so a push during a run may be lost. A sync overwrites by design.
func (r *registries) look() {
	for name, one := range r.by {
		if broken := one.Broken(); broken != nil {
			r.w.fail("destroyed", "%s/%s cannot be pulled", name, broken[0])
		}
		for _, tag := range []string{"v1", "v2", "latest"} {
			ref := name + "/team/app:" + tag
			was := r.tags[ref]
			r.tags[ref], _ = one.Digest("team/app", tag)
			pushed, real := r.pushed[was]
			if real && was != r.tags[ref] && !slices.ContainsFunc(r.writers[name], func(p *process) bool {
				return p.run != nil && (p.run.kind == "sync.run" && !p.has("rollback") || !pushed.Before(p.confirmed) || names(p.run.plans, "team/app:"+tag) && pushed.Before(p.run.first.started) ||
					p.run.kind == "sync.run" && pushed.Before(p.run.first.started))
			}) {
				r.w.fail("destroyed", "%v took %s from an image that no plan had seen", r.writers[name], ref)
			}
		}
		r.writers[name] = slices.DeleteFunc(r.writers[name], func(p *process) bool { return p.buried })
	}
}

func (r *registries) succeeded(p *process, claim func(bool, string, ...any)) bool {
	switch p.run.kind {
	case "tag.copy":
		claim(r.tags[p.args[4]] == r.tags[p.args[2]], "the tags differ")
	case "tag.delete":
		claim(r.tags[p.args[2]] == "", "the tag exists")
	case "sync.run":
		for ref, digest := range r.tags {
			if tag, ok := strings.CutPrefix(ref, "near/"); ok && digest != "" {
				claim(r.tags["far/"+tag] == digest, "far/%s differs", tag)
			}
		}
	default:
		return false
	}
	return true
}
