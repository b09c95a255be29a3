package demo

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	tea "charm.land/bubbletea/v2"

	"ringside/actions"
	"ringside/backends/fleet"
	"ringside/views/console/tour"
)

// player runs a script. After the first error every method does nothing, so scripts need no
// error handling.
type player struct {
	*stage
	ctx     context.Context
	caption tour.Caption
	readBy  time.Time // when an audience has read the caption
	err     error
}

const (
	patience  = 10 * time.Minute // timeout per condition; the machine may be very busy
	pollEvery = 100 * time.Millisecond
	keystroke = 120 * time.Millisecond
)

func (p *player) say(key, text string) {
	if p.rest(time.Until(p.readBy)); p.err == nil {
		p.caption.Key, p.caption.Text = key, text
		p.Console.Say(p.caption)
		p.readBy = time.Now().Add(p.readingTime())
	}
}

// readingTime allows for 200 words a minute, and a look at the screen.
func (p *player) readingTime() time.Duration {
	return time.Second + time.Duration(len(strings.Fields(p.caption.Text)))*300*time.Millisecond
}

// pause waits for the presenter. Without one, it gives the audience time to read.
func (p *player) pause() {
	if p.err != nil {
		return
	}
	var limit <-chan time.Time
	if p.unattended {
		limit = time.After(p.readingTime())
	}

	select {
	case <-p.Console.AwaitSpace():
	case <-limit:
	case <-p.ctx.Done():
		p.err = p.ctx.Err()
	}
	p.Console.Say(p.caption)
	p.readBy = time.Time{}
}

func (p *player) send(msg tea.Msg) {
	if p.err == nil {
		p.Console.Send(msg)
	}
}

func (p *player) rest(d time.Duration) {
	if p.err != nil {
		return
	}
	select {
	case <-p.ctx.Done():
		p.err = p.ctx.Err()
	case <-time.After(d):
	}
}

// press types text, one key at a time.
func (p *player) press(text string) {
	for _, r := range text {
		p.send(tea.KeyPressMsg{Code: r, Text: string(r)})
		p.rest(keystroke)
	}
}

func (p *player) enter() { p.send(tea.KeyPressMsg{Code: tea.KeyEnter}) }

// wait polls until ok is true.
func (p *player) wait(what string, ok func() bool) {
	for end := time.Now().Add(patience); p.err == nil && !ok(); p.rest(pollEvery) {
		if time.Now().After(end) {
			p.err = fmt.Errorf("gave up waiting for %s", what)
		}
	}
}

// until waits until the console's display satisfies ok, and returns that display.
func (p *player) until(what string, ok func(tour.Sight) bool) (s tour.Sight) {
	p.wait(what, func() bool {
		if s, p.err = p.Console.Look(p.ctx); p.err == nil {
			p.err = s.Err
		}
		return p.err != nil || ok(s)
	})
	return s
}

// replanAfter is how long a plan may be other than the script expects, before it is made again.
const replanAfter = 4 * time.Second

// awaitPlan waits for a plan that is ready to be confirmed, and as the script expects. On a busy
// machine a reading may time out, which rightly changes the plan. The fleet is then read again.
func (p *player) awaitPlan(isExpected func(tour.Sight) bool) *actions.Plan {
	var s tour.Sight
	allowed := replanAfter
	since := time.Now()

	p.wait("the plan", func() bool {
		s, p.err = p.Console.Look(p.ctx)
		switch {
		case p.err != nil, s.Plan != nil && isExpected(s):
			return true
		case errors.Is(s.Err, actions.ErrNothingToDo):
			p.err = s.Err
		case s.Plan == nil && s.Err == nil: // it is being made
			since = time.Now()
		case time.Since(since) > allowed:
			p.Console.Refresh()
			p.rest(allowed / 2)
			p.Console.PlanAgain()
			allowed += replanAfter
			since = time.Now()
		}
		return false
	})
	return s.Plan
}

