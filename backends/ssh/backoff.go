package ssh

import (
	"slices"
	"sync"
	"time"

	"ringside/backends/fleet"
)

// The pauses after the first, second and further refusals in a row.
var (
	// "ufw limit" rejects the sixth connection within 30 s, and counts those that it has rejected.
	pausesAfterRejection = []time.Duration{time.Second / 4, time.Second / 2, time.Second, 2 * time.Second, 4 * time.Second, 8 * time.Second}
	// By default, fail2ban bans the fifth failed login within ten minutes.
	pausesAfterDenial = []time.Duration{10 * time.Second, time.Minute, 4 * time.Minute, 5 * time.Minute}
)

// urgency says who wants a login.
type urgency int

const (
	routine urgency = iota
	urgent          // a run is testing whether logins work
)

// backoff is a series of logins that a server has turned away. It alone decides when to try again, so
// callers may ask as often as they like.
type backoff struct {
	mu   sync.Mutex
	last refusal
}

type refusal struct {
	err         error // nil if the last login was not refused
	step        int
	at          time.Time
	credentials string // what a denied login had to offer
}

func (r refusal) isDenial() bool { return reasonOf(r.err).Trouble == Denied }

func (r refusal) pause(u urgency) time.Duration {
	pauses := pausesAfterRejection
	if r.isDenial() {
		pauses = pausesAfterDenial
	}
	pause := pauses[min(r.step, len(pauses)-1)]

	switch {
	case EndedCredential(r.err) != nil: // only new credentials help, and those end the pause
		return slices.Max(pauses)
	case u == routine:
		return pause
	case r.isDenial():
		return pause / 10
	}
	return 0
}

// note records how a login has ended.
func (b *backoff) note(err error, credentials func() string) {
	var next refusal
	if slices.Contains([]fleet.Trouble{Refused, Denied, Lost}, reasonOf(err).Trouble) {
		next = refusal{err: err, at: time.Now()}
	}
	if next.isDenial() {
		next.credentials = credentials()
	}

	b.mu.Lock()
	defer b.mu.Unlock()
	if b.last.err != nil && b.last.isDenial() == next.isDenial() {
		next.step = b.last.step
		if beganTogether := time.Since(b.last.at) < b.last.pause(urgent); !beganTogether {
			next.step++
		}
	}
	b.last = next
}

// check returns the error of the last login, if it is too early for another with the same credentials.
func (b *backoff) check(credentials func() string, u urgency) error {
	b.mu.Lock()
	last := b.last
	b.mu.Unlock()

	if time.Since(last.at) >= last.pause(u) || last.isDenial() && credentials() != last.credentials {
		return nil
	}
	return last.err
}

func (b *backoff) endPause() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.last.at = time.Time{}
}

// AllowRetry ends the pauses of the host and its jump hosts, because the user has asked for a new try.
func (h *Host) AllowRetry() {
	for l := h.link.Load(); l != nil; l = l.jump {
		l.refusals.endPause()
		if l.settings.isProxied() {
			l.pool.proxyOf(l.settings).refusals.endPause()
		}
	}
}
