package summary_test

import (
	"context"
	"slices"
	"strings"
	"testing"

	"ringside/actions"
	"ringside/actions/planning/summary"
	"ringside/backends/fleet"
)

func undoNothing(context.Context, actions.Progress) error { return nil }

// reboot returns a plan for some of four web hosts and two databases.
func reboot(awaited bool, waves ...string) *actions.Plan {
	p := &actions.Plan{Waves: true, Parallel: 8, Fleet: &fleet.Fleet{}}
	for _, name := range strings.Fields("web1 web2 web3 web4 db1 db2") {
		p.Fleet.Hosts = append(p.Fleet.Hosts, fleet.Host{Name: name, Role: name[:len(name)-1]})
	}
	for stage, wave := range waves {
		for _, name := range strings.Fields(wave) {
			host := fleet.Target{Kind: fleet.KindHost, Name: name}
			effect := actions.Effect{Verb: actions.TakesDown, Target: host, Manner: actions.ByRestart, Awaited: awaited}
			p.Targets = append(p.Targets, host)
			p.Steps = append(p.Steps, actions.Step{Stage: stage, Target: host, Effects: []actions.Effect{effect}})
		}
	}
	return p
}

func release(m actions.Move, verb actions.Verb) *actions.Plan {
	m.Service, m.To = "web", "2"
	step := actions.Step{Undo: undoNothing}
	step.AddEffectsBothWays(verb.On(fleet.Target{Kind: fleet.KindService, Name: "web"})...)
	return &actions.Plan{Moves: []actions.Move{m}, Steps: []actions.Step{step}}
}

func withFinding(p *actions.Plan, id string, level actions.Level) *actions.Plan {
	p.Findings = append(p.Findings, actions.NewFinding(id, level, "web", ""))
	return p
}

func afterFirstStep(p *actions.Plan) *actions.Plan {
	p.Recorded = p.PendingSteps()
	p.Recorded[0].Status, p.Recorded[0].Acted = actions.Succeeded, true
	return p
}

func TestOf(t *testing.T) {
	undone := afterFirstStep(release(actions.Move{From: "1"}, actions.SendsUsers))
	undone.Undo = true
	watching := afterFirstStep(release(actions.Move{From: "1"}, actions.SendsUsers))
	watching.Steps[0].Together = "users"
	outage := reboot(true, "web1")
	outage.Findings = []actions.Finding{actions.NewFinding("services/outage", actions.Block, "shop", "")}
	removal := actions.Step{Final: "its data is lost", Effects: actions.Destroys.On(fleet.Target{Kind: fleet.KindVolume, Name: "db"})}
	request := &actions.Request{Run: actions.RunRecord{Consent: actions.Consent{Summary: []string{"As it was requested."}}}}

	for want, p := range map[string]*actions.Plan{
		"at most 3 at a time. Affected at one time: 2 of 4 web hosts, 1 of 2 db hosts.": reboot(true, "web1 web2 db1", "web3 web4 db2"),
		"all at once. Affected at one time: ALL 2 db hosts.":                            reboot(true, "db1 db2"),
		"one at a time. Affected at one time: 1 of 2 db hosts.":                         reboot(true, "db1", "db2"),
		"all may be down at once. Affected at one time: ALL 2 db hosts.":                reboot(false, "db1", "db2"),

		"Host db2 is down while it restarts.":                       afterFirstStep(reboot(true, "db1", "db2")),
		"Users of shop get no answer for a while. Host web1":        outage,
		"Volume db is deleted. Cannot be undone: its data is lost.": {Steps: []actions.Step{removal}},
		"As it was requested.":                                      {Request: request},

		"Users stay on 1.":                        release(actions.Move{From: "1"}, actions.Changes),
		"Users move from 1 to 2. No downtime.":    release(actions.Move{From: "1"}, actions.SendsUsers),
		"to 2. The site is down in between.":      release(actions.Move{From: "1", InPlace: true}, actions.SendsUsers),
		"migrate. The switch has no downtime.":    release(actions.Move{From: "1", Jobs: []string{"migrate"}}, actions.SendsUsers),
		"to 2. Cannot be undone: 1 may not work":  release(actions.Move{From: "1", OneWay: true}, actions.SendsUsers),
		"Users get 2. There is no earlier":        release(actions.Move{}, actions.SendsUsers),
		"to 2. That release has failed before.":   withFinding(release(actions.Move{From: "1"}, actions.SendsUsers), "gate/failed-before", actions.Warn),
		"Users stay on 1, because 2 is not ready": withFinding(release(actions.Move{From: "1", Back: true}, actions.SendsUsers), "health/not-ready", actions.Block),
		"Users are on 1. Only an override moves":  withFinding(release(actions.Move{From: "1", Back: true}, actions.SendsUsers), "back/newer", actions.Block),
		"already moved to 2. If it fails, they":   watching,
		"Users return from 2 to 1.":               undone,
	} {
		if got := strings.Join(summary.Of(p), " "); !strings.Contains(got, want) {
			t.Errorf("got %q, want %q in it", got, want)
		}
	}
}

