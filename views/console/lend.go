package console

import (
	"os"
	"sync/atomic"
	"time"

	tea "charm.land/bubbletea/v2"
	"github.com/charmbracelet/x/ansi"

	"ringside/views/kit"
	"ringside/views/screen"
	tty "ringside/views/screen/terminal"
)

// lender hands the terminal to other programs.
type lender struct {
	pending lending

	o       *Options
	dialogs *dialogStack
}

// lending is a pending request to hand the terminal to another program.
type lending struct {
	run tea.Cmd // nil if there is no request
	at  time.Time
}

// lendMsg triggers another attempt to hand over the terminal.
type lendMsg struct{}

// lend hands the terminal to another program once typing has stopped. Otherwise, if the
// first letter of a word opened a shell, the rest would become a shell command. The delay
// also lets any outstanding terminal reply arrive.
func (l *lender) lend(run tea.Cmd) tea.Cmd {
	l.pending = lending{run, l.o.Env.Now().Add(l.dialogs.reading.time)}
	return l.lendNow()
}

func (l *lender) lendNow() tea.Cmd {
	if left := l.pending.at.Sub(l.o.Env.Now()); left > 0 {
		return after(left, lendMsg{})
	}
	run := l.pending.run
	l.pending.run = nil
	return run
}

// guests counts the programs that have the process's terminal, or had it a moment ago.
var guests atomic.Int32

// Run runs the program as a guest.
func (b bare) Run() error {
	guests.Add(1)
	defer time.AfterFunc(time.Second, func() { guests.Add(-1) }) // it may end before we get its signal
	return b.ExecCommand.Run()
}

// IsForGuest reports whether a signal is a ctrl-c that was meant for a program that the console has
// lent its terminal to.
func IsForGuest(s os.Signal) bool { return s == os.Interrupt && guests.Load() > 0 }

// measure makes the console measure text the same way as the terminal. Bubble Tea lays out
// cells by grapheme cluster once the terminal reports support for mode 2027.
func measure(r tea.ModeReportMsg) {
	if r.Mode == ansi.ModeUnicodeCore && (r.Value == ansi.ModeSet || r.Value == ansi.ModeReset || r.Value == ansi.ModePermanentlySet) {
		kit.SetGraphemes(true)
	}
}

// suspend returns to the user's shell. A suspended process cannot watch a swap or renew its
// locks, so it refuses while this console has a run.
func (l *lender) suspend() tea.Cmd {
	switch {
	case l.o.Runner.Busy():
		return screen.Error("cannot suspend: a run is in progress, and would stop in the middle of a step")
	case l.o.Out != nil || !tty.JobControl():
		return screen.Error("cannot suspend: there is no shell with job control to return to")
	}
	return l.lend(tea.Suspend)
}
