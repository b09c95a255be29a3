package sandboxes

import (
	"ringside/actions"
	"ringside/actions/services"
	"ringside/actions/services/exposure"
	"ringside/backends/docker"
	"ringside/backends/fleet/advice"
	"ringside/backends/sandbox"
)

// noteExposure names the ports of databases and consoles that a template opens, and warns of what its builds
// leave in their images.
func (b *planner) noteExposure(s *sandbox.Sandbox, recipe sandbox.Recipe) {
	var t services.Findings
	e, _ := b.set.Engine(s.RunsOn.Name) // an instance has no members
	for _, m := range recipe.Members() {
		if stays := recipe.Revision != nil && !recipe.Revision.Includes(m.Name); stays || m.Number > 1 {
			continue
		}
		for _, port := range m.OpenPorts {
			if port.Serves != "" {
				b.say("database-port", actions.Note, s, "%s opens its %s port %d to everyone who can reach %s; keep a password on it, or bind it to 127.0.0.1", m.Service, port.Serves, port.Number, s.RunsOn.Name)
			}
		}
		var running *docker.Container // what it has already is no new leak
		if m.Supply.Build != nil && recipe.Revision != nil {
			running, _ = e.Get(b.ctx, m.Name)
		}
		exposure.JudgeBuild(b.ctx, &t, s.Target().String(), m.Supply.Build, e, running)
		services.BaseCheck{Fleet: b.set.Fleet, Engine: e, Subject: s.Target().String()}.JudgePart(b.ctx, &t, m.Supply.Build)
	}
	b.findings = append(b.findings, t...)
}

// noteCompleted names the containers that stay stopped. update may be nil.
func (b *planner) noteCompleted(s *sandbox.Sandbox, update *sandbox.Revision) {
	names, _ := b.set.ListCompleted(b.ctx, s) // the step asks again, and reports an error
	for _, name := range names {
		if update != nil && update.Includes(name) {
			continue
		}
		note := actions.NewFinding("sandbox/completed", actions.Note, s.Target().String(), name+" has ended with code 0, so it does not run again")
		note.Leads = true
		b.findings = append(b.findings, note.Advise("; to start it: ", advice.Command("containers start", s.RunsOn.Name+"/"+name)))
	}
}
