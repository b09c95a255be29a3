package power

import (
	"strings"
	"time"

	"ringside/actions/monitoring/rules/hostrules"
	"ringside/actions/problem"
	"ringside/actions/reading/powerlog"
	"ringside/backends/bmc/bmcstate"
	"ringside/backends/fleet"
	"ringside/backends/ssh/survey"
	"ringside/views/kit"
	"ringside/views/screen"
	"ringside/views/screen/hosts"
	"ringside/views/screen/summary"
)

// item is one host in the list.
type item struct {
	hosts.Host
	place int    // index in the fleet
	name  string // in lower case, as are text and tags
	text  string // the text that plain filter words are matched against
	tags  string

	asked   powerlog.Request // the request in progress
	asking  bool
	last    change // the last power change
	changed bool   // whether last is set

	report  *hostrules.Report // nil without an SSH address
	finding *hostrules.Group  // the worst in report, or nil

	worst *problem.Problem // of any system, or nil

	shown bool // matches the filter; used by list.paint
}

// Key implements lists.Keyed.
func (it *item) Key() string { return it.Spec.Name }

// target returns the host as an action target.
func (it *item) target() fleet.Target { return it.Spec.Target() }

// state returns the sign of the host's worst problem.
func (it *item) state() summary.Sign {
	if it.worst == nil {
		return summary.Good
	}
	return screen.SignOf(*it.worst)
}

// overall returns the host's status as the map shows it.
func (it *item) overall() hosts.Status { return it.Status.With(it.state()) }

// severity returns the level of the worst that is known of the host, from any system.
func (it *item) severity() survey.Level {
	ofProblem := map[summary.Sign]survey.Level{summary.Warn: survey.Warning, summary.Bad: survey.Critical}[it.state()]
	return max(ofProblem, it.ownSeverity())
}

// ownSeverity is like severity, but only for what the host and its BMC report.
func (it *item) ownSeverity() survey.Level {
	ofBMC := map[bmcstate.Health]survey.Level{bmcstate.Warning: survey.Warning, bmcstate.Critical: survey.Critical}[it.Status.Health]
	return max(it.level(), ofBMC)
}

// bmcAddress returns "" for a host without a BMC.
func (it *item) bmcAddress() string {
	if it.Spec.BMC == nil {
		return ""
	}
	return it.Spec.BMC.Address
}

// unasked reports whether the last power change was unexpected.
func (it *item) unasked() bool { return it.changed && !it.last.failed && it.last.by == "" }

// load updates the item from the host's current state.
func (it *item) load(h *hosts.Host, asked []powerlog.Request, report *hostrules.Report, finding *hostrules.Group) {
	same := it.name != "" && it.finding == nil && finding == nil && it.Status == h.Status && it.Facts == h.Facts
	it.Host, it.report, it.finding = *h, report, finding
	it.asked, it.asking = underWay(asked)
	it.last, it.changed = latest(h.Facts, asked)
	if same {
		return
	}
	it.name, it.tags = strings.ToLower(h.Spec.Name), strings.ToLower(strings.Join(h.Spec.Tags, " "))
	words := []string{it.name, h.Spec.Site, h.Spec.Rack, it.tags, h.Status.Word, it.bmcAddress()}
	if finding != nil {
		for _, f := range report.Findings {
			words = append(words, f.Text)
		}
	}
	if h.Facts != nil {
		words = append(words, h.Facts.Driver, string(h.Facts.Health))
		words = append(words, h.Facts.Faults...)
	}
	it.text = strings.ToLower(strings.Join(words, "\x00"))
}

// powerNow describes the current power state and any request in progress.
func (it *item) powerNow(arrow string, now time.Time) string {
	if !it.asking {
		return it.Status.Word
	}
	return it.Status.Word + " " + arrow + " " + verbs[it.asked.Verb] + " " + kit.Age(now.Sub(it.asked.At))
}

// verbs labels requests in the list. Only the run shows whether a power-off was forced.
var verbs = map[bmcstate.Verb]string{bmcstate.TurnOn: "on", bmcstate.SoftOff: "off", bmcstate.ForceOff: "off", bmcstate.Cycle: "cycle", bmcstate.Reset: "reset"}

// whose returns the user who requested a change, or "unexpected".
func whose(c change) string {
	if c.by == "" {
		return "unexpected"
	}
	return c.by
}
