package swiftrules_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"ringside/actions"
	"ringside/actions/monitoring/rules/swiftrules"
	"ringside/actions/planning/guards"
	"ringside/actions/problem"
	"ringside/actions/reading/readingtest"
	"ringside/backends/fleet"
	"ringside/backends/swift"
)

const day = 24 * time.Hour

// backdate makes the disks that are away now have been watched so for twelve days, in a cluster whose
// reclaim_age was read.
func backdate(r *readingtest.Cluster) *swift.Overview {
	o := r.Poll()
	seen := *o.Placement
	seen.ReclaimAges = map[string]map[swift.Kind]time.Duration{o.Nodes[0].Name: {swift.Object: 7 * day}}
	seen.Absences = map[string]swift.Absence{}
	for id, a := range o.Placement.Absences {
		a.Since = a.Since.Add(-12 * day)
		seen.Absences[id] = a
	}

	r.Store.Put(fleet.Reading{Source: swift.PlacementSource("objects"), At: time.Now(), Facts: &seen})
	return r.Known()
}

func findLapse(t *testing.T, o *swift.Overview) problem.Problem {
	t.Helper()
	for _, p := range swiftrules.Problems(o, nil) {
		if p.Subject.Kind == problem.KindMember {
			return p.Singles()[0]
		}
	}
	t.Fatal("got no problem about deleted objects")
	return problem.Problem{}
}

func TestNoHoldSilencesALapse(t *testing.T) {
	t.Parallel()
	r := readingtest.NewCluster(t)
	r.Lab.Stop("sw003")

	list := swiftrules.Problems(backdate(r), map[string]string{"sw003": "waits for parts"})
	const want = "warning objects/sw003: deleted objects may come back: no write was seen to reach sw# for # days"
	if got := texts(list); got != want {
		t.Fatalf("got %q, want %q", got, want)
	}
	if p := list[0]; r.Fleet.HostOf(p.Subject) != "" || !strings.HasPrefix(p.Do, "find out") || strings.Contains(p.Do, "wipe") {
		t.Errorf("got %+v, want no host for a silence to match, and the advice to find out", p)
	}
}

func TestNoWipeIsAdvisedForLastCopies(t *testing.T) {
	t.Parallel()
	r := readingtest.NewCluster(t)
	for _, h := range r.Fleet.Hosts[:6] {
		r.Lab.Stop(h.Name)
	}

	if got := findLapse(t, backdate(r)).Do; !strings.HasPrefix(got, "keep its disks") {
		t.Errorf("got the advice %q, want it to keep them", got)
	}
}

func TestAdviceToMountAnOverdueDiskWarns(t *testing.T) {
	t.Parallel()
	r := readingtest.NewCluster(t)
	r.Lab.Unmount("sw004", "d1")

	list := swiftrules.Problems(backdate(r), nil)
	i := slices.IndexFunc(list, func(p problem.Problem) bool { return strings.HasPrefix(p.Do, "mount it again") })
	if i < 0 || !strings.Contains(list[i].Do, "deleted objects") {
		t.Errorf("got %+v, want the advice to mount it, with a warning", list)
	}
}

func TestANodeThatAnswersIsNeverToldToWipe(t *testing.T) {
	t.Parallel()
	r := readingtest.NewCluster(t)
	r.Lab.Delay("sw003", 12*day)

	list := swiftrules.Problems(r.Poll(), nil)
	const want = "check that the daemon is running, and read its log; if the node was down that long, deleted objects may come back"
	if len(list) == 0 || slices.ContainsFunc(list, func(p problem.Problem) bool { return p.Do != want }) {
		t.Errorf("got %+v, want only the advice %q", list, want)
	}
}

func TestAPlanThatCanBringAnOverdueDiskBackWarns(t *testing.T) {
	t.Parallel()
	r := readingtest.NewCluster(t)
	r.Lab.Stop("sw003")
	r.Lab.Unmount("sw004", "d1")
	backdate(r)

	env := &actions.Env{Fleet: r.Fleet, State: r.Store.State, Now: time.Now}
	for target, want := range map[fleet.Target]bool{
		{Kind: fleet.KindHost, Name: "sw003"}:                                           true,
		{Kind: fleet.KindUnit, Scope: "sw003", Name: "swift-object-replicator.service"}: true,
		{Kind: fleet.KindHost, Name: "sw004"}:                                           true,
		{Kind: fleet.KindUnit, Scope: "sw004", Name: "srv-node-d1.mount"}:               true,
		{Kind: fleet.KindUnit, Scope: "sw004", Name: "swift-object-replicator.service"}: false,
		{Kind: fleet.KindHost, Name: "sw005"}:                                           false,
	} {
		plan := &actions.Plan{Steps: []actions.Step{{Effects: actions.Starts.On(target)}}}
		findings, _ := actions.NewRegistry(guards.Common()...).Ask(t.Context(), env, plan, actions.AtPlanning)
		if actions.HasFinding(findings, "partitions/lapsed") != want {
			t.Errorf("starting %s: got %+v, want a warning: %v", target, findings, want)
		}
	}
}

func TestWhatWasReadOfADiskIsAProblem(t *testing.T) {
	t.Parallel()
	r := readingtest.NewCluster(t)
	r.Lab.Fail("sw002", "diskusage", 500)
	o := r.Poll()
	seen := &swift.Placement{Unwritable: map[string]string{o.Devices[0].ID(): "is mounted read-only: repair and remount it"}}
	r.Store.Put(fleet.Reading{Source: swift.PlacementSource("objects"), At: time.Now(), Facts: seen})

	o = r.Known()
	const want = "warning objects/sw001: disk d# is mounted read-only\nwarning objects/sw002: the state of its disks is unknown"
	if got := texts(swiftrules.Problems(o, nil)); got != want || o.Devices[0].State != swift.ReadOnly {
		t.Errorf("got %q for a disk that is %s, want %q", got, o.Devices[0].State, want)
	}
}

func TestAWipedNodeIsNotBlamedForAnEmptyPass(t *testing.T) {
	t.Parallel()
	o := readingtest.NewCluster(t).Poll()
	n := o.Nodes[0]
	n.Skipping = []swift.Kind{swift.Object}
	isBlamed := func() bool { return strings.Contains(texts(swiftrules.Problems(o, nil)), "replicates nothing") }

	if !isBlamed() {
		t.Error("a node with its data is not reported")
	}
	for _, d := range n.Devices {
		d.Data = swift.Down
	}
	if isBlamed() {
		t.Error("a node whose disks are all backfilling is reported")
	}
}
