package services

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"ringside/actions/reading/record"
	"ringside/backends/docker"
	"ringside/backends/docker/compose"
	"ringside/backends/fleet"
)

// Remote reports whether an engine may be on another host, which does not have this machine's files.
func Remote(e *docker.Engine) bool {
	scheme, _, _ := strings.Cut(docker.Address(e.Spec()), "://")
	return scheme != "unix" && scheme != "npipe"
}

// ComposeVars returns the variables that Ringside gives to a service's Compose file.
func ComposeVars(s fleet.Service, engine string, c fleet.Colour, at fleet.Publish, tag, digest string) map[string]string {
	vars := map[string]string{"RINGSIDE_SERVICE": s.Name, "RINGSIDE_COLOUR": string(c), "RINGSIDE_ENGINE": engine,
		"RINGSIDE_IP": at.IP, "RINGSIDE_PORT": fmt.Sprint(at.Port(c)), "RINGSIDE_TAG": tag, "RINGSIDE_DIGEST": digest}
	if s.Compose.Project != "" {
		vars["COMPOSE_PROJECT_NAME"] = s.Compose.Project
	}
	return vars
}

// AnyDigest stands for the digest in checksums, since a build learns its own only after the plan is confirmed.
const AnyDigest = "sha256:0000000000000000000000000000000000000000000000000000000000000000"

// DefineToday returns a part of a release as the Compose file would define it now.
func DefineToday(ctx context.Context, e *docker.Engine, s fleet.Service, r record.Release, part record.Part) (compose.Container, error) {
	at := s.Ports.On(e.Spec().Name)
	if part.Role == "" {
		at = at.Nth(part.Nth)
	}

	s.Compose.CopiesAll = !r.Lasting
	s.Compose.Project = cmp.Or(r.ComposeProject(), s.Compose.Project)
	in, err := compose.Read(ctx, compose.Source{File: s.Compose.File, Service: cmp.Or(part.Role, s.Compose.Service), Role: part.Kind,
		Port: s.Ports.Container, Remote: Remote(e), Settings: s.Compose, Vars: ComposeVars(s, e.Spec().Name, r.Colour, at, r.Version, r.Digest)})
	if err != nil {
		return compose.Container{}, err
	}
	return *in, nil
}

// LabelRole marks a spec as that of a role. Its restart policy is off until a swap starts it.
func LabelRole(spec *docker.Spec, part record.Part, c fleet.Colour) {
	delete(spec.Config.Labels, fleet.LabelColour)
	for name, value := range map[string]string{fleet.LabelRole: part.Role, fleet.LabelRoleKind: string(part.Kind),
		fleet.LabelRoleColour: string(c), fleet.LabelRoleRestart: spec.Policy(), fleet.LabelRoleSum: part.Sum} {
		spec.SetLabel(name, value)
	}
	spec.Host.RestartPolicy.Name = docker.NoRestart
	spec.Host.RestartPolicy.MaximumRetryCount = 0
}
