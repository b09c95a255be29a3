package deploy

import (
	"cmp"
	"context"
	"errors"
	"path"
	"slices"
	"strings"

	"ringside/actions"
	"ringside/actions/services"
	"ringside/actions/services/data"
	"ringside/actions/services/exposure"
	"ringside/backends/base/bound"
	"ringside/backends/base/databases"
	"ringside/backends/base/sanitize"
	"ringside/backends/docker"
	"ringside/backends/docker/compose"
	"ringside/backends/docker/sharing"
	"ringside/backends/fleet"
)

// replaceCheck collects the findings of a replacement.
type replaceCheck struct {
	services.Findings
	service fleet.Service
	engine  *docker.Engine
	old     *docker.Container
	defined compose.Container

	found  *data.List  // what the service has on that engine
	server data.Source // the part, if it is an SQL server
}

func (ck *replaceCheck) subject() string { return ck.service.Name + "/" + ck.old.Service }

// judge says what becomes of the part's data, and completes the parameters.
func (ck *replaceCheck) judge(ctx context.Context, env *actions.Env, w services.World, p *replaceParams) (err error) {
	ctx, cancel := bound.Silence(ctx, searchLimit)
	defer cancel()

	exposure.JudgePorts(&ck.Findings, ck.subject(), ck.defined.OpenPorts, ck.old)
	exposure.JudgeBuild(ctx, &ck.Findings, ck.service.Name, ck.defined.Build, ck.engine, ck.old)
	services.BaseCheck{Fleet: env.Fleet, Engine: ck.engine, Subject: ck.subject()}.JudgePart(ctx, &ck.Findings, ck.defined.Build)

	versions := checkMajorVersion(ctx, ck.engine, ck.old, ck.defined.Image)
	change, isChange := errors.AsType[versionChange](versions)
	isUpgrade := isChange && change.isUpgrade()

	reach := ck.service
	if !isUpgrade { // which stops the writers on all engines
		reach.Engines = []string{p.Part.Engine}
	}
	reach.Compose.Project = p.Part.Project
	if ck.found, err = data.Read(ctx, w, reach); err != nil {
		return err
	}
	if i := slices.IndexFunc(ck.found.Sources, data.Source{Engine: p.Part.Engine, Container: ck.old.Name}.Is); i >= 0 {
		ck.server = ck.found.Sources[i]
	}

	if isUpgrade {
		ck.Include(services.CheckRestore(ck.service, ck.found.History))
		versions = ck.planUpgrade(ctx, env, w, p, change.will)
	} else if versions == nil {
		versions = p.Part.followUpgrade(ck.found.History, &ck.defined)
	}

	has := databases.MajorVersion(ck.old.Image+":"+ck.old.Tag, nil)
	gets := databases.MajorVersion(ck.defined.Image, nil)
	switch {
	case versions != nil:
		ck.Refuse("replace/major", ck.subject(), "%v", versions)
		return nil
	case hasNeverStarted(ctx, ck.engine, ck.old):
		p.IsEmpty = true
		return nil
	case isUpgrade:
		return ck.judgeLogin(ctx, p)
	case has != gets && isReturnToFiles(ctx, ck.engine, ck.old, gets):
		return ck.judgeKeptData(ctx, ck.engine, ck.old, ck.defined)
	}
	return cmp.Or(ck.judgeKeptData(ctx, ck.engine, ck.old, ck.defined), ck.judgeDataDirectory(ctx, ck.engine, ck.old, ck.defined), ck.judgeLogin(ctx, p))
}

// judgeKeptData blocks a definition that no longer mounts the data where it is now.
func (ck *replaceCheck) judgeKeptData(ctx context.Context, e *docker.Engine, old *docker.Container, in compose.Container) error {
	ctx, cancel := bound.Silence(ctx, askLimit)
	defer cancel()
	_, database, err := sharing.ServerOf(ctx, e, old)

	for _, m := range old.Storage {
		source, _ := in.SourceAt(m.Path)
		if in.Copies(m.Path) && slices.Contains(database, m) {
			source = "a new copy from this machine"
		}

		isKept := source == m.Source() || (m.Unnamed && source == "")
		if !isKept && (m.Unnamed || data.IsIn(m)) {
			ck.Add("replace/data", actions.Block, ck.service.Name+"/"+old.Service, "would no longer use its data: %s is %.24s now, and %s in the Compose file", m.Path, m.Source(), cmp.Or(source, "not mounted"))
		}
	}
	return err
}

// judgeDataDirectory blocks a definition that makes a server look for its files elsewhere. Its image
// would set an empty database up there.
func (ck *replaceCheck) judgeDataDirectory(ctx context.Context, e *docker.Engine, old *docker.Container, in compose.Container) error {
	ctx, cancel := bound.Silence(ctx, askLimit)
	defer cancel()

	original, err := e.Original(ctx, old.ID)
	if err != nil {
		return err
	}
	image, err := e.ImageOf(ctx, in.Image)
	if docker.IsNotFound(err) { // it is not pulled yet
		image, err = e.ImageOf(ctx, old.ImageID)
	}
	if err != nil && !docker.IsNotFound(err) {
		return err
	}

	had := original.Settings().Config
	was := findDataDirectory(had.Env, had.Cmd)
	will := findDataDirectory(image.Env, in.Spec.Config.Env, in.Spec.Config.Cmd)
	if was != will {
		ck.Add("replace/data", actions.Block, ck.service.Name+"/"+old.Service, "would no longer use its data: its data directory is %s now, and %s in the Compose file", was, will)
	}
	return nil
}

// findDataDirectory returns the last one that variables or arguments name.
func findDataDirectory(settings ...[]string) string {
	directory := "the default"
	for _, setting := range slices.Concat(settings...) {
		if name, value, _ := strings.Cut(setting, "="); name == "PGDATA" || name == "--datadir" {
			directory = sanitize.Line(path.Clean(value))
		}
	}
	return directory
}
