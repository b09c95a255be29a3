package deploy

import (
	"cmp"
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"ringside/actions"
	"ringside/actions/reading/deployed"
	"ringside/actions/reading/synced"
	"ringside/actions/services"
	"ringside/backends/base/human"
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

// listKnownTags returns the service's releases, among the tags that syncs have seen in registries
// and those running on any engine, newest first.
func listKnownTags(env *actions.Env, targets []fleet.Target) (out []actions.Choice) {
	s, err := services.Find(env, targets[0])
	if err != nil || env.State == nil {
		return nil
	}

	tags := collectKnownTags(env, s)
	for _, st := range deployed.Services(env.Fleet, env.State()) {
		if st.Name == s.Name {
			out = offerReleases(st, tags, env.Now)
		}
	}
	for tag, o := range tags {
		isOffered := slices.ContainsFunc(out, func(c actions.Choice) bool { return c.Value == tag })
		isOfRelease := s.InPlace && deployed.IsOwnTag(tag)
		if isKnown := len(o.registries)+len(o.engines) > 0; isKnown && registry.IsTag(tag) && !isOffered && !isOfRelease {
			out = append(out, actions.Choice{Value: tag, Note: o.describe()})
		}
	}

	sortNewestFirst(s, out)
	if s.FromCompose {
		out = slices.Insert(out, 0, actions.Choice{Value: deployed.ComposeImage, Title: "a new release", Note: "from the Compose file"})
	}
	return out
}

// offerReleases leaves out the releases whose own images are known to be deleted.
func offerReleases(st deployed.Service, tags map[string]*knownTag, now func() time.Time) (out []actions.Choice) {
	live, _ := st.Colour(st.Live).Release()
	kept := st.History.KeptImages(live.Digest, cmp.Or(st.KeepImages, services.RecordedReleases))
	for _, r := range ListReleases(st, nil) {
		isDeleted := !st.InPlace && deployed.IsOwnTag(r.Version) && tags[r.Version] == nil && r.Digest != "" && !kept[r.Digest]
		isOffered := slices.ContainsFunc(out, func(c actions.Choice) bool { return c.Value == r.Again })
		if r.Again == "" || isDeleted || isOffered {
			continue
		}

		var facts []string
		if !r.HasFailed() && r.Ending != endingNotLive { // listFailedVersions knows more of those
			facts = append(facts, r.Ending)
		}
		if tag := tags[r.Version]; tag != nil && tag.listLacking() != nil {
			facts = append(facts, "not in "+strings.Join(tag.listLacking(), ", "))
		}
		if !r.At.IsZero() {
			facts = append(facts, strings.TrimSpace(r.By+" "+human.Relative(r.At, now())))
		}
		out = append(out, actions.Choice{Value: r.Again, Title: r.Label(), Note: strings.Join(facts, ", ")})
	}
	return out
}

// collectKnownTags goes through the latest readings of syncs and engines.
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

// listLacking returns the registries that are known to lack the tag.
func (o *knownTag) listLacking() (lacking []string) {
	for _, name := range o.missingFrom {
		if !slices.Contains(o.registries, name) {
			lacking = append(lacking, name)
		}
	}
	return lacking
}

// describe describes where a tag is available and which of the service's registries lack it.
func (o *knownTag) describe() string {
	var parts []string
	switch lack := o.listLacking(); {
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
