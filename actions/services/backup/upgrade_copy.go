package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"ringside/actions"
	"ringside/actions/services"
	"ringside/actions/services/data"
	"ringside/backends/docker"
	"ringside/backends/docker/dump"
)

// twinName is the same on every machine, so that whoever continues a killed run removes its server.
func (x *upgrader) twinName() string { return x.service.Name + "-upgrade" }

func (x *upgrader) removeTwin(ctx context.Context, _ actions.Progress) error {
	return x.engine.RemoveScratch(ctx, x.twinName())
}

// findNew returns the container that the recreate has made. It fails if that runs.
func (x *upgrader) findNew(ctx context.Context) (*docker.Container, error) {
	all, err := x.engine.Brief(ctx)
	for _, c := range all {
		if c.IsScratch() || !slices.ContainsFunc(c.Storage, func(m docker.Storage) bool { return m.Source() == x.To }) {
			continue
		}
		if services.IsActive(c) {
			return nil, fmt.Errorf("%s has been started on %s", c.Name, x.To)
		}
		return c, nil
	}
	return nil, cmp.Or(err, errors.New("the new container has been removed"))
}

// withIsolated runs a stopped container's server on its files, where no client can reach it.
func (x *upgrader) withIsolated(ctx context.Context, pr actions.Progress, c *docker.Container, use func(dump.Server) error) error {
	return withTwin(ctx, pr, x.engine, x.twinName(), c, c.Storage, func(id string) error {
		server := dump.Server{Engine: x.engine, Container: id, Kind: x.Server.Kind}
		if _, err := awaitServer(ctx, server, startLimit); err != nil {
			return err
		}
		if err := use(server); err != nil {
			return err
		}
		return x.engine.Stop(ctx, id, new(startLimit))
	})
}

// setUpNewServer proves that the new definition starts, and keeps its files in the new volume.
func (x *upgrader) setUpNewServer(ctx context.Context, pr actions.Progress) error {
	fresh, err := x.findNew(ctx)
	if err != nil {
		return err
	}

	if x.plan.Continues() { // a set-up that was cut short would pass for a whole one
		spec := docker.Idle(fresh.ImageID)
		spec.Remount("/"+volumeDir, x.To)
		err := x.engine.WithScratch(ctx, x.twinName(), spec, func(id string) error {
			if err := x.engine.StartScratch(ctx, id); err != nil {
				return err
			}
			return dump.RunScript(ctx, x.engine, id, emptyScript, nil, io.Discard)
		})
		if err != nil {
			return err
		}
	}

	if err := x.checkRoom(ctx, pr, fresh); err != nil {
		return err
	}
	return x.withIsolated(ctx, pr, fresh, func(server dump.Server) error {
		dir, err := server.FindDirectory(ctx)
		if holder, _ := data.FindMountOf(fresh.Storage, dir); err == nil && holder.Source() != x.To {
			return actions.Stale(fmt.Errorf("%s keeps its files in %s, outside the volume at %s; correct that in the Compose file", x.Version, dir, x.Path))
		}
		return err
	})
}

func (x *upgrader) newCopy() secondCopy {
	return secondCopy{engine: x.engine, kind: x.Server.Kind, size: x.Size, paths: []string{x.Path}}
}

// checkRoom measures the disk of the new volume, before anything stops.
func (x *upgrader) checkRoom(ctx context.Context, pr actions.Progress, fresh *docker.Container) error {
	idle := docker.Idle(fresh.ImageID)
	idle.Host.SecurityOpt = []string{"label=disable"} // as in withVolume
	idle.Remount(x.Path, x.To)

	err := x.newCopy().checkRoom(ctx, pr, x.twinName(), idle)
	if lacksRoom(err) {
		return fmt.Errorf("not enough space for the upgrade: %w. Free some space, or mount a directory on another disk. "+
			"To upgrade without a second copy: back up, remove the container and volume of %s, deploy with --swap --start-missing, and restore with --without-verifying", err, x.Part)
	}
	return err
}

// copyDatabases dumps the old server only after its container has stopped, so that no write comes later.
func (x *upgrader) copyDatabases(ctx context.Context, pr actions.Progress) error {
	fresh, err := x.findNew(ctx)
	if err != nil {
		return err
	}
	from, rights, err := x.dumpOldServer(ctx, pr)
	if err != nil {
		return fmt.Errorf("cannot dump the old database: %w", err)
	}

	return x.withIsolated(ctx, pr, fresh, func(server dump.Server) error {
		err := x.newCopy().whileRoomLasts(ctx, server.Container, func(ctx context.Context) error {
			return loader{x.copier, from, pr, asItWas}.loadServer(ctx, from.Items[0], server)
		})
		if err != nil {
			return err
		}
		for name, text := range rights {
			if err := server.GrantRights(ctx, name, text); err != nil {
				return err
			}
		}
		return nil
	})
}

// dumpOldServer returns a backup, and the rights in each of its databases.
func (x *upgrader) dumpOldServer(ctx context.Context, pr actions.Progress) (*folder, map[string]string, error) {
	estate, err := services.ReadEstate(ctx, x.world, x.service)
	if err != nil {
		return nil, nil, err
	}
	old, err := x.engine.Get(ctx, x.Old.ID)
	if err != nil || services.IsActive(old) {
		return nil, nil, cmp.Or(err, errors.New("it has been started again"))
	}
	dir, err := NewDir(x.service, x.Run, x.env.Now())
	if err != nil {
		return nil, nil, err
	}
	dir += "-before-upgrade"

	rights := map[string]string{}
	err = x.withIsolated(ctx, pr, old, func(server dump.Server) error {
		twin := x.Server
		twin.Container = server.Container
		twin.Owner = nil

		whole := saver{copier: x.copier, found: &data.List{Estate: estate}, pr: pr, isFatal: func(Gap) bool { return true }}
		m, err := whole.save(ctx, []Item{{Source: twin}}, dir)
		if err != nil {
			whole.floor.noteDeleted()
			return err
		}
		pr.Note(actions.Notes{actions.NoteVerdict: append([]string{"The dump is in " + dir}, whole.floor.describeDeleted()...)})

		for _, d := range m.Items[0].Catalog.Databases {
			if rights[d.Name], err = server.ReadRights(ctx, d.Name); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return nil, nil, err
	}

	from, err := openFolder(dir)
	return from, rights, err
}
