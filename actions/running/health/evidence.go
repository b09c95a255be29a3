package health

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"ringside/actions"
	"ringside/backends/base/human"
	"ringside/backends/base/safe"
	"ringside/backends/base/sanitize"
	"ringside/backends/fleet"
	"ringside/backends/webserver"
)

// Evidence is what visitors and daemons leave in logs. It is read once the place has settled. Only if it
// looks bad is the place watched for longer, and then the seconds from 20 to 40 decide, since a restart
// causes a burst of errors by itself.
const (
	burstTime   = 20 * time.Second
	verdictTime = 20 * time.Second
	inquiryPace = 2 * time.Second

	// A canary waits for the pages that had a noticeable share of the requests, and longer for one that fails.
	pagesPatience    = 30 * time.Second
	deadPagePatience = time.Minute
	deadPageFailures = 3

	// After so many good requests in a row, a burst on any other host is over.
	streakAfterBurst = 20

	mostLogs  = 8
	mostUnits = 16
)

// trafficEvidence says where a component's log stood before the run. Runs store it.
type trafficEvidence struct {
	At      time.Time          `json:"at,omitzero"`
	Sockets []webserver.Socket `json:"sockets,omitempty"` // of a unit

	Before webserver.Mark `json:"before,omitzero"` // of an access log
	From   webserver.Mark `json:"from,omitzero"`   // where the requests begin that have not passed yet
	Peers  webserver.Mark `json:"peers,omitzero"`  // HAProxy's counts for poolMember.Peers, at Before
}

// logWatch follows the evidence at one place.
type logWatch struct {
	want          *expectation
	history       *history
	serverHistory *history // set if the place is a client

	inquiries map[string]*inquiry // by key; nil until the first reading
	unknown   []string
}

// inquiry follows the evidence on one component, while that is pending.
type inquiry struct {
	current       component
	openedAt      time.Time
	readAt        time.Time
	decidingSince time.Time          // when the seconds began that decide
	sockets       []webserver.Socket // at the previous reading
	lastError     webserver.Mark     // where HAProxy's count of errors was last seen to rise

	hasVisitors  bool
	hadDeadPage  bool // when the deciding seconds began
	keepsLogging bool // errors, at the previous reading
}

// noteEvidence adds a host's access logs, and the units that hold connections.
func (s *snapshot) noteEvidence(ctx context.Context, h webserver.Shell, m *machine, held map[string][]webserver.Socket) {
	daemons := s.filter(func(part component) bool {
		isSteady := part.State == works && (part.Lifetime == always || part.Lifetime == onDemand)
		return part.Kind == kindUnit && isSteady && held[part.Alias] != nil
	})
	for _, unit := range daemons[:min(len(daemons), mostUnits)] {
		s.add(component{Kind: kindWork, Name: unit.key(), Alias: unit.Alias, Journal: unit.Journal, Needs: []string{unit.key()},
			Evidence: trafficEvidence{At: s.At, Sockets: held[unit.Alias]}})
	}

	if m.sites != nil {
		s.noteLogs(ctx, h, m.logs)
	}
}

// unreadVisitors begins the reason why no log says what they get.
const unreadVisitors = "visitors' requests, since "

func (s *snapshot) noteLogs(ctx context.Context, h webserver.Shell, files []string) {
	if len(files) > mostLogs {
		s.Unknown = append(s.Unknown, "visitors' requests in "+human.Count(len(files)-mostLogs, "more log"))
		files = files[:mostLogs]
	}

	var queries []webserver.LogQuery
	for _, file := range files {
		queries = append(queries, webserver.LogQuery{File: file})
	}
	readings, err := webserver.ReadLogs(ctx, h, queries)

	why := "no access log with requests was found"
	if err != nil {
		why = "the access logs cannot be read: " + fleet.Reason(err)
	}
	for i, r := range readings {
		file := sanitize.Line(files[i])
		switch {
		case r.Denied:
			s.Unknown = append(s.Unknown, unreadVisitors+"the SSH user cannot read "+file)
			why = ""
		case r.End.Size > 0:
			s.add(component{Kind: kindTraffic, Name: file, Evidence: trafficEvidence{Before: r.End, From: r.End}})
			why = ""
		}
	}
	if why != "" {
		s.Unknown = append(s.Unknown, unreadVisitors+why)
	}
}

