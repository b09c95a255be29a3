package alerts

import (
	"strings"
	"testing"
	"time"

	"ringside/actions"
	"ringside/actions/planning/unreverted"
	"ringside/actions/power"
	"ringside/actions/reading/deployed"
	"ringside/actions/reading/powerlog"
	"ringside/backends/bmc/bmcstate"
	"ringside/backends/fleet"
	"ringside/backends/ssh"
	"ringside/backends/ssh/survey"
	"ringside/backends/watch"
)

// readHost returns what the given sources say about a host that is up or down.
func readHost(sources string, up bool, at time.Time) *watch.State {
	store := watch.NewStore()
	power, shell := &bmcstate.Facts{Power: bmcstate.On}, fleet.Reading{Source: "ssh/h", At: at, Facts: &survey.Facts{}}
	if !up {
		power.Power = bmcstate.Off
		shell.Facts, shell.Err = nil, &fleet.Error{Trouble: ssh.Unreachable}
	}

	if strings.Contains(sources, "BMC") {
		store.Put(fleet.Reading{Source: "bmc/h", At: at, Facts: power})
	}
	if strings.Contains(sources, "SSH") {
		store.Put(shell)
	}
	return store.State()
}

func TestASilenceEndsWithItsReason(t *testing.T) {
	began := time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC)
	host := fleet.Target{Kind: fleet.KindHost, Name: "h"}
	const up, down, quiet, loud = true, false, true, false

	for _, c := range []struct {
		name, kind, key string
		step            actions.Status
		alive           bool
		minutes         time.Duration
		up, want        bool
	}{
		{"while it reboots", power.RebootID, "", actions.Running, true, 4, down, quiet},
		{"a suspended run, past the deadline", power.RebootID, "", actions.Running, true, 6, down, loud},
		{"a killed run, before the deadline", power.RebootID, "", actions.Running, false, 4, down, quiet},
		{"a killed run, past the deadline", power.RebootID, "", actions.Running, false, 6, down, loud},
		{"a killed run, and the host is back", power.RebootID, "", actions.Running, false, 3, up, loud},
		{"the run has seen it back", power.RebootID, "", actions.Succeeded, false, 1, up, loud},
		{"it dies after the run has seen it back", power.RebootID, "", actions.Succeeded, false, 4, down, loud},
		{"the run has given up", power.RebootID, "", actions.Failed, false, 1, down, loud},
		{"nobody waits for its boot", "power.cycle", "", actions.Succeeded, false, 10, down, quiet},
		{"that boot has ended", "power.cycle", "", actions.Succeeded, false, 3, up, loud},
		{"that boot never ends", "power.cycle", "", actions.Succeeded, false, 22, down, loud},
		{"a killed maintenance, before the deadline", "hosts.maintain", "command", actions.Running, false, 4, down, quiet},
		{"a killed maintenance, past the deadline", "hosts.maintain", "reboot", actions.Running, false, 6, down, loud},
	} {
		for _, sources := range []string{"SSH", "BMC", "SSH and BMC"} {
			step := actions.StepRecord{Key: c.key, Target: host, Status: c.step, Acted: true, Started: began, Notes: actions.Notes{}.WithDeadline(began.Add(5 * time.Minute))}
			if c.step != actions.Running {
				step.Ended = began.Add(time.Minute)
			}

			now := began.Add(c.minutes * time.Minute)
			m := Moment{Fleet: &fleet.Fleet{Hosts: []fleet.Host{{Name: "h"}}}, State: readHost(sources, c.up, now), Now: now,
				Runs: []actions.RunRecord{{ID: "r", Kind: c.kind, Status: c.step, Alive: c.alive, Steps: []actions.StepRecord{step}}}}
			m.Asked = powerlog.ListRequests(m.Runs)
			if c.kind == "hosts.maintain" {
				m.Holds = []actions.Hold{{Target: host, Why: "its turn", Since: began, Purpose: actions.InWave("r")}}
				if got := QuietHosts(m.Fleet, m.Holds, m.Runs, now)["h"] != ""; got != c.want {
					t.Errorf("%s: its problems are hidden: %t, want %t", c.name, got, c.want)
				}
			}

			if got := whyQuiet(new(Planner).Silences(m), map[string]string{"host": "h"}) != ""; got != c.want {
				t.Errorf("%s, with %s: silenced: %t, want %t", c.name, sources, got, c.want)
			}
		}
	}
}

