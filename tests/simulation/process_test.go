package simulation

import (
	"bytes"
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"runtime/pprof"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"time"
	"unsafe"

	"github.com/spf13/cobra"

	"ringside/actions"
	"ringside/backends/base/safe"
	"ringside/views/cli"
	"ringside/views/command"
)

// process is one command line, which runs in goroutines of the test.
type process struct {
	w       *world
	account string
	args    []string
	link    string // its way to the files
	fault   string // strikes at its moment number at
	at      int
	started time.Time

	signals  chan os.Signal
	answer   chan struct{} // closed when its operator comes back to the prompt
	returned chan struct{}
	dead     atomic.Bool  // it has exited or was killed
	awayTill atomic.Int64 // Unix nanoseconds; see loseConnection

	// Guarded by the world's lock.
	output    strings.Builder
	conns     []*conn
	moments   int
	prompts   int
	struck    bool
	buried    bool
	code      int       // -1 if it was killed
	plan      string    // all that it showed and recorded before it started
	confirmed time.Time // zero if it has not asked
	run       *run
	effects   []actions.Effect           // of its plans, in both directions
	steps     map[int]actions.StepRecord // those that it has announced, by index
	committed time.Time                  // when it began an all-or-nothing group
	session   string
	ended     bool // it has recorded the end of its run
	saved     bool // it has saved a log
	disturbed bool // something else happened while it ran

	stopsCanary bool // one of its plans ends a canary
}

// run is what the operators know of a run.
type run struct {
	id, kind string
	first    *process
	plans    string
}

// copiesData also means that the run moves no users of web.
func (r *run) copiesData() bool { return slices.Contains(dataActions, r.kind) || r.first.has("shop") }

// goroutineLabels returns the profiler labels of this goroutine. New goroutines inherit them, so
// they show which process dials. The runtime keeps this function for callers outside it.
//
//go:linkname goroutineLabels runtime/pprof.runtime_getProfLabel
func goroutineLabels() unsafe.Pointer

// caller returns the process that this goroutine belongs to, or nil for the lab and the judge.
func (w *world) caller() *process {
	p, _ := w.labels.Load(goroutineLabels())
	found, _ := p.(*process)
	return found
}

func (w *world) start(account string, args []string, fault string, at int) *process {
	w.mu.Lock()
	defer w.mu.Unlock()
	p := &process{w: w, account: account, args: args, fault: fault, at: at, started: time.Now(), link: filepath.Join(w.dir, fmt.Sprint("p", len(w.processes))),
		steps: map[int]actions.StepRecord{}, signals: make(chan os.Signal, 1), answer: make(chan struct{}), returned: make(chan struct{})}
	for _, other := range w.processes {
		if !other.dead.Load() {
			other.disturbed, p.disturbed = true, true
		}
	}
	w.processes = append(w.processes, p)
	must(os.Symlink(w.root, p.link))
	env := map[string]string{"XDG_STATE_HOME": filepath.Join(p.link, account), "HOME": filepath.Join(p.link, account), "NO_COLOR": "1",
		"RINGSIDE_CONFIG": filepath.Join(p.link, "ringside.yaml"), "RINGSIDE_SHARED": filepath.Join(p.link, "shared")}
	go pprof.Do(context.Background(), pprof.Labels("process", p.link), func(ctx context.Context) {
		w.labels.Store(goroutineLabels(), p)
		code := command.Main(ctx, cli.Options{Args: withFlags(args, "--reason", "simulation"), In: p, Out: p, Err: p, Signals: p.signals,
			Getenv: func(name string) string { return env[name] }, Extra: p.attach})
		p.end(code)
		close(p.returned)
	})
	return p
}

// withFlags adds flags to a command line, ahead of the words that it passes on.
func withFlags(args []string, flags ...string) []string {
	end := slices.Index(args, "--")
	if end < 0 {
		end = len(args)
	}
	return slices.Concat(args[:end], flags, args[end:])
}

// attach gives the command a terminal, and a ledger that can fail.
func (p *process) attach(a *cli.App, _ func(*cli.App) *cobra.Command) *cobra.Command {
	safe.OnPanic(func(where string, value any, stack []byte) { p.w.fail("crash", "%s: %v\n%s", where, value, stack) })
	stdout := a.Out // "exec" replaces it
	a.IsTerminal = func(stream any) bool { return stream != any(stdout) }
	a.Stores.SharedLedger = frailLedger{a.Stores.Ledger(), p}
	p.followPlans(a)
	if p.w.prepare != nil {
		p.w.prepare(p, a)
	}
	return &cobra.Command{Use: "simulation", Hidden: true}
}

func (p *process) String() string { return "`" + strings.Join(p.args, " ") + "`" }

func (p *process) has(arg string) bool { return slices.Contains(p.args, arg) }

