package drains

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"ringside/actions"
	"ringside/actions/planning/peers"
	"ringside/actions/running/runner"
	"ringside/actions/running/runner/runnertest"
	"ringside/actions/running/verdict"
	"ringside/actions/store/ledger"
	"ringside/backends/fleet"
	"ringside/backends/ssh"
	"ringside/backends/watch"
	"ringside/backends/webserver"
)

// site is a real HAProxy before web1, web2 and perhaps more, and a runner whose action restarts them. It is also that
// runner's Comparer, and the shell of the HAProxy's host.
type site struct {
	t      *testing.T
	config string
	socket string
	env    *actions.Env
	reg    *actions.Registry
	runner *runnertest.Runner

	stop      func() // ends HAProxy
	isStopped atomic.Bool

	inOneWave  bool
	whileDown  func(host string) error
	failsUsers string   // the host that seems well until it has visitors
	staysUp    bool     // the work restarts only a unit
	onlyWrites bool     // the work needs no drain
	silent     string   // the host that stops answering
	broken     sync.Map // the hosts in which the judge finds a loss

	undoStopsApp bool
	isAttached   bool // the work ends with Ringside
	whileJudged  func(context.Context)

	mu   sync.Mutex
	seen []string // the settings while each host was down
}

func newSite(t *testing.T, more ...string) *site { return newSiteOf(t, 2, more...) }

