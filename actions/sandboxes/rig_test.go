package sandboxes_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"ringside/actions"
	"ringside/actions/planning/guards"
	"ringside/actions/running/runner"
	"ringside/actions/running/runner/runnertest"
	plans "ringside/actions/sandboxes"
	"ringside/actions/store/ledger"
	"ringside/backends/build"
	"ringside/backends/cloud"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/lab"
	labcloud "ringside/backends/lab/cloud"
	"ringside/backends/lab/labtest"
	"ringside/backends/sandbox"
)

func TestMain(m *testing.M) {
	build.Supervise()
	sandbox.ReadLimit = time.Minute
	os.Exit(labtest.RunPatiently(m))
}

const (
	day      = 24 * time.Hour
	template = `services:
  web:
    image: team/app:${VERSION:-1}
    mem_limit: 100m
    ports: ["8080"]
    volumes: [/scratch]
    depends_on: [db]
  db:
    image: team/app:1
    mem_limit: 200m
    volumes: ["data:/data"]
volumes:
  data:
`
)

// clock is a fake clock that moves only when a test advances it.
type clock struct{ ahead atomic.Int64 }

func (c *clock) now() time.Time {
	return time.Date(2026, 11, 10, 12, 0, 0, 0, time.UTC).Add(time.Duration(c.ahead.Load()))
}

func (c *clock) add(d time.Duration) { c.ahead.Add(int64(d)) }

// world has two engines, a and b. Engine a has more memory.
type world struct {
	cloud *labcloud.Cloud // see inCloud

	*lab.Lab
	clock
	t     *testing.T
	dir   string
	owner fleet.Owner
}

func newWorld(t *testing.T) *world {
	t.Helper()
	w := &world{t: t, dir: t.TempDir()}
	w.owner = fleet.Owner{Name: "default", Notify: `echo "$RINGSIDE_OWNER $RINGSIDE_EVENT: $RINGSIDE_MESSAGE" >>` + filepath.ToSlash(filepath.Join(w.dir, "mail"))}
	images := []string{"team/app:1", "team/app:2"}
	l, err := lab.Start(lab.Options{Now: w.now, Engines: []lab.EngineOptions{
		{Name: "a", Environment: "development", Images: images, Memory: 1000 << 20}, {Name: "b", Environment: "development", Images: images, Memory: 900 << 20}}})
	w.must(err)
	t.Cleanup(func() { l.Close() })
	w.must(os.WriteFile(filepath.Join(w.dir, "eval.yaml"), []byte(template), 0o600))
	w.Lab = l
	return w
}

