package command

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"ringside/backends/fleet"
	"ringside/backends/lab"
	"ringside/backends/ssh/sshtest"
	"ringside/views/cli"
	"ringside/views/demo"
)

// changeBench is a set of hosts that run a daemon, and a change "c" for all of them.
type changeBench struct {
	*sshBench
	dir string
	in  func(host, script string) string // runs in the host's root directory, $RINGSIDE_ROOT
}

const initScript = `#!/bin/sh
pid=${RINGSIDE_ROOT-}/run/swiftd.pid
case $1 in
status) [ -e "$pid" ] && echo running || { echo stopped; exit 3; } ;;
start) [ -e "$pid" ] || { setsid sleep 9999 </dev/null >/dev/null 2>&1 & echo $! >"$pid"; } ;;
stop) [ ! -e "$pid" ] || { kill "$(cat "$pid")"; rm "$pid"; } ;;
restart) "$0" stop; "$0" start ;;
esac
`

// newChangeBench prepares hosts. root is the path prefix for a unit's files on those hosts.
func newChangeBench(t *testing.T, hosts []fleet.Host, root, tool string, in func(host, script string) string) *changeBench {
	dir := t.TempDir()
	b := &changeBench{&sshBench{t: t, env: map[string]string{"XDG_STATE_HOME": dir, "HOME": dir,
		"RINGSIDE_SHARED": filepath.Join(dir, "shared"), "RINGSIDE_CONFIG": filepath.Join(dir, "ringside.yaml")}}, dir, in}
	for i := range hosts {
		h := &hosts[i]
		h.Tags = []string{"swift"}
		in(h.Name, fmt.Sprintf("mkdir -p run etc/init.d etc/ringside; echo environment=%s >etc/ringside/marker; echo 'workers = 4' >etc/swiftd.conf\n"+
			"cat >etc/init.d/swiftd <<'END'\n%sEND\nchmod +x etc/init.d/swiftd; etc/init.d/swiftd restart", h.Environment, initScript))
		t.Cleanup(func() { in(h.Name, "etc/init.d/swiftd stop") })
	}
	b.write("ringside.yaml", string(fleet.Starter(&fleet.Fleet{Hosts: hosts}))+fmt.Sprintf(`
units: [{name: swiftd, hosts: "tag:swift", pid_file: %s/run/swiftd.pid, files: %[1]s/etc/swiftd.conf, settle: 10ms}]
changes: [{name: c, hosts: "tag:swift", environment: %s, directory: files, settle: 50ms, %s}]
`, root, hosts[0].Environment, tool))
	return b
}

func (b *changeBench) write(name, text string) {
	path := filepath.Join(b.dir, name)
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		b.t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(text), 0o700); err != nil {
		b.t.Fatal(err)
	}
}

// is checks the configuration file and the daemon of a host.
func (b *changeBench) is(host, want string) {
	b.t.Helper()
	if got := strings.Join(strings.Fields(b.in(host, "cat etc/swiftd.conf; etc/init.d/swiftd status || true")), " "); got != want {
		b.t.Errorf("%s: got %q, want %q", host, got, want)
	}
}

func scriptBench(t *testing.T, n int, more string) *changeBench {
	return toolBench(t, n, "script: run, dry_run: -n"+more)
}

// toolBench returns a bench with in-process hosts h1 to hN. They share a file system, so
// the unit's paths are resolved through the working directory.
func toolBench(t *testing.T, n int, tool string) *changeBench {
	t.Parallel()
	names, _ := fleet.Expand(fmt.Sprintf("h[1-%d]", n))
	farm := sshtest.Start(t, names...)
	b := newChangeBench(t, farm.Hosts, "/proc/self/cwd", tool, func(host, script string) string {
		cmd := exec.Command("sh", "-ec", script)
		cmd.Dir, cmd.Env = farm.Path(host, ""), append(os.Environ(), "RINGSIDE_ROOT="+farm.Path(host, ""))
		out, err := cmd.CombinedOutput()
		if err != nil {
			t.Errorf("%s: %v: %s", host, err, out)
		}
		return string(out)
	})
	b.Farm = farm
	return b
}

