package installs

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"ringside/actions"
	"ringside/actions/reading/powerlog"
	"ringside/backends/bmc"
	"ringside/backends/bmc/bmcstate"
	"ringside/backends/install"
)

func bubble(t *testing.T, f func(*testing.T)) {
	t.Parallel()
	synctest.Test(t, f)
}

func TestEachBrokenLinkIsNamed(t *testing.T) {
	cases := [][2]string{
		{"", "done: "}, {"colleague", "done: "}, {"lost", "done: "},
		{"legacy", "power: its BMC keeps a boot mode"}, {"silent", "power: its BMC does not answer"}, {"bmc", "power: its BMC received the command, but"},
		{"cable", "DHCP: the logs have no DHCP request"}, {"dhcp", "DHCP: the DHCP server received its request, but offered no address: ignored"}, {"disk", "DHCP: an operating system has asked"},
		{"bootfile", "kernel: it has an address, but the logs have no request"}, {"kernel", "kernel: the server returned 404 for the kernel"},
		{"vlan", "answer file: the cause is unknown"}, {"initrd", "answer file: its kernel panicked without a root"}, {"answer", "answer file: the server returned 404"},
		{"frozen", "answer file: the cause is unknown: its last request in the logs was for vmlinuz"}, {"route", "answer file: the cause is unknown"},
		{"hang", "install: the cause is unknown: it has its answer file"}, {"loop", "install: it started to reinstall itself"},
		{"ssh", "SSH: SSH fails: connection refused"}, {"unmarked", "SSH: it has no marker"}, {"environment", "SSH: marker says production, should be verification"}, {"sticky", "SSH: its BMC is still set to boot from the network"},
		{"ignored", "DHCP: a system answers SSH"}, {"localboot", "kernel: a system answers SSH"}, {"bios", "kernel: it was sent pxelinux.0, a loader for BIOS"},
		{"grub", "kernel: the server returned 404 for grubx64.efi"}, {"unmatched", "answer file: its installer has reported, but no request matched answers: /ks/"},
		{"moved", "SSH: it has leased 10.7.0.1 since its report, but SSH goes to 10.1.0."}, {"poweroff", "SSH: it is powered off"},
		{"static", "done: "},
		{"tests", "tests: 2 planned, 1 passed, 1 not run"},
	}
	bubble(t, func(t *testing.T) {
		var faults []string
		for _, c := range cases {
			faults = append(faults, c[0])
		}
		r := newRig(t, faults...)
		run := r.start(RunID, fmt.Sprintf("h[1-%d]", len(cases)), actions.Args{})
		r.wait(run)
		rec, err := r.env.Ledger.Run(t.Context(), run)
		r.must(err)
		for i, c := range cases {
			m := r.machines[fmt.Sprint("h", i+1)]
			x := r.record(m.name)
			if got := x.Stage.String() + ": " + x.Cause; !strings.HasPrefix(got, c[1]) || (rec.Steps[i].Status == actions.Succeeded) != (x.Stage == install.Done) {
				t.Errorf("%s: %s: %s", c[0], rec.Steps[i].Status, got)
			}
			if took := rec.Steps[i].Ended.Sub(x.Since); strings.Contains(x.Missing, "within") && (took < time.Minute || took > time.Minute+5*time.Second) {
				t.Errorf("%s was named after %v on the bubble's clock", c[0], took)
			}
			if m.boots > 1 || m.device == bmc.PXE && c[0] != "sticky" || x.Armed != (m.device == bmc.PXE) || (m.changes == 1) != (x.Stage > install.Change) || c[0] == "loop" && m.on || (x.Deaf != "") != (c[0] == "colleague") {
				t.Errorf("%s: %d boots, device %s, %d changes, on: %v, console: %q", c[0], m.boots, m.device, m.changes, m.on, x.Deaf)
			}
		}
	})
}

func TestTooFewTestsAreRed(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t, "")
		r.set.Store.Profiles[0].TestsAtLeast = 3
		r.wait(r.start(RunID, "h1", actions.Args{}))
		if got, want := r.record("h1").Cause, "expected at least 3 tests, found 2"; got != want {
			t.Errorf("the cause is %q, want %q", got, want)
		}
	})
}

