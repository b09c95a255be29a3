package rings

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"ringside/actions"
	"ringside/backends/base/human"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
	"ringside/backends/swift"
)

func (w World) build(ctx context.Context, env *actions.Env, a actions.Action, targets []fleet.Target, args actions.Args) (*actions.Plan, error) {
	c, ok := w.Cluster(targets[0].Scope)
	switch {
	case !ok || slices.ContainsFunc(targets, func(t fleet.Target) bool { return t.Scope != targets[0].Scope }):
		return nil, usagef("all nodes and disks must be in the same cluster")
	case c.Spec().NodesBy == "port":
		return nil, usagef("%s has nodes_by: port; change its rings with swift-ring-builder", c.Spec().Name)
	}
	names := listNames(targets)

	p := params{goal: newGoal(a.ID, args), Kind: a.ID, ID: actions.NewID(env.Now()), Cluster: c.Spec().Target(),
		Title: fmt.Sprintf("%s %s in the rings of %s", a.Verb, human.Few(names, 4), c.Spec().Name)}
	p.Stall, _ = human.ParseSpan(args["stall"])

	s := &liveSite{env: env, cluster: c, params: p}
	earlier := readEarlierRuns(ctx, env, p.Cluster)

	surveying, cancel := context.WithTimeout(ctx, surveyLimit)
	defer cancel()
	outlook, err := c.Survey(surveying, nil)
	if err != nil {
		return nil, err
	}
	if a.ID == Add && asksForDelivery(outlook.Now, names, args) {
		return w.planDelivery(ctx, s, outlook)
	}

	outlook, findings, err := s.chooseGoal(surveying, outlook, names, args, earlier)
	if err != nil {
		return nil, err
	}
	if s.hasNoRounds(ctx, outlook.Now) {
		if a.ID == Add && listLacking(outlook.Now) != nil && earlier.describeUnfinished(Add) == nil {
			return w.planDelivery(ctx, s, outlook)
		}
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

func listNames(targets []fleet.Target) (names []string) {
	for _, t := range targets {
		names = append(names, t.Name)
	}
	return names
}

// hasNoRounds reports whether the goal is reached, and no rebalance is known to spread the replicas further.
func (s *liveSite) hasNoRounds(ctx context.Context, o *swift.Overview) bool {
	if !s.isReached(o) {
		return false
	}
	files, err := s.readFiles(ctx)
	canBuild := err == nil && s.checkBuilders(o) == nil
	return !canBuild || s.updateCrowded(ctx, files, o) != nil || s.isReached(o)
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
func (s *liveSite) chooseGoal(ctx context.Context, l *swift.Outlook, names []string, args actions.Args, earlier earlierRuns) (*swift.Outlook, []actions.Finding, error) {
	j := joiner{cluster: s.cluster, fleet: s.env.Fleet, now: l.Now, earlier: earlier, args: args}
	switch {
	case s.Action == Add:
		return s.chooseJoining(ctx, j, names)
	case args["replacement"] != "":
		return s.chooseReplacement(ctx, j, names)
	case s.Action == Remove && describesNewDisks(args):
		return nil, nil, usagef("--zone, --weight, --ring and --replication-ip describe new disks: list those with %s", advice.Flag("replacement"))
	}
	return l, nil, s.chooseLeaving(l.Now, names)
}

func describesNewDisks(args actions.Args) bool {
	return cmp.Or(args["zone"], args["weight"], args["ring"], args["replication-ip"]) != ""
}

func (s *liveSite) chooseJoining(ctx context.Context, j joiner, names []string) (l *swift.Outlook, _ []actions.Finding, err error) {
	if s.Disks, l, err = j.chooseDisks(ctx, names); err != nil {
		return nil, nil, err
	}
	s.Action = Add
	s.Full = listFull(l.Now)
	return l, j.warnOfStrangers(s.goal, l.After), nil
}

func (s *liveSite) chooseReplacement(ctx context.Context, j joiner, leaving []string) (*swift.Outlook, []actions.Finding, error) {
	removal := s.goal
	if err := removal.chooseLeaving(j.now, leaving); err != nil {
		return nil, nil, err
	}

	var joining []string
	for name := range strings.SplitSeq(j.args["replacement"], ",") {
		joining = append(joining, strings.TrimPrefix(name, s.Cluster.Name+"/"))
	}
	l, findings, err := s.chooseJoining(ctx, j, joining)
	if err != nil {
		return nil, nil, err
	}
	if both := keepDisks(s.listDisks(l.After), func(d *swift.DeviceView) bool { return l.After.NamesDisk(leaving, d.ID()) && hasDisk(l.Now, d) }); both != nil {
		return nil, nil, usagef("%s cannot replace itself: list only the new disks in --replacement", labelDisks(both))
	}

	s.goal = s.inPlaceOf(removal)
	s.Title = fmt.Sprintf("replace %s with %s in the rings of %s", human.Few(leaving, 4), human.Few(joining, 4), s.Cluster.Name)
	return l, findings, nil
}

// explainReached says "nothing to do" only if no earlier attempt has stopped halfway.
func (g goal) explainReached(o *swift.Overview, earlier earlierRuns) error {
	own := g.listDisks(o)
	attempts := slices.DeleteFunc(slices.Clone(earlier), func(run earlierRun) bool {
		return !slices.ContainsFunc(run.listDisks(o), func(d *swift.DeviceView) bool { return slices.Contains(own, d) })
	})

	weight, hint := "full weight", "--weight raises it, and --ring adds it to other rings"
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
