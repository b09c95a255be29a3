package machines

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"ringside/actions"
	"ringside/actions/instances"
	"ringside/actions/reading/deployed"
	"ringside/actions/reading/record"
	"ringside/actions/services"
	"ringside/actions/services/gate"
	"ringside/actions/services/lock"
	"ringside/actions/services/swap"
	"ringside/backends/base/human"
	"ringside/backends/cloud"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
)

// deployParams holds everything needed to rebuild a deploy. Others read its first fields as those of any deploy.
type deployParams struct {
	Run      string           `json:"run"`
	Service  string           `json:"service"`
	Colour   fleet.Colour     `json:"colour"`
	Release  deployed.Release `json:"release"`
	Was      deployed.Release `json:"was"`
	Swap     *swap.Params     `json:"swap,omitempty"`
	Ending   *swap.Ending     `json:"ending,omitempty"`
	Hooks    []fleet.Hook     `json:"hooks,omitempty"`
	Ways     []gate.Way       `json:"ways,omitempty"`
	Machines newGroup         `json:"machines"`
	Replaced *removal         `json:"replaced,omitempty"`
}

// newGroup is the group that a deploy creates or completes.
type newGroup struct {
	Group      string             `json:"group"` // the run that it is named after
	Count      int                `json:"count"`
	Definition string             `json:"definition"` // see sumDefinition
	Image      fleet.MachineImage `json:"image"`      // has no Ref if this run builds it
	Where      cloud.Where        `json:"where"`
}

// deployPlanner makes the parameters and the findings of a deploy.
type deployPlanner struct {
	Strategy
	env    *actions.Env
	client *cloud.Client
	state  services.Present // as it will be once an unfinished swap has ended
	runs   []actions.RunRecord
	args   actions.Args
	params deployParams
	found  services.Findings
}

func (x Strategy) prepareDeploy(ctx context.Context, env *actions.Env, s fleet.Service, args actions.Args) (*actions.Plan, error) {
	d, err := x.newPlanner(ctx, env, s, args)
	if err != nil {
		return nil, err
	}
	image, err := x.chooseImage(d.state, d.client.Spec, args["image"])
	if err != nil {
		return nil, &actions.ArgumentError{Err: fmt.Errorf("deploy: %w", err)}
	}
	return d.prepare(ctx, services.AfterAllReleases(actions.NewID(env.Now()), d.state), image)
}

// PrepareUnbuilt checks the deploy of an image that earlier steps of the same run will build.
func (x Strategy) PrepareUnbuilt(ctx context.Context, env *actions.Env, s fleet.Service, run string, args actions.Args) (*actions.Plan, error) {
	d, err := x.newPlanner(ctx, env, s, args)
	if err != nil {
		return nil, err
	}
	if b, _ := x.Builds().Find(s.Machines.Build); b.Environment != "" && fleet.Misplaced(b.Environment, d.client.Spec.Environment) {
		return nil, fmt.Errorf("%s is in production, and %s builds for %s", d.client.Spec.Name, b.Name, b.Environment)
	}
	return d.prepare(ctx, run, fleet.MachineImage{Build: s.Machines.Build, Run: run})
}

func (x Strategy) newPlanner(ctx context.Context, env *actions.Env, s fleet.Service, args actions.Args) (*deployPlanner, error) {
	if shares, _ := fleet.ParseShares(args[swap.CanaryArg.Name]); shares != nil && args["swap"] != "true" {
		return nil, &actions.ArgumentError{Err: advice.Errorf("deploy: a canary moves users; add %s", advice.Flag("swap"))}
	}
	client, st, err := readWhole(ctx, env, x.World, s)
	if err != nil {
		return nil, fmt.Errorf("deploy: nothing was changed: %w", err)
	}
	return &deployPlanner{Strategy: x, env: env, client: client, state: st, runs: services.Runs(ctx, env, s), args: args}, nil
}

