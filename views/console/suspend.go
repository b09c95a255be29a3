package console

import (
	tea "charm.land/bubbletea/v2"

	"ringside/views/screen"
	tty "ringside/views/screen/terminal"
)

// suspend returns to the user's shell. A suspended process cannot watch a swap or renew its
// locks, so it refuses while this console has a run.
func (m *model) suspend() tea.Cmd {
	switch {
	case m.o.Runner.Busy():
		return screen.Error("cannot suspend: a run is in progress, and would stop in the middle of a step")
	case m.o.Out != nil || !tty.JobControl():
		return screen.Error("cannot suspend: there is no shell with job control to return to")
	}
	return m.lend(tea.Suspend)
}
