package data

import (
	"archive/tar"
	"cmp"
	"context"
	"io"
	"slices"
	"strings"

	"ringside/actions/planning/livestate"
	"ringside/actions/services"
	"ringside/backends/base/bound"
	"ringside/backends/base/lazyregexp"
	"ringside/backends/base/sanitize"
	"ringside/backends/docker"
	"ringside/backends/docker/sharing"
)

// Outside is a database that a variable names.
type Outside struct {
	Variable string
	Host     string
	Port     string // "" for the usual one
	Database string // "" if unknown

	MayBeOwn bool // Ringside cannot tell whether one of the service's containers has that address

	dialledPort string // also if it is the usual one; "" if unknown
}

func (o Outside) String() string {
	address := strings.TrimSuffix(o.Host+":"+o.Port, ":")
	return sanitize.Line(strings.TrimSuffix(address+"/"+o.Database, "/"))
}

// Is reports whether two variables name the same database.
func (o Outside) Is(other Outside) bool { return o.String() == other.String() }

const (
	products    = `postgres(?:ql)?|postgis|pgsql|psql|mysql2?|trilogy|mariadb|mongo(?:db)?|rediss?|valkey|sqlserver|mssql|clickhouse|cockroachdb|libsql|ecto|amqps?`
	hostAndPort = `([\w.-]+|\[[\da-f:]+\])(?::(\d+))?`
)

var (
	databaseURL  = lazyregexp.New(`(?i)^(?:jdbc:)?(?:` + products + `)(?:\+\w+)?://(?:[^?]*@)?` + hostAndPort + `(?:,[^/?;]*)?(?:/([^?;@]*))?(?:$|[?;])`)
	driverDSN    = lazyregexp.New(`@tcp\(` + hostAndPort + `\)/([^?]*)`)
	keyword      = lazyregexp.New(`(?i)(?:^|[;:\s])(host|server|data source|port|dbname|database|initial catalog)=(?:tcp:)?([\w.-]+)`)
	hostVariable = lazyregexp.New(`(?i)^((?:.*_)?(?:db|database|sql|pg|` + products + `)(?:_\w*?)?)(?:host(?:name)?|server)$`)
	plainHost    = lazyregexp.New(`^` + hostAndPort + `$`)

	usualPorts = []string{"5432", "3306", "6379", "27017", "1433", "5672"}
)

// FindDatabases returns the databases that variables name on other hosts than the given ones.
func FindDatabases(env, ownHosts []string) (found []Outside) {
	values := map[string]string{}
	for _, variable := range env {
		name, value, _ := strings.Cut(variable, "=")
		values[strings.ToUpper(name)] = value
	}

	for _, variable := range slices.Sorted(slices.Values(env)) {
		name, value, _ := strings.Cut(variable, "=")
		o := parseAddress(strings.ToUpper(name), value, values)
		o.Variable = sanitize.Line(name)
		o.Host = strings.ToLower(o.Host)
		o.dialledPort = cmp.Or(o.Port, findUsualPort(name, value))
		if slices.Contains(usualPorts, o.Port) {
			o.Port = ""
		}

		isOwn := slices.ContainsFunc(ownHosts, func(host string) bool { return strings.EqualFold(host, o.Host) })
		if o.Host != "" && !isOwn {
			found = append(found, o)
		}
	}
	return found
}

// parseAddress reads a URL, a driver's connection string, or a variable such as DB_HOST with its siblings.
func parseAddress(name, value string, values map[string]string) Outside {
	for _, form := range []*lazyregexp.Regexp{databaseURL, driverDSN} {
		if m := form.FindStringSubmatch(value); m != nil {
			return Outside{Host: m[1], Port: m[2], Database: m[3]}
		}
	}

	words := map[string]string{}
	for _, m := range keyword.FindAllStringSubmatch(value, -1) {
		words[strings.ToLower(m[1])] = m[2]
	}
	if database := cmp.Or(words["dbname"], words["database"], words["initial catalog"]); database != "" {
		return Outside{Host: cmp.Or(words["host"], words["server"], words["data source"]), Port: words["port"], Database: database}
	}

	variable, host := hostVariable.FindStringSubmatch(name), plainHost.FindStringSubmatch(value)
	if variable == nil || host == nil || strings.HasSuffix(variable[1], "ROOT_") { // MYSQL_ROOT_HOST says who may log in
		return Outside{}
	}
	sibling := func(ending string) string { return values[variable[1]+ending] }
	return Outside{
		Host:     host[1],
		Port:     cmp.Or(host[2], sibling("PORT")),
		Database: cmp.Or(sibling("NAME"), sibling("DATABASE"), sibling("DATABASE_NAME"), sibling("DBNAME"), sibling("DB")),
	}
}

