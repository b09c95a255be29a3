package command

import (
	"context"
	"fmt"
	"net/netip"
	"os"
	"strings"
	"testing"
	"time"

	"ringside/backends/cloud/cloudtest"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/lab/cloud"
	"ringside/backends/traffic/traffictest"
	"ringside/views/cli"
)

// libvirtNode configures libvirt's test driver, which gives the first domain the second
// address in the range.
const libvirtNode = `<node>
<network><name>n</name><ip address="127.0.4.1" prefix="24"><dhcp><range start="127.0.4.20" end="127.0.4.29"/></dhcp></ip></network>
<domain type="test"><name>owned</name><memory>1048576</memory><os><type>hvm</type></os><devices><interface type="network"><source network="n"/></interface></devices></domain>
</node>`

const acrossCompose = `services:
  svc:
    image: %s
    network_mode: host
    command: ["-listen", "${RINGSIDE_IP}:${RINGSIDE_PORT}"]
    environment: {COLOUR: "${RINGSIDE_COLOUR}"}
    healthcheck: {test: [CMD, /svc, -probe, "http://${RINGSIDE_IP}:${RINGSIDE_PORT}/healthz"], interval: 2s, timeout: 30s}
`

// Blue runs on a real engine whose host is an instance in the fake EC2. Green runs on one
// whose host is a domain of a real libvirtd. Hosts are matched to instances only by
// address.
func TestRealSwapBetweenClouds(t *testing.T) {
	image := os.Getenv("RINGSIDE_TEST_SERVICE")
	if os.Getenv("RINGSIDE_TEST_ALL") == "" || image == "" {
		t.Skip("needs RINGSIDE_TEST_ALL=1 and .ci/engines")
	}
	dir, socket := cloudtest.Libvirtd(t)
	for name, text := range map[string]string{"node.xml": libvirtNode, "compose.yaml": fmt.Sprintf(acrossCompose, image)} {
		if err := os.WriteFile(dir+"/"+name, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	const blueIP, greenIP = "127.0.4.10", "127.0.4.21"
	port := func() int { return int(netip.MustParseAddrPort(traffictest.FreeAddress(t)).Port()) }
	blue, green := port(), port()
	proxy := traffictest.StartProxies(t, fmt.Sprint(blueIP, ":", blue), fmt.Sprint(greenIP, ":", green), "haproxy").Traffic("haproxy")
	svc := fleet.Service{Name: fmt.Sprint("across", os.Getpid()), Environment: "production", Image: image, Compose: fleet.Compose{File: dir + "/compose.yaml", Service: "svc"},
		Engines: []string{"a", "b"}, Colours: map[fleet.Colour][]string{fleet.Blue: {"a"}, fleet.Green: {"b"}},
		Ports:   fleet.Ports{Publish: fleet.Publish{IP: blueIP, Blue: blue, Green: green}, Engines: map[string]fleet.Publish{"b": {IP: greenIP, Blue: blue, Green: green}}},
		Traffic: []fleet.Traffic{proxy}, Gate: fleet.Gate{Path: "/healthz", Times: 3, Status: 200, Errors: 1, Within: 2 * time.Minute},
		Verify: 300 * time.Millisecond, Drain: time.Second, Hold: time.Hour}
	engines := []fleet.Engine{{Name: "a", Host: "h1", Environment: "production", Address: os.Getenv("RINGSIDE_TEST_ENGINE_A")},
		{Name: "b", Host: "h2", Environment: "production", Address: os.Getenv("RINGSIDE_TEST_ENGINE_B")}}
	t.Cleanup(func() { removeService(t, engines, svc.Name) })

	b := newBench(t)
	aws := cloudBench(t, b, cloud.Options{Name: "aws", Kind: cloud.EC2, Machines: []cloud.Machine{{Name: "rented", Address: blueIP}}})[0]
	b.change = func(f *fleet.Fleet) {
		*f = fleet.Fleet{Engines: engines, Services: []fleet.Service{svc}, Hosts: []fleet.Host{{Name: "h1", IPs: []string{blueIP}}, {Name: "h2", IPs: []string{greenIP}}}}
		fleet.Clouds.Set(f, aws.Spec(), fleet.Cloud{Name: "kvm", Libvirt: "test://" + dir + "/node.xml", Socket: socket})
	}
	const yes = " --yes --reason test"
	liveOn := func(live, colour, idle string) {
		t.Helper()
		rows := decode(t, b.prints(t, "instances list --metal -o json "+live+" "+idle, cli.ExitDone).out)
		if runs, other := fmt.Sprint(rows[0]["runs"]), fmt.Sprint(rows[1]["runs"]); !strings.HasPrefix(runs, "["+svc.Name+" "+colour+" live engine") || !strings.HasPrefix(other, "[engine") {
			t.Errorf("%s must be live on the first: %v", colour, rows)
		}
		b.prints(t, "instances stop --dry-run "+live, cli.ExitBlocked, "its only healthy live copy")
	}
	b.prints(t, "deploy "+svc.Name+" 1 --swap"+yes, cli.ExitDone)
	liveOn("kvm/owned", "GREEN", "aws/rented")
	b.prints(t, "instances stop --dry-run aws/rented", cli.ExitPlanned)

	load := traffictest.Load{URL: proxy.URL, Host: proxy.Host, Fast: 4, Slow: 1, Streams: 1}.Start(t)
	load.Warm(t)
	b.prints(t, "deploy "+svc.Name+" 2"+yes, cli.ExitDone)
	for range 5 {
		b.prints(t, "swap "+svc.Name+yes, cli.ExitDone)
	}
	res := load.Stop()
	t.Logf("5 swaps: %v", res)
	if res.Failed+res.Cut > 0 || res.By["1 green"] == 0 || res.By["2 blue"] == 0 {
		t.Errorf("%v, first %s", res, res.First)
	}
	liveOn("aws/rented", "BLUE", "kvm/owned")
	b.prints(t, "instances stop --dry-run kvm/owned", cli.ExitBlocked, "kept for rollback")
}

// removeService removes a service's containers and locks from real engines.
func removeService(t *testing.T, engines []fleet.Engine, name string) {
	set := docker.NewSet(engines)
	defer set.Close()
	for _, e := range set.All() {
		for _, label := range []string{fleet.LabelService, fleet.LabelLock} {
			list, err := e.Labelled(context.Background(), label+"="+name)
			for i := 0; err == nil && i < len(list); i++ {
				err = e.Remove(context.Background(), list[i].ID, true, true)
			}
			if err != nil {
				t.Error(err)
			}
		}
	}
}
