package team

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"ringside/actions"
	"ringside/actions/reading/identity"
	"ringside/actions/store/ledger"
)

// Begin implements actions.Ledger.
func (l *Ledger) Begin(ctx context.Context, run actions.RunRecord) error {
	_ = l.flush(ctx) // frees the locks of this journal's dead runs; start reports errors
	return l.start(ctx, run, run.FirstTerms(), 0, func() error { return l.o.Own.Begin(ctx, run) })
}

// Adopt implements actions.Ledger. It takes a run of another bastion into the journal.
func (l *Ledger) Adopt(ctx context.Context, id string, actor actions.Actor, a actions.Approval, back bool) (actions.RunRecord, error) {
	adopted, err := l.adopt(ctx, id, actor, a, back)
	if back && errors.Is(err, errChanged) { // the database may have come back since the run was read
		return l.adopt(ctx, id, actor, a, back)
	}
	return adopted, err
}

var errChanged = fmt.Errorf("%w: another process has continued the run; check it again", actions.ErrBlocked)

func (l *Ledger) adopt(ctx context.Context, id string, actor actions.Actor, a actions.Approval, back bool) (adopted actions.RunRecord, err error) {
	_ = l.flush(ctx) // as in Begin
	was, version, err := l.find(ctx, id)
	if err != nil {
		return adopted, err
	}
	if was.Alive {
		return adopted, actions.InProgress(was)
	}
	next := was
	if next.Steps, err = a.Steps(was); err != nil {
		return adopted, err
	}
	actions.Renumber(next.Steps)
	next.Earlier, next.Actor, next.Back = append(slices.Clip(was.Earlier), was.Actor), actor, back
	next.Reason, next.Override = cmp.Or(a.Reason, was.Reason), cmp.Or(a.Override, was.Override)
	next.Status, next.Error, next.Ended = actions.Running, "", time.Time{}
	next.Consent = a.Consent
	terms := a.Terms()
	terms.Back = terms.Back || back
	err = l.start(ctx, next, terms, version, func() error {
		journal, err := l.o.Journal(ctx)
		if err == nil {
			err = journal.Import(ctx, was)
		}
		if err == nil {
			adopted, err = l.o.Own.Adopt(ctx, was.ID, actor, a, back)
		}
		return err
	})
	return adopted, err
}

// start takes the team's locks for an execution of a run, and then calls record. version is that of
// the database's record on which the execution builds, if it has one.
func (l *Ledger) start(ctx context.Context, run actions.RunRecord, terms actions.Terms, version int64, record func() error) error {
	identity.Resolve(ctx, l.o.Env(), run.Targets...)
	x := &execution{l: l, alone: terms.Alone(), turn: make(chan struct{}, 1), ended: make(chan struct{}), unsent: map[int]stepRow{}, announced: map[int]time.Time{},
		entry: runEntry{Run: run.ID, Attempt: attempts(run)[0], Keys: l.keysOf(run.Locked()), Began: time.Now(), Owner: new(ledger.SelfAs("", ""))}}
	if err := l.put(x.entry.file(), x.entry); err != nil {
		return err
	}
	p := l.whole(run, x.entry.Keys, true)
	takes := terms.Takes()
	p["overrides"], p["yields"], p["expired"] = slices.Concat(takes.Overridden, takes.TakenOver), takes.Yielding, takes.Expired
	p["request"], p["digest"], p["version"] = terms.Request, terms.Digest, version
	var answer struct {
		Token   int64    `json:"token"`
		Refused string   `json:"refused"`
		Changed bool     `json:"changed"`
		Held    *lockRow `json:"held"`
	}
	err := l.DB.Call(ctx, "begin_run", p, &answer)
	unsure := err != nil
	switch {
	case err != nil && x.alone && ctx.Err() == nil:
		err = x.fallBehind()
	case err != nil:
		err = fmt.Errorf("%w: %w", actions.ErrBlocked, err)
	case answer.Refused != "":
		err = fmt.Errorf("%w: %s", actions.ErrNotApproved, answer.Refused)
	case answer.Changed:
		err = errChanged
	case answer.Held != nil:
		err = l.held(run, answer.Held.lock())
	}
	if err == nil {
		err = record()
	}
	if err != nil {
		if x.release(unsure || answer.Token != 0); answer.Token != 0 {
			_ = l.flush(context.WithoutCancel(ctx)) // withdraws it; otherwise a later flush does, or the lease expires
		}
		return err
	}

	if terms.Request != "" {
		l.rememberEnding(note{Kind: kindUsed, Key: terms.Request})
	}
	x.token = answer.Token
	x.era, _ = l.DB.Era()
	l.mu.Lock()
	l.going[run.ID] = x
	l.mu.Unlock()
	l.workers.Go("renew the lease of run "+run.ID, x.renew)
	return nil
}

// held returns the error for a lock of the team that is in a run's way.
func (l *Ledger) held(run actions.RunRecord, lock actions.Lock) error {
	held := &actions.HeldError{Lock: lock}
	for _, t := range run.Locked() {
		if identity.LockApplies(l.o.Env(), lock, t) {
			held.Target = t
			break
		}
	}
	return held
}

// find returns the latest record of a run, and the version that the database has, or 0.
func (l *Ledger) find(ctx context.Context, id string) (actions.RunRecord, int64, error) {
	ours, ownErr := l.o.Own.Run(ctx, id)
	if ownErr != nil && !errors.Is(ownErr, ledger.ErrUnknownRun) && !errors.Is(ownErr, actions.ErrBrokenLedger) || prefix(id) == "" {
		return ours, 0, ownErr
	}
	var rows []runRow
	err := l.DB.Call(ctx, "read_runs", object{"prefix": prefix(id), "limit": 2}, &rows)
	switch {
	case err != nil && ownErr != nil:
		return ours, 0, l.notHere(prefix(id), err)
	case err != nil, len(rows) == 0:
		return ours, 0, ownErr
	case len(rows) > 1 || ownErr == nil && ours.ID != rows[0].ID:
		return actions.RunRecord{}, 0, fmt.Errorf("%q matches several runs: %s, %s; use more of the ID", id, cmp.Or(ours.ID, rows[len(rows)-1].ID), rows[0].ID)
	}
	theirs, err := rows[0].record()
	if ownErr != nil {
		theirs.Elsewhere = home(theirs)
		return theirs, rows[0].Version, err
	}
	if err != nil {
		return ours, rows[0].Version, nil
	}
	return later(ours, theirs), rows[0].Version, nil
}

// home names the account and bastion that last executed a run.
func home(run actions.RunRecord) string { return run.Actor.User + " on " + run.Actor.Host }

// notHere returns the error for a run that is not in the journal, while the database is gone.
func (l *Ledger) notHere(id string, err error) error {
	for run, actor := range l.cached().Bastions {
		var r actions.RunRecord
		if len(run) >= len(id) && run[:len(id)] == id && decode(actor, &r.Actor) == nil {
			return fmt.Errorf("run %s is recorded by %s; repeat this command on that machine, because %w", run, home(r), err)
		}
	}
	return fmt.Errorf("run %q is not recorded on this machine, and %w", id, err)
}
