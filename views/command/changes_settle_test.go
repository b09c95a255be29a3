package command

import (
	"fmt"
	"strings"
	"testing"

	"ringside/backends/lab/labtest"
	"ringside/views/cli"
)

// The daemon dies right after Ringside has first seen it running again, and a supervisor restarts it.
//
// Promise (gate): A host of a change is done only once its units have stayed up for the settling time.
func TestUnitMustStayUp(t *testing.T) {
	b := scriptBench(t, 2, "")
	b.configure("settle: 50ms", "settle: 1h")
	b.write("files/run", shellChange(8, "restart swiftd", "etc/init.d/swiftd restart; (while [ ! -e calm ] && sleep 0.5; do etc/init.d/swiftd restart; done; touch ended) >/dev/null 2>&1 &"))
	defer b.in("h1", "touch calm; until [ -e ended ]; do sleep 0.05; done")
	b.want(cli.ExitFailed, "apply c -y --reason test", "h1: unit swiftd")
	b.is("h2", "workers = 4 running")
}

func TestHealthCheck(t *testing.T) {
	labtest.Slow(t)
	b := scriptBench(t, 2, `, health: "cd; ! grep 16 etc/swiftd.conf"`)
	b.write("files/run", shellChange(8, "restart swiftd", "etc/init.d/swiftd restart"))
	b.want(0, "apply c -y --reason test")
	b.write("files/run", shellChange(16, "kick", ""))
	if out := b.want(cli.ExitFailed, "apply c -y --reason test", "the health check failed: workers = 16", "runs rollback"); strings.Contains(out, "needs a restart") {
		t.Errorf("a restart is owed after a failure:\n%s", out)
	}
	b.is("h2", "workers = 8 running")
	if out := b.want(cli.ExitPlanned, "runs rollback "+b.lastRun()+" --dry-run", "a rollback does not undo kick"); strings.Contains(out, "is changed first") {
		t.Errorf("a rollback has no canary:\n%s", out)
	}
	b.want(0, "runs rollback "+b.lastRun()+" -y --reason test", "not undone: kick", "Not undone: kick.")
	b.is("h1", "workers = 8 running")
}

func TestDryRunOnStderr(t *testing.T) {
	b := scriptBench(t, 1, "")
	b.write("files/run", "#!/bin/sh\necho would do something >&2\n")
	b.want(cli.ExitPlanned, "apply c --dry-run", "would do something")
	b.write("files/run", "#!/bin/sh\nprintf checking; echo restart swiftd >&2\n")
	b.want(cli.ExitPlanned, "apply c --dry-run", "! restart swiftd")
}

// The second apply finds nothing to change, which must not open the gate to production.
func TestFailedHostMustRecover(t *testing.T) {
	labtest.Slow(t)
	b := scriptBench(t, 1, `, health: "cd; test -e well"`)
	b.write("files/run", shellChange(8, "restart swiftd", "etc/init.d/swiftd restart"))
	b.want(cli.ExitFailed, "apply c"+anyway, "the health check failed")
	b.want(cli.ExitFailed, "apply c"+anyway, "h1  failed: the health check failed")
	b.in("h1", "touch well")
	b.want(0, "apply c"+anyway, "h1  up to date")
}

// Promise (gate): While a host is broken by a change, that change reaches no other host before it has mended that one.
func TestALossOutlivesItsRun(t *testing.T) {
	labtest.Slow(t)
	b := scriptBench(t, 2, "")
	b.write("files/run", shellChange(8, "kick", "etc/init.d/swiftd stop"))
	b.want(cli.ExitFailed, "apply c h2"+anyway, "h2: unit swiftd is stopped")
	b.want(cli.ExitBlocked, "apply c -y --reason test", "h2  failed: unit swiftd", "broke it")

	b.write("files/run", shellChange(16, "kick", "etc/init.d/swiftd stop; true"))
	b.want(cli.ExitFailed, "apply c -y --reason test", "h2: unit swiftd is stopped")
	b.is("h1", "workers = 4 running")

	b.write("files/run", shellChange(32, "restart swiftd", "etc/init.d/swiftd restart"))
	b.want(0, "apply c -y --reason test")
	b.is("h2", "workers = 32 running")
}

