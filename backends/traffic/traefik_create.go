package traffic

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"strings"

	"ringside/backends/base/sanitize"
	"ringside/backends/fleet"
	"ringside/backends/traffic/dynamic"
)

// The directory of the files of a Traefik that init has set up.
const (
	RoutesDir   = "ringside-traefik" // in the SSH user's home
	RoutesMount = "/routes"          // in its container
)

// LabelRoutes marks a Traefik whose Compose file init wrote. It names the directory of its files.
const LabelRoutes = "ringside.routes"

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
	if t.writesCanary {
		v.NoCanary = "" // a first release has no users to split, and its plan says so
	}
	t.describe(kept, v)
	return v, lacksFile, nil
}

// createScript writes a file whole or not at all, and never replaces one. Traefik ignores the ending
// of the draft.
const createScript = `mkdir -p "${1%/*}" && printf %s "$2" >"$1.new" && ln "$1.new" "$1" && rm "$1.new"`

// CreateFile writes Traefik's file for the service. It fails if there is one. The site has its middlewares
// from the start, since an adopted application runs already.
func (p *Proxy) CreateFile(ctx context.Context, middlewares []string) error {
	file := p.spec.Traefik.File
	dir := p.PresumeFile(nil)
	change, err := p.Site().ApplySettings(dir, dynamic.Settings{Routing: fleet.Routing{Middlewares: middlewares}})
	if err == nil {
		err = p.changeFiles(ctx, createScript, file, dir.With(change.Files)[file])
	}
	return p.fail("write "+file, err)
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
	fmt.Fprintf(&b, "http:\n  routers:\n    %q:\n      rule: %q\n      service: %[1]q\n", name, dynamic.HostRule(domain))
	if t.Create {
		fmt.Fprintf(&b, "      priority: %d # as Traefik would rank this rule; routes have more\n", len(dynamic.HostRule(domain)))
	}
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
	return name == p.Domain() && HostLacksDNS(ctx, name)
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

// RemoveFile undoes CreateFile. The files are kept under names that Traefik ignores, with any edits. Only
// the canary's is deleted. The shipped one stays if another site uses its middlewares.
func (p *Proxy) RemoveFile(ctx context.Context) error {
	dir, err := p.ReadDirectory(ctx)
	if err != nil {
		return err
	}

	site := p.Site()
	files := []string{site.FurtherFile(), site.File}
	if !site.SharesShipped(dir) {
		files = append(files, site.ShippedFile())
	}
	const script = `rm -f "$1"; shift; for f; do [ ! -e "$f" ] || mv -f "$f" "$f.removed" || exit; done`
	return p.fail("remove "+site.File, p.changeFiles(ctx, script, append([]string{site.CanaryFile()}, files...)...))
}

// RestoreFile undoes RemoveFile.
func (p *Proxy) RestoreFile(ctx context.Context) error {
	site := p.Site()
	const script = `for f in "$2" "$3"; do [ ! -e "$f.removed" ] || [ -e "$f" ] || mv "$f.removed" "$f"; done; ln "$1.removed" "$1" && rm "$1.removed"`
	return p.fail("restore "+site.File, p.changeFiles(ctx, script, site.File, site.ShippedFile(), site.FurtherFile()))
}
