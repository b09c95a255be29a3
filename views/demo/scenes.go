package demo

import (
	"slices"
	"strings"
	"time"

	tea "charm.land/bubbletea/v2"

	"ringside/actions"
	"ringside/actions/problem"
	"ringside/actions/reading/deployed"
	"ringside/backends/bmc/bmcstate"
	"ringside/backends/fleet"
	"ringside/backends/registry"
	"ringside/backends/swift"
	"ringside/views/console/tour"
	"ringside/views/screen"
)

// show is the tour of one fleet, and the names that its scenes use.
type show struct {
	script []scene
	tour   int // so many of its first scenes make the tour

	swapped string   // the service that is swapped and deployed
	doomed  []string // the hosts of the first scene

	// Tags of the swapped service: that of each colour, and one that passes its health check, but fails users.
	tags     map[fleet.Colour]string
	buggyTag string

	// The service whose database is stopped, and where that runs.
	stricken, engine, database string
}

func (s show) isInTour(x scene) bool {
	return slices.ContainsFunc(s.script[:s.tour], func(other scene) bool { return other.Key == x.Key })
}

// The scenes of both fleets. Where the console has a key for what a scene does, the scene has that key.
var (
	shipBadRelease = scene{"d", "Ship a bad release", "it rolls back automatically", badRelease, web}
	traceOutage    = scene{"i", "Trace an outage to its cause", "site, application, database", incident, database}
)

var largeShow = show{
	script: []scene{
		{"X", "Shut down the wrong host", "see what would break", shutdown, web},
		{"s", "Swap web under load", "8 requests a second, none fail", swap, web},
		{"y", "Copy a release to Shanghai", "only the missing layers are sent", copyRelease, shanghai},
		{"#", "Find out why a site fails", "from the alarm to the rollback", lateFailure, web},
		shipBadRelease,
		{"p", "Pull the plug on a server", "one cause, not a flood of alarms", powerLoss, server},
		traceOutage,
		{"W", "Reboot forty hosts", "in waves that no user notices", maintain, racks},
	},
	tour:     4,
	swapped:  "web",
	tags:     map[fleet.Colour]string{fleet.Blue: "1.9.1", fleet.Green: newVersion},
	buggyTag: "1.9.6",
	doomed:   []string{"sw003", "sw014", "sw151"}, // two storage nodes that share partitions, and web's host
	stricken: "search", engine: "tokyo-2", database: "search-db-1",
}

var smallShow = show{
	script: []scene{
		{"r", "Reboot the wrong server", "see what would break", reboot, database},
		traceOutage,
		{"s", "Swap shop under load", "8 requests a second, none fail", swap, web},
		shipBadRelease,
		{"m", "Ship a migration that fails", "users stay on the old release", badMigration, web},
	},
	tour:     5,
	swapped:  "shop",
	tags:     map[fleet.Colour]string{fleet.Blue: "20251009-100412", fleet.Green: "20251009-110547"},
	buggyTag: "20251009-120233",
	doomed:   []string{"app1"},
	stricken: "shop", engine: "app1", database: "shop-db-1",
}

// badMigrationTag is a release of the small fleet.
const badMigrationTag = "20251009-120851"

// Names used in the scenes of the large fleet.
const (
	unplugged   = "sw054" // a storage node
	repository  = "team/web"
	newVersion  = "1.9.2" // missing from the Shanghai registry
	treacherous = "1.9.3" // passes its watch, and fails later
)

var (
	web, server, shanghai, racks = &set{resetWeb}, &set{resetServer}, &set{resetShanghai}, &set{resetRacks}
	database                     = &set{resetDatabase}
)

func swap(p *player) {
	p.send(screen.Go{Screen: "services", Subject: p.service().Key(), Open: "detail"})
	p.say("", "Users are on BLUE. GREEN has the new release and no traffic yet.")
	p.pause()
	p.say("s", "plans the swap. In production you confirm by typing the name.")
	p.press("s")
	run := p.confirm()
	p.say("", "Watch the failed request count as the graph changes colour.")
	p.follow(run, actions.Succeeded)
	p.say("", "Every user moved to GREEN. BLUE is kept in case you want it back.")
}

func badRelease(p *player) {
	p.send(screen.Go{Screen: "services", Subject: p.service().Key(), Open: "detail"})
	p.say("D", "deploys and swaps. This release passes its health check, but it has a bug.")
	p.send(screen.Act{Action: "service.deploy", Targets: []fleet.Target{p.service()}, Args: actions.Args{"image": p.buggyTag, "swap": "true"}})
	run := p.confirm()
	p.say("", "Watch for red crosses as users arrive. No one presses a key.")
	p.follow(run, actions.Failed)
	p.say("", "Ringside saw the errors and moved users back within seconds.")
}

