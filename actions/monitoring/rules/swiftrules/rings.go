package swiftrules

import (
	"fmt"
	"strings"
	"time"

	"ringside/actions/problem"
	"ringside/actions/reading/ringpush"
	"ringside/backends/base/human"
	"ringside/backends/swift"
)

func unreadRings(l *cluster) {
	switch o := l.o; {
	case o.Rings == nil && o.RingsErr == nil: // not read yet
	case o.Rings == nil:
		l.add("rings", problem.Critical, time.Time{}, "cluster state unknown: cannot read its rings", o.RingsErr.Error(), "check clusters: in the configuration, then run")
		l.adviseCheck()
	case o.RingsErr != nil:
		l.add("rings", problem.Warning, time.Time{}, "cannot reload its rings; using the last good ones", o.RingsErr.Error(), "run")
		l.adviseCheck()
	default:
		for _, b := range o.Rings.Broken {
			severity, text := problem.Warning, b.Name+" cannot be read here"
			switch {
			case ringpush.IsUnknownRing(o, b):
				severity, text = problem.Critical, text+": its partitions are unknown"
			case strings.HasSuffix(b.Name, ".ring.gz"):
				text += "; using the last good one"
			case b.Name == "swift.conf" && o.Rings.Conf == nil:
				text += ": assuming all policies are replicated"
			}
			l.add("rings/"+b.Name, severity, time.Time{}, text, o.Rings.From+": "+b.Why, "restore it from a node with an intact copy")
		}
	}
}

func staleRings(l *cluster) {
	for i := range l.o.Files {
		a := &l.o.Files[i]
		if a.Name == "swift.conf" {
			continue
		}
		for _, x := range []struct {
			id, what, why string
			list          []string
		}{{"missing", "no " + a.Name + " ring file", "swift-recon reports this as a match", a.Missing}, {"unreadable", "an unreadable " + a.Name + " ring file", "its servers will fail to restart", a.Unreadable}} {
			if len(x.list) > 0 {
				l.add(x.id+"/"+a.Name, problem.Critical, time.Time{}, owners(ringpush.NameMembers(l.o, x.list))+" "+x.what, human.Some(ringpush.NameMembers(l.o, x.list))+"; "+x.why, "copy the ring there")
				l.affecting(ringpush.NameMembers(l.o, x.list))
				if x.id == "missing" {
					l.offer("deliver it", ringpush.AdviseDelivery(l.o, a.Name))
				}
			}
		}
		major := a.Majority()
		behind, who := 0, []string(nil)
		for g := range a.Groups {
			if group := &a.Groups[g]; group != major {
				behind = max(behind, group.Behind)
				who = append(who, group.Members...)
			}
		}
		if len(who) > 0 {
			text := owners(ringpush.NameMembers(l.o, who)) + " a different " + a.Name + " ring"
			if behind > 0 {
				text += ", " + map[bool]string{true: "up to "}[len(who) > 1] + human.Plural(behind, "version", "versions") + " behind"
			}
			l.add("stale/"+a.Name, problem.Warning, time.Time{}, text, human.Some(ringpush.NameMembers(l.o, who))+most(major), "push the ring to all nodes and proxies, then compare again")
			l.affecting(ringpush.NameMembers(l.o, who))
			l.offer("finish its push", ringpush.AdviseDelivery(l.o, a.Name))
		}
		if a.OursDiffers() {
			l.add("ours/"+a.Name, problem.Warning, time.Time{}, "our "+a.Name+" ring file differs from the majority",
				"the numbers shown are based on "+l.o.Rings.From, "update our copy: what-if depends on it")
		}
	}
}

// most describes the ring file that most nodes have.
func most(g *swift.Group) string {
	if g.Version == 0 {
		return "; most have MD5 " + g.MD5
	}
	return fmt.Sprintf("; most have version %d", g.Version)
}

// owners returns a subject and verb: "sw001 has", "14 nodes have".
func owners(names []string) string {
	switch len(names) {
	case 1:
		return names[0] + " has"
	case 2:
		return names[0] + " and " + names[1] + " have"
	}
	return fmt.Sprintf("%d nodes have", len(names))
}

// unmatchedNodes reports ring nodes that are no host of the fleet. No plan for a host can tell
// what it does to them.
func unmatchedNodes(l *cluster) {
	if list := l.o.Unmatched; list != nil {
		l.add("unmatched", problem.Warning, time.Time{}, ringpush.DescribeUnmatched(list), "Ringside cannot tell which partitions go down with a host", "add the missing hosts or addresses to the configuration")
	}
}
