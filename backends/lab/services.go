package lab

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"log"
	"math"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"time"

	"ringside/backends/base/safe"
	"ringside/backends/fleet"
)

// ServiceOptions describes a blue-green service behind lab proxies. Its containers,
// including any created later, serve real HTTP on loopback ports while they run.
type ServiceOptions struct {
	Name    string
	Engines []string
	Colours map[fleet.Colour][]string // the engines of each colour; nil for all
	Image   string                    // repository
	Images  map[string]string         // per-site overrides of Image
	Live    fleet.Colour              // initial colour; default blue
	Proxies int                       // default 1
	Rate    float64                   // background traffic in requests per second; 0 for none
	Wavy    bool                      // the traffic rises and falls around Rate, as real traffic does
	Gate    fleet.Gate                // unset fields default to those of a gate on /healthz
	Health  time.Duration             // health check interval in the Compose file; default 1 s
	Compose string                    // extra lines for the service in the Compose file, indented four spaces
	Env     map[string][]string       // further variables in that file, by role; "" is the web role
	Verify  time.Duration             // default 10 s
	Drain   time.Duration             // default 10 s
	Hold    time.Duration             // default 30 min
	Canary  fleet.Canary

	KeepsOld bool // as with "stop_old: false"

	Roles       []fleet.Role // each gets a service in the Compose file
	Database    string       // a container without which its web containers are unhealthy
	Tag         string       // if set, the Compose file names this release
	InCheckout  bool         // that file is in a directory of its own, named like the service
	Passthrough bool         // its containers terminate TLS themselves; see AddEndpoints
}

// labService is one service of a running lab.
type labService struct {
	ServiceOptions
	host    string
	ports   map[string]fleet.Publish // by engine
	proxies []*Proxy
	compose string
	stop    context.CancelFunc
	done    chan struct{}
}

// nobody discards net/http's log messages about broken connections.
var nobody = log.New(io.Discard, "", 0)

// prepareServices allocates ports. It must run before the engines start.
func (l *Lab) prepareServices() error {
	for _, o := range l.opts.Services {
		o.Live = cmp.Or(o.Live, fleet.Blue)
		o.Proxies = cmp.Or(o.Proxies, 1)
		o.Health = cmp.Or(o.Health, time.Second)
		s := &labService{ServiceOptions: o, host: o.Name + ".example", ports: map[string]fleet.Publish{}}
		l.stock(o.Image)
		for _, image := range o.Images {
			l.stock(image)
		}
		free, err := l.freePorts(2 * len(o.Engines))
		if err != nil {
			return err
		}
		for i, e := range o.Engines {
			s.ports[e] = fleet.Publish{IP: "127.0.0.1", Blue: free[2*i], Green: free[2*i+1]}
		}
		l.services = append(l.services, s)
	}
	return nil
}

// freePorts reserves n loopback ports until the lab is closed.
func (l *Lab) freePorts(n int) (out []int, err error) {
	out = make([]int, n)
	for i := range out {
		if out[i], err = l.ports.Free(); err != nil {
			return nil, err
		}
	}
	return out, nil
}

// startServices starts the proxies and the traffic.
func (l *Lab) startServices() error {
	for _, s := range l.services {
		backends := map[string][]string{}
		for _, c := range fleet.Colours {
			for _, e := range (fleet.Service{Engines: s.Engines, Colours: s.Colours}).EnginesOf(c) {
				backends[s.backend(c)] = append(backends[s.backend(c)], s.ports[e].Address(c))
			}
		}
		for i := range s.Proxies {
			name := s.Name
			if i > 0 {
				name = fmt.Sprintf("%s-%d", s.Name, i+1)
			}
			p, err := newProxy(l, name, backends, map[string]string{s.host: s.backend(s.Live)})
			if err != nil {
				return err
			}
			s.proxies = append(s.proxies, p)
		}
		if err := s.writeCompose(l.opts.Dir); err != nil {
			return err
		}
		if s.Rate > 0 {
			s.steady()
		}
	}
	return nil
}

func (s *labService) backend(c fleet.Colour) string { return "be_" + s.Name + "_" + string(c) }

func (s *labService) composeImage() string { return strings.TrimSuffix(s.Image+":"+s.Tag, ":") }

func (s *labService) writeCompose(dir string) error {
	s.compose = filepath.Join(dir, s.Name+".compose.yaml")
	if s.InCheckout {
		s.compose = filepath.Join(dir, s.Name, "compose.yaml")
	}
	if err := os.MkdirAll(filepath.Dir(s.compose), 0o700); err != nil {
		return err
	}
	return os.WriteFile(s.compose, fmt.Appendf(nil, `name: %s
services:
  %[1]s:
    image: %s
    environment: {COLOUR: "${RINGSIDE_COLOUR}"%s}
    ports: ["8080"]
    network_mode: bridge
    restart: unless-stopped
    healthcheck: {test: [CMD, /app/server, -probe], interval: %v}
%s`, s.Name, s.composeImage(), strings.TrimSuffix(", "+s.variablesOf(""), ", "), s.Health, s.Compose+s.roles()), 0o644)
}

