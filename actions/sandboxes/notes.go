package sandboxes

import (
	"ringside/actions"
	"ringside/actions/services"
	"ringside/actions/services/exposure"
	"ringside/backends/fleet/advice"
	"ringside/backends/sandbox"
)

// noteExposure names the database ports that a new sandbox opens, and what its builds leave in their images.
func (b *planner) noteExposure(s *sandbox.Sandbox, recipe sandbox.Recipe) {
	var t services.Findings
	for _, m := range recipe.Members() {
		if m.Number > 1 {
			continue
		}
		for _, port := range m.OpenDatabasePorts {
			b.say("database-port", actions.Note, s, "%s opens its database port %d to everyone who can reach %s; keep a password on it, or bind it to 127.0.0.1", m.Service, port, s.RunsOn.Name)
		}
		exposure.NoteBuild(b.ctx, &t, s.Target().String(), m.Supply.Build, nil, "")
	}
	b.findings = append(b.findings, t...)
}

// noteCompleted names the containers that stay stopped.
func (b *planner) noteCompleted(s *sandbox.Sandbox) {
	names, _ := b.set.ListCompleted(b.ctx, s) // the step asks again, and reports an error
	for _, name := range names {
		note := actions.NewFinding("sandbox/completed", actions.Note, s.Target().String(), name+" has ended with code 0, so it does not run again")
		note.Leads = true
		b.findings = append(b.findings, note.Advise("; to start it: ", advice.Command("containers start", s.RunsOn.Name+"/"+name)))
	}
}
