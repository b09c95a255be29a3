package power_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"ringside/actions"
	"ringside/actions/monitoring/rules/powerrules"
	"ringside/actions/power"
	"ringside/actions/reading/powerlog"
	"ringside/actions/running/runner"
	"ringside/actions/running/runner/runnertest"
	"ringside/backends/bmc"
	"ringside/backends/bmc/bmcstate"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/watch"
)

// Every action is sent once and counts as done only when its effect is observed. A rollback
// restores the previous state.
func TestActs(t *testing.T) {
	shape := func(b *board) string {
		s := b.read()
		return fmt.Sprintf("%s, %s, light %v", s.Power, power.Words(s.Boot), s.Light)
	}
	for _, tt := range []struct {
		act        string
		args       actions.Args
		from       bmcstate.Power
		transit    bool
		want, sent string
		back, undo string // empty if it cannot be undone
	}{
		{"on", nil, bmcstate.Off, false, "on, the BIOS order, light false", "on", "off, the BIOS order, light false", "soft"},
		{"on", nil, bmcstate.Off, true, "on, the BIOS order, light false", "on", "off, the BIOS order, light false", "soft"},
		{"off", nil, bmcstate.On, false, "off, the BIOS order, light false", "soft", "on, the BIOS order, light false", "on"},
		{"off", nil, bmcstate.On, true, "off, the BIOS order, light false", "soft", "on, the BIOS order, light false", "on"},
		{"force", nil, bmcstate.On, false, "off, the BIOS order, light false", "off", "on, the BIOS order, light false", "on"},
		{"cycle", nil, bmcstate.On, false, "on, the BIOS order, light false", "cycle", "", ""},
		{"reset", nil, bmcstate.On, false, "on, the BIOS order, light false", "reset", "", ""},
		{"boot", actions.Args{"device": "pxe"}, bmcstate.Off, false, "off, pxe once (EFI), light false", "boot pxe", "off, the BIOS order, light false", "boot none"},
		{"boot", actions.Args{"device": "disk", "always": "true", "legacy": "true"}, bmcstate.On, false, "on, disk always (legacy), light false", "boot disk", "on, the BIOS order, light false", "boot none"},
		{"identify", nil, bmcstate.On, false, "on, the BIOS order, light true", "light true", "on, the BIOS order, light false", "light false"},
		{"identify", actions.Args{"off": "true"}, bmcstate.On, false, "on, the BIOS order, light false", "light false", "", ""},
	} {
		t.Run(fmt.Sprint(tt.act, " ", tt.args, " ", tt.transit), func(t *testing.T) {
			t.Parallel()
			r := newRig(t, t.TempDir(), 1, tt.from)
			b := r.bmcs["sw001"]
			b.transit = tt.transit
			rec := r.run(t, r.build(t, tt.act, tt.args, r.hosts()...))
			if rec.Status != actions.Succeeded || shape(b) != tt.want || r.sent("sw001") != tt.sent {
				t.Fatalf("%s %+v; there is %q, sent %q", rec.Status, rec.Steps, shape(b), r.sent("sw001"))
			}
			out := strings.Join(rec.Steps[0].Output, "\n")
			if !strings.Contains(out, "requested: ") || tt.transit && !strings.Contains(out, "observed: turning") {
				t.Errorf("it tells %q", out)
			}
			id, err := r.Rollback(t.Context(), rec.ID, confirmed)
			if tt.back == "" {
				if !errors.Is(err, actions.ErrNoWay) || rec.Steps[0].Final == "" {
					t.Errorf("rollback of a final act: %v, final %q", err, rec.Steps[0].Final)
				}
				return
			}
			rec = r.ended(t, id, err)
			if rec.Status != actions.RolledBack || shape(b) != tt.back || r.sent("sw001") != tt.sent+", "+tt.undo {
				t.Errorf("rollback: %s %+v; there is %q, sent %q", rec.Status, rec.Steps, shape(b), r.sent("sw001"))
			}
		})
	}
}