func newSiteOf(t *testing.T, hosts int, more ...string) *site {
	t.Helper()
	program, err := exec.LookPath("haproxy")
	if err != nil {
		t.Skip("needs haproxy")
	}
	dir, err := os.MkdirTemp("", "drains") // a socket's path must be short
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })

	s := &site{t: t, config: filepath.Join(dir, "haproxy.cfg"), socket: filepath.Join(dir, "admin")}
	lines := []string{"global", "maxconn 50", "stats socket " + dir + "/user level user", "stats socket " + s.socket + " level admin",
		"defaults", "mode http", "timeout connect 5s", "timeout client 5s", "timeout server 5s", "listen shop", "bind " + dir + "/shop"}
	s.env = &actions.Env{Fleet: &fleet.Fleet{Hosts: []fleet.Host{{Name: "lb", Drain: true}}}, Comparer: s,
		State: func() *watch.State { return nil }, Actor: ledger.SelfAs("console", ""), Now: time.Now}
	for n := 1; n <= hosts; n++ {
		server := httptest.NewUnstartedServer(http.HandlerFunc(serveSlowly))
		server.Listener.Close()
		if server.Listener, err = net.Listen("tcp", fmt.Sprintf("127.0.1.%d:0", n)); err != nil {
			t.Fatal(err)
		}
		server.Start()
		t.Cleanup(server.Close)
		lines = append(lines, fmt.Sprintf("server web%d %s check inter 100ms fall 100", n, server.Listener.Addr()))
		s.env.Fleet.Hosts = append(s.env.Fleet.Hosts, fleet.Host{Name: fmt.Sprint("web", n), IPs: []string{fmt.Sprint("127.0.1.", n)}})
	}
	if err := os.WriteFile(s.config, []byte(strings.Join(append(lines, more...), "\n")+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}

	proxy := exec.CommandContext(t.Context(), program, "-db", "-f", s.config)
	if err := proxy.Start(); err != nil {
		t.Fatal(err)
	}
	s.stop = sync.OnceFunc(func() {
		_ = proxy.Process.Kill()
		_ = proxy.Wait()
		s.isStopped.Store(true)
	})
	t.Cleanup(s.stop)
	for began := time.Now(); strings.Count(s.tell("show stat -1 4 -1"), ",UP,") < hosts; time.Sleep(20 * time.Millisecond) {
		if time.Since(began) > time.Minute {
			t.Fatal("HAProxy has not started")
		}
	}

	led, err := ledger.Open(t.Context(), filepath.Join(dir, "ledger.db"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { led.Close() })
	s.env.Ledger = led
	s.reg = actions.NewRegistry()
	s.reg.Add(actions.Action{ID: "test.restart", Takes: fleet.KindHost, Many: true,
		Build: func(ctx context.Context, env *actions.Env, _ []fleet.Target, _ actions.Args) (*actions.Plan, error) {
			servers, warnings := Find(ctx, env, s.hosts())
			if warnings != nil {
				return nil, errors.New(warnings[0].Text)
			}
			return s.plan(servers)
		},
		Rebuild: func(_ context.Context, _ *actions.Env, raw json.RawMessage) (*actions.Plan, error) {
			var servers Servers
			if err := json.Unmarshal(raw, &servers); err != nil {
				return nil, err
			}
			return s.plan(servers)
		}})
	s.runner = runnertest.New(s.env, s.reg, runner.Options{})
	return s
}

func (s *site) tell(command string) string {
	conn, err := net.Dial("unix", s.socket)
	if err != nil {
		return ""
	}
	defer conn.Close()
	fmt.Fprintln(conn, command)
	answer, _ := io.ReadAll(conn)
	return string(answer)
}

func (s *site) hosts() (names []string) {
	for _, h := range s.env.Fleet.Hosts[1:] {
		names = append(names, h.Name)
	}
	return names
}

// settings returns those of the hosts, such as "drain ready".
func (s *site) settings() string {
	b, err := webserver.ReadBalancer(s.t.Context(), s, []string{s.socket})
	if err != nil {
		return err.Error()
	}

	var settings []string
	for _, host := range s.hosts() {
		settings = append(settings, string(b.Servers["shop/"+host].Setting))
	}
	return strings.Join(settings, " ")
}

func (s *site) Shell(string) webserver.Shell { return s }
func (*site) Spec() fleet.Host               { return fleet.Host{SSH: &fleet.SSH{}} }

// Output lists only this site's HAProxy among the machine's web servers.
func (s *site) Output(ctx context.Context, script ssh.Script) ([]byte, error) {
	if script.Name == "web-servers" && s.isStopped.Load() {
		return []byte("ringside:answers\n"), nil
	}
	if script.Name == "web-servers" {
		return []byte("ringside:answers\nhaproxy haproxy -f " + s.config + "\n"), nil
	}
	return exec.CommandContext(ctx, "sh", append([]string{"-c", script.Text, script.Name}, script.Args...)...).Output()
}

func (*site) Note(_ context.Context, _ *actions.Env, _ *actions.Plan, places []actions.Place) {
	for i := range places {
		places[i].Before = "works"
	}
}

func (s *site) Glance(ctx context.Context, env *actions.Env, p *actions.Plan, places []actions.Place) []actions.Comparison {
	return s.Compare(ctx, env, p, places, actions.Consent{})
}

func (s *site) Compare(ctx context.Context, _ *actions.Env, _ *actions.Plan, places []actions.Place, _ actions.Consent) []actions.Comparison {
	if s.whileJudged != nil {
		s.whileJudged(ctx)
	}

	results := make([]actions.Comparison, len(places))
	for i, p := range places {
		var thing string
		switch _, isBroken := s.broken.Load(p.Target.Name); {
		case isBroken:
			thing = "site"
		case p.Target.Name == s.silent:
			thing = actions.LostLogin
		case p.Target.Name == s.failsUsers && !p.Drained:
			thing = "traffic in log"
		default:
			continue
		}
		f := actions.NewFinding("compare/lost", actions.Warn, p.Target.Name, thing+" fails").Affecting(thing)
		results[i] = actions.Comparison{Lost: []actions.Finding{f}, Report: []string{f.Line()}}
	}
	return results
}

func (s *site) plan(servers Servers) (_ *actions.Plan, err error) {
	p := &actions.Plan{Kind: "test.restart", Title: "restart", Waves: true, Parallel: len(s.hosts()), Compare: &actions.Comparing{}}
	for stage, h := range s.env.Fleet.Hosts[1:] {
		if s.inOneWave {
			stage = 0
		}

		restarted := h.Target()
		if s.staysUp {
			restarted = fleet.Target{Kind: fleet.KindUnit, Scope: h.Name, Name: "app"}
		}

		isUndone := false
		goDown := func() error {
			s.mu.Lock()
			s.seen = append(s.seen, s.settings())
			s.mu.Unlock()
			if s.whileDown == nil {
				return nil
			}
			return s.whileDown(h.Name)
		}
		p.Targets = append(p.Targets, h.Target())
		p.Steps = append(p.Steps, actions.Step{Target: h.Target(), Stage: stage, Name: "restart " + h.Name, Detached: !s.isAttached,
			Effects: actions.TakesDown.InManner(actions.ByRestart, restarted),
			Done:    func(context.Context) (bool, error) { return false, nil },
			Undone:  func(context.Context) (bool, error) { return isUndone, nil },
			Undo: func(_ context.Context, pr actions.Progress) error {
				err := goDown()
				if s.undoStopsApp {
					pr.Note(actions.Notes{actions.NoteDown: {"app"}})
				}
				isUndone = err == nil
				return err
			},
			Do: func(ctx context.Context, _ actions.Progress) error {
				if err := goDown(); err != nil {
					return err
				}
				_, err := actions.AwaitHealth(ctx, actions.Awaiting{})
				return err
			}})
	}

	if !s.onlyWrites {
		servers.AddSteps(s.env, p)
	}
	servers.AddPooling(s.env, p)
	p.Params, err = json.Marshal(servers)
	return p, err
}

var confirmed = actions.Approval{Reason: "test", Confirmed: true}

func (s *site) await(id string, err error) actions.RunRecord {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
	run, err := s.runner.Wait(s.t.Context(), id)
	if err != nil {
		s.t.Fatal(err)
	}
	return run
}

func (s *site) restart() actions.RunRecord {
	s.t.Helper()
	p, err := s.reg.Build(s.t.Context(), s.env, "test.restart", []fleet.Target{{Kind: fleet.KindHost, Name: "web1"}}, nil)
	if err != nil {
		s.t.Fatal(err)
	}
	return s.await(s.runner.Start(s.t.Context(), p, confirmed))
}

// expect checks the settings during the restarts since the last call, those now, and what runs have left.
func (s *site) expect(during []string, after string, left ...string) {
	s.t.Helper()
	if !slices.Equal(s.seen, during) || s.settings() != after {
		s.t.Errorf("got %q during the restarts and %q afterwards, want %q and %q", s.seen, s.settings(), during, after)
	}
	s.seen = nil

	var got []string
	byHost, err := readLeft(s.t.Context(), s.env)
	for _, host := range []string{"web1", "web2"} {
		if len(byHost[host]) > 0 {
			got = append(got, host)
		}
	}
	if err != nil || !slices.Equal(got, left) {
		s.t.Errorf("runs have left %q drained (%v), want %q", got, err, left)
	}
}

func breaks(name string) func(string) error {
	return func(host string) error {
		if host == name {
			return &actions.BrokenError{Why: "app has failed"}
		}
		return nil
	}
}

func TestEachHostIsDrainedInBothDirections(t *testing.T) {
	s := newSite(t)
	run := s.restart()
	s.expect([]string{"drain ready", "ready drain"}, "ready ready")

	s.await(s.runner.Rollback(t.Context(), run.ID, confirmed))
	s.expect([]string{"ready drain", "drain ready"}, "ready ready")
}

func TestAServerWithStickyVisitorsIsDisabled(t *testing.T) {
	s := newSite(t, "cookie SERVER insert")
	s.restart()
	s.expect([]string{"maint ready", "ready maint"}, "ready ready")
}

func TestTheLastServerIsNeverDrained(t *testing.T) {
	for _, theirs := range []string{"maint", "drain"} {
		s := newSite(t, "server sorry 127.0.1.9:1 backup")
		s.tell("set server shop/web2 state " + theirs)
		s.restart()
		s.expect([]string{"ready " + theirs, "ready " + theirs}, "ready "+theirs)
	}
}

func TestTheHostsOfAWaveDoNotCountOnEachOther(t *testing.T) {
	s := newSite(t)
	s.inOneWave = true
	var down sync.WaitGroup
	down.Add(2)
	var both sync.Map
	s.whileDown = func(string) error {
		down.Done()
		down.Wait()
		both.Store(s.settings(), true)
		return nil
	}

	s.restart()
	if _, wasEmpty := both.Load("drain drain"); wasEmpty || s.settings() != "ready ready" {
		t.Errorf("the pool was emptied: %v; afterwards %q, want both ready", wasEmpty, s.settings())
	}
}

func TestAServerThatSomebodyDisablesMeanwhileStaysSo(t *testing.T) {
	s := newSite(t)
	s.whileDown = func(string) error { s.tell("disable server shop/web1"); return nil }
	s.restart()
	s.expect([]string{"drain ready", "maint ready"}, "maint ready")
}

func TestAFailedCanaryStaysDrainedUntilItWorks(t *testing.T) {
	for name, goOn := range map[string]func(*site, actions.RunRecord){
		"a resume":  func(s *site, run actions.RunRecord) { s.await(s.runner.Resume(s.t.Context(), run.ID, confirmed)) },
		"a new run": func(s *site, _ actions.RunRecord) { s.restart() },
		"a new run after a dismissal": func(s *site, run actions.RunRecord) {
			if err := runner.Dismiss(s.t.Context(), s.env, run, "test"); err != nil {
				s.t.Fatal(err)
			}
			s.expect(nil, "drain ready", "web1")
			s.restart()
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t)
			s.whileDown = breaks("web1")
			run := s.restart()
			s.expect([]string{"drain ready"}, "drain ready", "web1")

			s.whileDown = nil
			goOn(s, run)
			s.expect([]string{"drain ready", "ready drain"}, "ready ready")
		})
	}
}

