package replicas

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"ringside/actions"
	"ringside/actions/services"
	"ringside/backends/base/human"
	"ringside/backends/base/retry"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
	"ringside/backends/traffic"
)

const (
	pace       = 300 * time.Millisecond
	spareLimit = 30 * time.Second // beyond the gate's, for the proxy's health check to notice that another replica is back
	proxyLimit = time.Minute      // for reading and changing one proxy
)

// Replica is a web container, and the servers that its restart takes out.
type Replica struct {
	World   services.World
	Fleet   *fleet.Fleet
	Service fleet.Service
	Target  fleet.Target
	Servers []Server
}

// Timeout is for a step that calls TakeOut or PutBack.
func (r Replica) Timeout() (sum time.Duration) {
	for _, proxy := range r.World.Proxies(r.Service.Name) {
		sum += time.Duration(len(r.Servers)) * (proxyLimit + spareLimit + r.drainLimit(proxy) + r.Service.Gate.Within)
	}
	return sum
}

func (r Replica) drainLimit(proxy *traffic.Proxy) time.Duration {
	host, _ := findDrainingHost(r.Fleet, proxy.Spec())
	return cmp.Or(host.DrainWait, r.Service.Drain)
}

func findProxy(w services.World, service, name string) (*traffic.Proxy, error) {
	for _, proxy := range w.Proxies(service) {
		if proxy.Spec().Name == name {
			return proxy, nil
		}
	}
	return nil, fmt.Errorf("proxy %s is no longer in the configuration", name)
}

// TakeOut returns once the replica has no users and no open requests. It fails if the replica has become
// the last one that works. It may be repeated.
func (r Replica) TakeOut(ctx context.Context, pr actions.Progress, mark traffic.Restart) error {
	var cut []string
	for _, server := range r.Servers {
		proxy, err := findProxy(r.World, r.Service.Name, server.Proxy)
		if err != nil {
			return err
		}
		limit, isTaken, err := r.withdraw(ctx, pr, proxy, server, mark)
		if err != nil {
			return err
		}
		if !isTaken {
			continue
		}

		actions.ReportWait(ctx, "its open requests must end, for up to "+human.Span(limit))
		open, err := proxy.AwaitRequests(ctx, server.Colour, server.Name, limit)
		if err != nil {
			return err
		}
		if open > 0 {
			cut = append(cut, fmt.Sprintf("May have been cut: %s on %s, still open after a drain of %s.", human.Count(open, "session"), r.Target, human.Span(limit)))
			pr.Note(actions.Notes{actions.NoteVerdict: cut})
		} else if open < 0 && limit > 0 {
			pr.Detail("%s cannot count open requests, so Ringside waited the full %s", server.Proxy, human.Span(limit))
		}
	}
	return nil
}

// withdraw returns how long the server's requests may take.
func (r Replica) withdraw(ctx context.Context, pr actions.Progress, proxy *traffic.Proxy, server Server, mark traffic.Restart) (limit time.Duration, isTaken bool, _ error) {
	for began := time.Now(); ; {
		v, err := proxy.LookAtRoute(ctx)
		if err != nil {
			return 0, false, err
		}
		side := v.Side(server.Colour)
		own, isListed := side.Server(server.Name)
		mayBeDrained := proxy.Pools() && own.State == traffic.Down && own.Restart == nil // HAProxy does not say
		if v.Live != server.Colour || !isListed || isOthers(own) || mayBeDrained {
			pr.Detail("it gets no users from %s, so Ringside leaves that as it is", server.Proxy)
			return 0, false, nil
		}

		answers := proxy.TestServer(ctx, own) == nil
		isNeeded := own.Restart == nil && !r.hasSpare(ctx, proxy, side)
		switch {
		case !isNeeded && answers:
			return r.drainLimit(proxy), true, r.explain(proxy.Withdraw(ctx, server.Colour, server.Name, mark))
		case !isNeeded: // its requests may hang, and waiting would only delay the repair
			return 0, true, r.explain(proxy.Withdraw(ctx, server.Colour, server.Name, mark))
		case !answers:
			pr.Log("not taken out of %s: no replica answers", server.Proxy)
			return 0, false, nil
		case time.Since(began) > spareLimit+r.Service.Gate.Within:
			return 0, false, r.explain(errors.New("it is the last replica that works in " + server.Proxy))
		}

		actions.ReportWait(ctx, "another replica must work in "+server.Proxy)
		if err := retry.Sleep(ctx, pace); err != nil {
			return 0, false, err
		}
	}
}

func (r Replica) hasSpare(ctx context.Context, proxy *traffic.Proxy, side traffic.Side) bool {
	return slices.ContainsFunc(side.Servers, func(other traffic.Server) bool {
		isOwn := slices.ContainsFunc(r.Servers, func(s Server) bool { return s.Proxy == proxy.Spec().Name && s.Name == other.Name })
		return !isOwn && isServing(ctx, proxy, other)
	})
}

func (r Replica) explain(err error) error {
	if err == nil {
		return nil
	}
	return advice.Errorf("%w; to restart it with its users, run: %s", err, advice.Action("container.restart", r.Target))
}

// PutBack returns the replica to its proxies once it answers.
func (r Replica) PutBack(ctx context.Context, pr actions.Progress) error {
	return PutBack(ctx, pr, r.Fleet, r.World, r.Service, r.Servers)
}
