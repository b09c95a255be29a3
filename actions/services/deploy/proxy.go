package deploy

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"ringside/actions"
	"ringside/actions/planning/livestate"
	"ringside/actions/reading/deployed"
	"ringside/actions/services"
	"ringside/actions/services/replicas"
	"ringside/backends/base/bound"
	"ringside/backends/base/human"
	"ringside/backends/base/retry"
	"ringside/backends/docker"
	"ringside/backends/docker/compose"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
	"ringside/backends/traffic"
)

// How long a new Traefik may take to load its file, and to get a certificate.
const (
	proxyLimit       = time.Minute
	certificateLimit = 2 * time.Minute
)

// ProxySetups is the work that makes a service's proxies ready, in either strategy.
type ProxySetups []proxySetup

// proxySetup is what a proxy lacks before it can take a service's users.
type proxySetup struct {
	Proxy       string      `json:"proxy"`
	Routes      bool        `json:"routes,omitempty"` // its file is to be written
	Start       *dependency `json:"start,omitempty"`
	Certificate bool        `json:"certificate,omitempty"` // the site is new, so it may have none yet
	IsNew       bool        `json:"new,omitempty"`         // users have had no release through it

	Routing *routingSetup `json:"routing,omitempty"`

	PutBack []replicas.Server `json:"put_back,omitempty"` // what restarts have left out

	client  *traffic.Proxy
	defined compose.Container // set with Start
	exists  bool              // it has a stopped container
}

// isPending reports whether the proxy cannot answer for the service yet.
func (x proxySetup) isPending() bool { return x.Routes || x.Start != nil }

// onlyPutBack reports whether all the work is to put back what restarts have left out. That needs no release.
func (setups ProxySetups) onlyPutBack() bool {
	hasOtherWork := func(x proxySetup) bool { return x.PutBack == nil || x.Routing != nil }
	return len(setups) > 0 && !slices.ContainsFunc(setups, hasOtherWork)
}

// CheckProxies adds findings for what is in the way of a deploy. For a service that was never deployed, it
// changes now as the first deploy will change the proxies.
func CheckProxies(ctx context.Context, t *services.Findings, w services.World, now *services.Present) error {
	checkLocalFiles(t, w, now.Name)
	if !now.Blue.Empty() || !now.Green.Empty() {
		return nil
	}
	setups, err := PresumeProxies(ctx, w, now)
	for _, x := range setups {
		x.findObstacles(ctx, t)
	}
	return err
}

// PresumeProxies finds the proxies that a deploy has to set up, and gives them in now the state that
// they will have then. That takes proof that they serve nobody: no file, or no running container.
func PresumeProxies(ctx context.Context, w services.World, now *services.Present) (setups ProxySetups, _ error) {
	ctx, cancel := bound.Silence(ctx, askLimit)
	defer cancel()

	neverDeployed := now.Blue.Empty() && now.Green.Empty()
	for i, client := range w.Proxies(now.Name) {
		spec := client.Spec()
		state := &now.Proxies[i]
		canSetUp := spec.Traefik != nil && (spec.Traefik.Create || spec.Traefik.Compose != "")
		mayLackCertificate := now.FromCompose && state.View != nil
		if out := replicas.FindOut(*state); out != nil { // so the site is set up
			setups = append(setups, proxySetup{Proxy: spec.Name, PutBack: out, client: client})
			continue
		}
		if !canSetUp && !mayLackCertificate {
			continue
		}

		x := proxySetup{Proxy: spec.Name, client: client}
		if state.View == nil {
			view, lacksFile, err := client.Presume(ctx)
			if err != nil || (lacksFile && !neverDeployed) { // only the lost file knew which colour was live
				continue
			}
			if err := x.findContainer(ctx, w, now.Service.Service); err != nil {
				return nil, err
			}
			x.Routes = lacksFile
			if !x.isPending() {
				continue
			}
			state.View = view
			state.Err = nil
			now.Silent = slices.DeleteFunc(now.Silent, func(name string) bool { return name == spec.Name })
			now.Live, now.Why = deployed.Live(slices.DeleteFunc(slices.Clone(now.Proxies), func(p deployed.ProxyState) bool { return p.View == nil }))
			now.Meant = cmp.Or(now.Meant, now.Live)
		}

		mayBeNew := x.isPending() || (state.View.Live != "" && now.Colour(state.View.Live).Empty())
		x.Certificate = mayBeNew && strings.HasPrefix(spec.URL, "https:")
		x.IsNew = mayBeNew
		if mayBeNew {
			setups = append(setups, x)
		}
	}
	return setups, nil
}

