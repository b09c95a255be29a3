package survey

import (
	"errors"
	"fmt"
	"net"
	"os"
	"strings"
	"syscall"
	"testing"

	"ringside/backends/ssh"
	"ringside/backends/ssh/sshtest"
)

func TestReadiness(t *testing.T) {
	t.Parallel()
	const (
		systemd  = "mkdir -p run/systemd/system; "
		docker   = systemd + "touch run/docker.pid"
		rootless = systemd + "mkdir -p run/user/$(id -u) .config/systemd/user/default.target.wants; touch run/user/$(id -u)/docker.pid; ln -s x .config/systemd/user/default.target.wants/docker.service"
		openRC   = "mkdir -p run/openrc etc/runlevels/default; touch run/docker.pid"
		disabled = "ActiveState=active UnitFileState=disabled"
	)
	for name, c := range map[string]struct {
		setUp, unit, engine string
		boot                Boot
	}{
		"enabled":             {docker, "UnitFileState=enabled", "Docker", BootStarts},
		"as from an rpm":      {docker, disabled, "Docker", BootLeavesDown},
		"pulled in":           {docker, disabled + " RequiredBy=shop.service", "Docker", BootStarts},
		"outside its unit":    {docker, "ActiveState=inactive UnitFileState=disabled", "Docker", BootUnknown},
		"systemd is silent":   {docker, "", "Docker", BootUnknown},
		"another init":        {"mkdir run; touch run/docker.pid", disabled, "Docker", BootUnknown},
		"OpenRC":              {openRC, "", "Docker", BootLeavesDown},
		"OpenRC, enabled":     {openRC + " etc/runlevels/default/docker", "", "Docker", BootStarts},
		"rootless":            {rootless, "", "rootless Docker", BootLeavesDown},
		"rootless, lingering": {rootless + "; mkdir -p var/lib/systemd/linger/$(id -un)", "", "rootless Docker", BootStarts},
		"Podman":              {systemd + "mkdir run/libpod", "ActiveState=inactive UnitFileState=disabled", "Podman", BootLeavesDown},
	} {
		if r := readPrepared(t, c.setUp, c.unit); r.Engine != c.engine || r.Boot != c.boot || r.SELinux {
			t.Errorf("%s: got %+v, want %s with boot %q", name, r, c.engine, c.boot)
		}
	}

	r := readPrepared(t, "mkdir -p run/firewalld sys/fs/selinux/booleans; cd sys/fs/selinux; printf 1 >enforce; printf '0 0' >booleans/httpd_can_network_connect", "")
	r.Filtered = []int{80, 443}
	if !r.ConfinesProxies || !strings.Contains(fmt.Sprint(r.Gaps()), "--add-port=80/tcp --add-port=443/tcp") {
		t.Errorf("got %+v with %v, want SELinux and the command of firewalld", r, r.Gaps())
	}
}

func readPrepared(t *testing.T, setUp, unit string) Readiness {
	farm := sshtest.Start(t, "h1")
	farm.Script("h1", "systemctl", `printf '%s\n' `+unit)
	farm.Script("h1", "podman", "")
	pool := ssh.NewPool(farm.Hosts, "")
	defer pool.Close()

	_, unprepared := pool.All()[0].Output(t.Context(), ssh.Script{Name: "test", Text: setUp})
	r, err := ReadReadiness(t.Context(), pool.All()[0])
	if err = errors.Join(unprepared, err); err != nil {
		t.Fatal(err)
	}
	return r
}

func TestOnlyAFirewallFilters(t *testing.T) {
	for cause, want := range map[error]bool{os.ErrDeadlineExceeded: true, syscall.EHOSTUNREACH: true, syscall.ECONNREFUSED: false, &net.DNSError{IsTimeout: true}: false} {
		if got := isFiltered(&net.OpError{Err: cause}); got != want {
			t.Errorf("%v: got %t, want %t", cause, got, want)
		}
	}
}

func TestADisabledSocketStartsNothing(t *testing.T) {
	for state, want := range map[string]bool{"disabled": true, "enabled": false, "static": false} {
		services := parseServices("Id=docker.service\nUnitFileState=disabled\nTriggeredBy=docker.socket", bootClock{})
		markDisabledSockets(services, "Id=docker.socket\nUnitFileState="+state)
		if got := services[0].IsStartedByHand(); got != want {
			t.Errorf("with a socket that is %s: got %t, want %t", state, got, want)
		}
	}
}
