// Package cli is "ringside serve": the process that watches a fleet and does its unattended work
// while no console is open.
package cli

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"

	"ringside/actions"
	"ringside/actions/graphs"
	"ringside/actions/monitoring/rules/teamrules"
	"ringside/actions/monitoring/watcher"
	"ringside/actions/planning/livestate"
	"ringside/actions/problem"
	"ringside/actions/store/team"
	"ringside/backends/base/safe"
	"ringside/backends/base/sanitize"
	"ringside/backends/fleet"
	"ringside/backends/watch"
	"ringside/views/cli"
	"ringside/views/screen"
)

const (
	round       = 5 * time.Second // between looks at the readings and the ledger
	ledgerLimit = 10 * time.Second
	closeLimit  = 2 * time.Second

	// stopGrace is the time for runs to reach a safe point. With the clean-up, it fits the unit's TimeoutStopSec.
	stopGrace = 75 * time.Second
)

// Command returns the command.
func Command(a *cli.App) *cobra.Command {
	c := &cobra.Command{Use: "serve [flags]", Annotations: cli.Uses("dry-run", "read-only", "log"), Short: "Keep running to send alerts, serve metrics and run scheduled jobs", Args: cobra.NoArgs,
		Long: `Watch the fleet until stopped, and do the automatic jobs: run the syncs that have a
schedule, stop or remove expired sandboxes, update containers in their update_window,
switch proxies that missed a swap, and retire the old colour of services with auto_retire.
With --read-only, it does none of these.
--dry-run lists the jobs and exits. SIGHUP reloads the configuration.

Problems go to the receivers under "notify:", and to the configured Alertmanagers.
/metrics has the latest values for Prometheus, and /healthz answers while Ringside works.
Consoles read the recorded graphs from /graphs. Nothing can be changed over HTTP.`,
		Example: "  ringside serve\n  ringside serve --listen 10.0.0.5:9793 --read-only"}
	listen := c.Flags().String("listen", fleet.DefaultListen, "serve /metrics and /healthz on this `ADDRESS`, instead of serve.listen")
	_ = c.RegisterFlagCompletionFunc("listen", cobra.NoFileCompletions)

	c.AddCommand(installCommand(a), testCommand(a))

	s := &server{log: a}
	c.PreRun = func(*cobra.Command, []string) {
		a.Shutdown.Reloads = make(chan struct{}, 1)
		a.Shutdown.AllRunners = s.listRunners
		a.Shutdown.Grace = stopGrace
	}
	c.RunE = a.Handle(func(ctx context.Context, _ []string) error {
		if a.Flags.Override != "" {
			return cli.Usagef("serve does not accept --override, because nobody would review what it overrides")
		}
		a.HostList.Wait = livestate.WaitIfMissing
		lasting := len(a.Shutdown.Closers) // closers that outlive a fleet, such as the log's
		if _, err := a.Load(); err != nil {
			return err
		}
		if a.Flags.DryRun {
			return listJobs(a)
		}

		var err error
		if s.alertsFrom, err = endOfBootWait(); err != nil {
			return err
		}
		if c.Flags().Changed("listen") {
			s.listener.flag = *listen
		}
		return s.serve(ctx, a, lasting)
	})
	return c
}

// server is the state that outlives a change of the inventory or the configuration.
type server struct {
	snap     atomic.Pointer[screen.Snapshot] // nil before the first round
	graphs   atomic.Pointer[graphs.Sources]  // of the current fleet
	listener listener
	metrics  *metrics
	log      *cli.App
	began    time.Time
	runners  sync.Map // the latest *runner.Runner of each job, by its name

	alertsFrom time.Time // a while after the machine has booted
	failures   *failures // of the current fleet's workers

	next     *cli.App          // with the reloaded configuration, until it takes over
	problems []problem.Problem // of the last reload
}

func (s *server) say(format string, args ...any) {
	s.log.Complain("%s", sanitize.Line(fmt.Sprintf(format, args...)))
}

func (s *server) serve(ctx context.Context, a *cli.App, lasting int) error {
	s.began = time.Now()
	s.metrics = newMetrics(a.Release(), s.snap.Load)
	mux := http.NewServeMux()
	mux.Handle("GET /metrics", s.metrics.handler())
	mux.HandleFunc("GET /healthz", s.health)
	mux.Handle("POST "+graphs.Path, graphs.Handler(s.graphs.Load))
	s.listener.web = &http.Server{Handler: mux, ReadTimeout: 10 * time.Second, WriteTimeout: time.Minute, IdleTimeout: 5 * time.Minute, MaxHeaderBytes: 16 << 10}
	defer s.listener.web.Close()
	if err := s.listenFor(a.Fleet); err != nil {
		return cli.Usagef("%w; choose another address with --listen, or with serve.listen in the file", err)
	}
	if s.began.Before(s.alertsFrom) {
		s.say("this machine has just booted, so no alert starts before %s", s.alertsFrom.Local().Format(time.TimeOnly))
	}

	for now := a; ; lasting = 0 {
		again := s.watch(ctx, now)
		err := now.Shutdown.CloseFrom(lasting)
		if !again {
			return errors.Join(err, s.dropNext())
		} else if err != nil {
			s.say("%v", err)
		}

		if s.next != nil {
			s.say("reloaded the configuration")
			now, s.next = s.next, nil
			continue
		}
		s.say("the inventory has changed; loading its hosts")
		if now, err = now.WithNewHosts(); err != nil {
			return err
		}
	}
}

