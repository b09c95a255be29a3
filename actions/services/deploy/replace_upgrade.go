package deploy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	"ringside/actions"
	"ringside/actions/reading/record"
	"ringside/actions/services"
	"ringside/actions/services/backup"
	"ringside/actions/services/data"
	"ringside/actions/services/lock"
	"ringside/backends/base/databases"
	"ringside/backends/docker"
	"ringside/backends/docker/compose"
	"ringside/backends/docker/dump"
)

// followUpgrade makes a part mount the volume that an upgrade has moved its data to, since the Compose file
// still names the old one. It fails for a file from before that upgrade.
func (n *dependency) followUpgrade(h record.History, in *compose.Container) error {
	u := h.LastUpgrade(n.Engine, n.Service)
	if u == nil {
		return nil
	}

	named, _ := in.SourceAt(u.Path)
	isInPlace := named == u.Named || h.SourceNow(n.Engine, named) == u.To
	isElsewhere := !isInPlace && slices.ContainsFunc(in.Storage(), func(m docker.Storage) bool { return h.SourceNow(n.Engine, m.Source()) == u.To })
	if version := databases.MajorVersion(in.Image, nil); isElsewhere || (version != "" && version != u.Version) {
		return fmt.Errorf("run %s has moved its data to %s, with the volume at %s; bring this checkout's Compose file up to date", u.Run, u.Version, u.Path)
	}

	if isInPlace {
		n.MovedAt = u.Path
		n.MovedTo = u.To
		in.Remount(u.Path, u.To)
	}
	return nil
}

// PostgreSQL's official images keep their files below the first directory. Before version 18, they did so in the second.
const (
	postgresHome    = "/var/lib/postgresql"
	postgresOldHome = postgresHome + "/data"
)

// chooseNewPlace decides where a server's next major version gets its volume, and what that is called.
func chooseNewPlace(ctx context.Context, found *data.List, server data.Source, in compose.Container, u *record.Upgrade) error {
	e := found.On(server.Engine).Engine
	image, err := e.ImageOf(ctx, in.Image)
	if err != nil && !docker.IsNotFound(err) {
		return err
	}
	if slices.ContainsFunc(in.Config.Env, func(variable string) bool { return strings.HasPrefix(variable, "POSTGRES_INITDB_WALDIR=") }) {
		return errors.New("both versions would get one POSTGRES_INITDB_WALDIR; take that out of the Compose file")
	}

	old := docker.Storage{Unnamed: true}
	if server.Mounts != nil {
		old = server.Mounts[len(server.Mounts)-1] // the innermost
	}
	u.Kept = old.Source()

	usual := "/var/lib/mysql"
	if server.Kind == dump.PostgreSQL {
		usual = postgresHome
		if isNewer(u.Version, "PostgreSQL 18") {
			usual = postgresOldHome
		}
	}

	dir := findDataDirectory(image.Env, in.Config.Env, in.Config.Cmd)
	if !path.IsAbs(dir) {
		dir = usual
	}

	switch holder, ok := data.FindMountOf(in.Storage(), dir); {
	case ok:
		u.Path = holder.Path
		u.Named = holder.Source()
	case old.Unnamed, found.History.LastUpgrade(u.Engine, u.Part) != nil && in.Storage() == nil:
		u.Path = usual
	default:
		return fmt.Errorf("%s keeps its files below %s, where the Compose file mounts nothing; mount the volume at %s instead of %s", u.Version, dir, usual, old.Path)
	}

	u.To = nameNewPlace(ctx, e, found.Project, *u)
	return nil
}

// nameNewPlace takes the Compose file's volume if that is a new one.
func nameNewPlace(ctx context.Context, e *docker.Engine, project string, u record.Upgrade) string {
	if u.Named != "" && !path.IsAbs(u.Named) && e.VolumeGone(ctx, u.Named) {
		return u.Named
	}
	_, number, _ := strings.Cut(u.Version, " ")
	return fmt.Sprintf("%s-%s-%s", cmp.Or(u.Named, project+"_"+u.Part), number, u.Run[len(u.Run)-4:])
}

// planUpgrade returns why a server cannot be taken to a version, or sets the parameters for it.
func (ck *replaceCheck) planUpgrade(ctx context.Context, env *actions.Env, w services.World, p *replaceParams, version string) error {
	switch {
	case !ck.server.IsServer():
		return fmt.Errorf("the change to %s needs a dump, but Ringside finds no database server to dump in the container", version)
	case ck.server.CheckReadable() != nil:
		return ck.server.CheckReadable()
	}

	move := record.Upgrade{Run: p.Run, Engine: p.Part.Engine, Part: p.Part.Service, Version: version}
	if err := chooseNewPlace(ctx, ck.found, ck.server, ck.defined, &move); err != nil {
		return err
	}
	if ck.defined.HasDriver(move.Named) {
		ck.Add("replace/driver", actions.Warn, ck.subject(), "%s is an ordinary local volume, without the driver and options of %s", move.To, move.Named)
	}

	p.Part.MovedAt = move.Path
	p.Part.MovedTo = move.To
	p.Upgrade = backup.PlanUpgrade(ctx, &ck.Findings, env, ck.found, ck.server, move)
	p.Upgrade.Takeover = lock.Check(ctx, &ck.Findings, env, w, ck.service)
	return nil
}