func TestASlowBMCDoesNotDelayTheVerdict(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t, "cable")
		r.machines["h1"].slow = 20 * time.Second
		run := r.start(RunID, "h1", actions.Args{})
		time.Sleep(20*time.Second + time.Minute + 5*time.Second)
		if !r.record("h1").Stuck() {
			t.Error("no verdict 5 s after the limit")
		}
		if r.wait(run); r.machines["h1"].device == bmc.PXE {
			t.Error("it would still boot from the network")
		}
	})
}

// The log still shows the loop, but the operator has fixed it.
func TestAnOldLoopDoesNotCutThePowerAgain(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t, "loop")
		r.wait(r.start(RunID, "h1", actions.Args{}))
		time.Sleep(time.Minute)
		r.with("h1", func(m *machine) { m.on, m.up = true, true })
		if status := r.wait(r.start(SkipID, "h1", nil)); status != actions.Succeeded || !r.machines["h1"].on {
			t.Errorf("%s: %+v", status, r.record("h1"))
		}
	})
}

func TestWavesAndBudget(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t, "", "", "", "", "")
		if status := r.wait(r.start(RunID, "h[1-5]", actions.Args{"wave": "2"})); status != actions.Succeeded || r.most != 2 {
			t.Errorf("%s, with %d hosts booting at once", status, r.most)
		}
		r = newRig(t, "cable", "cable", "cable", "cable")
		if r.wait(r.start(RunID, "h[1-4]", actions.Args{"wave": "1", "max-failures": "2"})); r.booting != 2 {
			t.Errorf("%d hosts were powered on", r.booting)
		}
	})
}

func TestTestsAreCountedAsTheyArrive(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t, "")
		run := r.start(RunID, "h1", actions.Args{})
		for r.record("h1").Stage < install.Tests {
			time.Sleep(time.Second)
		}
		time.Sleep(2 * time.Second)
		if seen := r.record("h1").Seen; seen != "1 test so far, 0 failed" || r.wait(run) != actions.Succeeded {
			t.Error(seen)
		}
	})
}

func TestProbesAreTests(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t, "")
		r.set.Store.Profiles[0].Probes = "tokyo"
		if _, err := r.build(RunID, "h1", actions.Args{}); err == nil {
			t.Error("an unknown cluster was accepted")
		}
		r.set.Store.Profiles[0].Probes = ""
		run, failed := r.start(RunID, "h1", actions.Args{}), "2 nodes have not\nok 2 replicated"
		synctest.Wait()
		r.set.Store.Profiles[0].Probes = "tokyo"
		r.set.Probes = func(context.Context, string) []Probe { return []Probe{{Name: "write"}, {"settled # TODO", failed}} }
		if r.wait(run); !strings.HasPrefix(r.record("h1").Cause, "2 planned, 1 passed, 1 failed; first: 2 settled") {
			t.Errorf("%+v", r.record("h1"))
		}
		failed = ""
		if r.wait(r.start(RetryID, "h1", nil)); fmt.Sprint(r.record("h1").Tests) != "[2 planned, 2 passed (exit code 0) 2 planned, 2 passed (Swift tokyo)]" {
			t.Errorf("%+v", r.record("h1"))
		}
	})
}

