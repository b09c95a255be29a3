// Package compose reads Compose files with the specification's own library: one service for
// the colours of a deploy, or a whole project for a sandbox. Every key of a service is applied,
// replaced with a note that says so, or rejected by name; none is ignored.
package compose

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/compose-spec/compose-go/v2/dotenv"
	"github.com/compose-spec/compose-go/v2/loader"
	"github.com/compose-spec/compose-go/v2/schema"
	"github.com/compose-spec/compose-go/v2/template"
	"github.com/compose-spec/compose-go/v2/tree"
	"github.com/compose-spec/compose-go/v2/types"
	"github.com/sirupsen/logrus"

	"ringside/backends/base/bound"
	"ringside/backends/base/lazyregexp"
	"ringside/backends/base/ownfile"
	"ringside/backends/base/sanitize"
	"ringside/backends/docker"
	"ringside/backends/fleet"
)

// Source identifies a service in a Compose file, or in a directory that has one. Vars are used
// in addition to the process environment and the .env file next to the Compose file, as in
// Compose.
type Source struct {
	File, Service string
	Vars          map[string]string
	Port          int  // the container port behind the proxy; 0 takes it from the file
	Remote        bool // the engine cannot see this machine's files

	Role   fleet.RoleKind // "" for the web role
	Builds bool           // the caller runs the service's build section

	Settings fleet.Compose // all that the configuration says about the project
}

// Container is one service's definition from a Compose file.
type Container struct {
	docker.Spec
	Image string // as written in the file, or ""
	Port  int    // the port behind the proxy, or 0
	Notes []Note
	Build *docker.Build // only with Source.Builds

	FallbackBuild *docker.Build // for an Image that cannot be pulled

	Variables Variables `json:"-"`

	Project string // its name, as Compose determines it
	Written string // the text of the project's files, before variables are filled in

	Relatives []Relative // the relative directories that it writes to, on another host
	Mounted   []string   // the relative paths that it only reads, on this machine

	OpenPorts []OpenPort

	Scale  int    // containers that the file asks for
	Called string // the name of a long-lived part's container

	Twins     []string // the file's other services with the same image or build
	Addresses []string // the file's other services that its variables name as a host
}

// Note describes one way in which a container differs from that of "docker compose up".
type Note struct {
	Key  string // stable
	Text string
	Risk Risk
}

// Risk is the harm that a difference can do.
type Risk int

// Risks, in rising order.
const (
	Harmless   Risk = iota
	Noticeable      // something that the file asks for is missing
	Harmful         // it may lose data, or start with an empty password
)

// maxFile limits the size of a Compose file.
const maxFile = 4 << 20

// Read reads one service. Its errors include the file name and, if known, the line.
func Read(ctx context.Context, src Source) (*Container, error) {
	r, err := open(src, false)
	if err != nil {
		return nil, err
	}
	p, err := r.load(ctx, r.env, true)
	if err != nil {
		return nil, r.failed(err)
	}
	if _, ok := p.Services[r.Service]; !ok {
		return nil, r.at(fmt.Errorf("no service named %q", r.Service), "services")
	}
	p, unread := r.resolve(p)
	if p == nil {
		return nil, unread
	}
	c := r.convert(p, r.unresolved(ctx), 1)
	c.adapt()
	if err := errors.Join(append(c.errs, unread)...); err != nil {
		return nil, err
	}
	isUnused := func(name string) bool { return !r.uses(name) }
	c.out.Variables = r.listVariables(slices.DeleteFunc(slices.Sorted(maps.Keys(r.missing)), isUnused))
	c.out.Notes = slices.Concat(r.notes, c.out.Variables.NoteUnset(Variables{}), c.out.Notes)
	c.out.Project = p.Name
	c.out.OpenPorts = findOpenPorts(c.s)
	for _, f := range r.files {
		c.out.Written += string(f.Content) + "\n"
	}
	return &c.out.Container, nil
}

// open reads the files of a project, and its variables.
func open(src Source, sandbox bool) (*reader, error) {
	silence()
	r := &reader{Source: src, sandbox: sandbox, missing: map[string]bool{}, used: map[string]bool{}}
	if err := r.discover(); err != nil {
		return nil, err
	}
	if has, err := docker.HasProxies(); err != nil {
		r.notes = append(r.notes, Note{"proxies", sanitize.Line("cannot read Docker's config.json, so containers get no proxies from it: " + err.Error()), Harmless})
	} else if has {
		r.notes = append(r.notes, Note{"proxies", "containers get the proxies that Docker's config.json sets for their engine, as in Compose", Harmless})
	}
	return r, nil
}

