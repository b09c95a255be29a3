package ledger

import (
	"context"
	"database/sql"
	"fmt"
)

// migrations upgrade the ledger one schema version at a time; the version is SQLite's
// user_version. Never edit a released migration. Times are Unix nanoseconds, with 0 for
// unset, and structures are JSON.
var migrations = []string{`
CREATE TABLE runs (
	id       TEXT PRIMARY KEY,
	kind     TEXT NOT NULL,
	title    TEXT NOT NULL,
	params   TEXT NOT NULL,
	actor    TEXT NOT NULL,
	session  TEXT NOT NULL,             -- the actor's session, which alone may write to this run
	earlier  TEXT NOT NULL,
	reason   TEXT NOT NULL,
	override TEXT NOT NULL,
	status   TEXT NOT NULL,
	error    TEXT NOT NULL,
	created  INTEGER NOT NULL,
	ended    INTEGER NOT NULL,
	touched  INTEGER NOT NULL,          -- time of the last write
	targets  TEXT NOT NULL,
	findings TEXT NOT NULL
) STRICT;
CREATE INDEX runs_created ON runs (created);
CREATE TABLE run_targets (
	target TEXT NOT NULL,
	run    TEXT NOT NULL REFERENCES runs (id),
	PRIMARY KEY (target, run)
) STRICT, WITHOUT ROWID;
CREATE TABLE steps (
	run      TEXT NOT NULL REFERENCES runs (id),
	idx      INTEGER NOT NULL,
	stage    INTEGER NOT NULL,
	name     TEXT NOT NULL,
	target   TEXT NOT NULL,
	status   TEXT NOT NULL,
	error    TEXT NOT NULL,
	started  INTEGER NOT NULL,
	ended    INTEGER NOT NULL,
	output   TEXT NOT NULL,
	done     INTEGER NOT NULL,
	total    INTEGER NOT NULL,
	unit     TEXT NOT NULL,
	undoing  INTEGER NOT NULL,
	final    TEXT NOT NULL,
	PRIMARY KEY (run, idx)
) STRICT, WITHOUT ROWID;
CREATE TABLE locks (
	target TEXT PRIMARY KEY,
	run    TEXT NOT NULL REFERENCES runs (id),
	since  INTEGER NOT NULL
) STRICT, WITHOUT ROWID;
CREATE TABLE holds (
	key    TEXT PRIMARY KEY,
	target TEXT NOT NULL,
	by     TEXT NOT NULL,
	why    TEXT NOT NULL,
	since  INTEGER NOT NULL,
	until  INTEGER NOT NULL
) STRICT, WITHOUT ROWID;
`, `
CREATE INDEX run_targets_run ON run_targets (run); -- for pruning
CREATE INDEX locks_run ON locks (run);
`, `
ALTER TABLE steps ADD COLUMN acted INTEGER NOT NULL DEFAULT 1; -- unknown for old steps
ALTER TABLE steps ADD COLUMN saw TEXT NOT NULL DEFAULT '';
`, `
CREATE TABLE late (                 -- proxies that missed a switch
	key     TEXT PRIMARY KEY,
	service TEXT NOT NULL,
	late    TEXT NOT NULL,
	since   INTEGER NOT NULL
) STRICT, WITHOUT ROWID;
`, `
ALTER TABLE runs ADD COLUMN back INTEGER NOT NULL DEFAULT 0; -- its latest execution was a rollback
UPDATE runs SET back = 1 WHERE status = 'rolled back';
UPDATE steps SET status = 'not started' WHERE status = 'skipped' AND error LIKE 'not started:%';
`, `
CREATE TABLE logs (                 -- logs of removed containers; separate, since run lists omit them
	run   TEXT NOT NULL REFERENCES runs (id),
	idx   INTEGER NOT NULL,
	lines TEXT NOT NULL,
	PRIMARY KEY (run, idx)
) STRICT;
`, `
CREATE TABLE acks (                 -- acknowledged problems
	problem TEXT PRIMARY KEY,
	ack     TEXT NOT NULL,
	until   INTEGER NOT NULL
) STRICT, WITHOUT ROWID;
`, `
ALTER TABLE steps ADD COLUMN key TEXT NOT NULL DEFAULT ''; -- empty in old steps; see releasedKey
ALTER TABLE steps ADD COLUMN part TEXT NOT NULL DEFAULT '';
`, `
ALTER TABLE steps ADD COLUMN notes TEXT NOT NULL DEFAULT 'null'; -- see releasedNotes
ALTER TABLE holds ADD COLUMN purpose TEXT NOT NULL DEFAULT '';   -- see ReleasedPurpose
`, `
ALTER TABLE runs ADD COLUMN consent TEXT NOT NULL DEFAULT 'null'; -- for old runs, their findings stand in
ALTER TABLE steps ADD COLUMN effects TEXT NOT NULL DEFAULT 'null';
`, `
ALTER TABLE holds ADD COLUMN loud INTEGER NOT NULL DEFAULT 0; -- key is now the hold's ID
ALTER TABLE holds ADD COLUMN role TEXT NOT NULL DEFAULT '';
CREATE TABLE events (               -- the timeline; rows are only added and pruned
	seq  INTEGER PRIMARY KEY AUTOINCREMENT,
	id   TEXT NOT NULL UNIQUE,
	at   INTEGER NOT NULL,
	kind TEXT NOT NULL,
	body TEXT NOT NULL
) STRICT;
CREATE INDEX events_at ON events (at);
CREATE TABLE event_subjects (
	subject TEXT NOT NULL,
	at      INTEGER NOT NULL,
	seq     INTEGER NOT NULL REFERENCES events (seq) ON DELETE CASCADE,
	PRIMARY KEY (subject, at, seq)
) STRICT, WITHOUT ROWID;
CREATE INDEX event_subjects_seq ON event_subjects (seq);
CREATE TABLE observations (         -- the latest of each key: open problems, power states, boots, images
	seq   INTEGER PRIMARY KEY AUTOINCREMENT,
	key   TEXT NOT NULL UNIQUE,
	value TEXT NOT NULL,
	at    INTEGER NOT NULL,
	ours  INTEGER NOT NULL,         -- it did not come from the team
	body  TEXT NOT NULL
) STRICT;
CREATE INDEX observations_over ON observations (at) WHERE value = '';
CREATE TABLE cursors (              -- how much of the timeline each team's database has
	team   TEXT PRIMARY KEY,
	cursor TEXT NOT NULL
) STRICT, WITHOUT ROWID;
`, `
ALTER TABLE runs ADD COLUMN version INTEGER NOT NULL DEFAULT -1; -- of its action; see convertRecords
`}

