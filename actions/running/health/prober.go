package health

import (
	"context"
	"errors"
	"maps"
	"net/http"
	"slices"
	"time"

	"ringside/backends/fleet"
	"ringside/backends/sitecheck"
	"ringside/backends/ssh"
)

// prober requests the ports and sites that answered before the wave, and keeps their latest answers.
type prober struct {
	want    *expectation
	history *history
	budget  *requestBudget

	at         time.Time // of the latest round
	lives      string    // of the containers then
	livesSince time.Time // when an update's own check saw those lives already, if its answers were taken
	machine    *machine
	results    map[string]*probeResult // by key
}

// probeResult is the latest answer of a port or a site.
type probeResult struct {
	current       component
	at            time.Time
	answersNeeded int // good ones, in a row
	denied        bool
}

func (p *prober) needsMoreAnswers(part component) bool {
	last := p.results[part.key()]
	return last != nil && last.answersNeeded > 0
}

func (p *prober) hasResult(matches func(*probeResult) bool) bool {
	return slices.ContainsFunc(slices.Collect(maps.Values(p.results)), matches)
}

func (last *probeResult) hasFailed() bool { return last.current.State == missing }

// askAgain adds how the ports and sites of before answer now.
func (c Comparer) askAgain(ctx context.Context, w *placeWatch, s *snapshot) {
	earlier := w.want.before.filter(component.isAsked)
	if earlier == nil || w.want.isMidway {
		return
	}

	due := slices.DeleteFunc(slices.Clone(earlier), func(part component) bool { return !w.prober.isDue(part, s.At) })
	if len(due) > 0 {
		if w.prober.machine == nil || w.prober.hasResult((*probeResult).hasFailed) {
			w.prober.machine = c.findMachine(ctx, w.want.place, s)
		}
		if w.prober.machine == nil {
			s.Unknown = append(s.Unknown, "whether ports and sites answer")
			return
		}

		w.prober.machine = w.prober.machine.withBarePorts(listBarePorts(earlier))
		w.prober.at = s.At
		w.prober.lives = s.describeLives()
		w.prober.connectAgain(ctx, due)
		w.prober.visitAgain(ctx, due, earlier)
		w.prober.ageContainers(s)
	}

	for _, part := range earlier {
		if last := w.prober.results[part.key()]; last != nil {
			part = last.current
		}
		s.add(part)
		s.markRead(part.Kind)
	}
}

func listBarePorts(parts []component) (ports []int) {
	for _, part := range parts {
		if part.IsBare {
			ports = append(ports, part.Site.Port)
		}
	}
	return ports
}

// isDue says when a component is asked: at once, and when the place has settled. One that fails is asked at
// growing intervals, and when its time is up.
func (p *prober) isDue(was component, now time.Time) bool {
	last := p.results[was.key()]
	switch {
	case last == nil && was.Answer.IsDenial() && !was.Unresolved: // only to see that it still asks for its password
		denialsLeft, _ := p.budget.recallDenials(was.Site)
		isWorthIt := was.Answer.Status == http.StatusUnauthorized && denialsLeft > spareDenials
		return isWorthIt && !p.want.isRecheck && p.history.hasSettled(p.want, now)
	case last == nil:
		isRoutine := was.Kind == kindSite && p.want.ofChangedPlace().isRecheck && !was.Unresolved
		return !isRoutine || p.budget.requests.Load() < routineRequests
	case was.Kind == kindConnection:
		return now.Sub(last.at) >= sitecheck.MinInterval
	case !last.hasFailed():
		return last.answersNeeded > 0 && now.Sub(last.at) >= sitecheck.MinInterval && p.history.hasSettled(p.want, now)
	}
	return p.isRetryDue(was, last, now)
}

