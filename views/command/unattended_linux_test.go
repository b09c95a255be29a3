package command

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
)

// unattendedServer is web1 of .ci/week/site. ntfy and the mail server run at the desk, and there is no route out.
type unattendedServer struct {
	*testing.T
	script, dir string
	read        int // messages
}

const (
	deskNtfy     = "http://10.51.0.1:2586"
	ntfyTopic    = deskNtfy + "/topic7f3a"
	heartbeatURL = deskNtfy + "/beats/trigger"
)

func (s *unattendedServer) command(verb string, args ...string) *exec.Cmd {
	return exec.Command(s.script, append([]string{verb, s.dir}, args...)...)
}

func (s *unattendedServer) run(verb string, args ...string) string {
	s.Helper()
	out, err := s.command(verb, args...).CombinedOutput()
	if err != nil {
		s.Fatalf("%s %q: %v\n%s", verb, args, err, out)
	}
	return string(out)
}

func (s *unattendedServer) atDesk(script string) string { return s.run("desk", "bash", "-ec", script) }
func (s *unattendedServer) asRoot(script string) string {
	return s.run("in", "web1", "bash", "-ec", script)
}

func (s *unattendedServer) startAtDesk(line string) {
	daemon := s.command("desk", "bash", "-c", "exec "+line)
	if err := daemon.Start(); err != nil {
		s.Fatal(err)
	}
	s.Cleanup(func() {
		_ = daemon.Process.Kill()
		_ = daemon.Wait()
	})
}

func (s *unattendedServer) startReceivers(ntfy string) {
	s.atDesk("openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=mail -addext subjectAltName=IP:10.51.0.1 -keyout mail.key -out ../web1/root/etc/mail.pem; echo {} >ntfy.yml")
	s.startAtDesk(ntfy + " serve --config ntfy.yml --listen-http 10.51.0.1:2586 --visitor-request-limit-exempt-hosts 10.51.0.1")
	s.startAtDesk("/usr/bin/python3 -m aiosmtpd -n -l 10.51.0.1:587 --tlscert ../web1/root/etc/mail.pem --tlskey mail.key -c aiosmtpd.handlers.Mailbox mail")
	s.atDesk("curl -sS --retry 60 --retry-delay 1 --retry-all-errors " + deskNtfy + "/v1/health; timeout 60 bash -c 'until : </dev/tcp/10.51.0.1/587; do sleep 1; done'")
}

// installPackage uses /opt, since the host's /usr is read-only. The first boot counts as long ago.
func (s *unattendedServer) installPackage() {
	self, _ := os.Executable()
	unit, _ := filepath.Abs("../../scripts/ringside.service")
	s.atDesk(fmt.Sprintf("cd ../web1/root; install %q opt/test; sed s,/usr/bin/,/opt/, %q >etc/systemd/system/ringside.service", self, unit))
	s.asRoot(`printf '#!/bin/sh\nRINGSIDE_TEST_MAIN=1 exec /opt/test "$@"\n' >/opt/ringside; chmod +x /opt/ringside
systemctl disable --now mirror.timer rotate.timer old-backup.service; systemctl reset-failed
printf '[Manager]\nDefaultEnvironment=RINGSIDE_BOOT_WAIT=5m\n' >/etc/systemd/system.conf
systemctl set-environment RINGSIDE_BOOT_WAIT=0s`)
}

// copyConfiguration follows the guide at the desk, and returns its commands for the server.
func (s *unattendedServer) copyConfiguration() (onServer string) {
	page, err := os.ReadFile("../../docs/guides/leave-it-running.md")
	if err != nil {
		s.Fatal(err)
	}
	guide := strings.NewReplacer(
		"ops@server", "ops@web1",
		"notify:\n", "notify:\n  - {name: mail, type: email, url: 'smtp://10.51.0.1', ca: /etc/mail.pem, from: a@web1.test, to: b@desk.test}\n",
	).Replace(string(page))
	guide, _, _ = strings.Cut(guide, "## When a message arrives")

	blocks := listCodeBlocks(guide)
	s.atDesk(`cat >ringside.yaml <<'END'
hosts: [{name: web1, ssh: {address: web1, user: ops, watch: true}}]
engines: [{name: web1, host: web1, address: "ssh://ops@web1"}]
builds: [{name: shop, compose: shop/compose.yaml, service: web, engine: web1, repository: localhost/shop}]
endpoints: [{name: shop, url: "http://10.51.0.11/"}]
` + strings.ReplaceAll(blocks[0], "type:", "only_critical: true, type:") + "END\n" + blocks[1]) // the test machine's load may be a warning
	return strings.TrimSpace(strings.Join(blocks[2:], ""))
}

// followGuide answers each question at a terminal, once it has been asked.
func (s *unattendedServer) followGuide() {
	onServer := strings.ReplaceAll(s.copyConfiguration(), "ringside serve", "/opt/ringside serve")
	said := s.asRoot(`cd ~ops; touch said
answer() { timeout 120 sh -c 'until grep -qF "$0" said; do sleep 0.2; done; sleep 1' "$1"; echo "$2"; }
{ answer '"heartbeat"' ` + heartbeatURL + `; answer '"phone"' ` + ntfyTopic + `; answer 'press enter' ''; } | script -qefc '` + onServer + `' /dev/null >said || { cat said; false; }
cat said`)

	s.Log(said)
	if strings.Contains(said, "topic7f3a") || strings.Contains(said, "has failed") {
		s.Error("want no secret on the screen, and no failed check")
	}
}

