package trace

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/distribution/reference"

	"ringside/actions/problem"
	"ringside/backends/base/human"
	"ringside/backends/base/poll"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
	"ringside/backends/registry"
)

// Remote is an image in a registry, with one entry per platform. Engines that only pull
// finished images do not have the base images, so base layers can be identified only from a
// registry.
type Remote struct{ Images []*docker.Image }

// Source returns a source that reports the *Remote for ref, or nil if ref is not in any of
// the registries.
func Source(registries []*registry.Registry, name, ref string) *poll.Source {
	named, err := reference.ParseDockerRef(ref)
	if err != nil {
		return nil
	}
	host := reference.Domain(named)
	i := slices.IndexFunc(registries, func(r *registry.Registry) bool {
		return r.Spec().Address == host || slices.Contains(r.Spec().Names, host)
	})
	if i < 0 {
		return nil
	}
	var tags []string
	version := digestOf(named.String())
	if t, ok := named.(reference.Tagged); ok {
		tags, version = []string{reference.FamiliarString(named)}, t.Tag()
	}
	return poll.New("base/"+name, 10*time.Minute, 30*time.Second, func(ctx context.Context) (any, error) {
		digest, platforms, err := registries[i].Layers(ctx, reference.Path(named), version)
		out := &Remote{}
		for n, layers := range platforms {
			out.Images = append(out.Images, &docker.Image{ID: fmt.Sprint(digest, "/", n), Tags: tags,
				Digests: []string{reference.FamiliarName(named) + "@" + digest}, Layers: docker.Stack(layers)})
		}
		if registry.IsMissing(err) {
			err = nil // an engine may still have the image
		}
		return out, err
	})
}

// Target returns the target of a flawed base.
func Target(b fleet.Base) fleet.Target { return fleet.Target{Kind: fleet.KindBase, Name: b.Name} }

// Problems reports the flawed bases that containers are built on, and those that cannot be
// traced. rebuildable returns the services that a plan can rebuild.
func (w *World) Problems(rebuildable func(*Trace) []fleet.Target) (out []problem.Problem) {
	if len(w.Engines) == 0 {
		return nil
	}
	for _, b := range fleet.FlawedBases.Of(w.Fleet) {
		t := w.Trace(b.Image)
		p := problem.Problem{ID: problem.FlawedBase.Of(b.Name), System: "images", Severity: problem.Warning, Subject: Target(b)}
		switch {
		case len(t.Containers) > 0:
			p.Text, p.Do = t.Summary(), "rebuild these images on a fixed base, and replace their containers"
			p.Why = strings.TrimSuffix(docker.ShortImage(b.Image)+": "+cmp.Or(b.Why, "it is listed under flawed_bases")+"; "+t.Gap(), "; ")
			if len(w.Unread) > 0 {
				p.Text += "; " + human.Count(len(w.Unread), "engine") + " not read"
			}
			t.adviseCure(&p, rebuildable(t))
		case len(t.Unknown) > 0:
			p.ID, p.Text = problem.Images.Symptom("unknown").Of(b.Name), human.Count(len(t.Unknown), "container")+" may have this base image"
			p.Why, p.Do = t.Gap(), "recreate them from images that the engine has"
		case t.moved() != "":
			p.Text, p.Why, p.Do = t.moved(), b.Image+" may now point to a newer image", "specify the flawed image by digest in flawed_bases"
		case len(t.Roots) == 0 && len(w.Unread) == 0:
			p.ID, p.Text = problem.Images.Symptom("untraced").Of(b.Name), "cannot be traced, because its layers are unknown"
			p.Why, p.Do = "no engine or registry has reported "+b.Image, "pull it on one engine, or remove the entry from flawed_bases"
		default:
			continue
		}
		out = append(out, p)
	}
	return out
}

// adviseCure recommends a rebuild while users reach the flawed base. After that, only idle colours have it,
// or the old containers of updates.
func (t *Trace) adviseCure(p *problem.Problem, rebuildable []fleet.Target) {
	var kept []string
	for _, c := range t.Containers {
		if _, isKept := c.Replaced(); isKept && !c.Live {
			kept = append(kept, c.Target().String())
		}
	}
	if len(kept) == len(t.Containers) {
		p.Text += "; only kept for a rollback"
		p.Advise("once you no longer need to roll back, run %s", advice.Command("containers remove", kept...))
		return
	}

	isOnlyIdle := func(service fleet.Target) bool {
		return !slices.ContainsFunc(t.Containers, func(c Container) bool { return c.Labels[fleet.LabelService] == service.Name && !c.Idle })
	}

	if live := slices.DeleteFunc(rebuildable, isOnlyIdle); len(live) > 0 {
		p.Advise("run %s, or open the trace", advice.Action("build.rebuild", live...))
		return
	}
	for _, s := range t.Services() {
		if isOnlyIdle(s.Target()) {
			p.Advise("once you no longer need to roll back, run %s", advice.Action("service.retire", s.Target()))
			return
		}
	}
}
