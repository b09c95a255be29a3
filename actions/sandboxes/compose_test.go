package sandboxes_test

import (
	"archive/tar"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/moby/moby/api/types/container"

	"ringside/actions"
	plans "ringside/actions/sandboxes"
	"ringside/backends/fleet"
)

func (w *world) write(files map[string]string) {
	w.t.Helper()
	for name, text := range files {
		w.must(os.MkdirAll(filepath.Dir(filepath.Join(w.dir, name)), 0o755))
		w.must(os.WriteFile(filepath.Join(w.dir, name), []byte(text), 0o644))
	}
}

func inspect(t *testing.T, address, name string) (c container.InspectResponse) {
	t.Helper()
	if err := json.Unmarshal([]byte(call(t, address, "GET /containers/"+name+"/json", "")), &c); err != nil {
		t.Fatal(err)
	}
	return c
}

// An up that fails while it copies is completed by the next one, or leaves nothing once dropped.
func TestCopyIsInterrupted(t *testing.T) {
	t.Parallel()
	b := newWorld(t).bastion()
	b.write(map[string]string{"conf/a": "1", "eval.yaml": `services: {web: {image: "team/app:1", volumes: ["./conf:/conf"]}}`})
	for _, completed := range []bool{false, true} {
		end := b.Engine("a").Refuse("PUT /containers/*/archive", 500, "no space left on device", -1)
		contains(t, story(b.start(b.planned(plans.UpID))()), "failed create", "no space left")
		if end(); completed {
			b.do(plans.UpID)
			if s := b.only(); len(s.Parts) != 4 || !s.Running() || s.Missing() != nil || s.Shares != nil {
				t.Errorf("%+v", s)
			}
		}
		b.do(plans.DropID)
		b.has()
	}
}

func TestAsleepWhenTheEngineRestarts(t *testing.T) {
	t.Parallel()
	b := newWorld(t).bastion()
	b.write(map[string]string{"eval.yaml": `services: {web: {image: "team/app:1", restart: always}}`})
	for _, c := range [][2]string{{plans.UpID, "always"}, {plans.SleepID, "unless-stopped"}, {plans.WakeID, "always"}} {
		b.do(c[0])
		if got := inspect(t, b.Engine("a").Address(), "eval-wang-web-1").HostConfig.RestartPolicy.Name; string(got) != c[1] {
			t.Errorf("after %s, the policy is %s", c[0], got)
		}
	}
}

var everyday = map[string]string{
	"Dockerfile":     "FROM ringside-test/app:v1\nARG WHICH\nCOPY $WHICH /built\n",
	"one":            "first",
	"conf/site.conf": "clean",
	"token.txt":      "a token",
	".env":           "COMPOSE_PROFILES=jobs\nPASSED=on\n",
	"compose.override.yaml": `services:
  web: {environment: {MODE: debug}}`,
	"compose.yaml": `services:
  web:
    build: {context: ., args: {WHICH: one}}
    container_name: shop-web-${COMPOSE_PROJECT_NAME}
    ports: ["127.0.0.1:${PORT}:80"]
    expose: ["8000-8002"]
    environment: [PASSED, RINGSIDE_NOT_SET, MODE=plain]
    volumes: ["./conf:/conf", "./new:/new"]
    secrets: [token]
    configs: [{source: motd, target: /etc/motd}]
    networks: [default, back]
    links: ["db:database"]
    restart: always
    depends_on:
      db: {condition: service_healthy, restart: true}
      migrate: {condition: service_completed_successfully}
      broken: {condition: service_completed_successfully, required: false}
      debug: {condition: service_started, required: false}
  db:
    image: ringside-test/app:v1
    pull_policy: never
    healthcheck: {test: [CMD, /app, -probe, "http://127.0.0.1:8080/healthz"], interval: 200ms, retries: 300}
    volumes: ["data:/data", "./conf/site.conf:/site.conf:ro"]
    networks: {back: {ipv4_address: "${NET}.9", aliases: [sql]}}
    deploy: {resources: {limits: {memory: 64m}}, restart_policy: {condition: on-failure, max_attempts: 2}}
    security_opt: ["no-new-privileges:true"]
  migrate: {image: "ringside-test/app:v1", command: -exit 0, profiles: [jobs], volumes_from: [db]}
  broken: {image: "ringside-test/app:v1", command: -exit 1, network_mode: none}
  debug: {image: "ringside-test/app:v1", profiles: [debug]}
volumes: {data: {name: "data-${COMPOSE_PROJECT_NAME}"}}
networks: {back: {ipam: {config: [{subnet: "${NET}.0/24"}]}}}
secrets: {token: {file: token.txt}}
configs: {motd: {content: "hello $PASSED"}}
`}

