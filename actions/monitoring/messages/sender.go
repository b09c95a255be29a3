package messages

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"time"

	"ringside/actions/monitoring/alerts"
	"ringside/backends/base/records"
	"ringside/backends/fleet"
	"ringside/backends/notify"
)

// KindReceiver is what problems and checks call an entry of "notify:".
const KindReceiver = "receiver"

// Pauses after a failed delivery.
const (
	shortestPause     = 15 * time.Second
	longestPause      = time.Minute
	longestRetryAfter = 10 * time.Minute
)

// Sender keeps one receiver informed. It is not safe for concurrent use.
type Sender struct {
	Receiver fleet.Receiver
	Send     func(context.Context, notify.Message) error
	File     string
	Team     *Team // nil without one

	outbox outbox
	saved  []byte

	failure error // of the last attempt, while its message is still due
	pause   time.Duration
	retryAt time.Time
}

// Outcome is a sender's state after an update.
type Outcome struct {
	Undelivered error
	DueSince    time.Time // of that message
	Unsaved     error
}

// Load reads what an earlier process has left.
func (s *Sender) Load() error {
	if err := records.Load(s.File, &s.outbox); err != nil && !errors.Is(err, fs.ErrNotExist) {
		s.outbox = outbox{}
		return err
	}
	return nil
}

// Update sends a message if one is due. A full disk does not prevent that.
func (s *Sender) Update(ctx context.Context, d *alerts.Digest, now time.Time) Outcome {
	if s.Team != nil && !s.Team.takeTurn(ctx, &s.outbox) {
		s.failure = nil
		return Outcome{Unsaved: s.save(ctx)}
	}

	s.outbox.update(d, s.Receiver, now)
	due := s.outbox.nextDue(now)
	if due.IsZero() {
		s.failure = nil
	} else if !now.Before(due) && !now.Before(s.retryAt) {
		s.deliver(ctx, now)
	}
	return Outcome{Undelivered: s.failure, DueSince: due, Unsaved: s.save(ctx)}
}

func (s *Sender) deliver(ctx context.Context, now time.Time) {
	s.failure = s.Send(ctx, s.outbox.compose())
	if s.failure == nil {
		s.outbox.markSent(now)
		s.pause = 0
		return
	}

	s.pause = min(max(2*s.pause, shortestPause), longestPause)
	if refusal, ok := errors.AsType[*notify.Refusal](s.failure); ok {
		s.pause = max(s.pause, min(refusal.RetryAfter, longestRetryAfter))
	}
	s.retryAt = now.Add(s.pause)
}

func (s *Sender) save(ctx context.Context) error {
	text, err := json.Marshal(s.outbox)
	if err != nil {
		return err
	}
	if s.Team != nil {
		s.Team.publish(ctx, string(text))
	}

	if bytes.Equal(text, s.saved) {
		return nil
	}
	if err := records.Save(s.File, records.Text(text)); err != nil { // a Digest is redacted already
		return err
	}
	s.saved = text
	return nil
}
