package sandbox

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"strings"
	"time"

	"ringside/backends/cloud"
	"ringside/backends/fleet"
)

// inCloud implements Provider for a cloud. Each sandbox is one instance, whose tags hold the
// lease.
type inCloud struct{ *cloud.Client }

// labelDoomed holds the end time that a deletion decision was based on. Clouds have no
// conditional writes, so an extension invalidates the decision instead.
const labelDoomed = Label + ".doomed"

func (c inCloud) Target() fleet.Target {
	return fleet.Target{Kind: fleet.KindCloud, Name: c.Spec.Name, Site: c.Spec.Site, Environment: c.Spec.Environment}
}

func (c inCloud) Takes(t fleet.Template) bool { return t.Cloud == c.Spec.Name }

// Room and Measure have nothing to report: a template names a single cloud, and clouds do
// not report an instance's usage.
func (inCloud) Room(context.Context) (int64, error)                { return 0, nil }
func (inCloud) Measure(context.Context, []*Sandbox) map[string]Use { return nil }

func (c inCloud) Read(ctx context.Context) (out []*Sandbox, _ time.Time, err error) {
	list, err := c.Whole(ctx) // a sandbox that is not listed counts as gone
	for _, in := range list {
		if c.Kind == cloud.KVM && c.sandbox(in) != nil { // KVM listings may contain stale tags
			if in, err = c.Get(ctx, in.ID); err != nil {
				return nil, time.Time{}, err
			}
		}
		if s := c.sandbox(in); s != nil {
			out = append(out, s)
		}
	}
	return out, time.Time{}, err
}

func (c inCloud) sandbox(in cloud.Instance) *Sandbox {
	s := OfInstance(in)
	if s != nil {
		s.RunsOn = c.Target()
	}
	return s
}

// OfInstance returns the sandbox that an instance belongs to, with RunsOn unset, or nil.
// After its first update, the lease identifies the instance by ID, so a clone with the same
// name and tags is not mistaken for it.
func OfInstance(in cloud.Instance) *Sandbox {
	if belongs(in.ID, in.Tags) == "" && belongs(in.Name, in.Tags) == "" {
		return nil
	}
	p := Part{Kind: Instance, ID: in.ID, Name: in.Name, Running: in.State != cloud.Stopped && in.State != cloud.Failed}
	for _, address := range in.Addresses {
		p.Addresses = append(p.Addresses, Address{Host: address})
	}
	s := &Sandbox{Parts: []Part{p}, tags: in.Tags}
	var err error
	if s.Lease, err = ParseLease(in.Tags); err != nil {
		s.Lease, s.Lost = Lease{ID: in.Tags[labelID], Name: in.Tags[Label], Owner: in.Owner}, "its lease cannot be read: "+err.Error()
		return s
	}
	s.Ends = later(s.Ends, in.Until) // someone may have extended the instance directly
	s.Deleting = s.Deleting && in.Tags[labelDoomed] == format(&s.Ends) || in.Requested == cloud.Deleted
	if !s.Built && in.State == cloud.Failed {
		s.Grace = 0 // it never ran, and might not accept more tags
	}
	return s
}

// tagsOf returns a lease as tags, including those that the Instances page reads.
func tagsOf(l Lease, part string) map[string]string {
	tags := l.Labels()
	tags[labelPart], tags[cloud.TagOwner], tags[cloud.TagUntil] = part, l.Owner, format(&l.Ends)
	if l.Deleting {
		tags[labelDoomed] = format(&l.Ends)
	}
	return tags
}

func (c inCloud) Reserve(ctx context.Context, r Recipe, l Lease) error {
	_, err := c.Create(ctx, cloud.Request{Name: l.Name, Image: r.Image, Size: r.Size, Network: r.Network, UserData: r.userData, Tags: tagsOf(l, l.Name), Token: l.ID})
	return err
}

// Build waits for the instance that Reserve requested.
func (c inCloud) Build(ctx context.Context, _ Recipe, s *Sandbox, _ Log) error {
	return c.bring(ctx, s, cloud.Start)
}

// Write sets the tags that differ, and then reads them back. If an extension and a deletion
// race, at least one sees the other and backs off.
func (c inCloud) Write(ctx context.Context, was *Sandbox, l Lease) error {
	id := was.Parts[0].ID
	changed := tagsOf(l, id)
	for key := range was.tags {
		if _, kept := changed[key]; !kept && strings.HasPrefix(key, Label) {
			changed[key] = ""
		}
	}
	maps.DeleteFunc(changed, func(key, value string) bool { return was.tags[key] == value })
	refused := c.Tag(ctx, id, changed)
	in, err := c.Get(ctx, id)
	if err != nil {
		return err
	}
	now := c.sandbox(in)
	switch {
	case now == nil || in.State == cloud.Deleted:
		return ErrChanged
	case l.Deleting && now.Ends.After(l.Ends):
		return ErrChanged
	case l.Deleting && fleet.TroubleOf(refused) == cloud.Conflict && (in.State == cloud.Failed || in.State == cloud.Pending):
		return nil // OpenStack rejects tags in these states, so nobody can extend it either
	case !l.Deleting && refused == nil && in.Tags[labelDoomed] == format(&was.Ends):
		// The delete request may already have been sent, so the extension must not appear to
		// succeed.
		return cmp.Or(c.Tag(ctx, id, map[string]string{Label + ".ends": format(&was.Ends), cloud.TagUntil: format(&was.Ends)}), ErrChanged)
	}
	return refused
}

func (c inCloud) Start(ctx context.Context, s *Sandbox) error { return c.bring(ctx, s, cloud.Start) }

func (c inCloud) Stop(ctx context.Context, s *Sandbox) error {
	if !s.Running() {
		return nil
	}
	return c.bring(ctx, s, cloud.Stop)
}

// bring starts or stops the instance, and waits until it reports the new state.
func (c inCloud) bring(ctx context.Context, s *Sandbox, v cloud.Verb) error {
	for pause, asked := patience(), false; ; {
		in, err := c.Get(ctx, s.Parts[0].ID)
		switch {
		case err != nil || in.State == v.Goal():
			return err
		case in.State == cloud.Failed, in.State == cloud.Deleted, asked && in.Fault != "" && in.Requested == "":
			return fmt.Errorf("instance %s is in state %s", s.Name, strings.TrimSpace(string(in.State)+" "+in.Fault))
		case !asked && in.State != cloud.Pending:
			asked, err = true, c.Do(ctx, v, in.ID)
		case !pause.Wait(ctx):
			err = fmt.Errorf("instance %s is still %s: %w", s.Name, in.State, ctx.Err())
		case asked:
			if failure, _ := c.Failure(ctx, v, in.ID); failure != "" { // without the log, the state decides
				err = fmt.Errorf("instance %s: %s", s.Name, failure)
			}
		}
		if err != nil {
			return err
		}
	}
}

// Awaited has nothing to report: Start has already waited, and a cloud cannot see inside an
// instance.
func (inCloud) Awaited(context.Context, *Sandbox) (string, error) { return "", nil }

func (c inCloud) Remove(ctx context.Context, p Part) error { return c.Do(ctx, cloud.Delete, p.ID) }

// Forget has nothing to do: the lease is deleted with the instance.
func (inCloud) Forget(context.Context, *Sandbox) error { return nil }
