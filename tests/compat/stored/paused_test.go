//go:build linux

package stored

import (
	"strings"
	"sync"

	"ringside/backends/ssh/sshtest"
	"ringside/views/cli"
)

// runUntilPaused lets the release run into the trouble that pauses it.
func (k killed) runUntilPaused(w *world) {
	k.pausedBy(w)
	if r := w.run(*binary, yes+k.line); r.code != cli.ExitFailed || !strings.Contains(r.err, " paused") {
		w.t.Fatalf("%s: %+v, want a pause", k.line, r)
	}
}

// holdSecondHost puts sw002 on hold as soon as sw001 has rebooted.
func holdSecondHost(w *world) {
	hold := sync.OnceFunc(func() { w.run(*binary, yes+"hold add sw002") })
	w.onSession = func() {
		if _, boots := w.lab.BMC("sw001").Booted(); boots > 0 {
			hold()
		}
	}
}

func rebootFirstHost(w *world) {
	if !rebooted("sw001")(w) {
		w.lab.BMC("sw001").Reboot()
		sshtest.Until(w.t, "the reboot", func() bool { return rebooted("sw001")(w) })
	}
}

func releaseSecondHost(w *world) { w.succeed("", "hold remove sw002 --everyone") }

// crashBystander breaks a container that the run does not touch, while the run starts its first.
func crashBystander(w *world) {
	starting, release := w.lab.Engine("e").Hold("POST /containers/*/start")
	go func() {
		<-starting
		w.lab.Engine("e").CrashLoop("bystander", true)
		release()
	}()
}

func mendBystander(w *world) {
	w.lab.Engine("e").CrashLoop("bystander", false)
	w.callEngine("POST", "/containers/bystander/restart", nil, nil)
}
