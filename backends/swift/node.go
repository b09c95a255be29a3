package swift

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"ringside/backends/base/bound"
	"ringside/backends/base/retry"
	"ringside/backends/base/safe"
	"ringside/backends/base/sanitize"
	"ringside/backends/fleet"
)

// place is a storage node as the rings describe it.
type place struct {
	node    string // its name in readings
	address string // IP address or host name
	// replication is the address that other nodes replicate to, or "" if its devices use
	// several.
	replication string
	ports       []port                  // preferred recon port first
	dedicated   map[Kind]string         // one replication server of each kind, if it has its own address or port
	disks       map[string][]diskServer // by name
	ec          bool                    // some policy is erasure-coded
	relinking   bool                    // a partition power change is in progress
}

// port is a port on a node and the kinds of server the rings expect there.
type port struct {
	number int
	kinds  []Kind
}

// turns returns the ports in probing order: the one that answered last, then one for each
// of the other kinds of server, then the rest.
func (p *place) turns(last int) []port {
	rank, seen := map[int]int{}, map[string]bool{}
	if !slices.ContainsFunc(p.ports, func(o port) bool { return o.number == last }) {
		last = p.ports[0].number
	}
	for _, o := range p.ports {
		kind := fmt.Sprint(o.kinds)
		switch {
		case o.number == last:
		case !seen[kind]:
			rank[o.number] = 1
		default:
			rank[o.number] = 2
		}
		seen[kind] = true
	}
	out := slices.Clone(p.ports)
	slices.SortStableFunc(out, func(a, b port) int { return rank[a.number] - rank[b.number] })
	return out
}

func (p *place) has(k Kind) bool {
	return k == "" || slices.ContainsFunc(p.ports, func(o port) bool { return slices.Contains(o.kinds, k) })
}

// node polls one storage node, one request at a time, each with a hard timeout. After a
// timeout the node counts as silent and gets only a single probe, with backoff, so dozens of
// hung nodes cost little and delay nothing else.
type node struct {
	cluster *Cluster
	place   atomic.Pointer[place]
	refresh chan struct{} // signals that all checks should run now
	wake    chan struct{} // signals that any due checks should run
	looked  atomic.Bool

	skipsStatistics bool // only its servers and disks are read

	// Owned by the watch goroutine.
	facts   Node // reported as shallow copies, so referenced data is never modified
	port    int  // the port that last answered
	due     []time.Time
	servers map[int]time.Time // when to probe each port next
	slow    []int             // per check: consecutive timeouts while the node was up
	past    *history

	dedicatedDue time.Time
}

func (c *Cluster) newNode(p *place) *node {
	n := &node{cluster: c, refresh: make(chan struct{}, 1), wake: make(chan struct{}, 1), due: make([]time.Time, len(checks)),
		servers: map[int]time.Time{}, slow: make([]int, len(checks)), past: c.memory.of(p.node)}
	n.place.Store(p)
	n.facts = Node{Cluster: c.spec.Name, Node: p.node}
	return n
}

// watch polls the node until ctx is done.
func (n *node) watch(ctx context.Context, report func(fleet.Reading)) {
	back := retry.Backoff{Min: 2 * time.Second, Max: 30 * time.Second}
	hasAnswered := false // at the last reading
	for {
		// A busy machine lets all nodes time out together, so only the second time-out is believed.
		isDoubted := false
		wait, err := n.read(ctx, func(r fleet.Reading) {
			isDoubted = hasAnswered && timedOut(r.Err)
			if !isDoubted {
				report(r)
			}
		})
		if ctx.Err() != nil {
			return
		}

		hasAnswered = err == nil
		if isDoubted {
			continue
		}
		if err == nil {
			back.Reset()
		} else {
			wait = back.Next()
		}
		timer := time.NewTimer(wait)
		select {
		case <-ctx.Done():
			timer.Stop()
			return
		case <-n.refresh:
			timer.Stop()
			clear(n.due)
			clear(n.servers)
			n.dedicatedDue = time.Time{}
		case <-n.wake:
			timer.Stop()
		case <-timer.C:
		}
	}
}

// read runs one sweep and reports the result.
func (n *node) read(ctx context.Context, report func(fleet.Reading)) (next time.Duration, err error) {
	began := time.Now()
	next, err = n.sweep(ctx)
	if ctx.Err() != nil {
		return 0, ctx.Err()
	}
	n.cluster.hung.note(n.facts.Node, err)

	r := fleet.Reading{Source: n.cluster.nodeSource(n.facts.Node), At: time.Now(), Took: time.Since(began), Err: err}
	if err == nil {
		facts := n.facts
		r.Facts = &facts
	}
	report(r)
	return next, err
}

