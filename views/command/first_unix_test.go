package command

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/traffic/traffictest"
	"ringside/views/cli"
)

// Somebody with two Docker hosts, one HAProxy and docs/guides/deploy-with-haproxy.md gets through it:
// the files of that page are written and its commands run in their order, on real engines
// (.ci/engines up DIR; source DIR/env) and a real HAProxy. Only addresses, paths and
// waiting times are other ones.
//
// Promise (gate): The page of the first deploy and swap works as it is printed.
func TestRealFirstDeploy(t *testing.T) {
	env := map[string]string{}
	for _, name := range []string{"RINGSIDE_TEST_ENGINE_A", "RINGSIDE_TEST_ENGINE_B", "RINGSIDE_TEST_SERVICE"} {
		if env[name] = os.Getenv(name); env[name] == "" {
			if os.Getenv("RINGSIDE_REQUIRE_ENGINES") == "1" {
				t.Fatalf("%s is not set: run .ci/engines up DIR and source DIR/env", name)
			}
			t.Skipf("%s is not set: no real engine (see .ci/engines)", name)
		}
	}
	traffictest.Require(t, "haproxy")
	page, err := os.ReadFile("../../docs/guides/deploy-with-haproxy.md")
	if err != nil {
		t.Fatal(err)
	}
	dir := filepath.Join(t.TempDir(), "first")
	if err := os.Mkdir(dir, 0o755); err != nil {
		t.Fatal(err)
	}
	t.Chdir(dir)

	// Both engines are on this machine, so they can't use the same port.
	at := func() string { return strings.TrimPrefix(traffictest.FreeAddress(t), "127.0.0.1:") }
	web, a1, a2, b1, b2 := at(), at(), at(), at(), at()
	here := strings.NewReplacer("/etc/haproxy", dir, "/run/haproxy", dir, "bind :80", "bind 127.0.0.1:"+web, "http://127.0.0.1:80", "http://127.0.0.1:"+web,
		"10.0.0.11:19001", "127.0.0.1:"+a1, "10.0.0.11:19002", "127.0.0.1:"+a2, "10.0.0.12:19001", "127.0.0.1:"+b1, "10.0.0.12:19002", "127.0.0.1:"+b2,
		"ports: {ip: 0.0.0.0, blue: 19001, green: 19002}", "verify: 300ms\n    ports: {ip: 0.0.0.0, blue: "+a1+", green: "+a2+", engines: {host-b: {ip: 0.0.0.0, blue: "+b1+", green: "+b2+"}}}",
		"ssh://ops@10.0.0.11", env["RINGSIDE_TEST_ENGINE_A"], "ssh://ops@10.0.0.12", env["RINGSIDE_TEST_ENGINE_B"], "registry.example:5000/team/web", env["RINGSIDE_TEST_SERVICE"],
		`"registry.example:5000"`, strconv.Quote(strings.Split(env["RINGSIDE_TEST_SERVICE"], "/")[0])+", plain_http: true")
	for _, m := range regexp.MustCompile("(?s)`([^`\n]+)`:\n\n```[a-z]*\n(.*?)```\n").FindAllStringSubmatch(string(page), -1) {
		if err := os.WriteFile(filepath.Base(m[1]), []byte(here.Replace(m[2])), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if out, err := exec.Command("haproxy", "-D", "-f", "haproxy.cfg", "-p", "pid").CombinedOutput(); err != nil { // exits when the daemon is ready
		t.Fatalf("%v: %s", err, out)
	}
	t.Cleanup(func() {
		pid, err := os.ReadFile(filepath.Join(dir, "pid"))
		if n, bad := strconv.Atoi(strings.TrimSpace(string(pid))); err != nil || bad != nil || syscall.Kill(n, syscall.SIGTERM) != nil {
			t.Errorf("haproxy goes on: pid %q, %v", pid, err)
		}
	})

	command := func(line string) string {
		t.Helper()
		var out, errOut bytes.Buffer
		a := newApp(cli.Options{Args: strings.Fields(line), In: strings.NewReader(""), Out: &out, Err: &errOut, Version: "test", Signals: make(chan os.Signal),
			Getenv: func(name string) string { return map[string]string{"XDG_STATE_HOME": dir, "HOME": dir}[name] }})
		if code := execute(t, a); code != 0 {
			t.Fatalf("ringside %s: %d\n%s%s", line, code, out.String(), errOut.String())
		}
		return out.String()
	}
	set := docker.NewSet([]fleet.Engine{{Name: "host-a", Address: env["RINGSIDE_TEST_ENGINE_A"]}, {Name: "host-b", Address: env["RINGSIDE_TEST_ENGINE_B"]}})
	t.Cleanup(func() {
		defer set.Close()
		for _, e := range set.All() {
			list, err := e.Labelled(context.Background(), fleet.LabelService+"=web")
			for _, c := range list {
				err = errors.Join(err, e.Remove(context.Background(), c.ID, true, true))
			}
			if err != nil {
				t.Error(err)
			}
		}
	})
	var said []string
	for _, block := range regexp.MustCompile("(?s)```sh\n(.*?)```").FindAllStringSubmatch(string(page), -1) {
		for line := range strings.Lines(here.Replace(block[1])) {
			line = strings.TrimSpace(line)
			if args, ours := strings.CutPrefix(line, "ringside "); !ours {
				said = append(said, get(t, line))
			} else if verb, _, _ := strings.Cut(args, " "); verb == "check" || verb == "services" {
				command(args)
			} else {
				command(args + " --yes")
			}
		}
	}
	if got := strings.Join(said, ", "); got != "1, 2" {
		t.Errorf("users got the releases %q", got)
	}
}

// get performs the request in a curl command line, and returns the release that answered.
func get(t *testing.T, line string) string {
	t.Helper()
	m := regexp.MustCompile(`^curl -H 'Host: (\S+)' (\S+)$`).FindStringSubmatch(line)
	if m == nil {
		t.Fatalf("the page has a command that this test does not know: %s", line)
	}
	req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, m[2], nil)
	if err != nil {
		t.Fatal(err)
	}
	req.Host = m[1]
	res, err := (&http.Client{Timeout: time.Minute}).Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer res.Body.Close()
	_, _ = io.Copy(io.Discard, res.Body)
	return strings.TrimSpace(res.Header.Get("X-Served-By"))
}
