package health

import (
	"context"
	"fmt"
	"maps"
	"net"
	"slices"
	"time"

	"ringside/actions"
	"ringside/backends/base/human"
	"ringside/backends/base/retry"
	"ringside/backends/sitecheck"
)

func (s *snapshot) addConnections(ctx context.Context, m *machine) {
	switch {
	case len(m.ports) == 0:
		return
	case m.address == "":
		s.Unknown = append(s.Unknown, actions.LimitJumpHost)
		return
	case !sitecheck.CanConnectQuietly:
		s.Unknown = append(s.Unknown, actions.LimitNotLinux)
		return
	}

	var closed []string
	ports := slices.Sorted(maps.Keys(m.ports))
	for i, err := range m.connect(ctx, ports) {
		name := fmt.Sprint(kindPort, " ", ports[i])
		if err != nil {
			closed = append(closed, name)
			continue
		}
		s.add(component{Kind: kindConnection, Name: name, Site: sitecheck.Site{Port: ports[i]}, Needs: []string{m.ports[ports[i]]}})
	}
	if closed == nil {
		return
	}

	if ctx.Err() != nil {
		s.Unknown = append(s.Unknown, human.Few(closed, 4)+" from outside: the check before the run timed out")
	} else {
		s.Unknown = append(s.Unknown, human.Few(closed, 4)+" from outside: unreachable from this machine before the run")
	}
}

// firstVisit finds the sites that later answers can be compared with.
type firstVisit struct {
	*machine
	budget *requestBudget
	pause  time.Duration // between the two rounds
	turns  int           // see component.Turns

	judgesStyles bool

	asksInside map[sitecheck.Site]bool // through SSH or the engine
	answering  []component             // by their first answers

	began, askedAt time.Time // the first round
}

// askFirst begins to ask twice, so that a site that fails now and then raises no alarm later. One that
// denies the request is asked only once.
func (v *firstVisit) askFirst(ctx context.Context, s *snapshot) {
	v.began = time.Now()
	sites := v.sites[:min(len(v.sites), mostSites)]
	if more := len(v.sites) - len(sites); more > 0 {
		s.Unknown = append(s.Unknown, human.Count(more, "more site")+": list the important ones as endpoints")
	}

	v.asksInside = map[sitecheck.Site]bool{}
	for _, site := range v.sites {
		_, connects := s.Components[connectionKey(site)]
		isFirewalled := sitecheck.CanConnectQuietly && !connects
		v.asksInside[site] = !v.isOwnAddress(ctx, site.Bind) || isFirewalled
	}

	for _, site := range sites {
		answer, unasked := v.recallOrAsk(ctx, site)
		port := fmt.Sprint(kindPort, " ", site.Port)
		part := component{
			Kind:        kindSite,
			Name:        site.String(),
			Site:        site,
			Answer:      answer,
			AskedInside: v.asksInside[site],
			IsBare:      slices.Contains(v.bare, site.Port),
			Turns:       v.turns,
			Needs:       []string{port, connectionKey(site), kindContainer + " " + site.Container},
			Journal:     s.Components[port].Journal,
		}
		if part.IsBare {
			part.Needs = append(part.Needs, v.ports[site.Port])
		}

		switch {
		case unasked != "":
			s.Unknown = append(s.Unknown, part.key()+": "+unasked)
		case part.IsBare && answer.DialErr != nil: // it may listen only on an address that its proxy reaches
			s.Unknown = append(s.Unknown, part.key()+": unreachable from this machine before the run")
		case answer.IsFromCatchAll(site, v.sites):
			// No visitor asks for it.
		case answer.IsBroken():
			s.Unknown = append(s.Unknown, describeBroken(part))
		case answer.IsDenial():
			s.add(part)
		default:
			v.answering = append(v.answering, part)
		}
	}
	v.askedAt = time.Now()
}

func describeBroken(site component) string {
	return site.key() + ": before the run, it already " + site.Answer.String()
}

// recall returns the answers that may stand in for requests. A rollback has none.
func (v *firstVisit) recall(site sitecheck.Site) []datedAnswer {
	if v.pause == 0 {
		return nil
	}
	return v.budget.recall(site, v.asksInside[site])
}

