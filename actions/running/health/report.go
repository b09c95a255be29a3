package health

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"strings"
	"time"

	"ringside/actions"
	"ringside/backends/answers"
	"ringside/backends/base/evidence"
	"ringside/backends/base/lazyregexp"
	"ringside/backends/base/sanitize"
	"ringside/backends/base/shellquote"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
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
		lines = append(lines, w.findingOf(t).Line()+w.adviseStart(t)+w.adviseFailingPaths(t))
		if w.silent {
			lines = append(lines, "  use the host's console: a rollback also needs an SSH login")
		}
		if i >= logsShown {
			continue
		}

		output, err := c.lastLines(ctx, w, t)
		log := output.Lines
		if i == 0 && t.Kind != kindSite { // a site's log names its visitors
			output.Source = t.Name + " on " + w.place.Name
			evidence.Keep(ctx, output)
		}
		if err != nil {
			log = []string{"its log cannot be read: " + fleet.Reason(err)}
		}
		if t.Kind == kindSite {
			log = withoutVisitors(log)
		}
		for _, line := range log[max(0, len(log)-logLines):] {
			lines = append(lines, "  | "+sanitize.Line(strings.ToValidUTF8(line[:min(len(line), 300)], "")))
		}
	}

	for _, client := range w.clients {
		lines = append(lines, c.report(ctx, client)...)
	}
	return lines
}

// adviseStart returns the cure for a container that a restart of Docker has left down, or "".
func (w *placeWatch) adviseStart(t thing) string {
	if !t.StaysDown || !w.endedWithEngine(t) {
		return ""
	}

	command := advice.Command("containers start", t.Engine+"/"+t.Name).String()
	if t.Engine == "" {
		command = advice.Command("hosts run", w.place.Name).String() + " -- " + shellquote.Join("docker", "start", t.Name)
	}
	return sanitize.Line("; it has no restart policy, so no rollback or resume starts it. To start it: " + command)
}

// adviseFailingPaths offers a command, since Ringside itself takes only counts from an access log.
func (w *placeWatch) adviseFailingPaths(t thing) string {
	if t.Kind != kindTraffic {
		return ""
	}
	return ". To see the paths: " + advice.Command("hosts run", w.place.Name).String() + " -- " + shellquote.Join(answers.ListFailingPaths(t.Name))
}

// aboutVisitor matches what nginx and Apache add to an error about the request that met it.
var aboutVisitor = lazyregexp.New(`^[\d/]+ [\d:]+ |\d+#\d+: \*\d+ |, client: .*|\[client \S+\] |, referer: .*`)

// withoutVisitors also folds the lines that are then the same.
func withoutVisitors(log []string) (lines []string) {
	for _, line := range log {
		lines = append(lines, aboutVisitor.ReplaceAllString(line, ""))
	}
	return slices.Compact(lines)
}

func (c Comparer) lastLines(ctx context.Context, w *placeWatch, t thing) (log evidence.Output, err error) {
	switch host, hasSSH := c.Host(w.place.Name); {
	case t.Kind == kindContainer && t.Engine != "":
		e, _ := c.Engines.Engine(t.Engine)
		return e.FailureLog(ctx, t.ID)
	case !hasSSH:
	case t.Kind == kindContainer && t.ID != "":
		log.Lines, err = host.ContainerLog(ctx, t.ID, logLines)
	case t.Journal != "":
		query := survey.JournalQuery{Unit: t.Journal, Lines: logLines, Bare: true}
		if noted := cmp.Or(w.before.Since, w.before.At); !noted.IsZero() { // older lines are about something else
			query.Since = time.Since(noted) + logTimeout
			query.Lines = evidence.MaxLines
		}
		log.Lines, _, err = host.Journal(ctx, query)
	}
	return log, err
}

