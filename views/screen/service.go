package screen

import (
	"slices"

	tea "charm.land/bubbletea/v2"

	"ringside/actions"
	"ringside/backends/fleet"
)

// RestartLive asks for the plan that restarts a service's live release.
func (s *Snapshot) RestartLive(service string) tea.Cmd {
	for i := range s.Services {
		svc := &s.Services[i]
		if svc.Name != service || svc.Live == "" {
			continue
		}

		var targets []fleet.Target
		for _, c := range slices.Concat(svc.LiveContainers(""), svc.ApplicationMembers()) {
			targets = append(targets, c.Target())
		}
		if targets != nil { // the service tells the plan what they are
			return Send(Request{Plan: Act{Action: "container.restart", Targets: append(targets, svc.Target()), Args: actions.Args{}}})
		}
	}
	return Error("no container of the live release is known")
}

// OpenShellIn asks for a shell in a service's live release.
func OpenShellIn(service string) tea.Cmd { return Send(Command{"services", "exec", service}) }
