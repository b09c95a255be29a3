package command

import (
	"cmp"
	"context"
	"errors"
	"io"
	"maps"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"

	"ringside/actions/planning/livestate"
	"ringside/backends/base/retry"
	"ringside/backends/base/safe"
	"ringside/backends/base/sanitize"
	"ringside/backends/inventory"
	"ringside/backends/watch"
	"ringside/views/cli"
	"ringside/views/console"
)

// generations implements console.Files. It starts a generation when the files change, and closes
// the earlier ones once no screen, run or command uses them.
type generations struct {
	first    *cli.App // it owns the ledger and the log
	commands func() *cobra.Command
	life     context.Context
	end      context.CancelFunc
	onScreen atomic.Pointer[watch.Store]

	// turn is held while the files are read or generations are closed, and guards the fields below it.
	turn       chan struct{}
	inFiles    bool            // the configuration can be read again
	tried      livestate.Stamp // of the files at the last attempt to load them
	triedAt    time.Time
	settleTime time.Duration // a git pull writes several files, and an editor one in several steps
	closing    safe.Group

	mu    sync.Mutex
	open  []*generation // newest first; replaced, never changed in place
	state console.FileState
	shown int // the edition that is on the screen
}

// retryBroken is how often a broken configuration is read although no known file has changed. The
// fault may be in a file that only the broken version includes.
const retryBroken = 5 * time.Second

// startGenerations starts the first generation. The app's first closers, as many as lasting, outlive it.
func startGenerations(ctx context.Context, a *cli.App, lasting int) (*generations, error) {
	all := &generations{
		first:      a,
		commands:   newShell(a).root,
		inFiles:    a.Rereader(a.Fleet) != nil,
		turn:       make(chan struct{}, 1),
		tried:      a.Stamp,
		settleTime: 200 * time.Millisecond,
	}
	all.life, all.end = context.WithCancel(ctx)

	a.Stores.OpenForSuccessors()
	g, err := all.start(a)
	if err != nil {
		all.end()
		return nil, err
	}

	g.lasting = lasting + 1
	all.open = []*generation{g}
	all.state.Loaded = g.options
	all.Shown(all.state)
	return all, nil
}

func (all *generations) current() ([]*generation, console.FileState) {
	all.mu.Lock()
	defer all.mu.Unlock()
	return all.open, all.state
}

func (all *generations) latest() *generation {
	open, _ := all.current()
	return open[0]
}

func (all *generations) runners() (runners cli.Runners) {
	open, _ := all.current()
	for _, g := range open {
		runners = append(runners, g.runner)
	}
	return runners
}

func (all *generations) wakeScreen() {
	if store := all.onScreen.Load(); store != nil {
		store.Touch()
	}
}

func (all *generations) Shown(state console.FileState) {
	all.onScreen.Store(state.Loaded.Store)
	all.mu.Lock()
	defer all.mu.Unlock()
	all.shown = state.Edition
}

func (all *generations) Check(ctx context.Context) console.FileState {
	done := make(chan struct{})
	select {
	case <-ctx.Done():
	case all.turn <- struct{}{}:
		safe.Go("read the configuration", func() { // a file system may hang
			defer close(done)
			defer func() { <-all.turn }()
			all.reloadIfChanged()
			all.closeUnused()
		})
	}

	select {
	case <-done:
		_, state := all.current()
		return state
	case <-ctx.Done():
		_, state := all.current()
		state.Broken = cmp.Or(state.Broken, "reading the files takes too long")
		return state
	}
}

func (all *generations) reloadIfChanged() {
	open, state := all.current()
	a := open[0].app
	isRetryDue := state.Broken != "" && time.Since(all.triedAt) > retryBroken

	switch newHosts := a.HostList.Changes(); {
	case all.life.Err() != nil:
	case a.FindFirstFile() != "":
		all.reloadFiles(a)
	case a.Fleet.File == "": // a first file that was broken may be gone again
		all.setBroken("")
	case all.inFiles && (isRetryDue || all.tried.Changes(a.StampNow()) != ""):
		all.reloadFiles(a)
	case newHosts != "":
		if next, err := a.WithNewHosts(); err == nil { // otherwise the inventory's problem stays on Home
			_ = all.succeed(next, "the inventory; "+newHosts, state.Broken) // its keys are those in use
		}
	}
}

func (all *generations) reloadFiles(a *cli.App) {
	ctx, cancel := context.WithTimeout(all.life, inventory.Limit)
	defer cancel()
	_ = retry.Sleep(ctx, all.settleTime) // loading fails too if the console has ended

	stamp := a.StampNow()
	for path, now := range livestate.StampInventories(a.Fleet) {
		if all.tried[path] != now {
			a.HostList.Inventory.Get(ctx, 0, false) // the next app finds the list in the cache
			stamp = a.StampNow()                    // its program may write one of those files
			break
		}
	}
	all.tried = stamp
	all.triedAt = time.Now()

	next, err := a.Reloaded(ctx, io.Discard)
	if err == nil {
		next.BMCs.Inherit(a.BMCs)
		err = all.succeed(next, cmp.Or(a.Stamp.Changes(stamp), "the configuration"), "")
	}
	if err != nil {
		all.noteBroken(err, filepath.Dir(cmp.Or(a.Fleet.File, a.FindFirstFile())))
		return
	}

	all.inFiles = true
	all.tried = maps.Clone(next.Stamp)
	for path, before := range stamp { // a file that was written while it was read is read again
		if _, isNamed := all.tried[path]; isNamed {
			all.tried[path] = before
		}
	}
}

// noteBroken keeps the first line of an error, without the directory that would fill the header.
func (all *generations) noteBroken(err error, dir string) {
	line, _, _ := strings.Cut(err.Error(), "\n")
	all.setBroken(sanitize.Line(strings.TrimPrefix(line, dir+string(filepath.Separator))))
}

func (all *generations) setBroken(line string) {
	all.mu.Lock()
	defer all.mu.Unlock()
	if all.state.Broken != line {
		all.state.Broken = line
		all.state.Edition++
	}
}

// succeed makes next the latest generation, or closes it.
func (all *generations) succeed(next *cli.App, changed, broken string) error {
	next.Stores.Succeed(all.first.Stores)
	g, err := all.start(next)
	if err != nil {
		return errors.Join(err, next.Close())
	}
	g.warmUp(all.life, all.latest().options.Store.State())

	all.mu.Lock()
	defer all.mu.Unlock()
	all.state = console.FileState{Edition: all.state.Edition + 1, Loaded: g.options, Changed: changed, Broken: broken}
	all.open[0].replacedIn = all.state.Edition
	all.open = append([]*generation{g}, all.open...)
	return nil
}

func (all *generations) closeUnused() {
	all.mu.Lock()
	defer all.mu.Unlock()

	var kept []*generation
	for _, g := range all.open {
		mayBeShown := g.replacedIn == 0 || g.replacedIn > all.shown
		if mayBeShown || g.users > 0 || g.hasRecentRuns() || all.life.Err() != nil {
			kept = append(kept, g)
		} else {
			all.closing.Go("close a fleet's clients", g.close)
		}
	}
	all.open = kept
}

// close closes every generation. Their runs must have ended.
func (all *generations) close() {
	all.end()
	select {
	case all.turn <- struct{}{}:
	case <-time.After(closeLimit): // a reading that hangs ends with the process
	}

	open, _ := all.current()
	for _, g := range open {
		all.closing.Go("close a fleet's clients", g.close)
	}
	all.closing.Wait()
}
