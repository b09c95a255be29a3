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
	s      fleet.Service
	engine *docker.Engine
	old    *docker.Container
	in     compose.Container

	found  *data.List  // what the service has on that engine
	server data.Source // the part, if it is an SQL server
}

func (l *replaceCheck) subject() string { return l.s.Name + "/" + l.old.Service }

// judge says what becomes of the part's data, and completes the parameters.
func (l *replaceCheck) judge(ctx context.Context, env *actions.Env, w services.World, p *replacing) (err error) {
	ctx, cancel := bound.Silence(ctx, searchLimit)
	defer cancel()

	exposure.JudgePorts(&l.Findings, l.subject(), l.in.OpenDatabasePorts, l.old)
	exposure.JudgeBuild(ctx, &l.Findings, l.s.Name, l.in.Build, l.engine, l.old)

	versions := checkMajorVersion(ctx, l.engine, l.old, l.in.Image)
	change, isChange := errors.AsType[versionChange](versions)
	isUpgrade := isChange && change.isUpgrade()

	reach := l.s
	if !isUpgrade { // which stops the writers on all engines
		reach.Engines = []string{p.Part.Engine}
	}
	reach.Compose.Project = p.Part.Project
	if l.found, err = data.Read(ctx, w, reach); err != nil {
		return err
	}
	if i := slices.IndexFunc(l.found.Sources, data.Source{Engine: p.Part.Engine, Container: l.old.Name}.Is); i >= 0 {
		l.server = l.found.Sources[i]
	}

	if isUpgrade {
		l.Include(services.CheckRestore(l.s, l.found.History))
		versions = l.planUpgrade(ctx, env, w, p, change.will)
	} else if versions == nil {
		versions = p.Part.followUpgrade(l.found.History, &l.in)
	}

	has, gets := databases.MajorVersion(l.old.Image+":"+l.old.Tag, nil), databases.MajorVersion(l.in.Image, nil)
	switch {
	case versions != nil:
		l.Refuse("replace/major", l.subject(), "%v", versions)
		return nil
	case hasNeverStarted(ctx, l.engine, l.old):
		p.IsEmpty = true
		return nil
	case isUpgrade:
		return l.judgeLogin(ctx, p)
	case has != gets && isReturnToFiles(ctx, l.engine, l.old, gets):
		return l.judgeKeptData(ctx, l.engine, l.old, l.in)
	}
	return cmp.Or(l.judgeKeptData(ctx, l.engine, l.old, l.in), l.judgeDataDirectory(ctx, l.engine, l.old, l.in), l.judgeLogin(ctx, p))
}

// judgeKeptData blocks a definition that no longer mounts the data where it is now.
func (l *replaceCheck) judgeKeptData(ctx context.Context, e *docker.Engine, old *docker.Container, in compose.Container) error {
	ctx, cancel := bound.Silence(ctx, askLimit)
	defer cancel()
	_, database, err := sharing.ServerOf(ctx, e, old)

	for _, m := range old.Storage {
		source, _ := in.SourceAt(m.Path)
		if in.Copies(m.Path) && slices.Contains(database, m) {
			source = "a new copy from this machine"
		}

		isKept := source == m.Source() || m.Unnamed && source == ""
		if !isKept && (m.Unnamed || data.IsIn(m)) {
			l.Add("replace/data", actions.Block, l.s.Name+"/"+old.Service, "would leave its data behind: %s is %.24s now, and %s in the Compose file", m.Path, m.Source(), cmp.Or(source, "not mounted"))
		}
	}
	return err
}

// judgeDataDirectory blocks a definition that makes a server look for its files elsewhere. Its image
// would set an empty database up there.
func (l *replaceCheck) judgeDataDirectory(ctx context.Context, e *docker.Engine, old *docker.Container, in compose.Container) error {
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
	was, will := findDataDirectory(had.Env, had.Cmd), findDataDirectory(image.Env, in.Spec.Config.Env, in.Spec.Config.Cmd)
	if was != will {
		l.Add("replace/data", actions.Block, l.s.Name+"/"+old.Service, "would leave its data behind: its data directory is %s now, and %s in the Compose file", was, will)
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