// isRetryDue spaces out the requests to a site that fails. If it denies them, the few that cannot get this
// machine banned are spread over its time.
func (p *prober) isRetryDue(was component, last *probeResult, now time.Time) bool {
	pause := max(sitecheck.MinInterval, now.Sub(p.history.began)/4)
	if last.denied {
		denialsLeft, _ := p.budget.recallDenials(was.Site)
		if denialsLeft <= 0 {
			return false
		}
		pause = sitePatience / time.Duration(denialsLeft)
		if last.at.Sub(p.history.began) >= sitePatience/mostDenials { // one early try is enough
			pause = sitePatience
		}
	}

	deadline := p.history.deadlineOf(p.want, was)
	if !now.Before(deadline) {
		return last.at.Before(deadline)
	}
	return now.Sub(last.at) >= pause
}

// recordAnswer records an answer. A site must answer well twice in a row, or once on a later look.
func (p *prober) recordAnswer(current component) *probeResult {
	last := p.results[current.key()]
	if last == nil {
		last = &probeResult{}
		if current.Kind == kindSite && !p.want.isRecheck {
			last.answersNeeded = 2
		}
		p.results[current.key()] = last
	}

	last.current = current
	last.at = p.at
	switch {
	case last.hasFailed() && current.Turns > 1: // visitors take turns too, so luck may pass a broken server by
		last.answersNeeded = 4
	case last.hasFailed():
		last.answersNeeded = 2
	case current.Answer.IsDenial():
		last.answersNeeded = 0
	default:
		last.answersNeeded--
	}
	return last
}

func (p *prober) connectAgain(ctx context.Context, due []component) {
	var ports []int
	due = slices.DeleteFunc(slices.Clone(due), func(part component) bool { return part.Kind != kindConnection })
	for _, part := range due {
		ports = append(ports, part.Site.Port)
	}

	if m := p.machine; m.address != "" && sitecheck.CanConnectQuietly {
		for i, err := range m.connect(ctx, ports) {
			if err != nil {
				due[i].fail("fails from outside: " + err.Error())
				due[i].Altered = true
				due[i].IsRefused = true
			}
		}
	} else { // another machine has resumed the run
		for i := range due {
			due[i].setState(unread, "cannot be tested from here")
		}
	}
	for _, part := range due {
		p.recordAnswer(part)
	}
}

// visitAgain requests the sites that are due, from the side from which they were first requested. To save
// requests, once one site has failed again, the other failing sites keep their last result until their deadline.
func (p *prober) visitAgain(ctx context.Context, due, earlier []component) {
	var asked component
	visitor := p.machine.newVisitor(p.budget, func(site sitecheck.Site) bool {
		if i := slices.IndexFunc(earlier, func(part component) bool { return part.Kind == kindSite && part.Site == site }); i >= 0 {
			return earlier[i].AskedInside
		}
		return asked.AskedInside
	})

	keepsFailing := false
	for _, asked = range due {
		if asked.Kind != kindSite || p.takeGateAnswers(asked, earlier) {
			continue
		}

		last := p.results[asked.key()]
		hadFailed := last != nil && last.hasFailed()
		canWait := keepsFailing && p.at.Before(p.history.deadlineOf(p.want, asked))
		if hadFailed && (canWait || p.whyUnasked(asked) != "") {
			last.at = p.at
			continue
		}

		last = p.visit(ctx, visitor, asked, earlier)
		if hadFailed && last.hasFailed() {
			keepsFailing = true
		}
	}
}

// whyUnasked returns why the budget allows no request to a site, or "". Until a site newly denies one,
// those that have worked are asked whatever the count of denials.
func (p *prober) whyUnasked(was component) string {
	denialsLeft, _ := p.budget.recallDenials(was.Site)
	switch {
	case p.budget.isSpent():
		return "was not checked: this run has reached its limit of requests to the host"
	case denialsLeft <= 0 && p.hasResult(func(last *probeResult) bool { return last.denied }):
		return "was not checked: more denied requests could get this machine banned"
	}
	return ""
}

