// Package lab simulates a fleet in memory: Docker Engines that serve the real Engine API on
// their own sockets, servers with IPMI and Redfish BMCs (package bmc), a Swift cluster on
// those servers (package swift), and image registries (package registry). Ringside talks to
// the lab with the same clients and wire protocols that it uses for real systems. Faults
// can be injected, such as an engine that hangs, dies, refuses requests or drops
// connections.
//
// An idle lab costs nothing. Logs and statistics are computed from the clock when they are
// read, and each engine has one loop that sleeps until its next scheduled task.
package lab

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"ringside/backends/base/safe"
	"ringside/backends/fleet"
	"ringside/backends/lab/bmc"
	"ringside/backends/lab/cloud"
	"ringside/backends/lab/ports"
	"ringside/backends/lab/registry"
	"ringside/backends/lab/sshd"
	"ringside/backends/lab/swift"
)

// Options configures a lab.
type Options struct {
	Dir      string             // directory for sockets; default is a temporary one that Close removes
	Engines  []EngineOptions    // nil for the demo's two sites
	Services []ServiceOptions   // services on Engines; the demo has its own
	Releases map[string]Release // image behaviour, by "repository:tag"
	Sites    bool               // add the demo's registries, without latency or builds; always on in the demo
	Small    bool               // the demo is a small site; see AddSmallSite
	Healthy  bool               // the demo starts without its problems
	Seed     uint64             // the same seed gives the same IDs, logs and events
	Speed    float64            // 1 is real time, 10 is ten times as fast, 0 freezes the simulation
	Now      func() time.Time   // the engines' clock; nil for time.Now
	Hosts    []bmc.Spec         // servers with BMCs; defaults to the demo's 240 if Engines is nil
	Swift    *swift.Options     // uses the lab's Seed, Speed and Now; defaults to the demo's if Engines is nil
}

// Lab is a running fleet of engines.
type Lab struct {
	opts     Options
	ownDir   string // removed on Close
	engines  []*Engine
	services []*labService
	machines []*MachineService
	ports    ports.Set    // the services' ports
	apps     safe.Group   // running apps
	failing  atomic.Value // the tag of a release; see FailUsers
	fronts   fronts
	bmcs     *bmc.BMCs
	cluster  *swift.Cluster // nil if there is none

	sshd    *sshd.Server // nil outside the demo
	systems map[string]*sshd.Host
	clouds  []*cloud.Cloud

	stamped sync.Map // the images that were built and pushed, by digest

	faults []Fault
	wg     sync.WaitGroup // engines reacting to host power changes

	library    *registry.Library
	registries []siteRegistry
	authority  string // path of the registries' CA certificate
	building   safe.Group
	stopBuilds func() // nil if no builds are running

	mu           sync.Mutex
	closed       bool
	repositories map[string]bool            // repositories in the simulated registry
	pushes       map[string]int             // by "repository:tag"
	tags         map[string]map[string]bool // known tags, by repository
	lacks        map[string]bool            // "repository:tag" references missing from the registry
}

