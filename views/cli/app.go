// Package cli is what all commands share: the fleet and its clients, global flags, output, exit
// codes, the choice of targets, and the confirmation and running of plans. Each system's own
// commands are in a folder named cli beside its pages.
package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"runtime/debug"
	"sync/atomic"
	"time"

	"github.com/charmbracelet/x/term"
	"github.com/spf13/cobra"

	"ringside/actions"
	"ringside/actions/clients"
	"ringside/actions/health"
	"ringside/actions/runner"
	"ringside/actions/store/accounts"
	"ringside/actions/store/ledger"
	"ringside/actions/store/team"
	"ringside/actions/store/timeline"
	"ringside/backends/base/ownfile"
	"ringside/backends/base/secrets"
	"ringside/backends/build"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/inventory"
	"ringside/backends/swift"
	"ringside/backends/watch"
	"ringside/views/console"
)

// App holds the state of one invocation.
type App struct {
	Options
	clients.Set
	declare func(*App) []System
	Flags   globals
	Log     *slog.Logger

	signalled context.Context // cancelled by a signal, once the command watches for signals

	// Reloads, if set before the command runs, receives SIGHUP, which then ends nothing.
	Reloads chan struct{}

	// IsTerminal reports whether a stream is an interactive terminal.
	IsTerminal func(stream any) bool

	outer *App  // the console in which the command was typed, or nil
	pane  *Pane // set unless that console has lent its terminal

	Embedded      *Embedded // nil for a configured or discovered fleet
	Subject       string    // the argument of "ringside open"
	Fleet         *fleet.Fleet
	opening       *clients.Ledger
	SharedLedger  actions.Ledger // the ledger, plus other local accounts' locks and holds
	TeamLedger    *team.Ledger   // set by Ledger if the fleet has a team; SharedLedger is then the same
	peeked        bool           // the configuration was read to look for a team
	handling      bool           // a command is running, and not the console or a completion
	LatestEnv     *actions.Env   // the command's environment; never nil
	Closers       []func() error
	Actions       *actions.Registry
	choosers      Choosers
	Inventory     *inventory.Inventory          // nil without hosts_from
	ListedHosts   *inventory.List               // the inventory's hosts that are in the fleet
	NewerHosts    atomic.Pointer[NewList]       // a newer host list that differs, or nil
	configured    *fleet.Fleet                  // the fleet without the inventory's hosts
	InventoryWait inventoryWait                 // must be set before the fleet is loaded
	Runner        atomic.Pointer[runner.Runner] // the latest runner; on a signal, we wait for its runs
	Planning      string                        // ID of the action that the command is planning
	encoded       bool                          // JSON or YAML has been printed
	hungUp        atomic.Bool                   // the first signal was SIGHUP
}

// globals holds the flags shared by all commands.
type globals struct {
	Config, Output, Reason, Override, LogFile, As string
	DryRun, Yes, ReadOnly, Ascii, NoColor         bool
	Mouse                                         bool
	ReadTimeout                                   time.Duration
}

// New returns an app for the systems that declare returns.
func New(o Options, declare func(*App) []System) *App {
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
	secrets.Proxies(o.Getenv)
	o.Out, o.Err = &secrets.Writer{To: o.Out}, &secrets.Writer{To: o.Err}
	a := &App{Options: o, declare: declare, Log: slog.New(slog.DiscardHandler), signalled: context.Background(), IsTerminal: isTerminal, LatestEnv: &actions.Env{Now: time.Now}}
	if err := a.use(&fleet.Fleet{}); err != nil { // commands are built from the actions before a fleet is loaded
		panic(err)
	}
	known := a.Entries()
	if err := CheckEntries(known); err != nil { // catch an incomplete system at startup, not at 3 a.m.
		panic(err)
	}
	a.Actions, a.choosers = consoleParts(known).Registry(), Choosers{}
	for _, e := range known {
		maps.Copy(a.choosers, e.Choosers)
	}
	return a
}