func TestRetrySkipAside(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t, "kernel", "tests", "tests", "environment", "hang")
		r.set.Store.Profiles[0].Limits[install.Installed] = 5 * time.Minute
		first := r.start(RunID, "h[1-5]", actions.Args{})
		time.Sleep(2 * time.Minute) // h5 keeps the run, and its locks, alive
		r.with("h1", func(m *machine) { m.fault = "" })
		r.with("h2", func(m *machine) { m.fault = "" })
		for _, refused := range [][3]string{{RetryID, "h5", "is being installed"}, {SkipID, "h4", "cannot be skipped"}} {
			if _, err := r.build(refused[0], refused[1], nil); err == nil || !strings.Contains(err.Error(), refused[2]) {
				t.Errorf("%s: %v", refused, err)
			}
		}
		if asks := powerlog.ListRequests([]actions.RunRecord{r.ended(r.start(RetryID, "h[1-2]", nil))}); len(asks) != 2 || asks[0].Want != bmcstate.On || !asks[0].Installs {
			t.Errorf("powering on would look unexpected: %+v", asks)
		}
		skip := r.ended(r.start(SkipID, "h3", nil))
		if said := fmt.Sprint(skip.Findings, skip.Steps[0].Output); !strings.Contains(said, `"tests", which has not passed`) || !strings.Contains(said, "[skipped tests]") {
			t.Errorf("the skip says %s", said)
		}
		r.wait(r.start(AsideID, "h4", nil))
		r.runner.Cancel(first)
		r.wait(first)
		got := ""
		for _, host := range []string{"h1", "h2", "h3", "h4", "h5"} {
			got += fmt.Sprint(r.record(host).State(false), " ", r.machines[host].boots, "; ")
		}
		if got != "tested 2; tested 1; untested 1; set aside 1; paused 1; " {
			t.Error(got)
		}
	})
}

// Promise (data): An install erases only hosts that are tagged new, powered off and not installed by Ringside before, or that you name with `--erase`. No override changes that.
func TestUnknownIsNotEmpty(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t, "", "", "", "disk", "")
		r.wait(r.start(RunID, "h[3-4]", actions.Args{}))
		r.with("h3", func(m *machine) { m.on = false })
		r.with("h2", func(m *machine) { m.on = true })
		r.env.Fleet.Hosts[0].Tags = nil
		r.set.Store.Profiles[0].Change = ""
		for host, why := range map[string]string{"h1": "not tagged new", "h2": "but powered on", "h3": "an operating system has been seen", "h4": "an operating system has been seen"} {
			for release, blocked := range map[string]bool{"": true, "h5": true, "h[1-4]": false} {
				plan, err := r.build(RunID, host, actions.Args{"erase": release})
				if r.must(err); plan.Refused() != blocked || blocked && !strings.Contains(plan.Findings[0].Text, why) {
					t.Errorf("%s, with %q released: %+v", host, release, plan.Findings)
				}
			}
		}
		plan, err := r.build(RunID, "h1", actions.Args{})
		r.must(err)
		if _, err := r.runner.Start(t.Context(), plan, actions.Approval{Confirmed: true, Override: "test"}); !errors.Is(err, actions.ErrBlocked) {
			t.Errorf("an override released a host: %v", err)
		}
		plan, err = r.build(RunID, "h5", actions.Args{})
		r.must(err)
		r.with("h5", func(m *machine) { m.on = true }) // while the plan awaits confirmation
		run, err := r.runner.Start(t.Context(), plan, confirmed)
		if r.must(err); r.wait(run) != actions.Failed || r.machines["h5"].boots > 0 || !r.machines["h5"].on {
			t.Errorf("a host that was switched on meanwhile: %+v", r.record("h5"))
		}
	})
}

func TestAnUnverifiedChangeIsNamedBeforeTheErase(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t, "")
		r.set.Unverified = func(context.Context, string) string { return "it is unverified" }
		if plan, err := r.build(RunID, "h1", actions.Args{}); err != nil || !strings.Contains(fmt.Sprint(plan.Findings), "stuck at this change: it is unverified") {
			t.Errorf("%+v, %v", plan, err)
		}
	})
}

func TestAnOldHostKeyIsNamed(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t, "", "")
		r.machines["h2"].forgetKey = "ssh-keygen -R h2"
		run := r.start(RunID, "h[1-2]", actions.Args{})
		r.wait(run)

		rec, err := r.env.Ledger.Run(t.Context(), run)
		r.must(err)
		if !slices.ContainsFunc(rec.Findings, func(f actions.Finding) bool {
			return f.Subject == "h2" && strings.HasSuffix(f.Text, "ssh-keygen -R h2")
		}) {
			t.Errorf("got %+v, want the command for h2", rec.Findings)
		}
	})
}
