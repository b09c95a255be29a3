package installs

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"ringside/actions"
	"ringside/actions/power"
	"ringside/backends/bmc"
	"ringside/backends/fleet"
	"ringside/backends/install"
)

var overridden = actions.Approval{Confirmed: true, Reason: "test", Override: "test"}

// Promise (data): An install never erases a machine whose BMC reports another host's UUID or MAC address. No override changes that.
func TestAnotherMachineIsNotErased(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t, "", "", "", "")
		stranger := &bmc.Identity{MACs: []string{r.machines["h2"].mac()}}
		r.machines["h1"].reports = stranger
		plan, err := r.build(RunID, "h1", actions.Args{"erase": "h1"})
		r.must(err)
		if _, err := r.runner.Start(t.Context(), plan, overridden); !errors.Is(err, actions.ErrBlocked) || !strings.Contains(err.Error(), "listed as h2") {
			t.Errorf("%v: %+v", err, plan.Findings)
		}
		run := r.startInOrder(RunID, "h[2-4]")
		time.Sleep(time.Second)
		r.with("h3", func(m *machine) { m.reports = stranger })
		r.with("h4", func(m *machine) { m.reports = &bmc.Identity{} })
		if r.wait(run); r.machines["h2"].boots != 1 || r.machines["h3"].boots+r.machines["h4"].boots != 0 {
			t.Errorf("BMCs that changed while their hosts waited: %+v", r.ended(run).Steps)
		}
	})
}

func TestAnUnknownMachineNeedsAnOverride(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t, "")
		r.machines["h1"].reports = &bmc.Identity{}
		plan, err := r.build(RunID, "h1", actions.Args{})
		r.must(err)
		if _, err := r.runner.Start(t.Context(), plan, confirmed); !errors.Is(err, actions.ErrBlocked) {
			t.Fatal(err)
		}
		run, err := r.runner.Start(t.Context(), plan, overridden)
		r.must(err)
		time.Sleep(30 * time.Second)
		if r.restart()(run); r.wait(run) != actions.Succeeded { // it is past its erase, so it needs no override
			t.Errorf("%+v", r.ended(run).Steps)
		}
	})
}

func TestAReleaseDoesNotFollowItsNameToAnotherBMC(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t, "bmc")
		run := r.start(RunID, "h1", actions.Args{"erase": "h1"})
		r.wait(run)
		r.with("h1", func(m *machine) { m.fault = "" })
		r.env.Fleet.Hosts[0].BMC = &fleet.BMC{Address: "elsewhere"}
		if _, err := r.runner.Resume(t.Context(), run, confirmed); !errors.Is(err, actions.ErrBlocked) {
			t.Fatalf("the resume gave %v, want a block", err)
		}

		_, err := r.runner.Resume(t.Context(), run, overridden)
		if r.must(err); r.wait(run) != actions.Failed || r.machines["h1"].boots != 0 {
			t.Errorf("%+v", r.ended(run).Steps)
		}
	})
}

func TestTheConfigurationWithdrawsAWaitingHost(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t, "", "", "", "")
		edited := &fleet.Fleet{Hosts: slices.Clone(r.env.Fleet.Hosts[:3])}
		edited.Hosts[1].Tags, edited.Hosts[2].BMC = nil, &fleet.BMC{Address: "elsewhere"}
		r.set.Current = func(context.Context) (*fleet.Fleet, error) { return edited, nil }
		r.wait(r.start(RunID, "h[1-4]", actions.Args{}))
		for name, m := range r.machines {
			if (m.boots > 0) != (name == "h1") {
				t.Errorf("%d boots: %+v", m.boots, r.record(name))
			}
		}
	})
}

func TestARunningHostIsRetriedOnlyOnEvidence(t *testing.T) {
	for name, c := range map[string]struct {
		fault   string
		then    func(*machine)
		refused bool
	}{
		"it refuses SSH":      {"hang", func(*machine) {}, false},
		"SSH does not get in": {"hang", func(m *machine) { m.fault = "jump" }, true},
		"someone else lit it": {"legacy", func(m *machine) { m.fault, m.on = "", true }, true},
		"it is another machine": {"hang", func(m *machine) {
			m.reports = &bmc.Identity{MACs: []string{"52:54:00:00:00:99"}}
			m.must(os.WriteFile(m.set.Store.Profiles[0].Machines, []byte("h1 52:54:00:00:00:99\n"), 0o600))
		}, true},
	} {
		t.Run(name, func(t *testing.T) {
			bubble(t, func(t *testing.T) {
				r := newRig(t, c.fault)
				r.wait(r.start(RunID, "h1", actions.Args{}))
				r.with("h1", c.then)
				plan, err := r.build(RetryID, "h1", nil)
				if r.must(err); plan.Refused() != c.refused {
					t.Fatalf("%+v", plan.Findings)
				} else if c.refused {
					return
				}
				r.with("h1", func(m *machine) { m.fault = "jump" }) // while the plan awaits confirmation
				run, err := r.runner.Start(t.Context(), plan, confirmed)
				if r.must(err); r.wait(run) != actions.Failed || r.machines["h1"].boots != 1 {
					t.Errorf("%+v", r.record("h1"))
				}
			})
		})
	}
}

