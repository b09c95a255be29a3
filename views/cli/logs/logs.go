// Package logs prints the logs of containers, for the commands of containers and of services.
package logs

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"ringside/backends/base/bound"
	"ringside/backends/base/human"
	"ringside/backends/base/safe"
	"ringside/backends/docker"
	"ringside/backends/logs"
	"ringside/views/cli"
)

// Options holds the flags of a command that prints logs.
type Options struct {
	follow, timestamps bool
	tail               int
	since, until       string

	began time.Time // set by Check
}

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

// Flags adds the flags to a command.
func (o *Options) Flags(c *cobra.Command) {
	f := c.Flags()
	f.BoolVarP(&o.follow, "follow", "f", false, "follow new lines, also through a restart or an update")
	f.IntVarP(&o.tail, "tail", "n", -1, "only the last `LINES` of each container; -1 for all")
	f.StringVar(&o.since, "since", "", "only lines since this time: 10m, 2h, 2026-11-23 or 2026-11-23T14:05:00+09:00")
	f.StringVar(&o.until, "until", "", "only lines up to this time")
	f.BoolVarP(&o.timestamps, "timestamps", "t", false, "show timestamps")
}

// Check validates the flags. Call it before Print or PrintService.
func (o *Options) Check(a *cli.App) (err error) {
	if a.Flags.Output == "yaml" {
		return cli.Usagef("logs cannot be printed as YAML; use text or --output json")
	}
	o.began = time.Now()
	_, err = o.window(o.began)
	return err
}

// clockLimit is how long an engine may take to tell its time.
const clockLimit = 5 * time.Second

// onEngine returns a time of this machine by an engine's clock, which dates the lines of its logs.
func onEngine(ctx context.Context, a *cli.App, engine string, t time.Time) time.Time {
	e, isKnown := a.Engine(engine)
	if !isKnown {
		return t
	}
	if _, isRead := e.KnownClockAhead(); !isRead {
		ctx, cancel := bound.Silence(ctx, clockLimit)
		defer cancel()
		_, _ = e.Now(ctx) // reading the log reports an engine that does not answer
	}
	ahead, _ := e.KnownClockAhead()
	return t.Add(ahead)
}

// windowOn returns the range to read on one engine. Durations count back from that engine's clock.
func (o *Options) windowOn(ctx context.Context, a *cli.App, engine string) docker.LogOptions {
	now := o.began
	if o.since != "" || o.until != "" || o.tail == 0 {
		now = onEngine(ctx, a, engine, now)
	}
	window, _ := o.window(now) // Check has reported any error
	return window
}

// Print prints the logs of some containers.
func (o *Options) Print(ctx context.Context, a *cli.App, containers []*docker.Container) error {
	err := printMerged(ctx, a, containers, o)
	if ctx.Err() != nil && o.follow { // ctrl-c is the normal way to stop following
		return cli.ExitQuietly(cli.ExitCancelled)
	}
	return err
}

// window converts the flags to the range of the log to read.
func (o *Options) window(now time.Time) (docker.LogOptions, error) {
	out := docker.LogOptions{Tail: max(0, o.tail)}
	for flag, to := range map[string]*time.Time{"since": &out.Since, "until": &out.Until} {
		value := map[string]string{"since": o.since, "until": o.until}[flag]
		t, err := moment(value, now)
		if err != nil {
			return out, cli.Usagef("--%s: %w", flag, err)
		}
		*to = t
	}
	if o.tail == 0 {
		out.Since = now
	}
	return out, nil
}

// layouts lists the accepted time formats. Times without a zone are local.
var layouts = []string{time.RFC3339Nano, "2006-01-02T15:04:05", "2006-01-02 15:04:05", "2006-01-02T15:04", "2006-01-02 15:04", "2006-01-02"}

// moment parses a time, or a duration before now. It returns the zero time for "".
func moment(s string, now time.Time) (time.Time, error) {
	if s == "" {
		return time.Time{}, nil
	}
	if d, err := human.ParseSpan(s); err == nil {
		return now.Add(-d), nil
	}
	for _, l := range layouts {
		if t, err := time.ParseInLocation(l, s, now.Location()); err == nil {
			return t, nil
		}
	}
	return time.Time{}, fmt.Errorf("%q is not a time; use 10m, 2h, 2026-11-23 or 2026-11-23T14:05:00", s)
}

// tail is one container's log stream.
type tail struct {
	c     *docker.Container
	name  string
	lines chan docker.LogLine
	err   error // read after lines is closed
	last  time.Time

	window docker.LogOptions // by its engine's clock
}

