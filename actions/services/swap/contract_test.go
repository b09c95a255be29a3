//go:build linux

package swap_test

import (
	"context"
	"net"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"ringside/actions"
	"ringside/actions/services"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/lab"
	"ringside/backends/traffic/traffictest"
)

// site is a lab service on two engines, behind a real proxy from docs/reference/proxies.md. Release 1
// runs in blue, and release "bad" fails 30 % of its pages.
type site struct {
	*rig
	t     *testing.T
	lab   *lab.Lab
	proxy *traffictest.Example
}

// sites limits how many real proxies run at a time.
var sites = make(chan struct{}, 8)

// newSite starts a site whose proxy knows the engines as host.
func newSite(t *testing.T, setup traffictest.Setup, host string) *site {
	t.Helper()
	traffictest.Require(t, setup.Kind)
	takeTurn(t, sites)
	s := &site{t: t}
	s.lab, s.rig = newLabOf(t, shape{releases: map[string]lab.Release{"team/web:bad": {Errors: 30}}}, func(f *fleet.Fleet) {
		web := &f.Services[0]
		for i, e := range web.Engines {
			at := func(c fleet.Colour) string { return strings.Replace(web.Ports.On(e).Address(c), "127.0.0.1", host, 1) }
			setup.Blue[i], setup.Green[i] = at(fleet.Blue), at(fleet.Green)
		}
		s.proxy = setup.Start(t)
		web.Traffic, web.Drain = []fleet.Traffic{s.proxy.Traffic}, 100*time.Millisecond
	})
	return s
}

// anew forgets what Ringside has seen of the proxy, as each new command does.
func (s *site) anew() {
	s.t.Helper()
	r, err := open(s.t.Context(), s.fleet, s.path, nil)
	if err != nil {
		s.t.Fatal(err)
	}
	s.t.Cleanup(r.close)
	s.rig = r
}

// release deploys a release and swaps to it.
func (s *site) release(tag string) {
	s.t.Helper()
	s.done(s.t, "service.deploy", actions.Args{"image": tag, "swap": "true"})
}

// gets returns the release that answers a user, or "".
func (s *site) gets() string {
	a, err := s.world.Proxies("web")[0].Probe(soon(s.t), "/healthz")
	if err != nil || a.Status != 200 {
		return ""
	}
	return a.Header.Get("X-Version")
}

// on checks that users get a release, and that Ringside knows its colour to be live and saved.
func (s *site) on(c fleet.Colour, release string) {
	s.t.Helper()
	for range 4 { // both servers, twice
		if got := s.gets(); got != release {
			s.t.Fatalf("users get release %q, want %s", got, release)
		}
	}
	if v, err := s.world.Proxies("web")[0].Look(soon(s.t)); err != nil || v.Live != c || !v.Saved() {
		s.t.Fatalf("want %s live and saved: %+v, %v", c, v, err)
	}
}

// users starts users' requests.
func (s *site) users() *traffictest.Running {
	l := traffictest.Load{URL: s.proxy.Traffic.URL, Host: "web.example", Fast: 2, Pause: 20 * time.Millisecond}.Start(s.t)
	l.Warm(s.t)
	return l
}

// unnoticed checks that no request fails during f, which switches or reloads the proxy the
// given number of times.
func (s *site) unnoticed(switches int64, f func()) {
	s.t.Helper()
	l := s.users()
	f()
	if res := l.Stop(); res.Unexpected(s.proxy.Kind, switches) > 0 {
		s.t.Errorf("%v, first %s", res, res.First)
	}
}

// remove removes the containers of a colour.
func (s *site) remove(c fleet.Colour) {
	st := s.look(s.t)
	for _, p := range st.Colour(c).Engines {
		s.lab.Engine(p.Engine).Remove(p.Container.Name)
	}
}

