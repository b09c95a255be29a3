package console

import (
	"fmt"
	"slices"
	"strings"

	tea "charm.land/bubbletea/v2"
	uv "github.com/charmbracelet/ultraviolet"

	"ringside/backends/base/safe"
	"ringside/keymap"
	"ringside/views/screen"
)

// Update dispatches each message. It must stay fast, because its cost is the key latency
// that users feel.
func (m *model) Update(msg tea.Msg) tea.Cmd {
	cmd := m.handle(msg)
	if q := m.newQuestion(); q != nil {
		cmd = tea.Batch(cmd, q)
	}
	m.tellSources()
	m.stopClosedCommands()
	return cmd
}

func (m *model) handle(msg tea.Msg) tea.Cmd {
	if key, ok := msg.(tea.KeyPressMsg); ok {
		m.touched = m.o.Env.Now()
		if m.touring == nil {
			return m.key(key)
		}
		if key.String() == "ctrl+c" {
			m.stopTour()
			return m.leave()
		}
		return m.takeOver()
	}
	m.trail.add(fmt.Sprintf("%T", msg))
	switch msg := msg.(type) {
	case tickMsg:
		return m.tick(msg.snap)
	case tea.WindowSizeMsg:
		m.resize(msg.Width, msg.Height)
	case cue:
		if msg.of == m.touring {
			return msg.do(m)
		}
	case tea.MouseMsg:
		m.touched = m.o.Env.Now()
		return m.mouse(msg)
	case tea.PasteMsg:
		return m.paste(msg)
	case tea.FocusMsg:
		m.pump.pace.Store(int64(paceFocused))
	case tea.BlurMsg:
		m.pump.pace.Store(int64(paceUnfocused))
	case tea.BackgroundColorMsg:
		if m.o.Dark == nil && msg.IsDark() != m.dark {
			m.dark = msg.IsDark()
			m.restyle()
		}
	case tea.ColorProfileMsg:
		m.setProfile(msg.Profile)
	case uv.PrimaryDeviceAttributesEvent:
		return m.link(ackAnswered, m.ack.gen)
	case ackMsg:
		return m.link(msg.event, msg.gen)
	case readMsg:
		return m.read(msg)
	case toastOver:
		m.toasts.drop(msg.id)
	case unfinishedMsg:
		return m.offer(msg.runs)
	case screen.Act:
		return m.act(msg)
	case screen.Command:
		return m.runCommand(msg)
	case screen.Request:
		return m.openRequest(msg)
	case screen.Logs:
		return m.showLogs(msg)
	case paletteMsg:
		return m.openPalette()
	case screen.Menu:
		return m.menu(msg.Targets)
	case screen.Go:
		return m.goTo(msg)
	case screen.Acknowledge:
		return m.acknowledgeOne(msg.Problem)
	case screen.Releases:
		return m.release(msg)
	case screen.Toast:
		return m.toast(msg)
	case screen.Copy:
		return m.copy(msg)
	case screen.Overlay:
		return m.open(msg.Dialog, func(result any) tea.Cmd {
			if msg.Answer == nil {
				return nil
			}
			return screen.Send(msg.Answer(result))
		})
	case screen.Borrow:
		return m.lend(tea.Exec(bare{msg.Run}, msg.Done))
	case lendMsg:
		return m.lendNow()
	case tea.ModeReportMsg:
		measure(msg)
	case screen.RunAct:
		return m.runAct(msg)
	case leaveMsg:
		return tea.Quit
	default:
		return m.spread(msg)
	}
	return nil
}

