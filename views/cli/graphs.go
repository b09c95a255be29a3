package cli

import (
	"ringside/actions/graphs"
	"ringside/backends/watch"
)

// GraphReader returns the one for an app whose fleet is loaded. state is nil unless it watches the fleet.
func (a *App) GraphReader(state func() *watch.State) graphs.Reader {
	r := graphs.Reader{Fleet: a.Fleet, Source: a.Graphs, Timeline: a.Stores.Timeline()}
	if a.Embedded != nil && a.Embedded.Past != nil {
		r.Source = a.Embedded.Past(r.Source, state)
	}
	return r
}

// GraphRecorder returns the one for an app that watches its fleet.
func (a *App) GraphRecorder(state func() *watch.State, report func(error)) graphs.Recorder {
	return graphs.Recorder{Sources: a.Graphs, Meter: &graphs.Meter{Fleet: a.Fleet, Docker: a.Docker}, State: state, Report: report}
}
