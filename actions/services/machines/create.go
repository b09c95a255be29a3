package machines

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"ringside/actions"
	"ringside/actions/instances"
	"ringside/actions/reading/deployed"
	"ringside/actions/reading/record"
	"ringside/actions/services"
	"ringside/backends/base/human"
	"ringside/backends/base/retry"
	"ringside/backends/cloud"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
	"ringside/backends/traffic"
)

const (
	uploadLimit = 2 * time.Hour
	addressPace = time.Second
)

// creation makes the steps that bring a group into being.
type creation struct {
	Strategy
	deployParams
	site
}

// image returns that of the new group. One that this run builds is known only once it is built.
func (c creation) image() (fleet.MachineImage, error) {
	image := c.Machines.Image
	if image.Ref != "" {
		return image, nil
	}
	r, err := c.Builds().Record(image.Build, image.Run)
	if err != nil {
		return image, err
	}
	return r.ImageFor(c.client.Spec)
}

// uploadStep stays after a rollback: the disks of other machines may need the image.
func (c creation) uploadStep() actions.Step {
	name := "upload the image to " + c.client.Spec.Name
	if c.client.Kind != cloud.KVM {
		name = "check that the build has made an image for " + c.client.Spec.Name
	}

	return services.Stays(actions.Step{
		Target:  c.service.Target(),
		Key:     services.StepUpload,
		Name:    name,
		Timeout: uploadLimit,
		Done: func(ctx context.Context) (bool, error) {
			image, err := c.image()
			if err != nil {
				return false, actions.Observed(err.Error())
			}
			return c.client.HasImage(ctx, image)
		},
		Do: func(ctx context.Context, pr actions.Progress) error {
			image, err := c.image()
			if err != nil {
				return actions.NothingDone(err)
			}
			return c.client.Upload(ctx, image, func(done, total int64) { pr.Amount(done, total, "bytes") })
		},
	})
}

// findMachine returns the nth of the new group, or nil.
func (c creation) findMachine(ctx context.Context, nth int) (*record.Machine, error) {
	if err := c.checkAccount(ctx, c.Machines.Where); err != nil { // in another, it would look missing
		return nil, err
	}
	has, err := services.ReadMachines(ctx, c.World, c.service)
	return has.Group(c.Machines.Group).Machine(nth), err
}

func (c creation) createStep(nth int) actions.Step {
	name := record.MachineName(c.Service, c.Colour, c.Machines.Group, nth)
	target := c.client.Target(cloud.Instance{Name: name})
	target.Environment = c.service.Environment

	step := actions.Step{
		Target:   target,
		Key:      services.StepStart,
		Name:     fmt.Sprintf("create machine %d of %s", nth, c.Colour),
		Timeout:  c.service.Machines.Boot + 3*cloud.CallLimit,
		Pace:     cloud.Pace,
		Requires: []actions.Precondition{c.requireOnlyGroup()},
		Done: func(ctx context.Context) (bool, error) {
			m, err := c.findMachine(ctx, nth)
			return m != nil && m.IsSettled(cloud.Running) && m.Tags[record.TagInstance] != "" && m.Address() != "", err
		},
		Do: func(ctx context.Context, pr actions.Progress) error { return c.create(ctx, pr, nth) },
	}
	if c.Machines.Group != c.Run { // the group is an earlier run's
		return services.Stays(step)
	}

	step.UndoEffects = deletionEffects(target)
	step.UndoRequires = []actions.Precondition{c.requireNoPastUsers(), {
		Text:  "it may be deleted",
		Holds: func(ctx context.Context) error { return c.checkUndoable(ctx, nth) },
	}}
	step.Undone = func(ctx context.Context) (bool, error) {
		m, err := c.findMachine(ctx, nth)
		return m == nil && err == nil, err
	}
	step.Undo = func(ctx context.Context, pr actions.Progress) error {
		m, err := c.findMachine(ctx, nth)
		if m == nil {
			return err
		}
		return c.client.Change(ctx, cloud.Delete, m.ID, pr.Detail)
	}
	return step
}

// create goes on from wherever an earlier attempt has ended.
func (c creation) create(ctx context.Context, pr actions.Progress, nth int) error {
	id, err := c.launch(ctx, pr, nth)
	if err != nil {
		return err
	}

	booting, cancel := context.WithTimeout(ctx, c.service.Machines.Boot)
	defer cancel()
	if err := c.client.Await(booting, cloud.Start, id, pr.Detail); err != nil {
		return err
	}

	for {
		in, err := c.client.Get(ctx, id)
		if err == nil && in.State == cloud.Running && in.Tags[record.TagInstance] == "" {
			err = c.client.Tag(ctx, id, record.OwnTags(in))
		}
		switch {
		case err != nil:
			return err
		case in.State != cloud.Running:
			return fmt.Errorf("%s is %s", in.Name, in.Status())
		case in.Addresses != nil:
			return nil
		}

		actions.ReportWait(ctx, in.Name+" has no address yet")
		if !retry.Rest(booting, addressPace, nil) {
			services.KeepLog(ctx, c.World, deployed.Replica{Target: c.client.Target(in)}, "the machine")
			return cmp.Or(ctx.Err(), fmt.Errorf("%s has no address after %s; if it needs longer to start, raise machines.boot", in.Name, human.Span(c.service.Machines.Boot)))
		}
	}
}