// printMerged prints the existing lines in time order and then, if following, new lines as
// they arrive.
func printMerged(ctx context.Context, a *cli.App, picked []*docker.Container, flags *Options) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	names := cli.Titles(picked)
	shown := cli.NameContainers(a.Names(), picked)
	var tails []*tail
	for i, c := range picked {
		window := flags.windowOn(ctx, a, c.Engine)
		if shown[c.ID] != "" {
			names[i] = strings.Replace(a.Names().NameParts(c.Target().String()), a.Names().NameParts(c.Name), shown[c.ID], 1)
		}
		tails = append(tails, &tail{c: c, name: names[i], window: window, last: window.Since})
	}
	show := func(t *tail, l docker.LogLine) error { return logLine(a, t, l, len(tails) > 1, flags.timestamps) }
	if len(tails) == 1 {
		t := tails[0]
		t.window.Follow = flags.follow
		readLog(ctx, a, t, t.window)
		for l := range t.lines {
			if err := show(t, l); err != nil {
				return err
			}
		}
		return t.err
	}
	for _, t := range tails {
		readLog(ctx, a, t, t.window)
	}
	err := merge(tails, show)
	if err != nil || !flags.follow {
		return err
	}
	for _, t := range tails {
		from := t.last
		if !from.IsZero() {
			from = from.Add(time.Nanosecond) // since is inclusive
		}
		readLog(ctx, a, t, docker.LogOptions{Since: from, Until: t.window.Until, Follow: true})
	}
	return live(ctx, a, tails, show)
}

// readLog starts reading a container's log into its channel.
func readLog(ctx context.Context, a *cli.App, t *tail, o docker.LogOptions) {
	lines := make(chan docker.LogLine, 256)
	t.lines = lines
	e, _ := a.Docker.Engine(t.c.Engine)
	safe.Go("log of "+t.name, func() {
		defer close(lines)
		pass := func(l docker.LogLine) {
			select {
			case lines <- l:
			case <-ctx.Done():
			}
		}
		if o.Follow {
			t.err = logs.FollowByName(ctx, e, t.c, o, pass)
		} else {
			t.err = e.Logs(ctx, t.c.ID, o, pass)
		}
	})
}

// merge prints logs that are not being followed, in time order.
func merge(tails []*tail, show func(*tail, docker.LogLine) error) error {
	heads := make([]*docker.LogLine, len(tails))
	next := func(i int) {
		heads[i] = nil
		if l, ok := <-tails[i].lines; ok {
			heads[i] = &l
		}
	}
	for i := range tails {
		next(i)
	}
	for {
		first := -1
		for i, h := range heads {
			if h != nil && (first < 0 || h.At.Before(heads[first].At)) {
				first = i
			}
		}
		if first < 0 {
			break
		}
		t := tails[first]
		t.last = heads[first].At
		if err := show(t, *heads[first]); err != nil {
			return err
		}
		next(first)
	}
	return ended(tails)
}

// together is how long to buffer lines when following several logs, so that lines written
// at about the same time are printed in order.
const together = 50 * time.Millisecond

// live follows logs until ctx is done or all of them have ended. The end of each log is
// reported immediately, because the others may continue for days.
func live(ctx context.Context, a *cli.App, tails []*tail, show func(*tail, docker.LogLine) error) error {
	type item struct {
		t   *tail
		l   docker.LogLine
		end bool  // the log has ended
		err error // why the log was lost
	}
	all := make(chan item, 256)
	var wg safe.Group
	for _, t := range tails {
		wg.Go("follow "+t.name, func() {
			put := func(x item) {
				select {
				case all <- x:
				case <-ctx.Done():
				}
			}
			for l := range t.lines {
				put(item{t: t, l: l})
			}
			put(item{t: t, l: docker.LogLine{At: time.Now()}, end: true, err: t.err})
		})
	}
	broken := false
	safe.Go("wait for the logs", func() { wg.Wait(); close(all) })
	for first := range all {
		batch := []item{first}
		timer := time.NewTimer(together)
	gather:
		for {
			select {
			case x, ok := <-all:
				if !ok {
					break gather
				}
				batch = append(batch, x)
			case <-timer.C:
				break gather
			}
		}
		timer.Stop()
		slices.SortStableFunc(batch, func(a, b item) int { return a.l.At.Compare(b.l.At) })
		for _, x := range batch {
			switch {
			case x.err != nil:
				broken = true
				a.Complain("lost the log of %s: %v", x.t.name, x.err)
			case x.end && ctx.Err() == nil:
				a.Complain("the log of %s has ended", x.t.name)
			case !x.end:
				if err := show(x.t, x.l); err != nil {
					return err
				}
			}
		}
	}
	if broken {
		return cli.ExitQuietly(cli.ExitFailed)
	}
	return nil
}

// ended joins the errors of all logs.
func ended(tails []*tail) error {
	var errs []error
	for _, t := range tails {
		errs = append(errs, t.err)
	}
	return errors.Join(errs...)
}

// logLine prints one line to the stream it came from.
func logLine(a *cli.App, t *tail, l docker.LogLine, several, timestamps bool) error {
	out, stream := io.Writer(a.Out), "stdout"
	if l.Stream == docker.Stderr {
		out, stream = a.Err, "stderr"
	}
	if a.Flags.Output == "json" {
		b, err := cli.PlainJSON(logRow{l.At, t.c.Engine, t.c.Name, stream, l.Text, l.Cut})
		if err == nil {
			_, err = a.Out.Write(append(b, '\n'))
		}
		return err
	}
	var b strings.Builder
	if several {
		b.WriteString(t.name + " | ")
	}
	if timestamps {
		b.WriteString(l.At.Format(time.RFC3339Nano) + " ")
	}
	b.WriteString(l.Text)
	if l.Cut > 0 {
		fmt.Fprintf(&b, " ... %d more bytes", l.Cut)
	}
	_, err := io.WriteString(out, b.String()+"\n")
	return err
}
