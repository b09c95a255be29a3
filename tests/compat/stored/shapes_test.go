//go:build linux

package stored

import (
	"context"
	"crypto/sha256"
	"fmt"
	"hash/fnv"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"ringside/backends/fleet"
	"ringside/backends/lab"
	"ringside/backends/lab/bmc"
	"ringside/backends/lab/cloud"
	"ringside/backends/lab/sshd"
	"ringside/backends/lab/swift"
	"ringside/backends/ssh/sshtest"
	"ringside/backends/traffic"
)

// epoch is older than any recording. Times before the year after it are never moved.
var epoch = time.Date(2020, 1, 1, 0, 0, 0, 0, time.UTC)

// engines has containers and volumes that date from the same instant in every lab.
func engines(w *world) {
	var running atomic.Bool
	w.engines(func() time.Time {
		if running.Load() {
			return time.Now()
		}
		return epoch
	})
	running.Store(true)
}

func (w *world) engines(now func() time.Time) {
	w.start(lab.Options{Now: now, Speed: 100, Engines: []lab.EngineOptions{{Name: "e", Environment: "development", PullTakes: time.Millisecond, Containers: []lab.ContainerSpec{
		{Name: "app", Image: "team/app:1", Policy: "always"}, {Name: "off", State: "exited"}, {Name: "frozen", State: "paused"}}}}})
	w.lab.Engine("e").AddImage(lab.ImageSpec{Ref: "team/unused:1", Age: 90 * 24 * time.Hour})
	w.lab.Engine("e").AddVolume(lab.VolumeSpec{Name: "spare", Size: 1000, Age: 90 * 24 * time.Hour})
}

// project has the Compose project shop, whose app depends on db, and a bystander in its network.
func project(state string) func(*world) {
	return func(w *world) {
		engines(w)
		e := w.lab.Engine("e")
		e.Add(lab.ContainerSpec{Name: "bystander", Policy: "always", Networks: []string{"shop_default"}})
		e.Add(lab.ContainerSpec{Name: "shop-db-1", Image: "team/app:1", Project: "shop", Service: "db", State: state})
		e.Add(lab.ContainerSpec{Name: "shop-app-1", Image: "team/app:1", Project: "shop", Service: "app", State: state,
			Labels: map[string]string{"com.docker.compose.depends_on": "db:service_started:false"}})
	}
}

// withCommand adds the user's own command note, for a kind of target.
func withCommand(shape func(*world), kind string) func(*world) {
	return func(w *world) {
		shape(w)
		w.more = "commands: [{name: note, for: " + kind + ", command: [echo, noted]}]\n"
	}
}

func sandboxes(w *world) {
	w.engines(time.Now)
	w.write("ci.yaml", "services:\n  db: {image: 'team/app:1', mem_limit: 64m}\n")
	fleet.Templates.Set(w.fleet, fleet.Template{Name: "ci", Compose: w.path("ci.yaml"), Keep: "2h", Price: 1})
}

// services has web and api, each with release 1 live on blue and release 0 idle on green.
func services(w *world) { w.services(func(*lab.ServiceOptions) {}) }

func (w *world) services(editWeb func(*lab.ServiceOptions)) {
	o := lab.Options{Releases: map[string]lab.Release{"team/web:2": {}, "team/web:3": {}, "team/web:dies": {Dies: true}}, Engines: []lab.EngineOptions{{Name: "e", Environment: "development", PullTakes: time.Millisecond}}}
	for _, name := range []string{"web", "api"} {
		for version, colour := range []string{"green", "blue"} {
			image := fmt.Sprint("team/", name, ":", version)
			o.Engines[0].Containers = append(o.Engines[0].Containers, lab.ContainerSpec{Name: name + "-" + colour, Image: image,
				Labels: map[string]string{fleet.LabelService: name, fleet.LabelColour: colour, fleet.LabelImage: image}})
		}
		o.Services = append(o.Services, lab.ServiceOptions{Name: name, Engines: []string{"e"}, Image: "team/" + name, Health: 30 * time.Millisecond,
			Gate: fleet.Gate{Times: 2, Within: time.Minute}, Verify: 100 * time.Millisecond, Drain: 100 * time.Millisecond})
	}
	editWeb(&o.Services[0])
	w.start(o)
	for _, s := range w.fleet.Services {
		for _, c := range fleet.Colours {
			w.names[fmt.Sprint(s.Name, " ", c)] = s.Ports.On("e").Address(c)
		}
	}
}

// visited has users on web, whose responses a canary can count.
func visited(w *world) {
	w.services(func(web *lab.ServiceOptions) { web.Rate, web.Canary = 100, fleet.Canary{Responses: 20} })
}