// markLogs opens the inquiries of a place and of its clients, unless they are open.
func (c Comparer) markLogs(ctx context.Context, w *placeWatch) {
	safe.Each("mark the logs", append([]*placeWatch{w}, w.clients...), safe.AllAtOnce, func(_ int, w *placeWatch) { c.openInquiries(ctx, w) })
}

// openInquiries begins to count. What visitors got while the step itself ran is left out.
func (c Comparer) openInquiries(ctx context.Context, w *placeWatch) {
	if w.logs.inquiries != nil {
		return
	}

	w.logs.inquiries = map[string]*inquiry{}
	var unmarked []*inquiry
	for _, part := range w.want.before.filter(component.isEvidence) {
		if part.needsVisitors() && w.want.leavesVisitorsOut() {
			continue
		}

		part.setState(pending, mustKeepWorking)
		w.logs.inquiries[part.key()] = &inquiry{current: part, openedAt: time.Now()}
		if part.Kind == kindTraffic && !w.want.isGlance && !w.want.hasSeenVisitors() {
			unmarked = append(unmarked, w.logs.inquiries[part.key()])
		}
	}

	if h := c.shellOf(w.want.place); h != nil {
		ctx, cancel := context.WithTimeout(ctx, shortReadLimit)
		defer cancel()
		readings := c.readTraffic(ctx, h, unmarked, func(part component) webserver.LogQuery { return webserver.LogQuery{File: part.Name} })
		for q, r := range readings {
			q.current.Evidence.From = cmp.Or(r.End, q.current.Evidence.From)
		}
	}
}

// Shell returns nil unless scripts may run on the host.
func (c Comparer) Shell(host string) webserver.Shell {
	return c.shellOf(fleet.Target{Kind: fleet.KindHost, Name: host})
}

// shellOf returns nil unless the place is a host whose sites may be asked.
func (c Comparer) shellOf(place fleet.Target) webserver.Shell {
	if c.Shells != nil && place.Kind == fleet.KindHost {
		if h, hasSSH := c.Shells.Host(place.Name); hasSSH {
			return h
		}
	}
	return nil
}

// readEvidence adds the traffic and the work of before, as they are now.
func (c Comparer) readEvidence(ctx context.Context, w *placeWatch, s *snapshot) {
	h := c.shellOf(w.want.place)
	if h == nil || w.want.isMidway {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, findLimit)
	defer cancel()

	c.markLogs(ctx, w)

	due := map[string][]*inquiry{}
	for _, q := range w.logs.inquiries {
		if q.current.State == pending && w.history.hasSettled(w.want, s.At) && s.At.Sub(q.readAt) >= inquiryPace {
			q.readAt = s.At
			due[q.current.Kind] = append(due[q.current.Kind], q)
		}
	}
	for q, r := range c.readTraffic(ctx, h, due[kindTraffic], component.queryTraffic) {
		w.logs.judgeTraffic(q, r)
	}
	if due[kindWork] != nil {
		w.logs.readWork(ctx, h, due[kindWork])
	}

	for _, q := range w.logs.inquiries {
		s.add(q.current)
		s.markRead(q.current.Kind)
	}
	s.Unknown = append(s.Unknown, w.logs.unknown...)
}

// isBurstOver reports whether the seconds that decide can begin. They do not while something is starting.
func (w *logWatch) isBurstOver(q *inquiry) bool {
	return q.readAt.Sub(q.openedAt) >= burstTime && q.readAt.Sub(w.history.lastStarting) >= burstTime
}

func (part component) queryTraffic() webserver.LogQuery {
	return webserver.LogQuery{File: part.Name, Before: part.Evidence.Before, From: part.Evidence.From}
}

