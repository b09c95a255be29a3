package health

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"time"

	"ringside/actions"
	"ringside/backends/fleet"
	"ringside/backends/ssh/survey"
)

// host is what a host shows, some seconds after a wave.
type host struct {
	survey.Facts
	second int
}

var started = time.Now()

func healthyHost(second int) *host {
	running := func(name string, nature survey.Nature) survey.Service {
		return survey.Service{Name: name, Nature: nature, Active: "active", Sub: "running", Age: time.Hour}
	}

	h := &host{second: second}
	h.BootID, h.Uptime, h.Engine = "first", time.Hour+time.Duration(second)*time.Second, true
	h.Services.Known, h.Ports.Known, h.Containers.Known = true, true, true
	h.Services.Items = []survey.Service{running("app", survey.Daemon), running("backup", survey.Job), running("cups", survey.OnDemand), running("docker", survey.OnDemand), {Name: "old", Active: "failed"}}
	h.Ports.Items = []survey.Port{{Protocol: "tcp", Number: 80, Unit: "app"}, {Protocol: "tcp", Number: 873, Unit: "backup"}}
	h.Containers.Items = []survey.Container{{Name: "cache", State: "running", Policy: "always"}, {Name: "report", State: "running", Fleeting: true},
		{ID: "3", Name: "by-hand", State: "running", Started: started}}
	h.Mounts = []survey.Mount{{At: "/"}, {At: "/srv"}}
	return h
}

func (h *host) app() *survey.Service { return &h.Services.Items[0] }

func (h *host) stopApp() { h.Services.Items, h.Ports.Items = h.Services.Items[1:], h.Ports.Items[1:] }

func (h *host) failApp() {
	h.app().Active, h.app().Result = "failed", "exit-code"
	h.Ports.Items = h.Ports.Items[1:]
}

func (h *host) restartAppAt(second int) {
	h.app().Changed = time.Hour + time.Duration(second)*time.Second
}

func (h *host) crashAppEvery(seconds int) {
	h.restartAppAt(h.second / seconds * seconds)
	h.app().Restarts = h.second/seconds + 1
	h.app().Failures = h.app().Restarts
}

func (h *host) snapshot(began time.Time) snapshot {
	s := snapshot{At: began.Add(time.Duration(h.second) * time.Second), Components: map[string]component{}}
	s.addAnswer(kindAccess, "SSH", true, "")
	s.addOwnEngine(&h.Facts)
	s.addHost(&h.Facts)
	return s
}

// follow reads the host every second until the watch has decided.
func follow(t *testing.T, w *placeWatch, change func(*host)) string {
	w.want.Settle = 10 * time.Second
	w.want.place = fleet.Target{Kind: fleet.KindHost, Name: "web1"}
	stored, _ := json.Marshal(healthyHost(-5).snapshot(w.history.began))
	if err := json.Unmarshal(stored, &w.want.before); err != nil {
		t.Fatal(err)
	}

	for second := 0; !w.latest.decided; second++ {
		if second > 300 {
			t.Fatal("the watch never ends")
		}
		h := healthyHost(second)
		change(h)
		w.judge(h.snapshot(w.history.began))
	}

	result := w.result()
	var lost []string
	for _, f := range result.Lost {
		lost = append(lost, "LOST "+f.Text)
	}
	return strings.Join(slices.Concat(lost, result.Remarks, result.Uncompared), "; ")
}

