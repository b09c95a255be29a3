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

// noteMovedTags names the parts whose pull brings another image under the same name.
func (l *planner) noteMovedTags(ctx context.Context, d *definition, live *record.Layout) {
	if actions.WantsOnlyBlocks(ctx) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, resolveLimit)
	defer cancel()

	members := l.p.Layout.Members
	hasMoved, errs := make([]bool, len(members)), make([]error, len(members))
	safe.Each("resolve a tag of "+l.s.Name, members, safe.AllAtOnce, func(i int, m record.Member) {
		part := d.part(m.Name)
		c := l.now.predecessorOf(l.s, m.Name, l.p.Was.Run)
		if c == nil || m.Image != "" || part.Build != nil {
			return
		}

		was := cmp.Or(live.Member(m.Name).Named, deployed.ReleaseOf(c).Image)
		if spellAlike(was) != spellAlike(m.Named) { // the plan names both
			return
		}
		if l.p.Adopts && m.Database {
			part.PullPolicy = cmp.Or(part.PullPolicy, "missing")
		}
		hasMoved[i], errs[i] = l.hasTagMoved(ctx, part.Image, part.PullPolicy, c.ImageID)
	})

	for i, m := range members {
		if errs[i] != nil {
			l.AddOnce("image/unchecked", actions.Note, l.s.Name, "the pull of %s may bring another image: %s", m.Named, fleet.Reason(errs[i]))
		} else if hasMoved[i] {
			l.Lead("image/moved", l.s.Name, "the tag %s has moved: this image differs from the live one", m.Named)
		}
	}
}

func spellAlike(image string) string { return strings.TrimSuffix(docker.ShortImage(image), ":latest") }

// hasTagMoved reports whether run.pull would end with another image than the one that runs.
func (at server) hasTagMoved(ctx context.Context, name, policy, runningID string) (bool, error) {
	local, absent := at.engine.ImageOf(ctx, name)
	staysLocal := len(local.Digests) == 0 || slices.Contains([]string{"never", "missing", "if_not_present"}, policy)
	if absent == nil && staysLocal {
		return local.ID != runningID, nil
	}

	running, err := at.engine.ImageOf(ctx, runningID)
	if err != nil {
		return false, err
	}
	digest, err := at.engine.Resolve(ctx, name)
	if err != nil && absent == nil && local.ID != runningID { // the pull falls back on that one
		return true, nil
	}
	return !slices.ContainsFunc(running.Digests, func(d string) bool { return strings.HasSuffix(d, "@"+digest) }), err
}
