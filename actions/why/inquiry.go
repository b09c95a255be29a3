package why

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"ringside/actions"
	"ringside/actions/graphs"
	"ringside/actions/search"
	"ringside/actions/store/series"
	"ringside/actions/store/timeline"
	"ringside/backends/base/safe"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/logs"
)

// Report is what an inquiry has found so far.
type Report struct {
	logs.Period           // zero until the timeline has been read
	Troubles    []Trouble // the worst first
	Changes     []Change
	News        []logs.News
	Moves       []Move
	Steady      []graphs.Graph
	Columns     series.Range // of the graphs

	// Only for Swift.
	Timings  []Timing
	Blames   []Blame
	Outliers []graphs.Rank

	Logs    int      // that were searched
	Pending []string // what is still being read
	Unread  []string // what could not be read, and why
	Remarks []string // nothing has failed because of these
	Details []string // the search's remarks, most of which a healthy fleet has too
}

// Differs reports whether the logs or graphs show anything.
func (r Report) Differs() bool {
	return len(r.News)+len(r.Moves)+len(r.Blames) > 0 || slices.ContainsFunc(r.Timings, Timing.IsSlower)
}

// Inquiry reads what a question needs. It is safe for concurrent use.
type Inquiry struct {
	Question
	Searcher search.Searcher
	Graphs   graphs.Reader
	Changed  func() // is called when the report has grown; may be nil

	mu         sync.Mutex
	report     Report
	isTroubled bool
	tally      *logs.Tally
	swift      *swiftTally
	found      *logs.Results
}

const (
	timelineLimit = 5 * time.Second
	maxEvents     = 20_000

	partLogs   = "logs"
	partGraphs = "graphs"
)

// Run returns once everything has answered or timed out.
func (x *Inquiry) Run(ctx context.Context) {
	x.readTimeline(ctx)

	var wg safe.Group
	wg.Go("compare logs", func() { x.readLogs(ctx) })
	wg.Go("compare graphs", func() { x.readGraphs(ctx) })
	wg.Wait()
}

func (x *Inquiry) update(change func(*Report)) {
	x.mu.Lock()
	change(&x.report)
	x.mu.Unlock()
	x.tell()
}

func (x *Inquiry) tell() {
	if x.Changed != nil {
		x.Changed()
	}
}

func (r *Report) finish(part string, err error) {
	r.Pending = slices.DeleteFunc(slices.Clone(r.Pending), func(other string) bool { return other == part })
	if err != nil {
		r.Unread = append(r.Unread, part+": "+fleet.Reason(err))
	}
}

// readTimeline also chooses the period, since only the timeline knows a past problem.
func (x *Inquiry) readTimeline(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, timelineLimit)
	defer cancel()

	troubles := x.listPresentTroubles()
	period, isTroubled := x.choosePeriod(troubles)
	q := timeline.Query{Subjects: timeline.Around(x.Fleet, append(x.listSubjects(), x.listSites()...)), Since: period.From, Limit: maxEvents}
	if !x.Around.IsZero() {
		q.Since = x.Around.Add(-series.Keep)
		q.Until = x.Around.Add(2 * maxSince)
	}
	events, err := x.Searcher.Timeline.Events(ctx, q)
	slices.Reverse(events)
	if !x.Around.IsZero() {
		troubles = x.listPastTroubles(events)
		period, isTroubled = x.choosePeriod(troubles)
	}

	began := period.Until
	if isTroubled && len(troubles) > 0 && troubles[0].Since.After(period.Start) {
		began = troubles[0].Since
	}
	x.update(func(r *Report) {
		r.Period = period
		r.Troubles = troubles
		r.Changes = x.listChanges(events, period, began)
		r.Pending = []string{partLogs, partGraphs}
		if errors.Is(err, actions.ErrNoTeam) {
			r.finish("the changes of other workstations", err)
		} else {
			r.finish("the timeline", err)
		}
		if len(x.Subjects) > maxSubjects {
			r.Remarks = append(r.Remarks, fmt.Sprintf("only the first %d of the selection are compared", maxSubjects))
		}
		x.isTroubled = isTroubled
	})
}

func (q Question) listSubjects() (subjects []string) {
	for _, t := range q.Parts {
		subjects = append(subjects, timeline.Subject(t))
	}
	return subjects
}

// listSites returns the subjects of its services' endpoints.
func (q Question) listSites() (subjects []string) {
	for _, t := range graphs.TargetsOf(q.Fleet, q.State, q.listParts(fleet.KindService)) {
		if t.Kind() == fleet.KindEndpoint {
			subjects = append(subjects, t.Subject)
		}
	}
	return subjects
}

