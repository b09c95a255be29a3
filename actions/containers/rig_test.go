package containers_test

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"ringside/actions"
	"ringside/actions/containers"
	"ringside/actions/containers/carryover"
	"ringside/actions/planning/guards"
	"ringside/actions/running/runner"
	"ringside/actions/running/runner/runnertest"
	"ringside/actions/store/ledger"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/lab"
	"ringside/backends/watch"
)

const image = "ringside-test/app:v1"

func init() { carryover.ReadLimit = time.Minute }

// rig is the full stack from the action registry to an engine.
type rig struct {
	*runnertest.Runner
	reg   *actions.Registry
	env   *actions.Env
	set   *docker.Set
	state *watch.State
	specs []fleet.Engine
	lab   *lab.Lab // nil with a real engine
}

func newRig(t testing.TB, specs []fleet.Engine) *rig {
	t.Helper()
	led, err := ledger.Open(t.Context(), filepath.Join(t.TempDir(), "ledger.db"))
	if err != nil {
		t.Fatal(err)
	}
	r := &rig{set: docker.NewSet(specs), specs: specs}
	t.Cleanup(func() { r.set.Close(); led.Close() })
	r.env = &actions.Env{State: r.watched, Ledger: led, Actor: ledger.SelfAs("command", ""), Now: time.Now}
	r.reg = actions.NewRegistry(append(guards.Common(), containers.Guards(r.set)...)...)
	r.reg.Add(containers.Actions(r.set)...)
	r.Runner = runnertest.New(r.env, r.reg, runner.Options{})
	return r
}

// watched returns the state that the test has set, or else one in which the engines have just
// answered and no container depends on another.
func (r *rig) watched() *watch.State {
	if r.state != nil {
		return r.state
	}
	store := watch.NewStore()
	for _, e := range r.specs {
		store.Put(fleet.Reading{Source: "docker/" + e.Name, At: time.Now(), Facts: &docker.Facts{Engine: e.Name}})
	}
	return store.State()
}

// newLab starts an idle lab with two engines that have the test image.
func newLab(t testing.TB) (*lab.Lab, *rig) {
	t.Helper()
	return newLabWithClock(t, time.Now)
}

func newLabWithClock(t testing.TB, now func() time.Time) (*lab.Lab, *rig) {
	t.Helper()
	l, err := lab.Start(lab.Options{Now: now, Engines: []lab.EngineOptions{
		{Name: "tokyo-1", Site: "tokyo", Environment: "development", Images: []string{image}, PullTakes: 20 * time.Millisecond},
		{Name: "tokyo-2", Site: "tokyo", Environment: "production", Images: []string{image}},
	}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	r := newRig(t, l.Fleet().Engines)
	r.lab = l
	return l, r
}

// anyEngine runs f against the lab, and against a real engine if one is available.
func anyEngine(t *testing.T, f func(*testing.T, *rig)) {
	t.Run("lab", func(t *testing.T) {
		_, r := newLab(t)
		f(t, r)
	})
	t.Run("real", func(t *testing.T) {
		address := os.Getenv("RINGSIDE_TEST_ENGINE_A")
		if address == "" && os.Getenv("RINGSIDE_REQUIRE_ENGINES") == "1" {
			t.Fatal("RINGSIDE_TEST_ENGINE_A is not set: run .ci/engines up DIR and source DIR/env")
		}
		if address == "" {
			t.Skip("RINGSIDE_TEST_ENGINE_A is not set: no real engine (see .ci/engines)")
		}
		f(t, newRig(t, []fleet.Engine{{Name: "tokyo-1", Environment: "development", Address: address}}))
	})
}

// plain returns a client for an engine's raw API.
func (r *rig) plain(engine int) *http.Client {
	socket := strings.TrimPrefix(r.specs[engine].Address, "unix://")
	return &http.Client{Transport: &http.Transport{DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
		return (&net.Dialer{}).DialContext(ctx, "unix", socket)
	}}}
}

// make creates a container in the given state through the engine's raw API. The container is
// removed when the test ends.
func (r *rig) make(t testing.TB, engine int, state docker.State, labels map[string]string, host map[string]any) fleet.Target {
	t.Helper()
	if host == nil {
		host = map[string]any{}
	}
	return r.create(t, engine, state, map[string]any{"Labels": labels, "HostConfig": host})
}

// create is like make, but accepts a full API configuration.
func (r *rig) create(t testing.TB, engine int, state docker.State, config map[string]any) fleet.Target {
	t.Helper()
	spec := r.specs[engine]
	hc := r.plain(engine)
	defer hc.CloseIdleConnections()
	config["Image"] = image
	if host, ok := config["HostConfig"].(map[string]any); ok {
		host["NetworkMode"] = "none"
	} else {
		config["HostConfig"] = map[string]any{"NetworkMode": "none"}
	}
	body, _ := json.Marshal(config)
	name := fmt.Sprintf("act-%d", time.Now().UnixNano())
	res, err := hc.Post("http://engine/containers/create?name="+name, "application/json", strings.NewReader(string(body)))
	if err != nil {
		t.Fatal(err)
	}
	defer res.Body.Close()
	var out struct{ ID string }
	raw, _ := io.ReadAll(res.Body)
	if err := json.Unmarshal(raw, &out); err != nil || out.ID == "" {
		t.Fatalf("create: %s %s", res.Status, raw)
	}
	e, _ := r.set.Engine(spec.Name)
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), 60*time.Second)
		defer cancel()
		if err := e.Remove(ctx, out.ID, true, true); err != nil && !docker.IsNotFound(err) {
			t.Error(err)
		}
	})
	must := func(err error) {
		if err != nil {
			t.Fatal(err)
		}
	}
	if state != docker.Created {
		must(e.Start(t.Context(), out.ID))
	}
	switch at := time.Duration(0); state {
	case docker.Exited:
		must(e.Stop(t.Context(), out.ID, &at))
	case docker.Paused:
		must(e.Pause(t.Context(), out.ID))
	}
	return fleet.Target{Kind: fleet.KindContainer, Scope: spec.Name, ID: out.ID, Name: name, Environment: spec.Environment}
}

// look polls once, as a source would.
func (r *rig) look(t testing.TB) {
	t.Helper()
	store := watch.NewStore()
	for _, e := range r.set.All() {
		f, err := e.List(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		store.Put(fleet.Reading{Source: e.Name(), At: time.Now(), Facts: f})
	}
	r.state = store.State()
}

func (r *rig) get(t testing.TB, target fleet.Target) *docker.Container {
	t.Helper()
	e, _ := r.set.Engine(target.Scope)
	c, err := e.Get(t.Context(), target.ID)
	if err != nil && !docker.IsNotFound(err) {
		t.Fatal(err)
	}
	return c
}

func (r *rig) build(t testing.TB, id string, args actions.Args, targets ...fleet.Target) *actions.Plan {
	t.Helper()
	p, err := r.reg.Build(t.Context(), r.env, id, targets, args)
	if err != nil {
		t.Fatal(err)
	}
	return p
}

var confirmed = actions.Approval{Confirmed: true}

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

// said lists findings as "level guard: text".
func said(findings []actions.Finding) string {
	var lines []string
	for _, f := range findings {
		lines = append(lines, fmt.Sprintf("%s %s: %s", f.Level, f.Guard, f.Text))
	}
	return strings.Join(lines, "\n")
}
