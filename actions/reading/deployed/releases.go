package deployed

import (
	"slices"

	"ringside/actions/reading/record"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
)

// findRecord finds the record of the colour's release.
func (p *EngineColour) findRecord(c fleet.Colour, h record.History) {
	p.History = h
	p.Record = h.KeptIn(c)
	if lead := p.LeadReplica(); lead != nil {
		p.Record = h.Release(lead.Release.Run)
	}
}

// findUnadopted finds the web container that the first deploy would adopt.
func (p *EngineColour) findUnadopted(s fleet.Service, colour fleet.Colour, has record.Holdings) {
	isColours := func(port docker.Port) bool { return int(port.Public) == s.Ports.On(p.Engine).Port(colour) }
	for _, c := range has.Composed {
		mayHavePort := slices.ContainsFunc(c.Ports, isColours) || slices.Contains(c.Networks, "host")
		if !p.Headless && c.Service == s.Compose.Service && mayHavePort {
			p.Unadopted = c
		}
	}
	p.mayHaveServed = slices.ContainsFunc(has.Halted, func(c *docker.Container) bool { return c.Service == s.Compose.Service && !c.IsOneOff() })
}

// ServedByCompose reports whether a project that is yet to be adopted serves the colour on every engine.
func (c *ColourState) ServedByCompose() bool {
	return !slices.ContainsFunc(c.Engines, func(p EngineColour) bool { return p.Unadopted == nil || p.Unadopted.Health == docker.Unhealthy })
}

// Missing returns the recorded parts of the colour's release that have no container. A job needs none.
func (p EngineColour) Missing() (missing []record.Part) {
	if p.Record == nil || p.Behind || p.Err != nil {
		return nil
	}

	present := p.Web()
	for _, r := range p.Roles {
		present = append(present, r.Container)
	}
	return p.Record.Lacking(present)
}

// Recall makes Lead stand for the recorded release on the engines that have lost its containers.
func (c *ColourState) Recall() {
	for i, p := range c.Engines {
		leads := func(part record.Part) bool { return p.Headless || part.Role == "" }
		if p.Lead() != nil || !slices.ContainsFunc(p.Missing(), leads) {
			continue
		}

		r := p.Record
		labels := map[string]string{fleet.LabelRun: r.Run, fleet.LabelImage: r.Image, fleet.LabelBy: r.By}
		Recorded(*r).Label(func(name, value string) { labels[name] = value })
		if r.Contract {
			labels[fleet.LabelMigration] = fleet.MigrationContract
		}
		c.Engines[i].recalled = &docker.Container{Engine: p.Engine, Digest: r.Digest, Created: r.At, Labels: labels}
	}
}

// Record returns the newest record that the colour's engines have of their release, or a zero one.
func (c *ColourState) Record() (newest record.Release) {
	for _, p := range c.Engines {
		if p.Record != nil && p.Record.Run > newest.Run {
			newest = *p.Record
		}
	}
	return newest
}

func (c *ColourState) markBehind(proxies []ProxyState) {
	without := c.Record().Without
	for i, p := range c.Engines {
		mayUseIt := func(x ProxyState) bool {
			return x.View == nil || !slices.Contains(x.View.Side(c.Colour).Lacks, p.Engine)
		}
		cameLater := len(proxies) > 0 && !slices.ContainsFunc(proxies, mayUseIt)
		c.Engines[i].Behind = slices.Contains(without, p.Engine) || cameLater
	}
}

// MarkFailures notes in each colour the trial that its release has failed, according to History.
func (s *Service) MarkFailures() {
	for _, c := range []*ColourState{&s.Blue, &s.Green} {
		c.Failed = ""
		r, _ := c.Release()
		if failure := s.History.Failure(r.Run, r.Digest); failure != nil {
			c.Failed = failure.Trial
		}
	}
}

// LiveImage is what a deploy takes for the image that users are on.
const LiveImage = "@live"

// ComposeImage stands for the images that a service's Compose file names or builds.
const ComposeImage = "@compose"

// CatchUp recommends the deploy that brings the live release to all of a service's engines.
func CatchUp(s fleet.Service) *advice.Advice {
	return advice.Action("service.deploy", s.Target()).With("image", LiveImage).WithFlag("swap")
}

// LiveContainers returns the containers that users or work reach: those of the live release, and the
// web containers of a canary. If role is set, it returns only those of that name in the Compose file.
func (s *Service) LiveContainers(role string) (out []*docker.Container) {
	live := s.LiveWhereRead()
	for _, c := range []*ColourState{&s.Blue, &s.Green} {
		hasUsers := c.Colour == live || s.Share().To == c.Colour
		for _, p := range c.Engines {
			wantsWeb := role == "" || role == s.Compose.Service
			if hasUsers && !p.Behind && wantsWeb {
				out = append(out, p.Web()...)
				if p.Unadopted != nil {
					out = append(out, p.Unadopted)
				}
			}
			for _, r := range p.Current() {
				wanted := role == r.Called() || (role == "" && r.Kind().Lasts())
				if wanted && c.Colour == live {
					out = append(out, r.Container)
				}
			}
		}
	}
	return out
}

// ApplicationMembers returns the containers of the live release in place, other than its databases, its
// jobs and its own proxy.
func (s *Service) ApplicationMembers() (out []*docker.Container) {
	live := s.History.KeptIn(s.Live)
	if live == nil {
		return nil
	}

	for _, c := range s.Members {
		m := live.Layout.Member(c.Service)
		isApplication := m.Name != "" && !m.Database && !m.Job
		if isApplication && m.Name != s.OwnProxy.Part {
			out = append(out, c)
		}
	}
	return out
}
