package watcher

import (
	"slices"
	"strings"

	"ringside/actions/impact"
	"ringside/actions/store/timeline"
	"ringside/backends/bmc"
	"ringside/backends/watch"
)

// seenOverIPMI is the Reason of faults that were found without Redfish, and so can be cleared without it.
const seenOverIPMI = "seen over IPMI; Redfish was not read"

// findPartialReading returns the facts behind a problem of a host's health, if some parts were not read.
func findPartialReading(state *watch.State, e timeline.Event) *bmc.Facts {
	host, isHealth := strings.CutPrefix(e.Problem, "bmc/health/")
	if !isHealth || !isOpenProblem(e) {
		return nil
	}

	entry, _ := state.Entry("bmc/" + host)
	if facts, _ := entry.Facts.(*bmc.Facts); facts != nil && !facts.Examined() {
		return facts
	}
	return nil
}

func isReadOverIPMI(state *watch.State, e timeline.Event) bool {
	facts := findPartialReading(state, e)
	return facts != nil && facts.Parts.LacksOnlyRedfish()
}

// mayMissFaults reports whether the present reading may not have reached the parts of a stored problem.
func mayMissFaults(state *watch.State, stored timeline.Event) bool {
	readAsBefore := stored.Reason == seenOverIPMI && isReadOverIPMI(state, stored)
	return !readAsBefore && findPartialReading(state, stored) != nil
}

// keepUnreadFaults adds to p what Redfish last reported, so that a slow fan does not hide a dead drive.
func keepUnreadFaults(p *impact.Problem, state *watch.State, stored timeline.Event) {
	if stored.Reason == seenOverIPMI || !isReadOverIPMI(state, stored) {
		return
	}

	present := strings.Split(p.Text, ", ")
	unread := slices.DeleteFunc(strings.Split(stored.Text, ", "), func(fault string) bool { return slices.Contains(present, fault) })
	if len(unread) == 0 {
		return
	}

	p.Text = strings.Join(slices.Concat(unread, present), ", ")
	p.Why += "; as last seen, and not read now: " + strings.Join(unread, ", ")
	p.Severity = max(p.Severity, recallProblem(stored).Severity)
}
