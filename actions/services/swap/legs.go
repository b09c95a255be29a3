package swap

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"time"

	"ringside/actions"
	"ringside/actions/planning/livestate"
	"ringside/actions/services"
	"ringside/backends/base/safe"
	"ringside/backends/endpoint"
	"ringside/backends/fleet"
	"ringside/backends/traffic"
)

const (
	surveyLimit = time.Second     // per leg during planning, while the user is waiting
	legsLimit   = 3 * time.Minute // for a whole comparison; any remaining legs are not measured
)

// endpointsOf returns the endpoints of a service.
func endpointsOf(env *actions.Env, w services.World, name string) []endpoint.Target {
	targets := slices.DeleteFunc(endpoint.Of(env.Fleet), func(t endpoint.Target) bool { return t.Service != name || t.IsFurther })
	for i := range targets {
		targets[i].OwnRequests = traffic.OwnRequests(w.Proxies(name))
	}
	return targets
}

// Survey records the legs currently available to users, which adds a leg comparison to the
// plan. The legs are probed again just before the switch; this record is for a run that is
// resumed after the switch. A rollback never calls Survey, so no probe can delay or block a
// rollback.
func (p *Params) Survey(ctx context.Context, env *actions.Env, w services.World, tell *services.Findings) {
	ctx, cancel := context.WithTimeout(ctx, 5*surveyLimit)
	defer cancel()
	targets := endpointsOf(env, w, p.Service)
	reports := make([]*endpoint.Report, len(targets))
	safe.Each("probe a service", targets, safe.AllAtOnce, func(i int, _ endpoint.Target) {
		targets[i].Limit = surveyLimit
		reports[i], _ = endpoint.Probe(ctx, targets[i]) // the step reports the error, if it persists
	})
	p.Legs = map[string]*endpoint.Report{}
	for i, t := range targets {
		p.Legs[t.Name] = reports[i]
		if t.WarnOnly {
			tell.Add("legs/warn-only", actions.Note, t.Name, "a protocol or address that stops working does not stop this swap, because warn_only is set")
		}
	}
}

// legs compares what users get before and after the switch.
type legs struct {
	*moving
	targets []endpoint.Target
	was     []*endpoint.Report // by target; nil if unknown
}

// legSteps returns the steps to run before the first switch and after the last one. There
// are none for a rollback, or for a service without endpoints.
func (m *moving) legSteps() (before, after []actions.Step) {
	if m.p.Back || len(m.p.Legs) == 0 {
		return nil, nil
	}
	l := &legs{moving: m, targets: endpointsOf(m.env, m.World, m.s.Name)}
	for _, t := range l.targets {
		l.was = append(l.was, m.p.Legs[t.Name])
	}
	gate := l.step(services.StepLegsBefore, fmt.Sprintf("check that %s serves the same protocols and addresses as %s", m.p.To, m.p.From), l.before)
	watch := l.step(services.StepLegsAfter, "check what users get on each protocol and address", l.after)
	watch.Together = together
	return []actions.Step{gate}, []actions.Step{watch}
}

// step returns a read-only step that calls check for each endpoint.
func (l *legs) step(key, name string, check func(context.Context, actions.Progress, int) error) actions.Step {
	return services.Check(actions.Step{Target: l.s.Target(), Key: key, Name: name, Timeout: legsLimit + time.Minute}, func(ctx context.Context, pr actions.Progress) error {
		limited, cancel := context.WithTimeout(ctx, legsLimit)
		defer cancel()
		errs := make([]error, len(l.targets))
		safe.Each("probe a service", l.targets, safe.AllAtOnce, func(i int, target endpoint.Target) {
			if errs[i] = check(limited, pr, i); errs[i] != nil && target.WarnOnly {
				pr.Log("warning: %v", errs[i])
				errs[i] = nil
			}
		})
		if ctx.Err() != nil {
			return ctx.Err()
		}
		return cmp.Or(errs...)
	})
}

// before measures the legs that users currently get, and compares the colours before any
// user is affected.
func (l *legs) before(ctx context.Context, pr actions.Progress, i int) error {
	t := l.targets[i]
	answering := services.Without{World: l.World, Silent: l.p.Silent}.Proxies(l.s.Name)
	if slices.ContainsFunc(livestate.ReadRoutes(ctx, answering), func(v *traffic.View) bool { return v != nil && v.Live == l.p.To }) {
		pr.Log("%s: users have already moved, so Ringside compares with the measurements from the plan", t.Name)
		return nil
	}
	was, err := endpoint.Probe(ctx, t)
	if err != nil {
		pr.Log("%s: not measured: %s", t.Name, fleet.Reason(err))
		return nil
	}
	for n := 1; was.Stalled && n < len(roundLimits); n++ { // if a leg is missed here, its later loss would go unnoticed
		t.Limit = roundLimits[n]
		if next, err := endpoint.Probe(ctx, t); err == nil {
			was = next
		}
	}
	l.was[i] = was
	pr.Detail("%s on %s: %s", t.Name, l.p.From, endpoint.Tally{}.Add(was))
	refuses := func(d endpoint.Difference) bool { return d.Level == endpoint.Critical }
	if !t.Passthrough {
		err = confirm(ctx, pr, fmt.Sprintf("%s, preview of %s", t.Name, l.p.To), refuses, l.preview(t, was))
	} else {
		engines := l.s.LocationsOf(l.p.To)
		errs := make([]error, len(engines))
		safe.Each("probe a service", errs, safe.AllAtOnce, func(i int, _ error) {
			errs[i] = confirm(ctx, pr, fmt.Sprintf("%s, %s on %s", t.Name, l.p.To, engines[i]), refuses, l.colours(t, engines[i]))
		})
		err = cmp.Or(errs...) // all engines run the same release
	}
	if err != nil && !t.WarnOnly {
		return fmt.Errorf("%w. Users stay on %s. If this is intended, set warn_only on the endpoint", err, l.p.From)
	}
	return err
}

