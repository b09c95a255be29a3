// Package problem is the vocabulary of what needs attention: a problem, its severity and its ID, and how
// problems are grouped and acknowledged. It imports no client; the rules that find problems are in monitoring.
package problem

import (
	"net/netip"
	"slices"
	"strings"
	"time"

	"ringside/actions"
	"ringside/backends/bmc/bmcstate"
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
	ID       ID           `json:"ID"`
	Severity Severity     `json:"Severity"`
	System   string       `json:"System"` // as JSON and alerts name it: "docker", "hosts"
	Subject  fleet.Target `json:"Subject"`
	Text     string       `json:"Text"`    // what is wrong, in a few words
	Why      string       `json:"Why"`     // the evidence
	Do       string       `json:"Do"`      // the suggested fix
	Since    time.Time    `json:"Since"`   // zero if unknown
	Cause    ID           `json:"Cause"`   // ID of the problem that caused this one, or ""
	Acked    string       `json:"Acked"`   // "acknowledged by mika: disk ordered"; "" if unacknowledged
	Planned  string       `json:"Planned"` // "planned: reboot web1, by mika", if a live run explains it; only for display
	Scope    string       `json:"Scope"`   // the source that reported it, if different from its subject; see Onset

	Advice *advice.Advice `json:"Advice"` // the command that Do recommends, or nil

	// Members are the problems of single targets that this one groups. Each has an ID that stays the
	// same in any group.
	Members []Problem `json:"Members"`
	// Affects names what a problem of one target extends to, if that can grow: the hosts on which a change failed.
	Affects []string `json:"Affects"`
	// Parts has the faults in a problem of a host's health.
	Parts []bmcstate.Fault `json:"Parts"`
	// LacksMemory is set if a container's problem comes from an OOM kill.
	LacksMemory bool `json:"LacksMemory"`
	// MayBeJob is set if starting its container may repeat a job.
	MayBeJob bool `json:"MayBeJob"`
	// IsOfIdleRelease is set if its container should not start, since its release is not live.
	IsOfIdleRelease bool `json:"-"`
	// IsFalseStart is set if a container that nothing restarts died at once, as after a mistyped "docker run".
	// It raises no alert.
	IsFalseStart bool `json:"IsFalseStart"`
	// OnlyIfLeft marks the problem of a run that ends once nothing that it has left stands; see unreverted.Rate.
	OnlyIfLeft bool `json:"OnlyIfLeft"`

	Before   string `json:"Before"`   // what changed just before it: "4 min earlier: deploy web 1.9.6"
	Recalled bool   `json:"Recalled"` // it comes from the timeline, since this process cannot see it

	// Suspect is the stop or failure that may explain a failing site or container. Before names it.
	Suspect *Problem `json:"Suspect"`
	// SharesAlert has the IDs of the problems that are probably the same outage.
	SharesAlert []ID `json:"SharesAlert"`
	// Under is the ID of the problem that stands for its outage in lists, or "". Unlike a Cause, that says what users get.
	Under ID `json:"-"`
	// LastError quotes the log of a failing site or a crash loop. It is only for the screen, and is never stored or sent.
	LastError string `json:"-"`
	// ErrorsSeen is when a proxy last counted new errors, if the problem is that users get them.
	ErrorsSeen time.Time `json:"-"`
	// LastRecovery is when the timeline has last seen its component become healthy, or zero.
	LastRecovery time.Time `json:"-"`

	Service   string         `json:"Service"`   // the one behind an endpoint, or whose users get errors, or ""
	Probe     *Probe         `json:"Probe"`     // set if requests to a site fail, or cannot be sent
	DarkHosts []string       `json:"DarkHosts"` // hosts that this problem leaves without power
	Left      []actions.Left `json:"Left"`      // by the run that is its subject
}

// Is reports whether a stored ID means this problem.
func (p Problem) Is(stored string) bool {
	id := ID(stored)
	return id == p.ID || (id != "" && p.ID.isVariantOf(id))
}

// DescribeLastError returns LastError with a label, or "".
func (p Problem) DescribeLastError() string {
	if p.LastError == "" {
		return ""
	}
	return "last error: " + p.LastError
}

// IsListed reports whether the problem has a line of its own in a list of problems.
func (p Problem) IsListed() bool { return p.Cause == "" && p.Under == "" }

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

// Sort orders problems by severity, then by harm, then newest first, then by subject.
func Sort(p []Problem) {
	harms := HarmsWithEffects(p)
	slices.SortStableFunc(p, func(a, b Problem) int {
		if a.Severity != b.Severity {
			return int(b.Severity) - int(a.Severity)
		}
		if harms[a.ID] != harms[b.ID] {
			return int(harms[b.ID]) - int(harms[a.ID])
		}
		if c := b.Since.Compare(a.Since); c != 0 {
			return c
		}
		return strings.Compare(a.Subject.String(), b.Subject.String())
	})
}

// KindHosts is the subject kind of problems found over SSH. The subject's name is a host or
// a range.
const KindHosts = "hosts"

// KindMember is the subject kind of a storage node's problem that no hold may silence. Holds apply to the
// node's host and to its cluster, but not to this kind.
const KindMember = "member"

// Probe is what a probe says about where a site's fault may be.
type Probe struct {
	Hosts            []string   `json:"Hosts"`            // at its addresses, with "" for one that is unknown
	Name             string     `json:"-"`                // the host name in its URL
	Address          netip.Addr `json:"-"`                // its first one; invalid if it has none
	Port             uint16     `json:"Port"`             // of its first address; 0 if it has none
	NeedsProxy       bool       `json:"NeedsProxy"`       // this machine reaches it only through an HTTP proxy
	Connects         bool       `json:"Connects"`         // something accepts its connections
	ServesErrors     bool       `json:"ServesErrors"`     // its server answers, with an error page
	MayBeServerFault bool       `json:"MayBeServerFault"` // and not one of its DNS or its certificate
	IsNew            bool       `json:"-"`                // this machine has never seen it answer well
}

// NewErrorsProbe returns what a proxy's count of server errors says.
func NewErrorsProbe() *Probe {
	return &Probe{Connects: true, ServesErrors: true, MayBeServerFault: true}
}

// IsCrashLoop reports whether the problem is that a container keeps exiting.
func (p Problem) IsCrashLoop() bool { return p.ID.Has(CrashLoop, ContainerRestarting) }

// IsFailingSite reports whether the problem is that a site's users are not served.
func (p Problem) IsFailingSite() bool { return p.Probe != nil && p.Severity == Critical }

// IsUnreachableSite reports whether no connection to an endpoint succeeds, which may be this machine's fault.
func (p Problem) IsUnreachableSite() bool { return p.Probe != nil && !p.Probe.Connects }

// HoldSuffix returns the words that end the text of a problem on a held host, or "" without a reason.
func HoldSuffix(why string) string {
	if why == "" {
		return ""
	}
	return " (on hold: " + why + ")"
}

// GroupFrom is the minimum number of hosts in a rack or site that must share a problem for
// it to be reported as a single problem.
const GroupFrom = 4
