// Package cli is the command "search".
package cli

import (
	"context"
	"errors"
	"time"

	"github.com/spf13/cobra"

	"ringside/actions/planning/livestate"
	"ringside/actions/search"
	"ringside/actions/store/timeline"
	"ringside/backends/base/logline"
	"ringside/backends/logs"
	"ringside/views/cli"
)

var levels = map[string]logline.Level{"": logline.Plain, "warning": logline.Warning, "warn": logline.Warning, "error": logline.Error}

// options are the command's flags.
type options struct {
	since, until, around string
	level                string
	isRegexp             bool
	ignoresCase          bool
	context, limit       int
	files                []string
	groups, reveals      bool
}

// Command returns "ringside search".
func Command(a *cli.App) *cobra.Command {
	c := &cobra.Command{
		Use:   "search TEXT [TARGET...]",
		Short: "Find lines in the logs of containers, journals and files, in time order",
		Long: `Search the logs of containers, the journals and log files of hosts, and Ringside's own timeline.
The default is the whole fleet and the last hour. TEXT is literal, and '' matches every line.
A Swift transaction ID is found at any age.

TARGET is a host, a range, rack:NAME, HOST/UNIT, an engine, a container, a project, a service or
a Swift cluster. The event log of a BMC is searched if its host is named. Times are local: 12h (ago),
03:12 or 2026-03-01T03:12. Whatever could not be searched is named on stderr, and the exit code
is then 3. Finding nothing is no error.`,
		Example: `  ringside search timeout
  ringside search '' shop --level error --around 03:12 --patterns
  ringside search -E 'order=88\d\d' 'web[1-3]' --file '/var/log/shop/*.log' -C 2`,
		ValidArgsFunction: func(c *cobra.Command, args []string, begun string) ([]cobra.Completion, cobra.ShellCompDirective) {
			if len(args) == 0 {
				return cobra.NoFileCompletions(c, args, begun)
			}
			return a.Complete.Holdable(c, args[1:], begun)
		},
	}

	var o options
	o.addFlags(c)
	c.RunE = a.Handle(func(ctx context.Context, args []string) error {
		r, err := o.parse(args, time.Now())
		if err != nil {
			return cli.Usagef("%w", err)
		}
		if a.Flags.Output == "yaml" {
			return cli.Usagef("logs cannot be printed as YAML; use text or --output json")
		}
		if a.HandsOver() && a.Flags.Output == "table" && !o.reveals {
			return a.HandOver(r)
		}
		return o.run(ctx, a, r, c.Flags().Changed("limit"))
	})
	return c
}

func (o *options) addFlags(c *cobra.Command) {
	f := c.Flags()
	f.StringVar(&o.since, "since", "", "start at this `TIME` (default 1h)")
	f.StringVar(&o.until, "until", "", "end at this `TIME`")
	f.StringVar(&o.around, "around", "", "search the 30 minutes before and after this `TIME`")
	f.BoolVarP(&o.isRegexp, "regexp", "E", false, "TEXT is a Go regular expression")
	f.BoolVarP(&o.ignoresCase, "ignore-case", "i", false, "match any letter case")
	f.StringVar(&o.level, "level", "", "only lines of this `LEVEL` or worse: warning or error")
	f.IntVarP(&o.context, "context", "C", 0, "also show so many `LINES` before and after each match")
	f.StringArrayVar(&o.files, "file", nil, "also search the files that match this `PATTERN` on each host; can be repeated")
	f.IntVar(&o.limit, "limit", search.DefaultLines, "list only this many of the newest lines")
	f.BoolVar(&o.groups, "patterns", false, "group the lines into patterns, with their counts")
	f.BoolVar(&o.reveals, "reveal", false, "show what looks like a secret; those that Ringside knows stay masked")

	for _, name := range []string{"since", "until", "around", "context", "file", "limit"} {
		_ = c.RegisterFlagCompletionFunc(name, cobra.NoFileCompletions)
	}
	_ = c.RegisterFlagCompletionFunc("level", cobra.FixedCompletions([]string{"warning", "error"}, cobra.ShellCompDirectiveNoFileComp))
}

func (o *options) parse(args []string, now time.Time) (r search.Request, err error) {
	if len(args) == 0 {
		return r, errors.New("say what to search for, as in: ringside search timeout; '' matches every line")
	}
	level, isLevel := levels[o.level]
	if !isLevel {
		return r, errors.New("--level must be warning or error")
	}

	r = search.NewRequest(args[0], now)
	r.Targets = args[1:]
	r.IsRegexp = o.isRegexp
	r.IgnoresCase = o.ignoresCase
	r.Level = level
	r.Context = o.context
	r.Files = o.files
	r.Lines = o.limit
	r.Groups = o.groups
	if o.since+o.until+o.around != "" {
		q, err := timeline.ParseRange(o.since, o.until, o.around, search.DefaultRange, now)
		if err != nil {
			return r, err
		}
		r.SetRange(q.Since, q.Until, now)
	}
	return r, r.Check()
}

func (o *options) run(ctx context.Context, a *cli.App, r search.Request, isLimited bool) error {
	a.HostList.Wait = max(a.HostList.Wait, livestate.WaitIfOld)
	if _, err := a.Load(); err != nil {
		return err
	}

	found := logs.NewResults(r.Query, r.Lines, nil)
	err := NewSearcher(a).Search(ctx, r, found)
	switch {
	case errors.Is(err, search.ErrUnknownTarget):
		return cli.Usagef("%w", err)
	case err != nil:
		return err
	case ctx.Err() != nil:
		return ctx.Err()
	}

	p := printer{App: a, answer: found.Answer(), reveals: o.reveals}
	if o.groups {
		return p.printGroups()
	}
	return p.printLines(isLimited)
}

// NewSearcher returns the one for an app whose fleet is loaded.
func NewSearcher(a *cli.App) search.Searcher {
	return search.Searcher{
		Fleet:    a.Fleet,
		SSH:      a.SSH,
		Survey:   a.Survey,
		Docker:   a.Docker,
		BMCs:     a.BMCs,
		Swift:    a.Swift,
		Timeline: a.Stores.Timeline(),
		Timeout:  a.Flags.ReadTimeout,
	}
}