func (v *firstVisit) recallOrAsk(ctx context.Context, site sitecheck.Site) (_ sitecheck.Response, unasked string) {
	if recent := v.recall(site); len(recent) > 0 {
		return recent[len(recent)-1].Response, ""
	}
	return v.askOnce(ctx, site)
}

// addSteadySites adds the sites whose second answer is like their first.
func (v *firstVisit) addSteadySites(ctx context.Context, s *snapshot) {
	for _, part := range v.answering {
		answer, isSteady := v.confirm(ctx, &part)
		switch {
		case ctx.Err() != nil:
			return
		case answer.IsBroken() && part.Answer.IsBroken():
			s.Unknown = append(s.Unknown, describeBroken(part))
			continue
		case !isSteady:
			s.Unknown = append(s.Unknown, part.key()+": its answers varied before the run")
			continue
		}

		part.Answer = answer
		if denialsLeft, _ := v.budget.recallDenials(part.Site); v.judgesStyles && denialsLeft == mostDenials {
			part.Answer = v.budget.askForStylesheet(ctx, v.newVisitor(), part.Site, answer)
		}
		s.add(part)
	}
}

// confirm returns what two answers agree on. If a recalled one is out of date, it replaces that in part, and
// asks once more.
func (v *firstVisit) confirm(ctx context.Context, part *component) (agreed sitecheck.Response, isSteady bool) {
	recent := v.recall(part.Site)
	if agreed, isSteady = findSteadyPair(recent, v.pause, time.Now()); isSteady && v.turns <= 1 {
		return agreed, true
	}

	askedAt := v.askedAt
	if len(recent) > 0 {
		askedAt = recent[len(recent)-1].at
	}
	for {
		if retry.Sleep(ctx, max(0, v.pause-time.Since(askedAt))) != nil {
			return agreed, false
		}
		second := v.budget.askInTurn(ctx, v.newVisitor(), *part)
		v.budget.remember(part.Site, part.AskedInside, datedAnswer{Response: second})

		wasRecalled := askedAt.Before(v.began)
		if agreed, isSteady = sitecheck.Baseline(part.Answer, second); isSteady || !wasRecalled || second.IsDenial() {
			return agreed, isSteady
		}
		part.Answer, askedAt = second, time.Now()
	}
}

func (v *firstVisit) newVisitor() sitecheck.Machine {
	return v.machine.newVisitor(v.budget, func(site sitecheck.Site) bool { return v.asksInside[site] })
}

// askOnce returns a site's answer, or why it was not asked. It saves some denials for after the wave.
func (v *firstVisit) askOnce(ctx context.Context, site sitecheck.Site) (_ sitecheck.Response, unasked string) {
	denialsLeft, latest := v.budget.recallDenials(site)
	switch {
	case v.budget.isSpent():
		return latest, "this run has reached its limit of requests to the host"
	case latest.IsDenial() && denialsLeft < mostDenials:
		return latest, ""
	case latest.Status == 0 && denialsLeft <= 0:
		return latest, "more denied requests could get this machine banned"
	}

	answer := v.budget.ask(ctx, v.newVisitor(), site)
	if answer.DialErr != nil && !v.asksInside[site] {
		v.asksInside[site] = true
		answer = v.budget.ask(ctx, v.newVisitor(), site)
	}
	v.budget.remember(site, v.asksInside[site], datedAnswer{Response: answer})
	return answer, ""
}

func connectionKey(site sitecheck.Site) string {
	return fmt.Sprint(kindConnection, " ", kindPort, " ", site.Port)
}

// isOwnAddress reports whether a site that listens on bind is the one at the machine's address.
func (m *machine) isOwnAddress(ctx context.Context, bind string) bool {
	if m.address == "" {
		return false
	}
	if bind == "" {
		return true
	}

	ctx, cancel := context.WithTimeout(ctx, sitecheck.MinInterval)
	defer cancel()
	addresses, _ := net.DefaultResolver.LookupHost(ctx, m.address) // otherwise it is asked through SSH
	return slices.Contains(addresses, bind)
}

func (s *snapshot) hasSiteOn(port string) bool {
	for _, part := range s.Components {
		if part.Kind == kindSite && fmt.Sprint(part.Site.Port) == port {
			return true
		}
	}
	return false
}
