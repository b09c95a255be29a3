package command

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"ringside/backends/fleet"
	labbmc "ringside/backends/lab/bmc"
	"ringside/views/cli"
)

// webPool is three hosts with systemd and nginx behind a real HAProxy, on a rig of its own. Simulated BMCs
// switch the hosts, and a boot from the network writes an installer's logs.
type webPool struct {
	t        testing.TB
	dir, rig string
	address  map[string]string
	bmcs     *labbmc.BMCs
}

const balancerHost = "s004"

var webHosts = []string{"s001", "s002", "s003"}

func startWebPool(t testing.TB) *webPool {
	if os.Getenv("RINGSIDE_TEST_HOSTS_RIG") == "" || os.Getenv("RINGSIDE_TEST_ALL") == "" {
		t.Skip("needs RINGSIDE_TEST_ALL=1, nginx, HAProxy, and RINGSIDE_TEST_HOSTS_RIG with the path of .ci/hosts")
	}

	p := &webPool{t: t, dir: t.TempDir(), address: map[string]string{}}
	p.rig = filepath.Join(p.dir, "rig")
	p.control("up", "0", "4")
	t.Cleanup(func() { p.control("down") })

	listed, _ := os.ReadFile(filepath.Join(p.rig, "addresses"))
	for line := range strings.Lines(string(listed)) {
		words := strings.Fields(line)
		p.address[words[0]] = words[1]
	}

	var specs []labbmc.Spec
	for _, host := range webHosts {
		p.installWebServer(host)
		specs = append(specs, labbmc.Spec{Name: host, Protocol: labbmc.Redfish, BootsIn: time.Second})
	}
	p.installBalancer()

	var err error
	if p.bmcs, err = labbmc.Start(labbmc.Options{Hosts: specs}); err != nil {
		t.Fatal(err)
	}
	var machines sync.WaitGroup
	for _, host := range webHosts {
		machines.Go(func() { p.followPower(t.Context(), host) })
	}
	t.Cleanup(func() { machines.Wait(); p.bmcs.Close() })

	for _, host := range append([]string{balancerHost}, webHosts...) {
		for began := time.Now(); !p.serves(host, "/"); time.Sleep(100 * time.Millisecond) {
			if time.Since(began) > time.Minute {
				t.Fatalf("%s does not serve the shop", host)
			}
		}
	}
	return p
}

func (p *webPool) control(verb string, args ...string) {
	if out, err := exec.Command(os.Getenv("RINGSIDE_TEST_HOSTS_RIG"), append([]string{verb, p.rig}, args...)...).CombinedOutput(); err != nil {
		p.t.Errorf("%s %q: %v\n%s", verb, args, err, out)
	}
}

func (p *webPool) write(path, text string) {
	path = filepath.Join(p.dir, path)
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		p.t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(text), 0o755); err != nil {
		p.t.Fatal(err)
	}
}

// boot starts a host with more files, which it also has after later boots.
func (p *webPool) boot(host, daemon string, files map[string]string) {
	files["etc/ringside/marker"] = "environment=verification host=" + host + "\n"
	for name, text := range files {
		p.write("rig/"+host+"/disk/"+name, text)
	}

	wanted := filepath.Join(p.rig, host, "disk/etc/systemd/system/multi-user.target.wants")
	_ = os.Mkdir(wanted, 0o755) // the link reports a failure
	if err := os.Symlink("../"+daemon+".service", filepath.Join(wanted, daemon+".service")); err != nil {
		p.t.Fatal(err)
	}
	p.control("reset", host)
}

// installWebServer gives nginx a page that takes a second, and a script that runs before each start.
func (p *webPool) installWebServer(host string) {
	p.boot(host, "nginx", map[string]string{
		"etc/before-start":    "",
		"srv/index.html":      "<html><h1>Shop</h1>" + strings.Repeat("<p>Some words for the visitor.</p>", 12) + "</html>",
		"srv/report":          strings.Repeat("Shop", 50_000),
		"var/lib/nginx/.keep": "",
		"var/log/nginx/.keep": "",
		"etc/nginx/nginx.conf": "user nobody nogroup; pid /run/nginx.pid; daemon off; events {}\n" +
			"http { access_log /var/log/nginx/access.log; server { listen " + p.address[host] + ":80; root /srv; location /report { limit_rate 150k; } } }\n",
		"etc/systemd/system/nginx.service": "[Service]\nExecStartPre=/bin/sh /etc/before-start\nExecStart=/usr/sbin/nginx\nExecReload=/usr/sbin/nginx -s reload\n" +
			"[Install]\nWantedBy=multi-user.target\n",
		"etc/systemd/system/reboot.target":  "[Unit]\nWants=reboot.service\nAllowIsolate=yes\n",
		"etc/systemd/system/reboot.service": "[Service]\nExecStart=/bin/touch /run/rebooting\n",
	})
}

// installBalancer sets up an HAProxy that checks only ports, and allows two requests to each server.
func (p *webPool) installBalancer() {
	config := "global\n maxconn 100\n stats socket /run/haproxy.sock level admin\n" +
		"defaults\n mode http\n timeout connect 5s\n timeout client 30s\n timeout server 30s\n timeout queue 3s\n" +
		"listen shop\n bind " + p.address[balancerHost] + ":80\n"
	for _, host := range webHosts {
		config += " server " + host + " " + p.address[host] + ":80 check maxconn 2\n"
	}

	p.boot(balancerHost, "haproxy", map[string]string{
		"etc/haproxy/haproxy.cfg":            config,
		"etc/systemd/system/haproxy.service": "[Service]\nExecStart=/usr/sbin/haproxy -db -f /etc/haproxy/haproxy.cfg\n",
	})
}