// settings returns what inspect says about a container, without what a sandbox maps.
func settings(c container.InspectResponse, project string) map[string]any {
	conf, host := c.Config, c.HostConfig
	conf.Image, conf.Hostname, conf.AttachStdout, conf.AttachStderr, conf.Volumes = "", "", false, false, nil
	maps.DeleteFunc(conf.Labels, func(k, _ string) bool {
		return strings.HasPrefix(k, "com.docker.compose.") || strings.HasPrefix(k, "ringside.")
	})
	slices.Sort(conf.Env)
	host.Binds, host.Mounts = nil, nil
	clear(host.VolumesFrom) // names or IDs
	for _, list := range host.PortBindings {
		list[0].HostPort = ""
	}
	var mounts, networks []string
	for _, m := range c.Mounts {
		mounts = append(mounts, fmt.Sprint(m.Destination, m.RW))
	}
	for name, ep := range c.NetworkSettings.Networks {
		for _, alias := range slices.Concat(ep.Aliases, ep.Links, []string{""}) {
			if alias != c.ID[:12] && "/"+alias != c.Name && !strings.HasPrefix(alias, "shop-web") && alias != project+"-web-1" || alias == "" {
				networks = append(networks, name+" "+alias)
			}
		}
	}
	slices.Sort(mounts)
	slices.Sort(networks)
	out := map[string]any{}
	for _, part := range []any{conf, host, map[string]any{"mounts": mounts, "networks": slices.Compact(networks), "state": c.State.Status}} {
		text, _ := json.Marshal(part)
		json.Unmarshal([]byte(strings.ReplaceAll(string(text), project, "PROJECT")), &out)
	}
	maps.DeleteFunc(out, func(_ string, v any) bool {
		return slices.Contains([]string{"<nil>", "[]", "map[]", "false"}, fmt.Sprint(v))
	})
	return out
}

// Two sandboxes of an everyday project are what docker compose up makes of it, and leave nothing.
func TestRealComposeIsTheReferee(t *testing.T) {
	address, tool := os.Getenv("RINGSIDE_TEST_ENGINE_A"), os.Getenv("RINGSIDE_TEST_COMPOSE")
	if address == "" || tool == "" {
		t.Skip("needs RINGSIDE_TEST_ENGINE_A (see .ci/engines) and RINGSIDE_TEST_COMPOSE, the path of docker-compose")
	}
	t.Parallel()
	w, id := newWorld(t), "t"+strings.ToLower(rand.Text()[:8])
	w.write(everyday)
	w.write(map[string]string{".env": everyday[".env"] + "PORT=0\nNET=198.18.77\n"})
	compose := func(args ...string) {
		cmd := exec.Command(tool, append([]string{"-p", id + "-ref"}, args...)...)
		cmd.Dir, cmd.Env = w.dir, append(os.Environ(), "DOCKER_HOST="+address, "DOCKER_BUILDKIT=0")
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("docker compose %s: %v\n%s", args[0], err, out)
		}
	}
	b := w.bastion(func(f *fleet.Fleet) {
		f.Engines = []fleet.Engine{{Name: "real", Environment: "development", Address: address}}
		fleet.Templates.Set(f, fleet.Template{Name: "eval", Compose: filepath.Join(w.dir, "compose.yaml")})
	})
	b.set.Now = b.env.Now
	one, two := id+"-one", id+"-two"
	for _, name := range []string{one, two} {
		contains(t, b.do(plans.UpID, "name", name, "wait-healthy", "true", "set", "PORT=18080"), "a free host port instead of 18080", "web: /conf is a copy of ./conf", "volume data-"+name+" becomes")
	}
	if _, err := os.Stat(filepath.Join(w.dir, "new")); err == nil {
		t.Error("the project's directory was written to")
	}
	t.Cleanup(func() { compose("down", "--volumes", "--rmi", "local", "--timeout", "0") })
	compose("up", "--detach")
	for _, service := range []string{"web", "db", "migrate", "broken"} {
		name := id + "-ref-" + service + "-1"
		if service == "web" {
			name = "shop-web-" + id + "-ref"
		}
		want, got := settings(inspect(t, address, name), id+"-ref"), settings(inspect(t, address, two+"-"+service+"-1"), two)
		for _, key := range slices.Concat(slices.Collect(maps.Keys(want)), slices.Collect(maps.Keys(got))) {
			if !reflect.DeepEqual(want[key], got[key]) {
				t.Errorf("%s: %s is %v, but with Compose %v", service, key, got[key], want[key])
			}
		}
	}

	var change strings.Builder
	files := tar.NewWriter(&change)
	w.must(files.WriteHeader(&tar.Header{Name: "written", Mode: 0o644}))
	w.must(files.Close())
	call(t, address, "PUT /containers/"+one+"-web-1/archive?path=/conf", change.String())
	for file, want := range map[string]string{one + "-web-1/conf": "conf/= conf/site.conf=clean conf/written= ", two + "-web-1/conf": "conf/= conf/site.conf=clean ",
		two + "-web-1/built": "built=first ", two + "-web-1/run/secrets/token": "token=a token ", two + "-web-1/etc/motd": "motd=hello on ", two + "-db-1/site.conf": "site.conf=clean "} {
		name, path, _ := strings.Cut(file, "/")
		got, r := "", tar.NewReader(strings.NewReader(call(t, address, "GET /containers/"+name+"/archive?path=/"+path, "")))
		for h, err := r.Next(); err == nil; h, err = r.Next() {
			text, _ := io.ReadAll(r)
			got += h.Name + "=" + string(text) + " "
		}
		if got != want {
			t.Errorf("%s has %q, want %q", file, got, want)
		}
	}

	for _, s := range b.list() {
		if s.Name != one && s.Name != two {
			continue
		}
		if s.Shares != nil {
			t.Errorf("%s shares %v", s.Name, s.Shares)
		}
		p, err := b.reg.Build(t.Context(), b.env, plans.DropID, []fleet.Target{s.Target()}, nil)
		if w.must(err); !strings.Contains(said(p.Findings), "deletes 1 image") {
			t.Error(said(p.Findings))
		}
		if rec := b.start(p)(); rec.Status != actions.Succeeded {
			t.Error(story(rec))
		}
	}
	if left := strings.Join(objects(t, address), " ") + call(t, address, "GET /images/json", ""); strings.Contains(left, one) || strings.Contains(left, two) {
		t.Errorf("the sandboxes left something behind: %s", left)
	}
}
