package containers

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"strconv"
	"time"

	"ringside/actions"
	"ringside/actions/containers/updates"
	"ringside/backends/docker"
	"ringside/backends/docker/sharing"
	"ringside/backends/fleet"
)

// ArgSweep makes a recreate of one container skip what a recreate of several does.
const ArgSweep = "sweep"

// sweep is an update while it is being planned. It skips and names what it must not or cannot replace.
type sweep struct {
	*recreateBuilder
	graph
	chosen   []*docker.Container
	outdated map[*docker.Container]updates.Result
	reaches  map[string]reach
}

// optOuts has the value with which each label keeps a container out of updates.
var optOuts = map[string]bool{
	"ringside.update":                             false,
	"com.centurylinklabs.watchtower.enable":       false,
	"com.centurylinklabs.watchtower.monitor-only": true,
}

// optOutOf returns the label that does so, or "". A value that is no boolean counts, since it may be "no".
func optOutOf(c *docker.Container) string {
	for _, label := range slices.Sorted(maps.Keys(optOuts)) {
		text := c.Labels[label]
		if value, err := strconv.ParseBool(text); text != "" && (err != nil || value == optOuts[label]) {
			return label + "=" + text
		}
	}
	return ""
}

func (s *sweep) planGroups(ctx context.Context) (_ [][]member, err error) {
	if s.graph, err = readGraph(ctx, s.engines, s.chosen); err != nil {
		return nil, err
	}
	affected := s.withDependents(maps.Clone(s.outdated), s.below)
	if s.reaches, err = readReach(ctx, s.env, s.engines, affected); err != nil {
		return nil, err
	}
	wanted := maps.Clone(s.outdated)
	s.skipUnwanted(ctx, affected)

	for {
		s.skipSiblings(ctx, wanted)
		earlier := len(s.findings)
		groups, err := s.draftGroups(ctx)
		found, isObstacle := errors.AsType[*obstacle](err)
		if !isObstacle || ctx.Err() != nil {
			return groups, err
		}

		s.findings = s.findings[:earlier]
		s.skipFor(ctx, found)
	}
}

// leaveOut names a container that stays as it is although nobody meant it to, which is a problem.
func (b *recreateBuilder) leaveOut(ctx context.Context, t fleet.Target, f actions.Finding) {
	f = actions.UnattendedIn(ctx).Skip(t, f)
	f.Text += "; skipped"
	b.findings = append(b.findings, f)
}

// missesUpdate reports whether a container that cannot be replaced is a server with a newer image, and no passing job.
func (b *recreateBuilder) missesUpdate(ctx context.Context, c *docker.Container) bool {
	const longestJob = 24 * time.Hour
	isServer := len(c.Ports) > 0 || b.env.Now().Sub(c.Started) > longestJob
	return isServer && b.hasNewerImage(ctx, c)
}

// hasNewerImage is false for a container that is excluded from updates.
func (b *recreateBuilder) hasNewerImage(ctx context.Context, c *docker.Container) bool {
	return optOutOf(c) == "" && slices.ContainsFunc(b.checker.Check(ctx, []*docker.Container{c}), updates.Result.Outdated)
}

// skipFor leaves out a container, those that must be of its release, and those that it could not stand.
func (s *sweep) skipFor(ctx context.Context, o *obstacle) {
	s.leaveOut(ctx, o.c.Target(), o.finding)
	_, wasOutdated := s.outdated[o.c]
	delete(s.outdated, o.c)

	mustStayUp := !wasOutdated || o.finding.ID() == findingUnloadable || o.finding.ID() == findingGateway
	for _, c := range s.chosen {
		wouldDisturb := sharing.IsTiedTo(o.c, c) || (mustStayUp && slices.Contains(s.stoppedBy(o.c), c))
		if _, isOutdated := s.outdated[c]; isOutdated && (isSameRelease(c, o.c) || wouldDisturb) {
			s.leaveOut(ctx, c.Target(), leadingNote("update/tied", c.Engine+"/"+c.Name, "can only be updated with "+o.c.Name))
			delete(s.outdated, c)
		}
	}
	s.skipOwnersOf(o.c)
}

// skipSiblings keeps an application on one release if a part of it has been skipped.
func (s *sweep) skipSiblings(ctx context.Context, wanted map[*docker.Container]updates.Result) {
	for _, skipped := range s.chosen {
		if _, moves := s.outdated[skipped]; moves || wanted[skipped].Ref == "" {
			continue
		}
		for _, c := range s.chosen {
			if isSameRelease(c, skipped) && s.outdated[c].Ref == wanted[skipped].Ref {
				s.skipFor(ctx, &obstacle{c, leadingNote("update/tied", c.Engine+"/"+c.Name, "can only be updated with "+skipped.Name)})
			}
		}
	}
}

