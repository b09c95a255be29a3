package command

import (
	"fmt"
	"strings"
	"testing"
)

// nightlyApplication has PostgreSQL, and an SQLite database that needs a pause while /busy exists.
const nightlyApplication = `cat >compose.yaml <<'END'
services:
  web: {build: ., expose: [8000], restart: unless-stopped, stop_signal: SIGKILL, volumes: ["storage:/storage"], depends_on: [db]}
  db:
    image: postgres:15
    restart: always
    stop_signal: SIGINT
    command: postgres
    environment: {POSTGRES_USER: shop, POSTGRES_PASSWORD: hunter2}
    healthcheck: {test: pg_isready, interval: 2s, retries: 90}
    volumes: ["rows:/var/lib/postgresql/data"]
volumes: {storage: , rows: }
END
cat >serve <<'END'
{
	echo 'CREATE TABLE IF NOT EXISTS t AS SELECT randomblob(20000000) v;'
	while :; do [ -e /busy ] && echo 'INSERT INTO t VALUES (1);' && usleep 2000 || usleep 200000; done
} | app /storage/site.db 2>>/refused &
mkdir -p /www; echo up >/www/index.html
exec httpd -f -p 8000 -h /www
END
printf 'FROM app\nCOPY serve /\nCMD ["sh", "/serve"]\n' >Dockerfile`

const (
	nightlyBackup = "ringside services backup shop --yes --accept none"
	serverDisk    = "../rig/server/data/volumes"
)

// nights is a shop with a small disk on each side, whose customers write without a rest.
type nights struct{ bareServers }

// shrinkServerDisk lasts until the engine stops, which unmounts it.
func (b bareServers) shrinkServerDisk() {
	b.withData("mount -t tmpfs -o size=500m small " + serverDisk)
}

func startNights(t *testing.T) nights {
	needsStorage(t)
	n := nights{startBareServers(t, 1)}
	n.shrinkServerDisk()
	n.shell("mkdir ../backups && mount -t tmpfs -o size=250m small ../backups")

	n.addImage("app", "app")
	n.addImage("postgres:15", "postgres")
	n.withData(`printf 'FROM postgres:15\nVOLUME /var/lib/postgresql/data\n' | docker build -q -t postgres:15 -`)
	n.shell(nightlyApplication)
	n.shell(`ringside init --host ops@server --domain shop.example --yes &&
printf '    %s\n' 'verify: 1s' 'drain: 1s' 'backups: {directory: ../backups, keep: 3, max_age: 26h, ` + nightlyOffsite + `}' >>ringside.yaml &&
echo 'credentials: {restic: {password: {command: echo horse-battery}}}' >>ringside.yaml`)
	n.startRepository("")
	n.shell("ringside deploy shop --swap --start-missing --yes")

	n.withData(`pg 'CREATE TABLE orders (v text); CREATE TABLE nights (n int, v text)'
while sleep 0.1; do echo "INSERT INTO orders VALUES (repeat('o', 500));"; done 2>/dev/null |
	docker exec -i -e PGPASSWORD=hunter2 shop-db-1 psql -q -U shop >../refused 2>&1 &`)
	return n
}

