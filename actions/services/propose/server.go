package propose

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"path"
	"slices"
	"strings"

	"ringside/actions/services/inplace"
	"ringside/backends/base/sanitize"
	"ringside/backends/docker"
	"ringside/backends/docker/compose"
	"ringside/backends/fleet"
	"ringside/backends/ssh"
	"ringside/backends/ssh/survey"
	"ringside/backends/traffic"
)

// Server is a host with Docker, and what it runs.
type Server struct {
	fleet.Host
	Home        string
	Machine     string   // its architecture
	Reached     string   // the address that the login arrived at
	Addresses   []string // all of its own
	Programs    []string // the proxies among its processes
	Routes      string   // the files that earlier deploys wrote for Traefik
	Ports       []survey.Port
	Containers  []*docker.Container
	Caddy       Caddy          // if it is among Programs
	AdminSocket string         // of HAProxy, if its configuration names one
	Proxy       *docker.Detail // the container of the user's own proxy, or nil
	Ready       survey.Readiness
	HasCompose  bool
	NoForward   error // why its sockets cannot be reached
}

const serverScript = `printf 'ringside:%s\n' "$HOME"
uname -m
echo "$SSH_CONNECTION" | cut -d' ' -f3
echo $(cat /proc/[0-9]*/comm 2>/dev/null | grep -xE 'haproxy|nginx|caddy|traefik' | sort -u)
for f in "$HOME/$1"/*.yaml; do case $f in *.shipped.yaml | *.trial.yaml) ;; *) cat "$f" ;; esac; done 2>/dev/null; true`

// EngineAddress returns the address of the server's engine.
func (s Server) EngineAddress() string {
	u := url.URL{Scheme: "ssh", Host: strings.TrimSuffix(net.JoinHostPort(s.SSH.Address, fmt.Sprint(s.SSH.Port)), ":0")}
	if s.SSH.User != "" {
		u.User = url.User(s.SSH.User)
	}
	return u.String()
}

// ReadServer logs in to a host and to its engine. It only reads.
func ReadServer(ctx context.Context, host fleet.Host) (Server, error) {
	s, f := Server{Host: host}, &fleet.Fleet{Hosts: []fleet.Host{host}}
	pool := ssh.NewPool(f.Hosts, "")
	defer pool.Close()
	shell := survey.NewSource(f, pool).Host(host.Name)

	facts, err := shell.Facts(ctx, survey.Detail{})
	if err != nil {
		return s, err
	}
	if !facts.Ports.Known {
		return s, fmt.Errorf("cannot tell which ports are free on %s: install ss there, from the package iproute2", host.Name)
	}
	s.Ports, s.Addresses = facts.Ports.Items, facts.Addresses

	out, err := shell.Answer(ctx, ssh.Script{Name: "init", Text: serverScript, Args: []string{traffic.RoutesDir}})
	lines := strings.SplitN(string(out), "\n", 5)
	if err != nil || len(lines) < 5 {
		return s, cmp.Or(err, fmt.Errorf("the answer of %s is incomplete", host.Name))
	}
	s.Routes, lines = lines[4], sanitize.All(lines[:4])
	s.Home, s.Machine, s.Reached, s.Programs = lines[0], lines[1], lines[2], strings.Fields(lines[3])

	if slices.Contains(s.Programs, "caddy") {
		if out, err = shell.Answer(ctx, ssh.Script{Name: "init", Text: caddyScript}); err != nil {
			return s, err
		}
		s.Caddy = parseCaddy(string(out))
	}

	if slices.Contains(s.Programs, "haproxy") {
		if out, err = shell.Answer(ctx, ssh.Script{Name: "init", Text: haproxyScript}); err != nil {
			return s, err
		}
		s.AdminSocket = findAdminSocket(string(out))
	}

	if out, err = shell.Answer(ctx, ssh.Script{Name: "init", Text: inplace.FindCompose + `printf 'ringside:%s' "$compose"`}); err != nil {
		return s, err
	}
	s.HasCompose = len(out) > 0

	if conn, err := shell.Dial(ctx, "tcp", "127.0.0.1:80"); err == nil {
		conn.Close()
	} else if fleet.TroubleOf(err) == ssh.Misconfigured || errors.Is(err, ssh.ErrNoForwarding) {
		s.NoForward = err
	}

	if s.Ready, err = survey.ReadReadiness(ctx, shell.Host, 80, 443); err != nil {
		return s, err
	}

	engine := docker.NewSet([]fleet.Engine{{Name: host.Name, Address: s.EngineAddress()}}).WithSSH(pool).All()[0]
	defer engine.Close()
	s.Containers, err = engine.Brief(ctx)
	if c := s.findProxyContainer(); c != nil {
		s.Proxy, err = engine.Inspect(ctx, c.ID)
	}
	return s, err
}

