package gate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"syscall"

	"ringside/actions"
	"ringside/actions/reading/deployed"
	"ringside/actions/reading/record"
	"ringside/actions/services"
	"ringside/backends/base/bound"
	"ringside/backends/base/safe"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/sitecheck"
	"ringside/backends/ssh"
	"ringside/backends/traffic"
)

// Way is a route for test requests that only the idle colour can answer: either its own
// address on an engine, a machine, or a proxy whose responses identify the colour.
type Way struct {
	Engine string `json:"engine,omitempty"`
	Cloud  string `json:"cloud,omitempty"`
	Proxy  string `json:"proxy,omitempty"`
	Nth    int    `json:"nth,omitempty"` // the engine's web container, from 2 on; or the cloud's machine, from 1
}

func (w Way) String() string {
	if w.Proxy != "" {
		return "through " + w.Proxy
	}
	if w.Cloud != "" {
		return fmt.Sprintf("on %s (machine %d)", w.Cloud, w.Nth)
	}
	if w.Nth > 1 {
		return fmt.Sprintf("on %s (container %d)", w.Engine, w.Nth)
	}
	return "on " + w.Engine
}

// asker sends test requests to one colour over one Way.
type asker struct {
	ask    func(context.Context) (sitecheck.Response, error)
	close  func()
	inside uint16       // the container's port, if the requests go straight to a published one
	ahead  *aheadDialer // nil unless connecting is slow

	// visit is like ask, but follows the redirects within the site.
	visit func(context.Context) (sitecheck.Response, error)
}

// open returns an asker for w.
func (w Way) open(ctx context.Context, world services.World, s fleet.Service, c fleet.Colour) (asker, error) {
	if w.Proxy != "" {
		return w.openThroughProxy(world, s, c)
	}
	if w.Cloud != "" {
		return w.openOnMachine(ctx, world, s, c)
	}
	return w.openOnEngine(ctx, world, s, c)
}

// firstWay returns the direct one to a colour's first replica.
func firstWay(s fleet.Service, c fleet.Colour) Way {
	if s.Machines != nil {
		return Way{Cloud: s.Machines.Cloud}
	}
	return Way{Engine: cmp.Or(s.EnginesOf(c)...)}
}

func (w Way) openThroughProxy(world services.World, s fleet.Service, c fleet.Colour) (asker, error) {
	i := slices.IndexFunc(world.Proxies(s.Name), func(x *traffic.Proxy) bool { return x.Spec().Name == w.Proxy })
	if i < 0 {
		return asker{}, fmt.Errorf("%s is no longer in the configuration", w.Proxy)
	}

	x := world.Proxies(s.Name)[i]
	ask := func(ctx context.Context) (sitecheck.Response, error) {
		a, err := x.Preview(ctx, c, s.Gate.Path)
		if err == nil && a.By == "" && a.IsServerError() {
			return a, fmt.Errorf("GET %s returned %d; the container may be missing", s.Gate.Path, a.Status)
		}
		if err == nil && a.By != c {
			err = fmt.Errorf("the test request was answered by %s, not by %s", cmp.Or(string(a.By), "an unknown server"), c)
		}
		return a, err
	}
	visit := func(ctx context.Context) (sitecheck.Response, error) { return x.Visit(ctx, c, s.Gate.Path) }
	return asker{ask: ask, visit: visit, close: func() {}}, nil
}

func (w Way) openOnEngine(ctx context.Context, world services.World, s fleet.Service, c fleet.Colour) (asker, error) {
	e, ok := world.Engine(w.Engine)
	if !ok {
		return asker{}, fmt.Errorf("engine %s is not in the fleet any more", w.Engine)
	}

	at, err := netip.ParseAddrPort(s.Ports.On(w.Engine).Nth(w.Nth).Address(c))
	if err != nil {
		return asker{}, err
	}
	inside, err := checkOwnsAddress(ctx, world, w.Engine, s, c, at)
	if err != nil {
		return asker{}, err
	}

	header, err := traffic.GateHeaders(ctx, s.Gate)
	if err != nil {
		return asker{}, err
	}
	route, err := e.RouteTo(at)
	if err != nil {
		return asker{}, err
	}

	var ahead *aheadDialer
	if route.Distant && s.Gate.Interval <= aheadFor/5 {
		ahead = newAheadDialer(route.Dial)
		route.Dial = ahead.dial
	}

	x := askDirectly(s, route.Dial, at.String(), header)
	x.close = route.Close
	x.inside = inside
	x.ahead = ahead
	return x, nil
}

