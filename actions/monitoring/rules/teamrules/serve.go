package teamrules

import (
	"time"

	"ringside/actions/problem"
	"ringside/backends/base/sanitize"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
)

// BadConfiguration is the problem of a "ringside serve" that could not reload.
func BadConfiguration(f *fleet.Fleet, bastion string, err error, since time.Time) problem.Problem {
	p := problem.Problem{
		ID:       problem.Serve.Symptom("configuration").Of(bastion),
		System:   problem.ServeSystem,
		Severity: problem.Warning,
		Since:    since,
		Subject:  fleet.Target{Kind: problem.ServeSystem, Name: bastion, Environment: f.Environment},
		Text:     "serve could not reload, and keeps its old configuration",
		Why:      sanitize.Line(err.Error()),
	}
	p.Advise("correct the file, test it with %s, and reload again", advice.Command("check"))
	return p
}
