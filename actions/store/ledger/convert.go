package ledger

import (
	"bytes"
	"context"
	"database/sql"
	"slices"
	"strings"

	"ringside/actions"
	"ringside/backends/base/lazyregexp"
)

// convertRecords gives the runs and holds of schemas before 12 the shape of today, so that no reader knows
// another. A run that cannot be read stays as it is, so that it does not keep the ledger from opening.
func convertRecords(ctx context.Context, tx *sql.Tx) error {
	if err := convertVersions(ctx, tx); err != nil {
		return err
	}
	if err := convertHolds(ctx, tx); err != nil {
		return err
	}

	var ids []string
	err := each(ctx, tx, func(scan func(...any) error) error {
		ids = append(ids, "")
		return scan(&ids[len(ids)-1])
	}, "SELECT id FROM runs WHERE kind = 'hosts.maintain' UNION SELECT run FROM steps WHERE key = ''")
	if err != nil {
		return err
	}

	for _, id := range ids {
		runs, unreadable := load(ctx, tx, "WHERE id = ?", id)
		if unreadable != nil || len(runs) == 0 {
			continue
		}
		if err := convertSteps(ctx, tx, runs[0]); err != nil {
			return err
		}
	}
	return nil
}

func convertSteps(ctx context.Context, tx *sql.Tx, run actions.RunRecord) error {
	for i, s := range run.Steps {
		if s.Key == "" {
			run.Steps[i].Key, run.Steps[i].Part = releasedKey(&run, s)
			run.Steps[i].Notes = releasedNotes(&run, s)
		}
	}
	convertDrains(run)

	for _, s := range run.Steps {
		_, err := tx.ExecContext(ctx, "UPDATE steps SET key = ?, part = ?, notes = ? WHERE run = ? AND idx = ?", s.Key, s.Part, text(s.Notes), run.ID, s.Index)
		if err != nil {
			return err
		}
	}
	return nil
}

func convertVersions(ctx context.Context, tx *sql.Tx) error {
	var resumable []string
	err := each(ctx, tx, func(scan func(...any) error) error {
		var id, kind string
		var params []byte
		err := scan(&id, &kind, &params)
		if inferVersion(kind, params) == 0 {
			resumable = append(resumable, id)
		}
		return err
	}, "SELECT id, kind, params FROM runs")
	if err != nil {
		return err
	}

	_, err = tx.ExecContext(ctx, "UPDATE runs SET version = 0 WHERE id IN (SELECT value FROM json_each(?))", text(resumable))
	return err
}

func convertHolds(ctx context.Context, tx *sql.Tx) error {
	purposes := map[string]string{}
	err := each(ctx, tx, func(scan func(...any) error) error {
		var key, why string
		err := scan(&key, &why)
		purposes[key] = releasedPurpose(why)
		return err
	}, "SELECT key, why FROM holds WHERE purpose = ''")
	if err != nil {
		return err
	}

	for key, purpose := range purposes {
		if _, err := tx.ExecContext(ctx, "UPDATE holds SET purpose = ? WHERE key = ?", purpose, key); err != nil {
			return err
		}
	}
	return nil
}

// ConvertRun does for a run from a team's database what the migration does for the ledger's own. That
// database cannot be migrated, since colleagues may still write to it with an older release.
func ConvertRun(run *actions.RunRecord) {
	if run.Version == actions.Unversioned {
		run.Version = inferVersion(run.Kind, run.Params)
		convertDrains(*run)
	}
}

// newInRelease09 matches the parameters that no release before 0.9 has written. A user's text cannot match,
// since its quotes are escaped.
var newInRelease09 = lazyregexp.New(`"(data_only|overlaps|copies_first|ends_sessions|keeps_guards|may_go_back|was_never_live)":true` +
	`|"variables":\{"set":|"start":\{[^}]*"protocol":|"(listens|live_bases|served)":[\[{]|"log_over":"`)

// inferVersion returns the version of a run that has recorded none. Release 0.9 had the same schema as 0.4,
// so only its parameters can show that it wrote a run.
func inferVersion(kind string, params []byte) int {
	// The steps of these mean the same in every release. Only a resume finishes their work without a loss.
	isRollback := kind == "service.rollback" || kind == "container.rollback"
	movesData := kind == "service.replace" || (kind == "service.restore" && bytes.Contains(params, []byte(`"objects":`))) // which 0.5 lacks
	mustFinish := strings.HasPrefix(kind, "rings.") || isRollback || movesData
	if mustFinish || newInRelease09.MatchString(string(params)) {
		return 0
	}
	return actions.Unversioned
}

// convertDrains is for a maintenance of 0.5 or earlier, which declared no drains, and did not mark itself as lasting.
func convertDrains(run actions.RunRecord) {
	if run.Kind != "hosts.maintain" {
		return
	}

	changesPool := func(e actions.Effect) bool { return e.Verb == actions.Drains || e.Verb == actions.PutsBack }
	for i, s := range run.Steps {
		drains := s.Key == actions.StepDrain || s.Key == actions.StepDepool
		if drains && !slices.ContainsFunc(s.Effects, changesPool) {
			run.Steps[i].Notes = s.Notes.With(actions.NoteUnproven, "yes")
		}
	}
	if run.Status == actions.Failed && !run.IsMarkedLasting() {
		run.MarkIfLasting()
	}
}