func TestWhatCountsAsLost(t *testing.T) {
	app := fleet.Target{Kind: fleet.KindUnit, Scope: "web1", Name: "app"}
	removal := expectation{declared: actions.Expectation{Packages: []string{"app-server"}}}
	movePort := func(h *host) { h.Ports.Items[0].Number = 8080 }

	for name, c := range map[string]struct {
		watch  expectation
		change func(*host)
		want   string
	}{
		"noise ends": {change: func(h *host) {
			h.Services.Items, h.Ports.Items, h.Containers.Items = h.Services.Items[:1], h.Ports.Items[:1], slices.Delete(h.Containers.Items, 1, 2)
		}},
		"a job fails":    {change: func(h *host) { h.Services.Items[1].Active = "failed" }},
		"a good restart": {change: func(h *host) { h.restartAppAt(0) }},
		"a slow port": {change: func(h *host) {
			if h.restartAppAt(0); h.second < 25 {
				h.Ports.Items = nil
			}
		}},
		"a late death": {want: "LOST unit app has failed (exit-code)", change: func(h *host) {
			if h.restartAppAt(0); h.second > 8 {
				h.failApp()
			}
		}},
		"a crash loop": {want: "LOST unit app keeps restarting", change: func(h *host) {
			h.restartAppAt(h.second)
			h.app().Restarts = h.second
		}},
		"a slow crash loop": {watch: expectation{isRecheck: true, before: snapshot{Since: time.Now().Add(-20 * time.Second)}}, want: "LOST unit app keeps restarting",
			change: func(h *host) { h.crashAppEvery(20) }},
		"one late crash": {watch: expectation{isRecheck: true}, want: "unit app crashed, and runs again", change: func(h *host) { h.crashAppEvery(1000) }},
		"a client exits until its server is back": {watch: expectation{isRecheck: true, server: &expectation{}}, want: "unit app on its client web1 crashed, and runs again",
			change: func(h *host) {
				h.restartAppAt(min(h.second, 6))
				h.app().Restarts = min(h.second, 6) + 1
				h.app().Failures = h.app().Restarts
			}},
		"a rollback ends it":   {watch: expectation{isRollback: true}, want: "unit app is stopped after the rollback", change: (*host).stopApp},
		"a rollback breaks it": {watch: expectation{isRollback: true}, want: "LOST unit app has failed (exit-code)", change: (*host).failApp},
		"no process":           {want: "LOST unit app has no process left", change: func(h *host) { h.app().Sub = "exited" }},
		"no port":              {want: "LOST port 80 is no longer bound by app", change: func(h *host) { h.Ports.Items = nil }},
		"a local port":         {want: "LOST port 80 is now bound only to localhost", change: func(h *host) { h.Ports.Items[0].Local = true }},
		"no mount":             {want: "LOST mount /srv is no longer mounted", change: func(h *host) { h.Mounts = h.Mounts[:1] }},
		"read-only":            {want: "LOST mount /srv has become read-only", change: func(h *host) { h.Mounts[1].ReadOnly = true }},
		"no container":         {want: "LOST container cache is gone", change: func(h *host) { h.Containers.Items = h.Containers.Items[1:] }},
		"unreadable ports":     {want: "ports, since ss is missing or failed", change: func(h *host) { h.Ports.Known = false }},

		"a container finishes": {want: "container by-hand has exited with code 0", change: func(h *host) { h.Containers.Items[2].State = "exited" }},
		"Docker's restart ends it": {want: "LOST container by-hand has exited with code 0", change: func(h *host) {
			h.Containers.Items[2].State, h.Services.Items[3].Changed = "exited", time.Hour
		}},

		"an undeclared stop": {want: "LOST unit app is stopped", change: (*host).stopApp},
		"a declared stop":    {watch: expectation{effects: actions.TakesDown.On(app)}, change: (*host).stopApp},
		"a moved port":       {want: "LOST port 80 has moved to 8080", change: movePort},
		"a retired port": {watch: expectation{declared: actions.Expectation{Retires: []string{"port 80"}}}, change: func(h *host) { h.Ports.Items = nil },
			want: "port 80 is no longer bound by app, as intended"},
		"a removed package":  {watch: removal, want: "unit app is stopped, as intended", change: (*host).stopApp},
		"a crash on removal": {watch: removal, want: "LOST unit app has failed (exit-code)", change: (*host).failApp},
		"a colleague's stop": {want: "unit app is stopped after another run", change: (*host).stopApp,
			watch: expectation{others: func() colleagues { return colleagues{changed: []fleet.Target{app}} }}},
		"a boot leaves it down": {want: "LOST unit app is stopped", change: func(h *host) {
			h.BootID = "second"
			h.stopApp()
		}},
	} {
		if got := follow(t, newPlaceWatch(&c.watch, nil), c.change); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestAContainerThatDockerLeavesDownGetsItsCommand(t *testing.T) {
	for _, c := range []struct{ policy, engine, want string }{
		{"no", "", "ringside hosts run web1 -- docker start by-hand"},
		{"no", "e1", "ringside containers start e1/by-hand"},
		{"always", "", ""},
	} {
		w := newPlaceWatch(&expectation{}, nil)
		follow(t, w, func(h *host) {
			h.Containers.Items[2].State, h.Containers.Items[2].Policy = "exited", c.policy
			h.Services.Items[3].Changed = time.Hour
		})

		w.latest.lost[0].Engine = c.engine
		if _, got, _ := strings.Cut(w.adviseStart(w.latest.lost[0]), "To start it: "); got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}