// Promise (data): Nightly backups neither fill the server nor leave the site paused, and always keep a complete one.
func TestRealApplicationOverThirtyNights(t *testing.T) {
	n := startNights(t)
	n.expect("ringside status -o json | cat", "service/backup-late/shop")

	verify := func() {
		n.expect(nightlyBackup+" --verify --init-repository", "Only copied as files, and not started: volume shop_storage")
	}
	events := map[int]func(){
		1: verify, 4: n.killInPause, 7: n.killInVerification, 10: n.suspendInPause,
		13: n.loseSecondServer, 14: n.loseSecondServer, 17: n.fillOwnDisk,
		19: n.crowdServer, 20: n.crowdServer, 21: n.crowdServer, 23: n.crowdServerInVerification, 29: verify,
		8: n.killInCopy, 15: n.refuseDeletions, 24: n.loseRepository, 25: n.failToCopy, 26: n.reportLateCopy, 27: n.catchUp,
	}
	for night := 1; night <= 30; night++ {
		t.Log("night", night)
		n.withData(fmt.Sprintf(`pg "INSERT INTO nights SELECT %d, repeat('x', 1000) FROM generate_series(1, 200)"`, night))
		if event := events[night]; event != nil {
			event()
		} else {
			n.shell(nightlyBackup)
		}
		n.checkMorning()
	}

	n.expect("echo $(ls ../backups | wc -l) backups", "3 backups")
	n.expect("echo $(ls ../repository/snapshots | wc -l) copies", "6 copies")
	if status := n.shell("ringside status -o json | cat"); strings.Contains(status, "backup-late") {
		t.Errorf("after a complete backup, status says %s", status)
	}
	n.expect("sed s/26h/1s/ ringside.yaml >strict.yaml; sleep 1; XDG_STATE_HOME=$PWD/../other ringside --config strict.yaml status -o json | cat", "its backup is late")
	n.restoreLastNight()

	n.shell("sed -i 's,keep: 3,except: [db/shop],' ringside.yaml && " + nightlyBackup)
	n.expect("ringside services show shop --data", "partly saved")
	n.expect("! ringside services remove shop --delete-data --yes --accept remove/down,remove/data", "partly saved: it loses")
}

func (n nights) checkMorning() {
	n.awaitNone("status=paused")
	n.awaitNone("name=ringside-scratch")
	n.expect("curl -fsS -m 60 https://shop.example", "up")
	n.expectOnServer(embeddedTools+"web sh -c 'rm -f /busy; cat /refused'; cat ../refused", "")
	n.shell(`ls ../backups/*/VERIFIED && newest=$(grep -L '"missing"' ../backups/*/backup.json | tail -n 1) && cd "${newest%/*}" && sha256sum --quiet -c SHA256SUMS`)
}

func (n nights) awaitNone(filter string) {
	n.withData(`while docker ps -af ` + filter + ` --format '{{.Names}}' | grep .; do [ $SECONDS -lt 60 ]; sleep 0.5; done`)
}

// suspendAt starts a backup, and suspends it at the engine's first event that matches. It returns its process.
func (n nights) suspendAt(event, flags string) (pid string) {
	return n.shell(`exec 3< <(ssh ops@server timeout 120 docker events --since $(date +%s.%N) --format "'{{json .}}'" 2>&1)
(` + nightlyBackup + flags + ` & echo $! >../pid; wait $!; echo "exit $?") >../night 2>&1 &
grep -qE '` + event + `' <&3 && kill -STOP $(<../pid) && cat ../pid || { cat ../night; false; }`)
}

func (n nights) expectOnceContinued(pid, want string) {
	n.expect("kill -CONT "+pid+"; timeout 120 sh -c 'until grep -q ^exit ../night; do sleep 0.2; done'; cat ../night; grep -q '^exit 3' ../night", want)
}

func (n nights) suspendWhilePaused() (pid string) {
	n.withData(embeddedTools + "web touch /busy")
	return n.suspendAt(`"Action":"pause"`, "")
}

func (n nights) killInPause() {
	pid := n.suspendWhilePaused()
	n.expect("ringside status -o json | cat", "paused by a backup")
	n.shell("kill -9 " + pid)
}

func (n nights) suspendInPause() {
	pid := n.suspendWhilePaused()
	n.awaitNone("status=paused")
	n.expectOnceContinued(pid, "the copy is discarded")
}

// twinStarts matches the first question to a throwaway database.
const twinStarts = "exec_start: sh -ec setting.*ringside-scratch-shop-verify"

func (n nights) killInVerification() {
	n.shell("kill -9 " + n.suspendAt(twinStarts, " --verify"))
}

