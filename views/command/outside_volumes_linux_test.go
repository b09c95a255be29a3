package command

import (
	"regexp"
	"strings"
	"testing"
)

const deployUnattended = "ringside deploy shop --swap --start-missing --yes --reason push"

// startCarelessShop deploys a site without volumes or restart policies. Its start, its caches and its sessions look like data.
func startCarelessShop(t *testing.T, strategy string) bareServers {
	needsAllTests(t)
	b := startBareServers(t, 1)
	b.addCompose()
	b.shell(`cat >compose.yaml <<'END'
services:
  worker: {build: ., command: sleep 9999, stop_signal: SIGKILL, environment: ["VERSION=${VERSION}"]}
  mail: {image: busybox, pull_policy: never, command: sleep 9999, stop_signal: SIGKILL}
  web:
    build: .
    environment: ["VERSION=${VERSION}"]
    stop_signal: SIGKILL
    ports: ["3000:3000"]
END
cat >start <<'END'
sleep 3
mkdir -p /app/data /app/uploads /app/storage/sessions /app/storage/cache
cp -a /app/defaults /app/media
echo $VERSION >/app/data/settings.json
echo "release $VERSION" >/app/index.html
exec httpd -f -p 3000 -h /app
END
printf '%s\n' 'FROM busybox' 'COPY start /app/defaults/logo.png' 'COPY start /app/' 'RUN chown -R 1000:1000 /app' 'USER 1000:1000' 'CMD ["sh", "/app/start"]' >Dockerfile
echo VERSION=1 >.env`)
	flags := "--strategy " + strategy
	if strategy == "blue-green" {
		flags += " --role worker=worker --role mail=long-lived"
	}
	b.initShape(flags)
	b.shell("sed -i /^strict_warnings/d ringside.yaml") // so that only a warning's class stops --yes
	b.shell(deployUnattended + " --accept none")
	return b
}

// inWeb runs a script in the newest web container.
func (b bareServers) inWeb(script string) string {
	b.Helper()
	return b.onServer(`docker exec $(docker ps --format '{{.Names}} {{.Command}}' --no-trunc | grep -m1 /app/start | cut -d' ' -f1) sh -ec '` + script + `'`)
}

func TestRealSiteKeepsDataOutsideVolumes(t *testing.T) {
	for _, strategy := range []string{"in-place", "blue-green"} {
		t.Run(strategy, func(t *testing.T) {
			b := startCarelessShop(t, strategy)
			b.inWeb("cd /app; echo 1 | tee storage/sessions/a storage/cache/b cache.sqlite3")
			b.onServer("docker exec shop-mail-1 sh -c 'mkdir /data; echo 1 >/data/mail.db'") // its container stays
			b.setVersion(2)
			b.shell(deployUnattended + " --accept none")

			b.inWeb("cd /app; echo photo >uploads/a.jpg; echo order >db.sqlite3; echo later >db.sqlite3-wal")
			b.setVersion(3)
			said := b.shell(deployUnattended + " 2>&1; echo exit $?")
			t.Log(said)
			advice := regexp.MustCompile(`warn \[data/discarded\].*/app/db.sqlite3.*/app/uploads/a.jpg.*named volume (\S+) and (\S+) in .* deploy again: (.*)`).FindStringSubmatch(said)
			if advice == nil || !strings.HasSuffix(said, "exit 4") {
				t.Fatal("want exit 4, and a warning with the files and the commands")
			}
			b.expect(visitSite, "release 2")

			nameOf := func(mount string) string { return strings.Split(mount, ":")[0] }
			b.shell(`printf '%s\n' '    volumes: [` + advice[1] + ", " + advice[2] + `]' 'volumes: {` + nameOf(advice[1]) + ": {}, " + nameOf(advice[2]) + `: {}}' >>compose.yaml`)
			b.expect("! "+deployUnattended+" 2>&1", "data/discarded") // a volume alone is empty
			b.onServer(advice[3])
			b.shell(deployUnattended + " --accept none")

			b.expect(visitSite, "release 3")
			if got, want := b.inWeb("touch /data/new /app/uploads/new /data/db.sqlite3; cat /app/uploads/a.jpg /data/db.sqlite3*"), "photo\norder\nlater"; got != want {
				t.Errorf("the new release has %q, want %q", got, want)
			}

			b.inWeb("mkdir /app/attachments; echo letter >/app/attachments/a.pdf")
			b.expect("ringside services backup shop --yes --accept none --to ../backups || true", "Not in the backup: the data in web:/app/attachments")
			b.expect("ringside rollback shop --dry-run 2>&1 | grep ^note", "/app/attachments/a.pdf")
			b.setVersion(4)
			b.shell(deployUnattended + " --accept data/discarded")
			b.expect(visitSite, "release 4")

			b.run("restart", "server")
			b.expect("curl -ksS --retry 30 --retry-delay 1 --retry-all-errors https://shop.example/", "release 4")
			if got := b.onServer("docker ps --format '{{.Names}}'"); !strings.Contains(got, "worker") || strings.Contains(got, "mail") {
				t.Errorf("after a restart of the engine these run: %s; want the worker, and no other part", got)
			}
		})
	}
}

func TestRealSiteInPlaceWaitsForACommand(t *testing.T) {
	b := startCarelessShop(t, "in-place")
	b.shell(`(ringside services exec shop --yes --reason cron -- sh -c 'touch /app/begun; until [ -e /app/end ]; do sleep 1; done'; echo exit $?) >../exec.log 2>&1 &`)
	b.inWeb("timeout 120 sh -c \"until [ -e /app/begun ]; do sleep 1; done\"")

	b.setVersion(2)
	b.shell("(" + deployUnattended + "; echo exit $?) >../log 2>&1 &")
	b.expect("timeout 120 sh -c 'until grep -q -e ^exit -e \"waiting for\" ../log; do sleep 0.2; done'; cat ../log", "which runs a command in")
	b.expect(visitSite, "release 1")

	b.inWeb("touch /app/end")
	b.expect("timeout 300 sh -c 'until grep -q ^exit ../log; do sleep 0.2; done'; tail -qn1 ../exec.log ../log", "exit 0\nexit 0")
	b.expect(visitSite, "release 2")
}

// The failed release's job fills the disk, so that there is no room to keep what it has written.
func TestRealSiteInPlaceKeepsItsDataOnAFullDisk(t *testing.T) {
	needsAllTests(t)
	b := startBareServers(t, 1)
	b.addCompose()
	b.onServer("mkdir /srv/ringside; mount -t tmpfs -o size=500m small /srv/ringside")
	b.shell(`cat >compose.yaml <<'END'
services:
  web:
    image: busybox
    pull_policy: never
    command: httpd -f -p 3000 -h /data
    stop_signal: SIGKILL
    ports: ["3000:3000"]
    volumes: ["./data:/data"]
    depends_on: {migrate: {condition: service_completed_successfully}}
  migrate:
    image: busybox
    pull_policy: never
    command: sh -c 'echo version ${VERSION} >/data/index.html; [ ${VERSION} = 1 ] || { dd if=/dev/zero of=/data/table bs=1M count=300; exit 1; }'
    volumes: ["./data:/data"]
END
echo VERSION=1 >.env`)
	b.initShape("--strategy in-place")
	b.shell(deployInPlace)

	b.setVersion(2)
	b.expect("! "+deployInPlace+" 2>&1", "since the server has no room for a copy")
	b.expect(visitSite, "version 2")

	b.shell("ringside rollback shop --with-data --yes --reason test --accept data/no-room,data/restored,data/migrated")
	b.expect(visitSite, "version 1")
}