// Start starts a lab. The lab's servers are accepting connections when Start returns.
func Start(o Options) (*Lab, error) {
	demo := o.Engines == nil && !o.Small
	if o.Small {
		o.setUpSmallSite()
	}
	if demo {
		o.Engines, o.Services, o.Releases = Demo(), demoServices, demoReleases
		if o.Hosts == nil {
			o.Hosts = DemoHosts()
		}
		if o.Swift == nil {
			o.Swift = demoCluster()
		}
	}
	if o.Healthy && (demo || o.Small) {
		o.heal()
	}
	if o.Now == nil {
		o.Now = time.Now
	}
	l := &Lab{opts: o, repositories: map[string]bool{}, pushes: map[string]int{}, tags: map[string]map[string]bool{}, lacks: map[string]bool{}}
	if o.Dir == "" {
		dir, err := os.MkdirTemp("", "ringside-lab-")
		if err != nil {
			return nil, fmt.Errorf("lab: cannot create a directory for the sockets: %w", err)
		}
		l.opts.Dir, l.ownDir = dir, dir
	}
	for _, eo := range o.Engines {
		for _, ref := range eo.Images {
			l.stock(ref)
		}
		for i := range eo.Containers {
			l.stock(eo.Containers[i].image())
		}
	}
	for ref := range o.Releases {
		l.stock(ref)
	}
	if demo || o.Sites {
		if err := l.startRegistries(demo); err != nil {
			l.Close()
			return nil, fmt.Errorf("lab: %w", err)
		}
	}
	if err := l.prepareServices(); err != nil {
		l.Close()
		return nil, fmt.Errorf("lab: cannot allocate ports for the services: %w", err)
	}
	for i, eo := range o.Engines {
		e := newEngine(l, i, eo)
		l.engines = append(l.engines, e)
		if err := e.serve(); err != nil {
			l.Close()
			return nil, fmt.Errorf("lab: engine %s: %w", eo.Name, err)
		}
	}
	if err := l.startServices(); err != nil {
		l.Close()
		return nil, fmt.Errorf("lab: services: %w", err)
	}
	bmcs, err := bmc.Start(bmc.Options{Hosts: o.Hosts, Dir: l.opts.Dir, Seed: o.Seed, Speed: o.Speed, Now: o.Now, Changed: l.follow})
	if err != nil {
		l.Close()
		return nil, err
	}
	l.bmcs = bmcs
	if err := l.startCluster(); err != nil {
		l.Close()
		return nil, err
	}
	if demo || o.Small {
		if err := l.startSSH(); err != nil {
			l.Close()
			return nil, err
		}
	}
	l.faults = l.presenterFaults()
	return l, nil
}

// Fleet describes the lab as a configuration file would.
func (l *Lab) Fleet() *fleet.Fleet {
	f := &fleet.Fleet{Environment: "development", Hosts: l.bmcs.Hosts(), Credentials: l.bmcs.Credentials()}
	seen := map[string]bool{}
	site := func(s string) {
		if s != "" && !seen[s] {
			seen[s] = true
			f.Sites = append(f.Sites, fleet.Site{Name: s, Note: siteNotes[s]})
		}
	}
	for _, e := range l.engines {
		site(e.opts.Site)
		f.Engines = append(f.Engines, fleet.Engine{
			Name: e.opts.Name, Site: e.opts.Site, Environment: e.opts.Environment, Host: e.opts.Host,
			Address: e.Address(), Plain: e.network == "tcp", Origin: "demo",
		})
	}
	f.Services = l.fleetServices(f.Engines)
	l.fleetRegistries(f)
	l.fleetSSH(f)
	if l.cluster != nil {
		l.cluster.Fleet(f)
		f.Clusters[len(f.Clusters)-1].FixedRings = true
	}
	for _, h := range f.Hosts {
		site(h.Site)
	}
	return f
}

// BMC returns the named host's BMC, or nil if there is none.
func (l *Lab) BMC(host string) *bmc.BMC { return l.bmcs.Host(host) }

// Engine returns the named engine, or nil if there is none.
func (l *Lab) Engine(name string) *Engine {
	for _, e := range l.engines {
		if e.opts.Name == name {
			return e
		}
	}
	return nil
}

// Engines returns the engines' names in configuration order.
func (l *Lab) Engines() []string {
	names := make([]string, len(l.engines))
	for i, e := range l.engines {
		names[i] = e.opts.Name
	}
	return names
}

// Close stops everything, waits for all goroutines to exit, and removes the lab's files.
func (l *Lab) Close() error {
	if l.stopBuilds != nil {
		l.stopBuilds()
	}
	l.building.Wait()
	for _, c := range l.clouds {
		c.Close()
	}
	l.clouds = nil
	if l.sshd != nil {
		l.sshd.Close()
	}
	for _, r := range l.registries {
		r.Stop()
	}
	if l.authority != "" {
		os.Remove(l.authority)
	}
	l.mu.Lock()
	l.closed = true
	l.mu.Unlock()
	l.wg.Wait()
	l.stopServices()
	for _, e := range l.engines {
		e.Stop()
		if e.socket != "" {
			os.Remove(e.socket)
		}
	}
	var err error
	if l.cluster != nil {
		err = l.cluster.Close()
	}
	if l.bmcs != nil {
		err = errors.Join(err, l.bmcs.Close())
	}
	if l.ownDir != "" {
		err = errors.Join(err, os.RemoveAll(filepath.Clean(l.ownDir)))
	}
	return err
}
