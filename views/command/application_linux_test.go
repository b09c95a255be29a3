package command

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"ringside/backends/lab/labtest"
)

// application is a shop with two databases, uploads and a migration.
const application = `cat >compose.yaml <<'END'
services:
  web:
    build: .
    expose: [8000]
    restart: unless-stopped
    stop_signal: SIGKILL
    volumes: ["uploads:/www/uploads"]
    depends_on: {migrate: {condition: service_completed_successfully}}
  migrate: {build: ., command: "true", depends_on: [db, wiki]}
  db:
    image: postgres:15
    restart: always
    stop_signal: SIGINT
    command: postgres -c max_connections=20
    environment: {POSTGRES_USER: "${OWNER:-shop}", POSTGRES_PASSWORD: hunter2}
    healthcheck: {test: pg_isready, interval: 2s, retries: 90}
    volumes: ["rows:/var/lib/postgresql/data"]
  wiki:
    image: mariadb:10.11
    restart: always
    environment: {MARIADB_DATABASE: wiki, MARIADB_ROOT_PASSWORD: hunter2}
    healthcheck: {test: mariadb -phunter2 -e 'DO 1', interval: 2s, retries: 90}
    volumes: ["pages:/var/lib/mysql"]
volumes: {uploads: , rows: , pages: }
END
mkdir -p www/assets
echo 'first release' >www/index.html
echo 'first style' >www/assets/app-1.css
printf 'FROM busybox\nCOPY www /www\nCMD ["httpd", "-f", "-p", "8000", "-h", "/www"]\n' >Dockerfile`

const applicationSettings = `printf '    %s\n' 'verify: 1s' 'drain: 1s' 'assets: /www/assets' 'backups: {directory: ../backups, before_migration: true}' >>`

// dataTools defines shell functions that reach the data of $P without Ringside.
const dataTools = `P=shop
pg() { docker exec -e PGPASSWORD=hunter2 $P-db-1 psql -qAt -U $P -c "$1"; }
my() { docker exec $P-wiki-1 mariadb -phunter2 -NB wiki -e "$1"; }
uploads() { docker volume inspect -f '{{.Mountpoint}}' ${P}_uploads; }
write() { pg "INSERT INTO t VALUES ($1, 'é\\')" && my "INSERT INTO t VALUES ($1, 0xff00)" && echo $1 >$(uploads)/$1; }
count() { echo $(pg "SELECT count(*) FROM t WHERE v = 'é\\' AND n $1") $(my "SELECT count(*) FROM t WHERE v = 0xff00 AND n $1") $(ls $(uploads) | awk "\$1 $1" | wc -l); }
`

func (b bareServers) withData(script string) string {
	b.Helper()
	return b.run("in", "server", "bash", "-ec", dataTools+script)
}

// expectData checks that both databases and the uploads have a number of entries.
func (b bareServers) expectData(count string, each int) {
	b.Helper()
	if got, want := b.withData(count), fmt.Sprint(each, each, each); got != want {
		b.Fatalf("%s found %s, want %s", count, got, want)
	}
}

// addImage passes its last arguments to .ci/database-image.
func (b bareServers) addImage(name string, program ...string) {
	const script = `"$0" "${@:2}" | docker import -c 'ENTRYPOINT ["/start"]' -c "CMD [\"$2\"]" - $1`
	maker := filepath.Join(filepath.Dir(b.script), "database-image")
	b.run("in", append([]string{"server", "bash", "-o", "pipefail", "-c", script, maker, name}, program...)...)
}

func (b bareServers) addDatabaseImages() {
	b.addImage("postgres:15", "postgres")
	b.addImage("mariadb:10.11", "mariadbd")
}

func startApplication(t testing.TB) bareServers {
	b := startBareServers(t, 1)
	b.addDatabaseImages()
	b.shell(application)
	b.shell("ringside init --host ops@server --domain shop.example --yes && " + applicationSettings + "ringside.yaml")
	b.shell("ringside deploy shop --swap --start-missing --yes")
	return b
}