// readWhole fails unless the cloud has listed all its instances, and every proxy answers.
func readWhole(ctx context.Context, env *actions.Env, w services.World, s fleet.Service) (*cloud.Client, services.Present, error) {
	client, err := services.FindCloud(w, s)
	if err != nil {
		return nil, services.Present{}, err
	}

	st := services.NowWithin(ctx, env, w, s, cloud.CallLimit)
	err = st.EngineErr(s.Machines.Cloud)
	for _, p := range st.Proxies {
		err = cmp.Or(err, p.Err)
	}
	return client, st, err
}

func (d *deployPlanner) prepare(ctx context.Context, run string, image fleet.MachineImage) (*actions.Plan, error) {
	s := d.state.Service.Service
	userData, err := readUserData(s.Machines)
	if err != nil {
		return nil, &actions.ArgumentError{Err: err}
	}
	where, err := d.client.Where(ctx)
	if err != nil {
		return nil, err
	}

	d.params = deployParams{Run: run, Service: s.Name, Hooks: services.Hooks(s, fleet.BeforeDeploy, fleet.AfterDeploy)}
	d.params.Machines = newGroup{Group: run, Count: s.Machines.Count, Definition: sumDefinition(s.Machines, userData), Image: image, Where: where}
	d.params.Release = deployed.Release{Run: run, Image: image.Ref, Version: nameRelease(image), Digest: image.Tags()[fleet.LabelDigest], By: d.env.Actor.User, At: d.env.Now()}
	if err := d.chooseColour(ctx); err != nil {
		return nil, err
	}

	switch isLive := d.isAlreadyLive(); {
	case isLive && d.params.Ending == nil:
		return nil, advice.Errorf("deploy: %w: %s %s is already live, with the same image and settings. To deploy it again, run: %s",
			actions.ErrNothingToDo, s.Name, d.params.Was.Name(), deployed.CatchUp(s))
	case isLive:
		d.params.Ending.IsAll = true
		d.params.Release = d.params.Was
		d.params.Machines.Group = d.params.Was.Run
	default:
		if err := d.checkGroup(ctx); err != nil {
			return nil, err
		}
		if err := d.checkSwap(ctx); err != nil {
			return nil, err
		}
	}
	lock.Check(ctx, &d.found, d.env, d.World, s)

	plan, err := d.planDeploy(d.env, s, d.params)
	if err != nil {
		return nil, err
	}
	d.found = append(d.found, instances.Located(s.Machines.Cloud, where, plan))
	plan.Findings = d.found.LeadingFirst()
	return plan, nil
}

// chooseColour takes the one that is idle once an unfinished swap has ended. Without --swap, no user moves for that.
func (d *deployPlanner) chooseColour(ctx context.Context) error {
	swaps := d.args["swap"] == "true"
	d.state.History = record.Merge(d.state.History, services.HistoryIn(d.runs, d.state.Service.Service))
	d.state.MarkFailures()
	if ending := swap.FindEnding(ctx, d.env, d.World, d.state, d.params.Run, false); ending != nil && (swaps || !ending.MovesUsers()) {
		ending.MayGoBack = swaps
		d.params.Ending = ending
		d.state = ending.Presume(d.state)
	}

	d.found.Include(services.CheckProxies(d.state, false))
	if d.state.Live == "" {
		return swap.Undecided("deploy", d.state, d.found)
	}
	d.params.Colour = d.state.Live.Other()
	d.params.Was, _ = d.state.Colour(d.state.Live).Release()
	return nil
}

// isAsked reports whether a group has the image and the settings of this deploy.
func (d *deployPlanner) isAsked(g *record.Group) bool {
	wanted := d.params.Machines
	return g != nil && g.Image == wanted.Image.Ref && g.Machines[0].Tags[record.TagDefinition] == wanted.Definition
}

func (d *deployPlanner) isAlreadyLive() bool {
	live := d.state.Colour(d.state.Live)
	if e := d.params.Ending; e != nil && e.Kind != swap.Accepts && e.Kind != swap.Finishes {
		return false
	}

	isReady, _ := d.state.Ready(d.state.Live)
	isForced := d.args["image"] == deployed.LiveImage
	return d.isAsked(live.Group()) && isReady && !isForced && services.CheckAddresses(d.state.Service, d.state.Live) == nil
}

