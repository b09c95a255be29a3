package ssh

import (
	"time"

	"ringside/backends/base/safe"
)

// Opening a session is half of what a short script costs. So a repeatable script opens the session
// for the next one, which is closed if none follows soon.
const readyTime = 3 * time.Second

// takeReadySession returns a session that was opened ahead, or nil. The connection may have died since.
func (l *link) takeReadySession() *channel {
	select {
	case ch := <-l.ready:
		return ch
	default:
		return nil
	}
}

// prepareSession opens a session ahead, if the connection is one of those that serve an engine or a
// proxy. A host of a large fleet seldom gets a second script.
func (l *link) prepareSession(c *conn) {
	const reserved = 2 // slots for other scripts

	if c.forwards.Load() == 0 || l.fewSessions.Load() || len(l.sessions) >= maxSessions-reserved {
		return
	}
	select {
	case l.sessions <- struct{}{}:
	default:
		return
	}

	safe.Go("ssh session", func() {
		defer func() { <-l.sessions }()
		ch, err := l.open(l.pool.ctx, "session", nil)
		if isRejected(err) {
			l.fewSessions.Store(true)
		}
		if err != nil {
			return
		}

		select {
		case l.ready <- ch:
		case <-l.pool.ctx.Done():
		case <-time.After(readyTime):
			ch.discard()
		}
	})
}

func (ch *channel) discard() {
	ch.Close()
	ch.conn.release()
}
