// Package impact analyses all systems together, to find what needs attention now and what
// an action would break elsewhere. Its functions are pure: they take state and return text.
package impact

import (
	"slices"
	"strings"
	"time"

	"ringside/actions"
	"ringside/backends/bmc"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
)

// Severity is how serious a problem is.
type Severity uint8

// Severities, in increasing order.
const (
	Warning Severity = iota + 1
	Critical
)

func (s Severity) String() string { return [...]string{"", "warning", "critical"}[s] }

// Problem is something that needs an operator's attention.
type Problem struct {
	ID       string // stable for the life of the problem, and never made of its wording: "docker/unhealthy/ID"
	Severity Severity
	System   string // "docker"
	Subject  fleet.Target
	Text     string    // what is wrong, in a few words
	Why      string    // the evidence
	Do       string    // the suggested fix
	Since    time.Time // zero if unknown
	Cause    string    // ID of the problem that caused this one, or ""
	Acked    string    // "acknowledged by mika: disk ordered"; "" if unacknowledged
	Planned  string    // "planned: reboot web1, by mika", if a live run explains it; only for display
	Scope    string    // the source that reported it, if different from its subject; see Onset

	Advice *advice.Advice // the command that Do recommends, or nil

	// Members are the problems of single targets that this one groups. Each has an ID that stays the
	// same in any group.
	Members []Problem
	// Affects names what a problem of one target extends to, if that can grow: the hosts on which a change failed.
	Affects []string
	// Parts has the faults in a problem of a host's health.
	Parts []bmc.Fault
	// LacksMemory is set if a container's problem comes from an OOM kill.
	LacksMemory bool
	// MayBeJob is set if starting its container may repeat a job.
	MayBeJob bool
	// OnlyIfLeft marks the problem of a run that ends once nothing that it has left stands; see RateLeftovers.
	OnlyIfLeft bool

	Before   string // what changed just before it: "4 min earlier: deploy web 1.9.6"
	Recalled bool   // it comes from the timeline, since this process cannot see it

	// Suspect is the stop or failure that may explain a failing site. Before names it.
	Suspect *Problem
	// SharesAlert has the IDs of the problems that are probably the same outage.
	SharesAlert []string

	probed *probedSite    // set if requests to an endpoint fail, or cannot be sent
	dark   []string       // hosts that this problem leaves without power
	left   []actions.Left // by the run that is its subject
	former string         // the ID that earlier releases stored in acknowledgements, if it differs
}

// Is reports whether a stored ID means this problem.
func (p Problem) Is(id string) bool {
	return id == p.ID || id != "" && (id == p.former || strings.HasPrefix(p.ID, id+"@"))
}

// Advise sets Do, and keeps the advice among args.
func (p *Problem) Advise(format string, args ...any) {
	p.Do, p.Advice = advice.Sprintf(format, args...)
}

// Line returns Text, marked if the problem is planned or acknowledged.
func (p Problem) Line() string {
	if p.Planned != "" {
		return p.Planned + "; " + p.Text
	}
	if p.Acked != "" {
		return "[ack] " + p.Text
	}
	return p.Text
}

// Urgency ranks problems by severity, and a failing site above all others.
func (p Problem) Urgency() int {
	if p.IsFailingSite() {
		return int(Critical) + 1
	}
	return int(p.Severity)
}

// Sort orders problems by severity, then newest first, then by subject.
func Sort(p []Problem) {
	slices.SortStableFunc(p, func(a, b Problem) int {
		if a.Severity != b.Severity {
			return int(b.Severity) - int(a.Severity)
		}
		if c := b.Since.Compare(a.Since); c != 0 {
			return c
		}
		return strings.Compare(a.Subject.String(), b.Subject.String())
	})
}
