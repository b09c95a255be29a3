package maintenance

import (
	"context"
	"errors"
	"time"

	"ringside/actions/planning/livestate"
	"ringside/actions/reading/deployed"
	"ringside/backends/base/safe"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/ssh"
	"ringside/backends/ssh/survey"
	"ringside/backends/swift"
)

// readLimit is the timeout for one call to a host.
const readLimit = 30 * time.Second

// picture is one reading of the systems that the run's hosts are part of.
type picture struct {
	deployed.Picture
	began, ended time.Time
}

// read returns a reading that began after the given time. The hosts of a wave share it.
func (r *round) read(ctx context.Context, after time.Time) (*picture, error) {
	select {
	case r.reading <- struct{}{}:
		defer func() { <-r.reading }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	if last := r.last.Load(); last != nil && last.began.After(after) {
		return last, nil
	}

	now := &picture{began: time.Now()}
	now.Picture = r.Reader().Sweep(ctx, r.env.Fleet, r.has)
	now.ended = time.Now()
	if ctx.Err() != nil {
		return nil, ctx.Err()
	}
	for _, c := range now.Clusters {
		for _, n := range c.Nodes {
			if n.State == swift.Down {
				r.downAt.Store(n.Label(), now.began)
			}
		}
	}
	r.last.Store(now)
	return now, nil
}

// avoided returns the storage nodes that were down so recently that the proxies do not use them yet.
func (r *round) avoided() (hosts []string) {
	for host, at := range r.downAt.Range {
		if time.Since(at.(time.Time)) < r.Suppression {
			hosts = append(hosts, host.(string))
		}
	}
	return hosts
}

// recent returns the last reading if it has only just ended, or else a new one.
func (r *round) recent(ctx context.Context) (*picture, error) {
	if last := r.last.Load(); last != nil && time.Since(last.ended) < time.Second {
		return last, nil
	}
	return r.read(ctx, time.Now())
}

// containers returns what an engine runs. ok is false if it does not answer.
func (now *picture) containers(engine string) (list []*docker.Container, ok bool) {
	if reading := livestate.Engine(now.Fleet, now.State, engine); reading.Status == livestate.Read {
		return reading.Facts.Containers, true
	}
	return nil, false
}

// enginesOn returns the names of a host's engines.
func enginesOn(f *fleet.Fleet, host string) (out []string) {
	for _, e := range f.Engines {
		if e.Host == host {
			out = append(out, e.Name)
		}
	}
	return out
}

// facts reads a host over SSH. Another machine at its address is an error.
func (r *round) facts(ctx context.Context, host string) (f *survey.Facts, err error) {
	h := r.shells[host]
	if h == nil {
		return nil, plainError("it has no SSH address")
	}
	f, err = h.Facts(ctx, survey.Detail{Containers: true})
	var trouble *fleet.Error
	switch {
	case ssh.EndedCredential(err) != nil:
		return nil, ssh.EndedCredential(err)
	case errors.As(err, &trouble): // its hint is for a host that should be up
		return nil, plainError("no answer over SSH: " + trouble.Why)
	case err != nil:
		return nil, err
	case f.Marker.Conflict(h.Spec()) != "":
		return nil, plainError("this may not be the intended host: its " + f.Marker.Conflict(h.Spec()))
	case f.BootID == "":
		return nil, plainError("it reports no boot ID")
	}
	return f, nil
}

// plainError is an error in plain words.
type plainError string

func (p plainError) Error() string { return string(p) }

// factsOf reads hosts concurrently.
func (r *round) factsOf(ctx context.Context, hosts []string) ([]*survey.Facts, []error) {
	facts, errs := make([]*survey.Facts, len(hosts)), make([]error, len(hosts))
	var wg safe.Group
	for i, h := range hosts {
		wg.Go("read "+h, func() { facts[i], errs[i] = r.facts(ctx, h) })
	}
	wg.Wait()
	return facts, errs
}
