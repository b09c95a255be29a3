// Package whyview shows what is different since a subject's trouble began: as a page of the console, for the
// command line, and as Markdown.
package whyview

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"ringside/actions/graphs"
	"ringside/actions/store/series"
	"ringside/actions/store/timeline"
	"ringside/actions/why"
	"ringside/backends/base/human"
	"ringside/backends/base/redact"
	"ringside/backends/base/sanitize"
	"ringside/backends/fleet"
)

// Sheet puts a report into words.
type Sheet struct {
	why.Question
	Report why.Report
}

// section is a heading with its entries.
type section struct {
	title   string
	entries []entry
}

// entry is one finding.
type entry struct {
	label, text, aside string
	isBad              bool
	wraps              bool // its text may take several lines

	of any // a why.Change, logs.News, why.Move, why.Blame or graphs.Rank, which it opens; or nil
}

// tell makes outside text fit to be shown and handed on.
func (s Sheet) tell(text string) string { return sanitize.Line(redact.Free(s.Fleet.NameParts(text))) }

func (s Sheet) clock(t time.Time) string { return timeline.ShortClock(t, s.Now) }

// describeTrouble returns what is wrong, and since when.
func (s Sheet) describeTrouble(t why.Trouble) string {
	when := ""
	switch {
	case !t.Until.IsZero():
		when = fmt.Sprintf(", from %s to %s", s.clock(t.Since), s.clock(t.Until))
	case !t.Since.IsZero():
		when = fmt.Sprintf(", since %s (%s)", s.clock(t.Since), human.About(s.Now.Sub(t.Since)))
	}
	return s.tell(t.Subject+": "+t.Text) + when
}

func (s Sheet) hasOwnTrouble() bool {
	return slices.ContainsFunc(s.Report.Troubles, func(t why.Trouble) bool { return t.IsOwn })
}

// describeCalm is the first line of a subject without a problem.
func (s Sheet) describeCalm() string {
	r := s.Report
	text := "No problem of " + s.Title() + " is known"
	if !s.Around.IsZero() {
		text += " around " + s.clock(s.Around)
	}

	switch {
	case len(r.Troubles) > 0:
		return text + ", but of what it needs:"
	case r.Start.IsZero(), len(r.Pending) > 0:
		return text
	case r.Differs():
		return text + ", but something differs"
	case len(r.Young) > 0:
		return text + "; nothing stands out, but there is little to compare with"
	case len(r.Unread) > 0:
		return text + ", and nothing differs in what could be read"
	}
	return text + ", and nothing differs"
}

// describeTraffic says what users get, as far as a log tells. It returns "" if an alarm says that already.
func (s Sheet) describeTraffic() string {
	x := s.Report.Traffic
	hasAlarm := slices.ContainsFunc(s.Report.Troubles, func(t why.Trouble) bool { return t.IsOwn && t.IsCritical })
	if x.Requests == 0 || hasAlarm {
		return ""
	}
	when := "the last minute"
	if !s.Report.Until.Equal(s.Now) {
		when = "the minute before " + s.clock(s.Report.Until)
	}
	return fmt.Sprintf("%d of %s failed in %s, says %s", x.Failed, human.Count(x.Requests, "request"), when, s.tell(x.Log))
}

func (s Sheet) describePeriod() string {
	r := s.Report
	if r.Start.IsZero() {
		return ""
	}
	return fmt.Sprintf("compares %s to %s with the hour before", s.clock(r.Start), r.Until.Local().Format("15:04"))
}

// listSections leaves out those without an entry.
func (s Sheet) listSections() []section {
	all := []section{
		{"Changed just before", s.listChanges()},
		{"Waiting now", s.listLocks()},
		{"Swift's proxies", s.listSwift()},
		{"New in the logs", s.listNews()},
		{"Moved most", s.listMoves()},
	}
	return slices.DeleteFunc(all, func(x section) bool { return len(x.entries) == 0 })
}

func (s Sheet) listChanges() (all []entry) {
	for _, c := range s.Report.Changes {
		aside := strings.TrimSpace(c.By + "  " + c.Result)
		if c.Run == "" {
			aside = "not by Ringside"
		}
		all = append(all, entry{label: c.At.Local().Format(time.TimeOnly), text: s.tell(c.Text), aside: sanitize.Line(aside), of: c})
	}
	return all
}

func (s Sheet) listLocks() (all []entry) {
	for _, l := range s.Report.Locks {
		all = append(all, entry{label: "locks", text: s.describeLock(l), isBad: true, wraps: true})
	}
	return all
}

func (s Sheet) describeLock(l why.Lock) string {
	text := fmt.Sprintf("%s: %s for a lock", l.Of, human.Plural(l.Waiting, "session waits", "sessions wait"))
	if l.Holders != nil {
		text += "; it may be held by: " + human.Some(l.Holders)
	}
	return s.tell(text)
}

