// Package cloud simulates clouds for the demo and for tests. A single machine model is
// served through one of three protocols: Keystone and nova, EC2's query API, or libvirt's
// remote protocol.
package cloud

import (
	"cmp"
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"maps"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"sync"
	"time"

	"ringside/backends/base/network"
	"ringside/backends/base/ownfile"
	"ringside/backends/base/safe"
	"ringside/backends/fleet"
)

// Kinds of cloud.
const (
	OpenStack = "openstack"
	EC2       = "ec2"
	KVM       = "kvm"
)

// Options describes a cloud. Name, Kind and Dir are required.
//
// Every kind has the network "default". OpenStack has the image debian-13 and the flavors
// m1.small, m1.medium and m1.large. KVM has the image default/debian-13.qcow2. EC2 accepts
// any AMI and type.
type Options struct {
	Name, Kind, Site, Environment string
	Dir                           string // directory for its socket or credentials file
	Machines                      []Machine
	Operator                      bool                     // OpenStack only: the login sees hosts and all projects
	Emulates                      bool                     // KVM only: the host has no KVM
	Address                       func(name string) string // chooses that of a new machine; may be nil
	Takes                         time.Duration            // delay before an accepted change takes effect
	Page                          int                      // maximum machines per list page; default 1,000
	Seen                          func(op string)          // called before each request is served
}

// Machine is a virtual machine. Only Name is required.
type Machine struct {
	Name, Size string
	Address    string // default: an address from 10.64.0.0/16
	Public     string // a floating or Elastic IP address
	Tags       map[string]string
	Age        time.Duration // time since it was created
	Off        time.Duration // time since it stopped; 0 if running
	Fault      string        // OpenStack only: why it is in state ERROR
	Protected  bool          // locked in OpenStack; protected from stop and termination in EC2
	Parked     string        // OpenStack only: its state while it is off, such as SHELVED_OFFLOADED
	Cell       bool          // OpenStack only: it is in the cell that Faults.CellDown cuts off
	Launched   time.Time     // OpenStack only: when a rebuild reset its launch time
	Volumes    []string      // more volumes that are deleted with it; not on KVM
	Node       string        // OpenStack only: its compute node; default compute1
	Project    string        // OpenStack only: the ID of its project, if that is not the login's
	Impaired   bool          // EC2 only: it fails its system status check
	Retiring   string        // EC2 only: the description of its scheduled retirement
	Log        string        // KVM only: the file that its console is logged to
}

// Faults describes how a cloud misbehaves.
type Faults struct {
	Delay     time.Duration // delay before each response
	Hang      bool          // requests get no response
	Throttle  int           // number of upcoming requests to reject as rate-limited
	Expire    bool          // existing tokens expire; new logins work
	LoggedOut bool          // no token or login works
	ReadOnly  bool          // changes are not permitted
	Hold      bool          // changes are accepted but do not finish
	CellDown  bool          // OpenStack only: see Machine.Cell
	NodeDown  string        // OpenStack only: the compute node whose service is down
	GiveUp    bool          // OpenStack only: actions are accepted, and then only logged as failed
	Queens    bool          // OpenStack only: microversions after 2.60 are refused
	Purged    bool          // OpenStack only: deleted machines have left no records
	Lag       int           // EC2 only: number of upcoming requests that do not find their instance
	Account   string        // EC2 only: another account ID than the usual one
	NoLaunch  string        // EC2 only: launches are accepted, and then terminated for this reason
	Legacy    bool          // OpenStack only: microversions are ignored
	Denied    string        // EC2 only: an action that the login may not use
	NoStart   string        // EC2 only: starts are accepted, and then fail for this reason
	Booting   int           // KVM only: number of upcoming shutdowns that are lost; until then, no guest has an address
	Quota     int           // OpenStack and EC2: the most machines that may exist; 0 for no limit
}

// States of a machine.
const (
	building = "building"
	running  = "running"
	stopped  = "stopped"
	failed   = "failed"
	deleted  = "deleted"
)

type machine struct {
	Machine
	id, state           string
	task                string // the action in progress: create, start, stop, reboot or delete
	due                 time.Time
	boot                int // changes on every start
	created             time.Time
	started             time.Time
	ended               time.Time // when it last stopped
	events              []event   // oldest first
	givenUp             []int     // indexes into events
	userData            string
	token               string // EC2's client token
	cause               string // why EC2 could not start it
	metadata            string // libvirt's element
	disks               []string
	image               string
	autostart, emulated bool // KVM only
}

type event struct {
	action string
	at     time.Time
}

// tasks lists, for each action, the states in which it is allowed and the resulting state.
var tasks = map[string]struct {
	from []string
	to   string
}{
	"create": {[]string{building}, running},
	"start":  {[]string{stopped}, running},
	"stop":   {[]string{running, failed}, stopped},
	"reboot": {[]string{running}, running},
	"delete": {[]string{building, running, stopped, failed}, deleted},
}