func TestAResumeLeavesARunningSystemOn(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t, "loop")
		run := r.start(RunID, "h1", actions.Args{})
		time.Sleep(10 * time.Second)
		resume := r.restart()
		time.Sleep(time.Minute)
		r.with("h1", func(m *machine) { m.up = true })
		if resume(run); r.wait(run) != actions.Succeeded || !r.machines["h1"].on || !r.record("h1").Used {
			t.Errorf("%+v", r.record("h1"))
		}
	})
}

func TestInterruptedTestsAreRed(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t, "")
		r.machines["h1"].exit = 124
		if r.wait(r.start(RunID, "h1", actions.Args{})); r.record("h1").State(false) != install.Stuck || r.record("h1").Stage != install.Tests {
			t.Errorf("%+v", r.record("h1"))
		}
	})
}

// notes is what the accounts of a test share.
type notes struct {
	sync.Map
	broken error
}

func (n *notes) Write(_ context.Context, ids []string, text []byte) error {
	n.Store(ids[0], text)
	return nil
}

func (n *notes) Read(_ context.Context, ids []string) ([]byte, error) {
	v, _ := n.Load(ids[0])
	text, _ := v.([]byte)
	return text, n.broken
}

func TestAnotherAccountSeesWhatProtectsADisk(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r, other := newRig(t, "", "cable", "late", ""), newRig(t, "", "", "hang", "")
		r.set.Store.Notes = new(notes)
		other.set.Store.Notes = r.set.Store.Notes
		r.wait(r.start(RunID, "h[1-3]", actions.Args{}))
		time.Sleep(time.Hour)
		r.record("h3") // sees the late report
		r.machines["h4"].slow = 3 * time.Second
		r.start(RunID, "h4", actions.Args{})
		time.Sleep(time.Second)
		r.restart()
		for host, refused := range map[string]bool{"h1": true, "h2": false, "h3": true, "h4": true} {
			if plan, err := other.build(RunID, host, actions.Args{}); err != nil || plan.Refused() != refused {
				t.Errorf("%s: %+v, %v", host, plan, err)
			}
		}
		on := planToPowerOn("h4")
		if Guards(func() *Set { return other.set })[1].Check(t.Context(), other.env, on).Findings == nil {
			t.Error("it may power on a host that is set to boot from the network")
		}
		other.wait(other.start(RunID, "h3", actions.Args{"erase": "h3"}))
		if plan, err := other.build(RetryID, "h3", nil); err != nil || plan.Refused() {
			t.Errorf("the system that it erased still counts: %+v, %v", plan, err)
		}
	})
}

func TestAnotherMachineIsNotSwitched(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t, "", "", "", "silent")
		r.machines["h2"].reports, r.machines["h3"].reports = &bmc.Identity{MACs: []string{r.machines["h1"].mac()}}, &bmc.Identity{}
		for host, want := range map[string][]actions.Level{"h1": nil, "h2": {actions.Block}, "h3": {actions.Note}, "h4": {actions.Warn}} {
			plan := planToPowerOn(host)
			a := identityGuard(func() *Set { return r.set }).Check(t.Context(), r.env, plan)
			if !slices.EqualFunc(a.Findings, want, func(f actions.Finding, l actions.Level) bool { return f.Level == l }) || (a.Checks != nil) != (want == nil) {
				t.Errorf("%s: %+v", host, a)
			}
		}
	})
}

