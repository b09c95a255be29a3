package services

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"ringside/actions"
	"ringside/actions/reading/deployed"
	"ringside/actions/reading/record"
	"ringside/backends/base/bound"
	"ringside/backends/base/safe"
	"ringside/backends/cloud"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
	"ringside/backends/traffic"
)

// FindCloud returns the cloud of a service of machines.
func FindCloud(w World, s fleet.Service) (*cloud.Client, error) {
	if s.Machines == nil {
		return nil, fmt.Errorf("%s no longer consists of machines", s.Name)
	}
	c, ok := w.Cloud(s.Machines.Cloud)
	if !ok {
		return nil, fmt.Errorf("cloud %s is not available", s.Machines.Cloud)
	}
	return c, nil
}

// ReadMachines reads what its cloud has of a service. A partial list is an error.
func ReadMachines(ctx context.Context, w World, s fleet.Service) (record.Holdings, error) {
	c, err := FindCloud(w, s)
	if err != nil {
		return record.Holdings{}, err
	}
	all, err := c.Whole(ctx)
	return record.GatherMachines(s, all), err
}

// amendTags is Amend for machines. Each has the record of its own release.
func amendTags(ctx context.Context, c *cloud.Client, s fleet.Service, change func(*record.History)) error {
	ctx, cancel := context.WithTimeout(ctx, 3*ReadLimit)
	defer cancel()

	all, err := c.Whole(ctx)
	if err != nil {
		return err
	}
	has := record.GatherMachines(s, all)
	change(&has.History)

	var machines []record.Machine
	for _, g := range has.Groups {
		machines = append(machines, g.Machines...)
	}
	errs := make([]error, len(machines))
	safe.Each("amend the record of "+s.Name, machines, 8, func(i int, m record.Machine) {
		if tags := has.History.TagsFor(m); len(tags) > 0 {
			errs[i] = c.Tag(ctx, m.ID, tags)
		}
	})
	return cmp.Or(errs...)
}

// checkSlots is CheckAddresses for machines.
func checkSlots(st deployed.Service, c fleet.Colour) (found Findings) {
	group := st.Colour(c).Group()
	for _, p := range st.Proxies {
		if p.View == nil || group == nil {
			continue
		}

		subject, side := st.Name+"/"+p.Name, p.View.Side(c)
		settle := advice.Action("service.settle", st.Target())
		if why := deployed.DescribeWrongSlots(side, group); why != "" {
			found.Add("proxy/address", actions.Block, subject, "%s; first run: %s", why, settle)
		} else if side.Unsaved != "" {
			found.Add("proxy/slots-unsaved", actions.Block, subject, "would lose the addresses of %s at a restart: %s; first run: %s", c, side.Unsaved, settle)
		}
	}
	return found
}

// CheckSlotSettings blocks a plan if a proxy lacks slots for a colour's machines, or would lose their addresses.
func CheckSlotSettings(ctx context.Context, w World, s fleet.Service, c fleet.Colour, machines int) (found Findings) {
	for _, x := range w.Proxies(s.Name) {
		limited, cancel := bound.Silence(ctx, x.Allow(ReadLimit))
		faults, err := x.CheckSlots(limited, c, machines, s.Machines.Port)
		cancel()

		subject := s.Name + "/" + x.Spec().Name
		if err != nil {
			found.Unseen("proxy/slots-unread", actions.Block, subject, "may lose the addresses of %s at a restart: %v", c, err)
		} else if faults != nil {
			found.Refuse("proxy/slots", subject, "cannot keep the addresses of %s. Change HAProxy's configuration, and reload it: %s", c, strings.Join(faults, "; "))
		}
	}
	return found
}

// FillSlots returns a step that makes a group's machines the servers of its colour in one proxy. It has no undo yet.
func FillSlots(w World, s fleet.Service, x *traffic.Proxy, c fleet.Colour, run string) actions.Step {
	readAddresses := func(ctx context.Context) ([]string, error) {
		has, err := ReadMachines(ctx, w, s)
		group := has.Group(run)
		switch {
		case err != nil:
			return nil, err
		case group == nil:
			return nil, fmt.Errorf("the machines of %s are gone", c)
		}
		for _, m := range group.Machines {
			if m.State != cloud.Stopped && m.State != cloud.Failed && m.Address() == "" { // it may be serving users
				return nil, fmt.Errorf("the address of %s is unknown", m.Name)
			}
		}
		return group.Addresses(), nil
	}

	return actions.Step{
		Target:  x.Target(s.Environment),
		Key:     StepSlots + "/" + string(c),
		Name:    fmt.Sprintf("give %s the addresses of %s", x.Spec().Name, c),
		Timeout: 2 * cloud.CallLimit,
		Done: func(ctx context.Context) (bool, error) {
			addresses, err := readAddresses(ctx)
			if err != nil {
				return false, actions.Observed(err.Error())
			}
			v, err := x.LookAtRoute(ctx)
			return err == nil && v.Side(c).HasOnly(addresses), err
		},
		Do: func(ctx context.Context, _ actions.Progress) error {
			addresses, err := readAddresses(ctx)
			if err != nil {
				return actions.NothingDone(err)
			}
			return x.FillSlots(ctx, c, addresses)
		},
	}
}
