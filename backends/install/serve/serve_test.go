package serve

import (
	"fmt"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"ringside/backends/fleet"
	"ringside/backends/install"
)

const (
	mac  = "52:54:00:00:00:01"
	uuid = "11111111-2222-3333-4444-555555555555"
)

func newServer(t *testing.T, script string) (*Server, *strings.Builder) {
	dir := t.TempDir()
	for name, text := range map[string]string{"files/vmlinuz": "linux", "password": "correct-horse-9\n", "boot": script, "ks": "{{marker}} {{secret root}} {{ jinja }}"} {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil || os.WriteFile(path, []byte(text), 0o600) != nil {
			t.Fatal(name, err)
		}
	}
	f := &fleet.Fleet{File: filepath.Join(dir, "ringside.yaml"), Hosts: []fleet.Host{{Name: "h1", Environment: "production", SSH: &fleet.SSH{Address: "198.51.100.1"}}, {Name: "h2"}},
		Credentials: map[string]fleet.Credential{"root": {Name: "root", Password: fleet.Secret{File: filepath.Join(dir, "password")}}}}
	fleet.Profiles.Set(f, fleet.Profile{Name: "p", Serve: "198.51.100.5:80", Files: "files", BootScript: "boot", AnswerFile: "ks"})
	store, log := install.NewStore(f, dir), &strings.Builder{}
	return &Server{Fleet: f, Store: store, Profile: store.Profiles[0], Say: t.Logf, log: log, alive: map[string]bool{"r": true},
		machines: install.Machines{mac: "h1", uuid: "h1", "52:54:00:00:00:02": "h2"}}, log
}

// Promise (secrets): The boot service answers only the machines of a running install and the installers that it has started, and gives the secrets in an answer file once, to that machine.
func TestAnswers(t *testing.T) {
	t.Parallel()
	s, log := newServer(t, "kernel {{files}}/vmlinuz ks={{answers}} ${mac}")
	get := func(method, from, path string, status int, want string) {
		t.Helper()
		r, w := httptest.NewRequest(method, path, nil), httptest.NewRecorder()
		r.RemoteAddr = "198.51.100." + from + ":1"
		if s.ServeHTTP(w, r); w.Code != status || status != 404 && w.Body.String() != want {
			t.Errorf("%s from %s: %d %q", path, from, w.Code, w.Body)
		}
	}
	put := func(r install.Record) {
		if r.Host, r.Profile = "h1", "p"; s.Store.Put(r) != nil {
			t.Fatal("cannot write the record")
		}
	}
	const answers = "environment=production host=h1 correct-horse-9 {{ jinja }}"
	began := time.Unix(1e9, 0)
	for _, r := range []install.Record{{}, {Run: "r"}, {Run: "killed", Began: began}, {Run: "r", Began: began, Missing: "x"}} {
		put(r)
		get("GET", "1", "/boot/"+mac, 404, "")
		get("GET", "1", "/ks/"+mac, 404, "")
	}
	put(install.Record{Run: "r", Began: began, Stage: install.Kernel})
	get("GET", "2", "/boot/52:54:00:00:00:02", 404, "")
	get("GET", "9", "/boot/52-54-00-00-00-01", 200, "kernel http://198.51.100.5:80/files/"+mac+"/vmlinuz ks=http://198.51.100.5:80/ks/"+mac+" ${mac}")
	get("GET", "9", "/files/"+mac+"/vmlinuz", 200, "linux")
	get("GET", "9", "/files/"+mac+"/../password", 404, "")
	get("GET", "9", "/ks/"+mac, 403, "")
	get("HEAD", "1", "/ks/"+mac, 200, "")
	get("GET", "1", "/ks/"+uuid+"/meta-data", 200, "")
	get("GET", "1", "/ks/"+uuid+"/user-data", 200, answers)
	get("GET", "1", "/ks/"+mac, 403, "")

	put(install.Record{Run: "r", Began: began.Add(time.Hour), Stage: install.Installed}) // a retry
	get("GET", "1", "/ks/"+mac, 200, answers)
	get("GET", "1", "/boot/"+mac, 403, "")
	get("POST", "1", "/report", 200, "ok\n")
	if text := log.String(); strings.Contains(text, "horse") || !strings.Contains(text, `"GET /files/`+mac+`/vmlinuz?id=`+mac+` HTTP/1.1" 200 5`) {
		t.Errorf("the log:\n%s", text)
	}
}

