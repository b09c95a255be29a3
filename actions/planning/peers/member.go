package peers

import (
	"cmp"
	"slices"
	"strings"

	"ringside/backends/base/lazyregexp"
	"ringside/backends/bmc/bmcstate"
	"ringside/backends/fleet"
	"ringside/backends/sitecheck"
	"ringside/backends/ssh"
	"ringside/backends/ssh/survey"
	"ringside/backends/watch"
	"ringside/backends/webserver"
)

// member is what one reading says of a host, without SSH and agents.
type member struct {
	fleet.Host
	facts      *survey.Facts // nil if it was never read
	configured []sitecheck.Site
	sites      Sites
	latest     webserver.LatestRequests
	absent     string // why it does nothing at all

	offers    map[string]offer  // by Group.Service
	running   map[string]bool   // see Group.daemons
	down      []string          // daemons that are meant to run
	listeners map[int][]string  // the names of the daemon on each port
	votes     map[string]string // the daemon that is a member, by cluster

	pooledPorts []int // to which another host's proxy sends requests
	passedPorts []int // to which its own proxy does
}

// offer is a port that other hosts can reach.
type offer struct {
	daemon string
	port   int
}

func (m *member) isOffering(service string) bool {
	_, offers := m.offers[service]
	return offers
}

func (m *member) listensOn(port int) bool {
	return m.facts != nil && slices.ContainsFunc(m.facts.Ports.Items, func(p survey.Port) bool { return p.Number == port })
}

func (m *member) hasKnownPorts() bool { return m.facts != nil && m.facts.Ports.Known }

// Reasons for an absence.
const (
	silent       = "no answer over SSH"
	off          = "off"
	notListening = "not listening as its peers do"
)

func newMember(h fleet.Host, state *watch.State) *member {
	m := &member{Host: h}
	facts, entry := survey.Latest(state, h.Name)
	m.facts = facts
	m.sites, _ = watch.Get[Sites](state, SitesSource(h.Name))
	m.configured, _ = watch.Get[[]sitecheck.Site](state, ConfiguredSource(h.Name))
	m.latest, _ = watch.Get[webserver.LatestRequests](state, RequestsSource(h.Name))

	power, ofBMC := bmcstate.Latest(state, h.Name)
	isOff := power != nil && (power.Power == bmcstate.Off || power.Power == bmcstate.TurningOff)
	onlyRefusesLogin := slices.Contains([]fleet.Trouble{ssh.Denied, ssh.UnknownKey, ssh.ChangedKey}, fleet.TroubleOf(entry.Err))

	switch answered := m.facts != nil && entry.Err == nil; {
	case !answered && isOff:
		m.absent = off
	case h.SSH == nil && ofBMC.Err != nil:
		m.absent = "not checked, since its BMC cannot be read"
	case entry.Err != nil && !onlyRefusesLogin:
		m.absent = silent
	case answered && m.facts.Marker.Conflict(h) != "":
		m.absent = "another machine answers at its address"
	}

	if m.facts != nil {
		m.noteUnits()
		m.notePorts()
	}
	return m
}

// behindSockets matches the application servers that usually have a Unix socket in place of a port.
var behindSockets = lazyregexp.New(`fpm|uwsgi|unicorn|uvicorn|puma`)

func (m *member) noteUnits() {
	m.running = map[string]bool{}
	note := func(name string, runs, isDown bool) {
		switch {
		case isAgent(name):
		case isDown:
			m.down = append(m.down, name)
		case runs:
			m.running[name] = behindSockets.MatchString(name)
		}
	}

	for _, s := range m.facts.Services.Items {
		if s.Nature != survey.Job {
			note(s.Name, s.Runs(), s.Failed())
		}
	}
	for _, u := range m.facts.Units {
		note(u.Name, u.Life() != 0, u.State == survey.Stopped || u.State == survey.Frozen)
	}
	for _, u := range m.facts.Inactive.Items {
		note(u.Name, false, true)
	}
}

func (m *member) notePorts() {
	m.offers = map[string]offer{}
	m.listeners = map[int][]string{}
	m.votes = map[string]string{}
	for _, p := range m.facts.LastingPorts() {
		daemon := cmp.Or(p.Unit, p.Process)
		if isAgent(daemon) || slices.Contains(agentPorts, p.Number) {
			delete(m.running, daemon)
			continue
		}

		names := []string{daemon}
		if s, _ := m.facts.Service(daemon); s.Listed != "" {
			names = append(names, s.Listed)
		}
		for _, name := range names {
			m.running[name] = true
		}
		m.listeners[p.Number] = append(m.listeners[p.Number], names...)
		m.noteVote(p)

		if !p.Local {
			m.offers[strings.TrimPrefix(daemon+" on port "+p.String(), " on ")] = offer{daemon, p.Number}
		}
	}

	if m.facts.RunsSwiftProxy() {
		m.offers["the Swift proxy"] = offer{}
	}
}
