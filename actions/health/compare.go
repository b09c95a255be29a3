// Package health finds what a wave of a run has broken. It notes what works on the wave's hosts and
// engines and in what depends on them, and afterwards watches that until it has settled.
package health

import (
	"context"
	"encoding/json"
	"slices"
	"strings"
	"sync"
	"time"

	"ringside/actions"
	"ringside/backends/base/retry"
	"ringside/backends/base/safe"
	"ringside/backends/base/sanitize"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/ssh/survey"
	"ringside/backends/watch"
)

// Comparer implements actions.Comparer.
type Comparer struct {
	Hosts   *survey.Source
	Engines *docker.Set

	// ReadCarried, if set, reads the services and the parts of Swift on hosts and containers.
	ReadCarried func(context.Context, []fleet.Target) *watch.State

	LongestSettle time.Duration // overrides a plan's longer one, if set
}

// Note implements actions.Comparer.
func (c Comparer) Note(ctx context.Context, env *actions.Env, p *actions.Plan, places []actions.Place) {
	for i, s := range c.readAll(ctx, env, p, newWatches(p, places), false) {
		text, _ := json.Marshal(s) // it has only plain values
		places[i].Before = string(text)
	}
}

// Glance implements actions.Comparer.
func (c Comparer) Glance(ctx context.Context, env *actions.Env, p *actions.Plan, places []actions.Place) (results []actions.Comparison) {
	watches := c.resumeWatches(p, places)
	for i, now := range c.readAll(ctx, env, p, watches, true) {
		w := watches[i]
		w.glancing = true
		w.judge(now)
		results = append(results, w.result())
	}
	return results
}

// Compare implements actions.Comparer.
func (c Comparer) Compare(ctx context.Context, env *actions.Env, p *actions.Plan, places []actions.Place, consent actions.Consent) (results []actions.Comparison) {
	watches := c.resumeWatches(p, places)
	open := slices.Clone(watches)
	for began, first := time.Now(), true; ; first = false {
		snapshots := c.readAll(ctx, env, p, open, first)
		others := sync.OnceValue(func() colleagues { return readColleagues(ctx, env, p, watches) })
		for i, w := range open {
			w.consent, w.others = consent, others
			w.judge(snapshots[i])
		}

		open = slices.DeleteFunc(open, func(w *placeWatch) bool { return w.decided })
		if len(open) == 0 {
			break
		}
		pause := max(min(time.Second, open[0].Settle), 100*time.Millisecond, time.Since(began)/10)
		if retry.Sleep(ctx, pause) != nil {
			return nil
		}
	}

	results = make([]actions.Comparison, len(watches))
	var wg safe.Group
	for i, w := range watches {
		results[i] = w.result()
		wg.Go("read logs on "+w.place.Name, func() { results[i].Report = c.report(ctx, w) })
	}
	wg.Wait()
	return results
}

func newWatches(p *actions.Plan, places []actions.Place) (watches []*placeWatch) {
	for _, place := range places {
		w := &placeWatch{Comparing: *p.Compare, place: place.Target, began: time.Now(), lives: map[string]*life{}}
		for _, i := range place.Steps {
			w.effects = append(w.effects, p.Steps[i].Effects...)
		}
		watches = append(watches, w)
	}
	return watches
}

func (c Comparer) resumeWatches(p *actions.Plan, places []actions.Place) []*placeWatch {
	watches := newWatches(p, places)
	for i, w := range watches {
		if c.LongestSettle > 0 {
			w.Settle = min(w.Settle, c.LongestSettle)
		}
		if json.Unmarshal([]byte(places[i].Before), &w.before) != nil {
			w.before = snapshot{Unknown: []string{"what worked before, since its record is damaged"}}
		}
	}
	return watches
}

// readAll reads the places side by side.
func (c Comparer) readAll(ctx context.Context, env *actions.Env, p *actions.Plan, watches []*placeWatch, newLogin bool) []snapshot {
	snapshots := make([]snapshot, len(watches))
	var wg safe.Group
	for i, w := range watches {
		snapshots[i] = snapshot{At: time.Now(), Things: map[string]thing{}}
		wg.Go("read "+w.place.Name, func() {
			if w.place.Kind == fleet.KindHost {
				c.readHost(ctx, env.Fleet, w.place.Name, survey.Detail{Containers: true, NewLogin: newLogin || w.silent}, &snapshots[i])
			} else {
				c.readEngines(ctx, env.Fleet, w, &snapshots[i])
			}
		})
	}
	dependents := c.readDependents(ctx, env, p, watches)
	wg.Wait()

	for i, w := range watches {
		dependents.addTo(&snapshots[i], w)
	}
	return snapshots
}

// Limits on the logs in a report.
const (
	logLines   = 5
	logsShown  = 3
	logTimeout = 10 * time.Second
)

// report names the losses, the first few with their last log lines.
func (c Comparer) report(ctx context.Context, w *placeWatch) (lines []string) {
	ctx, cancel := context.WithTimeout(ctx, logTimeout)
	defer cancel()

	for i, t := range w.lost {
		lines = append(lines, w.findingOf(t).Line())
		if i >= logsShown {
			continue
		}

		log, err := c.lastLines(ctx, w.place, t)
		if err != nil {
			log = []string{"its log cannot be read: " + fleet.Reason(err)}
		}
		for _, line := range log[max(0, len(log)-logLines):] {
			lines = append(lines, "  | "+sanitize.Line(strings.ToValidUTF8(line[:min(len(line), 300)], "")))
		}
	}
	return lines
}

func (c Comparer) lastLines(ctx context.Context, place fleet.Target, t thing) (lines []string, err error) {
	switch {
	case t.Kind == kindContainer && t.Engine != "":
		e, _ := c.Engines.Engine(t.Engine)
		log, err := e.LastLog(ctx, t.ID, logLines, 8<<10)
		for _, l := range log {
			lines = append(lines, l.Text)
		}
		return lines, err
	case t.Kind == kindContainer && t.ID != "":
		return c.Hosts.Host(place.Name).ContainerLog(ctx, t.ID, logLines)
	case t.Journal != "":
		lines, _, err = c.Hosts.Host(place.Name).Journal(ctx, survey.JournalQuery{Unit: t.Journal, Lines: logLines, Bare: true})
	}
	return lines, err
}