// launch asks the cloud to run the nth machine, and returns its ID.
func (c creation) launch(ctx context.Context, pr actions.Progress, nth int) (string, error) {
	m, err := c.findMachine(ctx, nth)
	switch {
	case err != nil:
		return "", actions.NothingDone(err)
	case m != nil && (m.State == cloud.Stopped || m.State == cloud.Paused):
		return m.ID, c.client.Do(ctx, cloud.Start, m.ID)
	case m != nil:
		return m.ID, nil
	}

	request, err := c.request(nth)
	if err != nil {
		return "", actions.NothingDone(err)
	}
	pr.Detail("creating %s", request.Name)
	id, err := c.client.Create(ctx, request)
	if cloud.Refused(err) && id == "" {
		err = actions.NothingDone(err)
	}
	return id, err
}

func (c creation) request(nth int) (cloud.Request, error) {
	m := c.service.Machines
	image, err := c.image()
	if err != nil {
		return cloud.Request{}, err
	}
	userData, err := readUserData(m)
	if err != nil {
		return cloud.Request{}, err
	}
	if sumDefinition(m, userData) != c.Machines.Definition {
		return cloud.Request{}, actions.Stale(errors.New("the settings of the machines have changed since this plan was made; deploy again"))
	}

	tags := map[string]string{
		fleet.LabelColour:    string(c.Colour),
		fleet.LabelRun:       c.Machines.Group,
		fleet.LabelRelease:   c.Release.Version,
		fleet.LabelBy:        c.Release.By,
		fleet.LabelReplica:   strconv.Itoa(nth),
		record.TagCount:      strconv.Itoa(m.Count),
		record.TagPort:       strconv.Itoa(m.Port),
		record.TagDefinition: c.Machines.Definition,
		cloud.TagOwner:       c.Release.By,
	}
	maps.Copy(tags, image.Tags())
	maps.Copy(tags, record.OwnerTags(c.service))

	return cloud.Request{
		Name:           record.MachineName(c.Service, c.Colour, c.Machines.Group, nth),
		Image:          image.Ref,
		Size:           m.Size,
		Network:        m.Network,
		UserData:       userData,
		SecurityGroups: m.SecurityGroups,
		KeyPair:        m.KeyPair,
		DiskGB:         m.DiskGB,
		Tags:           tags,
		Token:          c.Machines.Group,
	}, nil
}

// fillStep gives a proxy the addresses of the new group. Its undo empties the slots again.
func (c creation) fillStep(proxy *traffic.Proxy) actions.Step {
	step := services.FillSlots(c.World, c.service, proxy, c.Colour, c.Machines.Group)
	step.Requires = []actions.Precondition{c.requireOnlyGroup()}
	if c.Machines.Group != c.Run {
		return services.Stays(step)
	}

	step.UndoRequires = []actions.Precondition{c.requireNoPastUsers(), c.requireOnlyGroup()}
	step.Undo = func(ctx context.Context, _ actions.Progress) error { return proxy.FillSlots(ctx, c.Colour, nil) }
	step.Undone = func(ctx context.Context) (bool, error) {
		has, err := services.ReadMachines(ctx, c.World, c.service)
		if err != nil || has.Group(c.Machines.Group) == nil { // the slots may be a later group's
			return err == nil, err
		}
		return hasEmptySlots(ctx, proxy, c.Colour)
	}
	return step
}

// requireOnlyGroup keeps a run from a colour that has users, or a group of another run.
func (c creation) requireOnlyGroup() actions.Precondition {
	return c.requireIdle(c.Colour, c.Machines.Group)
}

// requireNoPastUsers keeps a group that may have had users, and so may have their data, until it is retired.
func (c creation) requireNoPastUsers() actions.Precondition {
	movedUsers := func(s actions.StepRecord) bool {
		return s.Acted && (s.Key == services.StepSwitch || services.IsShare(s.Key))
	}
	return actions.Precondition{Text: string(c.Colour) + " has never had users", Holds: func(ctx context.Context) error {
		has, err := services.ReadMachines(ctx, c.World, c.service)
		if err != nil {
			return err
		}
		runs, err := services.ReadRuns(ctx, c.env, c.service) // in case the tags could not be written
		if err != nil {
			return err
		}

		group := has.Group(c.Machines.Group)
		isOnRecord := slices.ContainsFunc(runs, func(r actions.RunRecord) bool {
			return r.ID >= c.Run && slices.ContainsFunc(services.Part(&r, c.Service).Steps, movedUsers)
		})
		if group == nil || (group.SwappedBy == "" && !isOnRecord) {
			return nil
		}
		if _, err := c.readIdleProxies(ctx, c.Colour); err != nil { // a retire would delete the other group
			return actions.LeftOut(fmt.Errorf("kept, since it may have users: %w", err))
		}
		return actions.LeftOut(advice.Errorf("kept, since it may have had users; to delete it, run: %s", advice.Action(retireID, c.service.Target())))
	}}
}

// checkUndoable applies the rules of a retire to a machine that no plan has examined.
func (c creation) checkUndoable(ctx context.Context, nth int) error {
	m, err := c.findMachine(ctx, nth)
	if m == nil {
		return err
	}
	for _, p := range (instances.Review{ID: m.ID, Verb: cloud.Delete}).Preconditions(c.client) {
		if err := p.Holds(ctx); err != nil {
			return err
		}
	}
	return c.checkDeletable(ctx, c.Machines.Group, m.ID)
}
