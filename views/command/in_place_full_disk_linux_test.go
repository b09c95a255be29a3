package command

import "testing"

// Promise (way back): A deploy in place stops nothing until the disk space for its way back is set aside.
func TestRealSiteInPlaceGoesBackWithoutFreeSpace(t *testing.T) {
	needsAllTests(t)
	b := startBareServers(t, 1)
	b.addCompose()
	b.onServer(`mkdir /srv/ringside; mount -t tmpfs -o size=100m small /srv/ringside
mkdir -p ~ops/.ringside; mount -t tmpfs -o size=10m,uid=$(id -u ops) small ~ops/.ringside`)
	b.shell(`cat >compose.yaml <<'END'
services:
  web:
    image: busybox
    pull_policy: never
    command: httpd -f -p 3000 -h /www
    stop_signal: SIGKILL
    ports: ["3000:3000"]
    volumes: ["./www:/www:ro"]
END
mkdir www; echo version 1 >www/index.html; head -c 2000000 /dev/zero >www/only-in-1`)
	b.initShape("--strategy in-place")
	b.shell(deployInPlace)
	b.shell("echo version 2 >www/index.html; rm www/only-in-1; " + deployInPlace)

	const starts = "docker ps -q -f label=ringside.part | xargs docker inspect -f '{{.Name}} {{.State.StartedAt}}'"
	const fill = "for d in /srv/ringside ~ops/.ringside; do cat /dev/zero >>$d/ballast 2>/dev/null || true; done; "
	before := b.onServer(fill + starts)
	b.expect("echo version 3 >www/index.html; ! "+deployInPlace+" 2>&1", "Free some space in /srv/ringside")
	b.expectOnServer(starts, before)

	b.onServer(fill + "true")
	b.shell("ringside rollback shop --yes")
	b.expect(visitSite, "version 1")

	// From here on, Compose checks a file but starts nothing.
	b.onServer(`rm /srv/ringside/ballast ~ops/.ringside/ballast; cd ~ops/.docker/cli-plugins; real=$(readlink docker-compose); rm docker-compose
printf '#!/bin/sh\ncase " $* " in *" up "*) exit 1; esac\nexec %s "$@"\n' "$real" >docker-compose; chmod 755 docker-compose`)
	b.expect("! "+deployInPlace+" 2>&1", "starts the existing containers itself")
	b.expect(visitSite, "version 1")
}
