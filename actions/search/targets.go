package search

import (
	"cmp"
	"context"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	"ringside/actions"
	"ringside/actions/planning/livestate"
	"ringside/actions/reading/deployed"
	"ringside/backends/base/bound"
	"ringside/backends/base/human"
	"ringside/backends/base/safe"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/logs"
)

// choice is what the targets of a search mean.
type choice struct {
	isWholeFleet bool

	hosts      map[string]bool // with all that they have
	named      map[string]bool // those among them whose BMCs are searched too
	units      map[string][]fleet.Unit
	containers map[string][]containerTest // by engine
	subjects   []string                   // of the timeline
}

type containerTest func(*docker.Container) bool

func anyContainer(*docker.Container) bool { return true }

// chooser resolves targets. A name means everything that has it.
type chooser struct {
	Searcher
	choice
	found *logs.Results

	listed []*docker.Container // of all engines, once a name needs them
	unread []string            // the engines that have not listed theirs
	isRead bool
}

func (s Searcher) choose(ctx context.Context, targets []string, found *logs.Results) (choice, error) {
	c := &chooser{Searcher: s, found: found}
	c.choice = choice{
		isWholeFleet: len(targets) == 0,
		hosts:        map[string]bool{},
		named:        map[string]bool{},
		units:        map[string][]fleet.Unit{},
		containers:   map[string][]containerTest{},
	}
	if c.isWholeFleet {
		c.addHosts(func(fleet.Host) bool { return true })
		for _, e := range s.Fleet.Engines {
			c.addContainers(e.Name, anyContainer)
		}
	}

	// "!web3" applies to the hosts of all other targets.
	narrowing := slices.DeleteFunc(slices.Clone(targets), func(target string) bool { return !strings.HasPrefix(target, "!") })
	for _, target := range targets {
		isAlone := len(narrowing) == len(targets)
		if slices.Contains(narrowing, target) && !isAlone {
			continue
		}
		if !c.addConfigured(ctx, target, narrowing) && !c.addRunning(ctx, target) && !c.addUnlistedUnit(target) {
			return c.choice, c.describeUnknown(target)
		}
	}
	return c.choice, nil
}

func (c *chooser) describeUnknown(target string) error {
	err := fmt.Errorf("%s: %w; a target is a host, a range, rack:NAME, HOST/UNIT, an engine, a container, a project, a service or a Swift cluster", target, ErrUnknownTarget)
	if c.unread != nil {
		return fmt.Errorf("%s was not found, and the containers of %s cannot be listed", target, human.Few(c.unread, 3))
	}
	return err
}

// nameFor returns what a target calls things of one kind: "web" for "web" and for "service:web", and otherwise "".
func nameFor(kind, target string) string {
	if prefix, name, hasKind := strings.Cut(target, ":"); hasKind {
		if prefix != kind {
			return ""
		}
		return name
	}
	return target
}

// addConfigured adds what the configuration calls so, and reports whether there is any.
func (c *chooser) addConfigured(ctx context.Context, target string, narrowing []string) bool {
	f := c.Fleet
	before := len(c.subjects)

	if e, isKnown := f.Engine(nameFor(fleet.KindEngine, target)); isKnown {
		c.addContainers(e.Name, anyContainer)
		c.addSubject(fleet.KindEngine, e.Name)
	}
	if s, isKnown := f.Service(nameFor(fleet.KindService, target)); isKnown {
		c.addService(s)
	}
	if cluster, isKnown := f.Cluster(cmp.Or(nameFor(fleet.KindCluster, target), nameFor("swift", target))); isKnown {
		c.addCluster(ctx, cluster)
	}

	rack := nameFor(fleet.KindRack, target)
	hosts := c.selectHosts(strings.TrimPrefix(target, "host:"), narrowing)
	allowed := c.selectHosts("*", narrowing)
	c.addHosts(func(h fleet.Host) bool { return hosts[h.Name] || (rack != "" && h.Rack == rack && allowed[h.Name]) })
	for _, h := range f.Hosts {
		c.named[h.Name] = c.named[h.Name] || (hosts[h.Name] && !strings.Contains(strings.TrimPrefix(target, "host:"), ":"))
	}

	c.addUnits(nameFor(fleet.KindUnit, target))
	if name, isUnit := strings.CutPrefix(target, fleet.KindUnit+":"); isUnit && len(c.subjects) == before {
		c.addUnits(name + ".service")
	}
	return len(c.subjects) > before
}

