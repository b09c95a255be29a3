package containers

import (
	"fmt"
	"slices"
	"strings"

	tea "charm.land/bubbletea/v2"

	"ringside/actions/reading/deployed"
	"ringside/backends/base/human"
	"ringside/backends/base/selector"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/keymap"
	"ringside/views/kit"
	"ringside/views/screen/lists"
)

// Key implements lists.Keyed.
func (it *item) Key() string { return it.c.ID }

// kind defines the container list.
var kind = lists.Kind[*Screen, *item]{
	Hold:    func(s *Screen, it *item) string { return s.snap.HoldOn(it.target()) },
	Columns: columns, Orders: orders, Equal: equal, Groupings: groupings, Language: language, PlainText: true,
	Preview: preview, BesideFrom: 160, Minor: isFinishedOrKept, MinorNote: describeFolded,
	Old: func(s *Screen, it *item) bool { _, stale := it.src.stale(s.snap.Now); return stale },
	Counts: func(s *Screen, all []*item) string {
		text := human.Count(len(all), "container")
		if engines := s.snap.Fleet.Engines; len(engines) == 1 {
			text += " on " + engines[0].Name
		}
		bullet := s.look.Theme.Glyph.Bullet
		if n := s.images.countOutdated(all); n > 0 {
			text += fmt.Sprintf(" %s %d outdated", bullet, n)
		}

		counts := count(all)
		if s.w < wide && slices.ContainsFunc(all, isFinishedOrKept) { // their note needs the room
			counts[tallyUp], counts[tallyExited] = 0, 0
		}
		return strings.TrimSuffix(text+" "+bullet+" "+counts.text(bullet), " "+bullet+" ")
	},
	GroupCounts: func(s *Screen, of []*item) []string {
		g := s.look.Theme.Glyph
		return []string{kit.Cut(count(of).text(g.Bullet), max(10, s.list().TableWidth()-headingRoom), g.Ellipsis)}
	},
	Warnings: func(s *Screen) []string {
		silent := s.list().silent(s.snap.Now)
		if n := len(silent) - 1; n > 0 {
			return []string{fmt.Sprintf("%s (and %s)", silent[0], human.Count(n, "more engine"))}
		}
		return silent
	},
}

// headingRoom is the width reserved for a group's name in its heading.
const headingRoom = 28

// list is the view of all containers.
type list struct {
	*lists.List[*Screen, *item]
	s         *Screen
	parts     []*part
	standings deployed.Standings

	side     sideLog
	followed identity // the container under the cursor
}

func newList(s *Screen) *list {
	l := &list{List: lists.New(s, &kind), s: s}
	l.SortBy("attention")
	l.restyle()
	return l
}

func (l *list) scopes() []keymap.Scope {
	return []keymap.Scope{keymap.Containers, keymap.List, keymap.Movement}
}

func (l *list) typing() bool            { return l.Typing() }
func (l *list) key(msg tea.Msg) tea.Cmd { return tea.Batch(l.Type(msg), l.followCursor()) }
func (l *list) back() bool              { return l.Back() }
func (l *list) cursor() *tea.Cursor     { return l.Cursor() }
func (l *list) items() []*item          { return l.Items() }

func (l *list) restyle() {
	l.Restyle(l.s.look.Theme, l.s.look.GlyphCursor)
	l.SharePreviews(l.s.look.Previews)
	l.SetColumns(columnsFor(l.TableWidth()))
	if l.side.logs != nil {
		l.side.logs.Restyle(l.s.look.Theme, l.s.rawLogs)
	}
}

func (l *list) do(id keymap.ID) tea.Cmd {
	at, ok := l.Current()
	switch {
	case id == keymap.Open && ok:
		return l.s.open(newDetail(l.s, at))
	case id == keymap.Sort:
		return l.AskOrder()
	case id == keymap.Copy:
		return l.s.copyMenu(l.Items())
	case id == keymap.ShowEnded:
		l.ToggleMinor()
	case id == keymap.CheckImages:
		return l.checkImagesNow()
	case id == keymap.ProjectActs:
		return l.s.projectActs(l.Items())
	}

	l.Do(id)
	l.noteCursor()
	return l.followCursor()
}

// lookMost is the maximum number of containers sampled at a time.
const lookMost = 300

// looking returns the containers to sample: those on screen, or all of them if the list is
// sorted by a sampled value.
func (l *list) looking() map[string][]string {
	out := map[string][]string{}
	n := 0
	for it := range l.Lines(!live[l.SortedBy()]) {
		if !alive(it.c.State) && it.c.Known || n >= lookMost {
			continue
		}
		n++
		name := docker.SourceOf(it.src.spec.Name)
		out[name] = append(out[name], it.c.ID)
	}
	return out
}

// show moves the cursor to a container, or filters by an engine. It reports whether the
// subject was found.
func (l *list) show(subject string) bool {
	kind, rest, _ := strings.Cut(subject, "/")
	if kind != fleet.KindEngine {
		return l.Show(rest)
	}
	for _, p := range l.parts {
		if "/"+p.spec.Name == rest || p.facts != nil && p.facts.ID == rest {
			l.SetQuery(selector.Term("engine", p.spec.Name))
			return true
		}
	}
	return false
}

func (l *list) refresh() tea.Cmd {
	l.read(&l.s.snap)
	l.followReplacement()
	follow := l.followCursor()
	if l.side.logs != nil {
		l.side.logs.Refresh(l.listSideFeeds())
	}
	return tea.Batch(follow, l.refreshImageCheck())
}

func (l *list) resize(w, h int) {
	l.Resize(w, h)
	l.SetColumns(columnsFor(l.TableWidth()))
}

func (l *list) view() string {
	if l.s.w <= 0 || l.s.h <= 0 {
		return ""
	}
	l.SetEmpty(l.empty())
	return l.View()
}

func (l *list) empty() string {
	switch {
	case len(l.parts) == 0:
		return "This page lists the containers of all your Docker Engines. No engine was found.\n\nStart Docker here or, for a server, run:\nringside init --host USER@SERVER"
	case !slices.ContainsFunc(l.parts, func(p *part) bool { return p.facts != nil || p.entry.Err != nil }):
		return "connecting to the engines"
	}
	return "no containers"
}
