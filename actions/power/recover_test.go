package power_test

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"ringside/actions"
	"ringside/actions/monitoring/rules/powerrules"
	"ringside/actions/power"
	"ringside/actions/problem"
	"ringside/actions/reading/powerlog"
	"ringside/backends/bmc"
	"ringside/backends/bmc/bmcstate"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/ssh"
	"ringside/backends/ssh/survey"
	"ringside/backends/watch"
)

func TestRecovery(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newSystems(t, 2)
		r.bmcs["sw001"].system.trouble = ssh.Mute
		rec := r.run(t, r.build(t, power.RecoverID, actions.Args{"nmi": "true", "dump-time": "5s"}, r.hosts("sw001")...))
		if took := rec.Ended.Sub(rec.Created); rec.Status != actions.Succeeded || r.sent("sw001") != "NMI, cycle" || took < 2*bootTime {
			t.Fatalf("%s (%s) after %q and %v; want it done once the daemon runs", rec.Status, rec.Error, r.sent("sw001"), took)
		}

		stored, err := r.env.Ledger.Run(t.Context(), rec.ID)
		if err != nil {
			t.Fatal(err)
		}
		log := stored.Steps[0].Log
		screen, err := os.ReadFile(log[len(log)-1])
		if !slices.Contains(log, "soft lockup") || !strings.Contains(fmt.Sprint(log), "55 C") || string(screen) != "\x89PNG" {
			t.Errorf("the evidence is %q with the screen %q, %v; want console, sensors and screen", log, screen, err)
		}
	})
}

func TestCuttingAStartingHostWarns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newSystems(t, 2)
		r.bmcs["sw001"].system.trouble = ssh.Unreachable
		for _, b := range r.bmcs {
			b.starting = time.Now().Add(-2 * time.Minute)
		}

		for _, action := range []string{"force", "cycle", "reset", "off", power.RecoverID} {
			found := r.build(t, action, actions.Args{}, r.hosts("sw001")...).Findings
			if !actions.HasFinding(found, "starting/interrupted") || actions.HasFinding(found, "hung/hung") {
				t.Errorf("%s: got %s, want it called starting, and not hung", action, said(found))
			}
		}
		if found := r.build(t, "cycle", actions.Args{}, r.hosts("sw002")...).Findings; actions.HasFinding(found, "starting/interrupted") {
			t.Errorf("a host that answers: got %s, want no such warning", said(found))
		}
	})
}

// Promise (consent): A recovery is blocked for a host that answers over SSH or is only cut off, and spares one that answers again.
func TestRecoverySparesALivingHost(t *testing.T) {
	for _, c := range []struct {
		own, neighbour fleet.Trouble
		reached        bool
		want           string
	}{
		{"", "", false, "hung/alive"},
		{ssh.Denied, "", false, "hung/alive"},
		{ssh.Unreachable, "", true, "hung/path"},
		{ssh.Unreachable, ssh.Unreachable, false, "hung/path"},
		{ssh.Unreachable, "", false, "hung/down"},
		{ssh.Mute, ssh.Unreachable, false, "hung/down"},
	} {
		synctest.Test(t, func(t *testing.T) {
			r := newSystems(t, 2)
			own, neighbour := r.bmcs["sw001"].system, r.bmcs["sw002"].system
			own.trouble, own.heals = c.own, time.Now().Add(time.Second)
			neighbour.trouble, neighbour.reachesOthers = c.neighbour, c.reached

			p := r.build(t, power.RecoverID, nil, r.hosts("sw001")...)
			if p.Findings[0].ID() != c.want || p.Blocked() == (c.want == "hung/down") {
				t.Fatalf("%+v: got %s", c, said(p.Findings))
			}
			if p.Blocked() {
				return
			}
			if rec := r.run(t, p); r.sent("sw001") != "" {
				t.Errorf("%+v: %s after %q; want nothing sent", c, rec.Status, r.sent("sw001"))
			}
		})
	}
}

