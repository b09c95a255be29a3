package compose

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"

	"ringside/backends/base/human"
	"ringside/backends/base/sanitize"
	"ringside/backends/docker"
)

// Rendering is a whole project as one file for Compose on a server, and the files that it mounts.
type Rendering struct {
	Document Document
	Parts    []RenderedPart         // each comes after its dependencies
	Files    map[string]string      // what is shipped: the path on this machine, by that on the server
	Data     map[string]string      // likewise, the directories that are not
	Parents  map[string]fs.FileMode // of the directories above what is shipped, by their paths on the server
	Notes    []Note

	Untracked []string // the shipped files that lie beside those of Git, and that another checkout lacks
	Variables Variables
}

// RenderedPart is one service of a Rendering.
type RenderedPart struct {
	Part
	Build         *docker.Build
	FallbackBuild *docker.Build // for an Image that cannot be pulled
	PullPolicy    string
	Platform      string
	Shipped       []string // the paths on the server that it gets from this machine
}

// Server is what a Rendering needs to know of its destination.
type Server struct {
	Home string   // of the SSH user
	Data []string // directories that hold data already

	Variables Variables // of the live release
}

// Render reads what "docker compose up" would start. It rejects no key: Compose itself gets them all.
func Render(ctx context.Context, src Source, server Server) (*Rendering, error) {
	r, err := open(src, false)
	if err != nil {
		return nil, err
	}
	r.env["PWD"] = r.dir
	p, err := r.load(ctx, r.env, true)
	if err != nil {
		return nil, r.failed(err)
	}
	if p, err = r.resolve(r.enabled(p)); err != nil {
		return nil, err
	}

	x := &renderer{reader: r, server: server, local: p, written: r.unresolved(ctx), out: &Rendering{Files: map[string]string{}, Data: map[string]string{}, Parents: map[string]fs.FileMode{}}}
	x.remote = copyProject(p)
	for _, name := range ordered(p, p.ServiceNames(), func(_ string, d types.ServiceDependency) bool { return d.Required }) {
		x.renderService(ctx, name)
	}
	for _, profile := range x.profiles {
		x.openParentsOf(profile)
	}
	x.noteShipped()
	x.noteVariables()
	if err := errors.Join(x.errs...); err != nil {
		return nil, err
	}

	x.out.Notes = slices.DeleteFunc(r.notes, func(n Note) bool { return n.Key == "proxies" })
	return x.out, x.writeDocument()
}

type renderer struct {
	*reader
	server        Server
	local, remote *types.Project // with the paths of this machine, and of the server
	written       func() (*types.Project, error)
	variables     map[string]string
	shipped       []string // as the user knows them
	profiles      []string // for seccomp, on the server
	out           *Rendering
	errs          []error
}

func (x *renderer) renderService(ctx context.Context, name string) {
	one := *x.reader
	one.Service = name
	c := &conversion{reader: &one, project: x.local, written: x.written, s: x.local.Services[name], out: &Member{}}
	c.out.Platform = c.s.Platform

	part := RenderedPart{Part: outlinePart(x.local, c.s), PullPolicy: c.s.PullPolicy, Platform: c.s.Platform}
	part.readRelations(c)
	if prefersImage(c.s) {
		part.FallbackBuild = c.build(c.s.Build)
		text := fmt.Sprintf("%s is built from its URL only if %s cannot be pulled; to build it always, set pull_policy: build", name, c.s.Image)
		x.notes = append(x.notes, Note{"build", sanitize.Line(text), Harmless})
	} else if c.s.Build != nil {
		part.Build = c.build(c.s.Build)
	}
	ship := func(key, source string) string {
		if err := x.ship(ctx, source); err != nil {
			c.bad(key, "%v", err)
		}
		part.Shipped = append(part.Shipped, x.onServer(x.local.Name, source))
		return x.onServer(x.local.Name, source)
	}

	s := x.remote.Services[name]
	for i, v := range s.Volumes {
		if rest, inHome := c.cutHome(i); inHome {
			s.Volumes[i].Source = path.Join(x.server.Home, rest)
		} else if source := c.local(i, v); source != "" {
			s.Volumes[i].Source = ship("volumes", source)
		} else if device := x.local.Volumes[v.Source].DriverOpts["device"]; strings.HasPrefix(device, x.dir+string(filepath.Separator)) {
			x.remote.Volumes[v.Source].DriverOpts["device"] = ship("volumes", device)
		}
	}
	for i, option := range s.SecurityOpt {
		if m := seccomp.FindStringSubmatch(option); m != nil && path.Ext(m[1]) == ".json" && !path.IsAbs(m[1]) {
			profile := ship("security_opt", x.local.RelativePath(m[1]))
			s.SecurityOpt[i] = "seccomp=" + profile
			x.profiles = append(x.profiles, profile)
		}
	}

	supply := func(key, name string, def types.FileObjectConfig) types.FileObjectConfig {
		if _, err := os.Stat(def.File); err == nil {
			def.File = ship(key, def.File)
		} else if strings.HasPrefix(def.File, x.dir) {
			c.bad(key, "%s does not exist: create it", def.File)
		} else if def.Environment != "" {
			def.Environment = x.addVariable(key+name, c.content(key, name, def))
			def.Content = ""
		}
		return def
	}
	for _, ref := range s.Secrets {
		x.remote.Secrets[ref.Source] = types.SecretConfig(supply("secrets", ref.Source, types.FileObjectConfig(x.local.Secrets[ref.Source])))
	}
	for _, ref := range s.Configs {
		x.remote.Configs[ref.Source] = types.ConfigObjConfig(supply("configs", ref.Source, types.FileObjectConfig(x.local.Configs[ref.Source])))
	}

	if s.Secrets != nil {
		s.Labels = s.Labels.Add(docker.LabelSecrets, strings.Join(secretPaths(s), ":"))
	}
	s.Build = nil
	x.remote.Services[name] = s
	x.out.Parts = append(x.out.Parts, part)
	x.errs = append(x.errs, c.errs...)
}

