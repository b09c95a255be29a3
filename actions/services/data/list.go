package data

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"ringside/actions/reading/record"
	"ringside/actions/services"
	"ringside/backends/docker"
	"ringside/backends/docker/sharing"
	"ringside/backends/fleet"
)

// List is the data of a service, as it is now.
type List struct {
	services.Estate
	Sources []Source
	Absent  []string // long-lived parts without a container, whose data is unknown
	Remarks []string // each names something that is not the service's data to save, and why
}

// ErrNotDeployed means that a service has neither a release nor a Compose project.
var ErrNotDeployed = errors.New("is not deployed yet; first deploy it, with --swap --start-missing")

// Read fails unless every engine answers.
func Read(ctx context.Context, w services.World, s fleet.Service) (*List, error) {
	estate, err := services.ReadEstate(ctx, w, s)
	if err != nil {
		return nil, err
	}
	return surveyDeployed(ctx, estate)
}

// ReadReachable is Read for the engines that answer. The list's Silent has the others.
func ReadReachable(ctx context.Context, w services.World, s fleet.Service) (*List, error) {
	estate, err := services.ReadReachableEstate(ctx, w, s)
	if err != nil {
		return nil, err
	}
	return surveyDeployed(ctx, estate)
}

func surveyDeployed(ctx context.Context, estate services.Estate) (*List, error) {
	hasReleases := slices.ContainsFunc(estate.Engines, func(on services.EngineEstate) bool { return len(on.Releases) > 0 })
	if estate.Project == "" && !hasReleases {
		return nil, cmp.Or(estate.CheckWhole(), fmt.Errorf("%s %w", estate.Name, ErrNotDeployed))
	}
	return Survey(ctx, estate)
}

// surveyLimit bounds the search for databases in all of a service's volumes.
const surveyLimit = 5 * time.Minute

// Survey is Read for an estate that is known.
func Survey(ctx context.Context, estate services.Estate) (*List, error) {
	ctx, cancel := context.WithTimeout(ctx, surveyLimit)
	defer cancel()

	list := &List{Estate: estate}
	parts := map[string]bool{}
	for _, on := range estate.Engines {
		if err := (surveyor{list, on, map[string]bool{}}).addEngine(ctx); err != nil {
			return nil, err
		}
		for _, c := range on.LongLived {
			parts[c.Service] = true
		}
	}

	for _, role := range estate.Roles {
		if role.Kind == fleet.LongLived && !parts[role.Name] {
			list.Absent = append(list.Absent, role.Name)
		}
	}
	for i, s := range list.Sources {
		list.Sources[i].Excepted = list.Names(list.Backups.Except, s)
		list.Sources[i].Inner = list.findInner(s)
	}
	return list, nil
}

// Names reports whether a list of the configuration names a source. It may also say what the Compose file
// does: a volume without its project, or a database's part.
func (l *List) Names(names []string, s Source) bool {
	spellings := []string{s.Name(), strings.TrimPrefix(s.Name(), l.Project+"_"), s.Part + ":" + s.Path}
	if s.Database != "" {
		spellings = append(spellings, s.Part)
	}
	return slices.ContainsFunc(names, func(name string) bool { return slices.Contains(spellings, path.Clean(name)) })
}

// findInner returns what a source contains of others, of exceptions, and of the backups themselves.
func (l *List) findInner(outer Source) (inner []string) {
	paths := append(slices.Clone(l.Backups.Except), l.Backups.Directory)
	for _, s := range l.Sources {
		for _, m := range s.Storage() {
			if s.Engine == outer.Engine {
				paths = append(paths, m.OnHost)
			}
		}
	}
	for _, u := range l.History.Upgrades {
		paths = append(paths, u.Kept)
	}

	for _, name := range paths {
		if rest, isWithin := strings.CutPrefix(path.Clean(name), outer.Name()+"/"); isWithin {
			inner = append(inner, rest)
		}
	}
	return inner
}

// Wanted returns the sources that a backup must have.
func (l *List) Wanted() []Source {
	return slices.DeleteFunc(slices.Clone(l.Sources), func(s Source) bool { return s.Excepted })
}

// On returns the service's share of one of its engines.
func (l *List) On(engine string) services.EngineEstate {
	return l.Engines[slices.Index(l.Service.Engines, engine)]
}

// FindWriters returns the containers, in any state and of any owner, that write to a source's files or within them.
func (l *List) FindWriters(s Source) []*docker.Container {
	picture := l.On(s.Engine).Picture
	isWithin := func(m docker.Storage) bool {
		rest, ok := strings.CutPrefix(m.OnHost, s.Directory+"/")
		return s.Directory != "" && m.Written && ok && !slices.Contains(s.Inner, rest)
	}

	return picture.Where(func(c *docker.Container) bool {
		writesToIt := slices.ContainsFunc(s.Storage(), func(m docker.Storage) bool { return picture.WritesTo(c, m) })
		return !c.IsScratch() && (writesToIt || slices.ContainsFunc(c.Storage, isWithin))
	})
}

// IsInUse reports whether a running container may write to a source's files.
func (l *List) IsInUse(s Source) bool {
	return slices.ContainsFunc(l.FindWriters(s), services.IsActive)
}

// PartOf returns a container's name in the Compose file.
func (l *List) PartOf(c *docker.Container) string {
	if c.Labels[fleet.LabelService] == "" {
		return c.Service
	}
	return cmp.Or(c.Labels[fleet.LabelRole], l.Compose.Service)
}

// FindOwner returns the service that a container is part of, and that one's environment. Each is "" if unknown.
func FindOwner(f *fleet.Fleet, on sharing.Picture, c *docker.Container) (service, environment string) {
	service = c.Labels[fleet.LabelService]
	if owners := record.Owners(c.Project, on.Containers, on.Records); service == "" && owners != nil {
		service = owners[0]
	}

	if s, isKnown := f.Service(service); isKnown || service == "" {
		return service, s.Environment
	}
	for _, r := range record.Gather(service, on.Containers, on.Records).History.Releases {
		environment = cmp.Or(environment, r.Environment)
	}
	return service, environment
}
