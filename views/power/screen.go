package power

import (
	"context"
	"strings"
	"time"

	tea "charm.land/bubbletea/v2"

	"ringside/actions/problem"
	"ringside/backends/bmc"
	"ringside/backends/fleet"
	"ringside/keymap"
	"ringside/views/kit"
	"ringside/views/screen"
	"ringside/views/screen/serial"
)

// Controllers looks up a BMC by host name. It is implemented by bmc.Set.
type Controllers interface {
	Controller(host string) (*bmc.Controller, bool)
}

// controller is the part of a BMC's API that the detail view uses.
type controller interface {
	Info(context.Context) (bmc.Info, error)
	Boot(context.Context) (bmc.Boot, error)
	RetryLogin()
	Inventory(context.Context) ([]bmc.Part, error)
	Sensors(context.Context) ([]bmc.Sensor, error)
	Events(ctx context.Context, most int) ([]bmc.Event, error) // newest first
}

// Screen is the Hosts page: the map and list, or the detail view of one host.
type Screen struct {
	screen.Defaults

	bmc   func(host string) (controller, bool)
	later func(time.Duration, tea.Msg) tea.Cmd

	serial *serial.Opener // nil if the page opens no consoles

	list   *list
	outage outage

	sensors      previewSensors
	readsSensors bool    // a request is in flight
	detail       *detail // nil while the list is shown
	look         screen.Look
	snap         screen.Snapshot
	w, h         int

	wanted string    // host to jump to once it appears
	then   keymap.ID // key to replay after the jump
}

var _ screen.Screen = (*Screen)(nil)

// New returns the screen.
func New(c Controllers) *Screen {
	return newScreen(func(host string) (controller, bool) {
		x, ok := c.Controller(host)
		return x, ok
	})
}

// WithSerial lets the page open serial consoles.
func (s *Screen) WithSerial(o *serial.Opener) *Screen {
	s.serial = o
	return s
}

func newScreen(find func(host string) (controller, bool)) *Screen {
	s := &Screen{bmc: find, later: later, look: screen.Look{Theme: kit.NewTheme(true, false)}, snap: screen.Snapshot{Fleet: &fleet.Fleet{}}}
	s.list = newList(s)
	return s
}

// Name implements screen.Screen, as do the methods below.
func (s *Screen) Name() string                { return "power" }
func (s *Screen) HiddenMarks() []fleet.Target { return targets(s.list.HiddenMarks()) }
func (s *Screen) Close()                      { s.leave() }

func (s *Screen) Strip() screen.Strip {
	return screen.Strip{Pages: []string{"Hosts"}, Over: s.detail != nil}
}

func (s *Screen) Selection() []fleet.Target {
	if s.detail != nil && s.detail.showsDaemons() {
		return s.detail.selectedDaemon()
	}
	return targets(s.selected())
}

func (s *Screen) Scopes() []keymap.Scope {
	if s.detail != nil && s.detail.showsDaemons() {
		return []keymap.Scope{keymap.Daemons, keymap.Movement}
	}
	if s.detail != nil {
		return []keymap.Scope{keymap.Host, keymap.Movement}
	}
	return []keymap.Scope{keymap.Power, keymap.List, keymap.Movement}
}

func (s *Screen) Typing() bool {
	if s.detail != nil {
		return s.detail.prompt.Typing()
	}
	return s.list.Typing()
}

// Type handles a key press or paste.
func (s *Screen) Type(msg tea.Msg) tea.Cmd {
	if s.detail != nil {
		return s.detail.prompt.Key(msg)
	}
	return s.list.Type(msg)
}

func (s *Screen) selected() []*item {
	if s.detail != nil {
		return []*item{s.detail.item}
	}
	return s.list.Items()
}

