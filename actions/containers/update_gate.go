package containers

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"sync"
	"time"

	"ringside/actions"
	"ringside/actions/running/health"
	"ringside/actions/running/runner"
	"ringside/backends/base/human"
	"ringside/backends/base/retry"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/sitecheck"
)

const keyGate = "gate"

// noteLimit bounds the reading of what works before a group is stopped.
const noteLimit = 2 * time.Minute

// groupGate judges a group of containers by what its users get, against a reading from just before the
// group's turn. That reading is stored for a run that is cut short. After a pause, the runner's own
// comparison judges, for the person who is there.
type groupGate struct {
	env        *actions.Env
	engines    Engines
	e          *docker.Engine // nil if the fleet has lost it
	p          *actions.Plan
	name       string
	members    []member
	recreates  []recreating
	neighbours *following

	before      []actions.Place
	listeners   map[string]listeners   // by container
	pages       map[string][]askedPage // likewise
	newWorked   bool                   // when a requested rollback began
	isReturning bool                   // to the new image
}

func newGroupGate(env *actions.Env, engines Engines, p *actions.Plan, name string, members []member) *groupGate {
	e, _ := engines.Engine(members[0].target().Scope)
	return &groupGate{env: env, engines: engines, e: e, p: p, name: name, members: members, neighbours: newGroupFollowing()}
}

// addTo completes the steps of the group's members.
func (g *groupGate) addTo(s *phases, recreates []recreating) {
	g.recreates = recreates
	firstStop := slices.IndexFunc(s.stop, func(step actions.Step) bool { return step.Key == "stop" })
	isGated := firstStop >= 0 && len(recreates) > 0 && !slices.ContainsFunc(recreates, func(x recreating) bool { return !x.Gated })

	g.neighbours.isGated = isGated
	g.neighbours.addTo(s, g.p, g.name)
	if !isGated {
		return
	}

	g.noteBefore(&s.create[0])
	g.judgeRequestedRollback(s.start, &s.stop[firstStop])
	s.start = append(s.start, g.step())

	if g.p.Recoveries == nil {
		g.p.Recoveries = map[string]actions.Recovery{}
	}
	g.p.Recoveries[g.name] = g.recover
}

func (g *groupGate) noteBefore(first *actions.Step) {
	hasTested := slices.ContainsFunc(g.recreates, func(x recreating) bool { return x.ProxiesLoad })
	if hasTested {
		first.Requires = append(first.Requires, g.proxiesStillLoad())
	}

	do := first.Do
	first.Timeout = actions.DefaultStepTimeout + noteLimit
	first.ShowsWithin = actions.DefaultStepTimeout
	first.Do = func(ctx context.Context, pr actions.Progress) error {
		limited, cancel := context.WithTimeout(ctx, noteLimit)
		defer cancel()

		g.before = g.placesWith("")
		g.env.Comparer.Note(limited, g.env, g.asPlan(), g.before)
		g.noteListeners(limited)
		g.notePages(limited)

		if text, err := json.Marshal(gateReading{g.before[0].Before, g.listeners, g.pages}); err == nil {
			pr.Note(actions.Notes{runner.NoteReading: {string(text)}})
		}
		return do(ctx, pr)
	}
}

func (g *groupGate) placesWith(before string) []actions.Place {
	return []actions.Place{{Target: fleet.Target{Kind: fleet.KindEngine, Name: g.members[0].target().Scope}, Steps: []int{0}, Before: before}}
}

// gateReading is what worked before a group's turn. It is stored.
type gateReading struct {
	Before    string                 `json:"before"`
	Listeners map[string]listeners   `json:"listeners"`
	Pages     map[string][]askedPage `json:"pages"`
}

// recallBefore takes the reading of an execution that was cut short in the middle of this group.
func (g *groupGate) recallBefore() {
	run := g.p.Origin
	wasCutShort := run != nil && run.Unfinished() && run.Paused() == nil
	if g.before != nil || g.p.Undo || !wasCutShort {
		return
	}

	var text string
	var hasPassed bool
	for _, s := range run.Steps {
		if !stepsOf(g.members)(actions.Step{Target: s.Target}) {
			continue
		}
		text = cmp.Or(text, strings.Join(s.Notes[runner.NoteReading], ""))
		if s.Key == keyGate {
			hasPassed = s.Status == actions.Succeeded
		}
	}

	var was gateReading
	if !hasPassed && json.Unmarshal([]byte(text), &was) == nil {
		g.before = g.placesWith(was.Before)
		g.listeners = was.Listeners
		g.pages = was.Pages
	}
}