// tick replaces the current snapshot.
func (m *model) tick(snap screen.Snapshot) tea.Cmd {
	m.take(snap)
	cmds := []tea.Cmd{m.room().Refresh(snap), m.tellEnds(), m.seek(), m.reloadUnattended()}
	for _, d := range m.dialogs {
		if r, ok := d.Overlay.(refresher); ok {
			cmds = append(cmds, r.Refresh(snap))
		}
	}
	if m.slow {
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
	for i := len(m.dialogs) - 1; i >= 0; i-- {
		cmds = append(cmds, m.dialogUpdate(i, msg))
	}
	for _, r := range m.rooms {
		cmds = append(cmds, r.Update(msg))
	}
	return tea.Batch(cmds...)
}

func (m *model) key(key tea.KeyPressMsg) tea.Cmd {
	early := m.early() // every key counts as typing
	switch now := m.o.Env.Now(); {
	case m.leaving:
		return nil
	case m.lending.run != nil:
		m.lending.at = later(m.lending.at, now.Add(typeGap))
		return nil
	}
	s := m.room()
	if m.small() { // ignore keys for a screen that is not visible
		if id, _ := m.o.Keys.Lookup(nil, key.String()); id == keymap.Quit || id == keymap.Interrupt {
			return m.leave()
		}
		return nil
	}
	p := place{Dialog: len(m.dialogs) > 0, Typing: s.Typing(), Scopes: s.Scopes()}
	if own, ok := m.ownCommandOn(key.String()); ok && !p.Dialog && !p.Typing {
		return m.startOwn(own, m.selection())
	}

	to, id := route(m.o.Keys, p, key.String(), m.own)
	switch to {
	case toDialog:
		m.trail.add("key press in a dialog")
		if early && (key.String() != "esc" || m.top().alone) {
			return m.stray(key)
		}
		return tea.Batch(m.dialogUpdate(len(m.dialogs)-1, key), m.stray(key))
	case toInput:
		m.trail.add("key press in an input")
		return s.Type(key)
	case toScreen:
		m.trail.add("key " + string(id))
		return s.Do(id)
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
			return m.toast(screen.Toast{Text: key + " does nothing here. Press " + keymap.Label(b.Keys[0]) + " to " + b.Help + "."})
		}
	}
	if habits[key] == nil {
		return nil
	}
	return m.toast(screen.Toast{Text: key + " does nothing here. " + m.o.Keys.Key(keymap.Help) + " lists the keys."})
}

// paste sends text to the focused field. If no field has focus, the text is dropped so that
// it is never interpreted as key presses.
func (m *model) paste(msg tea.PasteMsg) tea.Cmd {
	top, text := m.top(), strings.TrimSpace(msg.Content) != ""
	switch {
	case m.touring != nil || m.leaving || m.small():
		return nil
	case top != nil && top.Typing() && !m.early():
		return m.dialogUpdate(len(m.dialogs)-1, msg)
	case top == nil && m.room().Typing():
		return m.room().Type(msg)
	case !text:
		return nil
	}
	return m.toast(screen.Toast{Text: "pasted text ignored: no text field is open here"})
}

// commands holds the bindings that the console handles itself.
var commands map[keymap.ID]func(*model) tea.Cmd

func init() { // set here to avoid an initialisation cycle
	commands = map[keymap.ID]func(*model) tea.Cmd{
		keymap.Quit:        (*model).closeOrQuit,
		keymap.Interrupt:   (*model).interrupt,
		keymap.Suspend:     (*model).suspend,
		keymap.Back:        (*model).goBack,
		keymap.Help:        (*model).help,
		keymap.Palette:     (*model).openPalette,
		keymap.ShowHistory: func(m *model) tea.Cmd { return m.showHistory(m.selection()) },
		keymap.HostLogs:    func(m *model) tea.Cmd { return m.showLogs(m.selection()) },
		keymap.Hold:        func(m *model) tea.Cmd { return holdNote.start(m, m.selection()) },
		keymap.Refresh:     (*model).refresh,
		keymap.Redraw:      func(*model) tea.Cmd { return tea.ClearScreen },
		keymap.Acts:        func(m *model) tea.Cmd { return m.menu(m.selection()) },
	}
	for _, p := range screen.RoomNames {
		commands[keymap.GoTo(p.Name)] = func(m *model) tea.Cmd { return m.jump(p.Name) }
	}
}

func (m *model) own(id keymap.ID) bool {
	_, own := commands[id]
	_, act := m.o.Registry.Get(string(id))
	return own || act
}

func (m *model) do(id keymap.ID) tea.Cmd {
	if c, ok := commands[id]; ok {
		return c(m)
	}
	return m.act(screen.Act{Action: string(id), Targets: m.selection()})
}

// jump switches to a room without changing its state.
func (m *model) jump(name string) tea.Cmd {
	for i, r := range m.rooms {
		if r.Name == name {
			return m.show(i)
		}
	}
	return nil
}

func (m *model) goBack() tea.Cmd {
	closed := m.room().Back()
	visitIsOver := m.visiting && !m.room().Strip().Over
	if (closed && !visitIsOver) || len(m.back) == 0 {
		return nil
	}
	last := m.back[len(m.back)-1]
	m.back = m.back[:len(m.back)-1]
	return m.enter(last)
}

// refresh refreshes every source and the screen's own data, and loads new hosts.
func (m *model) refresh() tea.Cmd {
	if cmd := m.reload(); cmd != nil {
		return cmd
	}
	cmd := m.room().Do(keymap.Refresh)
	if m.o.Set == nil {
		return cmd
	}
	safe.Go("refresh", func() { m.o.Set.Refresh() })
	return tea.Batch(cmd, m.toast(screen.Toast{Text: "refreshing everything"}))
}
