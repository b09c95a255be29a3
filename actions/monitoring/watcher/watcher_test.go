package watcher_test

import (
	"database/sql"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"ringside/actions"
	"ringside/actions/monitoring/alerts"
	"ringside/actions/monitoring/rules/containerrules"
	"ringside/actions/monitoring/rules/endpointrules"
	"ringside/actions/monitoring/rules/hostrules"
	"ringside/actions/monitoring/rules/powerrules"
	"ringside/actions/monitoring/watcher"
	"ringside/actions/problem"
	"ringside/actions/reading/deployed"
	"ringside/actions/reading/record"
	"ringside/actions/store/ledger"
	"ringside/actions/store/timeline"
	"ringside/backends/bmc/bmcstate"
	"ringside/backends/docker"
	"ringside/backends/endpoint"
	"ringside/backends/fleet"
	"ringside/backends/ssh/survey"
	"ringside/backends/traffic"
	"ringside/backends/watch"
	"ringside/views/screen"
)

// world has hosts, a container on the first one, and a ledger.
type world struct {
	t      testing.TB
	fleet  *fleet.Fleet
	file   string
	ledger *ledger.Ledger
	now    time.Time

	power   bmcstate.Power // of every host
	silent  error          // of every BMC
	parts   bmcstate.Condition
	boot    string
	app     docker.Container
	units   []survey.Service
	stopped []survey.InactiveUnit
	acks    []actions.Ack
	runs    []actions.RunRecord

	engine *docker.Facts // as with a real one, the same until something changes
}

func newWorld(t testing.TB, hosts int) *world {
	w := &world{t: t, file: filepath.Join(t.TempDir(), "ledger.db"), now: time.Now().AddDate(0, 0, -5), power: bmcstate.On, boot: "first",
		fleet: &fleet.Fleet{Engines: []fleet.Engine{{Name: "e", Host: "h0"}}},
		app:   docker.Container{Engine: "e", ID: "a1", Name: "app", Image: "app", Tag: "1", ImageID: "sha256:1", State: docker.Running, Known: true}}
	for i := range hosts {
		w.fleet.Hosts = append(w.fleet.Hosts, fleet.Host{Name: fmt.Sprint("h", i), BMC: &fleet.BMC{}})
	}

	var err error
	w.ledger, err = ledger.Open(t.Context(), w.file)
	w.must(err)
	t.Cleanup(func() { w.ledger.Close() })
	return w
}

