package graphs

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"time"

	"ringside/actions/store/accounts"
	"ringside/backends/base/bound"
	"ringside/backends/base/network"
	"ringside/backends/base/safe"
	"ringside/backends/fleet"
	"ringside/backends/ssh"
)

const (
	findLimit    = 5 * time.Second
	findInterval = 50 * time.Second // so each minute's recording looks again
	maxServers   = 3                // a fleet with more names the one that runs serve
	maxListeners = 4                // on one machine
)

// listenerNote is the ID of the note in which serve gives its address to the machine's other accounts.
const listenerNote = "the listener of serve"

// Announce tells consoles where serve listens. The note keeps the addresses of other copies, which may
// monitor other fleets.
func (s *Sources) Announce(listener net.Addr) error {
	return s.serve.changeNote(func(addresses []string) []string {
		if slices.Contains(addresses, listener.String()) {
			return addresses
		}
		return append([]string{listener.String()}, addresses[:min(len(addresses), maxListeners-1)]...)
	})
}

// Withdraw undoes Announce.
func (s *Sources) Withdraw(listener net.Addr) error {
	return s.serve.changeNote(func(addresses []string) []string {
		return slices.DeleteFunc(addresses, func(a string) bool { return a == listener.String() })
	})
}

func (f *serveFinder) changeNote(change func(addresses []string) []string) error {
	if f.notes == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), findLimit)
	defer cancel()
	note, err := f.notes.Read(ctx, []string{listenerNote})
	if err != nil {
		return err
	}

	was := strings.Fields(string(note))
	is := change(slices.Clone(was))
	if slices.Equal(was, is) {
		return nil
	}
	return f.notes.Write(ctx, []string{listenerNote}, []byte(strings.Join(is, "\n")+"\n"))
}

// serveFinder looks for a serve of this fleet: on this machine, and then on its servers.
type serveFinder struct {
	fleet        *fleet.Fleet
	pool         *ssh.Pool
	notes        *accounts.Notes
	fingerprints func() []string

	turn  chan struct{} // guards the rest
	at    time.Time
	found serveSearch
}

// serveSearch is the result of looking for serve.
type serveSearch struct {
	client   *serveClient // nil if none answers for this fleet
	failures []string     // for each place that should have one, or could not be asked
	misses   []string     // for the other places
}

// add takes the result for one place. err is nil if no serve runs there.
func (s *serveSearch) add(name string, err error) {
	switch {
	case err == nil:
		s.misses = append(s.misses, "found no "+name)
	case errors.Is(err, errOtherFleet):
		s.misses = append(s.misses, name+" monitors another fleet, or has other names and addresses for this one")
	default:
		s.failures = append(s.failures, describeFailure(name, err))
	}
}

func (f *serveFinder) find(ctx context.Context) serveSearch {
	leave, err := bound.Turn(ctx, f.turn, readLimit)
	if err != nil {
		return serveSearch{}
	}
	defer leave()

	if f.notes != nil && time.Since(f.at) > findInterval {
		// The result is shared, so it must not depend on one caller's patience.
		limited, cancel := context.WithTimeout(context.WithoutCancel(ctx), findLimit)
		defer cancel()
		f.found = f.search(limited)
		f.at = time.Now()
	}
	return f.found
}

// forget makes the next find look again.
func (f *serveFinder) forget() {
	f.turn <- struct{}{}
	f.at = time.Time{}
	<-f.turn
}

func (f *serveFinder) search(ctx context.Context) (found serveSearch) {
	client, err := f.askThisMachine(ctx)
	if client != nil {
		return serveSearch{client: client}
	} else if err != nil {
		found.add("serve", err)
	}

	servers, areNamed := f.listServers()
	clients, errs := make([]*serveClient, len(servers)), make([]error, len(servers))
	safe.Each("look for serve", servers, safe.AllAtOnce, func(i int, h *ssh.Host) { clients[i], errs[i] = f.askServer(ctx, h) })
	for i, h := range servers {
		name := "serve on " + h.Spec().Name
		switch {
		case clients[i] != nil:
			return serveSearch{client: clients[i]}
		case areNamed:
			missing := errors.New("none has left its address in " + accounts.SharedDir + " there")
			found.failures = append(found.failures, describeFailure(name, cmp.Or(errs[i], missing)))
		default:
			found.add(name, errs[i])
		}
	}
	return found
}

