package ssh

import (
	"context"
	"flag"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"ringside/backends/base/retry"
	"ringside/backends/ssh/sshtest"
)

var (
	roundTrip = flag.Duration("round-trip", 150*time.Millisecond, "the delay of BenchmarkDistance")
	viaJump   = flag.Bool("jump", false, "BenchmarkDistance goes through a jump host")
	others    = flag.Int("containers", 30, "how many other containers BenchmarkDistance creates")
	binary    = flag.String("binary", "", "the ringside that BenchmarkDistance measures")
	atDesk    = flag.String("at-desk", "", "internal: this process is in the namespaces of the .ci/server in this directory")
)

// BenchmarkDistance takes a bare server of .ci/server through its first deploys, behind a delaying
// relay. It prints the sequential round trips and logins of each command, and those of docker.
func BenchmarkDistance(b *testing.B) {
	if *binary == "" || os.Getuid() != 0 {
		b.Skip("needs -binary, root and what .ci/server lists")
	}
	if *atDesk != "" {
		measureAtDesk(b)
		return
	}

	rig := filepath.Join(b.TempDir(), "rig")
	server := func(verb string, args ...string) {
		cmd := exec.Command("../../.ci/server", append([]string{verb, rig}, args...)...)
		cmd.Stdout, cmd.Stderr = os.Stdout, os.Stderr
		if err := cmd.Run(); err != nil {
			b.Fatalf(".ci/server %s: %v", verb, err)
		}
	}
	server("up")
	defer server("down")
	server("in", "server", "sh", "-ec", `for n in $(seq "$0"); do docker create --name "other$n" --network none --stop-signal KILL busybox sleep 9999; done >/dev/null
docker start other1 >/dev/null`, fmt.Sprint(*others))
	server("desk", append(slices.Clone(os.Args), "-at-desk", rig)...)
}

// desk runs commands whose SSH goes through a relay.
type desk struct {
	*testing.B
	dir   string
	relay *sshtest.Relay
}

func measureAtDesk(b *testing.B) {
	const server = "10.59.0.11"

	d := desk{b, filepath.Join(b.TempDir(), "shop"), sshtest.StartRelay(b, server+":2222")}
	os.Mkdir(d.dir, 0o755)
	d.run(fmt.Sprintf(`iptables -t nat -A OUTPUT -p tcp -d %s --dport 22 -j REDIRECT --to-ports %d
iptables -t nat -A OUTPUT -p tcp -d %[1]s --dport 2222 -j DNAT --to %[1]s:22`, server, d.relay.Port))
	if *viaJump {
		d.run(`printf 'Host server\n ProxyJump ops@` + server + `\n' >>/etc/ssh/ssh_config`)
	}
	d.run(`printf 'FROM busybox\nCOPY index.html /www/\nCMD ["httpd", "-f", "-p", "8000", "-h", "/www"]\n' >Dockerfile
echo 'services:
  web: {build: ., ports: ["8000:8000"], restart: unless-stopped, stop_signal: SIGKILL}
  worker: {build: ., command: sleep 9999, restart: unless-stopped, stop_signal: SIGKILL}' >compose.yaml
echo one >index.html`)

	d.relay.SetRoundTrip(*roundTrip)
	d.measure("ringside init --host ops@server --domain shop.example --role worker=worker", "")
	d.run(`printf '    %s: 1s\n' verify drain >>ringside.yaml`) // they begin once users have moved
	d.run(`echo '    stop_old: false' >>ringside.yaml`)         // the budget is for a rollback to a running release
	d.measure("ringside deploy shop --swap --start-missing --yes", "one")
	d.run("echo two >index.html")
	d.measure("ringside deploy shop --swap --yes", "two")
	d.measure("ringside rollback shop --yes", "one")

	for _, line := range []string{"ringside check", "ringside status",
		"ringside containers list", "docker -H ssh://ops@server ps --all",
		"ringside containers logs other1", "docker -H ssh://ops@server logs other1",
		"ringside containers restart other1 --yes --reason test", "docker -H ssh://ops@server restart other1",
	} {
		d.measure(line, "")
	}

	// These neighbours know the address of app, so its restart has the step that a proxy needs.
	d.run(`ssh ops@server 'docker network create --subnet 10.60.0.0/24 shared
for name in app $(seq -f neighbour%g 20); do docker run -d --name $name --network shared -e APP_HOST=10.60.0.2 --stop-signal KILL busybox sleep 9999; done'`)
	d.measure("ringside containers restart app --yes --reason test", "")
}

func (d desk) run(script string) {
	cmd := exec.Command("sh", "-ec", `ringside() { "$0" "$@"; }; `+script, *binary)
	cmd.Dir = d.dir
	if out, err := cmd.CombinedOutput(); err != nil {
		d.Errorf("%s: %v\n%s", script, err, out)
	}
}

// measure counts until the command ends or, if users are to get a page, until its last change of
// Traefik's file reaches the server. Later requests only confirm the switch, and a busy server gets
// more of them.
func (d desk) measure(line, page string) {
	before, logins := d.relay.Trips(), d.relay.Connections.Load()
	running, ended := context.WithCancel(d.Context())
	go func() {
		defer ended()
		d.run(line)
	}()

	routes, switchedAt := readRoutes(), before
	for retry.Sleep(running, 10*time.Millisecond) == nil {
		if now := readRoutes(); now != routes {
			routes, switchedAt = now, d.relay.TripsBegun()
		}
	}

	trips := d.relay.Trips() - before
	if page != "" {
		trips = switchedAt - before
	}
	if page != "" && fetchPage() != page {
		d.Fatalf("after %s: users get %q, want %q", line, fetchPage(), page)
	}
	fmt.Printf("%4d trips %2d logins  %s\n", trips, d.relay.Connections.Load()-logins, line)
}

// readRoutes returns Traefik's file from the server's disk, or "" before the first deploy.
func readRoutes() string {
	text, _ := os.ReadFile(filepath.Join(*atDesk, "server/home/ops/ringside-traefik/shop.yaml"))
	return string(text)
}

func fetchPage() string {
	res, err := (&http.Client{Timeout: 5 * time.Second}).Get("https://shop.example")
	if err != nil {
		return err.Error()
	}
	defer res.Body.Close()
	page, _ := io.ReadAll(res.Body)
	return strings.TrimSpace(string(page))
}
