package summary

import (
	"fmt"
	"slices"
	"strings"

	"ringside/actions"
	"ringside/backends/base/human"
	"ringside/backends/fleet"
)

// What is said of users if no finding names any.
const (
	noHarmKnown = "Ringside knows of no harm to users."
	harmUnknown = "Ringside cannot rule out harm to users."
)

// harms words what the guards have found for users, by the ID of the finding. The worst come first. A format
// with a full stop is about a harm that lasts.
var harms = []struct{ id, format string }{
	{"services/outage", "Users of %s get no answer"},
	{"site/no-proxy", "Users of %s get no answer"},
	{"dependents/sites", "Users of %s get no answer"},
	{"containers/running", "Users of %s may get no answer"},
	{"partitions/unreadable", "Some data in %s cannot be read"},
	{"partitions/doubtful", "Some data in %s may be unreadable"},
	{"partitions/unarrived", "Some data in %s may be unreadable"},
	{"partitions/lapsed", "Deleted objects may come back from %s."},
	{"partitions/quorum", "Some writes to %s may fail"},
	{"services/reduced", "Users of %s have fewer servers"},
	{"services/canary", "Users of %s may get errors"},
	{"dependents/users", "Users of %s may get errors"},
	{"dependents/settings", "Users of %s may get errors"},
}

// describeUsers returns the first line of a plan, unless its moves or its outcome already speak of users.
func describeUsers(p *actions.Plan, steps []actions.Step) []string {
	objects := findObjects(p, steps)
	end := " for a while."
	if slices.ContainsFunc(objects, func(o *object) bool { return o.fate.lasts() }) {
		end = "."
	}
	if harm := describeFindings(p.Findings, end); harm != "" {
		return []string{harm}
	}

	hasOwnWords := !p.Undo && strings.Contains(strings.ToLower(p.Outcome), "users")
	if p.Moves != nil || hasOwnWords {
		return nil
	}

	runsCommands := slices.ContainsFunc(objects, func(o *object) bool { return o.fate == commanded })
	interrupts := slices.ContainsFunc(objects, func(o *object) bool { return o.fate < started && o.Kind != fleet.KindImage })
	isDoubted := interrupts && slices.ContainsFunc(p.Findings, raisesDoubt)
	mayHarm := slices.ContainsFunc(p.Findings, func(f actions.Finding) bool { return slices.Contains(harmsWithoutOutage, f.ID()) })
	if runsCommands || isDoubted || mayHarm || slices.ContainsFunc(p.Findings, saysUnknown) {
		return []string{harmUnknown}
	}
	return []string{noHarmKnown}
}

// harmsWithoutOutage are the findings that put users at risk, although nothing goes down.
var harmsWithoutOutage = []string{"rollback/harmful", "state/job", "state/not-live"}

// OfOutage says what users meet while something is down, given what the guards would find.
func OfOutage(findings []actions.Finding) string {
	if harm := describeFindings(findings, "."); harm != "" {
		return harm
	}
	if slices.ContainsFunc(findings, raisesDoubt) {
		return harmUnknown
	}
	return noHarmKnown
}

// doubtingNotes are about a harm to users that must not stop a script.
var doubtingNotes = []string{"drain/unmatched", "drain/sticky"}

func raisesDoubt(f actions.Finding) bool {
	return f.Level > actions.Note || saysUnknown(f) || slices.Contains(doubtingNotes, f.ID())
}

// saysUnknown reports whether a finding is about something that should have answered, and has not.
func saysUnknown(f actions.Finding) bool {
	return f.Unchecked || f.Key == "unread" || f.ID() == "proxy/untested"
}

// describeFindings returns the harms that findings name, or else what they cannot rule out. It may return "".
func describeFindings(findings []actions.Finding, end string) string {
	if harm := describeHarm(findings, end); harm != "" {
		return harm
	}

	unshared := slices.DeleteFunc(actions.Fold(findings), func(f actions.Finding) bool { return !isUnshared(f) })
	if len(unshared) == 0 {
		return ""
	}
	sentences := []string{harmUnknown}
	for _, f := range unshared[:min(len(unshared), mostUnshared)] {
		sentences = append(sentences, f.Line()+".")
	}
	return strings.Join(sentences, " ")
}

// mostUnshared is how many of those findings fit into a plan's first line.
const mostUnshared = 2

// isUnshared reports whether a finding is about something that goes down and has no working peer.
func isUnshared(f actions.Finding) bool {
	return slices.Contains([]string{"peers/only-balancer", "peers/none", "peers/ports-unknown"}, f.ID())
}

// describeHarm returns a sentence for each kind of harm, or "".
func describeHarm(findings []actions.Finding, end string) string {
	var said []string
	named := map[string]bool{} // each gets only its worst
	hasUsers := slices.ContainsFunc(findings, func(f actions.Finding) bool { return f.ID() == "dependents/users" })

	for _, harm := range harms {
		if harm.id == "dependents/settings" && hasUsers { // it names the same applications by their containers
			continue
		}

		var victims []string
		for _, f := range findings {
			if f.ID() != harm.id {
				continue
			}
			for _, name := range victimsOf(f) {
				if !named[name] {
					named[name] = true
					victims = append(victims, name)
				}
			}
		}
		if victims == nil {
			continue
		}

		sentence := fmt.Sprintf(harm.format, human.Few(victims, 3))
		if !strings.HasSuffix(harm.format, ".") {
			sentence += end
		}
		said = append(said, sentence)
	}
	return strings.Join(said, " ")
}

func victimsOf(f actions.Finding) []string {
	switch {
	case f.Users != nil, f.Guard == "containers":
		return f.Users
	case f.Guard == "dependents": // its subject is the cause
		return f.Affects
	}
	return []string{f.Subject}
}
