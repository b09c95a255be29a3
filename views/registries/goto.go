package registries

import (
	"slices"
	"strings"

	tea "charm.land/bubbletea/v2"

	"ringside/backends/fleet"
	"ringside/views/screen"
)

// Show jumps to the sync, tag or registry with the given target key.
func (s *Screen) Show(subject string) tea.Cmd {
	s.detail, s.wanted, s.then = nil, "", ""
	if subject == "" {
		return nil
	}
	s.pairs.Unmark() // so that the next action applies to the subject
	s.tags.Unmark()
	if s.goTo(subject) {
		return nil
	}
	s.wanted = subject
	return s.lost()
}

// lost abandons the pending jump if its subject is still missing after every sync has been
// read. Otherwise a deferred key press would wait forever.
func (s *Screen) lost() tea.Cmd {
	for _, p := range s.pairs.All() {
		if p.Entry.Err == nil && (p.Facts == nil || p.Facts.Swept.IsZero()) {
			return nil
		}
	}
	_, name, _ := strings.Cut(s.wanted, "/")
	s.wanted, s.then = "", ""
	return screen.Error(strings.TrimPrefix(name, "/") + " no longer exists")
}

// goTo jumps to subject and reports whether it was found.
func (s *Screen) goTo(subject string) bool {
	kind, rest, _ := strings.Cut(subject, "/")
	scope, name, _ := strings.Cut(rest, "/")
	switch kind {
	case fleet.KindSync:
		return s.showPair(name)
	case fleet.KindRegistry:
		i := slices.IndexFunc(s.pairs.All(), func(p *pair) bool { return p.Spec.From == name || p.Spec.To == name })
		if i < 0 {
			return false
		}
		return s.showPair(s.pairs.All()[i].Key())
	case fleet.KindTag:
		i := slices.IndexFunc(s.tags.All(), func(t *tag) bool { return t.name == name || t.nameAt(scope)+":"+t.Tag == name })
		if i < 0 {
			return false
		}
		s.Turn(tagsPage)
		return s.tags.Show(s.tags.All()[i].Key())
	}
	return false
}

// showPair moves the cursor to the named sync.
func (s *Screen) showPair(name string) bool {
	ok := s.pairs.Show(name)
	s.Turn(syncsPage) // do this after moving the cursor, because the panel follows it
	return ok
}

// List implements screen.Lister.
func (s *Screen) List(page int) screen.Rows {
	switch page {
	case syncsPage:
		return s.pairs
	case tagsPage:
		return s.tags
	}
	return nil
}
