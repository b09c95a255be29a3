package hostrules

import (
	"testing"

	"ringside/actions/problem"
	"ringside/backends/ssh/survey"
)

// Package problem cannot import the survey, so nothing else keeps their words the same.
func TestFindingsHaveTheSymptomsThatOtherRulesLookFor(t *testing.T) {
	for kind, want := range map[string]problem.Symptom{
		survey.KindSSH:    problem.HostSilent,
		survey.KindUnit:   problem.HostUnit,
		survey.KindDisk:   problem.HostDisk,
		survey.KindMarker: problem.HostMarker,
		survey.KindKernel: problem.RebootDue,
	} {
		if id := ProblemOf(&Report{}, survey.Finding{Kind: kind}).ID; !id.Has(want) {
			t.Errorf("a finding of the kind %s has the ID %s, want the symptom %s", kind, id, want)
		}
	}
}
