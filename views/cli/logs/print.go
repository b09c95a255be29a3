package logs

import (
	"cmp"
	"context"
	"errors"
	"io"
	"strings"
	"time"

	"ringside/backends/logs"
	"ringside/views/cli"
)

// logRow is one log line. With --output json each row is an object on its own line, so that
// a followed log can be parsed as it streams.
type logRow struct {
	At        time.Time `json:"at"`
	Engine    string    `json:"engine"`
	Container string    `json:"container"`
	Stream    string    `json:"stream"` // stdout, stderr
	Text      string    `json:"text"`
	CutBytes  int       `json:"cut_bytes"` // bytes dropped from an overlong line
}

// printer prints each line to the stream that it came from.
type printer struct {
	*cli.App
	hasNames, hasTimes bool
	hasUntil           bool
}

func (p printer) print(l logs.Line) error {
	if l.Log.Kind == logs.KindContainer { // like docker logs, but for the container's own secrets
		l = l.Revealed()
	}
	out, stream := io.Writer(p.Out), "stdout"
	if l.IsStderr {
		out, stream = p.Err, "stderr"
	}
	if p.Flags.Output == "json" {
		b, err := cli.PlainJSON(logRow{l.At, l.Log.Of.Scope, l.Log.Of.Name, stream, l.Text, l.Cut})
		if err == nil {
			_, err = p.Out.Write(append(b, '\n'))
		}
		return err
	}

	var b strings.Builder
	if p.hasNames {
		b.WriteString(l.Log.Name + " | ")
	}
	if p.hasTimes {
		b.WriteString(l.At.Format(time.RFC3339Nano) + " ")
	}
	_, err := io.WriteString(out, b.String()+l.Body()+"\n")
	return err
}

// printPast prints the lines that exist, in time order.
func (p printer) printPast(ctx context.Context, feeds []logs.Feed) error {
	unread, err := logs.Merge(ctx, feeds, p.print)
	return cmp.Or(err, errors.Join(unread...))
}

// followOne needs no merging, so it reads the old lines and the new ones in one request. It says why it ends,
// unless the user has asked for that end.
func (p printer) followOne(ctx context.Context, feed logs.Feed) error {
	var lost error
	isEndless := feed.IsLive() && !p.hasUntil
	report := func(e logs.Event) {
		if lost = e.Err; e.Change == logs.Ended && isEndless {
			p.Complain("the log of %s has ended: its container has stopped, and has not started again", e.Log.Name)
		}
	}
	err := logs.Follower{Each: p.print, Report: report}.Run(ctx, []logs.Feed{feed})
	return cmp.Or(err, lost)
}

// followAll reports the end of each log at once, because the others may continue for days.
func (p printer) followAll(ctx context.Context, feeds []logs.Feed) error {
	code := cli.ExitDone
	report := func(e logs.Event) {
		if e.Change == logs.Lost {
			code = cli.ExitFailed
			p.Complain("lost the log of %s: %v", e.Log.Name, e.Err)
		} else {
			p.Complain("the log of %s has ended", e.Log.Name)
		}
	}
	err := logs.Follower{Each: p.print, Report: report}.Run(ctx, feeds)
	return cmp.Or(err, cli.ExitQuietly(code))
}
