package cli

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"ringside/actions/monitoring/watcher"
	"ringside/actions/planning/livestate"
	"ringside/actions/reading/powerlog"
	"ringside/backends/base/safe"
	"ringside/backends/bmc"
	"ringside/backends/bmc/bmcstate"
	"ringside/backends/fleet"
	"ringside/backends/watch"
	"ringside/views/cli"
	view "ringside/views/power"
)

// fewHosts is the number of hosts up to which "power status" reads their parts unasked.
const fewHosts = 32

// healthGrace is how long a terminal waits for health, so that fast BMCs need only one table.
const healthGrace = 300 * time.Millisecond

// failConditions lists the values of --fail-on.
var failConditions = []string{"warning", "critical", "unknown"}

// statusCommand is one run of "power status".
type statusCommand struct {
	*cli.App
	each, health bool
	failOn       *cli.AnyOf

	picked     []fleet.Host
	readsParts bool
	began      time.Time
}

func powerStatus(a *cli.App) *cobra.Command {
	c := &cobra.Command{Use: "status [HOST...]", Short: "Show the power state of hosts",
		Long: `Show the power state of hosts (default: all). Hosts in the same state share a line,
such as sw[001-238]; --each prints one line per host. The exit code is 3 if a BMC
does not answer.

Health is "ok" only after a host's sensors and parts have been read, which takes
seconds. On a terminal, the power state appears first. Ringside shows the last saved
health for more than 32 hosts, and for a slow BMC that was healthy minutes ago.
--health reads the current health instead.`}
	choice := &bmcChoice{}
	choice.Flags(a, c)

	s := &statusCommand{App: a}
	c.Flags().BoolVar(&s.each, "each", false, "one line per host")
	c.Flags().BoolVar(&s.health, "health", false, "read all sensors and parts now (default: briefly, for up to 32 hosts)")
	s.failOn = cli.AddAnyOf(c, "fail-on", "exit with 4 if any host's health is `STATE`: warning (or worse), critical or unknown; implies --health")
	_ = c.RegisterFlagCompletionFunc("fail-on", cobra.FixedCompletions(failConditions, cobra.ShellCompDirectiveNoFileComp))

	c.RunE = a.Handle(func(ctx context.Context, args []string) (err error) {
		for _, word := range *s.failOn {
			if !slices.Contains(failConditions, word) {
				return cli.Usagef("--fail-on %q: must be one of %s", word, cli.SomeNames(failConditions))
			}
		}
		choice.All = choice.All || len(args) == 0 && !choice.Restricts()
		if s.picked, err = choice.Choose(a, args); err != nil {
			return err
		}

		isDefault := !c.Flags().Changed("health")
		s.health = s.health || isDefault && len(*s.failOn) > 0
		s.readsParts = s.health || isDefault && len(s.picked) <= fewHosts
		return s.run(ctx)
	})
	return c
}

func (s *statusCommand) run(ctx context.Context) error {
	memory := recallTimeline(ctx, s.App)
	asked := powerlog.ListRequests(s.Stores.RecentRuns(ctx))
	store, done := s.read(ctx)
	listRows := func() []view.Row {
		chosen := &fleet.Fleet{Hosts: s.picked}
		return view.Rows(memory.WithOthersFaults(chosen, store.State()), chosen, asked, time.Now())
	}

	var early []view.Row
	var err error
	if s.Flags.Output == "table" && s.IsTerminal(s.Out) {
		select {
		case <-done:
		case <-time.After(healthGrace):
			early = listRows()
			err = s.print(early)
			s.Printf("reading health; ctrl+c stops\n")
		}
	}

	<-done
	if err := cmp.Or(ctx.Err(), err); err != nil {
		return err
	}
	rows := listRows()
	err = s.printNews(early, rows)
	cli.MentionHolds(ctx, s.App, s.picked, fleet.Host.Target)
	return cmp.Or(err, s.judge(rows))
}

