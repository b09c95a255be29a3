package inplace

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"ringside/actions"
	"ringside/actions/reading/deployed"
	"ringside/actions/reading/record"
	"ringside/actions/services"
	"ringside/actions/services/deploy"
	"ringside/backends/base/bound"
	"ringside/backends/docker"
	"ringside/backends/docker/compose"
	"ringside/backends/fleet"
)

// A deploy of an earlier release stores a copy of it as a new release: its images, its Compose file and its
// shipped files. It reads none of those on this machine.

// findEarlier returns the release that the user has named in place of an image, or nil.
func (p *planner) findEarlier() (*record.Release, error) {
	asked := p.args["image"]
	if r := p.now.Release(asked); r != nil {
		return r, nil
	}

	var runs []string
	for _, r := range p.now.Releases {
		mayMeanTag := !strings.HasPrefix(r.Image, fleet.EngineOnly) && !deployed.HasTime(asked)
		if !mayMeanTag && deployed.Recorded(r).IsCalled(asked) {
			runs = append(runs, r.Run)
		}
	}
	if len(runs) > 1 {
		return nil, refuseArgument("several releases of %s are called %s; give one of their runs: %s", p.service.Name, asked, strings.Join(runs, ", "))
	}
	if runs == nil {
		return nil, nil
	}
	return p.now.Release(runs[0]), nil
}

// loadEarlier returns the definition of an earlier release, if the server can still run it.
func (p *planner) loadEarlier(ctx context.Context, r *record.Release) (*definition, error) {
	ctx, cancel := bound.Silence(ctx, askLimit)
	defer cancel()

	refuse := func(why string) error {
		return fmt.Errorf("cannot deploy %s again, and nothing was changed: %s; %s", deployed.Recorded(*r).Name(), why, deploy.AdviseBuildingAgain(*r))
	}
	if r.Layout == nil {
		return nil, refuse(deploy.WhyNotStored)
	}
	if directory := p.service.Compose.DirectoryOf(r.Project); directory != r.Layout.Directory {
		return nil, refuse(fmt.Sprintf("it ran in %s, and the project is now in %s", r.Layout.Directory, directory))
	}
	for _, m := range r.Layout.Members {
		if m.Frozen {
			return nil, fmt.Errorf("%w, with today's image for %s", refuse(m.Name+" has been upgraded since"), m.Name)
		}
		if _, err := p.engine.ImageOf(ctx, m.Image); docker.IsNotFound(err) {
			return nil, refuse("the server no longer has the image of " + m.Name)
		} else if err != nil {
			return nil, err
		}
	}

	st := &store{server: p.server, directory: r.Layout.Directory, documents: map[string]compose.Document{}}
	return st.loadDefinition(ctx, r.Run)
}

// loadDefinition returns a stored release as one to deploy. All of its members have their images.
func (st *store) loadDefinition(ctx context.Context, run string) (*definition, error) {
	_, release, err := st.loadRelease(ctx, run)
	if err != nil {
		return nil, err
	}

	d := &definition{
		Rendering: &compose.Rendering{Document: release.doc.Clone(), Variables: release.Variables},
		layout:    *release.Layout,
		copyOf:    run,
	}
	d.layout.Members = slices.Clone(d.layout.Members) // histories share them
	d.layout.Previous = ""
	d.layout.Saved = ""

	for _, m := range d.layout.Members {
		part := d.Document.Outline(m.Name, cmp.Or(m.Named, m.Image))
		for _, other := range d.layout.Members {
			if other.Name != m.Name && imageIDOf(other) == imageIDOf(m) {
				part.Twins = append(part.Twins, other.Name)
			}
		}
		d.Parts = append(d.Parts, compose.RenderedPart{Part: part})
	}
	return d, nil
}

// describeEarlier is describeRelease for a copy of an earlier release.
func (p *planner) describeEarlier(ctx context.Context, r *record.Release) {
	earlier := deployed.Recorded(*r)
	p.plan.Will = deployed.Release{Image: r.Image, Version: r.Version, Run: p.plan.Run, By: p.env.Actor.User, At: p.env.Now()}.Repeating(earlier)
	p.plan.Origin = deploy.JudgeEarlierCommit(ctx, &p.Findings, p.present.Service, p.plan.Was, r.Origin)
	p.plan.Origin.Inputs = r.Inputs
	p.Lead("digest/stored", p.service.Name, "gets the images, settings, variables and files of %s from the server, not from your checkout; the data stays as it is", earlier.Name())

	level := actions.Warn
	if p.args["swap"] == "true" {
		level = actions.Block
	}
	p.Include(services.CheckContract(p.present.Service, earlier, level))

	onData := p.now.ContractOnData()
	hasMigrated := onData != nil && onData.Run >= r.Run
	p.plan.Migration = r.Contract && !hasMigrated
}
