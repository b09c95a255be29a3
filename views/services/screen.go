package services

import (
	tea "charm.land/bubbletea/v2"

	"ringside/backends/fleet"
	"ringside/backends/traffic"
	"ringside/keymap"
	"ringside/views/kit"
	"ringside/views/screen"
	"ringside/views/screen/lists"
)

// Screen shows a fleet's services as a list, or the details of one service.
type Screen struct {
	screen.Defaults

	list      *lists.List[*Screen, *item]
	detail    *detail      // nil while the list is shown
	releases  *releaseList // if non-nil, it covers both
	previewed *detail      // keeps the graph of the preview
	look      screen.Look
	snap      screen.Snapshot
	w, h      int

	wanted string // key of a service to select once it appears
	then   keymap.ID

	looking map[string][]string // the visible subjects; replaced when they change
}

var _ screen.Screen = (*Screen)(nil)

// New returns the services screen.
func New() *Screen {
	s := &Screen{look: screen.Look{Theme: kit.NewTheme(true, false)}, snap: screen.Snapshot{Fleet: &fleet.Fleet{}}}
	s.list = lists.New(s, &kind)
	s.list.Restyle(s.look.Theme, s.look.GlyphCursor)
	return s
}

// Name and the methods below implement screen.Screen.
func (s *Screen) Name() string                 { return "services" }
func (s *Screen) Looking() map[string][]string { return s.looking }

func (s *Screen) Strip() screen.Strip {
	return screen.Strip{Pages: []string{"Services"}, Over: s.detail != nil || s.releases != nil}
}

func (s *Screen) Scopes() []keymap.Scope {
	if s.releases != nil {
		return []keymap.Scope{keymap.Releases, keymap.List, keymap.Movement}
	}
	if s.detail != nil {
		return []keymap.Scope{keymap.Service, keymap.Movement}
	}
	return []keymap.Scope{keymap.Services, keymap.List, keymap.Movement}
}

func (s *Screen) Typing() bool {
	if s.releases != nil {
		return s.releases.Typing()
	}
	if s.detail != nil {
		return s.detail.prompt.Typing()
	}
	return s.list.Typing()
}

// Type handles a key or a paste.
func (s *Screen) Type(msg tea.Msg) tea.Cmd {
	if s.releases != nil {
		return s.releases.Type(msg)
	}
	if s.detail != nil {
		return s.detail.prompt.Key(msg)
	}
	return s.list.Type(msg)
}

// current returns the open service, or the one under the cursor.
func (s *Screen) current() *item {
	if s.releases != nil {
		return s.releases.it
	}
	if s.detail != nil {
		return s.detail.it
	}
	it, _ := s.list.Current()
	return it
}

// Selection returns the targets for an action. Service actions take a single target and
// report an error if several are marked.
func (s *Screen) Selection() (out []fleet.Target) {
	if s.releases != nil {
		return []fleet.Target{s.releases.it.target()}
	}
	if s.detail != nil {
		return []fleet.Target{s.detail.it.target()}
	}
	if s.wanted != "" { // the requested service has not appeared yet, so the cursor is on a different one
		return nil
	}
	for _, it := range s.list.Items() {
		out = append(out, it.target())
	}
	return out
}

func (s *Screen) HiddenMarks() (out []fleet.Target) {
	for _, it := range s.list.HiddenMarks() {
		out = append(out, it.target())
	}
	return out
}

// Do handles a key binding.
func (s *Screen) Do(id keymap.ID) tea.Cmd {
	if s.releases != nil {
		return s.releases.do(id)
	}
	if s.wanted != "" {
		s.then = id
		return nil
	}
	switch id {
	case keymap.FollowAdvice:
		if it := s.current(); it != nil {
			return it.answer(s.look.Theme, &s.snap).TakeNextStep()
		}
	case keymap.DeploySwap:
		return s.deployAndSwap()
	case keymap.ShowReleases:
		return s.openReleases()
	case keymap.RestartLive:
		return s.withCurrent(s.snap.RestartLive)
	case keymap.Shell:
		return s.withCurrent(screen.OpenShellIn)
	case keymap.SwapCanary:
		return s.swapWithCanary()
	case keymap.ShowLogs:
		return s.showLogs()
	case keymap.CancelRun:
		return s.cancel()
	case keymap.ResumeRun:
		return s.resume()
	}
	if s.detail != nil {
		return s.detail.do(id)
	}
	switch id {
	case keymap.Open:
		if it, ok := s.list.Current(); ok {
			s.open(it)
		}
	case keymap.Sort:
		return s.list.AskOrder()
	case keymap.Copy:
		return s.copyMenu(s.list.Items())
	default:
		s.list.Do(id)
	}
	return nil
}