// Loopback has the hosts by which a container with a network of its own means itself.
var Loopback = []string{"localhost", "127.0.0.1", "[::1]", "0.0.0.0"}

// OwnServer has the hosts by which a container means the server that it runs on.
var OwnServer = []string{"host.docker.internal", "172.17.0.1"}

// ReadOutside returns the databases that the service's running containers name, other than its own parts.
func (l *List) ReadOutside(ctx context.Context) (found []Outside, _ error) {
	ctx, cancel := bound.Silence(ctx, livestate.ReadLimit)
	defer cancel()

	for _, on := range l.Engines {
		members := slices.Concat(on.Releases, on.LongLived)
		var parts []string
		for _, c := range members {
			parts = append(append(parts, l.PartOf(c)), sharing.NamesOn(c, c.Networks)...)
		}

		for _, c := range members {
			if !services.IsActive(c) {
				continue
			}
			own := parts
			if !slices.Contains(c.Networks, "host") || on.LongLived != nil {
				own = slices.Concat(parts, Loopback)
			}

			named, err := ReadDatabases(ctx, on.Engine, c, own)
			if err != nil {
				return found, err
			}
			for _, o := range named {
				owner := l.findOwnership(ctx, o, on)
				o.MayBeOwn = owner == perhapsOwn
				if owner != certainlyOwn && !slices.ContainsFunc(found, o.Is) {
					found = append(found, o)
				}
			}
		}
	}
	return found, nil
}

// ReadDatabases is FindDatabases for the variables of a container.
func ReadDatabases(ctx context.Context, e *docker.Engine, c *docker.Container, ownHosts []string) ([]Outside, error) {
	original, err := e.Original(ctx, c.ID)
	if docker.IsNotFound(err) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}

	files := SmallFiles{Engine: e, Container: c.ID}
	env := WithFiles(original.Settings().Config.Env, func(file string) string { return files.Read(ctx, file) })
	return FindDatabases(env, ownHosts), files.Err
}

// FindDatabasesOfNew is FindDatabases for a container that is yet to be created.
func FindDatabasesOfNew(spec docker.Spec) []Outside {
	own := Loopback
	if spec.HostNetwork() {
		own = nil
	}
	return FindDatabases(WithFiles(spec.Config.Env, func(file string) string { return ReadShipped(spec, file) }), own)
}

// ReadShipped returns a file that a new container gets, or "".
func ReadShipped(spec docker.Spec, file string) string {
	i := slices.IndexFunc(spec.Files, func(f docker.File) bool { return f.Target == file })
	if i < 0 {
		return ""
	}
	text, _ := bound.File(spec.Files[i].Source, bound.Small) // it has either
	return cmp.Or(spec.Files[i].Content, string(text))
}

var addressInFile = lazyregexp.New(`(?i)^(\w*(?:ur[li]|dsn|string)_file)=(/.*)`)

// WithFiles gives each variable such as DATABASE_URL_FILE the contents of its file.
func WithFiles(env []string, read func(file string) string) []string {
	env = slices.Clone(env)
	for i, variable := range env {
		if m := addressInFile.FindStringSubmatch(variable); m != nil {
			env[i] = m[1] + "=" + strings.TrimSpace(read(m[2]))
		}
	}
	return env
}

// SmallFiles reads the files that a container's variables name.
type SmallFiles struct {
	Engine    *docker.Engine
	Container string
	Err       error // the first; a missing file is none
}

// Read returns "" for a file that is missing, or cannot be read.
func (f *SmallFiles) Read(ctx context.Context, file string) string {
	var text []byte
	err := f.Engine.Download(ctx, f.Container, file, func(_ *tar.Header, content io.Reader) (err error) {
		text, err = bound.All(content, bound.Small)
		return err
	})
	if !docker.IsNotFound(err) {
		f.Err = cmp.Or(f.Err, err)
	}
	return string(text)
}
