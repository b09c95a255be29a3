package survey

import (
	"context"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"time"

	"ringside/backends/base/bound"
	"ringside/backends/base/retry"
	"ringside/backends/base/safe"
	"ringside/backends/fleet"
	"ringside/backends/ssh"
)

// Name is the name of the source. Each host's readings are named "ssh/HOST".
const Name = "ssh"

// Interval is how often a host is read.
const Interval = time.Minute

// ReadLimit is how long logging in and reading one host may take.
const ReadLimit = 20 * time.Second

// firstWait delays the logins so that they do not slow down the console's first frame.
const firstWait = 500 * time.Millisecond

// retryAfter overrides Every after certain kinds of failure.
var retryAfter = map[fleet.Trouble]time.Duration{
	ssh.Unreachable: Interval / 3, ssh.Refused: Interval / 3, ssh.Lost: Interval / 3, // it may be booting
	ssh.Denied: 15 * time.Minute, // refused logins can lock out an account or address
}

// Source reads the hosts of a fleet, each on its own schedule. It is a watch.Source.
//
// Users do not expect a console to log in to hosts on its own, so a host is polled only if
// the configuration says so, or while the Hosts page is on screen.
type Source struct {
	Hosts []*Host
	// Learn is called with the identity in every reading. Set it before the first one.
	Learn func(h fleet.Host, uuid string, macs []string)

	visible atomic.Bool
	shown   chan struct{} // signals that visible became true
}

// Host is one host of a Source.
type Host struct {
	*ssh.Host
	Watched bool
	Source  string // name of its readings

	of    *Source
	units []fleet.Unit
	asked atomic.Bool // a reading was requested ahead of schedule
	wake  chan struct{}
}

// NewSource returns the source for the hosts of a pool.
func NewSource(f *fleet.Fleet, pool *ssh.Pool) *Source {
	s, units := &Source{shown: make(chan struct{}, 1)}, f.UnitsByHost()
	for _, h := range pool.All() {
		spec := h.Spec()
		s.Hosts = append(s.Hosts, &Host{Host: h, of: s, Watched: spec.SSH.Watch || units[spec.Name] != nil,
			Source: Name + "/" + spec.Name, units: units[spec.Name], wake: make(chan struct{}, 1)})
	}
	return s
}

// Watched returns the hosts that are polled in the background.
func (s *Source) Watched() []*Host {
	return slices.DeleteFunc(slices.Clone(s.Hosts), func(h *Host) bool { return !h.Watched })
}

// Name implements watch.Source.
func (s *Source) Name() string { return Name }

// Read implements watch.Source. It reads the watched hosts.
func (s *Source) Read(ctx context.Context, report func(fleet.Reading)) {
	ReadAll(ctx, s.Watched(), report)
}

// ReadAll reads hosts concurrently, whether they are watched or not.
func ReadAll(ctx context.Context, hosts []*Host, report func(fleet.Reading)) {
	var wg safe.Group
	for _, h := range hosts {
		wg.Go("read "+h.Source, func() { report(h.reading(ctx)) })
	}
	wg.Wait()
}

func (h *Host) reading(ctx context.Context) fleet.Reading {
	ctx, cancel := bound.Within(ctx, ReadLimit)
	defer cancel()
	r := fleet.Reading{Source: h.Source, At: time.Now()}
	if r.Err = h.Verify(ctx, Interval/2); r.Err != nil {
		return r
	}
	f, err := read(ctx, h.Host, h.units)
	if r.Took, r.Err = time.Since(r.At), err; err == nil {
		if r.Facts = f; h.of.Learn != nil {
			h.of.Learn(h.Spec(), f.UUID, f.MACs)
		}
	}
	return r
}

// Watch implements watch.Source.
func (s *Source) Watch(ctx context.Context, report func(fleet.Reading)) {
	var wg safe.Group
	defer wg.Wait()
	start := func(watched bool) {
		for _, h := range s.Hosts {
			if h.Watched == watched {
				wg.Go("watch "+h.Source, func() { s.poll(ctx, h, report) })
			}
		}
	}
	if len(s.Watched()) == 0 { // no readings to wait for
		report(fleet.Reading{Source: Name, At: time.Now()})
	}
	if !retry.Rest(ctx, firstWait, nil) {
		return
	}
	start(true)
	select {
	case <-s.shown:
		start(false)
	case <-ctx.Done():
	}
}

func (s *Source) poll(ctx context.Context, h *Host, report func(fleet.Reading)) {
	for due := time.Now(); ; {
		wait := time.Until(due)
		switch {
		case !h.Watched && !s.visible.Load():
			wait = 24 * time.Hour
		case h.asked.Swap(false) || wait <= 0:
			r := h.reading(ctx)
			if ctx.Err() != nil {
				return
			}
			report(r)
			due = r.At.Add(Interval - rand.N(Interval/10))
			if after, ok := retryAfter[fleet.TroubleOf(r.Err)]; ok {
				due = time.Now().Add(after)
			}
			continue
		}
		if !retry.Rest(ctx, wait, h.wake) {
			return
		}
	}
}

// Look implements watch.Looker. If there are any subjects, all hosts count as being on
// screen.
func (s *Source) Look(subjects []string) {
	if visible := subjects != nil; !s.visible.Swap(visible) && visible {
		signal(s.shown)
		for _, h := range s.Hosts {
			signal(h.wake)
		}
	}
}

// Refresh implements watch.Refresher.
func (s *Source) Refresh() {
	for _, h := range s.Hosts {
		h.asked.Store(true)
		signal(h.wake)
	}
}

func signal(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
