package backup

import (
	"context"
	"maps"
	"slices"

	"ringside/actions"
	"ringside/actions/planning/livestate"
	"ringside/actions/reading/record"
	"ringside/actions/services"
	"ringside/actions/services/lock"
	"ringside/backends/base/bound"
	"ringside/backends/docker"
	"ringside/backends/docker/sharing"
	"ringside/backends/fleet"
)

// RestoreGuard keeps anything from starting on half-restored data, apart from the database servers,
// which the way out needs.
func RestoreGuard(w services.World) actions.Guard {
	return actions.Guard{Name: "restore", Check: func(ctx context.Context, env *actions.Env, p *actions.Plan) actions.Answer {
		started := findStarted(p)

		t := refuseOvertaken(ctx, env, w, p)
		for _, engine := range slices.Sorted(maps.Keys(started)) {
			on, err := readRestores(ctx, env, w, engine, started[engine])
			if err != nil {
				doubt := actions.NewFinding("restore/unread", actions.Note, engine, "not checked: whether a restore is unfinished there: "+fleet.Reason(err))
				t = append(t, doubt)
				continue
			}

			for _, name := range record.Services(nil, on.Records) {
				has := record.Gather(name, on.Containers, on.Records)
				usesData := func(target fleet.Target) bool { return usesRestoredData(target, name, has, on) }
				mutex, _ := p.Mutex.(lock.Lock)
				completesIt := mutex.Service.InPlace && mutex.Moves && !has.History.Restore.Unfinished
				isTheRestore := has.History.Restore.Unfinished && has.History.Restore.Run == p.ID
				if !completesIt && !isTheRestore && slices.ContainsFunc(started[engine], usesData) {
					t.Include(services.CheckRestore(fleet.Service{Name: name}, has.History))
				}
			}
		}
		return actions.FoundIfAny(t)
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

	if mutex, isOfService := p.Mutex.(lock.Lock); isOfService && p.Continues() && !p.Underway() && (mutex.Deploys || mutex.Moves) {
		for _, engine := range mutex.Service.Engines {
			started[engine] = append(started[engine], mutex.Service.Target())
		}
	}
	return started
}

// readRestores asks an engine only if a target may be stopped, since a restore stops whatever uses its data.
func readRestores(ctx context.Context, env *actions.Env, w services.World, engine string, targets []fleet.Target) (sharing.Picture, error) {
	var known sharing.Picture
	facts := livestate.Engine(env.Fleet, env.State(), engine).Facts
	if facts != nil {
		known = sharing.Of(facts)
		mayBeStopped := func(t fleet.Target) bool {
			return t.Kind != fleet.KindContainer || !services.IsActive(known.Named(t.Name))
		}
		if len(known.Records) == 0 || !slices.ContainsFunc(targets, mayBeStopped) {
			return known, nil
		}
	}

	e, err := services.FindEngine(w, engine)
	if err != nil {
		return sharing.Picture{}, err
	}
	ctx, cancel := bound.Silence(ctx, livestate.AnswerLimit)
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
	newlyMountsData := !services.IsActive(c) && services.MountsAny(c, restore.Volumes...) && !slices.Contains(restore.Servers, c.Name)
	return isOfRelease || slices.Contains(restore.Stopped, c.ID) || newlyMountsData
}