func TestAnUnknownGUIDProvesNothing(t *testing.T) {
	bubble(t, func(t *testing.T) {
		const own, others, odd = "4c4c4544-0042-3510-8052-000000000001", "4c4c4544-0042-3510-8052-000000000002", "31303043-534d-c40c-7a11-22ee00000000"
		r := newRig(t, "", "")
		r.set.Store.Learnt.Learn(r.env.Fleet.Hosts[0], own, nil)
		r.set.Store.Learnt.Learn(r.env.Fleet.Hosts[1], others, nil)
		blocksSwitch := func(guid string) bool {
			r.machines["h1"].reports = &bmc.Identity{UUID: guid, IsGUID: true}
			found := identityGuard(func() *Set { return r.set }).Check(t.Context(), r.env, planToPowerOn("h1")).Findings
			return slices.ContainsFunc(found, func(f actions.Finding) bool { return f.Level == actions.Block })
		}

		if !blocksSwitch(others) || blocksSwitch(odd) {
			t.Error("want a block only for another host's GUID")
		}
		plan, err := r.build(RunID, "h1", actions.Args{"erase": "h1"})
		r.must(err)
		if said := fmt.Sprint(plan.Findings); !plan.Blocked() || !strings.Contains(said, "power pin") {
			t.Errorf("an erase: got %s, want a block with a lasting way on", said)
		}
		if blocksSwitch(own) || !blocksSwitch(odd) {
			t.Error("want a block for a GUID that differs from one that has matched")
		}
	})
}

func TestBothProtocolsIdentifyAMachine(t *testing.T) {
	const own, others, odd = "4c4c4544-0042-3510-8052-000000000001", "4c4c4544-0042-3510-8052-000000000002", "31303043-534d-c40c-7a11-22ee00000000"
	for name, c := range map[string]struct {
		said bmc.Identity
		want []actions.Level
	}{
		"an unknown UUID from Redfish":      {bmc.Identity{UUID: odd, GUID: odd, MakesUpGUID: true}, []actions.Level{actions.Block}},
		"an unknown GUID alone":             {bmc.Identity{UUID: odd, IsGUID: true}, []actions.Level{actions.Warn}},
		"a made-up GUID alone":              {bmc.Identity{UUID: odd, IsGUID: true, MakesUpGUID: true}, []actions.Level{actions.Note}},
		"its own UUID, and an odd GUID":     {bmc.Identity{UUID: own, GUID: odd}, nil},
		"its own UUID, and another's GUID":  {bmc.Identity{UUID: own, GUID: others}, []actions.Level{actions.Block}},
		"its own GUID, and an unknown port": {bmc.Identity{MACs: []string{"3c:ec:ef:00:00:99"}, GUID: own}, nil},
	} {
		t.Run(name, func(t *testing.T) {
			bubble(t, func(t *testing.T) {
				r := newRig(t, "", "")
				r.set.Store.Learnt.Learn(r.env.Fleet.Hosts[0], own, nil)
				r.set.Store.Learnt.Learn(r.env.Fleet.Hosts[1], others, nil)
				r.machines["h1"].reports = &c.said

				found := identityGuard(func() *Set { return r.set }).Check(t.Context(), r.env, planToPowerOn("h1")).Findings
				if !slices.EqualFunc(found, c.want, func(f actions.Finding, l actions.Level) bool { return f.Level == l }) {
					t.Errorf("got %+v, want the levels %v", found, c.want)
				}
			})
		})
	}
}

func TestUnreadNotesAreNotChecked(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t, "")
		r.set.Store.Notes = &notes{broken: errors.New("timed out")}
		plan, err := r.build(RunID, "h1", actions.Args{})
		r.must(err)
		if _, err := r.runner.Start(t.Context(), plan, confirmed); !errors.Is(err, actions.ErrBlocked) ||
			!slices.ContainsFunc(plan.Findings, func(f actions.Finding) bool { return f.Unchecked && f.ID() == "empty/notes-unread" }) {
			t.Fatalf("%v: %+v", err, plan.Findings)
		}
		run, err := r.runner.Start(t.Context(), plan, overridden)
		if r.must(err); r.wait(run) != actions.Succeeded {
			t.Errorf("%+v", r.ended(run).Steps)
		}
	})
}

// Promise (data): A plan that erases a host or switches its power is blocked if the BMC reports another machine than the host did over SSH.
func TestAnIdentityLearntOverSSH(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t, "", "", "", "", "")
		uuid := func(n int) string { return fmt.Sprintf("4c4c4544-0042-3510-8052-%012d", n) }
		for i, h := range r.env.Fleet.Hosts[:4] {
			r.set.Store.Learnt.Learn(h, uuid(i+1), nil)
		}
		r.set.Reread = func(_ context.Context, host string) {
			if host == "h4" { // it is up, with a new board
				r.set.Store.Learnt.Learn(r.env.Fleet.Hosts[3], uuid(14), nil)
			}
		}
		cases := []struct {
			host            string
			bmc             int
			erase, switches []actions.Level
		}{
			{"h1", 1, nil, nil},
			{"h2", 1, []actions.Level{actions.Block}, []actions.Level{actions.Block}},
			{"h3", 13, []actions.Level{actions.Block}, []actions.Level{actions.Block}},
			{"h4", 14, nil, nil},
			{"h5", 5, []actions.Level{actions.Block}, []actions.Level{actions.Note}},
		}
		levels := func(findings []actions.Finding) (out []actions.Level) {
			for _, f := range findings {
				if f.Guard == "identity" {
					out = append(out, f.Level)
				}
			}
			return out
		}
		for _, c := range cases {
			r.machines[c.host].reports = &bmc.Identity{UUID: uuid(c.bmc)}
			plan, err := r.build(RunID, c.host, actions.Args{})
			if r.must(err); !slices.Equal(levels(plan.Findings), c.erase) {
				t.Errorf("erase %s: %+v", c.host, plan.Findings)
			}
		}
		r.set.Store.Profiles = nil
		for _, c := range cases {
			if a := r.set.switched(t.Context(), r.env, []fleet.Target{{Name: c.host}}); !slices.Equal(levels(a.Findings), c.switches) {
				t.Errorf("switch %s: %+v", c.host, a)
			}
		}
	})
}

