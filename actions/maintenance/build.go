package maintenance

import (
	"context"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"
	"time"

	"ringside/actions"
	"ringside/actions/monitoring/alerts"
	"ringside/actions/planning/impact"
	"ringside/actions/planning/livestate"
	"ringside/actions/planning/peers/waves"
	"ringside/actions/reading/deployed"
	"ringside/actions/running/drains"
	"ringside/backends/base/bound"
	"ringside/backends/base/human"
	"ringside/backends/base/lazyregexp"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
	"ringside/backends/ssh/survey"
	"ringside/backends/swift"
	"ringside/backends/traffic"
)

// builder makes a new plan.
type builder struct {
	*round
	findings []actions.Finding
	held     []actions.Finding // one for each unit, so that the hold guard does not repeat them
	facts    map[string]*survey.Facts
}

func (b *builder) say(key string, level actions.Level, subject, format string, args ...any) {
	f := actions.NewFinding("maintenance/"+key, level, subject, fmt.Sprintf(format, args...))
	b.findings = append(b.findings, f.Offering(advice.OptionsAmong(args)...))
}

// leaveOut removes hosts from the run.
func (b *builder) leaveOut(why reasons) {
	for _, h := range slices.Sorted(maps.Keys(why)) {
		if b.has(h) {
			b.say("left-out", actions.Warn, h, "left out: %s", why[h])
			delete(b.members, h)
		}
	}
	b.Hosts = slices.DeleteFunc(b.Hosts, func(m member) bool { return !b.has(m.Name) })
}

func (r *round) build(ctx context.Context, targets []fleet.Target) (*actions.Plan, error) {
	b := &builder{round: r, facts: map[string]*survey.Facts{}}
	for _, t := range targets {
		h, ok := r.env.Fleet.Host(t.Name)
		if !ok {
			return nil, fmt.Errorf("%s is not a host of the fleet", t.Name)
		}
		if m := (member{Target: h.Target(), Rack: h.Rack}); !r.has(h.Name) {
			r.Hosts, r.members[h.Name] = append(r.Hosts, m), m
		}
	}
	if err := b.checkChange(ctx); err != nil {
		return nil, err
	}
	o, err := r.others(ctx)
	if err != nil {
		return nil, err
	}
	b.warnOfCutShortRuns(ctx)
	b.leaveOut(o.held)
	b.leaveOut(b.unfit(ctx))
	now, err := r.read(ctx, time.Now())
	if err != nil {
		return nil, err
	}
	for _, c := range now.Clusters {
		if why := r.unreadRings(c); why != "" {
			return nil, fmt.Errorf("%w: %s", actions.ErrBlocked, why)
		}
	}

	b.classify(now)
	b.findPeers(ctx)
	b.findDrains(ctx, now)
	b.acceptFlaws(now)

	s := r.schedule(now, o, r.names(), nil, nil, r.SingleFirst)
	b.scheduleAfterRepool(now, o, &s)
	offer, rules := b.offerRules(s)
	b.leaveOut(s.never)
	if len(r.Hosts) == 0 {
		return nil, advice.Offer(noHostError{actions.Fold(b.findings)[0], offer}, rules...)
	}
	if offer != "" {
		b.findings = append(b.findings, actions.NewFinding("maintenance/rule", actions.Warn, "", offer).Offering(rules...))
	}
	if len(s.later) > 0 {
		offer, options := b.offerDeadDisks(now, s)
		text := fmt.Sprintf("the run will pause for %s%s%s", s.later, now.down()+r.describeAbsent()+r.describeRecovery(s.Waves)+o.describeDrained(now), offer)
		b.findings = append(b.findings, actions.NewFinding("maintenance/waits", actions.Warn, "", text).Offering(options...))
	}
	r.Waves = s.Waves
	b.describe(now, s)
	b.describeDrains()
	b.describeHooks()
	b.checkSwift(now)
	b.checkServices(ctx, now)
	b.checkBoot(ctx, now)
	b.checkGuests(now)
	plan, err := newRound(r.Set, r.env, r.params).steps()
	if err == nil {
		plan.Findings = append(actions.Fold(b.findings), b.held...)
	}
	return plan, err
}

