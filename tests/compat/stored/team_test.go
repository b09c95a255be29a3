//go:build linux

package stored

import (
	"crypto/sha256"
	"fmt"
	"net/url"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	"ringside/actions/store/team/teamtest"
)

// releasedSchemas has the SHA-256 of each script that teams have already run.
var releasedSchemas = map[string]string{
	"1.sql": "6b743cbdeeb9a53a12061d09f68e0c7e1eec62a923e6ab3083519e6d452200c4",
	"2.sql": "524b3c5b332463918c141e31cc5d9e146acb4af38f07b8b153b6e9b35f0cb865",
}

// An edit would reach new databases only. Unlike TestTeamDatabase, this needs no PostgreSQL.
func TestReleasedTeamSchemasAreUnchanged(t *testing.T) {
	for name, want := range releasedSchemas {
		script, err := os.ReadFile("../../../actions/store/team/database/" + name)
		if err != nil {
			t.Fatal(err)
		}
		if got := fmt.Sprintf("%x", sha256.Sum256(script)); got != want {
			t.Errorf("%s is released, and has changed: its SHA-256 is %s, want %s; put the change in a new script", name, got, want)
		}
	}
}

// team is a world with a database. Its commands run as aoi, whose requests mika approves.
type team struct {
	*world
	db *teamtest.Database
}

// dump is the file that has the database. It is kept in the state directory, whose names and
// times restore moves.
const dump = "team/database.sql"

func newTeam(t *testing.T) team {
	db := teamtest.Empty(t)
	db.CreateRole("aoi")
	db.CreateRole("mika")

	return team{db: db, world: newWorld(t, func(w *world) {
		engines(w)
		// A request has a hash of its targets' addresses, so those must be the same in every lab.
		w.fleet.Engines[0].Address = strings.Replace(w.fleet.Engines[0].Address, w.dir, "/proc/self/cwd", 1)
		silentEngine(w)

		address, err := url.Parse(db.URL("aoi", db.Direct))
		w.must(err)
		password, _ := address.User.Password()
		address.User = nil
		w.env = append(w.env, "PGUSER=aoi", "PGPASSWORD="+password)
		w.more = fmt.Sprintf("team: {database: %q, timeout: 1m, approvals: [{action: [container.stop, container.unpause]}]}\n", address)

		host, err := os.Hostname()
		w.must(err)
		w.names["team"] = fmt.Sprintf("%.8x", sha256.Sum256([]byte(address.String())))
		w.names["journal"] = fmt.Sprintf("%.8x", sha256.Sum256([]byte(host+" "+w.stateDir())))
	})}
}

// with returns the team for commands with other environment variables.
func (w team) with(env ...string) team {
	other := *w.world
	other.env = slices.Concat(w.env, env)
	return team{&other, w.db}
}

// as returns the team as a role sees it from a bastion of its own.
func (w team) as(role string) team {
	return w.with("PGUSER="+role, "XDG_STATE_HOME="+w.path(role), "RINGSIDE_SHARED="+w.path(role+"-shared"))
}

func (w team) expect(code int, binary, line string) result {
	w.t.Helper()
	r := w.run(binary, yes+line)
	if r.code != code {
		w.t.Fatalf("%s: %+v, want exit code %d", line, r, code)
	}
	return r
}

// findRun returns the ID of the run or request that has the given status.
func (w team) findRun(binary, status string) string {
	w.t.Helper()
	rows := w.rows(binary, "runs list")
	i := slices.IndexFunc(rows, func(row map[string]any) bool { return row["status"] == status })
	if i < 0 {
		w.t.Fatalf("no run is %s: %v", status, rows)
	}
	return rows[i]["id"].(string)
}

var (
	grant = regexp.MustCompile(`GRANT .*;`)
	// psqlOnly matches the lines of a dump that are no SQL.
	psqlOnly = regexp.MustCompile(`(?m)^\\.*\n`)
)