func isUnblocked(s tour.Sight) bool { return !s.Plan.Blocked() }

// startAttempts is how often a scene confirms a plan whose start is refused for a late reading.
const startAttempts = 5

// confirm gives viewers time to read the plan, then confirms it and returns the ID of its
// run.
func (p *player) confirm() (run string) {
	plan := p.awaitPlan(isUnblocked)
	p.pause()

	for attempt := 1; p.err == nil; attempt++ {
		if run = p.start(plan); run != "" || attempt == startAttempts {
			break
		}
		if p.err = p.ctx.Err(); p.err == nil {
			p.Console.PlanAgain()
			plan = p.awaitPlan(isUnblocked)
		}
	}
	return run
}

// lateStart is how long a skipped scene waits for the run that it has confirmed.
const lateStart = 15 * time.Second

func (p *player) start(plan *actions.Plan) (run string) {
	before := p.Runner.Live()
	p.press(map[actions.ConfirmKind]string{actions.TypeOut: plan.Confirm.Word, actions.Yes: "yes"}[plan.Confirm.Kind])
	if p.enter(); p.err != nil {
		return ""
	}

	hasStarted := func() bool {
		for _, r := range p.Runner.Live() {
			if r.Kind == plan.Kind && !slices.ContainsFunc(before, func(b actions.RunRecord) bool { return b.ID == r.ID }) {
				run = r.ID
			}
		}
		return run != ""
	}
	p.until("the run to start", func(tour.Sight) bool { return hasStarted() })

	if p.ctx.Err() != nil { // a skip does not take the confirmation back
		ctx, cancel := context.WithTimeout(context.Background(), lateStart)
		defer cancel()
		(&player{ctx: ctx}).wait("the run to start", hasStarted)
	}
	p.left.run = run
	return run
}

// follow waits until the console shows that a run has ended as the script expects.
func (p *player) follow(run string, want actions.Status) {
	p.until("the run to end", func(s tour.Sight) bool {
		i := slices.IndexFunc(s.Runs, func(r actions.RunRecord) bool { return r.ID == run && r.Status.Final() })
		if i >= 0 && s.Runs[i].Status != want {
			p.err = fmt.Errorf("%s: %s %s", s.Runs[i].Title, s.Runs[i].Status, s.Runs[i].Error)
		}
		return i >= 0
	})
}

// idle waits until no run is working on the target.
func (p *player) idle(t fleet.Target) {
	p.wait("the run on "+t.Name+" to end", func() bool {
		return !slices.ContainsFunc(p.Runner.Live(), func(r actions.RunRecord) bool {
			return !r.Status.Final() && slices.ContainsFunc(r.Targets, func(x fleet.Target) bool { return x.Key() == t.Key() })
		})
	})
}

// backstage runs an action without showing it, and waits for it to finish.
func (p *player) backstage(action string, t fleet.Target, args actions.Args) {
	for attempt := 1; p.err == nil; attempt++ {
		err := p.startBackstage(action, t, args)
		if err == nil || errors.Is(err, actions.ErrNothingToDo) {
			break
		}
		if attempt == startAttempts {
			p.err = err
		}
		p.Console.Refresh()
		p.rest(time.Duration(attempt) * replanAfter)
	}
	p.idle(t)
}

func (p *player) startBackstage(action string, t fleet.Target, args actions.Args) error {
	ctx, cancel := context.WithTimeout(p.ctx, patience)
	defer cancel()
	plan, err := p.Registry.Build(ctx, p.Env, action, []fleet.Target{t}, args)
	if err == nil {
		plan.ID = cmp.Or(plan.ID, actions.NewID(p.Env.Now()))
		p.own.Store(plan.ID, true)
		_, err = p.Runner.Start(ctx, plan, actions.Approval{Confirmed: true, Reason: "demo: resetting the fleet"})
	}
	return err
}
