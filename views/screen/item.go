package screen

import (
	"ringside/backends/fleet"
	"ringside/backends/watch"
	"ringside/views/screen/summary"
)

// Item is one item of a plain system. It appears as a line on the system's page, in status
// and in the system's own command. Package things derives the rest of a System from these
// items.
type Item struct {
	Target fleet.Target
	Sign   summary.Sign
	Says   string      // its status in a few words
	More   []string    // extra lines for the detail view
	Entry  watch.Entry // the reading it came from
}

// ItemOf builds an Item from a source's entry; tell fills in the status from the last
// reading. If the source is failing or has not been read, the status reports that instead.
func ItemOf(target fleet.Target, e watch.Entry, tell func(*Item)) Item {
	t := Item{Target: target, Entry: e, Sign: summary.Unknown} // until tell says otherwise
	if e.Facts != nil {
		tell(&t)
	}
	switch {
	case e.Err != nil:
		if t.Says != "" {
			t.More = append([]string{"last known: " + t.Says}, t.More...)
		}
		t.Sign, t.Says = summary.Unknown, fleet.Reason(e.Err)
	case e.Facts == nil:
		t.Sign, t.Says = summary.Off, "not read yet"
	}
	return t
}
