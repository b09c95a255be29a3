package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"ringside/actions/services"
	"ringside/backends/docker"
	"ringside/backends/docker/dump"
	"ringside/backends/docker/sharing"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
)

// Source is a database server or a volume.
type Source struct {
	Engine string `json:"engine"`
	Part   string `json:"part"` // of the Compose file

	Kind      string `json:"kind,omitempty"` // of a server; "" for a volume
	Container string `json:"container,omitempty"`

	Volume string `json:"volume,omitempty"`
	Path   string `json:"path,omitempty"`  // where the part mounts it
	Image  string `json:"image,omitempty"` // for a container that reaches the volume

	inUse bool // a running container writes to the volume
}

func (s Source) isServer() bool { return s.Kind != "" }

func (s Source) String() string {
	if s.isServer() {
		return s.Kind + " in " + s.Part
	}
	return "volume " + s.Volume
}

// survey is the data of a service, as it is now.
type survey struct {
	services.Estate
	sources []Source
	leftOut []string // each names something that no backup can hold, and why
}

// surveyLimit bounds the search for databases in all of a service's volumes.
const surveyLimit = 5 * time.Minute

var errNotDeployed = errors.New("is not deployed yet; first deploy it, with --swap --start-missing")

func takeSurvey(ctx context.Context, w services.World, s fleet.Service) (*survey, error) {
	ctx, cancel := context.WithTimeout(ctx, surveyLimit)
	defer cancel()
	estate, err := services.ReadEstate(ctx, w, s)
	if err != nil {
		return nil, err
	}

	hasReleases := slices.ContainsFunc(estate.Engines, func(on services.EngineEstate) bool { return len(on.Releases) > 0 })
	if estate.Project == "" && !hasReleases {
		return nil, fmt.Errorf("%s %w", s.Name, errNotDeployed)
	}

	found, parts := &survey{Estate: estate}, map[string]bool{}
	for _, on := range estate.Engines {
		seen := map[string]bool{} // volumes and paths
		for _, c := range on.LongLived {
			parts[c.Service] = true
			if err := found.addServer(ctx, on, c, seen); err != nil {
				return nil, err
			}
		}
		for _, c := range slices.Concat(on.Releases, on.LongLived) {
			if err := found.addVolumes(ctx, on, c, seen); err != nil {
				return nil, err
			}
		}
	}

	for _, role := range s.Roles {
		if role.Kind == fleet.LongLived && !parts[role.Name] {
			return nil, fmt.Errorf("%s has no container of %s; first deploy it, with --swap --start-missing", s.Name, role.Name)
		}
	}
	return found, nil
}

// addServer adds a long-lived container if it is a database server, and marks its data as seen.
func (v *survey) addServer(ctx context.Context, on services.EngineEstate, c *docker.Container, seen map[string]bool) error {
	kind, data, err := sharing.ServerOf(ctx, on.Engine, c)
	isDown := c.State != docker.Running
	switch {
	case err != nil || kind == "":
		return err
	case dump.Knows(kind) && isDown:
		return advice.Errorf("%s is %s, so its databases cannot be read; to start it: %s", c.Service, c.State, advice.Command("containers start", c.Engine+"/"+c.Name))
	case dump.Knows(kind):
		v.sources = append(v.sources, Source{Engine: c.Engine, Part: c.Service, Kind: kind, Container: c.Name})
	case isDown: // its files can be copied
		return nil
	default:
		v.leaveOut("%s in %s, which cannot be copied while it runs", kind, c.Service)
	}

	for _, m := range data {
		seen[m.Source()] = true
	}
	return nil
}

func (v *survey) addVolumes(ctx context.Context, on services.EngineEstate, c *docker.Container, seen map[string]bool) error {
	part := cmp.Or(c.Labels[fleet.LabelRole], v.Compose.Service)
	if c.Labels[fleet.LabelService] == "" {
		part = c.Service
	}

	for _, m := range c.Storage {
		if seen[m.Source()] || len(on.Picture.WrittenThrough(m)) == 0 {
			continue
		}
		seen[m.Source()] = true
		if m.Volume == "" || m.Unnamed {
			v.leaveOut("%s of %s, which is not a named volume", m.Path, part)
			continue
		}

		source := Source{Engine: c.Engine, Part: part, Volume: m.Volume, Path: m.Path, Image: c.ImageID, inUse: findWriters(on, m.Volume) != nil}
		if source.inUse {
			kind, err := on.Engine.ServerDatabaseAt(ctx, c.ID, m.Path)
			if err != nil {
				return err
			}
			if kind != "" {
				v.leaveOut("%s in volume %s, which cannot be copied while %s runs", kind, m.Volume, part)
				continue
			}
		}
		v.sources = append(v.sources, source)
	}
	return nil
}

func (v *survey) leaveOut(format string, args ...any) {
	if text := fmt.Sprintf(format, args...); !slices.Contains(v.leftOut, text) {
		v.leftOut = append(v.leftOut, text)
	}
}

// findWriters returns the running containers that write to a volume.
func findWriters(on services.EngineEstate, volume string) []*docker.Container {
	return on.Picture.Where(func(c *docker.Container) bool {
		return services.IsActive(c) && !c.IsScratch() && on.Picture.WritesTo(c, docker.Storage{Volume: volume, Written: true})
	})
}

func (v *survey) on(engine string) services.EngineEstate {
	return v.Engines[slices.Index(v.Service.Engines, engine)]
}

// findPlaceFor returns what a saved source replaces here. Volumes are named after their project, and
// engines may be others, so it goes by the part and its path too.
func (v *survey) findPlaceFor(saved Source, from Manifest) (Source, bool) {
	fitting := func(fits func(Source) bool) []Source {
		return slices.DeleteFunc(slices.Clone(v.sources), func(s Source) bool { return s.Kind != saved.Kind || !fits(s) })
	}
	candidates := fitting(func(s Source) bool {
		return s.Volume != "" && strings.TrimPrefix(s.Volume, v.Project+"_") == strings.TrimPrefix(saved.Volume, from.Project+"_")
	})
	if len(candidates) == 0 {
		candidates = fitting(func(s Source) bool { return s.Part == saved.Part && s.Path == saved.Path })
	}
	if len(candidates) == 1 {
		return candidates[0], true
	}

	engine := saved.Engine
	if nth := slices.Index(from.Engines, engine); !slices.Contains(v.Service.Engines, engine) && nth >= 0 && nth < len(v.Engines) {
		engine = v.Service.Engines[nth]
	}
	if i := slices.IndexFunc(candidates, func(s Source) bool { return s.Engine == engine }); i >= 0 {
		return candidates[i], true
	}
	return Source{}, false
}

func describeSources(sources []Source) string {
	var names []string
	for _, s := range sources {
		names = append(names, s.String())
	}
	return strings.Join(names, ", ")
}