// Write is the terminal.
func (p *process) Write(text []byte) (int, error) {
	p.w.mu.Lock()
	defer p.w.mu.Unlock()
	if !p.dead.Load() {
		p.output.Write(text)
		p.w.note("    %s| %s", filepath.Base(p.link), bytes.TrimRight(text, "\n"))
	}
	return len(text), nil
}

var prompt = regexp.MustCompile(`type (\S+) to continue: $|(y)/N\] $`)

// Read is the operator, who confirms every plan.
func (p *process) Read(into []byte) (int, error) {
	w := p.w
	if p.fault == "hesitate" {
		w.mu.Lock()
		p.struck = true
		w.mu.Unlock()
		w.wake()
		<-p.answer
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	p.prompts++
	declines := w.unjudged && p.prompts > 1 // the table is about the old plan, not about a new one
	if p.dead.Load() || declines {
		return 0, io.EOF
	}
	p.plan, p.confirmed = p.output.String(), time.Now()
	word := ""
	if m := prompt.FindStringSubmatch(p.plan); m != nil {
		word = m[1] + m[2]
	}
	return copy(into, word+"\n"), nil
}

// moment counts a point at which a fault can strike, and returns the fault if it does.
func (p *process) moment(request bool) string {
	p.w.mu.Lock()
	defer p.w.mu.Unlock()
	if request || p.fault != "unanswered" && p.fault != "disconnect" {
		p.moments++
	}
	if p.struck || p.moments != p.at || p.fault == "" || p.fault == "hesitate" {
		return ""
	}
	p.struck = true
	p.w.note("    %s: %s", filepath.Base(p.link), p.fault)
	p.w.wake()
	if _, isOutage := outages[p.fault]; isOutage && !p.losesResponse(request) {
		p.loseConnection()
	}
	switch p.fault {
	case "ctrl-c":
		p.signal(os.Interrupt)
	case "sigterm":
		p.signal(syscall.SIGTERM)
	}
	return p.fault
}

// signal sends the only signal that the process gets: a second one would end the test.
func (p *process) signal(s os.Signal) {
	if p.signals != nil {
		p.signals <- s
		p.signals = nil
	}
}

// hangUp makes "serve" reload. The process can still get the signal that ends it.
func (p *process) hangUp() {
	p.w.mu.Lock()
	defer p.w.mu.Unlock()
	if p.signals != nil {
		p.signals <- syscall.SIGHUP
	}
}

func (p *process) kill() { p.end(-1) }

// end takes the network, the ledger and the files away from the process at once. The goroutines
// of a killed process then fail and return, with no effect.
func (p *process) end(code int) {
	p.w.mu.Lock()
	defer p.w.mu.Unlock()
	if p.dead.Swap(true) {
		return
	}
	p.code = code
	must(os.Symlink(os.DevNull, p.link+".new"))
	must(os.Rename(p.link+".new", p.link))
	for _, c := range p.conns {
		c.Close()
	}
	p.signal(os.Interrupt)
	p.w.wake()
}

// bury does what the kernel does for a dead process: its ID is no longer in use, and its locks
// on files are gone.
func (p *process) bury() {
	if p.buried = true; p.run == nil || p.ended && p.code != cli.ExitCancelled {
		return
	}
	db := p.w.ledger(p.account)
	defer db.Close()
	_, err := db.Exec(`UPDATE runs SET actor = json_set(actor, '$.started', 1) WHERE json_extract(actor, '$.session') = ?`, p.session)
	must(err)
	posts, _ := filepath.Glob(p.w.file("shared/*/run-*"))
	for _, post := range posts {
		if text, _ := os.ReadFile(post); bytes.Contains(text, []byte(p.run.id)) {
			must(os.Remove(post))
			must(os.WriteFile(post, text, 0o644))
		}
	}
}

func (w *world) ledger(account string) *sql.DB {
	db, err := sql.Open("sqlite", "file:"+w.file(account+"/ringside/ledger.db")+"?_pragma=busy_timeout(60000)")
	must(err)
	return db
}

var change = regexp.MustCompile(`^((?:POST|PUT|PATCH|DELETE) \S+|set map)`)

// connect makes a connection the process's own, so that it is watched and can fail.
func (p *process) connect(c *conn, server string) {
	w := p.w
	c.server = server
	var awaitsBody string
	c.tap = func(data []byte) func() {
		trouble := w.troubleOf(server)
		// Docker's client holds a sync.Mutex during its first ping, so that must take no time.
		if line, _, _ := bytes.Cut(data, []byte("\n")); bytes.Contains(line, []byte("/_ping")) {
			if trouble == "silent" {
				c.Close()
			}
			return nil
		}
		switch trouble {
		case "silent":
			c.out.silence()
			return nil
		case "slow":
			if strings.HasPrefix(server, "ssh:") { // its client holds a sync.Mutex while it writes
				c.out.change(func() { c.out.late = true })
				return nil
			}
			// A body follows its header at once, or the judge would blame the change on a later request.
			if line, _, _ := bytes.Cut(data, []byte("\n")); !slices.Contains(engines, server) || bytes.Contains(line, []byte(" HTTP/1.")) {
				time.Sleep(lag)
			}
		}
		request := cmp.Or(awaitsBody, string(change.Find(data)))
		if awaitsBody = ""; strings.HasSuffix(request, "/volumes/create") && bytes.HasSuffix(data, []byte("\r\n\r\n")) {
			awaitsBody = request // which has the volume's name
			return nil
		}
		if request == "" || strings.Contains(request, "/Sessions") || strings.Contains(request, "/auth/tokens") {
			return nil
		}
		if bytes.Contains(data, []byte("ringside-claim-")) { // claims are renewed by the clock, so they would shift the moments
			return nil
		}
		fault := p.moment(true)
		if time.Sleep(5 * time.Millisecond); fault == "kill" { // the judge looks between any two changes
			p.kill()
		}
		if p.dead.Load() {
			c.Close() // a kill from another goroutine may not have closed it yet
			return nil
		}
		w.requested(p, server, request)
		isTransfer := strings.Contains(request, "/archive") || strings.Contains(request, "/exec")
		if fault == "unanswered" && isTransfer && p.run != nil && p.run.copiesData() {
			fault = "disconnect" // a transfer may take hours while its engine answers; only TCP would end it
		}
		cut := map[string]func(){"kill-after": p.kill, "disconnect": func() { c.Close() }, "unanswered": func() {}}[fault]
		if _, isOutage := outages[fault]; isOutage && p.losesResponse(true) {
			cut = func() {
				w.mu.Lock()
				defer w.mu.Unlock()
				p.loseConnection()
			}
		}
		if cut != nil {
			c.in.silence()
			time.AfterFunc(time.Millisecond, cut)
		}
		return w.wake
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if p.conns = append(p.conns, c); p.dead.Load() {
		c.Close()
	}
}

// frailLedger is a ledger whose writes are moments.
type frailLedger struct {
	actions.Ledger
	p *process
}

var errKilled = errors.New("killed")

func (l frailLedger) write(write func() error, done func()) error {
	p := l.p
	fault := p.moment(false)
	if fault == "kill" {
		p.kill()
	}
	p.w.mu.Lock()
	full := p.fault == "disk-full" && p.struck
	p.w.mu.Unlock()
	switch {
	case p.dead.Load():
		return errKilled
	case full:
		return fmt.Errorf("%w: the disk is full", actions.ErrBrokenLedger)
	}
	err := write()
	if err == nil && done != nil {
		p.w.mu.Lock()
		done()
		p.w.mu.Unlock()
	}
	if fault == "kill-after" {
		p.kill()
		return errKilled
	}
	return err
}

func (l frailLedger) Begin(ctx context.Context, r actions.RunRecord) error {
	return l.write(func() error { return l.Ledger.Begin(ctx, r) }, func() { l.p.w.began(l.p, r) })
}

func (l frailLedger) Adopt(ctx context.Context, id string, by actions.Actor, a actions.Approval, back bool) (r actions.RunRecord, err error) {
	err = l.write(func() error { r, err = l.Ledger.Adopt(ctx, id, by, a, back); return err }, func() { l.p.w.began(l.p, r) })
	if known, unread := l.Ledger.Run(ctx, id); back && errors.Is(err, actions.ErrBrokenLedger) && unread == nil { // a rollback may go on unrecorded
		known.Actor = by
		l.p.w.mu.Lock()
		l.p.w.began(l.p, known)
		l.p.w.mu.Unlock()
	}
	return r, err
}

func (l frailLedger) Step(ctx context.Context, run string, steps ...actions.StepRecord) error {
	l.p.noteSteps(steps)
	return l.write(func() error { return l.Ledger.Step(ctx, run, steps...) }, nil)
}

func (l frailLedger) SaveLog(ctx context.Context, run string, step int, lines []string) error {
	return l.write(func() error { return l.Ledger.SaveLog(ctx, run, step, lines) }, func() { l.p.saved = true })
}

func (l frailLedger) End(ctx context.Context, run string, status actions.Status, message string, at time.Time) error {
	return l.write(func() error { return l.Ledger.End(ctx, run, status, message, at) }, func() { l.p.ended = true })
}

func (l frailLedger) Hold(ctx context.Context, h actions.Hold) error {
	return l.write(func() error { return l.Ledger.Hold(ctx, h) }, nil)
}

func (l frailLedger) Release(ctx context.Context, h actions.Hold, by string) error {
	return l.write(func() error { return l.Ledger.Release(ctx, h, by) }, nil)
}

func (l frailLedger) SetMissedSwitches(ctx context.Context, service string, list []actions.MissedSwitch) error {
	return l.write(func() error { return l.Ledger.SetMissedSwitches(ctx, service, list) }, nil)
}
