//go:build linux

package stored

import (
	"strings"

	"ringside/backends/ssh/sshtest"
)

// drainedRestart is killed while server2 is out of its pool. The lab's hosts would not do, since they
// see every HAProxy of this machine.
var drainedRestart = killed{
	kind:     "units.restart",
	variant:  "drained",
	older:    []string{"0.8"},
	shape:    balancedServers,
	line:     "units restart server2/d",
	at:       "restart d",
	killWhen: poolHas("DRAIN"),
	left:     drainSecondServer,
	done:     isRestartedAndBack,
	undone:   poolHas("UP"),
	final:    true,
}

const balancedFleet = `environment: development
hosts:
  - {name: server, ssh: {address: server, user: root}, ip: 10.59.0.11, drain: true}
  - {name: server2, ssh: {address: server2, user: root}, ip: 10.59.0.12}
units: [{name: d, hosts: "server,server2", pid_file: /run/d.pid, settle: 10ms}]
`

// hideEarlierJobs is needed because the servers share root's home with this machine. The recorded run always
// has the same ID, so it would take the job of an earlier test for its own.
const hideEarlierJobs = `mkdir -p -m 700 /root/.ringside
mount -t tmpfs -o mode=700 jobs /root/.ringside
`

// startDaemon gives a server the unit d, which serves a page.
const startDaemon = `mkdir -p /etc/ringside /run/www
echo environment=development >/etc/ringside/marker
echo shop >/run/www/index.html
cat >/etc/init.d/d <<'SH'
#!/bin/sh
case $1 in
status) [ -e /run/d.pid ] || exit 3 ;;
start) [ -e /run/d.pid ] || { setsid busybox httpd -f -p 8000 -h /run/www </dev/null >/dev/null 2>&1 & echo $! >/run/d.pid; } ;;
stop) [ ! -e /run/d.pid ] || { p=$(cat /run/d.pid); kill $p; while kill -0 $p 2>/dev/null; do sleep 0.1; done; rm /run/d.pid; } ;;
restart) "$0" stop; "$0" start ;;
esac
echo "$1" >>/run/d.log
SH
chmod +x /etc/init.d/d
/etc/init.d/d start
`

const startBalancer = `cat >/run/haproxy.cfg <<CFG
global
  maxconn 50
  stats socket /run/haproxy.sock level admin
defaults
  mode http
  timeout connect 5s
  timeout client 5s
  timeout server 5s
listen shop
  bind :80
  server web1 10.59.0.11:8000 check inter 200ms fall 100
  server web2 10.59.0.12:8000 check inter 200ms fall 100
CFG
/usr/sbin/haproxy -D -f /run/haproxy.cfg >/dev/null 2>&1
`

// balancedServers has d on server and server2, behind the HAProxy of server.
func balancedServers(w *world) {
	w.startServers(2)
	w.write(initFile, balancedFleet)
	for _, server := range []string{"server", "server2"} {
		w.rig("server", "in", server, "sh", "-ec", hideEarlierJobs+startDaemon)
	}
	w.onServer(startBalancer)
	sshtest.Until(w.t, "a checked server", func() bool { return strings.Count(w.tellBalancer("show stat -1 4 -1"), "L4OK") == 2 })
}

func (w *world) tellBalancer(command string) string {
	const client = `$s = IO::Socket::UNIX->new("/run/haproxy.sock") or die; print $s "@ARGV\n"; print <$s>`
	return w.rig("server", "in", "server", "perl", "-MIO::Socket", "-e", client, command)
}

// poolHas reports whether HAProxy shows a status for server2, and has server in service.
func poolHas(status string) func(*world) bool {
	const statusColumn = 17

	return func(w *world) bool {
		statuses := map[string]string{}
		for line := range strings.Lines(w.tellBalancer("show stat -1 4 -1")) {
			cells := strings.Split(line, ",")
			statuses[cells[1]], _, _ = strings.Cut(cells[statusColumn], " ") // "UP 99/100" after a failed check
		}
		return statuses["web1"] == "UP" && statuses["web2"] == status
	}
}

// drainSecondServer also resets its count of visitors, since a higher one means that somebody has put it back.
func drainSecondServer(w *world) {
	w.tellBalancer("set server shop/web2 state drain; clear counters all")
}

func isRestartedAndBack(w *world) bool {
	return strings.Contains(w.rig("server", "in", "server2", "cat", "/run/d.log"), "restart") && poolHas("UP")(w)
}
