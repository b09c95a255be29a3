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