// noHostError refuses a plan from which every host was left out.
type noHostError struct {
	first actions.Finding
	offer string
}

func (e noHostError) Error() string {
	why := e.first.Subject + ": " + strings.TrimPrefix(e.first.Text, "left out: ")
	return strings.TrimSuffix("no host can go down; "+why+"; "+e.offer, "; ")
}

func (e noHostError) Unwrap() error { return actions.ErrBlocked }

// scheduleAfterRepool adds the waves that become possible once the first ones have put back the hosts that
// an earlier run left depooled.
func (b *builder) scheduleAfterRepool(now *picture, o others, s *schedule) {
	scheduled := slices.Concat(s.Waves...)
	isPutBack := func(l actions.Left) bool {
		return b.Repool != "" && !l.Drained && slices.Contains(scheduled, l.Target.Name)
	}
	if len(s.later) == 0 || !slices.ContainsFunc(o.left, isPutBack) {
		return
	}

	for name, hosts := range b.absent {
		b.absent[name] = slices.DeleteFunc(hosts, func(h string) bool {
			return slices.ContainsFunc(o.left, func(l actions.Left) bool { return l.Target.Name == h && isPutBack(l) })
		})
	}
	maps.DeleteFunc(b.absent, func(_ string, hosts []string) bool { return len(hosts) == 0 })

	o.left = slices.DeleteFunc(slices.Clone(o.left), isPutBack)
	rest := b.schedule(now, o, slices.Sorted(maps.Keys(s.later)), nil, nil, false)
	s.Waves = append(s.Waves, rest.Waves...)
	s.later = rest.later
}

// classify sets the members' flags.
func (b *builder) classify(now *picture) {
	for i, m := range b.Hosts {
		listedProxy := slices.ContainsFunc(now.Clusters, func(c *swift.Overview) bool { return slices.Contains(b.proxyHosts(c), m.Name) })
		inService := slices.ContainsFunc(now.Services, func(s deployed.Service) bool {
			return slices.Contains(livestate.HostsOf(b.env.Fleet, s.Service), m.Name)
		})

		m.Storage = slices.ContainsFunc(now.Clusters, func(c *swift.Overview) bool { return len(c.NodesOf(m.Name)) > 0 })
		m.Unknown = !m.Storage && !listedProxy && !inService
		m.UnlistedProxy = !listedProxy && b.facts[m.Name].RunsSwiftProxy()
		m.Balanced = m.UnlistedProxy || len(b.serversOf(now, m.Name))+len(b.proxiesOn(now, m.Name)) > 0
		b.Hosts[i], b.members[m.Name] = m, m
	}
}

// findDrains leaves out the servers of services, which their own proxies drain.
func (b *builder) findDrains(ctx context.Context, now *picture) {
	found, warnings := drains.Find(ctx, b.env, b.names())
	b.findings = append(b.findings, warnings...)

	b.Drains = drains.Servers{}
	for host, servers := range found {
		if len(b.serversOf(now, host)) > 0 {
			servers = slices.DeleteFunc(servers, func(s drains.Server) bool { return s.IsOfService(b.env.Fleet) })
		}
		if len(servers) > 0 {
			b.Drains[host] = servers
		}
	}
}

func (b *builder) describeDrains() {
	maps.DeleteFunc(b.Drains, func(host string, _ []drains.Server) bool { return !b.has(host) })
	b.findings = append(b.findings, b.Drains.Describe()...)
}

func (b *builder) checkChange(ctx context.Context) error {
	if b.Change == "" {
		return nil
	}
	store, err := b.Changes.Store(b.Change)
	if err != nil {
		return &actions.ArgumentError{Err: err}
	}
	why := reasons{}
	for _, name := range b.names() {
		if !slices.ContainsFunc(store.Hosts, func(h fleet.Host) bool { return h.Name == name }) {
			why[name] = "it is not among the hosts of change " + b.Change
		}
	}
	b.leaveOut(why)
	if text := b.Changes.Unverified(ctx, b.Change); text != "" {
		return fmt.Errorf("%w: %s", actions.ErrBlocked, text)
	}
	return nil
}

