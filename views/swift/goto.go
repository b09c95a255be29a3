package swift

import (
	"slices"
	"strings"

	tea "charm.land/bubbletea/v2"

	"ringside/actions/problem"
	"ringside/backends/fleet"
	"ringside/backends/swift"
	"ringside/views/screen"
)

// Show jumps to the cluster, node or disk with the given target key.
func (s *Screen) Show(subject string) tea.Cmd {
	s.detail, s.wanted, s.then = nil, "", ""
	if subject == "" {
		return nil
	}
	s.unmark() // so that the next action applies to the subject
	if !s.goTo(subject) {
		s.wanted = subject
	}
	return nil
}

// goTo jumps to subject and reports whether it was found.
func (s *Screen) goTo(subject string) bool {
	kind, rest, _ := strings.Cut(subject, "/")
	cluster, name, _ := strings.Cut(rest, "/")
	if kind == fleet.KindCluster {
		cluster = name
	}
	i := slices.IndexFunc(s.snap.Clusters, func(o *swift.Overview) bool { return o.Cluster.Name == cluster })
	if i < 0 {
		return false
	}
	if i != s.at {
		s.at, s.o = i, s.snap.Clusters[i]
		s.load()
	}
	switch kind {
	case fleet.KindCluster:
		s.tab = overviewPage
		s.fill()
		return true
	case fleet.KindNode, problem.KindMember:
		n, ok := s.o.Node(name)
		if !ok {
			return false
		}
		s.tab = nodesPage
		return s.nodes.Show(n.Name)
	case fleet.KindDevice:
		for _, d := range s.o.Devices {
			if d.Label() == name || d.ID() == name {
				s.tab = disksPage
				return s.disks.Show(d.ID())
			}
		}
	}
	return false
}

// List implements screen.Lister.
func (s *Screen) List(page int) screen.Rows {
	switch page {
	case nodesPage:
		return s.nodes
	case disksPage:
		return s.disks
	}
	return nil
}