// askDirectly returns an asker for a replica's own address.
func askDirectly(s fleet.Service, dial sitecheck.DialFunc, address string, header http.Header) (x asker) {
	host := cmp.Or(s.Gate.Host, UserHost(s, address))
	ask := sitecheck.Direct(dial, host, header)
	x.ask = func(ctx context.Context) (sitecheck.Response, error) { return ask(ctx, s.Gate.Path) }
	x.visit = func(ctx context.Context) (sitecheck.Response, error) {
		site := cmp.Or(header.Get("X-Forwarded-Proto"), "http") + "://" + host
		return sitecheck.Server{Site: site, Header: header, Dial: dial}.Visit(ctx, s.Gate.Path)
	}
	return x
}

// checkOwnsAddress checks that the address belongs to one of the colour's containers, since a response
// from another program proves nothing. inside is the container port, or 0 with host
// networking.
func checkOwnsAddress(ctx context.Context, w services.World, engine string, s fleet.Service, c fleet.Colour, at netip.AddrPort) (inside uint16, err error) {
	list, err := services.WebContainers(ctx, w, engine, s.Name, c)
	if err != nil {
		return 0, err
	}

	for _, x := range list {
		if x.State != docker.Running {
			continue
		}
		if slices.Contains(x.Networks, "host") {
			return 0, nil
		}
		for _, p := range x.Ports {
			hasAddress := p.IP == at.Addr() || p.IP.IsUnspecified()
			if hasAddress && p.Public == at.Port() && p.Protocol == "tcp" {
				return p.Private, nil
			}
		}
	}
	return 0, fmt.Errorf("no %s container has the address %s", c, at)
}

// UserHost returns the host name that users request.
func UserHost(s fleet.Service, otherwise string) string {
	for _, t := range s.Traffic {
		if u, err := url.Parse(t.URL); t.Host != "" || (err == nil && u.Host != "") {
			return cmp.Or(t.Host, u.Host)
		}
	}
	if u, err := url.Parse(s.OwnProxy.URL); err == nil && u.Host != "" {
		return u.Host
	}
	return otherwise
}

// FindWays determines how to reach the idle colour. blind gives the reason for each engine or proxy that
// cannot be used. A route that fails on the live colour is left out only if a proxy stands in for it, or
// if the network is to blame: the live release may be what the deploy is meant to mend.
func FindWays(ctx context.Context, w services.World, st deployed.Service) (ways []Way, blind map[string]string) {
	if st.Headless() {
		return nil, nil
	}
	engines := st.EnginesOf(st.Live.Other())
	proxies := w.Proxies(st.Name)
	engineErrs, proxyErrs := tryWays(ctx, w, st, engines, proxies)

	if st.Machines != nil {
		ways = listMachineWays(st.Service, cmp.Or(st.Colour(st.Live.Other()).Group(), &record.Group{Count: st.Machines.Count}).Count)
	}
	blind = map[string]string{}
	for i, engine := range engines {
		if engineErrs[i] != nil {
			blind[engine] = engineErrs[i].Error()
			continue
		}
		ways = append(ways, Way{Engine: engine})
		for nth := 2; nth <= st.Ports.Count; nth++ {
			ways = append(ways, Way{Engine: engine, Nth: nth})
		}
	}

	for i, proxy := range proxies {
		if proxyErrs[i] != nil {
			blind[proxy.Spec().Name] = proxyErrs[i].Error()
		} else {
			ways = append(ways, Way{Proxy: proxy.Spec().Name})
		}
	}
	return ways, blind
}

