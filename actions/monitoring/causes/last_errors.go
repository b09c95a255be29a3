package causes

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"ringside/actions/problem"
	"ringside/actions/reading/deployed"
	"ringside/backends/base/safe"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/logs"
	"ringside/backends/ssh/survey"
	"ringside/backends/webserver"
)

// Limits on reading the logs behind failing sites.
const (
	logsEvery    = 15 * time.Second
	logsLimit    = 3 * time.Second
	routesEvery  = time.Minute
	routesLimit  = 3 * time.Second
	maxSites     = 20
	maxLogs      = 8 // in all
	maxSiteLogs  = 4
	logLines     = 300
	logBytes     = 256 << 10
	errorsWithin = time.Minute // before a failure is noticed; sites are requested more often
)

// LogReader returns the end of a container's log, as docker.Engine.LastLog does.
type LogReader func(ctx context.Context, c *docker.Container, lines, size int) ([]docker.LogLine, error)

// HostReader reads what a host knows of the applications behind its sites.
type HostReader interface {
	ReadRoutes(ctx context.Context, host string) []webserver.Route
	ReadJournal(ctx context.Context, host string, q survey.JournalQuery) ([]string, error)
}

// SurveyedHosts is a HostReader for the hosts of a source.
type SurveyedHosts struct{ Source *survey.Source }

// ReadRoutes implements HostReader.
func (s SurveyedHosts) ReadRoutes(ctx context.Context, host string) []webserver.Route {
	return webserver.ReadRoutes(ctx, s.Source.Host(host).Host)
}

// ReadJournal implements HostReader.
func (s SurveyedHosts) ReadJournal(ctx context.Context, host string, q survey.JournalQuery) ([]string, error) {
	lines, _, err := s.Source.Host(host).Journal(ctx, q)
	return lines, err
}

// LastErrors keeps the top new error of the applications behind failing sites, and of containers in a crash
// loop. It is safe for concurrent use.
type LastErrors struct {
	ReadLog LogReader  // nil reads no container
	Hosts   HostReader // nil reads no host

	mu           sync.Mutex
	top          map[problem.ID]logs.News     // dated by this machine's clock
	routes       map[string][]webserver.Route // by host
	routesAt     time.Time
	readRoutesOf []string // the hosts that were read since then
	readAt       time.Time
	readFor      []problem.ID
}

// ListDue returns the problems for a call of Read, or nil if none is due.
func (e *LastErrors) ListDue(problems []problem.Problem, now time.Time) (due []problem.Problem) {
	var ids []problem.ID
	for _, p := range problems {
		if mayHaveLoggedError(p) && len(due) < maxSites {
			due = append(due, p)
			ids = append(ids, p.ID)
		}
	}
	slices.Sort(ids)

	e.mu.Lock()
	defer e.mu.Unlock()
	if isFresh := slices.Equal(ids, e.readFor) && now.Sub(e.readAt) < logsEvery; isFresh {
		return nil
	}
	e.readAt = now
	e.readFor = ids
	if due == nil {
		e.top = nil
	}
	if due == nil || now.Sub(e.routesAt) >= routesEvery {
		e.routesAt = now
		e.readRoutesOf = nil
	}
	return due
}

// Read takes a few seconds at most. If a log cannot be read, or has no error now, its earlier line stays.
func (e *LastErrors) Read(ctx context.Context, w deployed.Picture, sites []problem.Problem) {
	e.readRoutes(ctx, w, sites)
	due, bySite := e.chooseApplications(w, sites)

	ctx, cancel := context.WithTimeout(ctx, logsLimit)
	defer cancel()
	read := make([][]docker.LogLine, len(due))
	safe.Each("read the log behind a site", due, maxLogs, func(i int, a application) { read[i] = e.readLog(ctx, w, a) })

	now := time.Now()
	found := map[problem.ID]logs.News{}
	for _, site := range sites {
		start := FindOutageStart(w, site, now)
		tally := logs.NewTally(logs.Period{From: start.Add(-time.Hour), Start: start, Until: now})
		for i, a := range due {
			if !slices.Contains(bySite[site.ID], a.key()) {
				continue
			}
			log := &logs.Log{Name: a.String()}
			for _, line := range read[i] {
				tally.Add(logs.Line{At: line.At, Log: log, Text: line.Text})
			}
		}
		if top, hasError := tally.FindTopError(); hasError {
			found[site.ID] = top
		}
	}
	e.keep(found)
}

func (e *LastErrors) readRoutes(ctx context.Context, w deployed.Picture, sites []problem.Problem) {
	if e.Hosts == nil {
		return
	}

	ctx, cancel := context.WithTimeout(ctx, routesLimit)
	defer cancel()
	safe.Each("read the routes of a site's host", e.chooseProxyHosts(w, sites), maxLogs, func(_ int, host string) {
		routes := e.Hosts.ReadRoutes(ctx, host)

		e.mu.Lock()
		defer e.mu.Unlock()
		if e.routes == nil {
			e.routes = map[string][]webserver.Route{}
		}
		e.routes[host] = routes
	})
}

