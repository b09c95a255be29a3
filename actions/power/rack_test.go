package power_test

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"ringside/actions"
	"ringside/actions/planning/guards"
	"ringside/actions/power"
	"ringside/actions/running/runner"
	"ringside/actions/running/runner/runnertest"
	"ringside/actions/store/ledger"
	"ringside/backends/bmc"
	"ringside/backends/bmc/bmcstate"
	"ringside/backends/fleet"
	"ringside/backends/watch"
)

// rack is a set of hosts whose BMCs keep their state in a directory. Like real BMCs, they
// outlive the process that controls them.
type rack struct {
	dir  string
	bmcs map[string]*board
	at   func(point, host string) // called on a "look", and "before" and "after" each verb
}

// board is a fake BMC. Commands take effect over several polls.
type board struct {
	*rack
	host fleet.Host
	mu   sync.Mutex

	never   bool  // a soft off never completes
	transit bool  // reports transitional states, like Redfish
	silent  error // reads and commands fail
	refuse  error // commands are refused
	unknown bool  // does not report the power state
	plain   bool  // stores the boot device but not the flags
	unlit   bool  // does not report the light's state
	mute    bool  // does not report restarts
	deaf    bool  // accepts every command but does nothing

	starting time.Time // when its self-test began
	mode     bmc.BootMode
	notes    bmc.Notes
	needs    bmc.PlanNeeds // of the last plan

	onRetry func() // called when a refused login may be tried again

	system *system // nil without SSH

	ways []bmc.Way // restart methods; nil for the requested one
	lack []string  // verbs that it refuses
}

// state is a board's persistent state.
type state struct {
	Power  bmcstate.Power
	Next   []bmcstate.Power // upcoming states, one per poll
	Boot   bmc.Boot
	Light  bool
	Starts int
	Image  string
	Policy bmc.Policy
	Events []bmc.Event
	Away   int // number of polls for which the BMC is unreachable
}

func (b *board) file() string { return filepath.Join(b.dir, b.host.Name) }

func (b *board) read() (s state) {
	raw, err := os.ReadFile(b.file())
	if err == nil {
		err = json.Unmarshal(raw, &s)
	}
	if err != nil {
		panic(err)
	}
	return s
}

func (b *board) write(s state) {
	raw, _ := json.Marshal(s)
	if err := os.WriteFile(b.file(), raw, 0o600); err != nil {
		panic(err)
	}
}

func (b *board) point(name string) {
	if b.at != nil {
		b.at(name, b.host.Name)
	}
}

func (b *board) Host() fleet.Host { return b.host }

func (b *board) Status(ctx context.Context) (*bmcstate.Facts, error) {
	b.point("look")
	b.mu.Lock()
	defer b.mu.Unlock()
	if err := cmp.Or(ctx.Err(), b.silent); err != nil {
		return nil, err
	}
	s := b.read()
	if s.Away > 0 {
		s.Away--
		b.write(s)
		return nil, silent(b.host.Name)
	}
	if len(s.Next) > 0 {
		if s.Power == bmcstate.Off && s.Next[0] == bmcstate.On {
			s.Starts++
		}
		s.Power, s.Next = s.Next[0], s.Next[1:]
		b.write(s)
	}
	f := &bmcstate.Facts{Host: b.host.Name, Power: s.Power, Identify: s.Light && !b.unlit, Lights: !b.unlit}
	if b.unknown {
		f.Power = bmcstate.Unknown
	}
	return f, nil
}

// then returns the sequence of states leading to a power state.
func (b *board) then(way, to bmcstate.Power) []bmcstate.Power {
	if b.transit {
		return []bmcstate.Power{way, way, to}
	}
	return []bmcstate.Power{b.read().Power, to}
}

func (b *board) Switch(_ context.Context, v bmcstate.Verb) error {
	b.point("before")
	b.mu.Lock()
	if err := cmp.Or(b.silent, b.refuse); err != nil {
		b.mu.Unlock()
		return err
	}
	if slices.Contains(b.lack, string(v)) {
		b.mu.Unlock()
		return &fleet.Error{Trouble: bmcstate.Unsupported, Why: "this BMC does not support " + string(v)}
	}
	b.log(string(v))
	s := b.read()
	if b.deaf {
		v = ""
	}
	switch v {
	case bmcstate.Reset, bmcstate.Restart:
		s.Starts++
	case bmcstate.TurnOn:
		s.Next = b.then(bmcstate.TurningOn, bmcstate.On)
	case bmcstate.SoftOff:
		if s.Next = b.then(bmcstate.TurningOff, bmcstate.Off); b.never {
			s.Next = nil
		}
	case bmcstate.ForceOff:
		s.Next = []bmcstate.Power{bmcstate.Off}
	case bmcstate.Cycle:
		s.Next = []bmcstate.Power{bmcstate.On, bmcstate.Off, bmcstate.Off, bmcstate.On}
	}
	b.write(s)
	b.mu.Unlock()
	b.point("after")
	return nil
}

