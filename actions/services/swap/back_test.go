package swap_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"ringside/actions"
	"ringside/actions/services/swap"
	"ringside/backends/fleet"
	"ringside/backends/lab"
	"ringside/backends/lab/labtest"
	"ringside/backends/watch"
)

// on returns the colour that each lab proxy sends users to.
func on(l *lab.Lab) string {
	var out []string
	for _, p := range l.Proxies("web") {
		_, colour, _ := strings.Cut(p.Live("web.example"), "be_web_")
		out = append(out, colour)
	}
	return strings.Join(out, " ")
}

// listed returns the proxies that missed a switch, with their intended colours.
func (r *rig) listed(t testing.TB) string {
	t.Helper()
	all, err := r.led.MissedSwitches(soon(t))
	if err != nil {
		t.Fatal(err)
	}
	var out []string
	for _, x := range all {
		out = append(out, fmt.Sprintf("%s to %s", x.Proxy.Name, x.Want))
	}
	slices.Sort(out) // they were queried concurrently
	return strings.Join(out, ", ")
}

// Whichever part of a service is dead or hung, a rollback switches every reachable proxy,
// without an override or a long wait.
//
// Promise (way back): A dead or hung proxy, engine or lock never keeps users from going back.
func TestRollbackWithDeadParts(t *testing.T) {
	labtest.Slow(t)
	t.Parallel()
	var all cases
	defer all.Wait()
	for name, c := range map[string]struct {
		fault func(l *lab.Lab, r *rig)
		want  string // where the proxies send users afterwards
		says  string // expected in the plan
		list  string
	}{
		"nothing":                           {func(*lab.Lab, *rig) {}, "blue blue", "users move from green 2", ""},
		"a proxy is dead":                   {func(l *lab.Lab, r *rig) { l.Proxies("web")[1].Stop() }, "blue green", "warn proxy: web/haproxy-2 does not answer: its users stay on green until it is back", "haproxy-2 to blue"},
		"a proxy hangs":                     {func(l *lab.Lab, r *rig) { l.Proxies("web")[0].Hang(true) }, "green blue", "warn proxy: web/haproxy does not answer: its users stay on green until it is back", "haproxy to blue"},
		"a proxy refuses":                   {func(l *lab.Lab, r *rig) { l.Proxies("web")[0].Refuse("Permission denied") }, "green blue", "users move from green 2", "haproxy to blue"},
		"an engine is dead":                 {func(l *lab.Lab, r *rig) { l.Engine("tokyo-2").Stop() }, "blue blue", "warn health: web blue is not ready for users: tokyo-2 cannot be read; tokyo-1 would serve all users", ""},
		"a host is dead":                    {func(l *lab.Lab, r *rig) { r.crash(l, "tokyo-2") }, "blue blue", "tokyo-1 would serve all users", ""},
		"the disk of a proxy's map is full": {func(l *lab.Lab, r *rig) { unreadable(l.Proxies("web")[1]) }, "blue blue", "haproxy-2 does not answer: ", "haproxy-2 to blue"},
		"all engines hang":                  {func(l *lab.Lab, r *rig) { l.Engine("tokyo-1").Hang(true); l.Engine("tokyo-2").Hang(true) }, "blue blue", "warn health: web blue is not ready for users: tokyo-1 cannot be read; ", ""},
		"what is left is dead": {func(l *lab.Lab, r *rig) {
			for _, e := range []string{"tokyo-1", "tokyo-2"} {
				l.Engine(e).Crash("web-green-" + r.Live()[0].ID)
			}
		}, "blue blue", "users move from green 2", ""},
		"a proxy and an engine": {func(l *lab.Lab, r *rig) { l.Proxies("web")[1].Hang(true); l.Engine("tokyo-2").Hang(true) }, "blue green", "tokyo-1 would serve all users", "haproxy-2 to blue"},
	} {
		all.run(t, name, name == "a proxy hangs" || name == "a proxy and an engine", func(t *testing.T) {
			l, r := newLab(t, shape{proxies: 2, keepsOld: name == "all engines hang"})
			r.done(t, "service.deploy", argsOf("service.deploy"))
			c.fault(l, r)
			p := r.build(t, "service.rollback", nil)
			if p.Blocked() || !strings.Contains(said(p.Findings), c.says) {
				t.Fatalf("want %q and no block in\n%s", c.says, said(p.Findings))
			}
			id, err := r.Start(t.Context(), p, confirmed)
			rec := r.ended(t, id, err)
			if rec.Status != actions.Succeeded || on(l) != c.want {
				t.Errorf("%s %s: users are on %s, want %s\n%s", rec.Status, rec.Error, on(l), c.want, steps(rec))
			}
			if green := r.look(t).Green; c.list != "" && len(green.Serving()) == 0 {
				t.Errorf("got %s, want green running while a proxy may lead to it", r.picture(t))
			}
			if got := r.listed(t); got != c.list {
				t.Errorf("late are %q, want %q", got, c.list)
			}
		})
	}
}

