package accounts

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"

	"ringside/actions"
	"ringside/actions/reading/identity"
	"ringside/backends/fleet"
)

// SharedDir is the directory where a machine's accounts publish their posts.
const SharedDir = "/var/tmp"

// Ledger wraps one account's ledger so that it also honours the locks and holds of the
// machine's other accounts.
type Ledger struct {
	actions.Ledger
	board *board
	env   func() *actions.Env // used to identify targets

	mu       sync.Mutex
	taken    map[string]func() // unlock functions, by run ID
	building map[string]post   // the posts that yield to a rollback, by run ID
	trouble  error             // error from the last post
	posted   sync.Once
}

// Share shares a ledger's locks and holds with all accounts that post in the directory
// place.
func Share(own actions.Ledger, place string, env func() *actions.Env) *Ledger {
	return &Ledger{Ledger: own, board: newBoard(place), env: env, taken: map[string]func(){}, building: map[string]post{}}
}

// Begin implements actions.Ledger.
func (l *Ledger) Begin(ctx context.Context, run actions.RunRecord) error {
	return l.take(ctx, run, run.FirstTerms().Takes(), func() error { return l.Ledger.Begin(ctx, run) })
}

// Adopt implements actions.Ledger.
func (l *Ledger) Adopt(ctx context.Context, id string, actor actions.Actor, a actions.Approval, back bool) (run actions.RunRecord, err error) {
	if run, err = l.Ledger.Run(ctx, id); err != nil {
		return run, err
	}
	run.Actor, run.Back = actor, back
	if run.Steps, err = a.Steps(run); err != nil {
		return run, err
	}
	err = l.take(ctx, run, a.Terms().Takes(), func() error { run, err = l.Ledger.Adopt(ctx, id, actor, a, back); return err })
	return run, err
}

// take locks a run's targets for all accounts, from before the run is recorded until it
// ends. If sharing is unavailable, only the ledger's own locks apply; the plan has already
// reported this.
func (l *Ledger) take(ctx context.Context, run actions.RunRecord, takes actions.Takings, record func() error) error {
	env := l.env()
	identity.Resolve(ctx, env, run.Targets...)
	p := post{Run: run.ID, Text: run.PublicTitle(), Person: run.Actor.Person, Console: run.Actor.Console, PID: run.Actor.PID, Since: env.Now(), Keys: identity.KeysOf(env, run.Locked()...), Building: run.Building()}
	p.Kind, p.TakesOver = run.Kind, takes.TakenOver
	p.Down = identity.KeysOf(env, actions.TargetsOf(run.ImminentEffects(), func(e actions.Effect) bool { return e.Interrupts() && !e.Awaited })...)

	passed := slices.Concat(takes.Overridden, takes.TakenOver, takes.Yielding)
	free, err := l.board.take(ctx, p, func(o post) bool { return slices.Contains(passed, o.Run) })
	var taken *takenError
	if errors.As(err, &taken) {
		held := &actions.HeldError{Lock: taken.by.lock()}
		for _, t := range run.Locked() {
			if identity.LockApplies(env, held.Lock, t) {
				held.Target = t
				break
			}
		}
		return held
	}
	l.failed(err)
	if err := record(); err != nil {
		if free != nil {
			free()
		}
		return err
	}
	l.give(run.ID)
	if free != nil {
		l.mu.Lock()
		if l.taken[run.ID] = free; p.Building {
			l.building[run.ID] = p
		}
		l.mu.Unlock()
	}
	return nil
}

// Step implements actions.Ledger. Once a run has finished building, it is posted again so
// that it no longer yields to a rollback.
func (l *Ledger) Step(ctx context.Context, run string, steps ...actions.StepRecord) error {
	l.mu.Lock()
	p, building := l.building[run]
	l.mu.Unlock()
	if building && slices.ContainsFunc(steps, actions.StepRecord.EndsBuilding) {
		p.Building = false
		free, err := l.board.take(ctx, p, func(post) bool { return true }) // the service lock resolves any race
		if l.failed(err); free != nil {
			l.give(run)
			l.mu.Lock()
			l.taken[run] = free
			l.mu.Unlock()
		}
	}

	err := l.Ledger.Step(ctx, run, steps...)
	if err == nil && slices.ContainsFunc(steps, changesPool) {
		l.tellPoolChanges(ctx, run)
	}
	return err
}

// give releases a run's shared locks.
func (l *Ledger) give(run string) {
	l.mu.Lock()
	free := l.taken[run]
	delete(l.taken, run)
	delete(l.building, run)
	l.mu.Unlock()
	if free != nil {
		free()
	}
}

