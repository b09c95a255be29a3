package lab

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/moby/moby/api/types/container"
	"github.com/moby/moby/api/types/mount"
	"github.com/moby/moby/api/types/network"
	"github.com/moby/moby/client"
)

// TestLikeTheRealOne runs the same operations against the lab and a real engine and
// compares the responses: event names and attributes, error statuses and messages, log
// frames, and JSON keys and types. The lab may omit keys but must not invent any.
//
// The test needs a dedicated engine: lists and disk usage show every container, and an
// engine keeps only its last 256 events.
func TestLikeTheRealOne(t *testing.T) {
	address := os.Getenv("RINGSIDE_TEST_ENGINE_E")
	path, ok := strings.CutPrefix(address, "unix://")
	if !ok && os.Getenv("RINGSIDE_REQUIRE_ENGINES") == "1" {
		t.Fatal("RINGSIDE_TEST_ENGINE_E names no engine on a unix socket")
	} else if !ok {
		t.Skip("RINGSIDE_TEST_ENGINE_E names no engine on a unix socket")
	}
	v := newSide(t, path)
	version, err := v.cl.ServerVersion(t.Context(), client.ServerVersionOptions{})
	if err != nil {
		t.Fatal(err)
	}
	r := newRig(t, EngineOptions{API: version.APIVersion, Version: version.Version, Images: []string{"ringside-test/app:v1"}})
	l := newSide(t, r.socket)
	l.started = func(name string) { r.Log(name, "stdout", strings.Repeat("x", 40_000)+"\nafter the long line") }
	real, fake := v.record(), l.record()

	for _, key := range slices.Sorted(maps.Keys(fake)) {
		compare(t, key, fake[key], real[key])
	}
	for key := range real {
		if _, ok := fake[key]; !ok {
			t.Errorf("%s: only the real engine has it", key)
		}
	}
}

// compare reports JSON keys or types that the lab has but the real engine does not.
func compare(t *testing.T, where string, fake, real any) {
	t.Helper()
	switch f := fake.(type) {
	case map[string]any:
		r, ok := real.(map[string]any)
		if !ok {
			t.Errorf("%s: an object, the real one is %T", where, real)
			return
		}
		for k, v := range f {
			rv, ok := r[k]
			if !ok {
				t.Errorf("%s.%s: %v, the real one has no such key", where, k, v)
				continue
			}
			if v != nil && rv != nil {
				compare(t, where+"."+k, v, rv)
			}
		}
	case []any:
		r, ok := real.([]any)
		if !ok {
			t.Errorf("%s: a list, the real one is %T", where, real)
		} else if len(f) > 0 && len(r) > 0 {
			compare(t, where+"[]", f[0], r[0])
		}
	case exactly:
		if f != real {
			t.Errorf("%s:\n lab  %s\n real %s", where, f, real)
		}
	default:
		if fmt.Sprintf("%T", fake) != fmt.Sprintf("%T", real) {
			t.Errorf("%s: %T, the real one is %T", where, fake, real)
		}
	}
}

// exactly is a string that must be identical on both sides.
type exactly string

// side is one of the two engines.
type side struct {
	*testing.T
	cl      *client.Client
	http    *http.Client
	name    string
	id      string
	started func(name string)
}

func newSide(t *testing.T, socket string) *side {
	t.Helper()
	cl, err := client.New(client.WithHost("unix://" + socket))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { cl.Close() })
	return &side{T: t, cl: cl, name: fmt.Sprintf("ringside-lab-%d", os.Getpid()), started: func(string) {}, http: &http.Client{Transport: &http.Transport{
		DisableKeepAlives: true,
		DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, "unix", socket)
		},
	}}}
}

// call makes a raw request and returns the status and body.
func (s *side) call(method, path string) (int, []byte) {
	s.Helper()
	req, err := http.NewRequestWithContext(s.Context(), method, "http://engine"+path, nil)
	if err != nil {
		s.Fatal(err)
	}
	resp, err := s.http.Do(req)
	if err != nil {
		s.Fatal(err)
	}
	defer resp.Body.Close()
	b, err := io.ReadAll(resp.Body)
	if err != nil {
		s.Fatal(err)
	}
	return resp.StatusCode, b
}

func (s *side) tree(path string) (v any) {
	s.Helper()
	_, b := s.call(http.MethodGet, path)
	if err := json.Unmarshal(b, &v); err != nil {
		s.Fatalf("%s: %v in %s", path, err, b)
	}
	return v
}

// refused returns an error's status and message, with IDs removed.
func (s *side) refused(method, path string) exactly {
	s.Helper()
	status, b := s.call(method, path)
	return exactly(fmt.Sprintf("%d %s", status, strings.NewReplacer(s.id, "ID", s.name, "NAME").Replace(strings.TrimSpace(string(b)))))
}

