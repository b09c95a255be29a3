package console

import (
	"context"
	"strings"
	"testing"

	"ringside/actions"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
	"ringside/views/screen"
)

var wavesArgs = []actions.Arg{
	{Name: "rule", Default: "one-replica", OneOf: []string{"one-replica", "write-quorum", "readable"}},
	{Name: "force", Flag: true},
	{Name: "wave", Check: func(string) error { return nil }},
}

func TestFindTips(t *testing.T) {
	op := operation{action: actions.Action{Args: wavesArgs}}
	rule, wave := advice.Flag("rule"), advice.Flag("wave")
	for want, options := range map[string][]advice.Option{
		"plan with --rule write-quorum":         {rule.To("write-quorum"), rule.To("readable")},
		"plan with --force; plan with --wave 2": {advice.Flag("force"), wave.To("2")},
		"set --wave":                            {wave},
		"":                                      {rule.To("one-replica"), advice.Flag("other")},
	} {
		warning := actions.NewFinding("hold", actions.Warn, "web", "on hold: never use --force").Offering(options...)
		var got []string
		for _, tip := range op.findTipsIn([]actions.Finding{warning}) {
			got = append(got, tip.does)
		}
		if strings.Join(got, "; ") != want {
			t.Errorf("%v: got %q, want %q", options, got, want)
		}
	}
}

func TestOneOptionIsChangedQuickly(t *testing.T) {
	t.Parallel()
	waves := actions.Action{ID: "container.waves", Takes: fleet.KindContainer, Args: wavesArgs}
	waves.Build = func(context.Context, *actions.Env, []fleet.Target, actions.Args) (*actions.Plan, error) {
		return nil, advice.Errorf("no host can go down; try %s", advice.Flag("rule").To("write-quorum"))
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

func TestAnEmptyListSaysSo(t *testing.T) {
	t.Parallel()
	none := func(context.Context, *actions.Env, []fleet.Target) []actions.Choice { return nil }
	restore := actions.Action{ID: "container.restore", Takes: fleet.KindContainer}
	restore.Args = []actions.Arg{{Name: "backup", Required: true, More: none, NoChoices: "No backup"}}
	r := newRig(t, func(o *Options) { o.Registry.Add(restore) })

	r.send(screen.Act{Action: restore.ID, Targets: r.home.selection})
	if frame := r.dialogs.top().View(80, 22); !strings.Contains(frame, "No backup") {
		t.Errorf("want a word on the empty list:\n%s", frame)
	}
}