// failed records the result of the last post.
func (l *Ledger) failed(err error) {
	if err != nil {
		slog.Warn("could not notify other accounts", "error", err)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.trouble = err
}

// End implements actions.Ledger.
func (l *Ledger) End(ctx context.Context, run string, status actions.Status, message string, at time.Time) error {
	err := l.Ledger.End(ctx, run, status, message, at)
	if err == nil {
		l.tell(ctx, run)
	}
	if err == nil || errors.As(err, new(actions.TakenOver)) {
		l.give(run)
	}
	return err
}

// tell posts how a run ended and what it changed, to warn accounts that resume or roll back an older run.
func (l *Ledger) tell(ctx context.Context, id string) {
	run, err := l.Ledger.Run(ctx, id)
	changed, tookOver := run.Changed(), run.FirstTerms().Takes().TakenOver
	if tookOver != nil { // the other run may not have noticed yet
		changed = run.Targets
	}

	if changed == nil && run.Back && run.Status == actions.Failed { // what it changed before still stands
		changed = run.Targets
	}

	hasEarlierPost := slices.ContainsFunc(run.Steps, changesPool)
	if err == nil && (len(changed) > 0 || run.Status != actions.Succeeded || hasEarlierPost) {
		p := describeEnd(l.env(), run, changed)
		p.Outcome = run.Status
		l.failed(l.postEnd(ctx, p))
	}
}

func describeEnd(env *actions.Env, run actions.RunRecord, changed []fleet.Target) post {
	keys := identity.KeysOf(env, changed...)
	if keys == nil { // a post needs a key, and this one matches no target
		keys = actions.Keys{actions.Hash(ended, run.ID)}
	}

	return post{
		Run:       run.ID,
		TakesOver: run.FirstTerms().Takes().TakenOver,
		Text:      run.PublicTitle(),
		Reason:    run.Reason,
		Person:    run.Actor.Person,
		Console:   run.Actor.Console,
		Since:     env.Now(),
		Keys:      keys,
		Pools:     findPoolChanges(env, run),
	}
}

// Locks implements actions.Ledger.
func (l *Ledger) Locks(ctx context.Context) ([]actions.Lock, error) {
	out, err := l.Ledger.Locks(ctx)
	if err != nil {
		return nil, err
	}
	all, err := l.board.all(ctx)
	own := len(out)
	for _, p := range all {
		if p.Run != "" && !slices.ContainsFunc(out[:own], func(o actions.Lock) bool { return o.Run == p.Run }) {
			out = append(out, p.lock())
		}
	}
	if err != nil {
		return out, &actions.AloneError{Why: err, Unread: true}
	}

	err = l.board.checkPosting(ctx)
	l.mu.Lock()
	defer l.mu.Unlock()
	if err = cmp.Or(err, l.trouble); err != nil {
		return out, &actions.AloneError{Why: err}
	}
	return out, nil
}

// Runs implements actions.Ledger. It includes other accounts' active runs and, if q.Since is
// set, their runs that finished since then. Those runs have no steps.
func (l *Ledger) Runs(ctx context.Context, q actions.RunQuery) ([]actions.RunRecord, error) {
	out, err := l.Ledger.Runs(ctx, q)
	if err != nil || q.Unfinished || q.Target != "" || q.Kind != "" {
		return out, err
	}
	if q.Lasting {
		return append(out, l.readPoolChanges(ctx)...), nil
	}

	all, _ := l.board.all(ctx) // read errors are reported by Locks
	if !q.Since.IsZero() {
		past, _ := l.board.past(ctx)
		all = append(all, past...)
	}
	for _, p := range all {
		if p.Run == "" || p.Since.Before(q.Since) || slices.ContainsFunc(out, func(r actions.RunRecord) bool { return r.ID == p.Run }) {
			continue
		}
		if _, err := l.Ledger.Run(ctx, p.Run); err == nil {
			continue // ours, but beyond the limit
		}
		r := actions.RunRecord{ID: p.Run, Title: p.Text, Reason: p.Reason, Actor: p.lock().Actor, Status: actions.Running, Alive: true, Created: p.Since}
		if p.Kind == "hosts.reboot" || (strings.HasPrefix(p.Kind, "power.") && p.Down != nil) {
			r.Switches = p.Keys
		}
		if p.state == gone {
			r.Alive, r.Keys = false, p.Keys
			r.Outcome = p.Outcome
		}
		for _, id := range p.TakesOver {
			r.Keys = p.Keys
			r.Findings = append(r.Findings, actions.Finding{Guard: actions.TakeoverGuard, Level: actions.Warn, Run: id, Text: "takes over from run " + id})
		}
		out = append(out, r)
	}
	slices.SortStableFunc(out, func(a, b actions.RunRecord) int { return b.Created.Compare(a.Created) })
	if q.Limit > 0 && len(out) > q.Limit {
		out = out[:q.Limit]
	}
	return out, nil
}
