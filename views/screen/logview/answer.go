// Package logview is the one view of logs: followed ones, and what a search has found. The command line shares its words.
package logview

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"ringside/actions/store/timeline"
	"ringside/backends/base/human"
	"ringside/backends/logs"
)

// DescribeCount says how much has matched, and in how many of the logs that were searched.
func DescribeCount(a logs.Answer) string {
	searched := human.Count(max(a.Searched, a.Matched), "log")
	switch {
	case a.Matches > 0:
		return fmt.Sprintf("%s in %d of %s", human.Count(a.Matches, "line"), a.Matched, searched)
	case a.Searched == 0:
		return "nothing was searched"
	}
	return "no match in " + searched
}

// DescribeRange returns "last hour", or the range's ends.
func DescribeRange(q logs.Query, now time.Time) string {
	length := q.Until.Sub(q.Since).Round(time.Second)
	switch {
	case now.Sub(q.Until).Abs() > time.Minute:
		return timeline.Clock(q.Since, now) + " to " + timeline.Clock(q.Until, now)
	case length == time.Hour:
		return "last hour"
	}
	return "last " + human.Span(length)
}

// DescribeGaps returns a sentence for each reason, with the logs that it applies to.
func DescribeGaps(gaps []logs.Gap, mostNames int) (sentences []string) {
	var reasons []string
	names := map[string][]string{}
	for _, gap := range gaps {
		if names[gap.Why] == nil {
			reasons = append(reasons, gap.Why)
		}
		names[gap.Why] = append(names[gap.Why], gap.Log)
	}
	for _, why := range reasons {
		sentences = append(sentences, human.Few(names[why], mostNames)+": "+why)
	}
	return sentences
}

// DescribeLogs names the logs of a pattern in a few words.
func DescribeLogs(names []string) string {
	if len(names) > 1 {
		return fmt.Sprintf("%s +%d", names[0], len(names)-1)
	}
	return strings.Join(names, "")
}

// TimeLayout has the day only if some line is not from today.
func TimeLayout(q logs.Query, now time.Time) string {
	isToday := func(t time.Time) bool { return t.Local().Format(time.DateOnly) == now.Local().Format(time.DateOnly) }
	if slices.ContainsFunc([]time.Time{q.Since, q.Until}, func(t time.Time) bool { return !isToday(t) }) {
		return "Jan _2 15:04:05"
	}
	return time.TimeOnly
}
