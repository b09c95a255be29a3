package inplace

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/url"
	"slices"
	"strconv"
	"time"

	"ringside/actions"
	"ringside/actions/reading/record"
	"ringside/actions/services"
	"ringside/backends/base/bound"
	"ringside/backends/base/retry"
	"ringside/backends/base/shellquote"
	"ringside/backends/docker"
	"ringside/backends/docker/compose"
	"ringside/backends/docker/sharing"
	"ringside/backends/fleet"
	"ringside/backends/ssh"
)

// askLimit is how long a server may be silent before it answers a question.
const askLimit = 20 * time.Second

// labelPart marks the containers of a release in place. Its value changes whenever one has to be replaced.
const labelPart = "ringside.part"

// server is the engine of a service, and a shell beside it.
type server struct {
	world   services.World
	service fleet.Service
	engine  *docker.Engine
	shell   *ssh.Host
	socket  string // "" for the user's default
}

func (strategy Strategy) findServer(s fleet.Service) (server, error) {
	e, err := services.FindEngine(strategy.World, s.Engines[0])
	if err != nil {
		return server{}, err
	}
	spec := e.Spec()
	shell := strategy.Reach(spec)
	u, err := url.Parse(docker.Address(spec))
	if err != nil || shell == nil {
		return server{}, fmt.Errorf("%s is deployed in place, which runs Compose on its server: give the engine %s an ssh:// address", s.Name, spec.Name)
	}
	return server{world: strategy.World, service: s, engine: e, shell: shell, socket: cmp.Or(spec.Socket, u.Path)}, nil
}

// LoginOf returns how an engine's server is reached, if that is over SSH.
func LoginOf(spec fleet.Engine) (_ fleet.SSH, isOverSSH bool) {
	u, err := url.Parse(docker.Address(spec))
	if err != nil || u.Scheme != "ssh" {
		return fleet.SSH{}, false
	}
	if spec.Login != nil {
		return *spec.Login.SSH, true
	}

	port, _ := strconv.Atoi(u.Port())
	return fleet.SSH{Address: u.Hostname(), User: u.User.Username(), Port: port}, true
}

// state is what the engine has of a service.
type state struct {
	record.History
	picture sharing.Picture
	members []*docker.Container // of its Compose project
	colours []*docker.Container // what blue-green has deployed
}

func (srv server) read(ctx context.Context) (now state, err error) {
	ctx, cancel := bound.Silence(ctx, askLimit)
	defer cancel()
	if now.picture, err = sharing.Read(ctx, srv.engine); err != nil {
		return now, err
	}

	now.History = record.Gather(srv.service.Name, now.picture.Containers, now.picture.Records).History
	now.freezeUpgraded(srv.service.Engines[0])
	project := cmp.Or(srv.service.Compose.Project, now.ComposeProject())
	for _, c := range now.picture.Containers {
		owner := c.Labels[fleet.LabelService]
		switch {
		case owner == srv.service.Name && c.Labels[labelPart] == "":
			now.colours = append(now.colours, c)
		case owner == srv.service.Name, record.OfProject(c, project) && c.IsProjectMember():
			now.members = append(now.members, c)
		}
	}
	return now, nil
}

func (now state) containersOf(part string) []*docker.Container {
	return slices.DeleteFunc(slices.Clone(now.members), func(c *docker.Container) bool { return c.Service != part })
}

// listNeighbours returns the engine's containers that are not the service's.
func (now state) listNeighbours() []*docker.Container {
	own := slices.Concat(now.members, now.colours)
	return slices.DeleteFunc(slices.Clone(now.picture.Containers), func(c *docker.Container) bool { return slices.Contains(own, c) })
}

// predecessorOf returns the container that does a part's work in a release of either strategy, or nil.
func (now state) predecessorOf(s fleet.Service, part, release string) *docker.Container {
	for _, c := range now.colours {
		if c.Labels[fleet.LabelRun] == release && cmp.Or(c.Labels[fleet.LabelRole], s.Compose.Service) == part {
			return c
		}
	}
	return cmp.Or(now.containersOf(part)...)
}

func (now state) layoutOf(release string) *record.Layout {
	if r := now.Release(release); r != nil {
		return r.Layout
	}
	return nil
}

// isReopened reports whether an earlier release runs in the middle of a change, as after a start by hand.
func (now state) isReopened(s fleet.Service) bool {
	web := now.predecessorOf(s, s.Compose.Service, now.Change.From)
	return services.IsActive(web) && web.Labels[fleet.LabelRun] != now.Change.To
}

// keepsRunning reports whether a member is a database that needs no new container.
func (now state) keepsRunning(m record.Member) bool {
	own := now.containersOf(m.Name)
	isStale := func(c *docker.Container) bool {
		return !services.IsActive(c) || (c.Labels[labelPart] != identityOf(m) && !m.Frozen)
	}
	return m.Database && len(own) > 0 && !slices.ContainsFunc(own, isStale)
}

func identityOf(m record.Member) string { return fmt.Sprintf("%.12s", actions.Hash(m.Sum, m.Image)) }

// HowToInstall says how a server gets Compose.
const HowToInstall = "install the package docker-compose-plugin from Docker, docker-compose-v2 on Ubuntu, or docker-compose on Debian 13"

// FindCompose is a script that sets $compose to Compose 2 or later, or to "".
const FindCompose = `compose=
if docker compose version >/dev/null 2>&1; then compose='docker compose'
elif docker-compose version --short 2>/dev/null | grep -q '^v*[2-9]'; then compose=docker-compose; fi
`

