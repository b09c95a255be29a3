package inplace

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"ringside/actions"
	"ringside/actions/reading/deployed"
	"ringside/actions/reading/record"
	"ringside/backends/base/safe"
	"ringside/backends/docker"
	"ringside/backends/fleet"
)

// resolveLimit keeps a silent registry from holding up the plan.
const resolveLimit = 5 * time.Second

// noteMovedTags names and returns the parts whose pull brings another image under the same name.
func (p *planner) noteMovedTags(ctx context.Context, d *definition, live *record.Layout) (parts []string) {
	if actions.WantsOnlyBlocks(ctx) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, resolveLimit)
	defer cancel()

	members := p.plan.Layout.Members
	hasMoved := make([]bool, len(members))
	errs := make([]error, len(members))
	safe.Each("resolve a tag of "+p.service.Name, members, safe.AllAtOnce, func(i int, m record.Member) {
		part := d.part(m.Name)
		c := p.now.predecessorOf(p.service, m.Name, p.plan.Was.Run)
		if c == nil || m.Image != "" || part.Build != nil {
			return
		}

		was := cmp.Or(live.Member(m.Name).Named, deployed.ReleaseOf(c).Image)
		if normalizeImage(was) != normalizeImage(m.Named) { // the plan names both
			return
		}
		if p.plan.Adopts && m.Database {
			part.PullPolicy = cmp.Or(part.PullPolicy, "missing")
		}
		hasMoved[i], errs[i] = p.hasTagMoved(ctx, part.Image, part.PullPolicy, c.ImageID)
	})

	for i, m := range members {
		if errs[i] != nil {
			p.AddOnce("image/unchecked", actions.Note, p.service.Name, "the pull of %s may bring another image: %s", m.Named, fleet.Reason(errs[i]))
		} else if hasMoved[i] {
			p.Lead("image/moved", p.service.Name, "the tag %s has moved: this image differs from the live one", m.Named)
			parts = append(parts, m.Name)
		}
	}
	return parts
}

func normalizeImage(image string) string {
	return strings.TrimSuffix(docker.ShortImage(image), ":latest")
}

// hasTagMoved reports whether imageFetcher.pull would end with another image than the one that runs.
func (srv server) hasTagMoved(ctx context.Context, name, policy, runningID string) (bool, error) {
	local, absent := srv.engine.ImageOf(ctx, name)
	staysLocal := len(local.Digests) == 0 || slices.Contains([]string{"never", "missing", "if_not_present"}, policy)
	if absent == nil && staysLocal {
		return local.ID != runningID, nil
	}

	running, err := srv.engine.ImageOf(ctx, runningID)
	if err != nil {
		return false, err
	}
	digest, err := srv.engine.Resolve(ctx, name)
	if err != nil && absent == nil && local.ID != runningID { // the pull falls back on that one
		return true, nil
	}
	return !slices.ContainsFunc(running.Digests, func(d string) bool { return strings.HasSuffix(d, "@"+digest) }), err
}
