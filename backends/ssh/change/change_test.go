package change

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"ringside/backends/fleet"
	"ringside/backends/ssh"
	"ringside/backends/ssh/survey"
)

var (
	swiftd  = fleet.Unit{Name: "swiftd", Systemd: "swift.service", Files: []string{"/etc/swift*.conf"}}
	puppet  = fleet.Change{Puppet: "site.pp", Environment: "production"}
	ansible = fleet.Change{Ansible: "site.yml"}
	script  = fleet.Change{Script: "run"}
)

// noop returns a report from Puppet 7.23.
func noop(t testing.TB) string {
	report, err := os.ReadFile("testdata/noop.yaml")
	if err != nil {
		t.Fatal(err)
	}
	return string(report)
}

func TestRead(t *testing.T) {
	t.Parallel()
	const end = "\n{\"end\":true}\n"
	for _, c := range []struct {
		change         fleet.Change
		code           int
		report, output string
		want           string
	}{
		{puppet, 0, noop(t), "", "[{file /etc/new.conf [current_value 'absent', should be 'file']} {file /etc/swiftd.conf [-workers = 4 +workers = 8 current_value '0644', should be '0600']} " +
			"{command kick []} {command reindex []} {start auditor []} {restart swiftd []}]"},
		{puppet, 0, "", "", "the report from Puppet is missing or not valid YAML"},
		{puppet, 0, "{{{", "", "the report from Puppet is missing or not valid YAML"},
		{puppet, 0, "status: unchanged", "", "the Puppet run did not finish"},
		{puppet, 1, "", "Error: Facter: noise\nError: Syntax error (file: /root/.ringside/changes/a/1.h1/manifests/site.pp, line: 1) on node h1.example\n", "Syntax error (file: site.pp, line: 1)"},
		{puppet, 127, "", "puppet is not installed\n", "puppet is not installed"},
		{puppet, 4, "status: failed\nlogs: [{level: err, source: '/Stage[main]/Main/File[/a/b]/ensure', message: no directory}]", "", "File[/a/b]: no directory"},
		{ansible, 0, `{"task":"a","module":"copy","changed":true,"path":"/etc/a","diff":"--- before\n+++ after\n@@ -1 +1 @@\n-a\n+b\u001b[2J\n"}
{"task":"b","module":"shell","unchecked":true}
{"task":"c","module":"shell"}
{"task":"d","module":"service","changed":true,"name":"swift","state":"restarted"}` + end, "", "[{file /etc/a [-a +b]} {command b []} {restart swift []}]"},
		{ansible, 0, end[1:], "", `no task ran: plays must target "all" or the host's name, role or tag`},
		{ansible, 0, `{"task":"a"}`, "", "the report from Ansible is incomplete"},
		{ansible, 2, `{"task":"a","failed":true,"message":"no"}` + end, "", "a: no"},
		{ansible, 0, `{"host":"h1","task":"a","failed":true}` + "\n" + `{"host":"h1","task":"b","changed":true}` + "\n" + `{"end":true,"verdict":true}`, "", "[{other b []}]"},
		{ansible, 4, `{"host":"h1","refused":"it delegates"}` + "\n" + `{"end":true,"verdict":true}`, "", "it delegates"},
		{script, 0, "echo x >/etc/swiftd.conf\n\n/etc/init.d/swiftd start\nsystemctl restart swift.service\nstart other\n", "",
			"[{file /etc/swiftd.conf [echo x >/etc/swiftd.conf]} {start swiftd []} {restart swift.service []} {start other []}]"},
		{script, 0, "rm /etc/systemd/system/swift.service.d/limits.conf\n", "", "[{file /etc/systemd/system/swift.service.d/limits.conf [rm /etc/systemd/system/swift.service.d/limits.conf]}]"},
		{script, 3, "", "", "exit code 3"},
		{script, 3, "", "\x1b[0m\n", "exit code 3"},
		{ansible, 4, "", "\x1b[0;31m[ERROR]: no such module\x1b[0m\n\x1b[0;31m\x1b[0m\n", "no such module"},
		{script, 3, "", "/root/.ringside/changes/a/1.h1/\n", "it failed and gave no reason"},
	} {
		effects, err := toolOf(c.change).read([]byte(c.report), ssh.JobState{Code: c.code, Output: []byte(c.output)}, []fleet.Unit{swiftd}, "h1")
		var shown []string
		for _, e := range effects {
			shown = append(shown, fmt.Sprint("{", e.Kind, " ", e.Name, " ", e.Diff, "}"))
		}
		got := fmt.Sprint(shown)
		if err != nil {
			got = err.Error()
		}
		if got != c.want {
			t.Errorf("got  %s\nwant %s", got, c.want)
		}
	}
}

