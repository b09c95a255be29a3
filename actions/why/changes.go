package why

import (
	"cmp"
	"context"
	"slices"
	"time"

	"ringside/actions"
	"ringside/actions/monitoring/watcher"
	"ringside/actions/store/timeline"
	"ringside/backends/base/safe"
	"ringside/backends/fleet"
	"ringside/backends/logs"
	"ringside/backends/webserver"
)

// Change is a run, or something that has happened without one.
type Change struct {
	At     time.Time
	Text   string
	By     string
	Result string // of a run that has ended
	Run    string // "" if Ringside did not make it

	ended time.Time
}

// neighboursMatter is how long before the period a change of another container on the same host is listed.
const neighboursMatter = 10 * time.Minute

// listChanges takes events with the oldest first.
func (q Question) listChanges(events []timeline.Event, p logs.Period) (all []Change) {
	started := map[string]int{}
	for _, e := range events {
		if i, hasStarted := started[e.Run]; hasStarted && e.Kind == timeline.Run && e.Verb == timeline.Ended {
			all[i].Result = e.Value
			all[i].ended = e.At
		}
		isInPeriod := !e.At.Before(p.From) && !e.At.After(p.Until)
		concerns := q.isNeededOrNeighbour
		if e.At.Before(p.Start.Add(-neighboursMatter)) {
			concerns = q.isNeeded
		}
		if !isInPeriod || !slices.ContainsFunc(e.Targets, concerns) {
			continue
		}

		switch {
		case e.Kind == timeline.Run && e.Verb != timeline.Ended && !watcher.OnlyLooks(e.Detail):
			started[e.Run] = len(all)
			all = append(all, Change{At: e.At, Text: e.Says(), By: e.By, Run: e.Run})
		case e.Kind == timeline.Change:
			all = append(all, Change{At: e.At, Text: timeline.Names(e.Targets) + ": " + e.Says()})
		}
	}
	return all
}

// isNeededOrNeighbour adds the containers on its hosts, which may take their memory or their ports.
func (q Question) isNeededOrNeighbour(t fleet.Target) bool {
	return q.isNeeded(t) || (t.Kind == fleet.KindContainer && q.isNeeded(fleet.Target{Kind: fleet.KindEngine, Name: t.Scope}))
}

// mergeChanges adds the reloads from outside the times of runs, since a swap reloads its proxy. It returns the last
// change before the trouble began first, then those since, and then the earlier ones, each from the newest.
func mergeChanges(recorded, reloads []Change, began time.Time) []Change {
	const slack = 2 * time.Second // between the clocks

	all := slices.Clone(recorded)
	for _, reload := range reloads {
		isByRun := slices.ContainsFunc(recorded, func(c Change) bool {
			return c.Run != "" && reload.At.After(c.At.Add(-slack)) && reload.At.Before(cmp.Or(c.ended, c.At.Add(time.Minute)).Add(slack))
		})
		if !isByRun {
			all = append(all, reload)
		}
	}

	slices.SortStableFunc(all, func(a, b Change) int { return b.At.Compare(a.At) })
	if last := slices.IndexFunc(all, func(c Change) bool { return c.At.Before(began.Add(slack)) }); last > 0 {
		all = slices.Concat(all[last:last+1], all[:last], all[last+1:])
	}
	return all
}

// readReloads asks the hosts among the parts. One without SSH is a gap of the logs already.
func (x *Inquiry) readReloads(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, readLimit)
	defer cancel()

	safe.Each("ask for nginx's last reload", x.listParts(fleet.KindHost), actions.DefaultParallel, func(_ int, host fleet.Target) {
		shell, hasLogin := x.Searcher.SSH.Host(host.Name)
		if !hasLogin {
			return
		}
		load, err := webserver.FindNginxLoad(ctx, shell)
		x.update(func(r *Report) {
			r.noteUnread("the processes of "+host.Name, err)
			if load == nil {
				return
			}

			c := Change{At: time.Now().Add(-load.Ago), Text: host.Name + ": nginx started"}
			if load.IsReload {
				c.Text = host.Name + ": nginx reloaded"
			}
			if c.At.After(r.From) && c.At.Before(r.Until) {
				x.reloads = append(x.reloads, c)
			}
		})
	})
}