// The first schemas with a timeline, and with the versions of actions.
const (
	timelineSchema = 11
	versionsSchema = 12
)

// migrate brings the ledger to the current schema. Unless upgrade is set, it refuses one that
// an older version wrote.
func (l *Ledger) migrate(ctx context.Context, upgrade bool) error {
	// Usually the schema is current and nothing needs to be written.
	switch v, err := version(l.write.QueryRowContext(ctx, "PRAGMA user_version")); {
	case err != nil || v == len(migrations):
		return err
	case v > 0 && !upgrade:
		return fmt.Errorf("it still has schema %d", v)
	}
	return l.withCopy(ctx, l.apply)
}

// apply runs the missing migrations in one transaction. If there is anything to lose, it
// first calls before with the schema that it found.
func (l *Ledger) apply(ctx context.Context, before func(schema int)) error {
	return l.change(ctx, func(tx *sql.Tx) error {
		v, err := version(tx.QueryRowContext(ctx, "PRAGMA user_version"))
		if err != nil {
			return err
		}
		if v > 0 && v < len(migrations) {
			before(v)
		}
		lacksTimeline := v > 0 && v < timelineSchema
		lacksVersions := v > 0 && v < versionsSchema
		for ; v < len(migrations); v++ {
			if _, err := tx.ExecContext(ctx, migrations[v]); err != nil {
				return fmt.Errorf("schema version %d: %w", v+1, err)
			}
			if _, err := tx.ExecContext(ctx, fmt.Sprintf("PRAGMA user_version = %d", v+1)); err != nil {
				return err
			}
		}

		if lacksVersions {
			if err := convertRecords(ctx, tx); err != nil {
				return fmt.Errorf("schema version %d: %w", versionsSchema, err)
			}
		}
		if lacksTimeline {
			return startTimeline(ctx, tx)
		}
		return nil
	})
}

// version reads the schema version. It rejects a newer schema, since writing to that ledger
// could lose data stored by the newer program.
func version(row *sql.Row) (v int, err error) {
	if err := row.Scan(&v); err != nil {
		return 0, err
	}
	if v > len(migrations) {
		return 0, newerError(v)
	}
	return v, nil
}
