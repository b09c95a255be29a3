package impact

import (
	"time"

	"ringside/actions"
)

// GuardAnswer returns the answer of a guard that reports what goes down. With neither losses nor
// spared systems, the fleet has nothing that could.
func GuardAnswer(losses []Loss, spared []Spared) (a actions.Answer) {
	if len(losses)+len(spared) == 0 {
		return actions.DoesNotApply
	}
	for _, l := range losses {
		f := actions.NewFinding(l.ID, 0, l.Subject, l.Text)
		_ = f.Level.UnmarshalText([]byte(l.Level)) // an unknown level becomes a warning
		f.Unchecked, f.Predicate = l.Unchecked(), l.predicate
		a.Findings = append(a.Findings, f)
	}
	for _, s := range spared {
		a.Checks = append(a.Checks, actions.Check(s))
	}
	return a
}

// EnginesUnseen returns a guard's findings for those of the engines whose containers are
// unknown or out of date, and the time of the oldest reading of the others.
func EnginesUnseen(env *actions.Env, guard string, engines []string) (out []actions.Finding, at time.Time) {
	at = env.Now()
	for _, name := range engines {
		switch e, _ := env.State().Entry("docker/" + name); {
		case e.Facts == nil || Stale(e, env.Now()):
			out = append(out, actions.NotChecked(guard+"/unread", name, "its current containers are unknown; see ringside check"))
		case e.At.Before(at):
			at = e.At
		}
	}
	return out, at
}
