// Package notices finds what is worth a quiet line but no alert: stops, unread daemons, and what holds hide.
package notices

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"ringside/actions/problem"
	"ringside/actions/reading/deployed"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
	"ringside/backends/ssh/survey"
	"ringside/backends/watch"
)

// Notice is a quiet line below the problems. It raises no alert, and changes no exit code.
type Notice struct {
	Kind    Kind
	Subject string
	Targets []fleet.Target // at least one
	Text    string
	Why     string
	Do      string
	Advice  *advice.Advice
	Since   time.Time // zero if unknown
	Count   int       // of what is stopped, hidden or unread
}

// Kind says why a notice is no problem.
type Kind string

// Kinds of notices.
const (
	Stopped Kind = "stopped"
	Hidden  Kind = "hidden"
	Unread  Kind = "unread"
	Drained Kind = "drained" // a server that has not been out of its pool for long
	Kept    Kind = "kept"    // an old container with files of its own
)

// Count returns words such as "2 hidden" for each kind that there is.
func Count(notices []Notice) (counts []string) {
	total := map[Kind]int{}
	for _, n := range notices {
		total[n.Kind] += n.Count
	}

	for _, kind := range []Kind{Hidden, Unread, Stopped, Drained, Kept} {
		if total[kind] > 0 {
			counts = append(counts, fmt.Sprint(total[kind], " ", kind))
		}
	}
	return counts
}

// DescribeStops returns one line for the stops of each name. It leaves out the parts of services, which
// are problems or hidden ones.
func DescribeStops(stops []Stop, services []deployed.Service) (notices []Notice) {
	isPart := map[string]bool{}
	for i := range services {
		for _, part := range slices.Concat(services[i].Stopped, services[i].Held) {
			isPart[part.Target().Key()] = true
		}
	}

	stops = slices.DeleteFunc(slices.Clone(stops), func(s Stop) bool { return isPart[s.Target.Key()] })

	likeness := func(s Stop) string {
		return s.Target.Name + "/" + s.Target.Environment + "/" + s.State + "/" + s.Dismiss
	}

	for _, alike := range fleet.GroupBy(stops, likeness) {
		newest := alike[0]
		n := Notice{
			Kind:  Stopped,
			Text:  newest.State,
			Do:    "to get an alert for it, " + newest.Page + "; to dismiss it permanently: " + newest.Dismiss,
			Since: newest.Since,
			Count: len(alike),
		}

		var places []string
		for _, s := range alike {
			n.Targets = append(n.Targets, s.Target)
			places = append(places, s.Target.Scope)
		}

		n.Subject = strings.TrimPrefix(fleet.Fold(places)+"/"+newest.Target.Name, "/")
		if newest.Advice != nil {
			n.Advice = advice.Action(newest.Advice.Action, n.Targets...)
		}
		notices = append(notices, n)
	}
	return notices
}

// DropSuspects leaves out the stops that failing sites name as their cause. Those have an alert, and nobody should dismiss them.
func DropSuspects(notices []Notice, problems []problem.Problem) []Notice {
	isSuspect := map[string]bool{}
	for _, p := range problems {
		if p.IsFailingSite() && p.Suspect != nil {
			isSuspect[p.Suspect.Subject.Key()] = true
		}
	}

	return slices.DeleteFunc(notices, func(n Notice) bool {
		hasOthers := slices.ContainsFunc(n.Targets, func(t fleet.Target) bool { return !isSuspect[t.Key()] })
		return n.Kind == Stopped && !hasOthers && n.Targets[0].Kind != fleet.KindService
	})
}

// DescribeUnread names the hosts that answer, but whose daemons are unknown.
func DescribeUnread(w deployed.Picture) []Notice {
	n := Notice{Kind: Unread, Text: "daemons are unknown: systemctl does not answer", Do: "see systemctl status on the host"}
	for entry, facts := range watch.Latest[*survey.Facts](w.State) {
		if entry.Err == nil && facts.HasUnreadUnits() {
			h, _ := w.Fleet.Host(strings.TrimPrefix(entry.Source, survey.SourceOf("")))
			n.Targets = append(n.Targets, h.Target())
		}
	}

	if n.Targets == nil {
		return nil
	}
	n.Subject = foldTargets(n.Targets)
	n.Count = len(n.Targets)
	return []Notice{n}
}

// DescribeDrained takes the problems that drained servers will be if they stay so.
func DescribeDrained(recent []problem.Problem) (notices []Notice) {
	for _, p := range recent {
		notices = append(notices, Notice{
			Kind:    Drained,
			Subject: p.Subject.Name,
			Targets: []fleet.Target{p.Subject},
			Text:    p.Text,
			Do:      p.Do,
			Since:   p.Since,
			Count:   1,
		})
	}
	return notices
}

func foldTargets(targets []fleet.Target) string {
	var names []string
	for _, t := range targets {
		names = append(names, t.String())
	}
	return fleet.Fold(names)
}
