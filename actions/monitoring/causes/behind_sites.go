package causes

import (
	"cmp"
	"path"
	"slices"
	"strings"
	"sync"

	"ringside/actions/monitoring/rules/endpointrules"
	"ringside/actions/problem"
	"ringside/actions/reading/deployed"
	"ringside/backends/docker"
	"ringside/backends/docker/sharing"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
	"ringside/backends/ssh/survey"
	"ringside/backends/traffic"
	"ringside/backends/webserver"
)

// listOwnHosts returns the hosts at a failing site's addresses, and those of its service.
func listOwnHosts(f *fleet.Fleet, site problem.Problem) []string {
	service, _ := f.Service(site.Service)
	hosts := slices.Concat(site.Probe.Hosts, endpointrules.HostsOf(f, service))
	return slices.DeleteFunc(hosts, func(name string) bool { return name == "" })
}

// listHostsBehind returns a failing site's own hosts and, if it accepts connections, the servers of their HAProxy.
// Of several pools, nothing says which is the site's, so none counts.
func listHostsBehind(w deployed.Picture, site problem.Problem) []string {
	own := listOwnHosts(w.Fleet, site)
	if !site.Probe.Connects {
		return own
	}

	hosts := slices.Clone(own)
	hostAt := sync.OnceValue(w.Fleet.Addresses)
	for _, balancer := range own {
		if facts, _ := survey.Latest(w.State, balancer); facts != nil && isOnePool(facts.Pools) {
			for _, server := range facts.Pools {
				hosts = append(hosts, cmp.Or(hostAt()[server.Address], balancer))
			}
		}
	}
	return hosts
}

func isOnePool(servers []survey.PoolServer) bool {
	return !slices.ContainsFunc(servers, func(s survey.PoolServer) bool { return s.Pool != servers[0].Pool })
}

// adviseLogs returns the command for the logs of what answers for a failing site: its service, or the Compose
// project that publishes its port. It is nil if neither is known, or if the site's advice is not about its server.
func adviseLogs(w deployed.Picture, site problem.Problem) *advice.Advice {
	if !site.Probe.ServesErrors || site.Advice != nil {
		return nil
	}
	if site.Service != "" {
		return advice.Command("services logs", site.Service)
	}

	if c := findPublisher(w, site); c != nil && c.Project != "" {
		return advice.Command("projects logs", c.Engine+"/"+c.Project)
	} else if c != nil {
		return advice.Command("containers logs", c.Target().String())
	}
	return nil
}

// findPublisher returns the container that publishes a site's port, or nil.
func findPublisher(w deployed.Picture, site problem.Problem) *docker.Container {
	isSitesPort := func(p docker.Port) bool { return p.Public == site.Probe.Port && !p.IP.IsLoopback() }
	for _, host := range listOwnHosts(w.Fleet, site) {
		if c := findContainerOn(w, host, func(c *docker.Container) bool { return slices.ContainsFunc(c.Ports, isSitesPort) }); c != nil {
			return c
		}
	}
	return nil
}

// findContainerOn returns the first container on a host's engines that matches, or nil.
func findContainerOn(w deployed.Picture, host string, matches func(*docker.Container) bool) *docker.Container {
	for _, e := range w.Fleet.Engines {
		facts, _ := docker.Latest(w.State, e.Name)
		if facts == nil || w.Fleet.HostOf(e.Target()) != host {
			continue
		}
		if i := slices.IndexFunc(facts.Containers, matches); i >= 0 {
			return facts.Containers[i]
		}
	}
	return nil
}

// lacksPublishedPort reports whether a suspect is a container without a published port, so that no other host can use it.
func lacksPublishedPort(w deployed.Picture, s suspect) bool {
	c := findContainer(w, s.Subject)
	return c != nil && len(c.Ports) == 0 && len(c.HostPorts) == 0
}

// siteParts are the containers that are known to serve a site.
type siteParts struct {
	containers     []*docker.Container
	hasApplication bool // and not only a proxy, whose routes may lead anywhere

	dataDirs []string // of their engines
}

// findParts returns the containers of a site's service, those with its port or its name, their projects, and all that they need.
func findParts(w deployed.Picture, site problem.Problem) (parts siteParts) {
	service := findService(w, site)
	var engines []string
	if service != nil {
		engines = slices.Clone(service.Engines)
	}
	hosts := listOwnHosts(w.Fleet, site)
	for _, e := range w.Fleet.Engines {
		if slices.Contains(hosts, w.Fleet.HostOf(e.Target())) && !slices.Contains(engines, e.Name) {
			engines = append(engines, e.Name)
		}
	}

	for _, engine := range engines {
		if facts, _ := docker.Latest(w.State, engine); facts != nil {
			parts.addFrom(facts, site, service)
		}
	}
	return parts
}

