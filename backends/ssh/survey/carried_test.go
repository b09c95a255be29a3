package survey

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"ringside/backends/fleet"
)

const livedIn = `services
Id=nginx.service
ActiveState=active
SubState=running

Id=backup.service
ActiveState=active
SubState=running
TriggeredBy=backup.timer

Id=user@1000.service
ActiveState=active
SubState=running

Id=queue.service
ActiveState=active
SubState=running
carries:ports
Netid State Recv-Q Send-Q Local Address:Port Peer Address:Port
tcp LISTEN 0 511 0.0.0.0:80 0.0.0.0:* ino:1 cgroup:/system.slice/nginx.service <->
tcp LISTEN 0 511 [::]:80 [::]:* ino:2 cgroup:/system.slice/nginx.service <->
tcp LISTEN 0 511 *:873 *:* ino:3 cgroup:/system.slice/backup.service <->
tcp LISTEN 0 511 127.0.0.1:6010 0.0.0.0:* ino:4 cgroup:/user.slice/user-1000.slice/session-4.scope <->
udp UNCONN 0 0 0.0.0.0:51234 0.0.0.0:* ino:5 cgroup:/system.slice/queue.service <->
carries:addresses
1: lo inet 127.0.0.1/8 scope host lo
2: eth0 inet 192.0.2.7/24 scope global eth0
2: eth0 inet6 fe80::1/64 scope link
3: docker0 inet 172.17.0.1/16 scope global docker0
carries:containers
carries:unread`

func TestNoiseIsNotCarried(t *testing.T) {
	c := parseCarried(livedIn, values{"proc/mounts": {
		"/dev/sda1 / ext4 rw 0 0", `nas:/x /srv/old\040files nfs ro,hard 0 0`, "tmpfs /run/user/1000 tmpfs rw 0 0",
		"overlay /data/x/merged overlay rw 0 0", "auto.home /home autofs rw 0 0", "nas:/a /home/a nfs rw 0 0",
	}})

	got := fmt.Sprint(c.Daemons(), c.LastingPorts(), c.Addresses, c.Mounts, c.Containers)
	if want := "[nginx queue] [80] [192.0.2.7] [{/ ext4 false} {/srv/old files nfs true}] {[] false true}"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func FuzzCarried(f *testing.F) {
	f.Add(livedIn)
	f.Add("services\nId=\x1b[2J.service\nActiveState=active")
	f.Fuzz(func(t *testing.T, out string) {
		c := parseCarried(out, fields(out))
		if got := fmt.Sprint(c.Daemons(), c.Addresses, c.Mounts, c.Busiest); strings.Contains(got, "\x1b") {
			t.Errorf("got an escape in %q", got)
		}
	})
}

func TestOnlyALaterFailureIsAProblem(t *testing.T) {
	path, h := filepath.Join(t.TempDir(), "seen.json"), fleet.Host{Name: "web1", SSH: &fleet.SSH{}}
	var got []string
	for _, state := range []string{"failed", "failed", "active", "failed"} {
		m := &memory{path: path} // each reading is another process
		c := parseCarried("services\nId=app.service\nActiveState="+state, nil)
		m.learn(h, "", &c)
		m.save()
		for _, f := range c.Services.Items[0].findings(h) {
			got = append(got, f.Level.String())
		}
	}

	if want := "[note note critical]"; fmt.Sprint(got) != want {
		t.Errorf("got %v, want %s", got, want)
	}
}

func TestADaemonThatHasJustDiedIsAProblemAtFirstSight(t *testing.T) {
	const day = 24 * time.Hour
	for _, c := range []struct {
		started, ended time.Duration
		want           Level
	}{{time.Minute, 9*day + time.Hour, Critical}, {time.Minute, day, Note}, {0, 10 * day, Note}, {10*day - time.Second, 10 * day, Note}} {
		var seen Carried
		seen.Services.Known = true
		seen.Services.Items = parseServices(fmt.Sprintf("Id=app.service\nActiveState=failed\nActiveEnterTimestampMonotonic=%d\nStateChangeTimestampMonotonic=%d",
			c.started.Microseconds(), c.ended.Microseconds()), bootClock{now: 10 * day})

		h := fleet.Host{Name: "web1", SSH: &fleet.SSH{}}
		(&memory{}).learn(h, "", &seen)
		if got := seen.Services.Items[0].findings(h)[0].Level; got != c.want {
			t.Errorf("up from %v to %v: got %v, want %v", c.started, c.ended, got, c.want)
		}
	}
}

func TestOnlyKnownTestsAreRun(t *testing.T) {
	for lines, want := range map[string]string{
		"ExecStartPre=/usr/sbin/nginx -t -q -g 'daemon on;'":  "nginx",
		"ExecReload=/usr/sbin/haproxy -Ws -f $CONFIG -c -q":   "haproxy",
		"ExecStartPre=/usr/sbin/named-checkconf":              "named-checkconf",
		"ExecStartPre=/opt/app -t\nExecStart=/opt/app":        "app",
		"ExecStartPre=/usr/sbin/nginx -t\nExecStartPre=":      "",
		"ExecStart=/usr/sbin/php-fpm8.2 --nodaemonize":        "php-fpm8.2",
		"ExecStart=/usr/sbin/apachectl start":                 "apachectl",
		"ExecStart=/usr/sbin/apachectl stop":                  "",
		"ExecStartPre=-/usr/sbin/nginx -t":                    "",
		"ExecStartPre=/usr/bin/docker stop -t 5 app":          "",
		"ExecStartPre=/bin/sh -c 'rm /run/x; app --check -v'": "",
	} {
		if got, _ := parseUnitFile("[Service]\n"+lines, "app").testArguments(); got != want {
			t.Errorf("%s: got %q, want %q", lines, got, want)
		}
	}
}