// sweep runs the checks that are due and returns the time until the next one. An error means
// the node is unreachable.
func (n *node) sweep(ctx context.Context) (time.Duration, error) {
	p := n.place.Load()
	leave, err := bound.Turn(ctx, n.cluster.probes, givesWay)
	if err != nil {
		return 0, err
	}
	err = n.alive(ctx, p)
	leave()
	if err != nil {
		return 0, err
	}
	if leave, err = bound.Turn(ctx, n.cluster.sweeps, givesWay); err != nil {
		return 0, err
	}
	defer leave()

	// The ports come first, since a failing disk can stall any of the statistics.
	n.askServers(ctx, p)
	n.askDedicated(ctx, p)

	stalled := false // after one disk timeout, other disk checks wait for the next sweep
	for i, c := range checks {
		if !n.needs(p, c) {
			continue
		}
		if time.Now().Before(n.due[i]) || stalled && c.disks {
			continue
		}
		asked := n.port
		err := n.check(ctx, p, i)
		if err == nil {
			continue
		}
		if n.alive(ctx, p) != nil {
			return 0, err
		}
		switch {
		case timedOut(err) && (c.disks || n.port == asked):
			stalled = true
		case n.port != asked: // the server was at fault, not the check
			n.due[i], n.slow[i] = time.Time{}, 0
		}
	}
	n.askDisks(ctx, p)
	n.facts.Servers = n.serversOf(p)
	return n.nextDue(p), nil
}

// needs reports whether a check is made of this node at all.
func (n *node) needs(p *place, c check) bool {
	applies := p.has(c.kind) && (!c.ec || p.ec)
	isWanted := (!c.looked || n.looked.Load()) && (c.disks || !n.skipsStatistics)
	return applies && isWanted
}

// If a server has not answered after the timeout divided by doubt, the node's other servers
// are probed too, up to mostAsked at a time.
const (
	doubt     = 4
	mostAsked = 3
)

// A sign is one port's response to a probe.
type sign struct {
	port   int
	answer answer
	clock  Clock
	err    error
	silent bool // no response at all; even an invalid one proves the server is up
}

// alive finds a port that answers and reads the node's clock from it. It tries the last
// good port first, and others in parallel if that one fails or is slow. As a result, a node
// is not marked as down because of one hung server, and a hung node costs only one timeout.
func (n *node) alive(ctx context.Context, p *place) error {
	ctx, cancel := context.WithTimeout(ctx, n.cluster.limit())
	defer cancel()
	turns, asked := p.turns(n.port), 0
	signs := make(chan sign, len(turns)) // buffered so that late probes do not block
	ask := func(upTo int) {
		for ; asked < min(upTo, len(turns)) && ctx.Err() == nil; asked++ {
			number := turns[asked].number
			safe.Go(n.cluster.Name()+" time", func() { signs <- n.probe(ctx, p, number) })
		}
	}
	hesitates := time.NewTimer(n.cluster.limit() / doubt)
	defer hesitates.Stop()
	var missed []sign
	var failed error
	for ask(1); len(missed) < asked; {
		select {
		case <-hesitates.C:
			ask(mostAsked)
		case s := <-signs:
			if s.err == nil {
				n.found(s, missed, turns[:asked])
				return nil
			}
			missed = append(missed, s)
			if failed == nil || TroubleOf(s.err) == Silent {
				failed = s.err
			}
			ask(asked + 1)
		}
	}
	return failed
}

// found records which port has recon and which did not answer. The servers on the others are asked
// next, since recon may answer in front of a server that hangs.
func (n *node) found(s sign, missed []sign, asked []port) {
	for _, o := range asked {
		delete(n.servers, o.number)
	}
	for _, m := range missed {
		if m.silent {
			n.missed(m.port, m.err)
		}
	}
	n.port, n.facts.Clock = s.port, Timed[Clock]{Value: s.clock, At: s.answer.read}
}

// probe requests the time from one port.
func (n *node) probe(ctx context.Context, p *place, number int) sign {
	s := sign{port: number}
	s.answer, s.err = get(ctx, n.cluster.storage, p.url(number, "recon/time"), n.cluster.limit())
	if s.err == nil {
		s.clock, s.err = clock(s.answer)
	}
	s.silent, s.err = s.err != nil && silent(s.err), n.fail("time", s.err)
	return s
}

