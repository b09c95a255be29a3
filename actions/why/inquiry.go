package why

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"ringside/actions/graphs"
	"ringside/actions/search"
	"ringside/actions/store/series"
	"ringside/actions/store/timeline"
	"ringside/backends/base/human"
	"ringside/backends/base/safe"
	"ringside/backends/fleet"
	"ringside/backends/logs"
)

// Report is what an inquiry has found so far.
type Report struct {
	logs.Period           // zero until the timeline has been read
	Troubles    []Trouble // the worst first
	Traffic     logs.Traffic
	Changes     []Change
	Locks       []Lock
	News        []logs.News
	Moves       []Move
	Steady      []graphs.Graph
	Columns     series.Range // of the graphs

	// Only for Swift.
	Timings  []Timing
	Blames   []Blame
	Outliers []graphs.Rank

	Logs    int      // that were compared
	Young   []string // those among them that have too little past
	Pending []string // what is still being read
	Unread  []string // what could not be read, and why
	Remarks []string // nothing has failed because of these
	Details []string // the search's remarks, most of which a healthy fleet has too
}

// Differs reports whether the logs or graphs show anything.
func (r Report) Differs() bool {
	return len(r.Locks)+len(r.News)+len(r.Moves)+len(r.Blames) > 0 || slices.ContainsFunc(r.Timings, Timing.IsSlower)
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
	began      time.Time // the trouble; without one, the period's end
	reloads    []Change  // that no log has
	tally      *logs.Tally
	swift      *swiftTally
	found      *logs.Results
}

const (
	readLimit = 5 * time.Second // for all but logs and graphs

	partProcesses = "processes"
	partLogs      = "logs"
	partGraphs    = "graphs"
)

// Run returns once everything has answered or timed out.
func (x *Inquiry) Run(ctx context.Context) {
	x.readTimeline(ctx)

	var wg safe.Group
	wg.Go("compare logs", func() { x.readLogs(ctx) })
	wg.Go("compare graphs", func() { x.readGraphs(ctx) })
	wg.Go("list processes", func() { x.readProcesses(ctx) })
	wg.Wait()
}

func (x *Inquiry) readProcesses(ctx context.Context) {
	var wg safe.Group
	wg.Go("find locks", func() { x.readLocks(ctx) })
	wg.Go("find reloads", func() { x.readReloads(ctx) })
	wg.Wait()
	x.update(func(r *Report) { r.finish(partProcesses, nil) })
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
	r.noteUnread(part, err)
}

func (r *Report) noteUnread(part string, err error) {
	if err != nil {
		r.Unread = append(r.Unread, part+": "+fleet.Reason(err))
	}
}

// readTimeline also chooses the period, since only the timeline knows a past problem.
func (x *Inquiry) readTimeline(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, readLimit)
	defer cancel()

	troubles := x.listPresentTroubles()
	period, isTroubled := x.choosePeriod(troubles)
	q := timeline.Query{Subjects: timeline.Around(x.Fleet, append(x.listSubjects(), x.listSites()...)), Since: period.From}
	if !x.Around.IsZero() {
		q.Since = x.Around.Add(-series.Keep)
		q.Until = x.Around.Add(2 * maxSince)
	}
	history, err := timeline.Read(ctx, x.Searcher.Timeline, q, x.Now)
	var events []timeline.Event
	for _, e := range history.Entries {
		events = append(events, e.Event)
	}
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
		r.Changes = x.listChanges(events, period)
		r.Pending = []string{partLogs, partGraphs, partProcesses}
		r.noteUnread("the timeline", err)
		for _, text := range history.Partial {
			r.Unread = append(r.Unread, "the timeline: "+text)
		}
		r.noteUnwatched(events, x.Now)
		if extra := len(x.Subjects) - maxSubjects; extra > 0 {
			r.Unread = append(r.Unread, fmt.Sprintf("%d of the selection: only the first %d are compared", extra, maxSubjects))
		}
		x.isTroubled = isTroubled
		x.began = began
	})
}

// noteUnwatched names the times without a monitor. What happened in them may be missing, or dated late.
func (r *Report) noteUnwatched(events []timeline.Event, now time.Time) {
	const restart = time.Minute // of serve, which then finds what has changed

	var during, before []string
	for _, gap := range events {
		isGap := gap.Kind == timeline.Gap && gap.At.Sub(gap.Since) > restart
		if !isGap || gap.At.Before(r.From) || gap.Since.After(r.Until) {
			continue
		}

		text := "until " + timeline.ShortClock(gap.At, now)
		if gap.Verb == timeline.Opened {
			text = "until now"
		}
		if gap.Since.After(r.From) {
			text = "from " + timeline.ShortClock(gap.Since, now) + " " + text
		}
		if gap.At.After(r.Start) {
			during = append(during, text)
		} else {
			before = append(before, text)
		}
	}

	text := "changes " + strings.Join(append(before, during...), ", ") + ": no serve or console was recording"
	if during != nil {
		r.Unread = append(r.Unread, text)
	} else if before != nil {
		r.Remarks = append(r.Remarks, "may lack the "+text)
	}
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

	err := x.Searcher.SearchParts(ctx, q, x.Subjects, x.Parts, x.found)
	x.update(func(r *Report) { r.finish(partLogs, err) })
}

// Report returns what has been found so far.
func (x *Inquiry) Report() Report {
	x.mu.Lock()
	r, found, isTroubled := x.report, x.found, x.isTroubled
	reloads, began := slices.Clone(x.reloads), x.began
	x.mu.Unlock()
	if found == nil {
		r.Changes = mergeChanges(r.Changes, reloads, began)
		return r
	}

	for _, l := range x.tally.ListReloads() {
		reloads = append(reloads, Change{At: l.At, Text: l.Log.Name + ": " + l.Text})
	}
	r.Changes = mergeChanges(r.Changes, reloads, began)
	r.Traffic = x.tally.CountTraffic()
	r.Young = x.tally.ListYoung()
	r.News = x.tally.ListNews(isTroubled)
	r.Timings = x.swift.listTimings()
	r.Blames = x.swift.listBlames(x.Fleet)

	answer := found.Answer()
	undated := x.tally.ListUndated()
	r.Logs = answer.Searched - len(undated)
	r.Details = answer.Remarks
	r.Unread = slices.Clone(r.Unread)
	for _, gap := range answer.Gaps {
		r.Unread = append(r.Unread, gap.Log+": "+gap.Why)
	}
	var names []string
	for _, l := range undated {
		names = append(names, l.Name)
	}
	if names != nil {
		r.Unread = append(r.Unread, human.Some(names)+": no times that Ringside knows")
	}
	if skipped := x.tally.Skipped(); skipped > 0 {
		r.Unread = append(r.Unread, fmt.Sprintf("%d lines: the logs have too many patterns", skipped))
	}
	return r
}