// after compares what users get now with what they got before the switch.
func (l *legs) after(ctx context.Context, pr actions.Progress, i int) error {
	t, was := l.targets[i], l.was[i]
	if was == nil {
		pr.Log("%s: not compared: its protocols and addresses were not measured before the switch", t.Name)
		return nil
	}
	t = again(t, was)
	return confirm(ctx, pr, fmt.Sprintf("%s on %s", t.Name, l.p.To), func(d endpoint.Difference) bool { return d.Lost }, against(t, was))
}

// again returns a target for the addresses in the earlier report, was. It skips the legs
// that did not respond in that report, since they cannot be lost and would use up the whole
// time limit.
func again(t endpoint.Target, was *endpoint.Report) endpoint.Target {
	t = t.Pinned(was)
	t.Skip = func(at netip.AddrPort, p endpoint.Protocol) bool {
		for a, leg := range was.Legs() {
			if a.At == at && leg.Protocol == p {
				return leg.Failure == endpoint.Silent || leg.State == endpoint.Unmeasured
			}
		}
		return false
	}
	return t
}

// against returns a round that compares t with an earlier report.
func against(t endpoint.Target, was *endpoint.Report) round {
	return func(ctx context.Context, limit time.Duration) (outcome, error) {
		if !slices.ContainsFunc(was.Addresses, func(a *endpoint.Address) bool { return a.Main().Answered() }) {
			return outcome{}, errors.New("no address answered from here before the switch")
		}
		t.Limit = limit
		is, err := endpoint.Probe(ctx, t)
		if err != nil {
			return outcome{}, err
		}
		return outcome{endpoint.Compare(was, is, t.NoReplay), is}, nil
	}
}

// preview returns a round that requests the new colour from the proxy, using the preview
// header.
func (l *legs) preview(t endpoint.Target, was *endpoint.Report) round {
	t = again(t, was)
	t.OwnRequests = nil // they do not reach the live colour
	t.Header = http.Header{}
	names := []string{string(l.p.To)}
	for _, x := range l.s.Traffic {
		if x.Preview != "" {
			t.Header.Set(x.Preview, string(l.p.To))
		}
		if x.Nginx != nil {
			t.Tells = cmp.Or(t.Tells, x.Nginx.Tells)
		}
		names = append(names, x.Names(l.p.To)...)
	}
	return func(ctx context.Context, limit time.Duration) (outcome, error) {
		o, err := against(t, was)(ctx, limit)
		if err != nil {
			return o, err
		}
		for _, leg := range o.is.Legs() {
			if slices.Contains(names, leg.Colour) {
				return o, nil
			}
		}
		return o, errComparedLater
	}
}

// colours returns a round that probes both colours at their own ports on one engine. If the
// old colour does not run there, it is probed on its first engine instead.
func (l *legs) colours(t endpoint.Target, engine string) round {
	return func(ctx context.Context, limit time.Duration) (outcome, error) {
		t.Limit = limit
		var sides [2]*endpoint.Report
		var errs [2]error
		safe.Each("probe a colour", []fleet.Colour{l.p.From, l.p.To}, safe.AllAtOnce, func(i int, c fleet.Colour) {
			sides[i], errs[i] = l.colour(ctx, t, engine, c)
		})
		if err := cmp.Or(errs[:]...); err != nil {
			return outcome{}, err
		}
		if main := sides[0].Addresses[0].Main(); !main.Answered() {
			return outcome{}, fmt.Errorf("%s does not answer on its own port: %s", l.p.From, main.Why)
		}
		return outcome{endpoint.Compare(sides[0], sides[1], t.NoReplay), sides[1]}, nil
	}
}

func (l *legs) colour(ctx context.Context, t endpoint.Target, engine string, c fleet.Colour) (*endpoint.Report, error) {
	if own := l.s.EnginesOf(c); len(own) > 0 && !slices.Contains(own, engine) {
		engine = own[0]
	}
	if l.s.Machines != nil {
		return nil, errors.New("machines are compared only through the proxy, after the switch")
	}
	e, ok := l.Engine(engine)
	at, err := netip.ParseAddrPort(l.s.Ports.On(engine).Address(c))
	if !ok || err != nil || slices.Contains(l.p.Deaf, engine) {
		return nil, errors.New("the engine is unavailable")
	}
	route, err := e.RouteTo(at)
	if err != nil {
		return nil, err
	}
	defer route.Close()
	t.OwnRequests = nil // they pass no proxy
	t.Addresses, t.Dial = []string{at.String()}, route.Dial
	// Connect first, to open the tunnel if there is one. Without a tunnel, UDP works too.
	opening, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	if conn, err := route.Dial(opening); err == nil {
		if peer, ok := conn.RemoteAddr().(*net.TCPAddr); ok && peer.Port == int(at.Port()) {
			t.Addresses, t.Dial = []string{peer.String()}, nil
		}
		conn.Close()
	}
	return endpoint.Probe(ctx, t)
}
