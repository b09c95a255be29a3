package swift_test

import (
	"strings"

	"ringside/actions/planning/impact"
	"ringside/backends/swift"
)

// The trials of a move judge the answers that users get. Only an external test can import their package.
func init() {
	say := func(p impact.Push) string { return strings.Join(append([]string{string(p.Safe)}, p.Because...), ": ") }

	swift.Verdicts.Diff = func(l *swift.Outlook, ring string) string { return say(impact.JudgeProposal(l, ring)) }
	swift.Verdicts.Settled = func(o *swift.Overview, ring string) string {
		for _, p := range impact.Pushes(o) {
			if p.Policy.Ring.Name == ring {
				return say(p)
			}
		}
		return "no such ring"
	}
	swift.Verdicts.Guard = func(o *swift.Overview, host string) (level string) {
		for _, l := range impact.DepartedLoss(o, []string{host}) {
			level = l.Level
		}
		return level
	}
}
