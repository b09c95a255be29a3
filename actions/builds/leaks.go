package builds

import (
	"context"
	"slices"

	"ringside/actions"
	"ringside/actions/services"
	"ringside/actions/services/exposure"
	"ringside/backends/build"
	"ringside/backends/docker"
	"ringside/backends/fleet"
)

// judgeLeaks compares the private files in a build's image with those that are live, or else with its last image.
func (x Set) judgeLeaks(ctx context.Context, env *actions.Env, t *services.Findings, b fleet.Build, leaks build.Leaks, records []build.Record) {
	if leaks.Files == nil && leaks.Arguments == nil {
		return
	}

	engine, live := x.findLiveContainer(ctx, env, b)
	last, wasBuilt := build.Newest(records)
	exposure.JudgeFiles(t, b.Name, leaks, func(leak build.Leak) bool {
		if live != nil {
			return exposure.Has(ctx, engine, live, leak)
		}
		isUnrecorded := wasBuilt && last.Private == nil
		return slices.Contains(last.Private, leak.Name) || isUnrecorded && !leak.IsBackup
	})

	if live != nil {
		exposure.NoteArguments(ctx, t, b.Name, leaks, engine, live.ImageID)
	} else if e, ok := x.World.Engine(b.Engine); ok {
		exposure.NoteArguments(ctx, t, b.Name, leaks, e, last.Image)
	}
}

func (x Set) findLiveContainer(ctx context.Context, env *actions.Env, b fleet.Build) (*docker.Engine, *docker.Container) {
	for _, s := range env.Fleet.Services {
		if !runsImage(s, b) {
			continue
		}
		now := services.NowWithin(ctx, env, x.World, s, askLimit)
		if now.Live == "" {
			continue
		}
		for _, at := range now.Colour(now.Live).Engines {
			if e, ok := x.World.Engine(at.Engine); ok && at.Lead() != nil {
				return e, at.Lead()
			}
		}
	}
	return nil, nil
}
