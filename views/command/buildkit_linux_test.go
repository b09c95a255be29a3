package command

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"ringside/backends/traffic/traffictest"
	"ringside/views/cli"
)

// buildKitWorkshop has a project whose web part reads two siblings: one by its image, one as a context.
func buildKitWorkshop(t *testing.T) (w *workshop, project, site string) {
	client := os.Getenv("RINGSIDE_TEST_BUILDX")
	if client == "" {
		t.Skip("needs buildx: run .ci/run docker")
	}
	w = newWorkshop(t).withEngine()
	w.env = append(w.env, "DOCKER_BUILDKIT=", "RINGSIDE_SSH="+os.Getenv("RINGSIDE_SSH"))
	w.write(".docker/config.json", fmt.Sprintf(`{"cliPluginsExtraDirs": [%q]}`, client+"/cli-plugins"))
	w.write("bin/docker", "#!/bin/sh\nDOCKER_CONFIG=$WORKSHOP/.docker exec "+client+`/docker "$@"`)
	w.write("bin/ssh", "#!/bin/sh\nPATH=${PATH#*:} exec $RINGSIDE_SSH \"$@\"")
	project, site = filepath.Base(w.dir), traffictest.FreeAddress(t)
	t.Cleanup(func() { w.sh(`docker ps -aq -f name=$1 | xargs -r docker rm -fv`, project) })

	w.write("src/feed.txt", "zebraquux\n")
	w.write("src/page", "first")
	w.write("src/compile", "echo fetching with $(cat /run/secrets/feed); cat /tools /page >/cache/made; cat /cache/made >/made")
	w.write("src/Dockerfile", "FROM "+w.base+"\nARG NPM_TOKEN\nCOPY --from="+project+`-assets /page /
COPY --from=kit /tools /
COPY compile /
RUN --mount=type=cache,target=/cache --mount=type=secret,id=feed sh /compile`)
	w.docker("tag", w.base, w.repository+"/redis")
	w.write("src/compose.yaml", fmt.Sprintf(`name: %s
x-part: &part {network_mode: none, stop_signal: SIGKILL, command: [sleep, "999"], restart: unless-stopped}
services:
  web:
    <<: *part
    build: {context: ., network: none, secrets: [feed], args: {NPM_TOKEN: nut-0815}, additional_contexts: {kit: "service:tools"}}
    healthcheck: {test: test -e /made, interval: 1s}
    depends_on: [db]
    network_mode: ${NETWORK:-none}
    command: [busybox, httpd, -f, -p, "%s"]
  assets: {<<: *part, scale: 0, build: {dockerfile_inline: "FROM scratch\nCOPY page /"}}
  tools: {profiles: [build], build: {dockerfile_inline: "FROM scratch\nCOPY page /tools"}}
  db: {<<: *part, build: {dockerfile_inline: "FROM %s/redis\nENV A=b"}}
secrets: {feed: {file: feed.txt}}
`, project, site, w.repository))
	return w, project, site
}