// chooseProxyHosts returns the hosts whose routes have not been read lately.
func (e *LastErrors) chooseProxyHosts(w deployed.Picture, sites []problem.Problem) (due []string) {
	e.mu.Lock()
	defer e.mu.Unlock()
	for _, site := range sites {
		for _, host := range listProxyHosts(w, site) {
			if len(due) < maxLogs && !slices.Contains(e.readRoutesOf, host) {
				due = append(due, host)
				e.readRoutesOf = append(e.readRoutesOf, host)
			}
		}
	}
	return due
}

// chooseApplications also returns the keys of each site's.
func (e *LastErrors) chooseApplications(w deployed.Picture, sites []problem.Problem) (due []application, bySite map[problem.ID][]string) {
	e.mu.Lock()
	defer e.mu.Unlock()

	var keys []string
	bySite = map[problem.ID][]string{}
	for _, site := range sites {
		for _, a := range listApplications(w, site, e.routes) {
			bySite[site.ID] = append(bySite[site.ID], a.key())
			if len(due) < maxLogs && !slices.Contains(keys, a.key()) {
				due = append(due, a)
				keys = append(keys, a.key())
			}
		}
	}
	return due, bySite
}

// readLog dates the lines by this machine's clock. It drops errors, since the site's problem stands without a log.
func (e *LastErrors) readLog(ctx context.Context, w deployed.Picture, a application) (log []docker.LogLine) {
	var clockAhead time.Duration
	switch {
	case a.container != nil && e.ReadLog != nil:
		log, _ = e.ReadLog(ctx, a.container, logLines, logBytes)
		if facts, _ := docker.Latest(w.State, a.container.Engine); facts != nil {
			clockAhead = facts.ClockAhead
		}
	case a.container == nil && e.Hosts != nil:
		unit := fleet.UnitNamed(w.Fleet.UnitsByHost()[a.host], a.unit)
		if unit.Systemd == "" {
			return nil
		}
		journal, _ := e.Hosts.ReadJournal(ctx, a.host, survey.JournalQuery{Unit: unit.Systemd, Lines: logLines})
		log = parseUnitLog(journal)
		if facts, _ := survey.Latest(w.State, a.host); facts != nil {
			clockAhead = facts.Clock.Ahead
		}
	}

	for i := range log {
		log[i].At = log[i].At.Add(-clockAhead)
	}
	return log
}

// parseUnitLog keeps what a unit has written, and not what systemd says about it.
//
//	2027-01-04T21:00:00+0000 web1 gunicorn[812]: KeyError: 'price'
func parseUnitLog(journal []string) (log []docker.LogLine) {
	var at time.Time
	var indent string // of the lines that continue a message
	var isOwn bool
	for _, text := range journal {
		if stamp, rest, hasTime := survey.CutJournalTime(text); hasTime {
			origin, message, _ := strings.Cut(rest, ": ")
			at = stamp
			indent = strings.Repeat(" ", len(text)-len(message))
			_, process, _ := strings.Cut(origin, " ")
			isOwn = !strings.HasPrefix(process, "systemd[")
			text = message
		} else {
			text = strings.TrimPrefix(text, indent)
		}

		if isOwn {
			log = append(log, docker.LogLine{At: at, Text: text})
		}
	}
	return log
}

// keep also forgets the errors of the problems that are over.
func (e *LastErrors) keep(found map[problem.ID]logs.News) {
	e.mu.Lock()
	defer e.mu.Unlock()
	for id, earlier := range e.top {
		if _, isRenewed := found[id]; !isRenewed && slices.Contains(e.readFor, id) {
			found[id] = earlier
		}
	}
	e.top = found
}

// Quote sets LastError on the problems of failing sites and crash loops.
func (e *LastErrors) Quote(w deployed.Picture, problems []problem.Problem, now time.Time) {
	e.mu.Lock()
	defer e.mu.Unlock()
	for i, p := range problems {
		if top, isKnown := e.top[p.ID]; isKnown && top.Last.After(FindOutageStart(w, p, now)) {
			problems[i].LastError = fmt.Sprintf("%s (%s, %s)", top.Text, top.Log.Name, top.Last.Local().Format(time.TimeOnly))
		}
	}
}

// FindOutageStart returns the earliest time at which an error may belong to the present failure of a site or container.
func FindOutageStart(w deployed.Picture, site problem.Problem, now time.Time) time.Time {
	began := cmp.Or(site.Since, now)
	if site.Suspect != nil && site.Since.IsZero() { // an application that has died logs nothing more
		began = cmp.Or(site.Suspect.Since, now)
	}

	if c := findContainer(w, site.Subject); c != nil { // it may be up now, or have waited long for its restart
		began = cmp.Or(c.Finished, began)
	}

	start := began.Add(-errorsWithin)
	if site.LastRecovery.After(start) && !site.IsCrashLoop() {
		return site.LastRecovery
	}
	return start
}
