package swift

import (
	"context"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"ringside/backends/base/bound"
	"ringside/backends/base/retry"
	"ringside/backends/base/safe"
	"ringside/backends/fleet"
	"ringside/backends/ssh"
)

const (
	defaultLimit = 2 * time.Second // timeout for one request to a node
	// maxProbes limits concurrent liveness probes per cluster, and maxSweeps limits
	// concurrent sweeps of live nodes. Without these limits, a busy machine could delay
	// responses and make nodes look silent. A request that takes longer than givesWay
	// releases its slot.
	maxProbes = 256
	maxSweeps = 32
	givesWay  = 250 * time.Millisecond
)

// Cluster is a client for one Swift cluster. It implements watch.Source, including Look and
// Refresh, and makes calls on the operator's behalf. Its methods are safe for concurrent
// use, and every error they return is a *fleet.Error.
type Cluster struct {
	fleet   *fleet.Fleet
	spec    fleet.Cluster
	ssh     fleet.SSH // host with the ring files, if they are remote
	pool    *ssh.Pool // nil without SSH
	login   *fleet.Credential
	storage *http.Client // for storage nodes
	proxies []*proxy
	api     *api // nil without a proxy or a login
	rings   *ringWatch
	parsed  *ringCache
	memory  *memory
	hung    *hungNodes
	shell   shell // nil without SSH
	probes  chan struct{}
	sweeps  chan struct{}
	pushed  atomic.Pointer[time.Time] // when a ring file last changed

	mu     sync.Mutex
	nodes  map[string]*running // the nodes that Watch is polling, by name
	looked []string
}

// running is a node that is being watched.
type running struct {
	*node
	stop context.CancelFunc
}

// New returns a Cluster for spec. It does not open any connections.
func New(f *fleet.Fleet, spec fleet.Cluster) *Cluster {
	c := &Cluster{fleet: f, spec: spec, storage: newClient(nil, recon), probes: make(chan struct{}, maxProbes), sweeps: make(chan struct{}, maxSweeps), memory: &memory{}, nodes: map[string]*running{}}
	if spec.Rings.SSH != "" {
		c.ssh = f.SSHTo(spec.Rings.SSH)
	}
	if a := spec.Auth; a != nil && a.TempAuth != "" {
		if cred, ok := f.Credentials[a.TempAuth]; ok {
			c.login = &cred
		}
	}
	for _, url := range spec.Proxies {
		c.proxies = append(c.proxies, c.newProxy(url))
	}
	if len(spec.Proxies) > 0 || spec.Auth != nil {
		c.api = newAPI(c)
	}
	c.rings, c.parsed = newRingWatch(c), newRingCache()
	c.hung = newHungNodes()
	return c
}

// forOneReading returns a client for the same cluster that has no connections or readings of c's.
func (c *Cluster) forOneReading() *Cluster {
	other := New(c.fleet, c.spec)
	other.parsed = c.parsed
	other.hung = c.hung
	other.shareRings(c.pool)
	return other
}

// Spec returns the cluster's configuration.
func (c *Cluster) Spec() fleet.Cluster { return c.spec }

// Name returns the source name, such as "swift/objects". Readings use names nested under it.
func (c *Cluster) Name() string { return Source(c.spec.Name) }

// Source, RingsSource and APISource return the names of a cluster's readings.
func Source(cluster string) string      { return "swift/" + cluster }
func RingsSource(cluster string) string { return Source(cluster) + "/rings" }
func APISource(cluster string) string   { return Source(cluster) + "/api" }

// NodeSource returns the name of a node's readings, given its ring address.
func NodeSource(cluster, node string) string { return Source(cluster) + "/node/" + node }

// ProxySource returns the name of a proxy's readings, given its configured URL.
func ProxySource(cluster, url string) string {
	_, address, _ := strings.Cut(url, "://")
	return Source(cluster) + "/proxy/" + address
}

func (c *Cluster) nodeSource(node string) string { return NodeSource(c.spec.Name, node) }

// limit returns the timeout for one request.
func (c *Cluster) limit() time.Duration {
	if t := c.spec.Recon.Timeout; t > 0 {
		return t
	}
	return defaultLimit
}

