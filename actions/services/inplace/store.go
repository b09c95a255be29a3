package inplace

import (
	"archive/tar"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"io/fs"
	"path"
	"slices"
	"strconv"
	"strings"

	"ringside/actions"
	"ringside/actions/reading/record"
	"ringside/backends/base/bound"
	"ringside/backends/base/safe"
	"ringside/backends/docker"
	"ringside/backends/docker/compose"
	"ringside/backends/docker/dump"
	"ringside/backends/fleet"
)

// requiredTools are the programs that the scripts of a store call.
const requiredTools = "cp dd df du find head sha256sum stat sync timeout xargs"

// documentLimit bounds a Compose file, and a list of shipped files.
const documentLimit = 32 << 20

// store keeps a service's releases and saved data on its server, beside the project's directory. It works
// through a container, since the SSH user may not read what containers write, and colleagues log in as others.
//
//	RELEASE/compose.json, manifest.json, files/
//	saved/NAME/
//	shipped.json    the manifest of what is in the project's directory
//	reserve         space for the way back
type store struct {
	server
	directory string // the project's
	image     string // has the tools
	held      *heldContainer
	documents map[string]compose.Document // those that were read, by release
}

// hostRoot is where the container has the server's paths.
const hostRoot = "/ringside-host"

func (st *store) path(names ...string) string {
	return path.Join(StorePath(st.service.Name, st.directory), path.Join(names...))
}

// StorePath returns where the server keeps the releases and the saved data of a project's directory.
func StorePath(service, directory string) string {
	return path.Join(path.Dir(directory), ".ringside-releases", service)
}

// DeleteStore deletes that. In a directory that Ringside has made, the files that are still as it sent them go too.
func DeleteStore(ctx context.Context, pr actions.Progress, e *docker.Engine, s fleet.Service, directory string) error {
	st := &store{server: server{service: s, engine: e}, directory: directory}
	return st.open(ctx, nil, func(tools toolContainer) error {
		if path.Dir(directory) == fleet.ProjectsHome {
			none := &storedRelease{Release: record.Release{Run: "none", Layout: &record.Layout{}}}
			if err := tools.write(ctx, none.Run+"/manifest.json", manifest{}); err != nil {
				return err
			}
			if err := tools.ship(ctx, pr, none); err != nil {
				return err
			}
		}
		_, err := tools.run(ctx, `cd /; rm -rf "$1"`, "", hostRoot+st.path())
		return err
	})
}

// toolContainer is a running container with the store, and with some data at mountOf.
type toolContainer struct {
	*store
	id string
}

func keyOf(source string) string {
	return fmt.Sprintf("%s-%.8s", path.Base(source), actions.Hash(source))
}

func mountOf(source string) string { return "/ringside-data/" + keyOf(source) }

// open calls use with a tool container. That ends whatever the tool container of a killed run is still doing.
func (st *store) open(ctx context.Context, sources []string, use func(toolContainer) error) error {
	lacks := func(source string) bool { return !slices.Contains(st.held.sources, source) }
	if st.held != nil && !slices.ContainsFunc(sources, lacks) {
		return use(st.held.toolContainer)
	}
	st.release()
	if err := st.findImage(ctx); err != nil {
		return err
	}

	spec := docker.Idle(st.image)
	spec.Host.SecurityOpt = []string{"label=disable"}
	spec.Host.Binds = []string{path.Dir(st.directory) + ":" + path.Join(hostRoot, path.Dir(st.directory))}
	for _, source := range slices.Compact(slices.Sorted(slices.Values(sources))) {
		spec.Host.Binds = append(spec.Host.Binds, source+":"+mountOf(source))
	}

	hasStarted := false
	err := st.start(ctx, spec, func(tools toolContainer) error {
		hasStarted = true
		return use(tools)
	})
	if !hasStarted {
		return st.adviseOnFullDisk(err, engineDirectory)
	}
	return err
}

// heldContainer outlasts a step, so that users need not wait for its start and its removal.
type heldContainer struct {
	toolContainer
	sources []string
	end     chan struct{}
	ended   chan error
}

// hold starts a tool container that open uses until release is called.
func (st *store) hold(ctx context.Context, sources []string) error {
	st.release()
	held := &heldContainer{sources: sources, end: make(chan struct{}), ended: make(chan error, 1)}
	ready := make(chan toolContainer)
	safe.Go("keep the files of "+st.service.Name+" at hand", func() {
		held.ended <- st.open(ctx, sources, func(tools toolContainer) error {
			ready <- tools
			<-held.end
			return nil
		})
	})

	select {
	case held.toolContainer = <-ready:
		st.held = held
		return nil
	case err := <-held.ended:
		return err
	}
}

