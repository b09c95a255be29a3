package installs

import (
	"context"
	"errors"
	"maps"
	"testing"
	"time"

	"ringside/actions"
	"ringside/actions/planning/peers"
	"ringside/backends/fleet"
	"ringside/backends/sitecheck"
	"ringside/backends/ssh/survey"
	"ringside/backends/watch"
)

// What a host of newWebRig serves.
var (
	shopPage    = sitecheck.Response{Status: 200}
	defaultPage = sitecheck.Response{Status: 200, Stock: true}
	noWebServer = sitecheck.Response{}
)

// newWebRig returns three running hosts that share only their web server. afterInstall says what a
// reinstalled one serves.
func newWebRig(t *testing.T, afterInstall func(host string) sitecheck.Response) *rig {
	r := newRunningRig(t, "", "", "")
	for i := range r.env.Fleet.Hosts {
		r.env.Fleet.Hosts[i].Role = ""
	}

	r.env.ReadPeers = func(context.Context, []string, *watch.State) *watch.State {
		store := watch.NewStore()
		for _, h := range r.env.Fleet.Hosts {
			var isUp, isNew bool
			r.with(h.Name, func(m *machine) { isUp, isNew = m.up, m.boots > 0 })
			if !isUp {
				store.Put(fleet.Reading{Source: survey.SourceOf(h.Name), At: time.Now(), Err: errors.New("refused")})
				continue
			}

			page := shopPage
			if isNew {
				page = afterInstall(h.Name)
			}
			facts := &survey.Facts{}
			facts.Ports.Known = true
			if page.Status != 0 {
				facts.Ports.Items = []survey.Port{{Protocol: "tcp", Number: 80, Unit: "nginx"}}
				facts.Services.Items = []survey.Service{{Name: "nginx", Nature: survey.Daemon, Active: "active", Sub: "running"}}
				store.Put(fleet.Reading{Source: peers.ConfiguredSource(h.Name), At: time.Now(), Facts: []sitecheck.Site{{Port: 80}}})
				store.Put(fleet.Reading{Source: peers.SitesSource(h.Name), At: time.Now(), Facts: peers.Sites{"on port 80": page}})
			}
			store.Put(fleet.Reading{Source: survey.SourceOf(h.Name), At: time.Now(), Facts: facts})
		}
		return store.State()
	}
	return r
}

var eraseAll = actions.Args{"erase": "h[1-3]"}

// Promise (data): A reinstall erases no further running host until the earlier ones serve again what they served.
func TestAReinstallPausesForAHostWithoutItsSite(t *testing.T) {
	for name, page := range map[string]sitecheck.Response{"no web server": noWebServer, "a default page": defaultPage, "errors": {Status: 502}} {
		t.Run(name, func(t *testing.T) {
			bubble(t, func(t *testing.T) {
				served := page
				r := newWebRig(t, func(string) sitecheck.Response { return served })

				first := r.start(RunID, "h[1-3]", maps.Clone(eraseAll))
				if status := r.wait(first); status != actions.Interrupted || r.countBoots() != "100" {
					t.Fatalf("got %s and the boots %s, want a pause and 100", status, r.countBoots())
				}

				resumed, err := r.runner.Resume(t.Context(), first, confirmed)
				r.must(err)
				if status := r.wait(resumed); status != actions.Interrupted || r.countBoots() != "100" {
					t.Fatalf("after a resume without a fix: got %s and the boots %s, want a pause and 100", status, r.countBoots())
				}

				served = shopPage
				resumed, err = r.runner.Resume(t.Context(), first, confirmed)
				r.must(err)
				if status := r.wait(resumed); status != actions.Succeeded || r.countBoots() != "111" {
					t.Errorf("after the fix: got %s and the boots %s, want 111", status, r.countBoots())
				}
			})
		})
	}
}

func TestRepeatingAPausedReinstallLeavesTheOtherHosts(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newWebRig(t, func(string) sitecheck.Response { return noWebServer })
		for range 3 {
			r.wait(r.start(RunID, "h[1-3]", maps.Clone(eraseAll)))
		}
		if got := r.countBoots(); got != "300" {
			t.Errorf("got the boots %s, want 300", got)
		}
	})
}

func TestAReinstallWaitsForAHostThatReturnsLate(t *testing.T) {
	bubble(t, func(t *testing.T) {
		began := time.Now()
		const late = 80 * time.Second // its install takes 45 s
		r := newWebRig(t, func(string) sitecheck.Response {
			if time.Since(began) < late {
				return noWebServer
			}
			return shopPage
		})

		status := r.wait(r.start(RunID, "h[1-3]", maps.Clone(eraseAll)))
		if next := r.record("h2").Began.Sub(began); status != actions.Succeeded || next < late {
			t.Errorf("got %s, and the second host went after %s; want a success, and at least %s", status, next, late)
		}
	})
}

func TestAReinstallLooksAtThePeersAgainBeforeEachCut(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newWebRig(t, func(string) sitecheck.Response { return shopPage })
		plan, err := r.build(RunID, "h1", actions.Args{"erase": "h1"})
		r.must(err)

		for _, peer := range []string{"h2", "h3"} {
			r.with(peer, func(m *machine) { m.up = false })
		}
		run, err := r.runner.Start(t.Context(), plan, confirmed)
		r.must(err)
		if status := r.wait(run); status != actions.Interrupted || r.countBoots() != "000" {
			t.Errorf("got %s and the boots %s, want a pause and 000", status, r.countBoots())
		}
	})
}

func TestOnlyItsKeyRepurposesAGroup(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newWebRig(t, func(string) sitecheck.Response { return noWebServer })
		r.env.AcceptedKeys = []string{findingRepurposed}
		if status := r.wait(r.start(RunID, "h[1-3]", maps.Clone(eraseAll))); status != actions.Succeeded || r.countBoots() != "111" {
			t.Errorf("got %s and the boots %s, want 111", status, r.countBoots())
		}
	})
}

func TestTheLastHostOfAReinstallMayGetItsJobLater(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newWebRig(t, func(string) sitecheck.Response { return noWebServer })
		run := r.ended(r.start(RunID, "h1", actions.Args{"erase": "h1"}))
		if said := run.Steps[0].Notes[actions.NoteVerdict]; run.Status != actions.Succeeded || said == nil {
			t.Errorf("got %s and the verdict %q, want a success that says what h1 lacks", run.Status, said)
		}
	})
}