// readTraffic reads the access logs on a host, and HAProxy's counts. What cannot be read has a zero reading.
func (c Comparer) readTraffic(ctx context.Context, h webserver.Shell, due []*inquiry, queryOf func(component) webserver.LogQuery) map[*inquiry]webserver.LogReading {
	readings := map[*inquiry]webserver.LogReading{}
	var logs []*inquiry
	var queries []webserver.LogQuery
	for _, q := range due {
		if q.current.isCountedByProxy() {
			readings[q] = c.readCounts(ctx, q, queryOf(q.current))
		} else {
			logs = append(logs, q)
			queries = append(queries, queryOf(q.current))
		}
	}

	if logs != nil {
		ofLogs, _ := webserver.ReadLogs(ctx, h, queries)
		for i, q := range logs {
			readings[q] = ofLogs[i]
		}
	}
	return readings
}

func (w *logWatch) judgeTraffic(q *inquiry, r webserver.LogReading) {
	current := &q.current
	current.Symptom = fmt.Sprintf("has server errors: %d of %s for pages that worked before", r.Errors, human.Count(r.Total, "request"))
	if current.isCountedByProxy() {
		current.Symptom = fmt.Sprintf("has failed connections or responses: %d of %s, as HAProxy counts them", r.Errors, human.Count(r.Total, "request"))
	}
	current.Altered = r.Refused > r.Errors // pages may be closed on purpose
	if current.Altered {
		current.Symptom = fmt.Sprintf("rejects visitors: 4xx or 503 for %d of %s for pages that worked before", r.Refused, human.Count(r.Total+r.Refused, "request"))
	}
	isDeciding := !q.decidingSince.IsZero()
	if w.want.isCanary && !w.want.hasSeenVisitors() {
		r.OnDeadPage = max(r.OnDeadPage, r.OnDeadNoticeablePage)
	}

	switch {
	case r.End == webserver.Mark{}:
		current.setState(unread, "cannot be read")
	case r.AreSuspect() && w.isAccepted(*current, r.Requests):
		current.State = failed
	case !w.want.isCanary && q.hasOutlivedBurst(r.Requests) && !w.awaitsRotation(q, r):
		current.State = works
		current.Evidence.From = r.End
	case isDeciding && q.readAt.Sub(q.decidingSince) < verdictTime:
		// It stays pending until the deciding seconds are over.
	case isDeciding && r.AreWorse():
		current.State = failed
	case isDeciding && w.want.isFirstLookAtCanary() && r.OnDeadPage >= deadPageFailures:
		current.State = failed
	case isDeciding && w.awaitsDeadPage(q, r.Requests):
		current.Symptom = "must show whether a failed page works again"
	case w.want.isGlance && r.AreSuspect():
		current.State = failed
	case isDeciding && r.AreSuspect():
		current.setState(unread, current.Symptom+", too few to judge")
		current.Evidence.From = r.End
	case r.AreSuspect():
		if w.isBurstOver(q) {
			q.decidingSince = q.readAt
			q.hadDeadPage = r.OnDeadPage > 0
			current.Evidence.From = r.End
		}
	case w.awaitsRotation(q, r):
		current.Symptom = "must reach " + w.want.server.place.Name + " again"
		if w.sinceServerListens(q) < ShunTime {
			current.Evidence.From = r.End
		}
	case w.awaitsPages(q, r.Requests):
		current.Symptom = fmt.Sprintf("must show a request for %s, for up to %s", human.Count(r.UnseenPages, "more busy page"), human.Span(pagesPatience))
	case w.awaitsVisitors(q, r.Requests):
		current.Symptom = "must show that visitors are served again"
	case !r.AreTooFew():
		current.State = works
		current.Evidence.From = r.End
		w.noteUnjudgedPages(r.Requests)
	case w.want.hasSeenVisitors(): // the first look has said whether there is traffic
		current.State = works
	default:
		current.setState(unread, "has too few requests")
	}
}

