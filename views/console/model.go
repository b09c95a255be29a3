package console

import (
	"context"
	"sync/atomic"

	tea "charm.land/bubbletea/v2"
	"github.com/charmbracelet/colorprofile"

	"ringside/views/kit"
	"ringside/views/screen"
)

// model is the root model. It routes messages and keys to its parts, draws the frame around them, plays
// the tour and quits. Only Bubble Tea's goroutine accesses it, except for pump and history, which have
// their own synchronisation.
type model struct {
	o       *Options
	trail   *trail
	pump    *pump
	history *history
	prompts *prompts
	files   *shownFiles
	workers atomic.Pointer[workers]

	// Each part refers only to those above it.
	display  *display
	overview *overview
	nav      *navigation
	dialogs  *dialogStack
	toasts   *toasts
	lender   *lender
	plans    *planner
	notes    *noteForms
	typed    *typedCommands
	menus    *menus
	finder   *finder

	previews   previews
	zoomedView viewID // where the zoom began
	hinted     hintLine
	ack        ack
	painted    string // the last frame
	repainted  bool   // the frame changed since the last tick; if not, a slow link is not queried

	clicked   click
	filtering bool // the focused input was opened by a key that filters or searches

	leavesRuns atomic.Bool // they go on after the console has quit
	leaveAsk   *kit.Ask    // the quit confirmation
	leaving    bool        // waiting for the terminal's last reply before quitting

	life      context.Context // cancelled when the console exits
	post      func(tea.Msg)   // sends a message from another goroutine
	touring   *touring        // nil unless the tour is playing
	stopTour  context.CancelFunc
	nextScene int // initial cursor position on the tour card
}

func newModel(o Options, t *trail) *model {
	m := &model{o: &o, trail: t, stopTour: func() {}, files: &shownFiles{Files: o.Files}}
	m.history = newHistory(&o)
	m.prompts = &prompts{file: o.PromptsFile, lines: map[string][]string{}}
	m.pump = newPump(o, m.history)
	m.joinParts(&o)

	m.overview.begin(m.pump.picture())
	m.restyle()
	return m
}

func (m *model) joinParts(o *Options) {
	m.display = &display{dark: o.Dark == nil || *o.Dark, colours: true, slow: remote(*o)}
	m.overview = &overview{o: o}
	m.nav = &navigation{rooms: o.Rooms, o: o, overview: m.overview}
	m.dialogs = &dialogStack{reading: reading{time: readTime}, o: o, display: m.display}
	m.toasts = &toasts{}
	m.lender = &lender{o: o, dialogs: m.dialogs}
	m.plans = &planner{announced: map[string]bool{}, o: o, files: m.files, history: m.history, overview: m.overview, nav: m.nav, dialogs: m.dialogs, toasts: m.toasts}
	m.notes = &noteForms{o: o, history: m.history, overview: m.overview, dialogs: m.dialogs, toasts: m.toasts}
	m.typed = &typedCommands{o: o, overview: m.overview, display: m.display, nav: m.nav, dialogs: m.dialogs, toasts: m.toasts, lender: m.lender, plans: m.plans}
	m.menus = &menus{o: o, overview: m.overview, nav: m.nav, dialogs: m.dialogs, toasts: m.toasts, plans: m.plans, notes: m.notes, typed: m.typed}
	m.finder = &finder{o: o, display: m.display, overview: m.overview, nav: m.nav, dialogs: m.dialogs, toasts: m.toasts, plans: m.plans, notes: m.notes, typed: m.typed}
}

// Init queries the background colour and looks for unfinished runs.
func (m *model) Init() tea.Cmd {
	var cmds []tea.Cmd
	if m.o.Dark == nil {
		cmds = append(cmds, tea.RequestBackgroundColor)
	}
	for _, r := range m.nav.rooms {
		cmds = append(cmds, r.Refresh(m.overview.snap))
	}
	cmds = append(cmds, m.plans.findUnfinished())
	if m.o.Open != "" {
		cmds = append(cmds, m.finder.searchFor(m.o.Open))
		m.dialogs.top().Overlay.(*palette).seeking = true
	}
	for _, n := range m.o.Fleet.Notices {
		cmds = append(cmds, m.toasts.show(screen.Toast{Text: n}))
	}
	switch {
	case m.o.Tour == nil, m.o.Tour.WithoutCard:
	case m.o.Tour.Unattended:
		m.play(nil)
	case m.o.Open == "":
		cmds = append(cmds, m.openCard())
	}
	return tea.Batch(cmds...)
}

// restyle applies the theme that suits the terminal to all rooms and dialogs.
func (m *model) restyle() {
	t := kit.NewTheme(m.display.dark, m.o.ASCII)
	t.Recall = m.prompts
	if m.display.lacksGreys { // the nearest of 16 colours is the terminal's own background
		t.Selected, t.Chrome = "7", "7"
	}
	t.SetColours(m.o.Fleet.Colours)
	if !m.display.colours { // without colour most styles become bold; these must stand out
		t.Selected, t.TabActive, t.Chrome = "7", "1;4", "7"
	}
	m.display.look = screen.Look{Theme: t, GlyphCursor: m.display.slow, Keys: m.o.Keys, Previews: &m.previews.Previews}
	for _, r := range m.nav.rooms {
		r.Restyle(m.display.look)
	}
	for _, d := range m.dialogs.list {
		d.Restyle(t)
	}
}

func (m *model) setProfile(p colorprofile.Profile) {
	hasColours, lacksGreys := p > colorprofile.ASCII, p == colorprofile.ANSI
	if hasColours != m.display.colours || lacksGreys != m.display.lacksGreys {
		m.display.colours = hasColours
		m.display.lacksGreys = lacksGreys
		m.restyle()
	}
}

func (m *model) resize(w, h int) {
	m.display.w, m.display.h = w, h
	m.applyPreviewSetting()
	for _, r := range m.nav.rooms {
		r.Resize(w, max(0, h-above-below))
	}
}
