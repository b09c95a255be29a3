package hosts

import (
	"testing"

	"ringside/backends/fleet"
)

// Promise (strangers): A command runs on hosts without a plan only if it is on the read-only list and contains no shell syntax other than pipes, quotes and wildcards in absolute paths.
func TestReadOnly(t *testing.T) {
	f := &fleet.Fleet{ReadOnlyCommands: []string{"swift-recon *", "chronyc tracking"}}
	for _, command := range []string{"uname -r", " uptime ", "cat /etc/os-release", "systemctl  status nginx", "date", "swift-recon -d", "swift-recon", "chronyc tracking",
		"grep x /var/log/nginx/*.log", "cat /var/log/*/error.log.? | wc -l",
		"nginx -v", "ps aux | grep x", `ps aux|grep -E '[n]ginx|a;b$'|grep -v "a b"`, "journalctl -u a | cut -d' ' -f5 | sort | uniq -c | sort -k1 -rn | head"} {
		if !ReadOnly(f, command) {
			t.Errorf("%q is read-only", command)
		}
	}
	for _, command := range []string{"", " ", "reboot", "catx", "date -s 12:00", "hostname evil", "ip link set eth0 down", "systemctl stop nginx", "dmesg -C", "mount /mnt",
		"chronyc tracking makestep", "cat a >b", "cat a; reboot", "cat a|sh", "cat a\nreboot", "cat a\n", "echo $(reboot)", "echo `reboot`", "true && reboot", "ls *", "X=1 ls", "/tmp/cat a",
		"nginx", "nginx -v -s stop", "ps | tee a", "ps || ls", "ps |", "| ps", "ps |& cat", "ps | grep x >a", "ps | sort -ro a", "ps | sort '--output=a'", "ps | uniq - a",
		`grep "$(id)" a`, "grep 'a", `echo "\"" ; id "`, "cat <(id)", "'ip addr'",
		"/usr/bin/*", "rm /tmp/*", "sort *", "sort -/*", "ps | uniq /tmp/*", "cat /tmp/*;reboot", "cat /tmp/*$(id)", "date /tmp/*"} {
		if ReadOnly(f, command) {
			t.Errorf("%q would run without a plan", command)
		}
	}
}

func TestTitleHidesNothing(t *testing.T) {
	if got := run.title(&params{Command: "echo hi\nreboot\x1b[2K"}, "h1"); got != `run on h1: "echo hi\nreboot\x1b[2K"` {
		t.Error(got)
	}
}
