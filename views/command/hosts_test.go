package command

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"ringside/backends/fleet"
	"ringside/backends/lab/labtest"
	"ringside/backends/ssh/sshtest"
	"ringside/views/cli"
)

// sshBench is a configuration file with hosts h1 to hN, which run a real shell.
type sshBench struct {
	*sshtest.Farm
	t   *testing.T
	env map[string]string
}

func newSSHBench(t *testing.T, n int, more ...string) *sshBench {
	t.Parallel()
	names, _ := fleet.Expand(fmt.Sprintf("h[1-%d]", n))
	dir := t.TempDir()
	b := &sshBench{sshtest.Start(t, names...), t, map[string]string{"XDG_STATE_HOME": dir, "HOME": dir,
		"RINGSIDE_SHARED": filepath.Join(dir, "shared"), "RINGSIDE_CONFIG": filepath.Join(dir, "ringside.yaml")}}
	b.Hosts[0].Role = "proxy"
	config := string(fleet.Starter(&fleet.Fleet{Hosts: b.Hosts})) + strings.Join(more, "\n")
	if err := os.WriteFile(b.env["RINGSIDE_CONFIG"], []byte(config), 0o600); err != nil {
		t.Fatal(err)
	}
	return b
}

// want runs a command line, checks its exit code and output, and returns stdout.
func (b *sshBench) want(code int, args string, parts ...string) string {
	b.t.Helper()
	words, command, dash := strings.Cut(args, " -- ")
	list := strings.Fields(words)
	if dash {
		list = append(list, "--", command)
	}
	r := b.run(list...)
	got, all := r.code, r.out+r.err
	if got != code {
		b.t.Fatalf("%s: exit code %d, want %d\n%s", args, got, code, all)
	}
	for _, part := range parts {
		if !strings.Contains(all, part) {
			b.t.Errorf("%s: no %q in\n%s", args, part, all)
		}
	}
	return r.out
}

func (b *sshBench) app(out, errOut *bytes.Buffer, args ...string) *cli.App {
	return newApp(cli.Options{Args: args, In: strings.NewReader(""), Out: out, Err: errOut,
		Getenv: func(name string) string { return b.env[name] }, Signals: make(chan os.Signal)})
}

func (b *sshBench) run(args ...string) result {
	var out, errOut bytes.Buffer
	code := execute(b.t, b.app(&out, &errOut, args...))
	return result{code, out.String(), errOut.String()}
}

func (b *sshBench) lastRun() string {
	return decode(b.t, b.want(0, "runs list -o json"))[0]["id"].(string)
}

func TestHostsFacts(t *testing.T) {
	b := newSSHBench(t, 4, "units: [{name: swiftd, hosts: 'h[1-2]', pid_file: /nowhere/swiftd.pid}]")
	b.SetDown("h4", true)
	b.want(cli.ExitFailed, "hosts list", "swiftd is stopped", "connection lost")
	b.want(0, "hosts list h1 -o json", `"state":"critical"`, `"units":[{"name":"swiftd","state":"stopped"}]`)
	b.want(0, "hosts show role:proxy", "✗ swiftd is stopped", "built-in client")
	b.want(cli.PluginCritical, "hosts check", "HOSTS CRITICAL - 3 of 4 answer", "critical: h[1-2]: swiftd is stopped", "warning: h4: connection lost")
	b.want(cli.PluginUnknown, "hosts check h4", "HOSTS UNKNOWN")
	b.want(0, "check --read-timeout 1m", "h[1-3]", "so this does not count") // h4 is not monitored
	if out := b.want(0, "status", "swiftd is stopped"); strings.Contains(out, "h4") {
		t.Errorf("status reports a host that is not watched:\n%s", out)
	}
	b.want(0, "hold add host:h1 --reason work")
	b.want(cli.PluginCritical, "hosts check", "critical: h2: swiftd is stopped")
}

