// Package console is the Bubble Tea program. It owns the screens, routes keys, draws dialogs
// and toasts on top, and passes the screens' requests to the actions. It is the only
// tea.Model, and its Update never blocks.
package console

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"syscall"
	"time"

	tea "charm.land/bubbletea/v2"
	"github.com/charmbracelet/colorprofile"

	"ringside/actions"
	"ringside/actions/graphs"
	"ringside/actions/monitoring/watcher"
	"ringside/actions/running/runner"
	logsearch "ringside/actions/search"
	"ringside/backends/base/proc"
	"ringside/backends/base/safe"
	"ringside/backends/fleet"
	"ringside/backends/watch"
	"ringside/keymap"
	"ringside/views/console/tour"
	"ringside/views/screen"
)

// Runner is the part of runner.Runner that the console uses.
type Runner interface {
	Start(ctx context.Context, p *actions.Plan, a actions.Approval) (string, error)
	Cancel(id string)
	Live() []actions.RunRecord
	Interrupt(ctx context.Context) error
	Busy() bool
}

// Command is an extra palette entry. Run is called outside the event
// loop and must not block indefinitely.
type Command struct {
	ID, Title string
	Run       func() error
}

// Options configures a console.
type Options struct {
	Fleet      *fleet.Fleet
	Store      *watch.Store
	Set        *watch.Set // if nil, sources are not notified of what is visible
	Env        *actions.Env
	Registry   *actions.Registry
	Runner     Runner
	Keys       *keymap.Map
	Rooms      []*screen.Room        // the first one is home
	SpareRooms func() []*screen.Room // makes another set, whose lists Go to searches; may be nil
	Systems    screen.Systems
	Extra      []Command
	Tour       *tour.Script // if set, the console opens with the "Try this" card
	Mouse      bool

	Searcher    logsearch.Searcher // may be zero
	Graphs      graphs.Reader      // may be zero
	Recent      *graphs.Recent     // may be nil
	Shell       Shell              // may be nil
	PromptsFile string             // keeps the history of the prompts; may be ""

	Watcher  *watcher.Watcher                                                    // may be nil
	Handover func(context.Context, screen.Snapshot) (markdown string, err error) // may be nil

	Unwatched runner.Unwatched

	Files Files // nil if the fleet cannot change

	ASCII    bool
	ReadOnly bool
	Dark     *bool  // if nil, query the terminal's background colour
	Slow     *bool  // whether the link is slow; if nil, assumed slow over SSH
	Banner   string // shown in the header
	Open     string // a subject to open at startup; see seek
	Version  string // for crash reports
	StateDir string // where crash reports are written

	In     io.Reader // nil means the terminal
	Out    io.Writer // nil means the terminal
	Width  int       // size of Out, which cannot be queried
	Height int
	Getenv func(string) string // nil means os.Getenv
}

// Errors from Run that have their own exit codes.
var (
	// ErrNoTerminal means that there is no usable terminal.
	ErrNoTerminal = errors.New("the console needs a terminal")
	// ErrInterrupted means that a signal or the loss of the terminal ended the console.
	ErrInterrupted = errors.New("interrupted")
)

// CrashError reports a panic in the console. The terminal has been restored.
type CrashError struct {
	Where, Value string
	Report       string // path of the crash report; "" if it could not be written
}

func (e *CrashError) Error() string {
	s := fmt.Sprintf("ringside crashed in %s: %s", e.Where, e.Value)
	if e.Report != "" {
		s += "\ncrash report: " + e.Report
	}
	return s + "\nto list the runs you can resume: ringside runs list"
}

// Run shows the console until the user quits (nil), ctx is done or a signal arrives
// (ErrInterrupted), or the console crashes (*CrashError). When Run returns, the terminal has
// been restored and this process has no runs in progress.
func Run(ctx context.Context, o Options) error {
	if o.Getenv == nil {
		o.Getenv = os.Getenv
	}
	if err := usable(o); err != nil {
		return err
	}
	o.ASCII = o.ASCII || lacksUTF8(o.Getenv)
	tty := saveTerminal(o)
	trail := &trail{}
	crash := newCrash(o, trail)
	safe.OnPanic(crash.handle)
	defer safe.OnPanic(again)

	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	m := newModel(o, trail)
	p := tea.NewProgram(guarded{m, crash}, programOptions(ctx, o)...)
	m.life = ctx
	m.typed.life = ctx
	m.post = p.Send
	if o.Out == nil {
		followSize(ctx, os.Stdout, p.Send)
	}
	safe.Go("read the prompts", m.prompts.merge)
	m.startWorkers()
	defer func() { m.workers.Load().stopAndWait() }()
	if o.Files != nil {
		safe.Go("follow the files", func() { m.files.follow(ctx, p.Send) })
	}
	signals := make(chan os.Signal, 2) // catch signals before the program changes the terminal
	proc.Notify(signals, syscall.SIGHUP, syscall.SIGTERM, os.Interrupt)
	defer signal.Stop(signals)
	done := make(chan error, 1)
	safe.Go("console", func() {
		_, err := p.Run()
		if err == nil && m.leavesRuns.Load() {
			err = errLeftRuns
		}
		done <- err
	})
	err := attend(ctx, p, done, crash, signals, tty, o)
	for _, r := range m.nav.rooms {
		r.Close()
	}
	return err
}

// programOptions returns the options for the tea.Program.
func programOptions(ctx context.Context, o Options) []tea.ProgramOption {
	opts := []tea.ProgramOption{tea.WithContext(ctx), tea.WithoutSignalHandler(), tea.WithFPS(120)} // a key waits for the next frame
	if in := input(o); in != nil {
		opts = append(opts, tea.WithInput(in))
	}
	if lacksColour(o.Getenv) {
		opts = append(opts, tea.WithColorProfile(colorprofile.ASCII))
	}
	if o.Out != nil {
		opts = append(opts, tea.WithOutput(o.Out), tea.WithWindowSize(o.Width, o.Height))
	}
	return opts
}

// remote reports whether the terminal is connected over a network.
func remote(o Options) bool {
	if o.Slow != nil {
		return *o.Slow
	}
	return o.Getenv("SSH_TTY") != "" || o.Getenv("SSH_CONNECTION") != ""
}

// usable returns an error, suggesting the command line instead, if there is no usable
// terminal.
func usable(o Options) error {
	if o.Out != nil {
		return nil
	}
	const hint = "; use the command line instead, for example ringside containers list"
	if term := o.Getenv("TERM"); term == "dumb" {
		return fmt.Errorf("%w with cursor movement, but TERM is %q%s", ErrNoTerminal, term, hint)
	}
	if !isTerminal(os.Stdout) {
		return fmt.Errorf("%w, but stdout is not one%s", ErrNoTerminal, hint)
	}
	return nil
}

// deadline is the timeout for the console's own commands.
const deadline = 10 * time.Second

func withDeadline() (context.Context, context.CancelFunc) {
	return context.WithTimeout(context.Background(), deadline)
}