func startCanary(w *world) {
	web := w.fleet.Services[0]
	w.must(traffic.New(web, web.Traffic[0]).Raise(w.t.Context(), traffic.Share{To: fleet.Green, Percent: 25}, true))
}

func abandonedCanary(w *world) {
	services(w)
	startCanary(w)
}

// roles gives web's next release a job, a worker and a singleton.
func roles(w *world) {
	w.services(func(web *lab.ServiceOptions) {
		web.Roles = []fleet.Role{{Name: "migrate", Kind: fleet.Job}, {Name: "worker", Kind: fleet.Worker}, {Name: "cron", Kind: fleet.Singleton}}
	})
}

// composed has a web that "docker compose up" runs on blue's port.
func composed(w *world) {
	services(w)
	var blue engineObject
	for _, c := range w.inspectWeb() {
		w.lab.Engine("e").Remove(c.Name)
		if c.Name == "web-blue" {
			blue = c
		}
	}
	blue.Name = "web-web-1"
	blue.Labels = map[string]string{"com.docker.compose.project": "web", "com.docker.compose.service": "web"}
	w.runContainer(blue)
}

// releasedByCompose has a web whose Compose file names the next release, as after init.
func releasedByCompose(w *world) {
	services(w)
	w.fleet.Services[0].FromCompose = true
	w.must(os.WriteFile(w.fleet.Services[0].Compose.File, []byte("name: web\nservices:\n  web: {image: 'team/web:2', ports: ['8080'], network_mode: bridge}\n"), 0o600))
}

// unsaved has a proxy whose file names the idle colour.
func unsaved(w *world) {
	services(w)
	w.must(os.WriteFile(w.lab.Proxies("web")[0].MapFile(), []byte("web.example be_web_green\n"), 0o600))
}

func builds(w *world) {
	services(w)
	p, err := w.lab.AddBuilds(w.fleet)
	w.must(err)
	p.Pause = func(context.Context, string) error { return nil }
	server := httptest.NewServer(http.HandlerFunc(func(out http.ResponseWriter, r *http.Request) {
		if err := p.Run(r.Context(), strings.Split(r.FormValue("command"), "\n"), r.FormValue("dir"), out); err != nil {
			fmt.Fprintln(out, err)
		}
	}))
	w.t.Cleanup(server.Close)
	w.env = append(w.env, "LAB_PACKER="+server.URL)
}

func registries(w *world) {
	w.start(lab.Options{Sites: true, Engines: []lab.EngineOptions{}})
	w.fleet.Sites = []fleet.Site{{Name: "tokyo"}, {Name: "shanghai"}}
}

// bmcs has sw001 and sw002, which are on, and sw003, which is off.
func bmcs(w *world) {
	hosts := bmc.Many(3)
	hosts[2].Off = true
	w.start(lab.Options{Speed: 200, Hosts: hosts, Engines: []lab.EngineOptions{}})
}

// redfish has sw001, whose BMC can mount an image.
func redfish(w *world) {
	hosts := bmc.Many(1)
	hosts[0].Protocol = bmc.Redfish
	w.start(lab.Options{Speed: 200, Hosts: hosts, Engines: []lab.EngineOptions{}})
}

// eventLog names the time of sw001's newest event, by which a run recognises the log.
func eventLog(w *world) {
	bmcs(w)
	w.configure()
	w.elsewhere(func() {
		at, err := time.Parse(time.RFC3339, fmt.Sprint(w.rows("", "power sel sw001")[0]["at"]))
		w.must(err)
		w.names["newest event"] = fmt.Sprintf(" %d ", at.Unix())
	})
}

// rebooting has sw001 and sw002, which reboot over SSH into a newer kernel.
func rebooting(w *world) {
	hosts := bmc.Many(2)
	for i := range hosts {
		hosts[i].BootsIn = 50 * time.Millisecond
	}
	w.start(lab.Options{Speed: 1, Hosts: hosts, Engines: []lab.EngineOptions{}})

	systems := map[string]*sshd.Host{}
	for _, h := range hosts {
		systems[h.Name] = &sshd.Host{Name: h.Name, Kernel: "6.1.0-38-amd64", Installed: "6.1.0-42-amd64", Now: time.Now, Files: map[string]string{}, Machine: w.lab.BMC(h.Name)}
		systems[h.Name].Asked = func(script string, args []string) {
			if script == "command" {
				w.followPool(h.Name, args[0])
			}
		}
	}

	server, err := sshd.Start(w.dir, func(host string) bool { return w.lab.BMC(host).Running() },
		func(ctx context.Context, s sshd.Session) int {
			if w.onSession != nil {
				w.onSession()
			}
			return systems[s.Host].Serve(ctx, s)
		})
	w.must(err)
	w.t.Cleanup(server.Close)
	for i, h := range w.fleet.Hosts {
		w.fleet.Hosts[i].SSH = server.SSH(h.Name)
	}
}

