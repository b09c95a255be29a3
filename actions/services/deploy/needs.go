package deploy

import (
	"context"
	"fmt"
	"slices"

	"ringside/actions"
	"ringside/actions/reading/record"
	"ringside/actions/services"
	"ringside/actions/services/exposure"
	"ringside/backends/base/bound"
	"ringside/backends/base/retry"
	"ringside/backends/docker"
	"ringside/backends/docker/compose"
	"ringside/backends/docker/sharing"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
)

// Conditions of depends_on.
const (
	isStarted   = "service_started"
	isHealthy   = "service_healthy"
	isCompleted = "service_completed_successfully"
)

// need is a long-lived part of the Compose file on one engine.
type need struct {
	Engine    string `json:"engine"`
	Project   string `json:"project"`
	Service   string `json:"service"`
	Condition string `json:"condition"`
	File      string `json:"file,omitempty"` // its Compose file, if that is not the service's
	Sum       string `json:"sum,omitempty"`  // checksum of its spec, if its container has to be created

	MovedAt string `json:"moved_at,omitempty"` // a path at which it mounts MovedTo; see followUpgrade
	MovedTo string `json:"moved_to,omitempty"`
}

func (n need) String() string { return n.Project + "/" + n.Service }

// containers returns the part's containers.
func (n need) containers(ctx context.Context, e *docker.Engine) ([]*docker.Container, error) {
	ctx, cancel := bound.Silence(ctx, askLimit)
	defer cancel()
	list, err := e.Labelled(ctx, "com.docker.compose.project="+n.Project, "com.docker.compose.service="+n.Service)
	return slices.DeleteFunc(list, func(c *docker.Container) bool { _, isKept := c.Replaced(); return isKept }), err
}

// met reports whether a container meets the condition.
func (n need) met(c *docker.Container) bool {
	switch n.Condition {
	case isHealthy:
		return c.State == docker.Running && c.Health == docker.Healthy
	case isCompleted:
		return c.State == docker.Exited && c.ExitCode == 0
	}
	return c.State == docker.Running
}

func (n need) wish(s fleet.Service, e *docker.Engine, c fleet.Colour, tag string) wish {
	if n.File != "" {
		s.Compose = fleet.Compose{File: n.File}
	}
	return wish{s: s, engine: n.Engine, remote: services.Remote(e), colour: c, tag: tag, role: fleet.Role{Name: n.Service, Kind: fleet.LongLived}}
}

// needing checks the parts that a release depends on.
type needing struct {
	*look
	start bool // start those that are not running
	seen  map[need]bool
}

// judgeNeeds checks that the long-lived parts run, and whatever else depends_on names.
func (l *look) judgeNeeds(ctx context.Context, start bool) error {
	n := needing{l, start, map[need]bool{}}
	for i, f := range l.found {
		for _, d := range f.spec.Needs {
			if r, _ := l.s.Role(d.Service); r.Kind.Lasts() {
				l.ComposeNotes(l.s, []compose.Note{{Key: "role-order", Risk: compose.Noticeable, Text: fmt.Sprintf("the release does not wait for %s: a %s starts only once users have moved", r.Name, r.Kind)}})
			}
		}
		for _, d := range f.all().Needs {
			if err := n.check(ctx, l.engines[i], d, f); err != nil {
				return err
			}
		}
	}
	for _, r := range l.s.Roles {
		if r.Kind != fleet.LongLived {
			continue
		}
		engine := l.s.Places(r, l.colour)[0]
		in, err := wish{s: l.s, engine: engine, colour: l.colour, role: r, tag: l.want.tag}.read(ctx)
		if err == nil {
			err = n.check(ctx, engine, docker.Need{Project: in.Config.Labels["com.docker.compose.project"], Service: r.Name, Condition: isStarted}, found{})
		}
		if err != nil {
			return fmt.Errorf("deploy: %w", err)
		}
	}

	for _, part := range l.longLived {
		part.Condition = isCompleted
		if isTask := n.seen[part]; !isTask {
			l.p.Origin.Needs = append(l.p.Origin.Needs, record.Need{Engine: part.Engine, Part: part.Service})
		}
	}
	return nil
}

// mayMigrate reports whether a deploy may alter the data of a long-lived part. A service without a job can
// only migrate its SQL database as it starts, and many frameworks do.
func (l *look) mayMigrate(c *docker.Container) bool {
	return sharing.KeepsData(c) && (sharing.MayRunSQL(c) || l.s.Has(fleet.Job))
}

// declareMigrationAtStart makes the new release of a service without a job use its databases until it has
// passed the gate.
func (p params) declareMigrationAtStart(s fleet.Service, steps []actions.Step) {
	if s.Has(fleet.Job) {
		return
	}
	for i, step := range steps {
		if step.Key == services.StepStart || step.Key == services.StepGate {
			steps[i].Effects = slices.Concat(step.Effects, actions.Uses.InManner(actions.ToMigrate, p.Stores...))
		}
	}
}

// addStore notes something with data that the deploy may migrate.
func (l *look) addStore(t fleet.Target) {
	if !slices.Contains(l.p.Stores, t) {
		l.p.Stores = append(l.p.Stores, t)
	}
}

