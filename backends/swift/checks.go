package swift

import (
	"math/rand/v2"
	"time"
)

// A check describes one recon request to a node and how to store its result. Cheap checks
// run often; those that touch the data disks or read every ring file run less often.
type check struct {
	path  string
	every time.Duration
	read  func(*reader, []byte) error // stores a response in the facts
	fail  func(*Node, error)          // records an error, keeping the previous value

	// disks is set if the server touches the data disks while handling the request. A failing
	// disk can then stall the request even on a healthy node.
	disks  bool
	kind   Kind // only for nodes with this kind of server; "" for all
	ec     bool // only if a policy is erasure-coded
	looked bool // only while the node's detail view is open
}

func (c check) ofDisks() check    { c.disks = true; return c }
func (c check) only(k Kind) check { c.kind = k; return c }
func (c check) whenEC() check     { c.ec = true; return c }
func (c check) whenLooked() check { c.looked = true; return c }

// reader stores responses in one node's facts.
type reader struct {
	node    *Node
	at      time.Time     // when the response was read
	skew    time.Duration // the node's clock skew
	past    *history
	cluster *Cluster
}

// ask returns the check for one field of the facts. If a response cannot be parsed, the
// field keeps its previous value.
func ask[T any](path string, every time.Duration, of func(*Node) *Timed[T], parse func(*reader, []byte) (T, bool, error)) check {
	return check{path: path, every: every,
		read: func(r *reader, b []byte) error {
			v, ok, err := parse(r, b)
			if err == nil {
				*of(r.node) = Timed[T]{Value: v, At: r.at, Null: !ok}
			}
			return err
		},
		fail: func(n *Node, err error) { of(n).Err = err },
	}
}

// asKind is like ask, for facts that exist once per kind of server.
func asKind[T any](path string, every time.Duration, of func(*Node) *PerKind[T], k Kind, parse func([]byte, Kind, time.Duration) (T, bool, error)) check {
	return ask(path+"/"+string(k), every, func(n *Node) *Timed[T] { return of(n).Of(k) },
		func(r *reader, b []byte) (T, bool, error) { return parse(b, k, r.skew) }).only(k)
}

// plain adapts a parser that needs only the response. skewed adapts one that also needs the
// node's clock skew.
func plain[T any](parse func([]byte) (T, bool, error)) func(*reader, []byte) (T, bool, error) {
	return func(_ *reader, b []byte) (T, bool, error) { return parse(b) }
}

func skewed[T any](parse func([]byte, time.Duration) (T, bool, error)) func(*reader, []byte) (T, bool, error) {
	return func(r *reader, b []byte) (T, bool, error) { return parse(b, r.skew) }
}

const (
	livenessEvery = 20 * time.Second // maximum time between requests to a node
	serversEvery  = 15 * time.Second // for probing a node's ports; in practice, once per sweep
	relinkEvery   = 15 * time.Second // for the relinker, during a partition power change
)

// checks lists the checks in sweep order. The liveness probe, "time", precedes each sweep.
var checks = func() []check {
	const often, usual, rare = 20 * time.Second, 45 * time.Second, 2 * time.Minute
	replicationOf := func(n *Node) *PerKind[Replication] { return &n.Replication }
	updaterOf := func(n *Node) *PerKind[Updater] { return &n.Updater }
	auditorOf := func(n *Node) *PerKind[Auditor] { return &n.Auditor }
	return []check{
		ask("unmounted", often, func(n *Node) *Timed[[]Mount] { return &n.Unmounted }, plain(parseUnmounted)).ofDisks(),
		ask("devices", usual, func(n *Node) *Timed[Directories] { return &n.Directories }, plain(parseDirectories)).ofDisks(),
		ask("diskusage", usual, func(n *Node) *Timed[[]Usage] { return &n.Usage }, (*reader).usage).ofDisks(),
		ask("quarantined", usual, func(n *Node) *Timed[Quarantine] { return &n.Quarantined }, (*reader).quarantined).ofDisks(),
		ask("ringmd5", time.Minute, func(n *Node) *Timed[map[string]string] { return &n.RingMD5 }, (*reader).ringMD5),
		ask("swiftconfmd5", usual, func(n *Node) *Timed[string] { return &n.SwiftConf }, plain(parseConfMD5)),
		ask("async", time.Minute, func(n *Node) *Timed[Async] { return &n.Async }, (*reader).async).only(Object),
		asKind("replication", time.Minute, replicationOf, Account, parseReplication),
		asKind("replication", time.Minute, replicationOf, Container, parseReplication),
		asKind("replication", time.Minute, replicationOf, Object, parseReplication),
		ask("reconstruction/object", time.Minute, func(n *Node) *Timed[Reconstruction] { return &n.Reconstruction }, skewed(parseReconstruction)).only(Object).whenEC(),
		ask("load", time.Minute, func(n *Node) *Timed[Load] { return &n.Load }, plain(parseLoad)),
		asKind("updater", rare, updaterOf, Container, parseUpdater),
		asKind("updater", rare, updaterOf, Object, parseUpdater),
		asKind("auditor", rare, auditorOf, Account, parseAuditor),
		asKind("auditor", rare, auditorOf, Container, parseAuditor),
		asKind("auditor", rare, auditorOf, Object, parseAuditor),
		ask("sharding", rare, func(n *Node) *Timed[Sharding] { return &n.Sharding }, skewed(parseSharding)).only(Container),
		ask("relinker", rare, func(n *Node) *Timed[Relinker] { return &n.Relinker }, plain(parseRelinker)).only(Object),
		ask("driveaudit", rare, func(n *Node) *Timed[int64] { return &n.DriveErrors }, plain(parseDriveErrors)).only(Object),
		ask("expirer/object", rare, func(n *Node) *Timed[Expirer] { return &n.Expirer }, plain(parseExpirer)).only(Object),
		ask("version", 10*time.Minute, func(n *Node) *Timed[string] { return &n.Version }, plain(parseVersion)),
		ask("mem", usual, func(n *Node) *Timed[Memory] { return &n.Memory }, plain(parseMemory)).whenLooked(),
		ask("sockstat", usual, func(n *Node) *Timed[Sockets] { return &n.Sockets }, plain(parseSockets)).whenLooked(),
	}
}()

// pace returns the interval with a jitter of up to one seventh either way, so that hundreds
// of nodes are not polled in lockstep.
func pace(every time.Duration) time.Duration {
	return every - every/7 + rand.N(2*every/7)
}

func (r *reader) usage(b []byte) ([]Usage, bool, error) {
	list, ok, err := parseUsage(b)
	for i := range list {
		list[i] = r.past.usage(list[i], r.at)
	}
	return list, ok, err
}

func (r *reader) ringMD5(b []byte) (map[string]string, bool, error) {
	sums, ok, err := parseRingMD5(b)
	if err == nil {
		r.cluster.rings.hear(sums)
		r.cluster.compareSums(r.node.RingMD5.Value, sums)
	}
	if ok {
		r.node.RingDir = parseRingDir(b)
		r.node.Arrived = r.past.rings(sums, r.at)
	}
	return sums, ok, err
}

func (r *reader) quarantined(b []byte) (Quarantine, bool, error) {
	q, ok, err := parseQuarantined(b)
	if err != nil || !ok {
		return Quarantine{}, ok, err
	}
	return r.past.quarantined(q, r.at), true, nil
}

func (r *reader) async(b []byte) (Async, bool, error) {
	a, ok, err := parseAsync(b, r.skew)
	if err != nil || !ok {
		return Async{}, ok, err
	}
	return r.past.async(a), true, nil
}
