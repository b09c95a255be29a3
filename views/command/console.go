package command

import (
	"context"
	"os"
	"path/filepath"
	"time"

	"ringside/actions/planning/livestate"
	"ringside/actions/store/timeline"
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

// runConsole wires everything together and runs the console. Nothing here waits for an engine, a BMC
// or the ledger.
func runConsole(ctx context.Context, a *cli.App) error {
	if a.Flags.NoColor {
		os.Setenv("NO_COLOR", "1")
	}
	// The first width measurement of a symbol builds a 2 MB table. Build it while the
	// configuration loads.
	safe.Go("width table", func() { kit.Width(kit.Unicode.Cursor) })
	a.HostList.Wait = livestate.WaitIfMissing
	lasting := len(a.Shutdown.Closers) // closers that outlive a fleet, such as the log's
	if _, err := a.Load(); err != nil {
		return err
	}

	loaded, err := startGenerations(ctx, a, lasting)
	if err != nil {
		return err
	}
	a.Shutdown.AllRunners = loaded.runners
	a.Shutdown.InsistOnSignals()

	o := *loaded.latest().options
	o.ASCII = a.Flags.Ascii
	o.ReadOnly = a.Flags.ReadOnly
	o.Mouse = a.Flags.Mouse
	o.Version = a.Release()
	o.StateDir = a.StateDir()
	o.Getenv = a.Getenv
	o.Open = a.Subject
	o.PromptsFile = promptsFile(a)
	o.Unwatched = a.Unwatched()
	if e := a.Embedded; e == nil {
		o.Files = loaded
	} else if e.Console != nil {
		err = e.Console(&o)
	}

	if err == nil {
		err = console.Run(ctx, o)
	}
	for _, r := range loaded.runners() {
		a.Shutdown.FinishBuilds(r)
	}
	loaded.close()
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
	past.Partial = append(past.Partial, listLeftOut(a, snap)...)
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
