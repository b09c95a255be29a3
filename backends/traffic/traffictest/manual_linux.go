package traffictest

import (
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"ringside/backends/fleet"
)

// Kinds lists the proxies that docs/reference/proxies.md has examples for.
var Kinds = []string{"haproxy", "nginx", "caddy", "traefik"}

// Setup says how to run an example from docs/reference/proxies.md.
type Setup struct {
	Kind        string
	Blue, Green [2]string
	Mounted     bool     // the proxy gets the switched file as a single mount, as in a container
	Canary      bool     // with the additions of docs/reference/canary.md
	Edits       []string // pairs of old and new text, for all of the example's files
	Args        []string // replace the program's arguments; DIR stands for its directory
}

// Example is a real proxy that runs an example from docs/reference/proxies.md, with only addresses
// and paths changed.
type Example struct {
	Setup
	Traffic fleet.Traffic // from the example's ringside.yaml
	Dir     string
	File    string // the file that a swap changes, as Ringside sees it
	t       testing.TB
	inside  string // the same file, as the proxy sees it
	listen  string
	cmd     *exec.Cmd
}

// printed returns the files shown in a section of docs/reference/proxies.md, by path.
func printed(t testing.TB, section string) map[string]string {
	text := manual(t, "docs/reference/proxies.md", section)
	files := map[string]string{}
	for _, m := range regexp.MustCompile("(?s)`([^`\n]+)`[^`\n]*:\n\n```[a-z]*\n(.*?)```\n").FindAllStringSubmatch(text, -1) {
		files[m[1]] = m[2]
	}
	return files
}

// Start runs the proxy until the test ends; see Require.
func (s Setup) Start(t testing.TB) *Example {
	t.Helper()
	Require(t, s.Kind)
	dir, err := os.MkdirTemp("", "ringside-example-") // short enough for a socket's path
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	e := &Example{Setup: s, Dir: dir, t: t, listen: FreeAddress(t)}
	admin := FreeAddress(t)
	here := strings.NewReplacer("/etc/"+s.Kind, dir, "/run/haproxy", dir, "/var/log/"+s.Kind, dir, "127.0.0.1:2019", admin, "127.0.0.1:8080", admin,
		"127.0.0.1:80", e.listen, "bind :80", "bind "+e.listen, "listen 80", "listen "+e.listen, `":80"`, `"`+e.listen+`"`,
		"10.0.0.11:19001", s.Blue[0], "10.0.0.12:19001", s.Blue[1], "10.0.0.11:19002", s.Green[0], "10.0.0.12:19002", s.Green[1])
	section := map[string]string{"haproxy": "HAProxy", "nginx": "nginx", "caddy": "Caddy", "traefik": "Traefik"}[s.Kind]
	files := printed(t, section)
	if s.Canary {
		addCanary(t, section, files)
	}
	for path, text := range files {
		files[path] = here.Replace(strings.NewReplacer(s.Edits...).Replace(text))
	}
	switch s.Kind {
	case "nginx":
		files["/etc/nginx/nginx.conf"] = fmt.Sprintf("daemon off; pid %s/pid; error_log stderr; events {} http { proxy_temp_path %[1]s/p; client_body_temp_path %[1]s/b; "+
			"fastcgi_temp_path %[1]s/f; uwsgi_temp_path %[1]s/u; scgi_temp_path %[1]s/s; access_log off; include %[1]s/conf.d/*.conf; }", dir)
	case "traefik":
		files["/etc/traefik/traefik.yaml"] += "global: {checkNewVersion: false, sendAnonymousUsage: false}\n" // stay on this machine
	}
	yaml := files["ringside.yaml"]
	delete(files, "ringside.yaml")
	for path, text := range files {
		e.write(here.Replace(path), text)
	}
	e.write(dir+"/ringside.yaml", `environment: development
engines: [{name: tokyo-1, address: "unix:///run/no.sock"}]
services:
  - name: web
    engines: [tokyo-1]
    image: team/web
    compose: {file: compose.yaml}
    ports: {blue: 19001, green: 19002}
`+regexp.MustCompile("(?m)^").ReplaceAllString(strings.TrimSpace(yaml), "    ")+"\n")
	f, err := fleet.Load(t.Context(), dir+"/ringside.yaml")
	e.must(err)
	e.Traffic = f.Services[0].Traffic[0]
	var file *string
	switch x := e.Traffic; s.Kind {
	case "haproxy":
		file = &x.HAProxy.File
	case "nginx":
		file, x.Nginx.Config, x.Nginx.PID = &x.Nginx.Include, dir+"/nginx.conf", dir+"/pid"
	case "caddy":
		file = &x.Caddy.File
	case "traefik":
		file = &x.Traefik.File
	}
	if e.inside = *file; s.Mounted {
		text, err := os.ReadFile(e.inside)
		e.must(err)
		*file = filepath.Join(dir, "host", filepath.Base(e.inside))
		e.write(*file, string(text))
	}
	e.File = *file
	t.Cleanup(func() {
		e.Stop()
		if said, _ := os.ReadFile(dir + "/output"); t.Failed() {
			t.Logf("%s said:\n%s", s.Kind, said[max(0, len(said)-1500):])
		}
	})
	e.Run()
	return e
}

