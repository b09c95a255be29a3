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

// driftingConf reports swift.conf drift and growing quarantine counts. This combination has
// wiped out whole clusters: with the wrong hash suffix, the auditor treats every object as
// corrupt.
func driftingConf(l *cluster) {
	differ := map[*swift.NodeView]bool{}
	var list []*swift.NodeView
	for _, n := range l.o.Nodes {
		if n.ConfDiffers {
			list, differ[n] = append(list, n), true
		}
	}
	var both, rising []*swift.NodeView
	for _, n := range l.o.Quarantine.Rising {
		if differ[n] {
			both = append(both, n)
		} else {
			rising = append(rising, n)
		}
	}
	moved := func(n *swift.NodeView) time.Time { return n.Facts.Quarantined.Value.Rose }
	if len(both) > 0 {
		l.each(both, "conf-quarantine", problem.Critical, moved,
			func(n *swift.NodeView) string {
				return "stop its auditors: swift.conf differs and objects are being quarantined"
			},
			"have a different swift.conf and are quarantining objects: stop the auditors",
			func(n *swift.NodeView) string {
				return fmt.Sprintf("%d quarantined in the last %s; a changed hash suffix makes every object look corrupt", n.Facts.Quarantined.Value.New(), human.About(l.o.Now.Sub(n.Facts.Quarantined.Value.Since)))
			}, "stop swift-object-auditor there now, then compare swift_hash_path_suffix with a healthy node")
		list = slices.DeleteFunc(list, func(n *swift.NodeView) bool { return slices.Contains(both, n) })
	}
	conf := l.o.Conf()
	right := "the majority"
	switch {
	case conf.Right < 0 || conf.Right > 0 && conf.Groups[conf.Right].MD5 == conf.Ours:
		right = "ours"
	case conf.Right > 0:
		right = "that of " + human.Some(ringpush.NameMembers(l.o, conf.Groups[conf.Right].Members))
	}
	if conf.Ours != "" && conf.Right >= 0 && len(conf.Groups) > 0 && conf.Groups[conf.Right].MD5 != conf.Ours {
		l.add("ours/swift.conf", problem.Warning, time.Time{}, "our swift.conf differs from "+right, "the policies and locations shown are based on "+l.o.Rings.From,
			"compare the two: either copy may be the wrong one")
	}
	l.each(list, "conf", problem.Warning, func(*swift.NodeView) time.Time { return time.Time{} },
		func(*swift.NodeView) string { return "swift.conf differs from " + right }, "have a swift.conf that differs from "+right,
		func(*swift.NodeView) string {
			return "its MD5 differs; a changed hash suffix would quarantine all its objects"
		},
		"compare it with a healthy node before the auditor's next pass")
	l.each(rising, "quarantine", problem.Warning, moved,
		func(n *swift.NodeView) string {
			return fmt.Sprintf("%d more in quarantine", n.Facts.Quarantined.Value.New())
		}, "are quarantining objects",
		func(n *swift.NodeView) string {
			q := n.Facts.Quarantined.Value
			return fmt.Sprintf("%s ago: %d, now: %d; the auditor found them corrupt", human.About(l.o.Now.Sub(q.Since)), q.Before.Total(), q.Total())
		}, "check the disk's SMART data and the node's memory; replication restores the copies")
}
