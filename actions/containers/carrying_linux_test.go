package containers_test

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
)

const nightlyUpdate = "ringside containers recreate --all --verify 100ms --read-timeout 1m --yes --accept none --reason test"

func TestAGuessCreatesNoDirectoryOfCode(t *testing.T) {
	s := newServer(t)
	if s == nil {
		return
	}
	app := standIn{
		name:  "app",
		image: `put w/index.php $R; put w/db/shop.db "empty $R"; mkdir -p srv; tar czf srv/site.tgz -C w .; rm -r w`,
		start: `[ -e /srv/site/index.php ] || { mkdir -p /srv/site; tar xzf /srv/site.tgz -C /srv/site ./index.php; [ -e /srv/site/db ] || tar xzf /srv/site.tgz -C /srv/site; }`,
	}
	const state = "docker exec app cat /srv/site/index.php /srv/site/db/shop.db | xargs"
	s.importStandIn(app, 1)
	s.must("docker run -d --name app --network none app")

	// What the start has unpacked stays, also in a container that an update has made.
	for release := 2; release <= 3; release++ {
		s.importStandIn(app, release)
		s.says(0, nightlyUpdate, "the old container keeps /srv/site")
		s.prints(state, fmt.Sprintf("%d empty %[1]d", release))
	}
	s.prints("ringside status | grep -c 'only copy'", 0)

	s.must("sleep 4; docker exec app sh -c 'echo orders >/srv/site/db/shop.db; echo more >/srv/site/db/shop.db-wal'")
	s.importStandIn(app, 4)
	before := s.must("docker inspect -f {{.State.StartedAt}} app")
	s.says(3, nightlyUpdate+" --accept data/conflict", "that the new image lacks: /srv/site/db.")
	s.says(4, nightlyUpdate, "update_leave")
	s.prints("docker inspect -f {{.State.StartedAt}} app", before)

	s.must("cp ringside.yaml plain.yaml; sed -i 's|name: e,|& update_carry: [/srv/site/db],|' ringside.yaml; " + nightlyUpdate)
	s.prints(state+"; docker exec app cat /srv/site/db/shop.db-wal", "4 orders\nmore")

	// Nothing has written to it since an update brought it.
	s.importStandIn(app, 5)
	s.says(3, "cp plain.yaml ringside.yaml; "+nightlyUpdate, "that the new image lacks: /srv/site/db.")
	s.says(0, "sed -i 's|name: e,|& update_leave: [/srv/site/db],|' ringside.yaml; "+nightlyUpdate, "Data left behind")
	s.prints(state, "5 empty 5")
}

func TestAnUploadedPageIsNoCode(t *testing.T) {
	s := newServer(t)
	if s == nil {
		return
	}
	app := standIn{name: "app", image: `put app/main.py $R`, start: `mkdir -p /app/uploads /data`}
	s.importStandIn(app, 1)
	s.must("docker run -d --name app --network none app; sleep 4; docker exec app sh -c 'echo a >/app/uploads/a.html; echo b >/data/b.js'")

	for release := 2; release <= 3; release++ {
		s.importStandIn(app, release)
		s.must(nightlyUpdate)
		s.prints("docker exec app cat /app/main.py /app/uploads/a.html /data/b.js | xargs", fmt.Sprint(release, " a b"))
	}
}

func TestCodeThatIsUnpackedAmongDataStaysBehind(t *testing.T) {
	s := newServer(t)
	if s == nil {
		return
	}
	app := standIn{
		name:  "app",
		image: `put w/index.html $R; mkdir data; tar cf data/site.tar --mtime=2020-01-01 -C w .; rm -r w`,
		start: `[ -d /data/site ] || { mkdir /data/site; tar xf /data/site.tar -C /data/site; }`,
	}
	s.importStandIn(app, 1)
	s.write("shop.yaml", `services: {app: {image: app, network_mode: none}}`)
	s.must("compose shop up -d")
	for release := 2; release <= 3; release++ {
		s.importStandIn(app, release)
		s.must(nightlyUpdate)
		s.prints("docker exec shop-app-1 cat /data/site/index.html", release)
	}

	// The question leaves the tag of a local image where it is, so the answer can take effect.
	s.must("sleep 4; docker exec shop-app-1 sh -c 'echo rows >/data/site/a.db'")
	s.importStandIn(app, 4)
	s.says(3, nightlyUpdate, "that the new image lacks: /data/site/a.db.")
	s.must("sed -i 's|name: e,|& update_leave: [/data/site/a.db],|' ringside.yaml; " + nightlyUpdate)
	s.prints("docker exec shop-app-1 cat /data/site/index.html", 4)
}