// convert converts one container of the reader's service.
func (r *reader) convert(p *types.Project, unresolved func() (*types.Project, error), number int) *conversion {
	s := p.Services[r.Service]
	c := &conversion{reader: r, project: p, written: unresolved, s: s, out: &Member{Container: Container{Image: s.Image}, Service: r.Service, Number: number}}
	c.run()
	return c
}

// silence keeps the library's warnings off the terminal. This package reports whatever they
// warn about.
func silence() { logrus.SetOutput(io.Discard) }

func readSmall(path string) ([]byte, error) {
	f, err := ownfile.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	b, err := bound.All(f, maxFile)
	if bound.Of(err) != nil {
		err = fmt.Errorf("%s is larger than 4 MiB", path)
	}
	return b, err
}

// environment returns the variables for interpolation. In order of precedence, they come
// from src.Vars, the process environment and .env.
func environment(src Source, dir string) (types.Mapping, error) {
	env := types.NewMapping(os.Environ())
	delete(env, "COMPOSE_FILE") // the shell's is about the shell's directory
	file, isOwn := src.envFile(filepath.Join(dir, ".env"))
	if _, err := os.Stat(file); err != nil && isOwn {
		return nil, fmt.Errorf("cannot read the variables in the files under env_files: %w", err)
	}
	if err := ownfile.Check(file); err != nil {
		return nil, err
	}
	own, err := dotenv.GetEnvFromFile(env, []string{file})
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		if _, there := os.Stat(file); there == nil {
			return nil, fmt.Errorf("cannot read %s: %s", file, unquoted(err))
		}
	}
	for k, v := range own {
		if _, set := env[k]; !set {
			env[k] = v
		}
	}
	maps.Copy(env, src.Vars)
	return env, nil
}

// reader reads one project. Its File is the project's first file.
type reader struct {
	Source
	files   []types.ConfigFile
	dir     string // absolute
	env     types.Mapping
	sandbox bool
	notes   []Note          // about the project as a whole
	missing map[string]bool // variables that are unset and have no default
	used    map[string]bool // variables that were looked up
	strange []tree.Path     // unsupported keys
}

func (r *reader) parse(ctx context.Context, env types.Mapping, resolve bool, others *strangers) (*types.Project, error) {
	details := types.ConfigDetails{WorkingDir: r.dir, Environment: maps.Clone(env), ConfigFiles: r.files}
	return loader.LoadWithContext(ctx, details, func(o *loader.Options) {
		o.SetProjectName(project(env, r.dir, r.Service))
		if r.Service != "" {
			o.SelectedServices = []string{r.Service}
		}
		o.Profiles = []string{"*"}
		o.ResolvePaths, o.SkipResolveEnvironment, o.SkipResolveLabels = resolve, true, true
		o.ResourceLoaders = []loader.ResourceLoader{others}
		o.Interpolate.Substitute = r.substitute
		loader.WithSupportedAttributes(supported(), r.found)(o)
	})
}

// resolve reads the env_file and label_file of the services in use. If some are missing or
// belong to a stranger, it returns both an error and the project without them, so that the
// caller can report the other causes too.
func (r *reader) resolve(p *types.Project) (*types.Project, error) {
	var errs []error
	for _, name := range p.ServiceNames() {
		s := p.Services[name]
		skip := func(key, file string, required bool) bool {
			if r.Service != "" && r.Service != name {
				return true
			}
			err := ownfile.Check(file)
			if _, absent := os.Stat(file); err == nil && absent != nil && required {
				err = fmt.Errorf("%s does not exist: create it, or remove it from the list", file)
			}
			if err != nil {
				errs = append(errs, r.at(fmt.Errorf("cannot use %s in service %s: %w", key, name, err), "services", name, key))
			}
			return err != nil
		}
		r.useOwnEnvFiles(s.EnvFiles)
		s.EnvFiles = slices.DeleteFunc(s.EnvFiles, func(f types.EnvFile) bool { return skip("env_file", f.Path, bool(f.Required)) })
		s.LabelFiles = slices.DeleteFunc(s.LabelFiles, func(f string) bool { return skip("label_file", f, true) })
		p.Services[name] = s
	}
	p, err := p.WithServicesEnvironmentResolved(false)
	if err == nil {
		p, err = p.WithServicesLabelsResolved(false)
	}
	if err != nil {
		return nil, errors.Join(append(errs, r.fail(err))...)
	}
	r.registerSecrets(p)
	return p, errors.Join(errs...)
}

