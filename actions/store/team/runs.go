package team

import (
	"context"
	"maps"
	"slices"
	"strings"

	"ringside/actions"
	"ringside/actions/store/team/database"
)

// version is a run as the database had it.
type version struct {
	number int64
	run    actions.RunRecord
}

// maxKnown bounds the runs that are kept so that a poll need not fetch them again.
const maxKnown = 500

func prefix(id string) string { return database.Text(strings.ToLower(strings.TrimSpace(id))) }

// Run implements actions.Ledger.
func (l *Ledger) Run(ctx context.Context, id string) (actions.RunRecord, error) {
	run, _, err := l.find(ctx, id)
	return run, err
}

// later returns the journal's record of a run or the team's, whichever got further. Of one
// execution, the journal has the most, and knows whether its process is alive.
func later(ours, theirs actions.RunRecord) actions.RunRecord {
	ahead := slices.Contains(attempts(ours), attempts(theirs)[0])
	if ahead && (ours.Status.Final() || theirs.Status != actions.Interrupted || len(ours.Earlier) > len(theirs.Earlier)) {
		return ours
	} else if ahead {
		ours.Status, ours.Error = theirs.Status, theirs.Error // another run took its locks
		return ours
	}
	return theirs
}

// Runs implements actions.Ledger. Without the database, it returns the journal's runs and those last seen.
func (l *Ledger) Runs(ctx context.Context, q actions.RunQuery) ([]actions.RunRecord, error) {
	own, err := l.o.Own.Runs(ctx, q)
	if err != nil {
		return nil, err
	}
	readTeam := l.teamRuns
	if q.Lasting {
		readTeam = l.lastingTeamRuns
	}
	theirs := readTeam(ctx, q, own)
	var out []actions.RunRecord
	for _, ours := range own {
		r, shared := theirs[ours.ID]
		delete(theirs, ours.ID)
		if !shared {
			r = ours
		} else if ours.Kind != "" { // otherwise it is another account's post
			if r = later(ours, r); len(r.Earlier) > len(ours.Earlier) {
				l.follow(ctx, r)
			}
		}
		out = append(out, r)
	}
	for _, r := range theirs {
		r.Elsewhere = home(r)
		out = append(out, r)
	}

	out = slices.DeleteFunc(out, func(r actions.RunRecord) bool { return q.Unfinished && !r.Unfinished() })
	slices.SortStableFunc(out, func(a, b actions.RunRecord) int {
		if c := b.Created.Compare(a.Created); c != 0 {
			return c
		}
		return strings.Compare(b.ID, a.ID)
	})
	if q.Limit > 0 && len(out) > q.Limit {
		out = out[:q.Limit]
	}
	return out, nil
}

// follow brings the journal up to date with a run that another bastion has finished, so that it does
// not look unfinished once the database is gone.
func (l *Ledger) follow(ctx context.Context, run actions.RunRecord) {
	_, owed := waiting[runEntry](l, "run-*.json")
	if run.Alive || l.o.ReadOnly || slices.ContainsFunc(owed, func(e runEntry) bool { return e.Run == run.ID }) {
		return
	}
	journal, err := l.o.Journal(ctx)
	if err != nil {
		return
	}
	if run, _, err := l.find(ctx, run.ID); err == nil && !run.Alive { // with its logs
		_ = journal.Import(ctx, run) // the next list tries again
	}
}

// lastingTeamRuns is teamRuns for RunQuery.Lasting. The database cannot search notes, so it is asked for
// the unfinished runs, the latest ones, and those of maintenance, whose drains no reading may show.
func (l *Ledger) lastingTeamRuns(ctx context.Context, q actions.RunQuery, own []actions.RunRecord) map[string]actions.RunRecord {
	const latest = 50
	var unread error
	found := l.teamRuns(ctx, actions.RunQuery{Unfinished: true, Partial: func(why error) { unread = why }}, own)
	if unread == nil { // otherwise it has all that this process knows
		maps.Copy(found, l.teamRuns(ctx, actions.RunQuery{Kind: "hosts.maintain", Limit: maxKnown / 2}, nil))
		maps.Copy(found, l.teamRuns(ctx, actions.RunQuery{Limit: latest}, nil))
	}

	maps.DeleteFunc(found, func(id string, run actions.RunRecord) bool {
		updatesOwn := slices.ContainsFunc(own, func(r actions.RunRecord) bool { return r.ID == id })
		matters := !run.Status.Final() || run.IsMarkedLasting() || updatesOwn
		return id == q.Except || !matters
	})
	return found
}

// teamRuns returns the team's runs that match, and its records of our own, by ID.
func (l *Ledger) teamRuns(ctx context.Context, q actions.RunQuery, own []actions.RunRecord) map[string]actions.RunRecord {
	l.mu.Lock()
	known := maps.Clone(l.known)
	l.mu.Unlock()
	numbers, also := map[string]int64{}, []string{}
	for id, v := range known {
		numbers[id] = v.number
	}
	for _, r := range own {
		also = append(also, r.ID)
	}
	p, call := object{"known": numbers, "also": also}, l.DB.Call
	for key, value := range (object{"limit": int64(q.Limit), "since": stamp(q.Since), "kind": q.Kind, "target": database.Text(q.Target), "unfinished": q.Unfinished}) {
		if value != int64(0) && value != "" && value != false {
			p[key] = value
		}
	}
	forPerson := q.Partial != nil // a guard must not wait that long
	if large := q.Limit == 0 || q.Limit > maxKnown; large && !q.Unfinished && (q.Since.IsZero() || forPerson) {
		call = l.DB.Bulk
	}
	var rows []runRow
	out := map[string]actions.RunRecord{}
	if err := call(ctx, "read_runs", p, &rows); err != nil {
		if q.Partial != nil { // otherwise State reports it
			q.Partial(err)
		}
		for id, v := range known {
			if matches(v.run, q) {
				out[id] = v.run
			}
		}
		return out
	}
	fresh := map[string]version{}
	for _, row := range rows {
		v := known[row.ID]
		if row.Body != "" {
			run, err := row.record()
			if err != nil {
				run = actions.RunRecord{ID: run.ID, Title: "a damaged record", Status: actions.Failed, Error: err.Error()}
			}
			v = version{row.Version, run}
		}
		v.run.Alive = row.Alive
		out[row.ID], fresh[row.ID] = v.run, v
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(fresh) <= maxKnown {
		if len(l.known) > maxKnown {
			clear(l.known)
		}
		maps.Copy(l.known, fresh)
	}
	return out
}

func matches(r actions.RunRecord, q actions.RunQuery) bool {
	targeted := q.Target == ""
	for _, t := range r.Targets {
		targeted = targeted || t.Key() == q.Target
	}
	return targeted && (q.Kind == "" || q.Kind == r.Kind) && !(r.Created.Before(q.Since) && r.Ended.Before(q.Since))
}
