package endpoint

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"time"

	"ringside/backends/base/retry"
	"ringside/backends/base/safe"
)

// Intermittent is the kind of the finding that only some requests fail.
const Intermittent = "intermittent"

// A sample is a series of requests to one address. Its pause outlasts a limit of one request a second.
const (
	sampleSize  = 10
	samplePause = longPause
	sampleLimit = 30 * time.Second

	// Failures that a rate limit can cause count only if one of a few requests at a slower pace fails too.
	slowRequests = 3
	slowdown     = 6

	// Failures in a sample. A single one is bad luck.
	warningFailures  = 2
	criticalFailures = 3
)

type sample struct {
	sent, failed int
	limited      int // of the failures, those that a rate limit can cause
	firstFailure string
}

// suspicion is the reason to sample an address although it answers well now.
type suspicion struct {
	cleanSamplesDue int
	level           Level // of the standing finding; Note if there is none
}

// monitor judges what a single probe cannot: whether a site fails now and then, and whether it is
// slow. It remembers the last probes, and is not safe for concurrent use.
type monitor struct {
	target    Target
	pause     time.Duration // between the requests of a sample
	suspected map[netip.AddrPort]suspicion
	wasSlow   bool
}

func newMonitor(t Target) *monitor {
	return &monitor{target: t, pause: samplePause, suspected: map[netip.AddrPort]suspicion{}}
}

// Examine is like Probe, but also reports a site that fails now and then, or is slow. Plans use Probe,
// since they compare repeated probes themselves.
func Examine(ctx context.Context, t Target) (*Report, error) {
	r, err := Probe(ctx, t)
	if err == nil {
		newMonitor(t).complete(ctx, r)
	}
	return r, err
}

// suspect makes the next probe that finds an address working take a sample there.
func (m *monitor) suspect(at netip.AddrPort) {
	s := m.suspected[at]
	s.cleanSamplesDue = max(s.cleanSamplesDue, 1)
	m.suspected[at] = s
}

// complete adds its findings to a report that nobody else has yet.
func (m *monitor) complete(ctx context.Context, r *Report) {
	m.judgeSamples(r, m.takeSamples(ctx, r))
	m.judgeSpeed(r)
	slices.SortStableFunc(r.Findings, func(a, b Finding) int { return int(b.Level - a.Level) })
}

// takeSamples returns a sample for each address, which is empty unless that is suspected and works now.
func (m *monitor) takeSamples(ctx context.Context, r *Report) []sample {
	maps.DeleteFunc(m.suspected, func(at netip.AddrPort, _ suspicion) bool {
		return !slices.ContainsFunc(r.Addresses, func(a *Address) bool { return a.At == at })
	})

	samples := make([]sample, len(r.Addresses))
	var sampling safe.Group
	for i, a := range r.Addresses {
		failsNow := a.Legs[h1].State == Fails
		if failsNow || a.Legs[h1].stumbled || a.Legs[h2].stumbled {
			m.suspect(a.At)
		}

		_, isSuspected := m.suspected[a.At]
		working := a.sample()
		maySample := working != nil && !failsNow && !r.refusesLogin()
		if isSuspected && maySample {
			sampling.Go("sample an endpoint", func() { samples[i] = m.sample(ctx, a.At, working.Protocol) })
		}
	}
	sampling.Wait()
	return samples
}

// sample does not blame a site for what the sample's own pace has caused.
func (m *monitor) sample(ctx context.Context, at netip.AddrPort, protocol Protocol) sample {
	s := m.send(ctx, at, protocol, sampleSize, m.pause)
	if s.failed == 0 || s.limited < s.failed {
		return s
	}

	for range slowRequests {
		if slow := m.send(ctx, at, protocol, 1, slowdown*m.pause); slow.failed == slow.sent { // or time has run out
			return s
		}
	}
	return sample{sent: s.sent}
}

// send counts no request that this machine may have failed: by its deadline, or by being too busy.
func (m *monitor) send(ctx context.Context, at netip.AddrPort, protocol Protocol, count int, pause time.Duration) (s sample) {
	p, err := newProber(m.target)
	if err != nil {
		return s
	}
	ctx, cancel := withinLimit(ctx, sampleLimit)
	defer cancel()

	for range count {
		if retry.Sleep(ctx, pause) != nil {
			break
		}

		stalled := watchStalls()
		l := Leg{Protocol: protocol, Port: at.Port()}
		p.requestPage(ctx, at, &l)
		wasBusy := stalled() > p.Limit/3

		isOwnTimeout := l.Failure == Silent && (wasBusy || l.hurried)
		if isOwnTimeout || ctx.Err() != nil {
			continue
		}

		s.sent++
		if !l.failsVisitor() {
			continue
		}

		s.failed++
		s.firstFailure = cmp.Or(s.firstFailure, l.describeFailure())
		if l.mayBeLimited() {
			s.limited++
		}
	}
	return s
}

// judgeSamples adds one finding, for all addresses that fail now and then.
func (m *monitor) judgeSamples(r *Report, samples []sample) {
	f := Finding{
		Kind:  Intermittent,
		Users: "some visitors get an error",
		Fix:   "check each server behind this address, and the proxy's log",
	}

	var total sample
	for i, s := range samples {
		at := r.Addresses[i].At
		level := m.rate(at, s)
		if level == Note {
			continue
		}

		f.Level = max(f.Level, level)
		f.At = append(f.At, at)
		f.Answered = cmp.Or(f.Answered, s.firstFailure)
		total.sent += s.sent
		total.failed += s.failed
	}
	if f.At == nil {
		return
	}

	f.Text = fmt.Sprintf("fails %d of %d requests%s", total.failed, total.sent, r.on(f.At))
	r.Findings = slices.DeleteFunc(r.Findings, func(other Finding) bool {
		isBadLuck := other.Kind == "status" && other.Level == f.Level && slices.Equal(other.At, f.At) // it would blame one protocol
		return isBadLuck || other.Kind == "works-alone"
	})
	r.Findings = append(r.Findings, f)
}

// rate returns the level of a sample, and updates the address's suspicion. A finding stands until a
// sample has no failure at all. An alert resolves after two good readings, so both are samples.
func (m *monitor) rate(at netip.AddrPort, s sample) Level {
	if s.sent == 0 {
		return Note
	}

	known := m.suspected[at]
	inWholeSample := s.failed * sampleSize / s.sent // requests that hang cut a sample short
	switch {
	case s.failed >= warningFailures && inWholeSample >= criticalFailures:
		known.level = Critical
	case s.failed >= warningFailures:
		known.level = max(known.level, Warning)
	}

	if s.failed > 0 && known.level > Note {
		m.suspected[at] = suspicion{cleanSamplesDue: 2, level: known.level}
		return known.level
	}

	known.cleanSamplesDue--
	m.suspected[at] = known
	if known.cleanSamplesDue == 0 {
		delete(m.suspected, at)
	}
	return Note
}