// If a BMC lacks the requested method, the plan uses a fallback and says which one. A BMC
// with no fallback is skipped and does not hold up the others.
func TestRestartsByWhatIsOffered(t *testing.T) {
	offOn := []bmc.Way{{bmcstate.ForceOff, bmcstate.TurnOn}}
	for _, tt := range []struct {
		act        string
		ways       []bmc.Way
		lack       []string
		note, sent string
	}{
		{"cycle", nil, nil, "", "cycle"},
		{"cycle", []bmc.Way{{bmcstate.Reset}}, nil, "its BMC does not support power cycle: using a reset", "reset"},
		{"cycle", offOn, nil, "its BMC does not support power cycle: using power off, then power on", "off, on"},
		{"cycle", []bmc.Way{{bmcstate.Cycle}, {bmcstate.Reset}, offOn[0]}, []string{"cycle", "reset"}, "", "off, on"}, // the BMC did not list its methods
		{"reset", offOn, nil, "its BMC does not support reset: using power off, then power on", "off, on"},
		{"restart", nil, nil, "", "restart"},
		{"restart", []bmc.Way{{bmcstate.SoftOff, bmcstate.TurnOn}}, nil, "does not support graceful restart: using a shutdown, then power on", "soft, on"},
	} {
		t.Run(fmt.Sprint(tt.act, tt.ways), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { // a power-on is repeated after a while, which a busy machine can use up
				r := newRig(t, t.TempDir(), 2, bmcstate.On)
				r.bmcs["sw001"].ways, r.bmcs["sw001"].lack, r.bmcs["sw002"].ways = tt.ways, tt.lack, []bmc.Way{}
				p := r.build(t, tt.act, nil, r.hosts()...)
				if got := said(p.Findings); !strings.Contains(got, tt.note) || tt.note == "" && strings.Contains(got, "way sw001") || !strings.Contains(got, "warn stale sw002: skipped: this BMC cannot") {
					t.Error(got)
				}
				if rec := r.run(t, p); rec.Status != actions.Succeeded || r.sent("sw001") != tt.sent || r.sent("sw002") != "" || r.powers() != "2 on" {
					t.Errorf("%s %+v, sent %q, %s", rec.Status, rec.Steps, r.sent("sw001"), r.powers())
				}
			})
		})
	}
}

// BMC maintenance: logs are saved before clearing, a policy can be rolled back, and a BMC
// that stops responding and comes back counts as restarted.
func TestCare(t *testing.T) {
	events := []bmc.Event{{ID: "2", Text: "fan 3 stopped"}, {ID: "1", Text: "log cleared"}}
	for _, tt := range []struct {
		act    string
		args   actions.Args
		deaf   bool
		status actions.Status
		sent   string
		back   string // what a rollback sends; empty if there is none
	}{
		{"clear-sel", nil, false, actions.Succeeded, "clear log", ""},
		{"restore-policy", actions.Args{"policy": "last"}, false, actions.Succeeded, "policy last", "policy off"},
		{"reset-bmc", nil, false, actions.Succeeded, "restart BMC", ""},
		{"reset-bmc", nil, true, actions.Sent, "restart BMC", ""},
	} {
		t.Run(fmt.Sprint(tt.act, tt.deaf), func(t *testing.T) {
			t.Parallel()
			r := newRig(t, t.TempDir(), 1, bmcstate.On)
			b := r.bmcs["sw001"]
			b.write(state{Power: bmcstate.On, Events: events, Policy: bmc.StayOff})
			b.deaf = tt.deaf
			rec := r.run(t, r.build(t, tt.act, tt.args, r.hosts()...))
			if rec.Status != tt.status || r.sent("sw001") != tt.sent {
				t.Fatalf("%s %+v, sent %q", rec.Status, rec.Steps, r.sent("sw001"))
			}
			if tt.act == "clear-sel" {
				if kept, err := r.env.Ledger.Run(t.Context(), rec.ID); err != nil || !strings.Contains(strings.Join(kept.Steps[0].Log, "\n"), "fan 3 stopped") {
					t.Errorf("saved: %+v %v", kept.Steps, err)
				}
			}
			if id, err := r.Rollback(t.Context(), rec.ID, confirmed); tt.back != "" {
				if rec = r.ended(t, id, err); rec.Status != actions.RolledBack || r.sent("sw001") != tt.sent+", "+tt.back {
					t.Errorf("rollback: %s, sent %q", rec.Status, r.sent("sw001"))
				}
			} else if !errors.Is(err, actions.ErrNoWay) {
				t.Errorf("rollback: %v", err)
			}
		})
	}
}

// Cancelling a restart does not leave the host powered off.
func TestCancelledBetweenOffAndOn(t *testing.T) {
	t.Parallel()
	r := newRig(t, t.TempDir(), 1, bmcstate.On)
	r.bmcs["sw001"].ways = []bmc.Way{{bmcstate.ForceOff, bmcstate.TurnOn}}
	p := r.build(t, "cycle", nil, r.hosts()...)
	r.at = func(point, _ string) {
		if live := r.Live(); point == "after" && len(live) > 0 {
			r.Cancel(live[0].ID)
		}
	}
	r.run(t, p)
	r.bmcs["sw001"].Status(t.Context()) // it powers on by itself
	r.bmcs["sw001"].Status(t.Context())
	if r.sent("sw001") != "off, on" || r.powers() != "1 on" {
		t.Errorf("sent %q, %s", r.sent("sw001"), r.powers())
	}
}

