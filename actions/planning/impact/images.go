package impact

import (
	"slices"

	"ringside/backends/fleet"
	"ringside/backends/registry"
	"ringside/backends/watch"
)

// Images records which registries hold each synced tag and where it is running. It is
// immutable and shared between readers.
type Images struct {
	Registries []string       // column names for Rows
	Rows       []registry.Row // sorted by repository and tag
}

// ImagesMemo caches Images. It returns the same pointer until the registries are compared
// again or the running images change. The zero value is ready to use. It is not safe for
// concurrent use.
type ImagesMemo struct {
	syncs   []*registry.Facts
	running []registry.Running
	known   *Images
}

// Images joins the tags of all syncs with the images running on the engines.
func (m *ImagesMemo) Images(f *fleet.Fleet, s *watch.State) *Images {
	syncs, running := Syncs(s), Running(s)
	if m.known != nil && slices.Equal(m.syncs, syncs) && slices.Equal(m.running, running) {
		return m.known
	}
	columns, rows := registry.Matrix(syncs, f.Registries, running)
	m.syncs, m.running, m.known = syncs, running, &Images{Registries: columns, Rows: rows}
	return m.known
}