func TestRealBuildKit(t *testing.T) {
	const (
		build   = "builds: [{name: NAME, compose: src/compose.yaml, service: web, engine: e, repository: localhost/ringside/NAME}]\n"
		service = "services: [{name: NAME, image: localhost/ringside/NAME, engines: [e], compose: {file: src/compose.yaml, service: web, directory: HERE/server}, release: compose, verify: 100ms"
	)
	for use, c := range map[string]struct{ config, command string }{
		"build":      {build, "build NAME --image-tag ROUND"},
		"blue-green": {build + service + ", roles: {web: worker, db: long-lived}}]", "deploy NAME --swap --start-missing"},
		"in place":   {service + ", strategy: in-place, gate: {path: /made, interval: 1ms}, own_proxy: {part: web, url: 'http://SITE'}}]", "deploy NAME --swap"},
		"sandbox":    {"sandboxes: [{name: eval, compose: src/compose.yaml}]", "sandbox up eval --name NAME-ROUND"},
	} {
		t.Run(use, func(t *testing.T) {
			w, project, site := buildKitWorkshop(t)
			engine := fmt.Sprintf("engines: [{name: e, address: %q}]\n", w.engine)
			if use == "in place" {
				w.env = append(w.env, "NETWORK=host")
				engine = fmt.Sprintf("engines: [{name: e, address: %q, socket: %q}]\n", os.Getenv("RINGSIDE_TEST_SSH"), strings.TrimPrefix(w.engine, "unix://"))
			}
			w.write("ringside.yaml", "environment: development\n"+engine+strings.NewReplacer("NAME", project, "HERE", w.dir, "SITE", site).Replace(c.config))
			command := func(round string) string {
				return strings.NewReplacer("NAME", project, "ROUND", round).Replace(c.command) + " --yes --accept none"
			}
			database := func() string { return w.docker("ps", "-q", "-f", "name="+project+"-db") }
			lastLog := func(parts ...string) string {
				return w.want(0, "runs show --logs "+decode(t, w.want(0, "runs list -o json"))[0]["id"].(string), parts...)
			}

			said := w.want(0, command("1"), "build argument NPM_TOKEN")
			said += lastLog("fetching with ********")
			first := database()

			w.write("src/page", "second")
			if out := w.want(0, command("2")); use != "sandbox" && strings.Contains(out, "build argument") {
				t.Errorf("the note on the argument is repeated:\n%s", out)
			}
			image := "localhost/ringside/" + project + ":2"
			if use != "build" {
				image = w.sh(`docker inspect -f '{{.Image}}' $(docker ps -q -f "name=$1.*web" | head -n 1)`, project)
			}
			if got := w.docker("run", "--rm", "--network", "none", image, "cat", "/made"); got != "secondsecond" {
				t.Errorf("the image has %q, want the second page from both siblings", got)
			}
			if got := database(); got != first {
				t.Errorf("the database is the container %q, want it still to be %q", got, first)
			}

			w.write("src/compile", "cat /run/secrets/feed; echo cart.ts: TS2322; for i in 1 2 3 4 5 6 7 8 9 10 11 12; do echo npm $i; done; exit 2")
			said += w.want(cli.ExitFailed, command("3"), "TS2322") + lastLog("TS2322")
			if said += w.sh("grep -ra -e zebraquux -e nut-0815 ringside || true"); strings.Contains(said, "zebraquux") || strings.Contains(said, "nut-0815") {
				t.Errorf("a secret got out:\n%s", said)
			}

			w.env = append(w.env, "DOCKER_BUILDKIT=0")
			w.want(cli.ExitFailed, "check", "needs BuildKit")
		})
	}
}

func TestRealBuildKitKeepsItsBase(t *testing.T) {
	w, _, _ := buildKitWorkshop(t)
	const notPulled = "Not pulled, so the build used the engine's own copy"
	buildOn := func(base, tag, args string) string {
		w.write("src/Dockerfile", "FROM "+base+"\nCOPY page /")
		w.configure("dockerfile: src/Dockerfile, args: [--network=none, " + args + "]")
		return w.want(0, "build x --yes --accept none --image-tag "+tag)
	}

	if out := buildOn(w.base, "1", ""); strings.Contains(out, notPulled) {
		t.Errorf("a base from a registry that answers was not pulled:\n%s", out)
	}

	unreachable := traffictest.FreeAddress(t) + "/base"
	w.docker("tag", w.base, unreachable)
	for tag, args := range map[string]string{"2": "", "3": "--pull"} {
		if out := buildOn(unreachable, tag, args); !strings.Contains(out, notPulled) {
			t.Errorf("with %q, the verdict does not name the base:\n%s", args, out)
		}
	}

	w.sh(`printf 'FROM %s\nENV FIXED=yes' $1 | docker build -q -t $1 -`, w.base)
	buildOn(w.base, "4", "")
	if got := w.docker("inspect", "-f", "{{.Config.Env}}", w.base, w.repository+":4"); strings.Count(got, "FIXED") != 2 {
		t.Errorf("got %s, want the base that was built on the engine, and an image on it", got)
	}
}

