package build

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"ringside/backends/docker"
	"ringside/backends/docker/dockerfile"
)

var buildKitFlags = []string{"--secret", "--ssh", "--build-context", "--allow", "--no-cache-filter", "--provenance", "--sbom", "--attest", "--cache-to", "--load"}

// CheckClient fails if a build needs something that this machine's docker lacks.
func CheckClient(ctx context.Context, b docker.Build) error {
	for _, s := range b.Siblings {
		if err := CheckClient(ctx, s.Build); err != nil {
			return err
		}
	}

	file := dockerfile.Read(b)
	for _, flag := range buildKitFlags {
		if slices.Contains(file.Flags.Names, flag) && lacksFlag(ctx, flag) {
			return adviseBuildx(flag)
		}
	}
	if feature := file.FindBuildKitFeature(); feature != "" && lacksBuildKit(ctx) {
		return adviseBuildx(feature)
	}
	return nil
}

func adviseBuildx(feature string) error {
	if os.Getenv("DOCKER_BUILDKIT") == "0" {
		return fmt.Errorf("the build uses %s, which needs BuildKit: unset DOCKER_BUILDKIT, and check that docker buildx is installed", feature)
	}
	return fmt.Errorf("the build uses %s, which needs BuildKit: install the buildx plugin and a docker client of version 23 or later on this machine", feature)
}

func lacksBuildKit(ctx context.Context) bool { return lacksFlag(ctx, "--secret") }

// lacksFlag asks docker build, whose flags depend on the builder that it would use.
func lacksFlag(ctx context.Context, flag string) bool {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	help, _ := output(ctx, nil, "docker", "build", "--help")
	return !strings.Contains(help, flag+" ")
}
