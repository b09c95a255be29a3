package registries

import (
	"slices"
	"strings"

	"ringside/actions"
	"ringside/actions/running/schedule"
	"ringside/backends/fleet"
	"ringside/backends/registry"
)

const findingLastCopy = "delete/last-copy"

// lastCopies knows the tags that unattended runs of a sync have refused to delete. They keep their warning,
// although later pushes make their repository look whole.
type lastCopies struct {
	sync    *registry.Sync
	skipped []actions.Skip
}

func readLastCopies(env *actions.Env, s *registry.Sync, t fleet.Target) lastCopies {
	record := schedule.Skipped{Dir: env.StateDir, Kind: t.Kind}
	isOther := func(skip actions.Skip) bool {
		return skip.Target.Name != t.Name || skip.Finding.ID() != findingLastCopy
	}
	return lastCopies{s, slices.DeleteFunc(record.Read(), isOther)}
}

func (l lastCopies) nameOf(repository, tag string) string {
	return tagTarget(l.sync.To(), l.sync.Spec().TargetName(repository), tag).String()
}

// judge only warns, since a repository that was cleaned up looks like one that was lost and pushed to again.
func (l lastCopies) judge(w wanted, isMostlyGone bool) []actions.Finding {
	name := l.nameOf(w.Repository, w.Tag)
	wasSkipped := slices.ContainsFunc(l.skipped, func(s actions.Skip) bool { return s.Finding.Subject == name })
	if !isMostlyGone && !wasSkipped {
		return nil
	}
	return []actions.Finding{actions.NewFinding(findingLastCopy, actions.Warn, name,
		"may be the last copy: "+l.sync.From().Spec().Name+" has lost or deleted most tags of this repository; check that it is complete")}
}

// keepUnsettled passes on the skips that this round has not judged, unless the tag is gone or the source has it again.
func (l lastCopies) keepUnsettled(rule *actions.Unattended, facts *registry.Facts, deletions []wanted) {
	if rule == nil {
		return
	}

	for _, skip := range l.skipped {
		name := skip.Finding.Subject
		isJudged := slices.ContainsFunc(deletions, func(w wanted) bool { return l.nameOf(w.Repository, w.Tag) == name })
		isSettled := slices.ContainsFunc(facts.Repositories, func(r *registry.Repository) bool {
			mayBeLast := func(t registry.Tag) bool {
				return t.State == registry.Unknown || (t.State == registry.Extra && l.nameOf(r.Name, t.Name) == name)
			}
			return strings.HasPrefix(name, l.nameOf(r.Name, "")) && !slices.ContainsFunc(r.Tags, mayBeLast)
		})
		if !isJudged && !isSettled {
			rule.Skips = append(rule.Skips, skip)
		}
	}
}