func TestHungNeedsAWorkingWay(t *testing.T) {
	for _, c := range []struct {
		own, others fleet.Trouble
		way         ssh.Way
		want        string
	}{
		{ssh.Unreachable, "", ssh.Way{Via: "gate", Broken: true}, "hung/path"},
		{ssh.Denied, "", ssh.Way{Via: "gate", Broken: true}, "hung/path"},
		{ssh.Unreachable, "", ssh.Way{Via: "gate", Unproven: true}, "hung/path"},
		{ssh.Unreachable, ssh.Unreachable, ssh.Way{}, "hung/path"},
		{ssh.Mute, ssh.Mute, ssh.Way{}, "hung/path"},
		{ssh.Refused, "", ssh.Way{}, "hung/partly"},
		{ssh.Slow, "", ssh.Way{}, "hung/partly"},
		{ssh.Unreachable, ssh.Slow, ssh.Way{}, "hung/hung"},
	} {
		synctest.Test(t, func(t *testing.T) {
			r := newSystems(t, 3)
			for _, b := range r.bmcs {
				b.system.trouble = c.others
			}
			r.bmcs["sw001"].system.trouble = c.own
			r.bmcs["sw001"].system.way = c.way

			console := watch.NewStore()
			console.Put(fleet.Reading{Source: "ssh/sw001", At: time.Now(), Err: &fleet.Error{Trouble: ssh.Mute}})
			console.Put(fleet.Reading{Source: "ssh/sw002", At: time.Now(), Facts: &survey.Facts{}})
			for view, store := range map[string]*watch.Store{"console": console, "command line": watch.NewStore()} {
				r.env.State = store.State
				if p := r.build(t, power.RecoverID, nil, r.hosts("sw001")...); !actions.HasFinding(p.Findings, c.want) {
					t.Errorf("%s, %+v: got %s", view, c, said(p.Findings))
				}
			}
		})
	}
}

func TestRecoveryStopsIfTheJumpHostFails(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newSystems(t, 1)
		r.bmcs["sw001"].system.trouble = ssh.Mute
		p := r.build(t, power.RecoverID, nil, r.hosts("sw001")...)

		r.bmcs["sw001"].system.way = ssh.Way{Via: "gate", Broken: true}
		if rec := r.run(t, p); r.sent("sw001") != "" {
			t.Errorf("%s after %q; want nothing sent", rec.Status, r.sent("sw001"))
		}
	})
}

func TestABusyHostIsNotTakenForHung(t *testing.T) {
	for login, want := range map[time.Duration]string{4 * time.Second: "hung/alive", time.Hour: "hung/partly"} {
		synctest.Test(t, func(t *testing.T) {
			r := newSystems(t, 1)
			r.bmcs["sw001"].system.loginTakes = login
			r.fleet.Engines = []fleet.Engine{{Name: "e", Host: "sw001"}}
			store := watch.NewStore()
			store.Put(fleet.Reading{Source: "docker/e", At: time.Now(), Facts: &docker.Facts{Engine: "e"}})
			r.env.State = store.State

			if p := r.build(t, power.RecoverID, nil, r.hosts("sw001")...); !actions.HasFinding(p.Findings, want) {
				t.Errorf("with a login of %v: got %s, want %s", login, said(p.Findings), want)
			}
		})
	}
}