// Watch polls the rings, nodes, proxies and API, each on its own schedule, until ctx is
// done. It takes the list of nodes from the rings.
func (c *Cluster) Watch(ctx context.Context, report func(fleet.Reading)) {
	var wg safe.Group
	start := func(what string, f func()) {
		wg.Go(c.Name()+" "+what, f)
	}
	defer c.close()
	defer wg.Wait()
	c.memory.load()

	inspector := c.newInspector(report)
	report = inspector.put
	start("placement", func() { inspector.watch(ctx) })
	start("memory", func() {
		for retry.Rest(ctx, saveEvery, nil) {
			c.remember()
		}
		c.remember()
	})
	for _, p := range c.proxies {
		start("proxy", func() { p.watch(ctx, report) })
	}
	if c.api != nil {
		start("api", func() { c.api.watch(ctx, report) })
	}
	var ours map[string]string
	c.rings.watch(ctx, report, func(r *Rings) {
		before := ours
		ours = r.sums()
		c.compareSums(before, ours)
		c.setNodes(ctx, r, func(n *node, ctx context.Context) {
			start("node", func() { n.watch(ctx, report) })
		})
	})
	c.mu.Lock()
	clear(c.nodes)
	c.mu.Unlock()
}

// setNodes starts polling nodes added to the rings and stops polling removed ones.
func (c *Cluster) setNodes(ctx context.Context, r *Rings, start func(*node, context.Context)) {
	places := r.places(c.spec)
	c.mu.Lock()
	defer c.mu.Unlock()
	for name, n := range c.nodes {
		if !slices.ContainsFunc(places, func(p *place) bool { return p.node == name }) {
			n.stop()
			delete(c.nodes, name)
		}
	}
	for _, p := range places {
		if n, ok := c.nodes[p.node]; ok {
			n.place.Store(p)
			continue
		}
		n := c.newNode(p)
		n.looked.Store(slices.Contains(c.looked, p.node))
		ctx, stop := context.WithCancel(ctx)
		c.nodes[p.node] = &running{n, stop}
		start(n, ctx)
	}
}

// Look sets the nodes whose details are on screen. Their memory and socket statistics are
// polled too.
func (c *Cluster) Look(nodes []string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.looked = slices.Clone(nodes)
	for name, n := range c.nodes {
		now := slices.Contains(nodes, name)
		if n.looked.Swap(now) != now && now {
			token(n.wake)
		}
	}
}

