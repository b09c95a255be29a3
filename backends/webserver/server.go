package webserver

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	"ringside/backends/base/imagename"
	"ringside/backends/base/ownfile"
	"ringside/backends/sitecheck"
)

// Server is a running web server.
type Server struct {
	Program string
	Args    []string
	Files   Files
	Labels  []map[string]string // of the running containers beside it, which Traefik reads

	Container string
	Published []Published // nil unless the container has a network of its own
}

// Published is a container's port on its host.
type Published struct {
	Bind            string
	Public, Private int
}

// Files returns the contents of the files that match a pattern. No match is no error.
type Files func(ctx context.Context, pattern string) ([]string, error)

// Each kind of server has one reader, for its sites, pools and logs. The servers' own commands for
// that need root, or a shell in their container.
var readers = map[string]func(*config) []sitecheck.Site{
	"nginx": readNginx, "openresty": readNginx,
	"apache2": readApache, "httpd": readApache,
	"caddy": readCaddy, "haproxy": readHAProxy, "traefik": readTraefik,
}

// ProgramIn returns the web server that a container's command or image names, or "".
func ProgramIn(command, image string) string {
	for _, word := range strings.Fields(command) {
		if name := strings.TrimSuffix(path.Base(strings.Trim(word, `'"`)), "-foreground"); readers[name] != nil {
			return name
		}
	}
	if name := imagename.Parse(image).Base(); readers[name] != nil {
		return name
	}
	return ""
}

// Setup is what a server's configuration says.
type Setup struct {
	Sites []sitecheck.Site
	Logs  []string // where its access logs may be; none for a container

	ErrorLogs []string // likewise

	Routes  []Route // none for Traefik, and for Caddy's JSON
	Pools   []Pool
	Sockets []string // where HAProxy reports on its pools

	// ServerOptions has those of HAProxy's servers by Member.Name. Under a pool's name, it has those of the
	// servers that the configuration does not list one by one.
	ServerOptions map[string]Member

	LocalPorts []int // those of its own machine to which it speaks plain HTTP
}

// ReadSetup reads the server's configuration. With an error, parts may be missing.
func (s Server) ReadSetup(ctx context.Context) (Setup, error) {
	c := &config{Server: s, ctx: ctx, known: map[string][]string{}}
	sites, err := c.findSites()
	return Setup{
		Sites:         sites,
		Logs:          c.findFiles(append(c.logs, usualLogs[c.Program]...)),
		ErrorLogs:     c.findFiles(c.errorLogs),
		Routes:        c.listRoutes(),
		Pools:         c.pools,
		Sockets:       c.sockets,
		ServerOptions: c.serverOptions,
		LocalPorts:    c.listLocalPorts(),
	}, err
}

func (c *config) findSites() (sites []sitecheck.Site, _ error) {
	s := c.Server
	for _, site := range readers[s.Program](c) {
		site.Container = s.Container
		if s.Published != nil {
			at := slices.IndexFunc(s.Published, func(p Published) bool { return p.Private == site.Port })
			if at < 0 {
				continue
			}
			site.Port = s.Published[at].Public
			site.Bind = s.Published[at].Bind
		}

		if !slices.ContainsFunc(sites, func(known sitecheck.Site) bool { return known.Name == site.Name && known.Port == site.Port }) {
			sites = append(sites, site)
		}
		if len(sites) == mostSites {
			return sites, fmt.Errorf("it has over %d sites", mostSites-1)
		}
	}
	return sites, c.err
}

// Limits on one configuration.
const (
	mostSites    = 1001
	mostPatterns = 40
	mostIncludes = 2000 // this also ends a loop of them
	mostBytes    = 8 << 20
)

// config is one reading of a server's files.
type config struct {
	Server
	ctx      context.Context
	known    map[string][]string
	includes int
	err      error // the first

	hasAllFiles bool // so reading one costs nothing

	// What the reader has found besides sites.
	routes                   []Route
	pools                    []Pool
	passes                   []Pass
	serverOptions            map[string]Member
	logs, errorLogs, sockets []string
}

// read returns the files that match a pattern, which may be relative to dir.
func (c *config) read(dir, pattern string) []string {
	if !path.IsAbs(pattern) {
		pattern = path.Join(dir, pattern)
	}

	texts, known := c.known[pattern]
	c.includes += max(1, len(texts))
	if c.includes > mostIncludes || (!known && !c.hasAllFiles && len(c.known) >= mostPatterns) {
		c.err = cmp.Or(c.err, errors.New("its configuration has too many includes"))
		return nil
	}

	if !known {
		var err error
		texts, err = c.Files(c.ctx, pattern)
		c.err = cmp.Or(c.err, err)
		for i := range texts {
			texts[i] = ownfile.Text([]byte(texts[i]))
		}
		c.known[pattern] = texts
	}
	return texts
}

// readMain returns the file that a flag names, or else the first of the usual ones.
func (c *config) readMain(flag string, usual ...string) (file, text string) {
	if named := c.flagValues(flag); named != nil {
		usual = named
	}
	for _, file := range usual {
		if texts := c.read("/", file); len(texts) > 0 {
			return file, texts[0]
		}
	}
	c.err = cmp.Or(c.err, errNoConfiguration)
	return "", ""
}

var errNoConfiguration = errors.New("Ringside cannot find the configuration of its web server") //lint:ignore ST1005 it begins with a name

func (c *config) flagValues(flag string) (values []string) {
	for i, arg := range c.Args {
		switch name, value, joined := strings.Cut(arg, "="); {
		case name != flag:
		case joined:
			values = append(values, value)
		case i+1 < len(c.Args):
			values = append(values, c.Args[i+1])
		}
	}
	return values
}