// isAccepted reports whether a resume has accepted what the requests show. Accepted refusals do not cover errors.
func (w *logWatch) isAccepted(current component, r webserver.Requests) bool {
	errorsAlone := webserver.Requests{Earlier: r.Earlier, EarlierErrors: r.EarlierErrors, Total: r.Total, Errors: r.Errors, SinceError: r.SinceError}
	return w.want.isAccepted(current) && !(current.Altered && errorsAlone.AreSuspect())
}

// hasOutlivedBurst reports whether all has been well for a while, also on the pages that had failed.
func (q *inquiry) hasOutlivedBurst(r webserver.Requests) bool {
	return r.SinceError >= streakAfterBurst && r.Refused == 0 && !q.mayHaveDeadPage(r)
}

func (q *inquiry) mayHaveDeadPage(r webserver.Requests) bool {
	return r.OnDeadPage > 0 || (q.hadDeadPage && r.UnseenPages > 0)
}

// judgesPages reports whether the log is a canary's own, at its first look.
func (w *logWatch) judgesPages() bool { return w.want.isFirstLookAtCanary() && w.want.server == nil }

// noteUnjudgedPages adds the busy pages of a canary of which its log cannot say whether they work.
func (w *logWatch) noteUnjudgedPages(r webserver.Requests) {
	if !w.judgesPages() {
		return
	}

	if r.UnseenPages > 0 {
		w.unknown = append(w.unknown, human.Count(r.UnseenPages, "busy page")+" that nobody requested while the canary was watched")
	}
	if r.MovedPages > 0 {
		w.unknown = append(w.unknown, "the new redirect of "+human.Count(r.MovedPages, "busy page")+", since the access log does not say where it leads")
	}
}

// awaitsPages is false for a canary that has no visitors now, unless it has only just been put back.
func (w *logWatch) awaitsPages(q *inquiry, r webserver.Requests) bool {
	hasVisitors := (r.Total > 0 || w.awaitsVisitors(q, r)) && !w.want.VisitorsHaveMoved
	return w.judgesPages() && hasVisitors && r.UnseenPages > 0 && q.readAt.Sub(q.openedAt) < pagesPatience
}

// awaitsDeadPage reports whether a canary's page has failed, and has been requested too seldom since.
func (w *logWatch) awaitsDeadPage(q *inquiry, r webserver.Requests) bool {
	return w.want.isFirstLookAtCanary() && q.mayHaveDeadPage(r) && q.readAt.Sub(q.decidingSince) < deadPagePatience
}

// awaitsVisitors gives a canary that was drained up to its time to settle, in which an undrained one has
// gathered requests. Any other host gets only a moment, since its requests are read again later.
func (w *logWatch) awaitsVisitors(q *inquiry, r webserver.Requests) bool {
	changed := w.want.ofChangedPlace()
	patience := changed.Settle
	if !changed.isCanary {
		patience = min(patience, inquiryPace)
	}

	isExpected := changed.IsBackInPool && !changed.VisitorsHaveMoved && r.Earlier > 0
	return isExpected && r.AreTooFew() && q.readAt.Sub(q.openedAt) < patience
}

// ShunTime is how long nginx, by default, passes over a server that has refused one connection.
const ShunTime = 11 * time.Second

// awaitsRotation reports whether a proxy's good requests may all have gone to other servers, since this
// one has just been restarted. That matters for a canary, for a rollback, and after a slow start, which
// the time to settle has not covered.
func (w *logWatch) awaitsRotation(q *inquiry, r webserver.LogReading) bool {
	const (
		soonest        = ShunTime + 1500*time.Millisecond
		latest         = ShunTime + 5*time.Second
		enoughRequests = 20
	)

	if w.want.server == nil || w.want.server.isRecheck || w.want.isGlance {
		return false
	}

	wasRestarted := slices.ContainsFunc(w.want.server.effects, actions.Effect.Restarts)
	startedSlowly := w.serverHistory.lastPortClosed.Sub(q.openedAt) > quietTime
	isRiskyRestart := wasRestarted && (w.want.server.isCanary || startedSlowly)
	if r.Total > 0 {
		q.hasVisitors = true
	}
	if !w.want.server.isRollback && !isRiskyRestart {
		return false
	}

	waited := w.sinceServerListens(q)
	isEarly := waited < soonest || (waited < latest && r.Total < enoughRequests)
	return w.want.isBalancer() && q.hasVisitors && isEarly
}

