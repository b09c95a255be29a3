package command

import (
	"fmt"
	"os"
	"strings"
	"testing"
)

func skipLongTrial(t *testing.T) {
	if os.Getenv("RINGSIDE_TEST_ALL") == "" {
		t.Skip("takes minutes: set RINGSIDE_TEST_ALL=1")
	}
}

// deployWith deploys the application with another Compose file, of which rest follows the first keys of web.
func (b bareServers) deployWith(rest string) {
	b.shell(application + "\nsed -i '/SIGKILL/q' compose.yaml; cat >>compose.yaml <<'END'" + rest + "\nEND")
	b.shell("ringside init --host ops@server --domain shop.example --yes && " + applicationSettings + "ringside.yaml")
	b.shell("ringside deploy shop --swap --start-missing --yes --reason test")
}

func (b bareServers) expectOnServer(script, want string) {
	b.Helper()
	if got := b.withData(script); got != want {
		b.Fatalf("%s printed %q, want %q", script, got, want)
	}
}

func TestRealApplicationAfterFailedRestores(t *testing.T) {
	skipLongTrial(t)
	b := startApplication(t)
	b.withData(`pg 'CREATE TABLE t (n int, v text)'; my 'CREATE TABLE t (n int, v blob)'; write 1
my 'CREATE TABLE past (n int) WITH SYSTEM VERSIONING; INSERT INTO past VALUES (7); DELETE FROM past'`)
	b.shell("ringside services backup shop --yes")
	backup := b.shell("ls -d ../backups/*")
	b.withData("write 2")

	// Nothing starts the service on half of its data.
	run := b.killRestore(backup + " --without-saving --override test --reason test")
	b.expect("! ringside runs rollback "+run+" --yes --reason test", "they stay stopped")
	const colleague = "XDG_STATE_HOME=$PWD/../colleague ringside "
	b.expect("! "+colleague+"deploy shop --swap --yes --reason test", "its data may be incomplete")
	b.expect("! "+colleague+"services backup shop --yes", "its data may be incomplete")

	// A second restore starts what the first has stopped, and the first cannot mix into it.
	b.shell(colleague + "services restore shop " + backup + quickRestore)
	b.expect("curl -fsS https://shop.example/uploads/1", "1")
	b.expectOnServer("write 3; my 'SELECT n FROM past FOR SYSTEM_TIME ALL'", "7")
	b.expect("! ringside runs resume "+run+" --yes --reason test", "the latest restore is")
	b.expect("ringside runs rollback "+run+" --dry-run | cat", "the latest restore is")
	b.expectData("count '> 0'", 2)

	// No dump of this database loads, since pg_restore clears the search path.
	b.withData(`pg "CREATE FUNCTION f() RETURNS bool LANGUAGE sql AS 'SELECT count(*) > 0 FROM t'; CREATE TABLE a (n int CHECK (f())); INSERT INTO a VALUES (1)"`)
	b.shell("ringside services backup shop --to ../bad --yes")
	b.expect("! ringside services restore shop ../bad/*"+acceptRestore, "does not exist")
	b.expectData("count '> 0'", 2)

	// Whoever has checked the data can say so.
	b.killRestore(backup)
	b.shell("ringside services backup shop --yes --override checked && ringside deploy shop @live --swap --yes --reason test")
}

