package guards

import (
	"context"
	"slices"
	"time"

	"ringside/actions"
	"ringside/backends/base/human"
	"ringside/backends/ssh"
)

// Agent keeps a run from taking down what it could not reach again without its SSH agent, its
// certificate or the user's ControlMaster.
func Agent(pool func() *ssh.Pool) actions.Guard {
	return actions.Guard{Name: "agent", Asked: actions.BeforeWave, Check: func(ctx context.Context, env *actions.Env, p *actions.Plan) actions.Answer {
		goesBack := p.Undo || p.Urgent
		if goesBack || !slices.ContainsFunc(p.EffectsAhead(), actions.Effect.Interrupts) {
			return actions.DoesNotApply
		}
		if err := pool().CheckCredentials(ctx); err != nil {
			return actions.Found(actions.NewFinding("agent/gone", actions.Warn, "", err.Error()))
		}

		isLong := p.Waves || p.Steps[0].Stage != p.Steps[len(p.Steps)-1].Stage
		if !isLong {
			return actions.DoesNotApply
		}
		return actions.FoundIfAny(describeCredentials(pool(), env.Now()))
	}}
}

// describeCredentials names what the logins of a long run depend on, and when that ends.
func describeCredentials(pool *ssh.Pool, now time.Time) (notes []actions.Finding) {
	add := func(id, text string) {
		note := actions.NewFinding(id, actions.Note, "", "logins use "+text+", the run stops until you resume it")
		note.Leads = true
		notes = append(notes, note)
	}

	if pool.NeedsForwardedAgent() {
		add("agent/forwarded", "your forwarded SSH agent: if this session ends")
	}
	if left := pool.CertificateEnd().Sub(now); left > 0 && left < 12*time.Hour {
		add("agent/certificate", "an SSH certificate that expires in "+human.Span(left.Round(time.Second))+": unless you renew it by then")
	}
	if hosts := pool.UsersMasters(); hosts != nil {
		add("agent/master", "your own ControlMaster to "+human.Few(hosts, 3)+": if it ends and no SSH key works")
	}
	return notes
}
