package arbiter

import (
	"slices"
	"testing"
	"time"

	"ringside/actions"
	"ringside/actions/reading/record"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/lab"
	"ringside/backends/watch"
)

// rig is an engine with the service shop, as seen by machines that share nothing else.
type rig struct {
	*testing.T
	Arbiter
	env    *actions.Env
	lab    *lab.Engine
	engine *docker.Engine
}

func newRig(t *testing.T, database ...string) *rig {
	t.Parallel()
	l, err := lab.Start(lab.Options{Engines: []lab.EngineOptions{{Name: "e", Containers: []lab.ContainerSpec{
		{Name: "db", Project: "shop", Service: "db", Command: database},
		{Name: "stopped", Project: "shop", Service: "old", Command: database, State: "exited"},
	}}}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })

	f := l.Fleet()
	f.Engines[0].Host = "h"
	f.Services = []fleet.Service{{Name: "shop", Engines: []string{"e"}}}
	r := &rig{T: t, Arbiter: Arbiter{docker.NewSet(f.Engines)}, lab: l.Engine("e"), env: &actions.Env{Fleet: f, State: watch.NewStore().State}}
	t.Cleanup(func() { r.Engines.Close() })

	r.engine, _ = r.Engines.Engine("e")
	h := record.History{Releases: []record.Release{{Run: "1", Origin: record.Origin{Project: "shop"}}}}
	r.store(docker.Record{Volume: "record", Service: "shop", Text: h.Label()})
	return r
}

func (r *rig) store(stored docker.Record) {
	if err := r.engine.AddRecord(r.Context(), stored); err != nil {
		r.Fatal(err)
	}
}

func to(mode actions.AccessMode, container string) []actions.Access {
	return []actions.Access{{Mode: mode, Target: fleet.Target{Kind: fleet.KindContainer, Scope: "e", Name: container}}}
}

func (r *rig) acquire(run string, accesses []actions.Access, waiting func(actions.Rival)) (release func()) {
	release, err := r.Acquire(r.Context(), r.env, actions.AccessRequest{
		Run:      actions.RunRecord{ID: run},
		Accesses: accesses,
		Waiting:  waiting,
		Unread:   func(err error) error { return err },
	})
	if err != nil {
		r.Error(err)
		return func() {}
	}
	return release
}

func (r *rig) expectWait(accesses []actions.Access, want bool) {
	r.Helper()
	if rivals, err := r.Rivals(r.Context(), r.env, "second", accesses); err != nil || (rivals != nil) != want {
		r.Errorf("%v has the rivals %v (%v), want any: %t", accesses, rivals, err, want)
	}
}

func (r *rig) expectNoClaims() {
	r.Helper()
	if records, err := r.engine.Records(r.Context()); err != nil || record.Claims(records) != nil {
		r.Errorf("the engine has the claims %v (%v), want none", record.Claims(records), err)
	}
}

func TestWhoWaitsForABackup(t *testing.T) {
	r := newRig(t, "postgres")
	release := r.acquire("backup", slices.Concat(to(actions.Reading, "db"), to(actions.Reading, "stopped")), nil)

	r.expectWait(to(actions.Migrating, "db"), true)
	r.expectWait(to(actions.Overwriting, "db"), true)
	r.expectWait(to(actions.Stopping, "db"), true)
	r.expectWait([]actions.Access{{Mode: actions.Stopping, Target: fleet.Target{Kind: fleet.KindHost, Name: "h"}}}, true)
	r.expectWait([]actions.Access{{Mode: actions.Stopping, Target: fleet.Target{Kind: fleet.KindUnit, Scope: "h", Name: "docker"}}}, true)

	r.expectWait(to(actions.Reading, "db"), false)
	r.expectWait(to(actions.Stopping, "web"), false)
	r.expectWait(to(actions.Stopping, "stopped"), false)

	release()
	r.expectWait(to(actions.Migrating, "db"), false)
	r.expectNoClaims()
}

// Promise (data): A backup and a migration of one database take turns, also from two machines.
func TestTheSecondRunGoesOnceTheFirstHasEnded(t *testing.T) {
	r := newRig(t, "postgres")
	endBackup := r.acquire("backup", to(actions.Reading, "db"), nil)

	var waitedFor []string
	endDeploy := r.acquire("deploy", to(actions.Migrating, "db"), func(rival actions.Rival) {
		waitedFor = append(waitedFor, rival.Run)
		r.expectWait(to(actions.Reading, "db"), false) // a run that waits holds nothing
		endBackup()
	})
	defer endDeploy()

	if !slices.Equal(waitedFor, []string{"backup"}) {
		t.Errorf("it waited for %q, want the backup", waitedFor)
	}
	r.expectWait(to(actions.Reading, "db"), true)
}

func TestAJobOutlivesItsRun(t *testing.T) {
	r := newRig(t, "postgres")
	r.lab.Add(lab.ContainerSpec{Name: "migrate", Labels: map[string]string{fleet.LabelService: "shop", fleet.LabelRoleKind: string(fleet.Job), fleet.LabelRun: "killed"}})
	r.expectWait(to(actions.Reading, "db"), true)
	r.expectWait(to(actions.Stopping, "db"), true)
	r.expectWait(to(actions.Stopping, "migrate"), false)

	r.lab.Crash("migrate")
	r.expectWait(to(actions.Reading, "db"), false)
}

func TestADumpOutlivesItsRun(t *testing.T) {
	r := newRig(t, "/usr/bin/pg_dump", "postgres")
	r.expectWait(to(actions.Migrating, "db"), true)
	r.expectWait(to(actions.Reading, "db"), false)
}

func TestAClaimEndsUnlessItIsRenewed(t *testing.T) {
	r := newRig(t, "postgres")
	claim := record.Claim{Run: "first", At: time.Now().Add(-5 * time.Minute), Accesses: to(actions.Reading, "db")} // its clock is behind
	s := r.newSearch(r.env, "second", to(actions.Migrating, "db"))

	for _, isRenewed := range []bool{true, true, false} {
		if isRenewed {
			claim.At = claim.At.Add(record.ClaimRenewal)
			r.store(claim.Record())
		}
		if rivals, err := s.findRivals(t.Context()); err != nil || (rivals != nil) != isRenewed {
			t.Fatalf("got the rivals %v (%v), want any: %t", rivals, err, isRenewed)
		}
		for volume, at := range s.firstSeen {
			s.firstSeen[volume] = at.Add(-record.ClaimLife)
		}
	}

	s.removeVoidClaims(t.Context())
	r.expectNoClaims()
}

func TestOnlyADeployInPlaceWaitsForACommand(t *testing.T) {
	r := newRig(t, "postgres")
	r.env.Fleet.Services[0].InPlace = true

	release := r.acquire("exec", to(actions.Commanding, "db"), nil)
	r.expectWait(to(actions.Closing, "db"), true)
	r.expectWait(to(actions.Closing, "stopped"), false)
	for _, mode := range []actions.AccessMode{actions.Reading, actions.Migrating, actions.Overwriting, actions.Stopping, actions.Commanding} {
		r.expectWait(to(mode, "db"), false)
	}
	release()
	r.expectWait(to(actions.Closing, "db"), false)

	release = r.acquire("deploy", slices.Concat(to(actions.Closing, "db"), to(actions.Migrating, "db")), nil)
	r.expectWait(to(actions.Commanding, "db"), false)
	release()
	r.expectNoClaims()
}