// Promise (data): A backup made under writes fills a new server with every row and upload from before it began.
func TestRealApplication(t *testing.T) {
	t.Parallel()
	b := startApplication(t)
	b.withData(`pg 'CREATE TABLE t (n int, v text)'; my 'CREATE TABLE t (n int, v blob)'; for n in 1 2 3; do write $n; done`)
	b.withData(`my "CREATE TABLE old ENGINE=MyISAM AS SELECT 7 n; CREATE USER reader IDENTIFIED BY 'r'; GRANT SELECT ON old TO reader"`)
	b.passExactPipes()
	b.expect("ringside services backup shop --dry-run -o json | cat", "writes to wiki.old wait for a moment")

	b.withData(`(n=4; until [ -e ../stop ]; do write $((n++)); sleep 0.2; done; touch ../stopped) >/dev/null 2>&1 &`)
	b.expect("ringside services backup shop --verify --yes", "Verified")
	b.shell("touch ../stop; timeout 120 sh -c 'until [ -e ../stopped ]; do sleep 0.1; done'")
	backup := b.shell("ls -d ../backups/*")
	b.expect("cd "+backup+" && sha256sum --quiet -c SHA256SUMS && ! grep -r hunter2 . && stat -c %a .", "700")

	b.run("down")
	b.run("up")
	b.addDatabaseImages()
	b.shell("ringside deploy shop --swap --start-missing --yes")
	b.expect("ringside services restore shop "+backup+acceptRestore, "MariaDB in wiki")
	b.expectData("count '<= 3'", 3)
	b.expect("curl -sS https://shop.example/uploads/2", "2")
	b.expectOnServer("docker exec shop-wiki-1 mariadb -ureader -pr -NBe 'SELECT n FROM wiki.old'", "7")

	b.withData("write 9000")
	b.respectHolds(backup)
	b.takeTurns()
	b.surviveAccidents(backup)
	b.replaceParts()
	b.keepAssets()
	b.fillAndRemoveStaging(backup)
	b.expectData("count '>= 9000'", 1)
	b.expect("curl -sS https://shop.example", "second release")
}

func TestRealApplicationIsSavedBeforeItsAdoption(t *testing.T) {
	b := startBareServers(t, 1)
	b.addDatabaseImages()
	b.shell(application + "\nsed -i '/^  wiki:/,/pages:/d; s/, wiki]/]/; s/expose: .*/ports: [\"127.0.0.1:8000:8000\"]/' compose.yaml")
	b.withData("docker build -q -t shop-web -t shop-migrate . && docker-compose up -d --wait db && docker-compose up -d && pg 'CREATE TABLE t AS SELECT 7'")
	b.shell("ringside --config copy.yaml init --host ops@server --domain stage.example --yes && grep 'project: stage' copy.yaml && sed -i 's/, project: stage//' copy.yaml")
	b.expect("! ringside --config copy.yaml deploy stage --swap --start-missing --yes --accept none", "takes over PostgreSQL in db, volume shop_uploads")

	b.shell("ringside init --host ops@server --domain shop.example --yes && " + applicationSettings + "ringside.yaml")
	b.expect("ringside services backup shop --yes", "PostgreSQL in db")
	backup := b.shell("ls -d ../backups/*")
	b.expect("! ringside services restore shop "+backup+acceptRestore, "is not deployed yet")

	b.shell("head -c 2000000 /dev/zero >www/assets/app-2.js && ringside deploy shop --swap --start-missing --yes")
	b.expect("ls ../backups | wc -l", "2") // one was made before the migration
	b.expect("ringside retire shop --dry-run | cat", "2.0 MB of assets")
	b.shell("ringside services replace shop db --yes") // a warning about the adopted container would fail it

	b.withData("pg 'DROP TABLE t'; pg 'CREATE DATABASE later'")
	b.expect("ringside services restore shop "+backup+acceptRestore, "later is not in the backup")
	if got := b.withData("pg 'TABLE t'"); got != "7" {
		b.Errorf("the table holds %q, want 7", got)
	}
}

const (
	acceptRestore = " --yes --accept restore/replaces"
	quickRestore  = acceptRestore + " --without-verifying"
)

func (b bareServers) passExactPipes() {
	b.shell(`head -c 3000000 /dev/urandom >../bytes && ringside services exec shop --part db --yes -- cat <../bytes >../copy && cmp ../bytes ../copy`)
	b.expect("ringside services logs shop --part db", "ready to accept connections")
}

func (b bareServers) respectHolds(backup string) {
	for _, held := range []string{"server/shop-db-1", "volume:server/shop_rows", "volume:server/shop_uploads"} {
		b.shell("ringside hold add " + held + " --reason audit")
		b.expect("! ringside services restore shop "+backup+quickRestore, "audit")
		b.shell("ringside services backup shop --dry-run || [ $? = 1 ]")
		b.shell("ringside hold remove " + held)
	}
}

