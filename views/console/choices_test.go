package console

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"ringside/actions"
	"ringside/actions/power"
	"ringside/backends/fleet"
	"ringside/backends/ssh/survey"
	"ringside/keymap"
	"ringside/views/kit"
	"ringside/views/screen"
)

// planWithFindings opens a start of a container whose plan has the findings.
func planWithFindings(t *testing.T, environment string, findings ...actions.Finding) *rig {
	r := newRig(t, func(o *Options) { o.Env.Actor.User = "mika" })
	start, _ := r.o.Registry.Get("container.start")
	build := start.Build
	start.ID = "container.begin"
	start.Build = func(ctx context.Context, env *actions.Env, targets []fleet.Target, args actions.Args) (*actions.Plan, error) {
		p, err := build(ctx, env, targets, args)
		p.Findings = findings
		return p, err
	}

	r.o.Registry.Add(start)
	r.send(screen.Act{Action: start.ID, Targets: []fleet.Target{container("web", environment)}})
	return r
}

func TestRepeatingATaskNeedsAWord(t *testing.T) {
	t.Parallel()
	for environment, word := range map[string]string{"development": "web", "production": "web"} {
		r := planWithFindings(t, environment, actions.NewFinding("state/job", actions.Warn, "web", "runs again"))
		r.press("enter")
		unasked := len(r.runner.started)
		r.press(append(strings.Split(word, ""), "enter")...)
		if unasked != 0 || len(r.runner.started) != 1 {
			t.Errorf("%s: %d runs after enter and %d after the word, want 0 and 1", environment, unasked, len(r.runner.started))
		}
	}
}

func TestOneKeyPassesOnlyYourOwnHold(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		hold        actions.Hold
		environment string
		other       actions.Level
		runs        int
	}{
		"your own":          {actions.Hold{By: "mika"}, "development", actions.Note, 1},
		"a colleague's":     {actions.Hold{By: "aoi"}, "development", actions.Note, 0},
		"a namesake's":      {actions.Hold{By: "mika", Role: "other"}, "development", actions.Note, 0},
		"a run's":           {actions.Hold{By: "mika", Purpose: actions.InWave("1")}, "development", actions.Note, 0},
		"and another block": {actions.Hold{By: "mika"}, "development", actions.Block, 0},
		"without the name":  {actions.Hold{By: "mika"}, "production", actions.Note, 0},
	} {
		held := actions.NewFinding("hold/held", actions.Block, "web", "on hold").Affecting(c.hold.Identity())
		r := planWithFindings(t, c.environment, held, actions.NewFinding("data/lost", c.other, "web", "more"))
		r.overview.snap.Holds = []actions.Hold{c.hold}
		r.press(ownHoldKey)

		if got := r.runner.started; len(got) != c.runs || (c.runs > 0 && got[0].Override != ownHoldOverride) {
			t.Errorf("%s: started %+v, want %d with an override", name, got, c.runs)
		}
	}
}

func TestTheMenuOffersTheRebootThatFits(t *testing.T) {
	t.Parallel()
	r := newRig(t, func(o *Options) {
		o.Fleet.Hosts = []fleet.Host{{Name: "up", SSH: &fleet.SSH{}}, {Name: "hung", SSH: &fleet.SSH{}}, {Name: "bare"}}
	})
	r.o.Store.Put(fleet.Reading{Source: survey.Name + "/hung", Err: context.DeadlineExceeded})
	r.tick()

	for host, want := range map[string]string{"up": power.RebootID, "hung": power.RecoverID, "bare": rebootByBMC} {
		items := []kit.Item{{ID: "power.cycle"}, {ID: rebootByBMC}, {ID: power.RebootID}, {ID: power.RecoverID}}
		listed, folded := r.menus.foldReboots(items, []fleet.Target{{Kind: fleet.KindHost, Name: host}})
		if len(listed) != 2 || listed[0].ID != want || len(folded) != 3 {
			t.Errorf("%s: got %v, want %s and an entry for the others", host, listed, want)
		}
	}
}

func TestPreviewsGoBySizeUntilTheUserChooses(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	var hidden []bool
	for _, step := range []func(){func() { r.resize(70, 20) }, func() { r.resize(80, 24) }, func() { r.send(keymap.SideLog) }, func() { r.resize(140, 40) }} {
		step()
		hidden = append(hidden, r.previews.Hidden)
	}
	if want := []bool{true, false, true, true}; !slices.Equal(hidden, want) {
		t.Errorf("hidden: got %v, want %v", hidden, want)
	}
}

func TestADaemonsNameMeansItOnTheMarkedHosts(t *testing.T) {
	t.Parallel()
	r := newRig(t, func(o *Options) { o.Fleet.Hosts = []fleet.Host{{Name: "h1"}, {Name: "h2"}} })
	r.o.Store.Put(fleet.Reading{Source: survey.Name + "/h1", Facts: &survey.Facts{Units: []survey.Unit{{Name: "swiftd"}}}})
	r.tick()
	r.home.selection = []fleet.Target{{Kind: fleet.KindHost, Name: "h1"}, {Kind: fleet.KindHost, Name: "h2"}}

	choices, exact := r.finder.targetsNamed(nil, "swiftd")
	if got, want := fmt.Sprint(choices), "[[h1/swiftd h2/swiftd]]"; got != want || !exact {
		t.Errorf("got %s, exact: %t; want exactly %s", got, exact, want)
	}
}