func (e *Example) must(err error) {
	e.t.Helper()
	if err != nil {
		e.t.Fatal(err)
	}
}

func (e *Example) write(path, text string) {
	e.must(os.MkdirAll(filepath.Dir(path), 0o755))
	e.must(os.WriteFile(path, []byte(text), 0o644))
}

func (e *Example) until(what string, ok func() bool) {
	e.t.Helper()
	for end := time.Now().Add(2 * patience); !ok(); time.Sleep(20 * time.Millisecond) {
		if time.Now().After(end) {
			e.t.Fatalf("%s: timed out: %s", e.Kind, what)
		}
	}
}

func (e *Example) command(args ...string) *exec.Cmd {
	cmd := exec.Command("sh", append([]string{"-c", `exec "$@" >>"$HOME/output" 2>&1`, "sh"}, args...)...)
	cmd.Dir, cmd.SysProcAttr = e.Dir, &syscall.SysProcAttr{Setpgid: true}
	cmd.Env = []string{"PATH=" + os.Getenv("PATH") + ":/usr/sbin", "HOME=" + e.Dir}
	return cmd
}

// Run starts the proxy, and waits until it has loaded its files.
func (e *Example) Run() {
	e.t.Helper()
	args := map[string][]string{"haproxy": {"-W", "-db", "-f", "DIR/haproxy.cfg"}, "nginx": {"-c", "DIR/nginx.conf"},
		"caddy": {"run", "--config", "DIR/caddy.json"}, "traefik": {"--configFile=DIR/traefik.yaml"}}[e.Kind]
	if e.Args != nil {
		args = e.Args
	}
	all := []string{e.Kind}
	for _, a := range args {
		all = append(all, strings.ReplaceAll(a, "DIR", e.Dir))
	}
	if e.Mounted {
		all = slices.Concat([]string{"unshare", "-m", "sh", "-c", `mount --bind -o ro "$1" "$2" && shift 2 && exec "$@"`, "sh", e.File, e.inside}, all)
	}
	e.cmd = e.command(all...)
	e.must(e.cmd.Start())
	e.until("the start", func() bool {
		head := e.exchange("tcp", e.listen, "GET /healthz HTTP/1.0\r\nHost: web.example\r\nUser-Agent: ringside\r\n\r\n")
		return head != "" && !strings.Contains(head, " 404 ") // Traefik listens before it has routes
	})
}

// exchange sends a text and returns the answer, or "".
func (e *Example) exchange(network, address, text string) string {
	c, err := net.Dial(network, address)
	if err != nil {
		return ""
	}
	defer c.Close()
	c.SetDeadline(time.Now().Add(patience))
	io.WriteString(c, text)
	answer, _ := io.ReadAll(c)
	return string(answer)
}

// Hang suspends the proxy, which then accepts connections but never responds.
func (e *Example) Hang() { e.must(syscall.Kill(-e.cmd.Process.Pid, syscall.SIGSTOP)) }

// Stop kills the proxy.
func (e *Example) Stop() {
	if e.cmd == nil || e.cmd.Process == nil {
		return
	}
	_ = syscall.Kill(-e.cmd.Process.Pid, syscall.SIGKILL)
	_ = e.cmd.Wait()
	e.cmd = nil
	e.until("the stop", func() bool { // its workers may take a moment longer
		c, err := net.Dial("tcp", e.listen)
		if err == nil {
			c.Close()
		}
		return err != nil
	})
}

// Reload makes the proxy load its files again, as its operator would. Traefik does so by
// itself whenever they change, and gives no sign of a reload that changes nothing.
func (e *Example) Reload() {
	e.t.Helper()
	pid := strconv.Itoa(e.cmd.Process.Pid)
	switch e.Kind {
	case "caddy":
		args := []string{"caddy", "reload", "--force", "--config", e.Dir + "/caddy.json"}
		if e.Mounted {
			args = append([]string{"nsenter", "-m", "-t", pid}, args...)
		}
		e.must(e.command(args...).Run())
	case "traefik":
		e.must(e.cmd.Process.Signal(syscall.SIGHUP))
	default:
		signal := map[string]syscall.Signal{"haproxy": syscall.SIGUSR2, "nginx": syscall.SIGHUP}[e.Kind]
		workers := func() []string {
			out, _ := exec.Command("pgrep", "-P", pid).Output()
			return strings.Fields(string(out))
		}
		old := workers()
		var sent time.Time
		e.until("the reload", func() bool {
			if time.Since(sent) > 10*time.Second { // HAProxy misses signals just after starting
				e.must(e.cmd.Process.Signal(signal))
				sent = time.Now()
			}
			now := workers()
			return len(now) > 0 && !slices.ContainsFunc(now, func(w string) bool { return slices.Contains(old, w) })
		})
	}
}