// strangers rejects extended or included files that fail ownfile.Check. It acts as a
// resource loader that accepts only those files and then fails to load them.
type strangers struct {
	dirs  map[string]bool // directories of the files seen so far; a path may be relative to any of them
	asked bool            // the project names another file
	err   error
}

// Accept implements loader.ResourceLoader.
func (s *strangers) Accept(path string) bool {
	s.asked = true
	for _, dir := range slices.Collect(maps.Keys(s.dirs)) {
		file := path
		if !filepath.IsAbs(path) {
			file = filepath.Join(dir, path)
		}
		if s.err = ownfile.Check(file); s.err != nil {
			return true
		}
		s.dirs[filepath.Dir(file)] = true
	}
	return false
}

// Load implements loader.ResourceLoader.
func (s *strangers) Load(context.Context, string) (string, error) { return "", s.err }

// Dir implements loader.ResourceLoader.
func (s *strangers) Dir(path string) string { return filepath.Dir(path) }

// project returns the project name as Compose determines it: COMPOSE_PROJECT_NAME first,
// then the name in the file, then the directory. If the directory name has no valid
// characters, such as 東京, it uses the service name.
func project(env types.Mapping, dir, service string) (name string, explicit bool) {
	if name = env["COMPOSE_PROJECT_NAME"]; name != "" {
		return name, true
	}
	return cmp.Or(loader.NormalizeProjectName(filepath.Base(dir)), loader.NormalizeProjectName(service), "ringside"), false
}

// supported returns the specification's keys, minus the service keys that we do not honour.
// Keys outside services are checked when a service uses them.
var supported = sync.OnceValue(func() []tree.Path {
	return slices.DeleteFunc(slices.Clone(schema.AttributePaths()), func(p tree.Path) bool {
		key, inService := strings.CutPrefix(string(p), "services.*.")
		return inService && !leadsTo(key)
	})
})

func (r *reader) found(list []loader.UnsupportedAttribute) {
	for _, u := range list {
		r.strange = append(r.strange, u.Path)
	}
}

// substitute interpolates variables. Compose treats an unset variable as empty and prints a
// warning; we record it for a note.
func (r *reader) substitute(text string, m template.Mapping) (string, error) {
	lookUp := func(name string) (string, bool) {
		r.used[name] = true
		return m(name)
	}
	return template.SubstituteWithOptions(text, lookUp, template.WithoutLogging,
		template.WithReplacementFunction(func(sub string, m template.Mapping, cfg *template.Config) (string, error) {
			v, applied, err := template.DefaultReplacementAppliedFunc(sub, m, cfg)
			if err == nil && !applied {
				r.missing[strings.Trim(sub, "${}")] = true
			}
			return v, err
		}))
}

// check rejects the service's unsupported keys.
func (c *conversion) check() {
	prefix := string(tree.NewPath("services").Next(c.Service)) + "."
	for _, path := range slices.Compact(slices.Clone(c.strange)) {
		if key, ours := strings.CutPrefix(string(path), prefix); ours {
			c.bad(tree.Path(key).String(), "%s", why(plain(key)))
		}
	}
}

// mayBeSecret reports whether a variable's name could be the end of a password that contains "$".
func mayBeSecret(name string) bool { return name != strings.ToUpper(name) }

// unset returns the error for a variable that has no value.
func unset(name string) error {
	if mayBeSecret(name) {
		return errors.New("a lowercase variable is not set, so it is empty; write a literal $ as $$")
	}
	return fmt.Errorf("the variable %s is not set, so it is empty; set it, or write ${%s:-}", name, name)
}

// plain replaces user-chosen names in a path with *, for lookups:
// "networks.front.ipv4_address" becomes "networks.*.ipv4_address".
func plain(key string) string {
	parts := strings.Split(key, ".")
	for i := range parts {
		if i == 1 && slices.Contains([]string{"networks", "depends_on", "ulimits", "models"}, parts[0]) {
			parts[i] = "*"
		}
	}
	return strings.Join(parts, ".")
}

// uses reports whether the service's definition refers to a variable. A service that extends
// another is assumed to use them all.
func (r *reader) uses(name string) bool {
	part := r.part("services", r.Service)
	if regexp.MustCompile(`\$\{?` + regexp.QuoteMeta(name) + `\b`).MatchString(part) {
		return true
	}
	return regexp.MustCompile(`(?m)^\s*extends\s*:`).MatchString(part)
}

