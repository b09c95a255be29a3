package hosts

import (
	"fmt"
	"testing"
	"time"

	"ringside/actions"
	"ringside/actions/reading/identity"
	"ringside/backends/fleet"
	"ringside/backends/ssh"
	"ringside/backends/ssh/survey"
	"ringside/backends/watch"
	"ringside/views/screen"
)

var oneHost = &fleet.Fleet{Hosts: []fleet.Host{{Name: "web1", Site: "tokyo", SSH: &fleet.SSH{Address: "192.0.2.1", Watch: true}}}}

func paintHost(r fleet.Reading, l screen.Ledger) screen.Snapshot {
	pool := ssh.NewPool(oneHost.Hosts, "")
	defer pool.Close()

	store := watch.NewStore()
	r.Source, r.At = "ssh/web1", time.Now()
	store.Put(r)
	return screen.NewPainter(oneHost, screen.Systems{System(survey.NewSource(oneHost, pool), true)}).Paint(store.State(), l, r.At)
}

func TestWhatAHoldHidesIsCounted(t *testing.T) {
	host := oneHost.Hosts[0].Target()
	facts := &survey.Facts{Findings: []survey.Finding{
		{Kind: survey.KindDisk, Key: "full/", Level: survey.Critical, Text: "disk / is full"},
		{Kind: survey.KindUnit, Key: "app/failed", Unit: "app", Level: survey.Critical, Text: "app is stopped"},
	}}

	for _, c := range []struct {
		hold actions.Hold
		want string
	}{
		{actions.Hold{Target: host}, "0 shown; web1 2 hidden: on hold (repair; mika)"},
		{actions.Hold{Target: fleet.Target{Kind: fleet.KindSite, Name: "tokyo"}}, "0 shown; web1 2 hidden: on hold (repair; mika)"},
		{actions.Hold{Target: survey.Unit{Name: "app"}.Target(oneHost.Hosts[0])}, "1 shown; web1/app 1 hidden: on hold (repair; mika)"},
		{actions.Hold{Target: host, Loud: true}, "2 shown"},
		{actions.Hold{Target: host, Until: time.Now().Add(-time.Hour)}, "2 shown"},
	} {
		c.hold.By, c.hold.Why = "mika", "repair"
		snap := paintHost(fleet.Reading{Facts: facts}, screen.Ledger{Holds: []actions.Hold{c.hold}})

		got := fmt.Sprint(len(snap.Problems), " shown")
		for _, n := range snap.Notices {
			got += "; " + n.Subject + " " + n.Text
		}
		if got != c.want {
			t.Errorf("%+v: got %q, want %q", c.hold, got, c.want)
		}
	}
}

func TestAColleaguesRebootIsPlannedWhileItsRunLives(t *testing.T) {
	keys := identity.KeysOf(&actions.Env{Fleet: oneHost}, oneHost.Hosts[0].Target())
	silence := fleet.Reading{Err: &fleet.Error{Trouble: ssh.Unreachable, Why: "no answer"}}
	for _, c := range []struct {
		run  actions.RunRecord
		want string
	}{
		{actions.RunRecord{Alive: true, Created: time.Now(), Switches: keys}, "planned by mika: reboot"},
		{actions.RunRecord{Alive: true, Created: time.Now().Add(-time.Hour), Switches: keys}, ""},
		{actions.RunRecord{Alive: true, Created: time.Now()}, ""},
		{actions.RunRecord{Created: time.Now(), Switches: keys}, ""},
	} {
		c.run.Status, c.run.Title, c.run.Actor.User = actions.Running, "reboot", "mika"
		got := paintHost(silence, screen.Ledger{Runs: []actions.RunRecord{c.run}}).Problems
		if len(got) != 1 || got[0].Planned != c.want {
			t.Errorf("%+v: got %+v, want one problem with %q", c.run, got, c.want)
		}
	}
}
