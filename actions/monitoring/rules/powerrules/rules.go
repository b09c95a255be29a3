package powerrules

import (
	"fmt"
	"strings"
	"time"

	"ringside/actions/problem"
	"ringside/backends/base/human"
	"ringside/backends/bmc/bmcstate"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
	"ringside/backends/watch"
)

// hostRule detects one kind of host problem.
type hostRule struct {
	symptom    problem.Symptom
	severity   problem.Severity
	applies    func(*hostReading) bool
	text       func(*hostReading) string // for a single host
	textOfMany func(*hostReading) string // for several hosts, shown after the count; nil means use the text field
	why        func(*hostReading) string
	do         string
	advice     *advice.Advice // the command in do
	action     string         // recommended for the hosts, instead of advice
	since      func(*hostReading) time.Time
	kind       func(*hostReading) string // hosts of the same kind are grouped; nil groups all
	by         grouping
	off        bool // the hosts have no power, so everything on them is down
}

// listDarkHosts returns the given hosts if the rule implies that they have no power.
func (r *hostRule) listDarkHosts(hosts []string) []string {
	if !r.off {
		return nil
	}
	return hosts
}

// adviceFor returns the command that the rule recommends for some hosts.
func (r *hostRule) adviceFor(hosts ...match) *advice.Advice {
	if r.action == "" {
		return r.advice
	}

	var targets []fleet.Target
	for _, m := range hosts {
		targets = append(targets, m.Target())
	}
	return advice.Action(r.action, targets...)
}

var checkConnections = advice.Command("check")

