package rings

import (
	"context"
	"encoding/json"
	"errors"
	"path/filepath"
	"testing"
	"time"

	"ringside/actions"
	"ringside/actions/running/runner"
	"ringside/actions/store/ledger"
	"ringside/backends/fleet"
	"ringside/backends/swift/ring"
	"ringside/backends/watch"
)

var targetOf = map[string]fleet.Target{
	Drain:            {Kind: fleet.KindCluster, Name: "objects"},
	"hosts.maintain": {Kind: fleet.KindHost, Name: "sw1"},
	"swift.replace":  {Kind: fleet.KindDevice, Scope: "objects", Name: "sw1/d1"},
}

// bastion has a real runner and ledger. Each of its runs lasts until it receives its outcome.
type bastion struct {
	*testing.T
	env      *actions.Env
	registry *actions.Registry
	runner   *runner.Runner
	outcome  chan error
}

func newBastion(t *testing.T) *bastion {
	store, err := ledger.Open(t.Context(), filepath.Join(t.TempDir(), "ledger.db"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { store.Close() })

	b := &bastion{T: t, registry: actions.NewRegistry(Guard()), outcome: make(chan error)}
	b.env = &actions.Env{Fleet: &fleet.Fleet{Clusters: []fleet.Cluster{{Name: "objects"}}}, State: watch.NewStore().State,
		Ledger: store, Actor: ledger.SelfAs("command", ""), Now: time.Now}
	b.registry.Add(Actions(World{})...)
	b.runner = runner.New(b.env, b.registry, runner.Options{})
	return b
}

func (b *bastion) plan(kind string) *actions.Plan {
	change := params{ID: "1", Cluster: targetOf[Drain], Hosts: []string{"sw1"}}
	step := actions.Step{
		Key: "work", Name: "work", Target: targetOf[kind], Detached: true, Final: whyForwardOnly, Effects: actions.Changes.On(targetOf[kind]),
		Done: func(context.Context) (bool, error) { return false, nil },
		Do:   func(context.Context, actions.Progress) error { return <-b.outcome },
	}
	switch kind {
	case Drain:
		step.Effects = change.effects()
	case "hosts.maintain":
		step.Target = actions.Turns
		step.Effects = actions.TakesDown.InManner(actions.ByRestart, targetOf[kind])
	}

	raw, _ := json.Marshal(change)
	p := &actions.Plan{Kind: kind, Title: kind, Params: raw, Targets: []fleet.Target{targetOf[kind]}, Steps: []actions.Step{step}}
	b.registry.Check(b.Context(), b.env, p)
	return p
}

func (b *bastion) start(p *actions.Plan) (string, error) {
	return b.runner.Start(b.Context(), p, actions.Approval{Confirmed: true, Reason: "test"})
}

// run calls meanwhile when the run has its locks.
func (b *bastion) run(kind string, outcome error, meanwhile func()) actions.RunRecord {
	id, err := b.start(b.plan(kind))
	if err != nil {
		b.Fatalf("%s: %v", kind, err)
	}
	meanwhile()
	b.outcome <- outcome

	record, err := b.runner.Wait(b.Context(), id)
	if err != nil {
		b.Fatal(err)
	}
	return record
}

var errStalled = runner.Pause{Why: errors.New("no progress")}

func TestRivalsStartOnlyOnceTheFirstHasPaused(t *testing.T) {
	for _, kinds := range [][2]string{{Drain, "hosts.maintain"}, {Drain, "swift.replace"}, {"hosts.maintain", Drain}, {"swift.replace", Drain}} {
		b := newBastion(t)
		b.run(kinds[0], errStalled, func() {
			if _, err := b.start(b.plan(kinds[1])); !errors.Is(err, actions.ErrBlocked) {
				t.Fatalf("%v: got %v, want the second to be blocked", kinds, err)
			}
		})
		expectText(t, b.run(kinds[1], nil, func() {}).Status, "done")
	}
}

func TestAPausedChangeIsNamedUntilItIsDismissed(t *testing.T) {
	b := newBastion(t)
	paused := b.run(Drain, errStalled, func() {})
	expectText(t, paused.Steps[0].Shown().Status, "paused")
	_, err := runner.Rebuild(t.Context(), b.env, b.registry, paused, true)
	expectText(t, err, "cannot be rolled back")

	describe := func(action string) []actions.Finding {
		return readEarlierRuns(t.Context(), b.env, targetOf[Drain]).describeUnfinished(action)
	}
	expectText(t, describe(Add), `warn  "rings.drain" is paused; finish it first: ringside runs resume `+paused.ID)
	expectText(t, describe(Remove), `note  "rings.drain" is paused`)

	if err := runner.Dismiss(t.Context(), b.env, paused, ""); err != nil || describe(Add) != nil {
		t.Errorf("after the dismissal: got %v and %v, want no finding", err, describe(Add))
	}
}

func TestReversingADrainRestoresTheWeight(t *testing.T) {
	disk := ring.Device{IP: "192.0.2.1", Name: "d1"}
	run := func(action string, status actions.Status, weight float64) earlierRun {
		d := disk
		d.Weight = weight
		return earlierRun{actions.RunRecord{Status: status}, goalFor(action, d)}
	}

	for want, runs := range map[float64]earlierRuns{
		70: {run(Drain, actions.Cancelled, 35), run(Drain, actions.Cancelled, 70), run(Add, actions.Succeeded, 100)},
		60: {run(Add, actions.Cancelled, 60), run(Drain, actions.Cancelled, 70)},
		0:  {run(Drain, actions.Succeeded, 70), run(Add, actions.Succeeded, 70)},
	} {
		if got := runs.recallWeight("object", disk); got != want {
			t.Errorf("got the weight %g, want %g", got, want)
		}
	}
}
