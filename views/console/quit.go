package console

import (
	"fmt"
	"time"

	tea "charm.land/bubbletea/v2"

	"ringside/backends/base/human"
	"ringside/views/kit"
)

// leaveMsg quits the program after waiting for the terminal's last reply.
type leaveMsg struct{}

// ackWait is how long to wait on exit for a terminal reply, which would otherwise end up in
// the shell.
const ackWait = 300 * time.Millisecond

// closeOrQuit closes a view opened from a list, such as a log. On a list, it quits.
func (m *model) closeOrQuit() tea.Cmd {
	if !m.nav.room().Strip().Over {
		return m.quit()
	}
	for opened := m.nav.room().Scopes()[0]; m.nav.room().Scopes()[0] == opened && m.nav.room().Back(); { // a filter or a search is cleared first
	}
	return nil
}

// quit exits the program, asking first if a run is in progress.
func (m *model) quit() tea.Cmd {
	if !m.o.Runner.Busy() {
		return m.leave()
	}
	running := 0
	for _, r := range m.o.Runner.Live() {
		if !r.Status.Final() {
			running++
		}
	}
	ask := kit.NewAsk("Quit while a plan is running?",
		fmt.Sprintf("%s in progress. If you quit, running steps finish and\nno new steps start. To continue later: ringside runs resume", are(running, "run")),
		"quit", "stay")
	m.leaveAsk = ask
	return m.dialogs.open(ask, func(result any) tea.Cmd {
		if result == true {
			return m.leave()
		}
		return nil
	})
}

// interrupt handles ctrl+c. It closes the top dialog, if any. While a plan is running, a
// second ctrl+c confirms the quit.
func (m *model) interrupt() tea.Cmd {
	if n := len(m.dialogs.list); n > 0 {
		if m.dialogs.list[n-1].Overlay == kit.Overlay(m.leaveAsk) {
			return m.leave()
		}
		m.dialogs.list = m.dialogs.list[:n-1]
		return nil
	}
	return m.quit()
}

func (m *model) leave() tea.Cmd {
	if !m.ack.pending() {
		return tea.Quit
	}
	m.leaving = true
	return after(ackWait, leaveMsg{})
}

// after returns a command that sends msg after d.
func after(d time.Duration, msg tea.Msg) tea.Cmd {
	return tea.Tick(d, func(time.Time) tea.Msg { return msg })
}

func are(n int, one string) string {
	if n == 1 {
		return "1 " + one + " is"
	}
	return human.Count(n, one) + " are"
}
