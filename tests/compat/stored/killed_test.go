//go:build linux

package stored

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"ringside/backends/lab/labtest"
	"ringside/backends/ssh/sshtest"
	"ringside/views/cli"
)

func (k killed) sampleReleases() []string { return chooseReleases(withSamples(k.older, k.isRetired)) }

// Promise (data): A run that the last release left unfinished can be rolled back, and resumed or ended by its advice. What an older run has saved can be put back.
func TestKilledRuns(t *testing.T) {
	labtest.Slow(t)
	t.Parallel()
	finishKilled(t, kinds)
}

func finishKilled(t *testing.T, kinds []killed) {
	for _, k := range kinds {
		for _, release := range k.sampleReleases() {
			t.Run(release+"/"+k.name(), func(t *testing.T) {
				t.Parallel()
				if *binary != "" {
					k.rollBack(k.live(t))
					k.resume(k.live(t))
					return
				}
				// Without a snapshot, the lab is as it was before the run. So the rollback must leave
				// it so, and the resume must repeat what the release did.
				w := k.prepare(t, "")
				s := w.recordedState(release, k.name())
				ways := []func(*world){k.rollBack}
				if release == newest {
					ways = append(ways, k.resume)
				}
				for _, finish := range ways {
					w.restore(s)
					if k.left != nil {
						k.left(w)
					}
					finish(w)
				}
			})
		}
	}
}

// prepare returns the world as it is before the run.
func (k killed) prepare(t *testing.T, binary string) *world {
	w := newWorld(t, k.shape)
	for _, line := range k.setup {
		if r := w.run(binary, yes+line); r.code > cli.ExitPlanned && line != stuck[0] {
			t.Fatalf("%s: %+v", line, r)
		}
	}
	if k.learn != "" {
		w.elsewhere(func() { w.learn(k.learn) })
	}
	return w
}

// elsewhere calls f with another state directory, so that this version does not migrate the
// release's.
func (w *world) elsewhere(f func()) {
	env := w.env
	w.env = append(slices.Clip(env), "XDG_STATE_HOME="+w.path("elsewhere"))
	defer func() { w.env = env }()
	f()
}

// live returns a world in which the release has just left its run unfinished.
func (k killed) live(t *testing.T) *world {
	w := k.prepare(t, *binary)
	if k.history != nil {
		k.history(w)
	}
	if k.pausedBy != nil {
		k.runUntilPaused(w)
	} else {
		k.killInStep(w)
	}
	if k.afterStop != nil {
		k.afterStop(w)
	}
	w.keep(k.name(), w.capture())
	return w
}

// killInStep runs the release and kills it. A trigger in its ledger holds it up at its first
// write after the step has begun, so that it gets no further.
func (k killed) killInStep(w *world) {
	t := w.t
	w.run(*binary, "runs list") // creates the ledger
	db := w.openLedger()
	defer db.Close()
	step := fmt.Sprintf("status = 'running' AND name LIKE '%%%s%%' AND run IN (SELECT id FROM runs WHERE kind = '%s')", k.at, k.kind)
	w.exec(db, `CREATE VIEW forever AS WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n) SELECT count(*) FROM n;
		CREATE TRIGGER stall BEFORE UPDATE ON steps WHEN EXISTS (SELECT 1 FROM steps WHERE `+step+`) BEGIN SELECT * FROM forever; END`)

	var said bytes.Buffer
	c, ended := w.command(*binary, yes+k.line), make(chan error, 1)
	c.Stdout, c.Stderr = &said, &said
	w.must(c.Start())
	go func() { ended <- c.Wait() }()
	for len(w.column(db, "SELECT name FROM steps WHERE "+step)) == 0 {
		select {
		case err := <-ended:
			t.Fatalf("%s ended by itself: %v\n%s", k.line, err, &said)
		case <-time.After(20 * time.Millisecond):
		}
	}
	// Let the step act, if it does so soon: the trigger then holds the write lock.
	w.exec(db, "PRAGMA busy_timeout = 0")
	for range 50 {
		if _, err := db.Exec("BEGIN IMMEDIATE; COMMIT"); err != nil {
			break
		}
		time.Sleep(20 * time.Millisecond)
	}
	if k.killWhen != nil {
		sshtest.Until(t, "the moment to kill", func() bool { return k.killWhen(w) })
	}
	w.must(c.Cancel())
	<-ended
	w.exec(db, "DROP TRIGGER stall; DROP VIEW forever")
	w.must(db.Close())
}

// unfinished returns the ID of the killed run.
func (k killed) unfinished(w *world) string {
	w.t.Helper()
	schema := w.ledgerSchema()
	r := w.run("", "runs list --unfinished --output json")
	_, named, _ := strings.Cut(r.err, "the copy for older versions of ringside is ")
	named, _, _ = strings.Cut(named, "\n")
	_, err := os.Stat(filepath.Join(w.stateDir(), filepath.Base(named))) // a desk sees that directory elsewhere
	if migrated := w.ledgerSchema() > schema; migrated && (named == "" || err != nil) {
		w.t.Errorf("no word of the copy: %+v", r)
	}
	var rows []map[string]any
	if err := json.Unmarshal([]byte(r.out), &rows); err != nil || len(rows) != 1 || rows[0]["kind"] != k.kind {
		w.t.Fatalf("unfinished runs: %+v", r)
	}
	return rows[0]["id"].(string)
}

// again resumes the run or rolls it back, and checks that it has ended.
func (k killed) again(w *world, verb, id string) result {
	w.t.Helper()
	r := w.run("", yes+"runs "+verb+" "+id)
	if left := w.rows("", "runs list --unfinished"); len(left) > 0 {
		w.t.Fatalf("%s: the run is still unfinished: %+v", verb, r)
	}
	return r
}

func (k killed) rollBack(w *world) {
	w.t.Helper()
	k.undo(w, k.unfinished(w))
}

func (k killed) undo(w *world, id string) {
	w.t.Helper()
	r := k.again(w, "rollback", id)
	if k.completion != "" && r.code == cli.ExitFailed && strings.Contains(r.err, "ringside "+k.completion) {
		r = w.run("", yes+k.completion)
	}

	switch {
	case k.final && strings.Contains(r.err, "cannot be undone"):
	case r.code != 0:
		w.t.Fatalf("rollback: %+v", r)
	case !k.final && k.done != nil && k.done(w):
		w.t.Fatalf("the rollback left the effect in place: %+v", r)
	}
	if k.undone != nil && !k.undone(w) {
		w.t.Fatalf("the rollback did not bring the earlier state back: %+v", r)
	}
}

// resume finishes the run, and then undoes it if that is possible. If this version refuses, it follows the advice.
func (k killed) resume(w *world) {
	w.t.Helper()
	id := k.unfinished(w)
	if k.meanwhile != nil {
		k.meanwhile(w)
	}
	if !w.isResumable(id) {
		k.followAdvice(w, id)
		return
	}

	r := k.again(w, "resume", id)
	switch {
	case k.unsure && (strings.Contains(r.err, "not repeated") || strings.Contains(r.err, "not run again")):
	case r.code != 0:
		w.t.Fatalf("resume: %+v", r)
	case k.done != nil && !k.done(w):
		w.t.Fatalf("the resume did not bring the effect: %+v", r)
	case !k.final && k.done != nil:
		k.undo(w, id)
	}
}