func TestHostsRunReadOnly(t *testing.T) {
	b := newSSHBench(t, 5)
	for _, h := range []string{"h1", "h2", "h3"} {
		b.Write(h, "conf", "a\nb\x1b[2J\nc\nd\n")
	}
	b.Write("h3", "conf", "a\nb\nC\nd\n")
	b.SetDown("h5", true)
	out := b.want(cli.ExitFailed, "hosts run --all --read-only -- cat conf", "ringside hosts run 'h[4-5]' -- cat conf")
	head, _, _ := strings.Cut(out, "    cat: ")
	if want := "✓ 2 hosts  h[1-2]\n    a\n    b\n    c\n    d\n✓ 1 host  h3  differs from the first group:\n    - c\n    + C\n✗ 1 host  h4  exit code 1\n"; head != want || !strings.HasSuffix(out, "✗ 1 host  h5  connection lost\n") {
		t.Errorf("got\n%s", out)
	}
	b.want(0, "hosts run h1 -o json -- echo hi", `{"host":"h1","state":"ok","exit_code":0,"output":"hi","error":"","verdict":""}`)
	for _, args := range []string{"hosts run -- true", "hosts run h1", "hosts run h1 --except h1 -- true", "hosts run tag:none -- true", "hosts run h9 -- true", "hosts stamp", "hosts copy a /b", "hosts run h1 -- touch ran"} {
		b.want(cli.ExitUsage, args)
	}
	b.want(cli.ExitBlocked, "hosts run h1 --read-only -y -- touch ran")
	if _, err := os.Stat(b.Path("h1", "ran")); err == nil {
		t.Error("a command ran without confirmation")
	}
}

func TestHostsRunSearchesFilesWithoutAPlan(t *testing.T) {
	b := newSSHBench(t, 1)
	b.Write("h1", "a.log", "needle\n")
	logs := b.Path("h1", "*.log")

	b.want(0, "hosts run h1 -- grep needle "+logs, "    needle")
	b.want(cli.ExitFailed, "hosts run h1 -- grep other "+logs, "h1  no match")
	b.want(cli.ExitFailed, "hosts run h1 -- grep needle "+logs+".gz", "exit code 2")
}

func TestHostsRunReadOnlyEndsOnTheHost(t *testing.T) {
	b := newSSHBench(t, 2)
	b.Write("h1", "bin/timeout", "#!/bin/sh\necho limit $1\n")
	b.Write("h2", "bin/timeout", "#!/bin/sh\nexit 127\n") // old busybox requires -t
	os.Chmod(b.Path("h1", "bin/timeout"), 0o755)
	os.Chmod(b.Path("h2", "bin/timeout"), 0o755)
	b.want(0, "hosts run --all --timeout 2m -- echo plain", "limit 125", "plain")
}

func TestHostsRunPlan(t *testing.T) {
	b := newSSHBench(t, 4)
	b.Write("h2", "fail", "")
	b.SetDown("h4", true)
	const command = "echo x >>count; echo done; [ ! -e fail ]"
	b.want(cli.ExitFailed, "hosts run --all -y -- "+command, "✓ 2 hosts  h[1,3]\n    done\n", "✗ 1 host  h2  exit code 1", "✗ 1 host  h4  connection lost",
		"ringside hosts run 'h[2,4]' --command '"+command+"'")
	b.SetDown("h4", false)
	b.want(cli.ExitFailed, "runs resume -y "+b.lastRun(), "✓ 3 hosts  h[1,3-4]\n    done\n✗ 1 host  h2  exit code 1\n    done\n")
	for _, h := range b.Hosts {
		if got := b.Read(h.Name, "count"); got != "x" {
			t.Errorf("%s counted %q", h.Name, got)
		}
	}
	b.want(cli.ExitBlocked, "runs rollback -y "+b.lastRun())
	config := b.env["RINGSIDE_CONFIG"]
	b.want(cli.ExitFailed, "hosts run h2 -y --config "+config+" -- exit 7", "s: exit code 7\n", "Nothing can be rolled back", "ringside --config '"+config+"' hosts run h2")
	b.want(cli.ExitFailed, "hosts run h[2-3] -y --parallel 1 --max-failures 1 -- [ ! -e fail ]", "h3  not started")
}

func TestHostsRunWarnsOfACopyThatStillRuns(t *testing.T) {
	b := newSSHBench(t, 1)
	const run = "hosts run h1 -y --accept none --timeout 2s -- until [ -e end ]; do sleep 0.1; done"
	defer b.Write("h1", "end", "")
	b.want(cli.ExitFailed, run, "still running after the timeout")
	first := b.lastRun()
	b.want(cli.ExitBlocked, run, "command/running", "runs resume "+first)

	b.Write("h1", "end", "")
	b.want(0, "runs resume -y "+first)
	b.want(cli.ExitPlanned, strings.Replace(run, "-y", "--dry-run", 1))
}

