// Package instancerules finds the problems of clouds and their instances.
package instancerules

import (
	"time"

	"ringside/actions/problem"
	"ringside/actions/reading/vms"
	"ringside/backends/base/human"
	"ringside/backends/cloud"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
	"ringside/backends/sandbox"
	"ringside/backends/watch"
)

// Problems returns a few problems for each cloud and one for each dead compute node, regardless
// of how many instances are affected.
func Problems(f *fleet.Fleet, s *watch.State, now time.Time) (out []problem.Problem) {
	out = findDeadNodes(f, s)
	for _, c := range fleet.Clouds.Of(f) {
		list, e := vms.Instances(s, c.Name)
		add := func(id, text, why string, since time.Time) *problem.Problem {
			out = append(out, problem.Problem{ID: "instances/" + c.Name + "/" + id, System: "instances", Severity: problem.Warning, Text: text, Why: why, Since: since, Scope: e.Source,
				Subject: fleet.Target{Kind: fleet.KindCloud, Name: c.Name, Site: c.Site, Environment: c.Environment}})
			return &out[len(out)-1]
		}
		if e.Err != nil {
			add("unread", "cannot list its instances", fleet.Reason(e.Err), e.Since).Advise("run: %s", advice.Command("check"))
			continue
		}
		if list.Missing != "" {
			add("partial", "its list of instances is incomplete", list.Missing, time.Time{}).Advise("see which are unknown: %s", advice.Command("instances list", "state:unknown"))
		}
		if p := vms.PlacementOf(s, c.Name); p.Unread != "" && !p.Denied && list.Missing == "" {
			add("guests", "cannot list the guests of its compute nodes", p.Unread, time.Time{}).Advise("try again: %s", advice.Command("instances list").WithFlag("all-projects"))
		}
		if facts, _ := cloud.Latest(s, c.Name); facts != nil && facts.ChecksUnread != "" {
			add("checks", "cannot read its status checks", facts.ChecksUnread, time.Time{}).Advise("run: %s", advice.Command("check"))
		}
		out = append(out, findEC2Trouble(c, list.Items, e.Source)...)

		for _, kind := range []struct {
			id, one, several, do string
			wanted               func(cloud.Instance) bool
		}{
			{"error", "has failed", "have failed", "see the fault on the Instances page", func(in cloud.Instance) bool { return in.State == cloud.Failed }},
			{"unowned", "has no owner", "have no owner", "set one", func(in cloud.Instance) bool { return Unowned(in) }},
			{"overdue", "runs past its end date", "run past their end date", "ask the owner, then stop it or extend the date", func(in cloud.Instance) bool { return Overdue(in, now) && sandbox.OfInstance(in) == nil }},
		} {
			if names := namesOf(list.Items, kind.wanted); names != nil {
				p := add(kind.id, human.Plural(len(names), "instance "+kind.one, "instances "+kind.several), human.Some(names), time.Time{})
				p.Do, p.Affects = kind.do, names
				if kind.id == "unowned" {
					var all []fleet.Target
					for _, in := range list.Items {
						if Unowned(in) {
							all = append(all, cloud.TargetOf(c, in))
						}
					}
					p.Advise("%s: %s", kind.do, advice.Action("instance.assign", all...).Needing("owner"))
				}
			}
		}
	}
	return out
}

func namesOf(list []cloud.Instance, wanted func(cloud.Instance) bool) (names []string) {
	for _, in := range list {
		if wanted(in) {
			names = append(names, in.Name)
		}
	}
	return names
}

// Unowned reports whether an instance is known to have no owner.
func Unowned(in cloud.Instance) bool { return in.Owner == "" && in.State != cloud.Unknown }

// Overdue reports whether an instance is still running after its end date.
func Overdue(in cloud.Instance, now time.Time) bool {
	return in.State == cloud.Running && !in.Until.IsZero() && in.Until.Before(now)
}