// unfit reads the hosts, and returns those that do not answer or that the run itself needs.
func (b *builder) unfit(ctx context.Context) reasons {
	why, names := reasons{}, b.names()
	own, _ := bound.File("/proc/sys/kernel/random/boot_id", 1<<10) // only Linux has it
	facts, errs := b.factsOf(ctx, names)
	b.learnAddresses()

	for i, h := range names {
		switch b.facts[h] = facts[i]; {
		case errs[i] != nil:
			why[h] = errs[i].Error()
			continue
		case facts[i].BootID == strings.TrimSpace(string(own)), b.hostAt(b.env.Actor.Host) == h:
			why[h] = "Ringside runs there"
		}
		jumps, _ := b.shells[h].Jumps(ctx) // the login has just used the same settings
		for _, name := range jumps {
			if via := b.hostAt(name); via != "" && via != h {
				why[via] = "it is a jump host"
			}
		}
	}
	if team := b.env.Fleet.Team; team != nil {
		if u, err := url.Parse(team.Database); err == nil {
			for address := range strings.SplitSeq(u.Host+","+u.Query().Get("host"), ",") {
				why[b.hostAt(address)] = "it has the team's database"
			}
		}
	}
	return why
}

// offerRules returns the weaker rules that would let more hosts go down, or "".
func (b *builder) offerRules(s schedule) (text string, rules []advice.Option) {
	stuck := func(s waves.Schedule) int {
		hosts := map[string]bool{}
		for _, x := range s.Blocked {
			if x.Cause == waves.ByRing && x.Always {
				hosts[x.Host] = true
			}
		}
		return len(hosts)
	}
	var offers []string
	for _, rule := range waves.Rules[slices.Index(waves.Rules, b.Rule)+1:] {
		if in := s.input; stuck(s.Schedule) > 0 {
			in.Rule = rule
			if other := waves.Plan(in); stuck(other) < stuck(s.Schedule) && len(other.Waves) > 0 {
				option := advice.Flag("rule").To(string(rule))
				rules = append(rules, option)
				offers = append(offers, fmt.Sprintf("%s (%s, %s)", option, rule, human.Count(len(other.Waves), "wave")))
			}
		}
	}
	if offers == nil {
		return "", nil
	}
	return fmt.Sprintf("no schedule keeps %q for all hosts; try %s", b.Rule, strings.Join(offers, " or ")), rules
}

// assumedBoot is the time for which the estimate takes a host to be away.
const assumedBoot = 5 * time.Minute

// describe says what limits the waves, and how long they take.
func (b *builder) describe(now *picture, s schedule) {
	if len(s.Waves) == 0 {
		return
	}
	count := human.Count(len(s.Waves), "wave")
	if len(s.later) > 0 {
		count += " before the pause"
	}
	if len(now.Clusters) > 0 {
		count += ", " + b.Rule.String()
	}
	takesAllOfSeveral := len(s.later) == 0 && len(s.Blocked) == 0 && len(slices.Concat(s.Waves...)) > 1
	if takesAllOfSeveral || len(s.Waves) > 1 { // or it would say that all hosts can reboot together
		count += ": " + s.Limit.String()
	}
	b.say("waves", actions.Note, "", "%s; planned again before each wave", count)
	for _, ring := range slices.Sorted(maps.Keys(s.Handoffs)) {
		b.say("handoffs", actions.Warn, ring, "writes to %s rely on handoffs: one host holds too many of their primary replicas", human.Count(s.Handoffs[ring], "partition"))
	}
	var total time.Duration
	for _, wave := range s.Waves {
		var settle time.Duration
		for _, c := range now.Clusters {
			if !slices.ContainsFunc(wave, func(h string) bool { return len(c.NodesOf(h)) > 0 }) {
				continue
			}
			settle = max(settle, b.Suppression)
			for _, v := range c.Replication {
				if !b.NoPass { // the pass that is under way does not count, and is half done on average
					settle = max(settle, b.Suppression+v.Longest*3/2)
				}
			}
		}
		total += assumedBoot + settle
	}
	text := fmt.Sprintf("takes about %s, if each host is down for %s", human.Span(total.Round(time.Minute)), human.Span(assumedBoot))
	if b.Hours != (hours{}) {
		text += "; waves start only in the hours " + b.Hours.String()
	}
	b.say("time", actions.Note, "", "%s", text)
}

