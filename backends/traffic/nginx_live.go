package traffic

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"ringside/backends/base/bound"
	"ringside/backends/base/sanitize"
	"ringside/backends/fleet"
	"ringside/backends/sitecheck"
)

// loaded is what a set of nginx's workers was seen to route to. Workers never change their
// config, so it holds for as long as they run.
type loaded struct {
	workers []int
	live    fleet.Colour
}

// inForce determines which colour the running workers route to, or leaves it unknown. It
// fails if nginx does not answer, even if its files are readable. Otherwise a stopped proxy
// could appear to disagree with the other proxies about the live colour, and block a
// rollback.
func (n *nginx) inForce(ctx context.Context, v *View, m master) error {
	if n.Tells == "" {
		v.lacks(Tells, "the live colour is unknown whenever the include file has changed since the last reload", `set "tells" to a response header with $upstream_addr`)
	}
	var a sitecheck.Response
	if n.Tells != "" || m.err != nil {
		var err error
		if a, err = n.probe(ctx, ""); sitecheck.IsTimeout(err) && ctx.Err() == nil { // nginx, or only the live colour?
			err = n.ping(ctx)
		}
		if err != nil && !errors.Is(err, errNoURL) {
			return err
		}
	}
	told := sanitize.Line(a.Header.Get(n.Tells))
	live, foreign := n.names.colour(ctx, told)
	if other := n.loadedShare(a, v); other != "" {
		live, foreign = other, false
	}
	last := n.last.Load()
	switch {
	case foreign:
		v.LiveName, v.Why = told, fmt.Sprintf("the header %s says %q, which matches neither colour", n.Tells, told)
		return nil
	case live != "":
	case m.err == nil && last != nil && slices.Equal(last.workers, m.workers):
		live = last.live
	default:
		if v.Why = n.doubt(ctx, v, m, told == n.Upstream); v.Why != "" {
			return nil
		}
		if live = v.Kept; live == "" {
			v.LiveName, v.Why = v.KeptName, "the upstream has "+v.KeptName+", which match neither colour"
			return nil
		}
	}
	v.Live, v.LiveName = live, joined(n.Servers(live))
	n.last.Store(&loaded{m.workers, live})
	return nil
}

// probe sends a test request, but leaves half of the caller's time unused: a colour that
// hangs must not make nginx look unreachable.
func (n *nginx) probe(ctx context.Context, c fleet.Colour) (sitecheck.Response, error) {
	limit := probeLimit
	if end, ok := bound.Deadline(ctx); ok {
		limit = min(limit, time.Until(end)/2)
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	return n.ask(ctx, c)
}

// doubt returns why nginx may not have loaded the include file, or "" if it has. dead is set
// if nginx has no working server for its users, so that its responses name none.
func (n *nginx) doubt(ctx context.Context, v *View, m master, dead bool) string {
	if !v.Keeps {
		return "nginx does not see " + n.Include
	}
	info, err := n.on.stat(ctx, n.Include)
	if err == nil && m.err == nil && info.changed.Before(m.oldest.Add(startJitter)) {
		return "" // every worker started with this very file
	}
	if dead && v.Kept != "" {
		// Users get nothing, so only a colour that does answer is at odds with the file.
		if a, err := n.probe(ctx, v.Kept); err != nil || a.By != v.Kept || a.IsServerError() {
			return ""
		}
	}
	if err = errors.Join(err, m.err); err != nil {
		return fmt.Sprintf("cannot tell if nginx has loaded %s: %v", n.Include, sanitize.Line(err.Error()))
	}
	return n.Include + " has changed since nginx last loaded it"
}
