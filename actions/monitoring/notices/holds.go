package notices

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"ringside/actions"
	"ringside/actions/problem"
	"ringside/actions/reading/deployed"
	"ringside/actions/reading/identity"
	"ringside/backends/base/human"
	"ringside/backends/base/sanitize"
	"ringside/backends/fleet"
	"ringside/backends/ssh/survey"
)

// DescribeHoldOn returns words such as "on hold until 06:21 (disk work; mika)", or "" if the target has no
// hold. The holds that keep a colour for a rollback are shown with their service.
func DescribeHoldOn(f *fleet.Fleet, holds []actions.Hold, t fleet.Target, now time.Time) string {
	for _, h := range holds {
		if h.Stands(now) && !h.KeepsColour() && isHoldOn(f, h, t) {
			return describeHold(h, now)
		}
	}
	return ""
}

func isHoldOn(f *fleet.Fleet, h actions.Hold, t fleet.Target) bool {
	env := &actions.Env{Fleet: f}
	switch h.Target.Kind {
	case fleet.KindRack, fleet.KindSite:
		return t.Kind == fleet.KindHost && identity.HoldMeans(env, h, t)
	case t.Kind:
		mayBeIt := h.Target.Name == t.Name || h.Account != "" // another account may name it differently
		return mayBeIt && identity.HoldMeans(env, h, t)
	}
	return false
}

func describeHold(h actions.Hold, now time.Time) string {
	until := ""
	switch {
	case h.Until.IsZero():
	case h.Until.Sub(now) < 20*time.Hour:
		until = h.Until.Local().Format(" until 15:04")
	default:
		until = h.Until.Local().Format(" until 2 Jan")
	}
	return sanitize.Line("on hold" + until + " (" + strings.TrimSuffix(h.Why+"; "+h.By, "; ") + ")")
}

// HiddenProblem is one that would be listed without the hold on a target.
type HiddenProblem struct {
	Held fleet.Target
	problem.Problem
}

// FindHidden compares the problems that are shown with all that there would be if nothing were quiet.
func FindHidden(w deployed.Picture, quiet map[string]string, shown, all []problem.Problem) (hidden []HiddenProblem) {
	type sighting struct {
		id   problem.ID
		held string
	}

	isListed := map[sighting]bool{}
	for _, group := range shown {
		for _, p := range group.Singles() {
			for _, held := range findQuietSubjects(w.Fleet, p, quiet) {
				isListed[sighting{p.ID, held}] = true
			}
		}
	}

	for _, group := range all {
		for _, p := range group.Singles() {
			for _, held := range findQuietSubjects(w.Fleet, p, quiet) {
				if !isListed[sighting{p.ID, held}] {
					hidden = append(hidden, HiddenProblem{ParseQuietName(w.Fleet, held), p})
				}
			}
		}
	}

	for i := range w.Services {
		for _, part := range w.Services[i].Held {
			hidden = append(hidden, HiddenProblem{part.Target(), problem.Problem{Text: w.Services[i].Name + "'s " + part.Part + " does not run"}})
		}
	}
	return hidden
}

// findQuietSubjects returns the keys of quiet that a problem is about.
func findQuietSubjects(f *fleet.Fleet, p problem.Problem, quiet map[string]string) []string {
	names := append([]string{f.HostOf(p.Subject)}, p.Affects...)
	if p.Subject.Kind == problem.KindHosts {
		names = []string{p.Subject.Name}
		if unit, _ := p.ID.Unit(); unit != "" && quiet[p.Subject.Name] == "" {
			names[0] += "/" + unit
		}
	}
	return slices.DeleteFunc(names, func(name string) bool { return quiet[name] == "" })
}

// ParseQuietName returns the host, or the unit of HOST/UNIT, that a key of the quiet targets means.
func ParseQuietName(f *fleet.Fleet, name string) fleet.Target {
	name, unit, isUnit := strings.Cut(name, "/")
	host, _ := f.Host(name)
	if isUnit {
		return survey.Unit{Name: unit}.Target(host)
	}
	return host.Target()
}

// DescribeHidden returns a line for each hold that hides something.
func DescribeHidden(f *fleet.Fleet, holds []actions.Hold, hidden []HiddenProblem, now time.Time) (notices []Notice) {
	holdOf := func(p HiddenProblem) string { return cmp.Or(DescribeHoldOn(f, holds, p.Held, now), "on hold") }
	for _, alike := range fleet.GroupBy(hidden, func(p HiddenProblem) string { return p.Held.Kind + holdOf(p) }) {
		n := Notice{Kind: Hidden, Text: fmt.Sprint(len(alike), " hidden: ", holdOf(alike[0])), Count: len(alike)}

		var texts []string
		for _, p := range alike {
			if !slices.Contains(n.Targets, p.Held) {
				n.Targets = append(n.Targets, p.Held)
			}
			if !slices.Contains(texts, p.Text) {
				texts = append(texts, p.Text)
			}
		}
		n.Subject = foldTargets(n.Targets)
		n.Why = human.Few(texts, 3)
		notices = append(notices, n)
	}
	return notices
}
