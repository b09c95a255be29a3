package build

import (
	"cmp"
	"context"
	"fmt"
	"path/filepath"
	"strings"

	"ringside/backends/docker"
	"ringside/backends/docker/compose"
	"ringside/backends/fleet"
)

// resolveCompose turns a build that names a Compose file into the Dockerfile build that the file
// describes now. It also returns that section. Any other build is returned as it is.
func resolveCompose(ctx context.Context, f *fleet.Fleet, spec fleet.Build) (_ fleet.Build, _ docker.Build, _ error) {
	if spec.Compose == "" {
		return spec, docker.Build{}, nil
	}

	file, _ := spec.Paths(f)
	settings := fleet.Compose{File: file, Service: cmp.Or(spec.Service, spec.Name)}
	if s, isOfService := f.Service(spec.Name); isOfService {
		settings.EnvFiles = s.Compose.EnvFiles
	}

	section, err := compose.ReadBuild(ctx, settings, compose.StandIns(spec.Name, cmp.Or(spec.Tag, "latest")))
	switch {
	case err != nil:
		return spec, docker.Build{}, err
	case section.Dockerfile != "":
		return spec, docker.Build{}, fmt.Errorf("%s: cannot use dockerfile_inline: move its text to a Dockerfile", file)
	case !filepath.IsAbs(section.Context):
		return spec, docker.Build{}, fmt.Errorf("%s: cannot build from a URL: clone it, and name the directory", file)
	}

	var args []string
	for _, flag := range section.Flags {
		if dockerfile, ok := strings.CutPrefix(flag, "--file="); ok {
			spec.Dockerfile = dockerfile
		} else {
			args = append(args, flag)
		}
	}
	for _, v := range spec.Variables { // the last value wins
		args = append(args, "--build-arg="+v)
	}
	spec.Compose, spec.Variables = "", nil
	spec.Directory, spec.Args = section.Context, append(args, spec.Args...)
	return spec, *section, nil
}
