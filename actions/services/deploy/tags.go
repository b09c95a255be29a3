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

// knownTag describes one tag of a service's image.
type knownTag struct {
	registries  []string // registries that have the tag
	missingFrom []string // registries known to lack it
	engines     []string // engines that run it
	name        string   // of the newest release that has it, if that is not the tag
	colours     []string // its role in this service: "live", "in blue"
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

// listRegistryTags lists the tags in the configured registries, newest first. Registry errors are
// ignored, since the user can still type a tag.
func (d *deployment) listRegistryTags(ctx context.Context, env *actions.Env, targets []fleet.Target) (out []actions.Choice) {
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
	sortNewestFirst(s, out)
	return out
}

// listKnownTags returns the known tags, newest first: those that syncs have seen in registries and
// those running on any engine.
func listKnownTags(env *actions.Env, targets []fleet.Target) (out []actions.Choice) {
	s, err := services.Find(env, targets[0])
	if err != nil || env.State == nil {
		return nil
	}

	for tag, o := range collectKnownTags(env, s) {
		if isKnown := len(o.registries)+len(o.engines) > 0 || o.name != ""; isKnown && registry.IsTag(tag) {
			out = append(out, actions.Choice{Value: tag, Note: o.describe()})
		}
	}

	sortNewestFirst(s, out)
	if s.FromCompose {
		out = slices.Insert(out, 0, actions.Choice{Value: deployed.ComposeImage, Note: "the image in the Compose file"})
	}
	return out
}

// collectKnownTags goes through the latest readings of syncs, engines and the service's colours.
func collectKnownTags(env *actions.Env, s fleet.Service) map[string]*knownTag {
	images := imagesOf(s)
	tags := map[string]*knownTag{}
	entryOf := func(tag string) *knownTag {
		if tags[tag] == nil {
			tags[tag] = &knownTag{}
		}
		return tags[tag]
	}

	state := env.State()
	for _, image := range images {
		name, repository := registry.SplitImage(image, env.Fleet.Registries)
		visitSyncedTags(state, name, repository, func(tag string, has bool) {
			if has {
				appendOnce(&entryOf(tag).registries, name)
			} else {
				appendOnce(&entryOf(tag).missingFrom, name)
			}
		})
	}

	for _, f := range watch.Latest[*docker.Facts](state) {
		for _, c := range f.Containers {
			if release := deployed.ReleaseOf(c); slices.ContainsFunc(images, func(i string) bool { return release.Image == i+":"+release.Version }) {
				appendOnce(&entryOf(release.Version).engines, f.Engine)
			}
		}
	}

	for _, svc := range deployed.Services(env.Fleet, state) {
		if svc.Name != s.Name {
			continue
		}

		live, _ := svc.Colour(svc.Live).Release()
		kept := svc.History.KeptImages(live.Digest, cmp.Or(s.KeepImages, services.RecordedReleases))
		for _, r := range slices.Backward(svc.History.Releases) {
			mayHaveImage := tags[r.Version] != nil || (kept[r.Digest] && !s.InPlace)
			if r.Name != "" && deployed.IsOwnTag(r.Version) && mayHaveImage {
				entryOf(r.Version).name = r.Name
			}
		}

		for _, c := range fleet.Colours {
			if r, _ := svc.Colour(c).Release(); r.Version != "" {
				word := "in " + string(c)
				if svc.Live == c {
					word = "live"
				}
				if r.Given != "" {
					entryOf(r.Version).name = r.Name()
				}
				appendOnce(&entryOf(r.Version).colours, word)
			}
		}
	}
	return tags
}

func sortNewestFirst(s fleet.Service, tags []actions.Choice) {
	slices.SortStableFunc(tags, func(a, b actions.Choice) int {
		return cmp.Or(rankPrerelease(s.Environment, a.Value)-rankPrerelease(s.Environment, b.Value), match.Tags(b.Value, a.Value))
	})
}

var prerelease = regexp.MustCompile(`(?i)[0-9][-._]?(rc|alpha|beta|pre|dev|snapshot|nightly)`)

// rankPrerelease returns a sort key that puts pre-releases last in production.
func rankPrerelease(environment, tag string) int {
	if fleet.IsProduction(environment) && prerelease.MatchString(tag) {
		return 1
	}
	return 0
}

// visitSyncedTags calls visit for each tag of a repository that syncs have seen, along with
// whether the named registry has it. Tags that could not be read are skipped.
func visitSyncedTags(state *watch.State, name, repository string, visit func(tag string, has bool)) {
	if name == "" {
		return
	}
	for _, f := range synced.Syncs(state) {
		for _, r := range f.Repositories {
			isSource := f.From.Registry == name && r.Name == repository
			isTarget := f.To.Registry == name && r.Target == repository
			for _, t := range r.Tags {
				if isSource && (t.Source != "" || t.State == registry.Extra) {
					visit(t.Name, t.Source != "")
				}
				if isTarget && (t.Target != "" || t.State == registry.Gone) {
					visit(t.Name, t.Target != "")
				}
			}
		}
	}
}

// describe describes where a tag is available and which of the service's registries lack it.
func (o *knownTag) describe() string {
	parts := slices.Clone(o.colours)
	if o.name != "" {
		parts = slices.Insert(parts, 0, o.name)
	}
	lack := slices.DeleteFunc(o.missingFrom, func(r string) bool { return slices.Contains(o.registries, r) })
	switch {
	case len(lack) > 0:
		parts = append(parts, "not in "+strings.Join(lack, ", "))
	case len(o.registries) > 0:
		parts = append(parts, "in "+strings.Join(o.registries, ", "))
	}

	if n := len(o.engines); n > 0 {
		text := "runs on " + o.engines[0]
		if n > 1 {
			text += fmt.Sprintf(" and %d more", n-1)
		}
		parts = append(parts, text)
	}
	return strings.Join(parts, ", ")
}

func appendOnce[T comparable](list *[]T, s T) {
	if !slices.Contains(*list, s) {
		*list = append(*list, s)
	}
}
