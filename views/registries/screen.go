// Package registries implements the container registries screen. It shows how far each
// sync's target lags and what it is copying, and where each tag is stored and running.
package registries

import (
	"fmt"
	"slices"

	tea "charm.land/bubbletea/v2"

	"ringside/actions"
	"ringside/actions/reading/synced"
	"ringside/backends/base/selector"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/watch"
	"ringside/keymap"
	"ringside/views/kit"
	"ringside/views/screen"
	"ringside/views/screen/lists"
	"ringside/views/screen/syncs"
)

// Screen has two tabbed pages. A tag's detail view covers the pages while it is open.
type Screen struct {
	screen.Defaults

	look   screen.Look
	snap   screen.Snapshot
	images *synced.Images   // from the snapshot; never nil
	old    map[string]bool  // syncs with stale data
	silent map[string]bool  // engines with stale data
	odds   map[string][]odd // tags that differ, by sync
	w, h   int

	repositories map[string][]*repositoryTags // by sync

	tab    int
	pairs  *pairList
	tags   *tagList
	prompt kit.Prompt
	detail *detail // nil unless a tag is open

	wanted string    // subject to jump to once it appears
	then   keymap.ID // key to handle after that jump
}

// Pages.
const (
	syncsPage = iota
	tagsPage
	pages
)

var titles = [pages]string{"Syncs", "Tags"}

var _ screen.Screen = (*Screen)(nil)

// New returns a new registries screen.
func New() *Screen {
	s := &Screen{look: screen.Look{Theme: kit.NewTheme(true, false)}, snap: screen.Snapshot{Fleet: &fleet.Fleet{}}, images: &synced.Images{}}
	s.pairs, s.tags = lists.New(s, &pairKind), lists.New(s, &tagKind)
	s.restyle()
	return s
}

// Name implements screen.Screen, as do the methods below.
func (s *Screen) Name() string { return "registries" }

// Strip includes the number of active syncs.
func (s *Screen) Strip() screen.Strip {
	strip, moving := screen.Strip{Pages: titles[:], At: s.tab, Over: s.detail != nil}, 0
	for _, p := range s.pairs.All() {
		if p.Flowing || len(p.Progress.Runs) > 0 {
			moving++
		}
	}
	if moving > 0 {
		strip.Note = s.look.Theme.Busy.Paint(fmt.Sprintf("%s %d syncing", s.look.Theme.Glyph.Busy, moving))
	}
	return strip
}

func (s *Screen) Scopes() []keymap.Scope {
	switch {
	case s.detail != nil:
		return []keymap.Scope{keymap.Tag, keymap.Movement}
	case s.tab == tagsPage:
		return []keymap.Scope{keymap.Tags, keymap.Registries, keymap.List, keymap.Movement}
	}
	return []keymap.Scope{keymap.Registries, keymap.List, keymap.Movement}
}

func (s *Screen) Typing() bool {
	l := s.list()
	return s.prompt.Typing() || l != nil && l.Typing()
}

// Type handles a key press or a paste.
func (s *Screen) Type(msg tea.Msg) tea.Cmd {
	if s.prompt.Typing() {
		return s.prompt.Key(msg)
	}
	return s.list().Type(msg)
}

// Selection returns the marked syncs or tags, or the one under the cursor. A tag's target
// refers to the first registry that has the tag, which is normally its source.
func (s *Screen) Selection() (out []fleet.Target) {
	if s.detail == nil && s.tab == syncsPage {
		for _, p := range s.pairs.Items() {
			out = append(out, p.Target)
		}
		return out
	}
	for _, t := range s.picked() {
		if at := s.places(t); len(at) > 0 {
			out = append(out, at[0])
		}
	}
	return out
}

func (s *Screen) HiddenMarks() (out []fleet.Target) {
	if s.tab == syncsPage {
		for _, it := range s.pairs.HiddenMarks() {
			out = append(out, it.Target)
		}
		return out
	}

	for _, it := range s.tags.HiddenMarks() {
		out = append(out, s.places(it)...)
	}
	return out
}

