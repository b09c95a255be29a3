package health

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"ringside/actions"
	"ringside/backends/answers"
	"ringside/backends/base/human"
	"ringside/backends/base/safe"
	"ringside/backends/base/sanitize"
	"ringside/backends/fleet"
)

// Evidence is what visitors and daemons leave in logs. It is read once the place has settled. Only if it
// looks bad is the place watched for longer, and then the seconds from 20 to 40 decide, since a restart
// causes a burst of errors by itself.
const (
	burstTime   = 20 * time.Second
	verdictTime = 20 * time.Second
	inquiryPace = 2 * time.Second

	mostLogs  = 8
	mostUnits = 16
)

// trafficEvidence says where a thing's log stood before the run. Runs store it.
type trafficEvidence struct {
	At      time.Time        `json:"at,omitzero"`
	Sockets []answers.Socket `json:"sockets,omitempty"` // of a unit

	Before answers.Mark `json:"before,omitzero"` // of an access log
	From   answers.Mark `json:"from,omitzero"`   // where the requests begin that have not passed yet
}

// inquiry follows the evidence on one thing, while that is pending.
type inquiry struct {
	is       thing
	opened   time.Time
	read     time.Time
	deciding time.Time        // when the seconds began that decide
	sockets  []answers.Socket // at the previous reading

	hasVisitors  bool
	keepsLogging bool // errors, at the previous reading
}

// noteEvidence adds a host's access logs, and the units that hold connections.
func (s *snapshot) noteEvidence(ctx context.Context, h answers.Shell, m *machine, held map[string][]answers.Socket) {
	daemons := s.sorted(func(t thing) bool {
		isSteady := t.State == works && (t.Stays == always || t.Stays == onDemand)
		return t.Kind == kindUnit && isSteady && held[t.Alias] != nil
	})
	for _, unit := range daemons[:min(len(daemons), mostUnits)] {
		s.add(thing{Kind: kindWork, Name: unit.key(), Alias: unit.Alias, Journal: unit.Journal, Needs: []string{unit.key()},
			Evidence: trafficEvidence{At: s.At, Sockets: held[unit.Alias]}})
	}

	if m.sites != nil {
		s.noteLogs(ctx, h, m.logs)
	}
}

func (s *snapshot) noteLogs(ctx context.Context, h answers.Shell, files []string) {
	const unread = "visitors' requests, since "
	if len(files) > mostLogs {
		s.Unknown = append(s.Unknown, "visitors' requests in "+human.Count(len(files)-mostLogs, "more log"))
		files = files[:mostLogs]
	}

	var queries []answers.LogQuery
	for _, file := range files {
		queries = append(queries, answers.LogQuery{File: file})
	}
	readings, err := answers.ReadLogs(ctx, h, queries)

	why := "no access log with requests was found"
	if err != nil {
		why = "the access logs cannot be read: " + fleet.Reason(err)
	}
	for i, r := range readings {
		switch file := sanitize.Line(files[i]); {
		case r.Denied:
			s.Unknown = append(s.Unknown, unread+"the SSH user cannot read "+file)
			why = ""
		case r.End.Size > 0:
			s.add(thing{Kind: kindTraffic, Name: file, Evidence: trafficEvidence{Before: r.End, From: r.End}})
			why = ""
		}
	}
	if why != "" {
		s.Unknown = append(s.Unknown, unread+why)
	}
}

// openInquiries begins to count. What visitors got while the step itself ran is left out.
func (c Comparer) openInquiries(ctx context.Context, w *placeWatch) {
	if w.inquiries != nil {
		return
	}

	w.inquiries = map[string]*inquiry{}
	var logs []*inquiry
	var queries []answers.LogQuery
	for _, t := range w.before.sorted(thing.isEvidence) {
		t.State, t.Says = pending, "must keep working"
		w.inquiries[t.key()] = &inquiry{is: t, opened: time.Now()}
		if t.Kind == kindTraffic && !w.glancing && !cmp.Or(w.server, w).again {
			logs = append(logs, w.inquiries[t.key()])
			queries = append(queries, answers.LogQuery{File: t.Name})
		}
	}

	if h := c.shellOf(w.place); h != nil && logs != nil {
		ctx, cancel := context.WithTimeout(ctx, tiesLimit)
		defer cancel()
		readings, _ := answers.ReadLogs(ctx, h, queries) // otherwise the earlier marks stand
		for i, q := range logs {
			q.is.Evidence.From = cmp.Or(readings[i].End, q.is.Evidence.From)
		}
	}
}

