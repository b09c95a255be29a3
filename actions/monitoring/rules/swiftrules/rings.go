package swiftrules

import (
	"fmt"
	"strings"

	"ringside/actions/problem"
	"ringside/actions/reading/ringpush"
	"ringside/backends/base/human"
	"ringside/backends/swift"
)

func checkRingsAreRead(c *cluster) {
	switch o := c.overview; {
	case o.Rings == nil && o.RingsErr == nil: // not read yet
	case o.Rings == nil:
		c.add(problem.Problem{
			ID:       c.idOf(problem.Swift.Symptom("rings")),
			Severity: problem.Critical,
			Text:     "cluster state unknown: cannot read its rings",
			Why:      o.RingsErr.Error(),
			Do:       "check clusters: in the configuration, then run",
		})
		c.adviseCheck()
	case o.RingsErr != nil:
		c.add(problem.Problem{
			ID:       c.idOf(problem.Swift.Symptom("rings")),
			Severity: problem.Warning,
			Text:     "cannot reload its rings; using the last good ones",
			Why:      o.RingsErr.Error(),
			Do:       "run",
		})
		c.adviseCheck()
	default:
		for _, b := range o.Rings.Broken {
			severity := problem.Warning
			text := b.Name + " cannot be read here"
			switch {
			case ringpush.IsUnknownRing(o, b):
				severity = problem.Critical
				text = text + ": its partitions are unknown"
			case strings.HasSuffix(b.Name, ".ring.gz"):
				text += "; using the last good one"
			case b.Name == "swift.conf" && o.Rings.Conf == nil:
				text += ": assuming all policies are replicated"
			}

			c.add(problem.Problem{
				ID:       c.idOf(problem.Swift.Symptom("rings"), b.Name),
				Severity: severity,
				Text:     text,
				Why:      o.Rings.From + ": " + b.Why,
				Do:       "restore it from a node with an intact copy",
			})
		}
	}
}

func checkRingsAgree(c *cluster) {
	missing := problem.Swift.Symptom("missing")
	for i := range c.overview.Files {
		file := &c.overview.Files[i]
		if file.Name == "swift.conf" {
			continue
		}

		for _, x := range []struct {
			symptom   problem.Symptom
			what, why string
			list      []string
		}{
			{missing, "no " + file.Name + " ring file", "swift-recon reports this as a match", file.Missing},
			{problem.Swift.Symptom("unreadable"), "an unreadable " + file.Name + " ring file", "its servers will fail to restart", file.Unreadable},
		} {
			if len(x.list) > 0 {
				c.add(problem.Problem{
					ID:       c.idOf(x.symptom, file.Name),
					Severity: problem.Critical,
					Text:     sayWhoHas(ringpush.NameMembers(c.overview, x.list)) + " " + x.what,
					Why:      human.Some(ringpush.NameMembers(c.overview, x.list)) + "; " + x.why,
					Do:       "copy the ring there",
				})
				c.setAffected(ringpush.NameMembers(c.overview, x.list))
				if x.symptom == missing {
					c.offer("deliver it", ringpush.AdviseDelivery(c.overview, file.Name))
				}
			}
		}

		major := file.Majority()
		behind := 0
		who := []string(nil)
		for g := range file.Groups {
			if group := &file.Groups[g]; group != major {
				behind = max(behind, group.Behind)
				who = append(who, group.Members...)
			}
		}

		if len(who) > 0 {
			text := sayWhoHas(ringpush.NameMembers(c.overview, who)) + " a different " + file.Name + " ring"
			if behind > 0 {
				text += ", "
				if len(who) > 1 {
					text += "up to "
				}
				text += human.Plural(behind, "version", "versions") + " behind"
			}

			c.add(problem.Problem{
				ID:       c.idOf(problem.Swift.Symptom("stale"), file.Name),
				Severity: problem.Warning,
				Text:     text,
				Why:      human.Some(ringpush.NameMembers(c.overview, who)) + describeMajority(major),
				Do:       "push the ring to all nodes and proxies, then compare again",
			})
			c.setAffected(ringpush.NameMembers(c.overview, who))
			c.offer("finish its push", ringpush.AdviseDelivery(c.overview, file.Name))
		}

		if file.OursDiffers() {
			c.add(problem.Problem{
				ID:       c.idOf(problem.Swift.Symptom("ours"), file.Name),
				Severity: problem.Warning,
				Text:     "our " + file.Name + " ring file differs from the majority",
				Why:      "the numbers shown are based on " + c.overview.Rings.From,
				Do:       "update our copy: the what-if analysis uses it",
			})
		}
	}
}

// describeMajority describes the ring file that most nodes have.
func describeMajority(g *swift.Group) string {
	if g.Version == 0 {
		return "; most have MD5 " + g.MD5
	}
	return fmt.Sprintf("; most have version %d", g.Version)
}

// sayWhoHas returns a subject and verb: "sw001 has", "14 nodes have".
func sayWhoHas(names []string) string {
	switch len(names) {
	case 1:
		return names[0] + " has"
	case 2:
		return names[0] + " and " + names[1] + " have"
	}
	return fmt.Sprintf("%d nodes have", len(names))
}

// checkNodesMatchHosts reports ring nodes that are no host of the fleet. No plan for a host can tell
// what it does to them.
func checkNodesMatchHosts(c *cluster) {
	if list := c.overview.Unmatched; list != nil {
		c.add(problem.Problem{
			ID:       c.idOf(problem.Swift.Symptom("unmatched")),
			Severity: problem.Warning,
			Text:     ringpush.DescribeUnmatched(list),
			Why:      "Ringside cannot tell which partitions go down with a host",
			Do:       "add the missing hosts or addresses to the configuration",
		})
	}
}