// Do handles a key.
func (s *Screen) Do(id keymap.ID) tea.Cmd {
	if s.wanted != "" { // the subject has not appeared yet, so the cursor is elsewhere
		s.then = id
		return nil
	}
	if act, ok := acts[id]; ok {
		return act(s)
	}
	if s.detail != nil {
		return s.detail.do(id)
	}
	l := s.list()
	switch {
	case id == keymap.Open:
		return s.open()
	case id == keymap.FollowAdvice && s.tab == syncsPage:
		if p, ok := s.pairs.Current(); ok {
			return s.answerFor(p).TakeNextStep()
		}
	case id == keymap.Sort:
		return l.AskOrder()
	case id == keymap.Copy:
		return s.copyMenu()
	default:
		l.Do(id)
	}
	return nil
}

// Turn switches to a page and closes the detail view.
func (s *Screen) Turn(page int) tea.Cmd {
	s.tab, s.detail = page, nil
	s.fill()
	return nil
}

// open drills into the selected item: a sync's tags, or a tag.
func (s *Screen) open() tea.Cmd {
	switch s.tab {
	case syncsPage:
		if p, ok := s.pairs.Current(); ok {
			s.tags.SetQuery("")
			if len(s.pairs.All()) > 1 {
				s.tags.SetQuery(selector.Term("sync", p.Spec.Name))
			}
			s.Turn(tagsPage)
		}
	case tagsPage:
		if t, ok := s.tags.Current(); ok {
			s.detail = newDetail(s, t)
		}
	}
	return nil
}

// Back goes back one level. Successive calls clear any state within the page, close the
// tag, leave the page, and finally leave the screen.
func (s *Screen) Back() bool {
	s.wanted, s.then = "", ""
	switch {
	case s.detail != nil:
		if !s.detail.page.Back() {
			s.detail = nil
			s.fill()
		}
		return true
	case s.list() != nil && s.list().Back():
		s.fill()
	case s.tab != syncsPage:
		s.Turn(syncsPage)
	default:
		return false
	}
	return true
}

// Update handles the results of this screen's dialogs.
func (s *Screen) Update(msg tea.Msg) tea.Cmd {
	if m, ok := msg.(chosen); ok {
		return m.cmd
	}
	return nil
}

// Refresh updates the screen from a new snapshot.
func (s *Screen) Refresh(snap screen.Snapshot) tea.Cmd {
	s.snap = snap
	s.judge()
	if snap.Images != nil && snap.Images != s.images {
		if !slices.Equal(s.images.Registries, snap.Images.Registries) {
			s.tags.SetColumns(tagColumns(snap.Images.Registries))
		}
		s.images = snap.Images
		list := tagsOf(s.images)
		s.tags.Load(list)
		s.odds = odds(list)
		s.repositories = repositoriesOf(list)
	}
	s.fit()
	s.fill()
	switch then := s.then; {
	case s.wanted == "":
	case !s.goTo(s.wanted):
		return s.lost()
	default:
		s.wanted, s.then = "", ""
		if then != "" {
			return s.Do(then)
		}
	}
	return nil
}

// judge loads the syncs and records which syncs and engines have stale data.
func (s *Screen) judge() {
	s.old, s.silent = map[string]bool{}, map[string]bool{}
	all := syncs.Read(s.snap.Fleet, s.snap.State, s.snap.Runs, s.snap.Now)
	list := make([]*pair, len(all))
	for i, y := range all {
		list[i] = &pair{y}
		s.old[y.Spec.Name] = y.Entry.Err != nil || y.Status.Kind == syncs.Stale
	}
	s.pairs.Load(list)
	for e, f := range watch.Latest[*docker.Facts](s.snap.State) {
		if e.Err != nil || e.IsStale(s.snap.Now) {
			s.silent[f.Engine] = true
		}
	}
}

func (s *Screen) Resize(w, h int) {
	s.w, s.h = w, h
	s.fit()
	s.fill()
}

func (s *Screen) Restyle(l screen.Look) {
	s.look = l
	s.restyle()
}

// IdleKeys returns the keys that the footer leaves out, since they would do nothing now.
func (s *Screen) IdleKeys() (idle []keymap.ID) {
	if s.tab != syncsPage {
		idle = append(idle, keymap.SideLog)
	}
	if !slices.ContainsFunc(s.snap.Runs, func(r actions.RunRecord) bool { return r.Alive && !r.Status.Final() }) {
		idle = append(idle, keymap.CancelRun)
	}
	return idle
}