func TestAnAbandonedRunNamesWhatItLeft(t *testing.T) {
	host := fleet.Target{Kind: fleet.KindHost, Name: "h", Environment: "production"}
	run := actions.RunRecord{ID: "r", Kind: "hosts.maintain", Title: "reboot h", Status: actions.Running, Targets: []fleet.Target{host}, Steps: []actions.StepRecord{
		{Key: actions.StepDepool, Target: host, Status: actions.Succeeded, Acted: true},
		{Target: host, Status: actions.Running, Acted: true, Effects: []actions.Effect{{Verb: actions.TakesDown, Target: host, Manner: actions.ByRestart}}},
	}}

	for _, sources := range []string{"SSH", "BMC", "SSH and BMC"} {
		for up, want := range map[bool]string{true: "warning abandoned run left h drained: reboot h", false: "critical abandoned run left h drained and down: reboot h"} {
			problems := unreverted.AbandonedRuns([]actions.RunRecord{run})
			problems = unreverted.Rate(deployed.Picture{Fleet: &fleet.Fleet{}, State: readHost(sources, up, time.Now())}, problems, nil)
			if got := problems[0].Severity.String() + " " + problems[0].Text; got != want {
				t.Errorf("with %s: got %q, want %q", sources, got, want)
			}
		}
	}
}

func TestAPausedMaintenanceIsAProblemWithoutADrain(t *testing.T) {
	host := fleet.Target{Kind: fleet.KindHost, Name: "h"}
	for note, want := range map[string]int{unreverted.NoteWavesAhead: 1, "aside": 0} {
		run := actions.RunRecord{ID: "r", Kind: "hosts.maintain", Status: actions.Failed, Targets: []fleet.Target{host}, Steps: []actions.StepRecord{
			{Status: actions.Failed, Notes: actions.Notes{note: {"h"}}},
			{Key: "command", Target: host, Status: actions.Failed, Acted: true},
		}}
		if got := unreverted.AbandonedRuns([]actions.RunRecord{run}); len(got) != want {
			t.Errorf("with the note %q: got %+v, want %d problems", note, got, want)
		}

		run.Steps[0].Notes[actions.NoteDismissed] = []string{"0"}
		if got := unreverted.AbandonedRuns([]actions.RunRecord{run}); got != nil {
			t.Errorf("once dismissed: got %+v, want no problem", got)
		}
	}
}

func TestSilencesFollowEffects(t *testing.T) {
	now := time.Now()
	shop := fleet.Target{Kind: fleet.KindService, Name: "shop"}
	db := fleet.Target{Kind: fleet.KindContainer, Scope: "e", Name: "db"}
	stops := actions.TakesDown.InManner(actions.WithService, db)

	for name, c := range map[string]struct {
		target  fleet.Target
		effects []actions.Effect
		killed  bool
		age     time.Duration
		want    string
	}{
		"a use":                {target: db, effects: actions.Uses.On(db)},
		"a restart of a part":  {target: shop, effects: actions.TakesDown.InManner(actions.ByRestart, db), want: "e/db"},
		"a restore":            {target: shop, effects: stops, want: "e/db shop"},
		"a killed restore":     {target: shop, effects: stops, killed: true},
		"a restore that hangs": {target: shop, effects: stops, age: 2 * time.Hour},
	} {
		step := actions.StepRecord{Target: c.target, Effects: c.effects, Status: actions.Running, Acted: true, Started: now.Add(-c.age)}
		run := actions.RunRecord{ID: "r", Status: actions.Running, Alive: !c.killed, Targets: []fleet.Target{shop}, Steps: []actions.StepRecord{step}}

		var quiet []string
		for _, q := range new(Planner).Silences(Moment{Fleet: &fleet.Fleet{}, Runs: []actions.RunRecord{run}, Now: now}) {
			quiet = append(quiet, q.Labels["subject"])
		}
		if got := strings.Join(quiet, " "); got != c.want {
			t.Errorf("%s silences %q, want %q", name, got, c.want)
		}
	}
}