func (b *builder) checkSwift(now *picture) {
	for _, l := range impact.HostLoss(b.env.Fleet, now.State, b.names(), now.ended) {
		switch l.ID {
		case "partitions/undrained":
			level := actions.Block
			if now.describeRebalances() == "" && l.Level != "block" { // what is left there is no replica that a primary waits for
				level = actions.Note
			}
			b.findings = append(b.findings, findingOf(l, level))
		case "partitions/unmatched": // the rings do not say what these hosts hold
			b.findings = append(b.findings, findingOf(l, actions.Block))
		case "partitions/quarantined", "containers/unmatched":
			b.findings = append(b.findings, findingOf(l, actions.Warn))
		case "partitions/unsettled", "partitions/sampled", "partitions/unchecked":
			b.findings = append(b.findings, findingOf(l, actions.Note))
		}
	}

	isProxy := func(m member) bool { return m.UnlistedProxy || len(b.proxiesOn(now, m.Name)) > 0 }
	allProxiesPlaced := slices.ContainsFunc(now.Clusters, func(c *swift.Overview) bool { return len(c.Proxies) > 0 }) &&
		!slices.ContainsFunc(now.Clusters, func(c *swift.Overview) bool { return len(b.proxyHosts(c)) < len(c.Proxies) })
	if b.DisablePath != "" && !slices.ContainsFunc(b.Hosts, isProxy) && !allProxiesPlaced {
		b.say("no-proxy", actions.Block, "", `--disable-path applies to none of these hosts; list each proxy's own address under "proxy:", or leave the flag out`)
	}

	for _, m := range b.Hosts {
		if b.DisablePath != "" && m.UnlistedProxy {
			b.say("unlisted-proxy", actions.Note, m.Name, `Ringside cannot check that --disable-path works on its Swift proxy: "proxy:" lacks its address`)
			b.findings[len(b.findings)-1].NoMeans = true
		}
		if b.Depool == "" && isProxy(m) && clearedAtBoot.MatchString(b.DisablePath) {
			b.say("disable-path", actions.Note, m.Name, "its Swift proxy may get requests before it is checked: a boot can remove %s; move disable_path to /etc/swift", b.DisablePath)
			b.findings[len(b.findings)-1].Leads = true
		}
		if b.DisablePath == "" && b.Depool == "" && isProxy(m) {
			b.say("swift-proxy", actions.Warn, m.Name, "requests may fail: it is a Swift proxy, and stays in its load balancer without %s", advice.Flag("disable-path"))
		}
		if b.NoPass && m.Storage {
			b.say("no-pass", actions.Warn, m.Name, "users may read stale objects: the next wave does not wait for a replication pass")
		}
	}
}

var clearedAtBoot = lazyregexp.New(`^/(?:run|var/run|var/lock|dev/shm|tmp)/`)

func (b *builder) checkServices(ctx context.Context, now *picture) {
	for i := range now.Services {
		s := &now.Services[i]
		for k, t := range s.Traffic {
			if b.has(t.SSH) && b.Depool == "" {
				b.say("balancer", actions.Warn, t.SSH, "requests may fail: it runs proxy %s of service %s, and Ringside cannot move users to the other proxies", t.Name, s.Name)
			}
			if s.Live == "" || s.Proxies[k].View == nil {
				continue
			}
			var addresses []string
			for _, e := range s.Colour(s.Live).Serving() {
				switch host := b.placeOf(e); {
				case !b.has(host), t.HAProxy == nil && b.Depool != "":
				case t.HAProxy == nil:
					b.say("undrained", actions.Warn, host, "requests to service %s may fail: Ringside can take a server out of HAProxy only, not out of %s", s.Name, t.Name)
				case b.serversAt(s, s.Proxies[k].View, s.Live, e) == nil:
					b.say("server-unknown", actions.Block, host, "requests to service %s would fail: no server in proxy %s is known to be engine %s; add the server's address to the host's ip:", s.Name, t.Name, e)
				default:
					for _, x := range b.serversAt(s, s.Proxies[k].View, s.Live, e) {
						addresses = append(addresses, x.Address)
					}
				}
			}
			b.checkBackends(ctx, b.Proxies(s.Name)[k], addresses)
		}
	}
}

