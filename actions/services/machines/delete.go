package machines

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"ringside/actions"
	"ringside/actions/instances"
	"ringside/actions/reading/deployed"
	"ringside/actions/reading/record"
	"ringside/actions/reading/vms"
	"ringside/actions/services"
	"ringside/actions/services/swap"
	"ringside/backends/base/bound"
	"ringside/backends/base/human"
	"ringside/backends/cloud"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
	"ringside/backends/traffic"
)

// The rules for deleting a machine are preconditions of its step, so no override lifts them. Images are never deleted.

const diskWarning = "whatever is on their disks is lost"

// site is where a service's machines run.
type site struct {
	env     *actions.Env
	world   services.World
	service fleet.Service
	client  *cloud.Client
}

// removal is the deletion of all machines in a colour. Runs store it.
type removal struct {
	Colour   fleet.Colour    `json:"colour"`
	Machines []doomedMachine `json:"machines"`
	Holds    []actions.Hold  `json:"holds,omitempty"`
	Where    cloud.Where     `json:"where"`
}

type doomedMachine struct {
	Target fleet.Target     `json:"target"`
	Group  string           `json:"group"`
	Review instances.Review `json:"review"`
}

// describeGroups returns "blue 1.9 (3 machines, 4.32 USD a day): web-blue-…-1, …".
func describeGroups(st services.Present, c *deployed.ColourState) string {
	var texts []string
	for _, g := range c.Groups() {
		var names []string
		for _, m := range g.Machines {
			names = append(names, m.Name)
		}
		texts = append(texts, fmt.Sprintf("%s %s (%s): %s", c.Colour, deployed.Recorded(g.Release).Name(), st.DescribeCost(g), strings.Join(names, ", ")))
	}
	return strings.Join(texts, ", and ")
}

// examineRemoval says what goes with each machine of an idle colour, and what forbids deleting it.
func examineRemoval(ctx context.Context, found *services.Findings, env *actions.Env, client *cloud.Client, st services.Present, c fleet.Colour) (r *removal, err error) {
	r = &removal{Colour: c}
	idle := st.Colour(c)
	if r.Where, err = client.Where(ctx); err != nil {
		return nil, err
	}
	if r.Holds, err = swap.HoldsOn(ctx, env, idle); err != nil {
		return nil, err
	}

	at := site{env: env, service: st.Service.Service, client: client}
	for _, g := range idle.Groups() {
		for _, m := range g.Machines {
			doomed, err := at.examine(ctx, found, m)
			if err != nil {
				return nil, err
			}
			r.Machines = append(r.Machines, doomed)
		}
	}

	for _, h := range r.Holds {
		if !h.KeepsColour() && h.Stands(env.Now()) {
			found.Refuse("machines/held", h.Target.String(), "is on hold by %s: %s; end the hold first", h.By, h.Why)
		}
	}
	r.Holds = slices.DeleteFunc(r.Holds, func(h actions.Hold) bool { return !h.KeepsColour() })
	if idle.Sessions > 0 {
		found.Add("sessions/open", actions.Warn, st.Name, "%s still open on %s will be closed", human.Count(idle.Sessions, "session"), c)
	}
	found.Include(services.CheckUnproven(services.Runs(ctx, env, at.service), st.Service, idle))
	return r, nil
}

func (at site) examine(ctx context.Context, found *services.Findings, m record.Machine) (doomedMachine, error) {
	target := at.client.Target(m.Instance)
	target.Environment = at.service.Environment
	if err := at.checkUnchanged(m); err != nil {
		found.Refuse("machines/changed", target.String(), "%v", err)
	}

	obstacles, err := instances.FindObstacles(ctx, at.client, cloud.Delete, m.Instance)
	if err != nil {
		return doomedMachine{}, err
	}
	review, losses, err := instances.Examine(ctx, at.client, cloud.Delete, m.Instance, target.String())
	for i := range losses {
		losses[i].Level = actions.Note // the plan says it of the whole group
	}
	found.Include(slices.Concat(obstacles, losses))
	return doomedMachine{target, m.Tags[fleet.LabelRun], review}, err
}

