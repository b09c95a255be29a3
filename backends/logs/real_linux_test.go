package logs

import (
	"bufio"
	"bytes"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"ringside/backends/docker"
	"ringside/backends/fleet"
)

// runDaemons runs a script in the test's folder, in namespaces of its own and in Tokyo's zone. What it has started
// lives until the test ends.
func (h testHost) runDaemons(script string, programs ...string) {
	const before = `export TZ=JST-9; cd "$1"; mount -t tmpfs none /run; ip link set lo up
await() { timeout 120 sh -c "until $1; do sleep 0.1; done" >/dev/null 2>&1; }
`
	if os.Getenv("RINGSIDE_TEST_ALL") != "1" || os.Getuid() != 0 {
		h.Skip("needs root, and RINGSIDE_TEST_ALL=1")
	}
	for _, program := range append(programs, "ip", "unshare") {
		if _, err := exec.LookPath(program); err != nil {
			h.Skip("needs " + program)
		}
	}
	h.farm.Script("web1", "date", `TZ=JST-9 exec /bin/date "$@"`)
	h.farm.Script("web1", "cat", "exit 1") // so that the zone is not this machine's

	var complaints bytes.Buffer
	cmd := exec.Command("unshare", "-mnpf", "--mount-proc", "--kill-child", "sh", "-ec", before+"{\n"+script+"\n} >&2 </dev/null; echo ready; read -r _", "sh", h.dir)
	cmd.Stderr = &complaints
	in, _ := cmd.StdinPipe()
	out, _ := cmd.StdoutPipe()
	if err := cmd.Start(); err != nil {
		h.Fatal(err)
	}
	stop := func() { in.Close(); cmd.Wait() }
	if _, err := bufio.NewReader(out).ReadString('\n'); err != nil {
		stop()
		h.Fatalf("the daemons have failed:\n%s", &complaints)
	}
	h.Cleanup(stop)
}

// seedMessages writes two files of messages, each with its own number. Some are over 16 KB, with a word across that boundary.
func (h testHost) seedMessages() {
	random, words := rand.New(rand.NewPCG(2, 7)), strings.Fields("timeout Timeout order=88 a.c abc ok")
	for part, name := range []string{"first", "second"} {
		var text strings.Builder
		for i := range 200 {
			pad := "pad"
			if i%40 == 0 {
				pad = strings.Repeat("x", 16<<10-4)
			}
			fmt.Fprintf(&text, "%s_%s_n%d_\n", pad, words[random.IntN(len(words))], 1000*part+i)
		}
		h.write(name, text.String(), time.Now())
	}
}

var messageNumber = regexp.MustCompile(`_n\d+_`)

// compareWith runs a command that prints the matching lines, given the options of grep as its arguments.
func (h testHost) compareWith(source Source, since time.Time, command string) {
	h.Helper()
	numbersOf := func(lines []string) (numbers []string) {
		for _, line := range lines {
			if number := messageNumber.FindString(line); number != "" {
				numbers = append(numbers, number)
			}
		}
		return slices.Sorted(slices.Values(numbers))
	}
	isShort := func(line string) bool { return len(line) < 8<<10 }

	for _, c := range []struct {
		Query
		grep []string
	}{
		{Query{Text: "timeout"}, []string{"-F", "timeout"}},
		{Query{Text: "TIMEOUT", IgnoresCase: true}, []string{"-Fi", "timeout"}},
		{Query{Text: "a.c"}, []string{"-F", "a.c"}},
		{Query{Text: `order=\d+|_abc`, IsRegexp: true}, []string{"-E", "order=[0-9]+|_abc"}},
	} {
		out, err := exec.Command("sh", append([]string{"-c", "cd " + h.dir + "; " + command, "sh"}, c.grep...)...).Output()
		if err != nil {
			h.Fatalf("%s: %v", command, err)
		}
		want := strings.Split(strings.TrimSpace(string(out)), "\n")
		c.Since, c.Until = since, time.Now().Add(time.Second)
		a := searchIn(h, c.Query, source)
		got := listTexts(a)

		if len(got) != len(want) || a.Gaps != nil {
			h.Errorf("%q: got %d lines and the gaps %v, want the %d of %s", c.Text, len(got), a.Gaps, len(want), command)
		}
		isLong := func(line string) bool { return !isShort(line) } // it is shown without its end, and so without its number
		if got, want := numbersOf(slices.DeleteFunc(got, isLong)), numbersOf(slices.DeleteFunc(want, isLong)); !slices.Equal(got, want) || want == nil {
			h.Errorf("%q: got the lines %v, want %v", c.Text, got, want)
		}
	}
}

const startRsyslog = `cat >rsyslog.conf <<END
global(maxMessageSize="64k" workDirectory="$PWD")
module(load="imuxsock" SysSock.Name="/run/log.sock")
module(load="imudp")
input(type="imudp" address="127.0.0.1" port="514")
template(name="byProgram" type="string" string="$PWD/%programname%.log")
action(type="omfile" dynaFile="byProgram" template="RSYSLOG_TraditionalFileFormat")
END
rsyslogd -n -f "$PWD/rsyslog.conf" -i /run/rsyslog.pid & rsyslog=$!
await '[ -S /run/log.sock ]'
`

