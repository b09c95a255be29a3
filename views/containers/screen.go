package containers

import (
	"context"
	"time"

	tea "charm.land/bubbletea/v2"

	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/logs"
	"ringside/keymap"
	"ringside/views/kit"
	"ringside/views/screen"
)

// Engines looks up engines by name. It is implemented by docker.Set.
type Engines interface {
	Engine(name string) (*docker.Engine, bool)
}

// engine is the part of an engine's API that this screen uses.
type engine interface {
	Inspect(ctx context.Context, id string) (*docker.Detail, error)
	Top(ctx context.Context, id string) (*docker.Processes, error)
	logs.Engine
	Shell(ctx context.Context, id string, o docker.ShellOptions) (exitCode int, err error)
	AttachTo(ctx context.Context, id string, a docker.Attachment) error
}

// Screen is the containers screen: the list, with any detail opened from it
// stacked on top.
type Screen struct {
	screen.Defaults

	ReadOnly bool // disables shells

	engines func(name string) (engine, bool)
	touch   func() // wakes the console when log lines arrive
	later   func(time.Duration, tea.Msg) tea.Cmd

	places []place // view stack; the list is at the bottom
	look   screen.Look
	snap   screen.Snapshot
	w, h   int

	images  imageCheck
	rawLogs bool // JSON lines are shown as they are

	wanted string    // subject to jump to once it appears
	then   keymap.ID // key to replay after the jump
}

// place is one view of the screen. Its methods mirror screen.Screen.
type place interface {
	scopes() []keymap.Scope
	typing() bool
	key(tea.Msg) tea.Cmd // a key press or a paste, while typing
	do(keymap.ID) tea.Cmd
	back() bool
	update(tea.Msg) tea.Cmd
	resize(w, h int)
	restyle()
	refresh() tea.Cmd
	view() string
	cursor() *tea.Cursor
	items() []*item // the targets for an action
	looking() map[string][]string
	close()
}

var _ screen.Screen = (*Screen)(nil)

// New returns the screen. touch is called from other goroutines to request a redraw that no
// source would trigger; it must not block.
func New(engines Engines, touch func()) *Screen {
	s := newScreen(func(name string) (engine, bool) {
		e, ok := engines.Engine(name)
		return e, ok
	}, touch)
	s.images.engines = engines
	return s
}

func newScreen(engines func(string) (engine, bool), touch func()) *Screen {
	s := &Screen{look: screen.Look{Theme: kit.NewTheme(true, false)}, engines: engines, touch: touch, later: later, images: imageCheck{engines: docker.NewSet(nil)},
		snap: screen.Snapshot{Fleet: &fleet.Fleet{}}}
	s.places = []place{newList(s)}
	return s
}

func (s *Screen) list() *list { return s.places[0].(*list) }
func (s *Screen) top() place  { return s.places[len(s.places)-1] }

// open pushes a view onto the stack.
func (s *Screen) open(p place) tea.Cmd {
	s.places = append(s.places, p)
	follow := s.list().followCursor()
	p.resize(s.w, s.h)
	p.restyle()
	return tea.Batch(follow, p.refresh())
}

// leave closes the top view, which must not be the list.
func (s *Screen) leave() {
	n := len(s.places) - 1
	s.places[n].close()
	s.places = s.places[:n]
}

// Name implements screen.Screen, as do the methods below.
func (s *Screen) Name() string { return "containers" }

func (s *Screen) Scopes() []keymap.Scope       { return s.top().scopes() }
func (s *Screen) Typing() bool                 { return s.top().typing() }
func (s *Screen) Type(msg tea.Msg) tea.Cmd     { return s.top().key(msg) }
func (s *Screen) View() string                 { return s.top().view() }
func (s *Screen) Cursor() *tea.Cursor          { return s.top().cursor() }
func (s *Screen) Looking() map[string][]string { return s.top().looking() }

