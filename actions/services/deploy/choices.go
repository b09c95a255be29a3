package deploy

import (
	"cmp"
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"ringside/actions"
	"ringside/actions/reading/deployed"
	"ringside/actions/reading/synced"
	"ringside/actions/services"
	"ringside/backends/base/match"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/registry"
	"ringside/backends/watch"
)

// offered describes one tag of a service's image.
type offered struct {
	in     []string // registries that have the tag
	lack   []string // registries known to lack it
	on     []string // engines that run it
	colour []string // its role in this service: "live", "in blue"
}

// imagesOf returns a service's distinct repositories.
func imagesOf(s fleet.Service) []string {
	images := []string{s.Image}
	for _, image := range s.Images {
		if !slices.Contains(images, image) {
			images = append(images, image)
		}
	}
	slices.Sort(images[1:])
	return images
}

// tags lists the tags in the configured registries, newest first. Registry errors are
// ignored, since the user can still type a tag.
func (d *deployment) tags(ctx context.Context, env *actions.Env, targets []fleet.Target) (out []actions.Choice) {
	s, err := services.Find(env, targets[0])
	if err != nil {
		return nil
	}
	in := map[string][]string{}
	for _, image := range imagesOf(s) {
		name, repository := registry.SplitImage(image, env.Fleet.Registries)
		r, ok := d.registries.Registry(name)
		if !ok {
			continue
		}
		list, _ := r.Tags(ctx, repository)
		for _, tag := range list {
			in[tag] = append(in[tag], name)
		}
	}
	for tag, names := range in {
		if registry.IsTag(tag) {
			out = append(out, actions.Choice{Value: tag, Note: "in " + strings.Join(names, ", ")})
		}
	}
	newestFirst(s, out)
	return out
}

// choices returns the known tags, newest first: those that syncs have seen in registries and
// those running on any engine.
func choices(env *actions.Env, targets []fleet.Target) (out []actions.Choice) {
	s, err := services.Find(env, targets[0])
	if err != nil || env.State == nil {
		return nil
	}
	images := imagesOf(s)
	tags := map[string]*offered{}
	at := func(tag string) *offered {
		if tags[tag] == nil {
			tags[tag] = &offered{}
		}
		return tags[tag]
	}
	state := env.State()
	for _, image := range images {
		name, repository := registry.SplitImage(image, env.Fleet.Registries)
		inRegistry(state, name, repository, func(tag string, has bool) {
			if has {
				once(&at(tag).in, name)
			} else {
				once(&at(tag).lack, name)
			}
		})
	}
	for _, f := range watch.Latest[*docker.Facts](state) {
		for _, c := range f.Containers {
			if release := deployed.ReleaseOf(c); slices.ContainsFunc(images, func(i string) bool { return release.Image == i+":"+release.Version }) {
				once(&at(release.Version).on, f.Engine)
			}
		}
	}
	for _, svc := range deployed.Services(env.Fleet, state) {
		if svc.Name != s.Name {
			continue
		}
		for _, c := range fleet.Colours {
			if r, _ := svc.Colour(c).Release(); r.Version != "" {
				word := "in " + string(c)
				if svc.Live == c {
					word = "live"
				}
				once(&at(r.Version).colour, word)
			}
		}
	}
	for tag, o := range tags {
		if registry.IsTag(tag) && len(o.in)+len(o.on) > 0 {
			out = append(out, actions.Choice{Value: tag, Note: o.note()})
		}
	}
	newestFirst(s, out)
	if s.FromCompose {
		out = slices.Insert(out, 0, actions.Choice{Value: ComposeImage, Note: "what the Compose file says"})
	}
	return out
}

func newestFirst(s fleet.Service, tags []actions.Choice) {
	slices.SortFunc(tags, func(a, b actions.Choice) int {
		return cmp.Or(later(s.Environment, a.Value)-later(s.Environment, b.Value), match.Tags(b.Value, a.Value))
	})
}

var early = regexp.MustCompile(`(?i)[0-9][-._]?(rc|alpha|beta|pre|dev|snapshot|nightly)`)

// later returns a sort key that puts pre-releases last in production.
func later(environment, tag string) int {
	if fleet.IsProduction(environment) && early.MatchString(tag) {
		return 1
	}
	return 0
}

// inRegistry calls tell for each tag of a repository that syncs have seen, along with
// whether the named registry has it. Tags that could not be read are skipped.
func inRegistry(state *watch.State, name, repository string, tell func(tag string, has bool)) {
	if name == "" {
		return
	}
	for _, f := range synced.Syncs(state) {
		for _, r := range f.Repositories {
			for _, t := range r.Tags {
				if f.From.Registry == name && r.Name == repository && (t.Source != "" || t.State == registry.Extra) {
					tell(t.Name, t.Source != "")
				}
				if f.To.Registry == name && r.Target == repository && (t.Target != "" || t.State == registry.Gone) {
					tell(t.Name, t.Target != "")
				}
			}
		}
	}
}

// note describes where a tag is available and which of the service's registries lack it.
func (o *offered) note() string {
	parts, lack := slices.Clone(o.colour), slices.DeleteFunc(o.lack, func(r string) bool { return slices.Contains(o.in, r) })
	switch {
	case len(lack) > 0:
		parts = append(parts, "not in "+strings.Join(lack, ", "))
	case len(o.in) > 0:
		parts = append(parts, "in "+strings.Join(o.in, ", "))
	}
	if n := len(o.on); n > 0 {
		text := "runs on " + o.on[0]
		if n > 1 {
			text += fmt.Sprintf(" and %d more", n-1)
		}
		parts = append(parts, text)
	}
	return strings.Join(parts, ", ")
}

func once(list *[]string, s string) {
	if !slices.Contains(*list, s) {
		*list = append(*list, s)
	}
}
