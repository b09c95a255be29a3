package cli

import (
	"context"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"

	"ringside/actions/services/deploy"
	"ringside/actions/services/exposure"
	"ringside/actions/services/inplace"
	"ringside/actions/services/propose"
	"ringside/backends/base/bound"
	"ringside/backends/base/databases"
	"ringside/backends/base/sanitize"
	"ringside/backends/fleet"
	"ringside/views/cli"
)

// firstDeploy returns the command that brings up a service which init has configured.
func firstDeploy(program, service string) string {
	return program + " deploy " + service + " --swap --start-missing"
}

// writeSite writes the files, and says what is in them and what is left to do.
func writeSite(ctx context.Context, a *cli.App, config string, site *propose.Site) error {
	text := []byte(site.Config())
	parsed, err := fleet.Parse(config, text)
	if err != nil {
		return cli.Usagef("nothing was written: the configuration would be invalid: %w", err)
	}

	if a.Flags.DryRun {
		a.Printf("%s", text)
		if site.NewProxy {
			fmt.Fprintf(a.Err, "\n# %s\n%s\n", propose.TraefikFile, site.TraefikCompose())
		}
		parsed.Services[0].Compose.EnvFiles = nil // they are not written
		describeSite(ctx, a, a.Err, site, parsed.Services[0])
		return cli.ExitQuietly(cli.ExitPlanned)
	}

	envFiles, err := writeEnvFiles(a, config, site)
	if err != nil {
		return err
	}
	written := strings.Join(append([]string{config}, envFiles...), ", ")
	proxyFile, proxyText := filepath.Join(filepath.Dir(config), propose.TraefikFile), site.TraefikCompose()
	if earlier, _ := bound.File(proxyFile, bound.Small); site.NewProxy && string(earlier) != proxyText {
		if err := a.WriteNew(proxyFile, []byte(proxyText)); err != nil {
			return err
		}
		written += " and " + proxyFile
	}
	if err := a.WriteOverStarter(config, text); err != nil {
		return err
	}

	a.Printf("wrote %s\n\n", written)
	describeSite(ctx, a, a.Out, site, parsed.Services[0])
	flag := ""
	if config != fleet.FileName {
		flag = " --config " + config
	}
	names := site.Domain + " points"
	if all := site.ListDomains(); len(all) > 1 {
		names = strings.Join(all, " and ") + " point"
	}
	a.Printf("\nOnce %s to %s, run:\n  ringside check%s\n  %s%[3]s\n", names, site.Servers[0].Name, flag, firstDeploy("ringside", site.Name))
	return nil
}

func describeSite(ctx context.Context, a *cli.App, w io.Writer, site *propose.Site, service fleet.Service) {
	row := func(name, format string, args ...any) {
		a.SayTof(w, "  %-12s %s\n", name, sanitize.Line(fmt.Sprintf(format, args...)))
	}
	first := site.Servers[0].Name
	if site.Port == 0 {
		row(site.Web.Name, "serves the users; tested with GET %s once the site is online", site.Health)
	} else {
		row(site.Web.Name, "serves the users on its port %d; tested with GET %s", site.Port, site.Health)
	}
	for _, r := range site.Roles {
		switch {
		case site.InPlace && (r.Awaited || r.Kind == fleet.Job):
			row(r.Name, "runs in each release")
		case site.InPlace && databases.IsImage(r.Base):
			row(r.Name, "keeps running, unless it changes")
		case site.InPlace:
			row(r.Name, "restarts with each release")
		case r.Kind == propose.NoRole && r.Awaited:
			row(r.Name, "runs in the first deploy only")
		case r.Kind == propose.NoRole:
			row(r.Name, "left out, unless another part depends on it")
		default:
			row(r.Name, "%s", r.Kind)
		}
	}

	fmt.Fprintln(w)
	surprises := deploy.Surprises
	if site.InPlace {
		surprises = inplace.Surprises
		row("Strategy", "in place, with a short downtime: %s", site.Reason)
	} else {
		row("Strategy", "blue-green, with no downtime: %s", site.Reason)
	}
	if site.Data != nil {
		row("Data", "%s: kept on %s, and never sent from here", strings.Join(site.Data, ", "), first)
	}
	if site.BuiltFrom != "" {
		row("Image", "built on %s, with no registry", first)
	} else {
		row("Image", "%s", site.Image)
	}
	if site.Port != 0 {
		row("Ports", "%d for blue, %d for green", site.Blue, site.Green)
	}
	if site.Names != nil {
		row("Names", "also serves %s", strings.Join(site.Names, ", "))
	}
	if site.Redirects != nil {
		row("Redirects", "from %s to %s", strings.Join(site.Redirects, ", "), site.Domain)
	}
	for _, r := range site.Routes {
		row("Route", "%s leads to %s, through port %d", r, r.Part, r.Publish)
	}
	if site.OwnProxy.Name != "" {
		row("Proxy", "its own %s", site.OwnProxy.Name)
	} else if site.NewProxy {
		row("Proxy", "a new Traefik on ports 80 and 443, with automatic certificates")
	} else {
		row("Proxy", "the %s on %s", site.Proxy, first)
	}

	for i, note := range slices.Concat(surprises(ctx, service), exposure.DescribeFiles(ctx, service), site.Remarks(), site.Notes) {
		if i == 0 {
			fmt.Fprintln(w, "\nBefore you deploy:")
		}
		a.SayTof(w, "  - %s\n", sanitize.Line(note))
	}

	additions := site.Additions(service)
	if additions != nil {
		a.SayTof(w, "\n%s\n", site.Instructions())
	}
	for _, x := range additions {
		fmt.Fprintf(w, "\n# %s (%s)\n%s", x.File, x.Place, x.Lines)
	}
}