// checkUnchanged fails if a machine has become more than a replica.
func (at site) checkUnchanged(m record.Machine) error {
	byHand := advice.Command("instances remove", at.client.Target(m.Instance).String())
	if known := vms.IndexAddresses(at.env.Fleet).Of(&m.Instance, at.client.Spec.Site); known != nil {
		return advice.Errorf("it is the %s %s of this fleet; remove that from the configuration, or run: %s", known[0].Kind, known[0].Name, byHand)
	}

	recorded := strings.Fields(m.Tags[record.TagDisks])
	disks := slices.DeleteFunc(slices.Clone(m.Parts), func(p cloud.Part) bool { return p.Kind != "volume" })
	for _, disk := range disks {
		isOwn := slices.Contains(recorded, record.Checksum(disk.Name))
		if m.Tags[record.TagInstance] == "" { // its run ended before it could record them
			isOwn = len(disks) == 1 || (at.client.Kind == cloud.KVM && !disk.Kept)
		}
		if !isOwn {
			return advice.Errorf("it has the disk %s, which Ringside did not create; detach that, or run: %s", disk.Name, byHand)
		}
	}
	return nil
}

func (at site) checkAccount(ctx context.Context, planned cloud.Where) error {
	now, err := at.client.Where(ctx)
	if err == nil && now.Differs(planned) {
		return fmt.Errorf("the plan was for %s, but the credentials are now for %s", planned.Text, now.Text)
	}
	return err
}

// requireIdle holds if every proxy answers and keeps users from a colour, which has no other groups than those of the runs.
func (at site) requireIdle(c fleet.Colour, runs ...string) actions.Precondition {
	return actions.Precondition{Text: string(c) + " has no users, and no machines of another run", Holds: func(ctx context.Context) error {
		has, err := services.ReadMachines(ctx, at.world, at.service)
		if err != nil {
			return err
		}
		for _, g := range has.GroupsIn(c) {
			if !slices.Contains(runs, g.Run) {
				return actions.Stale(fmt.Errorf("%s has machines of run %s; make a new plan", c, g.Run))
			}
		}
		_, err = at.readIdleProxies(ctx, c)
		return err
	}}
}

// readIdleProxies fails unless all users of every proxy are on the other colour, also after a reload.
func (at site) readIdleProxies(ctx context.Context, c fleet.Colour) (views []*traffic.View, _ error) {
	for _, proxy := range at.world.Proxies(at.service.Name) {
		limited, cancel := bound.Silence(ctx, proxy.Allow(services.ReadLimit))
		v, err := proxy.LookAtRoute(limited)
		cancel()
		if err != nil {
			return nil, err
		}
		if !v.Only(c.Other()) {
			return nil, fmt.Errorf("%s may send users to %s", proxy.Spec().Name, c)
		}
		views = append(views, v)
	}
	return views, nil
}

// findOwn returns a machine of a group by its ID, if it is still no more than that. It returns nil for one that is gone.
func (at site) findOwn(ctx context.Context, group, id string) (*record.Machine, error) {
	in, err := at.client.Get(ctx, id)
	if err != nil || in.State == cloud.Deleted {
		return nil, err
	}

	has := record.GatherMachines(at.service, []cloud.Instance{in})
	own := has.Group(group)
	if own == nil {
		return nil, fmt.Errorf("the tags of %s no longer show that run %s has created it for %s", in.Name, group, at.service.Name)
	}
	if err := at.checkUnchanged(own.Machines[0]); err != nil {
		return nil, fmt.Errorf("%s stays: %w", in.Name, err)
	}
	return &own.Machines[0], nil
}

// checkDeletable fails unless a machine is the group's own, and no proxy has its address: the next to get that must
// get no users with it.
func (at site) checkDeletable(ctx context.Context, group, id string) error {
	m, err := at.findOwn(ctx, group, id)
	if m == nil {
		return err
	}
	colour := fleet.Colour(m.Tags[fleet.LabelColour])
	views, err := at.readIdleProxies(ctx, colour)
	if err != nil {
		return err
	}

	for i, proxy := range at.world.Proxies(at.service.Name) {
		name := proxy.Spec().Name
		if !views[i].Side(colour).HasOnly(nil) {
			return fmt.Errorf("%s still has servers in %s, or in its state file", name, colour)
		}
		if slices.ContainsFunc(views[i].Side(colour.Other()).Servers, func(s traffic.Server) bool { return slices.Contains(m.Addresses(), s.Address) }) {
			return advice.Errorf("%s has the address of %s in %s; run: %s", name, m.Name, colour.Other(), advice.Action(settleID, at.service.Target()))
		}
		if others, err := proxy.Others(ctx, m.Addresses()); err != nil {
			return err
		} else if others != nil {
			return fmt.Errorf("%s has the address of %s in backend %s; remove it there", name, m.Name, others[0])
		}
	}
	return nil
}