func cluster(w *world) {
	hosts := bmc.Many(6)
	hosts[0].Protocol = bmc.Redfish
	w.start(lab.Options{Speed: 200, Hosts: hosts, Engines: []lab.EngineOptions{}, Swift: &swift.Options{Name: "objects", Environment: "development", Disks: 1, PartPower: 6, Calm: true,
		Nodes: []string{"sw001", "sw002", "sw003", "sw004", "sw005", "sw006"}}})
	c := &w.fleet.Clusters[0]
	c.Recon.Timeout = 8 * time.Second
	w.names["nodes"] = strings.TrimSuffix(w.fleet.Hosts[0].IPs[0], "1")
	w.names["cluster's file"] = clusterFile(c.Name, c.Rings.Path)
}

func clusterFile(name, rings string) string {
	h := fnv.New32a()
	fmt.Fprint(h, ":", rings)
	return fmt.Sprintf("swift-%s-%08x", name, h.Sum32())
}

// brokenDisk has a failed disk in a server whose BMC can light its slot.
func brokenDisk(w *world) {
	cluster(w)
	w.farm = sshtest.Start(w.t, "sw001")
	w.farm.Write("sw001", "etc/fstab", "/dev/sdb1 /srv/node/d1 xfs defaults 0 0\n")
	w.farm.Script("sw001", "lsblk", "echo disk "+bmc.DriveSerial("sw001", "d1"))
	w.fleet.Hosts[0].SSH = w.farm.Hosts[0].SSH
	w.lab.Swift().Break("sw001", "d1")
}

func newDisk(w *world) {
	w.lab.Swift().Mount("sw001", "d1")
	w.farm.Script("sw001", "lsblk", "echo disk NEW")
}

// shells has h1 and h2, which run a real shell and a daemon, and the change c for them.
func shells(w *world) {
	w.farm = sshtest.Start(w.t, "h1", "h2")
	w.fleet.Hosts, w.names["hosts"] = w.farm.Hosts, w.farm.Path("", "")
	for _, h := range w.farm.Hosts {
		w.farm.Write(h.Name, "etc/ringside/marker", "environment=development\n")
		w.farm.Write(h.Name, "etc/d.conf", "workers = 4\n")
		w.farm.Write(h.Name, "etc/init.d/d", `#!/bin/sh
cd "$RINGSIDE_ROOT"
case $1 in
status) [ -e d.pid ] || exit 3 ;;
start) [ -e d.pid ] || { setsid sleep 600 </dev/null >/dev/null 2>&1 & echo $! >d.pid; } ;;
stop) [ ! -e d.pid ] || { kill "$(cat d.pid)"; rm d.pid; } ;;
restart) "$0" stop; "$0" start ;;
esac
echo "$1" >>d.log
`)
		script := w.farm.Path(h.Name, "etc/init.d/d")
		w.must(os.Chmod(script, 0o700))
		daemon := func(verb string) {
			c := exec.Command(script, verb)
			c.Env = append(os.Environ(), "RINGSIDE_ROOT="+w.farm.Path(h.Name, ""))
			w.must(c.Run())
		}
		daemon("start")
		w.t.Cleanup(func() { daemon("stop") })
	}
	w.write("motd", "hello\n")
	w.write("files/run", `#!/bin/sh
cd
if [ "$1" = -n ]; then
	grep -q 8 etc/d.conf || printf 'write /proc/self/cwd/etc/d.conf\nrestart d\n'
else
	echo 'workers = 8' >etc/d.conf && etc/init.d/d restart
fi
`)
	w.more = `units: [{name: d, hosts: "h[1-2]", pid_file: /proc/self/cwd/d.pid, files: /proc/self/cwd/etc/d.conf, settle: 10ms}]
changes: [{name: c, hosts: "h[1-2]", environment: development, directory: files, script: run, dry_run: -n, settle: 0s}]
`
}

