package containers

import (
	tea "charm.land/bubbletea/v2"

	"ringside/views/kit"
	"ringside/views/screen"
)

// Inherit implements screen.Heir.
func (s *Screen) Inherit(earlier screen.Screen) tea.Cmd {
	old := earlier.(*Screen)
	s.rawLogs = old.rawLogs
	s.list().Inherit(old.list().List)

	var cmds []tea.Cmd
	for _, p := range old.places[1:] {
		cmds = append(cmds, s.reopen(p))
	}
	return tea.Batch(cmds...)
}

// reopen opens a view of the earlier screen again, for those of its containers that are still known.
func (s *Screen) reopen(earlier place) (cmd tea.Cmd) {
	if old, isLog := earlier.(*logs); isLog {
		return s.continueLog(old)
	}

	var items []*item
	for _, was := range earlier.items() {
		if it, isKnown := s.list().Find(was.Key()); isKnown {
			items = append(items, it)
		}
	}
	if items == nil {
		return nil
	}

	if old, isDetail := earlier.(*detail); isDetail {
		d := newDetail(s, items[0])
		d.tab = old.tab
		cmd = s.open(d)
	}
	return cmd
}

// continueLog takes over a log with its lines and position, and reads on with this screen's engines.
func (s *Screen) continueLog(old *logs) tea.Cmd {
	l := &logs{
		s:       s,
		Log:     old.Log,
		service: old.service,
		tail:    old.tail,
		apart:   old.apart,
		end:     old.end,
	}
	l.Prompt = kit.Prompt{} // an open one would answer to the earlier view

	for _, was := range old.streams {
		e, isKnown := s.engines(was.item.src.spec.Name)
		if !isKnown {
			continue
		}

		st := *was
		if was.follower != nil {
			st.follower = was.follower.handOver(e, s.touch)
		}
		l.streams = append(l.streams, &st)
	}

	if l.streams == nil {
		return nil
	}
	return s.open(l)
}

// List implements screen.Lister.
func (s *Screen) List(int) screen.Rows { return s.list() }
