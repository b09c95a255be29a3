package impact

import (
	"cmp"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	"ringside/backends/base/human"
	"ringside/backends/base/lazyregexp"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
	"ringside/backends/watch"
)

// Restart is the Detail of a command: the daemons that it is seen to restart on a host.
type Restart struct {
	Host  fleet.Target
	Units []string
}

// What a unit's names say about its work for Swift.
var (
	swiftDaemon     = lazyregexp.New(`swift|(object|container|account)-server`)
	swiftBackground = lazyregexp.New(`replicator|auditor|updater|reaper|expirer|recon|sharder|sync|export|swift-rest$`)
	swiftProxy      = lazyregexp.New(`proxy|swift-?(\*|all$|main$)`)
)

// RestartLoss returns a warning for each quorum or pool that is lost if the restarts happen at once.
// It calls read only if they may concern Swift's storage.
func RestartLoss(f *fleet.Fleet, read func() *watch.State, restarts []Restart, now time.Time) (losses []Loss) {
	listed := f.UnitsByHost()
	where := func(matches func(fleet.Unit) bool) (found restarted) {
		for _, r := range restarts {
			for _, name := range r.Units {
				unit := fleet.Unit{Name: name}
				if i := slices.IndexFunc(listed[r.Host.Name], func(u fleet.Unit) bool { return u.Is(name) }); i >= 0 {
					unit = listed[r.Host.Name][i]
				}
				if matches(unit) {
					found.add(r.Host.Name, unit)
				}
			}
		}
		return found
	}

	if nodes := where(storesForSwift); len(nodes.hosts) > 1 && len(f.Clusters) > 0 {
		for _, l := range partitionsOn(f, read(), setOf(nodes.hosts), now) {
			if l.ID == "partitions/unreadable" || l.ID == "partitions/quorum" {
				losses = append(losses, nodes.warn("restart/quorum", l.Subject, "partitions lose their quorum"))
			}
		}
	}

	for _, c := range f.Clusters {
		if proxies := where(proxiesForSwift); proxies.empties(proxyHostsOf(f, c)) {
			losses = append(losses, proxies.warn("restart/pool", c.Name, "users reach no proxy"))
		}
	}

	for _, s := range f.Services {
		var hosts, kinds []string
		for _, t := range s.Traffic {
			hosts = append(hosts, t.SSH)
			kinds = append(kinds, t.Kind())
		}
		if proxies := where(func(u fleet.Unit) bool { return slices.ContainsFunc(kinds, u.Is) }); proxies.empties(hosts) {
			losses = append(losses, proxies.warn("restart/pool", s.Name, "users reach no proxy"))
		}
	}
	return losses
}

func answersForSwift(u fleet.Unit) bool {
	return swiftDaemon.MatchString(fmt.Sprint(u.Name, u.Systemd, u.PIDFile, u.Files)) && !swiftBackground.MatchString(u.Systemd+u.Name)
}

func storesForSwift(u fleet.Unit) bool {
	return answersForSwift(u) && !strings.Contains(u.Systemd+u.Name, "proxy")
}

func proxiesForSwift(u fleet.Unit) bool {
	return answersForSwift(u) && swiftProxy.MatchString(u.Systemd+u.Name)
}

// proxyHostsOf returns the address in place of a host that the fleet does not have.
func proxyHostsOf(f *fleet.Fleet, c fleet.Cluster) (hosts []string) {
	known := f.Addresses()
	for _, address := range c.Proxies {
		if u, err := url.Parse(address); err == nil {
			hosts = append(hosts, cmp.Or(known[strings.ToLower(u.Hostname())], address))
		}
	}
	return hosts
}

// restarted holds the daemons of one kind that restart together.
type restarted struct {
	hosts, units []string
	unlisted     bool // the name of one may be a pattern, or unknown to systemd
}

func (r *restarted) add(host string, u fleet.Unit) {
	r.hosts = slices.Compact(append(r.hosts, host))
	if !slices.Contains(r.units, u.Name) {
		r.units = append(r.units, u.Name)
	}
	r.unlisted = r.unlisted || u.Hosts == nil
}

// empties reports whether they are all of a pool. With only one host, no order would help.
func (r restarted) empties(pool []string) bool {
	return len(setOf(pool)) > 1 && !slices.ContainsFunc(pool, func(host string) bool { return !slices.Contains(r.hosts, host) })
}

func (r restarted) warn(id, subject, harm string) Loss {
	l := loss(id, "warn", subject, fmt.Sprintf("%s while %s restarts on %s at once", harm, human.Some(r.units), fleet.Fold(r.hosts)))
	if r.unlisted || len(r.units) > 1 {
		l.Text += "; add --parallel 1, or use units restart, which waits for each host"
		l.Options = []advice.Option{advice.Flag("parallel").To("1")}
		return l
	}

	var units []fleet.Target
	for _, host := range r.hosts {
		units = append(units, fleet.Target{Kind: fleet.KindUnit, Scope: host, Name: r.units[0]})
	}
	return l.advise("; to restart them in turn: ", advice.Action("units.restart", units...))
}
