package impact

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"ringside/backends/base/human"
	"ringside/backends/bmc"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
	"ringside/backends/watch"
)

// HostTarget returns the target that identifies h in actions and screens.
func HostTarget(h fleet.Host) fleet.Target {
	return fleet.Target{Kind: fleet.KindHost, Name: h.Name, Site: h.Site, Environment: h.Environment}
}

// Power returns the power and BMC problems of all hosts, worst first. asked lists the power
// changes requested through Ringside, in any order. quiet maps each host on hold to the
// reason for the hold; for those hosts, critical problems become warnings and warnings are
// dropped. A problem shared by many hosts in a rack or site is reported once.
func Power(f *fleet.Fleet, s *watch.State, asked []Asked, quiet map[string]string, now time.Time) []Problem {
	by := make(map[string][]Asked, len(asked))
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
		entry, ok := s.Entry("bmc/" + h.Name)
		if !ok {
			continue // not polled yet
		}
		facts, _ := entry.Facts.(*bmc.Facts)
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
	Sort(out)
	return out
}

// host is the input to a hostRule.
type host struct {
	fleet.Host
	entry watch.Entry
	facts *bmc.Facts // nil if never polled
	asked []Asked
	now   time.Time
}

// hostRule detects one kind of host problem.
type hostRule struct {
	name     string
	severity Severity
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
	askedGrace   = 5 * time.Second  // time for another console's ledger entry to show up here
	askedSkew    = time.Minute      // clock skew between consoles
	askedSlack   = 5 * time.Minute  // time for a requested change to show up
	failedSlack  = 30 * time.Minute // likewise, if the request timed out
	askedWindow  = 24 * time.Hour   // how long a request can account for the current state
	changeWindow = time.Hour        // how long an unexpected power-on is reported
	overdueAfter = 10 * time.Minute
)

var checkConnections = advice.Command("check")

