package traffic

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"strconv"
	"strings"

	"ringside/backends/base/sanitize"
	"ringside/backends/fleet"
)

// Presume returns how a Traefik will look once it runs and has its file. A file that is still to be
// written sends users to blue.
func (p *Proxy) Presume(ctx context.Context) (v *View, lacksFile bool, err error) {
	t, ok := p.drv.(*traefik)
	if !ok {
		return nil, false, p.fail("read", errors.ErrUnsupported)
	}

	kept := routes{colour: fleet.Blue, live: t.Blue, idle: t.Green}
	text, err := t.file.read(ctx)
	lacksFile = t.Create && errors.Is(err, fs.ErrNotExist)
	if err == nil {
		kept, err = t.parseRoutes(string(text))
	}
	if err != nil && !lacksFile {
		return nil, false, p.fail("read", err)
	}

	v = &View{Live: kept.colour, LiveName: joined(kept.live), Keeps: true,
		Blue: nothing(joined(t.Blue)), Green: nothing(joined(t.Green)), NoCanary: "it does not serve the site yet"}
	t.describe(kept, v)
	return v, lacksFile, nil
}

// createScript writes a file whole or not at all, and never replaces one. Traefik ignores the ending
// of the draft.
const createScript = `mkdir -p "${1%/*}" && printf %s "$2" >"$1.new" && ln "$1.new" "$1" && rm "$1.new"`

// CreateFile writes Traefik's file for the service. It fails if there is one.
func (p *Proxy) CreateFile(ctx context.Context) error {
	text := TraefikRoutes(*p.spec.Traefik, p.Domain(), p.gate)
	return p.fail("write "+p.spec.Traefik.File, p.changeFiles(ctx, createScript, p.spec.Traefik.File, text))
}

func (p *Proxy) changeFiles(ctx context.Context, script string, args ...string) error {
	out, err := p.on.run(ctx, append([]string{"sh", "-c", script, "sh"}, args...))
	if err != nil && out != "" {
		err = &reason{why: sanitize.Line(strings.TrimSpace(out)), hint: "the SSH user must be able to write to its directory", err: err}
	}
	return err
}

// TraefikRoutes returns a file for Traefik's file provider, which sends a domain's users to blue.
func TraefikRoutes(t fleet.Traefik, domain string, gate fleet.Gate) string {
	var b strings.Builder
	name := strings.TrimSuffix(t.Service, "@file")
	fmt.Fprintf(&b, "http:\n  routers:\n    %q:\n      rule: %q\n      service: %[1]q\n", name, "Host(`"+domain+"`)")
	fmt.Fprintf(&b, "  services:\n    %q:\n      loadBalancer:\n", name)
	b.WriteString(healthCheck(t, domain, gate) + serversLine)
	for _, server := range t.Blue {
		fmt.Fprintf(&b, "          - url: %s\n", server)
	}
	return b.String()
}

const serversLine = "        servers: # a swap changes only these addresses\n"

// healthCheck returns the line that keeps users from one of several servers while it is down, or "".
func healthCheck(t fleet.Traefik, domain string, gate fleet.Gate) string {
	if len(t.Blue) < 2 || !gate.Accepts(200) {
		return ""
	}
	return fmt.Sprintf("        healthCheck: {path: %q, hostname: %q, interval: 5s, timeout: 4s, followRedirects: false}\n", gate.Path, domain)
}

// Domain returns the host name that users request, without a port.
func (p *Proxy) Domain() string {
	name, _, _ := strings.Cut(p.userHost(), ":")
	return name
}

// LacksDNS reports whether DNS says that the host in the proxy's URL does not exist.
func (p *Proxy) LacksDNS(ctx context.Context) bool {
	name, _, _ := strings.Cut(hostOf(p.spec.URL), ":")
	if name != p.Domain() {
		return false
	}
	_, err := here{}.resolve(ctx, name)
	dns, ok := errors.AsType[*net.DNSError](err)
	return ok && dns.IsNotFound
}

// Listens reports whether something accepts connections at an address, from the proxy's machine.
func (p *Proxy) Listens(ctx context.Context, address string) bool {
	conn, err := p.on.dial(ctx, "tcp", address)
	if err == nil {
		conn.Close()
	}
	return err == nil
}

// OwnsFile reports whether a deploy has written the proxy's file, which then holds only this service.
func (p *Proxy) OwnsFile() bool { return p.spec.Traefik != nil && p.spec.Traefik.Create }

// RemoveFile undoes CreateFile. The file is kept under a name that Traefik ignores, with any edits.
func (p *Proxy) RemoveFile(ctx context.Context) error {
	file := p.spec.Traefik.File
	return p.fail("remove "+file, p.changeFiles(ctx, `[ ! -e "$2" ] || mv -f "$2" "$2.removed"; mv -f "$1" "$1.removed"`, file, p.furtherFile()))
}

// RestoreFile undoes RemoveFile.
func (p *Proxy) RestoreFile(ctx context.Context) error {
	file := p.spec.Traefik.File
	return p.fail("restore "+file, p.changeFiles(ctx, `[ ! -e "$2.removed" ] || mv "$2.removed" "$2"; ln "$1.removed" "$1" && rm "$1.removed"`, file, p.furtherFile()))
}

func (p *Proxy) furtherFile() string {
	return strings.TrimSuffix(p.spec.Traefik.File, ".yaml") + ".further.yaml"
}

// SetFurtherRoutes replaces the service's further routes in a Traefik whose file it owns. Their rules are
// longer than the site's, so they go first. ip is where their ports are published.
func (p *Proxy) SetFurtherRoutes(ctx context.Context, ip string, routes []fleet.FurtherRoute) error {
	if routes == nil {
		return p.fail("remove "+p.furtherFile(), p.changeFiles(ctx, `rm -f "$1"`, p.furtherFile()))
	}

	var routers, services string
	for _, r := range routes {
		name := fmt.Sprint(p.service, "-port-", r.Publish)
		rule := fmt.Sprintf("Host(`%s`) && PathPrefix(`%s`)", cmp.Or(r.Host, p.Domain()), cmp.Or(r.Path, "/"))
		routers += fmt.Sprintf("    %q: {rule: %q, service: %[1]q}\n", name, rule)
		services += fmt.Sprintf("    %q: {loadBalancer: {servers: [{url: %q}]}}\n", name, "http://"+net.JoinHostPort(ip, strconv.Itoa(r.Publish)))
	}
	text := "http:\n  routers:\n" + routers + "  services:\n" + services
	return p.fail("write "+p.furtherFile(), p.changeFiles(ctx, `printf %s "$2" >"$1.new" && mv "$1.new" "$1"`, p.furtherFile(), text))
}