func TestTheFetchCommandUnpacksOnlyWhatWasWritten(t *testing.T) {
	s := newServer(t)
	if s == nil {
		return
	}
	s.importStandIn(standIn{name: "app"}, 1)
	s.must(`for n in 2 30; do docker run -d --name app$n --network none app; docker exec app$n sh -c "for i in \$(busybox seq $n); do echo \$i >'/etc/my '\$i; done"; done`)
	s.importStandIn(standIn{name: "app"}, 2)
	said := s.must(nightlyUpdate)

	for _, n := range []string{"2", "30"} {
		line := regexp.MustCompile(`(?m)^e/app` + n + `: the old container keeps .*to fetch them: (.*)$`).FindStringSubmatch(said)
		if line == nil {
			t.Fatalf("got\n%s\nwant a command for app%s", said, n)
		}
		s.must(line[1])
		s.prints("ls app"+n+"-old-*/etc | wc -l", n)
	}
}

func TestOnlyComposeWritesConfigs(t *testing.T) {
	s := newServer(t)
	if s == nil {
		return
	}
	app := standIn{name: "app", image: `put app/main.py $R`}
	s.importStandIn(app, 1)
	s.write("shop.yaml", `{configs: {own: {content: hello}}, services: {app: {image: app, network_mode: none, configs: [{source: own, target: /etc/own.conf, mode: 0644}]}}}`)
	s.must(`compose shop up -d; sleep 4; echo fix >main.py; echo locked >locked; chmod 444 locked
		docker cp main.py shop-app-1:/app/; docker cp locked shop-app-1:/etc/; docker restart shop-app-1`)

	// This container is as 0.9 would have left it.
	s.must(`docker create --name wrong --network none -l ringside.configs=/etc/own.conf,/app/main.py -l ringside.replaces=$(docker ps -qf name=shop-app-1) app
		for f in /etc/own.conf /app/main.py; do docker cp shop-app-1:$f - | docker cp - wrong:$(dirname $f); done; docker start wrong`)

	s.importStandIn(app, 2)
	said := s.must(nightlyUpdate)
	for _, name := range []string{"shop-app-1", "wrong"} {
		s.prints("docker exec "+name+" sh -c 'cat /app/main.py /etc/own.conf /etc/locked 2>/dev/null' | xargs", "2 hello")
		s.prints(`docker inspect -f '{{index .Config.Labels "ringside.configs"}}' `+name, "/etc/own.conf")
		if !strings.Contains(said, name+": the old container keeps") {
			t.Errorf("%s: got\n%s\nwant the fix named", name, said)
		}
	}
}

func TestAConfigReplacesTheImagesDefaultInEveryRelease(t *testing.T) {
	s := newServer(t)
	if s == nil {
		return
	}
	app := standIn{name: "app", image: `put etc/site.ini "default $R"; put release $R`}
	s.importStandIn(app, 1)
	s.write("wiki.yaml", `{configs: {own: {content: hello}}, services: {app: {image: app, network_mode: none, configs: [{source: own, target: /etc/site.ini, mode: 0644}]}}}`)
	s.must("compose wiki up -d")

	for release := 2; release <= 3; release++ {
		s.importStandIn(app, release)
		s.must(nightlyUpdate)
		s.prints("docker exec wiki-app-1 cat /release /etc/site.ini | xargs", fmt.Sprint(release, " hello"))
	}
}

func TestAnUnconfirmedConfigIsAConflict(t *testing.T) {
	s := newServer(t)
	if s == nil {
		return
	}
	app := standIn{name: "app", image: `put etc/robots.txt "default $R"`}
	s.importStandIn(app, 1)
	s.must(`docker create --name web --network none -l ringside.configs=/etc/robots.txt app
		echo copied >robots.txt; docker cp robots.txt web:/etc/; docker start web`)

	s.importStandIn(app, 2)
	s.says(3, nightlyUpdate, "would lose its own /etc/robots.txt")
	s.must(nightlyUpdate + " --accept data/conflict")
	s.prints("docker exec web cat /etc/robots.txt", "default 2")
}