func (s Sheet) listNews() (all []entry) {
	for _, n := range s.Report.News {
		e := entry{text: n.Log.Name + ": " + n.Text, isBad: n.IsError, wraps: true, of: n}
		e.label = fmt.Sprintf("%s %5d", n.First.Local().Format(time.TimeOnly), n.Count)
		if n.Factor > 0 {
			e.text = fmt.Sprintf("(was %.0f an hour) %s", max(1, n.HourBefore), e.text)
		}
		if n.IsOver {
			e.text = "(until " + n.Last.Local().Format("15:04") + ") " + e.text
		}
		all = append(all, e)
	}
	return all
}

func (s Sheet) listSwift() (all []entry) {
	r := s.Report
	for _, b := range r.Blames {
		text := fmt.Sprintf("%s, at %s, is named by %s", b.Node, human.Few(b.Disks, 4), human.Count(b.Errors, "error"))
		all = append(all, entry{label: b.First.Local().Format(time.TimeOnly), text: sanitize.Line(text), isBad: true, wraps: true, of: b})
	}

	var times []string
	for _, t := range r.Timings {
		if t.IsSlower() {
			times = append(times, fmt.Sprintf("%s %s (was %s)", t.Method, formatWait(t.Since), formatWait(t.Before)))
		} else {
			times = append(times, t.Method+" "+formatWait(t.Since))
		}
	}
	if times != nil {
		timing := entry{label: "requests", text: "9 of 10 within: " + strings.Join(times, ", "), isBad: slices.ContainsFunc(r.Timings, why.Timing.IsSlower), wraps: true}
		all = slices.Insert(all, 0, timing)
	}

	for _, rank := range r.Outliers {
		name := rank.Target().Title(s.Fleet)
		if disk, _ := rank.SwiftDisk(s.State, s.Clusters); disk != nil {
			name = sanitize.Line(disk.Label())
		}
		text := fmt.Sprintf("%s waits %s; its peers %s", name, series.Seconds.Format(rank.Mean), series.Seconds.Format(rank.Median))
		all = append(all, entry{label: "ranking", text: text, isBad: true, wraps: true, of: rank})
	}
	return all
}

func formatWait(d time.Duration) string { return series.Seconds.Format(d.Seconds()) }

func (s Sheet) listMoves() (all []entry) {
	for _, m := range s.Report.Moves {
		unit := m.Metric.Unit
		all = append(all, entry{label: s.nameGraph(m.Graph), aside: unit.Format(m.Before) + " to " + unit.Format(m.After), of: m})
	}
	return all
}

func targetOf(g graphs.Graph) graphs.Target {
	t := graphs.Target{Subject: g.Subject}
	if part := g.Parts[0].Part; part != "" && g.Metric.Kind == fleet.KindHost {
		t.Parts = []string{part}
	}
	return t
}

// nameGraph returns "db memory". One engine's name would only take room.
func (s Sheet) nameGraph(g graphs.Graph) string {
	name := targetOf(g).Title(s.Fleet)
	if g.Metric.Kind == fleet.KindContainer && len(s.Fleet.Engines) == 1 {
		name = strings.TrimPrefix(name, s.Fleet.Engines[0].Name+"/")
	}
	title := g.Metric.Title
	if title != strings.ToUpper(title) {
		title = strings.ToLower(title)
	}
	return name + " " + title
}

// describeRest says what was compared without a finding, or returns "".
func (s Sheet) describeRest() string {
	r := s.Report
	if r.Start.IsZero() || len(r.Pending) > 0 {
		return "still reading: " + cmp.Or(strings.Join(r.Pending, ", "), "the timeline")
	}

	isNamed := map[string]bool{}
	for _, n := range r.News {
		isNamed[n.Log.Name] = true
	}
	for _, name := range r.Young {
		isNamed[name] = true
	}
	var steady, sentences []string
	if n := r.Logs - len(isNamed); n > 0 {
		steady = append(steady, human.Count(n, "log"))
	}
	if len(r.Steady) > 0 {
		steady = append(steady, human.Count(len(r.Steady), "graph"))
	}
	if steady != nil {
		sentences = append(sentences, "As before: "+strings.Join(steady, " and ")+".")
	}
	if len(r.Changes) == 0 {
		sentences = append(sentences, "No change is recorded.")
	}
	return strings.Join(sentences, " ")
}

// listAllGaps adds what only the help and the Markdown have room for.
func (s Sheet) listAllGaps() []string {
	all := s.ListGaps()
	for _, text := range s.Report.Details {
		all = append(all, s.tell(text))
	}
	return all
}

// ListGaps returns what the report lacks, the failures first.
func (s Sheet) ListGaps() (all []string) {
	for _, text := range s.Report.Unread {
		all = append(all, "not read: "+s.tell(text))
	}
	if young := s.Report.Young; young != nil {
		all = append(all, s.tell("too young to know what is usual: "+human.Some(young)))
	}
	for _, text := range s.Report.Remarks {
		all = append(all, s.tell(text))
	}
	return all
}
