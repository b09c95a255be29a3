//go:build linux

package stored

import (
	"os"
	"path/filepath"

	"ringside/backends/ssh/sshtest"
)

// playedDirs are the directories of h1 that a playbook changes: its backups, and its configuration.
var playedDirs = []string{".ringside", "etc"}

// attemptHas reports whether the run of the playbook has written a file.
func attemptHas(file string) func(*world) bool {
	return func(w *world) bool {
		found, _ := filepath.Glob(w.stateDir() + "/changes/c/runs/*/attempt1/" + file)
		return found != nil
	}
}

// saveHost lets Ansible, which outlives the release, finish its batch. It then adds h1 to the state.
func saveHost(w *world) {
	sshtest.Until(w.t, "Ansible to end", func() bool { return attemptHas("code")(w) })
	for _, dir := range playedDirs {
		w.must(os.CopyFS(w.stateDir()+"/h1/"+dir, os.DirFS(w.farm.Path("h1", dir))))
	}
}

func loadHost(w *world) {
	for _, dir := range playedDirs {
		w.must(os.RemoveAll(w.farm.Path("h1", dir)))
		w.must(os.CopyFS(w.farm.Path("h1", dir), os.DirFS(w.stateDir()+"/h1/"+dir)))
	}
}
