package runner

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"ringside/actions"
	"ringside/backends/base/retry"
	"ringside/backends/base/sanitize"
)

// How long a finding that may pass by itself gets to do so, and how often it is looked at.
const (
	patienceAtStart = 4 * time.Second
	patienceInRun   = 15 * time.Second
	askAgainAfter   = 2 * time.Second
)

// freshFor is how long the admission of a wave serves those of its steps that wait for a free lane.
const freshFor = 2 * time.Second

// admit returns what a new plan for the rest of p would show beyond the consent. It is the one place
// that decides whether a confirmed plan may act.
func (r *Runner) admit(ctx context.Context, p *actions.Plan, consent actions.Consent, now actions.Moments) []actions.Finding {
	patience := patienceAtStart
	switch {
	case p.TakesUsersBack():
		patience = 0
	case p.Underway():
		patience = patienceInRun
	}

	for giveUp := time.Now().Add(patience); ; {
		once, env := actions.OneReading(ctx), r.env
		if now&actions.EveryWave != 0 {
			env = env.ReadFor(once, p, nil)
		}

		findings, _ := r.reg.Ask(once, env, p, now)
		news := consent.Beyond(findings)
		if len(news) == 0 {
			return nil
		}

		r.reg.DistrustState()
		if !time.Now().Before(giveUp) || !r.mayPass(env, p, news) {
			return news
		}
		if retry.Sleep(ctx, askAgainAfter) != nil {
			return news
		}
	}
}

// mayPass reports whether all the findings may be gone in a moment. reading is what they came from.
func (r *Runner) mayPass(reading *actions.Env, p *actions.Plan, news []actions.Finding) bool {
	fellSilent := false
	if reading != r.env {
		before := r.env.State()
		for e := range reading.State().All() {
			if was, _ := before.Entry(e.Source); e.Err != nil && was.Err == nil {
				fellSilent = true
			}
		}
	}

	return !slices.ContainsFunc(news, func(f actions.Finding) bool {
		switch {
		case f.Unchecked:
			return false
		case f.Guard == "hold":
			return true
		case f.Run != "": // that run may be about to see this one, and withdraw
			return !p.Underway()
		}
		return !fellSilent
	})
}

// admitConfirmed admits a plan before it takes any lock.
func (r *Runner) admitConfirmed(ctx context.Context, a actions.Approval) []actions.Finding {
	if a.Plan.TakesUsersBack() { // asked this once, and no warning holds it up
		news := r.admit(ctx, a.Plan, a.Consent, actions.BeforeLocks|actions.AfterLocks)
		return slices.DeleteFunc(news, func(f actions.Finding) bool { return f.Level < actions.Block })
	}

	now := actions.BeforeLocks
	if takesOver(a.Plan) { // once it has stopped the other run, it must not be refused
		now |= actions.AfterLocks
	}
	news := r.admit(ctx, a.Plan, a.Consent, now)
	if len(news) == 0 && a.Prompted {
		news = a.Consent.Beyond(r.reg.BlocksOfNewPlan(ctx, r.env, a.Plan))
	}
	return news
}

// admitStart admits an execution that holds its locks, unless admitConfirmed has asked all guards.
func (x *run) admitStart(ctx context.Context) error {
	if !x.plan.TakesUsersBack() && !takesOver(x.plan) {
		if news := x.r.admit(ctx, x.plan, x.consent, actions.AfterLocks); len(news) > 0 {
			return refusal(ctx, news)
		}
	}

	x.admittedAt = time.Now()
	return nil
}

// refusal returns the error for a plan that was not admitted.
func refusal(ctx context.Context, news []actions.Finding) error {
	if ctx.Err() != nil {
		return fmt.Errorf("nothing was started: the checks did not finish: %w", ctx.Err())
	}
	return fmt.Errorf("%w; new since the plan was made: %s", actions.ErrBlocked, summarize(describeNews(news)))
}

// describeNews returns a line for each finding, the worst first.
func describeNews(news []actions.Finding) (lines []string) {
	slices.SortStableFunc(news, func(a, b actions.Finding) int { return cmp.Compare(b.Level, a.Level) })
	for _, f := range news {
		lines = append(lines, sanitize.Line(f.Line()))
	}
	return lines
}

func summarize(lines []string) string {
	if len(lines) == 1 {
		return lines[0]
	}
	return fmt.Sprintf("%s (and %d more)", lines[0], len(lines)-1)
}
