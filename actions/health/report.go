package health

import (
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"ringside/actions"
	"ringside/backends/base/sanitize"
	"ringside/backends/fleet"
	"ringside/backends/ssh/survey"
)

// Limits on the logs in a report.
const (
	logLines   = 5
	logsShown  = 3
	logTimeout = 10 * time.Second
)

// report names the losses, the first few with their last log lines.
func (c Comparer) report(ctx context.Context, w *placeWatch) (lines []string) {
	ctx, cancel := context.WithTimeout(ctx, logTimeout)
	defer cancel()

	for i, t := range w.lost {
		lines = append(lines, w.findingOf(t).Line())
		if w.silent {
			lines = append(lines, "  use the host's console: a rollback must log in too")
		}
		if i >= logsShown {
			continue
		}

		log, err := c.lastLines(ctx, w.place, t)
		if err != nil {
			log = []string{"its log cannot be read: " + fleet.Reason(err)}
		}
		for _, line := range log[max(0, len(log)-logLines):] {
			lines = append(lines, "  | "+sanitize.Line(strings.ToValidUTF8(line[:min(len(line), 300)], "")))
		}
	}
	return lines
}

func (c Comparer) lastLines(ctx context.Context, place fleet.Target, t thing) (lines []string, err error) {
	switch host, hasSSH := c.Host(place.Name); {
	case t.Kind == kindContainer && t.Engine != "":
		e, _ := c.Engines.Engine(t.Engine)
		log, err := e.LastLog(ctx, t.ID, logLines, 8<<10)
		for _, l := range log {
			lines = append(lines, l.Text)
		}
		return lines, err
	case !hasSSH:
	case t.Kind == kindContainer && t.ID != "":
		return host.ContainerLog(ctx, t.ID, logLines)
	case t.Journal != "":
		lines, _, err = host.Journal(ctx, survey.JournalQuery{Unit: t.Journal, Lines: logLines, Bare: true})
	}
	return lines, err
}

func (w *placeWatch) result() actions.Comparison {
	c := actions.Comparison{Remarks: w.remarks, Doubts: w.doubts, Asked: w.describeAsked(), Good: w.lastGood().encode(),
		Uncompared: slices.Concat(w.uncompared, w.before.Unknown, w.now.Unknown)}
	slices.Sort(c.Uncompared)
	c.Uncompared = slices.Compact(c.Uncompared)

	if w.lost == nil && !w.unmended {
		c.Mended = w.before.Mends
	}
	for _, t := range w.lost {
		c.Lost = append(c.Lost, w.findingOf(t))
	}
	for _, kind := range w.before.Read {
		switch topic := strings.Replace(kind+"s", "Swifts", "Swift", 1); {
		case kind == kindAccess, kind == kindAddress, kind == kindConnection, kind == kindSite:
		case w.now.hasRead(kind):
			c.Compared = append(c.Compared, topic)
		case w.now.Unknown == nil:
			c.Uncompared = append(c.Uncompared, topic+", which could not be read afterwards")
		}
	}
	return c
}

// describeAsked names the sites and ports that were asked.
func (w *placeWatch) describeAsked() (names []string) {
	for _, kind := range []string{kindSite, kindConnection} {
		for _, t := range w.asking.things {
			if t.Kind == kind && t.State != unread {
				names = append(names, strings.Replace(t.Name, "on port", "the site on port", 1))
			}
		}
	}
	return names
}

// lastGood returns what the next look, or the next attempt, compares with.
func (w *placeWatch) lastGood() *snapshot {
	if w.lost != nil || w.silent {
		for _, t := range w.owed {
			t.Owed = true
			w.before.add(t)
		}
		return &w.before
	}

	good := w.now
	good.Things = maps.Clone(good.Things)
	good.Unknown = nil
	maps.DeleteFunc(good.Things, func(_ string, t thing) bool { return t.isAsked() && t.State != works })
	if w.midway {
		good.takeAnswers(w.before)
	}
	return &good
}

func (w *placeWatch) findingOf(t thing) actions.Finding {
	f := actions.NewFinding("compare/lost", actions.Warn, w.place.Name, sanitize.Line(t.key()+" "+t.Says)).Affecting(t.key())
	if w.isCanary && t.mayBeIntended() {
		f.About = allPlaces
	}
	return f
}