func TestWaitingForWhatAHostCarried(t *testing.T) {
	for _, c := range []struct {
		act       string
		setUp     func(*system)
		status    actions.Status
		sent, saw string
	}{
		{"cycle", func(*system) {}, actions.Succeeded, "cycle", ""},
		{"cycle", func(s *system) { s.daemonFails = true }, actions.Interrupted, "cycle", "unit nginx has failed (exit-code)"},
		{"cycle", func(s *system) { s.trouble, s.afterBoot = ssh.Mute, ssh.Denied }, actions.Interrupted, "cycle", "access to SSH fails: " + string(ssh.Denied)},
		{"cycle", func(s *system) { s.daemonFails, s.trouble = true, ssh.Mute }, actions.Sent, "cycle", ""},
		{"reset", func(s *system) { s.mute = true }, actions.Succeeded, "reset", ""},
		{"reset", func(s *system) { s.mute, s.deaf = true, true }, actions.Interrupted, "reset", "access to SSH shows that the host has not restarted"},
		{power.RebootID, func(s *system) { s.host.BMC = nil }, actions.Succeeded, "reboot", ""},
		{power.RebootID, func(s *system) { s.notRoot = true }, actions.Succeeded, "restart", ""},
		{power.RebootID, func(s *system) { s.inhibited = true }, actions.Failed, "", ""},
		{power.RebootID, func(s *system) { s.notRoot, s.host.BMC = true, nil }, actions.Failed, "", ""},
	} {
		synctest.Test(t, func(t *testing.T) {
			r := newSystems(t, 1)
			c.setUp(r.bmcs["sw001"].system)
			rec := r.run(t, r.build(t, c.act, actions.Args{"wait": "2m"}, r.hosts()...))
			if rec.Status != c.status || r.sent("sw001") != c.sent || rec.Steps[1].Saw != c.saw {
				t.Errorf("got %s (%s) after %q, seeing %q; want %+v", rec.Status, rec.Error, r.sent("sw001"), rec.Steps[1].Saw, c)
			}
		})
	}
}

// Promise (way back): A host that a restart has left off is a critical problem, and a resume turns it on.
func TestARestartOwesARunningHost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newSlowRack(t, 1)
		rec := r.run(t, r.build(t, "restart", actions.Args{"timeout": "15s"}, r.hosts()...))
		if next, _ := r.reg.Next(rec); next.Action != "power.cycle" {
			t.Errorf("offered %+v, want a power cycle", next)
		}

		time.Sleep(time.Minute)
		r.bmcs["sw001"].write(state{Power: bmcstate.Off})
		store := watch.NewStore()
		store.Put(fleet.Reading{Source: "bmc/sw001", At: time.Now(), Facts: &bmcstate.Facts{Power: bmcstate.Off}})
		problems := powerrules.Problems(r.fleet, store.State(), powerlog.ListRequests([]actions.RunRecord{rec}), nil, time.Now())
		if len(problems) != 1 || problems[0].Severity != problem.Critical || problems[0].Advice.String() != "ringside power on sw001" {
			t.Errorf("got %+v, want one critical problem that offers to turn it on", problems)
		}

		id, err := r.Resume(t.Context(), rec.ID, confirmed)
		if rec := r.ended(t, id, err); rec.Status != actions.Succeeded || r.sent("sw001") != "soft, on" {
			t.Errorf("the resume is %s (%s) after %q; want only the power-on", rec.Status, rec.Error, r.sent("sw001"))
		}
	})
}

func TestAResumeTurnsOnAHostThatGoesOffMeanwhile(t *testing.T) {
	rebootsThroughItsBMC := func(t *testing.T, hosts int) *rig {
		r := newSystems(t, hosts)
		for _, b := range r.bmcs {
			b.system.notRoot = true
			b.never, b.mute, b.ways = true, true, []bmc.Way{{bmcstate.SoftOff, bmcstate.TurnOn}}
		}
		return r
	}

	for act, newHosts := range map[string]func(*testing.T, int) *rig{"restart": newSlowRack, power.RebootID: rebootsThroughItsBMC} {
		synctest.Test(t, func(t *testing.T) {
			r := newHosts(t, 1)
			rec := r.run(t, r.build(t, act, actions.Args{"timeout": "15s"}, r.hosts()...))

			stillOn := slices.Repeat([]bmcstate.Power{bmcstate.On}, 4) // more looks than the plan takes
			r.bmcs["sw001"].write(state{Power: bmcstate.On, Next: append(stillOn, bmcstate.Off)})

			id, err := r.Resume(t.Context(), rec.ID, confirmed)
			if rec := r.ended(t, id, err); rec.Status != actions.Succeeded || r.sent("sw001") != "soft, on" {
				t.Errorf("%s: the resume is %s (%s) after %q; want only the power-on", act, rec.Status, rec.Error, r.sent("sw001"))
			}
		})
	}
}

