package registries

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"ringside/actions"
	"ringside/backends/base/human"
	"ringside/backends/fleet"
	"ringside/backends/registry"
)

// copyParams holds the parameters for copying a tag.
type copyParams struct {
	From   fleet.Target `json:"from"`
	To     fleet.Target `json:"to"`
	Digest string       `json:"digest"`
	Was    string       `json:"was,omitempty"` // the destination's previous digest; empty if absent
}

func copyAction(r Registries) actions.Action {
	return actions.Action{
		ID: "tag.copy", Verb: "copy", Title: "Copy a tag", Takes: fleet.KindTag,
		Menu: actions.Menu{Key: "registries.copy"},
		Help: "Copy an image and its signatures to another tag, in the same registry or another one.",
		Args: []actions.Arg{{Name: "to", Required: true, Check: func(s string) error { return checkName(r, s) },
			Help:    "the new name: TAG, REPOSITORY:TAG, REGISTRY/REPOSITORY:TAG, or REGISTRY/ for the same name",
			Suggest: func(_ *actions.Env, t []fleet.Target) string { return t[0].String() }}},
		Why: func(*actions.Env, []fleet.Target) string { return "" },
		Build: func(ctx context.Context, env *actions.Env, targets []fleet.Target, args actions.Args) (*actions.Plan, error) {
			p, err := lookAtCopy(ctx, r, targets[0], args["to"])
			if err != nil {
				return nil, err
			}
			plan, err := p.plan(r)
			if err == nil && p.Was != "" {
				plan.Findings = []actions.Finding{{Guard: "tag", Level: actions.Warn, Subject: p.To.String(),
					Text: "exists: its current image (" + registry.Short(p.Was) + ") will lose this tag"}}
			}
			if _, known := r.Registry(args["to"]); err == nil && known {
				plan.Findings = append(plan.Findings, actions.Finding{Guard: "tag", Key: "named-like-registry", Level: actions.Note, Subject: p.To.String(),
					Text: "is a new tag in the same registry; to copy to the registry of that name, write " + args["to"] + "/"})
			}
			return plan, err
		},
		Rebuild: actions.Rebuilding(func(_ context.Context, _ *actions.Env, p copyParams) (*actions.Plan, error) {
			return p.plan(r)
		}),
	}
}

// newName parses the destination of a copy, relative to its source.
func newName(r Registries, from fleet.Target, text string) (registryName, repository, tag string, err error) {
	registryName, repository = from.Scope, ""
	if first, rest, ok := strings.Cut(text, "/"); ok {
		if _, known := r.Registry(first); known {
			registryName, text = first, cmp.Or(rest, from.Name)
		} else if strings.Contains(first, ":") {
			return "", "", "", fmt.Errorf("%q is an address: use the registry's name from ringside.yaml", first)
		}
	}
	if !strings.ContainsAny(text, ":/") {
		repository, _, err = SplitTag(from.Name)
		return registryName, repository, text, err
	}
	repository, tag, err = SplitTag(text)
	if err == nil && registry.IsDigest(tag) {
		err = fmt.Errorf("%q is a digest: copy needs a tag", text)
	}
	return registryName, repository, tag, err
}

func checkName(r Registries, text string) error {
	if strings.HasSuffix(text, "/") { // a registry, and those are not known before the fleet is loaded
		return nil
	}
	_, _, _, err := newName(r, fleet.Target{Name: "x:y"}, text)
	return err
}

