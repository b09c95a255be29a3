package containers

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"ringside/actions"
	"ringside/actions/containers/carryover"
	"ringside/actions/containers/updates"
	"ringside/backends/base/sanitize"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
)

// recreation holds the parameters of a recreate. They omit the container's configuration,
// which may contain secrets. The configuration is read from the old container, or from
// the copy that stands in for it.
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

	Links   []string          `json:"links,omitempty"`
	Relinks map[string]string `json:"relinks,omitempty"` // the containers that it links to, and those that replaced them

	NotBefore time.Time `json:"not_before,omitzero"` // the run refuses an older image, whose date the plan could not show
	Compose   bool      `json:"compose,omitempty"`   // Compose made the container, and its file names the new image too
	Hides     bool      `json:"hides,omitempty"`     // the old container gives way to a copy that Compose does not see
	HasAlias  bool      `json:"has_alias,omitempty"` // others find it by its name even while it is called otherwise

	reach
	Change   string        `json:"change,omitempty"`    // for the outline of an update: "1.2 to 1.3"
	OldRef   string        `json:"old_ref,omitempty"`   // the old container's image, as it was named
	OldImage string        `json:"old_image,omitempty"` // and its ID
	Offered  string        `json:"offered,omitempty"`   // the new image's digest, or its ID if it is local; "" if the image stays
	Retries  bool          `json:"retries,omitempty"`   // that image has been rejected before
	Retain   time.Duration `json:"retain,omitempty"`    // how long the old container is kept; 0 for ever
	Frees    []expired     `json:"frees,omitempty"`     // unless it is part of an update

	HandsOver bool     `json:"hands_over,omitempty"` // the new container gets the old one's files
	HasFiles  bool     `json:"has_files,omitempty"`  // there were some when the plan was made
	Yields    []string `json:"yields,omitempty"`     // those that it gives up for the new image's
	YieldsAll bool     `json:"yields_all,omitempty"` // or any, since the command has accepted that

	FileRule carryover.Rule `json:"start_files,omitzero"`

	Gated       bool          `json:"gated,omitempty"` // its group has a groupGate
	WasHealthy  bool          `json:"was_healthy,omitempty"`
	WasBroken   bool          `json:"was_broken,omitempty"` // it was unhealthy, or kept restarting
	StartPeriod time.Duration `json:"start_period,omitempty"`
	ProxiesLoad bool          `json:"proxies_load,omitempty"` // it has some, and none failed its test

	definition *Definition // nil keeps the settings

	// These are set only in an update.
	position
	Reruns bool `json:"reruns,omitempty"` // a finished job runs again with the new image
}

// teller adds a finding about the container.
type teller func(id string, level actions.Level, text string, options ...advice.Option)

// Labels on the container created by a recreate.
const (
	labelRecreated = "ringside.recreated" // identifies it, regardless of its name
	labelReplaces  = docker.LabelReplaces
	labelJoins     = "ringside.joins." // with the kind of a namespace: the name of its owner
)

// recreate replaces an ordinary container with one created from a newer image.
func recreate(engines Engines) actions.Action {
	return actions.Action{
		ID: RecreateID, Verb: "recreate", Title: "Recreate containers", Takes: fleet.KindContainer, Many: true,
		Help: "Update containers to a newer image, with the same settings and volumes.",
		Args: []actions.Arg{
			{Name: "image", Help: "the new image (default: the image that the container's tag now points to)"},
			{Name: "verify", Default: "5s", Check: checkTimeout, Help: "how long the new container must stay up"},
			{Name: "keep-env", Join: actions.JoinWithCommas, Help: "variables that keep their value even if the new image sets them, separated by commas"},
			{Name: "keep", Check: checkKeep, Help: "how long to keep the old container for a rollback (default: the engine's keep_replaced, or 7d)"},
			{Name: ArgSweep, Flag: true, Default: "false", Help: "skip a container that is on hold or opted out, or whose new image failed before, even if it is the only one"},
		},
		Why: func(env *actions.Env, targets []fleet.Target) string {
			for _, c := range watched(env, targets) {
				if why := managed(c); why != "" && len(targets) == 1 {
					return c.Name + " " + why
				}
			}
			return ""
		},
		Sweeps: func(args actions.Args) bool { return args[ArgSweep] == "true" },
		Build: func(ctx context.Context, env *actions.Env, targets []fleet.Target, args actions.Args) (*actions.Plan, error) {
			b := recreateBuilder{env: env, engines: engines, args: args, checker: updates.NewChecker(engines, env.Fleet)}
			defer b.checker.Close()
			if err := b.readHistory(ctx); err != nil {
				return nil, err
			}
			if len(targets) > 1 || args[ArgSweep] == "true" {
				return b.buildUpdate(ctx, targets)
			}
			return b.buildOne(ctx, targets[0])
		},
		Rebuild: actions.Rebuilding(func(_ context.Context, env *actions.Env, p recreationOrUpdate) (*actions.Plan, error) {
			if p.Groups != nil || p.Expired != nil {
				return p.update.plan(env, engines)
			}
			return p.recreation.plan(env, engines)
		}),
	}
}

