package simulation

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"ringside/actions"
	"ringside/backends/fleet"
	"ringside/backends/lab"
	"ringside/backends/lab/bmc"
	"ringside/backends/lab/sshd"
	"ringside/views/cli"
)

const (
	repository = "registry.example/team/web"
	sshServer  = "127.0.0.1:2222"
	planted    = "pl4nted-s3cret-9f27c1"
)

var (
	engines = []string{"e1", "e2"}
	hosts   = []string{"h1", "h2", "n1", "n2", "old"} // the engines run on the first two; only n1 and n2 are new
	proxies = []string{"haproxy", "haproxy-2"}

	// Tags that begin with "bad" must never stay live.
	releases = map[string]lab.Release{repository + ":3": {}, repository + ":4": {},
		repository + ":bad-health": {Ill: true}, repository + ":bad-flaky": {Flaky: true}, repository + ":bad-start": {Dies: true}, repository + ":bad-pages": {Errors: 100, GoodFor: 1},
		repository + ":bad-home": {Errors: 100}}
)

// world is a small fleet, the people who work on it, and the judge.
type world struct {
	dir, root string // root has the files; each process reaches it through its own link in dir
	net       memory
	lab       *lab.Lab
	fleet     *fleet.Fleet
	sshd      *sshd.Server
	client    *http.Client
	servers   map[string][2]string // by address: the server's name, and where it listens
	apps      map[string]string    // by address: the host
	rack      rack
	bmcs      map[string]*bmc.BMC
	annexes   []annex
	skew      atomic.Int64 // how far the clocks of all other machines are ahead
	poke      chan struct{}
	secrets   []string
	labels    sync.Map // the processes, by the labels of their goroutines
	keepsOld  bool     // the service has "stop_old: false"

	// The table of gaps sets these before its commands start.
	production bool
	remote     bool                     // the engines are reached over TCP, and not through local sockets
	unjudged   bool                     // the judge of sequences does not look at the engines
	prepare    func(*process, *cli.App) // adjusts each command; may be nil

	tamper func(*cli.App, *actions.Plan) // makes each plan misbehave, to test the judge; may be nil

	mu        sync.Mutex // guards the rest, and the processes; never held while time passes
	processes []*process
	trouble   map[string]string // by server: silent or slow
	troubled  bool              // a server has been silent or slow
	swapped   bool              // the configuration has the BMC addresses of n1 and old the wrong way round
	miswired  bool              // it has had them so
	untagged  map[string]time.Time
	record    []request
	judge

	verdict sync.Mutex
	broken  []string
	log     []string
}

func must(err error) {
	if err != nil {
		panic(err)
	}
}

func newWorld() *world {
	base := "/dev/shm" // the ledger waits for the disk at every step
	if _, err := os.Stat(base); err != nil {
		base = ""
	}
	dir, err := os.MkdirTemp(base, "ringside-sim-")
	must(err)
	w := &world{dir: dir, root: filepath.Join(dir, "root"), poke: make(chan struct{}, 1), trouble: map[string]string{}, untagged: map[string]time.Time{},
		servers: map[string][2]string{}, apps: map[string]string{}, bmcs: map[string]*bmc.BMC{}, judge: newJudge()}
	current.Store(w)
	must(os.MkdirAll(w.file("shared"), 0o700))
	w.client = &http.Client{Timeout: time.Second, Transport: &http.Transport{DisableKeepAlives: true, DialContext: sockets{}.Dial}}

	o := lab.Options{Dir: w.root, Seed: 1, Now: w.theirTime, Releases: releases, Services: []lab.ServiceOptions{{Name: "web", Engines: engines, Image: repository, Proxies: len(proxies)}}}
	policies := []string{"unless-stopped", "always"}
	for i, name := range engines {
		o.Engines = append(o.Engines, lab.EngineOptions{Name: name, Host: hosts[i], PullTakes: time.Second, Images: []string{"postgres:16.4", "debian:12"},
			Containers: []lab.ContainerSpec{colour("blue", "2", policies[i], time.Hour), colour("green", "1", policies[i], 2*time.Hour)}})
	}
	o.Engines[0].Containers = append(o.Engines[0].Containers,
		lab.ContainerSpec{Name: "db", Image: "postgres:16.3", Policy: "unless-stopped", Takes: 8 * time.Second, Env: []string{"DATABASE_URL=postgres://app:" + planted + "@db/app"},
			Mounts: []lab.MountSpec{{Name: "db-data", Target: "/data"}}},
		lab.ContainerSpec{Name: "cache", Image: "redis:7", Policy: "always", Mounts: []lab.MountSpec{{Name: strings.Repeat("ab", 32), Target: "/data"}}},
		lab.ContainerSpec{Name: "job", State: "exited", Mounts: []lab.MountSpec{{Name: "reports", Target: "/data"}}})
	for i, name := range hosts {
		o.Hosts = append(o.Hosts, bmc.Spec{Name: name, Protocol: bmc.Redfish, Plain: true, Model: 1 + i%3, BootsIn: 10 * time.Second})
	}
	w.lab, err = lab.Start(o)
	must(err)
	w.fleet = w.lab.Fleet()
	w.lab.Engine("e1").AddVolume(lab.VolumeSpec{Name: "backup", Size: 1e9, Age: 24 * time.Hour})
	w.lab.Engine("e1").Log("db", "stdout", "connecting to postgres://app:"+planted+"@db/app\n")
	password, err := os.ReadFile(w.file("bmc.password"))
	must(err)
	w.secrets = []string{planted, strings.TrimSpace(string(password))}

	service := w.fleet.Services[0]
	for i, name := range engines {
		socket := strings.TrimPrefix(w.lab.Engine(name).Address(), "unix://")
		w.servers[socket], w.servers[name+":80"] = [2]string{name, socket}, [2]string{name, socket}
		w.servers[remoteAddress(i)] = [2]string{name, socket}
		for _, c := range fleet.Colours {
			w.apps[service.Ports.Engines[name].Address(c)] = hosts[i]
		}
	}
	for _, t := range service.Traffic {
		w.servers[t.HAProxy.Socket] = [2]string{t.Name, t.HAProxy.Socket}
	}
	for i, name := range hosts {
		w.bmcs[name] = w.lab.BMC(name)
		w.servers[fmt.Sprintf("10.1.0.%d:80", i+1)] = [2]string{name, fmt.Sprint("127.0.0.1:", w.lab.BMC(name).Port())}
		w.servers[fmt.Sprintf("10.0.0.%d:22", i+1)] = [2]string{"ssh:" + name, sshServer}
	}
	w.unbox()
	w.write("eval.yaml", "services:\n  db:\n    image: postgres:16.4\n    mem_limit: 1g\n    restart: always\n    volumes: [\"data:/data\"]\nvolumes:\n  data:\n")
	w.write("bound.yaml", "services:\n  db:\n    image: postgres:16.4\n    mem_limit: 1g\n    volumes: [{type: bind, source: /srv/data, target: /data, bind: {create_host_path: false}}, \"logs:/logs\"]\nvolumes:\n  logs:\n")
	w.configure()
	return w
}

