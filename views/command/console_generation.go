package command

import (
	"context"
	"errors"
	"slices"
	"time"

	"ringside/actions"
	"ringside/actions/graphs"
	"ringside/actions/monitoring/watcher"
	"ringside/actions/running/runner"
	"ringside/actions/store/team"
	"ringside/backends/base/retry"
	"ringside/backends/base/safe"
	"ringside/backends/watch"
	"ringside/views/cli"
	"ringside/views/console"
	"ringside/views/screen"
	searchcli "ringside/views/search/cli"
)

// A generation is all that a console has made from one reading of its files. Sources, screens and
// plans can treat their fleet as immutable, since a reload starts another generation.
type generation struct {
	all     *generations
	app     *cli.App
	runner  *runner.Runner
	options *console.Options
	stop    context.CancelFunc
	lasting int // the closers of app that outlive the generation

	// These are guarded by all.mu.
	users      int // typed commands, and runs that are starting
	replacedIn int // the edition that brought its successor; 0 if there is none
}

// start starts the sources of an app's fleet.
func (all *generations) start(a *cli.App) (*generation, error) {
	keys, faults := console.ReadKeys(a.Fleet)
	if len(faults) > 0 {
		return nil, cli.Usagef("%s: %w", source(a.Fleet), errors.Join(faults...))
	}

	store := watch.NewStore()
	env := a.Env(a.Fleet, store.State, "console")
	if a != all.first { // the console knows its own runs by their session
		env.Actor = all.first.Stores.LatestEnv.Actor
		inheritFailures(store, a.Fleet, all.latest().options)
	}

	ctx, stop := context.WithCancel(all.life)
	if a.Flags.LogFile != "" {
		safe.Go("source logger", func() { logSources(ctx, a, store) })
	}
	if shared := a.Stores.TeamLedger; shared != nil {
		shared.KeepInSync()
		follow := team.FollowPower(shared.DB, a.BMCs)
		safe.Go("follow power", func() { follow(ctx) })
	}

	reader := a.GraphReader(store.State)
	recent := graphs.NewRecent(reader, store.Touch)
	safe.Go("read recent graphs", func() { recent.Run(ctx) })
	if !a.Flags.ReadOnly {
		recorder := a.GraphRecorder(store.State, func(err error) {
			if err != nil {
				a.Log.Warn("cannot record graphs", "error", err)
			}
		})
		safe.Go("record graphs", func() { recorder.Run(ctx) })
	}

	systems := a.Systems()
	g := &generation{all: all, app: a, runner: a.NewRunner(env, all.wakeScreen), stop: stop}
	g.options = &console.Options{
		Fleet:      a.Fleet,
		Store:      store,
		Set:        watch.Run(ctx, store, systems.Sources()...),
		Env:        env,
		Registry:   a.Actions,
		Runner:     g,
		Keys:       keys,
		Rooms:      rooms(systems, a.Stores.Timeline(), all.wakeScreen),
		SpareRooms: func() []*screen.Room { return rooms(systems, nil, func() {}) },
		Systems:    systems,
		Watcher:    watcher.New(a.Stores.Timeline(), env.Ledger, watcher.Console),
		Dark:       dark(a.Fleet.Theme),
		Searcher:   searchcli.NewSearcher(a),
		Graphs:     reader,
		Recent:     recent,
		Shell:      followingShell{shell{app: a, root: all.commands}, all},
		Handover:   func(ctx context.Context, snap screen.Snapshot) (string, error) { return consoleHandover(ctx, a, &snap) },
	}
	return g, nil
}

// warmUpLimit is how long a new generation may read before it is shown.
const warmUpLimit = 2 * time.Second

// warmUp waits until the sources that answered an earlier generation have answered this one, so
// that no list is empty in between.
func (g *generation) warmUp(ctx context.Context, earlier *watch.State) {
	ctx, cancel := context.WithTimeout(ctx, warmUpLimit)
	defer cancel()

	for _, s := range g.options.Systems.Sources() {
		was, _ := earlier.Entry(s.Name())
		for was.Err == nil && hasAnswered(earlier, s.Name()) && !hasAnswered(g.options.Store.State(), s.Name()) {
			if retry.Sleep(ctx, 20*time.Millisecond) != nil {
				return
			}
		}
	}
}

// lingerTime gives the console time to read a run's end from the ledger, before its runner goes.
const lingerTime = 10 * time.Second

func (g *generation) hasRecentRuns() bool {
	return g.runner.Busy() || slices.ContainsFunc(g.runner.Live(), func(r actions.RunRecord) bool { return time.Since(r.Ended) < lingerTime })
}

func (g *generation) close() {
	g.stop()
	if err := errors.Join(g.options.Set.Close(closeLimit), g.app.Shutdown.CloseFrom(g.lasting)); err != nil {
		g.app.Log.Error(err.Error())
	}
}

// Start runs a plan with the clients that it was made with.
func (g *generation) Start(ctx context.Context, p *actions.Plan, ok actions.Approval) (string, error) {
	if !g.acquire() {
		return "", errors.New("the configuration has changed since this plan was made")
	}
	defer g.release()
	return g.runner.Start(ctx, p, ok)
}

// acquire keeps the generation open until release. It fails if that is too late.
func (g *generation) acquire() bool {
	g.all.mu.Lock()
	defer g.all.mu.Unlock()
	g.users++
	return slices.Contains(g.all.open, g)
}

func (g *generation) release() {
	g.all.mu.Lock()
	defer g.all.mu.Unlock()
	g.users--
}

// The other methods of console.Runner are about the runs of all generations.

func (g *generation) Live() []actions.RunRecord           { return g.all.runners().Live() }
func (g *generation) Busy() bool                          { return g.all.runners().Busy() }
func (g *generation) Interrupt(ctx context.Context) error { return g.all.runners().Interrupt(ctx) }

func (g *generation) Cancel(id string) {
	for _, r := range g.all.runners() {
		r.Cancel(id)
	}
}
