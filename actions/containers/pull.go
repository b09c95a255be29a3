package containers

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"ringside/actions"
	"ringside/actions/containers/updates"
	"ringside/backends/docker"
	"ringside/backends/fleet"
)

// pullLimit is the timeout for one pull, which may move gigabytes over a slow link.
const pullLimit = 30 * time.Minute

// images holds the targets of a pull, each an image on an engine. Containers that use the
// image are unaffected, so they are not locked.
type images struct {
	Images []fleet.Target `json:"images"`
}

// pullOfContainers pulls the containers' images again, once per engine.
func pullOfContainers(engines Engines) actions.Action {
	return actions.Action{
		ID: "container.pull", Verb: "pull", Title: "Pull images", Takes: fleet.KindContainer, Many: true,
		Help: "Pull the images of containers again; running containers keep their current image.",
		Args: []actions.Arg{{Name: "image", Help: "image to pull, such as registry.example/team/web:1.9.2 (default: the container's image)"}},
		Why:  func(*actions.Env, []fleet.Target) string { return "" },
		Build: func(ctx context.Context, env *actions.Env, targets []fleet.Target, args actions.Args) (*actions.Plan, error) {
			var out images
			var findings []actions.Finding
			checker := updates.NewChecker(engines, env.Fleet)
			defer checker.Close()

			for i, r := range readAll(ctx, engines, targets) {
				t, ref := targets[i], args["image"]
				switch {
				case r.err != nil:
					findings = append(findings, r.trouble(t))
					continue
				case len(targets) > 1 && isHidden(r.c):
					continue
				case ref == "" && r.c.Tag == "":
					findings = append(findings, actions.NewFinding("image", actions.Warn, t.String(), "its image has no tag: set ref; skipped"))
					continue
				case ref == "":
					ref = r.c.Image + ":" + r.c.Tag
					found := checkIfLocal(ctx, engines, checker, r.c, ref)
					if onlyHere := found.ImageID != "" && found.Digest == ""; onlyHere && len(targets) > 1 {
						findings = append(findings, actions.NewFinding("image/local", actions.Note, t.String(), "has a local image; skipped"))
						continue
					}
					if found.Unpushed {
						findings = append(findings, actions.NewFinding("image/unpushed", actions.Warn, t.String(), losesTag(ref)))
					}
				}
				out.add(t, ref)
			}
			if len(out.Images) == 0 {
				return nil, nothing("pull", findings)
			}
			plan, err := out.plan("container.pull", engines)
			if err == nil {
				plan.Findings = findings
			}
			return plan, err
		},
		Rebuild: rebuildPull("container.pull", engines),
	}
}

// checkIfLocal asks the registry only about an image that may never have been there.
func checkIfLocal(ctx context.Context, engines Engines, checker *updates.Checker, c *docker.Container, ref string) updates.Result {
	ctx, cancel := context.WithTimeout(ctx, prepareLimit)
	defer cancel()

	e, _ := engines.Engine(c.Engine)
	if image, err := e.LineageOf(ctx, ref); err != nil || (len(image.Digests) > 0 && !image.Unproven) {
		return updates.Result{}
	}
	return checker.CheckAgainst(ctx, c, ref)
}

// pullOnEngines pulls one image on the given engines, before containers are created from
// it.
func pullOnEngines(engines Engines) actions.Action {
	return actions.Action{
		ID: "image.pull", Verb: "pull", Title: "Pull an image", Takes: fleet.KindEngine, Many: true,
		Help: "Pull an image on engines.",
		Args: []actions.Arg{{Name: "image", Required: true, Help: "the image, such as registry.example/team/web:1.9.2"}},
		Why:  func(*actions.Env, []fleet.Target) string { return "" },
		Build: func(ctx context.Context, env *actions.Env, targets []fleet.Target, args actions.Args) (*actions.Plan, error) {
			var out images
			for _, t := range targets {
				t.Scope = t.Name
				out.add(t, args["image"])
			}
			return out.plan("image.pull", engines)
		},
		Rebuild: rebuildPull("image.pull", engines),
	}
}

func rebuildPull(kind string, engines Engines) func(context.Context, *actions.Env, json.RawMessage) (*actions.Plan, error) {
	return actions.Rebuilding(func(_ context.Context, _ *actions.Env, p images) (*actions.Plan, error) {
		return p.plan(kind, engines)
	})
}

// add adds an image on t's engine, ignoring duplicates.
func (p *images) add(t fleet.Target, ref string) {
	img := fleet.Target{Kind: fleet.KindImage, Scope: t.Scope, Name: ref, Site: t.Site, Environment: t.Environment}
	if !slices.Contains(p.Images, img) {
		p.Images = append(p.Images, img)
	}
}

func (p *images) plan(kind string, engines Engines) (*actions.Plan, error) {
	raw, err := json.Marshal(p)
	if err != nil {
		return nil, err
	}
	plan := &actions.Plan{Kind: kind, Params: raw, Targets: p.Images, Parallel: parallel, Title: "pull " + subject(p.Images, "image")}
	for _, img := range p.Images {
		e, ok := engines.Engine(img.Scope)
		if !ok {
			return nil, fmt.Errorf("unknown engine %q", img.Scope)
		}
		plan.Steps = append(plan.Steps, pullStep(e, img))
	}
	return plan, nil
}

// pullStep pulls one image. Only the registry knows whether the image is current, so the
// step is never considered already done; a repeat pull costs one request.
func pullStep(e *docker.Engine, img fleet.Target) actions.Step {
	digest, pulled := "", false
	return actions.Step{
		Target: img, Name: "pull " + img.String(), Timeout: pullLimit,
		Final: "the previous image stays, but loses its tag",
		Done: func(ctx context.Context) (bool, error) {
			if !pulled {
				return false, nil
			}
			_, digests, err := e.Image(ctx, img.Name)
			if docker.IsNotFound(err) {
				return false, actions.Observed("the engine does not have the image")
			}
			return err == nil && (digest == "" || slices.ContainsFunc(digests, func(d string) bool { return strings.HasSuffix(d, digest) })), err
		},
		Do: func(ctx context.Context, pr actions.Progress) error {
			var err error
			digest, err = pullAndKeep(ctx, pr, e, img.Name)
			if err != nil {
				return err
			}
			if pulled = true; digest != "" {
				pr.Detail("digest %s", digest)
			}
			if id, _, err := e.Image(ctx, img.Name); err == nil {
				pr.Detail("image %s", id)
			} else if !docker.IsNotFound(err) {
				return errors.Join(errors.New("pulled, but the engine does not list the image"), err)
			}
			return nil
		},
	}
}

// pullAndKeep pulls an image, and keeps the previous one for the containers that use it.
func pullAndKeep(ctx context.Context, pr actions.Progress, e *docker.Engine, ref string) (digest string, err error) {
	release, err := e.KeepImage(ctx, ref)
	if err != nil {
		return "", actions.NothingDone(err)
	}
	defer release()
	return e.PullWithinRoom(ctx, ref, "", docker.Summed(pr.Amount))
}
