package console

import (
	"context"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	tea "charm.land/bubbletea/v2"
	"github.com/charmbracelet/colorprofile"

	"ringside/backends/fleet"
	"ringside/keymap"
	"ringside/views/kit"
	"ringside/views/screen"
)

// model is the root model. Only Bubble Tea's goroutine accesses it, except for pump
// and history, which have their own synchronisation.
type model struct {
	o       Options
	trail   *trail
	pump    *pump
	history *history
	prompts *prompts
	outputs []*outputDialog // of the commands that may still run

	rooms                       []*screen.Room
	at                          int   // index of the current room
	back                        []int // previous rooms, for esc
	visiting                    bool  // another room has opened the current view, so closing it leads back there
	dialogs                     []dialog
	reading                     reading
	leaveAsk                    *kit.Ask // the quit confirmation
	toasts                      toasts
	snap                        screen.Snapshot
	critical, warnings, running int // counts of problems and runs in snap
	acked                       int // acknowledged problems, not included above
	sources                     []string
	heard                       int  // number of sources that have reported
	looked                      bool // whether any of them has read something; a source may have nothing to watch
	unwatched                   int  // hosts that no source reads
	insecure                    bool // snap has an unverified connection
	hinted                      hintLine
	palette                     paletteCache
	told                        map[string]bool     // this process's runs whose end has been announced
	looking                     map[string][]string // the subjects last sent to the sources

	w, h      int
	dark      bool
	colours   bool // the terminal supports colour
	look      screen.Look
	ack       ack
	slow      bool
	painted   string // the last frame
	repainted bool   // the frame changed since the last tick; if not, a slow link is not queried

	leaving bool // waiting for the terminal's last reply before quitting
	lending lending
	clicked click

	touched   time.Time              // time of the last key or click
	reloading atomic.Pointer[Reload] // why the program is exiting; read by Run

	life      context.Context // cancelled when the console exits
	post      func(tea.Msg)   // sends a message from another goroutine
	touring   *touring        // nil unless the tour is playing
	stopTour  context.CancelFunc
	nextScene int // initial cursor position on the tour card
}

func newModel(o Options, t *trail) *model {
	m := &model{o: o, trail: t, rooms: o.Rooms, dark: true, colours: true, slow: remote(o), told: map[string]bool{}, reading: reading{time: readTime}}
	m.stopTour, m.touched = func() {}, o.Env.Now()
	if o.Dark != nil {
		m.dark = *o.Dark
	}
	m.history = &history{ledger: o.Env.Ledger, team: o.Env.Team, fleet: o.Fleet, now: o.Env.Now}
	m.unwatched = len(o.Fleet.Unwatched())
	m.prompts = &prompts{file: o.PromptsFile, lines: map[string][]string{}}
	m.pump = newPump(o, m.history)
	for _, s := range o.Systems.Sources() {
		m.sources = append(m.sources, s.Name())
	}
	m.take(m.pump.picture())
	m.restyle()
	return m
}

// Init queries the background colour and looks for unfinished runs.
func (m *model) Init() tea.Cmd {
	var cmds []tea.Cmd
	if m.o.Dark == nil {
		cmds = append(cmds, tea.RequestBackgroundColor)
	}
	for _, r := range m.rooms {
		cmds = append(cmds, r.Refresh(m.snap))
	}
	if m.o.Reloaded != nil {
		return tea.Batch(append(cmds, m.reloaded(m.o.Reloaded))...)
	}
	cmds = append(cmds, m.unfinished())
	if m.o.Open != "" {
		cmds = append(cmds, m.searchFor(m.o.Open))
		m.top().Overlay.(*palette).seeking = true
	}
	for _, n := range m.o.Fleet.Notices {
		cmds = append(cmds, m.toast(screen.Toast{Text: n}))
	}
	switch {
	case m.o.Tour == nil:
	case m.o.Tour.Unattended:
		m.play(nil)
	case m.o.Open == "":
		cmds = append(cmds, m.openCard())
	}
	return tea.Batch(cmds...)
}

func (m *model) room() *screen.Room { return m.rooms[m.at] }

// restyle applies the theme that suits the terminal to all rooms and dialogs.
func (m *model) restyle() {
	t := kit.NewTheme(m.dark, m.o.ASCII)
	t.Recall = m.prompts
	t.SetColours(m.o.Fleet.Colours)
	if !m.colours { // without colour most styles become bold; these must stand out
		t.Selected, t.TabActive, t.Chrome = "7", "1;4", "7"
	}
	m.look = screen.Look{Theme: t, GlyphCursor: m.slow, Keys: m.o.Keys}
	for _, r := range m.rooms {
		r.Restyle(m.look)
	}
	for _, d := range m.dialogs {
		d.Restyle(t)
	}
}

func (m *model) setProfile(p colorprofile.Profile) {
	if has := p > colorprofile.ASCII; has != m.colours {
		m.colours = has
		m.restyle()
	}
}

// Rows outside the body: the header and tabs above it, the hints below.
const (
	above = 2
	below = 1

	minWidth, minHeight = 60, 15
)

func (m *model) resize(w, h int) {
	m.w, m.h = w, h
	for _, r := range m.rooms {
		r.Resize(w, max(0, h-above-below))
	}
}

func (m *model) small() bool { return m.w < minWidth || m.h < minHeight }

// show switches to a room and remembers the current one for esc.
func (m *model) show(i int) tea.Cmd {
	if i == m.at {
		return nil
	}
	m.back = append(slices.DeleteFunc(m.back, func(b int) bool { return b == i }), m.at)
	return m.enter(i)
}

func (m *model) enter(i int) tea.Cmd {
	m.at, m.visiting = i, false
	return m.room().Refresh(m.snap)
}

// goTo handles a navigation request from a screen or the palette.
func (m *model) goTo(g screen.Go) tea.Cmd {
	for i, r := range m.rooms {
		enter, here := r.Enter(g.Screen)
		if !here {
			continue
		}
		elsewhere := i != m.at
		cmds := []tea.Cmd{enter, m.show(i), r.Show(g.Subject)}
		if id, ok := opens[g.Open]; ok {
			cmds = append(cmds, r.Do(id))
		}
		m.visiting = (m.visiting || elsewhere) && r.Strip().Over
		return tea.Batch(cmds...)
	}
	return nil
}

// opens maps the values of screen.Go.Open to the equivalent bindings.
var opens = map[string]keymap.ID{"detail": keymap.Open, "logs": keymap.ShowLogs}

// tellSources tells the sources what is on screen, so they can read it in more detail.
func (m *model) tellSources() {
	if m.o.Set == nil {
		return
	}
	now := m.room().Looking()
	if !maps.EqualFunc(now, m.looking, slices.Equal) {
		m.looking = now
		m.o.Set.Look(now)
	}
}

// selection returns the targets for an action.
func (m *model) selection() []fleet.Target { return m.room().Selection() }
