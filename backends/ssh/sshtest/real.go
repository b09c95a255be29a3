package sshtest

import (
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"

	"ringside/backends/fleet"
)

// Rig gives access to the hosts started by .ci/hosts. Packages are tested in parallel, so
// each has its own hosts: h001 and h002 for package ssh, h003 for package traffic, h004 for
// package survey, h005 and h006 for package swap, and the rest for package command.
type Rig struct {
	Dir string
	t   testing.TB

	// ExpectsFailedLogins must be set by a test that causes one.
	ExpectsFailedLogins bool
	watched             sync.Map // the hosts whose logs are checked
}

// Real returns the rig, and skips the test if it is not up.
func Real(t testing.TB) *Rig {
	t.Helper()
	dir := os.Getenv("RINGSIDE_TEST_HOSTS")
	if dir == "" && os.Getenv("RINGSIDE_REQUIRE_HOSTS") != "" {
		t.Fatal("RINGSIDE_REQUIRE_HOSTS is set, but the hosts are not up")
	}
	if dir == "" {
		t.Skip("needs real hosts: .ci/hosts up DIR; . DIR/env")
	}
	return &Rig{Dir: dir, t: t}
}

// Systemd is like Real, for a test that needs the hosts s001 to s006, which boot systemd:
//
//	rig := sshtest.Systemd(t)
//	rig.Reset("s004")
//	host := rig.Host("s004") // logs in as root; see also Rig.As
//	rig.In("s004", "systemctl stop swiftd")
//
// s001 is for package ssh, s002 for package survey, s003 for the tests of units in package
// command, and s004 to s006 for its tests of changes.
//
// swiftd.service copies /etc/swiftd.conf to /run/swiftd.memory when it starts or reloads. If
// the file contains "crash", the daemon dies a second after its start; if it contains
// "invalid", a reload fails. Put other units in /etc/systemd/system. There is no journal.
func Systemd(t testing.TB) *Rig {
	t.Helper()
	r := Real(t)
	if n, _ := strconv.Atoi(os.Getenv("RINGSIDE_TEST_HOSTS_SYSTEMD")); n == 0 {
		t.Skip("needs hosts with systemd: .ci/hosts up DIR; . DIR/env")
	}
	return r
}

// As is like Host, for another user of a systemd host: "ops" may use sudo, and "guest" may not.
func (r *Rig) As(user, name string) fleet.Host {
	h := r.Host(name)
	h.SSH.User = user
	return h
}

// Host returns the fleet.Host for one of the rig's hosts. The test fails if its sshd refuses a login.
func (r *Rig) Host(name string) fleet.Host {
	r.watchLog(name)
	return fleet.Host{Name: name, Environment: "production", SSH: &fleet.SSH{Address: name, Config: filepath.Join(r.Dir, "config")}}
}

// In runs a script on a host without ssh.
func (r *Rig) In(host, script string) string {
	r.t.Helper()
	return r.rig("in", host, "/bin/sh", "-ec", script)
}

// Reset replaces a host with a fresh one.
func (r *Rig) Reset(host string) {
	r.t.Helper()
	r.rig("reset", host)
	r.watchLog(host)
}

// Command returns the argument prefix that runs a command on a host.
func (r *Rig) Command(host string) []string {
	return []string{os.Getenv("RINGSIDE_TEST_HOSTS_RIG"), "in", r.Dir, host}
}

func (r *Rig) rig(verb string, args ...string) string {
	r.t.Helper()
	out, err := exec.Command(os.Getenv("RINGSIDE_TEST_HOSTS_RIG"), append([]string{verb, r.Dir}, args...)...).CombinedOutput()
	if err != nil {
		r.t.Fatalf("%s %q: %v\n%s", verb, args, err, out)
	}
	return string(out)
}

func (r *Rig) watchLog(host string) {
	if _, known := r.watched.LoadOrStore(host, nil); known {
		return
	}
	read := func() string {
		pid, _ := os.ReadFile(filepath.Join(r.Dir, host, "pid"))
		log, _ := os.ReadFile("/proc/" + strings.TrimSpace(string(pid)) + "/root/dev/shm/sshd.log") // dropbear has none
		return string(log)
	}

	before := read()
	r.t.Cleanup(func() {
		// These hosts take the first key. A closed connection proves nothing, since tests kill Ringside.
		for line := range strings.Lines(strings.TrimPrefix(read(), before)) {
			failed := strings.HasPrefix(line, "Failed ") || strings.HasPrefix(line, "Invalid user")
			if failed && !r.ExpectsFailedLogins {
				r.t.Errorf("sshd on %s logged a failed login: %s", host, line)
			}
		}
	})
}
