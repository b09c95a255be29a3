package runner_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"

	"ringside/actions"
	"ringside/actions/running/runner"
	"ringside/backends/fleet"
	"ringside/backends/lab/labtest"
)

// versions runs plans whose steps differ between two versions of a program. Each letter is a
// step with that key, in a stage of its own.
type versions struct {
	*rig
	steps, wording string
	fails          rune
	oneStage       bool
	done           map[rune]bool
	did            string // steps that ran, and in capitals those that were undone
}

func (v *versions) plan() *actions.Plan {
	target := fleet.Target{Kind: "file", Name: "f"}
	p := &actions.Plan{Kind: "test.versions", Params: json.RawMessage("{}"), Targets: []fleet.Target{target}}
	for i, key := range v.steps {
		if v.oneStage {
			i = 0
		}
		p.Steps = append(p.Steps, actions.Step{Key: string(key), Stage: i, Target: target, Name: v.wording + " " + string(key),
			Done: func(context.Context) (bool, error) { return v.done[key], nil },
			Do: func(_ context.Context, pr actions.Progress) error {
				if key == v.fails {
					return actions.NothingDone(errors.New("refused"))
				}
				v.done[key], v.did = true, v.did+string(key)
				return pr.SaveLog([]string{"log of " + string(key)})
			},
			Undo: func(context.Context, actions.Progress) error {
				v.done[key], v.did = false, v.did+strings.ToUpper(string(key))
				return nil
			}})
	}
	return p
}

// An older version ran a and b of the steps abcd, and failed at c.
func TestStepsAreMatchedByKey(t *testing.T) {
	labtest.Slow(t)
	for _, c := range []struct {
		name, steps string
		undo        bool
		did, keys   string
		status      actions.Status
		says        string
	}{
		{name: "reworded", steps: "abcd", did: "cd", keys: "abcd", status: actions.Succeeded},
		{name: "reworded, rolled back", steps: "abcd", undo: true, did: "BA", keys: "abcd", status: actions.RolledBack},
		{name: "new steps ahead", steps: "abxcydz", did: "xcydz", keys: "abxcydz", status: actions.Succeeded},
		{name: "new steps behind", steps: "xaybcd", did: "cd", keys: "abcd", status: actions.Succeeded, says: `skips the new step "new y"`},
		{name: "new steps, rolled back", steps: "xaybzcd", undo: true, did: "BA", keys: "abcd", status: actions.RolledBack},
		{name: "another order", steps: "baxdc", did: "xdc", keys: "baxdc", status: actions.Succeeded},
		{name: "a finished step is gone", steps: "bcd", did: "cd", keys: "abcd", status: actions.Succeeded},
		{name: "a finished step is gone, rolled back", steps: "acd", undo: true, did: "A", keys: "abcd", status: actions.Failed, says: "cannot be undone: old b"},
		{name: "a step ahead is gone", steps: "abc", says: `its step "old d" is not part of`},
		{name: "a step ahead is gone, rolled back", steps: "abc", undo: true, did: "BA", keys: "abcd", status: actions.RolledBack},
	} {
		for _, oneStage := range []bool{false, true} {
			t.Run(fmt.Sprint(c.name, "/one stage=", oneStage), func(t *testing.T) {
				t.Parallel()
				_, r := newWorld(t, 0, 1)
				v := &versions{rig: r, steps: "abcd", wording: "old", fails: 'c', oneStage: oneStage, done: map[rune]bool{}}
				r.reg.Add(actions.Action{ID: "test.versions", Rebuild: func(context.Context, *actions.Env, json.RawMessage) (*actions.Plan, error) { return v.plan(), nil }})
				rec := r.run(t, v.plan())
				v.steps, v.wording, v.fails, v.did = c.steps, "new", 0, ""

				p, err := runner.Rebuild(t.Context(), r.env, r.reg, rec, c.undo)
				if c.status == "" {
					if err == nil || !strings.Contains(err.Error(), c.says) {
						t.Errorf("got %v, want %q", err, c.says)
					}
					return
				}
				again := map[bool]func(context.Context, string, actions.Approval) (string, error){false: r.Resume, true: r.Rollback}[c.undo]
				id, err := again(t.Context(), rec.ID, confirmed)
				rec = r.ended(t, id, err)
				if rec.Status != c.status || v.did != c.did || !strings.Contains(fmt.Sprint(p.Findings, rec.Error), c.says) {
					t.Errorf("%s, did %q: %s %v", rec.Status, v.did, rec.Error, p.Findings)
				}
				stored, err := r.led.Run(t.Context(), id)
				keys := ""
				for i, s := range stored.Steps {
					keys += s.Key
					if ran := strings.Contains("ab"+c.did, s.Key); s.Index != i || ran != (fmt.Sprint(s.Log) == "[log of "+s.Key+"]") {
						t.Errorf("step %d is %s, with index %d and log %q", i, s.Key, s.Index, s.Log)
					}
				}
				if err != nil || keys != c.keys {
					t.Errorf("stored steps %q, want %q: %v", keys, c.keys, err)
				}
			})
		}
	}
}
