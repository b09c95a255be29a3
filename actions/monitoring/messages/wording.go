package messages

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"ringside/actions/monitoring/alerts"
	"ringside/actions/problem"
	"ringside/backends/base/human"
	"ringside/backends/base/sanitize"
	"ringside/backends/fleet/advice"
	"ringside/backends/notify"
)

// Limits of a message. Discord accepts 2,000 characters.
const (
	mostLines    = 10
	mostBytes    = 1900
	longestLine  = 240
	mostProblems = 1000 // for a webhook
)

// compose explains the most urgent entry that is due, gives the next ones a line each, and counts the rest.
func (o *outbox) compose() notify.Message {
	due := o.listDue()
	m := notify.Message{Title: due[0].headline(), Lines: due[0].explain(), IsUrgent: due[0].isUrgent()}

	rest := due[1:]
	for len(rest) > 0 && hasRoom(m, rest) {
		m.Lines = append(m.Lines, rest[0].summarise())
		rest = rest[1:]
	}
	if len(rest) > 0 {
		m.Lines = append(m.Lines, countRest(rest, o.Unlisted))
	}

	for _, e := range due[:min(len(due), mostProblems)] {
		m.Problems = append(m.Problems, notify.Problem{
			ID:          sanitize.Line(string(e.Problem)),
			Event:       string(e.Unsent),
			Severity:    e.severity().String(),
			Subject:     fitLine(e.Subject),
			Environment: e.Environment,
			Summary:     fitLine(e.wording().Headline),
			Since:       e.Since,
		})
	}
	return m
}

// hasRoom reports whether the next headline fits, and a line for whatever is left after it.
func hasRoom(m notify.Message, rest []*entry) bool {
	lines := 1 + len(m.Lines) + min(len(rest), 2)
	size := len(m.Text()) + 1 + len(rest[0].summarise()) + 1 + longestLine
	return lines <= mostLines && size <= mostBytes
}

// listDue returns the most urgent first.
func (o *outbox) listDue() (due []*entry) {
	for _, e := range o.Entries {
		if e.isDue() {
			due = append(due, e)
		}
	}
	slices.SortFunc(due, func(a, b *entry) int { return cmp.Or(a.rank()-b.rank(), cmp.Compare(a.Headline, b.Headline)) })
	return due
}

func (e *entry) rank() int {
	isUrgentNews := e.isUrgent() && e.Unsent != reminder
	switch {
	case isUrgentNews && e.Site != "":
		return 0
	case isUrgentNews:
		return 1
	case e.isUrgent():
		return 2
	case !e.isOver():
		return 3
	case e.IsCritical:
		return 4
	}
	return 5
}

func (e *entry) severity() problem.Severity {
	if e.IsCritical {
		return problem.Critical
	}
	return problem.Warning
}

// wording lets an incident's end read like its start.
func (e *entry) wording() alerts.Wording {
	if e.Unsent == resolved {
		return e.AnnouncedAs
	}
	return e.Wording
}

var labelsByEvent = map[event]string{worse: "worse", better: "better", reminder: "still critical", resolved: "resolved", missed: "came and went"}

func (e *entry) label() string { return cmp.Or(labelsByEvent[e.Unsent], e.severity().String()) }

func (e *entry) headline() string {
	w := e.wording()
	line := "[" + e.label() + "] " + w.Headline

	otherSites := slices.DeleteFunc(slices.Clone(e.Sites), func(site string) bool { return site == w.Site })
	if w.Site != "" && len(otherSites) > 0 {
		line += "; also " + human.Some(otherSites)
	}
	return fitLine(line)
}

// summarise returns the one line of an entry that is not the first of its message.
func (e *entry) summarise() string {
	if e.isOver() || e.Suspect == "" {
		return e.headline()
	}
	return fitLine(e.headline() + "; " + e.Suspect)
}

func (e *entry) explain() (lines []string) {
	if e.isOver() {
		return []string{fmt.Sprintf("It began on %s, and lasted about %s.", e.Since.Local().Format("Jan 2 at 15:04 MST"), human.About(e.Ended.Sub(e.Since)))}
	}

	for _, line := range []string{e.Detail, e.Suspect} {
		if line != "" {
			lines = append(lines, fitLine(line))
		}
	}

	if why := "Why: " + e.Why; e.Why != "" && fitLine(why) == why {
		lines = append(lines, why)
	}

	command := "Run: " + e.Command
	if e.Command == "" || fitLine(command) != command { // a shortened command could do something else
		command = "Run: " + advice.Command("status").String()
	}
	return append(lines, command)
}

// countRest returns a line such as "and 12 more (9 critical, 3 resolved): a, b, …".
func countRest(rest []*entry, unlisted int) string {
	var labels, subjects []string
	counts := map[string]int{}
	for _, e := range rest {
		if counts[e.label()] == 0 {
			labels = append(labels, e.label())
		}
		counts[e.label()]++
		subjects = append(subjects, e.Subject)
	}

	for i, label := range labels {
		labels[i] = fmt.Sprint(counts[label], " ", label)
	}
	if unlisted > 0 {
		labels = append(labels, fmt.Sprint(unlisted, " others over"))
	}
	return fitLine(fmt.Sprintf("and %d more (%s): %s", len(rest)+unlisted, strings.Join(labels, ", "), strings.Join(subjects, ", ")))
}

// fitLine makes outside text one short line, without secrets.
func fitLine(text string) string {
	const ellipsis = "…"

	text = strings.NewReplacer("\u2028", " ", "\u2029", " ").Replace(sanitize.Line(text))
	if len(text) <= longestLine {
		return text
	}
	return strings.ToValidUTF8(text[:longestLine-len(ellipsis)], "") + ellipsis
}
