package replicas

import (
	"context"
	"errors"
	"fmt"
	"time"

	"ringside/actions"
	"ringside/actions/reading/deployed"
	"ringside/actions/services"
	"ringside/actions/services/gate"
	"ringside/backends/base/retry"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
	"ringside/backends/traffic"
)

// How long PutBack waits for a restart that an interrupted run may have requested: the container's grace
// period up to maxGrace, and then startMargin.
const (
	maxGrace    = 5 * time.Minute
	startMargin = 3 * time.Second
)

// FindOut returns the servers that restarts have taken out of a proxy.
func FindOut(proxy deployed.ProxyState) (out []Server) {
	if proxy.View == nil {
		return nil
	}
	for _, c := range fleet.Colours {
		for _, server := range proxy.View.Side(c).OutForRestart() {
			out = append(out, Server{Proxy: proxy.Name, Colour: c, Name: server.Name})
		}
	}
	return out
}

// Describe adds a finding for each server that a plan puts back.
func Describe(t *services.Findings, service string, servers []Server) {
	for _, server := range servers {
		t.Lead("restart/put-back", service+"/"+server.Proxy, "gets its server %s back, which a restart has left out", server.Name)
	}
}

// readServer returns the zero Server if the proxy no longer has it.
func readServer(ctx context.Context, w services.World, service string, server Server) (*traffic.Proxy, *traffic.View, traffic.Server, error) {
	proxy, err := findProxy(w, service, server.Proxy)
	if err != nil {
		return nil, nil, traffic.Server{}, err
	}
	v, err := proxy.LookAtRoute(ctx)
	if err != nil {
		return nil, nil, traffic.Server{}, err
	}
	now, _ := v.Side(server.Colour).Server(server.Name)
	return proxy, v, now, nil
}

// AreBack reports whether no restart has one of the servers out. It suits Step.Done.
func AreBack(ctx context.Context, w services.World, service string, servers []Server) (bool, error) {
	for _, server := range servers {
		_, _, now, err := readServer(ctx, w, service, server)
		if err != nil {
			return false, err
		}
		if now.Restart != nil {
			return false, actions.Observed("out of " + server.Proxy)
		}
	}
	return true, nil
}

// PutBack returns each of the servers that a restart has out, once it answers. One that fails does not hold
// up the others.
func PutBack(ctx context.Context, pr actions.Progress, f *fleet.Fleet, w services.World, s fleet.Service, servers []Server) (failure error) {
	for _, server := range servers {
		failure = errors.Join(failure, putBack(ctx, pr, f, w, s, server))
	}
	return failure
}

func putBack(ctx context.Context, pr actions.Progress, f *fleet.Fleet, w services.World, s fleet.Service, server Server) error {
	proxy, v, now, err := readServer(ctx, w, s.Name, server)
	if err != nil || now.Restart == nil {
		return err
	}

	isIdle := v.Live == server.Colour.Other() && v.Canary.Percent == 0 // it may be stopped, and gets no users
	if !isIdle {
		st := services.Look(traffic.WithoutCounts(ctx), w, s)
		if err := awaitAnswer(ctx, w, s, proxy, now, findContainer(ctx, f, &st, server.Colour, now)); err != nil {
			return advice.Errorf("its server %s stays out of %s: %w; once it works, run: %s", server.Name, server.Proxy, err, advice.Action("service.settle", s.Target()))
		}
	}

	if err := proxy.Readmit(ctx, server.Colour, server.Name); err != nil {
		return err
	}
	pr.Detail("put its server %s back into %s", server.Name, server.Proxy)
	return nil
}

// awaitAnswer waits until a server can have users. c is its container, or nil if that is unknown.
func awaitAnswer(ctx context.Context, w services.World, s fleet.Service, proxy *traffic.Proxy, server traffic.Server, c *docker.Container) error {
	c, err := awaitRestart(ctx, w, c, *server.Restart)
	if err != nil {
		return err
	}
	if c != nil && c.State == docker.Exited {
		return advice.Errorf("its container has stopped (start it with %s)", advice.Action("container.start", c.Target()))
	}

	wait := gate.Wait{Within: s.Gate.Within, Ask: func(ctx context.Context) error { return proxy.TestServer(ctx, server) }}
	if err := wait.UntilAnswered(ctx); err != nil {
		return fmt.Errorf("it does not answer (%w)", err)
	}
	return nil
}

// awaitRestart returns the container once no restart of it can be under way. The engine completes the
// request of a run that was killed, and the old process may answer until its grace period ends.
func awaitRestart(ctx context.Context, w services.World, c *docker.Container, mark traffic.Restart) (*docker.Container, error) {
	deadline := time.Now().Add(min(mark.Grace, maxGrace) + startMargin)
	for c != nil && !mark.Precedes(c.Started) && time.Now().Before(deadline) {
		actions.ReportWait(ctx, "its engine may still be restarting "+c.Name)
		e, err := services.FindEngine(w, c.Engine)
		if err == nil {
			err = retry.Sleep(ctx, pace)
		}
		if err == nil {
			c, err = e.Get(ctx, c.ID)
		}
		if err != nil {
			return nil, err
		}
	}
	return c, nil
}

// PutBackStep returns the step with which another plan ends what restarts have left in one proxy. A rollback
// leaves the servers in.
func PutBackStep(w services.World, s fleet.Service, servers []Server) actions.Step {
	return services.Stays(actions.Step{
		Target:  fleet.Target{Kind: fleet.KindProxy, Scope: s.Name, Name: servers[0].Proxy, Environment: s.Environment},
		Key:     "end-restart",
		Name:    "put back what a restart has left out of " + servers[0].Proxy,
		Timeout: time.Duration(len(servers)) * (proxyLimit + maxGrace + s.Gate.Within),
		Done:    func(ctx context.Context) (bool, error) { return AreBack(ctx, w, s.Name, servers) },
		Do: func(ctx context.Context, pr actions.Progress) error {
			return actions.NothingDone(PutBack(ctx, pr, actions.EnvIn(ctx).Fleet, w, s, servers))
		},
	})
}

// deployPatience is how long a deploy waits for such a replica to answer.
const deployPatience = 5 * time.Second

// PutBackBeforeDeploy is like PutBackStep, but continues without a replica that is broken: the deploy may be its fix.
func PutBackBeforeDeploy(w services.World, s fleet.Service, servers []Server) actions.Step {
	s.Gate.Within = min(s.Gate.Within, deployPatience)
	step := PutBackStep(w, s, servers)
	step.Do = func(ctx context.Context, pr actions.Progress) error {
		if err := PutBack(ctx, pr, actions.EnvIn(ctx).Fleet, w, s, servers); err != nil {
			return actions.LeftOut(err)
		}
		return nil
	}
	return step
}
