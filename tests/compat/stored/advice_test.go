//go:build linux

package stored

import (
	"regexp"
	"slices"
	"strconv"
	"strings"

	"ringside/actions"
)

// mustResume has some kinds that this version must not refuse.
var mustResume = []string{"container.recreate", "service.deploy", "rings.add", "service.rollback", "container.rollback", "service.replace", "service.restore"}

// isResumable asks the migrated ledger for a run's version.
func (w *world) isResumable(id string) bool {
	db := w.openLedger()
	defer db.Close()

	kind := w.column(db, "SELECT kind FROM runs WHERE id = '"+id+"'")[0]
	version := w.column(db, "SELECT version FROM runs WHERE id = '"+id+"'")[0]
	return version == strconv.Itoa(actions.VersionOf(kind)) || slices.Contains(mustResume, kind)
}

// roll the run back: ringside runs rollback 1mbj1w60gt000
var advisedCommand = regexp.MustCompile(`(?m): ringside (.+)$`)

// followAdvice checks that a refused resume names commands which end the run, and which leave things working.
func (k killed) followAdvice(w *world, id string) {
	w.t.Helper()
	refusal := w.run("", yes+"runs resume "+id)
	if refusal.code == 0 || !strings.Contains(refusal.err, "cannot be resumed, because an older Ringside") {
		w.t.Fatalf("resume: %+v, want a refusal", refusal)
	}

	shown := w.run("", "runs show "+id).out
	for _, match := range advisedCommand.FindAllStringSubmatch(refusal.err, -1) {
		line := match[1]
		if !strings.Contains(shown, line) {
			w.t.Errorf("runs show lacks the advice %q:\n%s", line, shown)
		}
		if line == "runs rollback "+id {
			k.undo(w, id)
		} else if r := w.run("", yes+line); r.code != 0 {
			w.t.Fatalf("%s: %+v, want exit code 0", line, r)
		}
	}

	if left := w.rows("", "runs list --unfinished"); len(left) > 0 {
		w.t.Errorf("after the advice in %q, these runs are unfinished: %v", refusal.err, left)
	}
	if strings.Contains(refusal.err, " on hold") && len(w.rows("", "hold list")) > 0 {
		w.t.Errorf("after the advice in %q, these holds are left: %v", refusal.err, w.rows("", "hold list"))
	}
}
