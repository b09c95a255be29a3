package data

import (
	"context"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"

	"ringside/actions/reading/deployed"
	"ringside/actions/services"
	"ringside/backends/base/lazyregexp"
	"ringside/backends/docker"
	"ringside/backends/docker/dump"
	"ringside/backends/docker/sharing"
	"ringside/backends/fleet"
)

// surveyor adds what one engine has to a list.
type surveyor struct {
	*List
	on   services.EngineEstate
	seen map[string]bool // volumes, paths, and the names of unnamed volumes
}

func (v surveyor) addEngine(ctx context.Context) error {
	for _, c := range v.on.LongLived {
		if err := v.addServer(ctx, c); err != nil {
			return err
		}
	}

	members := slices.Concat(slices.SortedStableFunc(slices.Values(v.on.Releases), newestActiveFirst), v.on.LongLived)
	for _, c := range members {
		for _, m := range c.Storage {
			if err := v.addWritten(ctx, c, m); err != nil {
				return err
			}
		}
	}
	for _, c := range members {
		v.addReadOnly(c)
	}
	return nil
}

func newestActiveFirst(a, b *docker.Container) int {
	switch {
	case services.IsActive(a) == services.IsActive(b):
		return b.Created.Compare(a.Created)
	case services.IsActive(a):
		return -1
	}
	return 1
}

// otherDatabases matches the images of servers that ServerOf does not know, and whose files a plain copy would tear.
var otherDatabases = lazyregexp.New(`(?:^|/)(arangodb|cassandra|clickhouse|cockroach|couchdb|elasticsearch|etcd|influxdb|kafka|` +
	`meilisearch|mssql|neo4j|opensearch|qdrant|rabbitmq|scylla|solr|typesense)(?:[-/]server)?$`)

// addServer adds a long-lived container's data if it is a database server.
func (v surveyor) addServer(ctx context.Context, c *docker.Container) error {
	kind, mounts, err := sharing.ServerOf(ctx, v.on.Engine, c)
	if err != nil {
		return err
	}
	if other := otherDatabases.FindStringSubmatch(c.Image); kind == "" && other != nil {
		kind = other[1]
	}

	if dump.Knows(kind) {
		isSuperseded, err := v.isSuperseded(ctx, c)
		if !isSuperseded {
			v.addSQLServer(c, kind, mounts)
		}
		return err
	}
	if kind == "" {
		return nil
	}

	if mounts == nil { // Redis has no files before its first snapshot
		mounts = slices.DeleteFunc(v.findPrivateMounts(c), func(m docker.Storage) bool { return !IsIn(m) || IsSetting(m.Path) })
	}
	if len(mounts) == 0 {
		v.remark("%s in %s, which has no volume", kind, c.Service)
	}
	for _, m := range mounts {
		source := v.filesAt(c, m)
		source.Database = kind
		v.Sources = append(v.Sources, source)
		v.seen[m.Source()] = true
	}
	return nil
}

// isSuperseded reports whether a stopped server's files are served by another part, as after a rename.
func (v surveyor) isSuperseded(ctx context.Context, c *docker.Container) (bool, error) {
	if services.IsActive(c) {
		return false, nil
	}
	running := sharing.Picture{Containers: v.on.LongLived}.Where(services.IsActive)
	successor, err := sharing.SecondServer(ctx, v.on.Engine, c, running)
	return successor != nil, err
}

// addSQLServer adds a server that runs during a backup and a restore. So neither may touch its other
// volumes, which may have its write-ahead log or a tablespace.
func (v surveyor) addSQLServer(c *docker.Container, kind string, mounts []docker.Storage) {
	server := Source{Engine: c.Engine, Part: c.Service, Kind: kind, Container: c.Name, Owner: c}
	if sharing.Runs(c, "mariadbd") || sharing.Runs(c, "mariadb") {
		server.Product = "MariaDB"
	}

	private := v.findPrivateMounts(c)
	for _, m := range c.Storage {
		switch {
		case slices.Contains(mounts, m):
			server.Mounts = append(server.Mounts, m)
		case socketPath.MatchString(m.Path), !isNamedVolume(m) && IsSetting(m.Path): // no data
		case slices.Contains(private, m):
			v.remark("the files in %s, which only the database server writes to", v.filesAt(c, m))
		default:
			continue
		}
		v.seen[m.Source()] = true
	}
	v.Sources = append(v.Sources, server)
}