func badMigration(p *player) {
	p.send(screen.Go{Screen: "services", Subject: p.service().Key(), Open: "detail"})
	p.say("D", "deploys and swaps. This commit has a migration that will fail.")
	p.send(screen.Act{Action: "service.deploy", Targets: []fleet.Target{p.service()}, Args: actions.Args{"image": badMigrationTag, "swap": "true"}})
	p.follow(p.confirm(), actions.Failed)
	p.say("", "Users never left the old release. The migration's log says why.")
}

func powerLoss(p *player) {
	p.say("", "Someone trips over the power cable of "+unplugged+". Watch Attention.")
	if p.err == nil {
		p.Faults.CutPower(unplugged)
	}
	p.reread(unplugged)
	var cause string
	p.until("the alarm", func(s tour.Sight) bool {
		for _, x := range s.Problems {
			if x.Subject.Kind == fleet.KindHost && x.Subject.Name == unplugged {
				cause = string(x.ID)
			}
		}
		return cause != "" && slices.ContainsFunc(s.Problems, func(x problem.Problem) bool { return string(x.Cause) == cause })
	})
	p.Console.Point(cause)
	p.say("", "One line names the cause. Its effects are listed underneath.")
	p.pause()
	p.say("U", "powers it on from here. Ringside waits for the BMC to confirm.")
	p.press("U")
	p.follow(p.confirm(), actions.Succeeded)
	p.say("", unplugged+" is booting. Swift's alarm clears once its node answers again.")
}

func copyRelease(p *player) {
	p.Faults.Unpush("shanghai", repository, newVersion)
	p.Console.Refresh(registry.SourceOf(p.sync().Name))
	p.send(screen.Go{Screen: "registries", Subject: p.sync().Key()})
	p.say("y", "copies the missing tags over a slow link.")
	p.send(screen.Act{Action: "sync.run", Targets: []fleet.Target{p.sync()}, Args: actions.Args{"only": repository + ":" + newVersion}})
	run := p.confirm()
	p.send(tea.KeyPressMsg{Code: tea.KeyEscape})
	p.say("esc", "sends a run to the background. Only missing layers are sent.")
	p.follow(run, actions.Succeeded)
	p.say("", "Shanghai has "+repository+":"+newVersion+" now, with the same digest.")
}

func maintain(p *player) {
	var hosts []fleet.Target
	for _, name := range p.Faults.Patched {
		hosts = append(hosts, p.host(name))
	}
	p.send(screen.Go{Screen: "power"})
	p.say("W", "reboots forty hosts. Ringside picks the waves from Swift's rings.")
	if resetServer(p); p.err == nil { // a node of another zone that is down would pause the run
		p.err = p.Faults.Hurry(true)
		p.left.rebooted = slices.DeleteFunc(slices.Clone(p.Faults.Patched), func(host string) bool { return !p.nodeUp(host) })
	}
	p.send(screen.Act{Action: "hosts.maintain", Targets: hosts, Args: actions.Args{"wave": "14", "single-first": "false", "error-suppression": "0s"}})
	run := p.confirm()
	p.say("", "Each wave waits for its boots and for replication. Watch the zeros.")
	p.follow(run, actions.Succeeded)
	p.say("", "Forty hosts have rebooted, and no user noticed.")
}

// markDoomed marks the hosts one by one, so that the damage grows.
func (p *player) markDoomed() (hosts []fleet.Target) {
	p.send(screen.Go{Screen: "power", Subject: p.host(p.doomed[0]).Key()})
	p.say("space", "marks hosts. Below the list, Ringside draws what would break.")
	p.press("/" + fleet.Fold(p.doomed))
	p.enter()
	for _, name := range p.doomed {
		hosts = append(hosts, p.host(name))
		p.press(" ")
		p.rest(time.Second)
	}
	p.pause()
	return hosts
}

func reboot(p *player) {
	hosts := p.markDoomed()
	p.say("", "The plan to reboot it shows the same, and is blocked.")
	p.send(screen.Act{Action: "hosts.reboot", Targets: hosts, Args: actions.Args{}})
	p.awaitPlan(func(s tour.Sight) bool { return s.Plan.Blocked() })
}

