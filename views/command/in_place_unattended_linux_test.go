package command

import (
	"fmt"
	"path/filepath"
	"testing"
)

const deployFromCI = "ringside deploy shop --swap --yes --accept none --reason push --wait 10m"

func (b bareServers) addCompose() {
	b.onServer(`mkdir -p ~ops/.docker/cli-plugins; ln -s "$(command -v docker-compose)" ~ops/.docker/cli-plugins; chown -R ops ~ops/.docker`)
}

// startMigratingShop deploys release 1 of a site whose job adds its version to the page /applied.
// $HOME_STATUS is the status of its home page.
func startMigratingShop(t *testing.T) bareServers {
	b := startBareServers(t, 1)
	b.addCompose()
	b.shell(`cat >compose.yaml <<'END'
services:
  web:
    build: .
    environment: ["VERSION=${VERSION}", "HOME_STATUS=${HOME_STATUS:-200}"]
    command: httpd -f -p 3000 -h /www
    stop_signal: SIGKILL
    restart: always
    ports: ["3000:3000"]
    volumes: ["data:/data"]
    healthcheck: {test: "wget -qO- http://localhost:3000/applied", interval: 2s}
    depends_on: {migrate: {condition: service_completed_successfully}}
  migrate:
    image: busybox
    pull_policy: never
    command: sh -c 'printf "${VERSION};" >>/data/applied; sleep 1'
    volumes: ["data:/data"]
volumes: {data: {}}
END
cat >index.cgi <<'END'
#!/bin/sh
printf 'HTTP/1.0 %s Status\r\n\r\nrelease %s, jobs ' $HOME_STATUS $VERSION
END
chmod +x index.cgi
printf '%s\n' 'FROM busybox' 'COPY index.cgi /www/cgi-bin/' 'RUN ln -s /data/applied /www/' >Dockerfile
echo VERSION=1 >.env`)
	b.initShape("--strategy in-place")
	b.shell(deployInPlace)
	return b
}

func (b bareServers) expectRelease(version int, jobs string) {
	b.Helper()
	want := fmt.Sprintf("release %d, jobs %s", version, jobs)
	if got := b.shell("curl -ksS -u me:pw https://shop.example/{,applied}"); got != want {
		b.Fatalf("users get %q, want %q", got, want)
	}
}

// onNewMachine returns a command that runs with a name, a boot ID and a state directory of its own.
func onNewMachine(command string) string {
	return `unshare -um sh -ec 'd=$(mktemp -d -p /run); hostname ci$$; mkdir -m 1777 $d/shared
cat /proc/sys/kernel/random/uuid >$d/boot; mount --bind $d/boot /proc/sys/kernel/random/boot_id
XDG_STATE_HOME=$d RINGSIDE_SHARED=$d/shared exec ` + command + "'"
}

// joinTeam starts a database at the desk, and adds it to the configuration.
func (b bareServers) joinTeam() {
	b.shell(filepath.Dir(b.script) + `/team up /run/team >../team.log 2>&1 && . /run/team/env &&
echo "team: {database: 'postgres://postgres@$RINGSIDE_TEST_TEAM/postgres?sslmode=disable&passfile=/run/pgpass'}" >>ringside.yaml &&
(umask 077; echo '*:*:*:*:horse-staple' >/run/pgpass) && ringside team init postgres`)
}

// killDeploy kills one after a step. Its watch is so long that it cannot finish first.
func (b bareServers) killDeploy(afterStep string) (run string) {
	b.Helper()
	b.shell("sed -i 's/verify: 1s/verify: 10m/' ringside.yaml")
	defer b.shell("sed -i 's/verify: 10m/verify: 1s/' ringside.yaml")
	return b.interrupt(" done .*"+afterStep, "kill -9 $pid")
}

// The fourth way out of TestRealSiteInPlaceInterrupted: the next CI job, on a new machine. Users then have
// the release, its job has run once on the data, and a rollback leads to the release and the data before.
// Each kill costs the two minutes in which a claim lapses.
func TestRealSiteInPlaceFromCI(t *testing.T) {
	needsAllTests(t)
	t.Parallel()
	for _, setup := range []string{"alone", "team"} {
		t.Run(setup, func(t *testing.T) {
			t.Parallel()
			b := startMigratingShop(t)
			if setup == "team" {
				b.joinTeam()
			}

			for i, step := range []string{"close the site", "put its files", "with Compose", "open the site"} {
				t.Run(step, func(t *testing.T) {
					b := b
					b.TB = t
					version := i + 2
					b.shell(fmt.Sprintf("echo VERSION=%d >.env", version))
					b.killDeploy(step)

					t.Log(b.shell(onNewMachine(deployFromCI)))
					b.expectRelease(version, fmt.Sprintf("1;%d;", version))
					b.shell(onNewMachine("ringside rollback shop --with-data --yes --accept data/restored"))
					b.expectRelease(1, "1;")
				})
			}
		})
	}
}

func TestRealSiteInPlaceRepeated(t *testing.T) {
	needsAllTests(t)
	t.Parallel()
	b := startMigratingShop(t)

	b.shell("echo VERSION=2 >.env; echo ringside.yaml >.dockerignore") // killDeploy edits that
	killed := b.killDeploy("open the site")
	b.expect(deployFromCI, "nothing was stopped")
	b.expectRelease(2, "1;2;")
	b.expect(deployFromCI, "nothing to do")
	b.expectRelease(2, "1;2;")
	b.expect("ringside deploy shop @live --swap --yes --accept none", "was live already")
	b.expectRelease(2, "1;2;2;")
	for _, way := range []string{"resume ", "rollback "} {
		b.expect("! ringside runs "+way+killed+" --yes --reason test", "since this run stopped")
	}
	b.shell("ringside rollback shop --with-data --yes --accept data/restored")
	b.expectRelease(1, "1;")

	// The repeated watch finds what the killed one would have.
	b.shell("echo VERSION=3 >.env")
	b.killDeploy("open the site")
	b.onServer("docker exec shop-web-1 rm /www/applied")
	t.Log(b.shell("! " + deployFromCI))
	b.expectRelease(1, "1;3;")
}

func TestRealSiteInPlaceAnswers(t *testing.T) {
	needsAllTests(t)
	t.Parallel()
	b := startMigratingShop(t)

	b.shell(`printf 'VERSION=2\nHOME_STATUS=500\n' >.env`)
	b.expect("! "+deployFromCI, "GET / returned 500")
	b.expectRelease(1, "1;")
	b.expect("ringside deploy shop --swap --yes --override intended", "The home page fails")

	b.onServer(`sed -i -e 's/^      rule: .*/&\n      middlewares: [login]/' \
-e "s#^  services:#  middlewares: {login: {basicAuth: {users: ['me:$(openssl passwd -apr1 pw)']}}}\n&#" ~ops/ringside-traefik/shop.yaml`)
	b.shell("timeout 60 sh -c 'while curl -kfs https://shop.example/applied; do sleep 0.2; done'")
	b.shell("echo VERSION=3 >.env; " + deployFromCI)
	b.expectRelease(3, "1;2;3;")

	b.expect("! ringside rollback shop --yes", "GET / returned 500")
	b.expectRelease(3, "1;2;3;")
	b.shell("ringside rollback shop --yes --override intended")
	b.expectRelease(2, "1;2;3;")
}
