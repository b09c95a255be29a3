package health

import (
	"encoding/json"
	"maps"
	"slices"
	"time"

	"ringside/actions"
	"ringside/backends/answers"
	"ringside/backends/docker"
	"ringside/backends/ssh/survey"
)

// snapshot is what a place had at one moment. Runs store it, so its JSON only grows.
type snapshot struct {
	At      time.Time        `json:"at"`
	Boot    string           `json:"boot,omitempty"`
	Things  map[string]thing `json:"things"`            // by thing.key
	Read    []string         `json:"read,omitempty"`    // the kinds whose lists are whole
	Unknown []string         `json:"unknown,omitempty"` // what could not be read, and why

	Blind bool     `json:"blind,omitempty"` // the host did not answer, so Things are at most its last known ones
	Mends []string `json:"mends,omitempty"` // the runs whose losses it has inherited

	Since   time.Time            `json:"since,omitzero"`    // when the place was first noted, if that was before At
	Clients map[string]*snapshot `json:"clients,omitempty"` // by host: those that connect or proxy to it

	Hardware *hardware `json:"hardware,omitempty"` // only before a restart

	// What the reading found, for asking the place.
	facts      *survey.Facts
	containers []*docker.Container
	front      string // the host of those containers, if its own web servers count
}

// Kinds of things, causes before their consequences.
const (
	kindAccess     = "access to" // Ringside's own: to SSH, systemd or an engine
	kindMount      = "mount"
	kindAddress    = "address"
	kindUnit       = "unit"
	kindContainer  = "container"
	kindPort       = "port"
	kindConnection = "connection to" // a port, from outside
	kindSite       = "site"
	kindServer     = "server" // the host, as its load balancer sees it
	kindHardware   = actions.LostHardware
	kindTraffic    = "traffic in" // an access log
	kindWork       = "work of"    // a unit that holds connections
	kindGuest      = "guest"
	kindSwift      = "Swift"
	kindService    = "service"
	kindPage       = "page" // of a service, through its proxy
	kindEndpoint   = "endpoint"
)

var kinds = []string{kindAccess, kindMount, kindAddress, kindUnit, kindContainer, kindPort, kindConnection, kindSite, kindServer, kindTraffic, kindWork, kindGuest, kindSwift, kindService, kindPage, kindEndpoint}

// thing is something that works or does not.
type thing struct {
	Kind  string    `json:"kind"`
	Name  string    `json:"name"`
	State condition `json:"state,omitempty"`
	Stays staying   `json:"stays,omitempty"`

	// Full says that it does all that it can: a mount is writable, other hosts reach a port, a unit
	// has a process.
	Full     bool   `json:"full,omitempty"`
	Life     string `json:"life,omitempty"` // changes when it restarts or reloads
	Restarts int    `json:"restarts,omitempty"`
	Recycles bool   `json:"recycles,omitempty"` // it ends cleanly now and then, and is started again
	Relapsed bool   `json:"relapsed,omitempty"` // it has crashed since its place passed

	Needs   []string `json:"needs,omitempty"`   // keys of the things whose absence explains its own
	Alias   string   `json:"alias,omitempty"`   // a unit's other name; a container's service or sandbox
	Journal string   `json:"journal,omitempty"` // the unit whose log explains it

	Vital  bool `json:"vital,omitempty"`   // the configuration or the rings expect it there
	AtBoot bool `json:"at_boot,omitempty"` // a boot starts it
	Owed   bool `json:"owed,omitempty"`    // it did not work when the place was last judged
	Left   bool `json:"left,omitempty"`    // another kind of run has left it broken

	// Of a site. A connection has only Site.Port.
	Site   answers.Site   `json:"site,omitzero"`
	Answer answers.Answer `json:"answer,omitzero"`
	Inside bool           `json:"inside,omitempty"` // it is asked through SSH or its engine
	Turns  int            `json:"turns,omitempty"`  // how many requests in a row reach all servers behind it

	Member   poolMember      `json:"member,omitzero"`          // of a server
	Evidence trafficEvidence `json:"trafficEvidence,omitzero"` // of traffic and work

	Says       string        `json:"-"` // how it is, unless it works fully: "has failed"
	Age        time.Duration `json:"-"` // of its life, by the host's clock
	Failures   int           `json:"-"` // see exits.CountFailures
	Engine, ID string        `json:"-"` // of a container
	Altered    bool          `json:"-"` // it is different in a way that somebody may intend, and has not crashed
	Remark     string        `json:"-"` // a difference that is no loss
	Rented     bool          `json:"-"` // a guest of OpenStack
	StaysDown  bool          `json:"-"` // a container has exited, and has no restart policy
	GaveUp     bool          `json:"-"` // a container outside any project has ended by itself, as a failing job does
}

