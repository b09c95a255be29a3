package team

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"ringside/actions"
	"ringside/actions/store/ledger"
	"ringside/backends/base/bound"
	"ringside/backends/base/records"
)

// runEntry says that the database may lack part of an execution of a run. It is written before the
// execution starts, and removed once the database has its end.
type runEntry struct {
	Run     string         `json:"run"`
	Attempt string         `json:"attempt"`
	Keys    actions.Keys   `json:"keys"`
	Began   time.Time      `json:"began"`
	Behind  bool           `json:"behind,omitempty"` // it acted without the database
	Owner   *actions.Actor `json:"owner,omitempty"`  // the process that still looks after it
}

func (e runEntry) file() string { return "run-" + short(e.Run+" "+e.Attempt) + ".json" }

func (l *Ledger) outbox(file string) string { return filepath.Join(l.dir, "outbox", file) }

func (l *Ledger) put(file string, entry any) error {
	if err := records.Save(l.outbox(file), entry); err != nil {
		return fmt.Errorf("%w: %w", actions.ErrBrokenLedger, err)
	}
	return nil
}

// drop removes an entry. If that fails, it is uploaded again, which changes nothing.
func (l *Ledger) drop(file string) { os.Remove(l.outbox(file)) }

// waiting returns the entries whose files match a pattern, in the order of their names.
func waiting[T any](l *Ledger, pattern string) (files []string, entries []T) {
	all, _ := fs.Glob(os.DirFS(l.outbox("")), pattern) // the patterns are constants
	for _, file := range all {
		var e T
		if load(l.outbox(file), &e) == nil { // another process may have removed it
			files, entries = append(files, file), append(entries, e)
		}
	}
	return files, entries
}

// maxFile bounds the files that a team keeps in the state directory.
const maxFile = 64 << 20

func load(path string, into any) error {
	text, err := bound.File(path, maxFile)
	if err != nil {
		return err
	}
	return decode(string(text), into)
}

// flush uploads what waits in the outbox. It asks the database only if there is something.
func (l *Ledger) flush(ctx context.Context) error {
	if l.o.ReadOnly {
		return nil
	}
	l.flushing.Lock()
	defer l.flushing.Unlock()
	if err := l.flushNotes(ctx); err != nil {
		return err
	}
	_, entries := waiting[runEntry](l, "run-*.json")
	slices.SortStableFunc(entries, func(a, b runEntry) int { return a.Began.Compare(b.Began) })
	for _, e := range entries {
		if e.Owner != nil && ledger.Alive(*e.Owner, e.Began) {
			continue
		}
		if err := l.flushRun(ctx, e); err != nil {
			return err
		}
	}

	if !l.isStartingRun() { // its first action does not wait for the timeline
		l.sendEvents(ctx)
	}
	return nil
}

func (l *Ledger) flushRun(ctx context.Context, e runEntry) error {
	run, err := l.o.Own.Run(ctx, e.Run)
	switch {
	case errors.Is(err, ledger.ErrUnknownRun), err == nil && !slices.Contains(attempts(run), e.Attempt):
		err = l.DB.Call(ctx, "withdraw_run", object{"id": e.Run, "attempt": e.Attempt}, nil)
	case err == nil && run.Alive:
		return nil // a later execution has it
	case err == nil:
		_, err = l.upload(ctx, e, false)
	}
	if err == nil {
		l.drop(e.file())
	}
	return err
}

// uploaded is the database's answer to a write of a run.
type uploaded struct {
	Token int64  `json:"token"`
	Lost  string `json:"lost"` // who has the run or its locks now
}

// upload sends the journal's record of a run. If live, the run gets a lease.
func (l *Ledger) upload(ctx context.Context, e runEntry, live bool) (uploaded, error) {
	run, err := l.o.Own.Run(ctx, e.Run)
	if err != nil {
		return uploaded{}, err
	}
	p := l.whole(run, e.Keys, live)
	p["behind"], p["began"] = e.Behind, e.Began
	if !live {
		p["touched"] = lastSign(run, e.Began)
	}
	var answers [1]uploaded
	err = l.DB.Call(ctx, "upload_runs", object{"runs": []object{p}}, &answers)
	return answers[0], err
}

// lastSign returns the latest time in a run's record.
func lastSign(run actions.RunRecord, since time.Time) time.Time {
	times := []time.Time{since, run.Ended}
	for _, s := range run.Steps {
		times = append(times, s.Started, s.Ended)
	}
	return slices.MaxFunc(times, time.Time.Compare)
}