func (w *logWatch) sinceServerListens(q *inquiry) time.Duration {
	return min(q.readAt.Sub(q.openedAt), q.readAt.Sub(w.serverHistory.lastPortClosed))
}

// isBalancer reports whether the place is a proxy with several servers behind it.
func (want *expectation) isBalancer() bool {
	return want.before.hasAny(func(part component) bool { return part.Turns > 1 })
}

func (w *logWatch) readWork(ctx context.Context, h webserver.Shell, due []*inquiry) {
	now, unlisted := webserver.ReadConnections(ctx, h, nil)
	for _, q := range due {
		err := unlisted
		if err == nil {
			err = w.judgeWork(q, now.Held[q.current.Alias], func(from, until time.Duration) (int, error) {
				return webserver.CountErrors(ctx, h, q.current.Journal, from, until)
			})
		}
		switch {
		case err != nil:
			q.current.setState(unread, "may have lost a connection: "+fleet.Reason(err))
		case q.current.State == pending: // nothing has failed so far
			q.current.Symptom = "must show that it works after one of its connections has ended"
		}
	}
}

// judgeWork fails a unit that has lost a connection, and keeps logging errors. Either alone is common.
// countErrors takes the ages at which to begin and to end.
func (w *logWatch) judgeWork(q *inquiry, sockets []webserver.Socket, countErrors func(from, until time.Duration) (int, error)) error {
	const (
		lately      = 8 * time.Second
		leastErrors = 3
		leastRise   = 5 // times the rate before the run
	)

	peer := q.findLostPeer(sockets)
	if peer == "" {
		q.current.State = works
		if q.keepsLogging {
			q.current.Remark = "has connected again, but logs more errors than before"
		}
		return nil
	}

	q.current.Symptom = "fails: it has lost its connection to " + peer + ", and keeps logging errors"
	if w.want.isAccepted(q.current) {
		q.current.State = failed
		return nil
	}
	if q.decidingSince.IsZero() && w.isBurstOver(q) {
		q.decidingSince = q.readAt
	}

	age := q.readAt.Sub(q.current.Evidence.At)
	window := min(lately, age)
	least := 1
	isDeciding := !q.decidingSince.IsZero()
	if isDeciding {
		if q.readAt.Sub(q.decidingSince) < verdictTime {
			return nil
		}
		window = verdictTime
		least = leastErrors
	}

	errorsNow, err := countErrors(window, 0)
	if err != nil || errorsNow < least {
		q.current.State = works
		return err
	}

	perMinuteBefore, err := countErrors(age+time.Minute, age+time.Second)
	hasRisen := float64(errorsNow)/window.Minutes() >= float64(leastRise*perMinuteBefore)
	switch {
	case !hasRisen:
		q.current.State = works
	case isDeciding, w.want.isGlance:
		q.current.State = failed
	default:
		q.keepsLogging = errorsNow >= leastErrors
	}
	return err
}

// findLostPeer returns a peer of before to which no connection has lasted for two readings, or "".
func (q *inquiry) findLostPeer(now []webserver.Socket) string {
	seen := slices.Concat(q.current.Evidence.Sockets, q.sockets)
	q.sockets = now

	for _, was := range q.current.Evidence.Sockets {
		if !slices.ContainsFunc(now, func(s webserver.Socket) bool { return s.Peer == was.Peer && slices.Contains(seen, s) }) {
			return was.Peer
		}
	}
	return ""
}
