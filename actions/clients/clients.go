// Package clients builds and closes the clients of all systems in a fleet. Whoever runs plans needs
// them, with or without a terminal.
package clients

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"net/url"
	"time"

	"ringside/actions"
	"ringside/actions/changes"
	"ringside/actions/graphs"
	plans "ringside/actions/installs"
	"ringside/actions/monitoring/rules/endpointrules"
	"ringside/actions/planning/livestate"
	"ringside/actions/power"
	"ringside/actions/running/arbiter"
	"ringside/actions/running/health"
	probes "ringside/actions/swift"
	"ringside/backends/bmc"
	"ringside/backends/bmc/bmcstate"
	"ringside/backends/build"
	"ringside/backends/cloud"
	"ringside/backends/docker"
	"ringside/backends/endpoint"
	"ringside/backends/fleet"
	"ringside/backends/registry"
	"ringside/backends/sandbox"
	"ringside/backends/ssh"
	"ringside/backends/ssh/survey"
	"ringside/backends/swift"
	"ringside/backends/traffic"
	"ringside/backends/watch"
)

// Set holds the clients of one fleet. Actions are declared before a fleet is loaded, so they keep
// a pointer to the Set and look their clients up when they need them.
type Set struct {
	Docker     *docker.Set
	BMCs       *bmc.Set
	SSH        *ssh.Pool
	Survey     *survey.Source
	Changes    *changes.Set
	Installs   *plans.Set
	Clouds     *cloud.Set
	Builds     *build.Store
	Sandboxes  *sandbox.Set
	Traffic    *traffic.Set
	Swift      *swift.Set
	Registries *registry.Set
	Graphs     *graphs.Sources

	fleet   *fleet.Fleet
	records string
	shared  string
	reader  livestate.Reader
}

// Options says where the clients keep their state, and what they get from their owner.
type Options struct {
	Cache   string // directory for what is only kept for speed; "" for none
	Records string // directory for the records of changes, installs, builds and costs
	Shared  string // directory where the machine's accounts post to each other; "" for none
	Getenv  func(string) string

	// Current returns the configuration as it is now. It is nil if that cannot change.
	Current func(context.Context) (*fleet.Fleet, error)
	// WithLimit and Log are for the livestate.Reader.
	WithLimit func(context.Context, time.Duration) (context.Context, context.CancelFunc)
	Log       *slog.Logger

	Builder build.Simulation  // takes the place of Packer, if set
	UUIDs   map[string]string // of hosts, known without asking them
}

// Use replaces the clients with those of a fleet, without connecting to anything.
func (s *Set) Use(f *fleet.Fleet, o Options) (err error) {
	if s.Registries, err = registry.NewSet(f); err != nil {
		return err
	}
	s.SSH = ssh.NewPool(f.Hosts, o.Cache)
	s.Survey = survey.NewSource(f, s.SSH)
	if o.Records != "" {
		s.Survey.Remember(o.Records)
	}
	f = f.WithSightings(s.Survey)
	s.fleet = f
	s.records, s.shared = o.Records, o.Shared

	s.Changes = changes.NewSet(f, s.Survey, o.Records)
	s.Builds = build.NewStore(f, o.Records, o.Builder)
	s.Installs = s.newInstalls(f, o)
	s.Clouds = s.newClouds(f, o)
	s.Docker, s.BMCs, s.Traffic, s.Swift = docker.NewSet(f.Engines).WithLogins(f).WithSSH(s.SSH), bmc.NewSet(f), traffic.NewSet(f.Services, s.SSH.All()...), swift.NewSet(f)
	s.Survey.NoteFailedLogin = s.BMCs.NoteSilentHost
	s.Swift.UseSSH(s.SSH)
	s.Sandboxes = sandbox.NewSet(f, s.Docker, s.Clouds, o.Records)
	s.Sandboxes.BuiltImage = s.Builds.CloudImage
	if o.Records != "" {
		s.Swift.Remember(o.Records)
		s.BMCs.KeepRecords(o.Records)
	}

	s.Graphs = graphs.NewSources(f, o.Records, o.Shared, s.SSH)
	s.reader = livestate.Reader{Docker: s.Docker, Survey: s.Survey, Clouds: s.Clouds, Swift: s.Swift, Traffic: s.Traffic, WithLimit: o.WithLimit, Log: o.Log}
	return nil
}

// Reader returns what reads the fleet through these clients.
func (s *Set) Reader() livestate.Reader { return s.reader }

// Endpoints returns a fleet's endpoints, which remember whether they have answered well, and know their proxies.
func (s *Set) Endpoints(f *fleet.Fleet) []endpoint.Target {
	targets := endpoint.Remembering(s.records, endpoint.Of(f))
	for i, t := range targets {
		service, hasService := endpointrules.ServiceBehind(f, t)
		if !hasService || s.Traffic == nil {
			continue
		}

		proxies := s.Traffic
		targets[i].OwnRequests = traffic.OwnRequests(proxies.Proxies(service.Name))
		targets[i].Behind = &endpoint.Backing{
			Gate: service.Gate,
			IsGuarded: func(ctx context.Context, page *url.URL, status int) (bool, error) {
				return proxies.IsGuarded(ctx, service.Name, page, status)
			},
		}
	}
	return targets
}

// Machines says whether a fleet exists. A simulated one settles at once, and its ports are not its own.
type Machines int

// Kinds of machines.
const (
	Real Machines = iota
	Simulated
)

