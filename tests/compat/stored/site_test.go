//go:build linux

package stored

import (
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
)

// The lab's volumes hold no data, so these run on the bare server of .ci/server. The shop's row and
// its upload say "saved" in the release's backup, and "later" after it.
var siteKinds = []killed{
	{kind: "service.backup", shape: withPostgres, history: deployShop, line: "services backup shop --verify",
		left: fillShop("later", "later"), done: hasSecondBackup, undone: shopHas("later"), final: true},
	{kind: "service.restore", older: []string{"0.5", "0.8"}, shape: withPostgres, history: deployShop, line: restoreShop, at: "restore volume",
		left: fillShop("saved", "torn"), meanwhile: refusesHalfData, done: shopHas("saved"), undone: shopHas("later")},
	{kind: "service.replace", older: []string{"0.5", "0.8"}, shape: withPostgres, history: raiseConnections, line: "services replace shop db", at: "start the new",
		left: fillShop("later", "later"), done: allowsConnections("30"), undone: allowsConnections("20")},
	{kind: "service.remove", shape: withPostgres, history: deployShop, line: "services remove shop --delete-data", at: "stop%shop-db",
		done: isShopGone, undone: allowsConnections("20"), final: true},
	{kind: "service.deploy", variant: "in-place", older: []string{"0.6", "0.8"}, shape: composeServer, history: deployInPlace, line: "deploy shop --swap", at: "with Compose",
		done: servesVersion("2"), undone: servesVersion("1")},
	drainedRestart,
}

var siteStores = []store{
	{name: "backups", older: since("0.5"), shape: withMariaDB, file: "backups/first/wiki.wiki.sql", leaves: deployShopWithWiki, opens: restoresBackup},
	{name: "backups-embedded", older: since("0.6"), shape: withEmbeddedData, file: "backups/first/backup.json", leaves: backUpEmbedded, opens: restoresEmbedded},
	{name: "in-place", older: since("0.6"), shape: composeServer, file: "server/ringside/.ringside-releases/shop/*/compose.json", leaves: deployTwiceInPlace, opens: rollsBackInPlace},
	{name: "routes", older: since("0.7"), shape: composeServer, file: "routes/shop.further.yaml", leaves: deployAndEditRoutes, opens: keepsRoutes},
	{name: "retention", older: since("0.7"), shape: withNightlyBackups, file: "nightly/shop-*/VERIFIED", leaves: backUpThreeNights, opens: continuesRetention},
	{name: "offsite", older: since("0.8"), shape: composeServer, file: "offsite/snapshots/*", leaves: backUpOffsite, opens: restoresOffsite},
	{name: "names", older: since("0.8"), shape: composeServer, file: "routes/shop.shipped.yaml", leaves: deployWithNamesAndPassword, opens: keepsNamesAndPassword},
}

func TestRealSite(t *testing.T) {
	if os.Getenv("RINGSIDE_REQUIRE_SERVER") == "" {
		t.Skip("needs root and what .ci/server lists: run .ci/run site")
	}
	t.Parallel()
	finishKilled(t, siteKinds)
	openStores(t, siteStores)
}

const (
	// deskDir is the world's directory as the desk sees it. Checksums depend on paths, so it is the same in every lab.
	deskDir     = "/mnt/"
	backupsDir  = "state/ringside/backups/"
	routesDir   = "/srv/ops/ringside-traefik"
	savedRoutes = "state/ringside/routes"
	restoreShop = "services restore shop first --without-verifying"
)

const shopCompose = `name: shop
volumes: {uploads: , rows: , pages: }
services:
  web:
    image: busybox:latest
    pull_policy: never
    command: sh -c 'echo shop >/www/index.html; exec httpd -f -p 8000 -h /www'
    expose: [8000]
    restart: unless-stopped
    stop_signal: SIGKILL
    volumes: ["uploads:/www/uploads"]
    depends_on: [db]
  db:
    image: postgres:15
    restart: always
    stop_signal: SIGINT
    command: postgres -c max_connections=20
    environment: {POSTGRES_USER: shop, POSTGRES_PASSWORD: hunter2}
    healthcheck: {test: pg_isready, interval: 2s, retries: 90}
    volumes: ["rows:/var/lib/postgresql/data"]
`