// check judges one dependency of a container on the given engine.
func (l needing) check(ctx context.Context, engine string, d docker.Need, f found) error {
	role, declared := l.s.Role(d.Service)
	if declared && role.Kind != fleet.LongLived || !declared && d.Service == l.s.Compose.Service && !l.s.Headless() {
		return nil // the release has its own
	}
	if declared {
		engine = l.s.Places(role, l.colour)[0]
	}
	n := need{Engine: engine, Project: d.Project, Service: d.Service, Condition: d.Condition}
	weaker := n
	weaker.Condition = isStarted
	e, ok := l.Engine(engine)
	if l.seen[n] || !ok || f.err != nil {
		return nil
	}
	if !l.seen[weaker] {
		l.longLived = append(l.longLived, weaker)
	}
	l.seen[n], l.seen[weaker] = true, true
	list, err := n.containers(ctx, e)
	if err != nil {
		l.Unseen("depends_on/unread", actions.Block, engine, "cannot tell whether %s runs: %v", n, err)
		return nil
	}
	for _, c := range list {
		if n.Condition != isCompleted && l.mayMigrate(c) {
			l.addStore(services.ContainerTarget(l.s, engine, c.ID, c.Name))
		}
	}

	ownBuild := d.Built && (!l.s.FromCompose || slices.Contains(f.twins, d.Service))
	if n.Condition == isCompleted && (ownBuild || l.ours(d.Image, f)) {
		if !slices.ContainsFunc(list, func(c *docker.Container) bool { return n.met(c) && c.Digest != "" && c.Digest == l.p.Release.Digest }) {
			l.Add("depends_on/earlier", actions.Block, engine, "%s has not run with this release; to run it in each deploy, add roles: {%s: job} to the service in ringside.yaml", n, n.Service)
		}
		return nil
	}
	if slices.ContainsFunc(list, n.met) {
		if n.Condition == isCompleted && d.Built { // it may be a migration, from another stage of the Dockerfile
			l.Add("depends_on/not-again", actions.Warn, engine, "%s does not run for this release: it has its own image. To build and run it again, remove the container %s, and deploy with %s", n, list[0].Name, advice.Flag("start-missing"))
		} else if n.Condition == isCompleted && n.isOutdated(ctx, l.s, e, list[0]) {
			l.Add("depends_on/not-again", actions.Warn, engine, "%s has changed, but does not run for this release: add roles: {%s: job} to the service in ringside.yaml", n, n.Service)
		}
		return nil
	}
	unmet := func(remedy string, options ...advice.Option) {
		l.Add("depends_on/unmet", actions.Block, engine, "%s does not meet the Compose file's condition (%s)%s", n, n.Condition, remedy)
		l.Offer(options...)
	}
	homeless := !declared && len(l.s.Engines) > 1 && n.Condition != isCompleted
	switch {
	case n.Condition == isCompleted && !l.s.FromCompose, slices.ContainsFunc(list, func(c *docker.Container) bool { return !stopped(c) }):
		unmet("")
		return nil
	case len(list) == 0 && homeless: // a database on each engine is rarely what is meant
		unmet(fmt.Sprintf("; start it, or set the engine that runs it: roles: {%s: {kind: long-lived, engine: NAME}}", n.Service))
		return nil
	case !l.start:
		unmet("; to start it, deploy with --start-missing", advice.Flag("start-missing"))
		return nil
	}
	if len(list) == 0 {
		in, err := n.wish(l.s, e, l.colour, l.want.tag).read(ctx)
		if err != nil {
			return fmt.Errorf("deploy: %w", err)
		}
		if in.Image == "" {
			unmet("; it has no image, so start it with docker compose up")
			return nil
		}
		for _, d := range in.Needs {
			if err := l.check(ctx, engine, d, f); err != nil {
				return err
			}
		}
		for i := range in.Notes {
			in.Notes[i].Text = n.Service + ": " + in.Notes[i].Text
		}
		l.ComposeNotes(l.s, in.Notes)
		if web := l.s.Compose.Service; slices.Contains(in.Addresses, web) && !l.s.Headless() {
			l.Add("compose/unreachable", actions.Warn, l.s.Name, "%s cannot reach the host %s: each release gives its containers new names; use the proxy, or strategy: in-place", n.Service, web)
		}
		l.judgeRoomFor(n, in)
		exposure.JudgePorts(&l.Findings, l.s.Name+"/"+n.Service, in.OpenDatabasePorts, nil)
		exposure.JudgeBuild(ctx, &l.Findings, l.s.Name, in.Build, e, nil)
		n.Sum = in.Sum(l.p.Run)
		if err := n.followUpgrade(l.st.History, &in); err != nil {
			l.Refuse("data/upgraded", l.s.Name+"/"+n.Service, "%v", err)
		}
		l.Lead("depends_on/created", engine, "has no container of %s: it is created first, and a rollback leaves it running", n)
	}
	l.p.Needs = append(l.p.Needs, n)
	return nil
}

func stopped(c *docker.Container) bool { return c.State == docker.Created || c.State == docker.Exited }

