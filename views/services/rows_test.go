package services

import (
	"errors"
	"strings"
	"testing"
	"time"

	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/traffic"
)

// A running colour is not ready while a proxy reports it as down, because users would get
// errors.
func TestDownInAProxyIsNotReady(t *testing.T) {
	w := newFleet()
	w.serve("web", "production", []string{"tokyo-1"})
	w.run("tokyo-1", "web", fleet.Blue, "1", "r1", time.Hour)
	w.run("tokyo-1", "web", fleet.Green, "sick", "r2", time.Minute)
	for state, want := range map[traffic.State]string{traffic.Up: "ready", traffic.Down: "not ready"} {
		w.now = w.now.Add(time.Second)
		w.proxy("web", "haproxy", fleet.Blue, 1, 0, func(v *traffic.View) { v.Green.Servers[0].State = state })
		s := w.snapshot()
		if it := itemsOf(s)[0]; it.OtherState != want || otherText(it, s.Now) != "green sick "+want {
			t.Errorf("%s: %s, %q", state, it.OtherState, otherText(it, s.Now))
		}
		if home := atHome.Read(s).Rows[0].Cells[2]; home != "green sick "+want {
			t.Errorf("%s: home says %q", state, home)
		}
	}
}

// One dead proxy does not hide what the other proxy and the engines report, but the overall
// live colour is unknown.
func TestOneOfTwoProxiesIsSilent(t *testing.T) {
	w := newFleet()
	w.serve("web", "production", []string{"tokyo-1"}, "edge-1", "edge-2")
	w.run("tokyo-1", "web", fleet.Blue, "1", "r1", time.Hour)
	w.run("tokyo-1", "web", fleet.Green, "2", "r2", time.Minute)
	w.store.Put(fleet.Reading{Source: "traffic/web/edge-1", At: noon, Err: errors.New("no answer")})
	w.proxy("web", "edge-2", fleet.Green, 1, 0)
	w.serve("mail", "production", []string{"tokyo-1"})
	w.run("tokyo-1", "mail", fleet.Blue, "1", "r3", time.Hour)
	w.store.Put(fleet.Reading{Source: "traffic/mail/haproxy", At: noon, Err: errors.New("no answer")})
	s := w.snapshot()
	rows := Rows(s.Services, nil, s.Now)
	if r := rows[1]; r.Seen != "" || r.Version != "" {
		t.Errorf("nobody answers: %+v", r)
	}
	r := rows[0]
	if r.Live != "" || r.Seen != "green" || r.Version != "2" || r.Health != "healthy" || r.Other != "blue" || r.OtherVersion != "1" || r.Sessions != nil || !strings.Contains(r.Error, "edge-1 does not answer") {
		t.Errorf("%+v", r)
	}
	if home := atHome.Read(s).Rows[0].Cells; home[1] != "green 2 live" || home[2] != "edge-1 does not answer" {
		t.Errorf("home says %q", home)
	}
}

func TestAnOldColourThatIsMeantToStopIsNoFault(t *testing.T) {
	for stopsOld, want := range map[bool]string{true: "stopped", false: "not ready"} {
		w := newFleet()
		w.serve("web", "production", []string{"tokyo-1"})
		w.fleet.Services[0].StopOld = stopsOld
		w.run("tokyo-1", "web", fleet.Blue, "2", "r2", time.Minute)
		w.run("tokyo-1", "web", fleet.Green, "1", "r1", time.Hour).State = docker.Exited
		w.proxy("web", "haproxy", fleet.Blue, 1, 0)

		s := w.snapshot()
		if got := itemsOf(s)[0].OtherState; got != want {
			t.Errorf("stop_old %t: got the state %q, want %q", stopsOld, got, want)
		}
		if got := atHome.Read(s).Rows[0].Cells[2]; got != "green 1 "+want {
			t.Errorf("stop_old %t: got %q at Home, want green 1 %s", stopsOld, got, want)
		}
	}
}
