package why

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"ringside/actions/graphs"
	"ringside/actions/store/series"
	"ringside/actions/store/timeline"
	"ringside/backends/base/human"
	"ringside/backends/docker"
	"ringside/backends/fleet"
)

const (
	maxColumns    = 130 // a minute each
	maxNeighbours = 300
)

func (x *Inquiry) readGraphs(ctx context.Context) {
	x.mu.Lock()
	period, isTroubled := x.report.Period, x.isTroubled
	x.mu.Unlock()
	until := slices.MinFunc([]time.Time{period.Until, graphs.LatestMinute(x.Now)}, time.Time.Compare)

	nodes, neighbours := x.listSwiftHosts(), x.listNeighbours()
	targets := slices.Concat(x.Parts, nodes)
	for _, c := range neighbours[:min(len(neighbours), maxNeighbours)] {
		targets = append(targets, c.Target())
	}
	a, err := x.Graphs.Read(ctx, graphs.TargetsOf(x.Fleet, x.State, targets), series.NewRange(period.From, until, x.Now, maxColumns))
	if isTroubled && period.Until.Equal(x.Now) { // without trouble, one reading would only add noise
		a = withPresent(a, x.measurePresent(), x.Now)
	}
	moves, steady := compareGraphs(a, period.Start)

	var outliers []graphs.Rank
	if err == nil && nodes != nil && until.After(period.Start) {
		outliers, err = x.rankDisks(ctx, nodes, series.NewRange(period.Start, until, x.Now, maxColumns))
	}

	x.update(func(r *Report) {
		r.Moves = moves
		r.Steady = steady
		r.Columns = a.Range
		r.Outliers = outliers
		r.finish(partGraphs, err)
		if a.IsPartial {
			r.Unread = append(r.Unread, "graphs: "+cmp.Or(strings.Join(a.Notes, "; "), "a source did not answer"))
		} else if err == nil {
			r.noteUncompared(x.Question)
		}
		if len(neighbours) > maxNeighbours {
			r.Unread = append(r.Unread, fmt.Sprintf("the graphs of %d of the %d containers on its hosts", len(neighbours)-maxNeighbours, len(neighbours)))
		}
	})
}

// noteUncompared names what has no graph with numbers from both times. That is expected of a new container.
func (r *Report) noteUncompared(q Question) {
	isCompared := map[string]bool{}
	for _, g := range r.Steady {
		isCompared[g.Subject] = true
	}
	for _, m := range r.Moves {
		isCompared[m.Subject] = true
	}

	var names []string
	for _, t := range q.Parts {
		own := graphs.TargetsOf(q.Fleet, q.State, []fleet.Target{t})
		isMissing := own != nil && !slices.ContainsFunc(own, func(g graphs.Target) bool { return isCompared[g.Subject] })
		if isMissing && (t.Kind != fleet.KindContainer || q.isOwn(t, "") || q.hasRunSince(t, r.From)) {
			names = append(names, timeline.Names([]fleet.Target{t}))
		}
	}
	if names != nil {
		r.Unread = append(r.Unread, "graphs of "+human.Some(names)+": no numbers from both times; serve or a console records them")
	}
}

func (q Question) hasRunSince(t fleet.Target, since time.Time) bool {
	return slices.ContainsFunc(q.listContainers(t.Scope), func(c *docker.Container) bool {
		return c.Name == t.Name && c.State == docker.Running && c.Created.Before(since)
	})
}

// measurePresent returns the latest readings, which the record gets only once their minute has ended.
func (q Question) measurePresent() map[series.Key]float64 {
	present := map[series.Key]float64{}
	for _, s := range graphs.ListGauges(q.Fleet, q.State, q.Clusters, q.Now) {
		present[s.Key] = s.Value
	}
	for _, s := range q.Services {
		for _, p := range s.Proxies {
			for _, colour := range []fleet.Colour{fleet.Blue, fleet.Green} {
				if p.Err == nil && p.Rates != nil && p.Rates.Rate(colour).Known {
					present[series.Key{Subject: timeline.Subject(s.Target()), Metric: series.ServiceErrors, Part: p.Name}] += p.Rates.Rate(colour).Errors
				}
			}
		}
	}
	return present
}

// withPresent extends the graphs to the present minute.
func withPresent(a graphs.Answer, present map[series.Key]float64, now time.Time) graphs.Answer {
	if a.Step != time.Minute || now.Before(a.Until()) {
		return a
	}

	added := 1 + int(now.Sub(a.Until())/a.Step)
	a.Columns += added
	for _, g := range a.Graphs {
		for i, s := range g.Parts {
			values := series.Gaps(added)
			if value, isRead := present[s.Key]; isRead {
				values[added-1] = value
			}
			g.Parts[i].Mean = slices.Concat(s.Mean, values)
			g.Parts[i].Peak = slices.Concat(s.Peak, values)
		}
	}
	return a
}

// listNeighbours returns the containers on its hosts, since one of them may take what the subject needs.
func (q Question) listNeighbours() (all []*docker.Container) {
	for _, e := range q.Fleet.Engines {
		if q.isNeeded(e.Target()) {
			all = append(all, q.listContainers(e.Name)...)
		}
	}
	return all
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
