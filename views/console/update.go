package console

import (
	"fmt"
	"slices"
	"strings"

	tea "charm.land/bubbletea/v2"
	uv "github.com/charmbracelet/ultraviolet"

	logsearch "ringside/actions/search"
	"ringside/actions/why"
	"ringside/backends/base/safe"
	"ringside/keymap"
	"ringside/views/screen"
	"ringside/views/screen/logview"
)

// Update dispatches each message. It must stay fast, because its cost is the key latency
// that users feel.
func (m *model) Update(msg tea.Msg) tea.Cmd {
	jumps := m.nav.jumps
	cmd := m.handle(msg)
	if request := m.finder.takeRequest(); request != nil {
		cmd = tea.Batch(cmd, m.handle(request))
	}
	if m.nav.jumps != jumps {
		m.dialogs.setAside(m.nav)
		m.dialogs.closeOutputs()
	}
	m.dialogs.dropAsideIfLeft(m.nav)
	if q := m.dialogs.newQuestion(); q != nil {
		cmd = tea.Batch(cmd, q)
	}
	cmd = tea.Batch(cmd, m.endStaleZoom())
	m.nav.tellSources()
	m.nav.pauseUnseen()
	m.typed.stopClosed()
	return cmd
}

func (m *model) handle(msg tea.Msg) tea.Cmd {
	if key, ok := msg.(tea.KeyPressMsg); ok {
		if m.touring == nil {
			return m.key(key)
		}
		if key.String() == "ctrl+c" {
			m.stopTour()
			return m.leave()
		}
		if key.String() == "space" {
			return m.touring.advance()
		}
		if key.String() == skipKey && m.touring.skip != nil {
			m.touring.skip()
			return nil
		}
		return m.takeOver()
	}
	m.trail.add(fmt.Sprintf("%T", msg))
	switch msg := msg.(type) {
	case tickMsg:
		if isOfEarlierFleet := m.files.edition.Load() > 0 && msg.snap.Fleet != m.o.Fleet; !isOfEarlierFleet {
			return m.tick(msg.snap)
		}
	case composeFault:
		m.files.compose = msg
	case FileState:
		return m.offerFiles(msg)
	case outdatedMsg:
		return tea.Batch(m.takeFiles(msg.state), m.plans.planAgain(msg.d, msg.changed))
	case tea.WindowSizeMsg:
		m.resize(msg.Width, msg.Height)
	case cue:
		if msg.of == m.touring {
			return msg.do(m)
		}
	case tea.MouseMsg:
		return m.mouse(msg)
	case tea.PasteMsg:
		if keys, isBurst := decodeBurst(msg.Content); isBurst {
			return m.replay(keys)
		}
		return m.paste(msg)
	case tea.FocusMsg:
		m.pump.pace.Store(int64(paceFocused))
	case tea.BlurMsg:
		m.pump.pace.Store(int64(paceUnfocused))
	case tea.BackgroundColorMsg:
		if m.o.Dark == nil && msg.IsDark() != m.display.dark {
			m.display.dark = msg.IsDark()
			m.restyle()
		}
	case tea.ColorProfileMsg:
		m.setProfile(msg.Profile)
	case uv.PrimaryDeviceAttributesEvent:
		return m.link(ackAnswered, m.ack.gen)
	case ackMsg:
		return m.link(msg.event, msg.gen)
	case readMsg:
		return m.dialogs.endReading(msg)
	case restedMsg:
		m.previews.rest(msg)
	case toastOver:
		m.toasts.drop(msg.id)
	case unfinishedMsg:
		return tea.Batch(m.plans.offerUnfinished(msg.runs), m.plans.announceUnwatched(msg.unwatched))
	case screen.Act:
		return m.plans.act(msg)
	case screen.Command:
		return m.typed.run(msg)
	case screen.Request:
		switch r := msg.Plan.(type) {
		case logsearch.Request:
			return m.typed.search(r)
		case why.Request:
			return m.typed.askWhy(r)
		case logview.Followed:
			return m.typed.follow(r)
		}
		return m.plans.openRequest(msg)
	case screen.Logs:
		return m.typed.showLogs(msg)
	case keymap.ID:
		return m.do(msg)
	case handoverMsg:
		return m.handover()
	case cardMsg:
		return m.openCard()
	case paletteMsg:
		return m.finder.openPalette()
	case subjectKey:
		return m.menus.startByKey(msg.key, msg.targets)
	case screen.Menu:
		return m.menus.open(msg.Targets)
	case screen.Go:
		return m.nav.goTo(msg)
	case screen.Acknowledge:
		return m.notes.acknowledgeOne(msg.Problem)
	case screen.Releases:
		return m.notes.release(msg)
	case screen.Toast:
		return m.toasts.show(msg)
	case screen.Copy:
		return m.copy(msg)
	case screen.Overlay:
		return m.dialogs.open(msg.Dialog, func(result any) tea.Cmd {
			if msg.Answer == nil {
				return nil
			}
			return screen.Send(msg.Answer(result))
		})
	case screen.Borrow:
		return m.lender.lend(tea.Exec(bare{msg.Run}, msg.Done))
	case lendMsg:
		return m.lender.lendNow()
	case tea.ModeReportMsg:
		measure(msg)
	case screen.RunAct:
		return m.plans.runAct(msg)
	case leaveMsg:
		return tea.Quit
	default:
		return m.spread(msg)
	}
	return nil
}