// turnStep asks the containers of one turn themselves, since a site may answer from their replicas.
func (g *groupGate) turnStep(members []member, own []recreating) actions.Step {
	last := own[len(own)-1]
	step := checkStep(keyGate, "check that "+last.Old.Name+" answers, before the next one stops", func(ctx context.Context, pr actions.Progress) error {
		g.recallBefore()
		part := *g
		part.members = members
		part.recreates = own

		// If it cannot be asked, the site is, until each replica may have had a request.
		rounds := members[0].Replicas + 1
		if g.pages[last.Old.Name] != nil || g.hasPassedTurn(last.Old) {
			part.before = nil
			rounds = 1
		}

		waiting := sync.OnceFunc(func() { pr.Log("it does not answer as before; waiting while it may still be starting") })
		_, err := part.awaitUsers(ctx, rounds, waiting)
		part.keepLogAfter(ctx, err)
		return err
	})
	step.Target = last.Old
	step.Together = g.name
	step.Timeout = (&groupGate{recreates: own}).startLimit()
	return blamingImage(step, g.e)
}

// hasPassedTurn reports whether a resume only repeats a check. A later turn may have stopped its containers by then.
func (g *groupGate) hasPassedTurn(t fleet.Target) bool {
	return hasSucceeded(g.p, keyGate, t) && hasSucceeded(g.p, "start", t)
}

// asPlan returns what the Comparer needs to know of the group. Each such plan has its own budget of requests.
// Its effect is only a change, so that a container which did not work before need not work afterwards.
func (g *groupGate) asPlan() *actions.Plan {
	step := actions.Step{Target: g.members[0].target()}
	for _, m := range g.members {
		step.Effects = append(step.Effects, actions.Changes.On(m.target())...)
	}
	return &actions.Plan{ID: g.p.ID, Kind: g.p.Kind, Steps: []actions.Step{step}, Compare: &actions.Comparing{FindsSupervised: true}}
}

func (g *groupGate) startLimit() (limit time.Duration) {
	for _, x := range g.recreates {
		limit = max(limit, health.StartLimit(x.StartPeriod))
	}
	return limit
}

func (g *groupGate) step() actions.Step {
	last := g.recreates[len(g.recreates)-1].Old
	step := checkStep(keyGate, "check that the sites and ports around "+last.Name+" still answer", func(ctx context.Context, pr actions.Progress) error {
		if g.isReturning && g.neighbours.fronts != nil {
			_ = g.neighbours.follow(ctx, pr, g.p) // the sites show whether that was needed
		}
		result, err := g.awaitUsers(ctx, 1, sync.OnceFunc(func() { pr.Log("not all of them answer yet; waiting while it may still be starting") }))
		g.tellUnasked(ctx, pr, result)
		g.keepLogAfter(ctx, err)
		return err
	})
	step.Target = last
	step.Together = g.name
	step.Timeout = g.startLimit()
	return blamingImage(step, g.e)
}

// memberError is a loss that one container has shown itself.
type memberError struct{ name, how string }

func (e memberError) Error() string { return e.name + " " + e.how }

// keepLogAfter saves the log of the container at fault, if a failure tells which that is.
func (g *groupGate) keepLogAfter(ctx context.Context, failure error) {
	if lost, isKnown := errors.AsType[memberError](failure); isKnown {
		g.e.KeepLog(ctx, lost.name, lost.name)
	} else if failure != nil && len(g.recreates) == 1 {
		name := g.recreates[0].Old.Name
		g.e.KeepLog(ctx, name, "the new "+name)
	}
}

