package deployed

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"ringside/actions/reading/record"
	"ringside/backends/base/imagename"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/traffic"
)

// ColourState is one colour of a service across all its engines.
type ColourState struct {
	Colour   fleet.Colour
	Engines  []EngineColour // one per engine of this colour, in the service's order
	Strays   []EngineColour // running containers of this colour on the other colour's engines
	Failed   record.Trial   // the trial that its release or digest has failed, or ""
	Lingers  *Lingering     // according to the ledger, it is idle and no longer needed; otherwise nil
	Sessions int            // total across proxies; -1 if unknown
	Rate     traffic.Rate
}

// On returns the colour's place on an engine. ok is false if it does not run there.
func (c *ColourState) On(engine string) (p EngineColour, ok bool) {
	if i := slices.IndexFunc(c.Engines, func(p EngineColour) bool { return p.Engine == engine }); i >= 0 {
		return c.Engines[i], true
	}
	return EngineColour{Engine: engine}, false
}

// EngineColour is a colour on one engine. For a service of machines, Engine is the cloud, and there is no container.
type EngineColour struct {
	Engine      string
	Known       bool      // the engine was polled
	At          time.Time // when
	Err         error
	Container   *docker.Container   // the newest running container or, failing that, the newest; nil if none
	More        []*docker.Container // the further web containers of Container's release
	Others      []*docker.Container // older containers left by a deploy
	Group       *record.Group       // its machines; nil if none
	OtherGroups []*record.Group
	OfMachines  bool
	Roles       []Role // of all releases, newest first
	Headless    bool   // the service has no web role

	History   record.History    // as this engine has it
	Record    *record.Release   // of the colour's release; nil if there is none
	Behind    bool              // the colour's release was deployed without this engine
	Unadopted *docker.Container // before the first deploy, what Compose runs on the colour's port
	recalled  *docker.Container // see Recall

	mayHaveServed bool // before the first deploy, Compose has a stopped container of its name, which shows no ports
}

// Rivals returns the replaced containers that would race for the port at the engine's next
// boot.
func (p EngineColour) Rivals() (out []*docker.Container) {
	for _, c := range p.Others {
		if c.StartsAtBoot() && !c.Created.After(p.Container.Created) {
			out = append(out, c)
		}
	}
	return out
}

// Release identifies what is deployed to a colour.
type Release struct {
	Image   string    `json:"Image"`   // as requested; "" if unknown
	Version string    `json:"Version"` // the image's tag
	Digest  string    `json:"Digest"`  // "sha256:…"
	Run     string    `json:"Run"`     // ID of the run that deployed it
	By      string    `json:"By"`
	At      time.Time `json:"At"`

	Given   string `json:"Name,omitempty"`    // its name, if that is not Version; see Name
	Subject string `json:"Subject,omitempty"` // of the commit in that name
}

// Release returns the colour's release. same is false if the engines have different digests
// or only some have a container. Engines that were not polled are ignored.
func (c *ColourState) Release() (r Release, same bool) {
	same = true
	read := 0
	for _, p := range c.Engines {
		var x Release
		if p.Behind {
			continue
		}
		if lead := p.LeadReplica(); lead != nil {
			x = lead.Release
		} else if p.Err != nil || !p.Known || p.Headless {
			continue
		}
		if read++; read > 1 && x.Digest != r.Digest {
			same = false
		}
		if r.Digest == "" && x != (Release{}) {
			r = x
		}
	}
	return r, same
}

// ReleaseOf derives a container's release from its labels and image.
func ReleaseOf(c *docker.Container) Release {
	r := Release{
		Image:  c.Labels[fleet.LabelImage],
		Digest: c.Digest,
		Run:    c.Labels[fleet.LabelRun],
		By:     c.Labels[fleet.LabelBy],
		At:     c.Created,

		Given:   c.Labels[fleet.LabelRelease],
		Subject: c.Labels[fleet.LabelSubject],
	}
	if r.Image == "" {
		r.Image = strings.TrimSuffix(c.Image+":"+c.Tag, ":")
	}
	r.Version = imagename.Parse(r.Image).Tag
	return r
}

// Empty reports whether no polled engine has a container of this colour, and no cloud a machine.
func (c *ColourState) Empty() bool {
	return !slices.ContainsFunc(c.Engines, func(p EngineColour) bool { return p.Lead() != nil || p.Group != nil })
}

// Up reports whether the colour is running and healthy on every engine and, if not, why.
func (c *ColourState) Up() (bool, string) {
	for _, p := range c.Engines {
		switch {
		case p.Behind:
			continue
		case p.Err != nil:
			return false, fmt.Sprintf("%s cannot be read", p.Engine)
		case !p.Known:
			return false, fmt.Sprintf("%s has not been polled", p.Engine)
		case p.OfMachines && p.Group == nil:
			return false, fmt.Sprintf("there is no %s machine in %s", c.Colour, p.Engine)
		case DescribeShortage(p.Group) != "":
			return false, DescribeShortage(p.Group)
		case !p.OfMachines && p.Container == nil && (!p.Headless || c.Empty()):
			return false, fmt.Sprintf("there is no %s container on %s", c.Colour, p.Engine)
		}

		for _, r := range p.Replicas() {
			switch {
			case !r.Runs:
				return false, fmt.Sprintf("%s is %s", r, r.Status)
			case r.IsUnhealthy:
				return false, fmt.Sprintf("%s is %s", r, docker.Unhealthy)
			case r.IsStarting:
				return false, fmt.Sprintf("%s is %s", r, docker.Starting)
			}
		}
	}
	return true, ""
}

// Migration reports whether the release includes a migration that prevents an instant
// rollback.
func (c *ColourState) Migration() bool {
	return slices.ContainsFunc(c.Engines, func(p EngineColour) bool {
		return p.Lead() != nil && p.Lead().Labels[fleet.LabelMigration] == fleet.MigrationContract
	})
}

// Serving returns the engines on which the colour is known to be running and healthy.
func (c *ColourState) Serving() []string {
	return c.ServingWhere(func(EngineColour) bool { return true })
}

// ServingWhere is like Serving, but includes only the places for which the counts function
// returns true.
func (c *ColourState) ServingWhere(counts func(EngineColour) bool) (out []string) {
	for _, p := range c.Engines {
		one := ColourState{Colour: c.Colour, Engines: []EngineColour{p}}
		if up, _ := one.Up(); up && !p.Behind && counts(p) {
			out = append(out, p.Engine)
		}
	}
	return out
}

// Lingering describes an idle colour that is still there although nobody needs it.
type Lingering struct {
	Runs   bool      // otherwise it only takes up room
	Failed bool      // its release failed the gate; otherwise its time for a rollback is over
	Since  time.Time // when that happened
}

// NumberOf returns the number of a web container on its engine, from 1.
func NumberOf(c *docker.Container) int {
	n, _ := strconv.Atoi(c.Labels[fleet.LabelReplica])
	return max(1, n)
}
