package command

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

const (
	backupsHeading = "\n## Nightly backups\n"
	nightlyOffsite = `offsite: {repository: "rest:http://127.0.0.1:8200/", password_from: restic, env: {RESTIC_CACHE_DIR: /run/restic}, keep: {last: 6}}`
)

// needsStorage returns the directory with SeaweedFS, rclone and a current restic.
func needsStorage(t *testing.T) string {
	dir := os.Getenv("RINGSIDE_TEST_STORAGE")
	if dir == "" {
		t.Skip("needs restic, SeaweedFS and rclone: run .ci/run all-site")
	}
	return dir
}

func (n nights) startRepository(flags string) {
	n.shell(`mkdir -p ../repository
$RINGSIDE_TEST_STORAGE/rclone --config /dev/null serve restic --addr 127.0.0.1:8200 ` + flags + ` ../repository >../rclone.log 2>&1 </dev/null &
echo $! >../rclone.pid; timeout 120 sh -c 'until curl -s 127.0.0.1:8200; do sleep 0.2; done'`)
}

func (n nights) stopRepository() {
	n.shell(`kill $(<../rclone.pid); timeout 120 sh -c 'while curl -s 127.0.0.1:8200; do sleep 0.2; done'`)
}

// killInCopy also shows that the copy holds up no other run, and leaves its lock for the next night.
func (n nights) killInCopy() {
	n.shell(`mkdir -p ../slow; printf '#!/bin/sh\n[ $1 != backup ] || set -- "$@" --limit-upload 1\nexec %s "$@"\n' $(command -v restic) >../slow/restic; chmod +x ../slow/restic`)
	n.withData(`head -c 2000000 /dev/urandom >$(docker volume inspect -f '{{.Mountpoint}}' shop_storage)/photo; docker volume ls -q >../volumes`)
	pid := n.shell(`PATH=$PWD/../slow:$PATH ` + nightlyBackup + ` >../night 2>&1 &
timeout 300 sh -c 'until ls ../repository/locks/*; do sleep 0.2; done' >/dev/null 2>&1 && echo $!`)

	n.expectOnServer("docker volume ls -q | grep -vxFf ../volumes | grep -c claim || true", "0")
	n.shell("ringside services restore shop latest --dry-run; [ $? = 1 ]") // a warning, and no block
	n.shell("kill -9 " + pid + " && ls ../repository/locks/*")
}

func (n nights) refuseDeletions() {
	n.stopRepository()
	n.startRepository("--append-only")
	n.expect(nightlyBackup+"; [ $? = 3 ]", "If it is append-only")
	n.expect("sed 's/, keep: {last: 6}//' ringside.yaml >append.yaml; "+nightlyBackup+" --config append.yaml", "Copied to")

	n.stopRepository()
	n.startRepository("")
}

// sinceOutage prints the status with a max_age that only backups from after the repository's loss meet.
const sinceOutage = `sed "s/26h/$(($(date +%s) - $(<../outage)))s/" ringside.yaml >strict.yaml; ringside --config strict.yaml status -o json | cat`

func (n nights) loseRepository() {
	n.stopRepository()
	n.shell("sleep 1; date +%s >../outage; sleep 60") // which is the time that a status may take
	n.failToCopy()
}

func (n nights) failToCopy() {
	n.expect(nightlyBackup+"; [ $? = 3 ]", "--copy-only")
}

func (n nights) reportLateCopy() {
	n.failToCopy()
	n.expect(sinceOutage, "its off-site copy is late")
	n.expect("ringside services show shop --backups -o json; [ $? = 3 ]", `"copied":null`)
}

func (n nights) catchUp() {
	n.startRepository("")
	n.expect(nightlyBackup+" --copy-only", "and 1 more")
	if status := n.shell(sinceOutage); strings.Contains(status, "backup-late") || strings.Contains(status, "abandoned") {
		n.Errorf("after the copy, status says %s", status)
	}
}

// offsiteSite follows the guide. Its storage, the source and the secrets are outside the rig.
type offsiteSite struct {
	bareServers
	blocks []string // of the guide
	tools  string   // shell code that stands in for the system's
}

const (
	offsiteKey = "wJalrXUtnFEMI7K7MDENG"
	offsiteURL = "http://10.59.0.1:8333"
)

func (o offsiteSite) atDesk(script string) string {
	o.Helper()
	return o.shell("set -e; export HOME=$XDG_STATE_HOME\n" + o.tools + script)
}