// tellUnasked adds to the verdict the applications of which the gate has seen no page.
func (g *groupGate) tellUnasked(ctx context.Context, pr actions.Progress, result actions.Comparison) {
	var names, behindPath, replicas, lines []string
	for _, x := range g.recreates {
		hasAnswered := x.WasHealthy || g.pages[x.Old.Name] != nil
		if g.before == nil || !x.Running || hasAnswered {
			continue
		}
		hasEvidence := g.listeners[x.Old.Name] != nil || result.Asked != nil
		switch {
		case x.Fronts != nil && !hasEvidence, result.Asked == nil && g.isPublishedApplication(ctx, x.Old.Name):
			names = append(names, x.Old.String())
		case result.Asked != nil && g.isBehindPath(ctx, x.Old.Name):
			behindPath = append(behindPath, x.Old.String())
		case result.Asked != nil && g.listeners[x.Old.Name] != nil && g.isReplica(x.Old):
			replicas = append(replicas, x.Old.String())
		}
	}

	if behindPath != nil {
		lines = append(lines, "Not checked: the pages of "+human.Few(behindPath, 3)+" under a URL path, unless a page is listed as an endpoint; add a health check.")
	}
	if replicas != nil {
		lines = append(lines, "Not checked: each of "+fleet.Fold(replicas)+" separately (only their shared site was checked); add a health check.")
	}
	if names != nil {
		lines = append(lines, "Not checked: whether "+human.Few(names, 3)+" answers; give it a health check, or list its site as an endpoint.")
	}
	if lines != nil {
		pr.Note(actions.Notes{actions.NoteVerdict: lines})
	}
}

func (g *groupGate) isReplica(t fleet.Target) bool {
	return slices.ContainsFunc(g.members, func(m member) bool { return m.target() == t && m.Replicas > 0 })
}

// awaitUsers returns once everything answers as before for some rounds in a row, or no container can
// still be starting. Its error is no *actions.BrokenError, which would pause the run.
func (g *groupGate) awaitUsers(ctx context.Context, rounds int, waiting func()) (last actions.Comparison, failure error) {
	g.recallBefore()
	lives := map[string]*startingLife{}
	for g.mayBeStarting(ctx, lives); ; waiting() {
		now, err := g.compare(ctx, last)
		for round := 1; round < rounds && err == nil; round++ {
			now, err = g.compare(ctx, now)
		}
		if ctx.Err() != nil {
			return last, cmp.Or(failure, ctx.Err())
		}

		last, failure = now, err
		if failure == nil || !g.mayBeStarting(ctx, lives) || g.hasEnded(ctx, now) || !retry.Rest(ctx, sitecheck.MinInterval, nil) {
			return last, failure
		}
	}
}

// compare keeps an earlier loss that could not be asked about again.
func (g *groupGate) compare(ctx context.Context, earlier actions.Comparison) (now actions.Comparison, _ error) {
	if g.before != nil {
		for _, result := range g.env.Comparer.Compare(ctx, g.env, g.asPlan(), g.before, actions.Consent{}) {
			now = result
		}
	}
	for _, f := range earlier.Lost {
		if slices.ContainsFunc(now.Uncompared, func(what string) bool { return strings.HasPrefix(what, f.Affects[0]+",") }) {
			now = earlier
		}
	}

	if broken := now.Err(); broken != nil {
		return now, errors.New(broken.Error())
	}
	if err := g.compareListeners(ctx); err != nil {
		return now, err
	}
	return now, g.comparePages(ctx)
}

// startingLife is a container that the gate waits for.
type startingLife struct {
	health.Patience
	restarts int
}

// mayBeStarting reports whether none of the replaced containers has crashed, and one still has time.
func (g *groupGate) mayBeStarting(ctx context.Context, lives map[string]*startingLife) (hasTime bool) {
	for _, x := range g.recreates {
		if !x.Running || x.Job {
			continue
		}
		c, err := g.e.Get(ctx, x.Old.Name)
		if err != nil || c.State != docker.Running {
			return false
		}

		if lives[c.ID] == nil {
			lives[c.ID] = &startingLife{restarts: c.Restarts}
		}
		if c.Restarts > lives[c.ID].restarts {
			return false
		}
		hasTime = lives[c.ID].HasTime(ctx, g.e, c) || hasTime
	}
	return hasTime
}

// hasEnded reports whether a lost container is one that no waiting brings back.
func (g *groupGate) hasEnded(ctx context.Context, result actions.Comparison) bool {
	return slices.ContainsFunc(result.Lost, func(f actions.Finding) bool {
		name := health.LostContainer(f)
		if name == "" {
			return false
		}
		c, err := g.e.Get(ctx, name)
		return docker.IsNotFound(err) || (err == nil && !lives(c))
	})
}
