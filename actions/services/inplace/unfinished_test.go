package inplace

import (
	"cmp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"ringside/actions"
	"ringside/actions/reading/deployed"
	"ringside/actions/reading/record"
	"ringside/actions/services"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/traffic"
)

var shop = fleet.Service{Name: "shop", Compose: fleet.Compose{Service: "app"}}

// killedIn returns a server on which the change from release 1 to 2 has got to a phase, with its job in a state.
func killedIn(phase record.Phase, job docker.State) (now state) {
	members := []record.Member{{Name: "migrate", Job: true}, {Name: "app"}}
	now.Releases = []record.Release{
		{Run: "2", Version: "2", Layout: &record.Layout{Members: members, Previous: "1"}},
		{Run: "1", Version: "1", Layout: &record.Layout{Members: members}, Kept: true},
	}
	now.Change = record.Change{Serial: 9, Run: "2", From: "1", To: "2", Colour: fleet.Green, Phase: phase, Saved: "copy", Private: true}
	now.members = []*docker.Container{{Service: "migrate", State: job, Labels: map[string]string{labelAttempt: "2-4"}}}
	return now
}

func TestADeploySaysHowItEndsAnUnfinishedChange(t *testing.T) {
	t.Parallel()
	wasOpen := func(c *record.Change) { c.Private = false }
	killedRollback := func(c *record.Change) { c.From, c.To, c.Colour, c.Back = "2", "1", fleet.Blue, true }

	for name, c := range map[string]struct {
		now     state
		edit    func(*record.Change)
		routed  fleet.Colour
		says    string
		blocked bool
	}{
		"closed":              {now: killedIn(record.Closed, docker.Exited), says: "goes back to 1. The data stays"},
		"migrating":           {now: killedIn(record.Shipped, docker.Running), says: "waits for migrate, and goes back to 1, with its data"},
		"migrated":            {now: killedIn(record.Started, docker.Exited), says: "it goes back to 1, with its data"},
		"switched":            {now: killedIn(record.Started, docker.Exited), edit: wasOpen, routed: fleet.Green, says: "watches 2"},
		"in its watch":        {now: killedIn(record.Opened, docker.Exited), edit: wasOpen, says: "watches 2"},
		"with an open port":   {now: killedIn(record.Started, docker.Exited), edit: wasOpen, says: "The data stays", blocked: true},
		"before its job":      {now: killedIn(record.Shipped, docker.Created), edit: wasOpen, says: "The data stays"},
		"an outside database": {now: killedIn(record.Shipped, docker.Running), edit: func(c *record.Change) { c.Unsaved = []string{"db"} }, says: "waits", blocked: true},
		"in its rollback":     {now: killedIn(record.Closed, docker.Exited), edit: killedRollback, says: "goes back to 1, with its data"},
	} {
		p := planner{now: c.now}
		p.service = shop
		p.present.Live = cmp.Or(c.routed, fleet.Blue)
		if c.edit != nil {
			c.edit(&p.now.Change)
		}
		if err := p.findLive(); err != nil {
			t.Fatal(err)
		}

		says := p.planEnding(t.Context())
		if blocked := actions.HasFinding(p.Findings, "job/unfinished"); !strings.Contains(says, c.says) || blocked != c.blocked {
			t.Errorf("%s: got %q and %v; want %q, and a block: %t", name, says, p.Findings, c.says, c.blocked)
		}
	}
}

func TestADeployWaitsUntilTraefikHasLoadedAKilledSwitch(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		loadsAfter time.Duration
		isRollback bool
		want       fleet.Colour
	}{
		"it loads the file": {loadsAfter: 2 * time.Second, want: fleet.Green},
		"it never does":     {loadsAfter: time.Hour, want: fleet.Blue},
		"a rollback":        {loadsAfter: time.Millisecond, isRollback: true, want: fleet.Blue},
	} {
		synctest.Test(t, func(t *testing.T) {
			var p planner
			p.Back = c.isRollback
			written := time.Now()

			p.awaitTraefik(t.Context(), func() (now services.Present) {
				now.Live = fleet.Blue
				if time.Since(written) >= c.loadsAfter {
					now.Live = fleet.Green
				}
				now.Proxies = []deployed.ProxyState{{Kind: "traefik", View: &traffic.View{Keeps: true, Kept: fleet.Green, Live: now.Live}}}
				return now
			})
			if p.present.Live != c.want {
				t.Errorf("%s: the plan starts from %s, want %s", name, p.present.Live, c.want)
			}
		})
	}
}

func TestAPlanIsOvertakenWhicheverRunIsOlder(t *testing.T) {
	t.Parallel()
	for _, id := range []string{"0", "3"} {
		r := newRun(server{service: shop}, params{Kind: swapID, Run: id, Serial: 1, move: move{From: fleet.Blue, Was: deployed.Release{Run: "1"}}})
		for phase, want := range map[record.Phase]bool{record.Finished: true, record.Started: true, record.Returned: false} {
			now := killedIn(phase, docker.Exited)
			now.Releases[0].Kept = phase == record.Finished
			if err := r.plan.checkAsPlanned(r.service, now); (err != nil) != want {
				t.Errorf("run %s after phase %d: got %v, want a refusal: %t", id, phase, err, want)
			}
		}
	}
}

func TestOnlyTheJobOfAStoppedRunBlocksAfterItsReturn(t *testing.T) {
	t.Parallel()
	for _, wasCut := range []bool{true, false} {
		now := killedIn(record.Returned, docker.Exited)
		now.Change.Private = false
		now.Change.Migrated = []string{"migrate"}
		now.Change.WasCut = wasCut
		if err := now.checkJobsMayRun(shop); (err != nil) != wasCut {
			t.Errorf("stopped: %t; got %v", wasCut, err)
		}
	}
}

func TestAHaltedJobIsNeverSkippedInSilence(t *testing.T) {
	t.Parallel()
	now := killedIn(record.Returned, docker.Exited)
	now.Change.Private = false
	now.Change.Migrated = []string{"migrate"}
	now.Change.Halted = now.Change.Migrated

	for skips, want := range map[bool]string{false: "job/unfinished", true: "job/halted"} {
		var p planner
		p.service = shop
		p.plan.SkipJobs = skips
		p.judgeJobsOf(now)
		if !actions.HasFinding(p.Findings, want) || !strings.Contains(p.Findings[0].Text, "stopped migrate before it finished") {
			t.Errorf("got %v, want %s with the job's fate", p.Findings, want)
		}
	}
}

func TestTheVerdictSaysWhetherAnEndingRestoredData(t *testing.T) {
	for phase, want := range map[record.Phase]string{record.Closed: "without restoring", record.Started: "restored the data"} {
		if got := killedIn(phase, docker.Exited).describeAbandoned(shop); !strings.Contains(got, want) {
			t.Errorf("phase %v: got %q, want %q in it", phase, got, want)
		}
	}
}
