package docker

import (
	"cmp"
	"context"
	"errors"
	"io"
	"iter"
	"net"
	"net/url"
	"strconv"
	"strings"
	"sync/atomic"

	"ringside/backends/base/bound"
	"ringside/backends/base/sanitize"
	"ringside/backends/base/shellquote"
	"ringside/backends/fleet"
	"ringside/backends/ssh"
)

// remoteSocket is the default socket path on a remote host.
const remoteSocket = "/var/run/docker.sock"

// sshRoute is the one route to an engine over SSH. It forwards to the socket where sshd allows that,
// and otherwise runs "docker system dial-stdio" there, as Docker's own client does.
type sshRoute struct {
	host    *ssh.Passage
	ownPool *ssh.Pool // nil if the pool is the fleet's
	*entrances
}

// entrances is what the routes to one engine know about the way in.
type entrances struct {
	socket  string // as configured, or ""
	maySudo bool

	searching chan struct{}            // a lock
	found     atomic.Pointer[entrance] // nil until the engine has answered
}

// entrance is one way in.
type entrance struct {
	socket  string // "" leaves it to the docker program
	program string // "" to forward; otherwise docker, perhaps under sudo
}

func newSSHRoute(u *url.URL, spec fleet.Engine, pool *ssh.Pool) (*sshRoute, error) {
	login, socket, err := parseSSHAddress(u, spec.Socket)
	if err != nil {
		return nil, err
	}
	if spec.Login != nil {
		login = *spec.Login.SSH
	}

	r := &sshRoute{entrances: &entrances{socket: socket, maySudo: spec.Sudo, searching: make(chan struct{}, 1)}}
	if pool == nil {
		r.ownPool = ssh.NewPool(nil, "")
	}
	r.host = cmp.Or(pool, r.ownPool).Passage(login)
	return r, nil
}

// parseSSHAddress reads "ssh://user@host:port/path/of.sock"; socket overrides the path. It
// rejects anything that ssh could mistake for an option.
func parseSSHAddress(u *url.URL, socket string) (login fleet.SSH, _ string, err error) {
	socket = strings.TrimSuffix(cmp.Or(socket, u.Path), "/")
	login = fleet.SSH{Address: u.Hostname(), User: u.User.Username()}
	login.Port, _ = strconv.Atoi(u.Port())
	_, hasPassword := u.User.Password()

	switch {
	case login.Address == "":
		err = &reason{why: "the ssh address has no host", hint: "ssh://user@host"}
	case isUnfitName(login.Address) || isUnfitName(login.User):
		err = &reason{why: "the ssh address has an invalid user or host", hint: "use letters, digits, dots and dashes, with no leading dash"}
	case socket != "" && !isSocketPath(socket):
		err = &reason{why: "the remote socket must be an absolute path without a colon"}
	case hasPassword:
		err = &reason{why: "the ssh address contains a password", hint: "use a key or an agent"}
	}
	return login, socket, err
}

func isSocketPath(path string) bool {
	return strings.HasPrefix(path, "/") && !strings.ContainsAny(path, ":\x00\n")
}

func isUnfitName(s string) bool {
	return strings.HasPrefix(s, "-") || strings.ContainsFunc(s, func(r rune) bool {
		return r <= ' ' || r > '~' || strings.ContainsRune("'\"`$\\;&<>|(){}*?!", r)
	})
}

func (r *sshRoute) close() error {
	r.host.Close()
	if r.ownPool != nil {
		return r.ownPool.Close()
	}
	return nil
}

// isForwarded reports whether a connection to the engine costs neither a session nor a process.
func (r *sshRoute) isForwarded() bool {
	way := r.found.Load()
	return way != nil && way.program == "" && r.host.IsShared()
}

// onlyForwarded marks the context of a request that is not worth a session.
type onlyForwarded struct{}

// dial connects to the engine.
func (r *sshRoute) dial(ctx context.Context) (net.Conn, error) {
	known := r.found.Load()
	way := cmp.Or(known, &entrance{socket: cmp.Or(r.socket, remoteSocket)})
	isOptional := ctx.Value(onlyForwarded{}) != nil
	if isOptional && way.program != "" {
		return nil, ssh.ErrNoForwarding
	}

	c, err := r.enter(ctx, *way, io.Discard)
	switch {
	case err == nil && (known != nil || r.host.IsShared()):
		r.found.CompareAndSwap(nil, way)
		return c, nil
	case err == nil: // a tunnel accepts connections either way
		c.Close()
	case isOptional, !errors.Is(err, ssh.ErrNoSocket):
		return nil, r.explain(err)
	}

	if err := r.search(ctx, known); err != nil {
		return nil, r.explain(err)
	}
	c, err = r.enter(ctx, *r.found.Load(), io.Discard)
	return c, r.explain(err)
}

