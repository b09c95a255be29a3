package ssh

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"strings"
	"sync"
	"time"

	"ringside/backends/base/bound"
	"ringside/backends/base/safe"
	"ringside/backends/base/shellquote"
)

// Script is a POSIX shell script to run on a host.
type Script struct {
	Name       string // one word; the host's process list shows "ringside-NAME"
	Text       string
	Args       []string  // $1, $2 and so on; they need no quoting
	Input      io.Reader // nil for none
	Limit      int       // maximum bytes of output to read; 0 means DefaultLimit
	Sudo       bool      // run it as root; sudo must not ask for a password
	Repeatable bool      // it is safe to run twice, and has no Input
	Private    bool      // its arguments may hold secrets, which matters if it is Repeatable

	Stream io.Writer // if set, gets the output as it arrives, and Result.Out stays empty
}

// DefaultLimit bounds the output of a script that sets no limit.
const DefaultLimit = 256 << 10

// Result is the outcome of a script. Its text is raw host output: clean it before displaying
// it.
type Result struct {
	Code   int // exit code; -1 if Cut is set
	Out    []byte
	Stderr string
	Cut    bool          // the output reached its limit, and the script was abandoned
	Delay  time.Duration // time from the request to the first output; 0 if not measured
}

// command returns a text that means the same in any login shell. The script
// is sent as the first line of stdin, and is not run if that line is truncated.
func (s Script) command() string {
	command := `sh -c 'IFS= read -r s && eval "$(printf %b "$s")"' ringside-` + s.Name
	if s.Sudo {
		return sudo + command
	}
	return command
}

