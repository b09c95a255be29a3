package console

import (
	"context"
	"errors"
	"strings"
	"testing"

	"ringside/actions"
	"ringside/backends/fleet"
	"ringside/views/screen"
)

var wavesArgs = []actions.Arg{
	{Name: "rule", Default: "one-replica", OneOf: []string{"one-replica", "write-quorum", "readable"}},
	{Name: "force", Flag: true},
	{Name: "wave", Check: func(string) error { return nil }},
}

func TestFindTips(t *testing.T) {
	op := operation{action: actions.Action{Args: wavesArgs}}
	for text, want := range map[string]string{
		"try --rule write-quorum (3 waves) or --rule readable": "plan with --rule write-quorum",
		"add --force, or --wave 2.":                            "plan with --force; plan with --wave 2",
		"choose --wave to go slower":                           "set --wave",
		"--rule one-replica allows none":                       "",
		"run ringside containers remove db --force":            "",
		"try it without --force; --other is no argument":       "",
	} {
		var got []string
		for _, tip := range op.findTips(text) {
			got = append(got, tip.does)
		}
		if strings.Join(got, "; ") != want {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
}

func TestOneOptionIsChangedQuickly(t *testing.T) {
	t.Parallel()
	waves := actions.Action{ID: "container.waves", Takes: fleet.KindContainer, Args: wavesArgs}
	waves.Build = func(context.Context, *actions.Env, []fleet.Target, actions.Args) (*actions.Plan, error) {
		return nil, errors.New("no host can go down; try --rule write-quorum")
	}

	for _, keys := range [][]string{{tipKey}, {"ctrl+o", "space", "enter"}, {"ctrl+o", "w", "enter"}, {"ctrl+o", "left", "left", "enter"}} {
		r := newRig(t, func(o *Options) { o.Registry.Add(waves) })
		r.send(screen.Act{Action: waves.ID, Targets: r.home.selection})
		r.press(keys...)
		if got := r.topPlan().op.args["rule"]; got != "write-quorum" {
			t.Errorf("%v: got the rule %q, want write-quorum", keys, got)
		}
	}
}

func TestABackupIsPickedFromAList(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	restore, _ := r.o.Registry.Get("container.stop")
	restore.ID = "container.restore"
	restore.Args = []actions.Arg{{Name: "backup", Required: true, More: func(context.Context, *actions.Env, []fleet.Target) []actions.Choice {
		return []actions.Choice{{Value: "/backups/new"}, {Value: "/backups/old"}}
	}}}
	r.o.Registry.Add(restore)

	r.send(screen.Act{Action: restore.ID, Targets: r.home.selection})
	r.press("enter")
	if got := r.topPlan().op.args["backup"]; got != "/backups/new" {
		t.Errorf("got %q, want the first of the list", got)
	}
}

func TestOnlyAStartWithoutWarningsNeedsNoName(t *testing.T) {
	t.Parallel()
	web := []fleet.Target{container("web", "production")}
	for _, c := range []struct {
		key    string
		hidden []fleet.Target
		runs   int
	}{{"U", nil, 1}, {"U", web, 0}, {"T", nil, 0}} {
		r := newRig(t)
		r.home.selection, r.home.hidden = web, c.hidden
		if r.press(c.key, "enter"); len(r.runner.started) != c.runs {
			t.Errorf("%+v: got %d runs", c, len(r.runner.started))
		}
	}
}
