package removal

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"time"

	"ringside/actions"
	"ringside/actions/reading/record"
	"ringside/actions/services"
	"ringside/actions/services/inplace"
	"ringside/actions/services/lock"
	"ringside/actions/services/swap"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/traffic"
)

// Stages of a removal. Until the containers are removed, a rollback brings the service back.
const (
	stageRoutes = iota
	stageStopReleases
	stageStopLongLived
	stageRemove
	stageVolumes
	stageRecord
)

func (p params) plan(env *actions.Env, w services.World, s fleet.Service) (*actions.Plan, error) {
	raw, err := json.Marshal(p)
	if err != nil {
		return nil, err
	}
	plan := &actions.Plan{ID: p.Run, Kind: ID, Title: "remove " + s.Name, Params: raw, Targets: []fleet.Target{s.Target()}, Parallel: 8,
		Mutex: lock.Lock{World: w, Service: s, Takeover: p.Takeover}}
	plan.Outcome = "Users lose " + s.Name + " permanently. Its volumes stay."
	if p.DeleteData {
		plan.Title += " and delete its data"
		plan.Outcome = "Users lose " + s.Name + " permanently, and its data is deleted."
	}
	add := func(stage int, step actions.Step) {
		step.Stage = stage
		plan.Steps = append(plan.Steps, step)
	}

	for _, proxy := range w.Proxies(s.Name) {
		if proxy.OwnsFile() && slices.Contains(p.Routes, proxy.Spec().Name) {
			add(stageRoutes, removeRoute(s, proxy))
		}
	}
	for _, c := range p.Containers {
		e, err := services.FindEngine(w, c.Scope)
		if err != nil {
			return nil, err
		}
		if c.Running && c.LongLived {
			add(stageStopLongLived, c.stop(e))
		} else if c.Running {
			add(stageStopReleases, c.stop(e))
		}
		if !c.Stays {
			remove := services.Remove(e, c.Target, "remove "+c.String())
			remove.Effects = actions.Destroys.InManner(actions.WithService, c.Target)
			add(stageRemove, remove)
		}
	}
	for _, v := range p.Volumes {
		e, err := services.FindEngine(w, v.Scope)
		if err != nil {
			return nil, err
		}
		add(stageVolumes, deleteVolume(e, v))
	}
	if p.Directories != nil {
		add(stageVolumes, p.deleteStores(w, s))
	}
	add(stageRecord, p.closeRecord(env, w, s))

	slices.SortStableFunc(plan.Steps, func(a, b actions.Step) int { return a.Stage - b.Stage })
	swap.DeclareWorkOn(env, s, plan.Steps)
	return plan, nil
}

func removeRoute(s fleet.Service, proxy *traffic.Proxy) actions.Step {
	return actions.Step{Key: services.StepRoutes, Target: proxy.Target(s.Environment), Name: "remove the route of " + proxy.Domain(),
		Done: func(ctx context.Context) (bool, error) {
			_, isGone, err := proxy.Presume(ctx)
			return isGone, err
		},
		Do:   func(ctx context.Context, _ actions.Progress) error { return proxy.RemoveFile(ctx) },
		Undo: func(ctx context.Context, _ actions.Progress) error { return proxy.RestoreFile(ctx) }}
}

func (c doomed) stop(e *docker.Engine) actions.Step {
	return actions.Step{Key: services.StepStop, Target: c.Target, Name: "stop " + c.String(), Timeout: services.GraceLimit,
		Effects:     actions.TakesDown.InManner(actions.WithService, c.Target),
		UndoEffects: actions.Starts.InManner(actions.WithService, c.Target),
		Done: func(ctx context.Context) (bool, error) {
			now, err := services.FindContainer(ctx, e, c.Target)
			return err == nil && !services.IsActive(now), err
		},
		Do:   func(ctx context.Context, _ actions.Progress) error { return e.Stop(ctx, c.ID, nil) },
		Undo: func(ctx context.Context, _ actions.Progress) error { return e.Start(ctx, c.ID) }}
}

