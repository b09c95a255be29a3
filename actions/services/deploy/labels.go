package deploy

import (
	"cmp"
	"context"
	"regexp"
	"slices"
	"strings"

	"ringside/actions"
	"ringside/actions/reading/deployed"
	"ringside/actions/services"
	"ringside/backends/base/bound"
	"ringside/backends/base/sanitize"
	"ringside/backends/docker"
	"ringside/backends/docker/compose"
	"ringside/backends/fleet"
	"ringside/backends/traffic"
	"ringside/backends/traffic/dynamic"
)

// LabelCheck finds what a Compose file's labels ask of a proxy, and Ringside's router does not do.
type LabelCheck struct {
	World      services.World
	Service    fleet.Service
	Containers []*docker.Container // all on its engines
	IsLive     bool                // users already have a release by Ringside
}

// Judge reports whether every guard in the labels is known to be kept.
func (ck LabelCheck) Judge(ctx context.Context, t *services.Findings) (keepsGuards bool) {
	s := ck.Service
	if s.Headless() || s.Traffic == nil {
		return false
	}
	ctx, cancel := bound.Silence(ctx, askLimit)
	defer cancel()

	vars := services.ComposeVars(s, s.Engines[0], fleet.Blue, s.Ports.On(s.Engines[0]), anyTag, services.AnyDigest)
	outline, err := compose.ReadOutlineOf(ctx, s.Compose, vars)
	if err != nil {
		return false // the caller reports a file that cannot be read
	}

	written := dynamic.Project{Web: s.Compose.Service, Names: s.Routing.Names, Labels: outline.ListLabels(), Others: deployed.LabelsByName(ck.Containers)}
	running := written
	running.Labels = nil
	if !ck.IsLive { // the server's Compose file may have a guard that this one lacks
		running.Labels = deployed.LabelsByPart(ck.Containers, cmp.Or(s.Compose.Project, outline.Project))
	}
	if !written.Labels.MayGuard() && !running.Labels.MayGuard() {
		return false
	}

	if !ck.IsLive && !mayReadLabels(s, ck.Containers) {
		if text := written.DescribeIgnored(ck.listHosts()); text != "" {
			t.Lead("proxy/labels-ignored", s.Name, "%s", sanitize.Line(text))
		}
	}

	keepsGuards = true
	for _, proxy := range ck.World.Proxies(s.Name) {
		now, access := ck.previewAccess(ctx, proxy)
		lost := access.FindLostGuards(written)
		if lost == nil {
			lost = access.FindLostGuards(running)
		}
		if lost != nil {
			keepsGuards = false
			isAlreadyLost := ck.IsLive && (now == access || len(now.FindNewlyLost(written, lost)) == 0)
			ck.reportLoss(t, proxy, access, lost, isAlreadyLost)
		}
	}
	return keepsGuards
}

func (ck LabelCheck) listHosts() []string {
	hosts := ck.Service.FurtherHosts()
	for _, proxy := range ck.World.Proxies(ck.Service.Name) {
		hosts = append(hosts, proxy.Domain())
	}
	return hosts
}

// previewAccess returns whom a proxy lets in now, and after the deploy. They are one value if the deploy
// cannot change that. What cannot be read keeps no guard.
func (ck LabelCheck) previewAccess(ctx context.Context, proxy *traffic.Proxy) (now, planned *dynamic.Access) {
	if proxy.Spec().Traefik == nil {
		now = dynamic.Site{Name: ck.Service.Name, Domain: proxy.Domain()}.ReadAccess(nil)
		return now, now
	}

	site := proxy.Site()
	dir, err := proxy.ReadDirectory(ctx)
	now = proxy.ReadAccess(ctx, dir)
	if err != nil || !proxy.OwnsFile() {
		return now, now
	}

	// PlanRouting reports these errors.
	before := dir
	dir = proxy.PresumeFile(dir)
	local, _ := readLocalFile(proxy)
	if shipment, err := site.Ship(dir, local); err == nil {
		dir = dir.With(dynamic.Directory{site.ShippedFile(): shipment.Text})
	}
	change, _ := site.ApplySettings(dir, dynamic.Settings{Routing: ck.Service.Routing, Next: ck.Service.Routes})
	dir = dir.With(change.Files)
	change, _ = site.ApplyRoutes(dir, ck.Service.Routes)
	dir = dir.With(change.Files)

	keepsShipped := before[site.File] != "" && before[site.ShippedFile()] == dir[site.ShippedFile()]
	if keepsShipped { // so a router that is disabled stays so
		return now, proxy.ReadAccess(ctx, dir)
	}
	return now, site.ReadAccess(dir)
}