// findContainer sets Start if the proxy has a Compose file, and no container that runs.
func (x *proxySetup) findContainer(ctx context.Context, w services.World, s fleet.Service) error {
	if x.client.Spec().Traefik.Compose == "" {
		return nil
	}

	n, defined, list, err := findProxyContainers(ctx, w, s, x.client.Spec())
	x.defined = defined
	if err == nil && !slices.ContainsFunc(list, func(c *docker.Container) bool { return !isStopped(c) }) {
		x.Start = &n
		x.exists = len(list) > 0
	}
	return err
}

// findProxyContainers is for a Traefik that has a Compose file.
func findProxyContainers(ctx context.Context, w services.World, s fleet.Service, spec fleet.Traffic) (n dependency, defined compose.Container, list []*docker.Container, err error) {
	n = dependency{Engine: s.Engines[0], Service: "traefik", Condition: isStarted}
	if _, ok := w.Engine(spec.SSH); ok {
		n.Engine = spec.SSH
	}

	e, err := services.FindEngine(w, n.Engine)
	if err == nil {
		n.File, err = filepath.Abs(spec.Traefik.Compose) // a resume may run in another directory
	}
	if err == nil {
		defined, err = n.query(s, e, fleet.Blue, "").read(ctx)
	}
	if err != nil {
		return n, defined, nil, err
	}

	n.Project = defined.Project
	list, err = n.listContainers(ctx, e)
	return n, defined, list, err
}

var entryPoint = regexp.MustCompile(`(?i)^--entrypoints\.[^.]+\.address=([\d.]*):(\d+)(/tcp)?$`)

// findObstacles adds a finding for what the server lacks, for each port that is taken, and
// for a domain that does not exist.
func (x proxySetup) findObstacles(ctx context.Context, t *services.Findings) {
	x.judgeServer(ctx, t)

	ctx, cancel := bound.Silence(ctx, livestate.AnswerLimit)
	defer cancel()

	if x.Start != nil && x.defined.HostNetwork() { // the engine itself refuses a published port that is taken
		for _, arg := range x.defined.Config.Cmd {
			if m := entryPoint.FindStringSubmatch(arg); m != nil && x.client.Listens(ctx, net.JoinHostPort(cmp.Or(m[1], "127.0.0.1"), m[2])) {
				t.Add("proxy/port-taken", actions.Block, x.Start.Engine, "cannot start Traefik: port %s is in use; stop the program that listens there", m[2])
			}
		}
	}
	if x.client.Asks() && x.client.LacksDNS(ctx) {
		effect := "no request can reach it"
		if x.Certificate {
			effect = "it can get no certificate"
		}
		t.Add("proxy/no-dns", actions.Block, x.client.Domain(), "is not in DNS, so %s; add a record with the server's address", effect)
	}
}

// Judge adds the findings about the set-up, and notes what a run has to create.
func (setups ProxySetups) Judge(ctx context.Context, t *services.Findings, w services.World, s fleet.Service, run string, mayStart bool) {
	for _, x := range w.Proxies(s.Name) {
		if at := x.Locate(ctx).Elsewhere; at != "" {
			t.Add("proxy/elsewhere", actions.Note, x.Domain(), "resolves to %s, not to %s; users get this release only if that address forwards requests, as a CDN does", at, x.Spec().SSH)
		}
	}

	for _, x := range setups {
		if x.PutBack != nil {
			replicas.Describe(t, s.Name, x.PutBack)
			continue
		}

		x.findObstacles(ctx, t)
		if x.Start == nil {
			continue
		}

		subject := s.Name + "/" + x.Proxy
		if mayStart {
			t.Add("proxy/started", actions.Note, subject, "is started first, from %s; a rollback leaves it running", filepath.Base(x.Start.File))
		} else {
			t.Add("proxy/stopped", actions.Block, subject, "is not running; to start it, deploy with %s", advice.Flag("start-missing"))
		}
		if !x.exists {
			x.Start.Sum = x.defined.Sum(run)
			t.ComposeNotes(s, x.defined.Notes)
		}
	}
}