// playbook has h1, and the change c for the real Ansible.
func playbook(w *world) {
	w.needProgram("ansible-playbook")

	w.farm = sshtest.Start(w.t, "h1")
	w.fleet.Hosts, w.names["hosts"] = w.farm.Hosts, w.farm.Path("", "")
	w.farm.Write("h1", "etc/ringside/marker", "environment=development\n")
	w.farm.Write("h1", "etc/d.conf", "workers = 4\n")

	// What differs between labs stays outside the repository, so that it keeps its revision.
	to := w.farm.Hosts[0].SSH
	w.env = append(w.env, "LC_ALL=C.UTF-8", "H1="+w.farm.Path("h1", ""),
		fmt.Sprintf("ANSIBLE_SSH_ARGS=-F none -p %d -i %s -o UserKnownHostsFile=%s", to.Port, to.Identity, to.KnownHosts))
	w.write("files/ansible.cfg", "[defaults]\ninventory = hosts.ini\nremote_tmp = $HOME/tmp\n[ssh_connection]\npipelining = true\n")
	w.write("files/hosts.ini", "h1 ansible_host=127.0.0.1 ansible_user=h1 ansible_python_interpreter=/usr/bin/python3\n")
	w.write("files/site.yml", `- hosts: all
  gather_facts: false
  tasks:
    - lineinfile: {path: "{{ lookup('env', 'H1') }}/etc/d.conf", regexp: ^workers, line: workers = 8}
`)
	w.more = "changes: [{name: c, hosts: h1, environment: development, directory: files, playbook: site.yml, settle: 0s}]\n"
}

// identified has a host that reports its machine's UUID.
func identified(w *world) {
	w.farm = sshtest.Start(w.t, "h1")
	w.fleet.Hosts = w.farm.Hosts
	w.farm.Write("h1", "sys/class/dmi/id/product_uuid", "4c4c4544-0042-3510-8052-b4c04f385931\n")

	w.names["identities"] = "identities/" + shortSum(w.path("ringside.yaml"))
}

// silentEngine has a problem: the engine gone does not answer.
func silentEngine(w *world) {
	w.fleet.Engines = append(w.fleet.Engines, fleet.Engine{Name: "gone", Environment: "development", Address: "unix:///proc/self/cwd/gone.sock"})
}

// installs has the new server sw121.
func installs(w *world) { w.startNewServers("sw121") }

func (w *world) startNewServers(names ...string) {
	hosts := slices.DeleteFunc(lab.DemoHosts(), func(h bmc.Spec) bool { return !slices.Contains(names, h.Name) })
	w.start(lab.Options{Speed: 100, Hosts: hosts, Swift: &swift.Options{Disks: 1, PartPower: 6, Calm: true, Nodes: []string{"n1", "n2", "n3", "n4", "n5", "n6"}}})
	w.fleet = &fleet.Fleet{Environment: "verification", Sites: w.fleet.Sites, Hosts: w.fleet.Hosts, Credentials: w.fleet.Credentials}
	w.must(w.lab.AddInstalls(w.fleet))
	p := &fleet.Profiles.Of(w.fleet)[0]
	p.AnswersWithin, p.Change = time.Minute, ""
}

// failingTests makes an install get stuck at its tests.
func failingTests(w *world) {
	installs(w)
	fleet.Profiles.Of(w.fleet)[0].LocalTests = "cat " + w.path("result.tap")
	w.write("result.tap", "1..1\nnot ok 1 cables\n")
}

func passingTests(w *world) { w.write("result.tap", "1..1\nok 1 cables\n") }

func clouds(w *world) {
	c, err := cloud.Start(cloud.Options{Name: "private", Kind: cloud.OpenStack, Environment: "development", Dir: w.dir, Machines: []cloud.Machine{
		{Name: "vm", Size: "m1.small", Age: 48 * time.Hour, Tags: map[string]string{"owner": "ops"}}, {Name: "off", Size: "m1.small", Age: 48 * time.Hour, Off: time.Hour}}})
	w.must(err)
	w.t.Cleanup(c.Close)
	w.cloud = c
	s := c.Spec()
	fleet.Clouds.Set(w.fleet, s)
	fleet.Prices.Set(w.fleet, fleet.Price{Size: "m1.small", PerHour: "0.02 USD"})
	sum := sha256.Sum256([]byte(s.OpenStack + "\x00\x00\x00\x00" + s.File + "\x00\x00\x00"))
	w.names["cloud's file"] = fmt.Sprintf("private-%x", sum[:4])
}

func inventory(w *world) {
	w.write("list", `{"all": {"hosts": ["inv1", "inv2"]}, "_meta": {"hostvars": {"inv1": {"ansible_host": "127.0.0.1"}, "inv2": {"ansible_host": "127.0.0.1"}}}}`)
	w.more = "hosts_from: {command: [cat, list]}\n"
	w.configure()
	f, err := fleet.Load(w.t.Context(), w.path("ringside.yaml"))
	w.must(err)
	s := f.HostsFrom[0].SSH
	released := struct{ Address, Port, User, Config, Identity, KnownHosts, Watch any }{s.Address, s.Port, s.User, s.Config, s.Identity, s.KnownHosts, s.Watch}
	sum := sha256.Sum256(fmt.Append(nil, w.dir, f.HostsFrom[0].Command, released))
	w.names["inventory's file"] = fmt.Sprintf("inventory-%x", sum[:6])
}