// Cloud is a running simulation.
type Cloud struct {
	opts     Options
	listener net.Listener
	server   *http.Server // nil for KVM
	secret   string
	closed   chan struct{}
	wg       safe.Group

	mu       sync.Mutex
	machines []*machine
	faults   Faults
	changed  chan struct{} // closed by Set
	token    string
	boots    int
	volumes  map[string]bool // KVM's pool
}

// Start starts a cloud. The cloud is accepting connections when Start returns.
func Start(o Options) (c *Cloud, err error) {
	o.Page = cmp.Or(o.Page, 1000)
	c = &Cloud{opts: o, secret: rand.Text(), token: rand.Text(), closed: make(chan struct{}), changed: make(chan struct{}), volumes: map[string]bool{baseImage: true}}
	now := time.Now()
	for _, spec := range o.Machines {
		m := c.add(spec, now.Add(-spec.Age))
		m.state, m.events = running, []event{{"create", m.created}}
		if spec.Off > 0 {
			m.state, m.ended = stopped, now.Add(-spec.Off)
			m.events = append(m.events, event{"stop", m.ended})
		} else if spec.Fault != "" {
			m.state = failed
		}
	}
	if o.Kind == KVM {
		if c.listener, err = net.Listen("unix", c.file()); err != nil {
			return nil, err
		}
		c.spawn(c.accept)
		return c, nil
	}
	if c.listener, err = network.Listen("tcp", "127.0.0.1:0"); err != nil {
		return nil, err
	}
	if c.server = (&http.Server{Handler: http.HandlerFunc(c.serveEC2)}); o.Kind == OpenStack {
		c.server.Handler = c.openStack()
	}
	c.spawn(func() { _ = c.server.Serve(c.listener) }) // returns after Close
	if err := c.writeLogin(); err != nil {
		c.Close()
		return nil, err
	}
	return c, nil
}

func (c *Cloud) spawn(f func()) { c.wg.Go("lab cloud", f) }

func (c *Cloud) file() string { return filepath.Join(c.opts.Dir, "cloud-"+c.opts.Name) }
func (c *Cloud) url() string  { return "http://" + c.listener.Addr().String() }

// writeLogin writes the cloud's clouds.yaml or AWS credentials file.
func (c *Cloud) writeLogin() error {
	text := fmt.Sprintf("[%s]\naws_access_key_id = %s\naws_secret_access_key = %s\naws_session_token = %s\nregion = %s\n", c.opts.Name, accessKey, c.secret, c.token, region)
	if c.opts.Kind == OpenStack {
		text = fmt.Sprintf("clouds:\n  %s:\n    auth: {auth_url: %q, username: ops, password: %s, project_name: %[1]s, domain_name: Default}\n", c.opts.Name, c.url()+"/v3", c.secret)
	}
	return ownfile.Replace(c.file(), []byte(text))
}

// Spec describes the cloud as a configuration file would.
func (c *Cloud) Spec() fleet.Cloud {
	s := fleet.Cloud{Name: c.opts.Name, Site: c.opts.Site, Environment: c.opts.Environment}
	switch c.opts.Kind {
	case OpenStack:
		s.OpenStack, s.File = s.Name, c.file()
	case EC2:
		s.AWS, s.File, s.Endpoint = s.Name, c.file(), c.url()
	default:
		s.Libvirt, s.Socket = "qemu:///system", c.file()
	}
	return s
}

// Set replaces the cloud's faults.
func (c *Cloud) Set(f Faults) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.faults = f; f.Expire && c.server != nil {
		c.token = rand.Text()
		_ = c.writeLogin() // on failure, the login stays expired
	}
	close(c.changed)
	c.changed = make(chan struct{})
}

// Edit changes a machine, as another user of the cloud might.
func (c *Cloud) Edit(name string, change func(*Machine)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, m := range c.machines {
		if m.Name == name {
			size := m.Size
			if change(&m.Machine); m.Size != size {
				m.events = append(m.events, event{"resize", time.Now()})
			}
		}
	}
}

// Server is a machine as the cloud knows it.
type Server struct {
	ID, Name, State string
	Created         time.Time
	Autostart       bool
	Image, Address  string
}

// Servers returns all machines, including deleted ones.
func (c *Cloud) Servers() (out []Server) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, m := range c.machines {
		out = append(out, Server{m.id, m.Name, m.state, m.created, m.autostart, cmp.Or(m.image, m.imageInMetadata()), m.Address})
	}
	return out
}

// Replace deletes a machine and creates another with the same name, as another user might.
func (c *Cloud) Replace(name string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, m := range c.machines {
		if m.Name == name {
			m.state, m.task = deleted, ""
		}
	}
	c.add(Machine{Name: name}, time.Now()).state = running
}

var imageTag = regexp.MustCompile(`key="ringside.image">([^<]*)`)

// imageInMetadata stands in for the backing file of a domain's disk, which the pool does not keep.
func (m *machine) imageInMetadata() string {
	if match := imageTag.FindStringSubmatch(m.metadata); match != nil {
		return match[1]
	}
	return ""
}

