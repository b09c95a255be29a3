package console

import (
	"context"
	"maps"
	"slices"

	tea "charm.land/bubbletea/v2"
	"github.com/charmbracelet/colorprofile"

	"ringside/backends/fleet"
	"ringside/keymap"
	"ringside/views/kit"
	"ringside/views/screen"
)

// model is the root. Only Bubble Tea's one goroutine touches it, except for the
// pump and the history, which have their own locks.
type model struct {
	o       Options
	trail   *trail
	pump    *pump
	history *history

	rooms                       []*screen.Room
	at                          int   // the room that is shown
	back                        []int // those before it, for esc
	dialogs                     []dialog
	reading                     reading
	leaveAsk                    *kit.Ask // the question whether to leave
	toasts                      toasts
	snap                        screen.Snapshot
	critical, warnings, running int // problems and runs of snap
	acked                       int // problems that are acknowledged, and not counted above
	sources                     []string
	heard                       int  // of the sources, those that have told anything
	insecure                    bool // a connection of snap is not verified
	hinted                      hintLine
	palette                     paletteCache
	told                        map[string]bool     // runs of this process whose end was told
	looking                     map[string][]string // what the sources were told last

	w, h      int
	dark      bool
	colours   bool // the terminal has any
	look      screen.Look
	fps       int
	ack       ack
	slow      bool
	painted   string // the last frame
	repainted bool   // it changed since the last new data: a slow link is asked only then

	leaving bool // the last answer of the terminal is waited for
	lending lending
	clicked click

	life      context.Context // ends with the console
	post      func(tea.Msg)   // sends a message from another goroutine
	touring   *touring        // nil: a person has the keys
	stopTour  context.CancelFunc
	nextScene int // where the card's cursor starts
}

func newModel(o Options, t *trail) *model {
	m := &model{o: o, trail: t, rooms: o.Rooms, dark: true, colours: true, fps: fpsLocal, slow: remote(o), told: map[string]bool{}, reading: reading{time: readTime}}
	m.stopTour = func() {}
	if m.slow {
		m.fps = fpsRemote
	}
	if o.Dark != nil {
		m.dark = *o.Dark
	}
	m.history = &history{ledger: o.Env.Ledger, fleet: o.Fleet, now: o.Env.Now}
	m.pump = newPump(o, m.history)
	for _, s := range o.Systems.Sources() {
		m.sources = append(m.sources, s.Name())
	}
	m.take(m.pump.picture())
	m.restyle()
	return m
}

// Init asks for the background and for the runs that were left unfinished.
func (m *model) Init() tea.Cmd {
	cmds := []tea.Cmd{m.unfinished()}
	if m.o.Dark == nil {
		cmds = append(cmds, tea.RequestBackgroundColor)
	}
	for _, r := range m.rooms {
		cmds = append(cmds, r.Refresh(m.snap))
	}
	if m.o.Open != "" {
		cmds = append(cmds, m.searchFor(m.o.Open))
		m.top().Overlay.(*palette).seeking = true
	}
	for _, n := range m.o.Fleet.Notices {
		cmds = append(cmds, m.toast(screen.Toast{Text: n}))
	}
	switch {
	case m.o.Tour:
		m.play(nil)
	case m.o.Faults != nil && m.o.Open == "":
		cmds = append(cmds, m.openCard())
	}
	return tea.Batch(cmds...)
}

func (m *model) room() *screen.Room { return m.rooms[m.at] }

// restyle gives everything the theme that fits the terminal.
func (m *model) restyle() {
	t := kit.NewTheme(m.dark, m.o.ASCII)
	if !m.colours { // bold is left of most styles; these need more than that
		t.Selected, t.TabActive, t.Chrome = "7", "1;4", "7"
	}
	m.look = screen.Look{Theme: t, Marker: m.slow, Keys: m.o.Keys}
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

// Rows around the body: header and tabs above it, hints below.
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

// show goes to a room; what is shown now can be come back to.
func (m *model) show(i int) tea.Cmd {
	if i == m.at {
		return nil
	}
	m.back = append(slices.DeleteFunc(m.back, func(b int) bool { return b == i }), m.at)
	return m.enter(i)
}

func (m *model) enter(i int) tea.Cmd {
	m.at = i
	return m.room().Refresh(m.snap)
}

// goTo carries out a screen's or the palette's wish to be elsewhere.
func (m *model) goTo(g screen.Go) tea.Cmd {
	for i, r := range m.rooms {
		enter, here := r.Enter(g.Screen)
		if !here {
			continue
		}
		cmds := []tea.Cmd{enter, m.show(i), r.Show(g.Subject)}
		if id, ok := opens[g.Open]; ok {
			cmds = append(cmds, r.Do(id))
		}
		return tea.Batch(cmds...)
	}
	return nil
}

// opens are the words of screen.Go.Open as the keys that do the same.
var opens = map[string]keymap.ID{"detail": keymap.Open, "logs": keymap.ShowLogs}

// tellSources lets the sources read more of what is on screen.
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

// selection is what an act would work on.
func (m *model) selection() []fleet.Target { return m.room().Selection() }
