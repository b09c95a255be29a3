package sandboxes

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"ringside/actions"
	"ringside/actions/instances"
	"ringside/backends/cloud"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
	"ringside/backends/sandbox"
)

// A sandbox in a cloud gets the checks of a plan on instances, before anything is written or sent.

// examineInstance adds what a verb does to a sandbox's instance, if it has one.
func (b *planner) examineInstance(s *sandbox.Sandbox, it *item, v cloud.Verb) {
	b.findings = append(b.findings, slices.Concat(b.findObstacles(s, v), b.findLosses(s, it, v))...)
}

func (b *planner) findObstacles(s *sandbox.Sandbox, v cloud.Verb) []actions.Finding {
	c, inCloud := b.set.Cloud(s.RunsOn.Name)
	if !inCloud {
		return nil
	}

	found, err := instances.FindObstacles(b.ctx, c, v, *s.Instance)
	if err != nil {
		return []actions.Finding{actions.NotChecked(instances.FindingProtectionUnread, s.Target().String(), fleet.Reason(err))}
	}
	isEnforcedAnyway := func(f actions.Finding) bool { return f.Unchecked && c.Kind == cloud.EC2 } // nova's lock binds no administrator
	return slices.DeleteFunc(found, isEnforcedAnyway)
}

func (b *planner) findLosses(s *sandbox.Sandbox, it *item, v cloud.Verb) []actions.Finding {
	c, inCloud := b.set.Cloud(s.RunsOn.Name)
	if !inCloud {
		return nil
	}

	review, found, err := instances.Examine(b.ctx, c, v, *s.Instance, s.Target().String())
	if err != nil {
		return []actions.Finding{actions.NotChecked(instances.FindingDelete, s.Target().String(), "cannot tell what is deleted with it: "+fleet.Reason(err))}
	}
	it.Instance = &review

	for i, f := range found {
		if f.ID() == instances.FindingDelete { // a sandbox is made to be deleted
			found[i].Level = actions.Note
		}
	}
	return found
}

// mayReapInstance gives only notes, since a warning about one sandbox would stop the whole reap.
func (b *planner) mayReapInstance(s *sandbox.Sandbox, it *item) bool {
	isDueAsFailed := s.Instance.State == cloud.Failed && it.Chore == sandbox.Delete
	if s.Instance.RefusesTags() && !isDueAsFailed && !s.Instance.Locked {
		return b.leaveAlone(s, describeFrozenLease(s))
	}

	obstacles := b.findObstacles(s, cloud.Delete)
	if it.Chore != sandbox.Delete {
		obstacles = slices.DeleteFunc(obstacles, func(f actions.Finding) bool { return f.Unchecked })
	}
	for _, f := range b.findObstacles(s, cloud.Stop) {
		if f.ID() == "instances/protected" || (it.Chore == sandbox.Stop && s.Running()) {
			obstacles = append(obstacles, f)
		}
	}
	if len(obstacles) > 0 {
		why := obstacles[0].Text
		if it.Chore == sandbox.Delete { // whoever follows the advice must know that
			why = "it is due for deletion, but " + why
		}
		return b.leaveAlone(s, why)
	}

	var losses []actions.Finding
	if it.Chore == sandbox.Delete {
		losses = b.findLosses(s, it, cloud.Delete)
	} else if it.Chore == sandbox.Stop && s.Running() {
		losses = b.findLosses(s, it, cloud.Stop)
	}
	for _, f := range losses {
		b.findings = append(b.findings, actions.NewFinding(f.ID(), actions.Note, f.Subject, f.Text))
	}
	return true
}

func (b *planner) leaveAlone(s *sandbox.Sandbox, why string) bool {
	return b.say("protected", actions.Note, s, "left alone: %s", why)
}

func hasFrozenLease(s *sandbox.Sandbox) bool { return s.Instance != nil && s.Instance.RefusesTags() }

func describeFrozenLease(s *sandbox.Sandbox) string {
	text := fmt.Sprintf("it is %s, so nova does not allow changing its lease; to delete it, run: %s", s.Instance.Native, advice.Action(DropID, s.Target()))
	if s.Instance.State == cloud.Stopped {
		text += fmt.Sprintf("; to keep it, first run: %s", advice.Command("instances start", s.Target().String()))
	}
	return text
}

// noteLaunch says what the owner of a new instance may not expect.
func (b *planner) noteLaunch(s *sandbox.Sandbox, recipe sandbox.Recipe) {
	c, inCloud := b.set.Cloud(s.RunsOn.Name)
	if !inCloud {
		return
	}
	if text := c.DescribeEmulation(b.ctx); text != "" {
		b.say("emulated", actions.Note, s, "%s", text)
	}
	if c.Kind == cloud.KVM {
		return
	}

	if loss := describeStopLoss(b.ctx, c, cloud.Instance{Size: recipe.Size}); loss != "" {
		b.say("local-disks", actions.Note, s, "the instance is stopped when the sandbox sleeps or its lease ends, and %s", loss)
	}
	if recipe.SecurityGroups == nil && recipe.Network != "none" {
		b.say("default-group", actions.Note, s, "it gets the default security group, which usually blocks all traffic from outside; the template can set security_groups")
	}
}

func describeStopLoss(ctx context.Context, c *cloud.Client, in cloud.Instance) string {
	loss, err := c.Stopping(ctx, in)
	if err != nil && c.Kind == cloud.EC2 {
		return "a stop wipes its local disks, if it has any"
	}
	return loss.Why
}

// describeStop returns a clause for the owner's notice, or "".
func (c chore) describeStop(ctx context.Context, s *sandbox.Sandbox) string {
	client, inCloud := c.Set.Cloud(s.RunsOn.Name)
	if !inCloud || !s.Running() {
		return ""
	}
	return strings.TrimSuffix("; "+describeStopLoss(ctx, client, *s.Instance), "; ")
}

// requireDeletable is for a deletion whose plan has not examined the instance, such as a rollback.
func requireDeletable(h sandbox.Handle) actions.Precondition {
	return actions.Precondition{Text: "deleting its instance is allowed", Holds: func(ctx context.Context) error {
		c, inCloud := h.Set.Cloud(h.Provider.Target().Name)
		if !inCloud {
			return nil
		}
		s, _, err := h.Read(ctx)
		if err != nil {
			return err
		}

		for _, p := range (instances.Review{ID: s.Instance.ID, Verb: cloud.Delete}).Preconditions(c) {
			if err := p.Holds(ctx); err != nil {
				return err
			}
		}
		return nil
	}}
}

// guardInstance adds the preconditions of an item's instance to its step.
func guardInstance(step *actions.Step, h sandbox.Handle, it item) {
	deletes := slices.ContainsFunc(step.Effects, func(e actions.Effect) bool { return e.Verb == actions.Destroys })
	switch c, inCloud := h.Set.Cloud(it.Target.Scope); {
	case inCloud && it.Instance != nil:
		step.Requires = append(step.Requires, it.Instance.Preconditions(c)...)
	case inCloud && deletes:
		step.Requires = append(step.Requires, requireDeletable(h))
	}
}

// mayLoseByStop reports whether the item stops an instance that may lose data by that.
func (it item) mayLoseByStop() bool {
	return it.Instance != nil && (it.Instance.Shown == nil || it.Instance.Loses.Why != "")
}