func (st *store) release() {
	if st.held != nil {
		close(st.held.end)
		<-st.held.ended
		st.held = nil
	}
}

func (srv server) toolContainerName() string { return srv.service.Name + "-files" }

func (st *store) start(ctx context.Context, spec docker.Spec, use func(toolContainer) error) error {
	return st.engine.WithScratch(ctx, st.toolContainerName(), spec, func(id string) error {
		if err := st.engine.StartScratch(ctx, id); err != nil {
			return err
		}
		return use(toolContainer{st, id})
	})
}

const toolImage = "busybox:latest"

// findImage pulls one only if none of the service's own has the tools.
func (st *store) findImage(ctx context.Context) error {
	if st.image != "" {
		return nil
	}
	if _, err := st.engine.ImageOf(ctx, toolImage); err == nil {
		st.image = toolImage
		return nil
	}

	own, err := st.listImages(ctx)
	if err != nil {
		return err
	}
	for _, image := range own {
		err := st.start(ctx, docker.Idle(image), func(tools toolContainer) error {
			return dump.RunScript(ctx, st.engine, tools.id, `for tool in `+requiredTools+`; do command -v $tool; done`, nil, io.Discard)
		})
		if err == nil {
			st.image = image
			return nil
		}
	}

	if _, err := st.engine.Pull(ctx, toolImage, func(docker.PullProgress) {}); err != nil {
		return fmt.Errorf("cannot copy files on the server: none of the service's images has sh and its tools (%s), and %w", requiredTools, err)
	}
	st.image = toolImage
	return nil
}

// run runs a script in the store's directory, and returns its output.
func (tools toolContainer) run(ctx context.Context, script, input string, args ...string) (string, error) {
	const enter = `mkdir -p "$1"; chmod 700 "$1"; cd "$1"; shift; host=` + hostRoot + "\n"

	var in io.Reader
	if input != "" {
		in = strings.NewReader(input)
	}
	out := bound.NewOutput(documentLimit)
	err := dump.RunScript(ctx, tools.engine, tools.id, enter+script, in, out, append([]string{hostRoot + tools.path()}, args...)...)
	text, tooLong := out.All()
	return string(text), cmp.Or(err, tooLong)
}

// load reads a file of the store. It fails with fs.ErrNotExist if there is none.
func (tools toolContainer) load(ctx context.Context, name string, into any) error {
	err := tools.engine.Download(ctx, tools.id, hostRoot+tools.path(name), func(_ *tar.Header, content io.Reader) error {
		return json.NewDecoder(io.LimitReader(content, documentLimit)).Decode(into)
	})
	if docker.IsNotFound(err) {
		return fmt.Errorf("%s on the server: %w", tools.path(name), fs.ErrNotExist)
	}
	return err
}

// write replaces a file of the store, whole or not at all.
func (tools toolContainer) write(ctx context.Context, name string, value any) error {
	const script = `mkdir -p "$(dirname "$1")"; cat >"$1.new"; [ "$(stat -c %s "$1.new")" = "$2" ]; mv "$1.new" "$1"`

	text, err := json.Marshal(value)
	if err == nil {
		_, err = tools.run(ctx, script, string(text), name, strconv.Itoa(len(text)))
	}
	return err
}

// pruneScript removes the releases and the copies that are not among its arguments. Of the data that restores
// have displaced, the last three stay.
const pruneScript = `for d in */compose.json saved/*/ saved/.part/; do
	d=${d%/*}
	case " $* " in *" ${d##*/} "*) ;; *) rm -rf "$d" ;; esac
done
set -- displaced/*
while [ $# -gt 3 ]; do rm -rf "$1"; shift; done`

// storedRelease is a release that the server has.
type storedRelease struct {
	record.Release
	doc compose.Document
}

// loadRelease reads the state, and a release from the store.
func (st *store) loadRelease(ctx context.Context, release string) (state, *storedRelease, error) {
	now, err := st.read(ctx)
	if err != nil {
		return now, nil, err
	}
	if now.layoutOf(release) == nil {
		return now, nil, fmt.Errorf("the server no longer has the release of run %s: deploy it again", release)
	}

	doc, isLoaded := st.documents[release]
	if !isLoaded {
		if err := st.open(ctx, nil, func(tools toolContainer) error { return tools.load(ctx, release+"/compose.json", &doc) }); err != nil {
			return now, nil, err
		}
		st.documents[release] = doc
	}
	if doc.Services[st.service.Compose.Service] == nil {
		return now, nil, fmt.Errorf("the release of run %s has no part %s: set compose.service to the value that it had in that run", release, st.service.Compose.Service)
	}
	return now, &storedRelease{*now.Release(release), doc}, nil
}
