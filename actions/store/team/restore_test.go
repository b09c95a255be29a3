package team

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"ringside/actions"
	"ringside/actions/running/runner"
	"ringside/actions/store/team/database"
	"ringside/actions/store/timeline"
	"ringside/backends/fleet"
)

func (b *bastion) hold(target, why string) actions.Hold {
	b.t.Helper()
	h := actions.Hold{Target: host(target), By: "ops", Role: b.State(b.t.Context()).Role, Why: why, Since: time.Now()}
	must(b.t, b.Hold(b.t.Context(), h))
	return h
}

func (b *bastion) expectHolds(want ...string) {
	b.t.Helper()
	holds, err := b.Holds(b.t.Context())
	must(b.t, err)

	var got []string
	for _, h := range holds {
		got = append(got, h.Why)
	}
	if !slices.Equal(got, want) {
		b.t.Errorf("holds %q, want %q", got, want)
	}
}

// approved returns the plan of b's request, once the colleague has approved it.
func (b *bastion) approved(p *actions.Plan, colleague *bastion) *actions.Plan {
	b.t.Helper()
	q := b.asked(b.runner.Start(b.t.Context(), p, yes))
	colleague.approve(q.ID)
	p, err := b.reopen(q.ID)
	must(b.t, err)
	return p
}

func TestEachHoldEndsOnItsOwn(t *testing.T) {
	_, _, aoi, ren := pair(t)
	aoi.hold("h1", "RAID")
	aoi.hold("h1", "RAID")
	sameWords := ren.hold("h1", "RAID")
	look := ren.hold("h1", "a look")
	aoi.expectHolds("RAID", "RAID", "a look")

	sameWords.Until = time.Now().Add(-time.Second)
	must(t, errors.Join(ren.Hold(t.Context(), sameWords), aoi.Release(t.Context(), look, "aoi")))
	ren.expectHolds("RAID")
	aoi.expectHolds("RAID")
}

func TestHoldsOfAnEarlierReleaseDoNotReplaceEachOther(t *testing.T) {
	_, _, aoi, ren := pair(t)
	for i, b := range []*bastion{aoi, ren} {
		must(t, b.journal.Hold(t.Context(), actions.Hold{ID: host("h1").Key(), Target: host("h1"), Why: fmt.Sprint(i), Since: time.Now()}))
		b.reconnect()
	}
	aoi.expectHolds("0", "1")
	ren.expectHolds("0", "1")
}

func TestRestoreLosesNothing(t *testing.T) {
	for name, disguise := range map[string]string{
		"from a dump":            "",
		"from a disk's snapshot": "UPDATE ringside.identity SET place = ringside.place()", // only the bastions can tell
	} {
		t.Run(name, func(t *testing.T) {
			d, w, aoi, ren := pair(t, fleet.ApprovalRule{Actions: []string{"test.act"}})
			ctx := t.Context()
			old := aoi.hold("h1", "released after the dump")
			plan := aoi.approved(aoi.plan("test.act", host("h2")), ren)
			restore := d.Dump()

			run := aoi.wait(aoi.runner.Start(ctx, plan, yes))
			must(t, ren.Release(ctx, old, "ren"))
			aoi.hold("h3", "aoi's")
			ren.hold("h4", "ren's")
			restore()
			d.Must(disguise)

			if s := ren.State(ctx); s.Restore == nil || len(s.Restore.Missing) != 1 || !ren.HasMended() {
				t.Fatalf("after the restore: %+v, %+v; want it noticed, and aoi's journal missing", s, s.Restore)
			}
			ren.expectHolds("aoi's", "ren's")
			second := member(t, d, "aoi", d.Direct, &world{})
			if _, err := second.runner.Start(ctx, plan, yes); !errors.Is(err, actions.ErrNotApproved) {
				t.Errorf("a second use of the approval: %v, want it refused", err)
			}

			if s := aoi.State(ctx); len(s.Restore.Missing) != 0 || s.Requests[0].Open() {
				t.Errorf("after both journals: %+v, request %s; want nothing missing or open", s.Restore, s.Requests[0].State)
			}
			newcomer := member(t, d, "mika", d.Direct, w)
			newcomer.expectHolds("aoi's", "ren's")
			if got, err := newcomer.Run(ctx, run.ID); err != nil || got.Status != actions.Succeeded {
				t.Errorf("the run is %q, %v; want it done", got.Status, err)
			}
			expectVerbs(t, newcomer, "host:h2", "requested approved started ended")
			expectVerbs(t, newcomer, timeline.WholeFleet, "restored")
		})
	}
}

func TestRunSurvivesARestore(t *testing.T) {
	d, w, aoi, ren := pair(t)
	restore := d.Dump()
	w.during = func(step string) error {
		if step == "a h1" {
			restore()
		}
		return nil
	}

	run := aoi.wait(aoi.runner.Start(t.Context(), aoi.plan("test.act", host("h1")), yes))
	if got, err := ren.Run(t.Context(), run.ID); err != nil || got.Status != actions.Succeeded {
		t.Errorf("the team has %q (%s), %v; want it done", got.Status, got.Error, err)
	}
}

func TestReadOnlyDatabaseCountsAsGone(t *testing.T) {
	d, _, aoi, _ := pair(t)
	d.Must("ALTER DATABASE " + d.Name + " SET default_transaction_read_only = on")
	if err := aoi.State(t.Context()).Err; !errors.Is(err, actions.ErrNoTeam) {
		t.Fatalf("got %v, want the database gone", err)
	}

	run := aoi.wait(aoi.runner.Start(t.Context(), aoi.plan("test.act", host("h1")), actions.Approval{Confirmed: true, Override: "urgent"}))
	if run.Status != actions.Succeeded {
		t.Errorf("the overridden run is %s, want it done", run.Status)
	}
}

func TestDatabaseKnowsItsFleet(t *testing.T) {
	d, w, _, _ := pair(t)
	for _, c := range []struct {
		name, environment, address string
		refused                    bool
	}{
		{"", "production", "192.0.2.1", false},
		{"", "staging", "192.0.2.2", true},
		{"", "production", "192.0.2.2", true},
		{"east", "production", "192.0.2.1", false},
		{"east", "production", "192.0.2.3", false}, // through a tunnel
		{"west", "production", "192.0.2.1", true},
	} {
		f := d.Join(&fleet.Fleet{Environment: c.environment, Hosts: []fleet.Host{{Name: "h1", BMC: &fleet.BMC{Address: c.address}}}}, "aoi", d.Direct)
		f.Team.Fleet = c.name
		err := open(t, f, t.TempDir(), "aoi", w).State(t.Context()).Err
		if database.IsOtherFleet(err) != c.refused || (err != nil) != c.refused {
			t.Errorf("%+v: got %v", c, err)
		}
	}
}

func TestUndoingAFinishedRunNeedsApproval(t *testing.T) {
	_, w, aoi, ren := pair(t, fleet.ApprovalRule{Actions: []string{"test.*"}})
	ctx := t.Context()
	run := aoi.wait(aoi.runner.Start(ctx, aoi.approved(aoi.plan("test.act", host("h1")), ren), yes))

	undo, err := runner.Rebuild(ctx, aoi.env, aoi.reg, run, true)
	must(t, err)
	run = aoi.wait(aoi.runner.Start(ctx, aoi.approved(undo, ren), yes))
	if run.Status != actions.RolledBack || w.has("a h1") {
		t.Errorf("the run is %s, want it rolled back", run.Status)
	}
	expectVerbs(t, ren, "host:h1", "requested approved started ended requested approved rollback ended")
}