// hostRules holds groups of rules. Only the first match in each group is reported.
var hostRules = [][]hostRule{
	{
		{name: "unreachable", severity: Warning, holds: unreachable,
			text: func(l *host) string { return troubleWords(l).one }, many: func(l *host) string { return troubleWords(l).many },
			kind: func(l *host) string { return string(trouble(l.entry.Err)) },
			why:  whySilent, do: "run " + checkConnections.String(), advice: checkConnections, since: func(l *host) time.Time { return l.entry.Since }},
		{name: "stale", severity: Warning, holds: func(l *host) bool { age, ok := l.entry.Age(l.now); return ok && age > 2*StaleAfter },
			text: func(*host) string { return "no updates from the BMC" }, many: func(*host) string { return "BMCs stopped reporting" },
			why: func(*host) string { return "the last update is old, but there was no error" }, do: "press r to refresh",
			since: func(l *host) time.Time { return l.entry.At }},
	},
	{
		{name: "left-off", severity: Critical, off: true, holds: leftOff, action: "power.on",
			text: func(*host) string { return "left off by a restart" }, many: func(*host) string { return "hosts left off by a restart" },
			why: func(l *host) string { return "run " + l.last().Run + " did not turn it on again" }, do: "power it on",
			since: func(l *host) time.Time { return l.last().Until }},
		{name: "left-off", severity: Critical, holds: leftOffUnseen, action: "power.on",
			text: func(*host) string { return "left off by a restart" }, many: func(*host) string { return "hosts left off by a restart" },
			why: func(l *host) string { return "run " + l.last().Run + " cut the power, and the BMC cannot be read now" }, do: "power it on",
			since: func(l *host) time.Time { return l.last().Until }},
		{name: "unasked", severity: Critical, off: true, holds: func(l *host) bool { return l.went(bmc.Off) && !l.explained() },
			text: func(*host) string { return "powered off unexpectedly" }, many: func(*host) string { return "hosts powered off unexpectedly" },
			why: whyChanged, do: "check its event log, then power it on", since: changed},
		{name: "lost", severity: Critical, off: true, holds: lost,
			text: func(l *host) string { return "powered off unexpectedly after " + l.last().By + " turned it on" },
			many: func(*host) string { return "hosts powered off after being turned on" },
			why:  func(l *host) string { return "run " + l.last().Run + " left it powered on" }, do: "check its event log, then power it on", since: changed},
		{name: "overdue", severity: Warning, holds: overdue,
			text: func(l *host) string {
				return fmt.Sprintf("still %s; %s requested %s", words(l.facts.Power), l.last().By, words(l.last().Want))
			},
			many: func(l *host) string {
				return fmt.Sprintf("hosts are still %s; requested: %s", words(l.facts.Power), words(l.last().Want))
			},
			kind: func(l *host) string { return string(l.facts.Power) + " " + string(l.last().Want) },
			why:  func(l *host) string { return "requested by run " + l.last().Run }, do: "open the run, then resume it or force the change",
			since: func(l *host) time.Time { return l.last().At }},
		{name: "unasked-on", severity: Warning, holds: func(l *host) bool {
			return l.went(bmc.On) && !l.explained() && l.now.Sub(l.facts.Changed) < changeWindow
		},
			text: func(*host) string { return "powered on unexpectedly" }, many: func(*host) string { return "hosts powered on unexpectedly" },
			why: whyChanged, do: "find out who did it: event log, front panel, other tools", since: changed},
	},
	{
		{name: "health", severity: Critical, holds: func(l *host) bool { return l.fresh() && l.facts.Health == bmc.Critical },
			text: faults, many: func(l *host) string { return "hosts: " + faults(l) }, kind: faults, why: whyHealth, do: "check its sensors and event log", since: never},
		{name: "health", severity: Warning, holds: func(l *host) bool { return l.fresh() && l.facts.Health == bmc.Warning },
			text: faults, many: func(l *host) string { return "hosts: " + faults(l) }, kind: faults, why: whyHealth, do: "check its sensors and event log", since: never},
	},
	{
		{name: "insecure", severity: Warning, holds: func(l *host) bool { return l.facts != nil && l.facts.Insecure != "" },
			text: func(*host) string { return "BMC connection is not verified" }, many: func(*host) string { return "BMCs are not verified" },
			kind: func(l *host) string { return l.facts.Insecure }, by: bySite,
			why: func(l *host) string { return l.facts.Insecure }, do: "check bmc: in the configuration", since: never},
	},
}

// fresh reports whether the facts are current. A silent BMC is reported separately.
func (l *host) fresh() bool { return l.facts != nil && l.entry.Err == nil }

// went reports whether the host changed, or is changing, to the given state.
func (l *host) went(to bmc.Power) bool {
	return l.fresh() && !l.facts.Changed.IsZero() && end(l.facts.Power) == to && l.now.Sub(l.facts.Changed) >= askedGrace
}

// end returns the final state that p leads to.
func end(p bmc.Power) bmc.Power {
	switch p {
	case bmc.TurningOn:
		return bmc.On
	case bmc.TurningOff:
		return bmc.Off
	}
	return p
}

// explained reports whether the last power change was requested.
func (l *host) explained() bool {
	_, ok := Behind(l.facts, l.asked)
	return ok
}

// Behind returns the newest request that explains the host's last power change.
func Behind(f *bmc.Facts, asked []Asked) (last Asked, ok bool) {
	for _, a := range asked {
		towards := a.Want == end(f.Power) || a.restarts()
		slack := askedSlack
		if a.Failed {
			slack = failedSlack
		}
		within := !f.Changed.Before(a.At.Add(-askedSkew)) && (a.Until.IsZero() || !f.Changed.After(a.Until.Add(slack)))
		if towards && within && (!ok || a.At.After(last.At)) {
			last, ok = a, true
		}
	}
	return last, ok
}

// last returns the newest request, or the zero value if there is none.
func (l *host) last() (last Asked) {
	for _, a := range l.asked {
		if a.At.After(last.At) {
			last = a
		}
	}
	return last
}