func isTerminal(stream any) bool {
	f, ok := FileOf(stream)
	return ok && term.IsTerminal(f.Fd())
}

// FileOf returns the file underlying a stream.
func FileOf(stream any) (*os.File, bool) {
	if w, ok := stream.(*secrets.Writer); ok {
		stream = w.To
	}
	f, ok := stream.(*os.File)
	return f, ok
}

// Flush writes buffered text that has no trailing newline, such as a prompt.
func Flush(stream any) error {
	if w, ok := stream.(*secrets.Writer); ok {
		return w.Flush()
	}
	return nil
}

// Release returns the version set by the release build or by the go command.
func (a *App) Release() string {
	if a.Version != "" {
		return a.Version
	}
	info, ok := debug.ReadBuildInfo()
	if !ok || info.Main.Version == "" || info.Main.Version == "(devel)" {
		return "built from source"
	}
	return info.Main.Version
}

// Load returns the embedded fleet, the configured fleet or a discovered one.
func (a *App) Load() (*fleet.Fleet, error) {
	if a.Fleet != nil {
		return a.Fleet, nil
	}
	f, err := a.find()
	if err != nil {
		return nil, err
	}
	a.configured = f
	if err := a.adopt(a.withInventory(f)); err != nil {
		return nil, err
	}
	a.fetchRecords()
	return a.Fleet, nil
}

// Reloaded returns a new app with the configuration as it is now.
func (a *App) Reloaded() (*App, error) {
	if a.Rereader(a.Fleet) == nil {
		return nil, errors.New("the configuration is not in a file that can be read again")
	}

	next := New(a.Options, a.declare)
	next.Options, next.Flags, next.Log, next.signalled = a.Options, a.Flags, a.Log, a.signalled
	next.Flags.Config, next.InventoryWait = a.Fleet.File, a.InventoryWait
	if _, err := next.Load(); err != nil {
		return nil, errors.Join(err, next.Close())
	}
	return next, nil
}

// adopt makes f the fleet of this invocation.
func (a *App) adopt(f *fleet.Fleet) error {
	if err := a.use(f); err != nil {
		return Usagef("%w", err)
	}
	a.Fleet = f.WithSightings(a.Survey)
	a.Closers = append(a.Closers, a.Set.Close)
	a.Log.Info("fleet", "file", f.File, "engines", len(f.Engines), "hosts", len(f.Hosts), "clusters", len(f.Clusters), "registries", len(f.Registries))
	return nil
}

// use creates the clients for a fleet's systems without connecting to them.
func (a *App) use(f *fleet.Fleet) error {
	o := clients.Options{Cache: a.StateDir(), Records: a.StateDir(), Shared: a.sharedPlace(), Getenv: a.Getenv, Current: a.Rereader(f), Sweep: a.ReadClusters}
	if a.Embedded != nil {
		o.Records, o.Shared, o.Builder, o.UUIDs = a.Embedded.Dir, "", a.Embedded.Builder, a.Embedded.UUIDs
	}
	return a.Use(f, o)
}

func (a *App) find() (*fleet.Fleet, error) {
	if a.Embedded != nil {
		return a.Embedded.Fleet, nil
	}
	path, found, err := fleet.Find(a.Flags.Config, a.Getenv)
	if err != nil {
		return nil, Usagef("%w", err)
	}
	if !found {
		return a.Discover(), nil
	}
	f, err := fleet.Load(a.signalled, path)
	if err != nil {
		return nil, Usagef("%w", err)
	}
	return f, nil
}

func (a *App) Discover() *fleet.Fleet {
	engines, notices := docker.Discover(a.Getenv)
	return &fleet.Fleet{Engines: engines, Clusters: swift.Discover(swift.Usual, a.Getenv), Notices: notices}
}

// StateDir returns the directory for crash reports, next to the user's ledger. An embedded
// fleet uses it too, because its own directory is removed on exit.
func (a *App) StateDir() string {
	path := ledger.Path(a.Getenv)
	if path == "" {
		return ""
	}
	return filepath.Dir(path)
}

