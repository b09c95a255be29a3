package swiftrules

import (
	"errors"

	"ringside/actions/problem"
	"ringside/actions/reading/ringpush"
	"ringside/backends/base/human"
	"ringside/backends/swift"
)

// checkProxySettings judges proxies like storage nodes: they compute every location and timestamp.
func checkProxySettings(c *cluster) {
	for _, p := range c.overview.Proxies {
		if p.ConfDiffers {
			c.add(problem.Problem{
				ID:       c.idOf(problem.Swift.Symptom("conf"), "proxy", p.Address),
				Severity: problem.Warning,
				Text:     "proxy " + p.Address + " has a different swift.conf",
				Why:      "with a changed hash suffix, it finds no objects and stores new ones in the wrong place",
				Do:       "copy the file from a healthy node, and restart the proxy, which reads it only as it starts",
			})
		}

		if p.Drift.Abs() > ringpush.DriftLimit {
			c.add(problem.Problem{
				ID:       c.idOf(problem.Swift.Symptom("clock"), "proxy", p.Address),
				Severity: problem.Warning,
				Text:     "the clock of proxy " + p.Address + " is off by " + human.About(p.Drift.Abs()),
				Why:      "relative to most nodes; with clock drift, a write can be accepted and then lost",
				Do:       "check its time sync (NTP)",
			})
		}
	}
}

func checkProxiesAnswer(c *cluster) {
	for _, p := range c.overview.Proxies {
		switch {
		case p.Disabled:
			severity := problem.Warning
			if c.overview.ProxyCount().Up == 0 {
				severity = problem.Critical
			}
			c.add(problem.Problem{
				ID:       c.idOf(problem.Swift.Symptom("proxy"), p.Address),
				Severity: severity,
				Since:    p.Since,
				Text:     "proxy " + p.Address + " is out of service",
				Why:      p.Why,
				Do:       "if its maintenance is over, remove the health check's disable_path file",
			})
		case p.State == swift.Down:
			c.add(problem.Problem{
				ID:       c.idOf(problem.Swift.Symptom("proxy"), p.Address),
				Severity: problem.Critical,
				Since:    p.Since,
				Text:     "proxy " + p.Address + " does not answer",
				Why:      p.Why,
				Do:       "check its host",
			})
		}
	}

	if c.overview.APIErr != nil && (len(c.overview.Proxies) == 0 || c.overview.Proxies[0].State == swift.Up) {
		if t := swift.TroubleOf(c.overview.APIErr); t == swift.BadLogin || t == swift.NoSecret {
			c.add(problem.Problem{
				ID:       c.idOf(problem.Swift.Symptom("api")),
				Severity: problem.Warning,
				Since:    c.overview.APISince,
				Text:     "API login refused",
				Why:      c.overview.APIErr.Error(),
				Do:       "check the cluster's auth: settings, then run",
			})
			c.adviseCheck()
		} else {
			severity := problem.Warning
			if errors.Is(c.overview.APIErr, swift.ErrServerError) {
				severity = problem.Critical
			}
			c.add(problem.Problem{
				ID:       c.idOf(problem.Swift.Symptom("api")),
				Severity: severity,
				Since:    c.overview.APISince,
				Text:     "API requests fail",
				Why:      c.overview.APIErr.Error(),
				Do:       "check the proxy's log, and that it can reach memcached",
			})
		}
	}
}

func checkAPISecurity(c *cluster) {
	if c.overview.API != nil && c.overview.API.Insecure != "" {
		c.add(problem.Problem{
			ID:       c.idOf(problem.Swift.Symptom("insecure")),
			Severity: problem.Warning,
			Text:     "the API connection is not secure",
			Why:      c.overview.API.Insecure,
			Do:       "use https; for a private CA, set tls: {ca}",
		})
	}
}
