package command

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"runtime/debug"
	"sync/atomic"
	"time"

	"github.com/charmbracelet/x/term"

	"ringside/actions"
	"ringside/actions/ledger"
	"ringside/actions/machine"
	"ringside/actions/power"
	plans "ringside/actions/swift"
	"ringside/backends/bmc"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/fleet/hush"
	"ringside/backends/registry"
	"ringside/backends/swift"
	"ringside/backends/traffic"
	"ringside/backends/watch"
)

// app is one command line while it runs.
type app struct {
	Options
	flags globals
	log   *slog.Logger

	signalled context.Context // ends by a signal, once a command watches for them

	// terminal reports whether a stream is one that a human sits at.
	terminal func(stream any) bool

	demo       *Demo  // nil outside of a demo
	demoDir    string // where a demo keeps its ledger
	fleet      *fleet.Fleet
	set        *docker.Set
	bmcs       *bmc.Set
	proxies    *traffic.Set
	clusters   *swift.Set
	registries *registry.Set
	ledger     *pending
	shared     actions.Ledger // the same, with what other accounts of the machine do
	world      *actions.Env   // of the command; never nil
	closers    []func() error
	registry   *actions.Registry
	choosers   choosers
	runner     atomic.Pointer[actions.Runner] // the newest; a signal waits for its runs
}

// globals are the flags that every command has.
type globals struct {
	config, output, reason, override, logFile, as string
	dryRun, yes, readOnly, ascii, noColor         bool
	readTimeout                                   time.Duration
}

func newApp(o Options) *app {
	if o.In == nil {
		o.In = os.Stdin
	}
	if o.Out == nil {
		o.Out = os.Stdout
	}
	if o.Err == nil {
		o.Err = os.Stderr
	}
	if o.Getenv == nil {
		o.Getenv = os.Getenv
	}
	hush.Proxies(o.Getenv)
	o.Out, o.Err = &hush.Writer{To: o.Out}, &hush.Writer{To: o.Err}
	a := &app{Options: o, log: slog.New(slog.DiscardHandler), signalled: context.Background(), terminal: isTerminal, world: &actions.Env{Now: time.Now}}
	if err := a.use(&fleet.Fleet{}); err != nil { // commands are made of the actions, before there is a fleet
		panic(err)
	}
	known := a.entries()
	if err := checkEntries(known); err != nil { // what was forgotten is found at the first start, not at 3 a.m.
		panic(err)
	}
	a.registry, a.choosers = consoleParts(known).Registry(), choosers{}
	for _, e := range known {
		maps.Copy(a.choosers, e.choosers)
	}
	return a
}

func isTerminal(stream any) bool {
	f, ok := fileOf(stream)
	return ok && term.IsTerminal(f.Fd())
}

// fileOf returns the file that a stream is, or that it ends in.
func fileOf(stream any) (*os.File, bool) {
	if w, ok := stream.(*hush.Writer); ok {
		stream = w.To
	}
	f, ok := stream.(*os.File)
	return f, ok
}

// flush passes on text without a line end: a question, or the last words.
func flush(stream any) error {
	if w, ok := stream.(*hush.Writer); ok {
		return w.Flush()
	}
	return nil
}

// Engine finds an engine of the fleet that was loaded; the actions are declared
// before any fleet is.
func (a *app) Engine(name string) (*docker.Engine, bool) {
	return a.set.Engine(name)
}

// Controller finds the BMC of a host of the fleet that was loaded.
func (a *app) Controller(host string) (power.Controller, bool) {
	return a.bmcs.Controller(host)
}

// clustersOf finds the Swift clusters of the fleet that was loaded.
type clustersOf struct{ *app }

func (a clustersOf) Cluster(name string) (plans.Cluster, bool) {
	return a.clusters.Cluster(name)
}

// version is what was built: given by the release, or by the go command.
func (a *app) version() string {
	if a.Version != "" {
		return a.Version
	}
	info, ok := debug.ReadBuildInfo()
	if !ok || info.Main.Version == "" || info.Main.Version == "(devel)" {
		return "built from source"
	}
	return info.Main.Version
}

// load reads the fleet: of the demo, of the configuration, or what is found.
func (a *app) load() (*fleet.Fleet, error) {
	if a.fleet != nil {
		return a.fleet, nil
	}
	f, err := a.find()
	if err != nil {
		return nil, err
	}
	if err := a.use(f); err != nil {
		return nil, usage("%w", err)
	}
	a.fleet = f
	a.closers = append(a.closers, a.set.Close, func() error { a.bmcs.Close(); return nil }, a.registries.Close)
	a.log.Info("fleet", "file", f.File, "engines", len(f.Engines), "hosts", len(f.Hosts), "clusters", len(f.Clusters), "registries", len(f.Registries))
	return f, nil
}

