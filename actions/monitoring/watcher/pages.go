package watcher

import (
	"ringside/actions/store/timeline"
	"ringside/backends/endpoint"
	"ringside/backends/watch"
)

// recordWorkingPages shares which pages have worked, so that a colleague's first probe knows a failure from a mistyped URL.
func (c *comparison) recordWorkingPages() {
	for _, report := range watch.Latest[*endpoint.Report](c.State) {
		for _, key := range report.Worked {
			if c.stored[key].Value == "" {
				c.events = append(c.events, timeline.Event{Key: key, Value: "yes", At: c.Now})
			}
		}
	}
}
