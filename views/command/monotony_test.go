package command

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"ringside/actions"
	"ringside/actions/power"
	"ringside/backends/cloud"
	"ringside/backends/fleet"
	"ringside/backends/install"
	"ringside/backends/lab"
	"ringside/backends/lab/labtest"
	"ringside/backends/ssh/survey"
	"ringside/backends/traffic"
	"ringside/backends/watch"
	"ringside/views/cli"
	"ringside/views/demo"
	imagescli "ringside/views/images/cli"
)

// A wish is an action with its targets and arguments, as on a command line: "tag.copy
// tokyo/team/web:1.9.1 to=shanghai". HOST stands for a host that the seed picks.
var wishes = []string{
	"power.on sw121", "power.off sw001", "power.off sw003 sw014 sw151", "power.off HOST HOST HOST", "power.off sw140",
	"power.force HOST", "power.cycle HOST", "power.reset HOST", "power.restart HOST", "power.boot HOST device=pxe",
	"power.identify HOST", "power.pin sw040", "power.clear-sel sw002", "power.restore-policy sw002 policy=on", "power.reset-bmc HOST",
	"power.media sw005 image=http://192.0.2.1/a.iso boot=true", "hosts.reboot sw021", "hosts.recover sw021",
	"instance.force private/billing-stage-1", "instance.reset private/billing-stage-1",
	"hosts.run sw021 command=reboot", "hosts.copy sw021 from=monotony_test.go to=/tmp/x", "hosts.stamp sw021", "hosts.maintain sw201 sw202",
	"changes.preview timeouts-test", "changes.apply timeouts-test", "units.restart sw021/swiftd", "units.stop sw022/swiftd",
	"units.start sw022/swiftd", "units.reload sw021/swiftd",
	"install.run sw121 profile=storage", "install.run sw003 profile=storage erase=sw003", "install.retry sw122", "install.skip sw122", "install.aside sw122",
	"instance.start tax-report", "instance.stop private/billing-stage-1", "instance.reboot private/billing-stage-1",
	"instance.delete private/billing-stage-1", "instance.assign private/billing-stage-1 owner=ops",
	"instance.extend private/billing-stage-1 until=2099-01-01", "instance.tag private/billing-stage-1 set=a=b",
	"container.start tokyo-1/shop-migrate-1", "container.stop tokyo-1/shop-db-1", "container.stop tokyo-1/shop-web-blue-1 shanghai-1/shop-web-blue-1",
	"container.restart tokyo-1/shop-web-blue-1", "container.kill tokyo-2/billing-db-1", "container.pause tokyo-1/shop-cache-1",
	"container.unpause tokyo-test/load-generator-1", "container.remove tokyo-1/shop-db-1 force=true volumes=true",
	"container.remove tokyo-1/shop-web-green-1 force=true", "container.remove shanghai-dev/eval-tanaka-db-1 force=true",
	"container.rename tokyo-1/shop-db-1 name=db", "container.limits tokyo-1/shop-db-1 cpus=1",
	"container.recreate tokyo-test/shop-cache-1 image=redis:7.4.1-alpine", "container.pull tokyo-1/shop-api-1", "container.exec tokyo-1/shop-api-1 command=true",
	"container.rollback tokyo-test/shop-cache-1", "engines.prune-cache tokyo-1",
	"image.pull tokyo-1 image=redis:7.4.1-alpine", "image.remove shanghai-dev/debian:12.5", "image.prune *",
	"volume.remove shanghai-dev/b7a09998b34c*", "volume.prune * named=true", "build.run web image-tag=2.0.0", "build.rebuild web image-tag=2.0.0",
	"sandbox.up eval name=trial", "sandbox.extend eval-wang", "sandbox.done eval-wang", "sandbox.sleep eval-tanaka", "sandbox.wake eval-wang",
	"sandbox.drop eval-tanaka", "sandbox.reap eval-tanaka", "swift.probe objects", "swift.replace sw003/d1",
	"rings.add sw003/d1 weight=99999", "rings.drain sw003/d1", "rings.remove sw003/d1",
	"sync.run tyo-sha", "tag.copy tokyo/team/web:1.9.1 to=tokyo/team/web:stable", "tag.delete tokyo/team/web:1.9.1",
	"service.deploy web image=1.9.3", "service.swap web", "service.rollback web", "service.retire web", "service.settle search", "service.exec web command=true",
	"service.promote search", "service.abort search", "service.remove web",
	"hosts.custom sw021 name=ticket", "container.custom tokyo-1/shop-api-1 name=dump", "service.custom web name=purge",
}

// needDatabases lists the actions that no service of the demo has a use for. TestRealApplication runs them.
var needDatabases = []string{"service.backup", "service.restore", "service.replace"}

