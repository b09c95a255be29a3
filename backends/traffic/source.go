package traffic

import (
	"context"
	"slices"
	"sync"
	"time"

	"ringside/backends/base/bound"
	"ringside/backends/base/retry"
	"ringside/backends/fleet"
	"ringside/backends/sitecheck"
	"ringside/backends/traffic/dynamic"
)

// Facts holds the data reported by the source "traffic/SERVICE/PROXY". Readings contain a
// *Facts.
type Facts struct {
	Service, Proxy, Kind string
	*View
	BlueRate, GreenRate Rate
	Samples             []Sample // up to pastLen recent samples, oldest first
	Users               Usage    `json:"-"`

	Access *dynamic.Access `json:"-"` // nil unless it is a Traefik that init has described
}

// Sample holds the rates between two polls.
type Sample struct {
	At          time.Time
	Over        time.Duration // time since the previous poll
	Blue, Green Rate
	Idle        fleet.Colour // one that got only test requests, if any
	Tested      fleet.Colour // one that had no users at the previous poll, so a gate may have tested it
}

// Rate returns the rate of one colour.
func (s Sample) Rate(c fleet.Colour) Rate {
	if c == fleet.Green {
		return s.Green
	}
	return s.Blue
}

// pastLen is the number of samples kept: two minutes' worth at the on-screen poll rate.
const pastLen = 120

// Rate returns the rates of one colour.
func (f *Facts) Rate(c fleet.Colour) Rate {
	if c == fleet.Green {
		return f.GreenRate
	}
	return f.BlueRate
}

// Rate is a colour's current request and error rate. That of the live colour leaves out this process's own requests.
type Rate struct {
	Known    bool
	Requests float64 // per second
	Errors   float64 // per second
}

// Poll intervals for on-screen and off-screen services, and the timeout for one poll.
const (
	watchEvery = time.Second
	idleEvery  = 5 * time.Second
	lookLimit  = 5 * time.Second
)

// Source adapts a Proxy to watch.Source. It polls less often while its service is off
// screen.
type Source struct{ *Proxy }

// Look implements watch.Looker.
func (s Source) Look(subjects []string) {
	if was := s.idle.Swap(len(subjects) == 0); was && len(subjects) > 0 {
		s.Refresh()
	}
}

// Read polls twice, a moment apart, because a rate needs two samples.
func (s Source) Read(ctx context.Context, report func(fleet.Reading)) {
	report(s.Proxy.Read(ctx))
	again := time.NewTimer(rateGap)
	defer again.Stop()
	select {
	case <-again.C:
		report(s.Proxy.Read(ctx))
	case <-ctx.Done():
	}
}

// Watch reports the proxy as *Facts until ctx is done.
func (p *Proxy) Watch(ctx context.Context, report func(fleet.Reading)) {
	back := retry.Backoff{Min: watchEvery}
	for ctx.Err() == nil {
		r := p.Read(ctx)
		if ctx.Err() != nil {
			return
		}
		report(r)
		wait := watchEvery
		if p.idle.Load() {
			wait = idleEvery
		}
		if r.Err != nil {
			wait = back.Next()
		} else {
			back.Reset()
		}
		retry.Rest(ctx, wait, p.refresh)
	}
}

// Refresh requests an immediate poll.
func (p *Proxy) Refresh() {
	select {
	case p.refresh <- struct{}{}:
	default:
	}
}

// Read polls once and returns the reading.
func (p *Proxy) Read(ctx context.Context) fleet.Reading {
	limited, cancel := bound.Silence(ctx, p.Allow(lookLimit))
	defer cancel()
	began := time.Now()
	var v *View
	var err error
	var access *dynamic.Access
	together(p.on,
		func() { v, err = p.Look(limited) },
		func() { access = p.readAccess(limited) },
	)
	r := fleet.Reading{Source: p.Name(), At: began, Took: time.Since(began), Err: err}
	if err == nil {
		f := &Facts{Service: p.service, Proxy: p.spec.Name, Kind: p.spec.Kind(), View: v, Access: access}
		if wantsCounts(ctx) {
			own := p.CountOwn()
			f.BlueRate, f.GreenRate, f.Samples = p.rates.next(began, v, own)
			f.Users = p.usage.next(began, v, own)
		}
		r.Facts = f
	}
	return r
}

// rates derives rates from the counters of consecutive polls.
type rates struct {
	mu   sync.Mutex
	at   time.Time
	last *View
	own  ownFilter
	past []Sample

	hadUsers map[fleet.Colour]time.Time // when the proxy last sent any to each
}

// rateGap is the minimum time between two polls that are used to compute a rate.
const rateGap = 200 * time.Millisecond

func (r *rates) next(at time.Time, v *View, own sitecheck.Counts) (blue, green Rate, past []Sample) {
	r.mu.Lock()
	defer r.mu.Unlock()
	s := Sample{At: at, Over: at.Sub(r.at), Idle: r.findIdle(at, v)}
	if r.last != nil && s.Over < rateGap {
		return s.Blue, s.Green, r.past
	}

	if r.last != nil && s.Over < time.Minute && !v.Sampled {
		s.Blue = r.rate(fleet.Blue, v, own, s.Over)
		s.Green = r.rate(fleet.Green, v, own, s.Over)
		if live := r.last.Live; live != "" && r.last.Only(live) {
			s.Tested = live.Other()
		}
		keep := r.past[max(0, len(r.past)-pastLen+1):]
		r.past = append(slices.Clip(keep), s) // shared with Facts, so always copy
	}
	r.at = at
	r.last = v
	r.own.total = own
	return s.Blue, s.Green, r.past
}

// findIdle returns a colour that has no users, and has had the time to answer its last ones.
func (r *rates) findIdle(at time.Time, v *View) (idle fleet.Colour) {
	if r.hadUsers == nil {
		r.hadUsers = map[fleet.Colour]time.Time{}
	}
	for _, c := range fleet.Colours {
		if !v.Only(c.Other()) {
			r.hadUsers[c] = at
		} else if at.Sub(r.hadUsers[c]) > time.Minute {
			idle = c
		}
	}
	return idle
}

// rate returns the change per second. If a counter decreased, it is assumed to have been
// reset by a restart.
func (r *rates) rate(c fleet.Colour, v *View, own sitecheck.Counts, gap time.Duration) Rate {
	was, now := r.last.Side(c), v.Side(c)
	added := sitecheck.Counts{Responses: now.Requests - was.Requests, Errors: now.Errors - was.Errors}
	if was.Requests < 0 || added.Responses < 0 || added.Errors < 0 {
		return Rate{}
	}

	if c == r.last.served() { // at a switch, the other one is Tested
		added = r.own.subtract(added, own)
	}
	return Rate{Known: true, Requests: float64(added.Responses) / gap.Seconds(), Errors: float64(added.Errors) / gap.Seconds()}
}
