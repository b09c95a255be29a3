package deploy

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"ringside/actions/services"
	"ringside/backends/docker"
	"ringside/backends/docker/compose"
	"ringside/backends/fleet"
)

// Describe returns the web container's spec for a colour on one engine, as if that engine were on
// this machine. The run adds the image and labels later.
func Describe(ctx context.Context, s fleet.Service, engine string, c fleet.Colour) (docker.Spec, error) {
	in, err := composeQuery{service: s, engine: engine, colour: c, tag: anyTag}.read(ctx)
	return in.Spec, err
}

// CheckRoles returns what is wrong with the definitions of a service's roles.
func CheckRoles(ctx context.Context, s fleet.Service) (errs []error) {
	for _, r := range s.Roles {
		if _, err := (composeQuery{service: s, engine: s.Places(r, fleet.Blue)[0], colour: fleet.Blue, role: r, tag: anyTag}).read(ctx); err != nil {
			errs = append(errs, err)
		}
	}
	return errs
}

// anyTag stands for a release that is still unknown.
const anyTag = "latest"

// composeQuery selects one container of the Compose file.
type composeQuery struct {
	service     fleet.Service
	engine      string
	remote      bool
	colour      fleet.Colour
	role        fleet.Role // zero for the web role
	nth         int
	tag, digest string
	ownImage    bool // a job's build is run
}

// read returns the container, and how it differs from that of "docker compose up".
func (w composeQuery) read(ctx context.Context) (compose.Container, error) {
	src := compose.Source{File: w.service.Compose.File, Service: cmp.Or(w.role.Name, w.service.Compose.Service), Role: w.role.Kind, Port: w.service.Ports.Container, Remote: w.remote}
	src.Builds = (w.service.FromCompose && w.role.Kind == fleet.LongLived) || w.ownImage
	at := w.service.Ports.On(w.engine)
	if src.Role == "" {
		at = at.Nth(w.nth)
	}

	src.Vars = services.ComposeVars(w.service, w.engine, w.colour, at, w.tag, cmp.Or(w.digest, services.AnyDigest))
	src.Settings = w.service.Compose
	if w.service.InPlace && src.Role == "" { // Compose takes keys that a colour cannot have, and only the project is asked for
		project, err := compose.ReadProjectName(ctx, src)
		return compose.Container{Project: project}, err
	}

	in, err := compose.Read(ctx, src)
	if err != nil {
		return compose.Container{}, err
	}
	if w.service.FromCompose && fleet.IsEngineOnly(w.service.Image) { // its build is run, and nothing is pulled
		in.Notes = slices.DeleteFunc(in.Notes, func(n compose.Note) bool { return n.Key == "image" })
	}
	if src.Role != "" {
		return *in, nil
	}
	return w.publishWeb(in, at)
}

// publishWeb gives the web container its colour's port.
func (w composeQuery) publishWeb(in *compose.Container, at fleet.Publish) (compose.Container, error) {
	if n := w.service.Ports.Replicas(); n > 1 {
		in.Notes = slices.DeleteFunc(in.Notes, func(n compose.Note) bool { return n.Key == "scale" })
		if in.Scale != 1 && in.Scale != n {
			in.Notes = append(in.Notes, compose.Note{Key: "scale", Risk: compose.Noticeable, Text: fmt.Sprintf("a colour has %d containers per engine, as ports.count says, but the file asks for %d", n, in.Scale)})
		}
	}

	switch {
	case in.HostNetwork():
		return *in, nil
	case in.Port == 0:
		return compose.Container{}, fmt.Errorf("%s: service %s has no TCP port: add ports: [\"PORT\"] there, or ports: {container: PORT} in ringside.yaml", w.service.Compose.File, w.service.Compose.Service)
	}
	in.Spec = in.Clone()
	err := in.Publish(at.IP, at.Port(w.colour), in.Port)
	return *in, err
}

// readUnchanged is like read, but fails if the container no longer has the checksum that a run recorded.
func (w composeQuery) readUnchanged(ctx context.Context, run, sum string) (compose.Container, error) {
	in, err := w.read(ctx)
	if err == nil && in.Sum(run) != sum {
		err = fmt.Errorf("%s, or a variable in it, has changed since the plan was made: roll the run back and deploy again", w.service.Compose.File)
	}
	return in, err
}

// Surprises returns what a deploy to another host would reject in a service's Compose file, or warn of.
func Surprises(ctx context.Context, s fleet.Service) (list []string) {
	var variables compose.Variables
	for _, role := range append([]fleet.Role{{}}, s.Roles...) {
		in, err := composeQuery{service: s, engine: s.Engines[0], remote: true, colour: fleet.Blue, role: role, tag: anyTag}.read(ctx)
		if err != nil {
			for line := range strings.SplitSeq(err.Error(), "\n") {
				appendOnce(&list, line) // all parts share the errors of the whole file
			}
		}

		name := cmp.Or(role.Name, s.Compose.Service)
		variables.Add(in.Variables)
		for _, n := range withoutUnset(in.Notes) {
			if n.Risk != compose.Harmless {
				list = append(list, name+": "+n.Text)
			}
		}
		everywhere := role.Kind == "" || role.Kind == fleet.Worker
		if split := describeSplit(in.Spec); split != "" && everywhere && len(s.Engines) > 1 {
			list = append(list, name+": "+split)
		}
		for _, host := range in.Addresses {
			other, _ := s.Role(host)
			if other.Kind == fleet.LongLived && everywhere && len(s.Engines) > 1 {
				list = append(list, fmt.Sprintf("%s: the host name %s works only on %s; publish its port, and use that server's address", name, host, s.Engines[0]))
			}
		}
	}

	for _, n := range variables.NoteUnset(compose.Variables{}) {
		list = append(list, n.Text)
	}
	return list
}