// takeTurns holds a backup at a locked table, while a colleague on another machine restarts the database.
func (b bareServers) takeTurns() {
	const await = `await() { until [ "$(pg "SELECT count(*) FROM pg_locks WHERE relation = 't'::regclass")" = $1 ]; do [ $SECONDS -lt 120 ]; sleep 0.1; done; }; `
	b.withData(await + `pg 'BEGIN; LOCK t; SELECT pg_sleep(600)' >/dev/null 2>&1 & await 1`)
	b.shell(`(ringside services backup shop --to ../turns --yes && echo saved; echo ended) >../first 2>&1 &`)
	b.withData(await + "await 2")

	b.shell(`(XDG_STATE_HOME=$PWD/../other ringside containers restart server/shop-db-1 --yes --reason test && echo restarted; echo ended) >../second 2>&1 &`)
	b.expect(`timeout 120 sh -c 'until grep -qE "waiting|^ended" ../second; do sleep 0.1; done'; cat ../second`, "(back up shop)")

	b.withData(`pg "SELECT pg_cancel_backend(pid) FROM pg_stat_activity WHERE wait_event = 'PgSleep'"`)
	b.expect(`timeout 180 sh -c 'until grep -q ^ended ../second; do sleep 0.1; done'; cat ../second`, "restarted\nended")
	b.expect("cat ../first", "saved\nended")
}

func (b bareServers) surviveAccidents(backup string) {
	b.shell("cp -r " + backup + " ../damaged && echo >>../damaged/wiki.wiki.sql")
	b.expect("! ringside services restore shop ../damaged"+acceptRestore, "wiki.wiki.sql is damaged")

	b.shell("mkdir ../full && mount -t tmpfs -o size=8k full ../full && sed s,/backups,/full, ringside.yaml >full.yaml")
	b.expect("! ringside services backup shop --to ../full --yes", "no space left")
	b.expect("! ringside --config full.yaml services restore shop "+backup+quickRestore, "--without-saving")
	if left := b.shell("ls -A ../full && umount ../full"); left != "" {
		b.Errorf("a failed backup left %s", left)
	}
	b.expect("curl -fsS --retry 30 --retry-delay 1 https://shop.example/uploads/9000", "9000")

	run := b.killRestore(backup)
	b.expect("! ringside services backup shop --yes", "its data may be incomplete")
	web := b.withData("docker ps -af volume=shop_uploads -f label=ringside.colour --format '{{.Names}}'")
	b.expect("! ringside containers restart "+web+" --yes --reason test", "its data may be incomplete")
	b.expect("ringside status -o json | cat", "service/half-restored/shop")

	b.withData("docker start " + web + " && echo meanwhile >$(uploads)/0")
	b.shell("ringside runs rollback " + run + " --yes --reason test")
	b.expect("tar -xOf ../backups/*-before-rollback/shop_uploads.tar volume/0 && rm -r ../backups/*-before-rollback", "meanwhile")
	b.withData("rm -f $(uploads)/0")
	b.expectData("count '>= 9000'", 1)
}

// killRestore kills a restore between its two database servers, and returns its run.
func (b bareServers) killRestore(arguments string) string {
	// A table that is locked for reading can be saved, but not dropped. So the restore waits halfway.
	b.withData(`docker exec -d shop-wiki-1 mariadb -phunter2 -e 'LOCK TABLES wiki.t READ; DO SLEEP(600)'
until my 'SHOW PROCESSLIST' | grep -q SLEEP; do sleep 0.1; done`)
	pid := b.shell("ringside services restore shop " + arguments + quickRestore + " >../killed 2>&1 & echo $!")
	b.withData(`until docker exec shop-wiki-1 mariadb -phunter2 -e 'SHOW PROCESSLIST' | grep -q 'DROP DATABASE'; do [ $SECONDS -lt 180 ] || { cat ../killed; exit 1; }; sleep 0.2; done`)
	b.expect("XDG_STATE_HOME=$PWD/../other ringside services backup shop --dry-run | grep -c 'may be incomplete' || true", "0") // it would wait
	b.shell("kill -9 " + pid)
	b.withData("docker restart shop-wiki-1; until docker exec shop-wiki-1 mariadb -phunter2 -e 'DO 1'; do [ $SECONDS -lt 180 ]; sleep 0.2; done")

	run := b.shell(`ssh ops@server docker ps -a --format '{{.Names}},{{.Labels}}' | grep service.restore | grep -o 'ringside[.a-z]*run=[^,]*'`)
	_, run, _ = strings.Cut(run, "=")
	return run
}