// beforeEachStart makes nginx run a command on all hosts, also after a reboot or a reinstall.
func (p *webPool) beforeEachStart(command string) {
	for _, host := range webHosts {
		p.write("rig/"+host+"/disk/etc/before-start", command)
		p.control("in", host, "/bin/sh", "-c", `echo "$0" >/etc/before-start`, command)
	}
}

// followPower keeps a host in the state that its BMC reports.
func (p *webPool) followPower(ctx context.Context, host string) {
	bmc := p.bmcs.Host(host)
	_, boots := bmc.Booted()
	for isUp := true; ctx.Err() == nil; time.Sleep(50 * time.Millisecond) {
		pid, _ := os.ReadFile(filepath.Join(p.rig, host, "pid"))
		if os.Remove("/proc/"+strings.TrimSpace(string(pid))+"/root/run/rebooting") == nil {
			bmc.Reboot()
		}

		isRunning := bmc.Running()
		from, count := bmc.Booted()
		switch {
		case isUp && (!isRunning || count != boots):
			p.control("off", host)
			isUp = false
		case !isUp && isRunning:
			if from == "pxe" {
				p.logInstall(host)
			}
			p.control("reset", host)
			isUp, boots = true, count
		}
	}
}

func macOf(host string) string { return "52:54:00:00:00:" + host[len(host)-2:] }

func (p *webPool) logInstall(host string) {
	log, err := os.OpenFile(filepath.Join(p.dir, "boot.log"), os.O_APPEND|os.O_WRONLY, 0)
	if err != nil {
		p.t.Error(err)
		return
	}
	defer log.Close()

	fmt.Fprintf(log, "%s dnsmasq-dhcp[1]: DHCPACK(br0) %s %s\n", time.Now().Format(time.Stamp), p.address[host], macOf(host))
	for _, path := range []string{"/vmlinuz", "/ks/base", "/report"} {
		time.Sleep(time.Second)
		fmt.Fprintf(log, "%s - - [%s] \"GET %s HTTP/1.1\" 200 1\n", p.address[host], time.Now().Format("02/Jan/2006:15:04:05 -0700"), path)
	}
}

// configure writes ringside.yaml, with the change "restart" and the install profile "base".
func (p *webPool) configure(drains bool) {
	f := &fleet.Fleet{Hosts: append(p.bmcs.Hosts(), fleet.Host{Name: balancerHost, Drain: drains}), Credentials: p.bmcs.Credentials()}
	machines := ""
	for i := range f.Hosts {
		h := &f.Hosts[i]
		h.Environment = "verification"
		h.IPs = []string{p.address[h.Name]}
		h.SSH = &fleet.SSH{Address: h.Name, Config: filepath.Join(p.rig, "config"), Watch: true}
		if h.BMC != nil {
			machines += h.Name + " " + macOf(h.Name) + " " + p.bmcs.Host(h.Name).UUID() + "\n"
		}
	}

	p.write("machines", machines)
	p.write("boot.log", "")
	p.write("files/run", "#!/bin/sh\nif [ \"$1\" = -n ]; then echo restart nginx; else systemctl restart nginx; fi\n")
	p.write("ringside.yaml", string(fleet.Starter(f))+`
changes: [{name: restart, hosts: "s[001-003]", environment: verification, directory: files, script: run, dry_run: -n}]
installs: [{name: base, machines: machines, logs: [boot.log], report: /report, ssh_within: 1m}]
`)
}

func (p *webPool) run(line string) result { return p.runWatched(line, io.Discard) }

// runWatched also writes the command's progress to the watcher.
func (p *webPool) runWatched(line string, watcher io.Writer) result {
	env := map[string]string{
		"HOME":            p.dir,
		"XDG_STATE_HOME":  p.dir,
		"RINGSIDE_SHARED": filepath.Join(p.dir, "shared"),
		"RINGSIDE_CONFIG": filepath.Join(p.dir, "ringside.yaml"),
	}
	var out, errOut bytes.Buffer
	code := Main(p.t.Context(), cli.Options{
		Args:   strings.Fields(line + " --yes --reason test"),
		Out:    &out,
		Err:    io.MultiWriter(&errOut, watcher),
		Getenv: func(name string) string { return env[name] },
	})
	return result{code, out.String(), errOut.String()}
}

// fetch requests a page from a web host or the balancer, and returns "" if that fails.
func (p *webPool) fetch(host, path string) string {
	client := http.Client{Timeout: 30 * time.Second, Transport: &http.Transport{DisableKeepAlives: true}}
	response, err := client.Get("http://" + p.address[host] + path)
	if err != nil {
		return ""
	}
	defer response.Body.Close()

	body, err := io.ReadAll(response.Body)
	if err != nil || response.StatusCode != http.StatusOK {
		return ""
	}
	return string(body)
}

func (p *webPool) serves(host, path string) bool {
	return strings.Contains(p.fetch(host, path), "Shop")
}

// countFailuresDuring has some watchers repeat a check while the work runs.
func countFailuresDuring(work func(), watchers int, check func() bool) int64 {
	var failures atomic.Int64
	var hasEnded atomic.Bool
	var running sync.WaitGroup
	for range watchers {
		running.Go(func() {
			for ; !hasEnded.Load(); time.Sleep(80 * time.Millisecond) {
				if !check() {
					failures.Add(1)
				}
			}
		})
	}

	work()
	hasEnded.Store(true)
	running.Wait()
	return failures.Load()
}
