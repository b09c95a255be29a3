package bound

import (
	"context"
	"sync"
	"time"
)

// silenceFactor is how many times its limit of silence a reading may take in all.
const silenceFactor = 6

// LeastSilence raises every shorter limit of silence. Only tests set it, before they start.
var LeastSilence time.Duration

// Silence is like context.WithTimeout, but each Progress starts the time again, up to six times
// the limit in all. So a distant server gets the time that its round trips take, and a dead one does not.
func Silence(parent context.Context, limit time.Duration) (context.Context, context.CancelFunc) {
	limit = max(limit, LeastSilence)
	whole, cancel := context.WithTimeout(parent, silenceFactor*limit)
	s := &silence{Context: whole, limit: limit, done: make(chan struct{})}
	s.outer = silenceOf(parent)

	s.mu.Lock()
	s.expires = time.Now().Add(limit)
	s.timer = time.AfterFunc(limit, func() { s.end(context.DeadlineExceeded) })
	s.mu.Unlock()

	context.AfterFunc(whole, func() { s.end(whole.Err()) })
	return s, func() {
		cancel()
		s.end(whole.Err())
	}
}

// WithinSilence is like Within, with Silence as the default.
func WithinSilence(ctx context.Context, usual time.Duration) (context.Context, context.CancelFunc) {
	if _, set := ctx.Deadline(); set {
		return context.WithCancel(ctx)
	}
	return Silence(ctx, usual)
}

// Progress reports an answer from a server to every Silence around ctx.
func Progress(ctx context.Context) {
	for s := silenceOf(ctx); s != nil; s = s.outer {
		s.mu.Lock()
		if s.err == nil {
			s.expires = time.Now().Add(s.limit)
			s.timer.Reset(s.limit)
		}
		s.mu.Unlock()
	}
}

// Deadline is like ctx.Deadline, but assumes that there will be no more Progress.
func Deadline(ctx context.Context) (end time.Time, ok bool) {
	end, ok = ctx.Deadline()
	for s := silenceOf(ctx); s != nil; s = s.outer {
		s.mu.Lock()
		if s.err == nil && s.expires.Before(end) {
			end = s.expires
		}
		s.mu.Unlock()
	}
	return end, ok
}

type silence struct {
	context.Context
	outer *silence
	limit time.Duration
	done  chan struct{}

	mu      sync.Mutex
	timer   *time.Timer
	expires time.Time
	err     error
}

type silenceKey struct{}

func silenceOf(ctx context.Context) *silence {
	s, _ := ctx.Value(silenceKey{}).(*silence)
	return s
}

func (s *silence) Value(key any) any {
	if key == (silenceKey{}) {
		return s
	}
	return s.Context.Value(key)
}

func (s *silence) Done() <-chan struct{} { return s.done }

func (s *silence) Err() error { return s.end(s.Context.Err()) }

// end ends the context with err, unless that is nil or comes too late. It returns the context's error.
func (s *silence) end(err error) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.err == nil && err != nil {
		s.err = err
		s.timer.Stop()
		close(s.done)
	}
	return s.err
}