// Some BMCs report only the boot device, or do not report the state of the identify light.
func TestBoardsThatTellLess(t *testing.T) {
	r := newRig(t, t.TempDir(), 1, bmcstate.On)
	b := r.bmcs["sw001"]
	b.plain, b.unlit = true, true
	rec := r.run(t, r.build(t, "boot", actions.Args{"device": "pxe", "always": "true"}, r.hosts()...))
	if out := strings.Join(rec.Steps[0].Output, "\n"); rec.Status != actions.Sent || !strings.Contains(out, "requested: pxe always\nread back: pxe") {
		t.Errorf("%s %s", rec.Status, out)
	}
	for _, args := range []actions.Args{nil, {"off": "true"}} {
		if rec = r.run(t, r.build(t, "identify", args, r.hosts()...)); rec.Status != actions.Sent {
			t.Errorf("%+v", rec.Steps)
		}
	}
	if r.sent("sw001") != "boot pxe, light true, light false" {
		t.Error(r.sent("sw001"))
	}
}

// Forty hosts in waves of ten run one wave at a time, in order.
func TestWaves(t *testing.T) {
	t.Parallel()
	r := newRig(t, t.TempDir(), 40, bmcstate.Off)
	p := r.build(t, "on", actions.Args{"wave": "10", "pause": "0s"}, r.hosts()...)
	if p.Title != "turn on 40 hosts (sw[001-040]) in 4 waves" || p.Confirm.Word != "40" || p.Steps[39].Stage != 3 {
		t.Errorf("%q %+v, stage %d", p.Title, p.Confirm, p.Steps[39].Stage)
	}
	rec := r.run(t, p)
	if rec.Status != actions.Succeeded || r.powers() != "40 on" {
		t.Fatalf("%s %s: %s", rec.Status, rec.Error, r.powers())
	}
	for i, a := range rec.Steps {
		for _, b := range rec.Steps[i+1:] {
			if a.Stage < b.Stage && b.Started.Before(a.Ended) {
				t.Errorf("%s of wave %d ran beside %s of wave %d", a.Name, a.Stage, b.Name, b.Stage)
			}
		}
		if r.sent(a.Target.Name) != "on" {
			t.Errorf("%s was sent %q", a.Target.Name, r.sent(a.Target.Name))
		}
	}
}

func TestBrokenPowerControlStopsTheRemainingWaves(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, t.TempDir(), 40, bmcstate.On)
		r.at = func(string, string) { time.Sleep(time.Second) } // the whole wave has begun before any host refuses
		for i := 5; i < 10; i++ {
			r.bmcs[fmt.Sprintf("sw%03d", i)].refuse = &fleet.Error{Trouble: bmcstate.Rejected, Why: "power fault"}
		}

		rec := r.run(t, r.build(t, "off", actions.Args{"wave": "10", "max-failures": "5"}, r.hosts()...))
		if rec.Status != actions.Failed || r.powers() != "5 off, 35 on" {
			t.Errorf("%s %s: %s", rec.Status, rec.Error, r.powers())
		}
	})
}

// A host that does not shut down in time stays on. The finished run offers to force it off,
// as a separate plan.
func TestSoftOffThatNeverEnds(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, t.TempDir(), 40, bmcstate.On)
		for _, name := range []string{"sw007", "sw008", "sw033"} {
			r.bmcs[name].never = true
		}
		rec := r.run(t, r.build(t, "off", actions.Args{"timeout": "8s", "max-failures": "9"}, r.hosts()...))
		s := rec.Steps[6]
		if rec.Status != actions.Failed || r.powers() != "37 off, 3 on" || s.Saw != "on" || !strings.Contains(s.Error, "accepted, but not finished in time; now: on") {
			t.Fatalf("%s %s: %+v", rec.Status, r.powers(), s)
		}
		n, ok := r.reg.Next(rec)
		if !ok || n.Action != "power.force" || n.Why != "3 hosts are still on: cut the power?" || len(n.Targets) != 3 {
			t.Fatalf("suggested: %+v, %v", n, ok)
		}
		if r.sent("sw007") != "soft" {
			t.Errorf("sw007 was sent %q: nobody asked for that", r.sent("sw007"))
		}
		kept, err := r.env.Ledger.Run(t.Context(), rec.ID)
		if again, ok := r.reg.Next(kept); err != nil || !ok || len(again.Targets) != 3 {
			t.Errorf("suggested from the ledger: %+v, %v", again, err)
		}
		p := r.build(t, "force", n.Args, n.Targets...)
		if p.Confirm.Kind != actions.TypeOut || !strings.Contains(said(p.Findings), "warn data sw[007-008,033]: loses data not yet written to disk") {
			t.Errorf("%+v\n%s", p.Confirm, said(p.Findings))
		}
		if rec = r.run(t, p); rec.Status != actions.Succeeded || r.powers() != "40 off" {
			t.Errorf("%s %s: %s", rec.Status, rec.Error, r.powers())
		}
		if n, ok := r.reg.Next(rec); ok {
			t.Errorf("suggested after all went well: %+v", n)
		}
	})
}