// lost reports whether the host is off although the last request was to power it on.
func lost(l *host) bool {
	if l.fresh() && l.now.Sub(l.facts.Changed) < askedGrace { // it is about to be reported as unasked
		return false
	}

	a := l.last()
	return l.fresh() && l.facts.Power == bmc.Off && a.Want == bmc.On && !a.Failed && !a.Until.IsZero() &&
		l.entry.At.After(a.Until) && l.now.Sub(a.Until) < askedWindow
}

// leftOff reports whether a restart has ended after its first half.
func leftOff(l *host) bool {
	a := l.last()
	gaveUp := a.restarts() && a.Failed && l.now.Sub(a.Until) < askedWindow
	return gaveUp && l.fresh() && l.facts.Power == bmc.Off && l.entry.At.After(a.Until)
}

// leftOffUnseen is leftOff for a BMC that has not been read since.
func leftOffUnseen(l *host) bool {
	a := l.last()
	gaveUp := a.LeftOff && a.Failed && l.now.Sub(a.Until) < askedWindow
	wasSeenOn := l.facts != nil && l.facts.Power != bmc.Off && l.entry.At.After(a.Until)
	return gaveUp && l.entry.Err != nil && !wasSeenOn
}

// overdue reports whether the last request timed out or has been pending too long.
func overdue(l *host) bool {
	a := l.last()
	if !l.fresh() || a.Host == "" || a.Installs || l.facts.Power == a.Want || l.facts.Power == bmc.Unknown || l.now.Sub(a.At) > askedWindow {
		return false
	}
	return a.Until.IsZero() && l.now.Sub(a.At) > overdueAfter || a.Failed && l.entry.At.After(a.Until)
}

func unreachable(l *host) bool {
	if l.entry.Err == nil {
		return false
	}
	switch trouble(l.entry.Err) {
	case bmc.Silent, bmc.Refused, bmc.Booting, bmc.Other:
		return l.facts == nil || l.now.Sub(l.entry.Since) >= silentGrace
	}
	return true
}

func trouble(err error) bmc.Trouble {
	return cmp.Or(fleet.TroubleOf(err), bmc.Other)
}

// troubles describes each kind of failure, with one text for a single BMC and another that
// follows a count of BMCs.
var troubles = map[bmc.Trouble]struct{ one, many string }{
	bmc.Silent:        {"BMC silent", "BMCs silent"},
	bmc.Refused:       {"BMC refuses connections", "BMCs refuse connections"},
	bmc.WrongPassword: {"BMC rejects the password", "BMCs reject the password"},
	bmc.SessionsFull:  {"BMC has no free sessions", "BMCs have no free sessions"},
	bmc.BadTLS:        {"BMC certificate is not trusted", "BMCs have untrusted certificates"},
	bmc.Booting:       {"BMC is starting", "BMCs are starting"},
	bmc.NoSecret:      {"cannot load the BMC password", "BMC passwords cannot be loaded"},
	bmc.Unsupported:   {"BMC lacks a required feature", "BMCs lack a required feature"},
	bmc.Rejected:      {"BMC returns an error", "BMCs return an error"},
	bmc.Other:         {"BMC cannot be read", "BMCs cannot be read"},
}

func troubleWords(l *host) struct{ one, many string } {
	if w, ok := troubles[trouble(l.entry.Err)]; ok {
		return w
	}
	return troubles[bmc.Other]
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
func words(p bmc.Power) string { return strings.ReplaceAll(string(p), "_", " ") }

// adviceFor returns the command that the rule recommends for some hosts.
func (r *hostRule) adviceFor(hosts ...one) *advice.Advice {
	if r.action == "" {
		return r.advice
	}

	var targets []fleet.Target
	for _, o := range hosts {
		targets = append(targets, HostTarget(o.Host))
	}
	return advice.Action(r.action, targets...)
}