// tick replaces the current snapshot.
func (m *model) tick(snap screen.Snapshot) tea.Cmd {
	m.overview.take(snap)
	m.applyPreviewSetting() // it is read in the background
	m.hinted = hintLine{}
	cmds := []tea.Cmd{m.nav.room().Refresh(snap), m.plans.announceEnds(), m.finder.seek()}
	for _, d := range m.dialogs.list {
		if r, ok := d.Overlay.(refresher); ok {
			cmds = append(cmds, r.Refresh(snap))
		}
	}
	if m.display.slow {
		m.repainted = false
		return tea.Batch(append(cmds, m.link(ackTick, 0))...)
	}
	m.pump.give()
	return tea.Batch(cmds...)
}

// link advances the frame acknowledgement state machine.
func (m *model) link(e ackEvent, gen int) tea.Cmd {
	if e == ackDue && !m.repainted {
		e = ackStill
	}
	step := m.ack.on(e, gen, m.o.Env.Now())
	if m.leaving && e == ackAnswered {
		return tea.Quit
	}
	if step.credit {
		m.pump.give()
	}
	var cmds []tea.Cmd
	if step.ask {
		cmds = append(cmds, tea.Raw("\x1b[c"))
	}
	if step.after > 0 || step.then.event == ackRested {
		cmds = append(cmds, after(step.after, step.then))
	}
	return tea.Batch(cmds...)
}

// spread broadcasts a command's result to all dialogs and rooms. Each message type belongs
// to one package, so the others ignore it.
func (m *model) spread(msg tea.Msg) tea.Cmd {
	var cmds []tea.Cmd
	for i := len(m.dialogs.list) - 1; i >= 0; i-- {
		cmds = append(cmds, m.dialogs.update(i, msg))
	}
	for _, d := range m.dialogs.aside.pages {
		cmd, _, _ := d.Update(msg) // only a key ends them
		cmds = append(cmds, cmd)
	}
	for _, r := range m.nav.rooms {
		cmds = append(cmds, r.Update(msg))
	}
	return tea.Batch(cmds...)
}

func (m *model) key(key tea.KeyPressMsg) tea.Cmd {
	if m.hidesEscape(key) {
		return tea.Batch(m.key(tea.KeyPressMsg{Code: tea.KeyEscape}), m.key(withoutAlt(key)))
	}

	early := m.dialogs.isTooEarly() // every key counts as typing
	switch now := m.o.Env.Now(); {
	case m.leaving:
		return nil
	case m.lender.pending.run != nil:
		m.lender.pending.at = later(m.lender.pending.at, now.Add(typeGap))
		return nil
	}
	s := m.nav.room()
	if m.display.isTooSmall() { // ignore keys for a screen that is not visible
		if id, _ := m.o.Keys.Lookup(nil, key.String()); id == keymap.Quit || id == keymap.Interrupt {
			return m.leave()
		}
		return nil
	}
	p := place{Dialog: len(m.dialogs.list) > 0, Typing: s.Typing(), Scopes: s.Scopes()}
	if own, ok := m.typed.ownCommandOn(key.String()); ok && !p.Dialog && !p.Typing {
		return m.typed.startOwn(own, m.nav.selection())
	}

	to, id := route(m.o.Keys, p, key.String(), m.own)
	switch to {
	case toDialog:
		m.trail.add("key press in a dialog")
		if early && (key.String() != "esc" || m.dialogs.top().alone) {
			return m.dialogs.dropStray(key)
		}
		return tea.Batch(m.dialogs.update(len(m.dialogs.list)-1, key), m.dialogs.dropStray(key))
	case toInput:
		m.trail.add("key press in an input")
		return s.Type(key)
	case toScreen:
		m.trail.add("key " + string(id))
		m.filtering = id == keymap.Filter || id == keymap.Search
		return tea.Batch(m.previews.noteKey(id, p.Scopes), s.Do(id))
	case toConsole:
		m.trail.add("key " + string(id))
		return m.do(id)
	}
	if m.o.Tour != nil && key.String() == cardKey {
		return m.openCard()
	}
	return m.habit(key.String(), p.Scopes)
}

