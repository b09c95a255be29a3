// Package instancerules finds the problems of clouds and their instances.
package instancerules

import (
	"time"

	"ringside/actions/problem"
	"ringside/backends/base/human"
	"ringside/backends/cloud"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
	"ringside/backends/sandbox"
	"ringside/backends/watch"
)

// Problems returns a few problems for each cloud and one for each dead compute node, regardless
// of how many instances are affected.
func Problems(f *fleet.Fleet, s *watch.State, now time.Time) []problem.Problem {
	out := findDeadNodes(f, s)
	for _, c := range fleet.Clouds.Of(f) {
		facts, entry := cloud.Latest(s, c.Name)
		switch {
		case entry.Err != nil:
			p := newProblem(c, problem.Instances.Symptom("unread"), "cannot list its instances", fleet.Reason(entry.Err))
			p.Since = entry.Since
			p.Advise("run: %s", advice.Command("check"))
			out = append(out, p)
		case facts != nil:
			out = append(out, findGapsInReading(c, facts)...)
			out = append(out, findEC2Trouble(c, facts.Instances.Items, entry.Source)...)
			out = append(out, findNeglected(c, facts.Instances.Items, now)...)
		}
	}
	return out
}

func newProblem(c fleet.Cloud, symptom problem.Symptom, text, why string) problem.Problem {
	return problem.Problem{
		ID:       symptom.Of(c.Name),
		System:   "instances",
		Severity: problem.Warning,
		Subject:  fleet.Target{Kind: fleet.KindCloud, Name: c.Name, Site: c.Site, Environment: c.Environment},
		Scope:    cloud.SourceOf(c.Name),
		Text:     text,
		Why:      why,
	}
}

func findGapsInReading(c fleet.Cloud, facts *cloud.Facts) (out []problem.Problem) {
	switch {
	case facts.Instances.Missing != "":
		p := newProblem(c, problem.Instances.Symptom("partial"), "its list of instances is incomplete", facts.Instances.Missing)
		p.Advise("see which are unknown: %s", advice.Command("instances list", "state:unknown"))
		out = append(out, p)
	case facts.Placement.Unread != "" && !facts.Placement.Denied:
		p := newProblem(c, problem.Instances.Symptom("guests"), "cannot list the guests of its compute nodes", facts.Placement.Unread)
		p.Advise("try again: %s", advice.Command("instances list").WithFlag("all-projects"))
		out = append(out, p)
	}

	if facts.ChecksUnread != "" {
		p := newProblem(c, problem.Instances.Symptom("checks"), "cannot read its status checks", facts.ChecksUnread)
		p.Advise("run: %s", advice.Command("check"))
		out = append(out, p)
	}
	return out
}

// findNeglected reports the instances that have failed, have no owner, or run past their end date.
func findNeglected(c fleet.Cloud, list []cloud.Instance, now time.Time) (out []problem.Problem) {
	describe := func(symptom problem.Symptom, names []string, one, several string) problem.Problem {
		p := newProblem(c, symptom, human.Plural(len(names), one, several), human.Some(names))
		p.Affects = names
		return p
	}

	hasFailed := func(in cloud.Instance) bool { return in.State == cloud.Failed }
	if names := namesOf(list, hasFailed); names != nil {
		p := describe(problem.Instances.Symptom("error"), names, "instance has failed", "instances have failed")
		p.Do = "see the fault on the Instances page"
		out = append(out, p)
	}

	var unowned []fleet.Target
	for _, in := range list {
		if Unowned(in) {
			unowned = append(unowned, cloud.TargetOf(c, in))
		}
	}

	if unowned != nil {
		p := describe(problem.Instances.Symptom("unowned"), namesOf(list, Unowned), "instance has no owner", "instances have no owner")
		p.Advise("set one: %s", advice.Action("instance.assign", unowned...).Needing("owner"))
		out = append(out, p)
	}

	isOverdue := func(in cloud.Instance) bool { return Overdue(in, now) && sandbox.OfInstance(in) == nil }
	if names := namesOf(list, isOverdue); names != nil {
		p := describe(problem.Instances.Symptom("overdue"), names, "instance runs past its end date", "instances run past their end date")
		p.Do = "ask the owner, then stop it or extend the date"
		out = append(out, p)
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
