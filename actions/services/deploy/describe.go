package deploy

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"ringside/actions"
	"ringside/backends/docker"
	"ringside/backends/docker/compose"
	"ringside/backends/fleet"
)

// Describe returns the container spec for a colour on one engine, as if that engine were on
// this machine. The run adds the image and labels later.
func Describe(ctx context.Context, s fleet.Service, engine string, c fleet.Colour) (docker.Spec, error) {
	spec, _, err := describe(ctx, s, engine, c, false)
	return spec, err
}

// describe also returns how the container differs from that of "docker compose up".
func describe(ctx context.Context, s fleet.Service, engine string, c fleet.Colour, remote bool) (docker.Spec, []compose.Note, error) {
	at := s.Ports.On(engine)
	in, err := compose.Read(ctx, compose.Source{File: s.Compose.File, Service: s.Compose.Service, Port: s.Ports.Container, Remote: remote, Vars: map[string]string{
		"RINGSIDE_SERVICE": s.Name, "RINGSIDE_COLOUR": string(c), "RINGSIDE_ENGINE": engine,
		"RINGSIDE_IP": at.IP, "RINGSIDE_PORT": fmt.Sprint(at.Port(c)),
	}})
	switch {
	case err != nil:
		return docker.Spec{}, nil, err
	case in.HostNetwork():
		return in.Spec, in.Notes, nil
	case in.Port == 0:
		return docker.Spec{}, nil, fmt.Errorf("%s: service %s has no TCP port: add ports: [\"PORT\"] there, or ports: {container: PORT} in ringside.yaml", s.Compose.File, s.Compose.Service)
	}
	spec := in.Clone()
	err = spec.Publish(at.IP, at.Port(c), in.Port)
	return spec, in.Notes, err
}

// remote reports whether an engine may be on another host, which does not have this machine's files.
func remote(e *docker.Engine) bool {
	scheme, _, _ := strings.Cut(docker.Address(e.Spec()), "://")
	return scheme != "unix" && scheme != "npipe"
}

// judgeNotes reports what the deploy does differently from the Compose file, once for all engines.
func (l *look) judgeNotes(notes []compose.Note) {
	for _, n := range notes {
		level := actions.Note
		switch {
		case n.Risk == compose.Harmful && fleet.IsProduction(l.s.Environment):
			level = actions.Block
		case n.Risk != compose.Harmless:
			level = actions.Warn
		}
		if !slices.Contains(l.noted, n) {
			l.noted = append(l.noted, n)
			l.Add("compose/"+n.Key, level, l.s.Name, "%s", n.Text)
		}
	}
}