// shellChange returns a script that prints plan in a dry run. Otherwise the script sets the
// number of workers and runs the "then" command. It pauses so that the file is clearly
// newer than a running daemon.
func shellChange(workers int, plan, then string) string {
	return fmt.Sprintf("#!/bin/sh\ncd\nif [ \"$1\" = -n ]; then grep -q %d etc/swiftd.conf || printf 'write /proc/self/cwd/etc/swiftd.conf\\n%s\\n'; exit; fi\n"+
		"sleep 0.06; echo 'workers = %[1]d' >etc/swiftd.conf\n%[3]s\n", workers, plan, then)
}

// troubles tests the three mistakes that changes are designed to prevent. The "proper"
// version sets 8 workers and restarts the daemon; the "sloppy" one sets 16, restarts
// nothing, and starts the daemon with a plain command.
func (b *changeBench) troubles(normal, held, wrong, entry, proper, sloppy string, puppet bool) {
	const yes = " -y --reason test --override test"
	b.in(wrong, "echo environment=verification >etc/ringside/marker")
	b.in(held, "etc/init.d/swiftd stop")
	b.want(0, "hold add "+held+"/swiftd --reason swap")

	b.write("files/"+entry, proper)
	says, after := "skipped: it would ", "workers = 4 stopped"
	if puppet {
		says, after = "1 change; swiftd stays stopped: on hold (swap)", "workers = 8 stopped"
	}
	b.want(cli.ExitFailed, "apply c --dry-run", wrong+"  marker says verification, nothing was sent", held+"  "+says, "! restart swiftd")
	b.is(normal, "workers = 4 running")
	if puppet {
		b.want(0, "apply c "+normal+" "+held+yes)
	} else {
		b.want(cli.ExitFailed, "apply c "+normal+" "+held+yes, "Not in the plan: "+held)
	}
	b.is(normal, "workers = 8 running")
	b.is(held, after)
	b.want(0, "changes show c "+normal, normal+"  up to date")

	b.write("files/"+entry, sloppy)
	b.want(cli.ExitFailed, "apply c"+yes, "swiftd is not restarted, so it keeps the old configuration", "applied, needs a restart",
		"the change started swiftd despite a hold", "ringside units stop "+held+"/swiftd")
	run := b.lastRun()
	b.want(0, "changes show c", normal+"  needs a restart")
	b.want(0, "status", "started a unit that is on hold, on "+held)
	b.want(cli.ExitBlocked, "units restart "+held+"/swiftd -y --reason test")
	b.want(0, "units stop "+held+"/swiftd -y --reason test")
	b.want(0, "units restart "+normal+"/swiftd -y --reason test")
	documented(b.t, "changes list", decode(b.t, b.want(0, "changes list -o json", "2 up to date, 1 refused")))
	documented(b.t, "changes show", decode(b.t, b.want(0, "changes show c -o json")))
	b.is(held, "workers = 16 stopped")

	b.want(cli.ExitFailed, "runs rollback "+run+" -y --reason test", "Still running the undone configuration", "ringside units restart "+normal+"/swiftd")
	b.is(normal, "workers = 8 running")
	b.is(held, after)
	if files := b.in(wrong, "find .ringside root/.ringside 2>/dev/null || true"); files != "" {
		b.t.Errorf("the host with the wrong marker got files:\n%s", files)
	}
}

// Promise (strangers): A change is applied only where the marker names its environment, and a host whose marker names another gets none of its files.
func TestApplyScript(t *testing.T) {
	scriptBench(t, 3, "").troubles("h1", "h2", "h3", "run",
		shellChange(8, "restart swiftd", "etc/init.d/swiftd restart"), shellChange(16, "kick", "etc/init.d/swiftd start"), false)
}

func realBench(t *testing.T, program, tool string, names ...string) *changeBench {
	t.Parallel()
	rig := sshtest.Real(t)
	if _, err := exec.LookPath(program); err != nil && os.Getenv("RINGSIDE_REQUIRE_HOSTS") == "" {
		t.Skip("needs " + program)
	}
	var hosts []fleet.Host
	for _, name := range names {
		rig.Reset(name)
		rig.In(name, "mkdir -p var/lib/puppet var/cache/puppet var/log/puppet etc/puppet") // as Puppet's package would
		hosts = append(hosts, rig.Host(name))
	}
	return newChangeBench(t, hosts, "", tool, rig.In)
}