// findPrivateMounts returns those that a long-lived part writes to, and the application does not.
func (v surveyor) findPrivateMounts(c *docker.Container) []docker.Storage {
	return slices.DeleteFunc(slices.Clone(c.Storage), func(m docker.Storage) bool {
		return !mayBeIn(m) || slices.ContainsFunc(slices.Concat(v.on.Releases, v.on.LongLived), func(o *docker.Container) bool {
			return !services.IsOutsideRelease(v.Service, v.PartOf(o)) && v.on.Picture.WritesTo(o, m)
		})
	})
}

func (v surveyor) filesAt(c *docker.Container, m docker.Storage) Source {
	source := Source{
		Engine:    c.Engine,
		Part:      v.PartOf(c),
		Volume:    m.Volume,
		Unnamed:   m.Unnamed,
		Directory: m.OnHost,
		Path:      m.Path,
		Image:     c.ImageID,
		Owner:     c,
	}
	if nth := deployed.NumberOf(c); m.Unnamed && nth > 1 {
		source.Replica = nth
	}
	return source
}

// addWritten adds a mount if the container keeps data there.
func (v surveyor) addWritten(ctx context.Context, c *docker.Container, m docker.Storage) error {
	source := v.filesAt(c, m)
	isOfJob := deployed.Role{Container: c}.Kind() == fleet.Job
	isDisposable := m.Unnamed && (isOfJob || IsScratch(m.Path) || path.Base(m.Path) == "node_modules")
	isSeen := v.seen[m.Source()] || v.seen[source.Name()]
	if isSeen || isDisposable || len(v.on.Picture.WrittenThrough(m)) == 0 {
		return nil
	}
	v.seen[m.Source()] = true
	v.seen[source.Name()] = true
	if !m.Unnamed { // it takes the place of an earlier release's unnamed volume
		v.seen[source.Part+":"+m.Path] = true
	}

	if ofTheSystem.MatchString(m.OnHost) {
		v.remark("%s, which belongs to the system", m.OnHost)
	}
	if !mayBeIn(m) {
		return nil
	}

	if m.OnHost != "" {
		mode, err := v.on.Engine.ModeOf(ctx, c.ID, m.Path)
		if ctx.Err() != nil {
			return ctx.Err()
		}
		source.Unread = err != nil && !docker.IsNotFound(err)
		source.IsFile = err == nil && !mode.IsDir() && mode.Type() != fs.ModeSymlink
		if source.IsFile && (!mode.IsRegular() || IsSetting(m.Path)) {
			return nil
		}
	}

	v.Sources = append(v.Sources, source)
	return nil
}

// addReadOnly adds the named volumes that the service only reads, unless they are somebody else's.
func (v surveyor) addReadOnly(c *docker.Container) {
	for _, m := range c.Storage {
		if v.seen[m.Source()] || !isNamedVolume(m) {
			continue
		}
		v.seen[m.Source()] = true

		source := v.filesAt(c, m)
		if isOwn := strings.HasPrefix(m.Volume, v.Project+"_") && !v.IsInUse(source); isOwn {
			v.Sources = append(v.Sources, source)
		} else {
			v.remark("volume %s, which %s only reads", m.Volume, source.Part)
		}
	}
}

func (v surveyor) remark(format string, args ...any) {
	if text := fmt.Sprintf(format, args...); !slices.Contains(v.Remarks, text) {
		v.Remarks = append(v.Remarks, text)
	}
}
