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
	"ringside/backends/docker"
	"ringside/backends/docker/compose"
	"ringside/backends/docker/sharing"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
)

// Conditions of depends_on.
const (
	isStarted   = "service_started"
	isCompleted = docker.WhenCompleted
)

// dependency is a long-lived part of the Compose file on one engine.
type dependency struct {
	Engine    string `json:"engine"`
	Project   string `json:"project"`
	Service   string `json:"service"`
	Condition string `json:"condition"`
	File      string `json:"file,omitempty"` // its Compose file, if that is not the service's
	Sum       string `json:"sum,omitempty"`  // checksum of its spec, if its container has to be created

	MovedAt string `json:"moved_at,omitempty"` // a path at which it mounts MovedTo; see followUpgrade
	MovedTo string `json:"moved_to,omitempty"`
}

func (n dependency) String() string { return n.Project + "/" + n.Service }

// listContainers returns the part's containers.
func (n dependency) listContainers(ctx context.Context, e *docker.Engine) ([]*docker.Container, error) {
	ctx, cancel := bound.Silence(ctx, askLimit)
	defer cancel()
	list, err := e.Labelled(ctx, "com.docker.compose.project="+n.Project, "com.docker.compose.service="+n.Service)
	return slices.DeleteFunc(list, func(c *docker.Container) bool { _, isKept := c.Replaced(); return isKept }), err
}

// isMetBy reports whether a container meets the condition.
func (n dependency) isMetBy(c *docker.Container) bool { return c.Meets(n.Condition) }

func (n dependency) query(s fleet.Service, e *docker.Engine, c fleet.Colour, tag string) composeQuery {
	if n.File != "" {
		s.Compose = fleet.Compose{File: n.File}
	}
	return composeQuery{service: s, engine: n.Engine, remote: services.Remote(e), colour: c, tag: tag, role: fleet.Role{Name: n.Service, Kind: fleet.LongLived}}
}

// needCheck checks the parts that a release depends on.
type needCheck struct {
	*facts
	services.Findings
	needPlan
	seen map[dependency]bool
}

// needPlan has the long-lived parts that a release depends on.
type needPlan struct {
	longLived     []dependency   // all of them
	toStart       []dependency   // in order
	servers       []record.Need  // those that have to keep running
	migrated      []fleet.Target // the containers whose data the deploy may alter
	unreadEngines []string
	variables     compose.Variables // of those to be created
}

// checkNeeds checks that the long-lived parts run, and whatever else depends_on names.
func checkNeeds(ctx context.Context, f *facts) (needPlan, services.Findings, error) {
	ck := needCheck{facts: f, seen: map[dependency]bool{}}
	if err := ck.judgeDependencies(ctx); err != nil {
		return needPlan{}, nil, err
	}
	if err := ck.judgeLongLivedRoles(ctx); err != nil {
		return needPlan{}, nil, fmt.Errorf("deploy: %w", err)
	}

	for _, part := range ck.longLived {
		part.Condition = isCompleted
		if isTask := ck.seen[part]; !isTask {
			ck.servers = append(ck.servers, record.Need{Engine: part.Engine, Part: part.Service})
		}
	}
	return ck.needPlan, ck.Findings, nil
}

// judgeDependencies covers the depends_on of the release's containers.
func (ck *needCheck) judgeDependencies(ctx context.Context) error {
	for i, f := range ck.onEngines {
		for _, d := range f.web.Needs {
			if r, _ := ck.service.Role(d.Service); r.Kind.Lasts() {
				ck.ComposeNotes(ck.service, []compose.Note{{Key: "role-order", Risk: compose.Noticeable, Text: fmt.Sprintf("the release does not wait for %s: a %s starts only once users have moved", r.Name, r.Kind)}})
			}
		}
		for _, d := range f.joinSpecs().Needs {
			if err := ck.judgeDependency(ctx, ck.engines[i], d, f); err != nil {
				return err
			}
		}
	}
	return nil
}

