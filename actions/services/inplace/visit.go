package inplace

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"sync"
	"time"

	"ringside/actions/running/health"
	"ringside/actions/services/gate"
	"ringside/backends/base/human"
	"ringside/backends/docker"
	"ringside/backends/docker/compose"
	"ringside/backends/fleet"
	"ringside/backends/sitecheck"
	"ringside/backends/traffic"
)

// errRefuses marks an answer that shows a running application, which more time will not fix.
var errRefuses = errors.New("check gate.path, gate.host, gate.headers and gate.status")

// frontPageLimit is how long "/" may take, unless it is known to have worked. A slow one is left to the watch.
const frontPageLimit = 5 * time.Second

// visit requests a page at an address of the server. Only the service's own proxy has a further port for HTTPS.
func (srv server) visit(ctx context.Context, address, scheme, path string) (sitecheck.Response, error) {
	routes := serverRoutes{engine: srv.engine}
	defer routes.close()

	v := sitecheck.Server{Site: scheme + "://" + cmp.Or(srv.service.Gate.Host, gate.UserHost(srv.service, address))}
	v.Header, _ = traffic.GateHeaders(ctx, srv.service.Gate) // only a rollback gets here without them
	v.Dial = func(ctx context.Context) (net.Conn, error) { return routes.dial(ctx, address) }

	ports := srv.service.Ports.On(srv.service.Engines[0])
	isWebPort := address == ports.Address(fleet.Blue) || address == ports.Address(fleet.Green)
	if !isWebPort {
		v.DialHTTPS = func(ctx context.Context, port string) (net.Conn, error) { return routes.dial(ctx, "127.0.0.1:"+port) }
	}
	return v.Visit(ctx, path)
}

func (srv server) visitWeb(ctx context.Context, colour fleet.Colour, path string) (sitecheck.Response, error) {
	return srv.visit(ctx, srv.service.Ports.On(srv.service.Engines[0]).Address(colour), "http", path)
}

// visitOwnProxy goes to the server itself, wherever DNS leads.
func (srv server) visitOwnProxy(ctx context.Context, path string) (sitecheck.Response, error) {
	u, port, err := fleet.ParseEndpointURL(srv.service.OwnProxy.URL)
	if err != nil {
		return sitecheck.Response{}, err
	}
	return srv.visit(ctx, fmt.Sprint("127.0.0.1:", port), u.Scheme, path)
}

// serverRoutes keeps the routes to a server's ports open during one visit.
type serverRoutes struct {
	engine *docker.Engine
	open   sync.Map // docker.Route by address
}

func (s *serverRoutes) dial(ctx context.Context, address string) (net.Conn, error) {
	if route, isOpen := s.open.Load(address); isOpen {
		return route.(docker.Route).Dial(ctx)
	}

	at, err := netip.ParseAddrPort(address)
	if err != nil {
		return nil, err
	}
	route, err := s.engine.RouteTo(at)
	if err != nil {
		return nil, err
	}
	s.open.Store(address, route)
	return route.Dial(ctx)
}

func (s *serverRoutes) close() {
	for _, route := range s.open.Range {
		route.(docker.Route).Close()
	}
}

// judgeVisit says what is wrong with the gate's page. Only the application's own answers wrap errRefuses:
// a status above 500 usually comes from the proxy, while the application starts.
func judgeVisit(gate fleet.Gate, seen sitecheck.Response, err error) error {
	switch {
	case sitecheck.VisitPassesGate(gate, seen, err):
		return nil
	case errors.Is(err, sitecheck.ErrLoop):
		return fmt.Errorf("GET %s %w; %w", gate.Path, err, errRefuses)
	case err != nil:
		return fmt.Errorf("GET %s gets no answer: %s", gate.Path, fleet.Reason(err))
	case seen.Status > http.StatusInternalServerError:
		return fmt.Errorf("GET %s returned %d", gate.Path, seen.Status)
	}
	return fmt.Errorf("GET %s returned %d; %w", gate.Path, seen.Status, errRefuses)
}

// siteVisitor requests the gate's page for a run, and decides whether a login may stand in for it.
type siteVisitor struct {
	*server
	plan *params

	isWayBack   bool   // the run has begun to return to an earlier release
	loginAdvice string // see tolerateLogin

	needsOnlyPages bool // a way back opens a release even if its workers fail
}

// tolerateLogin keeps a release running whose page wants a login, if there is no better one: in a first deploy,
// where the gate was only a guess, on the way back, and if the live release wants one too.
func (v *siteVisitor) tolerateLogin(status int) {
	isFirst := v.plan.Was.Run == "" || (v.plan.Unfinished != nil && v.plan.Unfinished.WasFirst)
	hasNoBetter := isFirst || v.isWayBack || v.plan.Logins.AtWeb
	if line := gate.DescribeLogin(v.service.Gate, status); line != "" && hasNoBetter {
		v.service.Gate.ToleratesLogin = true
		v.loginAdvice = line
	}
}