func (b bareServers) replaceParts() {
	b.shell("sed -i s/postgres:15/postgres:14/ compose.yaml")
	b.expect("! ringside services replace shop db --yes --reason test | cat; ringside services replace shop db --dry-run -o json | cat", "PostgreSQL 15 becomes PostgreSQL 14")

	b.shell("sed -i 's/postgres:14/postgres:15/; s,POSTGRES_USER,PGDATA: /else\\, &,' compose.yaml")
	b.expect("! ringside services replace shop db --yes --reason test", "would no longer use its data")

	b.shell("sed -i 's|PGDATA: /else, ||; s/max_connections=20/max_connections=30/' compose.yaml")
	b.shell("ringside services replace shop db --yes --reason test")
	if got := b.withData("pg 'SHOW max_connections'"); got != "30" {
		b.Errorf("max_connections is %s, want 30", got)
	}

	b.shell("sed -i s/=30m/=45m/ traefik.compose.yaml && ringside services replace shop traefik --yes --reason test")
	b.expect("ssh ops@server docker inspect ringside-proxy-traefik-1", "=45m")
	b.expect("curl -sS https://shop.example", "first release")
}

func (b bareServers) keepAssets() {
	b.shell("rm -r ../backups/*-before-restore www/assets/*; echo 'second style' >www/assets/app-2.css; echo 'second release' >www/index.html")
	b.shell("echo '    stop_old: false' >>ringside.yaml") // so that both colours can be asked
	b.shell("ringside hold add shop --reason freeze")
	b.expect("! ringside deploy shop --swap --yes", "freeze")
	b.shell("ringside hold remove shop")

	b.shell("ringside deploy shop --swap --yes")
	b.expect("curl -fsS https://shop.example/assets/app-{1,2}.css", "first style\nsecond style")
	b.expect("ssh ops@server curl -fsS --noproxy 127.0.0.1 127.0.0.1:1900{1,2}/assets/app-2.css", "second style\nsecond style")
	b.expect("ls ../backups | wc -l", "2") // one was made before the migration
}

func (b bareServers) fillAndRemoveStaging(backup string) {
	const staging = "OWNER=stage ringside --config staging.yaml "
	b.shell(staging + "init --host ops@server --domain stage.example --environment staging --yes && " + applicationSettings + "staging.yaml")
	b.shell(staging + "deploy stage --swap --start-missing --yes")
	b.expect("! "+staging+"services restore stage "+backup+acceptRestore, "--from")
	b.withData(`P=stage; pg 'CREATE USER app; CREATE USER ro; CREATE TABLE t (); ALTER TABLE t OWNER TO app; GRANT SELECT ON t TO ro'`)
	b.shell(staging + "services restore stage " + backup + " --from shop" + quickRestore)
	b.expectOnServer(`P=stage; pg 'SET ROLE app; ALTER TABLE t ADD w int; SET ROLE ro; SELECT min(n) FROM t'; my "SELECT count(*) FROM mysql.user WHERE user = 'reader'"`, "1\n0")
	b.expectData("P=stage; count '<= 3'", 3)

	b.shell(staging + "services remove stage --yes --accept remove/down")
	b.expect("! ssh ops@server docker ps -a | grep stage && ssh ops@server docker volume ls", "stage_rows")
	b.shell(staging + "services remove stage --delete-data --yes --accept remove/data")
	b.shell("! ssh ops@server docker volume ls | grep stage")
	b.expect("curl -ksS https://stage.example", "404")
}

// BenchmarkBackup compares a backup of 1 GB with pg_dump through ssh. Both end with the data on disk.
// It needs GNU time.
func BenchmarkBackup(t *testing.B) {
	b := startApplication(t)
	program, err := labtest.BuildProgram(t.TempDir()) // a test binary collects garbage less often
	if err != nil {
		t.Fatal(err)
	}
	b.withData(`pg 'CREATE UNLOGGED TABLE t AS SELECT n, repeat(md5(n::text), 31) FROM generate_series(1, 1000000) n'; pg VACUUM; pg CHECKPOINT`)

	measure := func(line string) (seconds, kibibytes float64) {
		said := b.shell("rm -rf ../backups ../dump; sync; env time -o ../used -f '%e %M' sh -c '" + line + "' >../said 2>&1 && cat ../used || cat ../said")
		if _, err := fmt.Sscan(said, &seconds, &kibibytes); err != nil {
			t.Fatal(said, err)
		}
		return seconds, kibibytes
	}

	var plainTotal, ourTotal, peak float64
	for t.Loop() {
		plain, _ := measure("ssh ops@server docker exec -e PGPASSWORD=hunter2 shop-db-1 pg_dump -U shop >../dump && sync ../dump")
		ours, memory := measure(program + " services backup shop --yes")
		load, _ := os.ReadFile("/proc/loadavg")
		t.Logf("pg_dump %.1f s; Ringside %.1f s; load %.4s", plain, ours, load)

		plainTotal += plain
		ourTotal += ours
		peak = max(peak, memory)
	}
	t.ReportMetric(ourTotal/plainTotal, "times")
	t.ReportMetric(peak*1024/1e6, "peak-MB")
}
