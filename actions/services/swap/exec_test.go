//go:build unix

package swap_test

import (
	"context"
	"io"
	"strings"
	"testing"

	"ringside/actions"
	"ringside/actions/services/oneoff"
	"ringside/backends/docker"
	"ringside/backends/fleet"
)

func TestExecShellAndRole(t *testing.T) {
	t.Parallel()
	_, _, r := roleLab(t, roleOptions(shape{}), nil)
	ctx := oneoff.For(t.Context(), oneoff.User{Terminal: func(_ context.Context, use func(docker.ShellOptions) error) error {
		return use(docker.ShellOptions{Stdin: strings.NewReader("exit 3\r"), Stdout: io.Discard})
	}})
	build := func(role string) (*actions.Plan, error) {
		return r.reg.Build(ctx, r.env, oneoff.ID, []fleet.Target{r.s.Target()}, actions.Args{"command": "[]", "part": role})
	}
	if _, err := build("migrate"); err == nil || !strings.Contains(err.Error(), "takes a worker, a singleton or a long-lived part") {
		t.Errorf("in a job: %v", err)
	}
	p, err := build("")
	if err != nil {
		t.Fatal(err)
	}
	id, err := r.Start(t.Context(), p, confirmed)
	if rec := r.ended(t, id, err); rec.Status != actions.Succeeded || !strings.Contains(steps(rec), "the shell exited with code 3") {
		t.Errorf("%s\n%s", rec.Status, steps(rec))
	}
}

func TestAKilledCommandIsExplained(t *testing.T) {
	t.Parallel()
	_, _, r := roleLab(t, roleOptions(shape{}), nil)
	if rec := r.act(t, oneoff.ID, actions.Args{"command": "exit 137"}); !strings.Contains(steps(rec), "as when a deploy stops its container") {
		t.Errorf("got\n%s\nwant the usual causes of code 137", steps(rec))
	}
}