// recreationOrUpdate holds the parameters of either plan, since their runs are of one kind.
type recreationOrUpdate struct {
	recreation
	update
}

// managed returns the reason a container cannot be recreated, or "".
func managed(c *docker.Container) string {
	name, kept := c.Replaced()
	switch {
	case kept:
		return "was replaced by " + name + ": recreate that container instead"
	case c.Labels[fleet.LabelService] != "":
		return "belongs to the service " + c.Labels[fleet.LabelService] + ": deploy the service instead"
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

// recreateBuilder reads what a recreate of one or several containers needs.
type recreateBuilder struct {
	env      *actions.Env
	engines  Engines
	args     actions.Args
	checker  *updates.Checker
	findings []actions.Finding
	replaced []*docker.Container // by an update
	history  history
}

// prepareLimit is the timeout for reading one container and its images.
const prepareLimit = time.Minute

func (b *recreateBuilder) tellerFor(t fleet.Target) teller {
	return func(id string, level actions.Level, text string, options ...advice.Option) {
		b.findings = append(b.findings, actions.NewFinding(id, level, t.String(), text).Offering(options...))
	}
}

func (b *recreateBuilder) keptVariables() []string {
	return strings.Fields(strings.ReplaceAll(b.args["keep-env"], ",", " "))
}

// checkKeptVariables requires that each name in --keep-env is among those that were found.
func (b *recreateBuilder) checkKeptVariables(found []string) error {
	for _, word := range b.keptVariables() {
		if !slices.Contains(found, word) {
			name, _, _ := strings.Cut(word, "=") // a value may be a secret
			return &actions.ArgumentError{Err: fmt.Errorf("recreate: --keep-env takes names of the container's variables; check %q", name)}
		}
	}
	return nil
}

func (b *recreateBuilder) buildOne(ctx context.Context, t fleet.Target) (*actions.Plan, error) {
	ctx, cancel := context.WithTimeout(ctx, prepareLimit)
	defer cancel()

	found := read(ctx, b.engines, t)
	if found.err != nil {
		return nil, found.err
	}
	c := found.c
	t.ID, t.Name = c.ID, c.Name
	if isOnPodman(b.engines, c) {
		return nil, fmt.Errorf("cannot recreate %s; %w: %s", t, actions.ErrNoWay, describePodman(c.Engine, "updates"))
	}
	if why := managed(c); why != "" {
		return nil, fmt.Errorf("cannot recreate %s: it %s", t, why)
	}

	d, err := b.beginDraft(ctx, t, c)
	if err != nil {
		return nil, err
	}
	if err := b.checkKeptVariables(d.Keep); err != nil {
		return nil, err
	}
	if err := d.chooseImage(ctx, b.checker, b.args["image"]); err != nil {
		return nil, err
	}
	if err := b.finishDraft(ctx, d); err != nil {
		return nil, err
	}
	d.tell("rollback/kept", actions.Note, d.describeKeeping(d.aside()))

	reaches, err := readReach(ctx, b.env, b.engines, []*docker.Container{c})
	if err != nil {
		return nil, err
	}
	b.judgeReach(d, reaches[c.ID])
	b.findings = append(b.findings, b.judgeGateway(c)...)
	if err := b.nameSiblings(ctx, d); err != nil {
		return nil, err
	}
	d.Frees = b.findExpired(ctx, []*docker.Container{c})

	p, err := d.plan(b.env, b.engines)
	if err != nil {
		return nil, err
	}
	sides, image := d.sides()
	p.Findings, p.Sides = append([]actions.Finding{image}, b.findings...), sides
	return p, nil
}

// nameSiblings says so if the recreate of one container leaves the rest of its application behind.
func (b *recreateBuilder) nameSiblings(ctx context.Context, d *draft) error {
	siblings, err := readSiblings(ctx, b.engines, d.c)
	if len(siblings) == 0 || d.Offered == "" {
		return err
	}

	var names []string
	for _, c := range siblings {
		names = append(names, c.Name)
	}
	b.findings = append(b.findings, leadingNote("update/siblings", d.Old.String(), "leaves "+fleet.Fold(names)+" on the old image; select them too, to update them together"))
	return nil
}

// draft is a recreation while it is being planned.
type draft struct {
	recreation
	e      *docker.Engine
	c      *docker.Container
	old    *docker.Original
	tell   teller
	cutOff bool           // from a namespace or a link, so it is recreated even without a newer image
	image  updates.Result // how the new image compares with the old one
}

// beginDraft reads what does not depend on the new image.
func (b *recreateBuilder) beginDraft(ctx context.Context, t fleet.Target, c *docker.Container) (d *draft, err error) {
	d = &draft{c: c, tell: b.tellerFor(t), recreation: recreation{Old: t, Running: lives(c), Policy: c.Policy, Grace: c.Grace, Started: c.Started,
		Networks: c.Networks, Token: fmt.Sprintf("%.12s-%d", c.ID, b.env.Now().UnixNano())}}
	d.Watch, _ = timeout(b.args["verify"])
	d.e, _ = b.engines.Engine(t.Scope)
	b.findings = append(b.findings, d.halfRecreated(ctx, b.env, d.e)...)

	if d.old, err = d.e.Original(ctx, c.ID); err != nil {
		return nil, err
	}
	d.OldRef = sanitize.Line(d.old.Settings().Config.Image)
	d.OldImage = c.ImageID
	d.Links = c.Links
	d.HasAlias = hasOwnAlias(c, d.old.Settings())
	d.StartPeriod = c.StartPeriod
	d.WasHealthy = c.Health == docker.Healthy
	d.WasBroken = c.Health == docker.Unhealthy || c.State == docker.Restarting || c.IsInCrashLoop(b.env.Now())
	d.Retain = b.retentionOn(d.e)
	d.Keep = slices.DeleteFunc(b.keptVariables(), func(name string) bool { return !d.old.Has(name) })

	if d.cutOff, err = d.rejoin(ctx, d.e, c, d.tell); err != nil {
		return nil, err
	}
	err = d.relink(ctx, d.e, c, d.tell)
	d.cutOff = d.cutOff || len(d.Relinks) > 0
	return d, err
}

// finishDraft reports what changes with the new image, and what stays behind.
func (b *recreateBuilder) finishDraft(ctx context.Context, d *draft) error {
	if d.old.ImageGone() {
		b.findings = append(b.findings, actions.NotChecked("change/inherited", d.Old.String(),
			"its image is gone, so the inherited settings are unknown; the new container keeps all variables and the command, even if the new image changes them"))
	}
	if err := d.compare(ctx, b.env.Fleet, d.e, d.old, d.tell); err != nil {
		return err
	}

	if d.ImageID != d.c.ImageID {
		d.Offered = cmp.Or(d.image.Digest, d.ImageID)
	}
	b.judgeRetry(ctx, d)
	b.checkMountedPaths(ctx, d)
	if err := b.checkAwaitedJobs(ctx, d); err != nil {
		return err
	}

	// Whoever names a rejected image again may mean its site to differ, and gets a pause to accept that.
	insists := d.Retries && b.args["image"] != ""
	d.Gated = b.env.Comparer != nil && !insists
	return b.planFiles(ctx, d)
}

// judgeReach blocks the replacement of a proxy that cannot start, since no rollback could start it either.
func (b *recreateBuilder) judgeReach(d *draft, r reach) {
	found := r.judgeProxies(d.c, nil)
	d.reach = r
	d.ProxiesLoad = r.proxies != nil && !actions.HasFinding(found, findingUnloadable)

	for _, f := range found {
		if f.Level == actions.Warn && actions.HasFinding(r.judgeStop(d.c), findingUnloadable) {
			f.Level = actions.Block
		}
		b.findings = append(b.findings, f)
	}
}

func hasDigest(repoDigests []string, digest string) bool {
	return slices.ContainsFunc(repoDigests, func(d string) bool { return strings.HasSuffix(d, "@"+digest) })
}