func (s *server) listenFor(f *fleet.Fleet) error {
	hasMoved, err := s.listener.follow(f)
	if hasMoved {
		s.say("serving /metrics and /healthz on %s", s.listener.addr())
	}
	return err
}

// reload reads the configuration again. If it is bad, the old one stays, and that is a problem.
func (s *server) reload(ctx context.Context, a *cli.App) {
	_ = s.dropNext() // it has not connected to anything

	var err error
	s.problems = nil
	if s.next, err = a.Reloaded(ctx, a.Err); err == nil {
		err = s.listenFor(s.next.Fleet)
	}
	if err != nil {
		_ = s.dropNext()
		s.next = nil
		s.say("cannot reload, so the old configuration stays: %v", err)
		s.problems = append(s.problems, teamrules.BadConfiguration(a.Fleet, a.Stores.LatestEnv.Actor.Host, err, time.Now()))
	}
}

func (s *server) dropNext() error {
	if s.next == nil {
		return nil
	}
	return s.next.Close()
}

// isFresh reports whether the readings were processed lately. A source that fails is a problem of its own.
func (s *server) isFresh() bool {
	snap := s.snap.Load()
	return snap != nil && time.Since(snap.Now) <= time.Minute
}

// health fails if the rounds have stopped. It says nothing about the fleet.
func (s *server) health(w http.ResponseWriter, _ *http.Request) {
	if !s.isFresh() {
		http.Error(w, "the fleet has not been checked recently", http.StatusServiceUnavailable)
		return
	}
	fmt.Fprintln(w, "ok")
}

// watch works on one fleet, until ctx is done or there is a newer one. A job in progress ends first.
func (s *server) watch(ctx context.Context, a *cli.App) (again bool) {
	store, systems := watch.NewStore(), a.Systems()
	env := a.Env(a.Fleet, store.State, "serve")
	var workers safe.Group
	defer workers.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	set := watch.Run(ctx, store, systems.Sources()...)
	defer func() { _ = set.Close(closeLimit) }() // a source that hangs ends with the process

	if a.Stores.TeamLedger != nil {
		a.Stores.TeamLedger.KeepInSync()
		workers.Go("publish power", func() { team.PublishPower(ctx, a.Stores.TeamLedger.DB, a.BMCs, store.State) })
	}

	s.failures = newFailures(a.Fleet, env.Actor.Host).continuing(s.failures)
	if a.Fleet.Heartbeat != nil {
		workers.Go(kindHeartbeat, func() { s.keepBeating(ctx, a.Fleet) })
	}
	s.graphs.Store(a.Graphs)
	workers.Go("record graphs", func() { s.recordGraphs(ctx, a, store.State) })
	var busy atomic.Int32
	if !a.Flags.ReadOnly {
		s.startJobs(ctx, a, env, &workers, &busy)
	}
	alerter := s.newAlerter(ctx, a, &workers)
	painter, failing := screen.NewPainter(a.Fleet, systems), s.streak("the ledger")
	w, recording := watcher.New(a.Stores.Timeline(), env.Ledger, watcher.Serve), s.streak("the timeline")
	defer func() { w.Stop(time.Now()) }()

	var known screen.Ledger
	for pause := time.Second; ; pause = min(2*pause, round) {
		state := store.State() // before the ledger, which then has every run that shows in it
		err := read(ctx, a, w, &known)
		if ctx.Err() != nil {
			return false
		}
		failing(err)

		known.Own = append(s.failures.listProblems(time.Now()), s.problems...)
		snap := painter.Paint(state, known, time.Now())
		s.snap.Store(&snap)
		moment := snap.Moment()
		moment.Unread = err != nil
		alerter.update(moment)
		if overdue := alerter.tracker.Overdue(moment); len(overdue) > 0 {
			set.Refresh(overdue...)
		}

		limited, stop := context.WithTimeout(context.WithoutCancel(ctx), ledgerLimit)
		recording(w.Observe(limited, moment))
		stop()

		if outdated := s.next != nil || a.HostList.Newer.Load() != nil; outdated && busy.Load() == 0 {
			return true
		}
		select {
		case <-ctx.Done():
		case <-s.log.Shutdown.Reloads:
			s.reload(ctx, a)
		case <-time.After(pause):
		}
	}
}

// read updates what is known from the ledger. A part that cannot be read stays as it was.
func read(ctx context.Context, a *cli.App, w *watcher.Watcher, known *screen.Ledger) error {
	ctx, cancel := context.WithTimeout(actions.OneReading(ctx), ledgerLimit)
	defer cancel()
	l := a.Stores.Ledger()
	known.Team = a.Stores.TeamState(ctx)
	runs := func(ctx context.Context) ([]actions.RunRecord, error) {
		return screen.ReadRuns(ctx, l)
	}

	var forgotten error
	known.Memory, forgotten = w.Recall(ctx, time.Now())
	return errors.Join(known.Team.Err, forgotten, update(ctx, &known.Runs, runs), update(ctx, &known.Holds, l.Holds), update(ctx, &known.Acks, l.Acks), update(ctx, &known.Missed, l.MissedSwitches))
}

func update[T any](ctx context.Context, into *T, read func(context.Context) (T, error)) error {
	list, err := read(ctx)
	if err == nil {
		*into = list
	}
	return err
}

// streak returns a function that logs when something begins to fail, and when it works again.
func (s *server) streak(what string) func(error) {
	failing := false
	return func(err error) {
		if err != nil && !failing {
			s.say("%s: %v", what, err)
		} else if err == nil && failing {
			s.say("%s: working again", what)
		}
		failing = err != nil
	}
}
