package console

import (
	"context"
	"sync/atomic"
	"time"

	tea "charm.land/bubbletea/v2"

	"ringside/backends/base/retry"
	"ringside/views/screen"
)

// Files is the configuration on disk. Its methods are safe for concurrent use.
type Files interface {
	// Check loads the files again if they have changed. If ctx ends first, they count as broken.
	Check(ctx context.Context) FileState
	// Shown says that no screen uses an earlier state any more. It does not block.
	Shown(FileState)
}

// FileState is the result of reading the files.
type FileState struct {
	Edition int      // grows with each change of the other fields
	Loaded  *Options // from the last good files; only what takeFleet copies is set
	Changed string   // what led to Loaded: "ringside.yaml"
	Broken  string   // what is wrong with the files now, or ""
}

// takeFleet changes the options that depend on the configuration. Only Update may therefore read
// those: a tea.Cmd or a goroutine takes its copy beforehand.
func (o *Options) takeFleet(loaded *Options) {
	o.Fleet = loaded.Fleet
	o.Store = loaded.Store
	o.Set = loaded.Set
	o.Env = loaded.Env
	o.Registry = loaded.Registry
	o.Runner = loaded.Runner
	o.Keys = loaded.Keys
	o.Rooms = loaded.Rooms
	o.SpareRooms = loaded.SpareRooms
	o.Systems = loaded.Systems
	o.Searcher = loaded.Searcher
	o.Graphs = loaded.Graphs
	o.Recent = loaded.Recent
	o.Shell = loaded.Shell
	o.Watcher = loaded.Watcher
	o.Handover = loaded.Handover
	o.Dark = loaded.Dark
}

// filesPace is how often the console looks at its files.
const filesPace = time.Second

// shownFiles is the state of the files that the console has taken.
type shownFiles struct {
	Files
	edition atomic.Int64
	broken  string       // only for Update
	compose composeFault // only for Update
}

// follow offers each new state until the console has taken it.
func (f *shownFiles) follow(ctx context.Context, send func(tea.Msg)) {
	var state FileState
	var projects composeWatch
	for retry.Sleep(ctx, retry.OnBeat(0, filesPace)) == nil {
		if !f.isNews(state) {
			state = f.Check(ctx)
		}
		if f.isNews(state) {
			send(state)
		}
		if projects.update(ctx, state.Loaded.Fleet) {
			send(projects.fault)
		}
	}
}

func (f *shownFiles) isNews(state FileState) bool { return int64(state.Edition) > f.edition.Load() }

// offerFiles takes a new state, unless that would disturb the user. No plan depends on this.
func (m *model) offerFiles(state FileState) tea.Cmd {
	if m.leaving || m.lender.pending.run != nil || m.nav.room().Typing() {
		return nil
	}
	return m.takeFiles(state)
}

func (m *model) takeFiles(state FileState) tea.Cmd {
	if !m.files.isNews(state) {
		return nil
	}
	m.files.edition.Store(int64(state.Edition))
	m.files.broken = state.Broken

	var cmds []tea.Cmd
	if state.Loaded.Fleet != m.o.Fleet {
		cmds = append(cmds, m.changeFleet(state.Loaded), m.toasts.show(screen.Toast{Text: "reloaded " + state.Changed}))
	}
	m.files.Shown(state)

	for _, open := range m.dialogs.list {
		if d, isPlan := open.Overlay.(*planDialog); isPlan && d.awaitsConfirmation() {
			cmds = append(cmds, m.plans.planAgain(d, "the configuration"))
		}
	}
	return tea.Batch(cmds...)
}

// changeFleet moves the screens to another fleet. Dialogs stay open, and runs go on.
func (m *model) changeFleet(loaded *Options) tea.Cmd {
	m.o.takeFleet(loaded)
	m.history = m.history.successor(m.o)
	m.plans.history = m.history
	m.notes.history = m.history
	m.finder.cache = paletteCache{}

	oldPump := m.pump
	m.pump = newPump(*m.o, m.history)
	m.pump.pace.Store(oldPump.pace.Load())
	m.pump.memory.Store(oldPump.memory.Load())
	m.overview.begin(m.pump.picture())

	oldRooms := m.nav.rooms
	m.nav.rooms = m.o.Rooms
	m.nav.looking = nil
	if m.o.Dark != nil {
		m.display.dark = *m.o.Dark
	}
	m.restyle()
	m.resize(m.display.w, m.display.h)

	var cmds []tea.Cmd
	for i, r := range m.nav.rooms { // every fleet has the same rooms
		cmds = append(cmds, r.Inherit(oldRooms[i], m.overview.snap))
	}
	m.startWorkers()
	return tea.Batch(cmds...)
}
