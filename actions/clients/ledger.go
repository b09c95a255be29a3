package clients

import (
	"context"
	"fmt"
	"time"

	"ringside/actions"
	"ringside/actions/store/ledger"
	"ringside/actions/store/timeline"
	"ringside/backends/base/human"
	"ringside/backends/base/safe"
)

// Ledger is a ledger that opens in the background, so that the first frame does not wait
// for the disk. Its methods block until it is open and return the error if opening failed.
type Ledger struct {
	since  time.Time
	limit  time.Duration // for opening it, so that a hung disk cannot hang Ringside
	ready  chan struct{}
	ledger *ledger.Ledger
	err    error
}

// OpenLedger opens an account's ledger. It gives up soon, since a rollback may be waiting to run without it.
func OpenLedger(open func(context.Context, string) (*ledger.Ledger, error), path string) *Ledger {
	return openInBackground(10*time.Second, func(ctx context.Context) (*ledger.Ledger, error) { return open(ctx, path) })
}

// OpenTemporaryLedger opens a ledger for a simulated fleet, with its holds and events. No rollback waits for
// it, so it outlasts a busy disk, on which creating one file can take many seconds.
func OpenTemporaryLedger(path string, holds []actions.Hold, events []timeline.Event) *Ledger {
	return openInBackground(time.Minute, func(ctx context.Context) (*ledger.Ledger, error) {
		l, err := ledger.OpenTemporary(ctx, path)
		for i := 0; i < len(holds) && err == nil; i++ {
			err = l.Hold(ctx, holds[i])
		}
		if err == nil && len(events) > 0 {
			err = l.Record(ctx, events...)
		}
		return l, err
	})
}

func openInBackground(limit time.Duration, open func(context.Context) (*ledger.Ledger, error)) *Ledger {
	p := &Ledger{since: time.Now(), limit: limit, ready: make(chan struct{})}
	safe.Go("open the ledger", func() {
		defer close(p.ready)
		p.ledger, p.err = open(context.Background())
	})
	return p
}

// Opened waits until the ledger is open.
func (p *Ledger) Opened(ctx context.Context) (*ledger.Ledger, error) {
	select {
	case <-p.ready:
	case <-ctx.Done():
		return nil, ctx.Err()
	case <-time.After(time.Until(p.since.Add(p.limit))):
		select {
		case <-p.ready: // it opened in time, though the deadline has since passed
		default:
			return nil, fmt.Errorf("%w: it did not open within %v; its disk is very busy, or hangs", actions.ErrBrokenLedger, human.Span(p.limit))
		}
	}
	if p.err != nil {
		return nil, p.err
	}
	return p.ledger, nil
}

// with calls f with the ledger once it is open.
func with[T any](ctx context.Context, p *Ledger, f func(actions.Ledger) (T, error)) (T, error) {
	l, err := p.Opened(ctx)
	if err != nil {
		var none T
		return none, err
	}
	return f(l)
}

// do is like with, for calls that return only an error.
func (p *Ledger) do(ctx context.Context, f func(actions.Ledger) error) error {
	l, err := p.Opened(ctx)
	if err != nil {
		return err
	}
	return f(l)
}

func (p *Ledger) Begin(ctx context.Context, run actions.RunRecord) error {
	return p.do(ctx, func(l actions.Ledger) error { return l.Begin(ctx, run) })
}

func (p *Ledger) Adopt(ctx context.Context, id string, actor actions.Actor, ok actions.Approval, back bool) (actions.RunRecord, error) {
	return with(ctx, p, func(l actions.Ledger) (actions.RunRecord, error) { return l.Adopt(ctx, id, actor, ok, back) })
}

func (p *Ledger) Step(ctx context.Context, run string, steps ...actions.StepRecord) error {
	return p.do(ctx, func(l actions.Ledger) error { return l.Step(ctx, run, steps...) })
}

func (p *Ledger) SaveLog(ctx context.Context, run string, step int, lines []string) error {
	return p.do(ctx, func(l actions.Ledger) error { return l.SaveLog(ctx, run, step, lines) })
}

func (p *Ledger) End(ctx context.Context, run string, status actions.Status, message string, at time.Time) error {
	return p.do(ctx, func(l actions.Ledger) error { return l.End(ctx, run, status, message, at) })
}

func (p *Ledger) Run(ctx context.Context, id string) (actions.RunRecord, error) {
	return with(ctx, p, func(l actions.Ledger) (actions.RunRecord, error) { return l.Run(ctx, id) })
}

func (p *Ledger) Runs(ctx context.Context, q actions.RunQuery) ([]actions.RunRecord, error) {
	return with(ctx, p, func(l actions.Ledger) ([]actions.RunRecord, error) { return l.Runs(ctx, q) })
}

func (p *Ledger) Locks(ctx context.Context) ([]actions.Lock, error) {
	return with(ctx, p, func(l actions.Ledger) ([]actions.Lock, error) { return l.Locks(ctx) })
}

func (p *Ledger) Hold(ctx context.Context, h actions.Hold) error {
	return p.do(ctx, func(l actions.Ledger) error { return l.Hold(ctx, h) })
}

func (p *Ledger) Release(ctx context.Context, h actions.Hold, by string) error {
	return p.do(ctx, func(l actions.Ledger) error { return l.Release(ctx, h, by) })
}

func (p *Ledger) Holds(ctx context.Context) ([]actions.Hold, error) {
	return with(ctx, p, func(l actions.Ledger) ([]actions.Hold, error) { return l.Holds(ctx) })
}

func (p *Ledger) Acknowledge(ctx context.Context, a actions.Ack) error {
	return p.do(ctx, func(l actions.Ledger) error { return l.Acknowledge(ctx, a) })
}

func (p *Ledger) Unacknowledge(ctx context.Context, a actions.Ack, by string) error {
	return p.do(ctx, func(l actions.Ledger) error { return l.Unacknowledge(ctx, a, by) })
}

func (p *Ledger) Acks(ctx context.Context) ([]actions.Ack, error) {
	return with(ctx, p, func(l actions.Ledger) ([]actions.Ack, error) { return l.Acks(ctx) })
}

func (p *Ledger) MissedSwitches(ctx context.Context) ([]actions.MissedSwitch, error) {
	return with(ctx, p, func(l actions.Ledger) ([]actions.MissedSwitch, error) { return l.MissedSwitches(ctx) })
}

func (p *Ledger) SetMissedSwitches(ctx context.Context, service string, list []actions.MissedSwitch) error {
	return p.do(ctx, func(l actions.Ledger) error { return l.SetMissedSwitches(ctx, service, list) })
}

func (p *Ledger) Record(ctx context.Context, events ...timeline.Event) error {
	l, err := p.Opened(ctx)
	if err != nil {
		return err
	}
	return l.Record(ctx, events...)
}

func (p *Ledger) Events(ctx context.Context, q timeline.Query) ([]timeline.Event, error) {
	l, err := p.Opened(ctx)
	if err != nil {
		return nil, err
	}
	return l.Events(ctx, q)
}

func (p *Ledger) Observations(ctx context.Context, after int64, keys ...string) ([]timeline.Event, int64, error) {
	l, err := p.Opened(ctx)
	if err != nil {
		return nil, after, err
	}
	return l.Observations(ctx, after, keys...)
}

// Close waits until the ledger is open and then closes it.
func (p *Ledger) Close() error {
	if _, err := p.Opened(context.Background()); err != nil {
		return nil // already reported to any caller that used the ledger
	}
	return p.ledger.Close()
}