// Rolling back a power-on shuts the host down gracefully, and also offers to force it off.
func TestRollbackThatNeverEnds(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, t.TempDir(), 2, bmcstate.Off)
		rec := r.run(t, r.build(t, "on", actions.Args{"timeout": "5s"}, r.hosts()...))
		r.bmcs["sw002"].never = true
		id, err := r.Rollback(t.Context(), rec.ID, confirmed)
		rec = r.ended(t, id, err)
		n, ok := r.reg.Next(rec)
		if r.powers() != "1 off, 1 on" || !ok || n.Action != "power.force" || len(n.Targets) != 1 || n.Why != "sw002 is still on: cut the power?" {
			t.Errorf("%s: %s, %+v %v", rec.Status, r.powers(), n, ok)
		}
	})
}

// A plan waits for a host's power transition to finish, since BMCs drop requests during
// one.
func TestOnTheirWay(t *testing.T) {
	for _, tt := range []struct {
		act        string
		from       state
		want, sent string
	}{
		{"on", state{Power: bmcstate.TurningOff, Next: []bmcstate.Power{bmcstate.TurningOff, bmcstate.TurningOff, bmcstate.TurningOff, bmcstate.TurningOff, bmcstate.Off}}, "1 on", "on"},
		{"on", state{Power: bmcstate.TurningOn, Next: []bmcstate.Power{bmcstate.TurningOn, bmcstate.TurningOn, bmcstate.TurningOn, bmcstate.On}}, "1 on", ""},
		{"off", state{Power: bmcstate.TurningOff, Next: []bmcstate.Power{bmcstate.TurningOff, bmcstate.TurningOff, bmcstate.TurningOff, bmcstate.Off}}, "1 off", ""},
		{"off", state{Power: bmcstate.TurningOn, Next: []bmcstate.Power{bmcstate.TurningOn, bmcstate.TurningOn, bmcstate.TurningOn, bmcstate.TurningOn, bmcstate.On}}, "1 off", "soft"},
	} {
		r := newRig(t, t.TempDir(), 1, bmcstate.On)
		r.bmcs["sw001"].write(tt.from)
		rec := r.run(t, r.build(t, tt.act, nil, r.hosts()...))
		if rec.Status != actions.Succeeded || r.powers() != tt.want || r.sent("sw001") != tt.sent {
			t.Errorf("%s from %s: %s %s, sent %q", tt.act, tt.from.Power, rec.Status, r.powers(), r.sent("sw001"))
		}
	}
}

// A plan rereads every target and briefly reports what it skips.
func TestBuild(t *testing.T) {
	r := newRig(t, t.TempDir(), 30, bmcstate.On)
	for i := 1; i <= 20; i++ {
		r.bmcs[fmt.Sprintf("sw%03d", i)].write(state{Power: bmcstate.Off})
	}
	store := watch.NewStore()
	store.Put(fleet.Reading{Source: "bmc/sw001", At: time.Now(), Facts: &bmcstate.Facts{Power: bmcstate.On}})
	r.state = store.State()
	p := r.build(t, "force", nil, r.hosts()...)
	for _, want := range []string{"note stale sw001: was shown as on but is now off", "note state sw[001-020]: is already off", "warn data sw[021-030]: loses data not yet written to disk"} {
		if !strings.Contains(said(p.Findings), want) {
			t.Errorf("no finding %q in\n%s", want, said(p.Findings))
		}
	}
	if len(p.Steps) != 10 || p.Parallel != 10 {
		t.Errorf("%d steps, %d at once", len(p.Steps), p.Parallel)
	}
	r.bmcs["sw021"].silent, r.bmcs["sw022"].silent = silent("sw021"), silent("sw022")
	r.bmcs["sw023"].unknown = true
	p = r.build(t, "force", nil, append(r.hosts(), fleet.Target{Kind: fleet.KindHost, Name: "nobmc"})...)
	for _, want := range []string{"warn stale sw[021-022]: skipped: no answer from 192.0.2.1:623 in 3 tries", "warn stale sw023: skipped: the BMC does not report the power state", "warn stale nobmc: skipped: no BMC configured"} {
		if !strings.Contains(said(p.Findings), want) {
			t.Errorf("no finding %q in\n%s", want, said(p.Findings))
		}
	}
	if len(p.Steps) != 7 {
		t.Errorf("%d steps", len(p.Steps))
	}
	id, err := r.Start(t.Context(), p, confirmed) // skipped hosts do not hold up the others
	if rec := r.ended(t, id, err); rec.Status != actions.Succeeded || r.sent("sw021") != "" {
		t.Errorf("%s %s", rec.Status, rec.Error)
	}
	_, err = r.reg.Build(t.Context(), r.env, "power.force", r.hosts("sw021"), nil)
	if err == nil || !strings.Contains(err.Error(), "nothing was changed") || !strings.Contains(err.Error(), "no answer from 192.0.2.1:623") {
		t.Errorf("the only one cannot be read: %v", err)
	}
	for act, says := range map[string]string{"off": "nothing to do", "cycle": "is off: turn it on instead"} {
		if _, err = r.reg.Build(t.Context(), r.env, "power."+act, r.hosts("sw001"), nil); err == nil || !strings.Contains(err.Error(), says) {
			t.Errorf("%s: %v", act, err)
		}
	}
}

