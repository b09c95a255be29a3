package docker

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"

	"ringside/backends/fleet"
	"ringside/backends/ssh"
	"ringside/backends/ssh/sshtest"
)

// farEngine is a small engine behind an SSH server.
type farEngine struct {
	*Engine
	farm  *sshtest.Farm
	relay *sshtest.Relay

	first, count, restarts atomic.Int64 // its containers are numbered from first
	failsOnce              atomic.Bool  // the next inspection
}

// startFarEngine puts options in the host's ssh_config. The relay is before the first hop.
func startFarEngine(t *testing.T, options string) *farEngine {
	t.Setenv("RINGSIDE_SSH", "")
	far := &farEngine{farm: sshtest.Start(t, "h1", "gate")}
	far.relay = far.farm.Relay()

	socket := far.farm.Path("h1", "docker.sock")
	listener, err := net.Listen("unix", socket)
	must(t, err)
	server := &http.Server{Handler: far}
	go server.Serve(listener)
	t.Cleanup(func() { server.Close() })
	far.farm.Allow(socket)

	if strings.Contains(options, "ProxyJump") {
		options += fmt.Sprint("\nPort ", far.farm.Relay().Port)
	}
	login := &fleet.SSH{Address: "h1", Config: far.farm.Config(fmt.Sprintf("Host h1\n%s\nHost *\nPort %d", options, far.relay.Port))}
	pool := ssh.NewPool(nil, "")
	t.Cleanup(func() { pool.Close() })
	far.Engine = NewSet([]fleet.Engine{{Name: "far", Address: login.URL(), Socket: socket, Login: &fleet.HostLogin{SSH: login}}}).WithSSH(pool).All()[0]
	t.Cleanup(func() { far.Close() })
	return far
}

func (far *farEngine) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Api-Version", "1.44")
	var ids, items []string
	for i := range far.count.Load() {
		ids = append(ids, fmt.Sprint("c", far.first.Load()+i))
		items = append(items, fmt.Sprintf(`{"Id": "%s", "Names": ["/%[1]s"], "State": "running", "ImageID": "i"}`, ids[i]))
	}

	id, isInspection := strings.CutPrefix(strings.TrimSuffix(r.URL.Path, "/json"), "/v1.44/containers/")
	if id == "oldest" {
		id = ids[0]
	}
	switch {
	case strings.HasSuffix(r.URL.Path, "/containers/json"):
		fmt.Fprintf(w, "[%s]", strings.Join(items, ","))
	case strings.HasSuffix(r.URL.Path, "/images/json"):
		fmt.Fprint(w, "[]")
	case !isInspection:
		fmt.Fprint(w, "{}")
	case !slices.Contains(ids, id):
		http.NotFound(w, r)
	case far.failsOnce.Swap(false):
		http.Error(w, "{}", http.StatusInternalServerError)
	default:
		fmt.Fprintf(w, `{"Id": %q, "Image": "i", "RestartCount": %d, "State": {"Status": "running"}}`, id, far.restarts.Load())
	}
}

func TestDistantReadingsAreCurrent(t *testing.T) {
	for _, options := range []string{"", "BindAddress 127.0.0.1", "ProxyJump gate"} {
		far := startFarEngine(t, options)
		for round, count := range []int{30, 40, 3} {
			far.first.Store(int64(2 * round))
			far.count.Store(int64(count))
			far.restarts.Store(int64(round))
			far.failsOnce.Store(round == 1)

			facts, err := far.List(soon(t))
			must(t, err)
			labelled, err := far.Labelled(soon(t), "any")
			must(t, err)
			oldest, err := far.Get(soon(t), "oldest")
			must(t, err)

			current := slices.DeleteFunc(slices.Concat(facts.Containers, labelled), func(c *Container) bool { return !c.Known || c.Restarts != round })
			if want := fmt.Sprint("c", 2*round); len(current) != 2*count || oldest.ID != want {
				t.Errorf("%q, round %d: got %d current containers and %s, want %d and %s", options, round, len(current), oldest.ID, 2*count, want)
			}
		}

		_, err := far.pool.Reach(*far.spec.Login.SSH).Marker(soon(t))
		if logins := far.relay.Connections.Load(); err != nil || logins != 1 {
			t.Errorf("%q: got %d logins and %v, want one for the engine and a script", options, logins, err)
		}
	}
}

func TestAnEngineNamesItsDeadJumpHost(t *testing.T) {
	far := startFarEngine(t, "ProxyJump gate")
	for _, dead := range []bool{false, true, false} {
		far.relay.Rejects.Store(dead)
		far.relay.Drop()
		until(t, fmt.Sprint("a reading with a dead jump host: ", dead), func() bool {
			_, err := far.List(soon(t))
			return (err != nil) == dead && ssh.WayOf(err).Broken == dead
		})
	}
}

