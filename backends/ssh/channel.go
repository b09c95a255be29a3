package ssh

import (
	"context"
	"errors"
	"strings"
	"time"

	gossh "golang.org/x/crypto/ssh"

	"ringside/backends/base/bound"
	"ringside/backends/base/retry"
	"ringside/backends/base/safe"
)

// channel is a session or a forwarded connection. Its owner must release conn.
type channel struct {
	gossh.Channel
	requests <-chan *gossh.Request
	conn     *conn
}

// open opens a channel on the current connection. That may have died unnoticed. Nothing has been
// sent at this point, so it is safe to retry once on a new one.
func (l *link) open(ctx context.Context, kind string, payload []byte) (ch *channel, err error) {
	for range 2 {
		var c *conn
		if c, err = l.acquire(ctx); err != nil {
			return nil, err
		}
		if ch, err = c.open(ctx, kind, payload); err == nil {
			bound.Progress(ctx)
			l.tracked.NoteResponse(ctx)
			return ch, nil
		}

		hasDied := l.current() != c
		c.release()
		if !hasDied || ctx.Err() != nil {
			break
		}
	}
	return nil, err
}

// open retires the connection if it is to blame for a failure.
func (c *conn) open(ctx context.Context, kind string, payload []byte) (*channel, error) {
	waiting, cancel := context.WithTimeout(ctx, max(loginLimit, c.link.settings.Timeout))
	defer cancel()

	ch := &channel{conn: c}
	opened := make(chan error)
	safe.Go("ssh channel", func() {
		var err error
		ch.Channel, ch.requests, err = c.OpenChannel(kind, payload)
		select {
		case opened <- err:
		case <-waiting.Done():
			if err == nil {
				ch.Close()
				gossh.DiscardRequests(ch.requests)
			}
		}
	})

	select {
	case err := <-opened:
		if err == nil {
			return ch, nil
		}
		if !isRejected(err) {
			c.retireAsLost()
			return nil, lost(err)
		}
		if kind == "session" && c.abandoned.Load()+c.streams.Load() > 0 { // those have taken its place, and keep this connection
			c.retire()
		}
		return nil, err
	case <-waiting.Done():
	}

	switch {
	case errors.Is(ctx.Err(), context.Canceled):
		return nil, ctx.Err()
	case kind == "session":
		c.retireAsLost()
	case ctx.Err() != nil:
		safe.Go("ssh check", func() { c.check() })
	case c.check():
		return nil, errSilentSocket
	}
	return nil, noAnswer(false)
}

// openSession waits for its turn if the server allows fewer sessions than sshd does by default.
// The caller holds a slot of l.sessions.
func (l *link) openSession(ctx context.Context) (*channel, error) {
	const tries = 8

	pause := retry.Backoff{Min: 20 * time.Millisecond, Max: time.Second}
	for try := 1; ; try++ {
		ch, err := l.open(ctx, "session", nil)
		if isRejected(err) {
			l.fewSessions.Store(true)
			if unused := l.takeReadySession(); unused != nil {
				unused.discard()
				continue
			}
		}

		isAlone := try > 1 && len(l.sessions) == 1
		if !isRejected(err) || isAlone || try >= tries || !pause.Wait(ctx) {
			return ch, err
		}
	}
}

// exec starts a command. If the server is known to accept commands, it does not wait for the
// reply, so that the input travels in the same round trip.
func (ch *channel) exec(command string) error {
	c := ch.conn
	if c.isMaster || c.link.jump != nil {
		for _, variable := range c.link.settings.environment() {
			name, value, _ := strings.Cut(variable, "=")
			_, _ = ch.SendRequest("env", false, gossh.Marshal(struct{ Name, Value string }{name, value})) // the next request fails too
		}
	}

	wantReply := !c.runsCommands.Load()
	accepted, err := ch.SendRequest("exec", wantReply, gossh.Marshal(struct{ Command string }{command}))
	if err != nil {
		return err
	}
	if wantReply && !accepted {
		return errors.New("the server does not run commands")
	}
	c.runsCommands.Store(true)
	return nil
}

var signalNumbers = map[string]int{"HUP": 1, "INT": 2, "QUIT": 3, "ILL": 4, "ABRT": 6, "FPE": 8, "KILL": 9, "SEGV": 11, "PIPE": 13, "ALRM": 14, "TERM": 15}

// awaitExit waits until the session is closed, and returns the exit code as a shell reports it.
func (ch *channel) awaitExit() (code int, err error) {
	err = &gossh.ExitMissingError{}
	for r := range ch.requests {
		var status struct{ Code uint32 }
		var signal struct {
			Name string
			Rest []byte `ssh:"rest"`
		}

		switch {
		case r.Type == "exit-status" && gossh.Unmarshal(r.Payload, &status) == nil:
			code, err = int(status.Code), nil
		case r.Type == "exit-signal" && gossh.Unmarshal(r.Payload, &signal) == nil:
			code, err = 128+signalNumbers[signal.Name], nil
		default:
			_ = r.Reply(false, nil) // a keepalive
		}
	}
	return code, err
}
