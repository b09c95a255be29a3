package watcher

import (
	"fmt"
	"slices"
	"time"

	"ringside/actions"
	"ringside/actions/monitoring/alerts"
	"ringside/actions/store/timeline"
	"ringside/backends/docker"
)

// partsEvery is how often the parts of services are listed, which takes a pass over their engines.
const partsEvery = time.Minute

// compareParts records what belongs to each service, since its history is read while its engines may be down.
func (c *comparison) compareParts() {
	if c.Now.Sub(c.partsListed) < partsEvery {
		return
	}

	isUnread := func(engine string) bool { facts, _ := docker.Latest(c.State, engine); return facts == nil }
	for _, s := range c.Fleet.Services {
		e := timeline.Event{Key: timeline.PartsKey(s.Name), At: c.Now}
		if !slices.ContainsFunc(s.Engines, isUnread) {
			c.partsListed = c.Now
		} else if c.stored[e.Key].Value != "" { // that list is more complete
			continue
		}

		for _, part := range alerts.ListParts(c.Fleet, c.State, s.Name) {
			e.Targets = append(e.Targets, part.Target)
		}
		e.Value = actions.Hash(fmt.Sprint(timeline.SubjectsOf(e.Targets)))
		if c.stored[e.Key].Value != e.Value {
			c.events = append(c.events, e)
		}
	}
}