func (a *App) LedgerPath() string {
	if a.Embedded != nil {
		return filepath.Join(a.Embedded.Dir, "ledger.db")
	}
	return ledger.Path(a.Getenv)
}

// Ledger starts opening the ledger in the background; callers block only when they use it.
// Unless the fleet is embedded, it includes the locks and holds of every account on the machine.
func (a *App) Ledger() actions.Ledger {
	if a.opening == nil {
		open := ledger.Open
		if len(a.Args) > 0 && (a.Args[0] == cobra.ShellCompRequestCmd || a.Args[0] == cobra.ShellCompNoDescRequestCmd) {
			open = ledger.OpenCurrent // the shell would hide the message about a migration
		}
		start := cmp.Or(a.Embedded, &Embedded{})
		a.opening = clients.OpenLedger(open, a.LedgerPath(), start.Holds, start.History)
		a.Closers = append(a.Closers, a.closeLedger)
		a.SharedLedger = a.opening
		if a.Embedded == nil {
			a.SharedLedger = accounts.Share(a.opening, a.sharedPlace(), func() *actions.Env { return a.LatestEnv })
		}
	}
	a.joinTeam()
	return a.SharedLedger
}

// sharedPlace returns the directory where the machine's accounts post to each other.
func (a *App) sharedPlace() string { return cmp.Or(a.Getenv("RINGSIDE_SHARED"), accounts.SharedDir) }

// closeLedger closes the ledger, and reports a migration now that no screen hides the message.
func (a *App) closeLedger() error {
	if l, err := a.opening.Opened(context.Background()); err == nil && l.Upgraded() != "" {
		a.Complain("%s", l.Upgraded())
	}
	return a.opening.Close()
}

// Env returns the environment for actions and guards; face is "console" or "command".
func (a *App) Env(f *fleet.Fleet, state func() *watch.State, face string) *actions.Env {
	a.LatestEnv = &actions.Env{Fleet: f, State: state, Ledger: a.Ledger(), Team: a.Team(), Actor: ledger.SelfAs(face, a.Flags.As), Now: time.Now, EngineAddress: docker.Address}
	a.LatestEnv.Read = func(ctx context.Context, targets []fleet.Target, known *watch.State) *watch.State {
		return a.readAround(ctx, f, targets, known)
	}

	comparer := health.Comparer{Hosts: a.Survey, Engines: a.Docker}
	comparer.ReadCarried = func(ctx context.Context, targets []fleet.Target) *watch.State { return a.readCarried(ctx, f, targets) }
	if a.Embedded != nil {
		comparer.LongestSettle = 200 * time.Millisecond // its machines are simulated, and as much quicker
	}
	a.LatestEnv.Comparer = comparer
	return a.LatestEnv
}

// NewRunner returns the runner for this invocation's plans.
func (a *App) NewRunner(env *actions.Env, changed func()) *runner.Runner {
	r := a.cancellable(env, runner.Options{ReadOnly: a.Flags.ReadOnly, Changed: changed})
	a.Runner.Store(r)
	return r
}

// Close closes everything the command opened, in reverse order.
func (a *App) Close() error { return a.CloseFrom(0) }

// CloseFrom closes all but the first n things that the command opened.
func (a *App) CloseFrom(n int) error {
	var errs []error
	for i := len(a.Closers) - 1; i >= n; i-- {
		errs = append(errs, a.Closers[i]())
	}
	a.Closers = a.Closers[:n]
	return WithCode(errors.Join(errs...))
}

// WriteNew creates a file and never overwrites an existing one. Commands have no other way
// to write files (see TestBounds), so none can ignore --read-only.
func (a *App) WriteNew(path string, data []byte) error {
	if a.Flags.ReadOnly {
		return Exitf(ExitBlocked, "%s was not written: ringside is in read-only mode", path)
	}
	err := ownfile.Create(path, data)
	if errors.Is(err, fs.ErrExist) {
		return Usagef("%w", err)
	}
	return err
}