// record runs the script against one side.
func (s *side) record() map[string]any {
	t, ctx := s.T, s.Context()
	must := func(what string, err error) {
		t.Helper()
		if err != nil {
			t.Fatalf("%s: %v", what, err)
		}
	}
	since := time.Now()
	port := network.MustParsePort("8080/tcp")
	made, err := s.cl.ContainerCreate(ctx, client.ContainerCreateOptions{
		Name: s.name,
		Config: &container.Config{
			Image: "ringside-test/app:v1", Cmd: []string{"-long", "40000", "-every", "1h"}, Env: []string{"A=b"},
			Labels: map[string]string{"k": "v"}, ExposedPorts: network.PortSet{port: {}},
			Healthcheck: &container.HealthConfig{Test: []string{"CMD", "/app", "-probe", "http://127.0.0.1:8080/healthz"}, Interval: time.Second, Retries: 1},
		},
		HostConfig: &container.HostConfig{
			NetworkMode: "none", Resources: container.Resources{Memory: 64 << 20, MemorySwap: 128 << 20, NanoCPUs: 5e8},
			PortBindings: network.PortMap{port: {{HostIP: netip.MustParseAddr("127.0.0.1"), HostPort: hostPort()}}},
			Mounts:       []mount.Mount{{Type: mount.TypeVolume, Source: s.name, Target: "/data"}},
		},
	})
	must("create", err)
	s.id = made.ID
	defer s.call(http.MethodDelete, "/volumes/"+s.name)
	defer s.call(http.MethodDelete, "/containers/"+s.id+"?force=1")
	c := "/containers/" + s.name
	out := map[string]any{
		"list created":    s.tree(`/containers/json?all=1&filters={"id":["` + s.id + `"]}`),
		"inspect created": s.tree(c + "/json"),
		"size created":    s.tree(c + "/json?size=1"),
		"changes created": s.tree(c + "/changes"),
		"disk usage":      s.tree("/system/df"),
		"stop created":    s.refused("POST", c+"/stop"),
		"kill created":    s.refused("POST", c+"/kill"),
		"pause created":   s.refused("POST", c+"/pause"),
		"top created":     s.refused("GET", c+"/top"),
		"stats created":   s.tree(c + "/stats?stream=false&one-shot=true"),
	}
	_, err = s.cl.ContainerStart(ctx, s.name, client.ContainerStartOptions{})
	must("start", err)
	s.started(s.name)
	health := func() bool {
		in, err := s.cl.ContainerInspect(ctx, s.name, client.ContainerInspectOptions{})
		must("inspect", err)
		return in.Container.State.Health.Status == "healthy"
	}
	// Once the program is healthy and has written to its log, it is also ready to handle
	// signals.
	ready := func() {
		for deadline := time.Now().Add(time.Minute); time.Now().Before(deadline); time.Sleep(20 * time.Millisecond) {
			if _, log := s.call(http.MethodGet, c+"/logs?stdout=1&tail=1"); health() && strings.Contains(string(log), "after the long line") {
				return
			}
		}
	}
	ready()
	maps.Copy(out, map[string]any{
		"list running":    s.tree(`/containers/json?filters={"name":["` + s.name + `"]}`),
		"inspect running": s.tree(c + "/json"),
		"changes running": s.tree(c + "/changes"),
		"stats":           s.tree(c + "/stats?stream=false&one-shot=true"),
		"top":             s.tree(c + "/top"),
		"image":           s.tree("/images/ringside-test/app:v1/json"),
		"version":         s.tree("/version"),
		"info":            s.tree("/info"),
		"log":             s.frames(c + "/logs?stdout=1&timestamps=1"),
		"start running":   s.refused("POST", c+"/start"),
		"remove running":  s.refused("DELETE", c),
		"rename to same":  s.refused("POST", c+"/rename?name="+s.name),
		"rename badly":    s.refused("POST", c+"/rename?name=a%20b"),
		"kill strangely":  s.refused("POST", c+"/kill?signal=NOPE"),
		"unpause running": s.refused("POST", c+"/unpause"),
		"logs of nothing": s.refused("GET", c+"/logs"),
		"nobody":          s.refused("GET", "/containers/nobody/json"),
		"no image":        s.refused("GET", "/images/nothing:1/json"),
		"used image":      exactly(strings.Fields(string(s.refused("DELETE", "/images/ringside-test/app:v1")))[0]),
		"nothing":         s.refused("GET", "/nothing"),
		"too new":         s.refused("GET", "/v1.99/info"),
		"too old":         s.refused("GET", "/v1.11/info"),
		"little memory":   s.update(container.Resources{Memory: 1 << 20}),
		"over swap":       s.update(container.Resources{Memory: 256 << 20}),
		"minus memory":    s.update(container.Resources{Memory: -1, MemorySwap: -1}),
		"CPU quota":       s.update(container.Resources{CPUQuota: 1000}),
		"exec":            s.exec("sh", "-c", "exit 3"),
		"exec of nothing": s.exec("/no/such"),
		"exec of nobody":  s.exec("nosuch"),
	})
	x, err := s.cl.ExecCreate(ctx, s.name, client.ExecCreateOptions{Cmd: []string{"/app"}})
	must("exec", err)
	out["inspect exec"] = s.tree("/exec/" + x.ID + "/json")
	_, err = s.cl.ContainerPause(ctx, s.name, client.ContainerPauseOptions{})
	must("pause", err)
	out["list paused"] = s.tree(`/containers/json?filters={"status":["paused"]}`)
	out["pause again"] = s.refused("POST", c+"/pause")
	out["start paused"] = s.refused("POST", c+"/start")
	out["remove paused"] = s.refused("DELETE", c)
	for _, path := range []string{"/unpause", "/restart?t=60", "/kill", "/start", "/stop?t=60", "/rename?name=" + s.name + "-2"} {
		if status, b := s.call("POST", "/containers/"+s.id+path); status >= 300 {
			t.Fatalf("%s: %d %s", path, status, b)
		}
		if path == "/start" {
			s.started(s.name)
			ready()
		}
	}
	out["inspect exited"] = s.tree("/containers/" + s.id + "/json")
	_, err = s.cl.ContainerRemove(ctx, s.id, client.ContainerRemoveOptions{})
	must("remove", err)
	s.events(since, out)
	return out
}

