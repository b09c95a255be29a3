package runner_test

import (
	"context"
	"encoding/json"
	"fmt"
	"path/filepath"
	"testing"

	"ringside/actions"
	"ringside/actions/running/runner"
	"ringside/backends/fleet"
)

// queue stands in for the backend in docs/development/adding-a-system.md.
type queue struct{ paused bool }

func pause(queues func(*fleet.Fleet) map[string]*queue) actions.Action {
	plan := func(env *actions.Env, targets []fleet.Target) (*actions.Plan, error) {
		params, err := json.Marshal(targets)
		p := &actions.Plan{Kind: "queue.pause", Title: "pause queues", Params: params, Targets: targets}
		for _, t := range targets {
			q, ok := queues(env.Fleet)[t.Name]
			if !ok { // a recorded run may name a queue that has since been removed
				return nil, fmt.Errorf("queue %s is not in the fleet any more", t)
			}
			p.Steps = append(p.Steps, actions.Step{Target: t, Name: "pause " + t.String(),
				Done: func(context.Context) (bool, error) { return q.paused, nil },
				Do:   func(context.Context, actions.Progress) error { q.paused = true; return nil },
				Undo: func(context.Context, actions.Progress) error { q.paused = false; return nil },
			})
		}
		return p, err
	}
	return actions.Action{ID: "queue.pause", Verb: "pause", Title: "Pause queues", Help: "Let nothing leave queues.", Takes: "queue", Many: true,
		Build: func(_ context.Context, env *actions.Env, targets []fleet.Target, _ actions.Args) (*actions.Plan, error) {
			return plan(env, targets)
		},
		Rebuild: actions.Rebuilding(func(_ context.Context, env *actions.Env, targets []fleet.Target) (*actions.Plan, error) {
			return plan(env, targets)
		})}
}

// The action in docs/development/adding-a-system.md can be rolled back, unless its target is gone.
func TestTheActionOfThePage(t *testing.T) {
	t.Parallel()
	queues := map[string]*queue{"in": {}}
	r := newRig(t, filepath.Join(t.TempDir(), "ledger.db"), &world{}, runner.Options{})
	r.reg.Add(pause(func(*fleet.Fleet) map[string]*queue { return queues }))
	misnamed := pause(func(*fleet.Fleet) map[string]*queue { return queues })
	misnamed.ID = "queue.stop"
	other := actions.NewRegistry()
	other.Add(misnamed)
	if _, err := other.Build(t.Context(), r.env, misnamed.ID, []fleet.Target{{Kind: "queue", Name: "in"}}, nil); err == nil {
		t.Error("a plan that cannot be rebuilt was accepted")
	}
	p, err := r.reg.Build(t.Context(), r.env, "queue.pause", []fleet.Target{{Kind: "queue", Name: "in"}}, nil)
	if err != nil {
		t.Fatal(err)
	}
	rec := r.run(t, p)
	if rec.Status != actions.Succeeded || !queues["in"].paused {
		t.Errorf("%s: %s", rec.Status, rec.Error)
	}
	q := queues["in"]
	delete(queues, "in")
	if _, err := r.Rollback(t.Context(), rec.ID, confirmed); err == nil || !q.paused {
		t.Errorf("a queue that is gone: %v", err)
	}
	queues["in"] = q
	id, err := r.Rollback(t.Context(), rec.ID, confirmed)
	if rec = r.ended(t, id, err); rec.Status != actions.RolledBack || q.paused {
		t.Errorf("back: %s: %s", rec.Status, rec.Error)
	}
}
