package health

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"strings"
	"time"

	"ringside/actions"
	"ringside/backends/base/crashloop"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/ssh/survey"
)

// Host is a host's operating system. *survey.Host implements it.
type Host interface {
	Facts(context.Context, survey.Detail) (*survey.Facts, error)
	Journal(context.Context, survey.JournalQuery) (lines []string, cursor string, err error)
	ContainerLog(ctx context.Context, id string, lines int) ([]string, error)
}

func (c Comparer) readHost(ctx context.Context, f *fleet.Fleet, name string, detail survey.Detail, s *snapshot) {
	if h, hasSSH := c.Host(name); hasSSH {
		facts, err := h.Facts(ctx, detail)
		if err != nil {
			s.addAnswer(kindAccess, "SSH", false, "fails: "+fleet.Reason(err))
			s.Unknown = append(s.Unknown, "what runs there, since the host did not answer")
			return
		}
		s.addAnswer(kindAccess, "SSH", true, "")
		s.facts = facts
	} else {
		s.Unknown = append(s.Unknown, actions.LimitNoSSH)
	}

	every := func(*docker.Container) bool { return true }
	s.addCarried(f, name, func(engine string) []*docker.Container { return c.listEngine(ctx, engine, every, s) })
}

// addCarried adds what the host's facts and its engines list.
func (s *snapshot) addCarried(f *fleet.Fleet, host string, list func(engine string) []*docker.Container) {
	engines := slices.DeleteFunc(slices.Clone(f.Engines), func(e fleet.Engine) bool { return e.Host != host })
	for _, e := range engines {
		for _, container := range list(e.Name) {
			part := containerComponent(container)
			if len(engines) > 1 {
				part.Name = e.Name + "/" + part.Name
			}
			s.add(part)
			s.containers = append(s.containers, container)
		}
	}

	if s.facts == nil {
		return
	}
	if len(engines) == 0 {
		s.addOwnEngine(s.facts)
	}
	s.addHost(s.facts)
}

// addOwnEngine adds the containers of an engine that the configuration does not know.
func (s *snapshot) addOwnEngine(f *survey.Facts) {
	if !f.Engine {
		return
	}

	s.addAnswer(kindAccess, "Docker", !f.Containers.Failed, "fails")
	if !f.Containers.Known {
		s.Unknown = append(s.Unknown, "containers, since Docker does not answer the SSH user")
		return
	}

	s.markRead(kindContainer)
	for _, c := range f.Containers.Items {
		s.add(containerComponent(&docker.Container{
			ID:       c.ID,
			Name:     c.Name,
			State:    docker.State(c.State),
			Health:   docker.Health(c.Health),
			Started:  c.Started,
			ExitCode: c.ExitCode,
			OOM:      c.OOM,
			Restarts: c.Restarts,
			Policy:   c.Policy,
			Fleeting: c.Fleeting,
			Labels:   c.Labels,
		}))
	}
}

func (s *snapshot) addHost(f *survey.Facts) {
	s.Boot = f.BootID
	s.addUnits(f)
	s.addPorts(f)

	for _, m := range f.Mounts {
		s.add(component{Kind: kindMount, Name: m.At, AtBoot: true, WorksFully: !m.ReadOnly, Symptom: "has become read-only"})
		s.markRead(kindMount)
	}
	for _, address := range f.Addresses { // a floating one is meant to move
		s.add(component{Kind: kindAddress, Name: address, Lifetime: perhapsJob})
		s.markRead(kindAddress)
	}
}

func (s *snapshot) addUnits(f *survey.Facts) {
	switch {
	case f.Services.Failed:
		s.addAnswer(kindAccess, "systemd", false, "fails")
		s.Unknown = append(s.Unknown, "units, since systemctl did not answer")
		return
	case f.Services.Known:
		s.addAnswer(kindAccess, "systemd", true, "")
		s.markRead(kindUnit)
	default:
		s.Unknown = append(s.Unknown, actions.LimitNoSystemd)
	}

	for _, u := range f.Units {
		part := component{Kind: kindUnit, Name: u.Name, Life: strconv.Itoa(u.Life()), Age: u.Age, Required: true}
		switch {
		case u.State == survey.Frozen:
			part.setState(failed, "is frozen")
		case u.Life() == 0:
			part.setState(stopped, "is "+u.Status())
		}
		s.add(part)
		s.markRead(kindUnit)
	}
	for _, service := range f.Services.Items {
		if part := unitComponent(service, f.Uptime); s.Components[part.key()].State != failed {
			s.add(part)
		}
	}
}

func unitComponent(s survey.Service, uptime time.Duration) component {
	part := component{
		Kind:       kindUnit,
		Name:       cmp.Or(s.Listed, s.Name),
		Alias:      s.Name,
		Journal:    s.Name + ".service",
		Restarts:   s.Restarts,
		Required:   s.Listed != "",
		AtBoot:     s.AtBoot,
		Failures:   s.Failures,
		Recycles:   s.Restarts > 0 && s.Failures == 0 && !s.Failed(),
		Life:       strconv.FormatInt(s.Changed.Microseconds(), 36),
		Age:        uptime - s.Changed,
		WorksFully: s.Runs(),
		Symptom:    "has no process left",
	}

	switch {
	case s.Active == "failed":
		part.setState(failed, "has failed ("+s.Result+")")
	case strings.HasPrefix(s.Sub, "auto-restart"):
		part.setState(missing, "is down, and waits to be restarted")
	case s.Up():
		part.State = works
	case s.Queued || s.Active == "activating" || s.Active == "deactivating":
		part.setState(starting, "is still starting")
	default:
		part.setState(stopped, "is stopped")
	}

	switch {
	case s.Nature == survey.Job:
		part.Lifetime = oneShot
	case crashloop.IsLoop(s.Failures, s.Age):
		part.Lifetime = crashLooping
	case s.Nature == survey.OnDemand && s.Listed == "", s.Sub == "exited":
		part.Lifetime = onDemand
	}
	return part
}

func (s *snapshot) addPorts(f *survey.Facts) {
	if !f.Ports.Known {
		s.Unknown = append(s.Unknown, "ports, since ss is missing or failed")
		return
	}

	s.markRead(kindPort)
	for _, p := range f.LastingPorts() {
		isPublished := survey.IsEngineUnit(p.Unit) || p.Process == "docker-proxy"
		if isPublished && s.hasRead(kindContainer) {
			continue // it comes and goes with its container
		}

		part := component{Kind: kindPort, Name: p.String(), Alias: cmp.Or(p.Unit, p.Process), WorksFully: !p.Local, Symptom: "is now bound only to localhost"}
		part.Needs = []string{kindUnit + " " + part.Alias}
		if owner, known := f.Service(p.Unit); known {
			unit := unitComponent(owner, f.Uptime)
			part.Needs = []string{unit.key()}
			part.Journal = unit.Journal
		}
		if !s.Components[part.key()].WorksFully {
			s.add(part)
		}
	}
}