// With every proxy dead, no users can be moved and the run does not claim success. The
// intent is saved, so users get the old colour as soon as a proxy is back.
//
// Promise (way back): A rollback while no proxy answers is remembered, and carried out when Ringside next finds one back.
func TestRollbackWithoutProxies(t *testing.T) {
	t.Parallel()
	l, r := newLab(t, shape{proxies: 2})
	r.done(t, "service.deploy", argsOf("service.deploy"))
	for _, p := range l.Proxies("web") {
		p.Stop()
	}
	rec := r.act(t, "service.rollback", nil)
	if rec.Status != actions.Failed || r.listed(t) != "haproxy to blue, haproxy-2 to blue" || !strings.Contains(steps(rec), "run: ringside services settle web") {
		t.Errorf("%s, late are %q\n%s", rec.Status, r.listed(t), steps(rec))
	}
	if p := r.build(t, "service.rollback", nil); !p.Blocked() { // a second rollback must not move users forward
		t.Errorf("%s\n%s", p.Title, said(p.Findings))
	}
	for _, p := range l.Proxies("web") {
		p.Start()
	}
	if on(l) != "blue blue" {
		t.Errorf("users are on %s", on(l))
	}
}

// If an override sends users back to an unhealthy colour, they stay on it but the run fails.
func TestRollbackToTheSick(t *testing.T) {
	t.Parallel()
	l, r := newLab(t, shape{releases: map[string]lab.Release{"team/web:1": {Errors: 60}}})
	r.load(t)
	r.done(t, "service.deploy", argsOf("service.deploy"))
	r.fleet.Services[0].Verify = hopeless // enough requests must arrive to compute an error rate
	id, err := r.Start(t.Context(), r.build(t, "service.rollback", nil), actions.Approval{Confirmed: true, Override: "sure"})
	rec := r.ended(t, id, err)
	if rec.Status != actions.Failed || on(l) != "blue" || !strings.Contains(rec.Steps[len(rec.Steps)-1].Error, "it is unhealthy too") {
		t.Errorf("%s, users are on %s\n%s", rec.Status, on(l), steps(rec))
	}
}

// If a proxy comes back before the run ends, the run switches it.
func TestProxyReturnsInTime(t *testing.T) {
	labtest.Slow(t)
	t.Parallel()
	var away atomic.Bool
	l, r := hooked(t, shape{proxies: 2}, func(l *lab.Lab, r *rig, point string, i int) {
		if point == "before" && stepNamed(r, i, "watch") && away.Load() {
			l.Proxies("web")[1].Start()
		}
	})
	r.done(t, "service.deploy", argsOf("service.deploy"))
	l.Proxies("web")[1].Stop()
	away.Store(true)
	rec := r.done(t, "service.rollback", nil)
	if on(l) != "blue blue" || r.listed(t) != "" {
		t.Errorf("users are on %s, late are %q\n%s", on(l), r.listed(t), steps(rec))
	}
}

// crash kills a host: its containers and then its engine.
func (r *rig) crash(l *lab.Lab, engine string) {
	for _, c := range []string{"web-blue-1", "web-green-" + r.Live()[0].ID} {
		l.Engine(engine).Crash(c)
	}
	l.Engine(engine).Stop()
}

// unreadable replaces the map file with a directory, so it cannot be read or written.
func unreadable(p *lab.Proxy) {
	os.Remove(p.MapFile())
	os.Mkdir(p.MapFile(), 0o700)
}

