package command

import (
	"strings"
	"testing"
)

func TestRealSiteIsQuietForPlannedWork(t *testing.T) {
	needsAllTests(t)
	t.Parallel()
	b := startMigratingShop(t)
	b.serveElsewhere()
	expectQuiet := func(work string) {
		t.Helper()
		if got := b.shell("sleep 15; cat ../serve/messages"); got != "" { // messages are collected for 10 s
			t.Fatalf("%s sent a message:\n%s", work, got)
		}
	}

	b.shell("echo VERSION=2 >.env; sed -i 's/sleep 1/sleep 90/' compose.yaml; " + deployInPlace)
	expectQuiet("a deploy in place of 90 s")

	b.shell("ringside hold add shop --for 1h --reason 'by hand'")
	if got := b.shell("(" + onNewMachine(deployFromCI) + ") 2>&1 || echo exit $?"); !strings.Contains(got, "by hand") || !strings.Contains(got, "exit 4") {
		t.Errorf("another machine's deploy is not blocked by the hold:\n%s", got)
	}
	b.onServer("docker stop $(docker ps -q --filter label=com.docker.compose.service=web); sleep 90")
	expectQuiet("a stop under a hold")

	b.shell(onNewMachine("ringside hold remove shop"))
	b.shell("timeout 300 sh -c 'until [ -s ../serve/messages ]; do sleep 1; done'")
	if got := b.shell("ringside hold list"); strings.Contains(got, "by hand") {
		t.Errorf("the hold stays on its own machine:\n%s", got)
	}
}
