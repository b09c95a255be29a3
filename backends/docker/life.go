package docker

import (
	"cmp"
	"context"
	"strings"
	"time"

	"github.com/moby/moby/api/types/events"
)

// Life is when a container was created, started and stopped. An unknown time is zero.
type Life struct {
	Created, FirstStart time.Time
	LastStop, LastStart time.Time // of its latest restart
	Starts              int       // 0 if unknown
}

// Life returns what an inspection shows. An engine forgets the first start once a container has stopped.
func (c *Container) Life() Life {
	l := Life{Created: c.Created, LastStart: c.Started}
	if c.Finished.IsZero() {
		l.FirstStart = c.Started
	} else if c.Finished.Before(c.Started) {
		l.LastStop = c.Finished
	}
	return l
}

// RecallLife returns that of a container that may be gone. id may be the beginning of its ID.
// An engine remembers only its latest events, so found is often false.
func (e *Engine) RecallLife(ctx context.Context, id string) (l Life, found bool) {
	now, err := e.Now(ctx)
	if err != nil {
		return l, false
	}

	past, _ := e.readPastEvents(ctx, id, time.Unix(1, 0), now, "create", "start", "die") // then nothing is found
	var stopped time.Time
	for _, m := range past {
		at := time.Unix(0, m.TimeNano)
		switch {
		case !strings.HasPrefix(m.Actor.ID, id):
		case m.Action == events.ActionCreate:
			l.Created = at
		case m.Action == events.ActionDie:
			stopped = at
		case m.Action == events.ActionStart:
			l.Starts++
			l.FirstStart = cmp.Or(l.FirstStart, at)
			l.LastStop, l.LastStart = stopped, at
		}
	}
	return l, !l.Created.IsZero() && !l.FirstStart.IsZero()
}

// FirstOutput returns the time of the oldest line in a container's log, or zero.
func (e *Engine) FirstOutput(ctx context.Context, id string) (first time.Time) {
	ctx, cancel := context.WithTimeout(ctx, answerLimit)
	defer cancel()

	_ = e.Logs(ctx, id, LogOptions{}, func(line LogLine) { // a log that cannot be read has no lines
		if first.IsZero() {
			first = line.At
		}
		cancel()
	})
	return first
}
