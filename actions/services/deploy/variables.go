package deploy

import (
	"slices"

	"ringside/actions/services"
	"ringside/backends/docker/compose"
)

// withoutUnset returns a part's other notes. One finding covers the unset variables of all parts.
func withoutUnset(notes []compose.Note) []compose.Note {
	return slices.DeleteFunc(slices.Clone(notes), func(n compose.Note) bool { return n.Key == compose.NoteUnset })
}

// checkVariables covers the release, and the long-lived parts that it creates.
func checkVariables(f *facts, needs needPlan) (variables compose.Variables, findings services.Findings) {
	variables.Add(needs.variables)
	for _, at := range f.onEngines {
		variables.Add(at.web.Variables)
		for _, role := range at.roles {
			variables.Add(role.Variables)
		}
	}
	findings.ComposeNotes(f.service, variables.NoteUnset(f.liveColour().Record().Variables))
	return variables, findings
}