// tryWays returns, for each engine and each proxy, why test requests cannot take it, or nil.
func tryWays(ctx context.Context, w services.World, st deployed.Service, engines []string, proxies []*traffic.Proxy) (engineErrs, proxyErrs []error) {
	limited, cancel := bound.Silence(ctx, services.ReadLimit)
	defer cancel()
	engineErrs = make([]error, len(engines))
	proxyErrs = make([]error, len(proxies))

	var wg safe.Group
	for i, engine := range engines {
		wg.Go("find a test route to "+engine, func() { engineErrs[i] = tryEngine(limited, w, st, engine) })
	}
	for i, proxy := range proxies {
		wg.Go("find a test route through "+proxy.Spec().Name, func() { proxyErrs[i] = tryProxy(ctx, proxy, st) })
	}
	wg.Wait()

	hasProxy := slices.Contains(proxyErrs, nil)
	for i, engine := range engines {
		if engineErrs[i] != nil && !hasProxy {
			wg.Go("connect to "+engine, func() { engineErrs[i] = tryConnect(ctx, w, st, engine) })
		}
	}
	wg.Wait()
	return engineErrs, proxyErrs
}

// tryEngine tests the live colour at its own address on an engine.
func tryEngine(ctx context.Context, w services.World, st deployed.Service, engine string) error {
	live, _ := st.Colour(st.Live).On(engine)
	switch c := live.Container; {
	case st.EngineErr(engine) != nil:
		return st.EngineErr(engine)
	case record.Adopted(c): // it may have another port
		return checkRoute(w, st, engine)
	case c == nil || c.State != docker.Running || c.Health == docker.Unhealthy: // a test would prove nothing
		return checkRoute(w, st, engine)
	}

	x, err := Way{Engine: engine}.open(ctx, w, st.Service, st.Live)
	if err != nil {
		return err
	}
	defer x.close()
	a, err := x.ask(ctx)
	if err == nil && !st.Gate.Accepts(a.Status) && !a.IsServerError() { // a 5xx status would only mean an unhealthy server
		err = fmt.Errorf("GET %s returns %d when sent directly to live %s: users probably reach it by a different route, or it needs gate.host or gate.headers", st.Gate.Path, a.Status, st.Live)
	}
	return err
}

func routeToIdle(w services.World, st deployed.Service, engine string) (docker.Route, error) {
	e, ok := w.Engine(engine)
	at, err := netip.ParseAddrPort(st.Ports.On(engine).Address(st.Live.Other()))
	if !ok || err != nil {
		return docker.Route{}, errors.Join(fmt.Errorf("engine %s has no address for it", engine), err)
	}
	return e.RouteTo(at)
}

func checkRoute(w services.World, st deployed.Service, engine string) error {
	route, err := routeToIdle(w, st, engine)
	if err == nil {
		route.Close()
	}
	return err
}

// tryConnect returns an error if the network keeps this machine from the idle colour's port. A refusal comes
// from its host, and so proves the way.
func tryConnect(ctx context.Context, w services.World, st deployed.Service, engine string) error {
	if err := st.EngineErr(engine); err != nil {
		return err
	}
	route, err := routeToIdle(w, st, engine)
	if err != nil {
		return err
	}
	defer route.Close()

	ctx, cancel := bound.Silence(ctx, services.ReadLimit)
	defer cancel()
	conn, err := route.Dial(ctx)
	if err == nil {
		conn.Close()
	}

	e, _ := w.Engine(engine)
	overSSH := strings.HasPrefix(docker.Address(e.Spec()), "ssh:") || e.Spec().Login != nil
	if errors.Is(err, syscall.ECONNREFUSED) || (overSSH && !errors.Is(err, ssh.ErrNoForwarding)) {
		return nil
	}
	return err
}