func (ck LabelCheck) reportLoss(t *services.Findings, proxy *traffic.Proxy, access *dynamic.Access, lost []dynamic.LostGuard, isAlreadyLost bool) {
	subject := ck.Service.Name + "/" + proxy.Spec().Name
	if !access.IsKnown() {
		if !ck.IsLive {
			t.Unseen("proxy/label-guard", actions.Block, subject, "may be open to everyone: Ringside cannot tell whether the proxy has %s; set that up in the proxy, and then override this, or remove the label",
				sanitize.Line(dynamic.DescribeLoss(lost)))
		}
		return
	}

	lines := access.AdviseRouters(lost)
	if proxy.OwnsFile() {
		lines = access.AdviseShipping(lost)
	}
	cause := sanitize.Line("its router lacks " + dynamic.DescribeLoss(lost) + "; to keep that, " + lines)
	if isAlreadyLost { // it is a problem, and a deploy makes it no worse
		t.Lead("proxy/label-guard", subject, "may be open to everyone: %s", cause)
		(*t)[len(*t)-1].Unchecked = !slices.ContainsFunc(lost, dynamic.LostGuard.IsCertain)
	} else {
		t.Add("proxy/label-guard", actions.Block, subject, "would be open to everyone: %s", cause)
	}
}

var discoveringProxy = regexp.MustCompile(`(^|/)(traefik|caddy-docker-proxy|nginx-proxy|docker-gen)$`)

// mayReadLabels reports whether a proxy may discover containers: one of the service's, or one beside it.
func mayReadLabels(s fleet.Service, containers []*docker.Container) bool {
	isUsersTraefik := func(t fleet.Traffic) bool { return t.Traefik != nil && !t.Traefik.Create }
	discovers := func(c *docker.Container) bool {
		readsOnlyFiles := c.Labels[traffic.LabelRoutes] != "" && !strings.Contains(strings.ToLower(c.Command), "--providers.docker")
		return c.State == docker.Running && discoveringProxy.MatchString(c.Image) && !readsOnlyFiles
	}
	return slices.ContainsFunc(s.Traffic, isUsersTraefik) || slices.ContainsFunc(containers, discovers)
}

// listContainers returns those of all engines.
func (all tenants) listContainers() (containers []*docker.Container) {
	for _, on := range all {
		containers = append(containers, on.Containers...)
	}
	return containers
}

// checkLabels reports whether every guard in the labels is known to be kept.
func checkLabels(ctx context.Context, f *facts) (keepsGuards bool, findings services.Findings) {
	check := LabelCheck{World: f.World, Service: f.service, Containers: f.tenants.listContainers(), IsLive: hasOwnRelease(f.state) && len(f.adoptions) == 0}
	keepsGuards = check.Judge(ctx, &findings)
	return keepsGuards, findings
}

// CheckGuards returns the findings of the next deploy about guards in labels.
func CheckGuards(ctx context.Context, w services.World, st deployed.Service) (findings services.Findings) {
	check := LabelCheck{World: w, Service: st.Service, Containers: readTenants(ctx, w, st.Service).listContainers(), IsLive: hasOwnRelease(st)}
	check.Judge(ctx, &findings)
	return slices.DeleteFunc(findings, func(f actions.Finding) bool { return f.ID() != "proxy/label-guard" })
}

// hasOwnRelease reports whether users have containers that Ringside has started.
func hasOwnRelease(st deployed.Service) bool {
	return slices.ContainsFunc(st.Colour(st.Live).Engines, func(at deployed.EngineColour) bool {
		return at.Lead() != nil && at.Lead().Labels[fleet.LabelService] != ""
	})
}