func TestOnlyStandingNotesAreOutOfSight(t *testing.T) {
	shown, hidden := summary.InSight(&actions.Plan{Findings: []actions.Finding{
		actions.NewFinding("identity/unknown", actions.Note, "", "standing"),
		actions.NewFinding("any/other", actions.Note, "", "news"),
		actions.NewFinding("identity/unknown", actions.Warn, "", "warning"),
	}})
	if hidden != 1 || len(shown) != 2 || shown[0].Text != "warning" {
		t.Errorf("got %v and %d hidden, want the warning and the news", shown, hidden)
	}
}

func TestOutlineHasALineForEachWave(t *testing.T) {
	want := []string{"wave 1: web[1-2]", "wave 2: db1"}
	if got := summary.Outline(reboot(true, "web1 web2", "db1")); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestARollbackNamesItsRestartsOnce(t *testing.T) {
	p := afterFirstStep(&actions.Plan{Undo: true, Steps: []actions.Step{{Undo: undoNothing}}})
	for _, host := range []string{"web1", "web2"} {
		p.Findings = append(p.Findings, actions.NewFinding("restore/reloads", actions.Note, host, "it restarts nginx"))
	}

	if got, want := summary.Of(p), []string{"Ringside knows of no harm to users.", "Ringside undoes 1 step of the run.", "It restarts nginx."}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestTheFirstSentenceIsAboutUsers(t *testing.T) {
	with := func(id string, level actions.Level, users ...string) *actions.Plan {
		p := reboot(true, "web1")
		p.Findings = []actions.Finding{actions.NewFinding(id, level, "web1", "")}
		p.Findings[0].Users = users
		return p
	}
	backup := &actions.Plan{Outcome: "Ringside copies the data.", Steps: []actions.Step{{Looks: true}}}
	prune := with("images/unpullable", actions.Warn)
	prune.Steps = []actions.Step{{Effects: actions.Destroys.On(fleet.Target{Kind: fleet.KindImage, Name: "old"})}}

	alone := with("peers/none", actions.Note)
	alone.Findings[0].Text = "no working peer serves port 5432"
	unread := &actions.Plan{Outcome: backup.Outcome, Steps: backup.Steps, Findings: []actions.Finding{actions.NotChecked("hold/unread", "", "")}}

	for _, c := range []struct {
		plan *actions.Plan
		want string
	}{
		{alone, "Ringside cannot rule out harm to users. web1: no working peer serves port 5432."},
		{with("daemons/unread", actions.Note), "Ringside cannot rule out harm to users."},
		{with("rollback/harmful", actions.Warn), "Ringside cannot rule out harm to users."},
		{&actions.Plan{Steps: backup.Steps, Outcome: "It starts.", Findings: with("state/job", actions.Warn).Findings}, "Ringside cannot rule out harm to users."},
		{unread, "Ringside cannot rule out harm to users."},
		{with("daemons/running", actions.Note), "Ringside knows of no harm to users."},
		{reboot(true, "web1"), "Ringside knows of no harm to users."},
		{prune, "Ringside knows of no harm to users."},
		{backup, "Ringside knows of no harm to users."},
		{with("containers/running", actions.Warn), "Ringside cannot rule out harm to users."},
		{with("containers/running", actions.Warn, "wiki"), "Users of wiki may get no answer for a while."},
		{with("dependents/users", actions.Note, "wiki.example"), "Users of wiki.example may get errors for a while."},
		{release(actions.Move{From: "1"}, actions.Changes), "Users stay on 1."},
	} {
		if got := summary.Of(c.plan)[0]; got != c.want {
			t.Errorf("got %q, want %q", got, c.want)
		}
	}
}