// needStep returns the step that starts a long-lived part. It never replaces a container, and
// a rollback leaves the part running.
func (d *deployment) needStep(s fleet.Service, p params, n need) (actions.Step, error) {
	e, ok := d.Engine(n.Engine)
	if !ok {
		return actions.Step{}, fmt.Errorf("engine %s is not in the fleet any more", n.Engine)
	}

	hasFailed := false // a container in a crash loop runs for moments
	return services.Stays(actions.Step{Target: services.ContainerTarget(s, n.Engine, "", n.Project+"-"+n.Service), Key: services.StepNeed,
		Name: fmt.Sprintf("start %s on %s", n, n.Engine), Timeout: pullLimit,
		Done: func(ctx context.Context) (bool, error) {
			list, err := n.containers(ctx, e)
			return !hasFailed && slices.ContainsFunc(list, n.met), err
		},
		Do: func(ctx context.Context, pr actions.Progress) error {
			list, err := n.containers(ctx, e)
			if err == nil && n.Sum != "" && (len(list) == 0 || list[0].State == docker.Created) {
				if err = n.create(ctx, pr, e, n.wish(s, e, p.Colour, p.Release.Version), p.Run, len(list) > 0); err == nil {
					list, err = n.containers(ctx, e)
				}
			}
			if err != nil {
				return err
			}
			if len(list) == 0 {
				return actions.NothingDone(fmt.Errorf("%s has no container any more; make a new plan", n))
			}
			if err := checkOnlyServer(ctx, e, list[0]); err != nil {
				return err
			}
			if err := e.Start(ctx, list[0].ID); err != nil {
				return err
			}
			if n.Condition == isCompleted {
				return n.awaitExit(ctx, e, list[0].ID)
			}
			if err := services.AwaitHealthy(ctx, e, list[0].Name, s.Gate.Within); err != nil {
				c, _ := e.Get(ctx, list[0].ID)
				hasFailed = c != nil && c.Restarts > 0
				return err
			}
			if c, err := e.Get(ctx, list[0].ID); err != nil || n.met(c) {
				return err
			}
			return fmt.Errorf("%s has no health check, which the Compose file's condition needs", n)
		}}), nil
}

// awaitExit waits for a part that prepares something and ends.
func (n need) awaitExit(ctx context.Context, e *docker.Engine, id string) error {
	for {
		c, err := e.Get(ctx, id)
		switch {
		case err != nil || n.met(c):
			return err
		case c.State == docker.Exited:
			return advice.Errorf("%s exited with code %d; see %s", n, c.ExitCode, advice.Command("containers logs", n.Engine+"/"+c.Name))
		}
		if err := retry.Sleep(ctx, jobPace); err != nil {
			return err
		}
	}
}

// define returns the part's container as it was planned.
func (n need) define(ctx context.Context, e *docker.Engine, w wish, run string) (compose.Container, error) {
	in, err := w.unchanged(ctx, run, n.Sum)
	if err != nil {
		return in, err
	}

	in.Spec = in.Clone()
	if n.MovedTo != "" {
		in.Remount(n.MovedAt, n.MovedTo)
	}
	in.LimitLog(w.s.LogLimit)
	if w.s.FromCompose {
		definition, _ := n.fingerprint(ctx, w.s, e, run) // Unapplied reports an empty one
		in.SetLabel(labelDefinition, definition)
		in.SetLabel(labelFiles, in.SumFiles())
	}
	return in, nil
}

// provide gets the image and the networks that a part needs.
func provide(ctx context.Context, pr actions.Progress, e *docker.Engine, in compose.Container) (err error) {
	builder := services.NewBuilder(e, pr)
	defer services.NoteUnpulled(pr, builder)

	if in.Build != nil {
		err = builder.Build(ctx, in.Image, *in.Build, in.Image)
	} else if _, err = e.ImageOf(ctx, in.Image); docker.IsNotFound(err) {
		_, err = e.PullFor(ctx, in.Image, in.Platform, docker.Summed(pr.Amount))
		if err != nil && in.FallbackBuild != nil {
			pr.Log("%v", err)
			err = builder.Build(ctx, in.Image, *in.FallbackBuild, in.Image)
		}
	}
	if err == nil {
		_, err = e.MakeNetworks(ctx, in.Spec)
	}
	return err
}

// create makes the part's container ready to start. exists is set if an earlier attempt created it.
func (n need) create(ctx context.Context, pr actions.Progress, e *docker.Engine, w wish, run string, exists bool) error {
	in, err := n.define(ctx, e, w, run)
	if err != nil {
		return actions.NothingDone(err)
	}

	if !exists {
		if err := provide(ctx, pr, e, in); err != nil {
			return err
		}
		if _, _, err := e.Create(ctx, in.Called, in.Spec); err != nil {
			return err
		}
	}

	c, err := e.Get(ctx, in.Called)
	if err == nil {
		err = e.Attach(ctx, c, in.Spec)
	}
	if err == nil {
		err = services.PrepareRelatives(ctx, e, c.ID, in)
	}
	if err == nil && in.Files != nil {
		err = e.Put(ctx, c.ID, in.Files)
	}
	return err
}
