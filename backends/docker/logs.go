package docker

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/containerd/errdefs"
	"github.com/moby/moby/client"

	"ringside/backends/base/evidence"
	"ringside/backends/base/redact"
	"ringside/backends/base/retry"
	"ringside/backends/base/safe"
	"ringside/backends/base/sanitize"
	"ringside/backends/fleet"
)

// ErrNoLog means that a container's log driver cannot be read, so retrying is useless.
var ErrNoLog = errors.New("no log")

// Logs reads a container's log and calls line for each complete line, with the container's own
// secrets masked. It returns nil at the end of the log, or when ctx is done in follow mode.
// If neither stream is selected, both are read.
//
// In follow mode, a dead engine looks the same as a quiet container, so Logs pings the
// engine periodically and returns an error if it stops responding.
func (e *Engine) Logs(ctx context.Context, id string, o LogOptions, line func(LogLine)) error {
	cl, err := e.open()
	if err != nil {
		return err
	}
	if err := e.checkID(id); err != nil {
		return err
	}
	asked := ctx
	if o.Follow {
		var cancel context.CancelCauseFunc
		ctx, cancel = context.WithCancelCause(ctx)
		defer cancel(nil)
		safe.Go("liveness check for "+e.Name(), func() { e.expectLife(ctx, cl, "follow the log", cancel) })
	}
	op := "read the log of " + id
	in, err := cl.ContainerInspect(ctx, id, client.ContainerInspectOptions{})
	if err != nil {
		return e.fail(op, cause(ctx, err))
	}
	hide := e.readMask(ctx, in.Container, listSettingsFiles(in.Container)...)
	both := !o.Stdout && !o.Stderr
	tail := "all"
	if o.Tail > 0 {
		tail = strconv.Itoa(o.Tail)
	}
	r, err := cl.ContainerLogs(ctx, id, client.ContainerLogsOptions{
		ShowStdout: o.Stdout || both, ShowStderr: o.Stderr || both,
		Since: unix(o.Since), Until: unix(o.Until), Tail: tail,
		Follow: o.Follow, Timestamps: true,
	})
	if err != nil {
		if o.Follow && asked.Err() != nil {
			return nil
		}
		if h := in.Container.HostConfig; h != nil && (h.LogConfig.Type == "none" || errdefs.IsNotImplemented(err)) {
			return &fleet.Error{Where: "engine " + e.spec.Name, Op: op, Err: ErrNoLog, Why: "its log driver, " + sanitize.Line(h.LogConfig.Type) + ", keeps no log on the engine"}
		}
		return e.fail(op, cause(ctx, err))
	}
	defer r.Close()
	read := demux
	if in.Container.Config != nil && in.Container.Config.Tty {
		read = raw
	}
	err = read(r, func(l LogLine) {
		if masked := hide(l.Text); masked != l.Text {
			l.plain = l.Text
			l.Text = masked
		}
		line(l)
	})
	if o.Follow && asked.Err() != nil {
		return nil
	}
	return e.fail(op, cause(ctx, err))
}

// Ping interval and timeout during long-running calls.
const (
	lifePause = 3 * time.Second
	lifeLimit = 5 * time.Second
)

// expectLife cancels a call if the engine stops responding.
func (e *Engine) expectLife(ctx context.Context, cl client.APIClient, op string, cancel context.CancelCauseFunc) {
	for retry.Sleep(ctx, lifePause) == nil {
		limited, done := context.WithTimeout(ctx, lifeLimit)
		_, err := cl.Ping(limited, client.PingOptions{})
		done()
		if err != nil && ctx.Err() == nil {
			cancel(e.fail(op, err))
			return
		}
	}
}

// unix formats t for the API, or returns "" for the zero time.
func unix(t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return fmt.Sprintf("%d.%09d", t.Unix(), t.Nanosecond())
}