// scriptPrelude returns the start of a script, which defines the function compose.
func (srv server) scriptPrelude() string {
	text := "unset COMPOSE_FILE COMPOSE_PROFILES COMPOSE_PROJECT_NAME COMPOSE_REMOVE_ORPHANS\nexport COMPOSE_IGNORE_ORPHANS=true\n" + FindCompose
	if srv.socket != "" {
		text += "export DOCKER_HOST=" + shellquote.Join("unix://"+srv.socket) + "\n"
	}
	if srv.engine.Spec().Sudo {
		text += `[ -z "$compose" ] || docker version >/dev/null 2>&1 || compose="sudo -n -E $compose"` + "\n"
	}
	return text + `compose() { ${compose:?is not installed} --ansi never "$@"; }` + "\n"
}

func (srv server) ask(ctx context.Context, script string, input io.Reader, args ...string) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, 3*askLimit)
	defer cancel()
	return srv.shell.Answer(ctx, ssh.Script{Name: "compose", Text: "printf ringside:\n" + script, Input: input, Args: args, Limit: documentLimit})
}

// findHome returns the SSH user's directory. It fails if the server lacks Compose.
func (srv server) findHome(ctx context.Context) (string, error) {
	out, err := srv.ask(ctx, FindCompose+`[ -z "$compose" ] || printf %s "$HOME"`, nil)
	if err == nil && len(out) == 0 {
		err = fmt.Errorf("%s %w: %s", srv.service.Engines[0], errNoCompose, HowToInstall)
	}
	return string(out), err
}

var errNoCompose = errors.New("has no Docker Compose")

// uploadScript writes a document, and the variables $2, into a directory named $1, and prints its path. Like a
// detached job, it falls back to memory if the disk is full.
const uploadScript = `umask 077; document=$(cat)
for base in "$HOME/.ringside/compose" "/dev/shm/ringside-compose-$USER"; do
	mkdir -p "$base" && [ -O "$base" ] && [ ! -h "$base" ] && mkdir -p "$base/$1" || continue
	if printf '%s\n' "$2" >"$base/$1/variables" && printf %s "$document" >"$base/$1/compose.json"; then printf %s "$base/$1"; exit; fi
	rm -rf "$base/$1"
done 2>/dev/null
echo "cannot write to $HOME/.ringside/compose or /dev/shm: free some space there" >&2; exit 1`

// uploadDocument writes a document where only the SSH user can read it. It returns a script that runs Compose
// on it, and then removes it.
func (srv server) uploadDocument(ctx context.Context, doc compose.Document, dir string, args ...string) (string, error) {
	variables := ""
	for name, value := range doc.Variables {
		variables += "export " + shellquote.Join(name+"="+value) + "\n"
	}
	doc.Variables = nil
	text, err := json.Marshal(doc)
	if err != nil {
		return "", err
	}

	name := srv.service.Name + "." + args[0] // a rollback's check must not replace the file of a deploy that is still starting
	written, err := srv.ask(ctx, uploadScript, bytes.NewReader(text), name, variables)
	place := "d=" + shellquote.Join(string(written)) + "\n"

	command := `compose -f "$d/compose.json" --env-file /dev/null`
	for _, arg := range append([]string{"--project-name", doc.Name, "--project-directory", dir}, args...) {
		command += " " + shellquote.Join(arg)
	}
	return srv.scriptPrelude() + place + `trap 'rm -rf "$d"' EXIT; . "$d/variables"` + "\n" + command, err
}

// Limits of the wait for Compose.
const (
	jobPace    = 100 * time.Millisecond
	jobSilence = time.Minute
)

var errMayStillRun = errors.New("docker compose may still be running")

// awaitJob follows a detached Compose, also over a lost connection.
func (srv server) awaitJob(ctx context.Context, id string) (ssh.JobState, error) {
	job := ssh.Job{Host: srv.shell, ID: id}
	pause := retry.Backoff{Min: jobPace, Max: 3 * jobPace}
	for lastAnswer := time.Now(); ; {
		limited, cancel := context.WithTimeout(ctx, askLimit)
		now, err := job.State(limited)
		cancel()

		switch {
		case err == nil && now.Phase != ssh.Running:
			return now, nil
		case err == nil:
			lastAnswer = time.Now()
		case time.Since(lastAnswer) > jobSilence:
			return now, fmt.Errorf("%w: %w", errMayStillRun, err)
		default:
			actions.ReportWait(ctx, "lost the connection to "+srv.service.Engines[0]+", where Compose continues")
		}
		if !pause.Wait(ctx) {
			return now, ctx.Err()
		}
	}
}

// followUpgrades mounts the volumes that upgrades have moved databases to. The Compose file still names the old ones.
func (srv server) followUpgrades(h record.History, doc *compose.Document) {
	for name := range doc.Services {
		for _, m := range doc.Storage(name) {
			if moved := h.SourceNow(srv.service.Engines[0], m.Source()); moved != m.Source() {
				doc.Mount(name, moved, m.Path)
			}
		}
	}
}

// freezeUpgraded marks the databases that a release is too old to define.
func (now *state) freezeUpgraded(engine string) {
	for i, release := range now.Releases {
		if release.Layout == nil || now.Upgrades == nil {
			continue
		}
		layout := *release.Layout // histories share it
		layout.Members = slices.Clone(layout.Members)
		for k, m := range layout.Members {
			if u := now.LastUpgrade(engine, m.Name); u != nil && u.Run > release.Run {
				layout.Members[k].Frozen = true
				layout.Saved = "" // it has the old version's files
			}
		}
		now.Releases[i].Layout = &layout
	}
}
