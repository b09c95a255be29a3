package actions

import "ringside/backends/fleet/advice"

// Advice is a command that a finding, a problem or an error recommends.
type Advice = advice.Advice

// Advise returns the finding with advice. Its text continues with lead, and then the command line.
func (f Finding) Advise(lead string, a *Advice) Finding {
	f.Text += lead + a.String()
	f.Advice = a
	return f
}

// Advice returns the follow-up as a command.
func (n Next) Advice() *Advice {
	a := advice.Action(n.Action, n.Targets...)
	for name, value := range n.Args {
		a = a.With(name, value)
	}
	return a
}

// Continuation returns the command that takes a stopped run further in its direction.
func (r *RunRecord) Continuation() *Advice {
	if r.Back {
		return advice.Command("runs rollback", r.ID)
	}
	return advice.Command("runs resume", r.ID)
}

// Offering returns the finding with the options that its text names.
func (f Finding) Offering(options ...advice.Option) Finding {
	f.Options = options
	return f
}
