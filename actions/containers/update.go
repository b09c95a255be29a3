package containers

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/distribution/reference"

	"ringside/actions"
	"ringside/actions/containers/updates"
	"ringside/actions/impact"
	"ringside/backends/docker"
	"ringside/backends/fleet"
)

// buildUpdate plans a recreate of several containers: of those among the targets that are out of date.
func (b *recreateBuilder) buildUpdate(ctx context.Context, targets []fleet.Target) (*actions.Plan, error) {
	chosen := b.readCandidates(ctx, targets)
	outdated, err := b.findOutdated(ctx, chosen)
	if err != nil {
		return nil, err
	}
	if len(outdated) == 0 {
		return nil, nothing("recreate", actions.Fold(b.findings))
	}

	g, err := readGraph(ctx, b.engines, chosen)
	if err != nil {
		return nil, err
	}
	planned := withDependents(g, chosen, outdated)
	b.replaced = slices.Collect(maps.Keys(outdated))
	positions := g.positions(planned, chosen)

	u := update{Project: projectOf(chosen)}
	var kept []string
	for _, group := range groupByDependency(g, planned) {
		slices.SortStableFunc(group, func(a, b *docker.Container) int { return positions[a].Depth - positions[b].Depth })

		var members []member
		for _, c := range group {
			image, replaced := outdated[c]
			if !replaced {
				members = append(members, member{Healthy: c.Health == docker.Healthy,
					Restarts: &seen{Target: impact.ContainerTarget(c), position: positions[c], State: c.State, Started: c.Started, Grace: c.Grace}})
				continue
			}

			r, err := b.prepareMember(ctx, c, image)
			if err != nil {
				return nil, err
			}
			r.position = positions[c]
			r.Reruns = r.Job && (r.Running || slices.ContainsFunc(g.awaitingExit(c, chosen), lives))
			members, kept = append(members, member{Recreates: r}), append(kept, r.Keep...)
		}
		u.Groups = append(u.Groups, members)
	}
	if err := b.checkKeptVariables(kept); err != nil {
		return nil, err
	}

	p, err := u.plan(b.engines)
	if err != nil {
		return nil, err
	}
	p.Findings = append(actions.Fold(b.findings), actions.NewFinding("rollback/kept", actions.Note, "",
		"each old container is kept as NAME-old-ID for a rollback; remove them when you no longer need them"))
	return p, nil
}

// readCandidates returns the targets that can be recreated, engine by engine, with production last.
func (b *recreateBuilder) readCandidates(ctx context.Context, targets []fleet.Target) (chosen []*docker.Container) {
	firstSeen := map[string]int{}
	for i, r := range readAll(ctx, b.engines, targets) {
		switch t := targets[i]; {
		case r.err != nil:
			b.findings = append(b.findings, r.trouble(t))
		case !updates.Concerns(r.c), isSpare(r.c), r.c.IsOneOff():
		case managed(r.c) != "":
			b.tellerFor(t)("state/managed", actions.Note, managed(r.c)+"; skipped")
		default:
			chosen = append(chosen, r.c)
			firstSeen[t.Scope] = cmp.Or(firstSeen[t.Scope], i+1)
		}
	}

	turn := func(c *docker.Container) int {
		if fleet.IsProduction(c.Environment) {
			return len(targets) + firstSeen[c.Engine]
		}
		return firstSeen[c.Engine]
	}
	slices.SortStableFunc(chosen, func(a, b *docker.Container) int { return turn(a) - turn(b) })
	return chosen
}