// checkBackends warns of servers that a proxy also uses outside the service's colours.
func (b *builder) checkBackends(ctx context.Context, p *traffic.Proxy, addresses []string) {
	if addresses == nil {
		return
	}
	ctx, cancel := bound.Silence(ctx, readLimit)
	defer cancel()
	switch others, err := p.Others(ctx, addresses); {
	case err != nil:
		b.say("backends-unread", actions.Warn, p.Spec().Name, "requests may fail: its other backends are unknown: %s", fleet.Reason(err))
	case others != nil && !b.drainsThrough(p.Spec().SSH):
		b.say("backends", actions.Warn, p.Spec().Name, "requests may fail: the same servers are in %s, which Ringside does not drain", human.Few(others, 3))
	}
}

func (b *builder) drainsThrough(front string) bool {
	h, _ := b.env.Fleet.Host(front)
	return h.Drain
}

// checkBoot warns of what a boot starts, and of what it does not.
func (b *builder) checkBoot(ctx context.Context, now *picture) {
	holds, _ := b.env.Ledger.Holds(ctx) // others has reported a failure
	held := alerts.UnitsHeldSince(holds, b.env.Now())
	for _, m := range b.Hosts {
		if f := b.facts[m.Name]; b.Change+b.Command == "" && !b.ByHand && !slices.Contains([]string{"", anyKernel, f.Kernel, f.Installed}, b.Kernel) {
			b.say("kernel", actions.Warn, m.Name, "may fail its check after the reboot: kernel %s is neither the running kernel nor the newest installed one", b.Kernel)
		}
		b.findings = append(b.findings, impact.DescribeDaemons(m.Name, b.facts[m.Name])...)
		b.findings = append(b.findings, impact.JudgeEngineAtBoot(m.Name, b.facts[m.Name], actions.Warn)...)
		for _, unit := range slices.Sorted(maps.Keys(held)) {
			name, isHere := strings.CutPrefix(unit, m.Name+"/")
			if isHere && !slices.ContainsFunc(b.facts[m.Name].AllUnits(), func(u survey.Unit) bool { return u.Name == name && u.Life() != 0 }) {
				b.held = append(b.held, actions.NewFinding("hold/boot", actions.Warn, unit, "is on hold and stopped, but will start at boot unless it is disabled"))
			}
		}
		if lost := b.containersLeftDown(now, m.Name); lost != nil {
			b.say("containers", actions.Warn, m.Name, "%s may stay stopped after the boot, because no restart policy starts it: %s", human.Count(len(lost), "container"), human.Few(lost, 3))
		}
	}
}

// containersLeftDown names those that a boot does not start, whether or not their engine is configured.
func (b *builder) containersLeftDown(now *picture, host string) (names []string) {
	for _, e := range enginesOn(b.env.Fleet, host) {
		list, _ := now.containers(e)
		for _, c := range list {
			isJob := (c.Fleeting && len(c.Ports) == 0) || c.Labels["com.docker.compose.oneoff"] == "True"
			if c.State == docker.Running && !returns(c.Policy) && !isJob {
				names = append(names, c.Name)
			}
		}
	}
	for _, c := range b.facts[host].Containers.Items {
		if c.Lasts() && !returns(c.Policy) && !isSupervised(c, b.facts[host], b.env.Now()) {
			names = append(names, c.Name)
		}
	}

	slices.Sort(names)
	return slices.Compact(names)
}

func findingOf(l impact.Loss, level actions.Level) actions.Finding {
	f := actions.NewFinding(l.ID, level, l.Subject, l.Text)
	f.Advice = l.Advice
	return f
}
