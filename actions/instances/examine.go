package instances

import (
	"context"

	"ringside/actions"
	"ringside/backends/base/lazyregexp"
	"ringside/backends/cloud"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
)

// Findings that a sandbox's plan weighs in its own way.
const (
	FindingDelete           = "instances/delete"
	FindingProtectionUnread = "instances/protection-unread"
)

// Review is what a plan has said that a verb does to one instance. Runs store it.
type Review struct {
	ID    string         `json:"id"`
	Verb  cloud.Verb     `json:"verb"`
	Shown *shown         `json:"shown,omitempty"` // nil if that is unknown, or nothing is lost
	Loses cloud.StopLoss `json:"loses,omitzero"`
}

// Examine says what a verb costs an instance that has just been read.
func Examine(ctx context.Context, c *cloud.Client, v cloud.Verb, in cloud.Instance, subject string) (r Review, found []actions.Finding, err error) {
	r = Review{ID: in.ID, Verb: v}
	say := func(id string, level actions.Level, text string) {
		found = append(found, actions.NewFinding(id, level, subject, text))
	}

	switch v.Graceful() {
	case cloud.Start:
		isOff := in.State == cloud.Stopped || in.State == cloud.Paused
		if isOff && in.Native != "" && in.Native != "SHUTOFF" {
			say("instances/woken", actions.Note, "it is "+in.Native+"; a rollback stops it, and does not restore that state")
		}

	case cloud.Delete:
		if in.Parts, err = c.Deleting(ctx, in); err != nil {
			return r, nil, err
		}
		r.Shown = new(shownOf(in, c.Kind))
		say(FindingDelete, actions.Warn, deleting(in, c.Kind))
		if group := in.ScalingGroup(); group != "" {
			say("instances/replaced", actions.Note, "its Auto Scaling group "+group+" will replace it, unless you lower the group's capacity")
		} else if in.Spot {
			say("instances/replaced", actions.Note, "if its Spot request is persistent, EC2 will replace it, unless you cancel that first")
		}

	case cloud.Stop:
		for _, address := range in.ReleasedByStop() {
			say("instances/address", actions.Note, "loses its public address "+address+", which is not elastic")
		}
		if in.Spot {
			say("instances/spot", actions.Note, "is a Spot instance, which EC2 stops only if its request is persistent")
		}
		if r.Loses, err = c.Stopping(ctx, in); err != nil {
			return r, append(found, actions.NotChecked("instances/stop-unread", subject, "a stop may delete it or its local disks: "+describeUnread(err))), nil
		}
		r.Shown = &shown{Name: in.Name, Owner: in.Owner}
		if r.Loses.Why != "" {
			say("instances/stop-destroys", actions.Warn, "loses data: "+r.Loses.Why)
		}
	}
	return r, found, nil
}

// Preconditions make sure that the verb costs no more than the review has said.
func (r Review) Preconditions(c *cloud.Client) []actions.Precondition {
	m := machine{cloud: c, id: r.ID, shown: r.Shown}
	if r.Loses.Why != "" {
		return m.destructiveStop(r.Verb, r.Loses).Requires
	}
	return m.stateStep(r.Verb).Requires
}

// DeleteStep returns the step that deletes the instance, as long as the login leads to the same account. The
// caller names it, and gives it its target and effects.
func (r Review) DeleteStep(c *cloud.Client, where cloud.Where) actions.Step {
	return machine{cloud: c, id: r.ID, where: where, shown: r.Shown}.stateStep(cloud.Delete)
}

// FindObstacles reports the instances whose protection or state forbids a verb, or is unknown.
func FindObstacles(ctx context.Context, c *cloud.Client, v cloud.Verb, list ...cloud.Instance) (out []actions.Finding, _ error) {
	obstacles, err := c.Obstacles(ctx, v, list...)
	if err != nil {
		return nil, err
	}

	for i, o := range obstacles {
		if f, isFound := describeObstacle(o, v, c.Target(list[i])); isFound {
			out = append(out, f)
		}
	}
	return out, nil
}

func describeObstacle(o cloud.Obstacle, v cloud.Verb, t fleet.Target) (f actions.Finding, isFound bool) {
	switch {
	case o.Unread != nil:
		f = actions.NotChecked(FindingProtectionUnread, t.String(), "it may be protected: "+describeUnread(o.Unread))
	case o.Protected:
		f = actions.NewFinding("instances/protected", actions.Block, t.String(), o.Why)
		f.Firm = v == cloud.Delete
	case o.ResetWorks && v.Graceful() != cloud.Stop: // a reset starts it
		f = actions.NewFinding("instances/state", actions.Block, t.String(), o.Why)
		f = f.Advise("; a reset works: ", advice.Action(prefix+string(cloud.HardReboot), t))
	case o.Why != "":
		f = actions.NewFinding("instances/state", actions.Block, t.String(), o.Why)
	}
	return f, f.Text != ""
}

// Amazon's refusal may name the permission. Its other words differ for each request.
var (
	missingPermission = lazyregexp.New(`not authorized to perform: (\w+:\w+)`)
	encodedDetails    = lazyregexp.New(` Encoded authorization failure message.*`)
)

// describeUnread words a refusal alike for all instances, so that they share one line.
func describeUnread(err error) string {
	why := fleet.Reason(err)
	if match := missingPermission.FindStringSubmatch(why); match != nil {
		return "the cloud user lacks the permission " + match[1]
	}
	return encodedDetails.ReplaceAllString(why, "")
}