const wikiCompose = `  wiki:
    image: mariadb:10.11
    restart: always
    environment: {MARIADB_DATABASE: wiki, MARIADB_ROOT_PASSWORD: hunter2}
    healthcheck: {test: mariadb -phunter2 -e 'DO 1', interval: 2s, retries: 90}
    volumes: ["pages:/var/lib/mysql"]
`

// dataTools defines shell functions that wait for the shop's databases, and reach its data without Ringside.
const dataTools = `await() { until "$@" >/dev/null 2>&1; do [ $SECONDS -lt 120 ]; sleep 0.3; done; }
pg() { await docker exec shop-db-1 pg_isready; docker exec -e PGPASSWORD=hunter2 shop-db-1 psql -qAt -U shop -c "$1"; }
my() { await docker exec shop-wiki-1 mariadb -phunter2 -e 'DO 1'; docker exec shop-wiki-1 mariadb -phunter2 -NB wiki -e "$1"; }
upload() { echo "$(docker volume inspect -f '{{.Mountpoint}}' shop_uploads)/file"; }
`

func (w *world) ciScript(name string) string {
	path, err := filepath.Abs("../../../.ci/" + name)
	w.must(err)
	return path
}

// rig runs a command of one of the scripts in .ci.
func (w *world) rig(script, verb string, args ...string) string {
	w.t.Helper()
	c := exec.Command(w.ciScript(script), append([]string{verb, w.path("rig")}, args...)...)
	c.Dir = w.dir
	out, err := c.CombinedOutput()
	if err != nil {
		w.t.Fatalf("%s %s %q: %v\n%s", script, verb, args, err, out)
	}
	return strings.TrimSpace(string(out))
}

func (w *world) onServer(script string) string {
	w.t.Helper()
	return w.rig("server", "in", "server", "bash", "-e", "-o", "pipefail", "-c", dataTools+script)
}

// startServers starts bare servers, and runs all commands at their desk.
func (w *world) startServers(count int) {
	w.rig("server", "up", strconv.Itoa(count))
	w.t.Cleanup(func() { w.rig("server", "down") })
	w.must(os.MkdirAll(w.path(initDir), 0o700))
	w.rig("server", "desk", "mount", "--bind", w.dir, deskDir)
	w.wrapper = []string{w.ciScript("server"), "desk", w.path("rig"), "env", "-C", deskDir + initDir, "-u", "RINGSIDE_CONFIG", "XDG_STATE_HOME=" + deskDir + "state"}
}

// bareServer has Traefik and busybox.
func bareServer(w *world) {
	w.startServers(1)

	pid, err := os.ReadFile(w.path("rig/server/pid"))
	w.must(err)
	w.engineSocket = "/proc/" + strings.TrimSpace(string(pid)) + "/root/run/docker.sock"
	w.names["engine"] = w.onServer("docker info -f '{{.ID}}'")

	w.onServer("tar -c -T /dev/null | docker import - " + lockImage)
	for _, image := range []string{"busybox", "traefik:v3.7"} {
		w.names[image] = w.onServer("docker inspect -f '{{.Id}}' " + image)
	}

	w.beforeCapture, w.afterRestore = w.saveSite, w.loadRoutes
	w.onServer("install -d -o ops " + routesDir)
}

func (w *world) saveSite() {
	w.saveSnapshot()
	w.onServer("cp -r " + routesDir + " " + savedRoutes)
}

func (w *world) loadRoutes() {
	w.onServer("find " + routesDir + " -mindepth 1 -delete; cp -r " + savedRoutes + "/. " + routesDir + "; chown -R ops " + routesDir)
	if w.onServer("grep -rl --include '*.yaml' 'Host(.shop.example' "+routesDir+" || true") != "" {
		w.awaitCertificate()
	}
}

// awaitCertificate completes a restored lab. The release saw a site with a certificate, but a snapshot has
// no volume's files. So Traefik makes new keys and orders one, which takes a minute on a busy machine.
func (w *world) awaitCertificate() {
	const await = `until curl -s -m 10 -o /dev/null https://shop.example; do [ $SECONDS -lt 300 ] || exit; sleep 1; done; echo $SECONDS`

	w.t.Logf("the certificate took %s s", w.rig("server", "desk", "bash", "-c", await))
}

