package bmc

import (
	"context"
	"math/rand/v2"
	"time"

	"ringside/backends/base/bound"
	"ringside/backends/base/retry"
	"ringside/backends/base/safe"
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
	beat        = time.Second            // polls due within the same interval are sent together
	watchGrace  = 250 * time.Millisecond // like grace, but long enough for a login on a busy machine
	startSpread = 500 * time.Millisecond // window over which a fleet's first polls are spread
)

// backoffs holds the retry delays for each kind of failure.
var backoffs = map[Trouble]retry.Backoff{
	Silent:        {Min: 10 * time.Second, Max: 3 * time.Minute},
	Refused:       {Min: 10 * time.Second, Max: 2 * time.Minute},
	WrongPassword: {Min: 30 * time.Second, Max: 2 * time.Minute}, // only looks for a new secret; see loginGate
	SessionsFull:  {Min: time.Minute, Max: 5 * time.Minute},      // sessions take a minute or more to expire
	NoSecret:      {Min: 30 * time.Second, Max: 5 * time.Minute},
	BadTLS:        {Min: time.Minute, Max: 10 * time.Minute},
	Booting:       {Min: 5 * time.Second, Max: 30 * time.Second},
	Unsupported:   {Min: time.Minute, Max: 10 * time.Minute},
	Rejected:      {Min: 10 * time.Second, Max: 2 * time.Minute},
	Other:         {Min: 10 * time.Second, Max: 2 * time.Minute},
}

// Watch polls the BMC at a rate it can sustain, and reports *Facts or errors under Name
// until ctx is done.
func (c *Controller) Watch(ctx context.Context, report func(fleet.Reading)) {
	c.listen(report)
	defer c.listen(nil)
	var work safe.Group
	defer work.Wait()

	var p pace
	var last time.Time // when the latest read ended
	timer := time.NewTimer(rand.N(c.schedule.firstPollWithin))
	defer timer.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-timer.C:
			if wait := c.sparedFor(); wait > 0 {
				c.freeSession(ctx)
				timer.Reset(wait + rand.N(startSpread))
				continue
			}
		case <-c.refresh:
			timer.Stop()
			c.hurryPartsIfRefused()
			if !retry.Rest(ctx, refreshRest-time.Since(last), nil) {
				return
			}
		}

		// A poll needs a deep stack, which each of thousands of idle watches would otherwise keep.
		polled := make(chan error, 1)
		work.Go("poll a BMC", func() {
			defer close(polled)
			polled <- c.poll(ctx, &work)
		})
		err := <-polled
		if ctx.Err() != nil {
			return
		}

		rest := p.rest(err)
		if c.changing() && err == nil {
			rest = busyRest
		}
		last = time.Now()
		timer.Reset(retry.OnBeat(rest-beat/2, beat))
	}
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
	after Trouble // Trouble from the last poll; "" if it succeeded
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