// steady sends background traffic to the service, round-robin across its proxies, until the
// lab is closed.
func (s *labService) steady() {
	ctx, cancel := context.WithCancel(context.Background())
	s.stop, s.done = cancel, make(chan struct{})
	t := &http.Transport{}
	hc := &http.Client{Transport: t, Timeout: 5 * time.Second}
	safe.Go("lab traffic "+s.Name, func() {
		defer close(s.done)
		defer t.CloseIdleConnections()
		tick := time.NewTicker(time.Duration(float64(time.Second) / s.Rate))
		defer tick.Stop()
		for n := 0; ; n++ {
			select {
			case <-ctx.Done():
				return
			case <-tick.C:
			}
			if s.Wavy {
				x := float64(n) / s.Rate // approximate seconds since the start
				tick.Reset(time.Duration(float64(time.Second) / (s.Rate * (1 + 0.15*math.Sin(x/2) + 0.1*math.Sin(x*1.3)))))
			}
			req, err := http.NewRequestWithContext(ctx, http.MethodGet, s.proxies[n%len(s.proxies)].URL()+"/", nil)
			if err != nil {
				return
			}
			req.Host = s.host
			if res, err := hc.Do(req); err == nil {
				_, _ = io.Copy(io.Discard, res.Body)
				res.Body.Close()
			}
		}
	})
}

func (l *Lab) stopServices() {
	l.fronts.Close()
	for _, s := range l.machines {
		s.close()
	}
	for _, s := range l.services {
		if s.stop != nil {
			s.stop()
			<-s.done
		}
		for _, p := range s.proxies {
			p.Stop()
			os.Remove(p.mapFile)
			if p.network == "unix" {
				os.Remove(p.socket)
			}
		}
		os.Remove(s.compose)
	}
	for _, e := range l.engines {
		e.mu.Lock()
		for _, c := range e.order {
			e.unbind(c)
		}
		e.mu.Unlock()
	}
	l.apps.Wait()
	l.ports.Close()
}

// Proxies returns a service's proxies in switch order.
func (l *Lab) Proxies(service string) []*Proxy {
	for _, s := range l.services {
		if s.Name == service {
			return s.proxies
		}
	}
	return nil
}

// servesAt returns the listen address of one of a service's initial containers, based on
// its colour. It returns "" for any other container.
func (l *Lab) servesAt(engine string, labels map[string]string) string {
	for _, s := range l.services {
		if s.Name != labels["ringside.service"] {
			continue
		}
		for _, c := range fleet.Colours {
			if p, ok := s.ports[engine]; ok && string(c) == labels["ringside.colour"] {
				return p.Address(c)
			}
		}
	}
	return ""
}

// fleetServices describes the services as a configuration file would.
func (l *Lab) fleetServices(engines []fleet.Engine) (out []fleet.Service) {
	for _, s := range l.services {
		f := fleet.Service{Name: s.Name, Engines: s.Engines, Colours: s.Colours, Image: s.Image, Images: s.Images, Compose: fleet.Compose{File: s.compose, Service: s.Name},
			Ports: fleet.Ports{Container: 8080, Publish: s.ports[s.Engines[0]], Engines: s.ports}, Gate: s.gate(), Roles: s.Roles, Canary: s.Canary,
			Verify: cmp.Or(s.Verify, 10*time.Second), Drain: cmp.Or(s.Drain, 10*time.Second), Hold: cmp.Or(s.Hold, 30*time.Minute)}
		f.FromCompose = s.Tag != ""
		f.StopOld = !s.KeepsOld
		for _, e := range engines {
			if e.Name == s.Engines[0] {
				f.Environment = e.Environment
			}
		}
		for _, p := range s.proxies {
			f.Traffic = append(f.Traffic, fleet.Traffic{Name: strings.Replace(p.name, s.Name, "haproxy", 1), URL: p.URL(), Host: s.host, Preview: previewHeader,
				HAProxy: &fleet.HAProxy{Socket: p.socket, Map: p.mapFile, File: p.mapFile, Key: s.host, Blue: s.backend(fleet.Blue), Green: s.backend(fleet.Green)}})
		}
		out = append(out, f)
	}
	return out
}

func (s *labService) gate() fleet.Gate {
	g := s.Gate
	g.Path, g.Status, g.Times = cmp.Or(g.Path, "/healthz"), cmp.Or(g.Status, 200), cmp.Or(g.Times, fleet.LeastSample)
	g.Within, g.Errors = cmp.Or(g.Within, 30*time.Second), cmp.Or(g.Errors, 1)
	return g
}
