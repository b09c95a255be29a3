package runner_test

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"ringside/actions"
	"ringside/actions/running/runner"
)

func TestRunNested(t *testing.T) {
	t.Parallel()
	requires := func(err error) []actions.Precondition {
		return []actions.Precondition{{Text: "it is unused", Holds: func(context.Context) error { return err }}}
	}
	neverDone := func(context.Context) (bool, error) { return false, actions.Observed("still running") }

	for name, c := range map[string]struct {
		changeSecond func(*actions.Step)
		wantActed    []string
		wantError    string
	}{
		"a precondition holds": {
			changeSecond: func(s *actions.Step) { s.Requires = requires(nil) },
			wantActed:    []string{"first", "second", "third"},
		},
		"a precondition fails": {
			changeSecond: func(s *actions.Step) { s.Requires = requires(errors.New("web uses it")) },
			wantActed:    []string{"first"},
			wantError:    "second: nothing was changed: cannot confirm that it is unused: web uses it",
		},
		"a step that is done needs no precondition": {
			changeSecond: func(s *actions.Step) {
				s.Done = func(context.Context) (bool, error) { return true, nil }
				s.Requires = requires(errors.New("it is gone"))
			},
			wantActed: []string{"first", "third"},
		},
		"an effect never shows": {
			changeSecond: func(s *actions.Step) {
				s.Done = neverDone
				s.Timeout = time.Millisecond
			},
			wantActed: []string{"first", "second"},
			wantError: "second: still running",
		},
		"a detached step ends with its Do": {
			changeSecond: func(s *actions.Step) {
				s.Done = neverDone
				s.Detached = true
			},
			wantActed: []string{"first", "second", "third"},
		},
	} {
		var acted []string
		newStep := func(name string) actions.Step {
			return actions.Step{
				Name: name,
				Done: func(context.Context) (bool, error) { return slices.Contains(acted, name), nil },
				Do: func(context.Context, actions.Progress) error {
					acted = append(acted, name)
					return nil
				},
			}
		}
		steps := []actions.Step{newStep("first"), newStep("second"), newStep("third")}
		c.changeSecond(&steps[1])

		gotError := ""
		if err := runner.RunNested(t.Context(), nil, steps); err != nil {
			gotError = err.Error()
		}
		if gotError != c.wantError || !slices.Equal(acted, c.wantActed) {
			t.Errorf("%s: got %q after %v, want %q after %v", name, gotError, acted, c.wantError, c.wantActed)
		}
	}
}
