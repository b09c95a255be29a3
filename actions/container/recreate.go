package container

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"ringside/actions"
	"ringside/backends/docker"
	"ringside/backends/fleet"
)

// recreation holds the parameters of a recreate. They omit the container's configuration,
// which may contain secrets. The configuration is read from the old container, which is
// never removed.
type recreation struct {
	Old      fleet.Target  `json:"old"`
	Running  bool          `json:"running"`
	Policy   string        `json:"policy"`
	Networks []string      `json:"networks"`
	Ref      string        `json:"ref"`
	Digest   string        `json:"digest,omitempty"` // what to pull; "" if the engine has the image
	ImageID  string        `json:"image_id,omitempty"`
	Watch    time.Duration `json:"watch"`
	Grace    time.Duration `json:"grace,omitempty"` // the old container's stop timeout
	Token    string        `json:"token"`           // the value of labelRecreated on the new container
}

// labelRecreated identifies the container created by a recreate, regardless of its name.
const labelRecreated = "ringside.recreated"

// recreate replaces an ordinary container with one created from a newer image.
func recreate(engines Engines) actions.Action {
	return actions.Action{
		ID: "container.recreate", Verb: "recreate", Title: "Recreate a container", Takes: fleet.KindContainer,
		Help: "Replace a container with one from a newer image, with the same settings and volumes.",
		Args: []actions.Arg{
			{Name: "image", Help: "the new image (default: the image that the container's tag now points to)"},
			{Name: "watch", Default: "5s", Check: checkTimeout, Help: "how long the new container must stay up"},
		},
		Why: func(env *actions.Env, targets []fleet.Target) string {
			for _, c := range watched(env, targets) {
				if why := managed(c); why != "" {
					return c.Name + " " + why
				}
			}
			return ""
		},
		Build: func(ctx context.Context, env *actions.Env, targets []fleet.Target, args actions.Args) (*actions.Plan, error) {
			return buildRecreate(ctx, env, engines, targets[0], args)
		},
		Rebuild: func(_ context.Context, _ *actions.Env, raw json.RawMessage) (*actions.Plan, error) {
			var r recreation
			if err := json.Unmarshal(raw, &r); err != nil {
				return nil, fmt.Errorf("cannot read its parameters: %w", err)
			}
			return r.plan(engines)
		},
	}
}

// managed returns the reason a container cannot be recreated, or "".
func managed(c *docker.Container) string {
	switch {
	case c.Labels[fleet.LabelService] != "":
		return "belongs to the service " + c.Labels[fleet.LabelService] + ": deploy that instead"
	case c.Labels[fleet.LabelLock]+c.Labels[docker.LabelSandbox] != "":
		return "belongs to a lock or a sandbox"
	case c.Labels["com.docker.swarm.task.id"] != "":
		return "is a Swarm task: update its service instead"
	case c.Fleeting:
		return "was started with --rm, so a rollback would be impossible"
	case c.State == docker.Paused || c.State == docker.Removing || c.State == docker.Dead:
		return "is " + string(c.State)
	}
	return ""
}

func buildRecreate(ctx context.Context, env *actions.Env, engines Engines, t fleet.Target, args actions.Args) (*actions.Plan, error) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	found := read(ctx, engines, t)
	if found.err != nil {
		return nil, found.err
	}
	c := found.c
	t.ID, t.Name = c.ID, c.Name
	r := recreation{Old: t, Running: lives(c), Policy: c.Policy, Grace: c.Grace, Networks: c.Networks, Ref: args["image"], Token: fmt.Sprintf("%.12s-%d", c.ID, env.Now().UnixNano())}
	r.Watch, _ = timeout(args["watch"])
	if why := managed(c); why != "" {
		return nil, fmt.Errorf("cannot recreate %s: it %s", t, why)
	}
	if r.Ref == "" && c.Tag == "" {
		return nil, &actions.ArgumentError{Err: errors.New("recreate: the container was not created from a tag; name the new image with --image")}
	}
	r.Ref = cmp.Or(r.Ref, c.Image+":"+c.Tag)

	e, _ := engines.Engine(t.Scope)
	var findings []actions.Finding
	tell := func(id string, level actions.Level, text string) {
		findings = append(findings, actions.NewFinding(id, level, t.String(), text))
	}
	local, digests, localErr := e.Image(ctx, r.Ref)
	digest, err := e.Resolve(ctx, r.Ref)
	switch {
	case err != nil && localErr != nil:
		return nil, err
	case err != nil && local == c.ImageID && !docker.IsUnknownImage(err) && !docker.IsDenied(err):
		return nil, fmt.Errorf("recreate: cannot tell whether there is a newer %s: %w", r.Ref, err)
	case err != nil:
		r.ImageID = local
		tell("image/local", actions.Note, "uses the engine's local copy of "+r.Ref+", because the registry did not confirm it: "+fleet.Reason(err))
	case hasDigest(digests, digest):
		r.ImageID = local
	default:
		r.Digest = digest
	}
	if r.ImageID == c.ImageID || r.Digest != "" && r.Digest == c.Digest {
		return nil, fmt.Errorf("recreate: %w: %s already has the newest %s", actions.ErrNothingToDo, t, r.Ref)
	}
	if left, err := e.Left(ctx, c.ID); err != nil {
		tell("data/layer-unknown", actions.Warn, "files that it wrote outside volumes stay in the old container; their size is unknown")
	} else if left.Written >= 1e6 {
		tell("data/layer", actions.Warn, fleet.Size(left.Written)+" that it wrote outside volumes stays in the old container")
	}
	if c.Project != "" {
		tell("compose/outdated", actions.Note, "change the Compose file of "+c.Project+" too, and remove the old container before the next `docker compose up`")
	}
	tell("rollback/kept", actions.Note, "the old container is kept as "+r.aside()+" for a rollback; remove it when you no longer need it")
	p, err := r.plan(engines)
	if err != nil {
		return nil, err
	}
	short := func(digest string) string { return fmt.Sprintf("%.19s", digest) }
	p.Findings, p.Sides = findings, &actions.Sides{Titles: [2]string{"now", "after"}, Rows: []actions.SideRow{
		{Name: "image", Values: [2]string{docker.ShortImage(strings.TrimSuffix(c.Image+":"+c.Tag, ":")), docker.ShortImage(r.Ref)}},
		{Name: "digest", Values: [2]string{short(cmp.Or(c.Digest, c.ImageID)), short(cmp.Or(digest, r.ImageID))}},
	}}
	return p, nil
}

func hasDigest(repoDigests []string, digest string) bool {
	return slices.ContainsFunc(repoDigests, func(d string) bool { return strings.HasSuffix(d, "@"+digest) })
}
