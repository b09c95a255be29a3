//go:build linux

package stored

import (
	"fmt"
	"os"
	"strings"

	"ringside/actions/services/deploy"
	"ringside/backends/docker/compose"
	"ringside/backends/fleet"
	"ringside/backends/ssh/sshtest"
)

// initDir has the files that init writes. It is in the state directory, so that they are recorded.
const (
	initDir    = "state/ringside/init/"
	initFile   = initDir + "ringside.yaml"
	initConfig = " --config " + initFile
)

// localEngine is a machine on which init finds one engine.
func localEngine(w *world) {
	engines(w)
	w.env = append(w.env, "DOCKER_HOST="+w.lab.Engine("e").Address())
	w.must(os.MkdirAll(w.path(initDir), 0o700))
}

func reachesEngine(w *world) {
	w.env = append(w.env, "DOCKER_HOST=")
	if !lists(containers+initConfig, "name=app")(w) {
		w.t.Errorf("got %+v, want the container app", w.run("", containers+initConfig))
	}
}

// unconfiguredHosts has h1 and h2 in an ssh_config and in an Ansible inventory.
func unconfiguredHosts(w *world) {
	w.needProgram("ssh")
	w.farm = sshtest.Start(w.t, "h1", "h2")
	config := ""
	for _, h := range w.farm.Hosts {
		config += fmt.Sprintf("Host %s\nUser %[1]s\nHostName %s\nPort %d\nIdentityFile %s\nUserKnownHostsFile %s\n", h.Name, h.SSH.Address, h.SSH.Port, h.SSH.Identity, h.SSH.KnownHosts)
	}
	w.write("ssh_config", config)
	w.write(initDir+"staging", "[web]\nh1\nh2\n")
	w.names["baseline"] = "baseline-" + shortSum(w.path(initFile))
}

func ansibleHosts(w *world) {
	w.needProgram("ansible-inventory")
	w.env = append(w.env, "LC_ALL=C.UTF-8")
	unconfiguredHosts(w)
}

// noticesNewBMC checks that check reaches the hosts, and compares them with what init saw.
func noticesNewBMC(w *world) {
	w.farm.Write("h2", "dev/ipmi0", "")
	if !lists("check"+initConfig, "kind=appeared", "name=h2")(w) {
		w.t.Errorf("got %+v, want a BMC that has appeared on h2", w.run("", "check"+initConfig))
	}
}

const siteCompose = `services:
  web: {build: ., expose: [8000], restart: always}
  clock: {build: ., command: sleep 9999, restart: always}
`

// initSite lets the release set up a Compose file for the bare server of .ci/server.
func initSite(w *world) {
	w.write(initDir+"compose.yaml", siteCompose)
	w.write(initDir+"Dockerfile", "FROM busybox\nCMD httpd -f -p 8000\n")

	w.rig("server", "up")
	defer w.rig("server", "down")
	w.rig("server", "desk", append([]string{"env", "-C", initDir, *binary}, strings.Fields("init --host ops@server --domain shop.example --role clock=singleton --yes")...)...)
}

// understandsSite only reads the files, since their server is gone.
func understandsSite(w *world) {
	ctx := w.t.Context()
	f, err := fleet.Load(ctx, w.path(initFile))
	w.must(err)
	shop, _ := f.Service("shop")
	if surprises := append(deploy.Surprises(ctx, shop), f.Notices...); len(surprises) > 0 {
		w.t.Errorf("got the warnings %q, want none", surprises)
	}

	traefik := shop.Traffic[0].Traefik
	got := fmt.Sprintln(f.Engines[0].Address, fleet.Builds.Of(f)[0].Name, shop.FromCompose, shop.Roles[0].Kind, shop.Ports.On("server").Address(fleet.Green), traefik.File)
	if want := "ssh://ops@server shop true singleton 127.0.0.1:19002 /srv/ops/ringside-traefik/shop.yaml\n"; got != want {
		w.t.Errorf("the site is %q, want %q", got, want)
	}

	proxy, err := compose.Read(ctx, compose.Source{File: traefik.Compose, Service: "traefik", Role: fleet.LongLived, Remote: true})
	w.must(err)
	if proxy.Called != "ringside-proxy-traefik-1" || !proxy.HostNetwork() {
		w.t.Errorf("the proxy is %+v, want ringside-proxy-traefik-1 on the host's network", proxy)
	}
}
