package health

import (
	"time"

	"ringside/actions"
	"ringside/backends/sitecheck"
)

// Kinds of components, causes before their consequences.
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

// component is something that works or does not.
type component struct {
	Kind     string    `json:"kind"`
	Name     string    `json:"name"`
	State    condition `json:"state,omitempty"`
	Lifetime lifetime  `json:"stays,omitempty"`

	// WorksFully says that it does all that it can: a mount is writable, other hosts reach a port, a unit
	// has a process.
	WorksFully bool   `json:"full,omitempty"`
	Life       string `json:"life,omitempty"` // changes when it restarts or reloads
	Restarts   int    `json:"restarts,omitempty"`
	Recycles   bool   `json:"recycles,omitempty"` // it ends cleanly now and then, and is started again
	Relapsed   bool   `json:"relapsed,omitempty"` // it has crashed since its place passed

	Needs   []string `json:"needs,omitempty"`   // keys of the components whose absence explains its own
	Alias   string   `json:"alias,omitempty"`   // a unit's other name; a container's service or sandbox
	Journal string   `json:"journal,omitempty"` // the unit whose log explains it

	Required   bool `json:"vital,omitempty"`   // the configuration or the rings expect it there
	AtBoot     bool `json:"at_boot,omitempty"` // a boot starts it
	Unresolved bool `json:"owed,omitempty"`    // it did not work when the place was last judged
	LeftBroken bool `json:"left,omitempty"`    // another kind of run has left it broken

	// Of a site. A connection has only Site.Port.
	Site        sitecheck.Site     `json:"site,omitzero"`
	Answer      sitecheck.Response `json:"answer,omitzero"`
	AskedInside bool               `json:"inside,omitempty"` // it is asked through SSH or its engine
	IsBare      bool               `json:"bare,omitempty"`   // a site that is known only from its proxy on another host
	Turns       int                `json:"turns,omitempty"`  // how many requests in a row reach all servers behind it

	Member   poolMember      `json:"member,omitzero"`          // of a server
	Evidence trafficEvidence `json:"trafficEvidence,omitzero"` // of traffic and work

	Symptom    string        `json:"-"` // how it is, unless it works fully: "has failed"
	Age        time.Duration `json:"-"` // of its life, by the host's clock; for a container, how long it was seen to last
	Failures   int           `json:"-"` // see exits.CountFailures
	Engine, ID string        `json:"-"` // of a container
	Altered    bool          `json:"-"` // it is different in a way that somebody may intend, and has not crashed
	Remark     string        `json:"-"` // a difference that is no loss
	Rented     bool          `json:"-"` // a guest of OpenStack
	StaysDown  bool          `json:"-"` // a container has exited, and has no restart policy
	GaveUp     bool          `json:"-"` // a container outside any project has ended by itself, as a failing job does

	IsRefused      bool `json:"-"` // a port or a site turns Ringside's own request away
	ServesVisitors bool `json:"-"` // all the same, as its load balancer has counted
}

func (part component) key() string { return part.Kind + " " + part.Name }

func (part component) isAsked() bool { return part.Kind == kindConnection || part.Kind == kindSite }

func (part component) isEvidence() bool { return part.Kind == kindTraffic || part.Kind == kindWork }

// needsVisitors reports whether a component shows nothing while its host is drained.
func (part component) needsVisitors() bool {
	return part.Kind == kindTraffic || part.Kind == kindServer
}

type condition string

const (
	works    condition = ""
	starting condition = "starting"
	stopped  condition = "stopped" // cleanly
	failed   condition = "failed"
	unread   condition = "unread"
	pending  condition = "pending" // the evidence is not in yet
	missing  condition = "missing" // with no sign of why, so it may be only a moment away
)

// lifetime says how far a component is expected to keep working.
type lifetime string

const (
	always       lifetime = ""
	untilBoot    lifetime = "until boot" // a container without a restart policy, of which the plan warns
	perhapsJob   lifetime = "perhaps"    // it may be a job: its end is a remark, and only a kill is a loss
	onDemand     lifetime = "on demand"  // it may stop, but not fail
	oneShot      lifetime = "briefly"    // a job
	crashLooping lifetime = "unsteady"   // it was in a crash loop before the run
)

func (part *component) setState(state condition, symptom string) {
	part.State = state
	part.Symptom = symptom
}

func (part *component) fail(symptom string) { part.setState(missing, symptom) }

func (part component) hasOnlyPIDFile() bool { return part.Kind == kindUnit && part.Journal == "" }

func (part component) worksAsWellAs(good component) bool {
	runsSteadily := part.State == works && part.Lifetime != crashLooping
	isDegraded := good.WorksFully && !part.WorksFully
	hasLostStylesheet := good.Answer.HasStylesheet && !part.Answer.HasStylesheet
	answersWorse := sitecheck.Compare(good.Answer, part.Answer, sitecheck.Unchanged) != "" || sitecheck.DescribeMove(good.Answer, part.Answer) != "" || hasLostStylesheet
	return runsSteadily && !isDegraded && !answersWorse
}

// isIdle reports whether a component is down only until it is needed, or between two of its usual restarts.
func (part component) isIdle(was component) bool {
	if part.State == stopped {
		return was.Lifetime == onDemand
	}
	recycles := was.Recycles && part.Recycles
	return part.Kind == kindUnit && part.State == missing && recycles
}

// mayHaveFinished reports whether a component that is down was perhaps never meant to last.
func (part component) mayHaveFinished(was component, rebooted bool) bool {
	if rebooted {
		return was.Lifetime == perhapsJob || was.Lifetime == untilBoot
	}
	endedByItself := part.State == stopped || part.GaveUp || part.Kind == kindAddress
	return was.Lifetime == perhapsJob && endedByItself
}

// mayBeIntended is false for a crash: accepting one says nothing about the next host.
func (part component) mayBeIntended() bool {
	mayHaveCrashed := part.hasOnlyPIDFile() // which does not show how it ended
	return part.Altered || (part.State == stopped && !mayHaveCrashed)
}

// asAbsent returns a component as it is once it is no longer listed.
func (part component) asAbsent() component {
	part.Life = ""
	part.Restarts = 0
	part.Engine = ""
	part.ID = ""
	part.Altered = part.Kind == kindPort || part.Kind == kindMount

	switch part.Kind {
	case kindUnit:
		part.setState(stopped, "is stopped")
	case kindContainer, kindGuest:
		part.setState(stopped, "is gone")
	case kindMount:
		part.setState(failed, "is no longer mounted")
	case kindPort:
		part.setState(missing, "is no longer bound")
		if part.Alias != "" {
			part.Symptom += " by " + part.Alias
		}
	default:
		part.setState(missing, "is gone")
	}
	return part
}