func lookAtCopy(ctx context.Context, r Registries, t fleet.Target, to string) (p copyParams, err error) {
	from, repository, tag, err := place(r, t)
	if err != nil {
		return p, err
	}
	name, newRepository, newTag, err := newName(r, t, to)
	if err != nil {
		return p, &actions.ArgumentError{Err: fmt.Errorf("copy: to: %w", err)}
	}
	target, ok := r.Registry(name)
	if !ok {
		return p, fmt.Errorf("unknown registry %q", name)
	}
	p.From, p.To = t, tagTarget(target, newRepository, newTag)
	if p.Digest, err = from.Digest(ctx, repository, tag); err != nil {
		return p, err
	}
	if from.IsPlaceholder(ctx, repository, tag, p.Digest) {
		return p, fmt.Errorf("%w: %s is a placeholder that an interrupted delete has left; resume that run or roll it back", actions.ErrBlocked, t)
	}
	p.Was, err = target.Digest(ctx, newRepository, newTag)
	switch {
	case err != nil && !registry.IsMissing(err):
		return p, err
	case p.Was == p.Digest:
		return p, nothing("copy", []string{p.To.String() + " already points to that image"})
	}
	return p, nil
}

// place returns a tag's registry, repository and name.
func place(r Registries, t fleet.Target) (reg *registry.Registry, repository, tag string, err error) {
	reg, ok := r.Registry(t.Scope)
	if !ok {
		return nil, "", "", fmt.Errorf("unknown registry %q", t.Scope)
	}
	repository, tag, err = SplitTag(t.Name)
	return reg, repository, tag, err
}

func (p copyParams) plan(r Registries) (*actions.Plan, error) {
	raw, err := json.Marshal(p)
	if err != nil {
		return nil, err
	}
	from, repository, tag, err := place(r, p.From)
	if err != nil {
		return nil, err
	}
	to, newRepository, newTag, err := place(r, p.To)
	if err != nil {
		return nil, err
	}
	step := actions.Step{
		Target: p.To, Name: fmt.Sprintf("copy %s to %s", p.From, p.To), Timeout: copyLimit, ShowsWithin: tagLimit,
		Done: digestIs(to, newRepository, newTag, p.Digest),
		Do: func(ctx context.Context, pr actions.Progress) error {
			if err := unmoved(ctx, to, newRepository, newTag, p.Was, p.Digest); err != nil {
				return err
			}
			c := registry.NewCopier(from, to, registry.Options{Referrers: true})
			res, err := c.Copy(logWaits(ctx, pr), registry.Job{Repository: repository, Tag: tag, TargetRepository: newRepository, TargetTag: newTag, Digest: p.Digest}, bytesOf(pr))
			if err != nil {
				return errors.New(why(err))
			}
			tell(pr, res)
			return nil
		},
		Undo: func(ctx context.Context, pr actions.Progress) error {
			if p.Was != "" {
				return retag(ctx, pr, to, newRepository, newTag, p.Digest, p.Was)
			}
			return deleted(ctx, pr, to, newRepository, newTag, p.Digest)
		},
		Undone: notAt(to, newRepository, newTag, p.Digest),
	}
	return &actions.Plan{Kind: "tag.copy", Title: step.Name, Params: raw, Targets: []fleet.Target{p.To}, Steps: []actions.Step{step}, Parallel: 1}, nil
}

// deleteParams holds the parameters for deleting tags.
type deleteParams struct {
	Tags []doomed `json:"tags"`
}

// doomed is a tag to delete and its digest at planning time.
type doomed struct {
	fleet.Target
	Digest string `json:"digest"`
}

