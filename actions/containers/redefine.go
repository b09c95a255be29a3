package containers

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"

	"ringside/actions"
	"ringside/actions/containers/carryover"
	"ringside/backends/base/bound"
	"ringside/backends/base/lazyregexp"
	"ringside/backends/docker"
	"ringside/backends/fleet"
)

// Definition supplies the settings of a new container, in place of the old one's. They may hold
// secrets, so they are read when a step needs them.
type Definition struct {
	Prepare func(ctx context.Context, pr actions.Progress, old *docker.Container) (docker.Spec, error) // also gets its image
	Files   func(context.Context) ([]docker.File, error)
}

// Redefine plans a recreate with other settings. spec is what the definition says now.
func Redefine(ctx context.Context, env *actions.Env, engines Engines, t fleet.Target, spec docker.Spec, with Definition) (*actions.Plan, error) {
	ctx, cancel := bound.Silence(ctx, prepareLimit)
	defer cancel()
	found := read(ctx, engines, t)
	if found.err != nil {
		return nil, found.err
	}
	if why := managed(found.c); why != "" {
		return nil, fmt.Errorf("%s %s", t, why)
	}

	b := recreateBuilder{env: env, engines: engines, args: actions.Args{"verify": "5s"}}
	d, err := b.beginDraft(ctx, t, found.c)
	if err != nil {
		return nil, err
	}
	d.Ref = spec.Config.Image
	d.Networks = spec.NetworkNames()
	d.definition = &with

	behind := carryover.Behind(ctx, d.e, d.c)
	b.findings = append(b.findings, behind.Findings...)
	if err := d.planForCompose(ctx, behind, nil); err != nil {
		return nil, err
	}
	reaches, err := readReach(ctx, env, engines, []*docker.Container{d.c})
	if err != nil {
		return nil, err
	}
	d.reach = reaches[d.c.ID]
	b.findings = append(b.findings, d.judgeProxies(d.c, nil)...)

	p, err := d.plan(env, engines)
	if err != nil {
		return nil, err
	}
	p.Findings = slices.DeleteFunc(b.findings, func(f actions.Finding) bool { return f.ID() == "compose/outdated" })
	return p, nil
}

// RebuildRedefinition makes the plan of Redefine again, from its Params.
func RebuildRedefinition(engines Engines, raw json.RawMessage, with Definition) (*actions.Plan, error) {
	r := recreation{definition: &with}
	if err := json.Unmarshal(raw, &r); err != nil {
		return nil, fmt.Errorf("cannot read its parameters: %w", err)
	}
	return r.plan(nil, engines) // it has no gate
}

// createFromDefinition is the Do of the step that creates the new container.
func (x recreating) createFromDefinition(ctx context.Context, pr actions.Progress) error {
	old, err := x.old(ctx)
	if err != nil {
		return actions.NothingDone(err)
	}
	spec, err := x.definition.Prepare(ctx, pr, old)
	if err != nil {
		return actions.NothingDone(err)
	}

	original, err := x.e.Original(ctx, old.ID)
	if err != nil {
		return actions.NothingDone(err)
	}
	keepGeneratedHostname(&spec, original.Settings())

	spec.SetLabel(labelReplaces, old.Labels[labelReplaces])
	c, err := x.fresh(ctx)
	if c == nil && err == nil {
		c, err = x.createStaged(ctx, pr, spec)
	}
	if err != nil {
		return err
	}
	return x.e.Attach(ctx, c, spec)
}

var generatedHostname = lazyregexp.New(`^[0-9a-f]{12}$`)

// keepGeneratedHostname is for a definition without one. The data in its volumes may be filed under the old one.
func keepGeneratedHostname(spec *docker.Spec, old docker.Spec) {
	isShared := spec.Host.NetworkMode.IsContainer() || spec.Host.NetworkMode == "host" || spec.Host.UTSMode.IsHost()
	if spec.Config.Hostname == "" && !isShared && generatedHostname.MatchString(old.Config.Hostname) {
		spec.Config.Hostname = old.Config.Hostname
	}
}

// copyDefinedFiles is repeated by a resume, unless the container has started since.
func (x recreating) copyDefinedFiles() actions.Step {
	copied := false
	return actions.Step{Key: "files", Name: "copy its files into the new container", Timeout: pullLimit,
		Done: is(x.fresh, func(c *docker.Container) bool { return c != nil && (copied || c.State != docker.Created) }),
		Do: x.with(x.fresh, func(ctx context.Context, _ actions.Progress, c *docker.Container) error {
			files, err := x.definition.Files(ctx)
			if err == nil && files != nil {
				err = x.e.Put(ctx, c.ID, files)
			}
			copied = err == nil
			return err
		}),
		Undo: func(context.Context, actions.Progress) error { return nil }, Undone: func(context.Context) (bool, error) { return true, nil }}
}