func (c *chooser) selectHosts(pattern string, narrowing []string) map[string]bool {
	chosen := map[string]bool{}
	selection, err := c.Fleet.Select(append([]string{pattern}, narrowing...)...)
	for _, h := range c.Fleet.Hosts {
		if err == nil && selection.Has(h) {
			chosen[h.Name] = true
		}
	}
	return chosen
}

func (c *chooser) addSubject(kind, name string) { c.subjects = append(c.subjects, kind+":"+name) }

func (c *chooser) addContainers(engine string, test containerTest) {
	c.containers[engine] = append(c.containers[engine], test)
}

func (c *chooser) addHosts(isChosen func(fleet.Host) bool) {
	for _, h := range c.Fleet.Hosts {
		if isChosen(h) {
			c.hosts[h.Name] = true
			c.addSubject(fleet.KindHost, h.Name)
		}
	}
	for _, e := range c.Fleet.Engines {
		if c.hosts[e.Host] {
			c.addContainers(e.Name, anyContainer)
		}
	}
}

// addService takes every release, since the one that has logged an error may be stopped by now.
func (c *chooser) addService(s fleet.Service) {
	project := cmp.Or(s.Compose.Project, s.Name)
	for _, engine := range s.Engines {
		c.addContainers(engine, func(x *docker.Container) bool { return x.Labels[fleet.LabelService] == s.Name || x.Project == project })
	}
	c.addSubject(fleet.KindService, s.Name)
}

func (c *chooser) addCluster(ctx context.Context, spec fleet.Cluster) {
	c.addSubject(fleet.KindCluster, spec.Name)

	var addresses []string
	for _, proxy := range spec.Proxies {
		if u, err := url.Parse(proxy); err == nil {
			addresses = append(addresses, u.Hostname())
		}
	}
	nodes, err := c.listNodes(ctx, spec.Name)
	if err != nil {
		c.found.NoteGap(spec.Name, "not all of its rings can be read, so nodes may be missing: %s", fleet.Reason(err))
	}

	hostAt, members := c.Fleet.Addresses(), map[string]bool{}
	for _, address := range append(addresses, nodes...) {
		if host := hostAt[strings.ToLower(address)]; host != "" {
			members[host] = true
		} else {
			c.found.NoteGap(address, `no host has that address of %s; add it to a host's "ip" list`, spec.Name)
		}
	}
	c.addHosts(func(h fleet.Host) bool { return members[h.Name] })
}

// listNodes returns, beside an error, the nodes of the rings that it could read.
func (c *chooser) listNodes(ctx context.Context, name string) (addresses []string, _ error) {
	ctx, cancel := bound.Silence(ctx, livestate.ReadLimit)
	defer cancel()

	cluster, _ := c.Swift.Cluster(name)
	rings, err := cluster.ReadRings(ctx)
	if rings == nil {
		return nil, err
	}
	for _, r := range rings.Rings {
		for _, d := range r.Devices() {
			if d != nil {
				addresses = append(addresses, d.IP)
			}
		}
	}
	slices.Sort(addresses)
	return slices.Compact(addresses), err
}