// tryProxy checks that a proxy's responses identify the colour: a normal request must
// reach the live colour, and a test request for the idle colour must not.
func tryProxy(ctx context.Context, x *traffic.Proxy, st deployed.Service) error {
	if !x.Asks() {
		return errors.New("it has no url, so no test requests can go through it")
	}
	x.Locate(ctx)

	preview := func() (answeredBy fleet.Colour) {
		ctx, cancel := bound.Silence(ctx, services.ReadLimit)
		defer cancel()
		a, _ := x.Preview(ctx, st.Live.Other(), st.Gate.Path) // an empty colour does not answer
		return a.By
	}

	limited, cancel := bound.Silence(ctx, services.ReadLimit)
	defer cancel()
	a, err := x.Probe(limited, st.Gate.Path)
	isLiveDown := a.By == "" && sitecheck.Serving.Fails(a, err)
	switch {
	case isLiveDown && !st.Colour(st.Live.Other()).Empty() && preview() == st.Live.Other():
		return nil
	case err != nil:
		return err
	case a.By == "" && a.IsServerError():
		return fmt.Errorf("GET %s returns %d; the %s container may be missing", st.Gate.Path, a.Status, st.Live)
	case a.By == "":
		return fmt.Errorf("its responses do not identify the colour (header %s)", fleet.ColourHeader)
	case a.By != st.Live:
		return fmt.Errorf("its responses come from %s, but %s is live", a.By, st.Live)
	}

	if preview() == st.Live {
		return fmt.Errorf("test requests from here reach live %s: the proxy's rule for %s must allow this machine", st.Live, x.Spec().Preview)
	}
	return nil
}

// ChooseWays returns the routes over which a gate can test the idle colour, and adds a finding
// for any engines that would go live untested.
func ChooseWays(ctx context.Context, t *services.Findings, w services.World, st deployed.Service, level actions.Level) []Way {
	if _, err := traffic.GateHeaders(ctx, st.Gate); err != nil {
		t.Add("gate/headers", actions.Block, st.Name, "%s cannot be tested: %v", st.Live.Other(), err)
		return nil
	}
	if level < actions.Block && actions.WantsOnlyBlocks(ctx) { // a probe of an empty colour counts as an error at the proxy
		return nil
	}

	ways, blind := FindWays(ctx, w, st)
	places := slices.DeleteFunc(slices.Clone(st.Engines), func(e string) bool { return blind[e] == "" })
	if len(places) == 0 || slices.ContainsFunc(ways, func(w Way) bool { return w.Proxy != "" }) {
		return ways
	}
	t.Add("gate/untested", level, st.Name, "%s on %s goes live untested, because test requests cannot reach it: %s; see Previews in docs/reference/proxies.md",
		st.Live.Other(), strings.Join(places, " and "), JoinReasons(blind))
	return ways
}

// JoinReasons joins the reasons returned by FindWays into one sentence.
func JoinReasons(blind map[string]string) string {
	var out []string
	for _, name := range slices.Sorted(maps.Keys(blind)) {
		out = append(out, name+": "+blind[name])
	}
	return strings.Join(out, "; ")
}

// CheckPortFree returns an error if another program responds at the colour's address. Engines check
// this for published ports, but not for containers that use host networking.
func CheckPortFree(ctx context.Context, e *docker.Engine, s fleet.Service, c fleet.Colour, nth int) error {
	at, err := netip.ParseAddrPort(s.Ports.On(e.Spec().Name).Nth(nth).Address(c))
	if err != nil {
		return err
	}

	route, err := e.RouteTo(at)
	if err != nil {
		return nil // the gate cannot reach it there either
	}
	defer route.Close()
	ctx, cancel := bound.Silence(ctx, services.ReadLimit)
	defer cancel()
	if _, err := sitecheck.Direct(route.Dial, at.String(), nil)(ctx, s.Gate.Path); err == nil {
		return fmt.Errorf("another program is already listening on %s: stop it, or give %s a different port", at, c)
	}
	return nil
}
