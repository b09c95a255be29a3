package traffictest

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"ringside/backends/fleet"
	"ringside/backends/lab/ports"
)

// inRepository returns the path of one of the repository's files. Tests run in their package's
// directory, at any depth.
func inRepository(name string) (string, error) {
	dir, err := os.Getwd()
	for ; err == nil && dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		if _, missing := os.Stat(filepath.Join(dir, "go.mod")); missing == nil {
			break
		}
	}
	return filepath.Join(dir, name), err
}

// Real is a set of real proxies for one test.
type Real struct {
	Dir         string
	Blue, Green []string // addresses of the colours
	env         map[string]string
}

// Require skips the test unless RINGSIDE_REQUIRE_PROXIES=1, in which case the proxies must
// be installed.
func Require(t testing.TB, kinds ...string) {
	t.Helper()
	required := os.Getenv("RINGSIDE_REQUIRE_PROXIES") == "1"
	for _, k := range kinds {
		program := strings.TrimSuffix(k, "2")
		if _, err := exec.LookPath(program); err != nil && !exists("/usr/sbin/"+program) {
			if required {
				t.Fatalf("%s is not installed, and RINGSIDE_REQUIRE_PROXIES is set", program)
			}
			t.Skipf("%s is not installed", program)
		}
	}
	if !required {
		t.Skip("real proxies are used with RINGSIDE_REQUIRE_PROXIES=1")
	}
}

// FreeAddress returns an unused loopback address, reserved until the test ends.
func FreeAddress(t testing.TB) string {
	t.Helper()
	var s ports.Set
	t.Cleanup(s.Close)
	port, err := s.Free()
	if err != nil {
		t.Fatal(err)
	}
	return "127.0.0.1:" + strconv.Itoa(port)
}

// StartProxies runs real proxies (.ci/proxies) until the test ends; see Require. blue and
// green are space-separated addresses.
func StartProxies(t testing.TB, blue, green string, kinds ...string) *Real {
	t.Helper()
	return StartProxiesIn(t, nil, blue, green, kinds...)
}

// StartProxiesIn is like StartProxies, but runs the proxies on a host from .ci/hosts. The
// "in" argument is the command prefix for running a program on that host.
func StartProxiesIn(t testing.TB, in []string, blue, green string, kinds ...string) *Real {
	t.Helper()
	Require(t, kinds...)
	script, err := inRepository(".ci/proxies")
	if err != nil {
		t.Fatal(err)
	}
	dir, err := os.MkdirTemp("", "ringside-proxies-")
	if err != nil {
		t.Fatal(err)
	}
	command := func(args ...string) *exec.Cmd { return exec.Command(script, args...) }
	if in != nil {
		os.Remove(dir) // the directory exists only on that host
		text, _ := os.ReadFile(script)
		command = func(args ...string) *exec.Cmd {
			return exec.Command(in[0], slices.Concat(in[1:], []string{"/bin/bash", "-c", string(text), "proxies"}, args)...)
		}
	}
	cmd := command(append([]string{"up", dir}, kinds...)...)
	cmd.Env = append(os.Environ(), "BLUE="+blue, "GREEN="+green)
	var said bytes.Buffer
	cmd.Stderr = &said
	out, err := cmd.Output()
	t.Cleanup(func() {
		if out, err := command("down", dir).CombinedOutput(); err != nil {
			t.Errorf("%v: %s", err, out)
		}
	})
	if err != nil {
		t.Fatalf("%s up: %v: %s", script, err, said.String())
	}
	r := &Real{Dir: dir, env: map[string]string{}}
	for line := range strings.Lines(string(out)) {
		name, value, _ := strings.Cut(strings.TrimPrefix(strings.TrimSpace(line), "export RINGSIDE_PROXY_"), "=")
		r.env[name] = strings.Trim(value, `"`)
	}
	r.Blue, r.Green = strings.Fields(r.env["BLUE"]), strings.Fields(r.env["GREEN"])
	return r
}

func exists(path string) bool { _, err := os.Stat(path); return err == nil }

// Get returns one of the script's variables, named without the RINGSIDE_PROXY_ prefix.
func (r *Real) Get(name string) string { return r.env[name] }

// Traffic returns the fleet configuration for one of the proxies.
func (r *Real) Traffic(kind string) fleet.Traffic {
	t := fleet.Traffic{Name: kind, URL: r.env[strings.ToUpper(kind)+"_URL"], Host: "demo.local", Preview: fleet.PreviewHeader}
	switch up := strings.ToUpper(kind); kind {
	case "haproxy", "haproxy2":
		m := r.env[up+"_MAP"]
		t.HAProxy = &fleet.HAProxy{Socket: r.env[up+"_SOCKET"], Map: m, File: m, Key: "demo.local", Blue: "be_blue", Green: "be_green"}
	case "caddy":
		t.Caddy = &fleet.Caddy{Admin: r.env["CADDY_ADMIN"], ID: r.env["CADDY_ID"], Blue: r.Blue, Green: r.Green}
	case "nginx":
		t.Nginx = &fleet.Nginx{Include: r.env["NGINX_INCLUDE"], Upstream: "demo", Config: r.env["NGINX_CONFIG"], PID: r.env["NGINX_PID"], Tells: "X-Upstream", Log: r.env["NGINX_LOG"], Blue: r.Blue, Green: r.Green}
	case "traefik":
		t.Traefik = &fleet.Traefik{File: r.env["TRAEFIK_FILE"], API: r.env["TRAEFIK_API"], Service: "demo"}
		for i := range r.Blue {
			t.Traefik.Blue = append(t.Traefik.Blue, "http://"+r.Blue[i])
			t.Traefik.Green = append(t.Traefik.Green, "http://"+r.Green[i])
		}
	}
	return t
}
