//go:build linux

package stored

import (
	"os"
	"slices"
	"strings"
	"testing"
)

// killedSwap returns a world with the swap that a release left unfinished.
func killedSwap(t *testing.T, release string) (killed, *world) {
	k := kinds[slices.IndexFunc(kinds, func(k killed) bool { return k.name() == "service.swap" })]
	w := k.prepare(t, "")
	w.restore(w.recordedState(release, k.name()))
	return k, w
}

// A shell hides what a completion says, so the next command must be the one that migrates.
func TestCompletionDoesNotMigrate(t *testing.T) {
	t.Parallel()
	k, w := killedSwap(t, releases[0])
	self, err := os.Executable()
	w.must(err)
	for _, line := range []string{"__complete runs show 1", "__completeNoDesc hold remove e"} {
		if r := w.run(self, line); r.code != 0 {
			t.Errorf("%s: %+v", line, r)
		}
	}
	if r := w.run(self, "__complete swap w"); !strings.HasPrefix(r.out, "web") {
		t.Errorf("services are not completed: %+v", r)
	}
	k.unfinished(w)
}

func TestRollbackWithoutCopy(t *testing.T) {
	t.Parallel()
	_, w := killedSwap(t, releases[0])
	w.write("state/ringside/ledger.db.partial/in the way", "")
	if r := w.run("", yes+"rollback web"); r.code != 0 || !strings.Contains(r.err, "without a copy") || !green("web")(w) {
		t.Errorf("%+v", r)
	}
}

// The first release worded its hold on the old colour differently.
func TestRollbackReleasesAnOldHold(t *testing.T) {
	t.Parallel()
	k, w := killedSwap(t, newest)
	k.rollBack(w)
	w.succeed("", k.line)
	id := w.rows("", "runs list")[0]["id"].(string)
	db := w.openLedger()
	defer db.Close()
	w.exec(db, "UPDATE holds SET why = ?", "kept for a rollback of web (run "+id+")")
	before := w.rows("", "hold list")
	k.undo(w, id)
	if after := w.rows("", "hold list"); len(before) != 1 || len(after) != 0 {
		t.Errorf("holds before the rollback: %v; after it: %v", before, after)
	}
}