func deleteAction(r Registries) actions.Action {
	return actions.Action{
		ID: "tag.delete", Verb: "delete", Title: "Delete tags", Takes: fleet.KindTag, Many: true,
		Menu: actions.Menu{Group: actions.GroupRemove, Key: "registries.delete"},
		Help: "Delete tags from their registry; other tags of the same image stay.",
		Why:  func(*actions.Env, []fleet.Target) string { return "" },
		Build: func(ctx context.Context, env *actions.Env, targets []fleet.Target, _ actions.Args) (*actions.Plan, error) {
			var p deleteParams
			var findings []actions.Finding
			var notes []string
			for _, t := range targets {
				reg, repository, tag, err := place(r, t)
				if err != nil {
					return nil, err
				}
				if registry.IsDigest(tag) {
					return nil, &actions.ArgumentError{Err: fmt.Errorf("delete: %s is a digest, which would delete all of its tags: name the tags", t)}
				}
				if !registry.IsTag(tag) {
					return nil, &actions.ArgumentError{Err: fmt.Errorf("delete: %s is no valid tag, and patterns are not expanded: name each tag", t)}
				}
				digest, err := reg.Digest(ctx, repository, tag)
				if registry.IsMissing(err) {
					notes = append(notes, t.String()+" does not exist")
					findings = append(findings, actions.Finding{Guard: "state", Key: "gone", Level: actions.Note, Subject: t.String(), Text: "does not exist"})
					continue
				}
				if err != nil {
					return nil, err
				}
				p.Tags = append(p.Tags, doomed{t, digest})
			}
			if len(p.Tags) == 0 {
				return nil, nothing("delete", notes)
			}
			plan, err := p.plan(r)
			if err == nil {
				plan.Findings = findings
			}
			return plan, err
		},
		Rebuild: actions.Rebuilding(func(_ context.Context, _ *actions.Env, p deleteParams) (*actions.Plan, error) {
			return p.plan(r)
		}),
	}
}

func (p deleteParams) plan(r Registries) (*actions.Plan, error) {
	raw, err := json.Marshal(p)
	if err != nil {
		return nil, err
	}
	plan := &actions.Plan{Kind: "tag.delete", Params: raw, Parallel: tagsAtOnce, Title: "delete " + human.Count(len(p.Tags), "tag")}
	for _, d := range p.Tags {
		reg, repository, tag, err := place(r, d.Target)
		if err != nil {
			return nil, err
		}
		plan.Targets = append(plan.Targets, d.Target)
		plan.Steps = append(plan.Steps, deleteStep(reg, d.Target, repository, tag, d.Digest))
	}
	if len(p.Tags) == 1 {
		plan.Title = "delete " + p.Tags[0].String()
	}
	return plan, nil
}

// deleteStep deletes one tag. The registry keeps the image until garbage collection, so the
// tag can be restored.
func deleteStep(r *registry.Registry, t fleet.Target, repository, tag, digest string) actions.Step {
	return actions.Step{
		Target: t, Key: stepDelete, Name: fmt.Sprintf("delete %s (%s)", t, registry.Short(digest)), Timeout: deleteLimit,
		Effects: []actions.Effect{{Verb: actions.Destroys, Target: t, Manner: actions.Recoverably, Detail: deletion{r, repository, tag, digest}}},
		Done: func(ctx context.Context) (bool, error) {
			now, err := r.Digest(ctx, repository, tag)
			switch {
			case registry.IsMissing(err):
				return true, nil
			case err != nil:
				return false, err
			}
			return false, actions.Observed("the tag points to " + registry.Short(now))
		},
		Do: func(ctx context.Context, pr actions.Progress) error {
			return deleted(ctx, pr, r, repository, tag, digest)
		},
		Undo: func(ctx context.Context, pr actions.Progress) error {
			return retag(ctx, pr, r, repository, tag, "", digest)
		},
		Undone: notAt(r, repository, tag, ""),
	}
}

// notAt returns a check that a tag points neither to an image, nor to the placeholder of an
// interrupted delete. The digest "" stands for a missing tag.
func notAt(r *registry.Registry, repository, tag, digest string) func(context.Context) (bool, error) {
	return func(ctx context.Context) (bool, error) {
		now, err := r.Digest(ctx, repository, tag)
		switch {
		case registry.IsMissing(err):
			return digest != "", nil
		case err != nil || now == digest:
			return false, err
		case r.IsPlaceholder(ctx, repository, tag, now):
			return false, actions.Observed("the tag points to the empty image of an interrupted delete")
		}
		return true, nil
	}
}

func deleted(ctx context.Context, pr actions.Progress, r *registry.Registry, repository, tag, digest string) error {
	d, err := r.DeleteTag(ctx, repository, tag, digest)
	if err != nil {
		return errors.New(why(err))
	}
	pr.Log("deleted %s; its image %s stays until garbage collection", d.How, registry.Short(d.Digest))
	return nil
}
