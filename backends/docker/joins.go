package docker

import (
	"fmt"
	"iter"
	"path"
	"slices"
	"strings"

	"github.com/moby/moby/api/types/container"

	"ringside/backends/base/sanitize"
)

// Joins names the containers whose namespaces a container runs in, each by name or ID.
type Joins struct{ Network, PID, IPC string }

// All yields the joined namespaces and their owners.
func (j Joins) All() iter.Seq2[string, string] {
	return func(yield func(kind, ref string) bool) {
		for _, n := range [][2]string{{"network", j.Network}, {"processes", j.PID}, {"IPC", j.IPC}} {
			if n[1] != "" && !yield(n[0], n[1]) {
				return
			}
		}
	}
}

// Join makes the container run in a namespace of another one. kind is one that All yields.
func (s *Spec) Join(kind, id string) {
	switch mode := "container:" + id; kind {
	case "network":
		s.Host.NetworkMode = container.NetworkMode(mode)
	case "processes":
		s.Host.PidMode = container.PidMode(mode)
	case "IPC":
		s.Host.IpcMode = container.IpcMode(mode)
	}
}

// joined returns the container in a namespace mode, or "".
func joined[Mode ~string](mode Mode) string {
	if ref, ok := strings.CutPrefix(string(mode), "container:"); ok {
		return strings.TrimPrefix(sanitize.Line(ref), "/")
	}
	return ""
}

// linked returns the container that a link such as "/db:/web/mysql" leads to.
func linked(link string) string {
	name, _, _ := strings.Cut(link, ":")
	return strings.TrimPrefix(sanitize.Line(name), "/")
}

// Relink points the links to one container at another, under the same aliases.
func (s *Spec) Relink(from, to string) {
	s.Host.Links = slices.Clone(s.Host.Links)
	for i, link := range s.Host.Links {
		if _, alias, _ := strings.Cut(link, ":"); linked(link) == from {
			s.Host.Links[i] = to + ":" + path.Base(alias)
		}
	}
}

// Is reports whether ref is the container's name, ID or short ID.
func (c *Container) Is(ref string) bool { return refersTo(ref, c.ID, c.Name) }

// KeptName returns the name under which a recreate keeps the old container.
func KeptName(name, id string) string { return fmt.Sprintf("%s-old-%.6s", name, id) }

// Replaced reports whether a recreate has kept c for a rollback, and returns its former name.
// c may be nil.
func (c *Container) Replaced() (name string, kept bool) {
	if c == nil {
		return "", false
	}
	if original := c.Labels[LabelCopyOf]; original != "" {
		if name, kept = strings.CutSuffix(c.Name, KeptName("", original)); kept {
			return name, true
		}
	}
	return strings.CutSuffix(c.Name, KeptName("", c.ID))
}
