package rings

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"ringside/actions"
	"ringside/actions/impact"
	"ringside/backends/base/human"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
	"ringside/backends/swift"
)

func (w World) build(ctx context.Context, env *actions.Env, a actions.Action, targets []fleet.Target, args actions.Args) (*actions.Plan, error) {
	c, ok := w.Cluster(targets[0].Scope)
	switch {
	case !ok || slices.ContainsFunc(targets, func(t fleet.Target) bool { return t.Scope != targets[0].Scope }):
		return nil, usagef("name nodes or disks of one cluster")
	case c.Spec().NodesBy == "port":
		return nil, usagef("%s has nodes_by: port; change its rings with swift-ring-builder", c.Spec().Name)
	}
	var names []string
	for _, t := range targets {
		names = append(names, t.Name)
	}

	p := params{goal: newGoal(a.ID, args), ID: actions.NewID(env.Now()), Cluster: impact.ClusterTarget(c.Spec()),
		Title: fmt.Sprintf("%s %s in the rings of %s", a.Verb, human.Few(names, 4), c.Spec().Name)}
	p.Stall, _ = human.ParseSpan(args["stall"])

	s := &liveSite{env: env, cluster: c, params: p}
	earlier := readEarlierRuns(ctx, env, p.Cluster)

	outlook, findings, err := s.chooseGoal(ctx, names, args, earlier)
	if err != nil {
		return nil, err
	}
	if s.isReached(outlook.Now) {
		return nil, s.explainReached(outlook.Now, earlier)
	}

	findings = append(findings, s.review(ctx, outlook, spellOrder(a, targets, args))...)
	for _, f := range earlier.describeUnfinished(a.ID) {
		if actions.HasFinding(findings, "rings/deployed") { // it may have stopped in its push, which only a resume finishes
			f.Level = actions.Block
		}
		findings = append(findings, f)
	}

	plan, err := w.plan(env, c, s.params)
	if err == nil {
		plan.Findings = findings
	}
	return plan, err
}

// spellOrder returns the command that the user gave.
func spellOrder(a actions.Action, targets []fleet.Target, args actions.Args) *advice.Advice {
	order := advice.Action(a.ID, targets...)
	for _, arg := range a.Args {
		if value := args[arg.Name]; value != "" && value != arg.Default {
			order = order.With(arg.Name, value)
		}
	}
	return order
}

const surveyLimit = 5 * time.Minute

// chooseGoal sets the goal's disks, and returns a reading that includes them.
func (s *liveSite) chooseGoal(ctx context.Context, names []string, args actions.Args, earlier earlierRuns) (*swift.Outlook, []actions.Finding, error) {
	ctx, cancel := context.WithTimeout(ctx, surveyLimit)
	defer cancel()

	outlook, err := s.cluster.Survey(ctx, nil)
	if err != nil {
		return nil, nil, err
	}
	if s.Action != Add {
		return outlook, nil, s.chooseLeaving(outlook.Now, names)
	}

	j := joiner{cluster: s.cluster, fleet: s.env.Fleet, now: outlook.Now, earlier: earlier, args: args}
	if s.Disks, outlook, err = j.chooseDisks(ctx, names); err != nil {
		return nil, nil, err
	}
	return outlook, j.warnOfStrangers(s.goal, outlook.After), nil
}

// explainReached says "nothing to do" only if no earlier attempt has stopped halfway.
func (g goal) explainReached(o *swift.Overview, earlier earlierRuns) error {
	own := g.listDisks(o)
	attempts := slices.DeleteFunc(slices.Clone(earlier), func(run earlierRun) bool {
		return !slices.ContainsFunc(run.listDisks(o), func(d *swift.DeviceView) bool { return slices.Contains(own, d) })
	})

	weight, hint := "full weight", "--weight raises it, and --ring names other rings"
	options := []advice.Option{advice.Flag("weight"), advice.Flag("ring")}
	if g.Action == Drain {
		options = nil
		weight, hint = "that weight or less", "swift rings add --weight raises it"
	}

	reached := fmt.Sprintf("%s: already at %s in %s", labelDisks(own), weight, strings.Join(slices.Sorted(maps.Keys(g.Disks)), ", "))
	if unfinished := attempts.describeUnfinished(g.Action); unfinished != nil {
		return fmt.Errorf("%w: %s, but %s", actions.ErrBlocked, reached, unfinished[0].Text)
	}
	if err := checkDeployed(o); err != nil {
		return fmt.Errorf("%w: %s, but %w", actions.ErrBlocked, reached, err)
	}
	return advice.Offer(fmt.Errorf("%w: %s; %s", actions.ErrNothingToDo, reached, hint), options...)
}
