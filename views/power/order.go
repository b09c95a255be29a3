package power

import (
	"math"
	"strings"

	"ringside/backends/ssh/survey"
	"ringside/views/screen/hosts"
	"ringside/views/screen/lists"
)

var orders = []lists.Order[*item]{
	{ID: "attention", Letter: "a", Title: "problems first", Number: func(it *item) float64 { return float64(attention(it)) }},
	{ID: "fleet", Letter: "f", Title: "as configured, site by site", Number: func(it *item) float64 { return float64(it.place) }},
	{ID: "host", Letter: "n", Title: "name", Text: func(it *item) string { return it.name }},
	{ID: "power", Letter: "p", Title: "power", Text: func(it *item) string { return it.Status.Word }},
	{ID: "health", Letter: "l", Title: "health, worst first", Number: func(it *item) float64 { return levelRank[it.severity()] }},
	{ID: "change", Letter: "c", Title: "power event, newest first", Number: func(it *item) float64 {
		if !it.changed {
			return math.NaN()
		}
		return -float64(it.last.at.Unix())
	}},
	{ID: "site", Letter: "s", Title: "site", Text: func(it *item) string { return it.Spec.Site }},
	{ID: "rack", Letter: "r", Title: "rack", Text: func(it *item) string { return it.Spec.Rack }},
	{ID: "tags", Letter: "t", Title: "tags", Text: func(it *item) string { return it.tags }},
	{ID: "driver", Letter: "d", Title: "driver", Text: func(it *item) string {
		if it.Facts == nil {
			return ""
		}
		return it.Facts.Driver
	}},
	{ID: "kernel", Letter: "v", Title: "kernel", Text: func(it *item) string { return it.brief().Kernel }},
	{ID: "disk", Letter: "u", Title: "fullest disk", Down: true, Number: func(it *item) float64 {
		if it.report == nil || it.report.Facts == nil || len(it.report.Facts.Disks) == 0 {
			return math.NaN()
		}
		return float64(it.report.Facts.Disks[0].Full())
	}},
	{ID: "read", Letter: "o", Title: "last read, oldest first", Number: func(it *item) float64 {
		if it.Entry.At.IsZero() {
			return math.NaN()
		}
		return float64(it.Entry.At.Unix())
	}},
}

var levelRank = map[survey.Level]float64{survey.Critical: 0, survey.Warning: 1, survey.Note: 2, 0: 2}

// attention ranks hosts, worst first.
func attention(it *item) int {
	switch {
	case it.severity() == survey.Critical:
		return 0
	case it.changed && it.last.failed:
		return 1
	case it.unasked():
		return 2
	}
	rank := [...]int{hosts.On: 9, hosts.Off: 8, hosts.Turning: 6, hosts.Unknown: 5, hosts.Silent: 3, hosts.Unreadable: 4, hosts.Unread: 7, hosts.NoBMC: 9}[it.Status.Kind]
	if it.severity() == survey.Warning {
		rank = min(rank, 5)
	}
	return rank
}

var groupings = []lists.Grouping[*Screen, *item]{
	{ID: byFinding, None: "nothing to report", Of: (*item).findingName, Rank: (*item).findingRank},
	{ID: "site", None: "no site", AsLoaded: true, Of: func(it *item) string { return it.Spec.Site }},
	{ID: "rack", None: "no rack", AsLoaded: true, Of: func(it *item) string {
		if it.Spec.Rack == "" {
			return ""
		}
		return strings.TrimSpace(it.Spec.Site + " " + it.Spec.Rack)
	}},
	{ID: "tag", None: "no tag", AsLoaded: true, Of: func(it *item) string { return it.tags }},
}
