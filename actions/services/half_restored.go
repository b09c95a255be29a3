package services

import (
	"context"
	"maps"
	"slices"

	"ringside/actions"
	"ringside/actions/reading/present"
	"ringside/actions/reading/record"
	"ringside/backends/base/bound"
	"ringside/backends/base/sanitize"
	"ringside/backends/docker"
	"ringside/backends/docker/sharing"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
)

// UnfinishedRestore blocks a plan that would use the data that a restore has left halfway. A new plan for
// a service has read the record anyway; RestoreGuard reads it for all others.
func (t *Tell) UnfinishedRestore(s fleet.Service, h record.History) {
	switch run := sanitize.Line(h.HalfRestoredBy()); {
	case run == "":
	case !h.Restore.Unfinished:
		t.Add("restore/unfinished", actions.Block, s.Name, "its data may be incomplete: run %s has not finished restoring it. Deploy again, or run: %s", run, advice.Action("service.rollback", s.Target()))
	default:
		t.Add("restore/unfinished", actions.Block, s.Name, "its data may be incomplete: the restore in run %s has not finished. "+
			"If the data is correct, make a backup with --override. Otherwise restore again, or roll back on the machine that started the restore: %s", run, advice.Command("runs rollback", run))
	}
}

// RestoreGuard keeps anything from starting on half-restored data, apart from the database servers,
// which the way out needs.
func RestoreGuard(w World) actions.Guard {
	return actions.Guard{Name: "restore", Check: func(ctx context.Context, env *actions.Env, p *actions.Plan) actions.Answer {
		started := findStarted(p)

		var t Tell
		for _, engine := range slices.Sorted(maps.Keys(started)) {
			on, err := readRestores(ctx, env, w, engine, started[engine])
			if err != nil {
				doubt := actions.NewFinding("restore/unread", actions.Note, engine, "not checked: whether a restore is unfinished there: "+fleet.Reason(err))
				t.Findings = append(t.Findings, doubt)
				continue
			}

			for _, name := range record.Services(nil, on.Records) {
				has := record.Gather(name, on.Containers, on.Records)
				usesData := func(target fleet.Target) bool { return usesRestoredData(target, name, has, on) }
				lock, _ := p.Mutex.(Lock)
				completesIt := lock.Service.InPlace && lock.Moves && !has.History.Restore.Unfinished
				if !completesIt && slices.ContainsFunc(started[engine], usesData) {
					t.UnfinishedRestore(fleet.Service{Name: name}, has.History)
				}
			}
		}
		return actions.FoundIfAny(t.Findings)
	}}
}

// findStarted returns, by engine, the containers that a plan starts, and the services whose release it
// continues. A plan that replaces the data has none.
func findStarted(p *actions.Plan) map[string][]fleet.Target {
	for _, s := range p.Steps {
		if slices.ContainsFunc(s.Effects, func(e actions.Effect) bool { return e.Manner == actions.ByOverwrite }) {
			return nil
		}
	}

	started := map[string][]fleet.Target{}
	for _, t := range actions.TargetsOf(p.EffectsAhead(), func(e actions.Effect) bool { return e.BringsUp() && e.Target.Kind == fleet.KindContainer }) {
		started[t.Scope] = append(started[t.Scope], t)
	}

	if lock, isOfService := p.Mutex.(Lock); isOfService && p.Continues() && !p.Underway() && (lock.Deploys || lock.Moves) {
		for _, engine := range lock.Service.Engines {
			started[engine] = append(started[engine], lock.Service.Target())
		}
	}
	return started
}

// readRestores asks an engine only if a target may be stopped, since a restore stops whatever uses its data.
func readRestores(ctx context.Context, env *actions.Env, w World, engine string, targets []fleet.Target) (sharing.Picture, error) {
	var known sharing.Picture
	facts := present.Engine(env.Fleet, env.State(), engine).Facts
	if facts != nil {
		known = sharing.Of(facts)
		mayBeStopped := func(t fleet.Target) bool { return t.Kind != fleet.KindContainer || !IsActive(known.Named(t.Name)) }
		if len(known.Records) == 0 || !slices.ContainsFunc(targets, mayBeStopped) {
			return known, nil
		}
	}

	e, err := FindEngine(w, engine)
	if err != nil {
		return sharing.Picture{}, err
	}
	ctx, cancel := bound.Silence(ctx, present.AnswerLimit)
	defer cancel()

	now, err := sharing.Read(ctx, e)
	if err != nil && facts != nil {
		return known, nil
	}
	return now, err
}

func usesRestoredData(t fleet.Target, service string, has record.Holdings, on sharing.Picture) bool {
	if t.Kind == fleet.KindService {
		return t.Name == service
	}
	c := on.Named(t.Name)
	if c == nil {
		return false
	}

	restore := has.History.Restore
	if has.History.Change.Restoring != "" { // the files of its databases are being replaced too
		has.Containers = slices.Concat(has.Containers, has.Project)
	}
	isOfRelease := slices.ContainsFunc(has.Containers, func(own *docker.Container) bool { return own.ID == c.ID })
	newlyMountsData := !IsActive(c) && MountsAny(c, restore.Volumes...) && !slices.Contains(restore.Servers, c.Name)
	return isOfRelease || slices.Contains(restore.Stopped, c.ID) || newlyMountsData
}
