//go:build linux

package stored

import (
	"slices"
	"strings"

	"ringside/backends/ssh/sshtest"
)

// declarationPrefix begins the names of the volumes in which an engine keeps holds and downtime.
const declarationPrefix = "ringside-declared-"

// onAnotherMachine calls f with nothing in common but the lab.
func (w *world) onAnotherMachine(f func()) {
	w.elsewhere(func() {
		w.env = append(w.env, "RINGSIDE_SHARED="+w.path("shared-elsewhere"))
		f()
	})
}

// declareHolds leaves holds on web and its engine, and another machine's removal of the hold on api.
func declareHolds(w *world) {
	w.succeed(*binary, "hold add web --reason repairing-web")
	w.succeed(*binary, "hold add e --for 2d --reason repairing-e")
	w.succeed(*binary, "hold add api --reason repairing-api")
	w.onAnotherMachine(func() { w.succeed(*binary, "hold remove api") })
	w.saveSnapshot()
}

// obeysDeclaredHolds checks that a machine knows the holds from the engine alone, and that removals
// reach the machine which has placed them.
func obeysDeclaredHolds(w *world) {
	w.onAnotherMachine(func() {
		if got := w.rows("", "hold list"); len(got) != 2 {
			w.t.Errorf("another machine lists %v, want the holds on web and e", got)
		}
		obeysHolds(w)
	})

	if got := w.rows("", "hold list"); len(got) != 0 {
		w.t.Errorf("their own machine lists %v, want no hold", got)
	}
}

// declareDowntime kills the release in a restart that has lasted long enough to be declared.
func declareDowntime(w *world) {
	_, release := w.lab.Engine("e").Hold("POST /containers/*/restart")
	defer release()

	restart := w.command(*binary, yes+"containers restart app")
	w.must(restart.Start())
	sshtest.Until(w.t, "a declared downtime", func() bool {
		return slices.ContainsFunc(w.readEngine().Volumes, func(v engineObject) bool { return strings.HasPrefix(v.Name, declarationPrefix) })
	})
	w.must(restart.Cancel())
	_ = restart.Wait() // it was killed

	w.saveSnapshot()
}

// silencesDowntime checks that serve on another machine keeps quiet about the container, and only about that.
func silencesDowntime(w *world) {
	about := func(subject string) alert {
		return alert{Labels: map[string]string{"fleet": "lab", "kind": "container", "subject": subject}}
	}

	w.onAnotherMachine(func() {
		got := w.serveUntil("", "a silence for e/app", func(p posts) bool { return p.isSilenced(about("e/app")) })
		if got.isSilenced(about("e/off")) {
			w.t.Errorf("got the silences %+v, want none for e/off", got.Silences)
		}
	})
}
