package sandboxes_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"ringside/actions"
	"ringside/actions/running/runner"
	"ringside/actions/running/runner/runnertest"
	plans "ringside/actions/sandboxes"
	"ringside/backends/fleet"
	"ringside/backends/sandbox"
)

// objects lists the objects on an engine without using the code under test.
func objects(t *testing.T, address string) (out []string) {
	t.Helper()
	type object struct {
		Name, State string
		Names       []string
	}
	var containers, networks []object
	var volumes struct{ Volumes []object }
	for path, into := range map[string]any{"/containers/json?all=1": &containers, "/networks": &networks, "/volumes": &volumes} {
		if err := json.Unmarshal([]byte(call(t, address, "GET "+path, "")), into); err != nil {
			t.Fatal(err)
		}
	}
	for _, o := range slices.Concat(containers, networks, volumes.Volumes) {
		if name := o.Name + strings.Join(o.Names, "") + strings.TrimSuffix(" "+o.State, " "); !slices.Contains([]string{"bridge", "host", "none"}, name) {
			out = append(out, name)
		}
	}
	slices.Sort(out)
	return out
}

// Promise (data): A sandbox is stopped when it ends and deleted only after its grace, and its owner is notified of both.
func TestTwoStepsToTheEnd(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	one, other := w.bastion(), w.bastion()
	contains(t, one.do(plans.UpID, "purpose", "tax report", "set", "VERSION=2"), "stopped in 3 days and deleted 24 h later")
	s := other.only()
	if got := fmt.Sprint(s.Target(), " ", s.Owner, " ", s.Purpose, " ", s.Memory>>20, " ", s.Listed, " ", len(s.Addresses())); got !=
		"a/eval-wang-2 wang tax report 300 [container:eval-wang-2-db-1 container:eval-wang-2-web-1 volume:eval-wang-2_data volume:eval-wang-2_web_"+s.Parts[3].Name[16:]+" network:eval-wang-2_default] 1" {
		t.Fatal(got)
	}
	w.add(2*day - time.Second)
	other.idle()
	w.add(time.Second)
	other.do(plans.ReapID)
	one.idle()
	contains(t, w.mail(), "wang ending: Your sandbox eval-wang-2 on a ends in 24 h", "ringside sandbox extend a/eval-wang-2")
	w.add(day)
	one.is(sandbox.Overdue)
	other.do(plans.ReapID)
	contains(t, w.mail(), "wang stopped:", "deleted with all its data at 2026-11-14 12:00 UTC")
	w.add(day - time.Second)
	if one.idle(); one.only().Running() || len(one.only().Parts) != 5 {
		t.Fatalf("%+v", one.only())
	}
	w.add(time.Second)
	contains(t, other.do(plans.ReapID), "deletes 2 containers", "deletes 2 volumes", "deletes 1 network")
	w.has()
	past, err := other.set.EarlierCharges("2026-11")
	if bill := sandbox.Bill("2026-11", nil, past, w.now()); err != nil || len(bill) != 1 || bill[0].Units != 144 || strings.Count(w.mail(), "\n") != 2 {
		t.Errorf("%+v, %v, %s", bill, err, w.mail())
	}
}

func TestSleepWakeDoneExtend(t *testing.T) {
	t.Parallel()
	b := newWorld(t).bastion()
	b.do(plans.UpID)
	b.add(time.Hour)
	b.do(plans.SleepID)
	b.is(sandbox.Asleep)
	b.add(5 * time.Hour)
	b.do(plans.WakeID)
	b.is(sandbox.Running)
	b.add(time.Hour)
	if hours := b.only().Hours(b.now())["2026-11"]; hours != 2 {
		t.Errorf("%v hours are billed", hours)
	}
	b.do(plans.DoneID)
	b.do(plans.ExtendID, "for", "2d")
	if b.idle(); b.only().Ends.Sub(b.only().Created) != 5*day {
		t.Error(b.only().Ends)
	}
	b.env.Actor.User = "tanaka"
	contains(t, b.do(plans.DoneID), "warn: belongs to wang, whose lease runs for another 4 days 17 h")
	if _, err := b.plan(plans.WakeID); !errors.Is(err, actions.ErrNoWay) {
		t.Errorf("wake after done: %v", err)
	}
	b.do(plans.ReapID)
	b.has()
}