// demoWorld is the demo's fleet, read once. Its clock stands still, so that facts age only when a
// test says so.
type demoWorld struct {
	*cli.App
	lab   *lab.Lab
	whole *watch.State
	now   time.Time

	targets []fleet.Target
}

func startDemoWorld(t *testing.T) *demoWorld {
	l, err := lab.Start(lab.Options{Seed: 1})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	d := &cli.Embedded{Fleet: l.Fleet(), UUIDs: l.UUIDs(), Dir: t.TempDir()}
	held, builder, err := l.AddAll(d.Fleet)
	if err != nil {
		t.Fatal(err)
	}
	pinnable, _ := d.Fleet.Host("sw040")
	pinnable.BMC.TLS = nil
	d.Holds, d.Builder = demo.Holds(held), builder
	env := map[string]string{"HOME": t.TempDir()}
	w := &demoWorld{App: newApp(cli.Options{Out: t.Output(), Err: t.Output(), Getenv: func(k string) string { return env[k] }}), lab: l}
	w.Embedded = d
	t.Cleanup(func() { w.Close() })
	if _, err := w.Load(); err != nil {
		t.Fatal(err)
	}
	w.awaitLogins()
	w.read(t)
	return w
}

func newDemoWorld(t *testing.T) *demoWorld {
	w := startDemoWorld(t)

	// Some actions apply only after others, or after trouble.
	for _, wish := range []string{"changes.preview timeouts-test", "sandbox.extend eval-wang for=3d", "sandbox.done eval-tanaka",
		"container.recreate tokyo-test/shop-cache-1 image=redis:7.4.2-alpine verify=0"} {
		w.run(t, wish)
	}
	faults := w.lab.Faults()
	if err := errors.Join(faults[slices.IndexFunc(faults, func(f lab.Fault) bool { return f.ID == "hand/search" })].Toggle(),
		w.Installs.Store.Put(install.Record{Host: "sw122", Profile: "storage", Run: "earlier", Began: w.now, Stage: install.Installed, Missing: "no report"})); err != nil {
		t.Fatal(err)
	}
	search, _ := w.Fleet.Service("search")
	if err := errors.Join(w.Proxies("search")[0].Raise(t.Context(), traffic.Share{To: fleet.Blue, Percent: 5}, true),
		w.Stores.Ledger().Begin(t.Context(), actions.RunRecord{ID: "canary", Kind: "service.swap", Status: actions.Running, Created: w.now, Actor: w.Stores.LatestEnv.Actor, Targets: []fleet.Target{search.Target()}})); err != nil {
		t.Fatal(err)
	}
	w.read(t)
	return w
}

// awaitLogins lets a recovery's plan wait for SSH. It takes a host for hung after 1.5 s, so a busy
// machine would silence a source that the test has left alone.
func (w *demoWorld) awaitLogins() {
	isRecovery := func(a actions.Action) bool { return a.ID == power.RecoverID }
	patient := power.Actions(patientShells{w.App})

	systems := w.Systems()
	for _, s := range systems {
		if i := slices.IndexFunc(s.Actions, isRecovery); i >= 0 {
			s.Actions[i] = patient[slices.IndexFunc(patient, isRecovery)]
		}
	}
	w.Actions = systems.Registry()
}

type patientShells struct{ power.Controllers }

func (c patientShells) Shell(host string) (power.Shell, bool) {
	shell, ok := c.Controllers.Shell(host)
	if !ok {
		return nil, false
	}
	return patientShell{shell}, true
}

// A patientShell has only the deadline of any reading.
type patientShell struct{ power.Shell }

func (s patientShell) Facts(ctx context.Context, d survey.Detail) (*survey.Facts, error) {
	return s.Shell.Facts(context.WithoutCancel(ctx), d)
}

func (w *demoWorld) run(t *testing.T, wish string) {
	build, err := w.planner(t, wish)
	if err != nil {
		t.Fatal(err)
	}
	plan, err := build(func() *watch.State { return w.whole })
	if err != nil {
		t.Fatal(err)
	}
	runner := w.NewRunner(w.Stores.LatestEnv, nil)
	id, err := runner.Start(t.Context(), plan, actions.Approval{Confirmed: true, Reason: "test"})
	if err != nil {
		t.Fatal(err)
	}
	if run, err := runner.Wait(t.Context(), id); err != nil || run.Status != actions.Succeeded {
		t.Fatalf("%s: %v %s", wish, err, run.Error)
	}
}

