package command

import (
	"os"
	"strings"
	"testing"
)

func TestRealSiteRestartFailsNoRequest(t *testing.T) {
	if os.Getenv("RINGSIDE_TEST_ALL") == "" {
		t.Skip("takes minutes: set RINGSIDE_TEST_ALL=1")
	}
	b := startBareServers(t, 2)
	b.writeGuideFiles()
	b.shell("ringside init --host ops@server --host ops@server2 --domain shop.example && printf '    %s: 1s\\n' verify drain >>ringside.yaml")
	b.shell("ringside deploy shop --swap --start-missing --yes")

	b.shell(`(until [ -e ../stop ]; do curl -fsS --rate 20/s 'https://shop.example/?[1-20]'; done; touch ../stopped) >../load 2>&1 &`)
	b.shell("ringside containers restart shop --yes --accept none")

	const isOut = "ssh ops@server grep -q out.for.a.restart ringside-traefik/shop.yaml"
	const elsewhere = "XDG_STATE_HOME=$PWD/../elsewhere RINGSIDE_SHARED=$PWD/../elsewhere "
	b.shell("ringside containers restart shop --yes >/dev/null 2>&1 & until " + isOut + "; do kill -0 $! || exit; done; kill -9 $!")
	b.expect(elsewhere+"ringside status --read-timeout 1m", "a restart took its server")
	b.shell(elsewhere + "ringside services settle shop --yes --accept none && ! " + isOut)

	if got := b.shell("touch ../stop; until [ -e ../stopped ]; do sleep 0.1; done; sort -u ../load"); strings.TrimSpace(got) != "first release" {
		t.Errorf("users got %q, want the page and no error", got)
	}
}
