package approval

import (
	"context"
	"encoding/json"
	"slices"
	"testing"
	"time"

	"ringside/actions"
	"ringside/actions/planning/summary"
	"ringside/backends/fleet"
)

func TestAnApproverSeesThePhases(t *testing.T) {
	plan := &actions.Plan{Steps: []actions.Step{{Name: "pull on a", Heading: "pull"}, {Name: "pull on b", Heading: "pull"}, {Name: "switch a", Heading: "switch"}}}
	registry := actions.NewRegistry()
	registry.Add(actions.Action{ID: "deploy", Rebuild: func(context.Context, *actions.Env, json.RawMessage) (*actions.Plan, error) { return plan, nil }})
	q, err := NewRequest(t.Context(), &actions.Env{Fleet: &fleet.Fleet{}, Now: time.Now}, registry, actions.Approval{Plan: plan}, actions.RunRecord{Kind: "deploy"})
	if err != nil {
		t.Fatal(err)
	}

	if got, want := summary.Outline(AsPlan(q)), []string{"pull", "switch"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}

	older := q
	older.Shown.Outline = nil
	if Digest(older) != Digest(q) {
		t.Error("a release that knows no phases gets another digest")
	}
}
