package fleet

import (
	"cmp"
	"fmt"
	"net"
	"slices"
	"strconv"
	"time"

	"ringside/backends/base/lazyregexp"
)

// Colour is one of a service's two deployments, exactly one of which is live. The empty
// string means neither, or unknown.
type Colour string

// The two colours.
const (
	Blue  Colour = "blue"
	Green Colour = "green"
)

// Colours lists both colours.
var Colours = [...]Colour{Blue, Green}

// Other returns the opposite colour, or "" if c is not a colour.
func (c Colour) Other() Colour {
	switch c {
	case Blue:
		return Green
	case Green:
		return Blue
	}
	return ""
}

// Service is an application with releases. Its proxies decide which colour receives traffic.
type Service struct {
	Name        string
	Environment string
	Machines    *Machines           `json:",omitempty"` // nil for a service of containers
	Engines     []string            // names of the engines it runs on
	Colours     map[Colour][]string // the engines of each colour; nil if both run on all Engines
	Image       string              // repository without a tag: "registry.tyo.example:5000/team/web"
	Images      map[string]string   // overrides of Image, by site or engine
	Compose     Compose
	Shares      []string // volumes and paths of a host that other services write to as well
	FromCompose bool     // a deploy that names no image takes the Compose file's
	InPlace     bool     // Compose replaces its containers, so only one colour exists at a time
	OwnProxy    OwnProxy
	Routes      []FurtherRoute
	Routing     Routing
	StopOld     bool // the old colour stops after the watch
	RestoreData RestorePolicy
	Ports       Ports
	Gate        Gate
	Canary      Canary
	Verify      time.Duration // how long a swap is monitored for automatic rollback
	Drain       time.Duration // how long the old colour gets to finish its requests
	Hold        time.Duration // how long the old colour is reserved for a rollback
	AutoRetire  bool          // "ringside serve" retires the old colour after that
	Assets      string        // a directory in the image, whose files both colours serve
	KeepImages  int           // how many releases keep their image; 0 for all
	LogLimit    int           // megabytes of log for each container; 0 leaves it to the engine
	ErrorLimit  ErrorLimit    `json:"-"`
	Backups     Backups
	Traffic     []Traffic // the proxies, in switch order
	Roles       []Role
	Hooks       map[Hook][]string
	Where       Position

	inheritsEnvironment bool // from engines whose hosts an inventory may describe
}

// ErrorLimit is the share of users' requests, in percent, from which server errors are a problem. 0 means the
// default, and 100 never.
type ErrorLimit int

// Percent returns the limit, with the default filled in.
func (l ErrorLimit) Percent() float64 { return float64(cmp.Or(l, 10)) }

// IsReachedBy reports whether a share of errors is a problem.
func (l ErrorLimit) IsReachedBy(percent float64) bool { return l < 100 && percent >= l.Percent() }

// EnginesOf returns the engines on which a colour runs.
func (s Service) EnginesOf(c Colour) []string {
	if own, ok := s.Colours[c]; ok {
		return own
	}
	return s.Engines
}

// Compose identifies the Compose file entry that defines a service's container.
type Compose struct {
	File    string // or several, joined as in COMPOSE_FILE
	Service string // service name in the file
	Project string // "" leaves it to the service's record

	// EnvFiles has this environment's files of variables, by the path of the one that each replaces.
	EnvFiles   map[string]string
	Directory  string   // where relative paths lead on the server; "" for the default
	Data       []string // the directories of this machine that are never shipped
	Disposable []string // volumes, by their names in the file, that each release fills from its image
	CopiesAll  bool     // every relative directory is a copy, as in a release whose record is not Lasting
}

// Ports holds the host addresses of both colours. The addresses are fixed, because after a
// reload a proxy knows only those in its configuration.
type Ports struct {
	Container int // port inside the container; 0 means use the Compose file's
	Count     int // web containers per colour and engine, on consecutive ports; 0 means 1
	Publish
	Engines map[string]Publish // overrides, by engine
}

// Publish holds the published addresses of both colours on one host.
type Publish struct {
	IP          string
	Blue, Green int
}

// Port returns the published port of c.
func (p Publish) Port(c Colour) int {
	if c == Green {
		return p.Green
	}
	return p.Blue
}

// Address returns the published address of c: "127.0.0.1:19001".
func (p Publish) Address(c Colour) string { return net.JoinHostPort(p.IP, strconv.Itoa(p.Port(c))) }

// Nth returns the addresses of the nth web container, counted from 1. 0 also means the first.
func (p Publish) Nth(n int) Publish {
	n = max(0, n-1)
	return Publish{p.IP, p.Blue + n, p.Green + n}
}

// Replicas returns the number of web containers per colour and engine.
func (p Ports) Replicas() int { return max(1, p.Count) }

// On returns where the colours are published on one engine.
func (p Ports) On(engine string) Publish {
	if own, ok := p.Engines[engine]; ok {
		return own
	}
	return p.Publish
}

// Traffic is one proxy in front of a service. Exactly one of the proxy-specific fields is
// set.
type Traffic struct {
	Name    string // unique within the service: "haproxy"
	SSH     string // name of the host it runs on; "" for this machine
	URL     string // optional URL of the service through the proxy, for test requests
	Host    string // Host header for test requests; "" means the URL's host
	Preview string // header that selects a colour, even the idle one
	CA      string // CA file for an https URL
	HAProxy *HAProxy
	Caddy   *Caddy
	Nginx   *Nginx
	Traefik *Traefik
	Where   Position
}

