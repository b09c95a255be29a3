// Package dump saves and loads the databases of a container, with that container's own tools and logins.
package dump

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"path"
	"slices"
	"strconv"
	"strings"

	"ringside/backends/base/bound"
	"ringside/backends/base/lazyregexp"
	"ringside/backends/base/redact"
	"ringside/backends/base/sanitize"
	"ringside/backends/docker"
)

// The kinds of server, as sharing.ServerOf names them. MariaDB counts as MySQL.
const (
	PostgreSQL = "PostgreSQL"
	MySQL      = "MySQL"
	Redis      = "Redis"
)

// Knows reports whether a kind of database can be dumped.
func Knows(kind string) bool { return kind == PostgreSQL || kind == MySQL }

// Server is a running database server.
type Server struct {
	Engine    *docker.Engine
	Container string
	Kind      string
}

// Catalog is what a server holds.
type Catalog struct {
	User      string     `json:"user"`
	Main      string     `json:"main,omitempty"` // the database that the container's variables name
	Databases []Database `json:"databases"`
}

// Database is one database of a server.
type Database struct {
	Name      string `json:"name"`
	Collation string `json:"collation,omitempty"` // MySQL's; PostgreSQL has it in the dump
}

// List reads the catalog. It fails while the server is still being set up.
func (s Server) List(ctx context.Context) (Catalog, error) {
	lines, err := s.readLines(ctx, scripts[s.Kind].list)
	if err != nil || len(lines) < 2 {
		return Catalog{}, cmp.Or(err, errors.New("the server lists no databases"))
	}

	c := Catalog{User: lines[0], Main: lines[1]}
	for _, line := range lines[2:] {
		name, collation, _ := strings.Cut(line, "\t")
		c.Databases = append(c.Databases, Database{name, collation})
	}
	return c, c.Check()
}

// FindHidden returns the databases that the catalog lacks, because MySQL shows an account only its own.
// That account is all there is if root's password is random.
func (s Server) FindHidden(ctx context.Context, c Catalog) ([]string, error) {
	if s.Kind != MySQL {
		return nil, nil
	}
	directories, err := s.readLines(ctx, listDirectories)
	directories = slices.DeleteFunc(directories, func(name string) bool { return name == "" })
	if err != nil || len(directories) <= len(c.Databases) { // the count decides, since a directory's name may be encoded
		return nil, err
	}
	return slices.DeleteFunc(directories, c.Has), nil
}

// Has reports whether the catalog lists a database.
func (c Catalog) Has(name string) bool {
	return slices.ContainsFunc(c.Databases, func(d Database) bool { return d.Name == name })
}

var (
	usableName      = lazyregexp.New(`^[\pL\pN_][\pL\pN_ .@$+-]*$`)
	usableCollation = lazyregexp.New(`^\w*$`)
)

// Check refuses names that a tool would take for an option, a connection string or SQL.
func (c Catalog) Check() error {
	for _, d := range c.Databases {
		if !usableName.MatchString(d.Name) || !usableCollation.MatchString(d.Collation) {
			return fmt.Errorf("cannot handle the database %q: its name has unusual characters", d.Name)
		}
	}
	return nil
}

// NameOn returns what another server calls one of the catalog's databases. The main ones take each
// other's place. Any other keeps its name, unless that server has it under words of its own, such as
// shop_staging for shop_production. words holds pairs of such words.
func (c Catalog) NameOn(other Catalog, name string, words ...string) string {
	if name == c.Main && c.Main != other.Main && usableName.MatchString(other.Main) {
		return other.Main
	}

	for pair := range slices.Chunk(append([]string{c.Main, other.Main}, words...), 2) {
		renamed := strings.Replace(name, pair[0], pair[1], 1)
		if !other.Has(name) && other.Has(renamed) && !c.Has(renamed) {
			return renamed
		}
	}
	return name
}

// Extension returns the ending of a dump's file name.
func Extension(kind string) string { return scripts[kind].extension }

// Save writes a consistent dump of one database.
func (s Server) Save(ctx context.Context, database string, to io.Writer) error {
	return s.run(ctx, scripts[s.Kind].save, nil, to, database)
}

// Owners says whose a loaded database is.
type Owners string

// Either way, the server's accounts keep the rights that they had in the database that is replaced.
const (
	SavedOwners   Owners = "saved"
	PresentOwners Owners = "present"
)

// Load replaces the database of the given name with a dump.
func (s Server) Load(ctx context.Context, d Database, name string, owners Owners, from io.Reader) error {
	return s.run(ctx, scripts[s.Kind].load, from, io.Discard, d.Name, name, strconv.FormatBool(owners == SavedOwners), d.Collation)
}