func (w *demoWorld) read(t *testing.T) {
	w.now, w.targets = time.Now(), nil
	snap, err := snapshot(t.Context(), w.App, w.Fleet)
	if err != nil {
		t.Fatal(err)
	}
	w.whole = snap.State
	for _, s := range w.Systems() {
		if s.Find != nil {
			for _, found := range s.Find(snap) {
				w.targets = append(w.targets, found.Target)
			}
		}
	}
	volumes, err := imagescli.StockSources(w.App, fleet.KindVolume, nil, false)
	if err != nil {
		t.Fatal(err)
	}
	for _, it := range append(imagescli.StockItems(t.Context(), w.App, w.whole), imagescli.StockItems(t.Context(), w.App, watch.Once(t.Context(), volumes...))...) {
		w.targets = append(w.targets, it.Target)
	}
	for _, h := range w.Fleet.Hosts {
		for _, t := range []fleet.Target{{Kind: fleet.KindInstall, Name: h.Name}, {Kind: fleet.KindUnit, Scope: h.Name, Name: "swiftd"}} {
			t.Site, t.Environment = h.Site, h.Environment
			w.targets = append(w.targets, t)
		}
	}
	w.targets = append(w.targets, w.Fleet.Registries[0].TagTarget("team/web", "1.9.1"),
		fleet.Target{Kind: fleet.KindDevice, Scope: "objects", Name: "sw003/d1"}, fleet.Target{Kind: fleet.KindTemplate, Name: "eval"})
}

// builder builds the plan of a wish from a state.
type builder func(state func() *watch.State) (*actions.Plan, error)

func (w *demoWorld) orderOf(wish string) (actions.Order, error) {
	words := strings.Fields(wish)
	x, _ := w.Actions.Get(words[0])
	args := actions.Args{}
	var targets []fleet.Target
	for _, word := range words[1:] {
		if name, value, ok := strings.Cut(word, "="); ok {
			args[name] = value
			continue
		}
		found := slices.DeleteFunc(slices.Clone(w.targets), func(t fleet.Target) bool {
			return t.Kind != x.Takes || t.String() != word && t.Name != word && !(strings.HasSuffix(word, "*") && strings.HasPrefix(t.String(), word[:len(word)-1]))
		})
		if len(found) == 0 {
			return actions.Order{}, fmt.Errorf("the demo has no %s %s", x.Takes, word)
		}
		for _, t := range found {
			if !slices.Contains(targets, t) {
				targets = append(targets, t)
			}
		}
	}
	return actions.Order{Action: x.ID, Targets: targets, Args: args}, nil
}

func (w *demoWorld) planner(t *testing.T, wish string) (builder, error) {
	order, err := w.orderOf(wish)
	return func(state func() *watch.State) (*actions.Plan, error) {
		env := w.Env(w.Fleet, state, "console")
		env.Now = func() time.Time { return w.now }
		return w.Actions.Build(t.Context(), env, order.Action, slices.Clone(order.Targets), order.Args)
	}, err
}

// A loss is a way to know less about one source.
type loss struct {
	name string
	of   func(watch.Entry) []fleet.Reading
}

var losses = []loss{
	{"never read", func(watch.Entry) []fleet.Reading { return nil }},
	{"silent", func(e watch.Entry) []fleet.Reading {
		return []fleet.Reading{{Source: e.Source, At: e.At, Err: errors.New("no answer")}}
	}},
	{"silent since", func(e watch.Entry) []fleet.Reading {
		return []fleet.Reading{{Source: e.Source, At: e.At.Add(-time.Hour), Facts: e.Facts}, {Source: e.Source, At: e.At, Err: errors.New("no answer")}}
	}},
	{"a day old", func(e watch.Entry) []fleet.Reading {
		return []fleet.Reading{{Source: e.Source, At: e.At.Add(-24 * time.Hour), Facts: e.Facts}}
	}},
	{"cut short", func(e watch.Entry) []fleet.Reading { // the other sources fail instead of reporting part of a list
		if _, ok := e.Facts.(*cloud.Facts); ok {
			e.Facts = &cloud.Facts{Instances: cloud.List{Missing: "a cell is down"}}
		}
		return []fleet.Reading{{Source: e.Source, At: e.At, Facts: e.Facts}}
	}},
}

// less returns the state with a loss applied to the sources that hit picks.
func (w *demoWorld) less(l loss, hit func(source string) bool) *watch.State {
	store := watch.NewStore()
	for e := range w.whole.All() {
		readings := []fleet.Reading{{Source: e.Source, At: e.At, Facts: e.Facts, Err: e.Err}}
		if e.Err == nil && hit(e.Source) {
			readings = l.of(e)
		}
		for _, r := range readings {
			store.Put(r)
		}
	}
	return store.State()
}