// judgeLongLivedRoles covers those of ringside.yaml, even if nothing depends on them.
func (ck *needCheck) judgeLongLivedRoles(ctx context.Context) error {
	for _, r := range ck.service.Roles {
		if r.Kind != fleet.LongLived {
			continue
		}
		engine := ck.service.Places(r, ck.colour)[0]
		in, err := composeQuery{service: ck.service, engine: engine, colour: ck.colour, role: r, tag: ck.want.tag}.read(ctx)
		if err == nil {
			err = ck.judgeDependency(ctx, engine, docker.Need{Project: in.Config.Labels["com.docker.compose.project"], Service: r.Name, Condition: isStarted}, engineFacts{})
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// mayMigrate reports whether a deploy may alter the data of a long-lived part. A service without a job can
// only migrate its SQL database as it starts, and many frameworks do.
func mayMigrate(s fleet.Service, c *docker.Container) bool {
	return sharing.KeepsData(c) && (sharing.MayRunSQL(c) || s.Has(fleet.Job))
}

// declareMigrationAtStart keeps backups away while a release starts. A service without a migration job may
// migrate its databases then, at any time until it has passed the gate.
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

// judgeDependency judges one dependency of a container on the given engine.
func (ck *needCheck) judgeDependency(ctx context.Context, engine string, d docker.Need, f engineFacts) error {
	switch role, isRole := ck.service.Role(d.Service); {
	case role.Kind == fleet.LongLived:
		engine = ck.service.Places(role, ck.colour)[0]
	case isRole || isWebRole(ck.service, d.Service):
		return nil // the release has its own
	}

	n := dependency{Engine: engine, Project: d.Project, Service: d.Service, Condition: d.Condition}
	e, ok := ck.Engine(engine)
	if ck.seen[n] || !ok || f.err != nil {
		return nil
	}
	ck.markSeen(n)

	existing, err := n.listContainers(ctx, e)
	if err != nil {
		ck.Unseen("depends_on/unread", actions.Block, engine, "cannot tell whether %s runs: %v", n, err)
		ck.unreadEngines = append(ck.unreadEngines, engine)
		return nil
	}

	isTask := n.Condition == isCompleted
	for _, c := range existing {
		if !isTask && mayMigrate(ck.service, c) {
			appendOnce(&ck.migrated, services.ContainerTarget(ck.service, engine, c.ID, c.Name))
		}
	}

	sharesBuild := d.Built && (!ck.service.FromCompose || slices.Contains(f.web.Twins, d.Service))
	switch {
	case isTask && (sharesBuild || ck.isOwnImage(d.Image, f)):
		ck.judgeUndeclaredJob(n, existing)
	case !slices.ContainsFunc(existing, n.isMetBy):
		return ck.planStart(ctx, n, existing, f)
	case isTask && d.Built: // it may be a migration, from another stage of the Dockerfile
		ck.Add("depends_on/not-again", actions.Warn, engine, "%s does not run for this release: it has its own image. To build and run it again, remove the container %s, and deploy with %s", n, existing[0].Name, advice.Flag("start-missing"))
	case isTask && n.isOutdated(ctx, ck.service, e, existing[0]):
		ck.Add("depends_on/not-again", actions.Warn, engine, "%s has changed, but does not run for this release: add roles: {%s: job} to the service in ringside.yaml", n, n.Service)
	}
	return nil
}

// markSeen lists a part once, whatever its conditions. Each condition implies that it has started.
func (ck *needCheck) markSeen(n dependency) {
	ck.seen[n] = true
	n.Condition = isStarted
	ck.seen[n] = true
	appendOnce(&ck.longLived, n)
}

// judgeUndeclaredJob blocks the plan unless a task with the release's own image has run for this release.
func (ck *needCheck) judgeUndeclaredJob(n dependency, existing []*docker.Container) {
	ranWithRelease := func(c *docker.Container) bool { return n.isMetBy(c) && c.Digest != "" && c.Digest == ck.release.Digest }
	if !slices.ContainsFunc(existing, ranWithRelease) {
		ck.Add("depends_on/earlier", actions.Block, n.Engine, "%s has not run with this release; to run it in each deploy, add roles: {%s: job} to the service in ringside.yaml", n, n.Service)
	}
}

// planStart starts a part that does not meet its condition, or says why the deploy cannot.
func (ck *needCheck) planStart(ctx context.Context, n dependency, existing []*docker.Container, f engineFacts) error {
	_, isRole := ck.service.Role(n.Service)
	isTask := n.Condition == isCompleted
	isRunning := slices.ContainsFunc(existing, func(c *docker.Container) bool { return !isStopped(c) })
	hasNoEngine := !isRole && !isTask && len(ck.service.Engines) > 1

	switch {
	case isRunning || (isTask && !ck.service.FromCompose):
		ck.blockUnmet(n, "")
	case len(existing) == 0 && hasNoEngine: // a database on each engine is rarely what is meant
		ck.blockUnmet(n, fmt.Sprintf("; start it, or set the engine that runs it: roles: {%s: {kind: long-lived, engine: NAME}}", n.Service))
	case !ck.hasFlag("start-missing"):
		ck.blockUnmet(n, "; to start it, deploy with --start-missing")
		ck.Offer(advice.Flag("start-missing"))
	case len(existing) == 0:
		return ck.planCreation(ctx, n, f)
	default:
		ck.toStart = append(ck.toStart, n)
	}
	return nil
}

func (ck *needCheck) blockUnmet(n dependency, remedy string) {
	ck.Add("depends_on/unmet", actions.Block, n.Engine, "%s does not meet the Compose file's condition (%s)%s", n, n.Condition, remedy)
}

// planCreation creates and starts a part that has no container, after its own dependencies.
func (ck *needCheck) planCreation(ctx context.Context, n dependency, f engineFacts) error {
	e, _ := ck.Engine(n.Engine)
	in, err := n.query(ck.service, e, ck.colour, ck.want.tag).read(ctx)
	if err != nil {
		return fmt.Errorf("deploy: %w", err)
	}
	if in.Image == "" {
		ck.blockUnmet(n, "; it has no image, so start it with docker compose up")
		return nil
	}

	for _, d := range in.Needs {
		if err := ck.judgeDependency(ctx, n.Engine, d, f); err != nil {
			return err
		}
	}

	for i := range in.Notes {
		in.Notes[i].Text = n.Service + ": " + in.Notes[i].Text
	}
	ck.ComposeNotes(ck.service, withoutUnset(in.Notes))
	ck.variables.Add(in.Variables)
	if web := ck.service.Compose.Service; slices.Contains(in.Addresses, web) && !ck.service.Headless() {
		ck.Add("compose/unreachable", actions.Warn, ck.service.Name, "%s cannot reach the host %s: each release gives its containers new names; use the proxy, or strategy: in-place", n.Service, web)
	}

	if in.Host.RestartPolicy.Name == "" && n.Condition != isCompleted {
		ck.AddOnce("compose/no-restart", actions.Note, ck.service.Name, "a reboot leaves %s stopped; add restart: unless-stopped in the Compose file", n.Service)
	}

	ck.Include(checkNameAndPorts(n, in, ck.tenants[n.Engine].Containers))
	exposure.JudgePorts(&ck.Findings, ck.service.Name+"/"+n.Service, in.OpenPorts, nil)
	exposure.JudgeBuild(ctx, &ck.Findings, ck.service.Name, in.Build, e, nil)
	services.BaseCheck{Fleet: ck.env.Fleet, Engine: e, Subject: ck.service.Name}.JudgePart(ctx, &ck.Findings, in.Build)
	n.Sum = in.Sum(ck.run)
	if err := n.followUpgrade(ck.state.History, &in); err != nil {
		ck.Refuse("data/upgraded", ck.service.Name+"/"+n.Service, "%v", err)
	}
	ck.Lead("depends_on/created", n.Engine, "has no container of %s: it is created first, and a rollback leaves it running", n)
	ck.toStart = append(ck.toStart, n)
	return nil
}

func isStopped(c *docker.Container) bool {
	return c.State == docker.Created || c.State == docker.Exited
}
