package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/url"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"ringside/actions"
	"ringside/actions/services"
	"ringside/backends/base/bound"
	"ringside/backends/base/human"
	"ringside/backends/base/lazyregexp"
	"ringside/backends/base/retry"
	"ringside/backends/base/sanitize"
	"ringside/backends/docker"
	"ringside/backends/docker/dump"
	"ringside/backends/fleet"
)

// copier moves the data of one service to this machine, and back.
type copier struct {
	world   services.World
	env     *actions.Env
	service fleet.Service
}

// save writes a backup of the surveyed sources, whole or not at all. Databases come first, so that
// every file that they refer to is in the archives.
func (c copier) save(ctx context.Context, pr actions.Progress, found *survey, dir string) (Manifest, error) {
	m := Manifest{Format: format, Service: c.service.Name, Environment: c.service.Environment, Project: found.Project, Engines: c.service.Engines,
		Began: c.env.Now().UTC(), LeftOut: found.leftOut}
	d, err := beginDraft(dir, pr)
	if err != nil {
		return m, err
	}
	defer os.RemoveAll(d.dir)

	serversFirst := func(a, b Source) int { return strings.Compare(b.Kind, a.Kind) }
	for _, source := range slices.SortedStableFunc(slices.Values(found.sources), serversFirst) {
		it, before := Item{Source: source}, d.meter.done
		save := c.saveVolume
		if source.isServer() {
			save = c.saveServer
		}
		if err := save(ctx, found.on(source.Engine).Engine, d, &it); err != nil {
			return m, fmt.Errorf("%s: %w", source, err)
		}

		pr.Detail("%s: %s", source, human.Size(d.meter.done-before))
		m.Items = append(m.Items, it)
		m.LeftOut = append(m.LeftOut, it.describeOmissions()...)
	}

	if err := c.checkNoRestoreSince(ctx, found); err != nil {
		return m, err
	}
	return m, d.finish(m, dir)
}

func (it Item) describeOmissions() (texts []string) {
	for _, name := range it.Without {
		text := fmt.Sprintf("the database %s, which cannot be copied while %s runs", it.Path+strings.TrimPrefix(name, volumeDir), it.Part)
		if it.isServer() {
			text = fmt.Sprintf("the database %s in %s, which needs root's password in the container's variables", name, it.Part)
		}
		texts = append(texts, sanitize.Line(text))
	}
	return texts
}

func (c copier) fileName(s Source, name string) string {
	if len(c.service.Engines) > 1 {
		name = s.Engine + "." + name
	}
	return url.PathEscape(name)
}

func (c copier) saveServer(ctx context.Context, e *docker.Engine, d *draft, it *Item) (err error) {
	server := dump.Server{Engine: e, Container: it.Container, Kind: it.Kind}
	if it.Catalog, err = awaitServer(ctx, server, restartLimit-max(0, time.Since(it.started))); err != nil {
		return err
	}
	if it.Without, err = server.FindHidden(ctx, it.Catalog); err != nil {
		return err
	}

	if it.Kind == dump.PostgreSQL {
		it.Roles = c.fileName(it.Source, it.Part+".roles.sql")
		if err := d.write(it.Roles, func(w io.Writer) error { return server.SaveRoles(ctx, w) }); err != nil {
			return err
		}
	}
	for _, database := range it.Catalog.Databases {
		name := c.fileName(it.Source, it.Part+"."+database.Name+dump.Extension(it.Kind))
		if err := d.write(name, func(w io.Writer) error { return server.Save(ctx, database.Name, w) }); err != nil {
			return err
		}
		it.Files = append(it.Files, name)
	}
	return nil
}

// load replaces the data of a source with a saved item.
func (c copier) load(ctx context.Context, pr actions.Progress, from *folder, it Item, to Source) error {
	e, err := services.FindEngine(c.world, to.Engine)
	switch {
	case err != nil:
		return err
	case to.isServer():
		return loadServer(ctx, pr, from, it, dump.Server{Engine: e, Container: to.Container, Kind: to.Kind})
	}
	return c.loadVolume(ctx, pr, e, from, it, to)
}

func loadServer(ctx context.Context, pr actions.Progress, from *folder, it Item, server dump.Server) error {
	present, err := awaitServer(ctx, server, startLimit)
	if err != nil {
		return err
	}

	if it.Roles != "" && present.User == it.Catalog.User {
		roles, err := bound.File(filepath.Join(from.dir, it.Roles), 16<<20)
		if err == nil {
			err = server.LoadRoles(ctx, string(roles))
		}
		if err != nil {
			return fmt.Errorf("roles: %w", err)
		}
	}

	for i, database := range it.Catalog.Databases {
		if givesWay := database.Name == present.Main && it.Catalog.HasOtherMain(present); givesWay {
			pr.Log("the database %s of the backup is left out: %s takes that name", database.Name, it.Catalog.Main)
			continue
		}
		err := from.read(it.Files[i], pr, func(r io.Reader) error { return server.Load(ctx, database, it.Catalog, present, r) })
		if err != nil {
			return fmt.Errorf("database %s: %w", database.Name, err)
		}
	}

	for _, database := range present.Databases {
		isRenamed := database.Name == present.Main && it.Catalog.HasOtherMain(present)
		if !it.Catalog.Has(database.Name) && !isRenamed {
			pr.Log("the database %s is not in the backup, and stays as it is", database.Name)
		}
	}
	return nil
}

