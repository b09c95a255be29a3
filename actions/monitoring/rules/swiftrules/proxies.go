package swiftrules

import (
	"time"

	"ringside/actions/problem"
	"ringside/actions/reading/ringpush"
	"ringside/backends/base/human"
	"ringside/backends/swift"
)

// oddProxies judges proxies like storage nodes: they compute every location and timestamp.
func oddProxies(l *cluster) {
	for _, p := range l.o.Proxies {
		if p.ConfDiffers {
			l.add("conf/proxy/"+p.Address, problem.Warning, time.Time{}, "proxy "+p.Address+" has a different swift.conf",
				"with a changed hash suffix, it finds no objects and stores new ones in the wrong place", "compare it with a healthy node")
		}
		if p.Drift.Abs() > ringpush.DriftLimit {
			l.add("clock/proxy/"+p.Address, problem.Warning, time.Time{}, "the clock of proxy "+p.Address+" is off by "+human.About(p.Drift.Abs()),
				"relative to most nodes; with clock drift, a write can be accepted and then lost", "check its time sync (NTP)")
		}
	}
}

func deafProxies(l *cluster) {
	for _, p := range l.o.Proxies {
		switch {
		case p.Disabled:
			severity := problem.Warning
			if l.o.ProxyCount().Up == 0 {
				severity = problem.Critical
			}
			l.add("proxy/"+p.Address, severity, p.Since, "proxy "+p.Address+" is out of service", p.Why, "if its maintenance is over, remove the health check's disable_path file")
		case p.State == swift.Down:
			l.add("proxy/"+p.Address, problem.Critical, p.Since, "proxy "+p.Address+" does not answer", p.Why, "check its host")
		}
	}
	if l.o.APIErr != nil && (len(l.o.Proxies) == 0 || l.o.Proxies[0].State == swift.Up) {
		if t := swift.TroubleOf(l.o.APIErr); t == swift.BadLogin || t == swift.NoSecret {
			l.add("api", problem.Warning, l.o.APISince, "API login refused", l.o.APIErr.Error(), "check the cluster's auth: settings, then run")
			l.adviseCheck()
		} else {
			l.add("api", problem.Warning, l.o.APISince, "API requests fail", l.o.APIErr.Error(), "check the proxy's log, and that it can reach memcached")
		}
	}
}

func openLinks(l *cluster) {
	if l.o.API != nil && l.o.API.Insecure != "" {
		l.add("insecure", problem.Warning, time.Time{}, "the API connection is not secure", l.o.API.Insecure, "use https; for a private CA, set tls: {ca}")
	}
}