// Close stops the cloud and removes its file.
func (c *Cloud) Close() {
	close(c.closed)
	if c.listener.Close(); c.server != nil {
		c.server.Close()
	}
	c.wg.Wait()
	os.Remove(c.file())
}

// enter begins a request: it applies any delay or hang, locks the cloud and finishes the
// changes that are due. The caller must unlock the cloud.
func (c *Cloud) enter(op string) (throttled bool) {
	if c.opts.Seen != nil {
		c.opts.Seen(op)
	}
	c.mu.Lock()
	for waits := c.faults.Hang || c.faults.Delay > 0; waits; {
		var over <-chan time.Time
		if !c.faults.Hang {
			over = time.After(c.faults.Delay)
		}
		changed := c.changed
		c.mu.Unlock()
		select {
		case <-changed:
		case <-over:
			waits = false
		case <-c.closed:
			waits = false
		}
		c.mu.Lock()
	}
	now := time.Now()
	for _, m := range c.machines {
		if m.task == "" || c.faults.Hold || now.Before(m.due) {
			continue
		}
		if c.faults.GiveUp {
			m.task = ""
			m.givenUp = append(m.givenUp, len(m.events)-1)
			continue
		}
		if m.cause = ""; m.task == "start" && c.faults.NoStart != "" {
			m.task, m.cause = "", c.faults.NoStart
			continue
		}
		if m.task == "create" && c.faults.NoLaunch != "" {
			m.task, m.cause = "delete", c.faults.NoLaunch
		}
		if to := tasks[m.task].to; to == running && m.state != running {
			c.boots++
			m.started, m.boot = m.due, c.boots
		} else if to != running && m.state == running {
			m.ended = m.due
		}
		m.state, m.task = tasks[m.task].to, ""
	}
	c.faults.Throttle--
	return c.faults.Throttle >= 0
}

func (c *Cloud) add(spec Machine, at time.Time) *machine {
	n := len(c.machines) + 10
	sum := sha256.Sum256(fmt.Append(nil, c.opts.Name, "/", spec.Name, "/", n))
	c.boots++
	m := &machine{Machine: spec, id: uuid(sum[:16]), state: building, created: at, started: at, boot: c.boots, disks: []string{spec.Name + ".qcow2"}}
	if c.opts.Kind == EC2 {
		m.id = fmt.Sprintf("i-0%x", sum[:8])
	}
	m.Size = cmp.Or(m.Size, map[string]string{OpenStack: "m1.small", EC2: "t3.small", KVM: "1c-2g"}[c.opts.Kind])
	m.Address, m.Tags = cmp.Or(m.Address, fmt.Sprintf("10.64.%d.%d", n/250, n%250+1)), maps.Collect(maps.All(spec.Tags))
	c.machines = append(c.machines, m)
	return m
}

// launch adds a machine that a request has asked for.
func (c *Cloud) launch(spec Machine, image string) *machine {
	if c.opts.Address != nil {
		spec.Address = c.opts.Address(spec.Name)
	}
	m := c.add(spec, time.Now())
	m.image = image
	return m
}

func (c *Cloud) isQuotaExhausted() bool {
	existing, _ := c.page("", -1, func(m *machine) bool { return m.state != deleted })
	return c.faults.Quota > 0 && len(existing) >= c.faults.Quota
}

func uuid(b []byte) string {
	return fmt.Sprintf("%x-%x-%x-%x-%x", b[:4], b[4:6], b[6:8], b[8:10], b[10:])
}

// find returns the machine with the given ID, even a deleted one, or nil.
func (c *Cloud) find(id string) *machine {
	if i := slices.IndexFunc(c.machines, func(m *machine) bool { return m.id == id }); i >= 0 {
		return c.machines[i]
	}
	return nil
}

// begin starts an action, if the machine's state allows it.
func (c *Cloud) begin(m *machine, action string) bool {
	if !slices.Contains(tasks[action].from, m.state) || m.task != "" && action != "delete" {
		return false
	}
	now := time.Now()
	m.task, m.due, m.events = action, now.Add(c.opts.Takes), append(m.events, event{action, now})
	return true
}

// page returns the machines that follow the given ID, and reports whether there are more.
func (c *Cloud) page(after string, most int, wanted func(*machine) bool) (out []*machine, more bool) {
	for _, m := range c.machines[slices.Index(c.machines, c.find(after))+1:] {
		if wanted(m) {
			if len(out) == most {
				return out, true
			}
			out = append(out, m)
		}
	}
	return out, false
}

func (m *machine) consoleLog() string {
	return fmt.Sprintf("[    0.000000] Linux version 6.12.48+deb13-cloud-amd64\r\n[    1.204511] virtio_net virtio0 ens3: link is up\r\n"+
		"[\x1b[32m  OK  \x1b[0m] Started ssh.service - OpenBSD Secure Shell server.\r\ncloud-init: address %s, user data %q\r\n\r\n%s login: ", m.Address, m.userData, m.Name)
}
