package cloud

import (
	"cmp"
	"context"
	"net"
	"slices"
	"sync/atomic"
	"time"

	"ringside/backends/base/poll"
	"ringside/backends/fleet"
)

// Kinds of cloud.
const (
	OpenStack = "openstack"
	EC2       = "ec2"
	KVM       = "kvm"
)

// Options holds what a Set needs from the program.
type Options struct {
	Dir    string              // stores the latest lists and observed hours; "" keeps them in memory
	Getenv func(string) string // locates clouds.yaml, the AWS profiles and libvirt's sockets
	// Dial connects to a Unix socket on one of the fleet's hosts.
	Dial func(ctx context.Context, host, socket string) (net.Conn, error)
	// Tail returns the last bytes of a file on one of the fleet's hosts.
	Tail func(ctx context.Context, host, file string, most int) ([]byte, error)
}

// Set holds the clouds of a fleet.
type Set struct {
	clients []*Client
	sources []*Source
}

// NewSet prepares the clouds without connecting to them.
func NewSet(f *fleet.Fleet, o Options) *Set {
	s := &Set{}
	for _, spec := range fleet.Clouds.Of(f) {
		spec.File = spec.Path(f)
		c := &Client{Spec: spec, book: newUsageLog(o.Dir, spec), requested: map[string]request{}}
		switch {
		case spec.OpenStack != "":
			c.Kind, c.driver = OpenStack, &nova{spec: spec, getenv: o.Getenv, gate: make(gate, 1)}
		case spec.AWS != "":
			c.Kind, c.driver = EC2, &ec2{spec: spec, getenv: o.Getenv, gate: make(gate, 1)}
		default:
			c.Kind, c.driver = KVM, &libvirt{spec: spec, dial: o.Dial, tail: o.Tail, getenv: o.Getenv, gate: make(gate, 1)}
		}
		source := &Source{client: c, latest: new(atomic.Pointer[fleet.Reading])}
		source.Source = poll.New(c.Source(), c.Every(), CallLimit, func(ctx context.Context) (any, error) {
			f, err := c.readFacts(ctx)
			if err != nil {
				return nil, err
			}
			f.Placement = c.readPlacement(ctx, f.Instances)
			return f, nil
		})
		c.refresh = func() {
			c.recent.Store(nil)
			source.Refresh()
		}
		s.clients, s.sources = append(s.clients, c), append(s.sources, source)
	}
	return s
}

// All returns the clouds in fleet order.
func (s *Set) All() []*Client { return s.clients }

// Client finds a cloud by name.
func (s *Set) Client(name string) (*Client, bool) {
	for _, c := range s.clients {
		if c.Spec.Name == name {
			return c, true
		}
	}
	return nil, false
}

// Sources returns a source for each cloud, so that a slow cloud does not delay the others.
func (s *Set) Sources() []*Source { return s.sources }

// Close closes all connections.
func (s *Set) Close() error {
	for _, c := range s.clients {
		c.driver.close()
	}
	return nil
}

// Source returns the name of the cloud's source.
func (c *Client) Source() string { return SourceOf(c.Spec.Name) }

// Every returns the interval between instance listings.
func (c *Client) Every() time.Duration { return cmp.Or(c.Spec.Every, time.Minute) }

// Facts is a cloud's list of instances.
type Facts struct {
	Instances  List
	Placement  Placement
	Remembered bool // saved by an earlier session; the cloud has not responded yet

	ChecksUnread string // why EC2's status checks are missing
}

// Source is the watch.Source of a cloud. It first reports the list that an earlier session
// saved, with that list's age.
type Source struct {
	*poll.Source
	client *Client
	latest *atomic.Pointer[fleet.Reading] // from Read
	placed atomic.Pointer[placedReading]
}

// placedReading is what ReadGuests last got.
type placedReading struct {
	fleet.Reading
	ended time.Time
}

// OwnProject returns a source that leaves out the placement, which takes long in a large cloud.
func (s *Source) OwnProject() *Source {
	return &Source{client: s.client, latest: s.latest, Source: poll.New(s.Name(), s.client.Every(), CallLimit, func(ctx context.Context) (any, error) {
		list, err := s.client.List(ctx)
		return &Facts{Instances: list}, err
	})}
}

// WithDeadNodes is like OwnProject, but has the placement while a compute node is down.
func (s *Source) WithDeadNodes() *Source {
	return &Source{client: s.client, latest: s.latest, Source: poll.New(s.Name(), s.client.Every(), CallLimit, func(ctx context.Context) (any, error) {
		f, err := s.client.readFacts(ctx)
		if err != nil {
			return nil, err
		}
		f.Placement = s.client.readPlacementIfNodeDown(ctx, f.Instances)
		return f, nil
	})}
}

// ReadGuests is Read for plans on hosts, which read before every wave. Unless one of the compute
// nodes is among those hosts, a recent reading will do.
func (s *Source) ReadGuests(ctx context.Context, isWanted func(node string) bool, report func(fleet.Reading)) {
	last := s.placed.Load()
	isRecent := last != nil && time.Since(last.ended) < s.client.Every()
	if isRecent && !slices.ContainsFunc(s.client.book.lastNodes(), isWanted) {
		report(last.Reading)
		return
	}

	s.Read(ctx, func(r fleet.Reading) {
		s.placed.Store(&placedReading{r, time.Now()})
		report(r)
	})
}

// Recall reports the saved list, if there is one. It sends no request.
func (s *Source) Recall(report func(fleet.Reading)) {
	if list, at := s.client.book.last(); !at.IsZero() && at.Before(time.Now()) {
		report(fleet.Reading{Source: s.Name(), At: at, Facts: &Facts{Instances: list, Placement: Placement{Nodes: s.client.book.lastNodes()}, Remembered: true}})
	}
}

// Read reports the saved list only if the cloud does not respond.
func (s *Source) Read(ctx context.Context, report func(fleet.Reading)) {
	s.Source.Read(ctx, func(r fleet.Reading) {
		if r.Err != nil {
			s.Recall(report)
		} else {
			s.latest.Store(&r)
		}
		report(r)
	})
}

// ReadOnce reports the list that Read last got, and reads one if there is none. Unlike the saved
// list, it is this process's own, and says whether it is partial.
func (s *Source) ReadOnce(ctx context.Context, report func(fleet.Reading)) {
	if r := s.latest.Load(); r != nil {
		report(*r)
		return
	}
	s.Read(ctx, report)
}

// Watch pauses after each listing, so that a plan for 100 instances does not cause 100
// listings.
func (s *Source) Watch(ctx context.Context, report func(fleet.Reading)) {
	s.Recall(report)
	s.Source.Watch(ctx, func(r fleet.Reading) {
		report(r)
		select {
		case <-ctx.Done():
		case <-time.After(time.Second):
		}
	})
}