func (w *placeWatch) result() actions.Comparison {
	asked, unreached := w.describeAsked()
	c := actions.Comparison{Remarks: w.remarks, Doubts: w.doubts, Asked: asked, Good: w.lastGood().encode(),
		Uncompared: slices.Concat(w.uncompared, unreached, w.describeBrokenPages(), w.before.Unknown, w.now.Unknown)}

	if w.lost == nil && !w.unmended {
		c.Mended = w.before.Mends
	}
	for _, t := range w.lost {
		c.Lost = append(c.Lost, w.findingOf(t))
	}
	for _, kind := range w.before.Read {
		switch topic := strings.Replace(kind+"s", "Swifts", "Swift", 1); {
		case slices.Contains([]string{kindAccess, kindAddress, kindConnection, kindSite, kindServer, kindPage, kindTraffic, kindWork}, kind):
		case w.now.hasRead(kind):
			c.Compared = append(c.Compared, topic)
		case w.now.Unknown == nil:
			c.Uncompared = append(c.Uncompared, topic+", which could not be read afterwards")
		}
	}
	if w.now.sorted(func(t thing) bool { return t.Kind == kindServer && t.State != unread }) != nil {
		c.Compared = append(c.Compared, "load balancers")
	}
	if w.now.hasRead(kindHardware) {
		c.Compared = append(c.Compared, "hardware")
	}
	if !w.again && (w.hasJudgedTraffic() || slices.ContainsFunc(w.clients, (*placeWatch).hasJudgedTraffic)) {
		c.Compared = append(c.Compared, "visitors' requests")
	}

	for _, client := range w.clients {
		client.addClientResult(&c)
	}
	slices.Sort(c.Uncompared)
	c.Uncompared = slices.Compact(c.Uncompared)
	return c
}

func (w *placeWatch) hasJudgedTraffic() bool {
	return w.now.sorted(func(t thing) bool { return t.Kind == kindTraffic && (t.State == works || t.State == failed) }) != nil
}

// describeAsked names the sites and ports that were asked, and the sites that gave no page.
func (w *placeWatch) describeAsked() (names, unreached []string) {
	for _, kind := range []string{kindPage, kindSite, kindConnection} {
		for _, t := range w.now.sorted(func(t thing) bool { return t.Kind == kind && t.State != unread }) {
			switch {
			case kind == kindConnection, t.State != works, t.Answer.IsPage():
				names = append(names, strings.Replace(t.Name, "on port", "the site on port", 1))
			case t.Answer.Status < http.StatusBadRequest:
				unreached = append(unreached, w.nameOf(t)+", which only redirects")
			default:
				unreached = append(unreached, w.nameOf(t)+", which only "+t.Answer.String())
			}
		}
	}
	return names, unreached
}

// lastGood returns what the next look, or the next attempt, compares with.
func (w *placeWatch) lastGood() *snapshot {
	for _, client := range w.clients {
		good := client.lastGood()
		good.reduceToClient()
		w.before.Clients[client.place.Name] = good
	}

	if w.lost != nil || w.silent {
		for _, t := range w.owed {
			t.Owed = true
			if q := w.inquiries[t.key()]; q != nil {
				t.Evidence = q.is.Evidence
			}
			w.before.add(t)
		}
		return &w.before
	}

	good := w.now
	good.Things = map[string]thing{}
	good.Unknown = nil
	good.Since = cmp.Or(w.before.Since, w.before.At)
	good.Clients = w.before.Clients
	for _, t := range w.now.Things {
		t.Owed = false
		if t.isEvidence() && t.State == unread { // the next look may have enough
			t.State = works
		}
		if isRead := !t.isAsked() && !t.isEvidence(); isRead || t.State == works {
			good.add(w.keepHistory(t))
		}
	}
	if w.midway {
		good.takeAnswers(w.before)
	}
	return &good
}

func (w *placeWatch) findingOf(t thing) actions.Finding {
	f := actions.NewFinding("compare/lost", actions.Warn, cmp.Or(w.server, w).place.Name, sanitize.Line(w.nameOf(t)+" "+t.Says)).Affecting(w.nameOf(t))
	if w.isCanary && t.mayBeIntended() {
		f.About = allPlaces
	}
	return f
}

// LostContainer returns the name of the container that a comparison's finding is about, or "".
func LostContainer(f actions.Finding) string {
	if name, isContainer := strings.CutPrefix(f.Affects[0], kindContainer+" "); isContainer {
		return name
	}
	return ""
}

// IsLostAccess reports whether a comparison's finding is about Ringside's own way to a host or an engine.
func IsLostAccess(f actions.Finding) bool { return strings.HasPrefix(f.Affects[0], kindAccess) }