// askWeb only waits for the application; the gate judges its answers.
func (l launch) askWeb(ctx context.Context) error {
	seen, err := l.visitWeb(ctx, l.colour, l.service.Gate.Path)
	l.visitor.tolerateLogin(cmp.Or(seen.HTTPSStatus, seen.FirstStatus))
	if err := judgeVisit(l.service.Gate, seen, err); !errors.Is(err, errRefuses) {
		return err
	}
	return nil
}

// askFrontPage fails for a server error, and if a page hangs that the live release has answered.
func (l launch) askFrontPage(ctx context.Context) error {
	limit := frontPageLimit
	if l.plan.Live.HomeWorks() {
		limit = gate.SlowHomeLimit
	}
	began := time.Now()
	limited, cancel := context.WithTimeout(ctx, limit)
	defer cancel()

	seen, _ := l.visitWeb(limited, l.colour, "/")
	hangs := seen.Status == 0 && time.Since(began) >= limit
	if hangs && l.plan.Live.HomeWorks() && l.answers(ctx) {
		return fmt.Errorf("GET / gets no answer within %s; %w", human.Span(limit), errFrontPage)
	}
	if sitecheck.Release.Fails(seen, nil) {
		return fmt.Errorf("GET / returned %d; %w", seen.Status, errFrontPage)
	}
	return nil
}

var errFrontPage = errors.New(`if that page works only once users can reach the site, set "no_probes: true" in ringside.yaml; to continue anyway, add --override`)

// judgeOwnProxy accepts a login that the live site has too, and a new password before a web part that has passed
// its test. A new 403 fails, since this proxy is a part of the release, and may have lost its files.
func (v *siteVisitor) judgeOwnProxy(seen sitecheck.Response, err error) error {
	status := cmp.Or(seen.HTTPSStatus, seen.FirstStatus)
	v.tolerateLogin(status)

	wanted := v.service.Gate
	isNewPassword := status == http.StatusUnauthorized && v.plan.Ways != nil
	if isNewPassword || v.plan.Logins.AtOwnProxy {
		wanted.ToleratesLogin = true
		v.loginAdvice = cmp.Or(v.loginAdvice, gate.DescribeLogin(wanted, status))
	}
	return judgeVisit(wanted, seen, err)
}

func (v *siteVisitor) askOwnProxy(ctx context.Context) error {
	u, _, err := fleet.ParseEndpointURL(v.service.OwnProxy.URL)
	if err != nil {
		return err
	}
	err = v.judgeOwnProxy(v.visitOwnProxy(ctx, v.service.Gate.Path))
	if err == nil || u.Scheme != "https" || v.plan.Was.Run != "" {
		return err
	}

	plain, _ := v.visit(ctx, "127.0.0.1:80", "http", v.service.Gate.Path)
	answers := plain.IsPage() || plain.IsDenial()
	if answers && plain.HTTPSStatus == 0 {
		return fmt.Errorf("%w; %w", err, errOnlyHTTP)
	}
	return err
}

var errOnlyHTTP = errors.New("the site answers without HTTPS: give its proxy a certificate, or begin the url under own_proxy: with http://")

// awaitAnswer waits for gate.within, and then for as long as a part may be migrating.
func (l launch) awaitAnswer(ctx context.Context, ask func(context.Context) error) error {
	began := time.Now()
	w := startWatch{launch: l, patience: map[string]*health.Patience{}}
	unready := gate.Wait{Ask: ask, Within: l.service.Gate.Within, Extend: w.mayBeStarting}.UntilAnswered(ctx)
	if w.failure != nil {
		return w.failure
	}

	parts, err := l.readParts(ctx)
	if err != nil || unready == nil {
		return err
	}
	return fmt.Errorf("not ready after %s: %w%s", human.Span(time.Since(began)), unready, l.describeWeb(ctx, parts))
}

// startWatch follows a release's parts while its site does not answer yet.
type startWatch struct {
	launch
	patience map[string]*health.Patience // by container
	failure  error
}

func (w *startWatch) mayBeStarting(ctx context.Context, answer error) (hasTime bool, _ error) {
	var parts []part
	parts, w.failure = w.readParts(ctx)
	for _, c := range parts {
		w.patience[c.ID] = cmp.Or(w.patience[c.ID], new(health.Patience))
		mayMigrate := !c.member.Database && !compose.IsProxyImage(c.member.Named)
		if mayMigrate && w.patience[c.ID].HasTime(ctx, w.engine, c.Container) {
			hasTime = true
		}
	}

	isUp := errors.Is(answer, errRefuses) || errors.Is(answer, errFrontPage) || errors.Is(answer, errOnlyHTTP)
	return hasTime && !isUp, w.failure
}
