package build

import (
	"cmp"
	"context"
	"fmt"
	"path/filepath"

	"ringside/backends/docker"
	"ringside/backends/docker/compose"
	"ringside/backends/fleet"
)

// resolve returns the command line of a declared build that is not Packer's.
func resolve(ctx context.Context, f *fleet.Fleet, spec fleet.Build) (b docker.Build, err error) {
	if spec.Compose == "" {
		file, dir := spec.Paths(f)
		b = docker.Build{Context: dir, Flags: []string{"--file=" + file}}
	} else if b, err = readSection(ctx, f, spec); err != nil {
		return b, err
	}

	for _, v := range spec.Variables { // the last value wins
		b.Flags = append(b.Flags, "--build-arg="+v)
	}
	b.Flags = append(b.Flags, spec.Args...)

	for _, c := range f.Credentials {
		kept, _ := filepath.Abs(c.Password.File)
		b.SecretFiles = append(b.SecretFiles, kept)
	}
	return b, nil
}

func readSection(ctx context.Context, f *fleet.Fleet, spec fleet.Build) (docker.Build, error) {
	file, _ := spec.Paths(f)
	settings := fleet.Compose{File: file, Service: cmp.Or(spec.Service, spec.Name)}
	if s, isOfService := f.Service(spec.Name); isOfService {
		settings.EnvFiles = s.Compose.EnvFiles
	}

	section, err := compose.ReadBuild(ctx, settings, compose.StandIns(spec.Name, cmp.Or(spec.Tag, "latest")))
	switch {
	case err != nil:
		return docker.Build{}, err
	case section.IsFromURL():
		return docker.Build{}, fmt.Errorf("%s: cannot build from a URL: clone it, and name the directory", file)
	}
	return *section, nil
}