// record lets the release fill the database, and leave a hold that it could not upload.
func (w team) record() state {
	for _, role := range []string{"aoi", "mika"} {
		r := w.as("postgres").expect(0, *binary, "team init "+role)
		w.db.Must(strings.Join(grant.FindAllString(r.out, -1), "\n"))
	}

	for _, line := range []string{"team join", "containers start e/off", "hold add e/off --for 2d", "ack gone --for 2d"} {
		w.expect(0, *binary, line)
	}

	mika := w.as("mika")
	w.expect(4, *binary, "containers stop e/app")
	mika.expect(0, *binary, "runs approve "+w.findRun(*binary, "waiting"))
	w.expect(4, *binary, "containers unpause e/frozen")

	lines := []string{"runs list", "hold list", "ack list", "history e/off"}
	for _, status := range []string{"done", "approved", "waiting"} {
		lines = append(lines, "runs show "+w.findRun(*binary, status))
	}
	w.with("PGUSER=stranger").expect(0, *binary, "hold add gone")

	script, err := exec.Command("pg_dump", "--inserts", w.db.URL("postgres", w.db.Direct)).Output()
	w.must(err)
	w.write("state/ringside/"+dump, psqlOnly.ReplaceAllString(string(script), ""))
	s := w.capture()

	// The listings come from the captured database, which has lost the machine's name.
	w.db.Must("DROP SCHEMA ringside CASCADE")
	w.runDump(s.files[dump])
	s.Saw = map[string][]map[string]any{}
	for _, line := range lines {
		if s.Saw[line] = mika.rows(*binary, line); len(s.Saw[line]) == 0 {
			w.t.Fatalf("%s shows nothing", line)
		}
	}
	w.keep(teamDatabase.name, s)
	return s
}

// listColumns returns the database's columns, as "TABLE COLUMN TYPE".
func (w team) listColumns() (columns []string) {
	w.db.Must("SELECT array_agg(concat_ws(' ', table_name, column_name, udt_name)) FROM information_schema.columns WHERE table_schema = 'ringside'", &columns)
	return columns
}

// hasTimeline reports whether the database has schema 2 or later.
func (w team) hasTimeline() bool { return slices.Contains(w.listColumns(), "events at int8") }

// runDump fills the database. It must pass for the original, since a restore resets approvals.
func (w team) runDump(script []byte) {
	w.db.Must(string(script))
	if w.hasTimeline() {
		w.db.Must("UPDATE ringside.identity SET place = ringside.place(), wal = ringside.wal()")
	}
}

// load restores the state directory and the database, as if the release had just run.
func (w team) load(s state) {
	later := w.restore(s)
	script, err := os.ReadFile(w.stateDir() + "/" + dump)
	w.must(err)
	w.must(os.Remove(w.stateDir() + "/" + dump))
	w.runDump(script)

	w.db.Must(fmt.Sprintf("UPDATE ringside.runs SET created = created + %d, ended = ended + %[1]d", later))
	for _, column := range w.listColumns() {
		if c := strings.Fields(column); c[2] == "timestamptz" {
			w.db.Must(fmt.Sprintf("UPDATE ringside.%s SET %s = %[2]s + interval '%f seconds'", c[0], c[1], later.Seconds()))
		} else if c[1] == "at" && c[2] == "int8" {
			w.db.Must(fmt.Sprintf("UPDATE ringside.%s SET at = at + %d", c[0], later))
		}
	}
}

var teamDatabase = store{name: "team", older: since("0.3"), oldSchemas: []string{"0.3"}}

func TestTeamDatabase(t *testing.T) {
	t.Parallel()
	for _, release := range teamDatabase.sampleReleases() {
		t.Run(release, func(t *testing.T) {
			t.Parallel()
			w := newTeam(t)
			if *binary != "" {
				w.check(newTeam(t).record())
			} else {
				w.check(w.recordedState(release, teamDatabase.name))
			}
		})
	}
}

// check upgrades the release's database, and goes on with the work in it.
func (w team) check(s state) {
	w.load(s)
	released := w.listColumns()
	w.as("postgres").expect(0, "", "team init")
	upgraded := w.listColumns()
	for _, column := range released {
		if !slices.Contains(upgraded, column) {
			w.t.Errorf("the upgrade has lost the column %q", column)
		}
	}

	// This bastion has no journal, so it knows only what the database has.
	mika := w.as("mika")
	mika.compareListings(s)
	if r := mika.run("", "containers start e/off --dry-run --output json"); !strings.Contains(r.out, "hold/held") {
		w.t.Errorf("a plan for the held container: %+v, want the finding hold/held", r)
	}

	approved, waiting := w.findRun("", "approved"), w.findRun("", "waiting")
	w.expect(4, "", "runs start "+waiting)
	mika.expect(0, "", "runs approve "+waiting) // for a colleague who still has that release
	for _, request := range []string{approved, waiting} {
		if r := w.run("", "runs start "+request+" --yes"); r.code != 4 || !strings.Contains(r.err, "make the plan again") {
			w.t.Errorf("starting an older release's request: %+v, want exit code 4, and the advice to make it again", r)
		}
	}
	if !container("name=app", "state=running")(w.world) {
		w.t.Errorf("after both requests: %v, want app still running", w.rows("", containers))
	}

	if !lists("hold list", "name=gone")(mika.world) {
		w.t.Errorf("the team's holds are %v, want also the one from the outbox", mika.rows("", "hold list"))
	}
}
