package ledger

import (
	"database/sql"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"ringside/actions"
)

// openWith opens a ledger that has been filled under an earlier schema.
func openWith(t *testing.T, schema int, statements string) *Ledger {
	t.Helper()
	path := filepath.Join(t.TempDir(), "ledger.db")
	db, err := sql.Open("sqlite", path)
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()

	if _, err := db.Exec(fmt.Sprintf("%s PRAGMA user_version = %d; %s", strings.Join(migrations[:schema], ""), schema, statements)); err != nil {
		t.Fatal(err)
	}
	return open(t, path)
}

// insertOldRun returns statements that fit every schema, for a failed run whose steps on host h have begun.
func insertOldRun(id, kind, params string, steps ...string) string {
	text := fmt.Sprintf(`INSERT INTO runs (id, kind, title, params, actor, session, earlier, reason, override, status, error, created, ended, touched, targets, findings)
		VALUES ('%s', '%s', 'title', '%s', '{}', '', 'null', '', '', 'failed', '', 1, 2, 2, 'null', 'null');`, id, kind, params)
	for i, name := range steps {
		text += fmt.Sprintf(`INSERT INTO steps (run, idx, stage, name, target, status, error, started, ended, output, done, total, unit, undoing, final)
			VALUES ('%s', %d, 0, '%s', '{"kind":"host","name":"h"}', 'failed', 'exit code 7', 1, 2, 'null', 0, 0, '', 0, '');`, id, i, name)
	}
	return text
}

func TestOnlyARecordThatShowsRelease09IsResumable(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		kind, params string
		want         int
	}{
		"an update of 0.9":  {"container.recreate", `{"start_files":{"by_place":true,"data_only":true}}`, 0},
		"an update of 0.8":  {"container.recreate", `{"start_files":{"by_place":true}}`, actions.Unversioned},
		"a deploy of 0.9":   {"service.deploy", `{"origin":{"variables":{"set":[]}}}`, 0},
		"a reset of 0.9":    {"power.reset", `{"targets":[{"start":{"mark":"1","protocol":"ipmi"}}]}`, 0},
		"a reset of 0.8":    {"power.reset", `{"targets":[{"start":{"mark":"1"},"protocol":"ipmi"}]}`, actions.Unversioned},
		"a quoted marker":   {"hosts.run", `{"command":"echo \"data_only\":true"}`, actions.Unversioned},
		"a restore":         {"service.restore", `{"loads":[{"objects":[]}]}`, 0},
		"a restore of 0.5":  {"service.restore", `{"loads":[{}]}`, actions.Unversioned},
		"any rollback":      {"service.rollback", `{}`, 0},
		"any ring's change": {"rings.drain", `{}`, 0},
	} {
		run, err := openWith(t, 11, insertOldRun("r", c.kind, c.params)).Run(t.Context(), "r")
		if err != nil || run.Version != c.want {
			t.Errorf("%s in the ledger: got version %d and %v, want %d", name, run.Version, err, c.want)
		}

		teams := actions.RunRecord{Kind: c.kind, Params: []byte(c.params), Version: actions.Unversioned}
		if ConvertRun(&teams); teams.Version != c.want {
			t.Errorf("%s in a team's database: got version %d, want %d", name, teams.Version, c.want)
		}
	}
}

func TestMigrationStoresKeysNotesAndPurposes(t *testing.T) {
	t.Parallel()
	l := openWith(t, 7, insertOldRun("a", "hosts.run", "{}", "run it")+insertOldRun("b", "service.swap", "{}", "switch edge to green")+
		insertOldRun("c", "service.swap", "{}", "watch green")+`UPDATE runs SET actor = 'damaged' WHERE id = 'c';
		INSERT INTO holds VALUES ('host/h', '{"kind":"host","name":"h"}', 'ops', 'replacing disk d1', 1, 0)`)

	command, err := l.Run(t.Context(), "a")
	if got := fmt.Sprint(command.Steps[0].Notes); err != nil || got != "map[exit-code:[7]]" {
		t.Errorf("the command has the notes %s and %v, want its exit code", got, err)
	}
	swap, err := l.Run(t.Context(), "b")
	if err != nil || swap.Steps[0].Key != "switch" {
		t.Errorf("the swap has the steps %+v and %v, want the key switch", swap.Steps, err)
	}
	holds, err := l.Holds(t.Context())
	if err != nil || len(holds) != 1 || holds[0].Purpose != actions.Replacing("d1") {
		t.Errorf("got the holds %+v and %v, want one for the replacement of d1", holds, err)
	}
}

func TestAnOldMaintenanceKeepsItsDrain(t *testing.T) {
	t.Parallel()
	l := openWith(t, 11, insertOldRun("r", "hosts.maintain", "{}", "drain h")+"UPDATE steps SET key = 'drain', notes = '{}'")

	runs, err := l.Runs(t.Context(), actions.RunQuery{Lasting: true})
	if left := actions.LeftByRuns(runs); err != nil || len(left) != 1 || !left[0].Drained || !left[0].NeedsProof {
		t.Errorf("got %+v and %v, want a drain that needs proof", left, err)
	}
}