func TestRealSandboxIsUpdated(t *testing.T) {
	w, name, _ := buildKitWorkshop(t)
	defer w.want(0, "sandbox remove --job "+name)
	w.write("ringside.yaml", fmt.Sprintf("environment: development\nengines: [{name: e, address: %q}]\nsandboxes: [{name: eval, compose: app/compose.yaml}]", w.engine))
	w.write("app/Dockerfile", "FROM "+w.base+"\nCOPY page /")
	w.write("app/compose.yaml", `x-part: &part {image: "`+w.base+`", network_mode: none, stop_signal: SIGKILL, command: [sleep, "999"]}
services:
  db: {<<: *part}
  seed: {<<: *part, command: [sh, -c, "echo ${SEED:-a} >>/data/rows"], volumes: ["data:/data"]}
  web:
    build: {context: ., network: none}
    command: [sleep, "999"]
    stop_signal: SIGKILL
    ports: ["127.0.0.1::80"]
    volumes: ["data:/data", "./site:/site", "./conf:/conf:ro"]
volumes: {data: {}}`)
	for _, file := range []string{"page", "site/code", "site/state", "conf/old"} {
		w.write("app/"+file, "1\n")
	}

	up := "sandbox up eval --wait-healthy --accept none --job " + name + " --name " + name
	inWeb := func(script string) string { return w.docker("exec", name+"-web-1", "sh", "-c", script) }
	identify := func(part string) string { return w.docker("inspect", "-f", "{{.Id}}", name+"-"+part+"-1") }
	w.want(0, up)
	w.docker("wait", name+"-seed-1")
	inWeb("echo own >/site/state")
	address, db, web := w.docker("port", name+"-web-1"), identify("db"), identify("web")

	if w.want(0, up); identify("web") != web {
		t.Error("web was replaced, although nothing had changed")
	}

	w.sh("rm app/conf/old")
	for _, file := range []string{"page", "site/code", "site/state", "conf/new"} {
		w.write("app/"+file, "2\n")
	}
	w.want(0, up, "web-1 gets new sources", "the sandbox has its own version: state")
	if got, want := inWeb("echo $(cat /page /site/code /site/state /data/rows; ls /conf)"), "2 2 own a new"; got != want {
		t.Errorf("got the files %q, want %q", got, want)
	}
	if got := w.docker("port", name+"-web-1"); got != address || identify("db") != db {
		t.Errorf("got the address %q, want %q and the same database", got, address)
	}

	w.want(cli.ExitBlocked, up+" --set SEED=b", "sandbox/task-again")
	w.want(0, strings.Replace(up, "none", "sandbox/task-again", 1)+" --set SEED=b")
	w.docker("wait", name+"-seed-1")
	if got := inWeb("echo $(cat /data/rows)"); got != "a b" {
		t.Errorf("got the rows %q, want one from each seed", got)
	}

	inWeb("mkdir /uploads; echo 1 >/uploads/photo")
	w.write("app/page", "3\n")
	w.want(cli.ExitBlocked, up+" --set SEED=b", "sandbox/data-lost")
	w.want(cli.ExitBlocked, up+" --owner mika", "it belongs to ci")
}

func TestRealSandboxKeepsItsData(t *testing.T) {
	w := newWorkshop(t).withEngine()
	name := filepath.Base(w.dir)
	w.write("ringside.yaml", fmt.Sprintf("environment: development\nengines: [{name: e, address: %q}]\nsandboxes: [{name: eval, compose: compose.yaml}]", w.engine))
	w.write("compose.yaml", `x-part: &part {image: "`+w.base+`", network_mode: none, volumes: ["data:/data"]}
services:
  seed: {<<: *part, command: [sh, -c, "echo seed >>/data/rows"]}
  extra: {<<: *part, command: [sh, -c, "echo extra >>/data/rows"], depends_on: &seeded {seed: {condition: service_completed_successfully}}}
  worker:
    <<: *part
    command: [sh, -c, "trap 'exit 0' TERM; echo no licence; >/ready; sleep 999 & wait"]
    healthcheck: {test: "test -e /${FILE:-ready}", interval: 1s, retries: "${TRIES:-300}"}
    depends_on: *seeded
volumes: {data: {}}`)

	up := "sandbox up eval --wait-healthy --job " + name + " --name " + name
	w.want(0, up)
	w.docker("wait", name+"-extra-1")
	for _, command := range []string{"sandbox wake " + name, "sandbox sleep " + name, "sandbox wake " + name, up} {
		w.want(0, command+" --yes --accept none")
	}
	if got := w.docker("exec", name+"-worker-1", "cat", "/data/rows"); got != "seed\nextra" {
		t.Errorf("the rows are %q, want one from each task", got)
	}

	w.want(cli.ExitFailed, up+"-ill --set FILE=never --set TRIES=1", "worker is unhealthy", "no licence")

	killed, _ := w.child(up+"-killed --set FILE=never", "")
	if err := killed.Start(); err != nil {
		t.Fatal(err)
	}
	w.until("the worker", func() bool { return w.docker("ps", "-q", "-f", "name="+name+"-killed-worker") != "" })
	killed.Process.Kill()
	killed.Wait()
	isAbandoned := func() bool {
		status, out := w.child("status", "")
		status.Run() // other tests have problems on this engine
		return strings.Contains(out.String(), "abandoned run")
	}
	before := isAbandoned()
	w.want(0, "sandbox remove --job "+name)
	if after := isAbandoned(); !before || after {
		t.Errorf("an abandoned run before the removal: %t, after it: %t; want it only before", before, after)
	}
}