func listCodeBlocks(page string) (blocks []string) {
	for _, m := range regexp.MustCompile("(?s)```\\w+\n(.*?)```").FindAllStringSubmatch(page, -1) {
		blocks = append(blocks, m[1])
	}
	return blocks
}

func (s *unattendedServer) poll(topic string) (messages []string) {
	for line := range strings.Lines(s.atDesk("curl -fsS '" + topic + "/json?poll=1'")) {
		var m struct{ Title, Message string }
		if err := json.Unmarshal([]byte(line), &m); err != nil {
			s.Fatal(err)
		}
		messages = append(messages, m.Title+"\n"+m.Message)
	}
	return messages
}

func (s *unattendedServer) await(what string, isDone func() bool) {
	s.Helper()
	began := time.Now()
	for ; !isDone(); time.Sleep(3 * time.Second) {
		if time.Since(began) > 5*time.Minute {
			s.Fatalf("gave up on %s\n%s", what, s.asRoot("journalctl -u ringside"))
		}
	}
	s.Logf("%s: after %.0f s", what, time.Since(began).Seconds())
}

// expectMessages compares the beginnings of those since the last call.
func (s *unattendedServer) expectMessages(want ...string) {
	s.Helper()
	s.await(fmt.Sprint(want), func() bool {
		mails, _ := os.ReadDir(filepath.Join(s.dir, "desk/mail/new"))
		return min(len(s.poll(ntfyTopic)), len(mails)) >= s.read+len(want)
	})

	got := s.poll(ntfyTopic)[s.read:]
	if !slices.EqualFunc(got, want, strings.HasPrefix) {
		s.Fatalf("the phone got %q, want %q", got, want)
	}
	s.Log(got)
	s.read += len(got)
}

func (s *unattendedServer) awaitHeartbeats(count int) {
	want := len(s.poll(deskNtfy+"/beats")) + count
	s.await("heartbeats", func() bool { return len(s.poll(deskNtfy+"/beats")) >= want })
}

func startUnattendedServer(t *testing.T) *unattendedServer {
	needsAllTests(t)
	ntfy := os.Getenv("RINGSIDE_TEST_NTFY")
	if ntfy == "" {
		t.Skip("needs root, systemd, ntfy and aiosmtpd: run .ci/run unattended")
	}

	script, _ := filepath.Abs("../../.ci/week/site")
	s := &unattendedServer{T: t, script: script, dir: filepath.Join(t.TempDir(), "site")}
	t.Cleanup(func() { s.run("down") })
	s.run("one", "web1")
	s.startReceivers(ntfy)
	return s
}

func TestRealUnattendedServer(t *testing.T) {
	s := startUnattendedServer(t)
	s.installPackage()

	s.followGuide()
	s.expectMessages("[test]")
	s.awaitHeartbeats(1)

	s.asRoot("systemctl stop app")
	s.expectMessages("[critical] shop:")
	s.asRoot("systemctl start app")
	s.expectMessages("[resolved] shop:")

	// After this reboot, the site stays down for longer than an alert takes.
	s.asRoot("sed -i '1i sleep 200' /etc/app.conf; systemctl stop ringside; systemd-run --on-active=1 --timer-property=AccuracySec=1 systemctl reboot")
	s.awaitHeartbeats(2)
	s.expectMessages()

	if log := s.asRoot("journalctl -u ringside"); strings.Contains(log, "topic7f3a") || !strings.Contains(log, "has just booted") {
		t.Errorf("want the boot and no secret in the log:\n%s", log)
	}
}

// serveElsewhere starts a serve that shares only ringside.yaml with the desk. It ends with the rig.
func (b bareServers) serveElsewhere() {
	b.shell(`set -e; mkdir -p ../serve/shared; cp ringside.yaml ../serve; cd ../serve; touch messages
echo 'environment: production
notify: {name: file, type: command, command: "cat >>messages; echo END >>messages", only_critical: true}' >>ringside.yaml
export XDG_STATE_HOME=$PWD RINGSIDE_SHARED=$PWD/shared
ringside check --serve --read-timeout 1m
setsid -f ringside serve >log 2>&1 </dev/null
timeout 120 sh -c 'until curl -s 127.0.0.1:9793/metrics | grep -q "^ringside_endpoint_up.* 1"; do sleep 1; done'`)
}

func TestRealSiteReportsAKilledDeploy(t *testing.T) {
	needsAllTests(t)
	t.Parallel()
	b := startShape(t, "gitea")
	b.initShape("")
	b.shell(deployInPlace)
	b.serveElsewhere()

	b.setVersion(2)
	b.shell(deployInPlace + ` >../deploy.log 2>&1 &
while kill -0 $! && curl -kfs -m 30 https://shop.example/; do sleep 0.1; done; kill -9 $!`)

	// A second message could follow a minute after the first.
	got := b.shell(`cd ../serve; timeout 600 sh -c 'until [ -s messages ]; do sleep 1; done'; sleep 75; cat messages`)
	t.Log(got)
	if !strings.HasPrefix(got, "[critical] shop") || strings.Count(got, "END") != 1 {
		t.Errorf("want one message about shop; serve said:\n%s", b.shell("cat ../serve/log"))
	}
}
