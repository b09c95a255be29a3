// Package powerrules finds the problems of power, BMCs and hardware.
package powerrules

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"ringside/actions/problem"
	"ringside/actions/reading/powerlog"
	"ringside/backends/base/human"
	"ringside/backends/bmc/bmcstate"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
	"ringside/backends/watch"
)

// Problems returns the power and BMC problems of all hosts, worst first. asked lists the power
// changes requested through Ringside, in any order. quiet maps each host on hold to the
// reason for the hold; for those hosts, critical problems become warnings and warnings are
// dropped. A problem shared by many hosts in a rack or site is reported once.
func Problems(f *fleet.Fleet, s *watch.State, asked []powerlog.Request, quiet map[string]string, now time.Time) []problem.Problem {
	by := make(map[string][]powerlog.Request, len(asked))
	for _, a := range asked {
		by[a.Host] = append(by[a.Host], a)
	}

	var c crowd
	unread := unreadHealth{}
	l := new(host) // reused, since most of thousands of hosts have no problem
	for _, h := range f.Hosts {
		if h.BMC == nil {
			continue
		}
		c.count(h)
		facts, entry := bmcstate.Latest(s, h.Name)
		if !entry.Heard {
			continue // not polled yet
		}
		*l = host{Host: h, entry: entry, facts: facts, asked: by[h.Name], now: now}
		if quiet[h.Name] == "" {
			unread.add(l)
		}
		for _, rules := range hostRules {
			for _, r := range rules {
				if r.holds(l) {
					troubled := *l
					c.add(&troubled, r, quiet[h.Name])
					break
				}
			}
		}
	}
	out := append(c.problems(), unread.problems()...)
	problem.Sort(out)
	return out
}

// host is the input to a hostRule.
type host struct {
	fleet.Host
	entry watch.Entry
	facts *bmcstate.Facts // nil if never polled
	asked []powerlog.Request
	now   time.Time
}

// hostRule detects one kind of host problem.
type hostRule struct {
	name     string
	severity problem.Severity
	holds    func(*host) bool
	text     func(*host) string // for a single host
	many     func(*host) string // for several hosts, shown after the count; nil means use the text field
	why      func(*host) string
	do       string
	advice   *advice.Advice // the command in do
	action   string         // recommended for the hosts, instead of advice
	since    func(*host) time.Time
	kind     func(*host) string // hosts of the same kind are grouped; nil groups all
	by       grouping
	off      bool // the hosts have no power, so everything on them is down
}

// dark returns the given hosts if the rule implies that they have no power.
func (r *hostRule) dark(hosts []string) []string {
	if !r.off {
		return nil
	}
	return hosts
}

// Time limits for power problems.
const (
	silentGrace  = 30 * time.Second // a previously reachable BMC may miss two polls
	askedWindow  = 24 * time.Hour   // how long a request can account for the current state
	changeWindow = time.Hour        // how long an unexpected power-on is reported
	overdueAfter = 10 * time.Minute
)

var checkConnections = advice.Command("check")

