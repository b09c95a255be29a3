package health

import (
	"context"
	"fmt"
	"maps"
	"net"
	"slices"
	"time"

	"ringside/actions"
	"ringside/backends/answers"
	"ringside/backends/base/human"
	"ringside/backends/base/retry"
)

func (s *snapshot) addConnections(ctx context.Context, m *machine) {
	switch {
	case len(m.ports) == 0:
		return
	case m.address == "":
		s.Unknown = append(s.Unknown, actions.LimitJumpHost)
		return
	case !answers.CanConnectQuietly:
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
		s.add(thing{Kind: kindConnection, Name: name, Site: answers.Site{Port: ports[i]}, Needs: []string{m.ports[ports[i]]}})
	}
	switch {
	case closed == nil:
	case ctx.Err() != nil:
		s.Unknown = append(s.Unknown, human.Few(closed, 4)+" from outside: the check before the run timed out")
	default:
		s.Unknown = append(s.Unknown, human.Few(closed, 4)+" from outside: unreachable from this machine before the run")
	}
}

// firstVisit finds the sites that later answers can be compared with.
type firstVisit struct {
	*machine
	visits *visits
	pause  time.Duration // between the two rounds
	turns  int           // see thing.Turns

	routes map[answers.Site]bool // whether each is asked from inside
}

// addSites asks twice, so that a site that fails now and then raises no alarm later. One that denies
// the request is asked only once.
func (v firstVisit) addSites(ctx context.Context, s *snapshot) {
	sites := v.sites[:min(len(v.sites), mostSites)]
	if more := len(v.sites) - len(sites); more > 0 {
		s.Unknown = append(s.Unknown, human.Count(more, "more site")+": list the important ones as endpoints")
	}

	v.routes = map[answers.Site]bool{}
	for _, site := range v.sites {
		_, connects := s.Things[connectionKey(site)]
		v.routes[site] = !v.isOwnAddress(ctx, site.Bind) || (answers.CanConnectQuietly && !connects)
	}

	var answering []thing
	for _, site := range sites {
		answer, unasked := v.askOnce(ctx, site)
		port := fmt.Sprint(kindPort, " ", site.Port)
		t := thing{
			Kind:    kindSite,
			Name:    site.String(),
			Site:    site,
			Answer:  answer,
			Inside:  v.routes[site],
			Turns:   v.turns,
			Needs:   []string{port, connectionKey(site), kindContainer + " " + site.Container},
			Journal: s.Things[port].Journal,
		}

		switch {
		case unasked != "":
			s.Unknown = append(s.Unknown, t.key()+": "+unasked)
		case answer.IsFromCatchAll(site, v.sites):
		case answer.IsBroken():
			s.Unknown = append(s.Unknown, t.key()+": before the run, it already "+answer.String())
		case answer.IsDenial():
			s.add(t)
		default:
			answering = append(answering, t)
		}
	}
	if answering == nil || retry.Sleep(ctx, v.pause) != nil {
		return
	}

	for _, t := range answering {
		var steady bool
		if t.Answer, steady = answers.Steady(t.Answer, v.visits.askInTurn(ctx, v.newVisitor(), t)); steady {
			s.add(t)
		} else {
			s.Unknown = append(s.Unknown, t.key()+": its answers varied before the run")
		}
	}
}

func (v firstVisit) newVisitor() answers.Visitor {
	return v.visitor(v.visits, func(site answers.Site) bool { return v.routes[site] })
}

// askOnce returns a site's answer, or why it was not asked. It saves some denials for after the wave.
func (v firstVisit) askOnce(ctx context.Context, site answers.Site) (_ answers.Answer, unasked string) {
	switch denialsLeft, latest := v.visits.recall(site); {
	case v.visits.isSpent():
		return latest, "this run has reached its limit of requests to the host"
	case latest.IsDenial() && denialsLeft < mostDenials:
		return latest, ""
	case latest.Status == 0 && denialsLeft <= 0:
		return latest, "more denied requests could get this machine banned"
	}

	answer := v.visits.ask(ctx, v.newVisitor(), site)
	if answer.DialErr != nil && !v.routes[site] {
		v.routes[site] = true
		answer = v.visits.ask(ctx, v.newVisitor(), site)
	}
	return answer, ""
}

func connectionKey(site answers.Site) string {
	return fmt.Sprint(kindConnection, " ", kindPort, " ", site.Port)
}

// isOwnAddress reports whether a site that listens on bind is the one at the machine's address.
func (m *machine) isOwnAddress(ctx context.Context, bind string) bool {
	if m.address == "" || bind == "" {
		return m.address != ""
	}
	ctx, cancel := context.WithTimeout(ctx, answers.Pause)
	defer cancel()
	addresses, _ := net.DefaultResolver.LookupHost(ctx, m.address) // otherwise it is asked through SSH
	return slices.Contains(addresses, bind)
}

func (s *snapshot) hasSiteOn(port string) bool {
	for _, t := range s.Things {
		if t.Kind == kindSite && fmt.Sprint(t.Site.Port) == port {
			return true
		}
	}
	return false
}