func (b *board) Start(context.Context) (bmc.Start, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.mute {
		return bmc.Start{}, b.silent
	}
	return bmc.Start{Mark: fmt.Sprint(b.read().Starts), Sure: true}, b.silent
}

func (b *board) Ways(_ context.Context, v bmcstate.Verb) ([]bmc.Way, error) {
	switch {
	case b.ways == nil:
		return []bmc.Way{{v}}, b.silent
	case len(b.ways) == 0:
		return nil, &fleet.Error{Trouble: bmcstate.Unsupported, Why: "this BMC cannot " + string(v) + " its host"}
	}
	return b.ways, b.silent
}

func (b *board) Boot(context.Context) (bmc.Boot, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	boot := b.read().Boot
	if boot.PersistentKnown, boot.EFIKnown = !b.plain, !b.plain; b.plain {
		boot.Persistent, boot.EFI = false, false
	}
	return boot, b.silent
}

func (b *board) SetBoot(ctx context.Context, boot bmc.Boot) (bmc.Boot, error) {
	if b.silent != nil {
		return bmc.Boot{}, b.silent
	}
	b.mu.Lock()
	s := b.read()
	if !boot.EFIKnown { // keep the current boot mode
		boot.EFI, boot.EFIKnown = true, true
	}
	if !b.deaf {
		s.Boot = boot
	}
	b.write(s)
	b.mu.Unlock()
	b.log("boot " + string(boot.Device))
	return b.Boot(ctx)
}

func (b *board) Identify(_ context.Context, on bool) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	s := b.read()
	if !b.deaf {
		s.Light = on
	}
	b.write(s)
	b.log(fmt.Sprint("light ", on))
	return b.silent
}

// asked applies a request that does not affect power.
func (b *board) asked(what string, change func(*state)) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.log(what)
	s := b.read()
	if !b.deaf {
		change(&s)
	}
	b.write(s)
	return b.silent
}

func (b *board) RestartBMC(context.Context) error {
	return b.asked("restart BMC", func(s *state) { s.Away = 2 })
}

func (b *board) ClearEvents(_ context.Context, save func([]bmc.Event) error) error {
	if err := save(b.read().Events); err != nil {
		return err
	}
	return b.asked("clear log", func(s *state) { s.Events = s.Events[:1] })
}

func (b *board) SetPolicy(_ context.Context, p bmc.Policy) error {
	return b.asked("policy "+string(p), func(s *state) { s.Policy = p })
}

func (b *board) Policy(context.Context) (bmc.Policy, error) { return b.read().Policy, b.silent }

func (b *board) Events(_ context.Context, most int) ([]bmc.Event, error) {
	list := b.read().Events
	return list[:min(len(list), most)], b.silent
}

func (b *board) EventLogState(context.Context) (bmc.LogState, error) { return bmc.LogState{}, b.silent }

func (b *board) StartingSince(context.Context) time.Time { return b.starting }

func (b *board) BootMode(context.Context) (bmc.BootMode, error) { return b.mode, b.silent }

func (b *board) Ping(ctx context.Context) error {
	_, err := b.Status(ctx)
	return err
}