// Names returns the proxy's names for c: a backend, addresses or a service.
func (t Traffic) Names(c Colour) []string {
	switch {
	case t.HAProxy != nil:
		return []string{t.HAProxy.Backend(c)}
	case t.Caddy != nil:
		return slices.Clone(t.Caddy.Upstreams(c))
	case t.Nginx != nil:
		return slices.Clone(t.Nginx.Servers(c))
	case t.Traefik != nil:
		return slices.Clone(t.Traefik.Values(c))
	}
	return nil
}

// HAProxy is switched by changing one map entry, both in the running process and in the file
// it loads at startup.
type HAProxy struct {
	Socket      string // runtime socket: a path, or host:port
	Map         string // as named in HAProxy's configuration
	File        string // local path of the map file; "" if not accessible
	Key         string
	Canary      string // the map of canaries; "" means canary.map next to Map
	Blue, Green string // backends

	// For a service of machines, the servers of its backends are slots, which get their addresses at run time.
	State  string   `json:",omitempty"` // the file that keeps them over a restart
	Config []string `json:",omitempty"` // files and directories; nil for those that HAProxy reports
}

// Backend returns the backend for c.
func (h HAProxy) Backend(c Colour) string { return pick(c, h.Blue, h.Green) }

// Caddy is switched by changing the upstreams of one handler.
type Caddy struct {
	Admin       string // URL of the admin API, or the path of its socket
	ID          string // @id of the reverse_proxy handler, or of its only upstream
	File        string // the JSON file that Caddy loads; "" if there is none
	Log         string // optional access log, in JSON
	Canary      string // optional @id of the map handler that splits users
	Blue, Green []string
}

// Upstreams returns the addresses for a colour.
func (c Caddy) Upstreams(colour Colour) []string { return pick(colour, c.Blue, c.Green) }

// Nginx is switched by rewriting the server lines of an include file and reloading.
type Nginx struct {
	Include     string   // file that holds the upstream block
	Upstream    string   // name of the upstream block
	Config      string   // main configuration file, for nginx -t; "" means the built-in path
	PID         string   // PID file of the master process
	Reload      []string // custom reload command; nil means send SIGHUP
	Tells       string   // optional response header with the upstream's address
	Log         string   // optional access log, for users' errors
	Canary      string   // optional variable of the split_clients block, without its $
	Blue, Green []string
}

// Servers returns the addresses for c.
func (n Nginx) Servers(c Colour) []string { return pick(c, n.Blue, n.Green) }

// Traefik is switched through its file provider.
type Traefik struct {
	File        string    // file in the provider's directory, which Traefik must watch
	API         string    // optional URL of the API, used to confirm a switch
	Metrics     string    // URL of the Prometheus metrics; "" means /metrics next to the API
	Service     string    // the Traefik service whose servers are replaced, or
	Router      string    // the router whose service is replaced
	Canary      *Weighted // optional
	Create      bool      // the first deploy writes File
	Compose     string    // optional Compose file on this machine, from which a deploy starts Traefik
	Dynamic     string    // optional file on this machine, with middlewares and certificates that a deploy ships
	Blue, Green []string
}

// Values returns the server URLs for c, or its single service if Router is set.
func (t Traefik) Values(c Colour) []string { return pick(c, t.Blue, t.Green) }

func pick[T any](c Colour, blue, green T) T {
	if c == Green {
		return green
	}
	return blue
}

// Kind returns the kind of proxy.
func (t Traffic) Kind() string {
	switch {
	case t.HAProxy != nil:
		return "haproxy"
	case t.Caddy != nil:
		return "caddy"
	case t.Nginx != nil:
		return "nginx"
	}
	return "traefik"
}

// Service returns the service with the given name.
func (f *Fleet) Service(name string) (Service, bool) {
	for _, s := range f.Services {
		if s.Name == name {
			return s, true
		}
	}
	return Service{}, false
}

// Repository returns the repository from which e pulls the service's images.
func (s Service) Repository(e Engine) string {
	for _, by := range []string{e.Name, e.Site} {
		if image, ok := s.Images[by]; ok {
			return image
		}
	}
	return s.Image
}

// made matches the name of a container that a run created for a colour.
var made = lazyregexp.New(`^(.+-(?:blue|green))-[0-9a-z]{13}$`)

// Spoken returns a container's name without its run ID: "web-green" for
// web-green-1ma19wa4wxwbr.
func Spoken(container string) string { return made.ReplaceAllString(container, "$1") }

// Target returns the target that identifies s in actions and screens.
func (s Service) Target() Target {
	return Target{Kind: KindService, Name: s.Name, Environment: s.Environment}
}

// String returns a display name such as "haproxy (/run/haproxy/admin.sock)".
func (t Traffic) String() string {
	at := ""
	switch {
	case t.HAProxy != nil:
		at = t.HAProxy.Socket
	case t.Caddy != nil:
		at = t.Caddy.Admin
	case t.Nginx != nil:
		at = t.Nginx.Include
	case t.Traefik != nil:
		at = t.Traefik.File
	}
	return fmt.Sprintf("%s (%s)", t.Name, at)
}

// IsColourPool reports whether a backend of HAProxy belongs to a colour of a service.
func (f *Fleet) IsColourPool(pool string) bool {
	for _, s := range f.Services {
		for _, t := range s.Traffic {
			if t.HAProxy != nil && (t.HAProxy.Backend(Blue) == pool || t.HAProxy.Backend(Green) == pool) {
				return true
			}
		}
	}
	return false
}