// Refresh polls everything immediately, including silent nodes.
func (c *Cluster) Refresh() {
	token(c.rings.refresh)
	for _, p := range c.proxies {
		token(p.refresh)
	}
	if c.api != nil {
		token(c.api.refresh)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, n := range c.nodes {
		token(n.refresh)
	}
}

// onceLimit is the timeout for Read. It allows for fetching the rings over ssh.
const onceLimit = 20 * time.Second

// Read is like Sweep, but returns no error. Errors are reported only in the readings.
func (c *Cluster) Read(ctx context.Context, report func(fleet.Reading)) {
	ctx, cancel := bound.Within(ctx, onceLimit)
	defer cancel()
	_ = c.Sweep(ctx, report)
}

// Reread implements watch.Rereader. It reads all nodes, since they are judged together.
func (c *Cluster) Reread(ctx context.Context, readings []string, report func(fleet.Reading)) {
	ctx, cancel := bound.Within(ctx, onceLimit)
	defer cancel()

	c = c.forInspection()
	if !slices.Contains(readings, APISource(c.spec.Name)) {
		c.api = nil
	}
	_ = c.inspectAndClose(ctx, Question{Depth: Glance}, report) // the readings have the errors
}

// Sweep reads everything once, concurrently, and reports it as Watch does. It returns when
// all nodes, all proxies and the API have answered or failed. If some hang, it takes
// slightly longer than the node timeout, which also applies to the API. It then glances at
// the disks. It returns an error only if the rings, which list the nodes, cannot be read. It shares nothing with Watch
// except the saved history used to detect changes.
func (c *Cluster) Sweep(ctx context.Context, report func(fleet.Reading)) error {
	return c.Inspect(ctx, Question{Depth: Glance}, report)
}

// forInspection is like forOneReading, with access to the disks and to what was saved.
func (c *Cluster) forInspection() *Cluster {
	other := c.forOneReading()
	other.shell = c.shell
	other.memory.path = c.memory.path
	other.memory.load()
	return other
}

// Inspect is like Sweep, but says what to read of the disks. That can take up to InspectLimit.
func (c *Cluster) Inspect(ctx context.Context, q Question, report func(fleet.Reading)) error {
	return c.forInspection().inspectAndClose(ctx, q, report)
}

func (c *Cluster) inspectAndClose(ctx context.Context, q Question, report func(fleet.Reading)) error {
	defer c.close()

	err := c.newInspector(report).answer(ctx, q)
	if err == nil && c.spec.Rings.SSH == "" && c.rings.heardMore() { // identify the ring versions that nodes reported
		_, err = c.rings.read(ctx, report)
		c.remember() // so that the next reading need not search the backups
	}
	return err
}

func (c *Cluster) sweep(ctx context.Context, q Question, report func(fleet.Reading)) error {
	var wg safe.Group
	defer wg.Wait()
	for _, p := range c.proxies {
		wg.Go(c.Name()+" proxy", func() { p.read(ctx, report) })
	}
	if c.api != nil {
		wg.Go(c.Name()+" api", func() { c.api.read(ctx, c.limit()*5/4, report) })
	}
	r, err := c.rings.read(ctx, report)
	if err != nil {
		return err
	}

	var awaited safe.Group
	othersRead := make(chan struct{})
	hostAt := sync.OnceValue(c.fleet.Addresses)
	for _, p := range r.places(c.spec) {
		n := c.newNode(p)
		earlier := c.hung.recallTimeout(p.node)
		if q.Repeated && earlier != nil && !p.isOn(q.Leaving, hostAt()) {
			wg.Go(c.Name()+" hung node", func() { n.readIfReturned(ctx, earlier, othersRead, report) })
		} else {
			awaited.Go(c.Name()+" node", func() { n.read(ctx, report) })
		}
	}
	awaited.Wait()
	close(othersRead)
	return nil
}

// Recheck probes every node once, and reports those that do not answer. It is for after a slow
// Sweep, which read most nodes at its start.
func (c *Cluster) Recheck(ctx context.Context, report func(fleet.Reading)) {
	c = c.forOneReading()
	defer c.close()
	r, err := c.rings.read(ctx, func(x fleet.Reading) {
		if x.Err != nil {
			report(x)
		}
	})
	if err != nil {
		return
	}
	var wg safe.Group
	defer wg.Wait()
	for _, p := range r.places(c.spec) {
		n := c.newNode(p)
		wg.Go(c.Name()+" node", func() {
			leave, err := bound.Turn(ctx, c.probes, givesWay)
			if err == nil {
				defer leave()
				err = n.alive(ctx, p)
			}
			if err != nil {
				report(fleet.Reading{Source: c.nodeSource(p.node), At: time.Now(), Err: err})
			}
		})
	}
}

// ReadRings reads the rings and builders, and asks no node.
func (c *Cluster) ReadRings(ctx context.Context) (*Rings, error) {
	return c.forOneReading().rings.read(ctx, func(fleet.Reading) {})
}

// remember saves the nodes' history.
func (c *Cluster) remember() {
	if r := c.rings.seen(); r != nil {
		c.memory.save(r, r.places(c.spec))
	}
}

// close drops idle connections.
func (c *Cluster) close() {
	c.storage.CloseIdleConnections()
	for _, p := range c.proxies {
		p.close()
	}
	if c.api != nil {
		c.api.session.close()
	}
}

func token(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// Set holds a fleet's clusters by name.
type Set struct {
	clusters []*Cluster
	byName   map[string]*Cluster
}

// NewSet returns the clusters of f. It does not open any connections.
func NewSet(f *fleet.Fleet) *Set {
	s := &Set{byName: map[string]*Cluster{}}
	for _, spec := range f.Clusters {
		c := New(f, spec)
		s.clusters = append(s.clusters, c)
		s.byName[spec.Name] = c
	}
	return s
}

// Cluster returns the cluster with the given name.
func (s *Set) Cluster(name string) (*Cluster, bool) { c, ok := s.byName[name]; return c, ok }

// All returns the clusters in configuration order.
func (s *Set) All() []*Cluster { return s.clusters }