const findingGateway = "update/gateway"

// judgeGateway blocks the stop of a container without which the run could go neither on nor back.
func (b *recreateBuilder) judgeGateway(c *docker.Container) []actions.Finding {
	if e, _ := b.engines.Engine(c.Engine); !e.IsReachedThrough(c) {
		return nil
	}
	return []actions.Finding{actions.NewFinding(findingGateway, actions.Block, c.Engine+"/"+c.Name,
		"is needed for Ringside's connection to the engine, so Ringside could not start it again; update it on its host")}
}

func (s *sweep) skip(c *docker.Container, id, why string) {
	if _, isOutdated := s.outdated[c]; isOutdated {
		s.findings = append(s.findings, leadingNote(id, c.Engine+"/"+c.Name, why+"; skipped"))
		delete(s.outdated, c)
	}
}

// skipOwnersOf skips the containers whose replacement would force that of c.
func (s *sweep) skipOwnersOf(c *docker.Container) {
	tied := []*docker.Container{c}
	for i := 0; i < len(tied); i++ {
		for _, owner := range s.needs[tied[i]] {
			if sharing.IsTiedTo(tied[i], owner) && !slices.Contains(tied, owner) {
				tied = append(tied, owner)
				s.skip(owner, "update/tied", "would cut off "+c.Name+", which is not updated")
			}
		}
	}
}

// keepRunning skips the updates for which an excluded container would have to stop.
func (s *sweep) keepRunning(ctx context.Context, excluded *docker.Container, label string) {
	if excluded.State != docker.Running {
		return
	}
	for _, c := range s.stoppedBy(excluded) {
		if _, isOutdated := s.outdated[c]; isOutdated {
			s.leaveOut(ctx, c.Target(), leadingNote("update/tied", c.Engine+"/"+c.Name, "would stop "+excluded.Name+", which has the label "+label))
			delete(s.outdated, c)
		}
		s.skipOwnersOf(c)
	}
}

func (s *sweep) skipUnwanted(ctx context.Context, affected []*docker.Container) {
	for _, c := range affected {
		if label := optOutOf(c); label != "" {
			s.skip(c, "update/opted-out", "has the label "+label)
			s.skipOwnersOf(c)
			s.keepRunning(ctx, c, label)
		}
		image := s.outdated[c]
		bad, found, _ := s.findRejection(ctx, c.Engine, cmp.Or(image.Digest, image.ImageID)) // its draft reports an error
		if found && s.args["image"] == "" {
			s.skip(c, "image/rejected", "has a new image that "+bad.fate())
		}

		for i, t := range append([]fleet.Target{c.Target()}, s.reaches[c.ID].Fronts...) {
			if !isHeld(ctx, s.env, t) {
				continue
			}
			if i == 0 {
				s.skip(c, "update/held", "is on hold")
			}
			disturbing := []*docker.Container{c}
			if lives(c) {
				disturbing = append(disturbing, s.below(c)...)
			}
			for _, other := range disturbing {
				s.skip(other, "update/held", "would disturb "+t.Name+", which is on hold")
			}
			s.skipOwnersOf(c)
		}
	}
}

// obstacle is why one container cannot be updated.
type obstacle struct {
	c       *docker.Container
	finding actions.Finding
}

func (o *obstacle) Error() string { return o.finding.Line() }

// findObstacle looks through what the draft of one container has found.
func findObstacle(ctx context.Context, c *docker.Container, findings []actions.Finding, unread error) *obstacle {
	if unread != nil {
		return &obstacle{c, actions.NewFinding("state/skipped", actions.Warn, c.Engine+"/"+c.Name, unread.Error())}
	}

	rule, t := actions.UnattendedIn(ctx), c.Target()
	if f, found := rule.WhyRuledOut(t); found {
		return &obstacle{c, f}
	}

	for _, f := range findings {
		mayLoseSettings := f.Unchecked && f.Guard == "data"
		lacksItsKey := NeedsItsKey(f.ID()) && !rule.Names(t, f)
		switch {
		case f.ID() == findingVisible, f.ID() == findingGateway:
			return &obstacle{c, leadingNote(f.ID(), f.Subject, f.Text)}
		case mayLoseSettings, lacksItsKey, f.Level == actions.Block, rule.Refuses(t, f):
			f.Level = actions.Warn
			return &obstacle{c, f}
		}
	}
	return nil
}

// NeedsItsKey reports whether an update of several containers skips one with this warning even under --reason.
func NeedsItsKey(id string) bool { return id == findingUnloadable || id == findingConflict }
