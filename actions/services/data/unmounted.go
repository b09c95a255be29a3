package data

import (
	"archive/tar"
	"cmp"
	"context"
	"io"
	"io/fs"
	"path"
	"slices"
	"strings"
	"time"

	"ringside/actions"
	"ringside/actions/containers/carryover"
	"ringside/actions/reading/deployed"
	"ringside/actions/reading/record"
	"ringside/actions/services"
	"ringside/backends/base/databases"
	"ringside/backends/base/lazyregexp"
	"ringside/backends/docker"
	"ringside/backends/fleet"
)

// readUnmounted returns the data that a container of a service has outside its mounts, perhaps with an error.
func readUnmounted(ctx context.Context, e *docker.Engine, c *docker.Container, part string, s fleet.Service, h record.History) (carryover.Data, error) {
	if slices.Contains(s.Backups.Except, part) {
		return carryover.Data{}, nil
	}

	isWeb := part == s.Compose.Service
	except := carryover.Exceptions{EndOfStart: func(c *docker.Container) time.Time { return findEndOfStart(c, isWeb, h.Outcomes) }}
	for _, name := range s.Backups.Except {
		if at := strings.TrimPrefix(name, part+":"); path.IsAbs(at) {
			except.Paths = append(except.Paths, path.Clean(at))
		}
	}
	if isWeb && s.Assets != "" { // deploys copy the other colour's files there
		except.Paths = append(except.Paths, path.Clean(s.Assets))
	}
	return carryover.ReadData(ctx, e, c, except)
}

// How long a start counts as such, if no gate has kept users out meanwhile.
const (
	watchedStart = 30 * time.Second // at most, in the run that started it
	unknownStart = 2 * time.Second
)

// findEndOfStart goes by the run during which a container first started. If that run's clock was far from
// the server's, none is found.
func findEndOfStart(c *docker.Container, isWeb bool, outcomes []record.Outcome) time.Time {
	first := c.Started
	if hasRestarted := c.Finished.After(c.Created) && c.Finished.Before(c.Started); hasRestarted || first.IsZero() {
		first = c.Created
	}

	end := first.Add(unknownStart)
	for _, o := range outcomes {
		began, isID := actions.TimeOfID(o.Run)
		ended := time.UnixMilli(o.At)
		if !isID || o.Failed || first.Before(began) || first.After(ended) {
			continue
		}

		if isWeb && o.Trial == record.Gate {
			return ended
		}
		if o.Trial != record.Gate {
			end = first.Add(min(ended.Sub(first), watchedStart))
		}
	}
	return end
}

// Unmounted is data that a container has outside its mounts.
type Unmounted struct {
	Name     string // PART:PATH, as backups.except takes it
	IsSQLite bool
}

// FindUnmounted returns that of the running containers. The engines walk the containers' files for it.
func (l *List) FindUnmounted(ctx context.Context) (all []Unmounted, unread error) {
	ctx, cancel := context.WithTimeout(ctx, surveyLimit)
	defer cancel()

	for _, on := range l.Engines {
		for _, c := range slices.Concat(on.Releases, on.LongLived) {
			isServer := slices.ContainsFunc(l.Sources, Source{Engine: c.Engine, Container: c.Name}.Is)
			isJob := deployed.Role{Container: c}.Kind() == fleet.Job
			if isServer || isJob || !services.IsActive(c) {
				continue
			}

			found, err := readUnmounted(ctx, on.Engine, c, l.PartOf(c), l.Service, l.History)
			if !docker.IsNotFound(err) {
				unread = cmp.Or(unread, err)
			}
			for _, u := range nameUnmounted(ctx, on.Engine, c, l.PartOf(c), found) {
				if !slices.Contains(all, u) {
					all = append(all, u)
				}
			}
		}
	}
	return all, unread
}

var ofATool = lazyregexp.New(`/(tmp|\.config)/`)

// nameUnmounted names each SQLite database, and the places of all other files.
func nameUnmounted(ctx context.Context, e *docker.Engine, c *docker.Container, part string, found carryover.Data) (list []Unmounted) {
	var sqlite []string
	for _, file := range found.Files.Leaves() {
		file = strings.TrimSuffix(file, "-wal")
		mayBeSQLite := databases.HasSQLiteName(file) && !IsScratch(file) && !ofATool.MatchString(file)
		if mayBeSQLite && !slices.Contains(sqlite, file) && isDatabase(ctx, e, c, file) {
			sqlite = append(sqlite, file)
			list = append(list, Unmounted{Name: part + ":" + file, IsSQLite: true})
		}
	}

	found.Files = found.Files.OnlyLeaves(func(file string) bool {
		return !slices.Contains(sqlite, strings.TrimSuffix(strings.TrimSuffix(file, "-wal"), "-journal"))
	})
	for _, place := range found.ListPlaces() {
		list = append(list, Unmounted{Name: part + ":" + place.Path})
	}
	return list
}

func isDatabase(ctx context.Context, e *docker.Engine, c *docker.Container, file string) bool {
	head := make([]byte, 20)
	_ = e.Download(ctx, c.ID, file, func(_ *tar.Header, content io.Reader) error { // it may be gone by now
		_, _ = io.ReadFull(content, head)
		return fs.SkipAll
	})
	return docker.DatabaseOfFile(file, head) != ""
}
