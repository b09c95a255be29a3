package runner_test

import (
	"context"
	"encoding/json"
	"errors"
	"strings"
	"testing"

	"ringside/actions"
	"ringside/actions/running/runner"
)

func TestARunOfAnotherVersionIsOnlyRolledBack(t *testing.T) {
	t.Parallel()
	for says, version := range map[string]int{"an older Ringside": actions.Unversioned, "a newer Ringside": 1} {
		_, r := newWorld(t, 0, 1)
		v := &versions{rig: r, steps: "abc", fails: 'c', done: map[rune]bool{}}
		r.reg.Add(actions.Action{ID: "test.versions", Rebuild: func(context.Context, *actions.Env, json.RawMessage) (*actions.Plan, error) { return v.plan(), nil }})

		rec := r.run(t, v.plan())
		rec.ID, rec.Version = "other", version
		if err := r.led.Import(t.Context(), rec); err != nil {
			t.Fatal(err)
		}
		v.fails, v.did = 0, ""

		stored, err := r.led.Run(t.Context(), rec.ID)
		if err != nil {
			t.Fatal(err)
		}
		_, err = runner.Rebuild(t.Context(), r.env, r.reg, stored, false)
		if !errors.Is(err, actions.ErrNoWay) || !strings.Contains(err.Error(), says) || !strings.Contains(err.Error(), "ringside runs rollback other") {
			t.Errorf("the resume: got %v, want a refusal that names %s, and the rollback", err, says)
		}

		id, err := r.Rollback(t.Context(), rec.ID, confirmed)
		if rec = r.ended(t, id, err); rec.Status != actions.RolledBack || v.did != "BA" {
			t.Errorf("the rollback is %s, and did %q; want it to undo b and a", rec.Status, v.did)
		}
	}
}