// shellOf returns nil unless the place is a host whose sites may be asked.
func (c Comparer) shellOf(place fleet.Target) answers.Shell {
	if c.Asked != nil && place.Kind == fleet.KindHost {
		if h, hasSSH := c.Asked.Host(place.Name); hasSSH {
			return h
		}
	}
	return nil
}

// readEvidence adds the traffic and the work of before, as they are now.
func (c Comparer) readEvidence(ctx context.Context, w *placeWatch, s *snapshot) {
	h := c.shellOf(w.place)
	if h == nil || w.midway {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, findLimit)
	defer cancel()

	safe.Each("mark the logs", append([]*placeWatch{w}, w.clients...), safe.AllAtOnce, func(_ int, w *placeWatch) { c.openInquiries(ctx, w) })

	due := map[string][]*inquiry{}
	for _, q := range w.inquiries {
		if q.is.State == pending && w.hasSettled(s.At) && s.At.Sub(q.read) >= inquiryPace {
			q.read = s.At
			due[q.is.Kind] = append(due[q.is.Kind], q)
		}
	}
	if due[kindTraffic] != nil {
		w.readTraffic(ctx, h, due[kindTraffic])
	}
	if due[kindWork] != nil {
		w.readWork(ctx, h, due[kindWork])
	}

	for _, q := range w.inquiries {
		s.add(q.is)
		s.markRead(q.is.Kind)
	}
}

// isBurstOver reports whether the seconds that decide can begin. They do not while something is starting.
func (w *placeWatch) isBurstOver(q *inquiry) bool {
	return q.read.Sub(q.opened) >= burstTime && q.read.Sub(w.lastBusy) >= burstTime
}

func (w *placeWatch) readTraffic(ctx context.Context, h answers.Shell, due []*inquiry) {
	var queries []answers.LogQuery
	for _, q := range due {
		queries = append(queries, answers.LogQuery{File: q.is.Name, Before: q.is.Evidence.Before, From: q.is.Evidence.From})
	}

	readings, _ := answers.ReadLogs(ctx, h, queries) // each reading then says so
	for i, q := range due {
		w.judgeTraffic(q, readings[i])
	}
}

func (w *placeWatch) judgeTraffic(q *inquiry, r answers.LogReading) {
	is := &q.is
	is.Says = fmt.Sprintf("has server errors: %d of %s for pages that worked before", r.Errors, human.Count(r.Total, "request"))
	is.Altered = r.Refused > r.Errors // pages may be closed on purpose
	if is.Altered {
		is.Says = fmt.Sprintf("rejects visitors: 4xx or 503 for %d of %s for pages that worked before", r.Refused, human.Count(r.Total+r.Refused, "request"))
	}
	isDeciding := !q.deciding.IsZero()

	switch {
	case r.End == answers.Mark{}:
		is.State, is.Says = unread, "cannot be read"
	case isDeciding && q.read.Sub(q.deciding) < verdictTime:
	case isDeciding && r.AreWorse(), w.glancing && r.AreSuspect():
		is.State = failed
	case isDeciding && r.AreSuspect():
		is.State, is.Says = unread, is.Says+", too few to judge"
		is.Evidence.From = r.End
	case r.AreSuspect():
		if w.isBurstOver(q) {
			q.deciding = q.read
			is.Evidence.From = r.End
		}
	case w.awaitsRotation(q, r):
		is.Says = "must reach " + w.server.place.Name + " again"
		if w.sinceServerListens(q) < ShunTime {
			is.Evidence.From = r.End
		}
	case !r.AreTooFew():
		is.State = works
		is.Evidence.From = r.End
	case cmp.Or(w.server, w).again: // the first look has said whether there is traffic
		is.State = works
	default:
		is.State, is.Says = unread, "has too few requests"
	}
}