func (s *Screen) Strip() screen.Strip {
	return screen.Strip{Pages: []string{"Containers"}, Over: len(s.places) > 1}
}

// Do handles the keys common to all views and passes the rest to the top one.
func (s *Screen) Do(id keymap.ID) tea.Cmd {
	if s.wanted != "" { // the target has not appeared yet, so the cursor is elsewhere
		s.then = id
		return nil
	}
	items := s.top().items()
	switch id {
	case keymap.Acts:
		return s.acts(items)
	case keymap.ActStart, keymap.ActStop, keymap.ActRestart, keymap.ActPause:
		return s.act(id, items)
	case keymap.FollowAdvice:
		return s.takeNextStep()
	case keymap.Shell:
		return s.shell(items)
	case keymap.Attach:
		return s.attach(items)
	case keymap.ShowTrace:
		if len(items) != 1 {
			return screen.Error("select one container to trace")
		}
		return screen.Send(screen.Trace(items[0].c.ImageID))
	case keymap.RawLog:
		s.rawLogs = !s.rawLogs
		s.list().restyle()
		return nil
	case keymap.ShowLogs:
		if len(items) == 0 {
			return screen.Error(nothing)
		}
		return screen.Send(screen.Logs(targets(items)))
	}
	return s.top().do(id)
}

// Back goes back one level: within the top view if possible, or else by closing that view.
// It returns false when only the list is left.
func (s *Screen) Back() bool {
	s.wanted, s.then = "", ""
	if s.top().back() {
		return true
	}
	if len(s.places) == 1 {
		return false
	}
	s.leave()
	return true
}

// Update passes msg to every view; each picks out its own messages.
func (s *Screen) Update(msg tea.Msg) tea.Cmd {
	switch m := msg.(type) {
	case nil: // a dialog was dismissed
		return nil
	case shellWanted:
		return s.runShell(m.item)
	case attachWanted:
		return s.runAttach(m.item)
	case shellEnded:
		return s.shellEnded(m)
	}
	var cmds []tea.Cmd
	for _, p := range s.places {
		if cmd := p.update(msg); cmd != nil {
			cmds = append(cmds, cmd)
		}
	}
	return tea.Batch(cmds...)
}

func (s *Screen) Resize(w, h int) {
	s.w, s.h = w, h
	for _, p := range s.places {
		p.resize(w, h)
	}
}

func (s *Screen) Restyle(l screen.Look) {
	s.look = l
	for _, p := range s.places {
		p.restyle()
	}
}

func (s *Screen) Refresh(snap screen.Snapshot) tea.Cmd {
	s.snap = snap
	var cmds []tea.Cmd
	for _, p := range s.places {
		if cmd := p.refresh(); cmd != nil {
			cmds = append(cmds, cmd)
		}
	}
	if s.wanted != "" && s.list().show(s.wanted) {
		then := s.then
		s.wanted, s.then = "", ""
		cmds = append(cmds, s.Do(then))
	}
	return tea.Batch(cmds...)
}

func (s *Screen) Selection() []fleet.Target { return targets(s.top().items()) }

func (s *Screen) HiddenMarks() []fleet.Target { return targets(s.list().HiddenMarks()) }

// Show jumps to a container or an engine's containers, given a target key.
func (s *Screen) Show(subject string) tea.Cmd {
	for len(s.places) > 1 {
		s.leave()
	}
	s.wanted, s.then = "", ""
	if subject == "" {
		return nil
	}
	s.list().Unmark() // so that the next action applies to the subject
	if !s.list().show(subject) {
		s.wanted = subject
	}
	return nil
}

// Close stops following logs.
func (s *Screen) Close() {
	s.images.stop()
	for _, p := range s.places {
		p.close()
	}
}

func (s *Screen) now() time.Time { return s.snap.Now }

func later(d time.Duration, msg tea.Msg) tea.Cmd {
	return tea.Tick(d, func(time.Time) tea.Msg { return msg })
}
