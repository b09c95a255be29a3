package traffic_test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"ringside/backends/fleet"
	"ringside/backends/traffic"
	"ringside/backends/traffic/traffictest"
)

// examples returns the files shown in a section of docs/services.md, by path.
func examples(t *testing.T, section string) map[string]string {
	t.Helper()
	doc, err := os.ReadFile("../../docs/services.md")
	if err != nil {
		t.Fatal(err)
	}
	_, text, _ := strings.Cut(string(doc), "\n### "+section+"\n")
	text, _, _ = strings.Cut(text, "\n### ")
	files := map[string]string{}
	for _, m := range regexp.MustCompile("(?s)`([^`\n]+)`[^`\n]*:\n\n```[a-z]*\n(.*?)```\n").FindAllStringSubmatch(text, -1) {
		files[m[1]] = m[2]
	}
	return files
}

// The examples in docs/services.md run on real local proxies, with only addresses and paths
// changed. Test requests reach the requested colour, and every response identifies its
// colour.
//
// Promise (gate): The proxy examples in docs/services.md work as written, with Ringside on the proxy's machine.
func TestRealDocs(t *testing.T) {
	for section, c := range map[string]struct {
		kind string
		run  func(dir string) []string
	}{
		"HAProxy": {"haproxy", func(dir string) []string { return []string{"haproxy", "-db", "-f", dir + "/haproxy.cfg"} }},
		"nginx":   {"nginx", func(dir string) []string { return []string{"nginx", "-c", dir + "/nginx.conf"} }},
		"Caddy":   {"caddy", func(dir string) []string { return []string{"caddy", "run", "--config", dir + "/caddy.json"} }},
	} {
		t.Run(section, func(t *testing.T) {
			traffictest.Require(t, c.kind)
			dir := t.TempDir()
			apps := map[string]*traffictest.App{}
			port, admin := traffictest.FreeAddress(t), traffictest.FreeAddress(t)
			swap := []string{"/etc/haproxy", dir, "/run/haproxy", dir, "/etc/nginx/conf.d", dir, "/etc/nginx", dir, "/etc/caddy", dir, "127.0.0.1:2019", admin,
				"http://127.0.0.1:80", "http://" + port, "bind :80", "bind " + port, "listen 80", "listen " + port, `":80"`, `"` + port + `"`}
			for i, address := range []string{"10.0.0.11:19001", "10.0.0.12:19001", "10.0.0.11:19002", "10.0.0.12:19002"} {
				a := traffictest.StartApp(t, string(fleet.Colours[i/2]), "127.0.0.1:0")
				apps[address] = a
				swap = append(swap, address, a.Address)
			}
			here := strings.NewReplacer(swap...)
			files := examples(t, section)
			write := func(name, text string) {
				if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644); err != nil {
					t.Fatal(err)
				}
			}
			for path, text := range files {
				if path != "ringside.yaml" {
					write(filepath.Base(path), here.Replace(text))
				}
			}
			write("nginx.conf", fmt.Sprintf("daemon off; pid %s/pid; error_log %[1]s/log; events {} http { access_log off; proxy_temp_path %[1]s/p; client_body_temp_path %[1]s/b; "+
				"fastcgi_temp_path %[1]s/f; uwsgi_temp_path %[1]s/u; scgi_temp_path %[1]s/s; include %[1]s/web.conf; }", dir))
			write("ringside.yaml", `environment: development
engines: [{name: tokyo-1, address: "unix:///run/no.sock"}]
services:
  - name: web
    engines: [tokyo-1]
    image: team/web
    compose: {file: compose.yaml}
    ports: {blue: 19001, green: 19002}
    gate: {path: /healthz}
`+regexp.MustCompile("(?m)^").ReplaceAllString(strings.TrimSpace(here.Replace(files["ringside.yaml"])), "    ")+"\n")
			f, err := fleet.Load(t.Context(), filepath.Join(dir, "ringside.yaml"))
			if err != nil {
				t.Fatal(err)
			}
			s := f.Services[0]
			if n := s.Traffic[0].Nginx; n != nil {
				n.Config, n.PID = dir+"/nginx.conf", dir+"/pid"
			}
			args := c.run(dir)
			cmd := exec.Command(args[0], args[1:]...)
			cmd.Env = append(os.Environ(), "HOME="+dir, "XDG_CONFIG_HOME="+dir, "XDG_DATA_HOME="+dir)
			if err := cmd.Start(); err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { _ = cmd.Process.Signal(os.Interrupt); _ = cmd.Wait() })

			p := traffic.New(s, s.Traffic[0])
			check := func(live fleet.Colour) {
				t.Helper()
				until(t, "answers that are signed by "+string(live), func() bool {
					a, err := p.Probe(soon(t), "/healthz")
					return err == nil && a.Status == 200 && a.By == live && a.Header.Get("X-Served-By") == string(live)
				})
				for _, c := range fleet.Colours {
					if a, err := p.Preview(soon(t), c, "/healthz"); err != nil || a.By != c || a.Header.Get("X-Served-By") != string(c) {
						t.Errorf("preview of %s: %+v, %v", c, a, err)
					}
				}
			}
			check(fleet.Blue)
			if err := p.Switch(soon(t), fleet.Blue, fleet.Green); err != nil {
				t.Fatal(err)
			}
			check(fleet.Green)
		})
	}
}