// Promise (strangers): A host whose marker contradicts the configuration blocks every plan that would run a command or write a file there.
func TestHostsMarkers(t *testing.T) {
	b := newSSHBench(t, 3)
	const marker, wrong = "etc/ringside/marker", "environment=production role=db host=h2 owner=mika"
	b.Write("h2", marker, wrong)
	for _, args := range []string{"hosts stamp --all -y", "hosts run h2 -y -- touch ran", "hosts copy h2 -y " + b.Path("h1", "etc/hostname") + " " + b.Path("h1", "ran")} {
		b.want(cli.ExitBlocked, args, "marker says production, should be development")
	}
	b.want(0, "hosts stamp --all -y --override moved")
	if h1, h2 := b.Read("h1", marker), b.Read("h2", marker); h1 != "environment=development role=proxy host=h1" || h2 != "environment=development role=db host=h2 owner=mika" {
		t.Errorf("markers %q and %q", h1, h2)
	}
	b.want(0, "runs rollback -y --override back "+b.lastRun())
	if h1, h2 := b.Read("h1", marker), b.Read("h2", marker); h1 != "" || h2 != wrong {
		t.Errorf("after the rollback: %q and %q", h1, h2)
	}

	// If a host did not answer when the plan was built, its marker is checked later.
	b.SetDown("h2", true)
	b.want(cli.ExitFailed, "hosts run h2 -y -- echo x >ran")
	b.SetDown("h2", false)
	b.want(cli.ExitBlocked, "runs resume -y "+b.lastRun(), "may now be a different machine")
	b.want(cli.ExitFailed, "runs resume -y --override others "+b.lastRun(), "left alone: its marker says")
	if b.Read("h2", "ran") != "" {
		t.Error("the command ran")
	}
}

func TestHostsCopyAndFetch(t *testing.T) {
	b := newSSHBench(t, 2)
	b.Write("h1", "etc/conf", "old")
	b.Write("h2", "conf", "new")
	copyIt := "hosts copy h1 -y " + b.Path("h2", "conf") + " " + b.Path("h1", "etc") + "/"
	b.want(0, copyIt, "done")
	first := b.lastRun()
	b.want(0, copyIt, "skipped")
	b.want(cli.ExitFailed, strings.TrimSuffix(copyIt, "/"), "etc/ to copy into it")
	b.want(cli.ExitFailed, copyIt+"nowhere/", "there is no directory")
	dir := t.TempDir()
	b.want(cli.ExitFailed, "hosts fetch --all etc/conf "+dir, "✓ 1 host  h1", "h2  etc/conf: no such file")
	if got, _ := os.ReadFile(filepath.Join(dir, "h1", "conf")); string(got) != "new" {
		t.Errorf("fetched %q", got)
	}
	b.want(0, "runs rollback -y "+first)
	if got := b.Read("h1", "etc/conf"); got != "old" {
		t.Errorf("after the rollback: %q", got)
	}
}

// Promise (way back): A command on hosts outlives a killed Ringside; resuming the run finds every job again and runs none twice.
func TestHostsRunSurvivesSignals(t *testing.T) {
	if os.Getenv("RINGSIDE_TEST_CHILD") != "" {
		os.Exit(Main(context.Background(), cli.Options{Args: []string{"hosts", "run", "--all", "-y", "--parallel", "2", "--",
			"echo x >>count; while [ -e wait ]; do sleep 0.05; done; echo finished"}}))
	}
	t.Parallel()
	for _, signal := range []syscall.Signal{syscall.SIGKILL, syscall.SIGHUP, syscall.SIGINT} {
		t.Run(signal.String(), func(t *testing.T) {
			b := newSSHBench(t, 4)
			b.Write("h2", "wait", "")
			b.Write("h3", "wait", "")
			child := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^TestHostsRunSurvivesSignals$")
			labtest.WithoutTerminal(child)
			child.Env = []string{"RINGSIDE_TEST_CHILD=1"}
			for name, value := range b.env {
				child.Env = append(child.Env, name+"="+value)
			}
			if err := child.Start(); err != nil {
				t.Fatal(err)
			}
			sshtest.Until(t, "two running jobs", func() bool { return b.Read("h2", "count")+b.Read("h3", "count") == "xx" })
			child.Process.Signal(signal)
			child.Wait()
			if signal == syscall.SIGINT {
				b.want(0, "runs show "+b.lastRun(), "SIGTERM")
				return
			}
			os.Remove(b.Path("h2", "wait"))
			os.Remove(b.Path("h3", "wait"))
			b.want(0, "runs resume -y "+b.lastRun(), "✓ 4 hosts  h[1-4]\n    finished\n")
			for _, h := range b.Hosts {
				if got := b.Read(h.Name, "count"); got != "x" {
					t.Errorf("%s counted %q", h.Name, got)
				}
			}
		})
	}
}