// hostRules holds groups of rules. Only the first match in each group is reported.
var hostRules = [][]hostRule{
	{
		{name: "unreachable", severity: problem.Warning, holds: unreachable,
			text: func(l *host) string { return troubleWords(l).one }, many: func(l *host) string { return troubleWords(l).many },
			kind: func(l *host) string { return string(trouble(l.entry.Err)) },
			why:  whySilent, do: "run " + checkConnections.String(), advice: checkConnections, since: func(l *host) time.Time { return l.entry.Since }},
		{name: "stale", severity: problem.Warning, holds: func(l *host) bool { age, ok := l.entry.Age(l.now); return ok && age > 2*watch.StaleAfter },
			text: func(*host) string { return "no updates from the BMC" }, many: func(*host) string { return "BMCs stopped reporting" },
			why: func(*host) string { return "the last update is old, but there was no error" }, do: "press r to refresh",
			since: func(l *host) time.Time { return l.entry.At }},
	},
	{
		{name: "left-off", severity: problem.Critical, off: true, holds: leftOff, action: "power.on",
			text: func(*host) string { return "left off by a restart" }, many: func(*host) string { return "hosts left off by a restart" },
			why: func(l *host) string { return "run " + l.last().Run + " did not turn it on again" }, do: "power it on",
			since: func(l *host) time.Time { return l.last().Until }},
		{name: "left-off", severity: problem.Critical, holds: leftOffUnseen, action: "power.on",
			text: func(*host) string { return "left off by a restart" }, many: func(*host) string { return "hosts left off by a restart" },
			why: func(l *host) string { return "run " + l.last().Run + " cut the power, and the BMC cannot be read now" }, do: "power it on",
			since: func(l *host) time.Time { return l.last().Until }},
		{name: "unasked", severity: problem.Critical, off: true, holds: func(l *host) bool { return l.went(bmcstate.Off) && !l.explained() },
			text: func(*host) string { return "powered off unexpectedly" }, many: func(*host) string { return "hosts powered off unexpectedly" },
			why: whyChanged, do: "check its event log, then power it on", since: changed},
		{name: "lost", severity: problem.Critical, off: true, holds: lost,
			text: func(l *host) string { return "powered off unexpectedly after " + l.last().By + " turned it on" },
			many: func(*host) string { return "hosts powered off after being turned on" },
			why:  func(l *host) string { return "run " + l.last().Run + " left it powered on" }, do: "check its event log, then power it on", since: changed},
		{name: "overdue", severity: problem.Warning, holds: overdue,
			text: func(l *host) string {
				return fmt.Sprintf("still %s; %s requested %s", words(l.facts.Power), l.last().By, words(l.last().Want))
			},
			many: func(l *host) string {
				return fmt.Sprintf("hosts are still %s; requested: %s", words(l.facts.Power), words(l.last().Want))
			},
			kind: func(l *host) string { return string(l.facts.Power) + " " + string(l.last().Want) },
			why:  func(l *host) string { return "requested by run " + l.last().Run }, do: "open the run, then resume it or force the change",
			since: func(l *host) time.Time { return l.last().At }},
		{name: "unasked-on", severity: problem.Warning, holds: func(l *host) bool {
			return l.went(bmcstate.On) && !l.explained() && l.now.Sub(l.facts.Changed) < changeWindow
		},
			text: func(*host) string { return "powered on unexpectedly" }, many: func(*host) string { return "hosts powered on unexpectedly" },
			why: whyChanged, do: "find out who did it: event log, front panel, other tools", since: changed},
	},
	{
		{name: "health", severity: problem.Critical, holds: func(l *host) bool { return l.fresh() && l.facts.Health == bmcstate.Critical },
			text: faults, many: func(l *host) string { return "hosts: " + faults(l) }, kind: faults, why: whyHealth, do: "check its sensors and event log", since: never},
		{name: "health", severity: problem.Warning, holds: func(l *host) bool { return l.fresh() && l.facts.Health == bmcstate.Warning },
			text: faults, many: func(l *host) string { return "hosts: " + faults(l) }, kind: faults, why: whyHealth, do: "check its sensors and event log", since: never},
	},
	{
		{name: "insecure", severity: problem.Warning, holds: func(l *host) bool { return l.facts != nil && l.facts.Insecure != "" },
			text: func(*host) string { return "BMC connection is not verified" }, many: func(*host) string { return "BMCs are not verified" },
			kind: func(l *host) string { return l.facts.Insecure }, by: bySite,
			why: func(l *host) string { return l.facts.Insecure }, do: "check bmc: in the configuration", since: never},
	},
}

// fresh reports whether the facts are current. A silent BMC is reported separately.
func (l *host) fresh() bool { return l.facts != nil && l.entry.Err == nil }

// went reports whether the host changed, or is changing, to the given state.
func (l *host) went(to bmcstate.Power) bool {
	return l.fresh() && !l.facts.Changed.IsZero() && powerlog.FinalState(l.facts.Power) == to && l.now.Sub(l.facts.Changed) >= powerlog.Grace
}

// explained reports whether the last power change was requested.
func (l *host) explained() bool {
	_, ok := powerlog.FindBehind(l.facts, l.asked)
	return ok
}

// last returns the newest request, or the zero value if there is none.
func (l *host) last() (last powerlog.Request) {
	for _, a := range l.asked {
		if a.At.After(last.At) {
			last = a
		}
	}
	return last
}

// lost reports whether the host is off although the last request was to power it on.
func lost(l *host) bool {
	if l.fresh() && l.now.Sub(l.facts.Changed) < powerlog.Grace { // it is about to be reported as unasked
		return false
	}

	a := l.last()
	return l.fresh() && l.facts.Power == bmcstate.Off && a.Want == bmcstate.On && !a.Failed && !a.Until.IsZero() &&
		l.entry.At.After(a.Until) && l.now.Sub(a.Until) < askedWindow
}

// leftOff reports whether a restart has ended after its first half.
func leftOff(l *host) bool {
	a := l.last()
	gaveUp := a.Restarts() && a.Failed && l.now.Sub(a.Until) < askedWindow
	return gaveUp && l.fresh() && l.facts.Power == bmcstate.Off && l.entry.At.After(a.Until)
}