// read returns once it has each host's power. The parts follow, and then done is closed.
func (s *statusCommand) read(ctx context.Context) (store *watch.Store, done chan struct{}) {
	s.began = time.Now()
	names := make([]string, len(s.picked))
	for i, h := range s.picked {
		names[i] = h.Name
	}

	depth, limit := bmc.Brief, s.Flags.ReadTimeout
	if s.health {
		depth, limit = bmc.Whole, cmp.Or(limit, walkLimit)
	}
	addParts := func(r fleet.Reading, f *bmcstate.Facts) {
		ctx := ctx
		if limit > 0 { // otherwise each BMC gets a short one
			var cancel context.CancelFunc
			ctx, cancel = context.WithDeadline(ctx, s.began.Add(limit))
			defer cancel()
		}
		c, _ := s.BMCs.Controller(f.Host)
		r.Facts = c.AddParts(ctx, f, depth)
		r.At = time.Now()
		store.Put(r)
	}

	// The timeout is sized for one BMC, but the last BMCs spend part of it waiting in the queue.
	sweeping, cancel := s.Flags.WithReadLimit(ctx, bmcLimit)
	defer cancel()
	store = watch.NewStore()
	var work safe.Group
	s.BMCs.Sweep(sweeping, names, bmc.Parallel, func(host string, f *bmcstate.Facts, err error) {
		s.Log.Debug("read", "host", host, "error", err)
		r := fleet.Reading{Source: bmcstate.SourceOf(host), At: time.Now(), Err: err}
		if err == nil {
			r.Facts = f
		}
		store.Put(r)

		isDue := err == nil && s.readsParts
		if isDue && (s.health || !bmc.CanSpareParts(f, r.At)) {
			work.Go("read a host's parts", func() { addParts(r, f) })
		}
	})
	s.Log.Info("sweep", "hosts", len(names), "took", time.Since(s.began))

	done = make(chan struct{})
	safe.Go("await the parts", func() {
		defer close(done)
		work.Wait()
	})
	return store, done
}

// recallTimeline returns nil if the timeline cannot be read.
func recallTimeline(ctx context.Context, a *cli.App) *watcher.Memory {
	ctx, cancel := a.Flags.WithReadLimit(ctx, livestate.ReadLimit)
	defer cancel()

	memory, err := watcher.New(a.Stores.Timeline(), a.Stores.Ledger(), watcher.Command).Recall(ctx, time.Now())
	if err != nil {
		a.Log.Warn("cannot use the timeline", "error", err)
	}
	return memory
}

func (s *statusCommand) print(rows []view.Row) error {
	if s.Flags.Output != "table" {
		return cli.Emit(s.Output, rows, hostColumns(s.App))
	}

	rows = slices.Clone(rows)
	for i, r := range rows {
		if healthAge(r) <= time.Since(s.began) { // this command has read it
			rows[i].HealthAge = nil
		}
	}
	if s.each {
		return cli.Emit(s.Output, rows, hostColumns(s.App))
	}
	return cli.Emit(s.Output, foldHosts(s.App, rows), foldedColumns(s.App))
}

// printNews prints the rows that differ from the early ones, which may be nil, and what was not read.
func (s *statusCommand) printNews(early, rows []view.Row) (err error) {
	var news []view.Row
	unread := gaps{}
	for i, r := range rows {
		if !namesUnreadParts(r) {
			unread.add(r.HealthGap, r.Host)
		}
		if early == nil || describeState(r) != describeState(early[i]) || r.HealthGap != early[i].HealthGap {
			news = append(news, r)
		}
	}

	if early != nil && news == nil {
		s.Printf("health has not changed\n")
	} else {
		err = s.print(news)
	}
	if s.Flags.Output == "table" && !s.each { // otherwise each row says it
		unread.report(s.App)
	}

	isUnread := func(r view.Row) bool { return r.Health == "" && r.HealthGap == "" && r.Error == "" }
	if s.Flags.Output == "table" && len(rows) > fewHosts && !s.readsParts && slices.ContainsFunc(rows, isUnread) {
		s.Complain("health is not read for more than %d hosts; to read it, add --health", fewHosts)
	}
	return err
}

// judge returns the exit code. With --fail-on, health that was not read is never a success.
func (s *statusCommand) judge(rows []view.Row) error {
	var verdict error
	for _, r := range rows {
		isUnknown := r.Health == "" || r.HealthGap != ""
		meets := map[string]bool{
			"warning":  bmcstate.Health(r.Health).Faulty() || len(r.Faults) > 0,
			"critical": r.Health == string(bmcstate.Critical),
			"unknown":  isUnknown,
		}

		if slices.ContainsFunc(*s.failOn, func(condition string) bool { return meets[condition] }) {
			return cli.ExitQuietly(cli.ExitBlocked)
		}
		if r.Error != "" || isUnknown && len(*s.failOn) > 0 {
			verdict = cli.ExitQuietly(cli.ExitFailed)
		}
	}
	return verdict
}
