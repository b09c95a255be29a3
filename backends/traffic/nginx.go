package traffic

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"ringside/backends/base/human"
	"ringside/backends/base/proxyconf"
	"ringside/backends/base/retry"
	"ringside/backends/base/sanitize"
	"ringside/backends/fleet"
	"ringside/backends/sitecheck"
)

const (
	reloadLimit = 20 * time.Second // time for a reload to take effect
	binaryLimit = 20 * time.Second // timeout for nginx -t and the reload command
	probeLimit  = 5 * time.Second  // timeout for the request that shows the live colour
)

// nginx switches by rewriting the server lines of an include file, running `nginx -t` and
// reloading. A reload is asynchronous and gives no feedback; see inForce.
type nginx struct {
	fleet.Nginx
	on    machine
	file  *saved
	names *names
	log   *accessLog // nil if there is none
	ask   func(context.Context, fleet.Colour) (sitecheck.Response, error)
	ping  func(context.Context) error // a request that nginx answers by itself
	last  atomic.Pointer[loaded]
}

func (n *nginx) look(ctx context.Context) (*View, error) {
	var text []byte
	var isStale bool
	var m master
	err := readAll(n.on,
		func() (err error) { text, isStale, err = n.file.readAndCheck(ctx); return err },
		func() error { m = readMaster(ctx, n.on, n.PID); return nil },
	)
	if err != nil {
		return nil, err
	}
	servers, err := upstreamServers(string(text), n.Upstream)
	if err != nil {
		return nil, &reason{why: n.Include + ": " + err.Error()}
	}
	v := &View{Keeps: true, KeptName: joined(servers), Kept: colourOf(servers, n.Servers), Blue: nothing(joined(n.Blue)), Green: nothing(joined(n.Green)),
		Notes: []string{"every switch reloads nginx and closes idle keep-alive connections"}}
	for c, side := range map[fleet.Colour]*Side{fleet.Blue: &v.Blue, fleet.Green: &v.Green} {
		for _, a := range n.Servers(c) {
			side.Servers = append(side.Servers, Server{Name: a, Address: a, State: Unchecked})
		}
	}
	if isStale {
		n.file.markStale(v, Switches)
	}
	n.keptShare(string(text), v)
	v.Leaving = len(m.leaving)
	if err := n.inForce(ctx, v, m); err != nil {
		return nil, err
	}
	n.open(ctx, v, m)
	if len(n.Reload) == 0 && m.noPID {
		v.lacks(Switches, "it cannot be reloaded: "+n.PID+" does not hold its PID", `set "pid" to nginx's PID file, or "reload" to a command`)
	}
	return v, nil
}

// open counts the connections to colours that get no users. Only workers from before a
// reload can have any.
func (n *nginx) open(ctx context.Context, v *View, m master) {
	for c, side := range map[fleet.Colour]*Side{fleet.Blue: &v.Blue, fleet.Green: &v.Green} {
		if c == v.Live || c == v.Canary.To {
			continue
		}
		open, err := 0, m.err
		if err == nil {
			open, err = connected(ctx, n.on, m.leaving, n.Servers(c))
		}
		if side.Sessions = open; err != nil {
			side.Sessions, v.Unseen = -1, fmt.Sprintf("cannot see the connections of nginx's old workers: %v", err)
		}
	}
}

// upstreamServers returns the addresses in an upstream block's server lines.
func upstreamServers(text, name string) ([]string, error) {
	block, err := findUpstream(text, name)
	if err != nil {
		return nil, err
	}
	return block.Servers(), nil
}

func findUpstream(text, name string) (*proxyconf.Directive, error) {
	switch block := proxyconf.FindBlock(proxyconf.ParseNginx(text), "upstream", name); {
	case block == nil:
		return nil, fmt.Errorf("it has no upstream block named %s", name)
	case block.End == 0:
		return nil, fmt.Errorf("the upstream block %s is not closed", name)
	case block.Servers() == nil:
		return nil, fmt.Errorf("upstream %s has no servers", name)
	default:
		return block, nil
	}
}

// uncommented replaces comments with spaces, preserving offsets.
func uncommented(text string) string {
	b := []byte(text)
	comment := false
	for i, c := range b {
		switch {
		case c == '\n':
			comment = false
		case c == '#' || comment:
			comment = true
			b[i] = ' '
		}
	}
	return string(b)
}

func (n *nginx) swap(ctx context.Context, _ *View, to fleet.Colour) error {
	return n.apply(ctx, to, Share{})
}

