package command

import (
	"fmt"
	"strings"
	"testing"

	"ringside/views/cli"
)

func TestRollbackKeepsLaterEdits(t *testing.T) {
	b := scriptBench(t, 2, "")
	b.write("files/run", shellChange(8, "restart swiftd", "etc/init.d/swiftd restart"))
	b.want(0, "apply c -y --reason test")
	run := b.lastRun()

	b.in("h1", "echo key >>etc/swiftd.conf")
	b.want(cli.ExitPlanned, "runs rollback "+run+" --dry-run", "swiftd.conf changed since the run", "rolls back /proc/self/cwd/etc/swiftd.conf")
	b.want(0, "runs rollback "+run+" -y --reason test", "h1: later edits are undone too", "is kept as", "restarted swiftd")
	b.is("h1", "workers = 4 running")
	b.has("h1", ".ringside/kept/*/proc/self/cwd/etc/swiftd.conf", "workers = 8 key")
	b.has("h2", ".ringside/kept/*/proc/self/cwd/etc/swiftd.conf", "workers = 8")
}

func TestVerdictNamesHeldHost(t *testing.T) {
	b := scriptBench(t, 2, "")
	b.write("files/run", shellChange(8, "restart swiftd", "etc/init.d/swiftd restart"))
	b.want(0, "hold add h2 --reason test --for 1h")
	b.want(cli.ExitFailed, "apply c -y", "Not in the plan: h2.")
}

func TestEachKindOfRestartHasACanary(t *testing.T) {
	b := scriptBench(t, 4, "")
	b.write("files/run", "#!/bin/sh\ncd\nif [ \"$1\" = -n ]; then echo \"edit $HOME/app\"; cat balancer 2>/dev/null; exit 0; fi\necho x >ran; [ ! -e balancer ]\n")
	b.Write("h3", "balancer", "systemctl restart haproxy")
	b.Write("h4", "balancer", "systemctl restart haproxy")

	b.want(cli.ExitFailed, "apply c -y --reason test", "! restart haproxy", "alone, as canaries")
	for host, want := range map[string]string{"h1": "x", "h2": "absent", "h3": "x", "h4": "absent"} {
		b.has(host, "ran", want)
	}
}

func TestFirstChangeNeedsNoOverride(t *testing.T) {
	b := scriptBench(t, 1, "")
	b.configure("development", "production")
	b.in("h1", "rm etc/ringside/marker")
	b.write("files/run", shellChange(8, "restart swiftd", "etc/init.d/swiftd restart"))

	b.want(cli.ExitFailed, "apply c"+anyway, "no marker, nothing was sent")
	b.want(cli.ExitFailed, "apply c --dry-run", "! restart swiftd", "ringside hosts stamp h1")
	b.is("h1", "workers = 4 running")

	b.want(cli.ExitPlanned, "hosts stamp swift --dry-run", `"environment=production host=h1"`, "environment from the configuration")
	b.want(0, "hosts stamp swift -y --reason test")
	b.want(cli.ExitBlocked, "apply c -y --reason test", "no_staging: true")
	b.want(cli.ExitBlocked, "apply c --dry-run --accept none")
	b.configure("dry_run: -n", "dry_run: -n, no_staging: true")
	b.want(0, "apply c -y --reason test", "has no staging", "runs as the SSH user")
	b.want(0, "apply c --unchanged -y --reason test", "apply on h1")
}

func TestDisabledAgentIsAHold(t *testing.T) {
	b := toolBench(t, 1, "puppet: site.pp, program: openvox")
	b.write("files/site.pp", "")
	b.Write("h1", "var/cache/puppet/state/agent_disabled.lock", `{"disabled_message":"testing a new disk"}`)
	b.want(cli.ExitFailed, "apply c"+anyway, "on hold (Puppet's agent is disabled: testing a new disk)")
}

func TestPlanReadsTheInventoryAgain(t *testing.T) {
	b := scriptBench(t, 2, "")
	to := b.Hosts[0].SSH
	b.write("files/run", shellChange(8, "", ""))
	b.write("ringside.yaml", fmt.Sprintf(`hosts_from: {command: [cat, list], ssh: {config: none, port: %d, identity: %q, known_hosts: %q}}
changes: [{name: c, hosts: web, environment: development, directory: files, script: run, dry_run: -n}]`, to.Port, to.Identity, to.KnownHosts))
	const list = `{"all": {"vars": {"ansible_host": "127.0.0.1", "ansible_user": "{{ inventory_hostname }}"}}, "dev": ["h1", "h2"], "web": [%q]}`

	b.write("list", fmt.Sprintf(list, "h1"))
	b.want(cli.ExitPlanned, "apply c --dry-run", "1 host  h1")
	b.write("list", fmt.Sprintf(list, "h2"))
	b.want(0, "apply c -y")
	b.is("h1", "workers = 4 running")
	b.is("h2", "workers = 8 running")

	b.want(cli.ExitUsage, "hosts stamp all:!wbe", `no host or group matches "wbe"`)
	b.write("list", "broken")
	b.want(cli.ExitPlanned, "hosts stamp all:!web --dry-run", "host=h1", "environment from group dev", "whether these are still the right hosts")
}

