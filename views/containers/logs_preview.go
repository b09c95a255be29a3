package containers

import (
	"slices"
	"strings"
	"time"

	tea "charm.land/bubbletea/v2"

	"ringside/backends/docker"
	"ringside/backends/logs"
	"ringside/views/screen/logview"
)

// sideDelay is how long the cursor must rest, so that stepping through the list opens no logs.
const sideDelay = 300 * time.Millisecond

// Bounds of the preview's log.
const (
	sideTail       = 60 // the lines that it begins with
	maxSideSources = 20 // moving over a large group must not open a request for each container
)

// sideLog is the log whose end the preview and a container's overview show.
type sideLog struct {
	of    string // the names of the containers that it is for
	since time.Time
	logs  *logview.Preview // nil until the cursor has rested on them
}

// cursorRested says that sideDelay has passed since the cursor reached these containers.
type cursorRested string

// sideItems returns the open container, the one under the cursor, or those under a heading.
func (l *list) sideItems() []*item {
	if d, isOpen := l.s.top().(*detail); isOpen && d.tab == 0 {
		return d.items()
	}
	if !l.HasPreview() || l.s.top() != place(l) {
		return nil
	}
	if at, ok := l.Current(); ok {
		return []*item{at}
	}
	if items := l.Items(); len(items) <= maxSideSources {
		return items
	}
	return nil
}

// followCursor drops the log if the cursor has left its containers. A replacement has the same name, so the log stays.
func (l *list) followCursor() tea.Cmd {
	var names []string
	for _, it := range l.sideItems() {
		names = append(names, it.src.spec.Name+"/"+l.followed.nameOf(it))
	}
	slices.Sort(names)

	of := strings.Join(slices.Compact(names), " ")
	if of == l.side.of {
		if l.s.now().Sub(l.side.since) > time.Second { // the message went to another page
			l.openSide()
		}
		return nil
	}
	l.close()
	l.side.of, l.side.since = of, l.s.now()
	if of == "" {
		return nil
	}
	return l.s.later(sideDelay, cursorRested(of))
}

func (l *list) close() {
	if l.side.logs != nil {
		l.side.logs.Close()
	}
	l.side.logs, l.side.of = nil, ""
}

func (l *list) update(msg tea.Msg) tea.Cmd {
	if of, ok := msg.(cursorRested); ok && string(of) == l.side.of {
		l.openSide()
	}
	return nil
}

func (l *list) openSide() {
	if feeds := l.listSideFeeds(); l.side.logs == nil && len(feeds) > 0 && l.s.look.Previews.MayFollow() {
		l.side.logs = logview.NewPreview(feeds, l.s.touch)
		l.side.logs.Restyle(l.s.look.Theme, l.s.rawLogs)
	}
}

func (l *list) listSideFeeds() (feeds []logs.Feed) {
	items := l.sideItems()
	for i, name := range logview.NameApart(l.s.snap.Fleet, containersOf(items)) {
		it := items[i]
		tail := max(20, sideTail/len(items))
		if len(items) == 1 && it.hasCrashed() {
			tail = logview.PreviewLines
		}
		if e, isKnown := l.s.engines(it.src.spec.Name); isKnown {
			feeds = append(feeds, &logs.ContainerFeed{Title: name, Engine: e, Container: it.c, Window: docker.LogOptions{Tail: tail}, Ahead: logs.KnownClockError(e)})
		}
	}
	return feeds
}

// lastLines draws the end of that log, once it is open. After a crash, it begins with the error.
func (l *list) lastLines(w, h int) []string {
	if l.side.logs == nil || w < 1 || h < 1 {
		return nil
	}
	if slices.ContainsFunc(l.sideItems(), (*item).hasCrashed) {
		return l.side.logs.DrawCrash(w, h)
	}
	return l.side.logs.Draw(w, h)
}

func (it *item) hasCrashed() bool {
	return it.trouble.loop || it.c.State == docker.Restarting || failed(it.c)
}

// Pause implements screen.Pauser.
func (s *Screen) Pause() { s.list().close() }
