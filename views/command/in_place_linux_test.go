package command

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
)

const (
	deployInPlace = "ringside deploy shop --swap --start-missing --yes --accept none"
	visitSite     = "curl -ksS --retry 5 --retry-delay 1 https://shop.example/"
)

// startShape copies one of testdata/shapes to the desk of a server with Compose.
func startShape(t testing.TB, name string) bareServers {
	b := startBareServers(t, 1)
	shapes, _ := filepath.Abs("testdata/shapes")
	b.run("in", "server", filepath.Join(shapes, "images"))
	b.shell("cp -r " + filepath.Join(shapes, name) + "/. .")
	b.setVersion(1)
	return b
}

func (b bareServers) setVersion(n int) {
	b.shell(fmt.Sprintf(`printf 'VERSION=%d\nTOKEN=secret%[1]d\n' >.env; grep -rl 'edition [0-9]' . | xargs -r sed -i 's/edition [0-9]/edition %[1]d/'`, n))
}

func (b bareServers) initShape(flags string) (said string) {
	b.Helper()
	return b.shell("ringside init --host ops@server --domain shop.example --yes " + flags + " && printf '    %s: 1s\\n' verify drain >>ringside.yaml")
}

func (b bareServers) onServer(script string) string {
	b.Helper()
	return b.run("in", "server", "bash", "-ec", script)
}

func (b bareServers) expectPage(version, rows int) {
	b.Helper()
	b.expect(visitSite, fmt.Sprintf("version %d, rows %d, uploads %[2]d", version, rows))
}

func (b bareServers) addRow() {
	b.Helper()
	b.expect(visitSite+"?add", "added")
}

// describeProject prints what Compose decides about each container.
const describeProject = `docker ps -aq -f label=com.docker.compose.project=shop | xargs docker inspect -f '{{$n := .Name}}{{$n}} {{.State.Status}} {{.Config.Cmd}} {{.HostConfig.RestartPolicy.Name}}
{{range .Config.Env}}{{println $n .}}{{end}}{{range .Mounts}}{{println $n .Destination .Name .RW}}{{end}}{{range $k, $_ := .NetworkSettings.Networks}}{{println $n $k}}{{end}}' | sort`

// askReferee returns the project as "docker compose up" leaves it, and removes it again.
func (b bareServers) askReferee() string {
	return b.onServer(`mkdir /srv/referee; cp -r . /srv/referee/shop; cd /srv/referee/shop
DOCKER_BUILDKIT=0 docker-compose up -d >log 2>&1 || { cat log; exit 1; }
` + describeProject + `; docker-compose down -v -t 0 >log 2>&1`)
}

func needsAllTests(t *testing.T) {
	if os.Getenv("RINGSIDE_TEST_ALL") == "" {
		t.Skip("takes minutes: set RINGSIDE_TEST_ALL=1")
	}
}

func TestRealSiteInPlace(t *testing.T) {
	t.Parallel()
	for _, shape := range []struct {
		name, flags, edit string
		ask, answer       string // what else must follow the release
		accept            string // a warning of the first deploy
		byDefault         bool
		staysOpen         bool // users can write before the test
		upgrades          bool
	}{
		{name: "mastodon", flags: "--route /streaming=streaming:4000", ask: visitSite + "streaming/", answer: "stream %d", byDefault: true},
		{name: "ghost", flags: "--dir caddy=ship", ask: visitSite + "edition", answer: "edition %d", byDefault: true},
		{name: "gitea", ask: "ssh ops@server 'docker port gitea 22 | grep -q :222 && docker exec gitea env'", answer: "VERSION=%d", accept: "exposure/other-port", staysOpen: true},
		{name: "laravel", edit: "s/service: web/&, disposable: [assets]/", ask: visitSite + "edition", answer: "edition %d"},
		{name: "nextcloud", ask: "ringside services exec shop --part cron --yes -- env", answer: "VERSION=%d", upgrades: true},
		{name: "n8n", ask: `ssh ops@server "docker exec shop-runner-1 sh -c 'cat /run/secrets/token; wget -qO- \$BROKER'"`, answer: "secret%dversion %[1]d"},
	} {
		t.Run(shape.name, func(t *testing.T) {
			if !shape.byDefault {
				needsAllTests(t)
			}
			b := startShape(t, shape.name)
			expectRelease := func(version, rows int) {
				t.Helper()
				b.expectPage(version, rows)
				b.expect(shape.ask, fmt.Sprintf(shape.answer, version))
			}
			b.setVersion(2)
			want := b.askReferee()

			b.setVersion(1)
			t.Log(b.initShape(shape.flags))
			b.shell("sed -i '" + shape.edit + "' ringside.yaml && " + strings.Replace(deployInPlace, "none", cmp.Or(shape.accept, "none"), 1))
			b.addRow()
			expectRelease(1, 1)

			const databaseStart = "docker ps -q -f name=shop-db | xargs -r docker inspect -f '{{.State.StartedAt}}'"
			started := b.onServer(databaseStart)
			b.setVersion(2)
			b.expect("ringside deploy shop --yes", "Still live")
			expectRelease(1, 1)
			b.expect("ringside swap shop --yes", "Downtime: ")
			b.addRow()
			expectRelease(2, 2)
			if got := b.onServer(describeProject); got != want {
				t.Errorf("the project is\n%s\nbut Compose makes\n%s", got, want)
			}
			if again := b.onServer(databaseStart); again != started {
				t.Errorf("the unchanged database was started at %s, and again at %s", started, again)
			}

			const withData = "ringside rollback shop --with-data"
			if b.setVersion(3); shape.staysOpen {
				b.expect("! "+deployInPlace, withData)
				b.shell(withData + " --yes --accept data/restored")
			} else {
				b.expect("! "+deployInPlace, "Its data is back in its previous state")
			}
			expectRelease(2, 2)

			if shape.upgrades {
				b.expect("! ringside rollback shop --yes", withData)
				expectRelease(2, 2)
				b.shell(withData + " --yes --accept data/restored")
				b.addRow()
			} else {
				b.shell("ringside rollback shop --yes")
			}
			expectRelease(1, 2)

			b.shell("ringside services backup shop --to ../backups --yes")
			b.addRow()
			b.shell("ringside services restore shop ../backups/*" + quickRestore)
			expectRelease(1, 2)
		})
	}
}