func deleteVolume(e *docker.Engine, v fleet.Target) actions.Step {
	return actions.Step{Key: "delete-volume", Target: v, Name: "delete volume " + v.String(), Timeout: time.Hour, Final: "its data is gone",
		Effects: actions.Destroys.On(v),
		Requires: []actions.Precondition{{Text: "nothing uses the volume", Holds: func(ctx context.Context) error {
			found, err := e.VolumeUsers(ctx, v.Name)
			if len(found) > 0 && len(found[0].Users) > 0 {
				return errors.New(found[0].Users[0].Name + " does")
			}
			return err
		}}},
		Done: func(ctx context.Context) (bool, error) {
			missing, err := e.LacksVolumes(ctx, v.Name)
			return missing != nil, err
		},
		Do: func(ctx context.Context, _ actions.Progress) error { return e.RemoveVolume(ctx, v.Name) }}
}

func (p params) deleteStores(w services.World, s fleet.Service) actions.Step {
	step := services.Repeatable(s, "delete-copies", "delete the server's copies of its data", func(ctx context.Context, pr actions.Progress) error {
		e, err := services.FindEngine(w, s.Engines[0])
		if err != nil {
			return err
		}
		for _, directory := range p.Directories {
			err = errors.Join(err, inplace.DeleteStore(ctx, pr, e, s, directory))
		}
		return err
	})
	step.Timeout = time.Hour
	step.Undo, step.Undone, step.Final = nil, nil, "its data is gone"
	return step
}

// closeRecord keeps the record for as long as the data, so that a later deploy finds that.
func (p params) closeRecord(env *actions.Env, w services.World, s fleet.Service) actions.Step {
	return services.Repeatable(s, services.StepForget, "record that "+s.Name+" is removed", func(ctx context.Context, pr actions.Progress) error {
		for _, name := range s.Engines {
			e, err := services.FindEngine(w, name)
			if err == nil {
				err = p.tidyEngine(ctx, e)
			}
			if err != nil {
				return err
			}
		}

		lines := []string{"Removed " + s.Name + ". Take it out of the configuration, unless you will deploy it again."}
		for _, text := range p.Remains {
			lines = append(lines, "Left: "+text+".")
		}
		pr.Note(actions.Notes{actions.NoteVerdict: lines})
		return p.releaseHolds(ctx, env)
	})
}

func (p params) tidyEngine(ctx context.Context, e *docker.Engine) error {
	held, err := e.Holdings(ctx, labelProject+"="+p.Project)
	if err != nil {
		return err
	}
	for _, network := range held.Networks {
		if p.Project != "" && held.Users[network.ID] == nil {
			err = errors.Join(err, e.RemoveNetwork(ctx, network.ID))
		}
	}
	err = errors.Join(err, inplace.DeleteReserve(ctx, e, p.Service))
	if !p.DeleteData {
		err = errors.Join(err, services.Amend(ctx, e, p.Service, func(h *record.History) { h.Left = p.Kept }))
		return errors.Join(err, services.Forget(ctx, e, p.Service, func(r record.Release) bool { return r.Run < p.Run }))
	}

	records, unread := e.Records(ctx)
	for _, r := range records {
		if r.Service == p.Service {
			err = errors.Join(err, e.RemoveVolume(ctx, r.Volume))
		}
	}
	return errors.Join(err, unread)
}

// releaseHolds ends those that kept the old colour for a rollback.
func (p params) releaseHolds(ctx context.Context, env *actions.Env) error {
	holds, err := env.Ledger.Holds(ctx)
	for _, h := range holds {
		if h.KeepsColour() && slices.ContainsFunc(p.Containers, func(c doomed) bool { return c.Key() == h.Target.Key() }) {
			err = errors.Join(err, env.Ledger.Release(ctx, h, env.Actor.User))
		}
	}
	return err
}
