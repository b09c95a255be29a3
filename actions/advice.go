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

// Advise returns a follow-up as a command.
func (r *Registry) Advise(n Next) *Advice {
	line := advice.Action(n.Action, n.Targets...)
	for _, arg := range r.actions[n.Action].Args {
		if value, given := n.Args[arg.Name]; given {
			line = arg.AddTo(line, value)
		}
	}
	return line
}

// AddTo returns a command line with the argument, spelled as its flag takes it.
func (a Arg) AddTo(line *Advice, value string) *Advice {
	switch {
	case !a.Flag:
		return line.With(a.Name, value)
	case value == "true":
		return line.WithFlag(a.Name)
	case a.Default == "true":
		return line.WithFlag(a.Name + "=false")
	}
	return line
}

// Continuation returns the command that takes a stopped run further in its direction.
func (r *RunRecord) Continuation() *Advice {
	if r.Back {
		return advice.Command("runs rollback", r.ID)
	}
	return advice.Command("runs resume", r.ID)
}

// AdviseContinuing is like Advise, for a stopped run's Continuation. If the run cannot be resumed, it
// leads to what can be done instead.
func (f Finding) AdviseContinuing(lead string, run *RunRecord) Finding {
	if run.HasOtherVersion() && !run.Back {
		return f.Advise("; "+run.DescribeVersion()+", so it cannot be resumed; to see what to do: ", advice.Command("runs show", run.ID))
	}
	return f.Advise(lead, run.Continuation())
}

// Offering returns the finding with the options that its text names.
func (f Finding) Offering(options ...advice.Option) Finding {
	f.Options = options
	return f
}