// touch changes the time of the proxy's file, once that is clearly later than its last reload.
func (s *site) touch() {
	time.Sleep(200 * time.Millisecond)
	if err := os.Chtimes(s.proxy.File, time.Now(), time.Now()); err != nil {
		s.t.Fatal(err)
	}
	s.anew()
}

func (s *site) hangEngines() {
	for _, e := range s.s.Engines {
		s.lab.Engine(e).Hang(true)
		s.t.Cleanup(func() { s.lab.Engine(e).Hang(false) })
	}
}

func (s *site) rollback() {
	s.t.Helper()
	s.done(s.t, "service.rollback", nil)
	s.on(fleet.Blue, "1")
}

// finding returns the finding with the given ID in a plan.
func (s *site) finding(action string, args actions.Args, id string) (f actions.Finding, found bool) {
	s.t.Helper()
	all := s.build(s.t, action, args).Findings
	if i := slices.IndexFunc(all, func(f actions.Finding) bool { return f.ID() == id }); i >= 0 {
		return all[i], true
	}
	return f, false
}

// fullAtWatch is a ledger whose disk fills up once a watch has begun.
type fullAtWatch struct {
	actions.Ledger
	full atomic.Bool
}

func (l *fullAtWatch) Step(ctx context.Context, run string, steps ...actions.StepRecord) error {
	if l.full.Load() {
		return errFull
	}
	if slices.ContainsFunc(steps, func(s actions.StepRecord) bool { return s.Key == services.StepWatch && s.Status == actions.Running }) {
		l.full.Store(true)
	}
	return l.Ledger.Step(ctx, run, steps...)
}

func firstDeploy(s *site) {
	s.remove(fleet.Blue)
	s.users() // their failures make the proxy give up on blue
	s.release("2")
	s.on(fleet.Green, "2")
}

func liveIsDead(s *site) {
	s.release("2")
	s.remove(fleet.Green)
	s.users()
	s.touch()
	s.rollback()
}

func swapsLast(s *site) {
	s.unnoticed(4, func() {
		s.release("2")
		s.on(fleet.Green, "2")
		s.proxy.Reload()
		s.on(fleet.Green, "2")
		s.rollback()
		s.done(s.t, "service.swap", nil)
		s.done(s.t, "service.retire", nil)
	})
	s.unnoticed(1, s.proxy.Reload)
	s.on(fleet.Green, "2")
	s.proxy.Stop()
	s.proxy.Run()
	s.on(fleet.Green, "2")
}

func badPages(s *site) actions.RunRecord {
	s.users()
	s.fleet.Services[0].Verify = patience
	rec := s.act(s.t, "service.deploy", actions.Args{"image": "bad", "swap": "true"})
	s.on(fleet.Blue, "1")
	return rec
}

