package changes

import (
	"cmp"
	"slices"

	"ringside/actions/changes"
	"ringside/backends/ssh/change"
	"ringside/views/screen"
	"ringside/views/screen/summary"
)

// urgency lists the states, most urgent first.
var urgency = []change.State{change.Failed, change.Applying, change.Previewing, change.Ready, change.Unknown, change.Owing, change.Refused, change.Due, change.Current, change.Held}

var homeSigns = map[change.State]summary.Sign{
	change.Failed: summary.Bad, change.Applying: summary.Busy, change.Previewing: summary.Busy, change.Ready: summary.Busy,
	change.Unknown: summary.Unknown, change.Owing: summary.Warn, change.Refused: summary.Warn, change.Due: summary.Off,
}

// homeLine shows the most urgent change in the room's pane on the home screen.
func homeLine(set *changes.Set, s *screen.Snapshot) (r summary.Row, c summary.Census, ok bool) {
	if len(set.Stores) == 0 {
		return r, c, false
	}
	var all []row
	for _, b := range set.Stores {
		all = append(all, row{count(b, s), b})
	}
	first := slices.MinFunc(all, func(a, b row) int {
		return cmp.Compare(slices.Index(urgency, a.worst()), slices.Index(urgency, b.worst()))
	})
	r = summary.Row{Key: "changes", Target: first.store.Target(), Sign: homeSigns[first.worst()], Cells: []string{"changes"}, Line: "changes  " + first.Name + ": " + first.Says()}
	if !slices.ContainsFunc(all, func(r row) bool { return r.Hosts == 0 || r.States[change.Current] < r.Hosts }) {
		r.Line = "changes  all up to date"
	}
	return r, c, true // not in the census: changes are read from local files
}