// interrupt starts a deploy, and runs a command shortly after it has printed some words.
func (b bareServers) interrupt(words, command string) (run string) {
	b.Helper()
	return b.shell(`: >../log; ringside deploy shop --swap --yes --reason test >../log 2>&1 & pid=$!
until grep -q '` + words + `' ../log; do kill -0 $pid || { cat ../log; exit 1; }; sleep 0.02; done
exec 2>/dev/null # bash may report the kill at any later time
sleep 0.3; { ` + command + `; wait; } >/dev/null
ringside services history shop -o json | grep -om1 '"run": *"[^"]*' | head -n 1 | cut -d'"' -f4`)
}

// After a kill or a cut connection in any step, each way out ends with a working site and every row.
// So does a failing release after it.
func TestRealSiteInPlaceInterrupted(t *testing.T) {
	needsAllTests(t)
	b := startShape(t, "n8n")
	b.initShape("")
	b.shell("sed -i /strict_warnings/d ringside.yaml; " + deployInPlace) // every other release is a downgrade, which warns

	const cut = "ss -K dport = :22"
	live, rows := 1, 0
	for i, done := range []string{"pull and build", "store the release", "close the site", "save its data", "put its files", "with Compose", "test [12]", "open the site"} {
		for k, way := range []string{"resume", "rollback", "deploy again"} {
			b.addRow()
			rows++
			b.setVersion(3 - live)
			accident := "kill -9 $pid"
			if (i+k)%4 == 3 {
				accident = cut + "; sleep 0.1; " + accident
			}
			run := b.interrupt(" done .*"+done, accident)

			switch {
			case way == "deploy again":
				b.shell("ringside deploy shop --swap --yes --accept compose/older")
			case way == "rollback" && i > 1 && i%2 == 1:
				b.shell("ringside rollback shop --yes --reason test")
			default:
				b.shell("ringside runs " + way + " " + run + " --yes --reason test")
			}
			if way != "rollback" {
				live = 3 - live
			}
			t.Logf("%s after %q", way, done)
			b.expectPage(live, rows)
		}

		b.addRow()
		rows++
		b.setVersion(3)
		b.expect("! ringside deploy shop --swap --yes --reason test", "Its data is back in its previous state")
		b.expectPage(live, rows)
	}

	b.setVersion(3)
	b.interrupt(" done .*with Compose", "sleep 1; kill -9 $pid")
	b.expect("ringside status", "a release was not finished")
	b.shell("ringside rollback shop --yes --reason test")
	b.expectPage(live, rows)
}