func FuzzRead(f *testing.F) {
	f.Add(noop(f))
	f.Add(`{"task":"a","changed":true}` + "\n" + `{"end":true}`)
	f.Fuzz(func(t *testing.T, report string) {
		for _, c := range []fleet.Change{puppet, ansible, script} {
			effects, err := toolOf(c).read([]byte(report), ssh.JobState{}, []fleet.Unit{swiftd}, "h1")
			if text := fmt.Sprint(effects, err); strings.ContainsAny(text, "\x1b\n\r") {
				t.Errorf("%q is not clean", text)
			}
		}
	})
}

func TestRevision(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	file := filepath.Join(dir, "site.pp")
	seen := map[string]bool{}
	for _, c := range []struct {
		what  string
		isNew bool
		do    func() error
	}{
		{what: "created", isNew: true, do: func() error { return os.WriteFile(file, []byte("a"), 0o644) }},
		{what: "touched", do: func() error { return os.Chtimes(file, time.Time{}, time.Unix(1, 0)) }},
		{what: "checked out", do: func() error { return os.MkdirAll(filepath.Join(dir, ".svn", "a"), 0o755) }},
		{what: "edited", isNew: true, do: func() error { return os.WriteFile(file, []byte("b"), 0o644) }},
		{what: "added", isNew: true, do: func() error { return os.WriteFile(file+"2", nil, 0o644) }},
	} {
		if err := c.do(); err != nil {
			t.Fatal(err)
		}
		b, err := scan(t.Context(), dir, fleet.Change{Script: "site.pp"}, io.Discard)
		if err != nil || seen[b.Revision] == c.isNew {
			t.Errorf("%s: revision %s, %v", c.what, b.Revision, err)
		}
		seen[b.Revision] = true
	}
	if os.Symlink("../secret", filepath.Join(dir, "link")) == nil {
		if _, err := pack(t.Context(), dir, fleet.Change{Script: "site.pp"}); err == nil {
			t.Error("a link out of the directory was packed")
		}
	}
}

func TestRefusal(t *testing.T) {
	for marker, want := range map[fleet.Marker]string{
		"environment=production host=h1": "", "": "no marker", "host=h1": "marker has no environment",
		"environment=verification host=h1": "marker says verification", "environment=production host=h2": "marker says host=h2, should be h1",
	} {
		if got := Refusal(puppet, fleet.Host{Name: "h1"}, marker); got != want {
			t.Errorf("%q: got %q, want %q", marker, got, want)
		}
	}
}

func TestJudge(t *testing.T) {
	now := time.Now()
	file, start, restart := Effect{Kind: File, Name: "/etc/swiftd.conf"}, Effect{Kind: Start, Name: "swift"}, Effect{Kind: Restart, Name: "swiftd"}
	for _, c := range []struct {
		change  fleet.Change
		unit    survey.UnitState
		held    bool
		effects []Effect
		spoil   func(*Record)
		want    string
	}{
		{puppet, survey.Running, false, []Effect{file, restart}, nil, "ready: 2 changes"},
		{puppet, survey.Running, false, []Effect{file}, nil, "ready: 1 change; swiftd is not restarted, so it keeps the old configuration"},
		{ansible, survey.Running, false, []Effect{restart, file}, nil, "ready: 2 changes; swiftd is restarted before its files change, so it keeps the old configuration"},
		{ansible, survey.Running, false, []Effect{restart, file, restart}, nil, "ready: 3 changes"},
		{puppet, survey.Stopped, false, []Effect{start}, nil, "ready: 1 change; starts swiftd, which is stopped and not on hold"},
		{puppet, survey.Stopped, true, []Effect{file, start}, nil, "ready: 1 change; swiftd stays stopped: on hold"},
		{puppet, survey.Stopped, true, []Effect{start}, nil, "on hold: nothing else to change; swiftd stays stopped: on hold"},
		{ansible, survey.Stopped, true, []Effect{file, start}, nil, "on hold: skipped: it would start swiftd, which is on hold"},
		{puppet, survey.Running, false, []Effect{{Kind: Command}}, nil, "ready: 1 change; runs 1 command that cannot be previewed"},
		{fleet.Change{Puppet: "site.pp", Units: []string{"other"}}, survey.Stale, false, []Effect{{Kind: Other}}, nil, "ready: 1 change"},
		{puppet, survey.Running, false, []Effect{restart}, func(r *Record) { r.Preview.At = now.Add(-Fresh) }, "not previewed: the preview is out of date"},
		{puppet, survey.Running, false, []Effect{restart}, func(r *Record) { r.Preview.Key = "other" }, "not previewed: the preview is out of date"},
		{puppet, survey.Running, false, nil, func(r *Record) { r.Preview.At, r.Preview.Refused = now.Add(-Fresh), "no marker" }, "not previewed: the preview is out of date; its result was: no marker"},
		{puppet, survey.Running, true, []Effect{restart}, func(r *Record) { r.Preview.Held = nil }, "not previewed: the preview is out of date"},
		{puppet, survey.Running, false, []Effect{restart}, func(r *Record) { r.Failed = "no" }, "ready: 1 change; the last run did not succeed here"},
		{puppet, survey.Running, false, nil, func(r *Record) { *r = Record{Run: "7", Open: true} }, "failed: run 7 did not finish here; resume it"},
	} {
		b, s := &Store{Change: c.change, Units: map[string][]fleet.Unit{"h1": {swiftd}}}, Situation{Holds: Holds{}, Now: now}
		f := &Facts{Change: c.change, Revision: "1"}
		r := Record{Preview: &Preview{Key: f.Key(), At: now, Effects: c.effects, Units: map[string]survey.UnitState{"swiftd": c.unit}}}
		if c.held {
			s.Holds["h1/swiftd"], r.Preview.Held = "on hold", []string{"swiftd"}
		}
		if c.spoil != nil {
			c.spoil(&r)
		}
		f.Records = map[string]Record{"h1": r}
		if g := b.Judge(f, []fleet.Host{{Name: "h1"}}, s)[0]; string(g.State)+": "+g.Text() != c.want {
			t.Errorf("got  %s: %s\nwant %s", g.State, g.Text(), c.want)
		}
	}
}