// check runs one check. It returns an error only if the node itself may be down; a malformed
// response is just recorded.
func (n *node) check(ctx context.Context, p *place, i int) error {
	c := checks[i]
	every := c.every
	switch {
	case c.path == "relinker" && p.relinking:
		every = relinkEvery
	case c.path == "ringmd5" && n.cluster.pushing():
		every = pushEvery
	}
	a, err := get(ctx, n.cluster.storage, n.url(p, "recon/"+c.path), n.cluster.limit())
	n.due[i] = time.Now().Add(pace(every << min(n.slow[i], 4)))
	if err == nil {
		r := &reader{node: &n.facts, at: a.read, skew: n.facts.Clock.Value.Skew, past: n.past, cluster: n.cluster}
		if err = c.read(r, a.body); err != nil {
			err = &reason{Trouble: Garbled, Why: "cannot parse the response: " + sanitize.Line(err.Error()), Hint: "check the node's Swift version"}
		}
	}
	if err == nil {
		n.slow[i] = 0
		return nil
	}
	err = n.fail(c.path, err)
	c.fail(&n.facts, err)
	if timedOut(err) {
		n.slow[i]++
	} else if !silent(errors.Unwrap(err)) {
		return nil
	}
	return err
}

// askServers probes the node's ports concurrently, since each is a separate process, and
// records each server's type.
func (n *node) askServers(ctx context.Context, p *place) {
	signs := make(chan sign, len(p.ports))
	asked := 0
	for _, o := range p.ports {
		if time.Now().Before(n.servers[o.number]) {
			continue
		}
		asked++
		safe.Go(n.cluster.Name()+" server", func() {
			a, err := request(ctx, n.cluster.storage, http.MethodOptions, p.url(o.number, ""), n.cluster.limit())
			signs <- sign{port: o.number, answer: a, err: n.fail("", err)}
		})
	}
	for range asked {
		s := <-signs
		if s.err != nil {
			n.missed(s.port, s.err)
			continue
		}
		back := n.server(s.port).Up.Err != nil
		n.answered(s.port, s.answer)
		if back && s.port == p.ports[0].number {
			n.port = s.port // return to the preferred recon port
		}
	}
}

// answered and missed record the state of one port.
func (n *node) answered(number int, a answer) {
	s := n.server(number)
	says, _, _ := strings.Cut(sanitize.Line(a.header.Get("Server")), "/")
	s.Up = Timed[string]{Value: says, At: a.read}
	n.setServer(s)
	n.servers[number] = time.Now().Add(pace(serversEvery))
}

func (n *node) missed(number int, err error) {
	s := n.server(number)
	s.Up.Err = err
	n.setServer(s)
	n.servers[number] = time.Now().Add(pace(serversEvery))
}

func (n *node) server(number int) Server {
	if i := slices.IndexFunc(n.facts.Servers, func(s Server) bool { return s.Port == number }); i >= 0 {
		return n.facts.Servers[i]
	}
	return Server{Port: number}
}

func (n *node) setServer(s Server) {
	list := slices.Clone(n.facts.Servers)
	if i := slices.IndexFunc(list, func(o Server) bool { return o.Port == s.Port }); i >= 0 {
		list[i] = s
	} else {
		list = append(list, s)
	}
	n.facts.Servers = list
}

// serversOf returns the state of the ports currently in the rings.
func (n *node) serversOf(p *place) []Server {
	out := make([]Server, len(p.ports))
	for i, o := range p.ports {
		out[i] = n.server(o.number)
		out[i].Kinds = o.kinds
	}
	return out
}

// nextDue returns the time until the next check is due.
func (n *node) nextDue(p *place) time.Duration {
	next := time.Now().Add(pace(livenessEvery))
	for i, c := range checks {
		if n.needs(p, c) && n.due[i].Before(next) {
			next = n.due[i]
		}
	}
	return max(time.Second, time.Until(next)) // batch checks that are due within a second
}

func (n *node) url(p *place, path string) string { return p.url(n.port, path) }

func (p *place) url(number int, path string) string {
	return "http://" + net.JoinHostPort(p.address, strconv.Itoa(number)) + "/" + path
}

func (n *node) fail(check string, err error) error {
	op := "GET recon/" + check
	if check == "" {
		op = "OPTIONS"
	}
	return n.cluster.fail("node "+n.facts.Node, op, err)
}