func TestBuildRefuses(t *testing.T) {
	r := newRig(t, t.TempDir(), 1, bmcstate.On)
	for _, tt := range []struct {
		act  string
		args actions.Args
		says string
	}{
		{"off", actions.Args{"timeout": "soon"}, "5m"}, {"off", actions.Args{"timeout": "0s"}, "5m"}, {"off", actions.Args{"timeout": "2h"}, "5m"},
		{"on", actions.Args{"wave": "0"}, "at least 1"}, {"on", actions.Args{"wave": "many"}, "at least 1"}, {"on", actions.Args{"pause": "-1s"}, "30s"},
		{"off", actions.Args{"max-failures": "-1"}, "at least 1"}, {"boot", nil, "device is required"}, {"boot", actions.Args{"device": "floppy"}, "pxe, disk"},
		{"boot", actions.Args{"device": "none", "always": "true"}, "leave out always, efi and legacy"}, {"identify", actions.Args{"off": "maybe"}, "true or false"},
		{"boot", actions.Args{"device": "none"}, "already has this boot setting"},
	} {
		if _, err := r.reg.Build(t.Context(), r.env, "power."+tt.act, r.hosts(), tt.args); err == nil || !strings.Contains(err.Error(), tt.says) {
			t.Errorf("%s %v: %v, want %q", tt.act, tt.args, err, tt.says)
		}
	}
}

// Starting many hosts at once adds a note, unless the default waves are used.
func TestInrush(t *testing.T) {
	r := newRig(t, t.TempDir(), 30, bmcstate.Off)
	if p := r.build(t, "on", nil, r.hosts()...); strings.Contains(said(p.Findings), "inrush") || p.Pause != 10*time.Second {
		t.Errorf("%s, pause %v", said(p.Findings), p.Pause)
	}
	if p := r.build(t, "on", actions.Args{"wave": ""}, r.hosts()...); !strings.Contains(said(p.Findings), "note inrush : 30 hosts start at once") {
		t.Error(said(p.Findings))
	}
}

// The reason shown in the menu comes from cached state alone.
func TestWhy(t *testing.T) {
	r := newRig(t, t.TempDir(), 3, bmcstate.On)
	store := watch.NewStore()
	store.Put(fleet.Reading{Source: "bmc/sw001", At: time.Now(), Facts: &bmcstate.Facts{Power: bmcstate.On}})
	store.Put(fleet.Reading{Source: "bmc/sw002", At: time.Now(), Facts: &bmcstate.Facts{Power: bmcstate.Off}})
	r.state = store.State()
	r.fleet.Hosts = append(r.fleet.Hosts, fleet.Host{Name: "db1"})
	for _, tt := range []struct {
		act   string
		hosts []string
		want  string
	}{
		{"on", []string{"sw001"}, "sw001 is already on"}, {"on", []string{"sw001", "sw002"}, ""}, {"on", []string{"sw003"}, ""},
		{"cycle", []string{"sw002"}, "sw002 is off: turn it on instead"}, {"boot", []string{"sw001"}, ""}, {"on", []string{"db1"}, "db1 has no BMC configured"},
	} {
		a, _ := r.reg.Get("power." + tt.act)
		if got := a.Why(r.env, r.hosts(tt.hosts...)); got != tt.want {
			t.Errorf("%s %s: %q, want %q", tt.act, tt.hosts, got, tt.want)
		}
	}
}

func TestTheHoldOfAReplacedColourBlocksNoHost(t *testing.T) {
	r := newRig(t, t.TempDir(), 1, bmcstate.On)
	r.fleet.Engines = []fleet.Engine{{Name: "e1", Host: "sw001"}}
	kept := fleet.Target{Kind: fleet.KindContainer, Scope: "e1", ID: "old", Name: "web-green"}
	hold := actions.Hold{Target: kept, By: "aoi", Why: "kept for rollback by run 7k2p", Purpose: actions.KeptBy("7k2p"), Since: time.Now()}
	if err := r.env.Ledger.Hold(t.Context(), hold); err != nil {
		t.Fatal(err)
	}

	for id, wantsBlock := range map[string]bool{"old": true, "new": false} {
		store := watch.NewStore()
		store.Put(fleet.Reading{Source: "docker/e1", At: time.Now(), Facts: &docker.Facts{Engine: "e1", Containers: []*docker.Container{{ID: id, Name: "web-green", State: docker.Running}}}})
		r.state = store.State()
		if p := r.build(t, "off", nil, r.hosts()...); actions.HasFinding(p.Findings, "hold/held") != wantsBlock {
			t.Errorf("with the %s container: got %s, want a block: %t", id, said(p.Findings), wantsBlock)
		}
	}
}

