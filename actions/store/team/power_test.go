package team

import (
	"context"
	"testing"
	"time"

	"ringside/actions/store/team/database"
	"ringside/actions/store/team/teamtest"
	"ringside/backends/base/safe"
	"ringside/backends/bmc"
	"ringside/backends/bmc/bmcstate"
	"ringside/backends/fleet"
	labbmc "ringside/backends/lab/bmc"
	"ringside/backends/watch"
)

// A console shows what serve has published, and polls the BMC that serve has no reading of.
func TestPublishedPower(t *testing.T) {
	t.Parallel()
	pg := teamtest.New(t)
	pg.Member("mika", true)
	lab, err := labbmc.Start(labbmc.Options{Hosts: []labbmc.Spec{{Name: "shared"}, {Name: "own"}}, Dir: t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	defer lab.Close()
	f := pg.Join(&fleet.Fleet{Hosts: lab.Hosts(), Credentials: lab.Credentials()}, "mika", pg.Direct)
	db, theirs, ours := database.New(f), bmc.NewSet(f), bmc.NewSet(f)
	defer db.Close()
	defer ours.Close()
	var workers safe.Group
	defer workers.Wait()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	until := func(what string, done func() bool) {
		for end := time.Now().Add(time.Minute); !done(); time.Sleep(20 * time.Millisecond) {
			if time.Now().After(end) {
				t.Fatal("never: " + what)
			}
		}
	}

	read, served, shown := time.Now().Add(-5*time.Second), watch.NewStore(), watch.NewStore()
	served.Put(fleet.Reading{Source: "bmc/shared", At: read, Facts: &bmcstate.Facts{Power: bmcstate.Off, Faults: []string{"fan\x1b[2J"}}})
	workers.Go("publish", func() { PublishPower(ctx, db, theirs, served.State) })
	until("published", func() bool { list, _, _ := db.Readings(ctx, "bmc/", 0); return len(list) == 1 })

	follow := FollowPower(db, ours)
	set := watch.Run(ctx, shown, watch.Sources(ours.All())...)
	defer set.Close(time.Minute)
	workers.Go("follow", func() { follow(ctx) })
	until("shown", func() bool { return shown.State().Heard("bmc/shared") && shown.State().Heard("bmc/own") })
	e, _ := shown.State().Entry("bmc/shared")
	if facts := e.Facts.(*bmcstate.Facts); facts.Power != bmcstate.Off || facts.Faults[0] == "fan\x1b[2J" || e.At.After(read.Add(2*time.Second)) {
		t.Errorf("shown: %+v, read at %v; it was read at %v", facts, e.At, read)
	}
	if shared, own := lab.Host("shared").Counters().Datagrams, lab.Host("own").Counters().Datagrams; shared > 0 || own == 0 {
		t.Errorf("the BMCs got %d and %d datagrams", shared, own)
	}
}