// h3 is listed, but not in the run. It boots from the network while h1 stays silent.
func TestAnOutsiderStopsAnUnprovenRun(t *testing.T) {
	for name, c := range map[string]struct {
		proven, leased bool
		missing        string
	}{
		"unproven":       {false, true, "another host booted instead"},
		"proven":         {true, true, "its firmware got no address within 1 min"},
		"a bare request": {false, false, "its firmware got no address within 1 min"},
	} {
		t.Run(name, func(t *testing.T) {
			bubble(t, func(t *testing.T) {
				r := newRig(t, "cable", "cable", "")
				if !c.proven {
					r.machines["h1"].reports, r.machines["h2"].reports = &bmc.Identity{}, &bmc.Identity{}
				}
				plan, err := r.build(RunID, "h[1-2]", actions.Args{"wave": "1"})
				r.must(err)
				run, err := r.runner.Start(t.Context(), plan, overridden)
				r.must(err)
				time.Sleep(5 * time.Second)
				first, second := "h1", "h2"
				if r.record(first).Began.IsZero() {
					first, second = second, first
				}
				mac := r.machines["h3"].mac()
				lines := `10.0.0.3 - - [01/Jan/2000:00:00:05 +0000] "GET /vmlinuz?mac=` + mac + ` HTTP/1.1" 200 1` + "\n"
				if c.leased {
					lines = "Jan  1 00:00:05 dnsmasq-dhcp[1]: DHCPACK(br0) 10.0.0.3 " + mac + "\n" + lines
				}
				r.must(os.WriteFile(r.log, []byte(lines), 0o600))
				r.wait(run)
				got, m := r.record(first), r.machines[first]
				if got.Missing != c.missing || strings.HasPrefix(got.Cause, "h3 requested") != c.leased || !m.on || m.device == bmc.PXE {
					t.Errorf("%+v, on: %t, boots from %s", got, m.on, m.device)
				}
				if stopped := !r.machines[second].on; stopped != (name == "unproven") {
					t.Errorf("%+v", r.record(second))
				}
			})
		})
	}
}

func TestOnlyStagesThatRanAreLogged(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t, "", "")
		p := r.set.Store.Profiles[0]
		p.Tests = ""
		for i, host := range []string{"h1", "h2"} {
			log := fmt.Sprint(r.ended(r.start(RunID, host, actions.Args{})).Steps)
			if strings.Contains(log, "passed tests") || strings.Contains(log, "passed change") != (i == 0) || !strings.Contains(log, "passed SSH") {
				t.Errorf("change %q: %s", p.Change, log)
			}
			p.Change = ""
		}
	})
}

func planToPowerOn(host string) *actions.Plan {
	t := fleet.Target{Kind: fleet.KindHost, Name: host}
	return &actions.Plan{Steps: []actions.Step{{Effects: []actions.Effect{{Verb: actions.Starts, Target: t, Detail: power.Switched(t)}}}}}
}

func TestAForgottenTagErasesNoUsedHost(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t, "hang", "cable", "")
		for _, h := range r.env.Fleet.Hosts[:2] {
			r.set.Store.Learnt.Learn(h, "", []string{r.machines[h.Name].mac()})
		}
		expectRefused := func(action string, want map[string]bool) {
			t.Helper()
			for host, refused := range want {
				plan, err := r.build(action, host, actions.Args{})
				if r.must(err); plan.Refused() != refused {
					t.Errorf("%s %s: got %+v, want refused %v", action, host, plan.Findings, refused)
				}
			}
		}

		expectRefused(RunID, map[string]bool{"h1": true, "h2": true, "h3": false})
		r.wait(r.start(RunID, "h[1-2]", actions.Args{"erase": "h[1-2]"}))
		expectRefused(RetryID, map[string]bool{"h1": false, "h2": true}) // no installer has reached h2
	})
}