// leftOffUnseen is leftOff for a BMC that has not been read since.
func leftOffUnseen(l *host) bool {
	a := l.last()
	gaveUp := a.LeftOff && a.Failed && l.now.Sub(a.Until) < askedWindow
	wasSeenOn := l.facts != nil && l.facts.Power != bmcstate.Off && l.entry.At.After(a.Until)
	return gaveUp && l.entry.Err != nil && !wasSeenOn
}

// overdue reports whether the last request timed out or has been pending too long.
func overdue(l *host) bool {
	a := l.last()
	if !l.fresh() || a.Host == "" || a.Installs || l.facts.Power == a.Want || l.facts.Power == bmcstate.Unknown || l.now.Sub(a.At) > askedWindow {
		return false
	}
	return a.Until.IsZero() && l.now.Sub(a.At) > overdueAfter || a.Failed && l.entry.At.After(a.Until)
}

func unreachable(l *host) bool {
	if l.entry.Err == nil {
		return false
	}
	switch trouble(l.entry.Err) {
	case bmcstate.Silent, bmcstate.Refused, bmcstate.Booting, bmcstate.Other:
		return l.facts == nil || l.now.Sub(l.entry.Since) >= silentGrace
	}
	return true
}

func trouble(err error) bmcstate.Trouble {
	return cmp.Or(fleet.TroubleOf(err), bmcstate.Other)
}

// troubles describes each kind of failure, with one text for a single BMC and another that
// follows a count of BMCs.
var troubles = map[bmcstate.Trouble]struct{ one, many string }{
	bmcstate.Silent:        {"BMC silent", "BMCs silent"},
	bmcstate.Refused:       {"BMC refuses connections", "BMCs refuse connections"},
	bmcstate.WrongPassword: {"BMC rejects the password", "BMCs reject the password"},
	bmcstate.SessionsFull:  {"BMC has no free sessions", "BMCs have no free sessions"},
	bmcstate.BadTLS:        {"BMC certificate is not trusted", "BMCs have untrusted certificates"},
	bmcstate.Booting:       {"BMC is starting", "BMCs are starting"},
	bmcstate.NoSecret:      {"cannot load the BMC password", "BMC passwords cannot be loaded"},
	bmcstate.Unsupported:   {"BMC lacks a required feature", "BMCs lack a required feature"},
	bmcstate.Rejected:      {"BMC returns an error", "BMCs return an error"},
	bmcstate.Other:         {"BMC cannot be read", "BMCs cannot be read"},
}

func troubleWords(l *host) struct{ one, many string } {
	if w, ok := troubles[trouble(l.entry.Err)]; ok {
		return w
	}
	return troubles[bmcstate.Other]
}

func whySilent(l *host) string {
	text := fleet.Reason(l.entry.Err) // the host name is shown separately
	if l.facts != nil {
		text += "; last known power state: " + words(l.facts.Power)
	}
	return text
}

func whyChanged(l *host) string {
	return fmt.Sprintf("it was %s, and no Ringside run changed it", words(l.facts.Was))
}

func faults(l *host) string {
	if len(l.facts.Faults) == 0 {
		return "health is " + string(l.facts.Health)
	}
	return human.Few(l.facts.Faults, namedFaults)
}

func whyHealth(l *host) string {
	if earlier := DescribeUnconfirmed(l.facts.ListFaults()); earlier != "" {
		return earlier
	}
	return "the BMC reports its health as " + string(l.facts.Health)
}

func changed(l *host) time.Time { return l.facts.Changed }

func never(*host) (t time.Time) { return t }

// words formats a power state for display.
func words(p bmcstate.Power) string { return strings.ReplaceAll(string(p), "_", " ") }

// adviceFor returns the command that the rule recommends for some hosts.
func (r *hostRule) adviceFor(hosts ...one) *advice.Advice {
	if r.action == "" {
		return r.advice
	}

	var targets []fleet.Target
	for _, o := range hosts {
		targets = append(targets, o.Host.Target())
	}
	return advice.Action(r.action, targets...)
}

// namedFaults is how many faults a problem's text has room for.
const namedFaults = 4

// DescribeUnconfirmed says which faults rest on an earlier reading, or returns "".
func DescribeUnconfirmed(faults []bmcstate.Fault) string {
	var list []string
	for _, f := range faults {
		if f.State != "" {
			list = append(list, f.Label+" last read "+f.ReadAt.Local().Format("2006-01-02 15:04"))
		}
	}
	return human.Few(list, 2)
}

// addFailedParts completes the problem of a host's health.
func addFailedParts(p *problem.Problem, facts *bmcstate.Facts) {
	p.Parts = facts.ListFaults()
	if slices.ContainsFunc(p.Parts, func(f bmcstate.Fault) bool { return f.State == bmcstate.Missing }) {
		p.Do = "replace the missing part; if it was removed on purpose, run " + advice.Command("power forget", p.Subject.Name).String()
	}
}