func shutdown(p *player) {
	p.wait("Swift to be read", func() bool { return p.nodeUp(p.doomed[0]) })
	hosts := p.markDoomed()
	p.say("X", "shuts them down. The plan shows the same, and is blocked.")
	p.send(screen.Act{Action: "power.off", Targets: hosts, Args: actions.Args{}})
	p.awaitPlan(func(s tour.Sight) bool { return s.Safe })
	p.pause()
	p.say("enter", "drops the blocked host. Swift still warns, so we stop here.")
	p.enter()
	p.awaitPlan(isUnblocked)
}

// resetWeb restores the original release of each colour, with users on BLUE. Deploys can
// target only the idle colour, so this takes up to two deploys and two swaps.
func resetWeb(p *player) {
	p.Faults.FailUsers("")
	p.idle(p.service())
	for range 4 {
		var svc deployed.Service
		p.wait(p.swapped+" to be read", func() bool {
			all := deployed.Services(p.Env.Fleet, p.Env.State())
			svc = all[slices.IndexFunc(all, func(s deployed.Service) bool { return s.Name == p.swapped })]
			return svc.Live != "" && svc.Blue.Engines[0].Known
		})
		if p.err != nil {
			return
		}
		right := func(c fleet.Colour) bool { r, _ := svc.Colour(c).Release(); return r.Version == p.tags[c] }
		switch idle := svc.Live.Other(); {
		case !right(idle):
			p.backstage("service.deploy", p.service(), actions.Args{"image": p.tags[idle]})
		case svc.Live != fleet.Blue || !right(fleet.Blue):
			p.backstage("service.swap", p.service(), nil)
		default:
			p.releaseHolds(p.isKeptColour)
			return
		}
	}
}

// isKeptColour reports whether a swap has left the hold on the service's old colour.
func (p *player) isKeptColour(h actions.Hold) bool {
	return h.Target.Kind == fleet.KindContainer && strings.Contains(h.Target.Name, p.swapped+"-") && !h.Until.IsZero()
}

func (p *player) releaseHolds(matches func(actions.Hold) bool) {
	if p.err != nil {
		return
	}

	var holds []actions.Hold
	holds, p.err = p.Env.Ledger.Holds(p.ctx)
	for _, h := range holds {
		if p.err == nil && matches(h) {
			p.err = p.Env.Ledger.Release(p.ctx, h, p.Env.Actor.User)
		}
	}
}

func resetServer(p *player) {
	p.idle(p.host(unplugged))
	p.bringBack(unplugged)
}

// bringBack powers a server on, and waits until its Swift node is up again.
func (p *player) bringBack(host string) {
	p.backstage("power.on", p.host(host), nil)
	p.wait(host+" to boot", func() bool {
		if p.nodeUp(host) {
			return true
		}
		p.reread(host)
		p.rest(time.Second)
		return false
	})
}

// resetRacks waits for the hosts that were rebooting, and makes their reboots due again.
func resetRacks(p *player) {
	p.idle(p.host(p.Faults.Patched[0]))
	p.releaseHolds(func(h actions.Hold) bool { return h.Purpose == actions.InWave(p.left.run) })
	for _, host := range p.left.rebooted {
		if !p.nodeUp(host) {
			p.bringBack(host)
		}
	}

	if p.err == nil {
		p.left.rebooted = nil
		p.err = p.Faults.Hurry(false)
	}
}

func resetShanghai(p *player) { p.idle(p.sync()) }

// reread refreshes a host's BMC and Swift, so that the audience need not wait for the next
// poll.
func (p *player) reread(host string) {
	sources := []string{bmcstate.SourceOf(host)}
	for _, c := range p.Env.Fleet.Clusters {
		sources = append(sources, "swift/"+c.Name)
	}
	p.Console.Refresh(sources...)
}

func (p *player) nodeUp(host string) bool {
	f := p.Env.Fleet
	nodes := swift.Latest(f, f.Clusters[0], p.Env.State(), p.Env.Now(), nil).NodesOf(host)
	return len(nodes) > 0 && nodes[0].State == swift.Up
}

func (p *player) service() fleet.Target {
	return target(p.Env.Fleet.Services, p.swapped, fleet.Service.Target)
}

func (p *player) host(name string) fleet.Target {
	return target(p.Env.Fleet.Hosts, name, fleet.Host.Target)
}

func (p *player) sync() fleet.Target { return p.Env.Fleet.SyncTarget(p.Env.Fleet.Syncs[0]) }
