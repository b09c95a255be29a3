package maintenance

import (
	"ringside/actions/planning/impact"
)

// checkGuests reports the compute nodes whose guests no login shows. Waiting would not help there.
func (b *builder) checkGuests(now *picture) {
	for _, l := range impact.UnseenComputeNodes(b.env.Fleet, now.State, b.facts) {
		if l.ID == "instances/unknown" && b.has(l.Subject) {
			b.findings = append(b.findings, l.Finding())
		}
	}
}
