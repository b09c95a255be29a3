package command

import (
	"context"
	"errors"
	"os"
	"time"

	"ringside/backends/fleet"
	"ringside/backends/fleet/safe"
	"ringside/backends/watch"
	"ringside/keymap"
	"ringside/views/console"
	"ringside/views/holds"
	"ringside/views/home"
	"ringside/views/runs"
	"ringside/views/screen"
)

// closeLimit is how long to wait for the sources to stop before abandoning them.
const closeLimit = 2 * time.Second

// console wires everything together and runs the console. Nothing here waits for an engine,
// a BMC or the ledger.
func (a *app) console(ctx context.Context) error {
	if a.flags.noColor {
		os.Setenv("NO_COLOR", "1")
	}
	if a.flags.tour && a.flags.readOnly {
		return usage("--tour changes the demo fleet, so it cannot be used with --read-only")
	}
	a.inventoryWait = waitIfMissing
	f, err := a.load()
	if err != nil {
		return err
	}
	keys, faults := keymap.New(keymap.Table, f.Keys)
	if len(faults) > 0 {
		return usage("%s: %w", source(f), errors.Join(faults...))
	}
	store := watch.NewStore()
	env := a.env(f, store.State, "console")
	runner := a.newRunner(env, store.Touch)
	systems := a.systems()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	if a.flags.logFile != "" {
		safe.Go("source logger", func() { a.logSources(ctx, store) })
	}
	set := watch.Run(ctx, store, systems.Sources()...)
	o := console.Options{
		Fleet: f, Store: store, Set: set, Env: env, Registry: a.registry, Runner: runner, Keys: keys,
		Rooms: systems.Rooms(home.New(systems), []screen.Screen{runs.New(), holds.New(systems)}, store.Touch), Systems: systems,
		ASCII: a.flags.ascii, ReadOnly: a.flags.readOnly, Dark: dark(f.Theme),
		Version: a.version(), StateDir: a.stateDir(), Getenv: a.Getenv, Open: a.subject, Mouse: a.flags.mouse,
	}
	if a.demo != nil {
		o.Banner, o.Extra = "demo", a.demo.Extra
		if !o.ReadOnly {
			o.Faults, o.Tour = a.demo.Faults, a.flags.tour
		}
	}
	a.insist()
	err = console.Run(ctx, o)
	if late := set.Close(closeLimit); late != nil {
		a.log.Error(late.Error())
	}
	return err
}

// dark reports whether the configured theme is dark; nil means follow the terminal.
func dark(theme string) *bool {
	yes := theme == "dark"
	if !yes && theme != "light" {
		return nil
	}
	return &yes
}

// logSources logs when a source starts failing and when it recovers.
func (a *app) logSources(ctx context.Context, store *watch.Store) {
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
				a.log.Warn("source failed", "source", e.Source, "error", fleet.Clean(e.Err.Error()))
			case e.Err == nil && failing[e.Source]:
				a.log.Info("source recovered", "source", e.Source)
			}
			failing[e.Source] = e.Err != nil
		}
	}
}