func TestLimitsAndRoom(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.owner = fleet.Owner{Name: "default", Sandboxes: 3, Memory: "600MiB", Longest: "5d"}
	b := w.bastion()
	blocked := func(want, id string, args ...string) {
		t.Helper()
		contains(t, said(b.planned(id, args...).Findings), "block: "+want)
	}
	blocked("wang may keep a sandbox for at most 5 days", plans.UpID, "keep", "6d")
	b.do(plans.UpID, "name", "one")
	b.do(plans.UpID, "name", "two")
	if list := b.list(); list[0].RunsOn.Name != "a" || list[1].RunsOn.Name != "b" {
		t.Errorf("they are on %s and %s", list[0].RunsOn, list[1].RunsOn)
	}
	blocked("wang may keep a sandbox for at most 5 days", plans.ExtendID, "for", "3d")
	blocked("wang is limited to 629.1 MB of memory but would use 943.7 MB", plans.UpID)
	b.do(plans.SleepID)
	b.do(plans.UpID)
	blocked("wang is limited to 629.1 MB", plans.WakeID)
	blocked("wang is limited to 3 sandboxes", plans.UpID, "name", "four")
	b.do(plans.UpID, "owner", "tanaka")
}

func TestLimitHoldsForPlansMadeAtOnce(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.owner.Sandboxes = 1
	one, other := w.bastion(), w.bastion()
	late := other.planned(plans.UpID, "name", "two")
	one.do(plans.UpID)
	contains(t, story(other.start(late)()), "failed reserve", "wang is limited to 1 sandbox")
	one.only()
}

func TestNameOfSomebodyElse(t *testing.T) {
	t.Parallel()
	b := newWorld(t).bastion()
	b.do(plans.UpID)
	if _, err := b.plan(plans.UpID, "owner", "tanaka", "name", "eval-wang"); !errors.Is(err, actions.ErrNoWay) {
		t.Error(err)
	}
}

func TestRollingBackUpDeletesOnlyWhatItCreated(t *testing.T) {
	t.Parallel()
	b := newWorld(t).bastion()
	first := b.start(b.planned(plans.UpID))()
	b.do(plans.SleepID)
	second := b.start(b.planned(plans.UpID))()
	b.is(sandbox.Running)
	for i, rec := range []actions.RunRecord{second, first} {
		p, err := runner.Rebuild(t.Context(), b.env, b.reg, rec, true)
		if deletes := rec.ID == first.ID; err != nil || actions.HasFinding(p.Findings, "sandbox/undo") != deletes {
			t.Fatalf("rollback %d: %+v, %v; want a warning only if it deletes", i+1, p, err)
		}
		if id, err := b.runner.Rollback(t.Context(), rec.ID, actions.Approval{Confirmed: true}); err == nil {
			b.runner.Wait(t.Context(), id)
		}
		if n := len(b.list()); n != 1-i {
			t.Fatalf("%d sandboxes after rollback %d", n, i+1)
		}
	}
	b.has()
}

func TestHoldsProtect(t *testing.T) {
	t.Parallel()
	b := newWorld(t).bastion()
	b.do(plans.UpID, "job", "1")
	b.add(4 * day)
	s := b.only()
	for _, target := range []fleet.Target{s.Target(), s.RunsOn, {Kind: fleet.KindContainer, Scope: "a", ID: s.Parts[0].ID, Name: s.Parts[0].Name}} {
		b.must(b.env.Ledger.Hold(t.Context(), actions.Hold{Target: target, By: "mika", Why: "evidence"}))
		contains(t, b.idle(), "left alone", "evidence")
		if !b.planned(plans.DropID).Blocked() {
			t.Errorf("a hold on %s does not block a drop", target.Kind)
		}
		b.must(runnertest.ReleaseAll(t.Context(), b.env.Ledger, target))
	}
	b.do(plans.ReapID)
	b.has()
}
