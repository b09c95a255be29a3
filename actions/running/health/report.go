package health

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"strings"
	"time"

	"ringside/actions"
	"ringside/backends/base/evidence"
	"ringside/backends/base/lazyregexp"
	"ringside/backends/base/sanitize"
	"ringside/backends/base/shellquote"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
	"ringside/backends/ssh/survey"
	"ringside/backends/webserver"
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

	for i, part := range w.latest.lost {
		lines = append(lines, w.want.findingOf(part).Line()+w.adviseStart(part)+w.want.adviseFailingPaths(part))
		if w.latest.silent {
			lines = append(lines, "  use the host's console: a rollback also needs an SSH login")
		}
		if i >= logsShown {
			continue
		}

		output, err := c.readLastLines(ctx, w.want, part)
		log := output.Lines
		if i == 0 && part.Kind != kindSite { // a site's log names its visitors
			output.Source = part.Name + " on " + w.want.place.Name
			evidence.Keep(ctx, output)
		}
		if err != nil {
			log = []string{"its log cannot be read: " + fleet.Reason(err)}
		}
		if part.Kind == kindSite {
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

// adviseStart returns the fix for a container that a restart of Docker has left down, or "".
func (w *placeWatch) adviseStart(part component) string {
	if !part.StaysDown || !endedWithEngine(part, &w.want.before, &w.latest.now) {
		return ""
	}

	command := advice.Command("containers start", part.Engine+"/"+part.Name).String()
	if part.Engine == "" {
		command = advice.Command("hosts run", w.want.place.Name).String() + " -- " + shellquote.Join("docker", "start", part.Name)
	}
	return sanitize.Line("; it has no restart policy, so no rollback or resume starts it. To start it: " + command)
}

// adviseFailingPaths offers a command, since Ringside itself takes only counts from an access log.
func (want *expectation) adviseFailingPaths(part component) string {
	if part.Kind != kindTraffic || part.isCountedByProxy() {
		return ""
	}
	return ". To see the paths: " + advice.Command("hosts run", want.place.Name).String() + " -- " + shellquote.Join(webserver.ListFailingPaths(part.Name))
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

func (c Comparer) readLastLines(ctx context.Context, want *expectation, part component) (log evidence.Output, err error) {
	host, hasSSH := c.Host(want.place.Name)
	switch {
	case part.Kind == kindContainer && part.Engine != "":
		e, _ := c.Engines.Engine(part.Engine)
		return e.FailureLog(ctx, part.ID)
	case !hasSSH:
		return log, nil
	case part.Kind == kindContainer && part.ID != "":
		log.Lines, err = host.ContainerLog(ctx, part.ID, logLines)
	case part.Journal != "":
		query := survey.JournalQuery{Unit: part.Journal, Lines: logLines, Bare: true}
		if noted := cmp.Or(want.before.Since, want.before.At); !noted.IsZero() { // older lines are about something else
			query.Since = time.Since(noted) + logTimeout
			query.Lines = evidence.MaxLines
		}
		log.Lines, _, err = host.Journal(ctx, query)
	}
	return log, err
}

func (w *placeWatch) result() actions.Comparison {
	asked, unreached := w.describeAsked()
	c := actions.Comparison{
		Remarks:    w.latest.remarks,
		Doubts:     w.latest.doubts,
		Asked:      asked,
		Good:       w.lastGood().encode(),
		Uncompared: slices.Concat(w.latest.uncompared, unreached, w.describeBrokenPages(), w.want.before.Unknown, w.latest.now.Unknown),
	}

	if w.latest.lost == nil && !w.latest.hasEarlierLoss {
		c.Mended = w.want.before.InheritedFrom
	}
	for _, part := range w.latest.lost {
		c.Lost = append(c.Lost, w.want.findingOf(part))
	}
	w.addTopics(&c)

	for _, client := range w.clients {
		client.addClientResult(&c)
	}
	slices.Sort(c.Uncompared)
	c.Uncompared = slices.Compact(c.Uncompared)
	return c
}

// addTopics says which kinds of components were compared, and which could not be.
func (w *placeWatch) addTopics(c *actions.Comparison) {
	for _, kind := range w.want.before.Read {
		topic := strings.Replace(kind+"s", "Swifts", "Swift", 1)
		switch {
		case slices.Contains([]string{kindAccess, kindAddress, kindConnection, kindSite, kindServer, kindPage, kindTraffic, kindWork}, kind):
			// These are named one by one, or below, or not at all.
		case w.latest.now.hasRead(kind):
			c.Compared = append(c.Compared, topic)
		case w.latest.now.Unknown == nil:
			c.Uncompared = append(c.Uncompared, topic+", which could not be read afterwards")
		}
	}

	if w.latest.now.hasAny(func(part component) bool { return part.Kind == kindServer && part.State != unread }) {
		c.Compared = append(c.Compared, "load balancers")
	}
	if w.latest.now.hasRead(kindHardware) {
		c.Compared = append(c.Compared, "hardware")
	}
	if !w.want.hasSeenVisitors() && (w.hasJudgedTraffic() || slices.ContainsFunc(w.clients, (*placeWatch).hasJudgedTraffic)) {
		c.Compared = append(c.Compared, "visitors' requests")
	}
}

func (w *placeWatch) hasJudgedTraffic() bool {
	return w.latest.now.hasAny(func(part component) bool {
		return part.Kind == kindTraffic && (part.State == works || part.State == failed)
	})
}

// describeAsked names the sites and ports that were asked, and the sites that gave no page.
func (w *placeWatch) describeAsked() (names, unreached []string) {
	for _, kind := range []string{kindPage, kindSite, kindConnection} {
		for _, part := range w.latest.now.filter(func(part component) bool { return part.Kind == kind && part.State != unread }) {
			switch {
			case kind == kindConnection, part.State != works, part.Answer.IsPage():
				names = append(names, strings.Replace(part.Name, "on port", "the site on port", 1))
			case part.Answer.Status < http.StatusBadRequest:
				unreached = append(unreached, w.want.nameOf(part)+", which only redirects")
			default:
				unreached = append(unreached, w.want.nameOf(part)+", which only "+part.Answer.String())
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
		w.want.before.Clients[client.want.place.Name] = good
	}

	if w.latest.lost != nil || w.latest.silent {
		for _, part := range w.latest.unresolved {
			part.Unresolved = true
			if q := w.logs.inquiries[part.key()]; q != nil {
				part.Evidence = q.current.Evidence
			}
			w.want.before.add(part)
		}
		return &w.want.before
	}

	good := w.latest.now
	good.Components = map[string]component{}
	good.Unknown = nil
	good.Since = cmp.Or(w.want.before.Since, w.want.before.At)
	good.Clients = w.want.before.Clients
	for _, part := range w.latest.now.Components {
		part.Unresolved = false
		if part.isEvidence() && part.State == unread { // the next look may have enough
			part.State = works
		}
		isRead := !part.isAsked() && !part.isEvidence()
		if isRead || part.State == works {
			good.add(w.want.keepCrashHistory(part))
		}
	}
	if w.want.isMidway {
		good.takeAnswers(w.want.before)
	}
	if w.want.isDrained {
		for _, part := range w.want.before.filter(component.needsVisitors) {
			good.add(part)
		}
	}
	return &good
}

func (want *expectation) findingOf(part component) actions.Finding {
	f := actions.NewFinding("compare/lost", actions.Warn, want.ofChangedPlace().place.Name, sanitize.Line(want.nameOf(part)+" "+part.Symptom)).Affecting(want.nameOf(part))
	if want.isCanary && part.mayBeIntended() {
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