// apply sets the live colour and the canary in one reload.
func (n *nginx) apply(ctx context.Context, to fleet.Colour, share Share) error {
	if n.Tells == "" { // writing the file and restoring it would leave the live colour unknown
		if err := n.test(ctx); err != nil {
			return err
		}
	}

	before, after, err := n.file.edit(ctx, func(before []byte) ([]byte, error) {
		shared := n.shared(string(before), share)
		after, err := n.pointed(shared, to)
		if err == nil && share.Percent > 0 && string(after) != shared {
			return nil, &reason{why: n.Include + " no longer points to " + string(to)}
		}
		return after, err
	})
	if err != nil {
		return err
	}

	back := func(err error) error {
		if e := n.file.write(after, before); e != nil {
			return &reason{why: fmt.Sprintf("%v; also failed to restore the include file: %v", err, e), err: err, hint: "restore it by hand, or a later reload will switch colours"}
		}
		return err
	}
	var workers []int
	together(n.on,
		func() { err = n.test(ctx) },
		func() { workers = readMaster(ctx, n.on, n.PID).workers },
	)
	if err != nil {
		return back(err)
	}
	if err := n.reload(ctx); err != nil {
		return back(err)
	}
	return n.wait(ctx, to, share, workers)
}

// steady is the number of consecutive probes that must see the new colour when processes
// cannot be inspected. One is not enough, because an old worker accepts connections until
// it is signalled.
const steady = 5

// wait blocks until all workers use the reloaded config. old lists the workers from before
// the reload.
func (n *nginx) wait(ctx context.Context, to fleet.Colour, share Share, old []int) error {
	limited, cancel := context.WithTimeout(ctx, reloadLimit)
	defer cancel()
	pause := retry.Backoff{Min: 10 * time.Millisecond, Max: 100 * time.Millisecond}
	for good := 0; ; {
		now, err := n.look(limited)
		if err == nil && share.Percent > 0 && now.Canary != share && !now.unloaded {
			return &reason{why: "someone else changed " + n.Include + " at the same time"}
		}
		if err != nil || now.Live != to || now.Canary != share || now.unloaded {
			good = 0
		} else if good++; good >= steady {
			return nil
		}
		m := readMaster(limited, n.on, n.PID)
		if m.err == nil && slices.ContainsFunc(m.workers, func(pid int) bool { return slices.Contains(old, pid) }) {
			good = 0
		} else if m.err == nil && good > 0 {
			return nil
		}
		if !pause.Wait(limited) {
			break
		}
	}
	if ctx.Err() != nil {
		return ctx.Err()
	}
	return &reason{why: fmt.Sprintf("nginx was reloaded, but %s is not active after %s", to, human.Span(reloadLimit)), hint: "check nginx's error log"}
}

// pointed returns the text of the include file, pointed at a colour.
func (n *nginx) pointed(text string, to fleet.Colour) ([]byte, error) {
	upstream, err := findUpstream(text, n.Upstream)
	if err != nil {
		return nil, &reason{why: n.Include + ": " + err.Error()}
	}
	if sameSet(upstream.Servers(), n.Servers(to)) {
		return []byte(text), nil
	}
	body, err := exchange(upstream.Body(text), n.Servers(to.Other()), n.Servers(to))
	if err != nil {
		return nil, &reason{why: n.Include + ": " + err.Error()}
	}
	return []byte(text[:upstream.Begin] + body + text[upstream.End:]), nil
}

// test runs nginx -t.
func (n *nginx) test(ctx context.Context) error {
	args := []string{"nginx", "-t", "-q"}
	if n.Config != "" {
		args = append(args, "-c", n.Config)
	}
	return n.execute(ctx, args, "nginx rejected the new configuration; nothing was switched")
}

func (n *nginx) reload(ctx context.Context) error {
	if len(n.Reload) > 0 {
		return n.execute(ctx, n.Reload, "the reload command failed")
	}
	return hangUp(ctx, n.on, n.PID)
}

func (n *nginx) leave(ctx context.Context, to fleet.Colour) error {
	_, _, err := n.file.edit(ctx, func(before []byte) ([]byte, error) { return n.pointed(n.shared(string(before), Share{}), to) })
	return err
}

// settle rewrites the file to match the live colour. With a canary or without a header, it
// also reloads, because nothing else would prove that the new file is in force.
func (n *nginx) settle(ctx context.Context, was *View) error {
	if n.Tells == "" || was.Canary.Percent > 0 {
		return n.swap(ctx, was, was.Live)
	}
	return n.leave(ctx, was.Live)
}

// execute runs a program and returns its output as the error if it fails.
func (n *nginx) execute(ctx context.Context, args []string, what string) error {
	ctx, cancel := context.WithTimeout(ctx, binaryLimit)
	defer cancel()
	out, err := n.on.run(ctx, args)
	switch {
	case err == nil:
		return nil
	case ctx.Err() != nil:
		return ctx.Err()
	case errors.Is(err, exec.ErrNotFound):
		return &reason{why: args[0] + " is not installed", err: err}
	}
	said := strings.TrimSpace(sanitize.Line(out)) // mask before truncating, or half a secret could leak
	said = strings.ToValidUTF8(said[:min(len(said), 2000)], "")
	if said == "" {
		said = err.Error()
	}
	return &reason{why: what + ": " + said, err: err}
}
