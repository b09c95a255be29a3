// Package teamtest gives a test a database of its own on the PostgreSQL of .ci/team.
package teamtest

import (
	"context"
	"crypto/rand"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"ringside/actions/store/team/database"
	"ringside/backends/fleet"
)

// password is that of every role of the rig.
const password = "horse-staple"

// Database is a test's database. Its roles are made on first use.
type Database struct {
	Name           string
	Direct, Pooled string // addresses

	t testing.TB
}

// Empty returns a database without the schema, or skips the test if there is no PostgreSQL.
func Empty(t testing.TB) *Database { return Named(t, "t"+strings.ToLower(rand.Text())) }

// Named is like Empty, with a name.
func Named(t testing.TB, name string) *Database {
	d := &Database{Name: name, Direct: os.Getenv("RINGSIDE_TEST_TEAM"), Pooled: os.Getenv("RINGSIDE_TEST_TEAM_POOLED"), t: t}
	if d.Direct == "" && os.Getenv("RINGSIDE_REQUIRE_TEAM") == "1" {
		t.Fatal("RINGSIDE_TEST_TEAM is not set")
	} else if d.Direct == "" {
		t.Skip("needs PostgreSQL: run .ci/team up DIR, and source DIR/env")
	}
	admin := &Database{Name: "postgres", Direct: d.Direct}
	if err := admin.Exec("postgres", "CREATE DATABASE "+d.Name); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = admin.Exec("postgres", "DROP DATABASE "+d.Name+" WITH (FORCE)") })
	return d
}

// New returns a database with the schema.
func New(t testing.TB) *Database { return Empty(t).Init() }

// Init creates the schema.
func (d *Database) Init() *Database {
	db := database.New(d.Join(&fleet.Fleet{}, "postgres", d.Direct))
	defer db.Close()
	if _, err := db.Init(d.t.Context()); err != nil {
		d.t.Fatal(err)
	}
	return d
}

// CreateRole makes a role without any grants.
func (d *Database) CreateRole(role string) {
	d.Must(fmt.Sprintf("DO $$ BEGIN CREATE ROLE %s LOGIN PASSWORD '%s'; EXCEPTION WHEN duplicate_object OR unique_violation THEN END $$;", role, password))
}

// Member makes a role with the grants that `ringside team init` prints.
func (d *Database) Member(role string, approves bool) {
	d.CreateRole(role)
	d.Must(database.Grants(role, approves))
}

// Join gives a fleet a team, which it reaches as role at address. Nothing times out on a busy machine.
func (d *Database) Join(f *fleet.Fleet, role, address string) *fleet.Fleet {
	f.Team = &fleet.Team{Database: d.URL(role, address), Timeout: time.Minute, Lease: time.Hour, Expires: time.Hour}
	return f
}

// URL returns the database's URL, with the password.
func (d *Database) URL(role, address string) string {
	return fmt.Sprintf("postgres://%s:%s@%s/%s?sslmode=disable", role, password, address, d.Name)
}

// Exec runs SQL as a role, as a person would in psql.
func (d *Database) Exec(role, sql string, results ...any) error {
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Minute)
	defer cancel()
	c, err := pgx.Connect(ctx, d.URL(role, d.Direct))
	if err != nil {
		return err
	}
	defer c.Close(ctx)
	if results != nil {
		return c.QueryRow(ctx, sql).Scan(results...)
	}
	return c.PgConn().Exec(ctx, sql).Close()
}

// Must runs SQL as the owner.
func (d *Database) Must(sql string, results ...any) {
	d.t.Helper()
	if err := d.Exec("postgres", sql, results...); err != nil {
		d.t.Fatal(err)
	}
}

// psqlOnly matches the lines of a dump that are no SQL.
var psqlOnly = regexp.MustCompile(`(?m)^\\.*\n`)

// Dump runs pg_dump, and returns a function that restores what it wrote.
func (d *Database) Dump() (restore func()) {
	d.t.Helper()
	script, err := exec.Command("pg_dump", "--inserts", d.URL("postgres", d.Direct)).Output()
	if err != nil {
		d.t.Fatal(err)
	}
	return func() { d.Must("DROP SCHEMA ringside CASCADE;" + psqlOnly.ReplaceAllString(string(script), "")) }
}
