package command

import (
	"bytes"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"ringside/backends/ssh/sshtest"
	"ringside/views/cli"
)

// cutter takes all connections away after each step that a command reports as done.
type cutter struct {
	relays      []*sshtest.Relay
	delay, away time.Duration

	cuts    int
	pending sync.WaitGroup
}

func (c *cutter) Write(progress []byte) (int, error) {
	if bytes.Contains(progress, []byte(" done  ")) {
		c.cuts++
		c.pending.Go(c.cut)
	}
	return len(progress), nil
}

func (c *cutter) cut() {
	time.Sleep(c.delay)
	for _, r := range c.relays {
		r.Rejects.Store(c.away > 0)
		r.Drop()
	}

	time.Sleep(c.away)
	for _, r := range c.relays {
		r.Rejects.Store(false)
	}
}

// reachThroughRelays puts a relay before the SSH server of every host.
func (p *webPool) reachThroughRelays() (relays []*sshtest.Relay) {
	read := func(name string) string {
		text, err := os.ReadFile(filepath.Join(p.rig, name))
		if err != nil {
			p.t.Fatal(err)
		}
		return string(text)
	}

	config, knownHosts := read("config"), read("known_hosts")
	for host, address := range p.address {
		relay := sshtest.StartRelay(p.t, address+":2222")
		relays = append(relays, relay)
		config = fmt.Sprintf("Host %s\n HostName 127.0.0.1\n Port %d\n%s", host, relay.Port, config)
		knownHosts = strings.Replace(knownHosts, "["+address+"]:2222", fmt.Sprint("[127.0.0.1]:", relay.Port), 1)
	}
	p.write("rig/config", config)
	p.write("rig/known_hosts", knownHosts)
	return relays
}

func TestRealDrainedRestartOutlastsLostConnections(t *testing.T) {
	for name, c := range map[string]*cutter{
		"reset between steps": {},
		"reset within steps":  {delay: 300 * time.Millisecond},
		"away between steps":  {away: 12 * time.Second},
		"away within steps":   {delay: 300 * time.Millisecond, away: 12 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := startWebPool(t)
			c.relays = p.reachThroughRelays()
			p.configure(true)
			p.beforeEachStart("cat /proc/sys/kernel/hostname >>/srv/starts")

			var r result
			failures := countFailuresDuring(func() { r = p.runWatched("units restart s[001-003]/nginx --accept none", c) }, 1, func() bool { return p.serves(balancerHost, "/") })
			c.pending.Wait()
			if failures > 0 || r.code != cli.ExitDone || c.cuts < 3*len(webHosts) {
				t.Errorf("got exit code %d and %d failed requests after %d cuts, want 0, none, and a cut for each step\n%s%s", r.code, failures, c.cuts, r.out, r.err)
			}

			starts := map[string]bool{}
			for range 2 * len(webHosts) {
				starts[strings.TrimSpace(p.fetch(balancerHost, "/starts"))] = true
			}
			if got := slices.Sorted(maps.Keys(starts)); !slices.Equal(got, webHosts) {
				t.Errorf("the balancer leads to hosts that have logged the starts %q, want one for each of %q", got, webHosts)
			}
		})
	}
}
