package inplace

import (
	"testing"
	"time"

	"ringside/actions/reading/deployed"
	"ringside/actions/reading/record"
	"ringside/backends/docker"
	"ringside/backends/fleet"
)

// afterRepeat returns a server on which release 2 has replaced 1, and 3 is stored with the given web part.
func afterRepeat(web record.Member) (now state, r *run) {
	now.Releases = []record.Release{
		{Run: "3", Layout: &record.Layout{Members: []record.Member{web}, Previous: "2"}},
		{Run: "2", Layout: &record.Layout{Members: []record.Member{liveWeb}, Previous: "1", Saved: "before-2"}, Kept: true},
		{Run: "1", Layout: &record.Layout{}},
	}
	now.members = []*docker.Container{{Service: "app", State: docker.Running}}
	now.Change = record.Change{Run: "2", From: "1", To: "2", Colour: fleet.Green, Phase: record.Finished}

	s := shop
	s.Engines = []string{"e"}
	s.KeepImages = 1
	return now, newRun(server{service: s}, params{Kind: deployID, Run: "3", move: move{Was: deployed.Release{Run: "2"}, Will: deployed.Release{Run: "3"}}})
}

var liveWeb = record.Member{Name: "app", Image: "app:2-ab", Sum: "s"}

func TestTheSameReleaseTwiceKeepsTheWayBack(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		web  record.Member
		want [3]string // the previous release, its copy, and the change's copy
	}{
		"the same":       {liveWeb, [3]string{"1", "before-2", ""}},
		"a moved tag":    {record.Member{Name: "app", Image: "app:2-cd", Sum: "s"}, [3]string{"2", "today", "today"}},
		"other settings": {record.Member{Name: "app", Image: "app:2-ab", Sum: "t"}, [3]string{"2", "today", "today"}},
	} {
		now, r := afterRepeat(c.web)
		now.Change = record.Change{Run: "3", From: "2", To: "3", Phase: record.Finished, Saved: "today"}
		r.finisher.markLive(&now.History, now, "3")
		r.finisher.forgetOld(&now.History, "3")

		live := now.layoutOf("3")
		if got := [3]string{live.Previous, live.Saved, now.Change.Saved}; got != c.want || now.layoutOf(live.Previous) == nil {
			t.Errorf("%s: got %q, want %q, with that release still stored", name, got, c.want)
		}
	}
}

func TestOnlyAnOpenDeployOfTheSameReleaseIsInherited(t *testing.T) {
	t.Parallel()
	for name, edit := range map[string]func(*state){
		"":                func(*state) {},
		"another image":   func(now *state) { now.layoutOf("3").Members[0].Image = "app:3-cd" },
		"it went back":    func(now *state) { now.Change.Phase = record.Returned },
		"a rollback":      func(now *state) { now.Change.Back = true },
		"another run's":   func(now *state) { now.Change.Run = "4" },
		"a stopped part":  func(now *state) { now.members[0].State = docker.Exited },
		"from blue-green": func(now *state) { now.Release("1").Layout = nil },
	} {
		now, r := afterRepeat(liveWeb)
		r.plan.Unfinished = &unfinished{Run: "2", Accepts: true}
		edit(&now)
		if got, want := r.canInheritChange(now), name == ""; got != want {
			t.Errorf("%q: got %v, want %v", name, got, want)
		}
	}
}

func TestTheLiveReleaseIsDeployedAgainOnRequest(t *testing.T) {
	t.Parallel()
	now, r := afterRepeat(liveWeb)
	r.plan.Unfinished = &unfinished{Run: "2", Accepts: true}
	r.plan.Repeats = true
	if r.canInheritChange(now) {
		t.Error("the deploy of @live takes over the unfinished change, want it to start the release again")
	}
}

func TestDowntimeCountsFromTheFirstClosing(t *testing.T) {
	const want = "Downtime: 9 min 14 s, including 9 min after an unfinished run."
	if got := describeDowntime(9*time.Minute, 14*time.Second); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
