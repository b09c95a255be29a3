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
	"ringside/actions/containers/remains"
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

	Started  time.Time `json:"started,omitzero"`   // of the old container
	Keep     []string  `json:"keep,omitempty"`     // variables that keep their value
	Owners   []joining `json:"owners,omitempty"`   // of the namespaces that it shares
	Compares bool      `json:"compares,omitempty"` // the run accepts only the changes in Shown
	Shown    []string  `json:"shown,omitempty"`    // the changes that may move data

	Relinks map[string]string `json:"relinks,omitempty"` // the containers that it links to, and those that replaced them
}

// teller adds a finding about the container.
type teller func(id string, level actions.Level, text string)

// Labels on the container created by a recreate.
const (
	labelRecreated = "ringside.recreated" // identifies it, regardless of its name
	labelReplaces  = "ringside.replaces"  // the short IDs of its predecessors, newest first
	labelJoins     = "ringside.joins."    // with the kind of a namespace: the name of its owner
)

// recreate replaces an ordinary container with one created from a newer image.
func recreate(engines Engines) actions.Action {
	return actions.Action{
		ID: "container.recreate", Verb: "recreate", Title: "Recreate a container", Takes: fleet.KindContainer,
		Help: "Replace a container with one from a newer image, with the same settings and volumes.",
		Args: []actions.Arg{
			{Name: "image", Help: "the new image (default: the image that the container's tag now points to)"},
			{Name: "watch", Default: "5s", Check: checkTimeout, Help: "how long the new container must stay up"},
			{Name: "keep-env", Help: "variables that keep their value even if the new image sets them, separated by commas"},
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
	name, kept := c.Replaced()
	switch {
	case kept:
		return "was replaced by " + name + ": recreate that instead"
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
	r := recreation{Old: t, Running: lives(c), Policy: c.Policy, Grace: c.Grace, Started: c.Started, Networks: c.Networks, Ref: args["image"],
		Keep: strings.Fields(strings.ReplaceAll(args["keep-env"], ",", " ")), Token: fmt.Sprintf("%.12s-%d", c.ID, env.Now().UnixNano())}
	r.Watch, _ = timeout(args["watch"])
	if why := managed(c); why != "" {
		return nil, fmt.Errorf("cannot recreate %s: it %s", t, why)
	}
	e, _ := engines.Engine(t.Scope)
	findings := r.halfRecreated(ctx, env, e)
	tell := func(id string, level actions.Level, text string) {
		findings = append(findings, actions.NewFinding(id, level, t.String(), text))
	}
	old, err := e.Original(ctx, c.ID)
	if err != nil {
		return nil, err
	}
	if i := slices.IndexFunc(r.Keep, func(name string) bool { return !old.Has(name) }); i >= 0 {
		name, _, _ := strings.Cut(r.Keep[i], "=") // a value may be a secret
		return nil, &actions.ArgumentError{Err: fmt.Errorf("recreate: --keep-env takes names of the container's variables; check %q", name)}
	}
	cutOff, err := r.rejoin(ctx, e, c, tell)
	if err != nil {
		return nil, err
	}
	if err := r.relink(ctx, e, c, tell); err != nil {
		return nil, err
	}
	digest, err := r.choose(ctx, e, c, old.Pin(), cutOff || len(r.Relinks) > 0, tell)
	if err != nil {
		return nil, err
	}
	if old.ImageGone() {
		findings = append(findings, actions.NotChecked("change/inherited", t.String(),
			"its image is gone, so the inherited settings are unknown; the new container keeps all variables and the command, even where the new image has others"))
	}
	if err := r.compare(ctx, env.Fleet, e, old, tell); err != nil {
		return nil, err
	}
	findings = append(findings, remains.Behind(ctx, e, c)...)
	if c.Project != "" {
		tell("compose/outdated", actions.Note, "change the Compose file of "+c.Project+" too; remove the old container before `docker compose up`, `start` or `restart`, which would run both on the same volumes")
	}
	tell("rollback/kept", actions.Note, "the old container is kept as "+r.aside()+" for a rollback; remove it when you no longer need it")
	p, err := r.plan(engines)
	if err != nil {
		return nil, err
	}
	sides, image := r.sides(c, digest)
	p.Findings, p.Sides = append([]actions.Finding{image}, findings...), sides
	return p, nil
}

// choose sets the new image, and returns its digest if a registry has it. A container that
// is cut off from a namespace or a link is recreated even if there is no newer image.
func (r *recreation) choose(ctx context.Context, e *docker.Engine, c *docker.Container, pin string, cutOff bool, tell teller) (string, error) {
	switch {
	case r.Ref != "":
	case cutOff && pin != "":
		r.Ref, r.ImageID = strings.TrimSuffix(c.Image+":"+c.Tag, ":")+"@"+pin, c.ImageID
		return pin, nil
	case cutOff && c.Tag == "":
		r.Ref, r.ImageID = c.ImageID, c.ImageID
		return c.Digest, nil
	case c.Tag == "":
		return "", &actions.ArgumentError{Err: errors.New("recreate: the container was not created from a tag; name the new image with --image")}
	default:
		if r.Ref = c.Image + ":" + c.Tag; pin != "" {
			tell("image/unpinned", actions.Warn, fmt.Sprintf("is pinned to %.19s, but the new container follows the tag %s; to pin it, name a digest with --image", pin, c.Tag))
		}
	}
	local, digests, localErr := e.Image(ctx, r.Ref)
	digest, err := e.Resolve(ctx, r.Ref)
	switch {
	case err != nil && localErr != nil:
		return "", err
	case err != nil && local == c.ImageID && !cutOff && !docker.IsUnknownImage(err) && !docker.IsDenied(err):
		return "", fmt.Errorf("recreate: cannot tell whether there is a newer %s: %w", r.Ref, err)
	case err != nil:
		r.ImageID = local
		tell("image/local", actions.Note, "uses the engine's local copy of "+r.Ref+", because the registry did not confirm it: "+fleet.Reason(err))
	case hasDigest(digests, digest):
		r.ImageID = local
	default:
		r.Digest = digest
	}
	if !cutOff && (r.ImageID == c.ImageID || r.Digest != "" && r.Digest == c.Digest) {
		return "", fmt.Errorf("recreate: %w: %s already has the newest %s", actions.ErrNothingToDo, r.Old, r.Ref)
	}
	return digest, nil
}

func hasDigest(repoDigests []string, digest string) bool {
	return slices.ContainsFunc(repoDigests, func(d string) bool { return strings.HasSuffix(d, "@"+digest) })
}