func withPostgres(w *world) {
	bareServer(w)
	w.addDatabaseImage("postgres:15", "postgres")
}

func withMariaDB(w *world) {
	withPostgres(w)
	w.addDatabaseImage("mariadb:10.11", "mariadbd")
}

func (w *world) addDatabaseImage(name, program string) {
	w.names[name] = w.onServer(w.ciScript("database-image") + " " + program + ` | docker import -c 'ENTRYPOINT ["/start"]' -c 'CMD ["` + program + `"]' - ` + name)
}

func (w *world) deployCompose(compose string) {
	w.write(initDir+"compose.yaml", compose)
	w.initAndDeploy("--strategy blue-green")
}

func (w *world) initAndDeploy(initFlags string) {
	w.succeed(*binary, "init --host ops@server --domain shop.example "+initFlags)
	w.onServer(`printf '    %s\n' 'verify: 1s' 'drain: 1s' 'backups: {directory: ../backups}' >>` + initFile)
	w.succeed(*binary, "deploy shop --swap --start-missing")
}

func (w *world) makeFirstBackup() {
	fillShop("saved", "saved")(w)
	w.backUpAsFirst()
	fillShop("later", "later")(w)
}

func (w *world) backUpAsFirst() {
	w.succeed(*binary, "services backup shop")
	w.onServer("mv " + backupsDir + "shop-* " + backupsDir + "first")
}

func deployShop(w *world) {
	w.deployCompose(shopCompose)
	w.makeFirstBackup()
}

func deployShopWithWiki(w *world) {
	w.deployCompose(strings.Replace(shopCompose, "[db]", "[db, wiki]", 1) + wikiCompose)
	w.onServer(`my "CREATE TABLE t AS SELECT 'saved' AS v"`)
	w.makeFirstBackup()
}

func raiseConnections(w *world) {
	deployShop(w)
	w.write(initDir+"compose.yaml", strings.Replace(shopCompose, "connections=20", "connections=30", 1))
}

func fillShop(row, upload string) func(*world) {
	return func(w *world) {
		w.onServer(`pg "DROP TABLE IF EXISTS t; CREATE TABLE t AS SELECT '` + row + `' AS v"; echo ` + upload + ` >$(upload)`)
	}
}

// fetch returns a page as a user gets it.
func (w *world) fetch(path string) string { return w.curl("https://shop.example" + path) }

// curl waits for a good answer.
func (w *world) curl(args ...string) string {
	return w.rig("server", "desk", append([]string{"curl", "-kfs", "--retry", "60", "--retry-delay", "1", "--retry-all-errors"}, args...)...)
}

func shopHas(text string) func(*world) bool {
	return func(w *world) bool { return w.onServer("pg 'TABLE t'") == text && w.fetch("/uploads/file") == text }
}

func allowsConnections(count string) func(*world) bool {
	return func(w *world) bool { return w.onServer("pg 'SHOW max_connections'") == count && w.fetch("/") == "shop" }
}

func hasSecondBackup(w *world) bool {
	return w.onServer("cd "+backupsDir+"shop-*; sha256sum --quiet -c SHA256SUMS; tar -xOf shop_uploads.tar") == "later"
}

func isShopGone(w *world) bool {
	return !strings.Contains(w.onServer("docker ps -a --format '{{.Names}}'; docker volume ls -q"), "shop")
}

// refusesHalfData checks that the record on the engine still tells of the unfinished restore.
func refusesHalfData(w *world) {
	if r := w.run("", "services backup shop --dry-run --output json"); !strings.Contains(r.out, "restore/unfinished") {
		w.t.Errorf("a backup: %+v, want the finding restore/unfinished", r)
	}
}

func restoresBackup(w *world) {
	fillShop("later", "later")(w)
	w.onServer("my 'DO 1'")
	if r := w.run("", "services show shop"); !strings.Contains(r.err, "Last backup: ") || strings.Contains(r.err, "Last backup: none") {
		w.t.Errorf("got %+v, want the time of the backup", r)
	}

	r := w.succeed("", restoreShop)
	if !shopHas("saved")(w) || w.onServer("my 'SELECT v FROM t'") != "saved" {
		w.t.Errorf("the restore: %+v, want both databases and the upload as they were saved", r)
	}
}
