package command

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"ringside/backends/lab/labtest"
	"ringside/backends/ssh/sshtest"
	"ringside/views/cli"
)

// The connection over which the change ran stays open, so only a new login shows the harm.
func TestChangeThatEndsLoginsFails(t *testing.T) {
	labtest.Slow(t)
	b := scriptBench(t, 2, "")
	relay := b.reachFirstHostThroughRelay()
	b.write("files/run", shellChange(8, "restart swiftd", "etc/init.d/swiftd restart; touch changed; until [ -e ../locked ]; do sleep 0.05; done"))

	ended := make(chan result, 1)
	go func() { ended <- b.run("apply", "c", "--yes", "--reason", "test") }()
	sshtest.Until(t, "the change on h1", func() bool {
		_, err := os.Stat(b.Path("h1", "changed"))
		return err == nil || len(ended) > 0
	})
	relay.Rejects.Store(true)
	b.Write("", "locked", "")

	if r := <-ended; r.code != cli.ExitFailed || !strings.Contains(r.out+r.err, "SSH fails") {
		t.Errorf("got %+v, want a failure that names SSH", r)
	}
	b.is("h1", "workers = 8 running")
	b.is("h2", "workers = 4 running")
}

func (b *changeBench) reachFirstHostThroughRelay() *sshtest.Relay {
	relay, login := b.Relay(), b.Hosts[0].SSH
	knownHosts := filepath.Base(login.KnownHosts)
	known := b.Read("", knownHosts)
	_, key, _ := strings.Cut(known, " ")
	b.Write("", knownHosts, fmt.Sprintf("%s\n[%s]:%d %s\n", known, login.Address, relay.Port, key))

	config, err := os.ReadFile(b.env["RINGSIDE_CONFIG"])
	if err != nil {
		b.t.Fatal(err)
	}
	b.write("ringside.yaml", strings.Replace(string(config), fmt.Sprint("port: ", login.Port), fmt.Sprint("port: ", relay.Port), 1))
	return relay
}