// use prepares what the systems of a fleet are asked with; nothing is opened.
func (a *app) use(f *fleet.Fleet) (err error) {
	if a.registries, err = registry.NewSet(f); err != nil {
		return err
	}
	a.set, a.bmcs, a.proxies, a.clusters = docker.NewSet(f.Engines), bmc.NewSet(f), traffic.NewSet(f.Services), swift.NewSet(f)
	if path := a.ledgerPath(); path != "" {
		a.clusters.Remember(filepath.Dir(path))
	}
	return nil
}

func (a *app) find() (*fleet.Fleet, error) {
	if a.demo != nil {
		return a.demo.Fleet, nil
	}
	path, found, err := fleet.Find(a.flags.config, a.Getenv)
	if err != nil {
		return nil, usage("%w", err)
	}
	if !found {
		return a.discover(), nil
	}
	f, err := fleet.Load(a.signalled, path)
	if err != nil {
		return nil, usage("%w", err)
	}
	return f, nil
}

func (a *app) discover() *fleet.Fleet {
	engines, notices := docker.Discover(a.Getenv)
	return &fleet.Fleet{Engines: engines, Clusters: swift.Discover(swift.Usual, a.Getenv), Notices: notices}
}

// stateDir is where crash reports go: beside the user's ledger, also those of a demo,
// whose own directory is gone when somebody looks for them.
func (a *app) stateDir() string {
	path := ledger.Path(a.Getenv)
	if path == "" {
		return ""
	}
	return filepath.Dir(path)
}

func (a *app) ledgerPath() string {
	if a.demo != nil {
		return filepath.Join(a.demoDir, "ledger.db")
	}
	return ledger.Path(a.Getenv)
}

// open begins to open the ledger, once; nobody waits for it before it is used. But for
// a demo, the locks and holds of all accounts of the machine count in it.
func (a *app) open() actions.Ledger {
	if a.ledger == nil {
		a.ledger = openLater(a.ledgerPath())
		a.closers = append(a.closers, a.ledger.Close)
		a.shared = a.ledger
		if a.demo == nil {
			a.shared = machine.Share(a.ledger, cmp.Or(a.Getenv("RINGSIDE_SHARED"), machine.Place), func() *actions.Env { return a.world })
		}
	}
	return a.shared
}

// env is what actions and guards use; face is "console" or "command".
func (a *app) env(f *fleet.Fleet, state func() *watch.State, face string) *actions.Env {
	a.world = &actions.Env{Fleet: f, State: state, Ledger: a.open(), Actor: ledger.SelfAs(face, a.flags.as), Now: time.Now}
	return a.world
}

// newRunner returns what carries out the plans of this command line.
func (a *app) newRunner(env *actions.Env, changed func()) *actions.Runner {
	r := actions.NewRunner(env, a.registry, actions.Options{ReadOnly: a.flags.readOnly, Changed: changed})
	a.runner.Store(r)
	return r
}

// close ends what the command opened, the last first.
func (a *app) close() error {
	var errs []error
	for i := len(a.closers) - 1; i >= 0; i-- {
		errs = append(errs, a.closers[i]())
	}
	a.closers = nil
	return withCode(errors.Join(errs...))
}

// writeNew writes a file that a command makes, never over one that is there. It is the
// only way for a command to write (TestBounds), so none forgets --read-only.
func (a *app) writeNew(path string, data []byte) error {
	if a.flags.readOnly {
		return exit(ExitBlocked, "%s was not written: ringside runs read-only", path)
	}
	err := fleet.WriteNew(path, data)
	if errors.Is(err, fs.ErrExist) {
		return usage("%w", err)
	}
	return err
}

// startLog directs everything that is logged, by us and by libraries, into the
// file of --log, and away from the terminal without one.
func (a *app) startLog() error {
	if a.flags.logFile != "" {
		f, err := fleet.AppendOwn(a.flags.logFile)
		if err != nil {
			return usage("--log: %w", err)
		}
		a.closers = append([]func() error{f.Close}, a.closers...)
		a.log = slog.New(slog.NewJSONHandler(&hush.Writer{To: f}, &slog.HandlerOptions{Level: slog.LevelDebug}))
	}
	slog.SetDefault(a.log)
	a.log.Info("start", "version", a.version(), "pid", os.Getpid())
	return nil
}

// printf writes to the output. A reader that is gone, as with `| head`, ends the
// command by its signal; other errors show at the next write.
func (a *app) printf(format string, args ...any) { fmt.Fprintf(a.Out, format, args...) }

// limited bounds a read that no engine and no BMC should take longer for.
func (a *app) limited(ctx context.Context, limit time.Duration) (context.Context, context.CancelFunc) {
	if a.flags.readTimeout > 0 {
		limit = a.flags.readTimeout
	}
	return context.WithTimeout(ctx, limit)
}
