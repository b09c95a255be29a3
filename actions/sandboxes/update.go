package sandboxes

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"ringside/actions"
	"ringside/actions/containers/carryover"
	"ringside/actions/containers/proxies"
	"ringside/actions/services"
	"ringside/backends/base/human"
	"ringside/backends/base/sanitize"
	"ringside/backends/docker"
	"ringside/backends/docker/sharing"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
	"ringside/backends/sandbox"
)

// findRevision returns nil if a second up has nothing to change. What an earlier up has not finished
// creating is only completed, since that one may still be at work.
func (b *planner) findRevision(earlier, asked *sandbox.Sandbox, recipe sandbox.Recipe) (*sandbox.Revision, error) {
	v, err := b.set.Compare(b.ctx, earlier, recipe, asked.Set)
	if err != nil {
		return nil, err
	}
	if v.Unasked != nil {
		b.lead("image-unchecked", earlier, "cannot tell whether its images have changed: "+fleet.Reason(v.Unasked[0]))
	}

	isChange := func(r sandbox.Replacement) bool { return r.Why != "" || earlier.Built }
	if earlier.Set == asked.Set && v.Removes == nil && !slices.ContainsFunc(v.Replaces, isChange) {
		return nil, nil
	}
	return &v, nil
}

func (b *planner) lead(key string, s *sandbox.Sandbox, text string) {
	b.say(key, actions.Note, s, "%s", text)
	b.findings[len(b.findings)-1].Leads = true
}

// planUpdate gives s the lease that it will have, and says what changes.
func (b *planner) planUpdate(s, asked *sandbox.Sandbox, v sandbox.Revision) {
	needsMore := asked.Memory > s.Memory || (asked.Memory == 0 && s.Memory > 0)
	s.Set = asked.Set
	s.Version = asked.Version
	s.Memory = asked.Memory
	s.Purpose = cmp.Or(asked.Purpose, s.Purpose)
	if needsMore && !s.Awake.IsZero() { // join has counted one that sleeps
		b.crowded(s)
	}
	if asked.Ends.After(s.Ends) {
		b.tooLong(s, asked.Ends)
		s.Extend(asked.Ends)
	}

	var changes []string
	for _, r := range v.Replaces {
		changes = append(changes, r.Name+" gets "+cmp.Or(r.Why, "a new container"))
		isOrdinaryMigration := s.Job != "" && r.IsAwaited && r.HasNewImage()
		if r.HasCompleted && isOrdinaryMigration {
			b.say("task-again", actions.Note, s, "%s runs again with %s, since another part waits for it", r.Name, r.Why)
		} else if r.HasCompleted {
			b.say("task-again", actions.Warn, s, "may overwrite data: %s has completed before, and runs again with %s", r.Name, cmp.Or(r.Why, "a new container"))
		}
	}
	for _, r := range v.Removes {
		changes = append(changes, r.Name+" is removed")
	}
	b.warnOfDataOutsideVolumes(s, v)
	if changes == nil {
		changes = []string{"no container changes"}
	}
	b.lead("updated", s, human.Few(changes, 6)+"; its volumes stay, and it now ends at "+stamp(s.Ends))

	if v.Hiding != nil {
		const text = "the new image's files stay hidden behind the volumes %s, which an earlier image has filled; to renew them, take them out of the template, or start afresh without any of its data: %s"
		b.lead("hidden-files", s, sanitize.Line(fmt.Sprintf(text, strings.Join(v.Hiding, ", "), advice.Command("sandbox remove", s.Name))))
	}
	if v.Orphaned != nil {
		b.say("data-left", actions.Warn, s, "a mounted directory is reset to your files, since its path has changed; what the sandbox wrote there stays in %s", strings.Join(v.Orphaned, ", "))
	}
}

// warnOfDataOutsideVolumes matters because an update removes the old containers at once.
func (b *planner) warnOfDataOutsideVolumes(s *sandbox.Sandbox, v sandbox.Revision) {
	e, isEngine := b.set.Engine(s.Target().Scope)
	if !isEngine {
		return
	}

	for _, r := range slices.Concat(v.Replaces, v.Removes) {
		var places []string
		c, err := e.Get(b.ctx, r.Name)
		if err == nil {
			places, err = carryover.FindData(b.ctx, e, c)
		}

		if places != nil {
			b.say("data-lost", actions.Warn, s, "loses the data that %s has outside volumes: %s; to keep it in future, mount a volume there", r.Name, human.Few(places, 3))
		} else if err != nil && !docker.IsNotFound(err) {
			b.say("data-lost", actions.Warn, s, "may lose data: cannot tell what %s has outside volumes: %s", r.Name, fleet.Reason(err))
		}
	}
}

// sharesAfterUpdate reports only what the sandbox does not use yet, and returns the paths that it may write to.
func (b *planner) sharesAfterUpdate(s *sandbox.Sandbox, recipe sandbox.Recipe) (allowed []string) {
	for _, share := range s.Shares {
		allowed = append(allowed, share.Name)
	}
	added := slices.DeleteFunc(s.Sharing(recipe.Outlets(), b.Sandboxes), func(share sandbox.Common) bool { return slices.Contains(allowed, share.Name) })
	return append(allowed, b.shares(s, added)...)
}

func (c creation) updateStep() actions.Step {
	return actions.Step{
		Key:   "update",
		Name:  "get the new images, and replace what has changed",
		Final: "to get the earlier version again, run up with its sources and values",
		Do:    c.update,
		Done: holds(c.Handle, false, func(s *sandbox.Sandbox) bool {
			return s.Set == c.lease.Set && c.Revision.IsAppliedTo(s)
		}),
	}
}

func (c creation) update(ctx context.Context, p actions.Progress) error {
	r, err := c.template(ctx)
	if err != nil {
		return actions.NothingDone(err)
	}

	e, _ := c.Set.Engine(c.Items[0].Target.Scope)
	before, err := e.Brief(ctx)
	if err != nil {
		return actions.NothingDone(err)
	}
	for _, old := range before {
		if _, isNoted := c.addresses[old.Name]; c.Revision.Includes(old.Name) && !isNoted {
			c.addresses[old.Name] = sharing.AddressesOf(old)
		}
	}

	r.Revision = c.Revision
	r.Builder = services.NewBuilder(ctx, e, p)
	defer services.NoteUnpulled(p, r.Builder)
	return c.Revise(ctx, r, c.lease, p.Log)
}

// reloadStep has the sandbox's own proxies follow the replaced containers, once their start has given them addresses.
func (c creation) reloadStep() actions.Step {
	hasReloaded := false
	return actions.Step{
		Key:   "reload",
		Name:  "reload its proxies, if an address has changed",
		Final: "the proxies have the new addresses",
		Done:  func(context.Context) (bool, error) { return hasReloaded, nil },
		Do: func(ctx context.Context, p actions.Progress) error {
			before := proxies.Before{Addresses: proxies.Addresses{}, Sandbox: c.lease.Name}
			for _, r := range c.Revision.Replaces {
				before.Addresses[r.Name] = c.addresses[r.Name] // unknown after a resume
			}

			e, _ := c.Set.Engine(c.Items[0].Target.Scope)
			err := proxies.Follow(ctx, e, before, p.Log)
			hasReloaded = err == nil
			return err
		},
	}
}
