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
	"ringside/backends/base/lazyregexp"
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

	Kind      string `json:"kind,omitempty"`    // of a server; "" for a volume
	Product   string `json:"product,omitempty"` // its name, if that is not its kind: MariaDB
	Container string `json:"container,omitempty"`

	Volume string `json:"volume,omitempty"`
	Path   string `json:"path,omitempty"`  // where the part mounts it
	Image  string `json:"image,omitempty"` // for a container that reaches the volume

	id      string    // of a server's container
	started time.Time // likewise
	inUse   bool      // a running container writes to the volume
	volumes []string  // those with a server's data
}

func (s Source) isServer() bool { return s.Kind != "" }

func (s Source) String() string {
	if s.isServer() {
		return cmp.Or(s.Product, s.Kind) + " in " + s.Part
	}
	return "volume " + s.Volume
}

// targetsOf returns the containers and volumes that hold the data of sources.
func targetsOf(service fleet.Service, sources ...Source) (targets []fleet.Target) {
	for _, s := range sources {
		if s.isServer() {
			targets = append(targets, services.ContainerTarget(service, s.Engine, s.id, s.Container))
		}
		for _, name := range append([]string{s.Volume}, s.volumes...) {
			if name != "" {
				targets = append(targets, services.VolumeTarget(service, s.Engine, name))
			}
		}
	}
	return targets
}

// survey is the data of a service, as it is now.
type survey struct {
	services.Estate
	sources []Source
	leftOut []string // each names something that no backup can hold, and why
	busy    []Source // volumes of running databases; a restore stops those, so it can fill them
	unsaved []string // the volumes that are left out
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
		found.addReadOnly(on, seen)
	}

	for _, role := range s.Roles {
		if role.Kind == fleet.LongLived && !parts[role.Name] {
			return nil, fmt.Errorf("%s has no container of %s; first deploy it, with --swap --start-missing", s.Name, role.Name)
		}
	}
	return found, nil
}

// otherDatabases matches the images of servers that ServerOf does not know, and whose files a copy would tear.
var otherDatabases = lazyregexp.New(`(?:^|/)(arangodb|cassandra|clickhouse|cockroach|couchdb|elasticsearch|etcd|influxdb|kafka|` +
	`meilisearch|mssql|neo4j|opensearch|qdrant|rabbitmq|scylla|solr|typesense)(?:[-/]server)?$`)

// addServer adds a long-lived container if it is a database server, and marks its data as seen.
func (v *survey) addServer(ctx context.Context, on services.EngineEstate, c *docker.Container, seen map[string]bool) error {
	kind, data, err := sharing.ServerOf(ctx, on.Engine, c)
	if err != nil {
		return err
	}
	if other := otherDatabases.FindStringSubmatch(c.Image); kind == "" && other != nil {
		kind = other[1]
		data = v.findPrivateMounts(on, c)
	}

	switch {
	case dump.Knows(kind) && c.State == docker.Restarting:
		return advice.Errorf("%s keeps crashing, so its databases cannot be read; see why: %s", c.Service, advice.Command("containers logs", c.Engine+"/"+c.Name))
	case dump.Knows(kind) && c.State != docker.Running:
		return advice.Errorf("%s is %s, so its databases cannot be read; to start it: %s", c.Service, c.State, advice.Command("containers start", c.Engine+"/"+c.Name))
	case dump.Knows(kind):
		v.addDumped(on, c, kind, data, seen)
	case kind != "" && services.IsActive(c): // otherwise its files can be copied
		v.leaveOut("", "%s in %s, which cannot be copied while it runs", kind, c.Service)
		for _, m := range data {
			seen[m.Source()] = true
			v.unsaved = append(v.unsaved, m.Volume)
			if isNamedVolume(m) {
				v.busy = append(v.busy, v.volumeSource(on, c, m))
			}
		}
	}
	return nil
}

// socketDirectory matches where a server shares its socket with other containers.
var socketDirectory = lazyregexp.New(`^(/var)?/run(/|$)`)

