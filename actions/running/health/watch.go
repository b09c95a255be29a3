package health

import (
	"cmp"
	"time"

	"ringside/actions"
	"ringside/backends/fleet"
	"ringside/backends/webserver"
)

// placeWatch follows one place after a wave, reading by reading.
type placeWatch struct {
	want    *expectation
	history *history
	latest  judgement

	// These add to a reading what is too costly to ask each time.
	prober   prober
	logs     logWatch
	services servicePages

	// For excuseRefusals.
	countsAtRefusal map[string]webserver.BalancedServer // by the name of the server's component
	askedFromFront  map[string]int                      // by key: the requests that have failed in a row

	clients []*placeWatch // they are judged once the place itself has passed
}

func newPlaceWatch(want *expectation, budget *requestBudget) *placeWatch {
	past := &history{began: time.Now(), lives: map[string]*life{}}
	return &placeWatch{
		want:    want,
		history: past,
		prober:  prober{want: want, history: past, budget: budget, results: map[string]*probeResult{}},
		logs:    logWatch{want: want, history: past},

		countsAtRefusal: map[string]webserver.BalancedServer{},
		askedFromFront:  map[string]int{},
	}
}

func (w *placeWatch) judge(now snapshot) {
	w.latest = judgeReading(now, w.want, w.history, w.prober.needsMoreAnswers)
}

func (c Comparer) newWatch(p *actions.Plan, place fleet.Target, before snapshot) *placeWatch {
	want := &expectation{Comparing: *p.Compare, place: place, before: before, isRollback: p.Undo}
	if p.Recoveries != nil { // a resumed update has no other judge
		want.FindsSupervised = true
		want.followsGates = !p.Undo
	}
	if c.LongestSettle > 0 {
		want.Settle = min(want.Settle, c.LongestSettle)
	}
	return newPlaceWatch(want, cmp.Or(c.Memory, &Memory{}).budgetFor(place, p))
}

func (c Comparer) newWatches(p *actions.Plan, places []actions.Place) (watches []*placeWatch) {
	for _, place := range places {
		w := c.newWatch(p, place.Target, decodeSnapshot(place.Before))
		w.want.addSteps(p, place)
		watches = append(watches, w)
	}

	addDelegatedStops(p, watches)
	c.addClientWatches(p, watches)
	return watches
}

// addDelegatedStops tells each host of the units that the steps of other hosts stop there.
func addDelegatedStops(p *actions.Plan, watches []*placeWatch) {
	if len(watches) == 0 || p.Undo {
		return
	}

	for i := range p.Steps {
		for _, e := range p.Steps[i].Effects {
			isUnitElsewhere := e.Target.Kind == fleet.KindUnit && e.Target.Scope != p.Steps[i].Target.Name
			if !isUnitElsewhere || !leavesDown(e) {
				continue
			}
			for _, w := range watches {
				if w.want.place.Name == e.Target.Scope {
					w.want.effects = append(w.want.effects, e)
				}
			}
		}
	}
}