// A plan or rollback that takes a host down lists its workloads, and a hold on any of them
// blocks it.
func TestWhatRunsThere(t *testing.T) {
	r := newRig(t, t.TempDir(), 3, bmcstate.On)
	r.fleet.Engines = []fleet.Engine{{Name: "e1", Host: "sw001"}, {Name: "e2", Host: "sw002"}, {Name: "e3"}}
	store := watch.NewStore()
	store.Put(fleet.Reading{Source: "docker/e1", At: time.Now(), Facts: &docker.Facts{Engine: "e1", Containers: []*docker.Container{
		{Name: "web", State: docker.Running}, {Name: "db", State: docker.Running}, {Name: "old", State: docker.Exited}}}})
	r.state = store.State()
	const one, two = "warn runs there", "warn containers sw001: runs 2 containers on engine e1: db, web"
	silent := "warn containers sw002: runs engine e2, which does not answer"
	p := r.build(t, "off", nil, r.hosts()...)
	if got := said(p.Findings); !strings.Contains(got, two) || !strings.Contains(got, silent) {
		t.Error(got)
	}
	if p := r.build(t, "identify", nil, r.hosts()...); strings.Contains(said(p.Findings), "containers") {
		t.Error(said(p.Findings))
	}
	web := fleet.Target{Kind: fleet.KindContainer, Scope: "e1", ID: "1", Name: "web"}
	if err := r.env.Ledger.Hold(t.Context(), actions.Hold{Target: web, By: "aoi", Why: "debugging", Since: time.Now()}); err != nil {
		t.Fatal(err)
	}
	if p := r.build(t, "off", nil, r.hosts()...); !strings.Contains(said(p.Findings), "block hold sw001: runs e1/web, put on hold by aoi: debugging") {
		t.Error(said(p.Findings))
	}
	r.bmcs["sw003"].write(state{Power: bmcstate.Off})
	rec := r.run(t, r.build(t, "on", nil, r.hosts("sw003")...))
	r.fleet.Engines[2].Host = "sw003"
	forward, err := runner.Rebuild(t.Context(), r.env, r.reg, rec, false)
	back, err2 := runner.Rebuild(t.Context(), r.env, r.reg, rec, true)
	if err != nil || err2 != nil || strings.Contains(said(forward.Findings), "e3") || !strings.Contains(said(back.Findings), "note containers sw003: runs engine e3") {
		t.Errorf("%v %v\n%s\n%s", err, err2, said(forward.Findings), said(back.Findings))
	}
}

// When two consoles try to switch the same host, one succeeds and the other reports who
// holds the lock.
func TestTwoConsoles(t *testing.T) {
	r := newRig(t, t.TempDir(), 1, bmcstate.On)
	other := *r.env
	other.Actor.User, other.Actor.Session = "ren", "another"
	two := runnertest.New(&other, r.reg, runner.Options{})
	p, q := r.build(t, "off", nil, r.hosts()...), r.build(t, "off", nil, r.hosts()...)
	in, out := make(chan struct{}), make(chan struct{})
	r.at = func(point, _ string) {
		if point == "before" {
			close(in)
			<-out
		}
	}
	id, err := r.Start(t.Context(), p, confirmed)
	<-in
	var held *actions.HeldError
	if _, err := two.Start(t.Context(), q, confirmed); !errors.As(err, &held) || held.Lock.Run != id {
		t.Errorf("the second was told %v", err)
	}
	close(out)
	if rec := r.ended(t, id, err); rec.Status != actions.Succeeded || r.sent("sw001") != "soft" {
		t.Errorf("%s, sent %q", rec.Status, r.sent("sw001"))
	}
}

// If a response is lost, the observed state determines the outcome and nothing is resent.
func TestLostAnswer(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, t.TempDir(), 2, bmcstate.On)
		var n atomic.Int64
		r.at = func(point, host string) {
			if point == "after" && n.Add(1) == 1 {
				r.bmcs[host].silent = errLost // reads fail, but the command was executed
			}
		}
		rec := r.run(t, r.build(t, "cycle", actions.Args{"timeout": "2s"}, r.hosts("sw001")...))
		next, ok := r.reg.Next(rec)
		if rec.Status != actions.Failed || !rec.Steps[0].Acted || !ok || next.Action != "power.cycle" || !strings.Contains(next.Why, "cannot confirm that sw001 was power-cycled") {
			t.Errorf("%+v; suggested %+v", rec.Steps, next)
		}
		r.bmcs["sw001"].silent = nil
		id, err := r.Resume(t.Context(), rec.ID, confirmed)
		rec = r.ended(t, id, err)
		if !strings.Contains(rec.Steps[0].Error, "not repeated") || r.sent("sw001") != "cycle" {
			t.Errorf("resumed: %s, sent %q", rec.Steps[0].Error, r.sent("sw001"))
		}
		// A definite refusal is retried on resume.
		r.bmcs["sw002"].refuse = &fleet.Error{Trouble: bmcstate.SessionsFull, Why: "all its sessions are taken"}
		rec = r.run(t, r.build(t, "cycle", nil, r.hosts("sw002")...))
		r.bmcs["sw002"].refuse = nil
		id, err = r.Resume(t.Context(), rec.ID, confirmed)
		if rec = r.ended(t, id, err); rec.Status != actions.Succeeded || r.sent("sw002") != "cycle" {
			t.Errorf("resumed: %s %s, sent %q", rec.Status, rec.Error, r.sent("sw002"))
		}
	})
}