func TestVerified(t *testing.T) {
	f := &Facts{Change: puppet, Revision: "1"}
	for i, c := range []struct {
		environment string
		records     map[string]Record
		want        bool
	}{
		{"verification", map[string]Record{"a": {Applied: "1"}, "b": {}}, true},
		{"development", map[string]Record{"a": {Applied: "1"}}, false},
		{"verification", map[string]Record{"a": {Applied: "0"}}, false},
		{"staging", map[string]Record{"a": {Applied: "1", With: Behaviour(fleet.Change{Puppet: "site.pp", Args: []string{"--environment=staging"}})}}, true},
		{"verification", map[string]Record{"a": {Applied: "1", With: Behaviour(fleet.Change{Puppet: "site.pp", Args: []string{"--tags", "ntp"}})}}, false},
		{"verification", map[string]Record{"a": {Applied: "1"}, "b": {Failed: "no"}}, false},
		{"verification", map[string]Record{"a": {Applied: "1", Owed: []string{"swiftd"}}}, false},
	} {
		if got := Verified(f, []*Facts{{Change: fleet.Change{Puppet: "site.pp", Environment: c.environment}, Records: c.records}}); got != c.want {
			t.Errorf("case %d: got %v", i, got)
		}
	}
}

func TestTheHostThatOwesARestartIsNamed(t *testing.T) {
	f := &Facts{Change: puppet, Revision: "1"}
	records := map[string]Record{"a": {Applied: "1"}, "b": {Applied: "1", With: Behaviour(puppet), Owed: []string{"nginx"}}}
	got := DescribeOwing(f, []*Facts{{Change: fleet.Change{Environment: "verification"}, Records: records}})
	if want := "b " + Owes([]string{"nginx"}); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestConfiguration(t *testing.T) {
	for entry, want := range map[string]string{
		"hosts: h1":                                   "exactly one of",
		"hosts: h1, puppet: a, ansible: b":            "exactly one of",
		"hosts: h1, puppet: ../a":                     "not inside the change's directory",
		"hosts: h1, script: a":                        `"script" and "dry_run" must be set together`,
		"hosts: 'tag:none', puppet: a":                "matches no host",
		"hosts: h1, puppet: a, units: [none]":         `no unit "none"`,
		"hosts: h1, playbook: a, args: [--limit=web]": "choose the hosts with hosts:",
		"hosts: h1, puppet: a, settle: soon":          "settle must be a duration",
	} {
		_, err := fleet.Parse("f", []byte("environment: production\nhosts: [{name: h1, ssh: {address: h1}}]\nchanges: [{name: a, directory: d, "+entry+"}]"))
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", entry, err, want)
		}
	}
}

func TestOneLineIsNotAnEarlyRestart(t *testing.T) {
	effects, _ := parseScript([]byte("restart swiftd to load /etc/swiftd.conf\n"), []fleet.Unit{swiftd})
	if len(effects) != 2 || startsEarly(swiftd, effects) {
		t.Errorf("got %v", effects)
	}
}