func TestRollbackOfPathsWithSpaces(t *testing.T) {
	b := scriptBench(t, 1, "")
	b.in("h1", `mkdir My 'My Site (2)'; echo old | tee 'My Site (2)/a' 'wired 1' >plain`)
	b.write("files/run", `#!/bin/sh
cd
[ "$1" != -n ] || exec printf '%s\n' "write $PWD/My Site (2)/a now" "$PWD/wired 1" "$PWD/plain would change" "create $PWD/new file"
echo new | tee 'My Site (2)/a' 'wired 1' 'new file' >plain`)

	b.want(0, "apply c -y --reason test", "~ "+b.Path("h1", "My Site (2)/a"))
	b.want(0, "runs rollback "+b.lastRun()+anyway)
	b.has("h1", "My*/a wired* plain", "old old old")
	b.in("h1", "test ! -e 'new file'")
}

func TestPreviewLeavesNoDiffOnTheHost(t *testing.T) {
	b := toolBench(t, 1, "puppet: site.pp, program: openvox")
	b.write("files/site.pp", "")
	b.Script("h1", "openvox", `[ "$1" = apply ] || exit 0
echo +private-line; echo +private-line >&2
while [ "$1" != --lastrunreport ]; do shift; done
echo '{status: changed, transaction_completed: true, resource_statuses: {a: {events: [{message: b}]}}}' >"$2"`)

	b.want(cli.ExitPlanned, "apply c --dry-run", "1 change")
	if left := b.in("h1", "test -d .ringside/jobs; grep -rl private-line .ringside || true"); left != "" {
		t.Errorf("got the diff in %s, want it nowhere", left)
	}
}

func TestARestartThatWasOwedIsOnlyANote(t *testing.T) {
	b := scriptBench(t, 1, "")
	b.write("files/run", shellChange(8, "", ""))
	b.want(cli.ExitFailed, "apply c -y --reason test", "applied, needs a restart")

	b.write("files/run", "#!/bin/sh\ncd\n[ \"$1\" != -n ] || exec echo write /proc/self/cwd/etc/motd\necho hello >etc/motd\n")
	b.want(0, "apply c -y --reason test --accept none", "already needs a restart")
	b.want(0, "changes show c", "h1  needs a restart")
}

func TestApplyPrintsALeadingNoteOnce(t *testing.T) {
	b := scriptBench(t, 1, "")
	b.configure("dry_run: -n", "dry_run: -n, args: [db_password=hunter2222]")
	b.write("files/run", "#!/bin/sh\ncase $* in *-n*) echo 'write /proc/self/cwd/etc/swiftd.conf' ;; esac\n")

	r := b.run("apply", "c", "-y", "--reason", "test")
	if got := strings.Count(r.err, "its args seem to contain a secret"); got != 1 {
		t.Errorf("got the note %d times, want once:\n%s", got, r.err)
	}
}

func TestOnlyAChangeThatDeletesAUnitsFileOwesARestart(t *testing.T) {
	b := scriptBench(t, 1, "")
	b.configure("etc/swiftd.conf", "etc/conf.d/*")
	b.in("h1", "mkdir etc/conf.d; touch etc/conf.d/a etc/conf.d/b; etc/init.d/swiftd restart; sleep 0.1")

	b.in("h1", "touch etc/conf.d/.a.swp; rm etc/conf.d/.a.swp") // as an editor does
	b.write("files/run", "#!/bin/sh\ncd\n[ \"$1\" != -n ] || exec echo write /proc/self/cwd/etc/motd\necho hello >etc/motd\n")
	b.want(0, "apply c -y --reason test --accept none")

	b.write("files/run", "#!/bin/sh\ncd\n[ \"$1\" != -n ] || exec echo write /proc/self/cwd/etc/conf.d/b\nrm etc/conf.d/b\n")
	b.want(cli.ExitFailed, "apply c -y --reason test", "needs a restart")

	b.write("files/run", "#!/bin/sh\n")
	b.run("changes", "preview", "c")
	b.want(0, "changes show c", "h1  needs a restart")
}