// open shows a service's details.
func (s *Screen) open(it *item) {
	s.detail = newDetail(s, it)
	s.detail.resize(s.w, s.h)
	s.lookAt()
}

func (s *Screen) leave() {
	s.detail = nil
	s.lookAt()
}

// lookAt records the visible proxies: those of the open service, or of all services.
func (s *Screen) lookAt() {
	s.looking = map[string][]string{}
	for _, svc := range s.snap.Fleet.Services {
		if s.detail == nil || s.detail.it.Service == svc.Name {
			for _, t := range svc.Traffic {
				s.looking[traffic.SourceOf(svc.Name, t.Name)] = []string{svc.Name}
			}
		}
	}
}

// Back clears the detail view's filter, closes that view, or clears the list's filter or
// marks, whichever applies first.
func (s *Screen) Back() bool {
	if s.releases != nil {
		if !s.releases.Back() {
			s.releases = nil
		}
		return true
	}
	s.wanted, s.then = "", ""
	if s.detail == nil {
		return s.list.Back()
	}
	if !s.detail.page.Back() {
		s.leave()
	}
	return true
}

func (s *Screen) Resize(w, h int) {
	s.w, s.h = w, h
	s.list.Resize(w, h)
	if s.releases != nil {
		s.releases.Resize(w, h)
	}
	if s.detail != nil {
		s.detail.resize(w, h)
	}
}

func (s *Screen) Restyle(l screen.Look) {
	s.look = l
	s.list.Restyle(l.Theme, l.GlyphCursor)
	s.list.SharePreviews(l.Previews)
	if s.releases != nil {
		s.releases.restyle()
	}
	if s.detail != nil {
		s.detail.restyle()
	}
}

// Refresh applies a new snapshot.
func (s *Screen) Refresh(snap screen.Snapshot) tea.Cmd {
	others := s.snap.Fleet != snap.Fleet
	s.snap = snap
	s.list.Load(itemsOf(snap))
	if s.releases != nil {
		s.releases.refresh()
	}
	if s.detail != nil {
		s.detail.refresh()
	}
	if others {
		s.lookAt()
	}
	if s.wanted != "" && s.list.Show(s.wanted) {
		then := s.then
		s.wanted, s.then = "", ""
		return s.Do(then)
	}
	return nil
}

func (s *Screen) View() string {
	switch {
	case s.w <= 0 || s.h <= 0:
		return ""
	case s.releases != nil:
		return lists.Exact(s.releases.View(), s.w, s.h)
	case s.detail != nil:
		return s.detail.view()
	}
	return lists.Exact(s.list.View(), s.w, s.h)
}

func (s *Screen) Cursor() *tea.Cursor {
	if s.releases != nil {
		return s.releases.Cursor()
	}
	if s.detail != nil {
		return s.detail.prompt.Cursor(s.h - 1)
	}
	return s.list.Cursor()
}

// Show selects the service with the given target key, or returns to the list.
func (s *Screen) Show(subject string) tea.Cmd {
	s.releases = nil
	if s.detail != nil && s.detail.it.Key() == subject { // keep its graph running
		return nil
	}
	s.leave()
	s.wanted, s.then = "", ""
	if subject == "" {
		return nil
	}
	s.list.Unmark() // so that the next action applies to the subject
	if !s.list.Show(subject) {
		s.wanted = subject
	}
	return nil
}

// LastsThroughReloads implements screen.Lasting.
func (s *Screen) LastsThroughReloads() {}

// IdleKeys returns the keys for colours and their graph, if the current service has none.
func (s *Screen) IdleKeys() []keymap.ID {
	if s.releases != nil {
		return []keymap.ID{keymap.Mark, keymap.Sort}
	}
	it := s.current()
	switch {
	case it == nil:
		return nil
	case !it.svc.InPlace && it.OtherState == "empty":
		return []keymap.ID{keymap.ActRetire, keymap.ActSwap}
	case !it.svc.InPlace && it.svc.HasFailedIdle():
		return []keymap.ID{keymap.ActSwap, keymap.ActRollback}
	case !it.svc.InPlace:
		return nil
	}

	idle := []keymap.ID{keymap.ActRetire}
	if all := it.svc.History.Releases; len(all) == 0 || all[0].Run == it.Run { // no newer release is ready
		idle = append(idle, keymap.ActSwap)
	}
	if s.detail != nil {
		idle = append(idle, keymap.NextTab)
	}
	return idle
}

// ShowsOutcome reports whether the open page says how a run has ended. Only the stage does.
func (s *Screen) ShowsOutcome() bool {
	return s.releases == nil && s.detail != nil && s.detail.stageHeight() > 0
}

// List implements screen.Lister.
func (s *Screen) List(int) screen.Rows { return s.list }
