package health

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"net/http"
	"slices"
	"time"

	"ringside/backends/answers"
	"ringside/backends/ssh"
)

// asking is what a watch has heard from the ports and sites of before.
type asking struct {
	at      time.Time // of the latest round
	machine *machine
	heard   map[string]*hearing // by key
}

// hearing is the latest answer of a port or a site.
type hearing struct {
	is     thing
	at     time.Time
	owed   int // how many good answers in a row it still needs
	denied bool
}

func (a *asking) owes(t thing) bool { return a.heard[t.key()] != nil && a.heard[t.key()].owed > 0 }

func (a *asking) hasHeard(matches func(*hearing) bool) bool {
	return slices.ContainsFunc(slices.Collect(maps.Values(a.heard)), matches)
}

func (h *hearing) hasFailed() bool { return h.is.State == missing }

// askAgain adds how the ports and sites of before answer now.
func (c Comparer) askAgain(ctx context.Context, w *placeWatch, s *snapshot) {
	earlier := w.before.sorted(thing.isAsked)
	if earlier == nil || w.midway {
		return
	}

	a := &w.asking
	due := slices.DeleteFunc(slices.Clone(earlier), func(t thing) bool { return !w.isDue(t, s.At) })
	if len(due) > 0 {
		if a.machine == nil || a.hasHeard((*hearing).hasFailed) {
			a.machine = c.findMachine(ctx, w.place, s)
		}
		if a.machine == nil {
			s.Unknown = append(s.Unknown, "whether ports and sites answer")
			return
		}

		a.at = s.At
		w.connectAgain(ctx, due)
		w.visitAgain(ctx, due, earlier)
	}

	for _, t := range earlier {
		if h := a.heard[t.key()]; h != nil {
			t = h.is
		}
		s.add(t)
		s.markRead(t.Kind)
	}
}

// isDue says when a thing is asked: at once, and when the place has settled. One that fails is asked at
// growing intervals, and when its time is up.
func (w *placeWatch) isDue(was thing, now time.Time) bool {
	h := w.asking.heard[was.key()]
	switch {
	case h == nil && was.Answer.IsDenial() && !was.Owed: // only to see that it still asks for its password
		denialsLeft, _ := w.visits.recall(was.Site)
		isWorthIt := was.Answer.Status == http.StatusUnauthorized && denialsLeft > spareDenials
		return isWorthIt && !w.again && w.hasSettled(now)
	case h == nil:
		isRoutine := was.Kind == kindSite && cmp.Or(w.server, w).again && !was.Owed
		return !isRoutine || w.visits.requests.Load() < routineRequests
	case was.Kind == kindConnection:
		return now.Sub(h.at) >= answers.Pause
	case !h.hasFailed():
		return h.owed > 0 && now.Sub(h.at) >= answers.Pause && w.hasSettled(now)
	}

	pause := max(answers.Pause, now.Sub(w.began)/4)
	if h.denied {
		denialsLeft, _ := w.visits.recall(was.Site)
		if denialsLeft <= 0 {
			return false
		}
		pause = sitePatience / time.Duration(denialsLeft)
		if h.at.Sub(w.began) >= sitePatience/mostDenials { // one early try is enough
			pause = sitePatience
		}
	}
	deadline := w.deadlineOf(was)
	if !now.Before(deadline) {
		return h.at.Before(deadline)
	}
	return now.Sub(h.at) >= pause
}

// hear notes an answer. A site must answer well twice in a row, or once on a later look.
func (w *placeWatch) hear(is thing) *hearing {
	h := w.asking.heard[is.key()]
	if h == nil {
		h = &hearing{}
		if is.Kind == kindSite && !w.again {
			h.owed = 2
		}
		w.asking.heard[is.key()] = h
	}

	h.is = is
	h.at = w.asking.at
	switch {
	case h.hasFailed() && is.Turns > 1: // visitors take turns too, so luck may pass a broken server by
		h.owed = 4
	case h.hasFailed():
		h.owed = 2
	case is.Answer.IsDenial():
		h.owed = 0
	default:
		h.owed--
	}
	return h
}

func (w *placeWatch) connectAgain(ctx context.Context, due []thing) {
	var ports []int
	due = slices.DeleteFunc(slices.Clone(due), func(t thing) bool { return t.Kind != kindConnection })
	for _, t := range due {
		ports = append(ports, t.Site.Port)
	}

	if m := w.asking.machine; m.address != "" && answers.CanConnectQuietly {
		for i, err := range m.connect(ctx, ports) {
			if err != nil {
				due[i].fail("fails from outside: " + err.Error())
				due[i].Altered = true
			}
		}
	} else { // another bastion has resumed the run
		for i := range due {
			due[i].State, due[i].Says = unread, "cannot be tested from here"
		}
	}
	for _, t := range due {
		w.hear(t)
	}
}

