package sharing

import (
	"context"
	"path"
	"slices"
	"strings"

	"ringside/backends/base/databases"
	"ringside/backends/base/lazyregexp"
	"ringside/backends/docker"
)

var dataDirectory = lazyregexp.New(`^/(var/lib/(postgresql(/data)?|mysql)|data(/db)?)$`)

// ServerIn returns the database that a container's command starts, or "".
func ServerIn(c *docker.Container) string {
	words := strings.Fields(c.Command)
	if hasOnlyOptions(words) {
		return databases.ByOfficialImage(c.Image).Family
	}
	for i, word := range words {
		isValue := i > 0 && strings.HasPrefix(words[i-1], "-") && words[i-1] != "-c" && words[i-1] != "--" // pg_dump -U postgres
		if server := databases.ByProgram(strings.Trim(word, `'";`)).Family; server != "" && !isValue {
			return server
		}
	}
	return ""
}

func hasOnlyOptions(command []string) bool {
	return len(command) > 1 && strings.Contains(command[0], "entrypoint") && strings.HasPrefix(command[1], "-")
}

// launchers matches the words that may precede a container's program.
var launchers = lazyregexp.New(`^(.*entrypoint.*|tini|dumb-init|(ba)?sh|exec|-e?c|--)$`)

// oneTimeOptions matches the options with which a server's program does one thing, and ends.
var oneTimeOptions = lazyregexp.New(`^--(single|initialize(-insecure)?|bootstrap|repair|version|help)$`)

// RunsServer reports whether a container's own program is a database server. Unlike ServerIn, it is fit to
// act on: a job's arguments may name a server too, as in "psql postgres://db/postgres".
func RunsServer(c *docker.Container) bool {
	words := strings.Fields(c.Command)
	if slices.ContainsFunc(words, oneTimeOptions.MatchString) {
		return false
	}
	if hasOnlyOptions(words) {
		return ServerIn(c) != ""
	}

	for _, word := range words {
		if program := path.Base(strings.Trim(word, `'";`)); !launchers.MatchString(program) {
			return databases.ByProgram(program).Family != ""
		}
	}
	return false
}

// MayRunSQL reports whether a container's image or any word of its command names an SQL database.
func MayRunSQL(c *docker.Container) bool {
	return slices.ContainsFunc(databases.Products, func(p databases.Product) bool {
		return p.IsSQL && (Runs(c, p.Official) || slices.ContainsFunc(p.Programs, func(program string) bool { return Runs(c, program) }))
	})
}

// runAlike tells a second server from a backup or an exporter, which may mount the same files.
func runAlike(a, b *docker.Container) bool {
	server := ServerIn(a)
	return server == ServerIn(b) && (server != "" || a.Command == b.Command)
}

// SecondServer returns the first of others that would serve the same database files as c, or nil.
func SecondServer(ctx context.Context, e *docker.Engine, c *docker.Container, others []*docker.Container) (*docker.Container, error) {
	others = slices.DeleteFunc(slices.Clone(others), func(o *docker.Container) bool { return o.ID == c.ID || o.Storage == nil || !runAlike(c, o) })
	if len(others) == 0 || c.Storage == nil {
		return nil, nil
	}
	places, _, err := e.LocateVolumes(ctx)
	if err != nil {
		return nil, err
	}

	p := Picture{Containers: others, VolumePlaces: places}
	for _, m := range c.Storage {
		writers := p.Where(func(o *docker.Container) bool { return p.WritesTo(o, m) })
		if writers == nil {
			continue
		}
		if ServerIn(c) != "" && dataDirectory.MatchString(m.Path) {
			return writers[0], nil
		}

		kind, err := e.ServerDatabaseAt(ctx, c.ID, m.Path)
		if err != nil {
			return nil, err
		}
		if kind != "" {
			return writers[0], nil
		}
	}
	return nil, nil
}