func (o offsiteSite) startStorage() {
	o.shell(`mkdir -p ../s3; cd ../s3
echo '{"identities": [{"name": "shop", "credentials": [{"accessKey": "shop", "secretKey": "` + offsiteKey + `"}], "actions": ["Admin", "Read", "Write", "List"]}]}' >s3.json
setsid -f $RINGSIDE_TEST_STORAGE/weed server -dir=. -ip=10.59.0.1 -master.volumeSizeLimitMB=50 -volume.max=50 -s3 -s3.config=s3.json >log 2>&1 </dev/null
timeout 300 sh -c 'until curl -s ` + offsiteURL + ` && curl -sf 10.59.0.1:9333/dir/assign; do sleep 1; done'`)
}

// startServe stands in for "serve install", since this server has no systemd.
func (o offsiteSite) startServe() {
	o.run("in", "server", "bash", "-ec", o.tools+`mkdir -p /srv/serve; cp -r --preserve=mode ~ops/ringside.yaml ~ops/.restic /srv/serve; cd /srv/serve
printf 'IdentityFile %s/id\nUserKnownHostsFile %s/known_hosts\n' `+o.rig+" "+o.rig+` >/etc/ssh/ssh_config
export HOME=$PWD XDG_STATE_HOME=$PWD RINGSIDE_SHARED=/run SSL_CERT_FILE=`+o.rig+`/root.pem
ringside --read-timeout 1m check --serve
ringside --read-timeout 1m serve >log 2>&1 </dev/null &`)
}

// Promise (data): After the loss of the server and the operator's machine, the off-site copy brings back every row and file.
func TestRealSiteOutlivesServerAndLaptop(t *testing.T) {
	current := needsStorage(t)
	for name, resticDir := range map[string]string{"Debian": "/usr/bin", "current": current} {
		t.Run(name, func(t *testing.T) { outliveServerAndLaptop(t, resticDir) })
	}
}

func outliveServerAndLaptop(t *testing.T, resticDir string) {
	page, err := os.ReadFile("../../docs/guides/leave-it-running.md")
	if err != nil {
		t.Fatal(err)
	}
	_, guide, _ := strings.Cut(string(page), backupsHeading)
	guide = strings.NewReplacer(
		"https://s3.example", offsiteURL,
		"YOUR-KEY-ID", "shop",
		"YOUR-SECRET-KEY", offsiteKey,
		"30 3 * * *", "* * * * *",
		"--init-repository", "--init-repository --yes",
		"--start-missing", "--start-missing --yes",
		"restore shop latest", "restore shop latest"+acceptRestore,
	).Replace(guide)

	o := offsiteSite{bareServers: startBareServers(t, 1), blocks: listCodeBlocks(guide)}
	o.tools = "sudo() { :; }; apt() { :; }; scp() { command scp -O \"$@\"; }; PATH=$PWD/../restic:$PATH\n"
	o.shell("mkdir ../restic; ln -s " + filepath.Join(resticDir, "restic") + " ../restic")
	o.startStorage()
	o.addDatabaseImages()
	o.shell(application)
	o.shell("ringside init --host ops@server --domain shop.example --yes && printf '    %s\n' 'verify: 1s' 'drain: 1s' >>ringside.yaml")
	o.shell("cat >>ringside.yaml <<'END'\n" + o.blocks[1] + "credentials:\n" + o.blocks[0] + "END")
	o.shell("ringside deploy shop --swap --start-missing --yes")
	o.withData(`pg 'CREATE TABLE t (n int, v text)'; my 'CREATE TABLE t (n int, v blob)'; write 1`)

	o.atDesk(o.blocks[2] + "cp -rp ~/.restic ../vault")
	o.withData("write 2; write 3")
	o.startServe()
	o.awaitCopyByServe()

	o.run("down")
	o.run("up")
	o.startStorage()
	o.addDatabaseImages()
	o.atDesk("cp -rp ../vault ~/.restic\n" + o.blocks[4])
	o.expectData("count '> 0'", 3)
	o.expect("curl -sS https://shop.example/uploads/3", "3")

	if said := o.atDesk(o.blocks[5]); !strings.Contains(said, "db.shop.pgdump: OK") {
		t.Errorf("restic alone: got %s, want the dump", said)
	}
}

func (o offsiteSite) awaitCopyByServe() {
	log := o.run("in", "server", "bash", "-c", `cd /srv/serve
timeout 600 sh -c 'until ls ringside-backups/*/COPIED; do sleep 1; done' >/dev/null 2>&1; ls ringside-backups/*/VERIFIED ringside-backups/*/COPIED; cat log`)
	o.Log(log)

	password := o.shell("cat ../vault/password")
	if strings.Contains(log, "No such file") || strings.Contains(log, offsiteKey) || strings.Contains(log, password) {
		o.Fatal("want a verified and copied backup, and no secret in the log")
	}
}