// startLimit is how long a server may take to set itself up, or to recover.
const startLimit = 3 * time.Minute

// restartLimit is how long after its start a backup waits for a server. It may have waited for that restart.
const restartLimit = 30 * time.Second

func awaitServer(ctx context.Context, server dump.Server, limit time.Duration) (dump.Catalog, error) {
	for giveUp := time.Now().Add(limit); ; {
		catalog, err := server.List(ctx)
		_, isOfEngine := errors.AsType[*fleet.Error](err)
		if err == nil || isOfEngine || time.Now().After(giveUp) || retry.Sleep(ctx, time.Second/2) != nil {
			return catalog, err
		}
	}
}

// scratchName is the same for all of a person's runs on a service, so that each removes what a killed
// one has left.
func (c copier) scratchName(purpose string) string {
	return fmt.Sprintf("%s-%s-%.6s", c.service.Name, purpose, actions.Hash(c.env.Actor.User, c.env.Actor.Host))
}

// verify restores a backup into throwaway containers.
func (c copier) verify(ctx context.Context, pr actions.Progress, dir string) error {
	from, err := openFolder(dir)
	if err != nil {
		return err
	}
	if err := from.check(ctx, pr); err != nil {
		return err
	}

	for _, it := range from.Items {
		if err := c.verifyItem(ctx, pr, from, it); err != nil {
			return err
		}
	}
	return nil
}

func (c copier) verifyItem(ctx context.Context, pr actions.Progress, from *folder, it Item) error {
	e, err := services.FindEngine(c.world, it.Engine)
	if err != nil {
		return err
	}

	verify := c.verifyVolume
	if it.isServer() {
		verify = c.verifyServer
	}
	if err := verify(ctx, pr, e, from, it); err != nil {
		return fmt.Errorf("%s: %w", it.Source, err)
	}
	return nil
}

// settingsPath matches where a server's image looks for configuration, secrets and scripts that set it up.
var settingsPath = lazyregexp.New(`^/(etc/|run/secrets(/|$)|docker-entrypoint-initdb\.d(/|$))`)

func (c copier) verifyServer(ctx context.Context, pr actions.Progress, e *docker.Engine, from *folder, it Item) error {
	live, err := e.Get(ctx, it.Container)
	if err != nil {
		return err
	}
	original, err := e.Original(ctx, live.ID)
	if err != nil {
		return err
	}

	// It gets the server's settings and secrets, but none of its data.
	spec := docker.Spec{Config: original.Settings().Config}
	spec.Config.Image = live.ImageID
	spec.Config.Labels = nil
	spec.Host.ShmSize = original.Settings().Host.ShmSize
	for _, m := range live.Storage {
		if !m.Written || settingsPath.MatchString(m.Path) {
			spec.Host.Binds = append(spec.Host.Binds, m.Source()+":"+m.Path+":ro")
		}
	}

	return e.WithScratch(ctx, c.scratchName("verify"), spec, func(id string) error {
		if err := copySettings(ctx, e, live.ID, id); err != nil {
			return err
		}
		if err := e.StartScratch(ctx, id); err != nil {
			return err
		}

		err := loadServer(ctx, pr, from, it, dump.Server{Engine: e, Container: id, Kind: it.Kind})
		if docker.IsConflict(err) { // it is not running
			return fmt.Errorf("the throwaway container has stopped%s", services.LastWords(ctx, e, id))
		}
		return err
	})
}

// copySettings copies the files that a deploy has put into a container, in place of mounts from this machine.
func copySettings(ctx context.Context, e *docker.Engine, from, to string) error {
	left, err := e.Left(ctx, from)
	if err != nil {
		return err
	}

	for _, change := range left.Changes {
		isSetting := settingsPath.MatchString(change.Path)
		hasMount := slices.ContainsFunc(left.Mounts, func(m string) bool { return strings.HasPrefix(m+"/", change.Path+"/") })
		hasNewParent := slices.Contains(left.Changes, docker.Change{Path: path.Dir(change.Path), Added: true})
		if isSetting && !hasMount && !hasNewParent {
			err = errors.Join(err, e.CopyBetween(ctx, from, to, change.Path))
		}
	}
	return err
}