func TestACanaryThatFailsItsVisitorsIsDrainedAgain(t *testing.T) {
	s := newSite(t)
	s.failsUsers = "web1"
	run := s.restart()
	s.expect([]string{"drain ready"}, "drain ready", "web1")

	s.failsUsers = ""
	s.await(s.runner.Rollback(t.Context(), run.ID, confirmed))
	s.expect([]string{"drain ready"}, "ready ready")
}

func TestAFailedHostGoesBackIfItsSpareHasGone(t *testing.T) {
	s := newSite(t)
	s.whileDown = func(host string) error {
		s.tell("disable server shop/web2")
		return breaks("web1")(host)
	}
	s.restart()
	s.expect([]string{"drain ready"}, "ready maint")
}

func TestAnUntouchedHostGoesBack(t *testing.T) {
	s := newSite(t)
	s.whileDown = func(string) error { return actions.NothingDone(errors.New("it refused")) }
	s.restart()
	s.expect([]string{"drain ready"}, "ready ready")
}

func TestAServerThatHasHadVisitorsIsNoLongerTheRuns(t *testing.T) {
	drained := actions.DrainedServer{Picks: new(int64(40))}
	for picks, want := range map[int64]bool{40: true, 0: true, 41: false} {
		if got := isStillOut(drained, webserver.BalancedServer{Setting: webserver.Draining, Picks: picks}); got != want {
			t.Errorf("after %d picks: got %v, want %v", picks, got, want)
		}
	}
}