// unresolved returns a function that loads the project again, with its paths as written. In
// a whole project, ${PWD} counts as a relative path.
func (r *reader) unresolved(ctx context.Context) func() (*types.Project, error) {
	raw := &reader{Source: r.Source, files: r.files, dir: r.dir, missing: map[string]bool{}, used: map[string]bool{}}
	env := maps.Clone(r.env)
	return sync.OnceValues(func() (*types.Project, error) {
		if (r.sandbox || r.Service == "") && r.used["PWD"] {
			dotted := maps.Clone(env)
			dotted["PWD"] = "."
			if p, err := raw.load(ctx, dotted, false); err == nil {
				return p, nil
			}
		}
		return raw.load(ctx, env, false)
	})
}

// failed returns the error for a project that cannot be loaded, together with the unset
// variables that may be its cause.
func (r *reader) failed(err error) error {
	switch {
	case len(r.missing) > 0:
		return errors.Join(r.needsVariables(), r.fail(err))
	case strings.Contains(err.Error(), "required variable"):
		return fmt.Errorf("%s %w: %s", r.File, ErrUnset, sanitize.Line(unquoted(err)))
	}
	return r.fail(err)
}

func (r *reader) needsVariables() error {
	var errs []error
	for _, name := range slices.Sorted(maps.Keys(r.missing)) {
		errs = append(errs, fmt.Errorf("%s %w: %w", r.mention(name), ErrUnset, unset(name)))
	}
	return errors.Join(errs...)
}

// fail rewords a library error and adds the position of the key it mentions.
func (r *reader) fail(err error) error {
	text := sanitize.Line(unquoted(err))
	if len(r.files) == 1 || strings.HasPrefix(text, "validating ") {
		for _, f := range r.files {
			text = strings.ReplaceAll(text, f.Filename+": ", "")
		}
	}
	text = strings.TrimPrefix(text, "validating ")
	if key := unknownKey.FindStringSubmatch(strings.TrimSpace(err.Error())); key != nil {
		path := strings.FieldsFunc(key[1]+"."+key[2], func(c rune) bool { return c == '.' })
		name, above := path[len(path)-1], path[:len(path)-1]
		return r.at(fmt.Errorf("unknown key %q%s", sanitize.Line(name), fleet.DidYouMean(name, keysAt(above))), path...)
	}
	if path, _, _ := strings.Cut(text, " "); strings.Contains(path, ".") {
		return r.at(errors.New(text), strings.Split(path, ".")...)
	}
	return fmt.Errorf("%s: %s", r.File, text)
}

// unknownKey matches the library's error for a key that is not in the specification. If it
// lists several, we report the first.
var unknownKey = lazyregexp.New(`(\S*) (?:additional propert(?:y|ies) '([^']+)'.* not allowed|false schema)$`)

// keysAt yields the keys that the specification allows under path.
func keysAt(path []string) iter.Seq[string] {
	return func(yield func(string) bool) {
		for _, p := range schema.AttributePaths() {
			parts := p.Parts()
			if len(parts) > len(path) && slices.EqualFunc(parts[:len(path)], path, func(want, have string) bool { return want == "*" || want == "[]" || want == have }) && !yield(parts[len(path)]) {
				return
			}
		}
	}
}

// quoting matches library errors that quote a value from the file, which could be a
// password, and gives their replacements.
var quoting = []struct {
	re  *lazyregexp.Regexp
	say string
}{
	{lazyregexp.New(`(?s)\.?\s*You may need to escape any \$ with another \$.*`), "; write a $$ as $$$$"},
	{lazyregexp.New(`(?s)(?:unexpected character|unterminated quoted value) .*`), "expected NAME=VALUE"},
	{lazyregexp.New(`(?s)(?:invalid|unsupported) value .*`), "invalid value"},
	{lazyregexp.New(`(?s)Invalid template: .*`), "invalid use of $"},
	{lazyregexp.New("mutually exclusive `([a-z_]+)` and `([a-z_]+)`"), "both $1 and $2"}, // these are keys, not values
	{lazyregexp.New("`[^`]*`|unknown anchor '[^']*'"), "a value"},
}

// unquoted returns a library error's text with file values removed.
func unquoted(err error) string {
	text := err.Error()
	for _, q := range quoting {
		text = q.re.ReplaceAllString(text, q.say)
	}
	return text
}

// refuse returns the error for an unsupported key.
func (r *reader) refuse(key, why string) error {
	return r.at(fmt.Errorf("cannot use %s in service %s: %s", key, r.Service, why), append([]string{"services", r.Service}, strings.Split(key, ".")...)...)
}
