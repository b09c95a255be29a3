package team

import (
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"ringside/actions"
	"ringside/actions/reading/identity"
	"ringside/actions/running/runner/runnertest"
	"ringside/actions/store/ledger"
	"ringside/actions/store/team/teamtest"
	"ringside/backends/base/secrets"
)

// TestStores holds both stores to one contract. a and b are two processes: on one SQLite file, or on
// two bastions.
func TestStores(t *testing.T) {
	t.Parallel()
	inTeam := func(pooled bool) func(*testing.T) (a, b actions.Ledger) {
		return func(t *testing.T) (a, b actions.Ledger) {
			d := teamtest.New(t)
			address := map[bool]string{false: d.Direct, true: d.Pooled}[pooled]
			return member(t, d, "aoi", address, &world{}), member(t, d, "ren", address, &world{})
		}
	}
	for store, open := range map[string]func(*testing.T) (a, b actions.Ledger){
		"postgresql": inTeam(false), "pgbouncer": inTeam(true),
		"sqlite": func(t *testing.T) (_, _ actions.Ledger) {
			path := filepath.Join(t.TempDir(), "ledger.db")
			a, err := ledger.Open(t.Context(), path)
			must(t, err)
			b, err := ledger.Open(t.Context(), path)
			must(t, err)
			t.Cleanup(func() { a.Close(); b.Close() })
			return a, b
		},
	} {
		t.Run(store, func(t *testing.T) {
			t.Parallel()
			a, b := open(t)
			for _, part := range []struct {
				name string
				test func(*testing.T, actions.Ledger, actions.Ledger)
			}{{"queries", queries}, {"round trip", roundTrip}, {"locks", locks}, {"override", override}, {"race", race}, {"notes", notes}} {
				t.Run(part.name, func(t *testing.T) { part.test(t, a, b) })
			}
		})
	}
}

// shown returns a value as text, in which the zones of times do not matter.
func shown(r actions.RunRecord) string {
	out := body(r)
	for _, s := range r.Steps {
		out += fmt.Sprint(s.Notes)
	}
	return out
}

func roundTrip(t *testing.T, a, b actions.Ledger) {
	ctx, run := t.Context(), sample("round trip", host("r1"), host("r2"))
	run.Reason, run.Findings = "because of "+secrets.Add("correct-battery-42"), []actions.Finding{actions.NewFinding("hold/held", actions.Warn, "r1", "no")}
	must(t, a.Begin(ctx, run))
	s := &run.Steps[1]
	s.Status, s.Acted, s.Started, s.Output, s.Notes = actions.Running, true, time.Now(), []string{"ショップ"}, actions.Notes{actions.NoteOwed: {"nginx"}}
	must(t, a.SaveLog(ctx, run.ID, 1, []string{"last words"}))
	must(t, a.Step(ctx, run.ID, *s))
	s.Log = []string{"last words"}
	check := func() {
		t.Helper()
		got, err := b.Run(ctx, strings.ToUpper(run.ID[:12]))
		if must(t, err); shown(got) != shown(run) || strings.Contains(got.Reason, "battery") {
			t.Errorf("read\n%s, wrote\n%s", shown(got), shown(run))
		}
	}
	check()
	run.Status, run.Error, run.Ended, run.Alive = actions.Failed, "1 of 2", time.Now(), false
	must(t, a.End(ctx, run.ID, run.Status, run.Error, run.Ended))
	check()
	if err := a.Step(ctx, run.ID, *s); err == nil {
		t.Error("a step of a run that has ended was recorded")
	}
	if _, err := b.Run(ctx, "zzz"); !errors.Is(err, ledger.ErrUnknownRun) {
		t.Errorf("an unknown run: %v", err)
	}
}

func queries(t *testing.T, a, b actions.Ledger) {
	ctx := t.Context()
	ended, left, alive := sample("ended", host("q1")), sample("left", host("q2")), sample("alive", host("q1"))
	left.Kind = "test.other"
	for i, r := range []*actions.RunRecord{&ended, &left, &alive} {
		r.Created = r.Created.Add(time.Duration(i-3) * time.Hour)
		l := []actions.Ledger{a, a, b}[i]
		if must(t, l.Begin(ctx, *r)); i < 2 {
			must(t, l.End(ctx, r.ID, []actions.Status{actions.Succeeded, actions.Interrupted}[i], "", r.Created))
		}
	}
	for want, q := range map[string]actions.RunQuery{"alive left ended": {}, "alive": {Limit: 1}, "left": {Unfinished: true, Limit: 5},
		"alive ended": {Target: host("q1").Key()}, "left ": {Kind: "test.other"}, "alive left": {Since: left.Created}} {
		for _, l := range []actions.Ledger{a, b} {
			runs, err := l.Runs(ctx, q)
			var titles []string
			for _, r := range runs {
				titles = append(titles, r.Title)
			}
			if got := strings.Join(titles, " "); err != nil || got != strings.TrimSpace(want) {
				t.Errorf("%+v: %q, %v; want %q", q, got, err, want)
			}
		}
	}
	must(t, b.End(ctx, alive.ID, actions.Succeeded, "", time.Now()))
}

