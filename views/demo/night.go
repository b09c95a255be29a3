package demo

import (
	"fmt"
	"time"

	"ringside/actions"
	"ringside/actions/problem"
	"ringside/actions/store/timeline"
	"ringside/backends/fleet"
)

// lastNight returns the history that the demo starts with: a rack that lost power, a flapping BMC, and
// a proxy that somebody switched by hand.
func lastNight(f *fleet.Fleet, now time.Time) (events []timeline.Event) {
	ago := func(minutes int) time.Time { return now.Add(-time.Duration(minutes) * time.Minute) }
	host := func(number int) fleet.Target {
		h, _ := f.Host(fmt.Sprintf("sw%03d", number))
		return h.Target()
	}
	add := func(minutes int, target fleet.Target, e timeline.Event) {
		if target.Name != "" { // a smaller fleet lacks it
			e.ID, e.At, e.Targets = timeline.Identify(len(events)), ago(minutes), []fleet.Target{target}
			events = append(events, e)
		}
	}
	change := func(minutes int, target fleet.Target, verb, text string) {
		add(minutes, target, timeline.Event{Kind: timeline.Change, Verb: verb, Text: text})
	}
	addProblem := func(from, to int, target fleet.Target, severity problem.Severity, text, before string) {
		e := timeline.Event{Kind: timeline.Problem, Verb: timeline.Opened, Severity: severity.String(), Text: text, Before: before, Key: "night/" + target.Name, Value: "open"}
		add(from, target, e)
		e.Verb, e.Value, e.Before = timeline.Closed, "", ""
		add(to, target, e)
	}

	events = append(events, timeline.Unwatched(ago(655), ago(643)))
	for _, c := range f.Clusters {
		change(610, c.Target(), "ring", "new object ring")
	}

	for number := 61; number <= 66; number++ {
		addProblem(432, 409, host(number), problem.Critical, "powered off unexpectedly", "")
		add(426, host(number), timeline.AckPlaced(actions.Ack{Text: "powered off unexpectedly", By: "mika", Note: "a breaker tripped", Since: ago(426), Until: ago(366)}))
		change(406, host(number), "boot", "booted")
	}

	for minutes := 260; minutes > 230; minutes -= 6 {
		addProblem(minutes, minutes-2, host(133), problem.Warning, "BMC silent", "")
	}

	for _, s := range f.Services[:min(1, len(f.Services))] {
		const switched = "a proxy switched from blue to green, not by Ringside"
		change(204, s.Target(), "switch", switched)
		addProblem(200, 191, s.Target(), problem.Critical, "its proxies disagree", "4 min earlier: "+switched)
		change(192, s.Target(), "switch", "a proxy switched from green to blue, not by Ringside")
	}
	return append(events, watchedUntil(now))
}

// watchedUntil says that somebody has monitored the fleet before the demo began, as its graphs do.
func watchedUntil(now time.Time) timeline.Event {
	return timeline.Event{Key: timeline.WatchingKey, Value: "demo", At: now}
}