// FindDirectory returns where the server keeps its files.
func (s Server) FindDirectory(ctx context.Context) (string, error) {
	lines, err := s.readLines(ctx, scripts[s.Kind].directory)
	return path.Clean(sanitize.Line(lines[0])), err
}

// Measure returns the bytes that databases take with their indexes, or all of them if none is named.
func (s Server) Measure(ctx context.Context, only ...Database) (bytes int64, _ error) {
	lines, err := s.readLines(ctx, scripts[s.Kind].sizes)
	for _, line := range lines {
		size, name, _ := strings.Cut(line, " ")
		if len(only) == 0 || (Catalog{Databases: only}).Has(name) {
			n, _ := strconv.ParseInt(size, 10, 64)
			bytes += n
		}
	}
	return bytes, err
}

// ToolsToLoad returns the programs that Load calls, in the form that CheckTools takes.
func ToolsToLoad(kind string) []string { return scripts[kind].loaders }

// ToolsToSave is the same for Save and SaveAccounts.
func ToolsToSave(kind string) []string { return scripts[kind].savers }

const checkTools = `for tool; do
	command -v "${tool% or *}" >/dev/null || command -v "${tool#* or }" >/dev/null || printf '%s, ' "$tool"
done`

// ErrNoTool is followed by the names of programs.
var ErrNoTool = errors.New("the image lacks")

// CheckTools fails unless a running container has the programs. Each is "NAME", or "NAME or NAME".
func CheckTools(ctx context.Context, e *docker.Engine, container string, tools ...string) error {
	missing := bound.NewOutput(bound.Small)
	if err := RunScript(ctx, e, container, checkTools, nil, missing, tools...); err != nil {
		return fmt.Errorf("cannot run sh: %w", err)
	}
	if names := strings.TrimSuffix(missing.String(), ", "); names != "" {
		return fmt.Errorf("%w %s", ErrNoTool, sanitize.Line(names))
	}
	return nil
}

// FindLocked returns the tables that take no writes while Save reads them, and their size.
func (s Server) FindLocked(ctx context.Context) (tables []string, bytes int64, _ error) {
	if s.Kind != MySQL {
		return nil, 0, nil
	}

	lines, err := s.readLines(ctx, listLocked)
	for _, line := range lines {
		if name, size, ok := strings.Cut(line, "\t"); ok {
			n, _ := strconv.ParseInt(size, 10, 64) // NULL for a table that is stored elsewhere
			bytes += n
			tables = append(tables, sanitize.Line(name))
		}
	}
	return tables, bytes, err
}

func (s Server) readLines(ctx context.Context, script string) ([]string, error) {
	out := bound.NewOutput(bound.Small)
	err := s.run(ctx, script, nil, out)
	return strings.Split(strings.TrimSuffix(out.String(), "\n"), "\n"), err
}

func (s Server) run(ctx context.Context, script string, in io.Reader, out io.Writer, args ...string) error {
	return RunScript(ctx, s.Engine, s.Container, scripts[s.Kind].login+script, in, out, args...)
}

// trailer ends the output of every script. A stream that was cut looks like one that has ended.
const trailer = "\nringside: end of output\n"

// RunScript runs a shell script in a container, and fails unless all of its output has arrived.
func RunScript(ctx context.Context, e *docker.Engine, container, script string, in io.Reader, out io.Writer, args ...string) error {
	var complaints []string
	body := &withoutTrailer{to: out}
	argv := append([]string{"sh", "-ec", script + "\nprintf %s '" + trailer + "'", "sh"}, args...)
	code, err := e.Pipe(ctx, container, argv, docker.Streams{In: in, Out: body, Line: func(l docker.LogLine) {
		complaints = addComplaint(complaints, fmt.Sprintf("%.300s", redact.Text(l.Text)))
	}})

	switch {
	case err != nil:
		return err
	case code != 0:
		return fmt.Errorf("exit code %d: %s", code, strings.Join(complaints, "; "))
	case string(body.last) != trailer:
		return errors.New("the connection was cut before the end")
	}
	return nil
}

// addComplaint keeps three lines: from the first that says "error", or else the last ones.
func addComplaint(lines []string, line string) []string {
	switch {
	case len(lines) < 3:
		return append(lines, line)
	case strings.Contains(strings.ToLower(lines[0]), "error"):
		return lines
	}
	return append(lines[1:], line)
}

// withoutTrailer holds back as many bytes as the trailer has.
type withoutTrailer struct {
	to   io.Writer
	last []byte
}

func (w *withoutTrailer) Write(p []byte) (int, error) {
	w.last = append(w.last, p...)
	ready := max(0, len(w.last)-len(trailer))
	_, err := w.to.Write(w.last[:ready])
	w.last = slices.Delete(w.last, 0, ready)
	return len(p), err
}