// visitAgain asks the sites that are due. While one keeps failing, it stands for the others that fail.
func (w *placeWatch) visitAgain(ctx context.Context, due, earlier []thing) {
	var asked thing
	visitor := w.asking.machine.visitor(w.visits, func(site answers.Site) bool {
		if i := slices.IndexFunc(earlier, func(t thing) bool { return t.Kind == kindSite && t.Site == site }); i >= 0 {
			return earlier[i].Inside
		}
		return asked.Inside
	})

	keepsFailing := false
	for _, asked = range due {
		h := w.asking.heard[asked.key()]
		hadFailed := h != nil && h.hasFailed()
		canWait := keepsFailing && w.asking.at.Before(w.deadlineOf(asked))

		switch {
		case asked.Kind != kindSite:
		case hadFailed && (canWait || w.whyUnasked(asked) != ""):
			h.at = w.asking.at
		default:
			h = w.visit(ctx, visitor, asked, earlier)
			keepsFailing = keepsFailing || (hadFailed && h.hasFailed())
		}
	}
}

// whyUnasked returns why the budget allows no request to a site, or "". Until a site newly denies one,
// those that have worked are asked whatever the count of denials.
func (w *placeWatch) whyUnasked(was thing) string {
	switch denialsLeft, _ := w.visits.recall(was.Site); {
	case w.visits.isSpent():
		return "was not checked: this run has reached its limit of requests to the host"
	case denialsLeft <= 0 && w.asking.hasHeard(func(h *hearing) bool { return h.denied }):
		return "was not checked: more denied requests could get this machine banned"
	}
	return ""
}

func (w *placeWatch) visit(ctx context.Context, visitor answers.Visitor, t thing, earlier []thing) *hearing {
	m := w.asking.machine
	isConfigured := slices.ContainsFunc(m.sites, func(s answers.Site) bool {
		return s.Port == t.Site.Port && (!w.back || t.Owed || s.Name == t.Site.Name)
	})
	denialsLeft, _ := w.visits.recall(t.Site)

	var answer answers.Answer
	switch why := w.whyUnasked(t); {
	case !isConfigured && m.unknown == nil:
		t.fail("is no longer in the configuration of a running web server")
		t.Altered = true
	case why != "":
		t.State, t.Says = unread, why
	case t.Answer.IsDenial() && !t.Owed && denialsLeft <= spareDenials:
	default:
		answer = w.visits.askInTurn(ctx, visitor, t)
		if t.judgeAnswer(answer, earlier); t.State == works {
			t.Answer.Status = answer.Status
		}
	}

	h := w.hear(t)
	if answer.Content.IsSlowerThan(t.Answer.Content) && w.asking.at.Before(w.deadlineOf(t)) {
		h.owed = max(h.owed, 2)
	}
	h.denied = answer.IsDenial() && h.hasFailed()
	return h
}

func (t *thing) fail(how string) {
	t.State = missing
	t.Says = how
}

// judgeAnswer compares a site's answer with its earlier one, and with the pages of the other sites.
func (t *thing) judgeAnswer(is answers.Answer, others []thing) {
	hasItsPage := func(other thing) bool {
		isAnotherSite := t.Site.Name != "" && other.Site.Name != t.Site.Name
		return isAnotherSite && is.Page != "" && is.Page != t.Answer.Page && is.Page == other.Answer.Page
	}

	t.Altered = !is.IsBroken() && (is.Certificate == nil || is.Certificate.Current)
	switch worse, owner := is.WorseThan(t.Answer), slices.IndexFunc(others, hasItsPage); {
	case errors.Is(is.DialErr, ssh.ErrNoForwarding):
		t.State, t.Says = unread, "cannot be checked without SSH forwarding"
	case worse != "":
		t.fail(worse)
	case is.ProvesNothing():
		t.State, t.Says = unread, "limits its requests"
	case owner >= 0 && t.Answer.Status < http.StatusMultipleChoices && !t.Answer.Redirected:
		t.fail("serves the page of " + others[owner].key())
	case t.Answer.IsPage() && !is.IsPage():
		t.Remark = "served a page, and now only redirects"
	}
}