func TestRollbackWithoutItsRestartKeepsTheLoss(t *testing.T) {
	labtest.Slow(t)
	b := scriptBench(t, 2, "")
	b.write("files/run", shellChange(8, "kick", "etc/init.d/swiftd stop; true"))
	b.want(cli.ExitFailed, "apply c"+anyway)
	b.want(cli.ExitFailed, "runs rollback "+b.lastRun()+anyway, "still stopped: swiftd")
	b.want(cli.ExitFailed, "apply c"+anyway, "h1: unit swiftd is stopped")
	b.is("h2", "workers = 4 running")
}

func TestRollbackOfAScriptRestoresWhatItNamed(t *testing.T) {
	b := scriptBench(t, 1, "")
	b.in("h1", "echo good >motd; mkdir www")
	b.write("files/run", "#!/bin/sh\ncd; [ \"$1\" != -n ] || exec echo $HOME/motd $HOME/www\nrm motd; touch www/new\n")
	b.want(cli.ExitPlanned, "apply c --dry-run", "www (no rollback)")
	b.want(0, "apply c"+anyway)
	b.want(cli.ExitFailed, "runs rollback "+b.lastRun()+anyway, "there is no backup of")
	b.in("h1", "grep good motd")
}

func TestADirectoryThatAScriptCreatedIsNothingToRestore(t *testing.T) {
	b := scriptBench(t, 1, "")
	b.write("files/run", "#!/bin/sh\ncd; [ \"$1\" != -n ] || exec echo $HOME/release\nmkdir release; touch release/new\n")
	b.want(0, "apply c"+anyway)
	b.want(0, "runs rollback "+b.lastRun()+anyway)
}

func TestARollbackRestoresTheOtherFilesIfOneIsInTheWay(t *testing.T) {
	b := scriptBench(t, 1, "")
	b.in("h1", "echo good >a; echo good >b")
	b.write("files/run", "#!/bin/sh\ncd; [ \"$1\" != -n ] || exec echo $HOME/a $HOME/b\necho new >a; echo new >b\n")
	b.want(0, "apply c"+anyway)
	b.in("h1", "rm a; mkdir a")
	b.want(cli.ExitFailed, "runs rollback "+b.lastRun()+anyway, "is a directory now")
	b.in("h1", "grep good b")
}

func TestRollbackRestartsWhatItsRunBroke(t *testing.T) {
	labtest.Slow(t)
	b := scriptBench(t, 1, "")
	b.write("files/run", shellChange(8, "restart swiftd", "etc/init.d/swiftd stop; exit 1"))
	b.want(cli.ExitFailed, "apply c"+anyway)
	b.want(0, "runs rollback "+b.lastRun()+anyway)
	b.is("h1", "workers = 4 running")
}

func TestRollbackRestartsWhatItsRunStoppedAndStarted(t *testing.T) {
	labtest.Slow(t)
	b := scriptBench(t, 1, "")
	b.write("files/run", shellChange(8, `stop swiftd\nstart swiftd`, "etc/init.d/swiftd stop; etc/init.d/swiftd start"))
	b.want(0, "apply c"+anyway)
	b.want(0, "runs rollback "+b.lastRun()+anyway, "restarted swiftd")
	b.is("h1", "workers = 4 running")
}

func TestRollbackOffersToStartWhatDied(t *testing.T) {
	labtest.Slow(t)
	b := scriptBench(t, 1, "")
	b.write("files/run", shellChange(8, "kick", "etc/init.d/swiftd stop; exit 1"))
	b.want(cli.ExitFailed, "apply c"+anyway)
	run := b.lastRun()
	b.want(cli.ExitFailed, "runs rollback "+run+" -y --reason test", "still stopped: swiftd", "ringside units restart h1/swiftd")
	b.want(0, "changes show c", "swiftd did not come back after the rollback")
	b.want(0, "units restart h1/swiftd -y --reason test")
	b.is("h1", "workers = 4 running")
	b.want(0, "changes show c", "not previewed")
	b.want(0, "runs rollback "+run+anyway)
}