func colour(colour, tag, policy string, age time.Duration) lab.ContainerSpec {
	image := repository + ":" + tag
	return lab.ContainerSpec{Name: "web-" + colour + "-" + tag, Image: image, Age: age, Policy: policy, Health: &lab.HealthSpec{Test: []string{"CMD", "probe"}, Interval: time.Second},
		Labels: map[string]string{"ringside.service": "web", "ringside.colour": colour, "ringside.run": "01k9q2m4xt7a" + tag, "ringside.image": image, "ringside.version": tag}}
}

func (w *world) theirTime() time.Time { return time.Now().Add(time.Duration(w.skew.Load())) }

func (w *world) file(name string) string { return filepath.Join(w.root, name) }

// write replaces a file, and dates it by the simulated clock.
func (w *world) write(name, text string) {
	must(os.WriteFile(w.file("new"), []byte(text), 0o600))
	must(os.Chtimes(w.file("new"), time.Now(), time.Now()))
	must(os.Rename(w.file("new"), w.file(name)))
}

// editCompose replaces a text in the Compose file of web.
func (w *world) editCompose(old, with string) {
	text, err := os.ReadFile(w.file("web.compose.yaml"))
	must(err)
	w.write("web.compose.yaml", strings.Replace(string(text), old, with, 1))
}

