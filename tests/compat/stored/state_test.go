//go:build linux

package stored

import (
	"database/sql"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"ringside/actions/services/deploy"
	"ringside/backends/fleet"
)

// state is a state directory that a release left, and what is needed to move it to another lab.
type state struct {
	At    time.Time         `json:"at"`
	Names map[string]string `json:"names"`
	// Saw holds what the release's own commands printed from this state.
	Saw   map[string][]map[string]any `json:"saw,omitempty"`
	files map[string][]byte
}

// silentFor is how long ago a recorded run last showed life.
const silentFor = 2 * time.Hour

func (w *world) stateDir() string { return w.path("state/ringside") }

func (w *world) openLedger() *sql.DB {
	db, err := sql.Open("sqlite", "file:"+w.stateDir()+"/ledger.db?_pragma=busy_timeout(60000)")
	w.must(err)
	db.SetMaxOpenConns(1)
	return db
}

func (w *world) ledgerSchema() (version int) {
	db := w.openLedger()
	defer db.Close()
	w.must(db.QueryRow("PRAGMA user_version").Scan(&version))
	return version
}

func (w *world) exec(db *sql.DB, query string, args ...any) {
	w.t.Helper()
	_, err := db.Exec(query, args...)
	w.must(err)
}

// capture returns the state directory. The runs in it lose the name of the machine, and
// count as silent for long enough that no other machine takes them to be alive.
func (w *world) capture() state {
	if w.beforeCapture != nil {
		w.beforeCapture()
	}

	db := w.openLedger()
	if w.ledgerSchema() >= 11 {
		for _, body := range w.column(db, "SELECT body FROM events") {
			w.exec(db, "UPDATE events SET body = ? WHERE body = ?", string(w.hideMachine([]byte(body))), body)
		}
	}
	w.exec(db, "UPDATE runs SET actor = json_set(actor, '$.host', 'bastion'), touched = touched - ?; VACUUM", silentFor)
	w.must(db.Close())
	s := state{At: time.Now().UTC(), Names: maps.Clone(w.names), files: map[string][]byte{}}
	dir := os.DirFS(w.stateDir())
	w.must(fs.WalkDir(dir, ".", func(name string, d fs.DirEntry, err error) error {
		if err == nil && d.Type().IsRegular() {
			s.files[name], err = fs.ReadFile(dir, name)
		}
		return err
	}))
	for name, data := range s.files {
		if strings.HasPrefix(name, "team/") {
			s.files[name] = w.hideMachine(data)
		}
	}
	return s
}

// hideMachine replaces this machine's name in JSON, which may itself be inside a JSON string.
func (w *world) hideMachine(data []byte) []byte {
	host, err := os.Hostname()
	w.must(err)
	return regexp.MustCompile(`("host\\?":\\?"|@|"by":"\w+ on )`+regexp.QuoteMeta(host)).ReplaceAll(data, []byte("${1}bastion"))
}

var timestamp = regexp.MustCompile(`\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d+)?(Z|[+-]\d\d:\d\d)`)

// pairNames returns each recorded name, followed by that in this lab.
func (w *world) pairNames(recorded map[string]string) (pairs []string) {
	for what, was := range recorded {
		if w.names[what] == "" {
			w.t.Fatalf("this lab has no %s", what)
		}
		pairs = append(pairs, was, w.names[what])
	}
	return pairs
}

func moveText(text string, pairs []string, later time.Duration) string {
	text = timestamp.ReplaceAllStringFunc(text, func(text string) string {
		if at, err := time.Parse(time.RFC3339, text); err == nil && at.Year() > epoch.Year() && !slices.Contains(pairs, text) {
			return at.Add(later).Format(time.RFC3339Nano)
		}
		return text
	})
	return strings.NewReplacer(pairs...).Replace(text)
}

// verbatim matches the files that are no text, or have a checksum.
var verbatim = regexp.MustCompile(`^(backups|offsite)/|\.(db|builder|gz)$`)

// restore replaces the state directory by s, with this lab's names. It also moves all
// times, as if the release had just run, and returns by how much.
func (w *world) restore(s state) time.Duration {
	later := time.Since(s.At).Truncate(time.Second)
	if s.files[snapshotFile] != nil {
		w.loadSnapshot(s, later)
	}
	pairs := w.pairNames(s.Names)
	move := func(text string) string { return moveText(text, pairs, later) }

	w.must(os.RemoveAll(w.stateDir()))
	for name, data := range s.files {
		if !verbatim.MatchString(name) {
			data = []byte(move(string(data)))
		}
		path := filepath.Join(w.stateDir(), move(name))
		w.must(errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, data, 0o600)))
	}
	db := w.openLedger()
	defer db.Close()
	w.exec(db, "UPDATE runs SET actor = json_replace(actor, '$.machine', 'another')") // also on the machine that recorded it
	for _, run := range w.column(db, "SELECT id FROM runs") {
		pairs = append(pairs, w.sums(s, run)...)
	}
	texts := []string{"runs.params", "runs.targets", "steps.target", "run_targets.target", "locks.target", "holds.key", "holds.target"}
	times := []string{"runs.created", "runs.ended", "steps.started", "steps.ended", "holds.since", "holds.until"}
	if w.ledgerSchema() >= 9 {
		texts = append(texts, "steps.part", "steps.notes", "steps.saw", "acks.problem", "acks.ack")
		times = append(times, "acks.until")
	}
	if w.ledgerSchema() >= 11 {
		texts = append(texts, "runs.consent", "steps.effects", "events.body", "event_subjects.subject", "observations.key", "observations.value", "observations.body")
		times = append(times, "events.at", "event_subjects.at", "observations.at")
	}
	for _, c := range texts {
		table, column, _ := strings.Cut(c, ".")
		for _, text := range w.column(db, fmt.Sprintf("SELECT DISTINCT %s FROM %s", column, table)) {
			w.exec(db, fmt.Sprintf("UPDATE %s SET %s = ? WHERE %[2]s = ?", table, column), move(text), text)
		}
	}
	for _, c := range times {
		table, column, _ := strings.Cut(c, ".")
		w.exec(db, fmt.Sprintf("UPDATE %s SET %s = %[2]s + ? WHERE %[2]s > 0", table, column), later)
	}

	if w.afterRestore != nil {
		w.afterRestore()
	}
	return later
}

func (w *world) column(db *sql.DB, query string) (out []string) {
	w.t.Helper()
	rows, err := db.Query(query)
	w.must(err)
	defer rows.Close()
	for rows.Next() {
		out = append(out, "")
		w.must(rows.Scan(&out[len(out)-1]))
	}
	w.must(rows.Err())
	return out
}

// sums pairs the checksums that a run has for its containers with those for this lab's ports.
// Both come from this version: if it reads a Compose file differently from the release, the
// recorded checksum stays, and the deploy refuses to continue.
func (w *world) sums(s state, run string) (pairs []string) {
	for _, svc := range w.fleet.Services {
		for _, names := range []map[string]string{s.Names, w.names} {
			at := netip.MustParseAddrPort(names[svc.Name+" green"])
			svc.Ports.Engines = map[string]fleet.Publish{"e": {IP: at.Addr().String(), Green: int(at.Port())}}
			spec, err := deploy.Describe(w.t.Context(), svc, "e", fleet.Green)
			w.must(err)
			pairs = append(pairs, spec.Sum(run))
		}
	}
	return pairs
}