// Do handles a bound key.
func (s *Screen) Do(id keymap.ID) tea.Cmd {
	if s.wanted != "" { // the target has not appeared yet, so the cursor is elsewhere
		s.then = id
		return nil
	}
	switch {
	case acts[id], id == keymap.Acts:
		items := s.selected()
		if len(items) == 0 {
			return screen.Error(nothing)
		}
		if id == keymap.Acts {
			return screen.Send(screen.Menu{Targets: targets(items)})
		}
		return screen.Send(screen.Act{Action: string(id), Targets: targets(items)})
	case id == keymap.FollowAdvice && s.subject() != nil:
		return s.answerFor(s.subject()).TakeNextStep()
	case id == keymap.ShowPart && s.subject() != nil:
		return s.openFailedPart(s.subject())
	case id == keymap.SerialConsole:
		if items := s.selected(); len(items) == 1 {
			return screen.Send(serial.Wanted{Host: items[0].Spec.Name})
		}
		return screen.Error("select one host to open its serial console")
	case s.detail != nil:
		return s.detail.do(id)
	}
	return s.list.do(id)
}

// open opens the detail view of a host.
func (s *Screen) open(it *item) tea.Cmd {
	s.detail = newDetail(s, it)
	s.detail.resize(s.w, s.h)
	return tea.Batch(s.detail.start(), s.refreshOutage())
}

// leave closes the detail view.
func (s *Screen) leave() {
	if s.detail != nil {
		s.detail.close()
		s.detail = nil
	}
}

// Back goes back one level. It first clears any state within the current view, then closes
// the detail view. It returns false if there is nothing left to close.
func (s *Screen) Back() bool {
	s.wanted, s.then = "", ""
	if s.detail == nil {
		s.list.RedrawPreview() // it may be of the marks
		return s.list.Back()
	}
	if !s.detail.page.Back() {
		s.leave()
	}
	return true
}

// Update handles the results of this screen's commands.
func (s *Screen) Update(msg tea.Msg) tea.Cmd {
	if s.list.peers.Update(msg) {
		s.list.fit()
	}

	switch m := msg.(type) {
	case answer:
		if s.detail != nil && m.to == s.detail {
			return s.detail.take(m)
		}
	case outage:
		s.takeOutage(m)
	case previewSensors:
		s.takeSensors(m)
	case beat:
		if s.detail != nil && m.to == s.detail {
			return s.detail.beat(m)
		}
	case serial.Wanted:
		if s.serial != nil {
			return s.serial.Open(m.Host)
		}
	}
	return s.serial.Update(msg)
}

func (s *Screen) Resize(w, h int) {
	other := w != s.w
	if s.w, s.h = w, h; other {
		s.list.SetColumns(s.list.columns())
	}
	s.list.fit()
	if s.detail != nil {
		s.detail.resize(w, h)
	}
}

func (s *Screen) Restyle(l screen.Look) {
	s.look = l
	s.list.restyle()
	if s.detail != nil {
		s.detail.restyle()
	}
}

// Refresh loads a new snapshot.
func (s *Screen) Refresh(snap screen.Snapshot) tea.Cmd {
	s.snap = snap
	s.list.refresh()
	if s.detail != nil {
		return tea.Batch(s.detail.refresh(), s.refreshOutage())
	}
	if s.wanted != "" && s.list.show(s.wanted) {
		then := s.then
		s.wanted, s.then = "", ""
		return s.Do(then)
	}
	return tea.Batch(s.refreshOutage(), s.refreshSensors(), s.list.peers.Refresh(&s.snap))
}

func (s *Screen) View() string {
	switch {
	case s.w <= 0 || s.h <= 0:
		return ""
	case s.detail != nil:
		return s.detail.view()
	}
	return s.list.view()
}

func (s *Screen) Cursor() *tea.Cursor {
	if s.detail != nil {
		return s.detail.prompt.Cursor(s.h - 1)
	}
	return s.list.Cursor()
}

// Show jumps to a host, or to the hosts of a rack or site, given a target key.
func (s *Screen) Show(subject string) tea.Cmd {
	s.leave()
	s.wanted, s.then = "", ""
	if subject == "" {
		return nil
	}
	s.list.Unmark() // so that the next action applies to the subject
	if pattern, ok := strings.CutPrefix(subject, problem.KindHosts+"//"); ok {
		return s.showReport(pattern)
	}
	if !s.list.show(subject) {
		s.wanted = subject
	}
	return nil
}

func later(d time.Duration, msg tea.Msg) tea.Cmd {
	return tea.Tick(d, func(time.Time) tea.Msg { return msg })
}