// configure writes ringside.yaml. Its paths are relative, so that a killed process loses them.
func (w *world) configure() {
	var b strings.Builder
	var more settings
	for _, a := range w.annexes {
		s := a.settings()
		more = settings{more.credentials + s.credentials, more.hosts + s.hosts, more.sandboxes + s.sandboxes, more.services + s.services, more.sections + s.sections}
	}
	environment := "verification"
	if w.production {
		environment = "production"
	}
	fmt.Fprintf(&b, "environment: %s\ncredentials:\n  bmc: {username: %s, password: {file: bmc.password}}\n%shosts:\n%s", environment, bmc.Username, more.credentials, more.hosts)
	for i, name := range hosts {
		at, more := i+1, ""
		if other := map[string]string{"n1": "old", "old": "n1"}[name]; w.swapped && other != "" {
			at = slices.Index(hosts, other) + 1
		}
		if i >= len(engines) {
			more = fmt.Sprintf(", ssh: {address: 10.0.0.%d, user: %s, config: %s, identity: ssh-key, known_hosts: known-hosts}", i+1, name, fleet.NoSSHConfig)
		}
		if name[0] == 'n' && w.untagged[name].IsZero() {
			more += ", tags: [new]"
		}
		fmt.Fprintf(&b, "  - {name: %s, bmc: {address: 10.1.0.%d, driver: redfish, plain: true, credential: bmc}%s}\n", name, at, more)
	}
	b.WriteString("engines:\n")
	for i, name := range engines {
		address := strconv.Quote(w.lab.Engine(name).Address())
		if w.remote {
			address = strconv.Quote("tcp://"+remoteAddress(i)) + ", plain: true"
		}
		fmt.Fprintf(&b, "  - {name: %s, host: %s, address: %s}\n", name, hosts[i], address)
	}
	s := w.fleet.Services[0]
	one, two := s.Ports.Engines["e1"], s.Ports.Engines["e2"]
	fmt.Fprintf(&b, `installs:
  - {name: base, machines: machines.txt, logs: [boot.log], report: /report, dhcp_within: 40s, kernel_within: 40s, answers_within: 70s, install_within: 40s, ssh_within: 40s}
commands:
  - {name: ticket, for: host, command: ["true"]}
  - {name: dump, for: container, command: ["true"]}
  - {name: purge, for: service, command: ["true"]}
sandboxes:
  - {name: eval, compose: eval.yaml, keep: 3h, warn: 1h, grace: 1h}
  - {name: bound, compose: bound.yaml, keep: 3h, warn: 1h, grace: 1h}
%sservices:
  - name: web
    engines: [e1, e2]
    image: %s
    compose: {file: web.compose.yaml}
    ports: {container: 8080, blue: %d, green: %d, engines: {e2: {blue: %d, green: %d}}}
    gate: {path: /healthz, within: 10s}
    verify: 4s
    drain: 2s
    stop_old: %t
    traffic:
`, more.sandboxes, repository, one.Blue, one.Green, two.Blue, two.Green, !w.keepsOld)
	for _, t := range s.Traffic {
		h := t.HAProxy
		fmt.Fprintf(&b, "      - {name: %s, url: %q, haproxy: {socket: %q, map: %q, file: %s, key: %s, blue: %s, green: %s}}\n", t.Name, t.URL, h.Socket, h.Map, filepath.Base(h.File), h.Key, h.Blue, h.Green)
	}
	w.write("ringside.yaml", b.String()+more.services+more.sections)
	if !w.unjudged && len(w.processes)+len(w.annexes) > 0 { // a sequence would not notice that all its commands fail
		_, err := fleet.Load(context.Background(), w.file("ringside.yaml"))
		must(err)
	}
}

// route returns the name of the server at an address, and where it listens.
func (w *world) route(p *process, address string) (server, to string, refusal syscall.Errno) {
	if host := w.apps[address]; host != "" && !w.lab.BMC(host).Running() || p != nil && p.dead.Load() {
		return "", "", syscall.EHOSTUNREACH
	}
	s, known := w.servers[address]
	if !known {
		return "", address, 0
	}
	if p != nil && isRemote(s[0]) && time.Now().UnixNano() < p.awayTill.Load() {
		return "", "", syscall.ENETUNREACH
	}
	if host, ssh := strings.CutPrefix(s[0], "ssh:"); ssh {
		switch {
		case w.troubleOf("ssh") != "", w.bmcs[host].Power() != "On":
			return "", "", syscall.EHOSTUNREACH
		case !w.up(host):
			return "", "", syscall.ECONNREFUSED
		}
	}
	return s[0], s[1], 0
}

func (w *world) troubleOf(server string) string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.trouble[server]
}

func (w *world) proxy(name string) *lab.Proxy {
	return w.lab.Proxies("web")[slices.Index(proxies, name)]
}

// visit is one user's request. It returns the version that answered well, or "".
func (w *world) visit(proxy string) string {
	req, _ := http.NewRequestWithContext(context.Background(), http.MethodGet, w.proxy(proxy).URL(), nil)
	req.Host = "web.example"
	res, err := w.client.Do(req)
	if err != nil {
		return ""
	}
	defer res.Body.Close()
	if res.StatusCode != http.StatusOK {
		return ""
	}
	return res.Header.Get("X-Version")
}

func (w *world) wake() {
	select {
	case w.poke <- struct{}{}:
	default:
	}
}

func (w *world) fail(invariant, format string, args ...any) {
	w.verdict.Lock()
	defer w.verdict.Unlock()
	w.broken = append(w.broken, invariant+": "+fmt.Sprintf(format, args...))
}

func (w *world) failed() bool {
	w.verdict.Lock()
	defer w.verdict.Unlock()
	return len(w.broken) > 0
}

func (w *world) note(format string, args ...any) {
	w.verdict.Lock()
	defer w.verdict.Unlock()
	w.log = append(w.log, time.Now().UTC().Format("15:04:05.000 ")+fmt.Sprintf(format, args...))
}

func (w *world) close() {
	for _, p := range w.processes {
		p.kill()
		<-p.returned
	}
	w.confirm() // a failure may have left a prompt open
	w.sshd.Close()
	for _, a := range w.annexes {
		a.close()
	}
	must(w.lab.Close())
	time.Sleep(time.Hour) // for whatever still waits for a timeout
	must(os.RemoveAll(w.dir))
}