func TestSudoSharesTheLogin(t *testing.T) {
	far := startFarEngine(t, "")
	far.spec.Socket, far.spec.Sudo = "/root/docker.sock", true
	far.farm.Script("h1", "docker", "exit 1")
	far.farm.Script("h1", "sudo", "echo a password is required >&2")
	if _, _, err := far.Ping(soon(t)); err == nil || !strings.Contains(err.Error(), "even with sudo: a password is required") {
		t.Errorf("got %v, want sudo's complaint", err)
	}

	far.farm.Script("h1", "sudo", `read -r request; printf 'HTTP/1.0 200 OK\r\n\r\n{"Version": "%s"}' "$6"`)
	if version, _, err := far.Ping(soon(t)); version != "dial-stdio" || far.relay.Connections.Load() != 1 {
		t.Errorf("got %q, %v after %d logins; want the command's answer after one", version, err, far.relay.Connections.Load())
	}
}

func TestEnginesWithoutForwarding(t *testing.T) {
	for _, program := range []string{"", "ssh"} {
		for socket, want := range map[string]string{"": "system dial-stdio", "/my engine.sock": "-H unix:///my engine.sock system dial-stdio"} {
			far := startFarEngine(t, "")
			t.Setenv("RINGSIDE_SSH", program)
			far.spec.Socket = socket
			far.farm.Script("h1", "docker", `read -r request && printf 'HTTP/1.0 200 OK\r\n\r\n{"Version": "%s"}' "$*"`)

			if got, _, err := far.Ping(soon(t)); got != want {
				t.Errorf("RINGSIDE_SSH=%s: got %q, %v; want the answer of docker %s", program, got, err, want)
			}
			if logins := far.relay.Connections.Load(); program == "" && logins != 1 {
				t.Errorf("got %d logins, want 1", logins)
			}
		}
	}
}

func TestRootlessEngineIsFound(t *testing.T) {
	far := startFarEngine(t, "")
	far.farm.Script("h1", "docker", `[ "$1" = context ] && echo unix://`+far.spec.Socket)
	far.spec.Socket = ""
	if _, err := far.List(soon(t)); err != nil || !far.isDistant() {
		t.Errorf("got %v, forwarded: %t; want the socket of the user's context", err, far.isDistant())
	}
}

func TestChildrenBorrowASocket(t *testing.T) {
	far := startFarEngine(t, "")
	lending, stop := context.WithCancel(t.Context())
	defer stop()
	env, err := far.Environ(lending, t.TempDir())
	must(t, err)

	address := strings.TrimPrefix(fleet.DockerEnv(env)[len(env)], "DOCKER_HOST=")
	for range 3 {
		_, _, err = opened(t, fleet.Engine{Address: address}).Ping(soon(t))
		must(t, err)
	}
	if logins := far.relay.Connections.Load(); logins != 1 {
		t.Errorf("three children took %d logins, want 1", logins)
	}

	stop()
	until(t, "the engine's own address", func() bool { return len(fleet.DockerEnv(env)) == len(env) })
}

func TestLiveSharedSSH(t *testing.T) {
	spec := sshSpec(t)
	u, err := url.Parse(spec.Address)
	must(t, err)
	port, _ := strconv.Atoi(u.Port())
	dir := liveEnv(t, "RINGSIDE_TEST_DIR")
	t.Setenv("RINGSIDE_SSH", "")

	for name, extra := range map[string]string{"built-in": "", "master": "BindAddress=127.0.0.1"} {
		t.Run(name, func(t *testing.T) {
			spec.Login = &fleet.HostLogin{SSH: &fleet.SSH{Address: u.Hostname(), Port: port, User: u.User.Username(), Extra: extra,
				Config: fleet.NoSSHConfig, Identity: dir + "/ssh/id", KnownHosts: dir + "/ssh/known_hosts"}}
			e := opened(t, spec)
			e.pool = ssh.NewPool(nil, "")
			t.Cleanup(func() { e.pool.Close() })

			s, stop := watchIt(t, e)
			defer stop()
			until(t, "a list", func() bool { return s.facts(e) != nil })
			id := run(t, e, nil)
			until(t, "an event", func() bool { c := s.container(e, id); return c != nil && c.State == Running })
			if out, code := typed(t, e, id, "hello\nexit 5\n"); code != 5 || !strings.Contains(out, "echo: hello") || !e.isDistant() {
				t.Errorf("got code %d and %q, shared: %t; want 5 and the echo over a shared connection", code, out, e.isDistant())
			}
		})
	}
}