func describeFailure(name string, err error) string {
	return fmt.Sprintf("cannot read what %s may have recorded: %s", name, fleet.Reason(err))
}

// listServers returns the hosts that the configuration names, or else those of a small fleet's engines.
// Ringside logs in to those anyway.
func (f *serveFinder) listServers() (servers []*ssh.Host, areNamed bool) {
	for _, source := range fleet.GraphSources.Of(f.fleet) {
		if h, isKnown := f.pool.Host(source.Serve); isKnown {
			servers = append(servers, h)
		} else if source.Serve != "" {
			servers = append(servers, f.pool.Reach(f.fleet.SSHTo(source.Serve)))
		}
	}
	if servers != nil {
		return servers, true
	}

	for _, e := range f.fleet.Engines {
		h, hasLogin := f.pool.Host(e.Host)
		switch {
		case !strings.HasPrefix(e.Address, "ssh://"):
		case hasLogin && !slices.Contains(servers, h):
			servers = append(servers, h)
		case !hasLogin:
			servers = append(servers, f.pool.Reach(f.fleet.SSHTo(strings.TrimSuffix(strings.TrimPrefix(e.Address, "ssh://"), "/"))))
		}
	}
	if len(servers) > maxServers {
		return nil, false
	}
	return servers, false
}

func (f *serveFinder) askThisMachine(ctx context.Context) (*serveClient, error) {
	note, err := f.notes.Read(ctx, []string{listenerNote})
	if err != nil || note == nil {
		return nil, nil // accounts share nothing here
	}

	var own []string
	interfaces, _ := net.InterfaceAddrs() // without them, only loopback is known
	for _, a := range interfaces {
		own = append(own, strings.Split(a.String(), "/")[0])
	}
	return f.try(ctx, "serve", parseListeners(string(note), own), new(network.Dialer).DialContext)
}

// listenersScript prints the notes, and after them the host's addresses.
const listenersScript = `for f in "${RINGSIDE_ROOT-}$1"/ringside-*/$2; do [ ! -f "$f" ] || head -c 300 "$f"; done 2>/dev/null
echo addresses:
hostname -I 2>/dev/null || true`

func (f *serveFinder) askServer(ctx context.Context, h *ssh.Host) (*serveClient, error) {
	script := ssh.Script{Name: "listeners", Text: listenersScript, Args: []string{accounts.SharedDir, accounts.NotePath(listenerNote)}, Limit: 64 << 10, Repeatable: true}
	result, err := h.Run(ctx, script)
	if err != nil {
		return nil, err
	}
	notes, own, _ := strings.Cut(string(result.Out), "addresses:")
	return f.try(ctx, "serve on "+h.Spec().Name, parseListeners(notes, strings.Fields(own)), h.Dial)
}

// parseListeners keeps only addresses of the machine itself, since any account may have written a note.
func parseListeners(notes string, own []string) (addresses []string) {
	for word := range strings.FieldsSeq(notes) {
		at, err := netip.ParseAddrPort(word)
		if at.Addr().IsUnspecified() {
			at = netip.AddrPortFrom(netip.AddrFrom4([4]byte{127, 0, 0, 1}), at.Port())
		}
		if err == nil && (at.Addr().IsLoopback() || slices.Contains(own, at.Addr().String())) {
			addresses = append(addresses, at.String())
		}
	}
	return addresses[:min(len(addresses), maxListeners)]
}

// try returns the first listener that answers for this fleet. Its error is errOtherFleet only if none has failed.
func (f *serveFinder) try(ctx context.Context, name string, addresses []string, dial func(context.Context, string, string) (net.Conn, error)) (_ *serveClient, failure error) {
	for _, address := range addresses {
		client := &serveClient{name: name, fingerprints: f.fingerprints()}
		client.dial = func(ctx context.Context) (net.Conn, error) { return dial(ctx, "tcp", address) }
		switch err := client.probe(ctx); {
		case err == nil:
			return client, nil
		case failure == nil, !errors.Is(err, errOtherFleet):
			failure = err
		}
	}
	return nil, failure
}
