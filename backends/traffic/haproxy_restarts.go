package traffic

import (
	"context"
	"fmt"
	"strings"
	"time"

	"ringside/backends/base/retry"
	"ringside/backends/fleet"
)

// In HAProxy, the mark of a restart is an entry of the running map. So a reload ends it together with the
// drain. Its value names no backend:
//
//	ringside-restart:be_blue/web1 started=1799503123456,grace=10,picks=4711
//
// picks is how often HAProxy had chosen the server. If that has risen, the server has been back since, and
// whoever has taken it out now is somebody else.
const (
	restartKeyPrefix = "ringside-restart:"
	picksField       = ",picks="
)

func (h *haproxy) restartKey(c fleet.Colour, server string) string {
	return restartKeyPrefix + h.Backend(c) + "/" + server
}

// markRestarts adds the marks in the output of `show map` to the servers that are still out.
func (h *haproxy) markRestarts(v *View, showMap string) {
	marks := map[string]string{}
	for line := range strings.Lines(showMap) {
		if f := strings.Fields(line); len(f) == 3 && strings.HasPrefix(f[1], restartKeyPrefix) {
			marks[f[1]] = f[2]
		}
	}

	for _, c := range fleet.Colours {
		for i := range v.side(c).Servers {
			server := &v.side(c).Servers[i]
			mark, isMarked := marks[h.restartKey(c, server.Name)]
			_, picks, hasPicks := strings.Cut(mark, picksField)
			hasBeenBack := hasPicks && server.picks > count(picks)
			mayBeOut := server.State == Off || server.State == Down // a drained server that fails its check shows as down
			if isMarked && mayBeOut && !hasBeenBack {
				server.Restart = parseRestart(mark)
			}
		}
	}
}

func (h *haproxy) setMark(ctx context.Context, key, value string) error {
	out, err := h.command(ctx, fmt.Sprintf("set map %s %s %s", h.Map, key, value))
	if err != nil || strings.TrimSpace(out) == "" {
		return err
	}
	return h.tell(ctx, fmt.Sprintf("add map %s %s %s", h.Map, key, value))
}

func (h *haproxy) setState(ctx context.Context, c fleet.Colour, server, state string) error {
	return h.tell(ctx, fmt.Sprintf("set server %s/%s state %s", h.Backend(c), server, state))
}

func (h *haproxy) readServer(ctx context.Context, c fleet.Colour, name string) (Server, error) {
	side := nothing(h.Backend(c))
	if err := h.stat(ctx, &side); err != nil {
		return Server{}, err
	}
	server, isListed := side.Server(name)
	if !isListed {
		return Server{}, &reason{why: "HAProxy no longer has that server"}
	}
	return server, nil
}

func (h *haproxy) withdraw(ctx context.Context, c fleet.Colour, server string, mark Restart) error {
	key := h.restartKey(c, server)
	if err := h.setMark(ctx, key, mark.encode()); err != nil {
		return err
	}
	if err := h.setState(ctx, c, server, "drain"); err != nil {
		return err
	}

	drained, err := h.readServer(ctx, c, server)
	if err != nil {
		return err
	}
	return h.setMark(ctx, key, fmt.Sprint(mark.encode(), picksField, drained.picks))
}

// awaitRequests also disables the server, since sticky visitors keep coming to one that is only drained. That
// comes as late as possible: with "on-marked-down shutdown-sessions", it cuts the open requests.
func (h *haproxy) awaitRequests(ctx context.Context, c fleet.Colour, name string, deadline time.Time) (open int, _ error) {
	drained, err := h.readServer(ctx, c, name)
	now, isDisabled := drained, false
	for err == nil {
		isOver := now.Open == 0 || time.Now().After(deadline)
		hasStickyVisitors := now.sessions > drained.sessions
		switch {
		case isDisabled && isOver:
			return now.Open, nil
		case !isDisabled && (isOver || hasStickyVisitors):
			isDisabled = true
			err = h.setState(ctx, c, name, "maint")
		default:
			err = retry.Sleep(ctx, requestsPace)
		}
		if err == nil {
			now, err = h.readServer(ctx, c, name)
		}
	}
	return -1, err
}

func (h *haproxy) readmit(ctx context.Context, c fleet.Colour, server string) error {
	if err := h.setState(ctx, c, server, "ready"); err != nil {
		return err
	}
	_, err := h.command(ctx, fmt.Sprintf("del map %s %s", h.Map, h.restartKey(c, server))) // it may be gone already
	return err
}