// LastLog returns the tail of a container's log for archiving, limited to the given number
// of lines and about size bytes, and also masks whatever looks like a secret. On error,
// it also returns the lines read so far.
func (e *Engine) LastLog(ctx context.Context, id string, lines, size int) ([]LogLine, error) {
	var out []LogLine
	held := 0
	err := e.Logs(ctx, id, LogOptions{Tail: lines}, func(l LogLine) {
		out, held = append(out, l), held+len(l.Text)
		for len(out) > lines || held > size && len(out) > 1 {
			held -= len(out[0].Text)
			out = out[1:]
		}
	})
	texts := make([]string, len(out))
	for i, l := range out {
		texts[i] = l.Text
	}
	texts = redact.LogLines(texts) // before truncating, or part of a secret could leak
	for i, l := range out {
		l.Text = texts[i]
		if over := len(l.Text) - size; over > 0 {
			l.Text, l.Cut = strings.ToValidUTF8(l.Text[:size], ""), l.Cut+over
		}
		out[i] = l
	}
	return out, err
}

// FailureLog returns the end of the log of a container that has failed. Users may be waiting, so it
// returns a few lines if a megabyte takes long, and goes on reading. If not even those arrive before
// the deadline of ctx, the result says so, beside the error.
func (e *Engine) FailureLog(ctx context.Context, id string) (evidence.Output, error) {
	const fewLines = 100

	few, err := e.LastLog(ctx, id, fewLines, evidence.MaxSize)
	c, unread := e.Get(ctx, id)
	textOf := func(log []LogLine) (lines []string) {
		if unread == nil {
			log = upToCrash(log, c)
		}
		for _, l := range log {
			lines = append(lines, l.Text)
		}
		return lines
	}
	if isLate := err != nil && errors.Is(ctx.Err(), context.DeadlineExceeded); isLate {
		return evidence.Output{Lines: textOf(few), Unread: evidence.Container{Engine: e.spec.Name, Name: id}}, err
	}
	if err != nil || len(few) < fewLines {
		return evidence.Output{Lines: textOf(few)}, err
	}

	return extendLog(ctx, textOf(few), func(ctx context.Context) []string {
		more, err := e.LastLog(ctx, id, evidence.MaxLines, evidence.MaxSize)
		if err != nil || len(more) < len(few) || more[len(more)-1].At.Before(few[len(few)-1].At) { // it lacks the end
			return nil
		}
		return textOf(more)
	}), nil
}

// extendLog replaces a few lines with those of readMore, now or through More.
func extendLog(ctx context.Context, few []string, readMore func(context.Context) []string) evidence.Output {
	const patience, limit = 2 * time.Second, 15 * time.Second

	result := make(chan []string, 1)
	safe.Go("read a failed container's log", func() {
		defer close(result)
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), limit)
		defer cancel()
		result <- readMore(ctx)
	})

	select {
	case more := <-result:
		if more == nil {
			return evidence.Output{Lines: few}
		}
		return evidence.Output{Lines: more}
	case <-ctx.Done():
	case <-time.After(patience):
	}
	return evidence.Output{Lines: few, More: result}
}

// KeepLog passes a failed container's log on as evidence, or else that it came too late.
func (e *Engine) KeepLog(ctx context.Context, id, source string) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 3*time.Second) // the failure may be a timeout
	defer cancel()
	log, _ := e.FailureLog(ctx, id)
	log.Source = source
	evidence.Keep(ctx, log)
}

// upToCrash leaves out what a container has printed since Docker restarted it a moment ago.
func upToCrash(log []LogLine, c *Container) []LogLine {
	const moment = 10 * time.Second
	if c.Restarts == 0 || c.State != Running || c.Finished.IsZero() {
		return log
	}

	between := c.Finished.Add(c.Started.Sub(c.Finished) / 2) // lines are stamped by another process
	restart := slices.IndexFunc(log, func(l LogLine) bool { return l.At.After(between) })
	if restart <= 0 || log[len(log)-1].At.Sub(c.Started) > moment {
		return log
	}
	return log[:restart]
}