// ShunTime is how long nginx, by default, passes over a server that has refused one connection.
const ShunTime = 11 * time.Second

// awaitsRotation reports whether a front's good requests may all have gone to other servers, since this
// one has just been restarted. That matters for a canary, for a rollback, and after a slow start, which
// the time to settle has not covered.
func (w *placeWatch) awaitsRotation(q *inquiry, r answers.LogReading) bool {
	const soonest, latest, enough = ShunTime + 1500*time.Millisecond, ShunTime + 5*time.Second, 20

	if w.server == nil || w.server.again || w.glancing {
		return false
	}
	wasRestarted := slices.ContainsFunc(w.server.effects, actions.Effect.Restarts)
	startedSlowly := w.server.lastClosed.Sub(q.opened) > quietTime
	matters := w.server.back || (wasRestarted && (w.server.isCanary || startedSlowly))
	q.hasVisitors = q.hasVisitors || r.Total > 0

	waited := w.sinceServerListens(q)
	isEarly := waited < soonest || (waited < latest && r.Total < enough)
	return matters && w.balances() && q.hasVisitors && isEarly
}

func (w *placeWatch) sinceServerListens(q *inquiry) time.Duration {
	return min(q.read.Sub(q.opened), q.read.Sub(w.server.lastClosed))
}

// balances reports whether the place is a front with several servers behind it.
func (w *placeWatch) balances() bool {
	return w.before.sorted(func(t thing) bool { return t.Turns > 1 }) != nil
}

func (w *placeWatch) readWork(ctx context.Context, h answers.Shell, due []*inquiry) {
	now, unlisted := answers.ReadConnections(ctx, h, nil)
	for _, q := range due {
		err := unlisted
		if err == nil {
			err = w.judgeWork(q, now.Held[q.is.Alias], func(from, until time.Duration) (int, error) {
				return answers.CountErrors(ctx, h, q.is.Journal, from, until)
			})
		}
		if err != nil {
			q.is.State, q.is.Says = unread, "may have lost a connection: "+fleet.Reason(err)
		}
	}
}

// judgeWork fails a unit that has lost a connection, and keeps logging errors. Either alone is common.
// countErrors takes the ages at which to begin and to end.
func (w *placeWatch) judgeWork(q *inquiry, sockets []answers.Socket, countErrors func(from, until time.Duration) (int, error)) error {
	const lately, leastErrors, leastRise = 8 * time.Second, 3, 5

	peer := q.findLostPeer(sockets)
	if peer == "" {
		q.is.State = works
		if q.keepsLogging {
			q.is.Remark = "has connected again, but logs more errors than before"
		}
		return nil
	}
	q.is.Says = "fails: it has lost its connection to " + peer + ", and keeps logging errors"
	if q.deciding.IsZero() && w.isBurstOver(q) {
		q.deciding = q.read
	}

	age := q.read.Sub(q.is.Evidence.At)
	window, least := min(lately, age), 1
	isDeciding := !q.deciding.IsZero()
	if isDeciding {
		if q.read.Sub(q.deciding) < verdictTime {
			return nil
		}
		window, least = verdictTime, leastErrors
	}

	errorsNow, err := countErrors(window, 0)
	if err != nil || errorsNow < least {
		q.is.State = works
		return err
	}
	perMinuteBefore, err := countErrors(age+time.Minute, age+time.Second)
	switch hasRisen := float64(errorsNow)/window.Minutes() >= float64(leastRise*perMinuteBefore); {
	case !hasRisen:
		q.is.State = works
	case isDeciding, w.glancing:
		q.is.State = failed
	default:
		q.keepsLogging = errorsNow >= leastErrors
	}
	return err
}

// findLostPeer returns a peer of before to which no connection has lasted for two readings, or "".
func (q *inquiry) findLostPeer(now []answers.Socket) string {
	seen := slices.Concat(q.is.Evidence.Sockets, q.sockets)
	q.sockets = now

	for _, was := range q.is.Evidence.Sockets {
		if !slices.ContainsFunc(now, func(s answers.Socket) bool { return s.Peer == was.Peer && slices.Contains(seen, s) }) {
			return was.Peer
		}
	}
	return ""
}
