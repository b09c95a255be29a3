package guards

import (
	"context"
	"fmt"

	"ringside/actions"
	"ringside/backends/base/human"
)

// announceWait says whom a run would wait for, if it started now. The runner does the waiting, and
// reports an engine that cannot be read.
func announceWait(ctx context.Context, env *actions.Env, p *actions.Plan) actions.Answer {
	if env.Arbiter == nil || p.TakesTurns() {
		return actions.DoesNotApply
	}

	rivals, _ := env.Arbiter.Rivals(ctx, env, p.ID, env.Actions.AccessesAhead(p))
	if rivals == nil {
		return actions.DoesNotApply
	}

	text := fmt.Sprintf("first waits up to %s for %s; an override skips the wait", human.Span(actions.LongestWait), rivals[0])
	note := actions.NewFinding("turn/waits", actions.Note, "", text)
	note.Leads = true
	return actions.Found(note)
}
