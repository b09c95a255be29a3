// Package logs has the flags and the output that the "logs" commands of containers, projects and services share.
package logs

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"ringside/backends/base/bound"
	"ringside/backends/base/human"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/logs"
	"ringside/views/cli"
	"ringside/views/screen/logview"
)

// Options holds the flags of a command that prints logs.
type Options struct {
	follow, timestamps bool
	tail               int
	since, until       string

	began time.Time // set by Check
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

// opensView reports whether the command was typed in the console, whose view of logs can show what it asks for.
func (o *Options) opensView(a *cli.App) bool {
	return a.HandsOver() && a.Flags.Output == "table" && o.until == ""
}

func (o *Options) openView(a *cli.App, subjects ...fleet.Target) error {
	window, _ := o.window(o.began) // Check has reported any error
	return a.HandOver(logview.Followed{Subjects: subjects, Lines: window.Tail, Since: window.Since})
}

func listTargets(containers []*docker.Container) (targets []fleet.Target) {
	for _, c := range containers {
		targets = append(targets, c.Target())
	}
	return targets
}

// Print prints the logs of some containers.
func (o *Options) Print(ctx context.Context, a *cli.App, containers []*docker.Container) (err error) {
	if o.opensView(a) {
		return o.openView(a, listTargets(containers)...)
	}

	feeds := o.openFeeds(ctx, a, containers)
	p := printer{App: a, hasNames: len(feeds) > 1, hasTimes: o.timestamps, hasUntil: o.until != ""}
	if o.follow && len(feeds) == 1 {
		err = p.followOne(ctx, feeds[0])
	} else if err = p.printPast(ctx, feeds); err == nil && o.follow {
		err = p.followAll(ctx, feeds)
	}
	if ctx.Err() != nil && o.follow { // ctrl-c is the normal way to stop following
		return cli.ExitQuietly(cli.ExitCancelled)
	}
	return err
}

func (o *Options) openFeeds(ctx context.Context, a *cli.App, containers []*docker.Container) (feeds []logs.Feed) {
	titles, shown := cli.Titles(containers), cli.NameContainers(a.Names(), containers)
	for i, c := range containers {
		if shown[c.ID] != "" {
			titles[i] = strings.Replace(a.Names().NameParts(c.Target().String()), a.Names().NameParts(c.Name), shown[c.ID], 1)
		}
		e, _ := a.Engine(c.Engine)
		feeds = append(feeds, &logs.ContainerFeed{Title: titles[i], Engine: e, Container: c, Window: o.windowOn(ctx, a, c.Engine), ByName: true})
	}
	return feeds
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
