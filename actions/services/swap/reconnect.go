package swap

import (
	"context"
	"errors"
	"time"

	"ringside/actions"
	"ringside/actions/services"
	"ringside/actions/services/gate"
	"ringside/actions/services/workers"
	"ringside/backends/base/retry"
	"ringside/backends/docker"
)

// gate returns the gate of the colour that has the users. The user's own command has passed already.
func (v *verifying) gate(startPeriod time.Duration) gate.Gate {
	g := gate.Gate{World: v.p.reachable(v.World), Service: v.s, Colour: v.p.To, Times: v.p.Times, Ways: v.p.Ways, Partial: v.p.Partial}
	g.Service.Gate.Command = nil
	g.Service.Gate.Within += startPeriod
	return g
}

// restartLimit is the time that awaitRelease may take.
func (v *verifying) restartLimit() time.Duration {
	return v.gate(services.LongestStartPeriod).Step(0).Timeout + v.s.Gate.Within
}

// awaitRelease begins a watch that has lost its connection. The engine may have restarted, and with it the release
// and its database. So pages and workers get the time of a start too, after which the watch judges them.
func (v *verifying) awaitRelease(ctx context.Context, pr actions.Progress) error {
	if !v.p.Headless {
		if err := v.awaitGate(ctx, pr); err != nil {
			return err
		}
	}
	if !v.p.Back {
		_ = gate.Wait{Ask: v.checkWorkersStayUp, Within: v.s.Gate.Within}.UntilAnswered(ctx)
	}
	if !v.p.Back && !v.p.Headless {
		const recovery = 10 * time.Second // users get errors meanwhile
		_ = gate.Wait{Ask: v.checkServes, Within: min(recovery, v.s.Gate.Within)}.UntilAnswered(ctx)
	}
	return ctx.Err()
}

func (v *verifying) awaitGate(ctx context.Context, pr actions.Progress) error {
	reachable := v.p.reachable(v.World)
	webs := pageReader{world: reachable, service: v.s}.listWeb(ctx, v.p.To)
	g := v.gate(services.StartPeriodOf(webs...))
	if len(v.p.Ways) > 0 {
		return g.Step(0).Do(ctx, pr)
	}
	return answerWait{world: reachable, service: g.Service, colour: v.p.To, isPartial: v.p.Partial || v.p.Back}.run(ctx, pr)
}

func (v *verifying) checkWorkersStayUp(ctx context.Context) error {
	const moment = 3 * time.Second
	if len(v.p.Roles) == 0 {
		return nil
	}

	roles := workers.Of(v.World, v.s, v.p.To, v.p.Will.Run)
	first := map[string]*docker.Container{}
	if err := roles.Failing(ctx, first, len(v.p.Deaf) > 0); err != nil {
		return err
	}
	if err := retry.Sleep(ctx, moment); err != nil {
		return err
	}
	return roles.Failing(ctx, first, len(v.p.Deaf) > 0)
}

func (v *verifying) checkServes(ctx context.Context) error {
	if fault := v.p.testAsUser(ctx, v.World, v.s, v.p.To, v.there()).Fault(); fault != "" {
		return errors.New(fault)
	}
	return nil
}