// hostRules holds groups of rules. Only the first match in each group is reported.
var hostRules = [][]hostRule{
	{
		{
			symptom:    problem.BMCSilent,
			severity:   problem.Warning,
			applies:    isUnreachable,
			text:       func(h *hostReading) string { return troubleWords(h).one },
			textOfMany: func(h *hostReading) string { return troubleWords(h).many },
			kind:       func(h *hostReading) string { return string(troubleOf(h.entry.Err)) },
			why:        whySilent,
			do:         "run " + checkConnections.String(),
			advice:     checkConnections,
			since:      func(h *hostReading) time.Time { return h.entry.Since },
		},
		{
			symptom:  problem.BMC.Symptom("stale"),
			severity: problem.Warning,
			applies: func(h *hostReading) bool {
				age, ok := h.entry.Age(h.entry.JudgedAt(h.now))
				return ok && age > 2*watch.StaleAfter
			},
			text:       always("no updates from the BMC"),
			textOfMany: always("BMCs stopped reporting"),
			why:        always("the last update is old, but there was no error"),
			do:         "press r to refresh",
			since:      func(h *hostReading) time.Time { return h.entry.At },
		},
	},
	{
		{
			symptom:    problem.BMC.Symptom("left-off"),
			severity:   problem.Critical,
			off:        true,
			applies:    isLeftOff,
			action:     "power.on",
			text:       always("left off by a restart"),
			textOfMany: always("hosts left off by a restart"),
			why:        func(h *hostReading) string { return "run " + h.lastRequest().Run + " did not turn it on again" },
			do:         "power it on",
			since:      func(h *hostReading) time.Time { return h.lastRequest().Until },
		},
		{
			symptom:    problem.BMC.Symptom("left-off"),
			severity:   problem.Critical,
			applies:    isLeftOffUnseen,
			action:     "power.on",
			text:       always("left off by a restart"),
			textOfMany: always("hosts left off by a restart"),
			why: func(h *hostReading) string {
				return "run " + h.lastRequest().Run + " cut the power, and the BMC cannot be read now"
			},
			do:    "power it on",
			since: func(h *hostReading) time.Time { return h.lastRequest().Until },
		},
		{
			symptom:    problem.UnexpectedlyOff,
			severity:   problem.Critical,
			off:        true,
			applies:    func(h *hostReading) bool { return h.hasChangedTo(bmcstate.Off) && !h.wasRequested() },
			text:       always("powered off unexpectedly"),
			textOfMany: always("hosts powered off unexpectedly"),
			why:        whyChanged,
			do:         "check its event log, then power it on",
			since:      changeTime,
		},
		{
			symptom:  problem.OffAfterPowerOn,
			severity: problem.Critical,
			off:      true,
			applies:  isOffAfterPowerOn,
			text: func(h *hostReading) string {
				return "powered off unexpectedly after " + h.lastRequest().By + " turned it on"
			},
			textOfMany: always("hosts powered off after being turned on"),
			why:        func(h *hostReading) string { return "run " + h.lastRequest().Run + " left it powered on" },
			do:         "check its event log, then power it on",
			since:      changeTime,
		},
		{
			symptom:  problem.BMC.Symptom("overdue"),
			severity: problem.Warning,
			applies:  isOverdue,
			text: func(h *hostReading) string {
				return fmt.Sprintf("still %s; %s requested %s", describePower(h.facts.Power), h.lastRequest().By, describePower(h.lastRequest().Want))
			},
			textOfMany: func(h *hostReading) string {
				return fmt.Sprintf("hosts are still %s; requested: %s", describePower(h.facts.Power), describePower(h.lastRequest().Want))
			},
			kind:  func(h *hostReading) string { return string(h.facts.Power) + " " + string(h.lastRequest().Want) },
			why:   func(h *hostReading) string { return "requested by run " + h.lastRequest().Run },
			do:    "open the run, then resume it or force the change",
			since: func(h *hostReading) time.Time { return h.lastRequest().At },
		},
		{
			symptom:  problem.UnexpectedlyOn,
			severity: problem.Warning,
			applies: func(h *hostReading) bool {
				return h.hasChangedTo(bmcstate.On) && !h.wasRequested() && h.now.Sub(h.facts.Changed) < changeWindow
			},
			text:       always("powered on unexpectedly"),
			textOfMany: always("hosts powered on unexpectedly"),
			why:        whyChanged,
			do:         "find out who did it: event log, front panel, other tools",
			since:      changeTime,
		},
	},
	{
		{
			symptom:    problem.HardwareFault,
			severity:   problem.Critical,
			applies:    func(h *hostReading) bool { return h.isFresh() && h.facts.Health == bmcstate.Critical },
			text:       describeFaults,
			textOfMany: func(h *hostReading) string { return "hosts: " + describeFaults(h) },
			kind:       describeFaults,
			why:        whyHealth,
			do:         "check its sensors and event log",
			since:      unknownTime,
		},
		{
			symptom:    problem.HardwareFault,
			severity:   problem.Warning,
			applies:    func(h *hostReading) bool { return h.isFresh() && h.facts.Health == bmcstate.Warning },
			text:       describeFaults,
			textOfMany: func(h *hostReading) string { return "hosts: " + describeFaults(h) },
			kind:       describeFaults,
			why:        whyHealth,
			do:         "check its sensors and event log",
			since:      unknownTime,
		},
	},
	{
		{
			symptom:    problem.BMC.Symptom("insecure"),
			severity:   problem.Warning,
			applies:    func(h *hostReading) bool { return h.facts != nil && h.facts.Insecure != "" },
			text:       always("BMC connection is not verified"),
			textOfMany: always("BMCs are not verified"),
			kind:       func(h *hostReading) string { return h.facts.Insecure },
			by:         bySite,
			why:        func(h *hostReading) string { return h.facts.Insecure },
			do:         "check bmc: in the configuration",
			since:      unknownTime,
		},
	},
}

// always returns a wording that is the same for every host.
func always(text string) func(*hostReading) string {
	return func(*hostReading) string { return text }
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

func troubleWords(h *hostReading) struct{ one, many string } {
	if w, ok := troubles[troubleOf(h.entry.Err)]; ok {
		return w
	}
	return troubles[bmcstate.Other]
}

func whySilent(h *hostReading) string {
	text := fleet.Reason(h.entry.Err) // the host name is shown separately
	if h.facts != nil {
		text += "; last known power state: " + describePower(h.facts.Power)
	}
	return text
}

func whyChanged(h *hostReading) string {
	return fmt.Sprintf("it was %s, and no Ringside run changed it", describePower(h.facts.Was))
}

// namedFaults is how many faults a problem's text has room for.
const namedFaults = 4

func describeFaults(h *hostReading) string {
	if len(h.facts.Faults) == 0 {
		return "health is " + string(h.facts.Health)
	}
	return human.Few(h.facts.Faults, namedFaults)
}

func whyHealth(h *hostReading) string {
	if earlier := DescribeUnconfirmed(h.facts.ListFaults()); earlier != "" {
		return earlier
	}
	return "the BMC reports its health as " + string(h.facts.Health)
}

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

func changeTime(h *hostReading) time.Time { return h.facts.Changed }

func unknownTime(*hostReading) (t time.Time) { return t }

// describePower formats a power state for display.
func describePower(p bmcstate.Power) string { return strings.ReplaceAll(string(p), "_", " ") }