func locks(t *testing.T, a, b actions.Ledger) {
	ctx, first, second := t.Context(), sample("first", host("l1")), sample("second", host("l2"), host("l1"))
	must(t, a.Begin(ctx, first))
	var held *actions.HeldError
	if err := b.Begin(ctx, second); !errors.As(err, &held) || held.Target != host("l1") || held.Lock.Run != first.ID || held.Lock.Actor != first.Actor {
		t.Fatalf("a second run on a locked target: %v", err)
	}
	if _, err := a.Run(ctx, second.ID); err == nil {
		t.Error("the refused run was recorded")
	}
	if all, err := b.Locks(ctx); err != nil || len(all) != 1 || !identity.LockApplies(&actions.Env{}, all[0], host("l1")) || identity.LockApplies(&actions.Env{}, all[0], host("l2")) {
		t.Errorf("locks: %+v, %v", all, err)
	}
	me := ledger.SelfAs("command", "")
	if _, err := b.Adopt(ctx, first.ID, me, actions.Approval{}, false); err == nil {
		t.Error("adopted a run that is alive")
	}
	must(t, a.End(ctx, first.ID, actions.Interrupted, "", time.Now()))
	must(t, b.Begin(ctx, second))
	if _, err := a.Adopt(ctx, first.ID, me, actions.Approval{}, false); !errors.As(err, &held) || held.Lock.Run != second.ID {
		t.Errorf("adopted while another run has its target: %v", err)
	}
	must(t, b.End(ctx, second.ID, actions.Succeeded, "", time.Now()))
	if got, err := b.Adopt(ctx, first.ID, me, actions.Approval{Reason: "again"}, true); err != nil || got.Actor != me || len(got.Earlier) != 1 || !got.Back || !got.Alive {
		t.Fatalf("adopted: %+v, %v", got, err)
	}
	if err := a.Step(ctx, first.ID, first.Steps[0]); !errors.As(err, new(actions.TakenOver)) {
		t.Errorf("a step by the former owner: %v", err)
	}
	must(t, b.End(ctx, first.ID, actions.RolledBack, "", time.Now()))
	if got, err := a.Run(ctx, first.ID); err != nil || got.Status != actions.RolledBack || got.Reason != "again" {
		t.Errorf("for the former owner: %+v, %v", got, err)
	}
}

func override(t *testing.T, a, b actions.Ledger) {
	ctx, first, second := t.Context(), sample("first", host("o1")), sample("second", host("o1"))
	must(t, a.Begin(ctx, first))
	if second.Override = "it hangs"; !errors.As(b.Begin(ctx, second), new(*actions.HeldError)) {
		t.Error("an override took a lock that its plan had not shown")
	}
	second.Findings = []actions.Finding{{Guard: "lock", Key: "held", Level: actions.Block, Run: first.ID}}
	must(t, b.Begin(ctx, second))
	if err := a.Step(ctx, first.ID, first.Steps[0]); !errors.As(err, new(actions.TakenOver)) {
		t.Errorf("a step of the overridden run: %v", err)
	}
	if got, err := b.Run(ctx, first.ID); err != nil || !got.Unfinished() || !strings.Contains(got.Error, second.ID) {
		t.Errorf("the overridden run: %+v, %v", got, err)
	}
	must(t, b.End(ctx, second.ID, actions.Succeeded, "", time.Now()))
}

func race(t *testing.T, a, b actions.Ledger) {
	for round := range 5 {
		var wg sync.WaitGroup
		var granted atomic.Int32
		for _, l := range []actions.Ledger{a, b, a, b} {
			wg.Go(func() {
				if err := l.Begin(t.Context(), sample("race", host(fmt.Sprint("race", round)))); err == nil {
					granted.Add(1)
				} else if !errors.As(err, new(*actions.HeldError)) {
					t.Error(err)
				}
			})
		}
		if wg.Wait(); granted.Load() != 1 {
			t.Errorf("%d runs got one lock", granted.Load())
		}
	}
}

func notes(t *testing.T, a, b actions.Ledger) {
	ctx, now := t.Context(), time.Now()
	must(t, a.Hold(ctx, actions.Hold{Target: host("over"), Since: now, Until: now.Add(-time.Hour)}))
	must(t, a.Hold(ctx, actions.Hold{Target: host("n1"), By: "aoi", Why: "disk", Purpose: actions.Replacing("d1"), Since: now}))
	must(t, a.Acknowledge(ctx, actions.Ack{Problem: "p/1", Note: "ordered", Since: now, Until: now.Add(time.Hour)}))
	proxy := host("edge")
	proxy.Scope = "web"
	must(t, a.SetMissedSwitches(ctx, "web", []actions.MissedSwitch{{Proxy: proxy, Want: "blue", Since: now}}))
	check := func(want string) {
		t.Helper()
		for _, l := range []actions.Ledger{a, b} {
			holds, err1 := l.Holds(ctx)
			acks, err2 := l.Acks(ctx)
			missed, err3 := l.MissedSwitches(ctx)
			got := ""
			for _, h := range holds {
				got += fmt.Sprint(h.By, " ", h.Why, " ", h.Purpose, " ", identity.HoldApplies(&actions.Env{}, h, host("n1")), ";")
			}
			for _, x := range acks {
				got += x.Note + ";"
			}
			for _, m := range missed {
				got += m.Proxy.String() + " " + string(m.Want)
			}
			if err := errors.Join(err1, err2, err3); err != nil || got != want {
				t.Errorf("%q, %v; want %q", got, err, want)
			}
		}
	}
	check("aoi disk replace/d1 true;ordered;web/edge blue")
	must(t, errors.Join(runnertest.ReleaseAll(ctx, b, host("n1")), b.Unacknowledge(ctx, actions.Ack{Problem: "p/1"}, "ren"), b.SetMissedSwitches(ctx, "web", nil)))
	check("")
}
