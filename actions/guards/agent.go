package guards

import (
	"context"
	"slices"

	"ringside/actions"
	"ringside/backends/ssh"
)

// Agent keeps a run from taking down what it could not reach again without its SSH agent.
func Agent(pool func() *ssh.Pool) actions.Guard {
	return actions.Guard{Name: "agent", Asked: actions.BeforeWave, Check: func(ctx context.Context, _ *actions.Env, p *actions.Plan) actions.Answer {
		goesBack := p.Undo || p.Urgent
		if goesBack || !slices.ContainsFunc(p.EffectsAhead(), actions.Effect.Interrupts) {
			return actions.DoesNotApply
		}
		if err := pool().CheckAgent(ctx); err != nil {
			return actions.Found(actions.NewFinding("agent/gone", actions.Warn, "", err.Error()))
		}

		isLong := p.Waves || p.Steps[0].Stage != p.Steps[len(p.Steps)-1].Stage
		if !isLong || !pool().NeedsForwardedAgent() {
			return actions.DoesNotApply
		}
		note := actions.NewFinding("agent/forwarded", actions.Note, "", "logins use your forwarded SSH agent: if this session ends, the run stops until you resume it")
		note.Leads = true
		return actions.Found(note)
	}}
}
