package rings

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"ringside/actions"
	"ringside/actions/impact"
	"ringside/backends/base/human"
	"ringside/backends/fleet"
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

	p := params{goal: goal{Action: a.ID}, ID: actions.NewID(env.Now()), Cluster: impact.ClusterTarget(c.Spec()),
		Title: fmt.Sprintf("%s %s in the rings of %s", a.Verb, human.Few(names, 4), c.Spec().Name)}
	p.Step, _ = strconv.ParseFloat(args["step"], 64) // remove has none
	p.Stall, _ = human.ParseSpan(args["stall"])

	s := &liveSite{env: env, cluster: c, params: p}
	earlier := readEarlierRuns(ctx, env, p.Cluster)

	outlook, err := s.chooseGoal(ctx, names, args, earlier)
	if err != nil {
		return nil, err
	}
	if s.isReached(outlook.Now) {
		return nil, s.explainReached(outlook.Now, earlier)
	}

	findings := s.review(ctx, outlook)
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

const surveyLimit = 5 * time.Minute

// chooseGoal sets the goal's disks, and returns a reading that includes them.
func (s *liveSite) chooseGoal(ctx context.Context, names []string, args actions.Args, earlier earlierRuns) (*swift.Outlook, error) {
	ctx, cancel := context.WithTimeout(ctx, surveyLimit)
	defer cancel()

	outlook, err := s.cluster.Survey(ctx, nil)
	if err != nil {
		return nil, err
	}
	if s.Action != Add {
		s.Disks, err = chooseLeaving(outlook.Now, names)
		return outlook, err
	}

	s.Disks, outlook, err = joiner{s.cluster, s.env.Fleet, outlook.Now, earlier, args}.chooseDisks(ctx, names)
	if err == nil && !s.isReached(outlook.Now) {
		s.replaceDead(outlook.Now)
	}
	return outlook, err
}

// explainReached says "nothing to do" only if no earlier attempt has stopped halfway.
func (g goal) explainReached(o *swift.Overview, earlier earlierRuns) error {
	own := g.listDisks(o)
	attempts := slices.DeleteFunc(slices.Clone(earlier), func(run earlierRun) bool {
		return !slices.ContainsFunc(run.listDisks(o), func(d *swift.DeviceView) bool { return slices.Contains(own, d) })
	})

	reached := fmt.Sprintf("%s: already at full weight in %s", labelDisks(own), strings.Join(slices.Sorted(maps.Keys(g.Disks)), ", "))
	if unfinished := attempts.describeUnfinished(g.Action); unfinished != nil {
		return fmt.Errorf("%w: %s, but %s", actions.ErrBlocked, reached, unfinished[0].Text)
	}
	if err := checkDeployed(o); err != nil {
		return fmt.Errorf("%w: %s, but %w", actions.ErrBlocked, reached, err)
	}
	return fmt.Errorf("%w: %s; --weight raises it, and --ring names other rings", actions.ErrNothingToDo, reached)
}
