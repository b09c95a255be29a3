package deploy

import (
	"cmp"
	"context"
	"encoding/json"
	"strings"

	"ringside/actions"
	"ringside/actions/reading/deployed"
	"ringside/actions/reading/record"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
)

// nameRelease returns the new release with its name.
func (f *facts) nameRelease(ctx context.Context) deployed.Release {
	release := f.release
	if f.want.live {
		return release.Repeating(f.live)
	}

	var revision, subject string
	if deployed.IsOwnTag(release.Version) {
		checkout, isSource := f.findCheckout()
		if isSource {
			revision = checkout.Revision(ctx)
		} else {
			revision = cmp.Or(revisionOf(f.supply.labels), revisionOf(f.onEngines[0].labels))
		}
		subject = checkout.Subject(ctx, strings.TrimSuffix(revision, "-dirty"))
	}
	return release.Named(revision, subject, listEarlierReleases(f.state.History, f.runs))
}

func revisionOf(labels map[string]string) string {
	if builtFrom(labels) == "" {
		return ""
	}
	return labels[fleet.LabelRevision]
}

// listEarlierReleases includes those whose build has failed, since their runs are listed by their names.
func listEarlierReleases(h record.History, runs []actions.RunRecord) (all []deployed.Release) {
	for _, r := range h.Releases {
		all = append(all, deployed.Recorded(r))
	}
	for _, run := range runs {
		if r, isDeploy := releaseOfRun(run); isDeploy && deployed.IsOwnTag(r.Version) {
			all = append(all, r)
		}
	}
	return all
}

// releaseOfRun returns the release that a deploy has planned.
func releaseOfRun(run actions.RunRecord) (_ deployed.Release, isDeploy bool) {
	var p struct {
		Release deployed.Release `json:"release"`
	}
	isDeploy = run.Kind == "service.deploy" && json.Unmarshal(run.Params, &p) == nil
	return p.Release, isDeploy
}

// missingImageError says that no image has the requested tag. It may still be the name of a release.
type missingImageError struct {
	error
	state deployed.Service
}

func (e missingImageError) Unwrap() error { return e.error }

// prepareNamed plans the deploy of the release whose name was given in place of a tag.
func (d *deployment) prepareNamed(ctx context.Context, env *actions.Env, s fleet.Service, args actions.Args, missing missingImageError) (*actions.Plan, error) {
	name := args["image"]
	images := findImagesCalled(missing.state, name)
	if len(images) > 1 {
		return nil, advice.Errorf("deploy: nothing was changed: several releases of %s are called %s; give one of these: %s", s.Name, name, strings.Join(images, ", "))
	}
	if len(images) == 0 || images[0] == name {
		return nil, missing.error
	}

	want, err := parseImage(images[0])
	if err != nil {
		return nil, missing.error
	}
	return d.prepare(ctx, env, s, want, actions.NewID(env.Now()), args)
}

// findImagesCalled returns the distinct images of the releases that have a name.
func findImagesCalled(st deployed.Service, name string) (images []string) {
	h := historyWithColours(st)
	for _, r := range h.Releases {
		if deployed.Recorded(r).IsCalled(name) {
			appendOnce(&images, deployed.ImageArgument(h, r))
		}
	}
	return images
}