func (parts *siteParts) addFrom(facts *docker.Facts, site problem.Problem, service *deployed.Service) {
	engine := sharing.Of(facts)
	found := engine.Where(func(c *docker.Container) bool { return isApplicationOf(site, service, c) })
	parts.hasApplication = parts.hasApplication || found != nil
	entrances := engine.Where(func(c *docker.Container) bool { return isEntranceOf(site, service, c) })
	if !parts.hasApplication { // otherwise it is a proxy, whose other applications have nothing to do with this site
		found = slices.Clone(entrances)
	}

	found = addNeeded(facts, engine, found)
	parts.hasApplication = parts.hasApplication || slices.ContainsFunc(found, func(c *docker.Container) bool { return !sharing.RunsWebServer(c) })
	parts.containers = slices.Concat(parts.containers, found, entrances)
	parts.dataDirs = append(parts.dataDirs, facts.DataDirs...)
}

// isApplicationOf reports whether a container belongs to a site's service, or has its name in a label or variable.
func isApplicationOf(site problem.Problem, service *deployed.Service, c *docker.Container) bool {
	if service == nil {
		return slices.Contains(sharing.SitesOf(c), site.Probe.Name)
	}
	isInProject := c.Project != "" && c.Project == service.History.ComposeProject()
	return isInProject || c.Labels[fleet.LabelService] == service.Name
}

// isEntranceOf reports whether a site's requests arrive at a container.
func isEntranceOf(site problem.Problem, service *deployed.Service, c *docker.Container) bool {
	port := site.Probe.Port
	isPublished := slices.ContainsFunc(c.Ports, func(p docker.Port) bool { return p.Public == port })
	hasItsPort := port != 0 && (isPublished || slices.Contains(c.HostPorts, port))
	isHostsWebServer := slices.Contains(c.Networks, "host") && sharing.RunsWebServer(c)
	isAnothersProxy := service != nil && site.Probe.ServesErrors && c.State != docker.Running // the service's own has answered
	return hasItsPort || (isHostsWebServer && !isAnothersProxy) || (service != nil && isProxyOf(service, c))
}

// isBehind reports whether more than a time and a host relates a suspect to a site.
func (parts siteParts) isBehind(s suspect) bool {
	switch unit := s.unitName(); {
	case s.Subject.Kind == fleet.KindContainer:
		return slices.ContainsFunc(parts.containers, func(c *docker.Container) bool { return c.ID == s.Subject.ID })
	case unit != "":
		return carriesSites(unit) || (!parts.hasApplication && s.ID != "")
	case s.Component().Kind == problem.KindMount:
		return s.Severity == problem.Critical && (!parts.hasApplication || parts.mayUseDisk(s.Component().Name))
	}
	return true // its host, its engine or its service
}

// mayUseDisk reports whether a file system has data of a site's containers or their engine. The host's own
// programs, such as a proxy or a database, write below /var.
func (parts siteParts) mayUseDisk(mount string) bool {
	isWithin := func(path, dir string) bool { return strings.HasPrefix(path+"/", strings.TrimSuffix(dir, "/")+"/") }
	paths := append([]string{"/var"}, parts.dataDirs...)
	for _, c := range parts.containers {
		for _, s := range c.Storage {
			paths = append(paths, s.OnHost)
		}
	}
	return slices.ContainsFunc(paths, func(path string) bool { return path != "" && (isWithin(path, mount) || isWithin(mount, path)) })
}

// carriesSites reports whether a unit is a web server or a container engine.
func carriesSites(unit string) bool {
	return survey.IsEngineUnit(unit) || webserver.ProgramIn(strings.TrimSuffix(unit, ".service"), "") != ""
}

// isProxyOf recognises the Traefik that init has set up, by the directory of the service's file.
func isProxyOf(service *deployed.Service, c *docker.Container) bool {
	dir := c.Labels[traffic.LabelRoutes]
	readsItsFile := func(t fleet.Traffic) bool { return t.Traefik != nil && path.Dir(t.Traefik.File) == path.Clean(dir) }
	return dir != "" && slices.Contains(service.Engines, c.Engine) && slices.ContainsFunc(service.Traffic, readsItsFile)
}
