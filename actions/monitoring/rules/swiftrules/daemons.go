package swiftrules

import (
	"fmt"
	"slices"
	"time"

	"ringside/actions/problem"
	"ringside/actions/reading/ringpush"
	"ringside/backends/base/human"
	"ringside/backends/swift"
)

// failingDaemons reports sharder and relinker errors. The relinker's figures stay in a
// node's cache indefinitely, so they count only during a partition power change.
func failingDaemons(l *cluster) {
	relinking := slices.ContainsFunc(l.o.Policies, func(p *swift.PolicyView) bool { return p.Ring.NextPartPower() > 0 })
	var sharders, relinkers []*swift.NodeView
	for _, n := range l.o.Nodes {
		if n.Facts == nil {
			continue
		}
		if n.Facts.Sharding.Value.Failure > 0 {
			sharders = append(sharders, n)
		}
		if relinking && n.Facts.Relinker.Value.Errors > 0 {
			relinkers = append(relinkers, n)
		}
	}
	l.each(sharders, "sharder", problem.Warning, noTime,
		func(n *swift.NodeView) string {
			return "the sharder failed on " + human.Count(int(n.Facts.Sharding.Value.Failure), "container")
		}, "have a failing sharder",
		func(*swift.NodeView) string {
			return "in its last cycle; large containers stay slow until they are sharded"
		},
		"check the log of swift-container-sharder")
	l.each(relinkers, "relinker", problem.Warning, noTime,
		func(n *swift.NodeView) string {
			return "the relinker reports " + human.Count(int(n.Facts.Relinker.Value.Errors), "error")
		}, "have relinker errors",
		func(*swift.NodeView) string { return "objects that were not relinked become unreadable on this node" },
		"run swift-object-relinker again before the next step of the partition power change")
}

func waitingUpdates(l *cluster) {
	var list []*swift.NodeView
	for _, n := range l.o.Nodes {
		if n.Facts == nil || !n.Facts.Async.Known() {
			continue
		}
		a := n.Facts.Async.Value
		stuck := a.Pending > asyncLimit && a.Pending >= a.Before
		if !a.Earlier.IsZero() && (stuck || a.Pending >= asyncLeast && a.Pending >= 10*a.Before) {
			list = append(list, n)
		}
	}
	l.each(list, "async", problem.Warning, func(*swift.NodeView) time.Time { return time.Time{} },
		func(n *swift.NodeView) string {
			return fmt.Sprintf("%d container updates pending and not draining", n.Facts.Async.Value.Pending)
		}, "have a container update backlog that is not draining",
		func(n *swift.NodeView) string {
			a := n.Facts.Async.Value
			return fmt.Sprintf("%d were pending %s earlier; counted %s ago by swift-recon-cron", a.Before, human.About(a.Counted.Sub(a.Earlier)), human.About(l.o.Now.Sub(a.Counted)))
		}, "check the container servers and the object updater")
}

// absentCounts reports nodes that have never counted their pending updates.
func absentCounts(l *cluster) {
	l.each(l.reporting(func(n *swift.NodeView) bool { return n.Facts.Async.Null }), "async-never", problem.Warning, noTime,
		func(*swift.NodeView) string { return "pending updates were never counted" }, "have never counted their pending updates",
		func(*swift.NodeView) string { return "a backlog of container updates would go unnoticed" }, "run swift-recon-cron from cron")
}

// staleCounts reports nodes whose count of pending updates is too old to say anything.
func staleCounts(l *cluster) {
	age := func(n *swift.NodeView) time.Duration { return l.o.Now.Sub(n.Facts.Async.Value.Counted) }
	list := l.reporting(func(n *swift.NodeView) bool {
		return !n.Facts.Async.Value.Counted.IsZero() && age(n) > ringpush.PassLimit
	})
	l.each(list, "async-stale", problem.Warning, noTime,
		func(n *swift.NodeView) string {
			return "pending updates were last counted " + human.About(age(n)) + " ago"
		}, "no longer count their pending updates",
		func(n *swift.NodeView) string {
			return fmt.Sprintf("%d were pending at that time", n.Facts.Async.Value.Pending)
		},
		"check the cron job of swift-recon-cron")
}

// driveLimit is how many kernel errors make a node's disks a problem before one has failed.
const driveLimit = 20

// driveErrors reports the kernel errors that swift-drive-audit found.
func driveErrors(l *cluster) {
	list := l.reporting(func(n *swift.NodeView) bool {
		return n.Facts.DriveErrors.Value >= driveLimit && !slices.ContainsFunc(n.Devices, func(d *swift.DeviceView) bool {
			return d.State == swift.Faulty || d.State == swift.Unmounted
		})
	})
	l.each(list, "drive-errors", problem.Warning, noTime,
		func(n *swift.NodeView) string {
			return fmt.Sprintf("a disk may be failing: %d drive errors", n.Facts.DriveErrors.Value)
		}, "report drive errors",
		func(*swift.NodeView) string { return "swift-drive-audit found them in the kernel log" }, "read the kernel log and the disks' SMART data")
}

const (
	asyncLimit = 100 // threshold for async pendings that are not draining
	asyncLeast = 10  // likewise, on a node that had almost none
)