func (b *board) log(what string) {
	f, err := os.OpenFile(filepath.Join(b.dir, "log"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err == nil {
		_, err = fmt.Fprintln(f, b.host.Name, what)
		f.Close()
	}
	if err != nil {
		panic(err)
	}
}

// sent lists the requests that a board received, in order.
func (r *rack) sent(host string) string {
	raw, _ := os.ReadFile(filepath.Join(r.dir, "log"))
	var out []string
	for line := range strings.Lines(string(raw)) {
		if what, ok := strings.CutPrefix(strings.TrimSpace(line), host+" "); ok {
			out = append(out, what)
		}
	}
	return strings.Join(out, ", ")
}

func (r *rack) Controller(host string) (power.Controller, bool) {
	b, ok := r.bmcs[host]
	return b, ok && b.host.BMC != nil
}

// powers counts hosts by power state: "38 off, 2 on".
func (r *rack) powers() string {
	n := map[bmcstate.Power]int{}
	for _, b := range r.bmcs {
		n[b.read().Power]++
	}
	var out []string
	for _, p := range []bmcstate.Power{bmcstate.Off, bmcstate.On} {
		if n[p] > 0 {
			out = append(out, fmt.Sprintf("%d %s", n[p], p))
		}
	}
	return strings.Join(out, ", ")
}

// rig is the full stack from the action registry to the boards.
type rig struct {
	*runnertest.Runner
	*rack
	reg   *actions.Registry
	env   *actions.Env
	fleet *fleet.Fleet
	state *watch.State
}

// newRig creates n hosts, sw001…, in the given power state. Hosts that already exist in dir
// are left unchanged.
func newRig(t testing.TB, dir string, n int, now bmcstate.Power) *rig {
	t.Helper()
	led, err := ledger.Open(t.Context(), filepath.Join(dir, "ledger.db"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { led.Close() })
	f := &fleet.Fleet{}
	k := &rack{dir: filepath.Join(dir, "boards"), bmcs: map[string]*board{}}
	os.MkdirAll(k.dir, 0o700)
	for i := range n {
		h := fleet.Host{Name: fmt.Sprintf("sw%03d", i+1), Site: "tokyo", Rack: "r1", Environment: "development", BMC: &fleet.BMC{Address: "192.0.2.1"}}
		f.Hosts = append(f.Hosts, h)
		b := &board{rack: k, host: h}
		k.bmcs[h.Name] = b
		if _, err := os.Stat(b.file()); err != nil {
			b.write(state{Power: now, Boot: bmc.Boot{Device: bmc.NoDevice}})
		}
	}
	r := &rig{rack: k, fleet: f, state: watch.NewStore().State()}
	r.env = &actions.Env{Fleet: f, State: func() *watch.State { return r.state }, Ledger: led, Actor: ledger.SelfAs("command", ""), Now: time.Now}
	r.reg = actions.NewRegistry(guards.Common()...)
	r.reg.Add(power.Actions(k)...)
	r.Runner = runnertest.New(r.env, r.reg, runner.Options{})
	return r
}

// hosts returns the named targets, or all of them.
func (r *rig) hosts(names ...string) (out []fleet.Target) {
	for _, h := range r.fleet.Hosts {
		if len(names) == 0 || slices.Contains(names, h.Name) {
			out = append(out, h.Target())
		}
	}
	return out
}

func (r *rig) build(t testing.TB, act string, args actions.Args, targets ...fleet.Target) *actions.Plan {
	t.Helper()
	if !strings.Contains(act, ".") {
		act = "power." + act
	}
	p, err := r.reg.Build(t.Context(), r.env, act, targets, args)
	if err != nil {
		t.Fatal(err)
	}
	return p
}

var confirmed = actions.Approval{Confirmed: true}

func (r *rig) run(t testing.TB, p *actions.Plan) actions.RunRecord {
	t.Helper()
	id, err := r.Start(t.Context(), p, confirmed)
	return r.ended(t, id, err)
}

func (r *rig) ended(t testing.TB, id string, err error) actions.RunRecord {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
	rec, err := r.Wait(t.Context(), id)
	if err != nil {
		t.Fatal(err)
	}
	return rec
}

// said lists findings as "level guard subject: text".
func said(findings []actions.Finding) string {
	var lines []string
	for _, f := range findings {
		lines = append(lines, fmt.Sprintf("%s %s %s: %s", f.Level, f.Guard, f.Subject, f.Text))
	}
	return strings.Join(lines, "\n")
}

func silent(host string) error {
	return &fleet.Error{Where: "bmc " + host, Op: "read power", Trouble: bmcstate.Silent, Why: "no answer from 192.0.2.1:623 in 3 tries"}
}

// processT provides what newRig needs from testing.TB, outside a test.
type processT struct {
	testing.TB
	ctx context.Context
}

func (p processT) Context() context.Context { return p.ctx }
func (processT) Helper()                    {}
func (processT) Cleanup(func())             {}
func (processT) Fatal(args ...any)          { fmt.Println(args...); os.Exit(1) }

var errLost = errors.New("the answer was lost")
