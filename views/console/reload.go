package console

import (
	"time"

	tea "charm.land/bubbletea/v2"

	"ringside/views/screen"
)

// Reload is the error that Run returns when it must be called again with the inventory's
// new hosts. This lets sources, screens and plans treat their fleet as immutable.
type Reload struct {
	Screen  string // where the user was
	Changes string
}

func (r *Reload) Error() string { return "the hosts have changed: " + r.Changes }

// unattended is the idle time after which Home loads new hosts automatically.
const unattended = time.Minute

// reload ends the program if there are new hosts and no run, dialog, open log or output
// would be interrupted. Otherwise it returns nil.
func (m *model) reload() tea.Cmd {
	if m.o.NewHosts == nil || m.leaving || m.lender.pending.run != nil || len(m.dialogs.list) > 0 || m.nav.room().Typing() || m.nav.room().Strip().Over || m.o.Runner.Busy() {
		return nil
	}
	changes := m.o.NewHosts()
	if changes == "" {
		return nil
	}
	m.reloading.Store(&Reload{Screen: m.nav.room().Screen.Name(), Changes: changes})
	return m.leave()
}

// reloadUnattended keeps a console on a wall display up to date.
func (m *model) reloadUnattended() tea.Cmd {
	if m.nav.at != 0 || m.o.Env.Now().Sub(m.touched) < unattended {
		return nil
	}
	return m.reload()
}

// reloaded returns to the screen that the user was on, and reports what happened.
func (m *model) reloaded(r *Reload) tea.Cmd {
	return tea.Batch(m.nav.goTo(screen.Go{Screen: r.Screen}), m.toasts.show(screen.Toast{Text: "loaded the inventory; " + r.Changes}))
}