func TestApplyRealAnsible(t *testing.T) {
	b := realBench(t, "ansible-playbook", "ansible: site.yml", "h010", "h011", "h012")
	const play = "- hosts: swift\n  gather_facts: false\n  handlers: [{name: restart, sysvinit: {name: swiftd, state: restarted}}]\n  tasks:\n"
	b.troubles("h010", "h011", "h012", "site.yml",
		play+`  - {copy: {dest: /etc/swiftd.conf, content: "workers = 8\n"}, notify: restart}`,
		play+`  - copy: {dest: /etc/swiftd.conf, content: "workers = 16\n"}`+"\n  - shell: /etc/init.d/swiftd start\n", false)

	// A dry run skips both tasks, but a real run would skip only the second.
	b.write("files/site.yml", play+"  - {name: kick, shell: /etc/init.d/swiftd start}\n  - {shell: 'false', when: false}\n")
	b.want(cli.ExitPlanned, "apply c h010 --dry-run", "runs 1 command that cannot be previewed", "kick")
}

// slowChange skips a test that is too slow to include in every go test run.
func slowChange(t *testing.T) {
	if os.Getenv("RINGSIDE_TEST_ALL")+os.Getenv("RINGSIDE_REQUIRE_HOSTS") == "" {
		t.Skip("set RINGSIDE_TEST_ALL=1")
	}
}

func TestApplyStops(t *testing.T) {
	slowChange(t)
	b := scriptBench(t, 6, "")
	b.write("files/run", shellChange(8, "restart swiftd", `[ ! -e fail ] || { echo no luck; exit 1; }; etc/init.d/swiftd restart`))
	b.Write("h1", "fail", "")
	b.SetDown("h6", true)
	b.want(cli.ExitFailed, "apply c -y --reason test", "h6  connection lost", "apply on h1", ": no luck")
	b.is("h2", "workers = 4 running") // the canary failed

	b.Write("h3", "fail", "")
	b.Write("h4", "fail", "")
	r := b.run(strings.Fields("apply c h[2-5] --wave 1 --max-failures 2 -y --reason test")...)
	if r.code != cli.ExitFailed || strings.Count(r.err, "runs rollback") != 1 {
		t.Errorf("want a failure that names its rollback once, got %+v", r)
	}
	b.is("h2", "workers = 8 running")
	b.is("h5", "workers = 4 running") // the failure budget spans waves
	b.want(cli.ExitFailed, "status", "failed or did not finish on h[1,3-4]", "has not reached h6")

	// The next run finds nothing to change on the hosts where the first one failed. Their files may
	// be what failed, so it offers no restart.
	b.SetDown("h6", false)
	b.want(cli.ExitFailed, "apply c -y --reason test", "h[1,3-4]  failed: no luck")
	b.is("h6", "workers = 8 running")
	b.want(cli.ExitFailed, "apply c", "to go back:", "ringside runs rollback")
	b.want(0, "units restart h[1,3-4]/swiftd -y --reason test")
	b.want(0, "apply c", "6 hosts  h[1-6]  up to date")
}

func TestApplyHaltsForHold(t *testing.T) {
	slowChange(t)
	b := scriptBench(t, 4, ", sudo: true")
	b.write("files/run", shellChange(8, "kick", `echo "$RINGSIDE_HOLDS" >holds; etc/init.d/swiftd restart`))
	for _, h := range b.Hosts {
		b.in(h.Name, `mkdir bin; printf '#!/bin/sh\nshift; [ "$1" != -H ] || shift; echo >>$HOME/sudo; exec "$@"' >bin/sudo; chmod +x bin/sudo`)
	}
	b.in("h2", "etc/init.d/swiftd stop")
	b.want(0, "hold add h2/swiftd --reason swap")
	b.want(cli.ExitFailed, "apply c --wave 1 -y --reason test", "despite a hold")
	b.is("h3", "workers = 4 running")
	if b.Read("h2", "holds") != "swiftd" || b.Read("h1", "sudo") == "" {
		t.Errorf("RINGSIDE_HOLDS is %q; sudo was called %d times", b.Read("h2", "holds"), len(b.Read("h1", "sudo")))
	}

	t.Log("the printed script does the same by hand")
	cmd := exec.Command("sh", "-c", b.want(0, "changes script c h4"))
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	b.is("h4", "workers = 8 running")
}