func TestAResumeSaysWhyItCannotReadThePower(t *testing.T) {
	for _, isUnreadable := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			r := newSlowRack(t, 1)
			rec := r.run(t, r.build(t, "restart", actions.Args{"timeout": "15s"}, r.hosts()...))
			r.bmcs["sw001"].unknown = isUnreadable

			id, err := r.Resume(t.Context(), rec.ID, confirmed)
			got := r.ended(t, id, err).Steps[0].Error

			givesCause := strings.Contains(got, "Ringside could not check: the BMC does not report the power state")
			if !strings.Contains(got, "not repeated") || givesCause != isUnreadable || r.sent("sw001") != "soft" {
				t.Errorf("unreadable %v: got %q after %q", isUnreadable, got, r.sent("sw001"))
			}
		})
	}
}

func TestACycleEndsAStuckShutdown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, t.TempDir(), 1, bmcstate.TurningOff)
		if rec := r.run(t, r.build(t, "cycle", nil, r.hosts()...)); rec.Status != actions.Succeeded || r.sent("sw001") != "off, on" {
			t.Errorf("%s (%s) after %q, want off and on", rec.Status, rec.Error, r.sent("sw001"))
		}
	})
}

func TestOnlyAForgottenBootOverrideWarns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, t.TempDir(), 2, bmcstate.Off)
		r.bmcs["sw001"].write(state{Power: bmcstate.Off, Boot: bmc.Boot{Device: "uefihttp", Persistent: true}})
		r.run(t, r.build(t, "boot", actions.Args{"device": "pxe"}, r.hosts("sw002")...))

		got := said(r.build(t, "on", nil, r.hosts()...).Findings)
		if !strings.Contains(got, "warn boot sw001") || !strings.Contains(got, "note boot sw002") {
			t.Errorf("got %s; want a warning for sw001 and a note for sw002", got)
		}
	})
}

func TestBootingAnImage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newSystems(t, 1)
		args := actions.Args{"image": "http://192.0.2.1/a.iso", "boot": "true", "eject": "true", "wait": "2m"}
		rec := r.run(t, r.build(t, "media", args, r.hosts()...))
		if want := "media http://192.0.2.1/a.iso, boot cdrom, cycle, media none"; rec.Status != actions.Sent || r.sent("sw001") != want {
			t.Errorf("%s (%s) after %q, want %q", rec.Status, rec.Error, r.sent("sw001"), want)
		}

		r.bmcs["sw001"].write(state{Power: bmcstate.On, Image: "other.iso"})
		for image, want := range map[string]string{"http://192.0.2.1/a.iso": "eject it first", "http://me:hunter2@192.0.2.1/a.iso": "no login"} {
			_, err := r.reg.Build(t.Context(), r.env, "power.media", r.hosts(), actions.Args{"image": image})
			if got := fmt.Sprint(err); !strings.Contains(got, want) || strings.Contains(got, "hunter2") {
				t.Errorf("%s: got %s, want %q", image, got, want)
			}
		}
	})
}

// Promise (gate): A restart that waits leaves the next wave alone if a host does not come back, even if another host was silent.
func TestADeadHostStopsARollingRestart(t *testing.T) {
	for maxFailures, wantSent := range map[string]string{"": "", "3": "cycle"} {
		synctest.Test(t, func(t *testing.T) {
			r := newSystems(t, 3)
			r.bmcs["sw002"].system.daemonFails = true
			r.bmcs["sw003"].system.trouble = ssh.Mute
			args := actions.Args{"wait": "2m", "wave": "1"}
			if maxFailures != "" {
				args["max-failures"] = maxFailures
			}

			rec := r.run(t, r.build(t, "cycle", args, r.hosts()...))
			if got := r.sent("sw003"); got != wantSent || rec.Status == actions.Succeeded {
				t.Errorf("--max-failures %q: %s after %q to the last host; want no success after %q", maxFailures, rec.Status, got, wantSent)
			}

			delete(args, "max-failures")
			second := r.run(t, r.build(t, "cycle", args, r.hosts()...))
			if first := second.Steps[0].Target.Name; first != "sw002" || !second.PausedForLosses() || r.sent("sw001") != "cycle" {
				t.Errorf("the second attempt began with %s, and is %s (%s); want it paused at sw002", first, second.Status, second.Error)
			}
		})
	}
}
