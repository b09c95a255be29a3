package registries

import (
	"cmp"
	"context"
	"slices"

	"ringside/actions"
	"ringside/actions/reading/record"
	"ringside/backends/base/human"
	"ringside/backends/base/imagename"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/registry"
	"ringside/backends/watch"
)

// deletion is the detail of the effect that deletes a tag.
type deletion struct {
	from       *registry.Registry
	repository string
	tag        string
	digest     string
}

// user is a container, and what it would be pulled by: a tag, a digest or both.
type user struct {
	container *docker.Container
	tag       string
	digest    string
}

// findUsers returns the containers in any state, by REGISTRY/REPOSITORY.
func findUsers(env *actions.Env) map[string][]user {
	users := map[string][]user{}
	for _, f := range watch.Latest[*docker.Facts](env.State()) {
		origins := findOrigins(f)
		for _, c := range f.Containers {
			image, u := c.Image, user{container: c, tag: c.Tag}
			if origin := origins[c.Image+":"+c.Tag]; origin != "" {
				image, u.tag, u.digest = splitReference(origin)
			} else if c.Pinned {
				u.digest = c.Digest
			}

			if where, repository := registry.SplitImage(image, env.Fleet.Registries); where != "" {
				key := where + "/" + repository
				users[key] = append(users[key], u)
			}
		}
	}
	return users
}

// findOrigins maps the local names that releases in place run under to those in their Compose files.
func findOrigins(f *docker.Facts) map[string]string {
	origins := map[string]string{}
	for _, service := range record.Services(nil, f.Records) {
		for _, release := range record.Gather(service, nil, f.Records).History.Releases {
			if release.Layout != nil {
				for _, m := range release.Layout.Members {
					origins[m.Image] = cmp.Or(origins[m.Image], m.Named)
				}
			}
		}
	}
	return origins
}

func splitReference(ref string) (image, tag, digest string) {
	name := imagename.Parse(ref)
	if name.Tag == "" && name.Digest == "" {
		name.Tag = "latest"
	}
	return name.Repository, name.Tag, name.Digest
}

// strands returns the containers that name the tag. If its image is left with no tag, and so to
// garbage collection, or if that is unknown, it adds those that name the digest.
func (d deletion) strands(ctx context.Context, users []user, all []deletion) ([]*docker.Container, error) {
	var byTag, byDigest []*docker.Container
	for _, u := range users {
		if u.tag == d.tag {
			byTag = append(byTag, u.container)
		} else if u.digest == d.digest {
			byDigest = append(byDigest, u.container)
		}
	}
	if byDigest == nil {
		return byTag, nil
	}

	tags, unlisted := d.from.Tags(ctx, d.repository)
	digests, unread := d.from.Digests(ctx, d.repository, tags)
	for tag, digest := range digests {
		if digest == d.digest && !slices.Contains(all, deletion{d.from, d.repository, tag, digest}) {
			return byTag, nil
		}
	}
	return append(byTag, byDigest...), cmp.Or(unlisted, unread)
}

// describeUsers only notes stopped containers: most are leftovers, and all can still be started.
func describeUsers(t fleet.Target, containers []*docker.Container) (out []actions.Finding) {
	var running, stopped []string
	level := actions.Warn
	for _, c := range containers {
		name := c.Engine + "/" + c.Name
		if c.State != docker.Running && c.State != docker.Paused && c.State != docker.Restarting {
			stopped = append(stopped, name)
			continue
		}
		running = append(running, name)
		if fleet.IsProduction(c.Environment) {
			level = actions.Block
		}
	}
	slices.Sort(running)
	slices.Sort(stopped)

	if running != nil {
		text := "in use by " + human.Few(running, 3) + ": they keep running but cannot be recreated; deploy another tag first"
		out = append(out, actions.NewFinding("running", level, t.String(), text).Affecting(running...))
	}
	if stopped != nil {
		text := "used by the stopped " + human.Few(stopped, 3) + ": a start or a rollback will depend on the engine's copy of the image"
		out = append(out, actions.NewFinding("running/stopped", actions.Note, t.String(), text))
	}
	return out
}