func (s *side) update(r container.Resources) exactly {
	_, err := s.cl.ContainerUpdate(s.Context(), s.name, client.ContainerUpdateOptions{Resources: &r})
	return exactly(strings.ReplaceAll(fmt.Sprint(err), s.id, "ID"))
}

// exec runs a command and returns its outcome.
func (s *side) exec(argv ...string) exactly {
	x, err := s.cl.ExecCreate(s.Context(), s.name, client.ExecCreateOptions{AttachStdout: true, AttachStderr: true, Cmd: argv})
	if err != nil {
		return exactly(err.Error())
	}
	a, err := s.cl.ExecAttach(s.Context(), x.ID, client.ExecAttachOptions{})
	if err != nil {
		return exactly(err.Error())
	}
	defer a.Close()
	text, _ := io.ReadAll(a.Reader)
	in, err := s.cl.ExecInspect(s.Context(), x.ID, client.ExecInspectOptions{})
	return exactly(fmt.Sprintf("missing %v, exit code %d, %v", strings.Contains(string(text), "no such file or directory"), in.ExitCode, err))
}

// frames describes a log's frames: stream, payload length and timestamp length.
func (s *side) frames(path string) exactly {
	_, b := s.call(http.MethodGet, path)
	var out []string
	for len(b) >= 8 {
		n := int(binary.BigEndian.Uint32(b[4:8]))
		text := b[8 : 8+n]
		stamp := slices.Index(text, ' ')
		out = append(out, fmt.Sprintf("%d:%d+%d", b[0], stamp, n-stamp))
		b = b[8+n:]
	}
	return exactly(strings.Join(out, " "))
}

// events records the sequence of the container's past events and the shape of each.
func (s *side) events(since time.Time, out map[string]any) {
	filters := url.QueryEscape(`{"container":["` + s.id + `"]}`)
	_, b := s.call(http.MethodGet, fmt.Sprintf("/events?since=%d&until=%d&filters=%s", since.Unix(), time.Now().Unix()+1, filters))
	var names []string
	for dec := json.NewDecoder(strings.NewReader(string(b))); ; {
		var v map[string]any
		if err := dec.Decode(&v); err != nil {
			break
		}
		action := v["Action"].(string)
		if v["Type"] != "container" || strings.HasPrefix(action, "exec_") || strings.HasPrefix(action, "health_status") || action == "attach" {
			continue // a real engine's health checks show up as execs
		}
		names = append(names, action)
		out["event "+action] = v
	}
	// A real engine emits "stop" and "die" from different goroutines, so their order varies.
	out["events"] = exactly(strings.ReplaceAll(strings.Join(names, " "), "stop die", "die stop"))
}

// hostPort is a free port, shared by both engines so that their responses match.
var hostPort = sync.OnceValue(func() string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return "18080"
	}
	defer l.Close()
	return strconv.Itoa(l.Addr().(*net.TCPAddr).Port)
})
