package bmc

import (
	"context"
	"math/rand/v2"
	"sync"
	"time"

	"ringside/backends/base/bound"
	"ringside/backends/base/retry"
	"ringside/backends/base/safe"
	"ringside/backends/bmc/bmcstate"
	"ringside/backends/fleet"
)

// Poll intervals. A BMC that handles frequent polls briefly may not sustain them: some
// crash when polled every few seconds for days.
const (
	restMin     = 10 * time.Second // between polls of a healthy BMC
	restMax     = 15 * time.Second
	busyRest    = 2 * time.Second // while a power change is expected
	busyFor     = time.Minute
	refreshRest = time.Second            // minimum gap, however often Refresh is called
	watchGrace  = 250 * time.Millisecond // like grace, but long enough for a login on a busy machine
	startSpread = 500 * time.Millisecond // window over which a fleet's first polls are spread
)

// backoffs holds the retry delays for each kind of failure.
var backoffs = map[bmcstate.Trouble]retry.Backoff{
	bmcstate.Silent:        {Min: 10 * time.Second, Max: 3 * time.Minute},
	bmcstate.Refused:       {Min: 10 * time.Second, Max: 2 * time.Minute},
	bmcstate.WrongPassword: {Min: 30 * time.Second, Max: 2 * time.Minute}, // only looks for a new secret; see loginGate
	bmcstate.SessionsFull:  {Min: time.Minute, Max: 5 * time.Minute},      // sessions take a minute or more to expire
	bmcstate.NoSecret:      {Min: 30 * time.Second, Max: 5 * time.Minute},
	bmcstate.BadTLS:        {Min: time.Minute, Max: 10 * time.Minute},
	bmcstate.Booting:       {Min: 5 * time.Second, Max: 30 * time.Second},
	bmcstate.Unsupported:   {Min: time.Minute, Max: 10 * time.Minute},
	bmcstate.Rejected:      {Min: 10 * time.Second, Max: 2 * time.Minute},
	bmcstate.Other:         {Min: 10 * time.Second, Max: 2 * time.Minute},
}

// Watch polls the BMC at a rate it can sustain, and reports *Facts or errors under Name
// until ctx is done.
func (c *Controller) Watch(ctx context.Context, report func(fleet.Reading)) {
	wait := c.StartWatch(ctx, report)
	<-ctx.Done()
	wait()
}

// StartWatch implements watch.Starter.
func (c *Controller) StartWatch(ctx context.Context, report func(fleet.Reading)) (wait func()) {
	c.listen(report)
	p := &poller{controller: c, ctx: ctx}

	p.mu.Lock()
	p.timer = time.AfterFunc(rand.N(c.schedule.firstPollWithin), p.wake)
	p.mu.Unlock()

	c.poller.Store(p)
	if c.wantsRefresh.Load() {
		p.wake()
	}
	return p.stop
}

// poller is a running watch. Between polls it has only a timer, since the stacks of 10,000 idle
// goroutines would take 40 MB.
type poller struct {
	controller *Controller
	ctx        context.Context
	work       safe.Group

	mu        sync.Mutex
	timer     *time.Timer
	isPolling bool

	// These belong to the goroutine that polls.
	pace     pace
	lastPoll time.Time // when it ended
}

// wake starts a poll, unless one is running.
func (p *poller) wake() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.isPolling || p.ctx.Err() != nil {
		return
	}

	p.timer.Stop()
	p.isPolling = true
	p.work.Go("poll a BMC", func() { p.sleep(p.pollIfDue()) })
}

// pollIfDue returns the time until the next poll.
func (p *poller) pollIfDue() time.Duration {
	c := p.controller
	if c.wantsRefresh.Swap(false) {
		c.hurryPartsIfRefused()
		if !retry.Rest(p.ctx, refreshRest-time.Since(p.lastPoll), nil) {
			return 0
		}
	} else if wait := c.sparedFor(); wait > 0 {
		c.freeSession(p.ctx)
		return wait + rand.N(startSpread)
	}

	if r := c.endOldVisit(); r != nil {
		c.releaseRedfish(p.ctx, r)
	}
	err := c.poll(p.ctx, &p.work)
	p.lastPoll = time.Now()

	rest := p.pace.rest(err)
	if c.changing() && err == nil {
		rest = busyRest
	}
	return retry.OnBeat(rest-c.schedule.beat/2, c.schedule.beat)
}

// sleep ends a poll, and sets the timer for the next.
func (p *poller) sleep(rest time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()

	p.isPolling = false
	if p.controller.wantsRefresh.Load() { // asked for during the poll, which may have missed the change
		rest = 0
	}
	if p.ctx.Err() == nil {
		p.timer.Reset(rest)
	}
}

// stop waits for the last poll. The context must be done.
func (p *poller) stop() {
	p.mu.Lock()
	p.timer.Stop()
	p.mu.Unlock()

	p.work.Wait()
	p.controller.poller.CompareAndSwap(p, nil)
	p.controller.listen(nil)
}

// poll reads the power, and whatever else is due. The parts are read in the background, between
// later polls and in the same session.
func (c *Controller) poll(ctx context.Context, background *safe.Group) error {
	leave, err := bound.Turn(ctx, c.lanes, watchGrace)
	if err != nil {
		return err
	}
	defer leave()

	began := time.Now()
	f, err := c.Status(ctx)
	if err != nil {
		if ctx.Err() == nil {
			c.tell(fleet.Reading{Source: c.Name(), At: time.Now(), Took: time.Since(began), Err: err})
		}
		return err
	}

	if c.drawDue() {
		_, _ = c.Draw(ctx) // reported with the next reading
	}
	if c.takeSelfTestTurn(f) {
		background.Go("read a host's self-test", func() { c.updateSelfTest(ctx, f) })
	}
	if c.takePartsTurn() {
		background.Go("read a host's parts", func() {
			defer c.examining.Store(false)
			if retry.Sleep(ctx, c.schedule.partsOffset) != nil {
				return
			}
			if c.updateCondition(ctx, f, Continued) {
				c.Refresh()
			}
		})
	}
	return nil
}

func (c *Controller) listen(report func(fleet.Reading)) {
	c.listening.Lock()
	defer c.listening.Unlock()
	if c.report = report; report != nil && c.early != nil {
		report(*c.early)
		c.early = nil
	}
}

// expectChange makes Watch poll faster for a while.
func (c *Controller) expectChange() {
	c.mu.Lock()
	c.busy = time.Now().Add(busyFor)
	c.mu.Unlock()
	c.Refresh()
}

func (c *Controller) changing() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return time.Now().Before(c.busy)
}

// pace computes the delay between polls.
type pace struct {
	after bmcstate.Trouble // Trouble from the last poll; "" if it succeeded
	back  retry.Backoff
}

func (p *pace) rest(err error) time.Duration {
	if err == nil {
		p.after = ""
		return restMin + rand.N(restMax-restMin)
	}
	if t := troubleOf(err); t != p.after {
		p.after, p.back = t, backoffs[t]
	}
	return p.back.Next()
}