// If a host stays off after a power cycle, the run offers to turn it on.
func TestCycleThatStaysOff(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, t.TempDir(), 1, bmcstate.On)
		r.at = func(point, host string) {
			if point == "after" {
				r.bmcs[host].write(state{Power: bmcstate.Off})
			}
		}
		rec := r.run(t, r.build(t, "cycle", actions.Args{"timeout": "1s"}, r.hosts()...))
		if n, ok := r.reg.Next(rec); !ok || n.Action != "power.on" || n.Why != "sw001 is still off: turn on?" {
			t.Errorf("%+v; suggested %+v", rec.Steps, n)
		}
	})
}

func TestAsks(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, t.TempDir(), 2, bmcstate.Off)
		rec := r.run(t, r.build(t, "on", nil, r.hosts()...))
		r.bmcs["sw002"].never = true
		off := r.run(t, r.build(t, "off", actions.Args{"timeout": "4s", "max-failures": "5"}, r.hosts()...))
		light := r.run(t, r.build(t, "identify", nil, r.hosts()...))
		asks := powerlog.ListRequests([]actions.RunRecord{light, off, rec})
		var got []string
		for _, a := range asks {
			got = append(got, fmt.Sprint(a.Host, " ", a.Verb, " ", a.Want, " ", a.Failed, " ", !a.Until.IsZero()))
		}
		if want := []string{"sw001 soft off false true", "sw002 soft off true true", "sw001 on on false true", "sw002 on on false true"}; !slices.Equal(got, want) {
			t.Errorf("%q", got)
		}
		r.bmcs["sw002"].never = false
		id, err := r.Rollback(t.Context(), rec.ID, confirmed)
		back := powerlog.ListRequests([]actions.RunRecord{r.ended(t, id, err)})
		if len(back) != 2 || back[1].Verb != bmcstate.SoftOff || back[1].Want != bmcstate.Off {
			t.Errorf("rollback: %+v", back)
		}
		rec.Steps[0].Status, rec.Steps[0].Ended, rec.Alive = actions.Running, time.Time{}, true
		if a := powerlog.ListRequests([]actions.RunRecord{rec})[0]; !a.Until.IsZero() || a.Failed {
			t.Errorf("under way: %+v", a)
		}
		rec.Alive = false
		if a := powerlog.ListRequests([]actions.RunRecord{rec})[0]; a.Until.IsZero() || !a.Failed {
			t.Errorf("its process is gone: %+v", a)
		}
	})
}

// An AskCache holds the requests of the given runs and remembers earlier ones.
func TestBook(t *testing.T) {
	now := time.Now()
	run := func(id, kind string, at time.Time, status actions.Status) actions.RunRecord {
		r := actions.RunRecord{ID: id, Kind: kind, Status: status, Alive: status == actions.Running}
		s := actions.StepRecord{Target: fleet.Target{Name: "sw001"}, Acted: true, Started: at, Status: status}
		if status != actions.Running {
			s.Ended, r.Ended = at.Add(time.Second), at.Add(time.Second)
		}
		r.Steps = append(r.Steps, s)
		return r
	}
	var b powerlog.Cache
	said := func(runs ...actions.RunRecord) string {
		var out []string
		for _, a := range b.Read(runs) {
			out = append(out, fmt.Sprint(a.Run, " ", a.Want, " ", a.Until.IsZero()))
		}
		return strings.Join(out, ", ")
	}
	first := run("1", "power.off", now, actions.Running)
	if got := said(first); got != "1 off true" {
		t.Error(got)
	}
	first = run("1", "power.off", now, actions.Succeeded)
	if got := said(first); got != "1 off false" {
		t.Error(got)
	}
	if one, two := b.Read([]actions.RunRecord{first}), b.Read([]actions.RunRecord{first}); &one[0] != &two[0] {
		t.Error("it is made anew although nothing changed")
	}
	if got := said(run("2", "container.stop", now, actions.Succeeded)); got != "1 off false" {
		t.Errorf("forgotten: %s", got)
	}
	for i := range 5 {
		said(run(fmt.Sprint("n", i), "power.on", now.Add(time.Duration(i+1)*time.Minute), actions.Succeeded))
	}
	if got := said(); got != "n4 on false, n3 on false, n2 on false, n1 on false" {
		t.Error(got)
	}
}