func TestScriptThatCannotBeExecuted(t *testing.T) {
	b := scriptBench(t, 1, "")
	b.writeAll(map[string]string{"run": "echo without an interpreter line\n"})
	b.want(cli.ExitPlanned, "apply c --dry-run", "without an interpreter line")
}

// quietFailures checks two failures after which the script succeeds and systemd says "active".
func quietFailures(t *testing.T) {
	b := systemdBench(t, "sh", "script: run, dry_run: -n")
	change := func(file, line, command string) {
		b.write("files/run", fmt.Sprintf("#!/bin/sh\nif [ \"$1\" = -n ]; then grep -q %[2]s %[1]s || echo %[3]s %[1]s; exit; fi\n"+
			"sleep 0.06; echo %[2]s >>%[1]s; %[3]s; true\n", file, line, command))
	}
	change("/etc/swiftd.conf", "invalid", "systemctl reload swiftd")
	if out := b.want(cli.ExitFailed, "apply c s004"+anyway, "rejected its configuration files", "runs rollback"); strings.Contains(out, "units restart") {
		t.Errorf("a restart would load the files that were rejected:\n%s", out)
	}
	b.want(0, "runs rollback "+b.lastRun()+anyway, "reloaded swiftd")

	// A directory cannot be restored, but the configuration can.
	b.write("files/run", "#!/bin/sh\nif [ \"$1\" = -n ]; then echo write /etc/swiftd.conf /etc/ringside; echo systemctl reload swiftd; exit; fi\n"+
		"sleep 0.06; echo '# more' >>/etc/swiftd.conf; touch /etc/ringside/new; systemctl reload swiftd\n")
	b.want(0, "apply c s004"+anyway)
	b.want(cli.ExitFailed, "runs rollback "+b.lastRun()+anyway, "there is no backup of", "reloaded swiftd")

	// systemd reads a drop-in again only if that is newer.
	const dropIn = "/etc/systemd/system/swiftd.service.d/a.conf"
	b.in("s006", "mkdir -p etc/systemd/system/swiftd.service.d; printf '[Service]\\nNice=1\\n' >"+dropIn+"; systemctl daemon-reload; systemctl restart swiftd")
	b.write("files/run", "#!/bin/sh\nif [ \"$1\" = -n ]; then echo write "+dropIn+"; echo systemctl restart swiftd; exit; fi\n"+
		"sleep 0.06; echo Nice=2 >>"+dropIn+"; systemctl daemon-reload; systemctl restart swiftd\n")
	b.want(0, "apply c s006"+anyway)
	b.want(0, "runs rollback "+b.lastRun()+anyway, "restarted swiftd")
	b.in("s006", "systemctl show swiftd -p Nice | grep -x Nice=1 && rm "+dropIn+" && systemctl daemon-reload")

	b.in("s005", `systemctl stop swiftd; cat >etc/systemd/system/swiftd.service <<'END'
[Service]
Type=forking
GuessMainPID=no
RemainAfterExit=yes
ExecStart=/bin/sh -c 'grep -q crash /etc/swiftd.conf || { sleep 9999 & }'
END
systemctl daemon-reload; systemctl start swiftd`)
	change("/etc/swiftd.conf", "crash", "systemctl restart swiftd")
	b.want(cli.ExitFailed, "apply c s005"+anyway, "swiftd has no process left")
	run := b.lastRun()
	b.want(cli.ExitFailed, "apply c s005"+anyway, "s005  failed: unit swiftd")
	b.want(0, "runs rollback "+run+" -y --reason test", "restarted swiftd")
}
