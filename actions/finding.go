package actions

import (
	"slices"
	"strings"

	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
)

// Level is the severity of a finding.
type Level uint8

// Levels, in increasing severity. Overriding a Block requires a reason, which is recorded.
const (
	Note Level = iota + 1
	Warn
	Block
)

var levels = [...]string{"", "note", "warn", "block"}

func (l Level) String() string { return levels[min(int(l), len(levels)-1)] }

// MarshalText encodes the level as its name, for the ledger and JSON output.
func (l Level) MarshalText() ([]byte, error) { return []byte(l.String()), nil }

// UnmarshalText parses a level name. An unknown name becomes Warn, so that the run stays
// readable and the finding still gets attention.
func (l *Level) UnmarshalText(text []byte) error {
	*l = Warn
	if i := slices.Index(levels[:], string(text)); i > 0 {
		*l = Level(i)
	}
	return nil
}

// Finding is something that a guard reports about a plan.
type Finding struct {
	Guard   string `json:"guard"`         // "environment", "hold", "lock", "stale"
	Key     string `json:"key,omitempty"` // which of the guard's findings, if it has several: "unread"
	Level   Level  `json:"level"`
	Subject string `json:"subject,omitempty"`  // the affected target: "tokyo-1/web"
	Text    string `json:"text" redact:"text"` // the problem and what to do about it
	Firm    bool   `json:"firm,omitempty"`     // a Block that no override passes
	Run     string `json:"run,omitempty"`      // the other run that this is about

	Unchecked bool `json:"unchecked,omitempty"` // the guard could not see; see NotChecked
	NoMeans   bool `json:"-"`                   // a note that this set-up cannot supply a check, which the verdict repeats
	Leads     bool `json:"-"`                   // a note that comes before the others, and is printed under --yes too
	Predicate bool `json:"-"`                   // Text goes on from Subject as one sentence

	// These say how far the finding goes, whatever its wording, so that consent to it covers no more.
	Affects   []string `json:"-"` // its victims or causes: the containers on a host, a hold
	Extent    int      `json:"-"` // how many, where they have no names: partitions
	Total     int      `json:"-"` // Extent, and those that are in that state already
	Within    []string `json:"-"` // IDs of the worse findings that include it
	About     []string `json:"-"` // its subjects one by one; if nil, Subject names them
	Transient bool     `json:"-"` // all its victims come and go by themselves, so it never stops a confirmed plan

	Users []string   `json:"-"` // the sites and projects whose users it may harm, if no other finding names them
	Rings []RingHarm `json:"-"` // what the plan does to each ring of the cluster

	Accepted bool `json:"-"` // a warning that the resumed run already has consent for

	Advice  *Advice         `json:"advice,omitempty"` // the command that Text recommends; see Advise
	Options []advice.Option `json:"-"`                // the action's own arguments that Text recommends
}

// RingHarm counts the partitions of one Swift ring that a plan may damage.
type RingHarm struct {
	Name                                          string
	Partitions, Degraded, BelowQuorum, Unreadable int
	IsUncertain                                   bool // the unreadable ones may have a copy left
}

// NewFinding returns the finding with the given ID.
func NewFinding(id string, level Level, subject, text string) Finding {
	guard, key, _ := strings.Cut(id, "/")
	return Finding{Guard: guard, Key: key, Level: level, Subject: subject, Text: text}
}

// Says returns Text, marked if it is about something that was not checked or was accepted before.
func (f Finding) Says() string {
	text := f.Text
	if f.Unchecked {
		text = "not checked: " + text
	}
	if f.Accepted {
		text = "accepted before: " + text
	}
	return text
}

// Line returns the subject, and what the finding says about it.
func (f Finding) Line() string { return strings.TrimPrefix(f.Subject+": ", ": ") + f.Says() }

// Affecting returns the finding with its victims or causes.
func (f Finding) Affecting(names ...string) Finding {
	f.Affects = names
	return f
}

func (f Finding) subjects() []string {
	if f.About != nil {
		return f.About
	}
	if names, err := fleet.Expand(f.Subject); err == nil && len(names) > 1 {
		return names
	}
	return []string{f.Subject}
}

// ID says what was found, however Text words it: "hold/unread". Scripts and recorded runs
// rely on it, so it never changes.
func (f Finding) ID() string { return strings.TrimSuffix(f.Guard+"/"+f.Key, "/") }

// NotChecked returns the finding for something that a guard could not see. why should also say
// what would let it see. The plan decides the level.
func NotChecked(id, subject, why string) Finding {
	f := NewFinding(id, Warn, subject, why)
	f.Unchecked = true
	return f
}

// ShowCommand returns the note that shows a user's command in a plan. Its secrets must be masked.
func ShowCommand(command string) Finding { return NewFinding("command", Note, "", "runs: "+command) }

// HasFinding reports whether one of the findings has the given ID.
func HasFinding(findings []Finding, id string) bool {
	return slices.ContainsFunc(findings, func(f Finding) bool { return f.ID() == id })
}

// sortFindings puts the worst first, and what is new before what was accepted.
func sortFindings(findings []Finding) {
	rank := func(f Finding) int {
		if f.Accepted {
			return 2*int(f.Level) - 1
		}
		return 2 * int(f.Level)
	}
	slices.SortStableFunc(findings, func(a, b Finding) int { return rank(b) - rank(a) })
}

// Fold merges findings that differ only in their subject, so that a finding about 200 hosts
// appears once, with the subject "sw[001-200]".
func Fold(list []Finding) (folded []Finding) {
	type statement struct {
		id, text, run   string
		level           Level
		firm, unchecked bool
	}
	position := map[statement]int{}
	var groups [][]Finding
	for _, f := range list {
		key := statement{f.ID(), f.Text, f.Run, f.Level, f.Firm, f.Unchecked}
		i, known := position[key]
		if !known || f.Subject == "" || groups[i][0].Subject == "" {
			i = len(groups)
			position[key] = i
			groups = append(groups, nil)
		}
		groups[i] = append(groups[i], f)
	}

	for _, group := range groups {
		folded = append(folded, mergeFindings(group))
	}
	return folded
}

func mergeFindings(group []Finding) Finding {
	merged := group[0]
	if len(group) == 1 {
		return merged
	}

	var names, about, affects []string
	for _, f := range group {
		names = append(names, f.Subject)
		about = append(about, f.subjects()...)
		affects = append(affects, f.Affects...)
	}
	slices.Sort(affects)

	merged.Subject, merged.About, merged.Affects = fleet.Fold(names), about, slices.Compact(affects)
	return merged
}