// A project keeps its data from "docker compose up" to in place, and a failed first release goes back to it.
func TestRealSiteAdoptedInPlace(t *testing.T) {
	needsAllTests(t)
	b := startShape(t, "ghost")
	b.shell("tar -C .. -c shop | ssh ops@server 'tar -x && cd shop && docker compose up -d'")
	b.expect(visitSite+" --retry-all-errors --retry 30", "version 1")
	b.addRow()
	b.initShape("--dir caddy=ship")

	b.expect("echo VERSION=0 >.env; ! "+deployInPlace, "is downgraded from 1 to 0")
	b.expect("sed -i.whole s/XDG_DATA_HOME/OTHER/ compose.yaml; ! "+deployInPlace, "loses variables that the live release has: XDG_DATA_HOME")
	b.shell("mv compose.yaml.whole compose.yaml")

	b.shell("echo VERSION=3 >.env")
	b.expect("! "+deployInPlace, "Its data is back in its previous state")
	b.expectPage(1, 1)
	b.shell("echo VERSION=2 >.env && " + deployInPlace)
	b.expectPage(2, 1)

	b.onServer("echo '# by hand' >>~ops/shop/caddy/Caddyfile")
	b.setVersion(2)
	b.expect("! "+deployInPlace, "changed on the server: /srv/ops/shop/caddy/Caddyfile")
	b.expectPage(2, 1)
}

// What is written to relative directories lasts in blue-green, and through a change of strategy in both directions.
func TestRealSiteChangesStrategy(t *testing.T) {
	needsAllTests(t)
	b := startShape(t, "gitea")
	b.shell(`mkdir public sql; echo 'edition 1' >public/index.html; echo old >public/gone; echo one >sql/1; cat >compose.yaml <<'END'
services:
  app:
    image: maker/app:${VERSION}
    command: httpd -f -p 3000 -h /www
    stop_signal: SIGKILL
    restart: always
    ports: ["3000:3000"]
    volumes: ["./public:/www", "./data:/www/data"]
    depends_on: {migrate: {condition: service_completed_successfully}}
  migrate:
    image: busybox
    command: sh -c '[ ! -e /app ] && ls /sql | xargs >>/data/applied'
    volumes: ["./sql:/sql:ro", "./data:/data"]
END`)
	inApp := func(script string) { b.shell("ringside services exec shop --yes -- sh -c '" + script + "'") }
	expectFiles := func(want string) {
		t.Helper()
		b.expect("curl -fs https://shop.example/{,gone,upload,data/item,data/applied} | xargs", want)
	}

	b.initShape("--strategy blue-green --dir public=ship")
	b.shell(deployInPlace)
	inApp("echo photo >/www/upload; echo item >/www/data/item")
	b.shell("rm public/gone; echo 'edition 2' >public/index.html; echo two >sql/2; " + deployInPlace)
	expectFiles("edition 2 photo item 1 1 2")
	b.expect("echo running: $(ssh ops@server docker ps -q -f label=ringside.colour | wc -l)", "running: 1")

	inApp("echo later >/www/upload")
	b.shell("ringside rollback shop --yes")
	expectFiles("edition 1 old later item")

	inApp(`sqlite3 /www/data/app.db "CREATE TABLE t (n int)"`)
	b.expect("! "+deployInPlace, "strategy: in-place")
	b.shell("echo '    strategy: in-place' >>ringside.yaml; touch public/gone; " + deployInPlace)
	expectFiles("edition 2 later item")

	inApp("rm /www/data/app.db; echo last >/www/upload")
	b.shell("sed -i /strategy:/d ringside.yaml; echo 'edition 3' >public/index.html; ringside deploy shop --swap --yes --reason test")
	expectFiles("edition 3 last item")
}

// BenchmarkRealDowntime compares the longest gap between two good answers with that under "docker compose up -d".
func BenchmarkRealDowntime(t *testing.B) {
	b := startShape(t, "n8n")
	measure := func(url, command string) float64 {
		gap, err := strconv.ParseFloat(b.shell(`rm -f ../stop; ask() { curl -fs -m 1 `+url+` | grep -q version; }
until ask; do sleep 0.1; done
until [ -e ../stop ]; do ask && date +%s.%N; sleep 0.05; done >../times &
sleep 1; `+command+` >../log 2>&1 || cat ../log
until ask; do sleep 0.1; done; sleep 1; touch ../stop; wait
awk 'last && $1 - last > gap { gap = $1 - last } { last = $1 } END { print gap }' ../times`), 64)
		if err != nil {
			t.Fatal(err)
		}
		return gap
	}

	const composeUp = "tar -c compose.yaml .env | ssh ops@server 'mkdir -p plain && cd plain && tar -x && docker compose up -d'"
	b.initShape("")
	b.shell(deployInPlace + " && " + composeUp)

	var ours, theirs float64
	for version := 2; t.Loop(); version = 3 - version {
		b.setVersion(version)
		ours += measure("https://shop.example/", "ringside deploy shop --swap --yes --accept compose/older")
		theirs += measure("http://server:5678/", composeUp)
	}
	t.ReportMetric(ours/float64(t.N), "s-down/ringside")
	t.ReportMetric(theirs/float64(t.N), "s-down/compose")
}