func TestBuiltImage(t *testing.T) {
	t.Parallel()
	s, _ := newServer(t, "{{image}} {{checksum}}")
	s.Store.Put(install.Record{Host: "h1", Profile: "p", Run: "r", Began: time.Unix(1e9, 0), Stage: install.Kernel})
	for _, c := range []struct{ environment, path, want string }{
		{"production", "/boot/" + mac, "http://198.51.100.5:80/files/" + mac + "/built/image 12ab"},
		{"production", "/files/" + mac + "/built/image", "linux"},
		{"verification", "/boot/" + mac, ""},
	} {
		s.Image = Image{File: filepath.Join(s.Profile.Files, "vmlinuz"), SHA256: "12ab", Environment: c.environment}
		w := httptest.NewRecorder()
		if s.ServeHTTP(w, httptest.NewRequest("GET", c.path, nil)); w.Body.String() != c.want {
			t.Errorf("%+v: %d %q", c, w.Code, w.Body)
		}
	}
}

func TestTemplatesAreCheckedFirst(t *testing.T) {
	t.Parallel()
	for script, want := range map[string]string{"{{hots}}": "no such placeholder", "{{secret root}}": "only the answer file"} {
		if s, _ := newServer(t, script); s.check() == nil || !strings.Contains(s.check().Error(), want) {
			t.Errorf("%s: %v", script, s.check())
		}
	}
}

func TestOtherTemplateLanguages(t *testing.T) {
	t.Parallel()
	s, _ := newServer(t, "{{literal json .}} {{ marker }} {{ jinja }} {{host}}")
	var said []string
	s.Say = func(format string, args ...any) { said = append(said, fmt.Sprintf(format, args...)) }
	if err := s.check(); err != nil || len(said) != 1 || !strings.HasSuffix(said[0], "{{ marker }} is not filled in: write {{marker}}") {
		t.Errorf("%q, %v", said, err)
	}
	if got, err := s.render(s.Profile.BootScript, request{host: s.Fleet.Hosts[0]}, nil); err != nil || got != "{{json .}} {{ marker }} {{ jinja }} h1" {
		t.Errorf("%q, %v", got, err)
	}
}

func TestAnInstallerOutlivesItsRun(t *testing.T) {
	t.Parallel()
	const file = "/files/" + mac + "/vmlinuz"
	s, _ := newServer(t, "boot")
	for _, c := range []struct {
		age        time.Duration
		isAside    bool
		from, path string
		want       int
	}{
		{from: "1", path: file, want: 200},
		{from: "9", path: file, want: 404},
		{from: "1", path: "/boot/" + mac, want: 404},
		{from: "1", path: "/ks/" + mac, want: 404},
		{from: "1", path: file, isAside: true, want: 404},
		{from: "1", path: file, age: 2 * time.Hour, want: 404},
		{from: "1", path: "/report?id=" + mac, age: time.Hour, want: 200},
		{from: "1", path: file, want: 404},
	} {
		record := install.Record{Host: "h1", Profile: "p", Run: "killed", Began: time.Unix(1e9, 0), Stage: install.Installed, Since: time.Now().Add(-c.age), Aside: c.isAside}
		if err := s.Store.Put(record); err != nil {
			t.Fatal(err)
		}

		r, w := httptest.NewRequest("GET", c.path, nil), httptest.NewRecorder()
		r.RemoteAddr = "198.51.100." + c.from + ":1"
		if s.ServeHTTP(w, r); w.Code != c.want {
			t.Errorf("%+v: got %d", c, w.Code)
		}
	}
}