func (r *sshRoute) enter(ctx context.Context, way entrance, stderr io.Writer) (net.Conn, error) {
	if way.program == "" {
		return r.host.Dial(ctx, "unix", way.socket)
	}
	return r.host.DialCommand(ctx, way.command()+" system dial-stdio", stderr)
}

// command returns how the host's shell calls the docker program for this engine.
func (way entrance) command() string {
	command := cmp.Or(way.program, "docker")
	if way.socket != "" {
		command += " -H " + shellquote.Join("unix://"+way.socket)
	}
	return command
}

// search finds an entrance at which the engine answers. failed is the one that has stopped working, or
// nil. The socket never changes once it is known, since another one would be another engine.
func (r *sshRoute) search(ctx context.Context, failed *entrance) error {
	select {
	case r.searching <- struct{}{}:
		defer func() { <-r.searching }()
	case <-ctx.Done():
		return ctx.Err()
	}
	if r.found.Load() != failed {
		return nil
	}

	var complaint string
	for way := range r.listEntrances(ctx, failed) {
		said := bound.NewOutput(4 << 10)
		probe, err := r.enter(ctx, way, said)
		switch {
		case errors.Is(err, ssh.ErrNoSocket):
		case err != nil:
			return err
		case answersPing(ctx, probe):
			r.found.Store(&way)
			return nil
		case ctx.Err() != nil:
			return ctx.Err()
		}
		complaint = strings.TrimSpace(sanitize.Line(said.String()))
	}

	closed := &reason{why: "ssh: the engine's socket on " + r.host.Spec().Name + " cannot be opened", hint: "check that the engine is running, and that docker ps works there as this user"}
	if r.maySudo {
		closed.why += ", even with sudo"
		closed.hint = "check that the engine is running, and that sudo -n docker works there"
	}
	if complaint != "" {
		closed.why += ": " + complaint
	}
	return closed
}

// listEntrances yields the cheapest first.
func (r *sshRoute) listEntrances(ctx context.Context, failed *entrance) iter.Seq[entrance] {
	return func(yield func(entrance) bool) {
		socket := cmp.Or(r.socket, remoteSocket)
		if failed != nil {
			socket = failed.socket
		}
		if !r.host.IsShared() && !yield(entrance{socket: socket}) {
			return
		}

		if mayBeRootless := failed == nil && r.socket == "" && !r.maySudo; mayBeRootless {
			socket = r.findUsersSocket(ctx)
			if socket != "" && socket != remoteSocket && !yield(entrance{socket: socket}) {
				return
			}
		}
		if yield(entrance{socket, "docker"}) && r.maySudo {
			yield(entrance{socket, "sudo -n docker"})
		}
	}
}

// usersSocket prints the first socket that the login may open: the system's, that of its docker
// program, or that of its rootless Docker.
const usersSocket = `printf ringside:
try() { if [ -S "$1" ] && [ -w "$1" ]; then printf %s "$1"; exit; fi; }
try "${RINGSIDE_ROOT-}$1"
own=${DOCKER_HOST:-$(docker context inspect -f '{{.Endpoints.docker.Host}}' 2>/dev/null)}
try "${own#unix://}"
try "${RINGSIDE_ROOT-}/run/user/$(id -u)/docker.sock"`

// findUsersSocket returns "" if it finds none.
func (r *sshRoute) findUsersSocket(ctx context.Context) string {
	out, err := r.host.Answer(ctx, ssh.Script{Name: "socket", Text: usersSocket, Args: []string{remoteSocket}})
	if err != nil || !isSocketPath(string(out)) { // a forced command may allow only docker
		return ""
	}
	return string(out)
}

// answersPing reports whether a web server answers on a connection, and closes it.
func answersPing(ctx context.Context, c net.Conn) bool {
	defer c.Close()
	defer context.AfterFunc(ctx, func() { c.Close() })()

	_, _ = io.WriteString(c, "GET /_ping HTTP/1.1\r\nHost: docker\r\n\r\n") // the read fails too
	start := make([]byte, len("HTTP/"))
	_, _ = io.ReadFull(c, start)
	return string(start) == "HTTP/"
}