// inline returns a command that holds the script. That saves a round trip, because sshd accepts no
// input before the command has started. It is "" unless the script may appear in the process list.
func (s Script) inline() string {
	const longest = 4 << 10

	if !s.Repeatable || s.Private || s.Sudo {
		return ""
	}

	var escaped strings.Builder
	for _, b := range []byte(s.withArgs()) {
		if b < ' ' || b > '~' || strings.IndexByte(`'!\`, b) >= 0 { // what some shell reads within quotes
			fmt.Fprintf(&escaped, `\0%03o`, b)
		} else {
			escaped.WriteByte(b)
		}
	}
	if escaped.Len() > longest {
		return ""
	}
	return `sh -c 'eval "$(printf %b "$1")"' ringside-` + s.Name + " '" + escaped.String() + "'"
}

const sudo = "sudo -n -H "

// AsRoot wraps a job's command in sudo. The command goes ahead of the job's input, and not in an
// argument, because sudo logs those and a command may contain a password.
func AsRoot(command string) string {
	return "{ printf %s " + shellquote.Join(asLine(command)) + "; cat; } 2>/dev/null | " + Script{Name: "job", Sudo: true}.command()
}

// asLine encodes a script for the command that reads it.
func asLine(script string) string {
	return strings.NewReplacer(`\`, `\\`, "\n", `\n`).Replace(script) + "\n"
}

func (s Script) withArgs() string {
	text := "set --"
	for _, arg := range s.Args {
		text += " " + shellquote.Quote(arg)
	}
	return text + "\n" + s.Text
}

func (s Script) stdin() io.Reader {
	text := asLine(s.withArgs())
	if s.Input == nil {
		return strings.NewReader(text)
	}
	return io.MultiReader(strings.NewReader(text), s.Input)
}

// Run runs a script and waits for it. A nonzero exit code is not an error. When ctx is
// done, Run returns immediately, but the script may keep running: use a Job for anything
// that has to be stopped or found again.
func (h *Host) Run(ctx context.Context, s Script) (Result, error) {
	l, err := h.currentLink(ctx)
	if err != nil {
		return Result{}, h.fail(s.Name, err)
	}

	select {
	case l.sessions <- struct{}{}:
		defer func() { <-l.sessions }()
	case <-ctx.Done():
		return Result{}, h.fail(s.Name, ctx.Err())
	}
	out := &capture{limit: cmp.Or(s.Limit, DefaultLimit), stream: s.Stream, full: make(chan struct{})}
	stderr := bound.NewOutput(16 << 10)
	r, err := l.runShared(ctx, s, out, stderr)
	if errors.Is(err, ErrUnshared) {
		r, err = l.runProgram(ctx, s, out, stderr)
	}
	if err == nil {
		bound.Progress(ctx)
		l.tracked.NoteResponse(ctx)
	}

	r.Out, r.Cut, _ = out.state()
	if r.Stderr = stderr.String(); r.Cut {
		r.Code, err = -1, nil
	}
	return r, h.fail(s.Name, err)
}

// Output runs a script that is expected to succeed, and returns what it printed.
func (h *Host) Output(ctx context.Context, s Script) ([]byte, error) {
	r, err := h.Run(ctx, s)
	if err != nil {
		return nil, err
	}
	return r.Out, h.Check(s, r)
}

// Check returns an error unless the script exited with code 0.
func (h *Host) Check(s Script, r Result) error {
	switch {
	case r.Cut:
		return h.fail(s.Name, bound.Exceeded(int64(len(r.Out)), ""))
	case r.Code == noSuchFile:
		return h.fail(s.Name, &reason{Trouble: Failed, Why: lastLine(r.Stderr), Err: fs.ErrNotExist})
	case r.Code != 0:
		return h.fail(s.Name, errors.New(cmp.Or(lastLine(r.Stderr), lastLine(string(r.Out)), fmt.Sprint("exit code ", r.Code))))
	}
	return nil
}

func (l *link) runShared(ctx context.Context, s Script, out *capture, stderr io.Writer) (Result, error) {
	l.tracked.NoteRequest(ctx)
	if s.Repeatable {
		if session := l.takeReadySession(); session != nil {
			r, err := l.runInSession(ctx, session, s, out, stderr)
			if _, _, first := out.state(); reasonOf(err).Trouble != Lost || !first.IsZero() {
				return r, err
			}
		}
	}

	session, err := l.openSession(ctx)
	if err != nil {
		return Result{}, err
	}
	return l.runInSession(ctx, session, s, out, stderr)
}

func (l *link) runInSession(ctx context.Context, session *channel, s Script, out *capture, stderr io.Writer) (r Result, err error) {
	if s.Repeatable {
		l.prepareSession(session.conn)
	}
	defer session.conn.release()

	var code int
	began := time.Now()
	done := make(chan error, 1)
	safe.Go("ssh script", func() {
		var err error
		code, err = session.run(s, out, stderr)
		done <- err
	})

	select {
	case err = <-done:
		r.Code = code
		if err != nil {
			session.conn.retireAsLost()
			err = lost(err)
		}
	case <-out.full:
		err = context.Canceled
		session.abandon(done)
	case <-ctx.Done():
		err = ctx.Err()
		session.abandon(done)
	}

	if _, _, first := out.state(); !first.IsZero() {
		r.Delay = first.Sub(began)
	}
	return r, err
}

func (ch *channel) run(s Script, stdout, stderr io.Writer) (code int, err error) {
	var wg safe.Group
	wg.Go("ssh output", func() { ch.receive(stdout, stderr) })
	wg.Go("ssh exit", func() { code, err = ch.awaitExit() })

	command, input := s.command(), s.stdin()
	if inline := s.inline(); inline != "" && ch.conn.forwards.Load() > 0 { // see prepareSession
		command, input = inline, strings.NewReader("")
	}
	if ch.exec(command) == nil {
		_, _ = io.Copy(ch, input) // a script may exit before it has read everything
		_ = ch.CloseWrite()
	} else {
		ch.Close() // awaitExit reports that there was no exit
	}
	wg.Wait()
	return code, err
}

// abandon closes a session that has not ended. sshd counts it against its limit until the script
// ends, so the connection is dropped too, unless others keep it open anyway and it has room.
func (ch *channel) abandon(done <-chan error) {
	const room = 2 // between maxSessions and sshd's limit

	c := ch.conn
	if c.abandoned.Add(1) > room || c.forwards.Load() == 0 {
		c.retire()
	}
	safe.Go("ssh script", func() {
		ch.Close()
		<-done
		c.abandoned.Add(-1)
	})
}

// capture keeps output up to a limit, and closes its "full" channel if the limit is
// exceeded.
type capture struct {
	limit  int
	stream io.Writer // gets the output instead of b; may be nil
	full   chan struct{}

	mu    sync.Mutex
	b     []byte
	size  int
	cut   bool
	first time.Time
}

func (c *capture) Write(p []byte) (int, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.first.IsZero() {
		c.first = time.Now()
	}
	n := min(len(p), c.limit-c.size)
	if c.size += n; c.stream != nil && n > 0 {
		_, _ = c.stream.Write(p[:n]) // the script keeps running even if the write fails
	} else {
		c.b = append(c.b, p[:n]...)
	}
	if n < len(p) && !c.cut {
		c.cut = true
		close(c.full)
	}
	return len(p), nil
}

func (c *capture) state() (b []byte, cut bool, first time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.b[:len(c.b):len(c.b)], c.cut, c.first
}
