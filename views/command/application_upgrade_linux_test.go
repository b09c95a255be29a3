package command

import (
	"os"
	"testing"
)

const replaceDB = "ringside services replace shop db --yes --accept replace/upgrade,replace/locks-out --reason test"

// Promise (data): A database reaches its next major version with every row, and no later deploy takes it back.
func TestRealApplicationUpgradesItsDatabase(t *testing.T) {
	t.Parallel()
	newer := os.Getenv("RINGSIDE_TEST_POSTGRES_18")
	if newer == "" {
		t.Skip("set RINGSIDE_TEST_POSTGRES_18 to a directory with conda-forge's postgresql 18, or run .ci/run all-site")
	}
	b := startBareServers(t, 1)
	b.shrinkServerDisk()
	b.addImage("postgres:15", "postgres")
	b.addImage("postgres:18", "postgres", newer)
	b.shell(application + "\nsed -i '/^  wiki:/,/pages:/d; s/, wiki]/]/; s/postgres:15/postgres:18/' compose.yaml")
	b.shell("ringside init --host ops@server --domain shop.example --yes && " + applicationSettings + "ringside.yaml")

	// With its volume at the old place it never starts, so anything may take its place.
	b.shell("! ringside deploy shop --swap --start-missing --yes")
	b.shell("sed -i s/postgres:18/postgres:15/ compose.yaml && cp compose.yaml ../old.yaml && " + replaceDB)
	b.shell("ringside deploy shop --swap --start-missing --yes")
	b.withData(`pg "CREATE TABLE t AS SELECT 1 n; CREATE USER app PASSWORD 'a'; GRANT ALL ON t TO app"`)

	b.shell("sed -i s/postgres:15/postgres:18/ compose.yaml")
	b.expect("! "+replaceDB, "mount the volume at /var/lib/postgresql instead")
	b.shell("sed -i s,postgresql/data,postgresql, compose.yaml")

	const dbStart = "docker inspect -f '{{.State.StartedAt}}' shop-db-1"
	started := b.withData(leaveFree(serverDisk, 40) + "; " + dbStart)
	b.expect("! "+replaceDB, "not enough space for the upgrade")
	b.expectOnServer("rm "+serverDisk+"/ballast; "+dbStart, started)

	run := b.killUpgrade()
	b.expect("! "+replaceDB, "resume that run, or roll it back: ringside runs rollback "+run)
	b.expect("ringside runs resume "+run+" --yes --reason test", "The old files stay in shop_rows")
	const versionAndRows = `docker exec -e PGPASSWORD=a shop-db-1 psql -At -U app shop -c "SELECT substr(version(), 12, 2), count(*) FROM t"`
	b.expectOnServer("pg 'INSERT INTO t VALUES (2)'; "+versionAndRows, "18|2")
	b.expect("curl -fsS https://shop.example", "first release")

	b.expect("! ringside runs rollback "+run+" --yes --reason test", "stays")
	b.expect("ringside runs rollback "+run+" --yes --reason test --override test", "stay in shop_rows-18")
	b.expectOnServer("pg 'INSERT INTO t VALUES (3), (4)'; "+versionAndRows, "15|3")
	b.shell(replaceDB)

	b.withData("docker rm -f shop-db-1")
	b.shell("cp compose.yaml ../new.yaml; cp ../old.yaml compose.yaml")
	b.expect("! ringside deploy shop --swap --start-missing --yes --reason test --override test", "has moved its data to PostgreSQL 18")
	b.shell("cp ../new.yaml compose.yaml && ringside deploy shop --swap --start-missing --yes")
	b.expectOnServer(versionAndRows, "18|3")

	b.shell(`sed -i "s/hunter2/it's-new/" compose.yaml && ` + replaceDB)
	b.expectOnServer(`docker exec -e "PGPASSWORD=it's-new" shop-db-1 psql -At -U shop -c 'SELECT count(*) FROM t'`, "3")
}

func TestRealApplicationEndsAnUpgradeWithoutItsMachine(t *testing.T) {
	t.Parallel()
	newer := os.Getenv("RINGSIDE_TEST_POSTGRES_18")
	if newer == "" {
		t.Skip("set RINGSIDE_TEST_POSTGRES_18 to a directory with conda-forge's postgresql 18, or run .ci/run all-site")
	}
	b := startApplication(t)
	b.addImage("postgres:18", "postgres", newer)
	b.shell("ringside deploy shop --swap --start-missing --yes --reason test")
	b.withData(`pg "CREATE TABLE kept AS SELECT 1 n"`)

	b.shell("sed -i 's/postgres:15/postgres:18/; s,postgresql/data,postgresql,' compose.yaml")
	run := b.killUpgrade()
	b.expect("! ringside services backup shop --yes --reason test", "The old data is intact")
	b.shell("! ringside services backup shop --yes --reason test --override test") // without its database
	b.expect("! ringside containers start shop --yes --reason test", "The old data is intact")

	b.withData(`docker rm -f ringside-scratch-shop-upgrade shop-db-1
docker rename $(docker ps -a --format '{{.Names}}' | grep shop-db-1-old-) shop-db-1 && docker start shop-db-1
for _ in $(seq 100); do pg 'SELECT 1' && break; sleep 0.2; done`)
	b.shell("ringside services backup shop --yes --reason test --override test && ringside containers start shop --yes --reason test")
	b.expectOnServer("pg 'INSERT INTO kept VALUES (2)' >/dev/null; pg 'SELECT count(*) FROM kept'", "2")

	b.expect("! ringside runs resume "+run+" --yes --reason test", "has been brought back in another way")
	b.expect("! ringside runs rollback "+run+" --yes --reason test", "has been brought back in another way")
	b.shell("ringside runs dismiss " + run + " --yes --reason test && " + replaceDB)
	b.expectOnServer("pg 'SELECT count(*) FROM kept'", "2")
}

// killUpgrade kills an upgrade once it has begun its dump, and returns its run.
func (b bareServers) killUpgrade() string {
	b.shell(replaceDB + ` >../killed 2>&1 &
until ls -a ../backups 2>/dev/null | grep -q before-upgrade; do kill -0 $! || { cat ../killed; exit 1; }; sleep 0.02; done; kill -9 $!`)
	return b.shell(`ssh ops@server docker ps -a --format '{{.Labels}}' | grep service.replace | grep -o 'ringside[.a-z]*run=[^,]*' | cut -d= -f2`)
}
