// Package drains takes a host out of the pools of an HAProxy with "drain: true" while it restarts, and
// returns it when it works.
//
// A run notes each server before it drains it, and only ever enables what those notes name. They are also
// what actions.LeftByRuns reads, so a server that stays drained is a problem of its run.
package drains

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"ringside/actions"
	"ringside/backends/base/safe"
	"ringside/backends/fleet"
	"ringside/backends/webserver"
)

// Server is an entry of an HAProxy that leads to a host. Runs store it.
type Server struct {
	Front   string   `json:"front"` // the host of the HAProxy
	Name    string   `json:"name"`  // "shop/web1"
	Sockets []string `json:"sockets"`

	// FrontRestarts means that the run also restarts something on the HAProxy's host, which may then be away.
	FrontRestarts bool `json:"front_restarts,omitempty"`

	// See webserver.Member.
	IsSticky     bool `json:"sticky,omitempty"`
	EndsSessions bool `json:"ends_sessions,omitempty"`

	// Waves has the stages in which a change drains it. It is nil in a plan that takes the whole host down.
	Waves []int `json:"waves,omitempty"`

	// How a new plan has found it.
	IsLeft        bool `json:"-"` // an earlier run has left it drained
	isTakenOut    bool // by somebody else
	isWorking     bool
	workingInPool int
}

func (s Server) String() string { return s.Name + " on " + s.Front }

func (s Server) equals(other Server) bool { return s.Front == other.Front && s.Name == other.Name }

// Servers has the servers of a plan's hosts, by host. Runs store it.
type Servers map[string][]Server

// IsLeft reports whether an earlier run has left a host drained. It should go first, so that it can stand
// in for the others.
func (all Servers) IsLeft(host string) bool {
	return slices.ContainsFunc(all[host], func(s Server) bool { return s.IsLeft })
}

// AreSticky reports whether a drain moves some of a host's visitors who would otherwise stay.
func (all Servers) AreSticky(host string) bool {
	return slices.ContainsFunc(all[host], func(s Server) bool { return s.IsSticky })
}

// Describe returns the notes of a plan that drains, or nil.
func (all Servers) Describe() (notes []actions.Finding) {
	fronts, hosts, sticky := map[string]bool{}, map[string]bool{}, map[string]bool{}
	for host, servers := range all {
		for _, s := range servers {
			if s.isTakenOut {
				continue
			}
			fronts[s.Front] = true
			hosts[host] = true
			if s.IsSticky {
				sticky[host] = true
			}
		}
	}

	fold := func(names map[string]bool) string { return fleet.Fold(slices.Sorted(maps.Keys(names))) }
	if len(hosts) > 0 {
		text := "drained in HAProxy on " + fold(fronts) + " first, and put back when it works"
		notes = append(notes, actions.NewFinding("drain/planned", actions.Note, fold(hosts), text))
	}
	if len(sticky) > 0 {
		note := actions.NewFinding("drain/sticky", actions.Note, fold(sticky), "its sticky visitors move to another host, and lose any session that only this host has")
		note.Leads = true
		notes = append(notes, note)
	}
	return notes
}

// shells is the part of health.Comparer that reaches hosts.
type shells interface {
	Shell(host string) webserver.Shell
}

// shellOf returns nil if no script can run on the host.
func shellOf(env *actions.Env, host string) webserver.Shell {
	if s, canReach := env.Comparer.(shells); canReach {
		return s.Shell(host)
	}
	return nil
}

// readLimit bounds the requests to one HAProxy that belong together.
const readLimit = 15 * time.Second

var (
	errNoSSH   = errors.New("it has no SSH address")
	errStopped = errors.New("none runs there outside containers")
)

// front is what a plan knows of one HAProxy.
type front struct {
	webserver.Front
	host     string
	isTarget bool
	now      *webserver.Balancer
	err      error
}

// Find returns the servers that a plan for some hosts should drain, and warns of each HAProxy that cannot.
func Find(ctx context.Context, env *actions.Env, hosts []string) (found Servers, warnings []actions.Finding) {
	fronts := readFronts(ctx, env, hosts)
	if fronts == nil {
		return nil, nil
	}
	hostAt := learnAddresses(ctx, env, hosts, fronts)
	left, _ := readLeft(ctx, env) // the guard of peers reports a ledger that cannot be read

	found = Servers{}
	hasWorkingFront := slices.ContainsFunc(fronts, func(f *front) bool { return f.err == nil })
	for _, f := range fronts {
		if errors.Is(f.err, errStopped) && hasWorkingFront { // a standby
			warnings = append(warnings, actions.NewFinding("drain/stopped", actions.Note, f.host, "its HAProxy does not run, so nothing is drained there"))
			continue
		}
		if f.err != nil {
			text := "requests may fail: Ringside cannot drain hosts in its HAProxy: " + fleet.Reason(f.err)
			warnings = append(warnings, actions.NewFinding("drain/unread", actions.Warn, f.host, text))
			continue
		}
		for _, pool := range f.Pools {
			f.addServers(found, pool, hostAt, left)
		}
	}

	maps.DeleteFunc(found, func(host string, _ []Server) bool { return !slices.Contains(hosts, host) })
	return found, warnings
}

// AsNotes lowers the warnings of Find, for work of which scripts do not expect them.
func AsNotes(warnings []actions.Finding) []actions.Finding {
	for i := range warnings {
		warnings[i].Level = actions.Note
		warnings[i].Leads = true
	}
	return warnings
}