func (t thing) key() string { return t.Kind + " " + t.Name }

func (t thing) isAsked() bool { return t.Kind == kindConnection || t.Kind == kindSite }

func (t thing) isEvidence() bool { return t.Kind == kindTraffic || t.Kind == kindWork }

type condition string

const (
	works    condition = ""
	starting condition = "starting"
	stopped  condition = "stopped" // cleanly
	failed   condition = "failed"
	unread   condition = "unread"
	pending  condition = "pending" // the trafficEvidence is not in yet
	missing  condition = "missing" // with no sign of why, so it may be only a moment away
)

// staying says how far a thing is expected to keep working.
type staying string

const (
	always    staying = ""
	untilBoot staying = "until boot" // a container without a restart policy, of which the plan warns
	perhaps   staying = "perhaps"    // it may be a job: its end is a remark, and only a kill is a loss
	onDemand  staying = "on demand"  // it may stop, but not fail
	briefly   staying = "briefly"    // a job
	unsteady  staying = "unsteady"   // it was in a crash loop before the run
)

func newSnapshot() snapshot { return snapshot{At: time.Now(), Things: map[string]thing{}} }

func decodeSnapshot(text string) (s snapshot) {
	if json.Unmarshal([]byte(text), &s) != nil || s.Things == nil {
		s = newSnapshot()
		s.Blind = true
		s.Unknown = []string{"what worked before, since there is no record of it"}
	}
	return s
}

func (s *snapshot) encode() string {
	text, _ := json.Marshal(s) // it has only plain values
	return string(text)
}

// login returns Ringside's access to the host, which works if it has no SSH address.
func (s *snapshot) login() thing { return s.Things[kindAccess+" SSH"] }

func (s *snapshot) add(t thing) { s.Things[t.key()] = t }

// addAnswer adds a thing that is known only by whether it answers.
func (s *snapshot) addAnswer(kind, name string, answers bool, otherwise string) {
	t := thing{Kind: kind, Name: name, Vital: kind != kindEndpoint}
	if !answers {
		t.State, t.Says = missing, otherwise
	}
	s.add(t)
	s.markRead(kind)
}

func (s *snapshot) markRead(kind string) {
	if !s.hasRead(kind) {
		s.Read = append(s.Read, kind)
	}
}

func (s *snapshot) hasRead(kind string) bool { return slices.Contains(s.Read, kind) }

// absent returns a thing as it is once it is no longer listed.
func (t thing) absent() thing {
	t.Life, t.Restarts, t.Engine, t.ID = "", 0, "", ""
	t.Altered = t.Kind == kindPort || t.Kind == kindMount
	switch t.Kind {
	case kindUnit:
		t.State, t.Says = stopped, "is stopped"
	case kindContainer, kindGuest:
		t.State, t.Says = stopped, "is gone"
	case kindMount:
		t.State, t.Says = failed, "is no longer mounted"
	case kindPort:
		t.State, t.Says = missing, "is no longer bound"
		if t.Alias != "" {
			t.Says += " by " + t.Alias
		}
	default:
		t.State, t.Says = missing, "is gone"
	}
	return t
}

// sorted returns the things that match, by key.
func (s *snapshot) sorted(matches func(thing) bool) (things []thing) {
	for _, key := range slices.Sorted(maps.Keys(s.Things)) {
		if matches(s.Things[key]) {
			things = append(things, s.Things[key])
		}
	}
	return things
}

func (s *snapshot) setVital(key string, vital bool) {
	t := s.Things[key]
	t.Vital = vital
	s.add(t)
}
