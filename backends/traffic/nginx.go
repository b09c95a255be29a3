package traffic

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"time"

	"ringside/backends/fleet"
	"ringside/backends/fleet/retry"
)

const (
	reloadLimit = 20 * time.Second // time for a reload to take effect
	binaryLimit = 20 * time.Second // timeout for nginx -t and the reload command
)

// nginx switches by rewriting the server lines of an include file, running `nginx -t` and
// reloading. A reload is asynchronous and gives no feedback, so the active config is
// inferred from a response header with the upstream's address, or from the age of the
// workers.
type nginx struct {
	fleet.Nginx
	on    machine
	tells func(ctx context.Context, header string) (string, error)
}

func (n *nginx) look(ctx context.Context) (*View, error) {
	text, err := n.on.read(ctx, n.Include, maxFile)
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
	m := readMaster(ctx, n.on, n.PID)
	v.Leaving = len(m.leaving)
	if err := n.inForce(ctx, v, m); err != nil {
		return nil, err
	}
	n.open(ctx, v, m)
	return v, nil
}

// open counts the connections to colours that are not live. Only workers from before a
// reload can have any.
func (n *nginx) open(ctx context.Context, v *View, m master) {
	for c, side := range map[fleet.Colour]*Side{fleet.Blue: &v.Blue, fleet.Green: &v.Green} {
		if c == v.Live {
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

// inForce determines which colour the running workers route to. It fails if nginx does not
// answer, even if its files are readable. Otherwise a stopped proxy could appear to
// disagree with the other proxies about the live colour, and block a rollback.
func (n *nginx) inForce(ctx context.Context, v *View, m master) error {
	var told string
	var err error
	if n.Tells != "" || m.err != nil {
		told, err = n.tells(ctx, n.Tells)
		if silent := (unanswered{}); errors.As(err, &silent) {
			return silent.error
		}
	}
	if n.Tells != "" {
		if err != nil {
			v.Why = err.Error()
			return nil
		}
		for _, c := range fleet.Colours {
			for _, a := range n.Servers(c) {
				if told == string(c) || len(named(told, a)) > 0 {
					v.Live, v.LiveName = c, joined(n.Servers(c))
					return nil
				}
			}
		}
		v.LiveName = told
		v.Why = fmt.Sprintf("the header %s says %q, which matches neither colour", n.Tells, told)
		return nil
	}
	changed, err := n.on.modified(ctx, n.Include)
	switch {
	case err != nil:
		v.Why = err.Error()
	case m.err != nil:
		v.Why = fmt.Sprintf("cannot tell if the file is active: %v; set \"tells\" to a response header", m.err)
	case m.newest.Before(changed.Add(-startJitter)):
		// The file is newer than every worker, so they still use its old contents.
		v.Live = v.Kept.Other()
		v.LiveName = joined(n.Servers(v.Live))
		v.Notes = append(v.Notes, "the include file is not active yet: it is newer than nginx's workers")
	default:
		v.Live, v.LiveName = v.Kept, v.KeptName
	}
	if v.Live == "" && v.Why == "" {
		v.Why = "the upstream has " + v.KeptName + ", which match neither colour"
	}
	return nil
}

// upstreamServers returns the addresses in an upstream block's server lines.
func upstreamServers(text, name string) ([]string, error) {
	begin, end, err := upstreamBlock(text, name)
	if err != nil {
		return nil, err
	}
	var out []string
	for d := range strings.SplitSeq(uncommented(text[begin:end]), ";") {
		if f := strings.Fields(d); len(f) > 1 && f[0] == "server" {
			out = append(out, f[1])
		}
	}
	if len(out) == 0 {
		return nil, fmt.Errorf("upstream %s has no servers", name)
	}
	return out, nil
}

// upstreamBlock returns the bounds of the body of "upstream NAME { … }".
func upstreamBlock(text, name string) (begin, end int, err error) {
	plain := uncommented(text)
	for at := 0; ; {
		i := strings.Index(plain[at:], "upstream")
		if i < 0 {
			return 0, 0, fmt.Errorf("it has no upstream block named %s", name)
		}
		at += i + len("upstream")
		head, _, ok := strings.Cut(plain[at:], "{")
		if !ok || strings.TrimSpace(head) != name {
			continue
		}
		begin = at + len(head) + 1
		body, _, ok := strings.Cut(plain[begin:], "}")
		if !ok {
			return 0, 0, fmt.Errorf("the upstream block %s is not closed", name)
		}
		return begin, begin + len(body), nil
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

func (n *nginx) swap(ctx context.Context, was *View, to fleet.Colour) error {
	before, err := n.on.read(ctx, n.Include, maxFile)
	if err != nil {
		return err
	}
	if err := n.write(string(before), to); err != nil {
		return err
	}
	back := func(err error) error {
		if e := n.on.replace(n.Include, before); e != nil {
			return &reason{why: fmt.Sprintf("%v; also failed to restore the include file: %v", err, e), err: err, hint: "restore it by hand, or a later reload will switch colours"}
		}
		if was.Live == was.Kept {
			n.backdate(context.WithoutCancel(ctx))
		}
		return err
	}
	if err := n.test(ctx); err != nil {
		return back(err)
	}
	workers := readMaster(ctx, n.on, n.PID).workers
	if err := n.reload(ctx); err != nil {
		return back(err)
	}
	return n.wait(ctx, to, workers)
}

// steady is the number of consecutive probes that must see the new colour when processes
// cannot be inspected. One is not enough, because an old worker accepts connections until
// it is signalled.
const steady = 5

// wait blocks until all workers use the reloaded config. old lists the workers from before
// the reload.
func (n *nginx) wait(ctx context.Context, to fleet.Colour, old []int) error {
	limited, cancel := context.WithTimeout(ctx, reloadLimit)
	defer cancel()
	pause := retry.Backoff{Min: 10 * time.Millisecond, Max: 100 * time.Millisecond}
	for good := 0; ; {
		now, err := n.look(limited)
		if err != nil || now.Live != to {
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
	return &reason{why: fmt.Sprintf("nginx was reloaded, but %s is not active after %s", to, fleet.Span(reloadLimit)), hint: "check nginx's error log"}
}

// write points the include file at a colour.
func (n *nginx) write(text string, to fleet.Colour) error {
	begin, end, err := upstreamBlock(text, n.Upstream)
	if err != nil {
		return &reason{why: n.Include + ": " + err.Error()}
	}
	have, err := upstreamServers(text, n.Upstream)
	if err != nil {
		return &reason{why: n.Include + ": " + err.Error()}
	}
	if sameSet(have, n.Servers(to)) {
		return nil
	}
	block, err := exchange(text[begin:end], n.Servers(to.Other()), n.Servers(to))
	if err != nil {
		return &reason{why: n.Include + ": " + err.Error()}
	}
	return n.on.replace(n.Include, []byte(text[:begin]+block+text[end:]))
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
	text, err := n.on.read(ctx, n.Include, maxFile)
	if err != nil {
		return err
	}
	return n.write(string(text), to)
}

// settle rewrites the file to match the live colour. No reload is needed.
func (n *nginx) settle(ctx context.Context, was *View) error {
	text, err := n.on.read(ctx, n.Include, maxFile)
	if err != nil {
		return err
	}
	if err = n.write(string(text), was.Live); err == nil {
		n.backdate(ctx)
	}
	return err
}

// backdate makes the include file older than the workers, after the file has been rewritten
// to match the active config. Otherwise inForce would mistake it for a switch that is still
// waiting for a reload.
func (n *nginx) backdate(ctx context.Context) {
	if n.Tells != "" {
		return
	}
	if m := readMaster(ctx, n.on, n.PID); m.err == nil {
		_ = n.on.setModified(ctx, n.Include, m.newest.Add(-time.Second)) // the file's contents are correct either way
	}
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
	said := strings.TrimSpace(fleet.Clean(out)) // mask before truncating, or half a secret could leak
	said = strings.ToValidUTF8(said[:min(len(said), 2000)], "")
	if said == "" {
		said = err.Error()
	}
	return &reason{why: what + ": " + said, err: err}
}