func (p *prober) visit(ctx context.Context, visitor sitecheck.Machine, part component, earlier []component) *probeResult {
	m := p.machine
	isConfigured := slices.ContainsFunc(m.sites, func(s sitecheck.Site) bool {
		anyNameWillDo := !p.want.isRollback || part.Unresolved // a rollback may remove a name that its run has added
		return s.Port == part.Site.Port && (anyNameWillDo || s.Name == part.Site.Name)
	})
	denialsLeft, _ := p.budget.recallDenials(part.Site)

	var answer sitecheck.Response
	why := p.whyUnasked(part)
	switch {
	case !isConfigured && m.unknown == nil:
		part.fail(m.describeMissing(part.Site))
		part.Altered = true
	case why != "":
		part.setState(unread, why)
	case part.Answer.IsDenial() && !part.Unresolved && denialsLeft <= spareDenials:
		// Its earlier denial stands, and the last ones are kept for a site that breaks.
	default:
		answer = p.budget.askInTurn(ctx, visitor, part)
		p.budget.remember(part.Site, part.AskedInside, datedAnswer{Response: answer, lives: p.lives})
		if part.Answer.HasStylesheet && p.isStylesheetDue(part) {
			answer = p.budget.askForStylesheet(ctx, visitor, part.Site, answer)
		}

		part.judgeAnswer(answer, earlier)
		part.IsRefused = answer.IsDenial() || answer.DialErr != nil
		if move := sitecheck.DescribeMove(part.Answer, answer); move != "" && p.mindsMoveOf(part.Site) {
			part.Remark = ""
			part.fail(move)
		}
		if part.State == works {
			part.Answer.Status = answer.Status
		}
	}

	last := p.recordAnswer(part)
	if answer.Content.IsSlowerThan(part.Answer.Content) && p.at.Before(p.history.deadlineOf(p.want, part)) {
		last.answersNeeded = max(last.answersNeeded, 2)
	}
	last.denied = (answer.IsDenial() || answer.IsStylesheetDenied) && last.hasFailed()
	return last
}

// isStylesheetDue leaves out the first answer after a wave, which decides nothing, and routine later looks.
func (p *prober) isStylesheetDue(was component) bool {
	last := p.results[was.key()]
	if last != nil && last.hasFailed() {
		return true
	}
	if p.want.isRecheck || p.want.isGlance {
		return was.Unresolved || last != nil
	}
	return last != nil
}

// mindsMoveOf is false where a redirect says little: an engine does not know its names, and no visitor
// asks for the bare address beside named sites.
func (p *prober) mindsMoveOf(site sitecheck.Site) bool {
	hasNamedSites := slices.ContainsFunc(p.machine.sites, func(s sitecheck.Site) bool { return s.Name != "" })
	return p.want.place.Kind == fleet.KindHost && (site.Name != "" || !hasNamedSites)
}

// describeMissing is for a site that the configuration no longer has.
func (m *machine) describeMissing(site sitecheck.Site) string {
	hasOtherSite := slices.ContainsFunc(m.sites, func(s sitecheck.Site) bool { return s.Port == site.Port })
	if m.ports[site.Port] != "" && !hasOtherSite {
		return "is no longer set up for ordinary HTTP requests, although its port is open; look for http2 or proxy_protocol there"
	}
	return "is no longer in the configuration of a running web server"
}

// judgeAnswer compares a site's answer with its earlier one, and with the pages of the other sites.
func (part *component) judgeAnswer(current sitecheck.Response, others []component) {
	hasItsPage := func(other component) bool {
		isAnotherSite := part.Site.Name != "" && other.Site.Name != part.Site.Name
		hasNewPage := current.Digest != "" && current.Digest != part.Answer.Digest
		return isAnotherSite && hasNewPage && current.Digest == other.Answer.Digest
	}

	part.Altered = !current.IsBroken() && (current.Certificate == nil || current.Certificate.Current)

	worse := sitecheck.Compare(part.Answer, current, sitecheck.Unchanged)
	owner := slices.IndexFunc(others, hasItsPage)
	switch {
	case errors.Is(current.DialErr, ssh.ErrNoForwarding):
		part.setState(unread, "cannot be checked without SSH forwarding")
	case worse != "":
		part.fail(worse)
	case current.IsRateLimited():
		part.setState(unread, "limits its requests")
	case owner >= 0 && part.Answer.Status < http.StatusMultipleChoices && !part.Answer.Redirected:
		part.fail("serves the page of " + others[owner].key())
	case part.Answer.IsPage() && !current.IsPage():
		part.Remark = "served a page, and now only redirects"
	}
}
