package command

import (
	"encoding/json"
	"regexp"
	"strings"

	"ringside/backends/fleet"
	"ringside/backends/watch"
	"ringside/views/console"
)

// inheritFailures gives a new store the last facts of the sources that are down, and since when they
// are. A source whose settings have changed may be another machine, and starts afresh.
func inheritFailures(store *watch.Store, f *fleet.Fleet, earlier *console.Options) {
	for e := range earlier.Store.State().All() {
		if e.Err == nil {
			continue
		}
		if now := describeSettings(f, e.Source); now == "" || now != describeSettings(earlier.Fleet, e.Source) {
			continue
		}

		store.Put(fleet.Reading{Source: e.Source, At: e.At, Took: e.Took, Facts: e.Facts})
		store.Put(fleet.Reading{Source: e.Source, At: e.Since, Err: e.Err})
	}
}

// positionInFile matches a fleet.Position in JSON. Any edit further up moves it.
var positionInFile = regexp.MustCompile(`"Where":\{[^}]*\}`)

// describeSettings returns the settings of all that has the name in a source such as
// "docker/NAME/stats", as text to compare. It returns "" if nothing has.
func describeSettings(f *fleet.Fleet, source string) string {
	_, name, _ := strings.Cut(source, "/")
	name, _, _ = strings.Cut(name, "/")

	var named []any
	add := func(settings any, exists bool) {
		if exists {
			named = append(named, settings)
		}
	}
	add(f.Engine(name))
	add(f.Host(name))
	add(f.Service(name))
	add(f.Cluster(name))
	add(f.Sync(name))

	text, err := json.Marshal(named)
	if named == nil || err != nil {
		return ""
	}
	return positionInFile.ReplaceAllString(string(text), "")
}

// hasAnswered is like State.Heard, but ignores a failed part of the source, which may be inherited.
func hasAnswered(state *watch.State, source string) bool {
	if _, isHeard := state.Entry(source); isHeard {
		return true
	}

	for e := range state.All() {
		if e.Err == nil && strings.HasPrefix(e.Source, source+"/") {
			return true
		}
	}
	return false
}