// addVariable returns the name under which Compose gets the value of a secret or config.
func (x *renderer) addVariable(name, value string) string {
	if x.variables == nil {
		x.variables = map[string]string{}
	}
	variable := fmt.Sprintf("RINGSIDE_%X", name)
	x.variables[variable] = value
	return variable
}

// ship decides which files of a mounted path follow the release.
func (x *renderer) ship(ctx context.Context, source string) error {
	there := x.onServer(x.local.Name, source)
	source, _ = x.envFile(source)
	tracked, err := listTracked(ctx, source)
	if err != nil {
		return err
	}

	isWritten := isWrittenByAny(x.local, source)
	staysData := isWritten && len(tracked) == 0 && slices.Contains(x.server.Data, there)
	if x.describeRelative(source, "").IsData || staysData {
		x.out.Data[there] = source
		x.noteLocalData(there, source)
		return nil
	}
	x.shipped = append(x.shipped, x.short(source))
	x.addParents(source)

	wanted := map[string]bool{".": true}
	for _, file := range tracked {
		for ; !wanted[file]; file = path.Dir(file) {
			wanted[file] = true
		}
	}

	var leftOut []string
	root := canonical(source)
	err = filepath.WalkDir(root, func(name string, d fs.DirEntry, err error) error {
		if err != nil {
			return fmt.Errorf("%w; if it holds data, list it under compose.data in ringside.yaml", err)
		}
		rest, _ := filepath.Rel(root, name)
		rest = filepath.ToSlash(rest)

		switch {
		case d.Name() == ".git", d.IsDir() && x.isDeclaredData(name):
		case isWritten && len(tracked) > 0 && !wanted[rest]:
			leftOut = append(leftOut, rest)
		case d.Type()&^(fs.ModeDir|fs.ModeSymlink) != 0, strings.ContainsAny(rest, "\n\r"):
			return fmt.Errorf("%q cannot be copied to the server: mount an absolute path there instead", name)
		default:
			x.out.Files[path.Join(there, rest)] = name
			if len(tracked) > 0 && !wanted[rest] && !d.IsDir() {
				x.out.Untracked = append(x.out.Untracked, path.Join(there, rest))
			}
			return nil
		}
		if d.IsDir() {
			return fs.SkipDir
		}
		return nil
	})

	if isWritten {
		x.withholdDatabases(there, source)
	}
	if leftOut != nil {
		text := fmt.Sprintf("only files that Git tracks are sent from %s, because it is mounted for writing; not sent: %s", x.short(source), human.Few(leftOut, 3))
		x.notes = append(x.notes, Note{NoteUntracked, sanitize.Line(text), Harmless})
	}
	return err
}

// noteVariables names the unset ones, unless only parts that do not start have them.
func (x *renderer) noteVariables() {
	var unset []string
	for _, name := range slices.Sorted(maps.Keys(x.missing)) {
		one := *x.reader
		usesIt := func(service string) bool {
			one.Service = service
			return one.uses(name)
		}
		if slices.ContainsFunc(x.local.ServiceNames(), usesIt) || !slices.ContainsFunc(x.local.DisabledServiceNames(), usesIt) {
			unset = append(unset, name)
		}
	}
	x.out.Variables = x.listVariables(unset)
	x.notes = append(x.notes, x.out.Variables.NoteUnset(x.server.Variables)...)
}

func (x *renderer) writeDocument() error {
	text, err := x.remote.WithoutUnnecessaryResources().MarshalJSON()
	if err != nil {
		return err
	}
	doc := &x.out.Document
	if err := json.Unmarshal(bytes.ReplaceAll(text, []byte("$"), []byte("$$")), doc); err != nil { // Compose expands variables again
		return err
	}
	doc.Variables = x.variables
	doc.DropLocalKeys()

	for name, s := range x.remote.Services {
		for i, v := range s.Volumes {
			if v.Bind != nil { // versions of Compose differ in the default
				doc.Services[name].List("volumes")[i].Child("bind")["create_host_path"] = bool(v.Bind.CreateHostPath)
			}
		}
	}
	return nil
}

// ReadProjectName returns the name that Compose would give the project.
func ReadProjectName(ctx context.Context, src Source) (string, error) {
	r, err := open(src, false)
	if err != nil {
		return "", err
	}
	p, err := r.load(ctx, r.env, true)
	if err != nil {
		return "", r.failed(err)
	}
	return p.Name, nil
}