func TestRealRsyslogAndNginxAgainstZgrep(t *testing.T) {
	t.Parallel()
	h := startHost(t)
	h.seedMessages()
	h.runDaemons(startRsyslog+`cat >nginx.conf <<END
daemon off; user root; pid /run/nginx.pid; error_log $PWD/error.log error; events {}
http { large_client_header_buffers 4 64k; access_log $PWD/access.log; server { listen 127.0.0.1:8080; root /run; location /x { return 200; } } }
END
mount -t tmpfs none /var/lib/nginx; nginx -e stderr -c "$PWD/nginx.conf" & nginx=$!
await 'curl -s --noproxy 127.0.0.1 127.0.0.1:8080/begin'; logger -u /run/log.sock -t shop begin
sleep 2; date +%s >began; sleep 1
send() {
	logger -u /run/log.sock -S 60000 -t shop -f "$1"; logger -u /run/log.sock -t shop "end of $1"
	sed 's|.*|url = "http://127.0.0.1:8080/&"|' "$1" | curl -s --noproxy 127.0.0.1 -K - >/dev/null
	await "grep -qa 'end of $1' shop.log && [ \$(grep -ca _n access.log) = 200 ]"
}
send first
for log in shop access error; do mv $log.log $log.log.1; done
head -c 300 /dev/zero >shop.log
kill -HUP $rsyslog; kill -USR1 $nginx; await '[ -e access.log ]'; sleep 2; gzip shop.log.1 error.log.1
send second`, "rsyslogd", "nginx", "curl", "logger", "zgrep")

	var began int64
	text, _ := os.ReadFile(filepath.Join(h.dir, "began"))
	fmt.Sscan(string(text), &began)
	h.compareWith(h.files(), time.Unix(began, 0), `zgrep -ah "$@" shop.log* access.log* error.log*`)
}

func TestRealJournaldAgainstJournalctl(t *testing.T) {
	t.Parallel()
	h := startHost(t)
	h.seedMessages()
	journalctl := h.useJournald("", `log begin; sleep 2; log -S 60000 -t shop -f "$1/first"; journalctl --rotate || kill -USR2 $!; log -S 60000 -t shop -f "$1/second"`)
	h.compareWith(Host{Shell: h.shell, onlyJournal: true}, readSecondEntry(t, journalctl), journalctl+` -q -a -o cat | grep -a "$@"`)
}

// readSecondEntry returns a time just after the entry "begin", so that the journal covers what follows.
func readSecondEntry(t *testing.T, journalctl string) time.Time {
	out, err := exec.Command(journalctl, "-q", "-o", "short-unix", "MESSAGE=begin").Output()
	var seconds float64
	if _, unread := fmt.Sscan(string(out), &seconds); err != nil || unread != nil {
		t.Fatalf("got %q and %v, want the first entry", out, err)
	}
	return time.Unix(int64(seconds)+1, 0)
}

// startDocker leaves an engine at $PWD/sock, and a function that runs a script in a container.
const startDocker = `mount -t tmpfs none /etc/docker; mkdir data; mount -t tmpfs none data; export DOCKER_HOST=unix://$PWD/sock
dockerd -H "$DOCKER_HOST" --data-root "$PWD/data" --storage-driver vfs --bridge none --iptables=false >dockerd.out 2>&1 &
await 'docker info'
tar -ch "$(command -v busybox)" $(ldd "$(command -v busybox)" | grep -o '/[^ ]*') | docker import - seed
run() { # NAME OPTIONS SCRIPT
	docker run --name "$1" --network none $2 -v "$PWD:/seed" seed "$(command -v busybox)" sh -c "$3" >/dev/null
}
`

func TestRealDockerSaysWhatItMayHaveLost(t *testing.T) {
	t.Parallel()
	h, began := startHost(t), time.Now()
	h.runDaemons(startDocker+`lines() { echo "busybox yes '$2' | busybox head -n $1"; }
run burst '--log-opt max-size=20k' "$(lines 2100 0123456789)"
run rotated '--log-opt max-size=20k --log-opt max-file=3' "$(lines 450 0123456789)"
run escaped '--log-opt max-size=20k --log-opt max-file=3' "$(lines 700 '<<<<<<<<<<')"
run local '--log-driver local --log-opt max-size=20k --log-opt max-file=3' "$(lines 800 0123456789)"
run quiet '--log-opt max-size=10m' 'busybox seq 500'
run removed --rm 'echo ready'`, "dockerd", "docker", "busybox")

	e := docker.New(fleet.Engine{Name: "one", Address: "unix://" + h.dir + "/sock"})
	defer e.Close()
	for name, written := range map[string]int{"burst": 2100, "rotated": 450, "escaped": 700, "local": 800, "quiet": 500} {
		c, err := e.Get(t.Context(), name)
		if err != nil {
			t.Fatal(err)
		}
		a := searchIn(t, Query{Since: began, Until: time.Now()}, Container{Title: name, Engine: e, Container: c})
		if hasLost := a.Matches < written; hasLost != (a.Gaps != nil) {
			t.Errorf("%s: got %d of %d lines and the gaps %v, want a gap only for a loss", name, a.Matches, written, a.Gaps)
		}
	}

	removals, _, err := e.ListRemovals(t.Context(), began, time.Now())
	if err != nil || len(removals) != 1 || removals[0].Container.Name != "removed" {
		t.Errorf("got the removals %v and %v, want one", removals, err)
	}
}

