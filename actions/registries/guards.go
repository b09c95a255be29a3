package registries

import (
	"context"
	"fmt"
	"slices"

	"ringside/actions"
	"ringside/actions/planning/impact"
	"ringside/backends/fleet"
)

// Guards returns the checks for registry plans.
func Guards(r Registries) []actions.Guard {
	return []actions.Guard{
		{Name: "running", Check: stillRun},
		{Name: "sync", Asked: actions.AtPlanning, Check: func(_ context.Context, env *actions.Env, p *actions.Plan) actions.Answer {
			if notes := comesBack(env, r, p); notes != nil {
				return actions.Found(notes...)
			}
			return actions.DoesNotApply // a tag that comes back does no harm
		}},
	}
}

// deletedTags returns the tags that a plan has yet to delete.
func deletedTags(p *actions.Plan) []fleet.Target {
	return actions.TargetsOf(p.EffectsAhead(), func(e actions.Effect) bool { return e.Is(actions.Destroys, fleet.KindTag) })
}

// stillRun reports containers that use a tag being deleted. They keep running but cannot be
// recreated on another host, which blocks the plan in production.
func stillRun(ctx context.Context, env *actions.Env, p *actions.Plan) actions.Answer {
	deletions := actions.DetailsOf[deletion](p)
	if len(deletions) == 0 || len(env.Fleet.Engines) == 0 {
		return actions.DoesNotApply
	}
	var engines []string
	for _, e := range env.Fleet.Engines {
		engines = append(engines, e.Name)
	}
	out, at := impact.EnginesUnseen(env, "running", engines)
	users := findUsers(env)
	for _, d := range deletions {
		t := tagTarget(d.from, d.repository, d.tag)
		found, err := d.strands(ctx, users[t.Scope+"/"+d.repository], deletions)
		if err != nil {
			out = append(out, actions.NotChecked("running/digest", t.String(), "cannot tell whether another tag keeps its image: "+why(err)))
		}
		out = append(out, describeUsers(t, found)...)
	}
	return actions.Found(out...).Or("running/none", "no container uses these tags", at)
}

// comesBack adds a note if a sync will restore a deleted tag.
func comesBack(env *actions.Env, r Registries, p *actions.Plan) (out []actions.Finding) {
	for _, t := range deletedTags(p) {
		if !slices.Contains(p.Targets, t) { // a sync deletes it
			continue
		}
		repository, tag, err := SplitTag(t.Name)
		if err != nil {
			continue
		}
		for _, spec := range env.Fleet.Syncs {
			s, ok := r.Sync(spec.Name)
			source, mine := spec.SourceName(repository)
			if !ok || spec.To != t.Scope || !mine || !s.Picks(source, tag) {
				continue
			}
			f := s.Latest()
			if f == nil {
				continue
			}
			if y, found := f.Find(source, tag); found && y.Source != "" {
				out = append(out, actions.Finding{Guard: "sync", Level: actions.Note, Subject: t.String(),
					Text: fmt.Sprintf("sync %s will copy it back from %s: delete it there too", spec.Name, spec.From)})
			}
		}
	}
	return out
}
