package problem

import (
	"strings"

	"ringside/backends/fleet"
)

// Recall returns a stored problem that this process cannot check.
func Recall(id, system string, severity Severity, subject fleet.Target, text string) Problem {
	p := Problem{ID: id, System: system, Severity: severity, Subject: subject, Text: text, Why: "last known state; it cannot be checked from here now", Recalled: true}
	if strings.HasPrefix(id, HealthProblem) {
		p.Parts = parseFailedParts(text)
	}
	if strings.HasPrefix(id, "bmc/unasked/") || strings.HasPrefix(id, "bmc/lost/") {
		p.DarkHosts = []string{subject.Name}
	}
	return p
}