// This is the console's typical load: a hundred unchanged runs on every host in the fleet.
func BenchmarkBook(b *testing.B) {
	var runs []actions.RunRecord
	for i := range 100 {
		r := actions.RunRecord{ID: fmt.Sprint(i), Kind: "power.on", Status: actions.Succeeded}
		for j := range 240 {
			r.Steps = append(r.Steps, actions.StepRecord{Target: fleet.Target{Name: fmt.Sprintf("sw%03d", j)}, Acted: true, Status: actions.Succeeded, Ended: time.Now()})
		}
		runs = append(runs, r)
	}
	var book powerlog.Cache
	b.ReportAllocs()
	for b.Loop() {
		if len(book.Read(runs)) != 4*240 {
			b.Fatal("not the last four of every host")
		}
	}
}

func TestAClearedLogIsNotSavedOrClearedAgain(t *testing.T) {
	t.Parallel()
	r := newRig(t, t.TempDir(), 1, bmcstate.On)
	r.bmcs["sw001"].write(state{Power: bmcstate.On, Events: []bmc.Event{{ID: "2", Text: "fan 3 stopped"}, {ID: "1", Text: "fan 2 stopped"}}})
	plan := r.build(t, "clear-sel", nil, r.hosts()...)
	r.bmcs["sw001"].write(state{Power: bmcstate.On, Events: []bmc.Event{{ID: "2", Text: "door opened"}, {ID: "1", Text: "log cleared"}}})
	rec, err := r.env.Ledger.Run(t.Context(), r.run(t, plan).ID)
	if err != nil || rec.Status != actions.Succeeded || r.sent("sw001") != "" || len(rec.Steps[0].Log) > 0 {
		t.Errorf("%+v, sent %q: %v", rec, r.sent("sw001"), err)
	}
}

func TestANetworkBootWarns(t *testing.T) {
	t.Parallel()
	for act, now := range map[string]bmcstate.Power{"on": bmcstate.Off, "cycle": bmcstate.On, "reset": bmcstate.On, "restart": bmcstate.On} {
		r := newRig(t, t.TempDir(), 2, now)
		r.bmcs["sw002"].write(state{Power: now, Boot: bmc.Boot{Device: bmc.PXE, Persistent: true, PersistentKnown: true}})
		if got := said(r.build(t, act, nil, r.hosts()...).Findings); !strings.Contains(got, "warn boot sw002: may start an installer: its BMC is set to boot from pxe always") {
			t.Errorf("%s: %s", act, got)
		}
	}
}

func TestALogThatEndsInAPanicIsSavedRaw(t *testing.T) {
	t.Parallel()
	r := newRig(t, t.TempDir(), 1, bmcstate.On)
	r.bmcs["sw001"].write(state{Power: bmcstate.On, Events: []bmc.Event{{ID: "2", Text: "ry", Raw: "72 79"}}})
	plan := r.build(t, "clear-sel", nil, r.hosts()...)

	r.bmcs["sw001"].write(state{Power: bmcstate.On, Events: []bmc.Event{{ID: "2", Text: "Out of memory", Raw: "72 79"}, {ID: "1"}}})
	rec, err := r.env.Ledger.Run(t.Context(), r.run(t, plan).ID)
	if err != nil || r.sent("sw001") != "clear log" || !strings.Contains(fmt.Sprint(rec.Steps[0].Log), "Out of memory  raw: 72 79") {
		t.Errorf("got %+v, %v after %q; want the entry saved and cleared", rec.Steps, err, r.sent("sw001"))
	}
}

func TestRefusedLoginsAfterThePowerIsCut(t *testing.T) {
	t.Parallel()
	for _, recovers := range []bool{true, false} {
		r := newRig(t, t.TempDir(), 1, bmcstate.On)
		b := r.bmcs["sw001"]
		b.ways = []bmc.Way{{bmcstate.ForceOff, bmcstate.TurnOn}}
		p := r.build(t, "cycle", nil, r.hosts()...)

		retries := 0
		r.at = func(point, _ string) {
			if point == "after" && retries == 0 {
				b.silent = &fleet.Error{Trouble: bmcstate.WrongPassword, Why: "refused"}
			}
		}
		b.onRetry = func() {
			retries++
			if recovers {
				b.silent = nil
			}
		}

		rec := r.run(t, p)
		if retries != 1 || (rec.Status == actions.Succeeded) != recovers || rec.Steps[0].Saw != "" {
			t.Errorf("recovers %t: got %+v after %d more logins, want one, and no old reading", recovers, rec.Steps[0], retries)
		}

		store := watch.NewStore()
		store.Put(fleet.Reading{Source: "bmc/sw001", At: time.Now(), Err: silent("sw001")})
		problems := powerrules.Problems(&fleet.Fleet{Hosts: []fleet.Host{b.host}}, store.State(), powerlog.ListRequests([]actions.RunRecord{rec}), nil, time.Now())
		if isReported := problems[0].Text == "left off by a restart"; isReported == recovers {
			t.Errorf("recovers %t: got the problem %q", recovers, problems[0].Text)
		}
	}
}
