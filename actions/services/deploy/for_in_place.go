package deploy

import (
	"context"
	"fmt"
	"strings"

	"github.com/distribution/reference"

	"ringside/actions"
	"ringside/actions/reading/deployed"
	"ringside/actions/reading/record"
	"ringside/actions/services"
	"ringside/backends/docker"
	"ringside/backends/docker/compose"
	"ringside/backends/docker/sharing"
	"ringside/backends/fleet"
)

// The checks that a deploy in place has too.

// PinProject returns the Compose project of a service's next release, or "" to leave it to the file.
func PinProject(ctx context.Context, t *services.Findings, env *actions.Env, w services.World, st deployed.Service) string {
	return readTenants(ctx, w, st.Service).pinProject(ctx, t, env.Fleet, st)
}

// JudgeWriters blocks a service on one engine from becoming the second that writes to some storage.
func JudgeWriters(t *services.Findings, env *actions.Env, st deployed.Service, on sharing.Picture, storage []docker.Storage) {
	tenants{st.Engines[0]: {Picture: on}}.judgeWriters(t, env.Fleet, st.Service, st.Engines[0], storage)
}

// JudgeCheckout returns the commit of the Compose file, and warns if it is older than the live one.
func JudgeCheckout(ctx context.Context, t *services.Findings, st deployed.Service, live deployed.Release, args actions.Args) record.Origin {
	asked := request{service: st.Service, args: actions.Args{"image": deployed.ComposeImage, services.ArgRebuild: args[services.ArgRebuild]}}
	origin, findings := checkCommit(ctx, &facts{request: asked, state: st, live: live})
	t.Include(findings)
	return origin
}

// JudgeEarlierCommit returns the commit of an earlier release, and says how it differs from the live one.
func JudgeEarlierCommit(ctx context.Context, t *services.Findings, st deployed.Service, live deployed.Release, earlier record.Origin) record.Origin {
	own := record.Origin{Commit: earlier.Commit, Committed: earlier.Committed}
	t.Include(compareWithLiveCommit(ctx, &facts{request: request{service: st.Service}, state: st, live: live}, own))
	return own
}

// NameBuilt returns a release that is built from the Compose file's checkout, with its name.
func NameBuilt(ctx context.Context, env *actions.Env, st deployed.Service, release deployed.Release) deployed.Release {
	asked := request{service: st.Service, args: actions.Args{"image": deployed.ComposeImage}}
	f := facts{request: asked, state: st, release: release, runs: services.Runs(ctx, env, st.Service)}
	return f.nameRelease(ctx)
}

// CheckMajorVersion fails if an image could not read a database's files.
func CheckMajorVersion(ctx context.Context, e *docker.Engine, old *docker.Container, image string) error {
	if _, err := reference.ParseNormalizedNamed(image); err != nil {
		return nil // a build's base with a variable in it; the built image is checked too
	}
	return checkMajorVersion(ctx, e, old, image)
}

// ParseTag returns what follows the repository in the image that a user has named, such as ":1.2". It is "" for
// the Compose file's image, and for the live one.
func ParseTag(s fleet.Service, image string) (string, error) {
	if image == deployed.ComposeImage {
		return "", nil
	}
	want, err := parseImage(image)
	if err == nil {
		err = want.checkRepository(s)
	}
	if err != nil {
		return "", &actions.ArgumentError{Err: fmt.Errorf("image %q: %w", image, err)}
	}
	return strings.TrimSuffix(want.displayName("")+"@"+want.digest, "@"), nil
}

// JudgeOutside warns if the variables of a service on one engine name another environment's database.
func JudgeOutside(ctx context.Context, t *services.Findings, env *actions.Env, w services.World, s fleet.Service, on sharing.Picture, specs []docker.Spec) {
	outsideCheck{env.Fleet, w, s, tenants{s.Engines[0]: {Picture: on}}}.judge(ctx, t, specs)
}

// CheckUpgraded fails for a database's image from before its last upgrade.
func CheckUpgraded(h record.History, engine, part, image string) error {
	return (&dependency{Engine: engine, Service: part}).followUpgrade(h, &compose.Container{Image: image})
}