func hasEmptySlots(ctx context.Context, proxy *traffic.Proxy, c fleet.Colour) (bool, error) {
	v, err := proxy.LookAtRoute(ctx)
	return err == nil && v.Side(c).HasOnly(nil), err
}

// deletionEffects leave holds to the plan, since the one that keeps a colour for a rollback forbids nothing.
func deletionEffects(t fleet.Target) []actions.Effect {
	return []actions.Effect{
		{Verb: actions.TakesDown, Target: t, Manner: actions.WhileIdle, DespiteHold: true},
		{Verb: actions.Destroys, Target: t, DespiteHold: true},
	}
}

// addSteps empties the colour's slots, and then deletes its machines.
func (r removal) addSteps(plan *actions.Plan, at site) {
	var emptyings, deletions []actions.Step
	for _, proxy := range at.world.Proxies(at.service.Name) {
		emptyings = append(emptyings, r.emptyStep(at, proxy))
	}
	for _, m := range r.Machines {
		step := m.Review.DeleteStep(at.client, r.Where)
		step.Target = m.Target
		step.Key = services.StepRemove
		step.Name = "delete " + m.Target.String()
		step.Timeout = 10 * time.Minute
		step.Pace = cloud.Pace
		step.Effects = deletionEffects(m.Target)
		step.Requires = append(step.Requires, actions.Precondition{
			Text:  "it is a machine of this service, and no proxy has its address",
			Holds: func(ctx context.Context) error { return at.checkDeletable(ctx, m.Group, m.Target.ID) },
		})
		deletions = append(deletions, step)
	}

	addStage(plan, emptyings...)
	addStage(plan, deletions...)
	if len(r.Holds) > 0 {
		addStage(plan, services.Stays(swap.Release(at.env, at.service, r.Holds)))
	}
}

// countLeft fails if one of the machines that still exist may not be deleted.
func (r removal) countLeft(ctx context.Context, at site) (n int, _ error) {
	for _, doomed := range r.Machines {
		m, err := at.findOwn(ctx, doomed.Group, doomed.Target.ID)
		if err != nil {
			return 0, err
		}
		if m != nil {
			n++
		}
	}
	return n, nil
}

// emptyStep is done too once the machines are gone, since the slots may then be another group's. Its undo gives them
// back to a group that is still whole.
func (r removal) emptyStep(at site, proxy *traffic.Proxy) actions.Step {
	var runs []string
	for _, m := range r.Machines {
		runs = append(runs, m.Group)
	}
	refill := services.FillSlots(at.world, at.service, proxy, r.Colour, runs[0])

	return actions.Step{
		Target:       refill.Target,
		Key:          services.StepEmptySlots,
		Name:         fmt.Sprintf("take the machines of %s out of %s", r.Colour, proxy.Spec().Name),
		Timeout:      refill.Timeout + at.service.Drain,
		Requires:     []actions.Precondition{at.requireIdle(r.Colour, runs...)},
		UndoRequires: []actions.Precondition{at.requireIdle(r.Colour, runs...)},
		Done: func(ctx context.Context) (bool, error) {
			if left, err := r.countLeft(ctx, at); left == 0 {
				return err == nil, err
			}
			return hasEmptySlots(ctx, proxy, r.Colour)
		},
		Do: func(ctx context.Context, pr actions.Progress) error {
			if err := services.Drain(ctx, pr, []*traffic.Proxy{proxy}, r.Colour, at.service.Drain); err != nil {
				return actions.NothingDone(err)
			}
			if _, err := at.readIdleProxies(ctx, r.Colour); err != nil { // users may have returned meanwhile
				return actions.NothingDone(err)
			}
			return proxy.FillSlots(ctx, r.Colour, nil)
		},
		Undo: refill.Do,
		Undone: func(ctx context.Context) (bool, error) {
			if left, err := r.countLeft(ctx, at); err == nil && left < len(r.Machines) {
				return true, nil
			}
			return refill.Done(ctx)
		},
	}
}
