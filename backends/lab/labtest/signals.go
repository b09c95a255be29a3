package labtest

import (
	"os"
	"os/exec"
	"os/signal"
	"syscall"

	"ringside/backends/base/proc"
)

// HeedSignals undoes a nohup or an "&" around the tests, which their child processes would inherit.
func HeedSignals() {
	for _, s := range []os.Signal{syscall.SIGHUP, os.Interrupt} {
		if signal.Ignored(s) {
			signal.Notify(make(chan os.Signal, 1), s)
		}
	}
}

// WithoutTerminal prepares a command to which SIGHUP means "stop", however the tests were started.
func WithoutTerminal(cmd *exec.Cmd) {
	HeedSignals()
	proc.OwnSession(cmd)
}
