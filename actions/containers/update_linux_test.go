package containers_test

import (
	"slices"
	"strings"
	"testing"
)

func TestAFailedImageIsKnownUnderAnyName(t *testing.T) {
	s := newServer(t)
	if s == nil {
		return
	}
	const mirror = `for r in tokyo shanghai; do docker pull -q $registry/app; docker tag $registry/app localhost:5000/$r/app; docker rmi $registry/app
		docker push -q localhost:5000/$r/app; docker rmi localhost:5000/$r/app; done`
	s.must("install_into app; install_into wiki; publish app 1; publish wiki 1; mkdir starts; " + mirror)
	for _, site := range []string{"shanghai", "tokyo"} {
		s.write(site+".yaml", `services: {web: {image: "127.0.0.1:5000/`+site+`/app", network_mode: none, environment: {SITE: `+site+`}, volumes: ["./starts:/starts"]}}`)
		s.must("compose " + site + " up -d")
	}
	s.must("docker run -d --name wiki --network none $registry/wiki")

	s.must(`publish wiki 2; publish app 2 ': >/starts/$SITE; exit 1'; ` + mirror)
	if said := s.exits(3, nightlyUpdate+" --verify 2s"); strings.Count(said, "Rolled back automatically") != 1 {
		t.Errorf("got\n%s\nwant the rollback told once", said)
	}
	s.must("compose tokyo up -d; compose shanghai up -d")
	s.prints("ls starts | wc -l; for c in tokyo-web-1 shanghai-web-1 wiki; do docker exec $c cat /www/release; done", "1\napp 1\napp 1\nwiki 2")
	s.prints("ringside status | grep -c 'not updated'", 1)

	s.says(4, "publish wiki 3; docker pause wiki; "+nightlyUpdate, "is paused")
	s.must("docker unpause wiki")
}

func TestNoBookkeepingDelaysAProject(t *testing.T) {
	s := newServer(t)
	if s == nil {
		return
	}
	s.write("site.yaml", `services:
  db: {image: 127.0.0.1:5000/db, restart: always}
  app: {image: 127.0.0.1:5000/app, restart: always, depends_on: [db]}
  web: {image: 127.0.0.1:5000/web, restart: always, depends_on: [app]}
networks: {default: {ipam: {config: [{subnet: 10.9.2.0/24}]}}}`)
	s.must("for p in db app web; do install_into $p; publish $p 1; done; compose site up -d")
	s.must("docker exec site-db-1 sh -c 'echo rows >/www/shop.db'")

	// Each part needs the one below it by the container's name, at once.
	s.must(`publish db 2; publish app 2 'busybox ping -c 1 site-db-1 && httpd -h /www || exit 1'; publish web 2`)
	since := s.must("date +%s.%N")
	s.must(nightlyUpdate)

	events := strings.Fields(s.must("docker events -f type=container --format {{.Action}} --until $(date +%s.%N) --since " + since))
	events = slices.DeleteFunc(events, func(e string) bool { return !slices.Contains([]string{"stop", "start", "rename", "update"}, e) })
	const want = "update update update stop stop stop start start start rename"
	if got := strings.Join(events, " "); !strings.HasPrefix(got, want) {
		t.Errorf("got the events %q, want them to begin with %q", got, want)
	}

	const state = `for c in db app web; do docker exec site-$c-1 cat /www/release; docker inspect -f {{.HostConfig.RestartPolicy.Name}} site-$c-1; done | xargs; docker exec site-db-1 cat /www/shop.db`
	s.prints(state, "db 2 always app 2 always web 2 always\nrows")
	s.must("ringside projects rollback site --yes --accept none --reason test")
	s.prints(state, "db 1 always app 1 always web 1 always\nrows")

	s.exits(3, "publish db 3 'exit 1'; publish app 3; publish web 3; "+nightlyUpdate+" --verify 2s")
	s.prints(state, "db 1 always app 1 always web 1 always\nrows")
}
