package command

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"testing"

	"ringside/views/cli"
)

func TestRealSandboxIsWhatWasPushed(t *testing.T) {
	w := newWorkshop(t).withEngine()
	name := filepath.Base(w.dir)
	defer w.want(0, "sandbox remove --yes --reason done "+name)
	w.write("ringside.yaml", fmt.Sprintf("environment: development\nengines: [{name: e, address: %q}]\nsandboxes: [{name: eval, compose: app/compose.yaml}]", w.engine))
	w.write("app/Dockerfile", "FROM "+w.base+"\nCOPY package /modules/")
	w.write("app/compose.yaml", `x-part: &part {build: {context: ., network: none}, network_mode: none, stop_signal: SIGKILL}
services:
  migrate: {<<: *part, command: [sh, -c, "cat /modules/package >>/data/rows"], volumes: ["data:/data"]}
  web:
    <<: *part
    command: [sleep, "999"]
    volumes: ["data:/data", "./site:/site", /modules]
    depends_on: {migrate: {condition: service_completed_successfully}}
volumes: {data: {}}`)
	for _, file := range []string{"package", "site/old/gone", "site/edited", "site/util"} {
		w.write("app/"+file, "1\n")
	}
	w.sh("git init -q && git remote add origin https://ci:s3cret@git.example/team/shop.git")

	up := "sandbox up eval --wait-healthy --accept none --job " + name + " --name " + name
	inWeb := func(script string) string { return w.docker("exec", name+"-web-1", "sh", "-c", script) }
	w.want(0, up)
	inWeb("echo own >/site/edited")

	w.sh("git remote set-url origin git@git.example:team/shop && rm -r app/site/*")
	w.write("app/site/util/index", "2\n")
	w.write("app/package", "2\n")
	w.want(0, up, "migrate-1 runs again", " at /modules, which", "the sandbox has its own version: edited")
	w.write("app/package", "3\n")
	w.want(0, up)
	if got, want := inWeb("cd /site; echo $(find . | sort; cat /data/rows)"), ". ./edited ./util ./util/index 1 2 3"; got != want {
		t.Errorf("got the files and rows %q, want %q", got, want)
	}

	w.sh("git remote set-url origin https://git.example/team/blog")
	w.want(cli.ExitBlocked, up, "it belongs to the repository git.example/team/shop")
	w.want(0, "sandbox remove --job "+name, "left out "+name)
	inWeb("true")
}

func TestRealFlawIsFoundBelowAnOwnBase(t *testing.T) {
	w := newWorkshop(t).withEngine()
	golden := w.repository + "-golden"
	w.write("golden/Dockerfile", "FROM "+w.base+"\nCOPY Dockerfile /ca")
	w.write("web/Dockerfile", "FROM "+golden+":stable\nCOPY Dockerfile /page")
	builds := fmt.Sprintf(`environment: development
engines: [{name: e, address: %q}]
builds:
  - {name: golden, dockerfile: golden/Dockerfile, engine: e, repository: %s, tag: stable}
  - {name: web, dockerfile: web/Dockerfile, engine: e, repository: %s}
`, w.engine, golden, w.repository)
	w.write("ringside.yaml", builds)
	w.want(0, "build golden --yes --accept none")

	flawed := w.docker("inspect", "-f", "{{.Id}}", w.base)
	w.write("ringside.yaml", builds+fmt.Sprintf("flawed_bases: [{name: CVE-1, image: %q}]", flawed))
	w.want(cli.ExitBlocked, "build web --yes --accept none", "first run ringside build golden")
}

func TestRealUpdateWarnsOfAMovedDirectory(t *testing.T) {
	w := newWorkshop(t).withEngine()
	name := filepath.Base(w.dir)
	w.write("ringside.yaml", fmt.Sprintf("environment: development\nengines: [{name: e, address: %q}]", w.engine))
	w.write("photos/album", "1\n")
	w.write("next/Dockerfile", "FROM "+w.base+"\nENV RELEASE=2")
	w.docker("build", "-q", "-t", name+":2", filepath.Join(w.dir, "next"))
	defer w.docker("rmi", name+":2")
	w.docker("run", "-d", "--name", name, "--network", "none", "-v", filepath.Join(w.dir, "photos")+":/data", w.base, "sleep", "999")
	defer w.docker("rm", "-f", name)

	update := "containers recreate e/" + name + " --image " + name + ":2 --dry-run --accept none"
	w.want(cli.ExitPlanned, update)
	w.sh("mv photos moved")
	w.want(cli.ExitBlocked, update, "data/moved", "photos, which no longer exists")
}

func TestRealSandboxProxyFollowsItsApplication(t *testing.T) {
	w := newWorkshop(t).withEngine()
	if _, err := exec.LookPath("nginx"); err != nil {
		t.Skip("needs nginx")
	}
	name := filepath.Base(w.dir)
	defer w.want(0, "sandbox remove --yes --reason done "+name)
	w.write("ringside.yaml", fmt.Sprintf("environment: development\nengines: [{name: e, address: %q}]\nsandboxes: [{name: eval, compose: app/compose.yaml}]", w.engine))

	w.write("app/web/Dockerfile", "FROM "+w.base+"\nCOPY root /")
	w.write("app/web/root/etc/nginx/nginx.conf", "user root root; pid /tmp/pid; events {} http { access_log off; server { location / { proxy_pass http://app:8080; } } }")
	w.sh(`cd app/web/root; n=$(command -v nginx); cp --parents -L $n $(ldd $n | grep -o '/[^ ]*') .; mkdir -p var/lib/nginx var/log/nginx; echo root:x:0: >etc/group`)
	publish := func(release, needs, more string) {
		w.write("app/compose.yaml", `x-part: &part {image: "`+w.base+`", stop_signal: SIGKILL}
services:
  app: {<<: *part, command: [sh, -c, "echo `+release+` >/tmp/index.html; exec httpd -f -p 8080 -h /tmp"], depends_on: [`+needs+`]}
  web: {build: {context: web, network: none}, command: [nginx, -g, "daemon off;"], stop_signal: SIGKILL, depends_on: [app]}
`+more)
		w.want(0, "sandbox up eval --wait-healthy --accept none --job "+name+" --name "+name)
	}

	publish("one", "", "")
	publish("two", "cache", `  cache: {<<: *part, command: [sleep, "999"]}`) // it takes the application's address
	const visit = "for _ in $(seq 50); do wget -qO- http://127.0.0.1/ && break; sleep 0.1; done"
	if got := w.docker("exec", name+"-web-1", "sh", "-c", visit+" 2>/dev/null"); got != "two" {
		t.Errorf("got the page %q, want two", got)
	}
}
