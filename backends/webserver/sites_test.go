package webserver

import (
	"archive/tar"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"ringside/backends/sitecheck"
)

func filesOf(texts map[string]string) Files {
	return func(_ context.Context, pattern string) (found []string, _ error) {
		for _, name := range slices.Sorted(maps.Keys(texts)) {
			if matches, _ := path.Match(pattern, name); matches {
				found = append(found, texts[name])
			}
		}
		return found, nil
	}
}

var configurations = []struct {
	command, want string
	files         map[string]string
}{
	{"nginx", "[on port 80 https://shop.test https://www.shop.test https://second.test http://plain.test]", map[string]string{
		"/etc/nginx/nginx.conf": "stream { server { listen 3306; } }\nhttp { upstream a { server b:1; } include sites/*; } # listen 1;\n",
		"/etc/nginx/sites/a":    "server { listen 80; listen [::]:80; server_name _; location ~ \"^/a{2}\" { return 200 '}${x}'; } }\n",
		"/etc/nginx/sites/b":    "server { include tls; server_name Shop.test\n www.shop.test *.shop.test ~^x; }\nserver { listen 443; server_name second.test; }\n",
		"/etc/nginx/sites/c":    "server { listen 8080 proxy_protocol; } server { listen 8080; server_name behind.test; } server { listen unix:/run/a; }\nserver { server_name plain.test; }",
		"/etc/nginx/tls":        "listen 443 ssl http2; listen 443 quic;"}},
	{"apache2 -k start", "[http://shop.test http://www.shop.test https://shop.test:8443 on port 81]", map[string]string{
		"/etc/apache2/apache2.conf": "Listen 80\nListen 81\n<IfModule ssl_module>\nListen 443\n</IfModule>\nIncludeOptional sites/*.conf\n",
		"/etc/apache2/sites/a.conf": "<VirtualHost *:80>\nServerName shop.test:80\nserveralias \\\n www.shop.test\n</VirtualHost>\n" +
			"<VirtualHost _default_:8443>\nServerName shop.test\nSSLEngine On\n</VirtualHost>\n<VirtualHost *:82>\nRemoteIPProxyProtocol On\n</VirtualHost>\n"}},
	{"haproxy -Ws -f /h.cfg", "[https://a.test https://b.test on port 443]", map[string]string{
		"/h.cfg": "defaults\n mode http\nfrontend web\n bind :443 ssl crt /a\n bind :81 accept-proxy\n bind quic4@:444\n acl a hdr(host) -i a.test # old.test\n" +
			" use_backend b if { req.hdr(Host) -m str b.test }\nbackend b\n mode tcp\nlisten db\n bind :3306\n mode tcp\npeers p\n bind :10000\ndefaults\nlisten redis\n bind :6379\n"}},
	{"caddy run", "[https://a.test:8443 http://b.test on port 8080 https://c.test:8443]", map[string]string{
		"/etc/caddy/Caddyfile": "{\n https_port 8443\n}\n(common) {\n encode gzip\n}\na.test,\nhttp://b.test {\n import common\n handle {\n respond ok\n }\n}\n:8080 {\n}\nimport more/*\n",
		"/etc/caddy/more/c":    "c.test {\n}\n"}},
	{"caddy run --config /c", "[https://lone.test]", map[string]string{"/c": "lone.test\nreverse_proxy db:5432\n"}},
	{"caddy run --config=/c", "[https://a.test on port 81]", map[string]string{
		"/c": `{"apps":{"http":{"servers":{"a":{"listen":[":443"],"routes":[{"match":[{"host":["a.test"]}]}]},"b":{"listen":[":81"]}}}}}`}},
	{"traefik --entryPoints.web.address=:443 --entrypoints.db.address=:3306 --providers.file.directory=/d", "[https://a.test http://label.test:443]", map[string]string{
		"/d/a.yml": "http: {routers: {a: {rule: 'Host(`a.test`) && !Host(`no.test`)', tls: {}}}}\ntcp: {routers: {db: {rule: 'HostSNI(`*`)', entryPoints: [db]}}}\n"}},
	{"traefik --entryPoints.web.address=:80 --providers.file.directory=/d", "[http://a.test http://b.test http://c.test http://label.test]", map[string]string{
		"/d/a.toml": "[http.routers.a]\nrule = 'Host(`a.test`)'\n{{ if env \"X\" }}\npriority = {{ add 1 2 }}\n{{ else }}\npriority = 2\n[http.routers.b]\nrule = 'Host(`b.test`)'\n{{ end }}\n",
		"/d/c.yml":  "http:\n  routers:\n{{ range $i := until 2 }}\n    c{{ $i }}:\n      rule: Host(`c.test`)\n      priority: {{ $i }}\n{{ end }}\n"}},
	{"traefik --entryPoints.web.address=:80 --providers.file.directory=/d", "[http://dev.test http://prod.test http://label.test]", map[string]string{
		"/d/a.toml": "{{ $x := 1 }}\n[http.routers.a]\nentryPoints = {{ list \"web\" | toJson }}\npriority = {{ $x }}000\n" +
			"{{ if env \"DEV\" }}rule = 'Host(`dev.test`)'{{ else }}rule = 'Host(`prod.test`) || Host(`www.{{ env \"D\" }}`)'{{ end }}\n",
		"/d/stray.html": "<p>: ["}},
	{"traefik --entryPoints.web.address=:80 --providers.file.directory=/d", "[http://a.test http://c.test http://b.test http://label.test]", map[string]string{
		"/d/a.toml": "{{ define \"r\" }}rule = 'Host(`c.test`)'{{ end }}[http.routers.a]\nentryPoints = [{{ quote .A }}, \"{{ .B }}\", {{ quote .C }}]\n" +
			"{{ if .X }}rule = 'Host(`a.test`)'{{ else if .Y }}{{ template \"r\" }}{{ else }}rule = 'Host(`b.test`)'{{ end }}\n"}},
	{"traefik", "[http://label.test]", map[string]string{"/etc/traefik/traefik.toml": "[entryPoints]\n  [entryPoints.web]\n    address = \":80\" # users\n"}},
}

