package deploy

import (
	"context"
	"errors"
	"fmt"

	"ringside/actions"
	"ringside/actions/reading/deployed"
	"ringside/actions/reading/record"
	"ringside/actions/services"
	"ringside/actions/services/swap"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
)

// request is what the user has asked for.
type request struct {
	run     string
	whole   fleet.Service // as configured
	service fleet.Service // without the engines that the deploy leaves out
	without []string      // those engines
	want    imageRequest
	args    actions.Args
}

// newRequest checks the arguments of a deploy.
func newRequest(s fleet.Service, want imageRequest, run string, args actions.Args) (request, error) {
	r := request{run: run, whole: s, want: want, args: args}
	if shares, _ := fleet.ParseShares(args[swap.CanaryArg.Name]); shares != nil && !r.hasFlag("swap") {
		return r, &actions.ArgumentError{Err: advice.Errorf("deploy: a canary moves users; add %s", advice.Flag("swap"))}
	}
	if s.InPlace {
		return r, advice.Errorf("%s is deployed in place, which builds its images itself: run %s", s.Name, advice.Command("deploy", s.Name))
	}

	var err error
	r.without, err = parseWithout(s, args["without"])
	r.service = services.Narrowed(s, r.without)
	return r, err
}

func (r request) hasFlag(name string) bool { return r.args[name] == "true" }

func (d *deployment) build(ctx context.Context, env *actions.Env, targets []fleet.Target, args actions.Args) (*actions.Plan, error) {
	s, err := services.Find(env, targets[0])
	if err != nil {
		return nil, err
	}

	image := args["image"]
	if deployed.HasTime(image) {
		st := services.NowWithin(ctx, env, d.World, s, askLimit)
		st.History = record.Merge(st.History, services.HistoryIn(services.Runs(ctx, env, s), s))
		unknown := advice.Errorf("deploy: nothing was changed: found no release of %s that is called %q; see %s", s.Name, image, advice.Command("services history", s.Name))
		return d.prepareNamed(ctx, env, s, args, missingImageError{unknown, st.Service})
	}
	if image == deployed.ComposeImage {
		if image, err = imageInFile(ctx, s); err != nil {
			return nil, &actions.ArgumentError{Err: fmt.Errorf("deploy: %w", err)}
		}
	}

	want, err := parseImage(image)
	if err == nil {
		err = want.checkRepository(s)
	}
	if err != nil {
		return nil, &actions.ArgumentError{Err: fmt.Errorf("deploy: image %q: %w", args["image"], err)}
	}

	plan, err := d.prepare(ctx, env, s, want, actions.NewID(env.Now()), args)
	var missing missingImageError
	if errors.As(err, &missing) {
		return d.prepareNamed(ctx, env, s, args, missing)
	}
	return plan, err
}

// prepare reads the facts, checks them, and returns the plan.
func (d *deployment) prepare(ctx context.Context, env *actions.Env, s fleet.Service, want imageRequest, run string, args actions.Args) (*actions.Plan, error) {
	asked, err := newRequest(s, want, run, args)
	if err != nil {
		return nil, err
	}

	f, findings, err := d.readFacts(ctx, env, asked)
	if err != nil {
		return nil, err
	}

	awaitDiscarded := checkDiscarded(ctx, f)
	defer awaitDiscarded()

	checked := results{Findings: findings}
	if err := checked.checkRelease(ctx, f); err != nil {
		return nil, err
	}

	isLive, findings := checkAlreadyLive(ctx, f, checked)
	switch {
	case isLive && checked.ending != nil:
		checked.ending.IsAll = true
		return d.prepareEnding(ctx, f, checked.ending)
	case isLive && checked.setups.onlyPutBack():
		return swap.PlanSettle(ctx, env, d.World, s)
	case isLive:
		return nil, fmt.Errorf("deploy: %w", AlreadyLive(s, f.live, checked.unapplied))
	}
	checked.merge(findings)

	if err := checked.checkRollout(ctx, f); err != nil {
		return nil, err
	}
	checked.merge(awaitDiscarded())

	plan, err := d.plan(env, f.service, newParams(f, checked))
	if err != nil {
		return nil, err
	}
	plan.Findings = checked.LeadingFirst()
	plan.Moves[0].WasDown = !s.Headless() && len(f.liveColour().Serving()) == 0 && !f.state.AwaitsFirstCheck(f.state.Live)
	if checked.swap == nil {
		plan.Sides = services.Sides(
			services.Side{Title: "live now", Colour: f.state.Live, Release: f.live},
			services.Side{Title: "to deploy", Colour: f.colour, Release: f.release})
	}
	return plan, nil
}