func (w *world) must(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

func (w *world) mail() string {
	text, _ := os.ReadFile(filepath.Join(w.dir, "mail"))
	return string(text)
}

// bastion is one machine that runs Ringside, with its own ledger and clock.
type bastion struct {
	*world
	set    *sandbox.Set
	clouds *cloud.Set
	env    *actions.Env
	reg    *actions.Registry
	runner *runnertest.Runner
	wrong  atomic.Int64 // how far its clock is ahead
}

func (w *world) bastion(change ...func(*fleet.Fleet)) *bastion {
	w.t.Helper()
	f := w.Fleet()
	fleet.Templates.Set(f, fleet.Template{Name: "eval", Compose: filepath.Join(w.dir, "eval.yaml"), Keep: "3d", Price: 2})
	fleet.Owners.Set(f, w.owner)
	for _, c := range change {
		c(f)
	}
	dir, engines := w.t.TempDir(), docker.NewSet(f.Engines)
	led, err := ledger.Open(w.t.Context(), filepath.Join(dir, "ledger.db"))
	w.must(err)
	clouds := cloud.NewSet(f, cloud.Options{Getenv: func(name string) string { return map[string]string{"HOME": dir}[name] }})
	w.t.Cleanup(func() { engines.Close(); clouds.Close(); led.Close() })
	b := &bastion{world: w, clouds: clouds, set: sandbox.NewSet(f, engines, clouds, dir), reg: actions.NewRegistry(append(guards.Common(), plans.Guards()...)...)}
	b.set.Now = func() time.Time { return w.now().Add(time.Duration(b.wrong.Load())) }
	b.env = &actions.Env{Fleet: f, Ledger: led, Actor: ledger.SelfAs("command", ""), Now: time.Now}
	b.env.Actor.User = "wang"
	b.reg.Add(plans.Actions(func() *sandbox.Set { return b.set })...)
	b.runner = runnertest.New(b.env, b.reg, runner.Options{})
	return b
}

func (b *bastion) list() []*sandbox.Sandbox {
	return b.set.Survey(b.t.Context(), b.set.Providers).Sandboxes
}

// only returns the single existing sandbox.
func (b *bastion) only() *sandbox.Sandbox {
	b.t.Helper()
	list := b.list()
	if len(list) != 1 {
		b.t.Fatalf("%d sandboxes", len(list))
	}
	return list[0]
}

func (b *bastion) is(want sandbox.State) {
	b.t.Helper()
	if got := b.only().State(b.now()); got != want {
		b.t.Fatalf("the sandbox is %s, want %s", got, want)
	}
}

// plan builds a plan for the template, or for all sandboxes. args holds alternating names
// and values.
func (b *bastion) plan(id string, args ...string) (*actions.Plan, error) {
	values, targets := actions.Args{}, []fleet.Target{plans.TemplateTarget("eval")}
	for pair := range slices.Chunk(args, 2) {
		values[pair[0]] = pair[1]
	}
	if id != plans.UpID {
		targets = nil
		for _, s := range b.list() {
			targets = append(targets, s.Target())
		}
		if targets == nil {
			return nil, actions.ErrNothingToDo
		}
	}
	return b.reg.Build(b.t.Context(), b.env, id, targets, values)
}

func (b *bastion) planned(id string, args ...string) *actions.Plan {
	b.t.Helper()
	p, err := b.plan(id, args...)
	b.must(err)
	return p
}

// start starts a plan and returns a function that waits for it to finish.
func (b *bastion) start(p *actions.Plan) func() actions.RunRecord {
	b.t.Helper()
	id, err := b.runner.Start(b.t.Context(), p, actions.Approval{Confirmed: true})
	b.must(err)
	return func() actions.RunRecord {
		rec, err := b.runner.Wait(b.t.Context(), id)
		b.must(err)
		return rec
	}
}

// do runs an action, which must succeed, and returns its findings.
func (b *bastion) do(id string, args ...string) string {
	b.t.Helper()
	p := b.planned(id, args...)
	if rec := b.start(p)(); rec.Status != actions.Succeeded {
		b.t.Fatalf("%s: %s: %s", id, rec.Status, story(rec))
	}
	return said(p.Findings)
}

// idle checks that a reap has nothing to do, and returns its message.
func (b *bastion) idle() string {
	b.t.Helper()
	p, err := b.plan(plans.ReapID)
	if !errors.Is(err, actions.ErrNothingToDo) && !errors.Is(err, actions.ErrNoWay) {
		b.t.Fatalf("a reap has something to do: %+v, %v", p, err)
	}
	return err.Error()
}

func said(findings []actions.Finding) (text string) {
	for _, f := range findings {
		text += fmt.Sprintf("%s: %s\n", f.Level, f.Text)
	}
	return text
}

func story(rec actions.RunRecord) (text string) {
	for _, s := range rec.Steps {
		text += fmt.Sprintf("%s %s: %s %s\n", s.Status, s.Name, s.Error, s.Output)
	}
	return text
}

func contains(t *testing.T, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(text, part) {
			t.Fatalf("%q is missing from:\n%s", part, text)
		}
	}
}

func transport(address string) *http.Transport {
	network, at, _ := strings.Cut(address, "://")
	return &http.Transport{DisableKeepAlives: true, DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
		return (&net.Dialer{}).DialContext(ctx, network, at)
	}}
}

// call uses an engine's API directly, as another program would.
func call(t *testing.T, address, request, body string) string {
	t.Helper()
	method, path, _ := strings.Cut(request, " ")
	req, _ := http.NewRequest(method, "http://engine"+path, strings.NewReader(body))
	req.Header.Set("Content-Type", "application/json")
	res, err := transport(address).RoundTrip(req)
	if err != nil {
		t.Fatal(err)
	}
	defer res.Body.Close()
	text, _ := io.ReadAll(res.Body)
	if res.StatusCode >= 400 {
		t.Fatalf("%s: %s", request, text)
	}
	return string(text)
}

func (w *world) call(request, body string) {
	w.t.Helper()
	call(w.t, w.Engine("a").Address(), request, body)
}

// has checks the names of all containers, volumes and networks on both engines.
func (w *world) has(want ...string) {
	w.t.Helper()
	if got := append(objects(w.t, w.Engine("a").Address()), objects(w.t, w.Engine("b").Address())...); !slices.Equal(got, want) {
		w.t.Fatalf("the engines have %q, want %q", got, want)
	}
}
