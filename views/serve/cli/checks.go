package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"ringside/actions/monitoring/alerts"
	"ringside/actions/monitoring/engineholds"
	"ringside/actions/monitoring/messages"
	"ringside/actions/monitoring/rules/endpointrules"
	"ringside/backends/alertmanager"
	"ringside/backends/base/human"
	"ringside/backends/endpoint"
	"ringside/backends/fleet"
	"ringside/backends/notify"
	"ringside/backends/prometheus"
	"ringside/views/cli"
	"ringside/views/screen"
)

// Checks returns the tests of the Alertmanagers, Prometheus, the receivers and the heartbeat, for
// "ringside check". They send nothing.
func Checks(a *cli.App) (out []screen.Check) {
	const unsent = "settings readable; nothing was sent"

	for _, c := range alertmanager.Clients(a.Fleet) {
		out = append(out, screen.Check{Kind: kindAlertmanager, Name: c.Spec.Name, Do: func(ctx context.Context) (string, error) {
			return checkAlertmanager(ctx, a.Fleet, c)
		}})
	}
	for _, source := range fleet.GraphSources.Of(a.Fleet) {
		if source.Prometheus != "" {
			out = append(out, screen.Check{Kind: "prometheus", Name: source.Prometheus, Do: func(ctx context.Context) (string, error) {
				return checkPrometheus(ctx, prometheus.NewClient(a.Fleet, source))
			}})
		}
	}
	for _, to := range a.Fleet.Receivers {
		out = append(out, screen.Check{Kind: messages.KindReceiver, Name: to.Name, Do: func(ctx context.Context) (string, error) {
			return unsent, notify.Check(ctx, a.Fleet, to)
		}})
	}
	if a.Fleet.Heartbeat != nil {
		out = append(out, screen.Check{Kind: kindHeartbeat, Do: func(ctx context.Context) (string, error) {
			return unsent, notify.CheckHeartbeat(ctx, a.Fleet)
		}})
	}
	return out
}

func checkAlertmanager(ctx context.Context, f *fleet.Fleet, c *alertmanager.Client) (string, error) {
	status, err := c.Check(ctx)
	if err != nil {
		return "", err
	}
	delays := alerts.ListDelays(f, c.Spec, status)
	return strings.Join(append([]string{"version " + status.Version}, delays...), "; "), screen.CaveatIf(delays != nil)
}

func checkPrometheus(ctx context.Context, c *prometheus.Client) (string, error) {
	now := time.Now()
	nodes, err := c.Series(ctx, "node_uname_info", now.Add(-time.Hour), now)
	if err != nil {
		return "", err
	}
	return "has node_exporter's series of " + human.Count(len(nodes), "machine"), nil
}

// kindsWithSources are the checks that read a project's files.
var kindsWithSources = []string{fleet.KindService, fleet.KindBuild, fleet.KindChange, fleet.KindInstall, fleet.KindTemplate}

// ChecksForServe adapts all checks to a machine that has only ringside.yaml. Of a service, serve reads the
// engines and the proxies.
func ChecksForServe(a *cli.App, all []screen.Check) []screen.Check {
	all = slices.DeleteFunc(all, func(c screen.Check) bool { return slices.Contains(kindsWithSources, c.Kind) })
	for i, c := range all {
		if site, err := endpoint.Parse(c.Name, endpoint.Of(a.Fleet)); c.Kind == fleet.KindEndpoint && err == nil {
			all[i].Do = func(ctx context.Context) (string, error) { return checkFromInside(ctx, c, site) }
		}
	}

	for _, service := range a.Fleet.Services {
		for _, proxy := range a.Proxies(service.Name) {
			all = append(all, screen.Check{Kind: fleet.KindProxy, Name: service.Name + "/" + proxy.Spec().Name, Do: func(ctx context.Context) (string, error) {
				return "readable", proxy.Read(ctx).Err
			}})
		}
		if note := describeUnwatchedHomePage(a.Fleet, service); note != "" {
			all = append(all, screen.Check{Kind: fleet.KindService, Name: service.Name, Do: func(context.Context) (string, error) {
				return note, screen.ErrCaveat
			}})
		}
	}

	if !engineholds.NotifiesAnybody(a.Fleet) {
		all = append(all, screen.Check{Kind: messages.KindReceiver, Do: func(context.Context) (string, error) {
			return `nobody is notified of problems; add "notify:" or "alertmanagers:"`, screen.ErrCaveat
		}})
	}
	return all
}

// checkFromInside adds to a site's check that serve cannot see it as visitors do.
func checkFromInside(ctx context.Context, c screen.Check, site endpoint.Target) (string, error) {
	detail, err := c.Do(ctx)
	hasFailed := err != nil && !errors.Is(err, screen.ErrCaveat)
	if hasFailed || !endpoint.IsOnThisMachine(ctx, site) {
		return detail, err
	}
	return detail + "; serve sees it only from its own server, and misses a firewall that keeps visitors out; let an outside service request it too", screen.ErrCaveat
}

// describeUnwatchedHomePage returns "" unless a service is monitored only at its gate's page. Such a page
// often works while all others fail.
func describeUnwatchedHomePage(f *fleet.Fleet, s fleet.Service) string {
	sites := endpointrules.SitesOf(f, s.Name)
	isOtherPage := func(site endpoint.Target) bool { return !strings.HasSuffix(site.URL, s.Gate.Path) }
	if len(sites) == 0 || s.Gate.Path == "/" || slices.ContainsFunc(sites, isOtherPage) {
		return ""
	}

	home := sites[0]
	home.URL = strings.TrimSuffix(home.URL, s.Gate.Path) + "/"
	return fmt.Sprintf(`only %s is monitored, so a failing home page raises no alert; add %s under "endpoints:"`, s.Gate.Path, home.ShownURL())
}

// ChecksForOperator adapts all checks to a machine that need not have the secrets of receivers.
func ChecksForOperator(all []screen.Check) []screen.Check {
	for i, c := range all {
		if c.Kind != messages.KindReceiver && c.Kind != kindHeartbeat {
			continue
		}
		all[i].Do = func(ctx context.Context) (string, error) {
			detail, err := c.Do(ctx)
			if err != nil {
				return "serve could not use it on this machine: " + err.Error(), screen.ErrCaveat
			}
			return detail, nil
		}
	}
	return all
}