func TestASocketThatTakesNoCommandsIsNamed(t *testing.T) {
	s := newSite(t)
	_, err := webserver.ReadBalancer(t.Context(), s, []string{filepath.Join(filepath.Dir(s.socket), "user")})
	if err == nil || !strings.Contains(err.Error(), "level admin") {
		t.Errorf("got %v, want the missing level", err)
	}
}

func TestMembersComeFromTheSocket(t *testing.T) {
	s := newSite(t, "backend api", "server-template slot 3 0.0.0.0:80 disabled", "server alias localhost:80")
	s.tell("set server api/slot1 addr 127.0.1.1; set server api/slot1 state ready")
	s.tell("set server api/alias addr 127.0.1.2")

	servers, _ := Find(t.Context(), s.env, []string{"web1", "web2"})
	got := fmt.Sprint(servers["web1"], servers["web2"])
	if want := "[api/slot1 on lb shop/web1 on lb] [api/alias on lb shop/web2 on lb]"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestAHostInNoPoolIsInDoubtOnlyBesideAServerWithoutAHost(t *testing.T) {
	for line, want := range map[string]bool{
		"server unknown 192.0.2.9:80":                true,
		"server sorry 127.0.0.1:81 backup":           false,
		"server-template slot 2 0.0.0.0:80 disabled": false,
	} {
		s := newSite(t, line)
		s.env.Fleet.Hosts = append(s.env.Fleet.Hosts, fleet.Host{Name: "web3"})
		store := watch.NewStore()
		store.Put(fleet.Reading{Source: peers.FrontSource("lb"), At: time.Now(), Facts: new(webserver.FindFront(t.Context(), s))})

		notes := NoteUnmatched(s.env.Fleet, store.State(), []string{"web1", "web3"})
		if got := len(notes) == 1 && notes[0].Subject == "web3"; got != want || len(notes) > 1 {
			t.Errorf("%s: got %v, want a note about web3: %t", line, notes, want)
		}
	}
}

func TestADrainThatHasNotLastedIsInTheVerdict(t *testing.T) {
	s := newSite(t)
	s.whileDown = func(string) error { s.tell("set server shop/web1 state ready"); return nil }

	var said []string
	for _, step := range s.restart().Steps {
		said = append(said, step.Notes[actions.NoteVerdict]...)
	}
	if len(said) != 1 || !strings.Contains(said[0], "web1 may have had visitors") {
		t.Errorf("got %q for the verdict, want one line about web1's visitors", said)
	}
}

func TestARunThatFindsItsHostDrainedSaysSo(t *testing.T) {
	s := newSite(t)
	s.tell("set server shop/web1 state drain")
	run := s.restart()
	if said := run.Steps[0].Notes[actions.NoteTakenOut]; len(said) != 1 || !strings.Contains(said[0], "shop/web1") {
		t.Errorf("got %q for the verdict, want a line about shop/web1", said)
	}
}

func TestAServerThatTheWorkHasEnabledIsNotInTheVerdict(t *testing.T) {
	s := newSite(t)
	s.tell("disable server shop/web1")
	s.whileDown = func(string) error { s.tell("set server shop/web1 state ready"); return nil }

	run := s.restart()
	if said := strings.Join(verdict.Lines(&run), "\n"); strings.Contains(said, "gets no visitors") {
		t.Errorf("got the verdict %q, want no host out of service", said)
	}
}

func TestARollbackSaysHowToPutBackAServerThatTheWorkHasDisabled(t *testing.T) {
	s := newSite(t)
	s.whileDown = func(host string) error { s.tell("disable server shop/web1"); return breaks("web1")(host) }
	run := s.restart()
	s.whileDown = nil
	run = s.await(s.runner.Rollback(t.Context(), run.ID, confirmed))

	said := strings.Join(verdict.Lines(&run), "\n")
	_, command, _ := strings.Cut(said, "put it back: ringside hosts run lb -- ")
	command, _, _ = strings.Cut(command, "\n")
	if s.settings() != "maint ready" || command == "" {
		t.Fatalf("got %q and the verdict %q, want web1 still disabled, and a command that puts it back", s.settings(), said)
	}

	if out, err := exec.Command("sh", "-c", "sh -c "+command).CombinedOutput(); err != nil || s.settings() != "ready ready" {
		t.Errorf("after %s: got %q (%s, %v), want both ready", command, s.settings(), out, err)
	}
}

func TestAStoppedHAProxyTrapsNoRun(t *testing.T) {
	s := newSite(t)
	s.whileDown = func(string) error { s.stop(); return nil }
	run := s.restart()

	left, err := readLeft(t.Context(), s.env)
	if run.Status != actions.Succeeded || len(left) > 0 || err != nil {
		t.Errorf("got %s, with %v left drained (%v); want a success that leaves nothing", run.Status, left, err)
	}
}

func TestTheConfigurationDoesNotExplainADrainedSlot(t *testing.T) {
	s := newSite(t, "server-template slot 2 0.0.0.0:80 disabled")
	s.tell("set server shop/slot1 addr 127.0.1.1; set server shop/slot1 state ready; set server shop/slot1 state drain")
	s.tell("set server shop/slot2 addr 127.0.1.2")

	servers, _ := Find(t.Context(), s.env, []string{"web1", "web2"})
	got := fmt.Sprint(servers["web1"], servers["web2"])
	if want := "[shop/slot1 on lb shop/web1 on lb] [shop/web2 on lb]"; got != want || !servers["web1"][0].isTakenOut {
		t.Errorf("got %s, want %s, with the first taken out", got, want)
	}
}

func TestHAProxyCountsAServerErrorApartFromADroppedConnection(t *testing.T) {
	app := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/drop" {
			panic(http.ErrAbortHandler)
		}
		w.WriteHeader(http.StatusInternalServerError)
	}))
	defer app.Close()
	s := newSite(t, "use_backend api", "backend api", "http-reuse never", "server app "+app.Listener.Addr().String())

	for _, path := range []string{"/drop", "/fail", "/fail"} {
		conn, err := net.Dial("unix", filepath.Join(filepath.Dir(s.socket), "shop"))
		if err != nil {
			t.Fatal(err)
		}
		fmt.Fprintf(conn, "GET %s HTTP/1.0\r\n\r\n", path)
		_, _ = io.ReadAll(conn)
		conn.Close()
	}

	b, err := webserver.ReadBalancer(t.Context(), s, []string{s.socket})
	if err != nil {
		t.Fatal(err)
	}
	got, want := b.Servers["api/app"], webserver.Counts{Requests: 3, Errors: 1}
	if got.Counts != want || got.ServerErrors != 2 {
		t.Errorf("got %+v and %d server errors, want %+v and 2", got.Counts, got.ServerErrors, want)
	}
}