// A swap to a colour with a dead engine is blocked, and the finding gives the actual cause.
// With an override, the swap does not wait for the dead engine.
func TestSwapWithDeadHost(t *testing.T) {
	labtest.Slow(t)
	t.Parallel()
	l, r := newLab(t, shape{proxies: 2})
	r.done(t, "service.deploy", actions.Args{"image": "2"})
	r.crash(l, "tokyo-2")
	l.Proxies("web")[1].Stop()
	p := r.build(t, "service.swap", nil)
	for _, want := range []string{"block health: web green is not ready for users: tokyo-2 cannot be read; tokyo-1 would serve all users",
		"warn proxy: web/haproxy-2 does not answer: its users stay on blue until it is back"} {
		if !strings.Contains(said(p.Findings), want) {
			t.Errorf("no %q in\n%s", want, said(p.Findings))
		}
	}
	id, err := r.Start(t.Context(), p, actions.Approval{Confirmed: true, Override: "tokyo-2 burns"})
	if rec := r.ended(t, id, err); rec.Status != actions.Succeeded || on(l) != "green blue" || r.listed(t) != "haproxy-2 to green" {
		t.Errorf("%s, users are on %s, late are %q\n%s", rec.Status, on(l), r.listed(t), steps(rec))
	}
}

// Rolling back a run skips an unreachable proxy and keeps the colour that its users may
// still be on. So does retire, unless overridden.
//
// Promise (way back): No colour is removed while a proxy that does not answer may still send users to it, unless you override that.
func TestStranded(t *testing.T) {
	labtest.Slow(t)
	t.Parallel()
	l, r := newLab(t, shape{proxies: 2})
	rec := r.done(t, "service.deploy", argsOf("service.deploy"))
	lb2 := l.Proxies("web")[1]
	lb2.Hang(true)
	id, err := r.Rollback(t.Context(), rec.ID, confirmed)
	if rec = r.ended(t, id, err); on(l) != "blue green" || !strings.Contains(steps(rec), "keeping green: haproxy-2 may still send users to it") {
		t.Errorf("%s: users are on %s\n%s", rec.Status, on(l), steps(rec))
	}
	st := r.look(t)
	if up, why := st.Green.Up(); !up {
		t.Errorf("green is gone: %s", why)
	}
	p := r.build(t, "service.retire", nil)
	if want := "block proxy: web/haproxy-2 does not answer: its users may still be on green and would lose service"; !strings.Contains(said(p.Findings), want) {
		t.Errorf("no %q in\n%s", want, said(p.Findings))
	}
	lb2.Hang(false)
	r.done(t, "service.retire", nil)
	r.expect(t, atFirst)
}

// broken is a ledger on a full disk or, if reads is set, one whose file is gone.
type broken struct {
	actions.Ledger
	reads bool
}

var errFull = fmt.Errorf("the disk is full: %w", actions.ErrBrokenLedger)

func (broken) Begin(context.Context, actions.RunRecord) error            { return errFull }
func (broken) Step(context.Context, string, ...actions.StepRecord) error { return errFull }
func (broken) Release(context.Context, actions.Hold, string) error       { return errFull }
func (broken) SetMissedSwitches(context.Context, string, []actions.MissedSwitch) error {
	return errFull
}
func (broken) End(context.Context, string, actions.Status, string, time.Time) error { return errFull }
func (b broken) Holds(ctx context.Context) ([]actions.Hold, error) {
	if b.reads {
		return nil, errFull
	}
	return b.Ledger.Holds(ctx)
}
func (b broken) MissedSwitches(ctx context.Context) ([]actions.MissedSwitch, error) {
	if b.reads {
		return nil, errFull
	}
	return b.Ledger.MissedSwitches(ctx)
}
func (b broken) Locks(ctx context.Context) ([]actions.Lock, error) {
	if b.reads {
		return nil, errFull
	}
	return b.Ledger.Locks(ctx)
}