// findOutdated returns the new image of each container that has one, and reports on the others.
func (b *recreateBuilder) findOutdated(ctx context.Context, chosen []*docker.Container) (map[*docker.Container]updates.Result, error) {
	results, err := b.checkImages(ctx, chosen)
	if err != nil {
		return nil, err
	}

	outdated, unchanged := map[*docker.Container]updates.Result{}, map[updates.Status]int{}
	for _, r := range results {
		t := impact.ContainerTarget(r.Container)
		switch {
		case r.Outdated(), r.Status == updates.Older && b.args["image"] != "":
			outdated[r.Container] = r
		case r.Status == updates.Older:
			b.tellerFor(t)("image/older", actions.Note, "keeps its image: "+r.Ref+" is older, "+r.Dates())
		case r.Status == updates.Unknown:
			b.findings = append(b.findings, actions.NotChecked("image/unknown", t.String(), "may have a newer image: "+fleet.Reason(r.Err)+"; skipped"))
		default:
			unchanged[r.Status]++
		}
	}

	var counts []string
	for _, status := range slices.Sorted(maps.Keys(unchanged)) {
		counts = append(counts, fmt.Sprint(unchanged[status], " ", status))
	}
	if counts != nil {
		b.findings = append(b.findings, actions.NewFinding("image/unchanged", actions.Note, "", "no newer image: "+strings.Join(counts, ", ")))
	}
	return outdated, nil
}

// checkImages compares the containers with their tags, or with --image those of its repository.
func (b *recreateBuilder) checkImages(ctx context.Context, chosen []*docker.Container) (results []updates.Result, err error) {
	asked := b.args["image"]
	if asked == "" {
		return b.checker.Check(ctx, chosen), nil
	}

	for _, c := range chosen {
		if repositoryOf(c.Image) == repositoryOf(asked) {
			results = append(results, b.checker.CheckAgainst(ctx, c, asked))
		}
	}
	if results == nil {
		return nil, &actions.ArgumentError{Err: errors.New("recreate: with several containers, --image applies to those from the same repository, and there is none")}
	}
	return results, nil
}

func repositoryOf(ref string) string {
	if named, err := reference.ParseNormalizedNamed(ref); err == nil {
		return named.Name()
	}
	return ref
}

// withDependents returns the outdated containers and the running ones that depend on them. It adds
// to outdated those that a replacement would cut off.
func withDependents(g graph, chosen []*docker.Container, outdated map[*docker.Container]updates.Result) (planned []*docker.Container) {
	replaced := func(c *docker.Container) bool { _, ok := outdated[c]; return ok }
	for before := 0; before != len(outdated); {
		before = len(outdated)
		for _, c := range chosen {
			cutOff := slices.ContainsFunc(g.needs[c], func(need *docker.Container) bool { return replaced(need) && isTiedTo(c, need) })
			if cutOff && !replaced(c) {
				outdated[c] = updates.Result{Status: updates.Current}
			}
		}
	}

	for _, c := range chosen {
		if replaced(c) || (c.State == docker.Running && slices.ContainsFunc(g.below(c), replaced)) {
			planned = append(planned, c)
		}
	}
	return planned
}

// groupByDependency splits containers into groups that do not depend on each other, and keeps their order.
func groupByDependency(g graph, planned []*docker.Container) (groups [][]*docker.Container) {
	neighbours := graph{needs: map[*docker.Container][]*docker.Container{}}
	for _, c := range planned {
		for _, need := range g.below(c) {
			if slices.Contains(planned, need) {
				neighbours.needs[c] = append(neighbours.needs[c], need)
				neighbours.needs[need] = append(neighbours.needs[need], c)
			}
		}
	}

	grouped := map[*docker.Container]bool{}
	for _, c := range planned {
		if grouped[c] {
			continue
		}
		group := append([]*docker.Container{c}, neighbours.below(c)...)
		for _, m := range group {
			grouped[m] = true
		}
		groups = append(groups, group)
	}
	return groups
}

func (b *recreateBuilder) prepareMember(ctx context.Context, c *docker.Container, image updates.Result) (*recreation, error) {
	ctx, cancel := context.WithTimeout(ctx, prepareLimit)
	defer cancel()

	d, err := b.beginDraft(ctx, impact.ContainerTarget(c), c)
	if err != nil {
		return nil, err
	}
	if image.Status != updates.Current {
		d.useImage(image)
	} else if err := d.keepImage(ctx); err != nil {
		return nil, err
	}
	if b.args["image"] == "" {
		d.guardAgainstOlder()
	}

	_, change := d.sides()
	b.findings = append(b.findings, change)
	return &d.recreation, b.finishDraft(ctx, d)
}
