package impact

import (
	"strings"
	"testing"

	"ringside/actions/reading/deployed"
	"ringside/actions/reading/readingtest"
	"ringside/backends/docker"
)

func servicesOnly(list []Loss) string {
	var out []string
	for _, l := range list {
		if strings.HasPrefix(l.ID, "services/") {
			out = append(out, l.Level+" "+l.Subject+": "+l.Text)
		}
	}
	return strings.Join(out, "\n")
}

func TestServicesAreLostWithHosts(t *testing.T) {
	well, both := docker.Healthy, []string{"tokyo-1", "tokyo-2"}
	for name, tt := range map[string]struct {
		s     *readingtest.Service
		read  []string
		hosts []string
		want  string
	}{
		"one of two":            {readingtest.NewService("production").Run("tokyo-1", "blue", well).Run("tokyo-2", "blue", well).Live("blue"), both, []string{"sw001"}, "warn web: live blue 1.9.4 runs there; all users move to tokyo-2"},
		"both":                  {readingtest.NewService("production").Run("tokyo-1", "blue", well).Run("tokyo-2", "blue", well).Live("blue"), both, []string{"sw001", "sw002"}, "block web: goes down: its only healthy live copy (blue 1.9.4) runs on tokyo-1, tokyo-2"},
		"the other is ill":      {readingtest.NewService("production").Run("tokyo-1", "blue", well).Run("tokyo-2", "blue", docker.Unhealthy).Live("blue"), both, []string{"sw001"}, "block web: goes down: its only healthy live copy (blue 1.9.4) runs on tokyo-1"},
		"the other is not read": {readingtest.NewService("production").Run("tokyo-1", "blue", well).Run("tokyo-2", "blue", well).Live("blue"), both[:1], []string{"sw001"}, "block web: goes down: its only healthy live copy (blue 1.9.4) runs on tokyo-1"},
		"the last, development": {readingtest.NewService("development").Run("tokyo-1", "blue", well).Live("blue"), both, []string{"sw001"}, "warn web: goes down: its only healthy live copy (blue 1.9.4) runs on tokyo-1"},
		"idle only":             {readingtest.NewService("production").Run("tokyo-1", "blue", well).Run("tokyo-2", "green", well).Live("blue"), both, []string{"sw002"}, "warn web: no swap or rollback until the host is back: idle green 1.9.5 runs there"},
		"nothing there":         {readingtest.NewService("production").Run("tokyo-1", "blue", well).Live("blue"), both, []string{"sw002"}, "note web: it can be deployed there, but is not running there now"},
		"the host is not read":  {readingtest.NewService("production").Run("tokyo-1", "blue", well).Live("blue"), both[:1], []string{"sw002"}, "warn web: it may be running there: cannot read the engine"},
		"live is not known":     {readingtest.NewService("production").Run("tokyo-1", "blue", well), both, []string{"sw001"}, "warn web: it runs there, and its live colour is unknown: haproxy has not been polled yet"},
		"another host":          {readingtest.NewService("production").Run("tokyo-1", "blue", well).Live("blue"), both, []string{"sw009"}, ""},
	} {
		if got := servicesOnly(HostLoss(tt.s.Fleet, tt.s.State(tt.read...), tt.hosts, readingtest.Noon)); got != tt.want {
			t.Errorf("%s:\n got %s\nwant %s", name, got, tt.want)
		}
	}
}

func TestContainersOfServicesAreLost(t *testing.T) {
	s := readingtest.NewService("production").Run("tokyo-1", "blue", docker.Healthy).Run("tokyo-2", "blue", docker.Healthy).Run("tokyo-1", "green", docker.Healthy).Live("blue")
	list := deployed.Services(s.Fleet, s.State("tokyo-1", "tokyo-2"))
	ids := func(all ...string) map[string]bool {
		out := map[string]bool{}
		for _, id := range all {
			out[id] = true
		}
		return out
	}
	for name, tt := range map[string]struct {
		ids  map[string]bool
		want string
	}{
		"one of two":     {ids("tokyo-1blue"), "warn web: live blue 1.9.4 goes away here; requests may fail until all users move to tokyo-2"},
		"both":           {ids("tokyo-1blue", "tokyo-2blue"), "block web: outage: live blue 1.9.4 goes away and has no other copy; swap to the idle colour first"},
		"idle":           {ids("tokyo-1green"), "note web: idle green 1.9.5 goes away: no swap or rollback to it afterwards. To remove it cleanly: ringside retire web"},
		"something else": {ids("db"), ""},
	} {
		if got := servicesOnly(LiveLoss(list, tt.ids, nil, "goes away")); got != tt.want {
			t.Errorf("%s:\n got %s\nwant %s", name, got, tt.want)
		}
	}
	list[0].Live, list[0].Why = "", "haproxy does not answer"
	if got := servicesOnly(LiveLoss(list, ids("tokyo-1blue"), nil, "goes away")); got != "warn web: blue 1.9.4 goes away; the live colour is unknown: haproxy does not answer" {
		t.Error(got)
	}
}