func (w *world) must(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

func (w *world) read() *watch.State {
	store := watch.NewStore()
	for _, h := range w.fleet.Hosts {
		store.Put(fleet.Reading{Source: "bmc/" + h.Name, At: w.now, Facts: &bmcstate.Facts{Power: w.power, Health: w.parts.Health, Faults: w.parts.Faults, Parts: new(w.parts)}, Err: w.silent})
		facts := &survey.Facts{BootID: w.boot}
		facts.Services.Items = w.units
		facts.Inactive.Items = w.stopped
		store.Put(fleet.Reading{Source: "ssh/" + h.Name, At: w.now, Facts: facts})
	}
	if w.engine == nil || !reflect.DeepEqual(w.engine.Containers[0], &w.app) {
		w.engine = &docker.Facts{Engine: "e", Containers: []*docker.Container{new(w.app)}}
	}
	store.Put(fleet.Reading{Source: "docker/e", At: w.now, Facts: w.engine})
	return store.State()
}

// start returns a function with which a new process looks at the world, some time later.
func (w *world) start(role watcher.Role) func(after time.Duration) []problem.Problem {
	own := watcher.New(w.ledger, w.ledger, role)
	var memo containerrules.Memo
	painter := screen.NewPainter(w.fleet, screen.Systems{{Read: func(_ *screen.Snapshot, read func(string)) { read("e") }, Problems: func(s *screen.Snapshot) []problem.Problem {
		return append(powerrules.Problems(s.Fleet, s.State, s.Asked, s.Quiet, s.Now), memo.Problems(s.Fleet, s.State, s.Now)...)
	}}})

	return func(after time.Duration) []problem.Problem {
		w.now = w.now.Add(after)
		memory, err := own.Recall(w.t.Context(), w.now)
		w.must(err)
		snap := painter.Paint(w.read(), screen.Ledger{Memory: memory, Acks: w.acks, Runs: w.runs}, w.now)
		w.must(own.Observe(w.t.Context(), snap.Moment()))
		return snap.Problems
	}
}

func (w *world) expectStatus(after time.Duration, want ...string) {
	w.t.Helper()
	var got []string
	for _, p := range w.start(watcher.Command)(after) {
		got = append(got, string(p.ID))
	}
	if !slices.Equal(got, want) {
		w.t.Errorf("problems %q, want %q", got, want)
	}
}

func (w *world) expectHistory(q timeline.Query, want ...string) {
	w.t.Helper()
	answer, err := timeline.Read(w.t.Context(), w.ledger, q, w.now)
	w.must(err)

	var got []string
	for _, e := range answer.Entries {
		got = append(got, strings.Join(strings.Fields(e.Label()+" "+timeline.Names(e.Targets)+" "+e.Says()), " "))
	}
	if !slices.Equal(got, want) {
		w.t.Errorf("history:\n%s\nwant:\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

func TestPowerLossOutlastsTheProcessThatSawIt(t *testing.T) {
	w := newWorld(t, 1)
	w.expectStatus(0)
	w.power = bmcstate.Off
	w.expectStatus(time.Minute, "bmc/unasked/h0")
	w.expectStatus(48*time.Hour, "bmc/unasked/h0")
	w.silent = errors.New("no answer")
	w.expectStatus(time.Minute, "bmc/unasked/h0", "bmc/unreachable/h0")
	w.silent, w.power = nil, bmcstate.On
	w.expectStatus(time.Minute, "bmc/unasked-on/h0")
	w.expectStatus(2 * time.Hour)
}

func TestRunsExplainWhatChangedUnwatched(t *testing.T) {
	w := newWorld(t, 1)
	w.expectStatus(0)
	at := w.now.Add(time.Hour)
	for kind, target := range map[string]fleet.Target{"power.off": w.fleet.Hosts[0].Target(), "container.recreate": w.app.Target()} {
		w.must(w.ledger.Import(t.Context(), actions.RunRecord{ID: kind, Kind: kind, Status: actions.Succeeded, Created: at, Ended: at,
			Steps: []actions.StepRecord{{Key: "act", Target: target, Status: actions.Succeeded, Acted: true, Started: at, Ended: at}}}))
	}

	w.power, w.app.ImageID, w.app.Created = bmcstate.Off, "sha256:2", at
	w.expectStatus(48 * time.Hour)
	w.expectStatus(time.Hour)
	w.expectHistory(timeline.Query{Kind: timeline.Change})
}

func TestOutageLeavesOneTraceAndGapsAreSaid(t *testing.T) {
	w := newWorld(t, 6)
	one, two := w.start(watcher.Serve), w.start(watcher.Serve)
	for _, w.power = range []bmcstate.Power{bmcstate.On, bmcstate.Off, bmcstate.On} {
		one(20 * time.Second)
		two(time.Second)
	}
	w.expectHistory(timeline.Query{Kind: timeline.Problem}, "critical h[0-5] powered off unexpectedly", "cleared h[0-5] powered off unexpectedly (after 26 s)")

	w.now = w.now.Add(2 * time.Hour)
	within := timeline.Query{Since: w.now.Add(-time.Hour), Until: w.now.Add(-time.Minute)}
	w.expectHistory(within, "gap nobody has been monitoring for 2 h")
	w.start(watcher.Console)(0)
	w.expectHistory(within, "gap nobody was monitoring for the 2 h before this")
}

func TestProblemShowsWhatChangedBefore(t *testing.T) {
	for want, change := range map[string]func(*world){
		"4 min earlier: new image app:2, was app:1": func(w *world) { w.app.Tag, w.app.ImageID = "2", "sha256:2" },
		"4 min earlier: booted on h0":               func(w *world) { w.boot = "second" },
		"":                                          func(*world) {},
	} {
		w := newWorld(t, 2)
		serve := w.start(watcher.Serve)
		serve(0)
		change(w)
		serve(time.Minute)

		w.app.Health = docker.Unhealthy
		if got := serve(4 * time.Minute)[0].Before; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
		if got := w.start(watcher.Command)(24 * time.Hour)[0].Before; got != want {
			t.Errorf("a day later: got %q, want %q", got, want)
		}
	}
}

func TestProblemOfUnknownStartShowsWhatChangedBeforeItWasNoticed(t *testing.T) {
	w := newWorld(t, 1)
	w.expectStatus(0)
	w.boot = "second"
	w.expectStatus(time.Minute)

	w.app.Health = docker.Unhealthy
	const want = "4 min before it was noticed: booted on h0"
	for _, w.boot = range []string{"second", "third", "third"} { // a later boot is not before it
		if got := w.start(watcher.Command)(4 * time.Minute)[0].Before; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestEarlierNamesOnlyARunThatChangedTheSubject(t *testing.T) {
	host := fleet.Target{Kind: fleet.KindHost, Name: "h0"}
	app := fleet.Target{Kind: fleet.KindContainer, Scope: "e", Name: "app", ID: "a1"}

	for title, c := range map[string]struct {
		step    actions.StepRecord
		isNamed bool
	}{
		"restart it":      {actions.StepRecord{Target: app, Acted: true}, true},
		"fail before it":  {actions.StepRecord{Target: app}, false},
		"reboot its host": {actions.StepRecord{Target: host, Acted: true, Effects: actions.TakesDown.On(host)}, true},
		"write a marker":  {actions.StepRecord{Target: host, Acted: true, Effects: actions.Changes.On(host)}, false},
	} {
		w := newWorld(t, 1)
		serve := w.start(watcher.Serve)
		serve(0)
		w.runs = []actions.RunRecord{{ID: "r", Title: title, Status: actions.Succeeded, Steps: []actions.StepRecord{c.step}}}
		w.must(w.ledger.Record(t.Context(), timeline.RunBegan(w.runs[0], w.now, "", "")))

		w.app.Health = docker.Unhealthy
		if got := serve(time.Minute)[0].Before; strings.Contains(got, title) != c.isNamed {
			t.Errorf("%s: got %q", title, got)
		}
	}
}

func TestAnAcknowledgementEndsWithItsProblem(t *testing.T) {
	for name, c := range map[string]struct {
		role   watcher.Role
		length time.Duration
		silent error
		left   int
	}{
		"under serve":             {role: watcher.Serve},
		"in a console":            {role: watcher.Console},
		"at the next status":      {role: watcher.Command},
		"not one with a length":   {role: watcher.Serve, length: time.Hour, left: 1},
		"not while it is unknown": {role: watcher.Serve, silent: errors.New("no answer"), left: 1},
	} {
		w := newWorld(t, 1)
		look := w.start(c.role)
		w.parts = bmcstate.Condition{Health: bmcstate.Warning, Faults: []string{"fan 1: failed"}}
		w.acks = []actions.Ack{problem.AckOf(look(0)[0], nil).Lasting(c.length, time.Now())}
		w.must(w.ledger.Acknowledge(t.Context(), w.acks[0]))
		look(time.Minute)

		w.parts = bmcstate.Condition{Health: bmcstate.OK}
		w.silent = c.silent
		look(time.Minute)
		look(time.Minute)

		left, err := w.ledger.Acks(t.Context())
		w.must(err)
		if len(left) != c.left {
			t.Errorf("%s: %d are left, want %d", name, len(left), c.left)
		}
	}
}

func TestDeadContainerStaysAProblem(t *testing.T) {
	w := newWorld(t, 1)
	w.app.State, w.app.OOM, w.app.Finished = docker.Exited, true, w.now
	w.expectStatus(time.Minute, "docker/oom/a1")
	w.expectStatus(72*time.Hour, "docker/oom/a1")
	w.app.State, w.app.OOM = docker.Running, false
	w.expectStatus(time.Minute)
}

func TestRestartClearsNothingBeforeContainersAreInspected(t *testing.T) {
	w := newWorld(t, 1)
	w.app.State = docker.Exited
	listed := w.app
	listed.Known = false
	w.app.ExitCode, w.app.Policy, w.app.Finished = 1, "on-failure", w.now
	w.expectStatus(time.Minute, "docker/exited/a1")

	serve := w.start(watcher.Serve)
	for _, w.app = range []docker.Container{listed, w.app} {
		serve(time.Second)
	}
	w.expectHistory(timeline.Query{Kind: timeline.Problem}, "warning e/app exited with code 1")
}

func TestKilledContainerLeavesATrace(t *testing.T) {
	w := newWorld(t, 1)
	serve := w.start(watcher.Serve)
	for _, code := range []int{137, 0, 1} {
		w.app.State = docker.Running
		serve(time.Minute)
		w.app.State, w.app.ExitCode, w.app.Finished = docker.Exited, code, w.now.Add(time.Second)
		serve(time.Minute)
		w.expectStatus(time.Second)
	}
	w.expectHistory(timeline.Query{Kind: timeline.Change}, "change e/app exited with code 137", "change e/app exited with code 1")
}

func TestNewBastionSeesAUnitThatAnotherSawFail(t *testing.T) {
	w := newWorld(t, 1)
	finding := survey.Finding{Kind: survey.KindUnit, Key: "queue/failed", Level: survey.Critical}
	problems := hostrules.Problems([]*hostrules.Report{{Host: w.fleet.Hosts[0], Findings: []survey.Finding{finding}}}, nil)
	other := watcher.New(w.ledger, w.ledger, watcher.Serve)
	_, err := other.Recall(t.Context(), w.now)
	w.must(err)
	w.must(other.Observe(t.Context(), alerts.Moment{Fleet: w.fleet, State: w.read(), Problems: problems, Now: w.now}))
	other.Stop(w.now)

	w.units = []survey.Service{{Name: "queue", Active: "failed", FailedBefore: true}}
	w.expectStatus(time.Minute, string(problems[0].Singles()[0].ID))
	w.units = []survey.Service{{Name: "queue", FailedBefore: true}, {Name: "legacy", Active: "failed", FailedBefore: true}}
	w.expectStatus(time.Minute)
}

func TestFlappingIsFolded(t *testing.T) {
	w := newWorld(t, 1)
	serve := w.start(watcher.Serve)
	for range 30 {
		for _, w.app.Health = range []docker.Health{docker.Unhealthy, ""} {
			serve(5 * time.Second)
		}
	}
	serve(10 * time.Minute)
	w.expectHistory(timeline.Query{Kind: timeline.Problem}, "critical e/app unhealthy (flapping: 5 more changes)", "critical e/app unhealthy",
		"cleared e/app unhealthy (after 4 min; flapping: it came back 26 more times)")
}

func TestOutagesThatGetTheirOwnMessagesAreNotFlapping(t *testing.T) {
	w := newWorld(t, 1)
	serve := w.start(watcher.Serve)
	serve(0)

	var want []string
	for i := range 6 {
		w.app.Health = docker.Unhealthy
		if p := serve(5 * time.Second)[0]; !p.Since.Equal(w.now) || p.LastRecovery.IsZero() != (i == 0) {
			t.Errorf("outage %d: got the start %v and the recovery %v, want its own start, and the end of the last", i, p.Since, p.LastRecovery)
		}
		w.app.Health = ""
		serve(2 * time.Minute)
		serve(time.Minute)
		want = append(want, "critical e/app unhealthy", "cleared e/app unhealthy (after 2 min)")
	}
	w.expectHistory(timeline.Query{Kind: timeline.Problem}, want...)
}

func TestAnExitIsNotWhatCameBeforeItself(t *testing.T) {
	w := newWorld(t, 1)
	serve := w.start(watcher.Serve)
	w.app.Policy = "always"
	serve(0)

	w.app.State, w.app.ExitCode, w.app.Finished = docker.Exited, 1, w.now.Add(time.Second)
	serve(5 * time.Second)
	if p := serve(20 * time.Second)[0]; p.Before != "" {
		t.Errorf("got %q before %q, want nothing", p.Before, p.Text)
	}
}

func TestProxySwitchedByHandIsAChange(t *testing.T) {
	w := newWorld(t, 0)
	own, web := watcher.New(w.ledger, w.ledger, watcher.Serve), fleet.Service{Name: "web"}
	look := func(live fleet.Colour, runs ...actions.RunRecord) {
		w.now = w.now.Add(5 * time.Second)
		_, err := own.Recall(t.Context(), w.now)
		w.must(err)
		service := deployed.Service{Service: web, Proxies: []deployed.ProxyState{{Name: "edge", View: &traffic.View{Live: live}, At: w.now}}}
		w.must(own.Observe(t.Context(), alerts.Moment{Fleet: w.fleet, Services: []deployed.Service{service}, Runs: runs, Now: w.now}))
	}

	look(fleet.Blue)
	swap := actions.RunRecord{Targets: []fleet.Target{web.Target()}, Created: w.now, Ended: w.now.Add(time.Second)}
	look(fleet.Green, swap)
	look(fleet.Blue, swap)
	w.expectHistory(timeline.Query{Kind: timeline.Change}, "change web proxy edge switched from green to blue, not by Ringside")
}

func TestADeployFromAnotherMachineIsNoSwitchByHand(t *testing.T) {
	const byRun = "change web a run on another machine switched proxy edge from blue to green"
	const byHand = "change web proxy edge switched from blue to green, not by Ringside"

	for name, c := range map[string]struct {
		leave func(s *deployed.Service, at time.Time)
		want  string
	}{
		"still running": {func(s *deployed.Service, _ time.Time) { s.Moving = true }, byRun},
		"killed in its watch": {func(s *deployed.Service, at time.Time) {
			s.History.Releases = []record.Release{{SwappedBy: actions.NewID(at)}}
		}, byRun},
		"a rollback": {func(s *deployed.Service, at time.Time) {
			s.History.Outcomes = []record.Outcome{{Trial: record.Rollback, At: at.UnixMilli()}}
		}, byRun},
		"in place": {func(s *deployed.Service, at time.Time) { s.History.Change.Since = at }, byRun},
		"only yesterday": {func(s *deployed.Service, at time.Time) {
			yesterday := at.AddDate(0, 0, -1)
			s.History.Releases = []record.Release{{Run: actions.NewID(yesterday)}}
			s.History.Outcomes = []record.Outcome{{At: yesterday.UnixMilli()}}
		}, byHand},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, 0)
			own := watcher.New(w.ledger, w.ledger, watcher.Serve)
			service := deployed.Service{Service: fleet.Service{Name: "web"}}

			for _, live := range []fleet.Colour{fleet.Blue, fleet.Green} {
				_, err := own.Recall(t.Context(), w.now)
				w.must(err)
				service.Proxies = []deployed.ProxyState{{Name: "edge", View: &traffic.View{Live: live}, At: w.now}}
				w.must(own.Observe(t.Context(), alerts.Moment{Fleet: w.fleet, Services: []deployed.Service{service}, Now: w.now}))

				c.leave(&service, w.now.Add(time.Second))
				w.now = w.now.Add(5 * time.Second)
			}
			w.expectHistory(timeline.Query{Kind: timeline.Change}, c.want)
		})
	}
}

func TestEditedConfigurationIsAChange(t *testing.T) {
	w := newWorld(t, 1)
	w.fleet.File = filepath.Join(t.TempDir(), "ringside.yaml")
	for _, text := range []string{"# one", "# one", "# two"} {
		w.must(os.WriteFile(w.fleet.File, []byte(text), 0o600))
		w.expectStatus(time.Minute)
	}
	host, _ := os.Hostname()
	w.expectHistory(timeline.Query{Kind: timeline.Change}, "change configuration edited: "+w.fleet.File+" on "+host)
}

// 240 hosts with one lasting problem, watched for a day.
func BenchmarkQuietDay(b *testing.B) {
	w := newWorld(b, 240)
	w.app.Health = docker.Unhealthy
	file, err := sql.Open("sqlite", w.file)
	w.must(err)
	defer file.Close()
	size := func() (bytes float64) {
		w.must(file.QueryRow("SELECT page_count * page_size FROM pragma_page_count, pragma_page_size").Scan(&bytes))
		return bytes
	}

	serve := w.start(watcher.Serve)
	serve(0)
	before := size()
	for b.Loop() {
		for range 24 * time.Hour / timeline.BeatEvery {
			serve(timeline.BeatEvery)
		}
	}
	b.ReportMetric((size()-before)/float64(b.N), "bytes/day")
}

func TestAConsoleSeesANewImageAfterAQuietSpell(t *testing.T) {
	w := newWorld(t, 1)
	console := w.start(watcher.Console)
	for _, tag := range []string{"1", "2"} {
		w.app.Tag, w.app.ImageID = tag, "sha256:"+tag
		for range 4 {
			console(5 * time.Second)
		}
	}
	w.expectHistory(timeline.Query{Kind: timeline.Change}, "change e/app new image app:2, was app:1")
}

func TestAFaultThatOnlyAnotherBastionKnows(t *testing.T) {
	w := newWorld(t, 1)
	expect := func(when string, gap bmcstate.Gap, want string, failed ...bmcstate.Fault) {
		t.Helper()
		facts := &bmcstate.Facts{Parts: &bmcstate.Condition{Gap: gap, Unread: string(gap), Updated: w.now.Add(time.Hour)}}
		w.parts = *facts.WithFailedParts(failed).Parts

		got := ""
		for _, p := range w.start(watcher.Command)(time.Hour) {
			if p.ID == "bmc/health/h0" {
				got = p.Severity.String() + " " + p.Text
			}
		}
		if got != want {
			t.Errorf("%s: got %q, want %q", when, got, want)
		}
	}
	dead := bmcstate.Fault{Label: "bay 1", Text: "bay 1: dead", Health: bmcstate.Critical}
	slow := bmcstate.Fault{Label: "fan", Text: "fan: slow", Health: bmcstate.Warning}
	gone := bmcstate.Fault{Label: "bay 2", Text: "bay 2: missing", Health: bmcstate.Warning, State: bmcstate.Missing, ReadAt: w.now}

	expect("a drive fails", "", "critical bay 1: dead", dead)
	expect("another has no pin", bmcstate.GapUnpinned, "critical bay 1: dead")
	expect("that sees a slow fan", bmcstate.GapUnpinned, "critical fan: slow, bay 1: dead", slow)
	expect("all is read as healthy", "", "")

	expect("a drive is pulled", "", "warning bay 2: missing", gone)
	expect("another never saw it", "", "warning bay 2: missing")
	w.must(w.ledger.Record(t.Context(), watcher.ForgetPart(w.fleet.Hosts[0], "bay 2", w.now)))
	expect("it was forgotten there", "", "", gone)
}

func TestCrashLoopKeepsItsAgeInANewConsole(t *testing.T) {
	w := newWorld(t, 1)
	listed := w.app
	listed.Known = false
	w.app.State, w.app.Restarts = docker.Restarting, 5
	w.expectStatus(0, "docker/loop/a1")
	firstSeen := w.now
	w.boot = "second"
	w.expectStatus(time.Minute, "docker/loop/a1")

	console := w.start(watcher.Console)
	for _, w.app = range []docker.Container{listed, w.app} {
		if p := console(time.Second)[0]; !p.Since.Equal(firstSeen) || p.Before != "" {
			t.Errorf("since %v, after %q; want since %v, after nothing", p.Since, p.Before, firstSeen)
		}
	}
}

func TestSeeingAProblemLateIsNotFlapping(t *testing.T) {
	w := newWorld(t, 1)
	console := w.start(watcher.Console)
	console(0)
	w.app.Health = docker.Unhealthy
	w.expectStatus(5*time.Minute, "docker/unhealthy/a1")
	for _, w.app.Health = range []docker.Health{"", docker.Unhealthy, ""} { // the first reading is an old one
		console(time.Second)
	}
	w.expectHistory(timeline.Query{Kind: timeline.Problem}, "critical e/app unhealthy", "cleared e/app unhealthy")
}

func TestClearedIsNotTheLastWordOnADeadReplacement(t *testing.T) {
	w := newWorld(t, 1)
	w.app.OOM, w.app.Started = true, w.now
	w.expectStatus(time.Second, "docker/oom/a1")
	w.app.ID, w.app.State, w.app.Finished = "a2", docker.Exited, w.now.Add(time.Second)
	w.expectStatus(time.Minute, "docker/oom/a2")
	w.expectHistory(timeline.Query{Kind: timeline.Problem}, "warning e/app was OOM-killed; up again", "cleared e/app was OOM-killed; up again (after 1 min)", "critical e/app OOM-killed")
}

func TestHistoryNamesACauseThatWasFoundLater(t *testing.T) {
	w := newWorld(t, 0)
	serve := watcher.New(w.ledger, w.ledger, watcher.Serve)
	look := func(problems ...problem.Problem) {
		_, err := serve.Recall(t.Context(), w.now)
		w.must(err)
		w.must(serve.Observe(t.Context(), alerts.Moment{Fleet: w.fleet, State: w.read(), Problems: problems, Now: w.now}))
		w.now = w.now.Add(time.Minute)
	}

	look()
	app := problem.Problem{ID: problem.ContainerUnhealthy.Of(w.app.ID), Severity: problem.Critical, Subject: w.app.Target(), Text: "unhealthy", Since: w.now}
	look(app)
	app.Suspect = &problem.Problem{}
	app.Before = "likely cause: db on e stopped"
	look(app)
	look()
	w.expectHistory(timeline.Query{Kind: timeline.Problem}, "critical e/app unhealthy", "cleared e/app unhealthy (after 2 min; likely cause: db on e stopped)")
}

func TestAnOldProbeClearsNothing(t *testing.T) {
	w := newWorld(t, 0)
	look := func(own *watcher.Watcher, probed time.Time, findings ...endpoint.Finding) {
		store := watch.NewStore()
		works := []*endpoint.Address{{Legs: [3]endpoint.Leg{{State: endpoint.Works}}}}
		store.Put(fleet.Reading{Source: "endpoint/www", At: probed, Facts: &endpoint.Report{Addresses: works, Findings: findings}})
		problems := endpointrules.Problems(&fleet.Fleet{}, []endpoint.Target{{Endpoint: fleet.Endpoint{Name: "www"}}}, store.State())

		_, err := own.Recall(t.Context(), w.now)
		w.must(err)
		w.must(own.Observe(t.Context(), alerts.Moment{Fleet: w.fleet, State: store.State(), Problems: problems, Now: w.now}))
		w.now = w.now.Add(time.Minute)
	}
	expectEvents := func(want int) {
		t.Helper()
		if events, err := w.ledger.Events(t.Context(), timeline.Query{Kind: timeline.Problem, Limit: 10}); err != nil || len(events) != want {
			t.Errorf("got %+v (%v), want %d events", events, err, want)
		}
	}

	serve, probed := watcher.New(w.ledger, w.ledger, watcher.Serve), w.now
	look(serve, probed)
	look(watcher.New(w.ledger, w.ledger, watcher.Command), w.now, endpoint.Finding{Kind: "down", Level: endpoint.Critical, Text: "no answer"})
	for range 3 {
		look(serve, probed)
	}
	expectEvents(1)

	for range 3 {
		look(serve, w.now)
	}
	expectEvents(2)
}

func TestAServeThatWasNotStoppedIsAProblem(t *testing.T) {
	w := newWorld(t, 1)
	serve := watcher.New(w.ledger, w.ledger, watcher.Serve)
	_, err := serve.Recall(t.Context(), w.now)
	w.must(err)
	w.must(serve.Observe(t.Context(), alerts.Moment{Fleet: w.fleet, State: w.read(), Now: w.now}))

	host, _ := os.Hostname()
	w.expectStatus(50 * time.Second)
	w.expectStatus(10*time.Second, "serve/silent/"+host)
	serve.Stop(w.now)
	w.expectStatus(time.Hour)
}

func TestASecondOutageIsNotDatedFromTheFirst(t *testing.T) {
	w := newWorld(t, 1)
	w.app.State, w.app.ExitCode, w.app.Policy = docker.Exited, 1, "on-failure"
	for range 2 { // it has run in between, while nobody looked
		w.now = w.now.Add(time.Hour)
		w.app.Finished = w.now
		if got := w.start(watcher.Command)(time.Minute); len(got) != 1 || !got[0].Since.Equal(w.app.Finished) {
			t.Errorf("got %+v, want one problem since %v", got, w.app.Finished)
		}
	}
}

func TestOnlyALiveServeCountsAsOne(t *testing.T) {
	w := newWorld(t, 1)
	w.start(watcher.Serve)(0)
	for after, want := range map[time.Duration]bool{time.Second: true, time.Hour: false} {
		memory, err := watcher.New(w.ledger, w.ledger, watcher.Command).Recall(t.Context(), w.now.Add(after))
		w.must(err)
		if got := memory.HasServe(); got != want {
			t.Errorf("%v after its last beat: got a serve: %v, want %v", after, got, want)
		}
	}
}

func TestWhatIsDoneToAContainerByHandIsAChange(t *testing.T) {
	for want, change := range map[string]func(c *docker.Container, now time.Time){
		"paused":                    func(c *docker.Container, _ time.Time) { c.State = docker.Paused },
		"stopped":                   func(c *docker.Container, now time.Time) { c.State, c.Finished = docker.Exited, now },
		"restarted":                 func(c *docker.Container, now time.Time) { c.Started = now },
		"recreated":                 func(c *docker.Container, now time.Time) { c.ID, c.Started = "a2", now },
		"started":                   func(c *docker.Container, now time.Time) { c.Name, c.Created, c.Started = "hog", now, now },
		"CPU limited to 0.05":       func(c *docker.Container, _ time.Time) { c.NanoCPUs = 5e7 },
		"disconnected from backend": func(c *docker.Container, _ time.Time) { c.Networks = nil },
		"":                          func(c *docker.Container, now time.Time) { c.Started, c.Restarts = now, 1 }, // by its policy
	} {
		for _, role := range []watcher.Role{watcher.Serve, watcher.Console} {
			w := newWorld(t, 1)
			w.app.Policy, w.app.Networks = "always", []string{"backend"}
			look := w.start(role)
			look(0)
			look(5 * time.Second)
			change(&w.app, w.now.Add(time.Second))
			for range 3 {
				look(5 * time.Second)
			}

			if want == "" {
				w.expectHistory(timeline.Query{Kind: timeline.Change})
			} else {
				w.expectHistory(timeline.Query{Kind: timeline.Change}, "change e/"+w.app.Name+" "+want)
			}
		}
	}
}

func TestARunOnItsEngineExplainsAContainersRestart(t *testing.T) {
	w := newWorld(t, 1)
	w.app.Policy = "always"
	serve := w.start(watcher.Serve)
	serve(0)
	w.app.Started = w.now.Add(time.Second)
	w.runs = []actions.RunRecord{{Targets: []fleet.Target{{Kind: fleet.KindContainer, Scope: "e", Name: "web"}}, Created: w.now, Ended: w.now.Add(2 * time.Second)}}
	serve(5 * time.Second)
	w.expectHistory(timeline.Query{Kind: timeline.Change})
}

func TestAStoppedUnitIsOneChange(t *testing.T) {
	w := newWorld(t, 1)
	serve := w.start(watcher.Serve)
	serve(0)
	for _, ago := range []time.Duration{3 * time.Second, 7 * time.Second, 14 * time.Second} {
		w.stopped = []survey.InactiveUnit{{Name: "cron.service", HasRun: true, Ago: ago}}
		serve(5 * time.Second)
	}
	w.expectHistory(timeline.Query{Kind: timeline.Change}, "change h0/cron.service stopped")
}
