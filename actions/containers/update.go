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
	"ringside/backends/docker"
	"ringside/backends/docker/sharing"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
)

// buildUpdate plans a recreate of those among the targets that are out of date.
func (b *recreateBuilder) buildUpdate(ctx context.Context, targets []fleet.Target) (*actions.Plan, error) {
	s := sweep{recreateBuilder: b, chosen: b.readCandidates(ctx, targets)}
	var err error
	if s.outdated, err = b.findOutdated(ctx, s.chosen); err != nil {
		return nil, err
	}

	u := update{Project: projectOf(s.chosen)}
	if len(s.outdated) > 0 {
		if u.Groups, err = s.planGroups(ctx); err != nil {
			return nil, err
		}
	}
	u.Expired = b.findExpired(ctx, s.chosen)
	if u.Groups == nil && u.Expired == nil {
		if rule := actions.UnattendedIn(ctx); rule != nil && rule.Refusals() != nil {
			return nil, actions.ErrNothingToDo // the rule has the reasons
		}
		b.reportUnfinished(ctx, targets)
		return nil, nothing("recreate", actions.Fold(b.findings))
	}

	p, err := u.plan(b.env, b.engines)
	if err != nil {
		return nil, err
	}
	p.Findings = actions.Fold(b.findings)
	return p, nil
}

// reportUnfinished names a run that was cut short. Its containers may have the new image, and yet be down.
func (b *recreateBuilder) reportUnfinished(ctx context.Context, targets []fleet.Target) {
	if run, t := findUnfinishedRun(ctx, b.env, targets...); run != nil {
		f := actions.NewFinding(findingHalfRecreated, actions.Block, t.String(), "has an unfinished update")
		b.findings = append(b.findings, f.AdviseContinuing("; to finish it, run ", run))
	}
}

// draftGroups stops at the first container that cannot be replaced safely, with an *obstacle.
func (s *sweep) draftGroups(ctx context.Context) (groups [][]member, _ error) {
	outdated := maps.Clone(s.outdated)
	planned := s.withDependents(outdated, s.stoppedBy)
	s.replaced = slices.Collect(maps.Keys(outdated))
	positions := s.positions(planned, s.chosen)

	var kept []string
	for _, group := range s.groupApplications(planned) {
		slices.SortStableFunc(group, func(a, b *docker.Container) int { return positions[a].Depth - positions[b].Depth })
		turns := s.sortIntoTurns(group)

		var members []member
		for _, c := range group {
			image, replaced := outdated[c]
			earlier := len(s.findings)
			s.findings = append(s.findings, s.judgeGateway(c)...)
			if !replaced {
				s.findings = append(s.findings, findUnfinishedUpdate(ctx, s.env, c.Target())...)
				s.findings = append(s.findings, s.reaches[c.ID].judgeProxies(c, nil)...)
				if found := findObstacle(ctx, c, s.findings[earlier:], nil); found != nil {
					return nil, found
				}
				members = append(members, member{turn: turns[c], Healthy: c.Health == docker.Healthy,
					Restarts: &seen{Target: c.Target(), position: positions[c], reach: s.reaches[c.ID], State: c.State, Started: c.Started, Grace: c.Grace}})
				continue
			}

			r, err := s.prepareMember(ctx, c, image, s.reaches[c.ID])
			if found := findObstacle(ctx, c, s.findings[earlier:], err); found != nil {
				return nil, found
			}
			r.position = positions[c]
			r.Reruns = r.Job && (r.Running || slices.ContainsFunc(s.awaitingExit(c, s.chosen), lives))
			members, kept = append(members, member{turn: turns[c], Recreates: r}), append(kept, r.Keep...)
		}
		groups = append(groups, members)
	}
	if groups == nil {
		return nil, nil
	}
	return groups, s.checkKeptVariables(kept)
}