func TestHostsFromInventory(t *testing.T) {
	b := newSSHBench(t, 2)
	to, list := b.Hosts[0].SSH, filepath.Join(b.env["HOME"], "list")
	os.WriteFile(b.env["RINGSIDE_CONFIG"], fmt.Appendf(nil, `hosts: [{name: h2, tags: [own]}]
hosts_from: {command: [cat, list], every: 1ms, ssh: {config: none, port: %d, identity: %q, known_hosts: %q}}
units: [{name: swiftd, hosts: "tag:db", pid_file: /nowhere}]`, to.Port, to.Identity, to.KnownHosts), 0o600)
	os.WriteFile(list, []byte(`{"all": {"vars": {"ansible_host": "127.0.0.1"}}, "db": ["h1", "h2"],
		"_meta": {"hostvars": {"h1": {"ansible_user": "h1", "site": "osaka"}, "h2": {"ansible_user": "h2"}}}}`), 0o600)
	b.want(0, "hold add tag:db --reason first", "h1") // before any other command has read the inventory
	b.want(0, "hold remove tag:db", "removed 2 holds")
	b.want(0, "hosts run site:osaka tag:own -- cat etc/hostname", "h1\n    h1\n", "h2\n    h2\n")
	os.WriteFile(list, []byte("{}"), 0o600)
	b.want(cli.ExitFailed, "hosts inventory", "shrank from 2 to 0 hosts")
	b.want(0, "status", "critical  h1", "critical  h2", "swiftd is stopped", "warning   inventory") // they are at different sites
	b.want(0, "hosts inventory --accept", "gone: h[1-2]")
	b.want(cli.ExitUsage, "hosts run --all -- true")
}

// Promise (secrets): A password that Ringside recognises in a command for hosts is not shown, recorded or left on the hosts, and a resume never runs the masked command.
func TestHostsRunWithAPassword(t *testing.T) {
	b := newSSHBench(t, 2)
	b.SetDown("h2", true)
	const secret, masked = "hunter2", `PASSWORD=******** sh -c 'echo "got $PASSWORD"; echo "$PASSWORD" | wc -c >>count'`
	command := strings.Replace(masked, "********", secret, 1)
	b.want(cli.ExitPlanned, "hosts run h1 --dry-run -- "+command, "is not recorded")
	b.want(cli.ExitFailed, "hosts run --all -y -- "+command, "got ********", "enter the password in place of", "--command 'PASSWORD=******** sh")
	b.SetDown("h2", false)
	b.want(cli.ExitFailed, "runs resume -y "+b.lastRun(), "✓ 1 host  h1", "h2  not started: the command's password was not recorded")
	b.want(cli.ExitUsage, "hosts run h2 -y -- "+masked, "replace it with the password")
	if h1, h2 := b.Read("h1", "count"), b.Read("h2", "count"); h1 != "8" || h2 != "" {
		t.Errorf("the hosts counted %q and %q", h1, h2)
	}
	kept, _ := filepath.Glob(filepath.Join(b.env["HOME"], "ringside", "ledger.db*"))
	jobs, _ := filepath.Glob(b.Path("h1", ".ringside/jobs/*"))
	if len(kept) == 0 || len(jobs) != 1 {
		t.Fatalf("ledger %v, jobs %v", kept, jobs)
	}
	for _, file := range append(kept, jobs[0]+"/command") {
		if text, _ := os.ReadFile(file); bytes.Contains(text, []byte(secret)) {
			t.Errorf("%s has the password", file)
		}
	}
}
