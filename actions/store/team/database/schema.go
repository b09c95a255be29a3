package database

import (
	"context"
	"embed"
	"errors"
	"fmt"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
)

// Version is the schema that this program uses. N.sql leads to version N from the one before; never
// edit one that is released.
const Version = 2

//go:embed *.sql
var migrations embed.FS

// expect is what every call passes through, so that no program writes to a schema that it does not know.
const expect = `CREATE OR REPLACE FUNCTION ringside.expect(version integer, p jsonb) RETURNS jsonb LANGUAGE plpgsql AS $$
BEGIN
	IF version <> %[1]d THEN
		RAISE 'it has schema %[1]d, and this ringside uses %%; %%', version, CASE WHEN version < %[1]d THEN 'upgrade ringside' ELSE 'run ringside team init' END;
	END IF;
	RETURN p;
END $$`

// Init creates or migrates the schema in one transaction, and returns the version that it found.
// The role that runs it owns the tables.
func (d *DB) Init(ctx context.Context) (was int, err error) {
	ctx, cancel := context.WithTimeout(ctx, bulkLimit)
	defer cancel()
	pool, err := d.open(ctx)
	if err != nil {
		return 0, unusable(err)
	}
	err = pgx.BeginFunc(ctx, pool, func(tx pgx.Tx) error {
		run := func(script string) error { return tx.Conn().PgConn().Exec(ctx, script).Close() }
		// CREATE SCHEMA IF NOT EXISTS needs a right to the database even if the schema exists.
		if err := run(`SET LOCAL idle_in_transaction_session_timeout = '1min'; SELECT pg_advisory_xact_lock(hashtext('ringside.schema'));
			DO $$ BEGIN IF to_regnamespace('ringside') IS NULL THEN CREATE SCHEMA ringside; END IF; END $$;
			CREATE TABLE IF NOT EXISTS ringside.versions (version integer PRIMARY KEY)`); err != nil {
			return err
		}
		if err := tx.QueryRow(ctx, "SELECT coalesce(max(version), 0) FROM ringside.versions").Scan(&was); err != nil {
			return err
		}
		if was > Version {
			return fmt.Errorf("it has schema %d, and this ringside uses %d; upgrade ringside", was, Version)
		}
		for v := was + 1; v <= Version; v++ {
			script, err := migrations.ReadFile(fmt.Sprintf("%d.sql", v))
			if err == nil {
				err = run(string(script) + fmt.Sprintf(";\nINSERT INTO ringside.versions VALUES (%[1]d);\n"+expect, v))
			}
			if err != nil {
				return err
			}
		}
		return nil
	})
	if e := new(*pgconn.PgError); errors.As(err, e) && (*e).Code == denied {
		err = fmt.Errorf("%s; run this as the role that owns the database, or its schema ringside", (*e).Message)
	}
	return was, unusable(err)
}

// Grants returns the statements that let a role use the schema. A role that may not approve suits
// unattended work.
func Grants(role string, approves bool) string {
	lines := []string{"GRANT USAGE ON SCHEMA ringside TO %s;"}
	if approves {
		lines = append(lines, "GRANT EXECUTE ON FUNCTION ringside.answer TO %s;")
	}
	return strings.ReplaceAll(strings.Join(lines, "\n"), "%s", pgx.Identifier{role}.Sanitize())
}