// StartLog sends all logging, including that of libraries, to the --log file. Without --log
// it is discarded, so it never reaches the terminal.
func (a *App) StartLog() error {
	if a.outer != nil { // the console has started it
		return a.inheritFlags()
	}
	if a.Flags.LogFile != "" {
		f, err := ownfile.Append(a.Flags.LogFile)
		if err != nil {
			return Usagef("--log: %w", err)
		}
		a.Closers = append([]func() error{f.Close}, a.Closers...)
		a.Log = slog.New(slog.NewJSONHandler(&secrets.Writer{To: f}, &slog.HandlerOptions{Level: slog.LevelDebug}))
	}
	slog.SetDefault(a.Log)
	a.Log.Info("start", "version", a.Release(), "pid", os.Getpid())
	return nil
}

// Printf writes to stdout. If the reader has gone away, as with `| head`, SIGPIPE ends the
// command; other errors surface on the next write.
func (a *App) Printf(format string, args ...any) { fmt.Fprintf(a.Out, format, args...) }

// WithReadLimit applies the read timeout for one engine or BMC to ctx.
func (a *App) WithReadLimit(ctx context.Context, limit time.Duration) (context.Context, context.CancelFunc) {
	if a.Flags.ReadTimeout > 0 {
		limit = a.Flags.ReadTimeout
	}
	return context.WithTimeout(ctx, limit)
}

// Embedded is a fleet that the program supplies in place of a configuration. Its state is its
// own: no other fleet or account sees its runs and holds.
type Embedded struct {
	Fleet   *fleet.Fleet
	Dir     string            // for its ledger and records
	Command string            // how a command line selects it
	Holds   []actions.Hold    // those that it starts with
	History []timeline.Event  // likewise
	Team    actions.Team      // takes the place of a team's database, if set
	Builder build.Simulation  // takes the place of Packer, if set
	UUIDs   map[string]string // of the hosts, as if each had been read over SSH before

	Console func(*console.Options) error // adjusts its console; may be nil
}

// Nested returns a separate app that runs args against an embedded fleet.
func (a *App) Nested(args []string, e *Embedded) *App {
	o := a.Options
	o.Args = args
	inner := New(o, a.declare)
	inner.IsTerminal, inner.Log, inner.Embedded = a.IsTerminal, a.Log, e
	return inner
}

// Options configures Main.
type Options struct {
	Args    []string // excluding the program name
	Version string   // if "", taken from the build info
	Commit  string   // likewise
	Date    string   // the commit date in RFC 3339; same default as Version

	// Extra, if set, returns one more top-level command. root builds the whole tree for an app.
	Extra func(a *App, root func(*App) *cobra.Command) *cobra.Command

	In       io.Reader // In, Out, Err and Getenv default to those of the process
	Out, Err io.Writer
	Getenv   func(string) string
	// Signals delivers requests to cancel (os.Interrupt) or to stop at a safe point (any
	// other signal). If nil, the process's signals are used.
	Signals <-chan os.Signal
}

// Silence discards stderr so that completion does not write over the user's prompt.
func (a *App) Silence() { a.Err = io.Discard }

// Rereader returns a function that reads f's files again if one has changed, or nil if f is not
// from a regular file.
func (a *App) Rereader(f *fleet.Fleet) func(context.Context) (*fleet.Fleet, error) {
	was, err := os.Stat(f.File)
	if a.Embedded != nil || err != nil || !was.Mode().IsRegular() {
		return nil
	}
	stamp := f.Stamp()
	return func(ctx context.Context) (*fleet.Fleet, error) {
		if f.Stamp() == stamp {
			return f, nil
		}
		fresh, err := fleet.Load(ctx, f.File)
		if err != nil || a.Inventory == nil {
			return fresh, err
		}
		return fresh.With(a.Inventory.Kept().Hosts), nil
	}
}
