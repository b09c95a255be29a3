package team

import (
	"context"
	"testing"
	"time"

	"ringside/actions"
	"ringside/backends/fleet"
)

var shop = fleet.Target{Kind: fleet.KindService, Name: "shop"}

// engineClaim stands in for a service's lock on its engine.
type engineClaim struct{ isHeld bool }

func (engineClaim) Lock(context.Context, actions.RunRecord) error      { return nil }
func (engineClaim) Unlock(context.Context, actions.RunRecord) error    { return nil }
func (engineClaim) KeepAlive(context.Context, actions.RunRecord) error { return nil }
func (engineClaim) Reclaim(context.Context, actions.RunRecord, time.Time) (func(), error) {
	return func() {}, nil
}
func (c engineClaim) IsHeldBy(context.Context, string) bool { return c.isHeld }

// deploy runs a plan on shop in which one step commits. accident happens during its first step.
func (b *bastion) deploy(w *world, committing int, claim engineClaim, accident func()) actions.RunRecord {
	p := b.plan("test.act", shop)
	p.Mutex = claim
	p.Steps[committing].Commits = true

	reached := make(chan bool)
	w.during = func(string) error {
		reached <- true
		<-reached
		return nil
	}
	id, err := b.runner.Start(b.t.Context(), p, yes)
	must(b.t, err)

	<-reached
	w.during = nil
	accident()
	close(reached)
	return b.wait(id, nil)
}

func TestOnlyARunThatHasClosedItsSiteContinuesWithoutTheDatabase(t *testing.T) {
	t.Parallel()
	for committing, want := range []actions.Status{actions.Succeeded, actions.Interrupted} {
		t.Run(string(want), func(t *testing.T) {
			_, w, aoi, ren := pair(t)
			run := aoi.deploy(w, committing, engineClaim{isHeld: true}, func() { aoi.link.Cut(true) })

			aoi.reconnect()
			uploaded, err := ren.Run(t.Context(), run.ID)
			if run.Status != want || uploaded.Status != want {
				t.Errorf("it ended as %s, and the team sees %s (%v); want %s", run.Status, uploaded.Status, err, want)
			}
		})
	}
}

func TestTheClaimDecidesOnceALeaseHasLapsed(t *testing.T) {
	t.Parallel()
	for isHeld, want := range map[bool]actions.Status{true: actions.Succeeded, false: actions.Failed} {
		t.Run(string(want), func(t *testing.T) {
			d, w, aoi, ren := pair(t)
			run := aoi.deploy(w, 0, engineClaim{isHeld}, func() {
				d.Must("UPDATE ringside.runs SET lease = now()")
				p := ren.plan("test.act", shop)
				if !actions.HasFinding(p.Findings, "lease/expired") || p.Findings[0].Level != actions.Note {
					t.Errorf("got %+v, want only a note of the lease", p.Findings)
				}
				ren.wait(ren.runner.Start(t.Context(), p, yes))
			})

			uploaded, err := ren.Run(t.Context(), run.ID)
			if run.Status != want || uploaded.Status != want {
				t.Errorf("it ended as %s, and the team sees %s (%v); want %s", run.Status, uploaded.Status, err, want)
			}
		})
	}
}