func TestRealApplicationWithUnusualVolumes(t *testing.T) {
	skipLongTrial(t)
	b := startBareServers(t, 1)
	b.addImage("postgres:15", "postgres")
	b.withData("docker tag busybox meilisearch; docker volume create shop_admin_files")
	b.deployWith(`
    volumes: ["uploads:/www/uploads", "maps:/maps:ro", "others:/others", "socket:/run/postgresql", "/srv/files:/files"]
    depends_on: {db: {condition: service_healthy}, search: {condition: service_started}}
  db:
    image: postgres:15
    restart: always
    stop_signal: SIGINT
    command: postgres -p 5433
    environment: {POSTGRES_USER: shop, POSTGRES_PASSWORD: hunter2, POSTGRES_INITDB_WALDIR: /wal, PGDATA: /var/lib/postgresql/18/docker}
    healthcheck: {test: pg_isready -p 5433, interval: 2s, retries: 90}
    volumes: ["./rows:/var/lib/postgresql", "wal:/wal", "uploads:/data", "socket:/run/postgresql"]
  search: {image: meilisearch, command: sleep 9999, restart: always, stop_signal: SIGKILL, volumes: ["index:/index"]}
volumes: {uploads: , maps: , socket: , wal: , index: , others: {external: true, name: shop_admin_files}}`)

	b.expect("ringside services backup shop --to ../running --yes", "Not in the backup: the files in volume shop_wal")
	b.expectOnServer("cd ../running/*; echo *.tar", "shop_admin_files.tar shop_index.tar shop_maps.tar shop_uploads.tar srv-files.tar")

	b.withData("docker exec shop-search-1 touch /index/old; docker stop shop-search-1")
	b.shell("ringside services backup shop --to ../stopped --yes")
	b.withData("docker start shop-search-1; docker exec shop-search-1 mv /index/old /index/new")
	b.shell("ringside services restore shop ../stopped/*" + acceptRestore)
	b.expectOnServer("docker exec shop-search-1 ls /index", "old")

	b.withData("docker create --name ringside-scratch-shop-volume-killed -v shop_uploads:/volume busybox")
	b.expect("ringside services remove shop --delete-data --yes --reason test", "Left: /srv/files on server")
	b.expectOnServer("docker volume ls -q | grep shop_", "shop_admin_files")
}

func TestRealApplicationOnMySQL(t *testing.T) {
	installed := os.Getenv("RINGSIDE_TEST_MYSQL")
	if installed == "" {
		t.Skip("set RINGSIDE_TEST_MYSQL to a directory with conda-forge's mysql-server and mysql-client")
	}
	b := startBareServers(t, 1)
	b.addImage("mysql:9", "mysqld", installed)
	b.shell(`echo hunter2 >password
echo 'CREATE TABLE t (v blob); CREATE VIEW shown AS SELECT hex(v) FROM t; CREATE DATABASE extra;' >first.sql`)
	b.deployWith(`
    depends_on: {known: {condition: service_healthy}, random: {condition: service_healthy}}
  random: &server
    image: mysql:9
    restart: always
    environment: &variables {MYSQL_DATABASE: wiki, MYSQL_USER: app, MYSQL_PASSWORD_FILE: /run/secrets/password}
    secrets: [password]
    healthcheck: {test: mysql -h127.0.0.1 -uapp -phunter2 -e 'DO 1', interval: 2s, retries: 150}
    volumes: [/var/lib/mysql, "./first.sql:/docker-entrypoint-initdb.d/first.sql:ro"]
  known: {<<: *server, environment: {<<: *variables, MYSQL_ROOT_PASSWORD: hunter3}}
secrets: {password: {file: password}}`)
	onBoth := func(sql string) string {
		return fmt.Sprintf("for part in known random; do docker exec -e MYSQL_PWD=hunter2 shop-$part-1 mysql -uapp -NB wiki -e '%s'; done", sql)
	}

	b.withData(onBoth("INSERT INTO t VALUES (0xff00)"))
	b.expect("! ringside services backup shop --yes", "Not in the backup: extra of MySQL in random")
	b.expectOnServer("cd ../backups/*; echo *.*.sql", "known.extra.sql known.wiki.sql random.wiki.sql")

	b.withData(onBoth("DELETE FROM t"))
	b.expect("ringside services restore shop ../backups/*"+acceptRestore, "MySQL in known")
	b.expectOnServer(onBoth("TABLE shown"), "FF00\nFF00")
}

func TestRealApplicationLosesItsOldImages(t *testing.T) {
	skipLongTrial(t)
	b := startBareServers(t, 1)
	b.deployWith(`
    depends_on: {migrate: {condition: service_completed_successfully}}
    volumes: ["uploads:/www/uploads"]
  migrate: {build: ., command: "true"}
volumes: {uploads: }`)

	const list = "docker images --format '{{.Tag}}' localhost/ringside/shop | sort"
	first := b.withData(list)
	for release := 2; release <= 6; release++ { // init writes keep_images: 5
		b.shell(fmt.Sprintf("echo %d >www/index.html && ringside deploy shop --swap --yes", release))
	}
	if left := strings.Fields(b.withData(list)); len(left) != 5 || left[0] == first {
		t.Errorf("the server has the images %q, want the five after %s", left, first)
	}
	b.expect("ringside rollback shop --yes >/dev/null 2>&1 && curl -fsS https://shop.example", "5")
}
