package change

import (
	"fmt"
	"strings"
	"testing"

	"ringside/backends/ssh"
)

func describeEffect(e Effect) string {
	text := e.Verb() + " " + e.Name
	switch {
	case e.Lost:
		text += " (lost)"
	case e.Reboot:
		text += " (reboots)"
	case e.Removes != nil:
		text += fmt.Sprint(" removes ", e.Removes)
	}
	return text
}

func TestScriptLinesWithoutListedUnits(t *testing.T) {
	for line, want := range map[string]string{
		"/etc/app.conf":                         "file /etc/app.conf",
		"would rewrite '/etc/a' and /etc/b.":    "file /etc/a; file /etc/b",
		"/bin/rm /etc/app.d/*.conf 2>/dev/null": "file /etc/app.d/*.conf (lost)",
		"edit /etc/a && systemctl reload nginx": "file /etc/a; reload nginx",
		"/etc/init.d/app restart":               "restart app",
		"apt-get purge -y memcached":            "other apt-get purge -y memcached removes [memcached]",
		"stop redis, and start it again":        "other stop redis, and start it again",
		`write '/srv/My Site/a' and "/srv/b c"`: "file /srv/My Site/a; file /srv/b c",
		`cp new /srv/My\ Site/a`:                "file /srv/My Site/a",
		`sh -c '/bin/rm /etc/a'`:                "file /etc/a",
		"/sbin/reboot":                          "other /sbin/reboot (reboots)",
		"no reboot is needed":                   "other no reboot is needed",
	} {
		var got []string
		effects, _ := parseScript([]byte(line), nil)
		for _, e := range effects {
			got = append(got, describeEffect(e))
		}
		if strings.Join(got, "; ") != want {
			t.Errorf("%s: got %q, want %s", line, got, want)
		}
	}
}

func TestPreviewNamesPackages(t *testing.T) {
	removal := event{Task: "apt", Module: "apt", Changed: true, State: "absent", Packages: "['redis']"}
	if e, _ := removal.effect(); fmt.Sprint(e.Diff, e.Removes) != "[absent: redis] [redis]" {
		t.Errorf("without a diff: %+v", e)
	}

	removal.Diff = "The following packages will be REMOVED:\n  redis* worker\n0 upgraded, 2 to remove\n"
	if e, _ := removal.effect(); len(e.Diff) != 3 || fmt.Sprint(e.Removes) != "[redis worker]" {
		t.Errorf("with apt's own words: %+v", e)
	}
}

func TestATracebackIsReportedByItsCause(t *testing.T) {
	const output = "[ERROR]: Traceback (most recent call last):\n  File x\nAttributeError: no name\n\n[ERROR]: A worker was found in a dead state\n"
	if got := complaint(ssh.JobState{Output: []byte(output)}); got.Error() != "AttributeError: no name" {
		t.Errorf("got %q, want the exception", got)
	}
}

func TestAFailedSystemctlGivesItsErrorAndNotItsHint(t *testing.T) {
	const want = "Job for nginx.service failed."
	output := want + "\nSee \"systemctl status nginx.service\" and \"journalctl -xeu nginx.service\" for details.\n"
	if got := complaint(ssh.JobState{Code: 1, Output: []byte(output)}); got.Error() != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
