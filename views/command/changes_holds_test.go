package command

import (
	"testing"

	"ringside/backends/ssh/sshtest"
	"ringside/views/cli"
)

func TestPreviewThatStartsHeldUnit(t *testing.T) {
	b := scriptBench(t, 1, "")
	b.in("h1", "etc/init.d/swiftd stop")
	b.want(0, "hold add h1/swiftd --reason swap")
	b.write("files/run", "#!/bin/sh\ncd; etc/init.d/swiftd start; echo something\n")
	b.want(cli.ExitFailed, "apply c --dry-run", "the change started swiftd despite a hold")
}

func TestRestartRespectsLateHold(t *testing.T) {
	b := scriptBench(t, 2, "")
	b.in("h2", "etc/init.d/swiftd stop")
	// The restart on h1 lasts until the hold on h2 is set.
	b.in("h1", `sed -i 's|^restart)|restart) echo x >$HOME/began; until [ -e $HOME/go ] \|\| [ ! -d $HOME ]; do sleep 0.01; done;|' etc/init.d/swiftd`)
	done := make(chan struct{})
	go func() {
		defer close(done)
		b.want(cli.ExitFailed, "units restart h[1-2]/swiftd -y --reason test", "h2/swiftd: put on hold by")
	}()
	sshtest.Until(t, "the restart on h1", func() bool { return b.Read("h1", "began") != "" })
	b.want(0, "hold add h2/swiftd --reason swap")
	b.want(0, "hold add h1 --reason late", "h1 is part of run")
	b.Write("h1", "go", "")
	<-done
	b.is("h2", "workers = 4 stopped")
}

func TestNoRestartIsSuggestedForHeldUnit(t *testing.T) {
	b := scriptBench(t, 2, "")
	b.want(cli.ExitUsage, "hold add h2/swift --reason swap", `h2 has no unit "swift"; it has swiftd`)
	b.want(0, "hold add h2/swiftd --reason swap")
	b.write("files/run", shellChange(8, "", ""))
	b.want(cli.ExitFailed, "apply c -y --reason test", "ringside units restart h1/swiftd")
	b.want(cli.ExitFailed, "apply c", "ringside units restart h1/swiftd", "is still in use; on hold (swap)")
	b.want(0, "hold remove h2/swiftd")
	b.want(cli.ExitFailed, "apply c", "ringside units restart 'h[1-2]/swiftd'")
}