func TestRealDockerAgainstItsClient(t *testing.T) {
	t.Parallel()
	h, began := startHost(t), time.Now()
	h.seedMessages()
	h.runDaemons(startDocker+`run shop '--log-opt max-size=60k --log-opt max-file=20' 'busybox cat /seed/first /seed/second'`, "dockerd", "docker", "busybox")

	e := docker.New(fleet.Engine{Name: "one", Address: "unix://" + h.dir + "/sock"})
	defer e.Close()
	c, err := e.Get(t.Context(), "shop")
	if err != nil {
		t.Fatal(err)
	}
	h.compareWith(Container{Title: "shop", Engine: e, Container: c}, began, `docker -H unix://$PWD/sock logs shop | grep -a "$@"`)
}

func TestRealSwiftTransaction(t *testing.T) {
	t.Parallel()
	h := startHost(t)
	h.runDaemons(startRsyslog+`mount -t tmpfs none /etc/swift; mkdir -p /run/node/d1 /run/node/d2 /run/node/d3
printf '[swift-hash]\nswift_hash_path_suffix = test\n' >/etc/swift/swift.conf
/usr/bin/python3 - <<END
from swift.common.ring import RingBuilder
for port, kind in enumerate(("object", "container", "account"), 6200):
    ring = RingBuilder(4, 3, 1)
    for n in (1, 2, 3):
        ring.add_dev(dict(region=1, zone=n, ip="127.0.0.1", port=port, device=f"d{n}", weight=1))
    ring.rebalance()
    ring.get_ring().save(f"/etc/swift/{kind}.ring.gz")
END
serve() { # KIND PORT FILTER
	printf '%s\n' '[DEFAULT]' 'bind_ip = 127.0.0.1' "bind_port = $2" 'user = root' 'workers = 0' 'devices = /run/node' 'mount_check = false' \
		'log_address = /run/log.sock' 'conn_timeout = 60' 'node_timeout = 60' 'container_update_timeout = 60' \
		'[pipeline:main]' "pipeline = $3 $1-server" "[app:$1-server]" "use = egg:swift#$1" 'account_autocreate = true' \
		'[filter:proxy-logging]' 'use = egg:swift#proxy_logging' 'access_log_udp_host = 127.0.0.1' >"/etc/swift/$1.conf"
	"swift-$1-server" "/etc/swift/$1.conf" &
}
serve object 6200; serve container 6201; serve account 6202; serve proxy 8080 proxy-logging
for port in 6200 6201 6202 8080; do await "curl -s --noproxy 127.0.0.1 127.0.0.1:$port"; done
ask() { curl -fsS --noproxy 127.0.0.1 "$@"; }
ask -X PUT 127.0.0.1:8080/v1/AUTH_shop/live
ask -X PUT -d meow -D - '127.0.0.1:8080/v1/AUTH_shop/live/sommer%20%C3%BC.jpg' | sed -n 's/^X-Trans-Id: \(tx[0-9a-f-]*\).*/\1/ip' >id
ask '127.0.0.1:8080/v1/AUTH_shop/live/sommer%20%C3%BC.jpg'
await 'grep -q "GET /v1/AUTH_shop/live/sommer" proxy-server.log && [ $(grep -cFf id object-server.log) -ge 3 ]'`, "rsyslogd", "swift-proxy-server", "swift-object-server", "curl")

	pasted, _ := os.ReadFile(filepath.Join(h.dir, "id"))
	q := Query{Text: strings.TrimSpace(string(pasted))}
	var isID bool
	if q.Since, q.Until, isID = TransactionRange(q.Text); !isID {
		t.Fatalf("%q is not taken for a transaction ID", q.Text)
	}
	a := searchIn(t, q, h.files())

	out, _ := exec.Command("sh", "-c", `cd "$1"; zgrep -ahFf id *.log`, "sh", h.dir).Output()
	want := slices.Sorted(slices.Values(strings.Split(strings.TrimSpace(string(out)), "\n")))
	if got := slices.Sorted(slices.Values(listTexts(a))); len(got) != len(want) || len(want) < 7 || a.Gaps != nil {
		t.Errorf("got %q and the gaps %v, want %q", got, a.Gaps, want)
	}
	story := regexp.MustCompile(`^The client got 201 for PUT /v1/AUTH_shop/live/sommer ü.jpg after [\d.]+ s, from web1. Disks: web1/d1 201, web1/d2 201, web1/d3 201.$`)
	if got := strings.Join(DescribeTransaction(a), " "); !story.MatchString(got) {
		t.Errorf("got %q, want %s, from\n%s", got, story, out)
	}
}