func serverWith(command string, files Files) Server {
	return Server{Program: ProgramIn(command, ""), Args: strings.Fields(command), Files: files,
		Labels: []map[string]string{{"traefik.http.routers.l.rule": "Host(`label.test`)"}}}
}

// Promise (strangers): A request goes only to a port where the web server's configuration says HTTP.
func TestSitesOfEachServer(t *testing.T) {
	for _, c := range configurations {
		fromWindows := map[string]string{}
		for name, text := range c.files {
			fromWindows[name] = "\ufeff" + strings.ReplaceAll(text, "\n", "\r\n")
		}

		for _, files := range []map[string]string{c.files, fromWindows} {
			setup, err := serverWith(c.command, filesOf(files)).ReadSetup(t.Context())
			sites := setup.Sites
			if got := fmt.Sprint(sites); got != c.want || err != nil {
				t.Errorf("%s: got %s, %v; want %s", c.command, got, err, c.want)
			}
		}
	}
}

func TestAMissingConfigurationIsNoEmptyOne(t *testing.T) {
	for program := range readers {
		if _, err := serverWith(program, filesOf(nil)).ReadSetup(t.Context()); err == nil {
			t.Errorf("%s: got no error", program)
		}
	}
}

func TestSitesOfAContainer(t *testing.T) {
	trees := map[string]fstest.MapFS{
		"/etc/nginx/nginx.conf":  {"nginx.conf": {Data: []byte("http { include enabled/*; }")}},
		"/etc/nginx/enabled":     {"enabled/a": {Mode: fs.ModeSymlink, Data: []byte("../available/a")}},
		"/etc/nginx/available/a": {"a": {Data: []byte("server { listen 81; listen 9000; server_name a.test; }")}},
	}
	s := serverWith("/docker-entrypoint.sh nginx -g 'daemon off;'", FilesIn(func(_ context.Context, file string, _ int64) ([]byte, error) {
		var data bytes.Buffer
		archive := tar.NewWriter(&data)
		err := errors.Join(archive.AddFS(trees[file]), archive.Close())
		return data.Bytes(), err
	}))
	s.Published = parsePublished("127.0.0.1:8080-8081->80-81/tcp, 9000/tcp")

	want := []sitecheck.Site{{Name: "a.test", Port: 8081, Bind: "127.0.0.1"}}
	if got, err := s.ReadSetup(t.Context()); !slices.Equal(got.Sites, want) || err != nil {
		t.Errorf("got %v, %v; want %v", got, err, want)
	}
}

func FuzzConfigurations(f *testing.F) {
	f.Add("include x;\nInclude x\nimport x\n")
	for _, c := range configurations {
		for _, text := range c.files {
			f.Add(text)
		}
	}

	f.Fuzz(func(t *testing.T, text string) {
		for program := range readers {
			setup, _ := serverWith(program+" -f /x", func(context.Context, string) ([]string, error) { return []string{text}, nil }).ReadSetup(t.Context())
			sites := setup.Sites
			for _, s := range sites {
				if s.Port == 0 || strings.ContainsAny(s.Name, " \r\n\x1b/") {
					t.Errorf("%s: got the site %#v", program, s)
				}
			}
		}
	})
}