// contract is what holds behind every proxy.
var contract = map[string]struct {
	named, mounted bool
	run            func(*site)
}{
	"first deploy":                     {run: firstDeploy},
	"first deploy, by name":            {run: firstDeploy, named: true},
	"swap, reload, restart":            {run: swapsLast},
	"swap, reload, restart, by name":   {run: swapsLast, named: true},
	"swap, reload, restart, one mount": {run: swapsLast, mounted: true},
	"live colour dead":                 {run: liveIsDead},
	"live colour dead, by name":        {run: liveIsDead, named: true},
	"nothing is lacking": {run: func(s *site) {
		x := s.world.Proxies("web")[0]
		if v, err := x.Look(soon(s.t)); err != nil || len(v.Gaps) > 0 {
			s.t.Errorf("%+v, %v", v, err)
		}
		s.done(s.t, "service.deploy", actions.Args{"image": "2"})
		for c, release := range map[fleet.Colour]string{fleet.Blue: "1", fleet.Green: "2"} {
			if a, err := x.Preview(soon(s.t), c, "/healthz"); s.proxy.Kind != "traefik" && (err != nil || a.By != c || a.Header.Get("X-Version") != release) {
				s.t.Errorf("preview of %s: %+v, %v", c, a, err)
			}
		}
	}},
	"live colour hangs": {run: func(s *site) {
		s.release("2")
		s.remove(fleet.Green)
		for _, e := range s.s.Engines {
			ln, err := net.Listen("tcp", s.s.Ports.On(e).Address(fleet.Green)) // never accepts
			if err != nil {
				s.t.Fatal(err)
			}
			defer ln.Close()
		}
		s.anew()
		s.rollback()
	}},
	"engines hang": {run: func(s *site) {
		s.fleet.Services[0].StopOld = false // only an engine can start a stopped colour
		s.unnoticed(2, func() {
			s.release("2")
			s.hangEngines()
			s.rollback()
		})
	}},
	"ledger unwritable": {run: func(s *site) {
		s.unnoticed(2, func() {
			s.release("2")
			s.env.Ledger = broken{s.led, true}
			s.rollback()
		})
	}},
	"ledger fills up during the watch": {run: func(s *site) {
		led := &fullAtWatch{Ledger: s.led}
		s.env.Ledger = led
		if rec := badPages(s); !led.full.Load() {
			s.t.Errorf("the watch never began:\n%s", steps(rec))
		}
	}},
	"pages fail": {run: func(s *site) {
		if rec := badPages(s); rec.Status != actions.Failed || !strings.Contains(steps(rec), "% errors (") {
			s.t.Errorf("%s\n%s", rec.Status, steps(rec))
		}
	}},
	"proxy down during a rollback": {run: func(s *site) {
		s.release("2")
		s.proxy.Stop()
		s.act(s.t, "service.rollback", nil)
		s.proxy.Run()
		s.on(fleet.Blue, "1")
	}},
	"file touched": {run: func(s *site) {
		s.unnoticed(2, func() {
			s.release("2")
			s.touch()
			s.on(fleet.Green, "2")
			s.done(s.t, "service.deploy", actions.Args{"image": "3"})
			s.on(fleet.Green, "2")
			s.touch()
			s.done(s.t, "service.swap", nil)
			s.on(fleet.Blue, "3")
		})
	}},
	"engines restart": {run: func(s *site) {
		text, err := os.ReadFile(s.s.Compose.File)
		always := strings.Replace(string(text), "restart: unless-stopped", "restart: always", 1)
		if err != nil || always == string(text) || os.WriteFile(s.s.Compose.File, []byte(always), 0o644) != nil {
			s.t.Fatalf("cannot set the restart policy in %s: %v", text, err)
		}
		for _, tag := range []string{"2", "1", "3"} { // 3 replaces 2
			s.release(tag)
		}
		for _, e := range s.s.Engines {
			s.lab.Engine(e).Stop()
			s.lab.Engine(e).Start()
		}
		until(s.t, "green is back", func() bool { st := s.look(s.t); ok, _ := st.Ready(fleet.Green); return ok && s.gets() != "" })
		s.on(fleet.Green, "3")
		for _, p := range s.look(s.t).Green.Engines {
			if slices.ContainsFunc(p.Others, func(c *docker.Container) bool { return c.State == docker.Running }) {
				s.t.Errorf("a replaced container runs on %s", p.Engine)
			}
		}
	}},
}

// Every scenario runs behind every proxy, set up as docs/reference/proxies.md prints it.
//
// Promise (gate): The proxy examples in docs/reference/proxies.md work as written, with Ringside on the proxy's machine.
// Promise (way back): Behind HAProxy, nginx, Caddy and Traefik alike, a rollback works while the live colour is dead or the ledger is full, and to a running colour while the engines hang.
func TestRealContract(t *testing.T) {
	for name, c := range contract {
		for _, kind := range traffictest.Kinds {
			t.Run(kind+"/"+name, func(t *testing.T) {
				t.Parallel()
				host := "127.0.0.1"
				if c.named {
					host = "localhost"
				}
				c.run(newSite(t, traffictest.Setup{Kind: kind, Mounted: c.mounted}, host))
			})
		}
	}
}