// findProxyContainer returns the container that gets the server's web traffic, or nil.
func (s Server) findProxyContainer() *docker.Container {
	if c := cmp.Or(s.publisher(443), s.publisher(80)); c != nil {
		return c
	}
	for _, c := range s.Containers {
		if c.State == docker.Running && slices.Contains(c.Networks, "host") && path.Base(c.Image) == "traefik" {
			return c
		}
	}
	return nil
}

// hostPath returns where the host has a path of the proxy's container, or "" if it is not mounted.
func (s Server) hostPath(inside string) string {
	for _, m := range slices.Backward(s.Proxy.MountList) { // the deepest first
		if rest, ok := strings.CutPrefix(path.Join("/", inside)+"/", path.Clean(m.Target)+"/"); ok {
			return path.Join(m.Source, rest)
		}
	}
	return ""
}

// publisher returns the container that publishes a TCP port, or nil.
func (s Server) publisher(port int) *docker.Container {
	for _, c := range s.Containers {
		if slices.ContainsFunc(c.Ports, func(p docker.Port) bool { return int(p.Public) == port && p.Protocol == "tcp" }) {
			return c
		}
	}
	return nil
}

// unknownOwner has a port whose process the SSH user may not see.
const unknownOwner = "another program"

// owner names what has a TCP port, or returns "" if it is free.
func (s Server) owner(port int) string {
	if c := s.publisher(port); c != nil {
		return "the container " + c.Name
	}
	for _, p := range s.Ports {
		if p.Number == port && p.Protocol == "tcp" {
			return cmp.Or(p.Process, p.Unit, unknownOwner)
		}
	}
	for _, c := range s.Containers {
		if c.Labels[inplace.LabelIdlePort] == fmt.Sprint(port) {
			return "the next release of " + c.Name
		}
	}
	if strings.Contains(s.Routes, fmt.Sprintf(":%d\n", port)) {
		return "another service"
	}
	return ""
}

// addressFor returns the private address at which another server reaches this one: one next to the other's, or
// else that of the login. It returns "" if there is none.
func (s Server) addressFor(other Server) string {
	for _, bits := range []int{24, 16} {
		for _, text := range s.Addresses {
			own, _ := netip.ParseAddr(text)
			isNear := func(theirs string) bool {
				a, _ := netip.ParseAddr(theirs)
				return a != own && netip.PrefixFrom(own, bits).Contains(a)
			}
			if own.Is4() && !own.IsLoopback() && !compose.IsOpenAddress(own) && slices.ContainsFunc(other.Addresses, isNear) {
				return text
			}
		}
	}

	if reached, _ := netip.ParseAddr(s.Reached); compose.IsOpenAddress(reached) {
		return ""
	}
	return s.Reached
}

// WhyNotInPlace says what keeps servers from that strategy, or returns "".
func WhyNotInPlace(servers []Server) string {
	switch {
	case len(servers) > 1:
		return "that works only with a single server"
	case !servers[0].HasCompose:
		return servers[0].Name + " has no Docker Compose: " + inplace.HowToInstall + ", and run init again"
	}
	return ""
}
