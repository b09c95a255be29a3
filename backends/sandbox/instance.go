package sandbox

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net"
	"strconv"
	"strings"
	"sync"
	"time"

	"ringside/backends/base/network"
	"ringside/backends/cloud"
	"ringside/backends/fleet"
)

// inCloud implements Provider for a cloud. Each sandbox is one instance, whose tags hold the
// lease.
type inCloud struct {
	*cloud.Client
	instances *sync.Map // the instance's ID, by the lease's
	fleet     *fleet.Fleet
}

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
			c.instances.Store(s.ID, in.ID)
		}
	}
	return out, time.Time{}, err
}

// readOne returns a sandbox by the ID of its instance, or ErrGone.
func (c inCloud) readOne(ctx context.Context, lease, instance string) (*Sandbox, error) {
	in, err := c.Get(ctx, instance)
	if err != nil {
		return nil, err
	}

	s := c.sandbox(in)
	isGoing := in.State == cloud.Deleted || in.Requested == cloud.Deleted
	wasLaunching := s != nil && !s.Built && in.Tags[labelDoomed] == ""
	switch {
	case isGoing && (wasLaunching || (s == nil && in.Fault != "")):
		return nil, fmt.Errorf("%w: %w: %s", ErrGone, ErrAborted, cmp.Or(in.Fault, "it gives no cause"))
	case s == nil, s.ID != lease, in.State == cloud.Deleted:
		return nil, ErrGone
	}
	return s, nil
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
	isSuspended := in.State == cloud.Paused && in.Native != "" // nova cannot stop it
	isOff := in.State == cloud.Stopped || in.State == cloud.Failed || isSuspended
	p := Part{Kind: Instance, ID: in.ID, Name: in.Name, Running: !isOff}
	for _, address := range in.Addresses {
		p.Addresses = append(p.Addresses, Address{Host: address})
	}
	s := &Sandbox{Parts: []Part{p}, Instance: &in}
	var err error
	if s.Lease, err = ParseLease(in.Tags); err != nil {
		s.Lease, s.Lost = Lease{ID: in.Tags[labelID], Name: in.Tags[Label], Owner: in.Owner}, "its lease cannot be read: "+err.Error()
		return s
	}
	if in.Until.After(s.Ends) { // someone has extended the instance directly
		s.Extend(in.Until)
	}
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
	if err := c.Upload(ctx, r.image, nil); err != nil {
		return err
	}

	tags := tagsOf(l, l.Name)
	maps.Copy(tags, r.image.Tags())
	id, err := c.Create(ctx, cloud.Request{
		Name:           l.Name,
		Image:          r.Image,
		Size:           r.Size,
		Network:        r.Network,
		UserData:       r.userData,
		SecurityGroups: r.SecurityGroups,
		KeyPair:        r.KeyPair,
		DiskGB:         r.DiskGB,
		Tags:           tags,
		Token:          l.ID,
	})
	if err == nil {
		c.instances.Store(l.ID, id)
	}
	return err
}

// Build waits for the instance that Reserve requested.
func (c inCloud) Build(ctx context.Context, _ Recipe, s *Sandbox, _ Log) error {
	return c.Start(ctx, s)
}

// Write sets the tags that differ, and then reads them back. If an extension and a deletion
// race, at least one sees the other and backs off.
func (c inCloud) Write(ctx context.Context, was *Sandbox, l Lease) error {
	id := was.Parts[0].ID
	changed := tagsOf(l, id)
	for key := range was.Instance.Tags {
		if _, kept := changed[key]; !kept && strings.HasPrefix(key, Label) {
			changed[key] = ""
		}
	}
	maps.DeleteFunc(changed, func(key, value string) bool { return was.Instance.Tags[key] == value })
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
	case l.Deleting && fleet.TroubleOf(refused) == cloud.Conflict && (in.RefusesTags() || in.State == cloud.Pending):
		return nil // OpenStack rejects tags in these states, so nobody can extend it either
	case !l.Deleting && refused == nil && in.Tags[labelDoomed] == format(&was.Ends):
		// The delete request may already have been sent, so the extension must not appear to
		// succeed.
		return cmp.Or(c.Tag(ctx, id, map[string]string{Label + ".ends": format(&was.Ends), cloud.TagUntil: format(&was.Ends)}), ErrChanged)
	}
	return refused
}

func (c inCloud) Start(ctx context.Context, s *Sandbox) error {
	switch in := s.Instance; in.State {
	case cloud.Pending, cloud.Failed:
		return c.Await(ctx, cloud.Start, in.ID, logNothing)
	case cloud.Running:
		if in.Requested != cloud.Stopped {
			return nil
		}
	}
	return c.Change(ctx, cloud.Start, s.Instance.ID, logNothing)
}

func (c inCloud) Stop(ctx context.Context, s *Sandbox) error {
	if !s.Running() {
		return nil
	}
	if s.Instance.State == cloud.Pending { // no cloud stops it before it runs
		if err := c.Start(ctx, s); err != nil {
			return err
		}
	}
	return c.Change(ctx, cloud.Stop, s.Instance.ID, logNothing)
}

func logNothing(string, ...any) {}

// Awaited waits for the template's port. Without one, an address is all that shows of a guest's boot.
func (c inCloud) Awaited(ctx context.Context, s *Sandbox) (string, error) {
	var template fleet.Template
	for _, t := range fleet.Templates.Of(c.fleet) {
		if t.Name == s.Template {
			template = t
		}
	}

	in, err := c.Get(ctx, s.Instance.ID)
	switch {
	case err != nil:
		return fleet.Reason(err), nil
	case in.State != cloud.Running && in.State != cloud.Pending:
		return "", fmt.Errorf("%s is %s", in.Name, in.Status())
	case template.Network == "none":
		return "", nil
	case in.Addresses == nil:
		return in.Name + " has no address yet", nil
	case template.Port == 0:
		return "", nil
	}

	for _, address := range in.Addresses {
		if acceptsConnections(ctx, net.JoinHostPort(address, strconv.Itoa(template.Port))) {
			return "", nil
		}
	}
	return fmt.Sprintf("%s does not accept connections on port %d", in.Name, template.Port), nil
}

func acceptsConnections(ctx context.Context, address string) bool {
	ctx, cancel := context.WithTimeout(ctx, 3*time.Second)
	defer cancel()

	conn, err := new(network.Dialer).DialContext(ctx, "tcp", address)
	if err == nil {
		conn.Close()
	}
	return err == nil
}

func (c inCloud) Remove(ctx context.Context, p Part) error {
	return c.Change(ctx, cloud.Delete, p.ID, logNothing)
}

// Forget has nothing to do: the lease is deleted with the instance.
func (inCloud) Forget(context.Context, *Sandbox) error { return nil }