// Steps returns the steps that make the proxies ready, in order. A rollback undoes none of them.
func (setups ProxySetups) Steps(w services.World, s fleet.Service, run string) (steps []actions.Step, _ error) {
	d := deployment{World: w}
	proxies := d.Proxies(s.Name)
	for _, x := range setups {
		i := slices.IndexFunc(proxies, func(y *traffic.Proxy) bool {
			canStart := y.Spec().Traefik != nil || !x.isPending()
			canRoute := y.OwnsFile() || x.Routing == nil
			return y.Spec().Name == x.Proxy && canStart && canRoute
		})
		if i < 0 {
			return nil, fmt.Errorf("proxy %s is no longer in the configuration", x.Proxy)
		}
		x.client = proxies[i]
		if x.PutBack != nil {
			steps = append(steps, replicas.PutBackBeforeDeploy(w, s, x.PutBack))
		}

		// The directory comes first, or the engine would create it as root. The site's router follows the user's
		// certificates, or Traefik would order one of its own.
		if x.Routes && x.ships() {
			steps = append(steps, x.makeDirectory(s))
		} else if x.Routes {
			steps = append(steps, x.writeRoutes(s))
		}
		if x.Start != nil {
			start, err := d.needStep(s, params{Run: run, Colour: fleet.Blue}, *x.Start) // it belongs to no release
			if err != nil {
				return nil, err
			}
			steps = append(steps, start)
		}
		steps = append(steps, x.listStepsOnceStarted(s)...)
	}
	return steps, nil
}

// listStepsOnceStarted returns the steps that need a running proxy. The user's middlewares come before the
// site's file, whose router may name them.
func (x proxySetup) listStepsOnceStarted(s fleet.Service) (steps []actions.Step) {
	if x.ships() {
		steps = append(steps, x.shipFile(s))
	}
	if x.ships() && x.Routes {
		steps = append(steps, x.writeRoutes(s))
	}
	if x.isPending() || x.shipsToNewSite() {
		steps = append(steps, x.awaitRoutes(s))
	}
	if x.Routing != nil && x.Routing.Applies {
		steps = append(steps, x.setRouters(s))
	}

	if x.Certificate {
		steps = append(steps, x.awaitCertificate(s))
	}
	if x.Routing != nil && x.Routing.NewHosts != nil {
		steps = append(steps, x.awaitFurtherCertificates(s))
	}
	return steps
}

func (x proxySetup) writeRoutes(s fleet.Service) actions.Step {
	spec := x.client.Spec()
	return services.Stays(actions.Step{Target: x.client.Target(s.Environment), Key: services.StepRoutes, Name: fmt.Sprintf("write %s on %s", spec.Traefik.File, spec.SSH),
		Done: func(ctx context.Context) (bool, error) {
			_, lacksFile, err := x.client.Presume(ctx)
			return err == nil && !lacksFile, err
		},
		Do: func(ctx context.Context, _ actions.Progress) error {
			return x.client.CreateFile(ctx, x.listMiddlewares())
		}})
}

func (x proxySetup) awaitRoutes(s fleet.Service) actions.Step {
	step := actions.Step{Target: x.client.Target(s.Environment), Key: services.StepProxyUp, Name: x.Proxy + " has loaded its file", Timeout: 2 * proxyLimit}
	return services.Check(step, func(ctx context.Context, _ actions.Progress) error {
		err := tryFor(ctx, proxyLimit, func() error {
			_, err := x.client.Look(ctx)
			return err
		})
		if err != nil || !x.shipsToNewSite() {
			return err
		}
		return x.client.RequireOwnRouters(ctx) // what one of them guards would be open
	})
}

func (x proxySetup) shipsToNewSite() bool { return x.IsNew && x.ships() }

// awaitCertificate waits for any response over verified TLS. Without it, the watch would blame the release.
func (x proxySetup) awaitCertificate(s fleet.Service) actions.Step {
	step := actions.Step{Target: x.client.Target(s.Environment), Key: services.StepCertificate, Name: x.client.Domain() + " has a certificate", Timeout: 2 * certificateLimit}
	return services.Check(step, func(ctx context.Context, _ actions.Progress) error {
		if l := x.client.Locate(ctx); l.Elsewhere != "" && !l.Certified { // it may get none until DNS is changed
			return actions.LeftOut(fmt.Errorf("did not wait, because the domain resolves to %s", l.Elsewhere))
		}

		err := tryFor(ctx, certificateLimit, func() error {
			_, err := x.client.Probe(ctx, s.Gate.Path)
			return err
		})
		if err != nil && ctx.Err() == nil {
			return fmt.Errorf("no valid certificate after %s: check that the domain points to the server, and that ports 80 and 443 are open; "+
				"then restart the proxy, whose log has the cause, and resume the run (%w)", human.Span(certificateLimit), err)
		}
		return err
	})
}

// tryFor repeats try until it succeeds or the time is up, and returns its last error.
func tryFor(ctx context.Context, limit time.Duration, try func() error) error {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()

	pause := retry.Backoff{Min: 100 * time.Millisecond, Max: time.Second}
	for {
		if err := try(); err == nil || !pause.Wait(ctx) {
			return err
		}
	}
}
