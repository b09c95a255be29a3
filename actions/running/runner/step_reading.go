package runner

import (
	"context"
	"time"

	"ringside/actions"
)

// stepReading is one reading of the ledger for all steps that are about to act. With one each,
// the lanes of a wide run would queue for the connections to a distant database.
type stepReading struct {
	ctx     context.Context // from actions.OneReading
	began   time.Time
	handled int           // run.handled at that time
	over    chan struct{} // closed once the step that began it has its answer
}

// isClearToAct reports whether the guards of a step find nothing new in a shared reading.
func (x *run) isClearToAct(step *actions.Plan) bool {
	reading, isOwn := x.joinReading()
	if isOwn {
		defer x.endReading()
	}

	ctx, cancel := context.WithTimeout(reading.ctx, admitLimit)
	defer cancel()
	findings, _ := x.r.reg.Ask(ctx, x.r.env, step, actions.BeforeStep)
	return len(x.consent.Beyond(findings)) == 0
}

// joinReading returns the reading under way, or begins one. It waits out a reading that is slow, or
// that began before a step ended, since that may lack what happened during the step.
func (x *run) joinReading() (reading *stepReading, isOwn bool) {
	x.mu.Lock()
	defer x.mu.Unlock()

	asked, handled := time.Now(), x.handled
	for x.reading != nil {
		reading = x.reading
		if reading.handled >= handled && asked.Sub(reading.began) < freshFor {
			return reading, false
		}

		x.mu.Unlock()
		<-reading.over
		x.mu.Lock()
	}

	x.reading = &stepReading{ctx: actions.OneReading(x.starting), began: time.Now(), handled: x.handled, over: make(chan struct{})}
	return x.reading, true
}

func (x *run) endReading() {
	x.mu.Lock()
	defer x.mu.Unlock()
	close(x.reading.over)
	x.reading = nil
}