// An unwritable or unreadable ledger is reported but does not stop a rollback. A swap must
// wait until it can be recorded.
//
// Promise (way back): A full disk or a damaged ledger never keeps users from going back.
func TestRollbackWithoutLedger(t *testing.T) {
	labtest.Slow(t)
	t.Parallel()
	for name, reads := range map[string]bool{"disk is full": false, "file is gone": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l, r := newLab(t, shape{proxies: 2})
			r.done(t, "service.deploy", argsOf("service.deploy"))
			r.env.Ledger = broken{r.led, reads}
			l.Proxies("web")[1].Refuse("Permission denied")
			rec := r.done(t, "service.rollback", nil)
			if on(l) != "blue green" || !strings.Contains(rec.Error, "this run was not recorded: the disk is full") || !strings.Contains(steps(rec), "run: ringside services settle web") {
				t.Errorf("users are on %s\n%s\n%s", on(l), rec.Error, steps(rec))
			}
		})
	}
}

// When a proxy that missed a switch comes back, the next plan or settle switches it to the
// live colour, whatever happened in between.
//
// Promise (way back): A proxy that missed a rollback is switched when Ringside next finds it answering.
func TestLateProxyFollows(t *testing.T) {
	labtest.Slow(t)
	t.Parallel()
	var all cases
	defer all.Wait()
	refuse := func(p *lab.Proxy, on bool) { p.Refuse(map[bool]string{true: "Permission denied"}[on]) }
	for name, c := range map[string]struct {
		away    func(p *lab.Proxy, on bool)
		between []string // while it is unreachable
		then    string   // when it is back
		args    actions.Args
		want    string
	}{
		"settle":                       {(*lab.Proxy).Hang, nil, "service.settle", nil, "blue blue"},
		"settle after another swap":    {refuse, []string{"service.swap"}, "service.settle", nil, "green green"},
		"settle after two more":        {refuse, []string{"service.swap", "service.rollback"}, "service.settle", nil, "blue blue"},
		"the next swap":                {refuse, nil, "service.swap", nil, "green green"},
		"the next deploy":              {refuse, nil, "service.deploy", actions.Args{"image": "3"}, "blue blue"},
		"retire of what users left":    {refuse, nil, "service.retire", nil, "blue blue"},
		"retire after one more switch": {refuse, []string{"service.swap"}, "service.retire", nil, "green green"},
	} {
		all.run(t, name, name == "settle", func(t *testing.T) {
			l, r := newLab(t, shape{proxies: 2})
			r.done(t, "service.deploy", argsOf("service.deploy"))
			lb2 := l.Proxies("web")[1]
			c.away(lb2, true)
			r.done(t, "service.rollback", nil)
			for _, id := range c.between {
				r.done(t, id, nil)
			}
			if got := on(l); !strings.HasSuffix(got, " green") {
				t.Fatalf("users are on %s before it is back", got)
			}
			c.away(lb2, false)
			if _, err := r.reg.Build(t.Context(), r.env, c.then, []fleet.Target{r.s.Target()}, c.args); !errors.Is(err, actions.ErrNothingToDo) {
				r.done(t, c.then, c.args)
			}
			if on(l) != c.want {
				t.Errorf("users are on %s, want %s", on(l), c.want)
			}
			if got := r.listed(t); got != "" {
				t.Errorf("%q are still late", got)
			}
		})
	}
}

// The console automatically corrects a proxy that comes back. One that was restarted serves
// the right colour from its first request.
func TestTend(t *testing.T) {
	labtest.Slow(t)
	t.Parallel()
	l, r := newLab(t, shape{proxies: 2})
	r.done(t, "service.deploy", argsOf("service.deploy"))
	lb := l.Proxies("web")
	lb[1].Stop()
	r.done(t, "service.rollback", nil)
	lb[1].Start()
	if on(l) != "blue blue" {
		t.Errorf("started again, it has %s", on(l))
	}
	r.done(t, "service.swap", nil)
	lb[0].Refuse("Permission denied")
	r.done(t, "service.rollback", nil)
	lb[0].Refuse("")

	store := watch.NewStore()
	r.env.State = store.State
	for _, p := range r.world.Proxies("web") {
		store.Put(p.Read(t.Context()))
	}
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan struct{})
	go func() { defer close(ended); swap.Tend(ctx, r.env, r.reg, r.Start) }()
	until(t, "the list is empty", func() bool { return r.listed(t) == "" && !r.Busy() })
	cancel()
	<-ended
	if on(l) != "blue blue" {
		t.Errorf("users are on %s", on(l))
	}
}
