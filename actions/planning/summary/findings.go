package summary

import (
	"slices"
	"strings"

	"ringside/actions"
)

// standingNotes has the IDs of the notes that every such plan has, or that the summary already
// says. Any other note is taken to be about this very change.
var standingNotes = []string{
	"build/plugins", "base/unknown", "canary/hangs", "canary/roles", "change/later", "count", "disk/unknown",
	"effects/unknown", "hold/both-run", "hold/replaced", "identity/unknown", "identity/unlisted",
	"image/unchanged", "in-place/downtime", "job/done", "proxy/hangs", "proxy/insecure",
	"rollback/kept", "verification/none", "volume/carried", "waves", "digest/retire", "canary/stages",
	"compose/still-unset", "compose/shipped", "dependents/users", "data/left-details",
}

func isStanding(p *actions.Plan, f actions.Finding) bool {
	if f.Level > actions.Note || f.Unchecked {
		return false
	}

	if isUnshared(f) {
		return strings.Contains(describeFindings(p.Findings, "."), f.Line())
	}

	switch f.ID() {
	case "digest/release": // in place, it names the images of the other parts
		return p.Moves != nil && !p.Moves[0].InPlace
	case "job/stays":
		return slices.ContainsFunc(p.Moves, func(m actions.Move) bool { return m.Jobs != nil })
	case "digest/image":
		return slices.ContainsFunc(p.Steps, hasHeading)
	}
	return f.NoMeans || slices.Contains(standingNotes, f.ID())
}

// InSight returns the findings that follow the summary, worst first, and how many notes it leaves out.
func InSight(p *actions.Plan) (findings []actions.Finding, hidden int) {
	for _, f := range Findings(p) {
		if isStanding(p, f) {
			hidden++
		} else {
			findings = append(findings, f)
		}
	}
	return findings, hidden
}

// Findings returns all of them, worst first. Those that differ only in their subject are one.
func Findings(p *actions.Plan) []actions.Finding {
	rank := func(f actions.Finding) int {
		if isEssential := f.Leads || f.Unchecked || f.ID() == "command"; f.Level == actions.Note && !isEssential {
			return 0
		}
		return int(f.Level)
	}

	findings := actions.Fold(p.Findings)
	slices.SortStableFunc(findings, func(a, b actions.Finding) int { return rank(b) - rank(a) })
	return findings
}