// safer returns how a plan made with less knowledge looks safer than the one made with all.
func safer(all, less *actions.Plan) (out []string) {
	if slices.ContainsFunc(less.Findings, func(f actions.Finding) bool { return f.Level == actions.Block && (f.Unchecked || f.Key == "unread") }) {
		return nil // it does not run, and says that it could not see
	}
	if all.Kind == "sandbox.up" && less.Targets[0].Scope != all.Targets[0].Scope {
		return nil // it chose another engine
	}
	for _, f := range all.Findings {
		if !slices.ContainsFunc(less.Findings, func(g actions.Finding) bool {
			saysUnknown := g.Unchecked || g.Key == "unread" && g.Level == f.Level // a note stays a note
			return g.Guard == f.Guard && (saysUnknown || g.Level > f.Level || g.Level == f.Level && g.Key == f.Key)
		}) {
			out = append(out, fmt.Sprintf("it lost %s %s (%s); it has %v", f.Level, f.ID(), f.Text, ids(less)))
		}
	}
	if all.Blocked() && all.Destroys() && less.Destroys() && !less.Blocked() {
		out = append(out, "it is no longer blocked")
	}
	if less.Confirm.Kind < all.Confirm.Kind {
		out = append(out, "it is easier to confirm")
	}
	return out
}

func ids(p *actions.Plan) (out []string) {
	for _, f := range p.Findings {
		out = append(out, f.Level.String()+" "+f.ID())
	}
	return out
}

// Each finding stays, or becomes its guard's "not checked", or there is no plan at all.
//
// Promise (data): A silent, outdated or incomplete source never makes a plan look safer.
func TestMonotony(t *testing.T) {
	labtest.Slow(t)
	if testing.Short() {
		t.Skip("it builds the same plans again with other data")
	}

	// It is not parallel: it keeps the process busy, and its lab must answer within the product's own limits.
	w := newDemoWorld(t)
	seed, draws := uint64(1), 4
	if os.Getenv("RINGSIDE_TEST_ALL") != "" {
		seed, draws = uint64(time.Now().UnixNano()), 100
	}
	t.Logf("seed %d", seed)
	random := rand.New(rand.NewPCG(seed, 0))

	type trial struct {
		wish  string
		build builder
		plan  *actions.Plan
		reads bool // it consults the state; the others ask the systems themselves
	}
	var trials []trial
	for _, wish := range wishes {
		for strings.Contains(wish, "HOST") {
			wish = strings.Replace(wish, "HOST", fmt.Sprintf("sw%03d", 1+random.IntN(16)), 1)
		}
		build, err := w.planner(t, wish)
		var reads atomic.Bool
		var plan *actions.Plan
		if err == nil {
			plan, err = build(func() *watch.State { reads.Store(true); return w.whole })
		}
		if err != nil {
			t.Errorf("%s: %v", wish, err)
			continue
		}
		if i := slices.IndexFunc(plan.Findings, func(f actions.Finding) bool { return f.Unchecked }); i >= 0 {
			t.Errorf("%s: not checked, although every source answers: %s", wish, plan.Findings[i].Text)
		}
		readsSwiftItself := strings.HasPrefix(wish, "rings.") // and waits for the hung nodes each time
		if !plan.Urgent && !readsSwiftItself {
			trials = append(trials, trial{wish, build, plan, reads.Load()})
		}
	}
	for _, x := range w.Actions.All("") {
		if !slices.ContainsFunc(wishes, func(wish string) bool { return strings.Fields(wish)[0] == x.ID }) && !slices.Contains(needDatabases, x.ID) {
			t.Errorf("no wish for the action %s", x.ID)
		}
	}
	sample := labtest.OneIn(7)
	compare := func(what string, state *watch.State, live ...string) {
		for _, tr := range trials {
			if !tr.reads && !slices.ContainsFunc(live, func(prefix string) bool { return strings.HasPrefix(tr.wish, prefix) }) {
				continue
			}
			if sample.Skips() {
				continue
			}
			if less, err := tr.build(func() *watch.State { return state }); err == nil {
				for _, how := range safer(tr.plan, less) {
					t.Errorf("%s, with %s: %s", tr.wish, what, how)
				}
			}
		}
	}
	for _, l := range losses {
		compare("every source "+l.name, w.less(l, func(string) bool { return true }))
	}
	for range draws {
		l, share := losses[random.IntN(len(losses))], 2+random.IntN(4)
		compare(fmt.Sprintf("1 source in %d %s", share, l.name), w.less(l, func(string) bool { return random.IntN(share) == 0 }))
	}
	// Plans also ask the systems themselves.
	for _, name := range w.lab.Engines() {
		end := w.lab.Engine(name).Refuse("*", http.StatusForbidden, "denied", -1)
		compare("engine "+name+" refusing", w.less(losses[2], func(source string) bool { return strings.HasSuffix(source, "/"+name) }),
			"container", "image", "volume", "build", "sandbox", "service")
		end()
	}
	for _, p := range w.lab.Proxies("web") {
		p.Stop()
	}
	compare("the proxies stopped", w.less(losses[2], func(source string) bool { return strings.HasPrefix(source, "traffic/") }), "container", "build", "service")
}