func (q Question) listParts(kind string) []fleet.Target {
	return slices.DeleteFunc(slices.Clone(q.Parts), func(t fleet.Target) bool { return t.Kind != kind })
}

// listSwiftHosts returns the nodes of the clusters among the parts.
func (q Question) listSwiftHosts() (hosts []fleet.Target) {
	for _, o := range q.Clusters {
		if !q.includes(fleet.Target{Kind: fleet.KindCluster, Name: o.Cluster.Name}) {
			continue
		}
		for _, n := range o.Nodes {
			hosts = append(hosts, o.Target(n))
		}
	}
	return hosts
}

func (x *Inquiry) readLogs(ctx context.Context) {
	var q logs.Query
	hasSwift := len(x.listParts(fleet.KindCluster)) > 0
	x.update(func(r *Report) {
		q = logs.Query{Since: r.From, Until: r.Until}
		x.tally = logs.NewTally(r.Period)
		x.swift = newSwiftTally(r.Start)
		x.found = logs.NewStream(q, x.tell, func(l logs.Line) {
			x.tally.Add(l)
			if hasSwift {
				x.swift.add(l)
			}
		})
	})

	err := x.Searcher.SearchParts(ctx, q, x.Parts, x.found)
	x.update(func(r *Report) { r.finish(partLogs, err) })
}

func (x *Inquiry) readGraphs(ctx context.Context) {
	const maxColumns = 130 // a minute each

	x.mu.Lock()
	period := x.report.Period
	x.mu.Unlock()
	until := slices.MinFunc([]time.Time{period.Until, graphs.LatestMinute(x.Now)}, time.Time.Compare)
	within := series.NewRange(period.From, until, x.Now, maxColumns)

	nodes := x.listSwiftHosts()
	targets := slices.Concat(x.Parts, nodes)
	for _, c := range x.listNeighbours() {
		targets = append(targets, c.Target())
	}
	a, err := x.Graphs.Read(ctx, graphs.TargetsOf(x.Fleet, x.State, targets), within)
	moves, steady := compareGraphs(a, period.Start)

	var outliers []graphs.Rank
	if err == nil && nodes != nil && until.After(period.Start) {
		outliers, err = x.rankDisks(ctx, nodes, series.NewRange(period.Start, until, x.Now, maxColumns))
	}

	x.update(func(r *Report) {
		r.Moves = moves
		r.Steady = steady
		r.Columns = within
		r.Outliers = outliers
		r.finish(partGraphs, err)
		switch {
		case a.IsPartial:
			r.Unread = append(r.Unread, "graphs: "+a.Notes[0])
		case err == nil && len(moves)+len(steady) == 0:
			r.Remarks = append(r.Remarks, "no graph has numbers from both times; serve records them, and so does an open console")
		}
	})
}

// listNeighbours returns the containers on its hosts, since one of them may take what the subject needs.
func (q Question) listNeighbours() (all []*docker.Container) {
	const most = 300
	for _, e := range q.Fleet.Engines {
		if q.isNeeded(e.Target()) {
			all = append(all, q.listContainers(e.Name)...)
		}
	}
	return all[:min(len(all), most)]
}

// rankDisks returns those of some nodes that are unlike their peers.
func (x *Inquiry) rankDisks(ctx context.Context, nodes []fleet.Target, within series.Range) ([]graphs.Rank, error) {
	isNode := map[string]bool{}
	for _, t := range graphs.TargetsOf(x.Fleet, x.State, nodes) {
		isNode[t.Subject] = true
	}
	ranking, err := x.Graphs.Rank(ctx, within)
	return slices.DeleteFunc(ranking.Ranks, func(r graphs.Rank) bool {
		return r.Metric != series.DiskLatency || r.Factor < graphs.Unlike || !isNode[r.Subject]
	}), err
}

// Report returns what has been found so far.
func (x *Inquiry) Report() Report {
	x.mu.Lock()
	r, found, isTroubled := x.report, x.found, x.isTroubled
	x.mu.Unlock()
	if found == nil {
		return r
	}

	r.News = x.tally.ListNews(isTroubled)
	r.Timings = x.swift.listTimings()
	r.Blames = x.swift.listBlames(x.Fleet)

	answer := found.Answer()
	r.Logs = answer.Searched
	r.Details = answer.Remarks
	r.Unread = slices.Clone(r.Unread)
	for _, gap := range answer.Gaps {
		r.Unread = append(r.Unread, gap.Log+": "+gap.Why)
	}
	if skipped := x.tally.Skipped(); skipped > 0 {
		r.Unread = append(r.Unread, fmt.Sprintf("%d lines: the logs have too many patterns", skipped))
	}
	return r
}