// addDumped adds a server that runs during a backup and a restore. So neither may touch its other
// volumes, which may have its write-ahead log or a tablespace.
func (v *survey) addDumped(on services.EngineEstate, c *docker.Container, kind string, data []docker.Storage, seen map[string]bool) {
	server := Source{Engine: c.Engine, Part: c.Service, Kind: kind, Container: c.Name, id: c.ID, started: c.Started}
	if sharing.Runs(c, "mariadbd") || sharing.Runs(c, "mariadb") {
		server.Product = "MariaDB"
	}

	private := v.findPrivateMounts(on, c)
	for _, m := range c.Storage {
		switch {
		case slices.Contains(data, m):
			server.volumes = append(server.volumes, m.Volume)
		case socketDirectory.MatchString(m.Path), !isNamedVolume(m) && settingsPath.MatchString(m.Path): // no data
		case isNamedVolume(m) && slices.Contains(private, m):
			v.leaveOut(m.Volume, "the files in volume %s, which %s writes to while it runs", m.Volume, c.Service)
		default:
			continue
		}
		seen[m.Source()] = true
	}
	v.sources = append(v.sources, server)
}

// findPrivateMounts returns those that a long-lived part writes to, and the application does not.
func (v *survey) findPrivateMounts(on services.EngineEstate, c *docker.Container) []docker.Storage {
	return slices.DeleteFunc(slices.Clone(c.Storage), func(m docker.Storage) bool {
		return !m.Written || slices.ContainsFunc(slices.Concat(on.Releases, on.LongLived), func(o *docker.Container) bool {
			return !services.IsOutsideRelease(v.Service, v.partOf(o)) && on.Picture.WritesTo(o, m)
		})
	})
}

// partOf returns a container's name in the Compose file.
func (v *survey) partOf(c *docker.Container) string {
	if c.Labels[fleet.LabelService] == "" {
		return c.Service
	}
	return cmp.Or(c.Labels[fleet.LabelRole], v.Compose.Service)
}

func isNamedVolume(m docker.Storage) bool { return m.Volume != "" && !m.Unnamed }

func (v *survey) volumeSource(on services.EngineEstate, c *docker.Container, m docker.Storage) Source {
	return Source{Engine: c.Engine, Part: v.partOf(c), Volume: m.Volume, Path: m.Path, Image: c.ImageID, inUse: findWriters(on, m.Volume) != nil}
}

// addVolumes adds what a container writes to.
func (v *survey) addVolumes(ctx context.Context, on services.EngineEstate, c *docker.Container, seen map[string]bool) error {
	for _, m := range c.Storage {
		if seen[m.Source()] || len(on.Picture.WrittenThrough(m)) == 0 {
			continue
		}
		seen[m.Source()] = true
		if !isNamedVolume(m) {
			v.leaveOut(m.Volume, "%s of %s, which is not a named volume", m.Path, v.partOf(c))
			continue
		}

		source := v.volumeSource(on, c, m)
		if source.inUse {
			kind, err := on.Engine.ServerDatabaseAt(ctx, c.ID, m.Path)
			if err != nil {
				return err
			}
			if kind != "" {
				v.leaveOut(m.Volume, "%s in volume %s, which cannot be copied while %s runs", kind, m.Volume, source.Part)
				v.busy = append(v.busy, source)
				continue
			}
		}
		v.sources = append(v.sources, source)
	}
	return nil
}

// addReadOnly adds the named volumes that the service only reads, unless they are somebody else's.
func (v *survey) addReadOnly(on services.EngineEstate, seen map[string]bool) {
	for _, c := range slices.Concat(on.Releases, on.LongLived) {
		for _, m := range c.Storage {
			if seen[m.Source()] || !isNamedVolume(m) {
				continue
			}
			seen[m.Source()] = true

			source := v.volumeSource(on, c, m)
			if isOwn := strings.HasPrefix(m.Volume, v.Project+"_") && !source.inUse; isOwn {
				v.sources = append(v.sources, source)
			} else {
				v.leaveOut(m.Volume, "volume %s, which %s only reads", m.Volume, source.Part)
			}
		}
	}
}

// leaveOut names something that the backup lacks. volume is "" if it is in none.
func (v *survey) leaveOut(volume, format string, args ...any) {
	v.unsaved = append(v.unsaved, volume)
	if text := fmt.Sprintf(format, args...); !slices.Contains(v.leftOut, text) {
		v.leftOut = append(v.leftOut, text)
	}
}

// findUnsaved returns the volumes that a backup lacks, wholly or in part.
func (v *survey) findUnsaved(m Manifest) []string {
	volumes := slices.Clone(v.unsaved)
	for _, it := range m.Items {
		if it.Without != nil {
			volumes = append(append(volumes, it.Volume), it.volumes...)
		}
	}
	return slices.DeleteFunc(volumes, func(name string) bool { return name == "" })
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
		return slices.DeleteFunc(slices.Concat(v.sources, v.busy), func(s Source) bool { return s.Kind != saved.Kind || !fits(s) })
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
