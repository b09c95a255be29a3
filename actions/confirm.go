package actions

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"ringside/backends/base/human"
	"ringside/backends/fleet"
)

// ConfirmKind is what the user must do to confirm a plan.
type ConfirmKind uint8

// Confirmation kinds, in order of increasing risk.
const (
	Enter   ConfirmKind = iota + 1 // press enter
	Yes                            // type yes
	TypeOut                        // type Word
)

// Confirm is the confirmation that a plan requires.
type Confirm struct {
	Kind ConfirmKind `json:"Kind"`
	Word string      `json:"Word"` // TypeOut only: the target's name, or the count
	Why  string      `json:"Why"`  // "production", "14 targets", "2 warnings"
}

// ManyTargets is the number of targets above which the user must type the count to confirm,
// unless the plan is harmless.
const ManyTargets = 10

// confirmation chooses how a plan must be confirmed, based on what it affects. An unnamed
// environment is treated like a verification environment.
func confirmation(p *Plan) Confirm {
	word := p.wordToType()
	warns := 0
	for _, f := range p.Findings {
		if f.Level == Warn && !f.Accepted {
			warns++
		}
	}
	production, all := false, "development"
	for _, t := range p.Targets {
		production = production || fleet.IsProduction(t.Environment)
		if fleet.CareOf(t.Environment) != fleet.Development {
			all = t.Environment
		}
	}
	needsOnlyAKey := p.Harmless && warns == 0
	switch {
	case production && needsOnlyAKey:
		return Confirm{Enter, "", "production"}
	case production:
		return Confirm{TypeOut, word, "production"}
	case len(p.Targets) > ManyTargets && !needsOnlyAKey:
		return Confirm{TypeOut, word, fmt.Sprintf("%d targets", len(p.Targets))}
	case warns > 0:
		return Confirm{TypeOut, word, human.Count(warns, "warning")}
	case all == "development":
		return Confirm{Enter, "", "development"}
	case needsOnlyAKey:
		return Confirm{Enter, "", cmp.Or(all, "unknown environment")}
	case all == "":
		return Confirm{Yes, "", "unknown environment"}
	}
	return Confirm{Yes, "", all}
}

// wordToType returns the name of the thing that the plan changes, or the count if there are several.
func (p *Plan) wordToType() string {
	if p.Subject != "" {
		return p.Subject
	}

	// A build is only an intermediate step, so the user types the name of the deploy target.
	changed := slices.DeleteFunc(slices.Clone(p.Targets), func(t fleet.Target) bool { return t.Kind == fleet.KindBuild })
	if len(changed) == 0 {
		changed = p.Targets
	}
	if len(changed) != 1 {
		return strconv.Itoa(len(p.Targets))
	}

	if t := changed[0]; t.Kind == fleet.KindContainer {
		withoutColour, _, _ := strings.Cut(p.Fleet.NameParts(t.Name), " (")
		return withoutColour
	}
	return changed[0].Name
}

// AddFinding adds to a checked plan what only the caller can know, such as how the targets were
// chosen. The plan may then need a stronger confirmation.
func (p *Plan) AddFinding(f Finding) {
	p.Findings = append([]Finding{f}, p.Findings...)
	slices.SortStableFunc(p.Findings, func(a, b Finding) int { return int(b.Level) - int(a.Level) })
	p.Confirm = confirmation(p)
}

// Conclude sorts the findings of a plan, and sets the confirmation that they call for.
func (p *Plan) Conclude() {
	sortFindings(p.Findings)
	p.Confirm = confirmation(p)
}

// ConfirmWithoutWarnings returns the confirmation that the plan's targets alone require.
func (p *Plan) ConfirmWithoutWarnings() Confirm {
	return confirmation(&Plan{Targets: p.Targets, Subject: p.Subject, Fleet: p.Fleet, Harmless: p.Harmless})
}