// canComplete reports whether the idle colour has the very group that an earlier deploy has begun.
func (d *deployPlanner) canComplete(groups []*record.Group) bool {
	isBroken := func(m record.Machine) bool { return m.State == cloud.Failed || m.Requested == cloud.Deleted }
	return len(groups) == 1 && d.isAsked(groups[0]) && groups[0].Run > d.params.Was.Run && !slices.ContainsFunc(groups[0].Machines, isBroken)
}

// checkGroup decides what becomes of the machines in the idle colour.
func (d *deployPlanner) checkGroup(ctx context.Context) error {
	s, p := d.state.Service.Service, &d.params
	idle := d.state.Colour(p.Colour)
	switch groups := idle.Groups(); {
	case d.canComplete(groups):
		p.Machines.Group = groups[0].Run
		p.Release = deployed.Recorded(groups[0].Release)
		d.found.Lead("machines/continued", s.Name, "%s already has %d of the %d machines of this release, from run %s; the deploy uses them",
			p.Colour, len(groups[0].Machines), p.Machines.Count, groups[0].Run)
	case groups != nil:
		if err := d.checkReplacement(ctx, idle); err != nil {
			return err
		}
	}

	d.found.Lead("digest/release", s.Name, "%s gets %s of size %s in %s, with %s; users are on %s",
		p.Colour, human.Count(p.Machines.Count, "machine"), s.Machines.Size, s.Machines.Cloud, p.Release.Name(), services.DescribeColour(d.state.Live, p.Was))
	if text := d.client.DescribeEmulation(ctx); text != "" {
		d.found.Add("machines/emulated", actions.Note, s.Name, "%s", text)
	}
	if d.state.Behind != nil {
		d.found.Refuse("proxy/late", s.Name, "%s may still send users to %s; first run: %s", strings.Join(d.state.Behind, ", "), p.Colour, advice.Action(settleID, s.Target()))
	}
	d.found.Include(services.CheckEarlierFailure(d.state.Service, d.runs, p.Release))
	d.found.Include(services.CheckSlotSettings(ctx, d.World, s, p.Colour, p.Machines.Count))
	return nil
}

func (d *deployPlanner) checkReplacement(ctx context.Context, idle *deployed.ColourState) (err error) {
	if d.params.Replaced, err = examineRemoval(ctx, &d.found, d.env, d.client, d.state, idle.Colour); err != nil {
		return err
	}

	// auto_retire stands for consent only while users have a release that works.
	isLiveReady, _ := d.state.Ready(d.state.Live)
	level := actions.Warn
	if d.state.AutoRetire && isLiveReady && d.params.Ending == nil {
		level = actions.Note
	}
	d.found.Add("machines/replaced", level, d.state.Name, "first deletes %s; %s, and you cannot roll back to it", describeGroups(d.state, idle), diskWarning)
	return nil
}

func (d *deployPlanner) checkSwap(ctx context.Context) error {
	s, p := d.state.Service.Service, &d.params
	p.Ways = gate.WithMachines(gate.ChooseWays(ctx, &d.found, d.World, d.state.Service, actions.Block), s, p.Machines.Count)
	if d.args["swap"] != "true" {
		return nil
	}

	move := swap.Prepare(d.env, d.state, p.Run)
	move.Will = p.Release
	move.Ways = p.Ways
	if err := move.AddCanary(&d.found, d.state, d.args[swap.CanaryArg.Name]); err != nil {
		return err
	}
	d.found.Include(services.CheckSwitchCosts(d.state.Service, false))
	move.NoteOverlap(&d.found, d.state.Service)
	move.Survey(ctx, d.env, d.World, &d.found)
	move.NoteFrontPage(d.env, s, gate.VisitFrontPage(ctx, &d.found, d.env, d.World, d.state))
	p.Swap = &move
	return nil
}