// ProvideReadings lets the guards and comparisons of env read the fleet.
func (s *Set) ProvideReadings(env *actions.Env, machines Machines) {
	f := env.Fleet
	env.EngineAddress = docker.Address
	if s.SSH != nil {
		env.SSHRoute = s.SSH.Route
	}
	env.Read = func(ctx context.Context, targets []fleet.Target, known *watch.State) *watch.State {
		return s.reader.ReadAround(ctx, f, targets, known)
	}
	env.ReadLapses = s.reader.ReadLapses

	if s.BMCs != nil {
		env.RecordedFaults = s.BMCs.ListRecordedFaults
	}

	env.StateDir = s.records
	env.SharedDir = s.shared
	env.Arbiter = arbiter.Arbiter{Engines: s.Docker}

	comparer := s.newComparer(f, machines)
	env.Comparer = comparer
	if s.Survey != nil {
		env.ReadPeers = s.newPeerReader(f, machines, comparer).Read
	}
}

// newComparer returns what judges whether a run has broken something.
func (s *Set) newComparer(f *fleet.Fleet, machines Machines) health.Comparer {
	hosts := s.Survey // nil before a fleet is loaded, when no plan has a host to judge
	comparer := health.Comparer{
		Engines:   s.Docker,
		Shells:    s.SSH,
		Proxies:   s.Traffic,
		Memory:    &health.Memory{Dir: s.records},
		Monitored: map[string]bool{},
		Host: func(name string) (health.Host, bool) {
			h := hosts.Host(name)
			return h, h != nil
		},
		ReadWorkloads: func(ctx context.Context, targets []fleet.Target) *watch.State {
			return s.reader.ReadWorkloads(ctx, f, targets)
		},
		ReadGuests: func(ctx context.Context, targets []fleet.Target) *watch.State {
			return s.reader.ReadGuests(ctx, f, targets)
		},
	}

	if s.BMCs != nil {
		comparer.BMC = func(host string) (health.BMC, bool) { return s.BMCs.Controller(host) }
	}
	if machines == Simulated {
		comparer.Shells = nil
		comparer.LongestSettle = 200 * time.Millisecond
	}
	if hosts != nil {
		for _, h := range hosts.Watched() {
			comparer.Monitored[h.Spec().Name] = true
		}
	}
	return comparer
}

// newPeerReader returns what finds out which hosts can stand in for others.
func (s *Set) newPeerReader(f *fleet.Fleet, machines Machines, comparer health.Comparer) *livestate.PeerReader {
	reader := &livestate.PeerReader{Fleet: f, Survey: s.Survey, ReadsProxies: machines == Real}
	if machines == Real && !f.NoProbes {
		reader.AskSites = comparer.AskSites
		reader.AskFromFront = comparer.AskFromFront
	}
	if bmcs := s.BMCs; bmcs != nil {
		reader.SweepBMCs = func(ctx context.Context, hosts []string, report func(string, *bmcstate.Facts, error)) {
			bmcs.Sweep(ctx, hosts, bmc.Parallel, report)
		}
	}
	return reader
}

// Close closes every connection.
func (s *Set) Close() error {
	err := errors.Join(s.Clouds.Close(), s.SSH.Close(), s.Registries.Close())
	s.BMCs.Close()
	return errors.Join(err, s.Docker.Close())
}

// Engine looks up a Docker engine.
func (s *Set) Engine(name string) (*docker.Engine, bool) { return s.Docker.Engine(name) }

// Cloud looks up a cloud.
func (s *Set) Cloud(name string) (*cloud.Client, bool) { return s.Clouds.Client(name) }

// Controller looks up a host's BMC.
func (s *Set) Controller(host string) (power.Controller, bool) { return s.BMCs.Controller(host) }

// Shell looks up a host's operating system.
func (s *Set) Shell(host string) (power.Shell, bool) {
	h := s.Survey.Host(host)
	return h, h != nil
}

// StateDir returns the directory for records, or "" if there is none.
func (s *Set) StateDir() string { return s.records }

// SharedDir returns the directory where the machine's accounts post, or "".
func (s *Set) SharedDir() string { return s.shared }

// Cluster looks up a Swift cluster.
func (s *Set) Cluster(name string) (probes.Cluster, bool) { return s.Swift.Cluster(name) }

// Proxies returns the proxies of a service.
func (s *Set) Proxies(service string) []*traffic.Proxy { return s.Traffic.Proxies(service) }

// Sync looks up a sync between registries.
func (s *Set) Sync(name string) (*registry.Sync, bool) { return s.Registries.Sync(name) }

// Registry looks up a registry.
func (s *Set) Registry(name string) (*registry.Registry, bool) { return s.Registries.Registry(name) }

func (s *Set) newClouds(f *fleet.Fleet, o Options) *cloud.Set {
	pool := s.SSH
	hypervisor := func(name string) (*ssh.Host, error) {
		if h, ok := pool.Host(name); ok {
			return h, nil
		}
		return nil, &fleet.Error{Where: "host " + name, Op: "connect", Why: "it is not in the fleet, or has no SSH address"}
	}
	return cloud.NewSet(f, cloud.Options{Dir: o.Records, Getenv: o.Getenv,
		Dial: func(ctx context.Context, host, socket string) (net.Conn, error) {
			h, err := hypervisor(host)
			if err != nil {
				return nil, err
			}
			return h.Dial(ctx, "unix", socket)
		},
		Tail: func(ctx context.Context, host, file string, most int) ([]byte, error) {
			h, err := hypervisor(host)
			if err != nil {
				return nil, err
			}
			return h.Tail(ctx, file, most)
		}})
}
