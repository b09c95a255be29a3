package health

import (
	"slices"
	"time"
)

// snapshot is what a place had at one moment. Runs store it, so its JSON never changes.
type snapshot struct {
	At      time.Time        `json:"at"`
	Boot    string           `json:"boot,omitempty"`
	Things  map[string]thing `json:"things"`            // by thing.key
	Read    []string         `json:"read,omitempty"`    // the kinds whose lists are whole
	Unknown []string         `json:"unknown,omitempty"` // what could not be read, and why
}

// Kinds of things, causes before their consequences.
const (
	kindAccess    = "access to" // Ringside's own: to SSH, systemd or an engine
	kindMount     = "mount"
	kindAddress   = "address"
	kindUnit      = "unit"
	kindContainer = "container"
	kindPort      = "port"
	kindSwift     = "Swift"
	kindService   = "service"
	kindEndpoint  = "endpoint"
)

var kinds = []string{kindAccess, kindMount, kindAddress, kindUnit, kindContainer, kindPort, kindSwift, kindService, kindEndpoint}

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

	Needs   []string `json:"needs,omitempty"`   // keys of the things whose absence explains its own
	Alias   string   `json:"alias,omitempty"`   // a unit's other name; a container's service or sandbox
	Journal string   `json:"journal,omitempty"` // the unit whose log explains it

	Says       string        `json:"-"` // how it is, unless it works fully: "has failed"
	Age        time.Duration `json:"-"` // of its life, by the host's clock
	Engine, ID string        `json:"-"` // of a container
	GaveUp     bool          `json:"-"` // a container outside any project has ended by itself, as a failing job does
}

func (t thing) key() string { return t.Kind + " " + t.Name }

type condition string

const (
	works    condition = ""
	starting condition = "starting"
	stopped  condition = "stopped" // cleanly
	failed   condition = "failed"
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
	unsteady  staying = "unsteady"   // it kept restarting before
)

func (s *snapshot) add(t thing) { s.Things[t.key()] = t }

// addAnswer adds a thing that is known only by whether it answers.
func (s *snapshot) addAnswer(kind, name string, answers bool, otherwise string) {
	t := thing{Kind: kind, Name: name}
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
	switch t.Kind {
	case kindUnit:
		t.State, t.Says = stopped, "is stopped"
	case kindContainer:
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

// keepsRestarting reports whether something is so often away that its absence says nothing.
func keepsRestarting(restarts int, age time.Duration) bool { return restarts > 1 && age < time.Minute }
