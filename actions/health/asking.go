package health

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/http"
	"slices"
	"time"

	"ringside/backends/answers"
	"ringside/backends/base/human"
	"ringside/backends/base/retry"
	"ringside/backends/fleet"
	"ringside/backends/ssh"
)

// askFirst adds the ports and sites that answer steadily, and says what cannot be asked.
func (c Comparer) askFirst(ctx context.Context, place fleet.Target, s *snapshot) {
	m := c.findMachine(ctx, place, s)
	if m == nil {
		return
	}

	s.Unknown = append(s.Unknown, m.unknown...)
	s.addConnections(ctx, m)
	s.addSites(ctx, m)
}

func (s *snapshot) addConnections(ctx context.Context, m *machine) {
	const unasked = "whether ports answer from outside, since "
	switch {
	case len(m.ports) == 0:
		return
	case m.address == "":
		s.Unknown = append(s.Unknown, unasked+"the host is behind a jump host or a gateway")
		return
	case !answers.CanConnectQuietly:
		s.Unknown = append(s.Unknown, unasked+"only Linux can test them without disturbing their daemons")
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
	if closed != nil {
		s.Unknown = append(s.Unknown, human.Few(closed, 4)+" from outside: closed to this machine before the run")
	}
}

// addSites asks twice, so that a site that fails now and then raises no alarm later.
func (s *snapshot) addSites(ctx context.Context, m *machine) {
	sites := m.sites[:min(len(m.sites), mostSites)]
	if more := len(m.sites) - len(sites); more > 0 {
		s.Unknown = append(s.Unknown, human.Count(more, "more site")+": list those that matter as endpoints")
	}
	if len(sites) == 0 {
		return
	}

	inside := map[answers.Site]bool{}
	isInside := func(site answers.Site) bool { return inside[site] }
	for _, site := range m.sites {
		_, connects := s.Things[connectionKey(site)]
		inside[site] = !m.isOwnAddress(ctx, site.Bind) || (answers.CanConnectQuietly && !connects)
	}

	first := make([]answers.Answer, len(sites))
	for i, site := range sites {
		if first[i] = m.visitor(isInside).Ask(ctx, site); first[i].DialErr != nil && !inside[site] {
			inside[site] = true
			first[i] = m.visitor(isInside).Ask(ctx, site)
		}
	}
	if retry.Sleep(ctx, answers.Pause) != nil {
		return
	}

	for i, site := range sites {
		t := thing{Kind: kindSite, Name: site.String(), Site: site, Inside: inside[site]}
		if first[i].IsBroken() {
			s.Unknown = append(s.Unknown, t.key()+": before the run, it already "+first[i].String())
			continue
		}

		var steady bool
		if t.Answer, steady = answers.Steady(first[i], m.visitor(isInside).Ask(ctx, site)); !steady {
			s.Unknown = append(s.Unknown, t.key()+": its answers varied before the run")
			continue
		}
		port := fmt.Sprint(kindPort, " ", site.Port)
		t.Needs = []string{port, connectionKey(site), kindContainer + " " + site.Container}
		t.Journal = s.Things[port].Journal
		s.add(t)
	}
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

// asking is a watch's latest round of requests.
type asking struct {
	at      time.Time
	machine *machine
	things  []thing
	failed  bool           // something did not work in that round
	owed    map[string]int // by key: how many good answers in a row it still needs
}

// askAgain adds how the ports and sites of before answer now. Readings share a round, so that a rate
// limit is not met.
func (c Comparer) askAgain(ctx context.Context, w *placeWatch, s *snapshot) {
	var earlier []thing
	for _, key := range slices.Sorted(maps.Keys(w.before.Things)) {
		if t := w.before.Things[key]; t.isAsked() {
			earlier = append(earlier, t)
		}
	}
	if earlier == nil || w.midway {
		return
	}

	a := &w.asking
	if time.Since(a.at) >= answers.Pause {
		if a.machine == nil || a.failed {
			a.machine = c.findMachine(ctx, w.place, s)
		}
		if a.machine == nil {
			s.Unknown = append(s.Unknown, "whether ports and sites answer")
			return
		}
		a.take(a.machine.askRound(ctx, earlier), w.again)
	}

	for _, t := range a.things {
		s.add(t)
		s.markRead(t.Kind)
	}
}

// take notes a round. A site must answer well twice in a row, or once on a second look.
func (a *asking) take(round []thing, secondLook bool) {
	const inARow = 2
	isFirst := a.owed == nil
	if isFirst {
		a.owed = map[string]int{}
	}

	a.at = time.Now()
	a.things = round
	a.failed = false
	for _, t := range round {
		switch {
		case t.State == missing:
			a.owed[t.key()] = inARow
			a.failed = true
		case isFirst && !secondLook && t.Kind == kindSite:
			a.owed[t.key()] = inARow - 1
		default:
			a.owed[t.key()]--
		}
	}
}

// askRound returns the things as they are now. Connections come first in earlier.
func (m *machine) askRound(ctx context.Context, earlier []thing) []thing {
	var ports []int
	routes := map[answers.Site]bool{}
	for _, t := range earlier {
		if t.Kind == kindConnection {
			ports = append(ports, t.Site.Port)
		} else {
			routes[t.Site] = t.Inside
		}
	}

	now := slices.Clone(earlier)
	if m.address != "" && answers.CanConnectQuietly {
		for i, err := range m.connect(ctx, ports) {
			if err != nil {
				now[i].fail("fails from outside: " + err.Error())
				now[i].Altered = true
			}
		}
	} else { // another bastion has resumed the run
		for i := range ports {
			now[i].State, now[i].Says = unread, "cannot be tested from here"
		}
	}

	var asked *thing
	visitor := m.visitor(func(site answers.Site) bool {
		inside, known := routes[site]
		return inside || (!known && asked.Inside)
	})
	for i := len(ports); i < len(now); i++ {
		asked = &now[i]
		speaksHTTP := slices.ContainsFunc(m.sites, func(s answers.Site) bool { return s.Port == asked.Site.Port })
		if speaksHTTP || m.unknown != nil {
			asked.judgeAnswer(visitor.Ask(ctx, asked.Site), earlier)
		} else {
			asked.fail("is no longer in the configuration of a running web server")
			asked.Altered = true
		}
	}
	return now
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
		t.State, t.Says = unread, "cannot be asked without SSH forwarding"
	case worse != "":
		t.fail(worse)
	case is.ProvesNothing():
		t.State, t.Says = unread, "limits its requests"
	case owner >= 0 && t.Answer.Status < http.StatusMultipleChoices && !t.Answer.Redirected:
		t.fail("serves the page of " + others[owner].key())
	}
}

func (s *snapshot) hasSiteOn(port string) bool {
	for _, t := range s.Things {
		if t.Kind == kindSite && fmt.Sprint(t.Site.Port) == port {
			return true
		}
	}
	return false
}