// addUnits takes HOSTS/UNIT, or the name of a unit that the configuration lists. Where a host has the name of
// an engine, ".service" tells an unlisted unit from a container.
func (c *chooser) addUnits(target string) {
	listed := c.Fleet.UnitsByHost()
	pattern, name, hasHosts := strings.Cut(target, "/")
	if !hasHosts {
		name = target
	}
	_, mayBeContainer := c.Fleet.Engine(pattern)
	hosts := c.selectHosts(pattern, nil)

	for _, h := range c.Fleet.Hosts {
		isListed := slices.ContainsFunc(listed[h.Name], func(u fleet.Unit) bool { return u.Is(name) })
		isUnit := isListed || (hasHosts && (!mayBeContainer || strings.HasSuffix(name, ".service")))
		if name != "" && isUnit && (!hasHosts || hosts[h.Name]) {
			unit := fleet.UnitNamed(listed[h.Name], name)
			c.units[h.Name] = append(c.units[h.Name], unit)
			c.addSubject(fleet.KindUnit, h.Name+"/"+unit.Name)
		}
	}
}

// addRunning adds the containers and projects of that name, on any engine or as ENGINE/NAME.
func (c *chooser) addRunning(ctx context.Context, target string) (isFound bool) {
	container, project := nameFor(fleet.KindContainer, target), nameFor("project", target)
	isCalled := func(x *docker.Container) bool {
		for _, prefix := range []string{"", x.Engine + "/"} {
			name, hasPrefix := strings.CutPrefix(container, prefix)
			isContainer := hasPrefix && name != "" && (x.Is(name) || x.Service == name || deployed.IsCalled(c.Fleet, x, name))
			if isContainer || (x.Project != "" && project == prefix+x.Project) {
				return true
			}
		}
		return false
	}

	c.listAll(ctx)
	for _, x := range c.listed {
		if isCalled(x) {
			isFound = true
			c.addContainers(x.Engine, isCalled)
			c.addSubject(fleet.KindContainer, x.Engine+"/"+x.Name)
		}
	}
	return isFound
}

// addUnlistedUnit takes HOST/NAME for a unit, once that host's engine has said that it has no such container. Whether
// the unit exists, the host says when it is searched.
func (c *chooser) addUnlistedUnit(target string) (isAdded bool) {
	host, name, _ := strings.Cut(target, "/")
	if _, hasLogin := c.SSH.Host(host); !hasLogin || name == "" || slices.Contains(c.unread, host) {
		return false
	}
	c.addUnits(target + ".service")
	return true
}

func (c *chooser) listAll(ctx context.Context) {
	if c.isRead {
		return
	}
	c.isRead = true

	engines := c.Fleet.Engines
	lists, errs := make([][]*docker.Container, len(engines)), make([]error, len(engines))
	safe.Each("list containers", engines, actions.DefaultParallel, func(i int, e fleet.Engine) {
		lists[i], errs[i] = c.listContainers(ctx, e.Name)
	})
	for i, e := range engines {
		c.listed = append(c.listed, lists[i]...)
		if errs[i] != nil {
			c.unread = append(c.unread, e.Name)
			c.found.NoteGap(nameEngine(e.Name), "%s", fleet.Reason(errs[i]))
		}
	}
}

// listLimit is how long an engine may be silent.
const listLimit = 10 * time.Second

func (s Searcher) listContainers(ctx context.Context, engine string) ([]*docker.Container, error) {
	ctx, cancel := bound.Silence(ctx, listLimit)
	defer cancel()
	e, _ := s.Docker.Engine(engine)
	return e.Brief(ctx)
}

func nameEngine(name string) string { return "containers of " + name }

// NameTargets returns the targets of a search for what a page has selected, as far as that has logs.
func (s Searcher) NameTargets(selection []fleet.Target) (names []string) {
	for _, t := range selection {
		switch t.Kind {
		case fleet.KindContainer, fleet.KindUnit, fleet.KindEngine, fleet.KindService, fleet.KindCluster, fleet.KindSite, fleet.KindRack:
			names = append(names, t.Kind+":"+t.String())
		case fleet.KindProxy:
			names = append(names, fleet.KindService+":"+t.Scope)
		default:
			name, _, _ := strings.Cut(t.Name, "/") // of a node, or of its disk
			if host := cmp.Or(s.Fleet.HostOf(t), s.Fleet.Addresses()[strings.ToLower(name)]); host != "" {
				names = append(names, fleet.KindHost+":"+host)
			}
		}
	}
	return slices.Compact(names)
}
