package command

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"sync/atomic"
	"time"

	"ringside/actions/present"
	"ringside/actions/runner"
	"ringside/actions/store/team"
	"ringside/actions/store/timeline"
	"ringside/actions/store/timeline/watcher"
	"ringside/backends/base/safe"
	"ringside/backends/base/sanitize"
	"ringside/backends/watch"
	"ringside/views/cli"
	"ringside/views/console"
	"ringside/views/history"
	"ringside/views/holds"
	"ringside/views/home"
	"ringside/views/kit"
	"ringside/views/runs"
	"ringside/views/screen"
)

// closeLimit is how long to wait for the sources to stop before abandoning them.
const closeLimit = 2 * time.Second

// runConsole runs the console, and restarts it whenever the console asks to load new hosts
// from the inventory.
func runConsole(ctx context.Context, a *cli.App) error {
	if a.Flags.NoColor {
		os.Setenv("NO_COLOR", "1")
	}
	// The first width measurement of a symbol builds a 2 MB table. Build it while the
	// configuration loads.
	safe.Go("width table", func() { kit.Width(kit.Unicode.Cursor) })
	a.HostList.Wait = present.WaitIfMissing
	lasting := len(a.Shutdown.Closers) // closers that outlive a fleet, such as the log's
	if _, err := a.Load(); err != nil {
		return err
	}
	a.Shutdown.InsistOnSignals()
	var reload *console.Reload
	for now := a; ; lasting = 0 {
		err := showConsole(ctx, now, &a.Shutdown.Runner, reload)
		if !errors.As(err, &reload) {
			if r := a.Shutdown.Runner.Load(); r != nil {
				a.Shutdown.FinishBuilds(r)
			}
			if now != a {
				err = errors.Join(err, now.Close())
			}
			return err
		}
		if err := now.Shutdown.CloseFrom(lasting); err != nil {
			a.Log.Error(err.Error())
		}
		if now, err = now.WithNewHosts(); err != nil {
			return err
		}
	}
}

// showConsole wires everything together and runs one console. Nothing here waits for an
// engine, a BMC or the ledger. On a signal, the process waits for the runner stored in
// latest.
func showConsole(ctx context.Context, a *cli.App, latest *atomic.Pointer[runner.Runner], reloaded *console.Reload) error {
	f := a.Fleet
	keys, faults := console.ReadKeys(f)
	if len(faults) > 0 {
		return cli.Usagef("%s: %w", source(f), errors.Join(faults...))
	}
	store := watch.NewStore()
	env := a.Env(f, store.State, "console")
	runner := a.NewRunner(env, store.Touch)
	latest.Store(runner)
	if a.Stores.TeamLedger != nil {
		a.Stores.TeamLedger.KeepInSync()
	}
	systems := a.Systems()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	if a.Flags.LogFile != "" {
		safe.Go("source logger", func() { logSources(ctx, a, store) })
	}
	if a.Stores.TeamLedger != nil {
		follow := team.FollowPower(a.Stores.TeamLedger.DB, a.BMCs)
		safe.Go("follow power", func() { follow(ctx) })
	}
	set := watch.Run(ctx, store, systems.Sources()...)
	o := console.Options{
		Fleet: f, Store: store, Set: set, Env: env, Registry: a.Actions, Runner: runner, Keys: keys,
		Rooms: rooms(systems, a.Stores.Timeline(), store.Touch), Systems: systems, Watcher: watcher.New(a.Stores.Timeline(), env.Ledger, watcher.Console),
		ASCII: a.Flags.Ascii, ReadOnly: a.Flags.ReadOnly, Dark: dark(f.Theme),
		Version: a.Release(), StateDir: a.StateDir(), Getenv: a.Getenv, Open: a.Subject, Mouse: a.Flags.Mouse,
		Shell: newShell(a), PromptsFile: promptsFile(a),
		Unwatched: a.Unwatched(), NewHosts: a.HostList.Changes, Reloaded: reloaded,
		Handover: func(ctx context.Context, snap screen.Snapshot) (string, error) { return consoleHandover(ctx, a, &snap) },
	}
	var err error
	if e := a.Embedded; e != nil && e.Console != nil {
		err = e.Console(&o)
	}
	if err == nil {
		err = console.Run(ctx, o)
	}
	if late := set.Close(closeLimit); late != nil {
		a.Log.Error(late.Error())
	}
	return err
}

// promptsFile returns where the console keeps what was typed, or "" without a state directory.
func promptsFile(a *cli.App) string {
	if a.LedgerPath() == "" {
		return ""
	}
	return filepath.Join(filepath.Dir(a.LedgerPath()), "prompts.json")
}

func rooms(systems screen.Systems, events timeline.Store, touch func()) []*screen.Room {
	return systems.Rooms(home.New(systems), []screen.Screen{runs.New(), holds.New(systems), history.New(systems, events)}, touch)
}

// consoleHandover returns the notes of "ringside handover" for what the console has read.
func consoleHandover(ctx context.Context, a *cli.App, snap *screen.Snapshot) (string, error) {
	past, err := readShift(ctx, a, snap, snap.Now.Add(-shift))
	if err != nil {
		return "", err
	}
	return handoverNotes(handoverRows(snap, past, snap.Now, shift), snap.Now, shift, shift), nil
}

// dark reports whether the configured theme is dark; nil means use the terminal's setting.
func dark(theme string) *bool {
	yes := theme == "dark"
	if !yes && theme != "light" {
		return nil
	}
	return &yes
}

// logSources logs when a source starts failing and when it recovers.
func logSources(ctx context.Context, a *cli.App, store *watch.Store) {
	changed, stop := store.Subscribe()
	defer stop()
	failing := map[string]bool{}
	for {
		select {
		case <-ctx.Done():
			return
		case <-changed:
		}
		for e := range store.State().All() {
			switch {
			case e.Err != nil && !failing[e.Source]:
				a.Log.Warn("source failed", "source", e.Source, "error", sanitize.Line(e.Err.Error()))
			case e.Err == nil && failing[e.Source]:
				a.Log.Info("source recovered", "source", e.Source)
			}
			failing[e.Source] = e.Err != nil
		}
	}
}
