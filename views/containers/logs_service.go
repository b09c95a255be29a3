package containers

import (
	"slices"
	"strings"

	tea "charm.land/bubbletea/v2"

	"ringside/views/kit"
	"ringside/views/screen"
)

// liveItems returns the containers of a service's live release, given its target key.
func (s *Screen) liveItems(service string) (items []*item) {
	for i := range s.snap.Services {
		if svc := &s.snap.Services[i]; svc.Target().Key() == service {
			for _, c := range svc.LiveContainers("") {
				if it, _ := s.list().Find(c.ID); it != nil {
					items = append(items, it)
				}
			}
		}
	}
	return items[:min(len(items), logsMost)]
}

// openServiceLogs opens a view that follows a service's live release.
func (s *Screen) openServiceLogs(service string) tea.Cmd {
	items := s.liveItems(service)
	if len(items) == 0 {
		return screen.Error("no container of the live release is known")
	}

	cmd := s.openLogs(items)
	if l, ok := s.top().(*logs); ok {
		l.service = service
	}
	return cmd
}

// followService replaces the view's containers once others are live.
func (l *logs) followService() {
	items := l.s.liveItems(l.service)
	same := slices.EqualFunc(items, l.streams, func(it *item, st *stream) bool { return it.c.ID == st.item.c.ID })
	busy := l.apart || l.waiting || l.hunt != nil
	if same || busy || len(items) == 0 {
		return
	}

	earlier, names := l.streams, tellApart(l.s.snap.Fleet, items)
	l.streams = nil
	for i, it := range items {
		st := &stream{item: it, name: names[i]}
		if k := slices.IndexFunc(earlier, func(st *stream) bool { return st.item.c.ID == it.c.ID }); k >= 0 {
			st = earlier[k]
		}
		l.streams = append(l.streams, st)
	}
	for _, st := range earlier {
		if st.follower != nil && !slices.Contains(l.streams, st) {
			st.follower.close()
		}
	}

	l.Pane.Append([]kit.LogLine{{At: l.s.now(), Note: true, Text: "live now: " + strings.Join(names, ", ")}})
	l.restyle()
	l.follow()
}