func TestPreviewIsARun(t *testing.T) {
	b := scriptBench(t, 2, "")
	b.in("h2", "rm etc/ringside/marker")
	b.write("files/run", shellChange(8, "restart swiftd", "etc/init.d/swiftd restart"))
	b.want(cli.ExitFailed, "apply c --dry-run")
	b.want(0, "runs show "+b.lastRun(), "preview c", "on 2 hosts", "h1: 2 changes", "h2: 2 changes; no marker, so it cannot be applied yet")
	b.want(0, "apply c h1 -y --reason test") // it reuses the preview
	if runs := decode(t, b.want(0, "runs list -o json")); len(runs) != 2 || runs[0]["kind"] != "changes.apply" || runs[1]["kind"] != "changes.preview" {
		t.Errorf("runs: %v", runs)
	}
}

// A broken host is reported. It does not affect the other hosts or count against their
// failure budget.
func TestApplyNamesBrokenHosts(t *testing.T) {
	b := toolBench(t, 5, "puppet: site.pp, program: openvox")
	b.write("files/site.pp", "")
	const report = `while [ "$1" != --lastrunreport ]; do shift; done; cat >"$2" <<END` + "\n"
	b.Script("h1", "openvox", report+"{status: changed, transaction_completed: true, resource_statuses: {a: {events: [{message: b}]}}}\nEND")
	b.Script("h2", "openvox", "echo 'Error: Could not parse: Syntax error at end of input on node h2'; exit 1")
	b.Script("h3", "openvox", report+"<html>\nEND")
	b.Script("h4", "tar", "echo 'tar: No space left on device' >&2; exit 2")
	b.want(cli.ExitFailed, "apply c --max-failures 1 -y --reason test", "done      apply on h1", "h2  Could not parse: Syntax error at end of input\n",
		"h3  the report from Puppet is missing or not valid YAML", "h4  the disk is full", "h5  openvox is not installed")
}

// TestApplyGuards uses the demo, which has a Swift cluster and a verification environment.
func TestApplyGuards(t *testing.T) {
	slowChange(t)
	t.Parallel()
	l, err := lab.Start(lab.Options{Seed: 1})
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	d := &cli.Embedded{Fleet: l.Fleet(), Dir: t.TempDir()}
	held, err := l.AddChanges(d.Fleet)
	if err != nil {
		t.Fatal(err)
	}
	d.Holds = demo.Holds(held)
	for _, c := range []struct {
		args string
		code int
		says string
	}{
		{"timeouts sw021", cli.ExitBlocked, "has not been applied cleanly in verification"},
		{"timeouts-test", 0, "6 hosts"},
		{"timeouts rack:t02 --wave 20", cli.ExitBlocked, "partitions become unreadable"},
		{"timeouts sw[021-032]", 0, "swiftd stays stopped"},
	} {
		var out bytes.Buffer
		a := newApp(cli.Options{Args: strings.Fields("apply -y --reason test " + c.args), Out: &out, Err: &out, Getenv: func(string) string { return "" }, Signals: make(chan os.Signal)})
		a.Embedded = d
		if code := execute(t, a); code != c.code || !strings.Contains(out.String(), c.says) {
			t.Errorf("%s: exit code %d, want %d and %q\n%s", c.args, code, c.code, c.says, &out)
		}
	}
}

// configure replaces a text throughout the configuration.
func (b *changeBench) configure(old, new string) {
	text, err := os.ReadFile(filepath.Join(b.dir, "ringside.yaml"))
	if err != nil || !bytes.Contains(text, []byte(old)) {
		b.t.Fatalf("no %q in the configuration: %v", old, err)
	}
	b.write("ringside.yaml", strings.ReplaceAll(string(text), old, new))
}
