// Package synced joins the tags that registries keep in sync with the containers that run them.
package synced

import (
	"slices"
	"time"

	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/registry"
	"ringside/backends/watch"
)

// Running lists the engines' running and paused containers in the form that registry.Matrix
// expects.
func Running(s *watch.State) (out []registry.Running) {
	n := 0
	for _, f := range watch.Latest[*docker.Facts](s) {
		n += len(f.Containers)
	}

	out = make([]registry.Running, 0, n)
	for _, f := range watch.Latest[*docker.Facts](s) {
		for _, c := range f.Containers {
			if c.State != docker.Running && c.State != docker.Paused && c.State != docker.Restarting {
				continue
			}
			out = append(out, registry.Running{
				Engine:      c.Engine,
				Site:        c.Site,
				Environment: c.Environment,
				Container:   c.Name,
				ID:          c.ID,
				Image:       c.Image,
				Tag:         c.Tag,
				Digest:      c.Digest,
				Created:     c.Created.UTC(),
			})
		}
	}
	return out
}

// Syncs returns the facts of all syncs.
func Syncs(s *watch.State) (out []*registry.Facts) {
	for _, f := range watch.Latest[*registry.Facts](s) {
		out = append(out, f)
	}
	return out
}

// IsStale reports whether a sync's next comparison is long overdue.
func IsStale(f *registry.Facts, now time.Time) bool {
	return !f.Next.IsZero() && now.Sub(f.Next) > watch.StaleAfter+registryPatience
}

// registryPatience is how late a comparison may be.
const registryPatience = 5 * time.Minute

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
	syncs := Syncs(s)
	running := Running(s)
	if m.known != nil && slices.Equal(m.syncs, syncs) && slices.Equal(m.running, running) {
		return m.known
	}
	columns, rows := registry.Matrix(syncs, f.Registries, running)
	m.syncs = syncs
	m.running = running
	m.known = &Images{Registries: columns, Rows: rows}
	return m.known
}