// habits maps k9s and lazydocker keys to their equivalents here.
var habits = map[string][]keymap.ID{
	"s": {keymap.Shell}, "d": {keymap.Open}, "y": {keymap.Copy}, "x": {keymap.Acts}, "ctrl+d": {keymap.ActStop, keymap.ActOff}, "ctrl+k": {keymap.ActStop, keymap.ActForce}, "ctrl+a": {keymap.Palette},
	"!": {keymap.RunCommand},
}

// habit shows a hint with Ringside's equivalent of a key from another tool.
func (m *model) habit(key string, scopes []keymap.Scope) tea.Cmd {
	for _, b := range m.o.Keys.In(scopes...) {
		if slices.Contains(habits[key], b.ID) {
			return m.toasts.show(screen.Toast{Text: key + " does nothing here. Press " + keymap.Label(b.Keys[0]) + " to " + b.Help + "."})
		}
	}
	if habits[key] == nil {
		return nil
	}
	return m.toasts.show(screen.Toast{Text: key + " does nothing here. " + m.o.Keys.Key(keymap.Help) + " lists the keys."})
}

// paste sends text to the focused field. If no field has focus, the text is dropped so that
// it is never interpreted as key presses.
func (m *model) paste(msg tea.PasteMsg) tea.Cmd {
	top, text := m.dialogs.top(), strings.TrimSpace(msg.Content) != ""
	switch {
	case m.touring != nil || m.leaving || m.display.isTooSmall():
		return nil
	case top != nil && top.Typing() && !m.dialogs.isTooEarly():
		return m.dialogs.update(len(m.dialogs.list)-1, msg)
	case top == nil && m.nav.room().Typing():
		return m.nav.room().Type(msg)
	case !text:
		return nil
	}
	return m.toasts.show(screen.Toast{Text: "pasted text ignored: no text field is open here"})
}

// commands holds the bindings that the console handles itself.
var commands map[keymap.ID]func(*model) tea.Cmd

func init() { // set here to avoid an initialisation cycle
	commands = map[keymap.ID]func(*model) tea.Cmd{
		keymap.Quit:        (*model).closeOrQuit,
		keymap.Interrupt:   (*model).interrupt,
		keymap.Suspend:     func(m *model) tea.Cmd { return m.lender.suspend() },
		keymap.Back:        (*model).goBack,
		keymap.Help:        func(m *model) tea.Cmd { return m.menus.openHelp() },
		keymap.Palette:     func(m *model) tea.Cmd { return m.finder.openPalette() },
		keymap.ShowHistory: func(m *model) tea.Cmd { return m.nav.showHistory(m.nav.selection()) },
		keymap.SearchLogs:  func(m *model) tea.Cmd { return m.typed.askSearch() },
		keymap.ShowGraphs:  func(m *model) tea.Cmd { return m.typed.showGraphs() },
		keymap.ShowWhy:     func(m *model) tea.Cmd { return m.typed.showWhy() },
		keymap.HostLogs:    func(m *model) tea.Cmd { return m.typed.showLogs(m.nav.selection()) },
		keymap.Hold:        func(m *model) tea.Cmd { return holdNote.start(m.notes, m.nav.selection()) },
		keymap.SideLog:     (*model).togglePreviews,
		keymap.Zoom:        (*model).toggleZoom,
		keymap.Refresh:     (*model).refresh,
		keymap.Redraw:      func(*model) tea.Cmd { return tea.ClearScreen },
		keymap.Acts:        func(m *model) tea.Cmd { return m.menus.open(m.nav.selection()) },
	}
	for _, p := range screen.RoomNames {
		commands[keymap.GoTo(p.Name)] = func(m *model) tea.Cmd { return m.nav.jump(p.Name) }
	}
}

func (m *model) own(id keymap.ID) bool {
	_, own := commands[id]
	_, act := m.o.Registry.Get(string(id))
	return own || act
}

func (m *model) do(id keymap.ID) tea.Cmd {
	if m.closesZoom(id) {
		return m.setZoom(false)
	}
	if c, ok := commands[id]; ok {
		return c(m)
	}
	return m.plans.act(screen.Act{Action: string(id), Targets: m.nav.selection()})
}

// refresh refreshes every source and the screen's own data.
func (m *model) refresh() tea.Cmd {
	cmd := m.nav.room().Do(keymap.Refresh)
	if m.o.Set == nil {
		return cmd
	}
	sources := m.o.Set
	safe.Go("refresh", func() { sources.Refresh() })
	return tea.Batch(cmd, m.toasts.show(screen.Toast{Text: "refreshing everything"}))
}