// readCandidates returns the targets that can be recreated, engine by engine, with production last.
func (b *recreateBuilder) readCandidates(ctx context.Context, targets []fleet.Target) (chosen []*docker.Container) {
	firstSeen := map[string]int{}
	for i, r := range readAll(ctx, b.engines, targets) {
		switch t := targets[i]; {
		case docker.IsNotFound(r.err) && actions.UnattendedIn(ctx) != nil: // a job that has ended since it was listed
		case r.err != nil:
			b.findings = append(b.findings, r.trouble(t))
		case !updates.Concerns(r.c), isSpare(r.c), r.c.IsOneOff():
		case r.c.Labels[fleet.LabelService] != "": // one text for all, so that they fold
			b.tellerFor(t)("state/managed", actions.Note, "belongs to a service: deploy the service instead; skipped")
		case isOnPodman(b.engines, r.c) && optOutOf(r.c) == "":
			b.leaveOut(ctx, t, actions.NewFinding(findingPodman, actions.Warn, t.String(), "is not updated: "+describePodman(t.Scope, "updates")))
		case isOnPodman(b.engines, r.c):
		case r.c.State == docker.Paused && b.hasNewerImage(ctx, r.c):
			b.leaveOut(ctx, t, actions.NewFinding("state/skipped", actions.Warn, t.String(), managed(r.c)))
		case r.c.Fleeting && b.missesUpdate(ctx, r.c):
			b.leaveOut(ctx, t, leadingNote("state/managed", t.String(), managed(r.c)))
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
		t := r.Container.Target()
		switch {
		case r.Outdated(), r.Status == updates.Older && b.args["image"] != "":
			outdated[r.Container] = r
		case r.Status == updates.Older:
			b.reportOlder(ctx, r, chosen)
		case r.Status == updates.Unknown:
			b.leaveOut(ctx, t, actions.NotChecked(findingUnknownImage, t.String(), "may have a newer image: "+fleet.Reason(r.Err)))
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

const (
	findingUnknownImage = "image/unknown"
	findingOlder        = "image/older"
)

// reportOlder makes a problem of a tag that has moved back, as when its publisher withdraws a release.
func (b *recreateBuilder) reportOlder(ctx context.Context, r updates.Result, chosen []*docker.Container) {
	t := r.Container.Target()
	f := leadingNote(findingOlder, t.String(), "has a tag that now points to an older image, "+r.Dates())
	if optOutOf(r.Container) == "" {
		f = actions.UnattendedIn(ctx).Skip(t, f)
	}
	b.findings = append(b.findings, f.Advise("; to follow the tag, run ", adviseImage(r.Container, chosen, r.Ref)))
}

// adviseImage returns the command that puts a container on an image, with the rest of its release.
func adviseImage(c *docker.Container, all []*docker.Container, ref string) *actions.Advice {
	names := []string{c.Engine + "/" + c.Name}
	for _, o := range all {
		if o.ID != c.ID && isSameRelease(c, o) && o.IsProjectMember() {
			names = append(names, o.Engine+"/"+o.Name)
		}
	}
	slices.Sort(names)
	return advice.Command("containers recreate", names...).With("image", ref)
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
		return nil, &actions.ArgumentError{Err: errors.New("recreate: with several containers, --image applies only to those from the image's repository, and no selected container is from it")}
	}
	return results, nil
}

// fullName spells out what an image's name may omit, such as Docker Hub.
func fullName(ref string) string {
	if named, err := reference.ParseDockerRef(ref); err == nil {
		return named.String()
	}
	return ref
}

func repositoryOf(ref string) string {
	if named, err := reference.ParseNormalizedNamed(ref); err == nil {
		return named.Name()
	}
	return ref
}

// withDependents returns the outdated containers and the running ones that have one of them among
// their needs. It adds to outdated those that a replacement would cut off.
func (s *sweep) withDependents(outdated map[*docker.Container]updates.Result, needsOf func(*docker.Container) []*docker.Container) (planned []*docker.Container) {
	replaced := func(c *docker.Container) bool { _, ok := outdated[c]; return ok }
	for before := 0; before != len(outdated); {
		before = len(outdated)
		for _, c := range s.chosen {
			cutOff := slices.ContainsFunc(s.needs[c], func(need *docker.Container) bool { return replaced(need) && sharing.IsTiedTo(c, need) })
			if cutOff && !replaced(c) {
				outdated[c] = updates.Result{Status: updates.Current}
			}
		}
	}

	for _, c := range s.chosen {
		if replaced(c) || (c.State == docker.Running && slices.ContainsFunc(needsOf(c), replaced)) {
			planned = append(planned, c)
		}
	}
	return planned
}

func (b *recreateBuilder) prepareMember(ctx context.Context, c *docker.Container, image updates.Result, r reach) (*recreation, error) {
	ctx, cancel := context.WithTimeout(ctx, prepareLimit)
	defer cancel()

	d, err := b.beginDraft(ctx, c.Target(), c)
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

	d.tell("rollback/kept", actions.Note, d.describeKeeping("NAME-old-ID"))
	d.Change = d.describeChange()
	_, change := d.sides()
	b.findings = append(b.findings, change)
	if err := b.finishDraft(ctx, d); err != nil {
		return nil, err
	}
	b.judgeReach(d, r)
	return &d.recreation, nil
}
