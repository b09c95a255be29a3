package team

import (
	"context"
	"encoding/json"
	"fmt"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"ringside/actions"
	"ringside/actions/planning/guards"
	"ringside/actions/running/runner"
	"ringside/actions/running/runner/runnertest"
	"ringside/actions/store/ledger"
	"ringside/actions/store/team/teamtest"
	"ringside/backends/fleet"
)

func host(name string) fleet.Target {
	return fleet.Target{Kind: fleet.KindHost, Name: name, Environment: "production"}
}

// world is what the test action changes: the steps that are in effect.
type world struct {
	mu      sync.Mutex
	done    map[string]bool
	during  func(step string) error // may be nil
	warns   string                  // a guard's warning
	victims []string
}

func (w *world) has(step string) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.done[step]
}

func (w *world) set(step string, to bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.done == nil {
		w.done = map[string]bool{}
	}
	w.done[step] = to
}

// action takes each target through the steps a, b and c, of which a and b go together.
func (w *world) action(id string) actions.Action {
	plan := func(targets []fleet.Target) (*actions.Plan, error) {
		params, err := json.Marshal(targets)
		p := &actions.Plan{Kind: id, Title: "change " + targets[0].Name, Params: params, Targets: targets, Parallel: 64, Urgent: id == "test.back"}
		for stage, key := range []string{"a", "b", "c"} {
			for _, t := range targets {
				name := key + " " + t.Name
				p.Steps = append(p.Steps, actions.Step{Key: key, Name: name, Target: t, Stage: stage, Together: map[bool]string{true: "ab"}[stage < 2],
					Done: func(context.Context) (bool, error) { return w.has(name), nil },
					Undo: func(context.Context, actions.Progress) error { w.set(name, false); return nil },
					Do: func(context.Context, actions.Progress) error {
						if w.during != nil {
							if err := w.during(name); err != nil {
								return err
							}
						}
						w.set(name, true)
						return nil
					}})
			}
		}
		return p, err
	}
	return actions.Action{ID: id, Many: true, Local: id == "test.local",
		Build: func(_ context.Context, _ *actions.Env, targets []fleet.Target, _ actions.Args) (*actions.Plan, error) {
			return plan(targets)
		},
		Rebuild: func(_ context.Context, _ *actions.Env, params json.RawMessage) (*actions.Plan, error) {
			var targets []fleet.Target
			if err := json.Unmarshal(params, &targets); err != nil {
				return nil, err
			}
			return plan(targets)
		}}
}

// bastion is one account on one machine.
type bastion struct {
	*Ledger
	t       testing.TB
	journal *ledger.Ledger
	link    *teamtest.Link
	env     *actions.Env
	reg     *actions.Registry
	runner  *runnertest.Runner
}

// open returns a bastion that keeps its state in dir.
func open(t testing.TB, f *fleet.Fleet, dir, name string, w *world) *bastion {
	journal, err := ledger.Open(t.Context(), filepath.Join(dir, "ledger.db"))
	if err != nil {
		t.Fatal(err)
	}
	b := &bastion{t: t, journal: journal, env: &actions.Env{Fleet: f, Actor: ledger.SelfAs("command", name), Now: time.Now}}
	b.Ledger = New(Options{Fleet: f, Own: journal, Dir: dir, Env: func() *actions.Env { return b.env }, Journal: func(context.Context) (*ledger.Ledger, error) { return journal, nil }})
	t.Cleanup(func() { b.Close(); journal.Close() })
	b.env.Ledger, b.env.Team = b.Ledger, b.Ledger
	b.reg = actions.NewRegistry(append(guards.Common(), actions.Guard{Name: "test", Check: func(context.Context, *actions.Env, *actions.Plan) actions.Answer {
		if w.warns == "" {
			return actions.DoesNotApply
		}
		return actions.Found(actions.NewFinding("test/warns", actions.Warn, "", w.warns).Affecting(w.victims...))
	}})...)
	rescue := w.action("test.rescue")
	rescue.TakesOver = []string{"test.slow"}
	b.reg.Add(rescue, w.action("test.slow"), w.action("test.act"), w.action("test.back"), w.action("test.local"))
	b.runner = runnertest.New(b.env, b.reg, runner.Options{})
	return b
}

// member returns a bastion whose link to the database can be cut.
func member(t testing.TB, d *teamtest.Database, role, address string, w *world, rules ...fleet.ApprovalRule) *bastion {
	d.Member(role, true)
	link := teamtest.NewLink(t, address, 0)
	f := d.Join(&fleet.Fleet{}, role, link.Address)
	f.Team.Approvals = rules
	b := open(t, f, t.TempDir(), role, w)
	b.link = link
	return b
}

// pair returns two bastions of a new team: one connects directly, and one through PgBouncer.
func pair(t *testing.T, rules ...fleet.ApprovalRule) (d *teamtest.Database, w *world, aoi, ren *bastion) {
	t.Parallel()
	d, w = teamtest.New(t), &world{}
	return d, w, member(t, d, "aoi", d.Direct, w, rules...), member(t, d, "ren", d.Pooled, w, rules...)
}

func (b *bastion) plan(kind string, targets ...fleet.Target) *actions.Plan {
	b.t.Helper()
	p, err := b.reg.Build(b.t.Context(), b.env, kind, targets, nil)
	must(b.t, err)
	return p
}

var yes = actions.Approval{Confirmed: true}

// wait returns the record of a run that has been started, once it has ended.
func (b *bastion) wait(id string, err error) actions.RunRecord {
	b.t.Helper()
	must(b.t, err)
	run, err := b.runner.Wait(b.t.Context(), id)
	must(b.t, err)
	return run
}

// reconnect mends the link, and waits until the bastion has noticed and uploaded its journal.
func (b *bastion) reconnect() {
	b.t.Helper()
	b.link.Cut(false)
	eventually(b.t, func() bool { return b.State(b.t.Context()).Err == nil })
	_, err := b.Sync(b.t.Context())
	must(b.t, err)
}

func eventually(t testing.TB, ok func() bool) {
	t.Helper()
	for end := time.Now().Add(time.Minute); !ok(); time.Sleep(20 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatal("it did not happen within a minute")
		}
	}
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func sample(title string, targets ...fleet.Target) actions.RunRecord {
	r := actions.RunRecord{ID: actions.NewID(time.Now()), Kind: "test.act", Title: title, Params: []byte(`{"z":1,"a":"\u0000"}`), Actor: ledger.SelfAs("console", ""),
		Status: actions.Running, Created: time.Now(), Targets: targets, Alive: true}
	for i, t := range targets {
		r.Steps = append(r.Steps, actions.StepRecord{Index: i, Key: "step", Name: fmt.Sprint("step ", i), Target: t, Status: actions.Pending})
	}
	return r
}