// readFronts reads the HAProxies that drain in the environments of the hosts.
func readFronts(ctx context.Context, env *actions.Env, hosts []string) (fronts []*front) {
	if actions.WantsOnlyBlocks(ctx) || !slices.ContainsFunc(env.Fleet.Hosts, func(h fleet.Host) bool { return h.Drain }) {
		return nil
	}

	isAffected := map[string]bool{}
	for _, name := range hosts {
		h, _ := env.Fleet.Host(name)
		isAffected[fleet.EnvironmentNames(h.Environment)[0]] = true
	}
	for _, h := range env.Fleet.Hosts {
		isOnlyTarget := slices.Equal(hosts, []string{h.Name}) // it may be hung, and has nobody else to drain
		if h.Drain && !isOnlyTarget && isAffected[fleet.EnvironmentNames(h.Environment)[0]] {
			fronts = append(fronts, &front{host: h.Name, isTarget: slices.Contains(hosts, h.Name)})
		}
	}

	ctx, cancel := context.WithTimeout(ctx, readLimit)
	defer cancel()
	safe.Each("read a load balancer", fronts, safe.AllAtOnce, func(_ int, f *front) { f.err = f.read(ctx, shellOf(env, f.host)) })
	return fronts
}

func (f *front) read(ctx context.Context, h webserver.Shell) (err error) {
	if h == nil {
		return errNoSSH
	}

	if f.Front = webserver.FindFront(ctx, h); f.HasStates() {
		f.now, err = webserver.ReadBalancer(ctx, h, f.Sockets)
		return err
	}
	if webserver.IsHAProxyStopped(ctx, h) {
		return errStopped
	}
	if _, err := webserver.ServersOn(ctx, h); err != nil {
		return err
	}
	return errors.New("the SSH user cannot read its configuration")
}

// learnAddresses reads the hosts if a pool has an IP address that the configuration does not explain.
func learnAddresses(ctx context.Context, env *actions.Env, hosts []string, fronts []*front) (hostAt map[string]string) {
	const limit = 5 * time.Second // one of them may be hung

	hostAt = env.Fleet.Addresses()
	isUnexplained := func(m webserver.Member) bool {
		return m.Address != "" && !fleet.IsLocalhost(m.Host) && m.HostIn(hostAt) == ""
	}
	hasUnexplained := func(f *front) bool {
		return slices.ContainsFunc(f.Pools, func(p webserver.Pool) bool { return slices.ContainsFunc(p.Members, isUnexplained) })
	}
	if env.Read == nil || !slices.ContainsFunc(fronts, hasUnexplained) {
		return hostAt
	}

	var targets []fleet.Target
	for _, name := range hosts {
		h, _ := env.Fleet.Host(name)
		targets = append(targets, h.Target())
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	env.Read(ctx, targets, env.State())
	return env.Fleet.Addresses()
}

// addServers leaves out a pool with only one host, and the servers that the configuration has disabled.
func (f *front) addServers(found Servers, pool webserver.Pool, hostAt map[string]string, left map[string][]actions.DrainedServer) {
	hostOf := func(m webserver.Member) string {
		if fleet.IsLocalhost(m.Host) {
			return f.host
		}
		return m.HostIn(hostAt)
	}

	working := listWorking(f.now, pool.Name)
	for _, m := range pool.Members {
		host := hostOf(m)
		now, isListed := f.now.Servers[m.Name]
		isShared := slices.ContainsFunc(pool.Members, func(other webserver.Member) bool { return hostOf(other) != host })
		if !isListed || !isShared {
			continue
		}

		s := Server{
			Front:         f.host,
			Name:          m.Name,
			Sockets:       f.Sockets,
			FrontRestarts: f.isTarget,
			IsSticky:      m.IsSticky,
			EndsSessions:  m.EndsSessions,
			isWorking:     slices.Contains(working, m.Name),
			workingInPool: len(working),
		}
		s.IsLeft = slices.ContainsFunc(left[host], func(d actions.DrainedServer) bool { return s.is(d) && isStillOut(d, now) })
		s.isTakenOut = !s.IsLeft && now.Setting != webserver.Ready
		if !s.isTakenOut || !now.IsOffInConfig {
			found[host] = append(found[host], s)
		}
	}
}

func (s Server) is(d actions.DrainedServer) bool { return s.Front == d.Front && s.Name == d.Name }

// isStillOut reports whether a server is as a run has left it. If not, its setting is somebody else's.
func isStillOut(d actions.DrainedServer, now webserver.BalancedServer) bool {
	hasHadVisitors := d.Picks != nil && now.Picks > *d.Picks
	hasRunsSetting := now.Setting == webserver.Draining || (now.Setting == webserver.Disabled && d.Disabled)
	return hasRunsSetting && !hasHadVisitors
}

// readLeft returns the servers that runs have out, by host.
func readLeft(ctx context.Context, env *actions.Env) (map[string][]actions.DrainedServer, error) {
	if env.Ledger == nil {
		return nil, nil
	}
	runs, err := env.Ledger.Runs(ctx, actions.RunQuery{Lasting: true})

	left := map[string][]actions.DrainedServer{}
	for _, l := range actions.LeftByRuns(runs) {
		left[l.Target.Name] = append(left[l.Target.Name], l.Servers...)
	}
	return left, err
}