func (n nights) loseSecondServer() {
	n.shell(`sed -e '/^engines:/a\  - {name: second, address: "ssh://ops@server:2222"}' -e 's/engines: \[server/&, second/' \
-e 's/ports: {/&engines: {second: {ip: 10.59.0.12, blue: 19001, green: 19002}}, /' ringside.yaml >two.yaml`)
	n.expect(nightlyBackup+" --config two.yaml; [ $? = 3 ]", "bring second back")
	n.expect("ls $(ls -d ../backups/* | tail -n 1)", "db.shop.pgdump")
	n.expect("ringside services show shop", "Last complete backup: ")
}

// leaveFree returns a command that fills a tmpfs, but for some megabytes. It refuses the machine's own disk.
func leaveFree(dir string, megabytes int) string {
	return fmt.Sprintf("free=$(df -m -t tmpfs --output=avail %s) || exit; fallocate -l $((${free##*Avail} - %d))M %[1]s/ballast", dir, megabytes)
}

func (n nights) fillOwnDisk() {
	n.shell(leaveFree("../backups", 2))
	if said := n.shell(nightlyBackup + "; [ $? = 3 ]"); !strings.Contains(said, "free some space") || strings.Contains(said, "except") {
		n.Errorf("got %s, want advice to free space, and none to except data", said)
	}
	n.shell("rm ../backups/ballast")
}

func (n nights) crowdServer() {
	n.withData(leaveFree(serverDisk, 40))
	n.expect(nightlyBackup+" --verify; [ $? = 3 ]", "deleted the old backup")
	n.expect("ringside services show shop", "not verified: no room, copied")
	n.withData("rm " + serverDisk + "/ballast")
}

func (n nights) crowdServerInVerification() {
	pid := n.suspendAt(twinStarts, " --verify")
	n.withData(leaveFree(serverDisk, 62))
	n.expectOnceContinued(pid, "the second copy had left only")
	n.withData("rm " + serverDisk + "/ballast")
}

func (n nights) restoreLastNight() {
	const restore = "ringside services restore shop $(ls -d ../backups/* | tail -n 1)" + acceptRestore
	n.withData(leaveFree(serverDisk, 40))
	n.expect("! "+restore, "or add --without-verifying")

	n.withData("rm " + serverDisk + "/ballast; docker exec shop-db-1 mv /bin/pg_restore /")
	n.expect("! "+restore+" --without-verifying", "lacks pg_restore")
	n.checkMorning()

	n.withData("docker exec shop-db-1 mv /pg_restore /bin; pg 'DROP TABLE nights'")
	n.shell(restore)
	n.expectOnServer("pg 'SELECT count(DISTINCT n) FROM nights'", "30")
}

func TestRealSiteInPlaceWithoutRoom(t *testing.T) {
	b := startShape(t, "mastodon")
	b.onServer("mkdir /srv/ringside; mount -t tmpfs -o size=500m small /srv/ringside")
	b.initShape("--route /streaming=streaming:4000")
	b.shell(deployInPlace)
	b.addRow()
	b.setVersion(2)
	b.shell(deployInPlace)

	const starts = "docker ps -q | xargs docker inspect -f '{{.Name}} {{.State.StartedAt}}'"
	before := b.onServer(leaveFree("/srv/ringside", 20) + "; " + starts)
	b.setVersion(1)
	b.expect("! ringside deploy shop --swap --yes --accept compose/older", "add --without-saving")
	b.expect("! ringside rollback shop --with-data --yes --reason test --accept data/restored", "add data/no-room to --accept")
	b.expectOnServer(starts, before)

	b.addRow()
	b.shell("ringside rollback shop --with-data --yes --reason test --accept data/no-room,data/restored")
	b.expectPage(1, 1)

	b.setVersion(2)
	b.expect("ringside deploy shop --swap --yes --without-saving --accept in-place/unsaved,rollback/repeated", "Not saved before the release")
	b.expectPage(2, 1)
}
