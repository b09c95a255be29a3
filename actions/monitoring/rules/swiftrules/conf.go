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

// checkConfAndQuarantine reports swift.conf drift and growing quarantine counts. This combination has
// wiped out whole clusters: with the wrong hash suffix, the auditor treats every object as
// corrupt.
func checkConfAndQuarantine(c *cluster) {
	differ := map[*swift.NodeView]bool{}
	var list []*swift.NodeView
	for _, n := range c.overview.Nodes {
		if n.ConfDiffers {
			list = append(list, n)
			differ[n] = true
		}
	}

	var both, rising []*swift.NodeView
	for _, n := range c.overview.Quarantine.Rising {
		if differ[n] {
			both = append(both, n)
		} else {
			rising = append(rising, n)
		}
	}

	moved := func(n *swift.NodeView) time.Time { return n.Facts.Quarantined.Value.Rose }
	if len(both) > 0 {
		c.addForNodes(both, nodeProblem{
			symptom:    problem.Swift.Symptom("conf-quarantine"),
			severity:   problem.Critical,
			since:      moved,
			text:       always("stop its auditors: swift.conf differs and objects are being quarantined"),
			textOfMany: "have a different swift.conf and are quarantining objects: stop the auditors",
			why: func(n *swift.NodeView) string {
				return fmt.Sprintf("%d quarantined in the last %s; a changed hash suffix makes every object look corrupt", n.Facts.Quarantined.Value.New(), human.About(c.overview.Now.Sub(n.Facts.Quarantined.Value.Since)))
			},
			do: "stop swift-object-auditor there now, then compare swift_hash_path_suffix with a healthy node",
		})
		list = slices.DeleteFunc(list, func(n *swift.NodeView) bool { return slices.Contains(both, n) })
	}

	conf := c.overview.Conf()
	right := "the majority"
	switch {
	case conf.Right < 0 || (conf.Right > 0 && conf.Groups[conf.Right].MD5 == conf.Ours):
		right = "ours"
	case conf.Right > 0:
		right = "that of " + human.Some(ringpush.NameMembers(c.overview, conf.Groups[conf.Right].Members))
	}

	isRightOneKnown := conf.Right >= 0 && len(conf.Groups) > 0
	if conf.Ours != "" && isRightOneKnown && conf.Groups[conf.Right].MD5 != conf.Ours {
		c.add(problem.Problem{
			ID:       c.idOf(problem.Swift.Symptom("ours"), "swift.conf"),
			Severity: problem.Warning,
			Text:     "our swift.conf differs from " + right,
			Why:      "the policies and locations shown are based on " + c.overview.Rings.From,
			Do:       "compare the two: either copy may be the wrong one",
		})
	}

	c.addForNodes(list, nodeProblem{
		symptom:    problem.Swift.Symptom("conf"),
		severity:   problem.Warning,
		text:       func(*swift.NodeView) string { return "swift.conf differs from " + right },
		textOfMany: "have a swift.conf that differs from " + right,
		why:        always("its MD5 differs; a changed hash suffix would quarantine all its objects"),
		do:         "compare it with a healthy node before the auditor's next pass; restart Swift there after a correction",
	})

	c.addForNodes(rising, nodeProblem{
		symptom:  problem.Swift.Symptom("quarantine"),
		severity: problem.Warning,
		since:    moved,
		text: func(n *swift.NodeView) string {
			return fmt.Sprintf("%d more in quarantine", n.Facts.Quarantined.Value.New())
		},
		textOfMany: "are quarantining objects",
		why: func(n *swift.NodeView) string {
			q := n.Facts.Quarantined.Value
			return fmt.Sprintf("%s ago: %d, now: %d; the auditor found them corrupt", human.About(c.overview.Now.Sub(q.Since)), q.Before.Total(), q.Total())
		},
		do: "check the disk's SMART data and the node's memory; replication restores the copies",
	})
}
