package images

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"time"

	"ringside/actions"
	"ringside/backends/base/human"
	"ringside/backends/docker"
	"ringside/backends/fleet"
)

const pruneCacheID = "engines.prune-cache"

// cachePrune holds the entries that a plan removes from the build cache of one engine.
type cachePrune struct {
	Engine  fleet.Target `json:"engine"`
	Entries []string     `json:"entries"`
	Frees   int64        `json:"frees"`
	Newest  time.Time    `json:"newest"` // the last use of any of them, on the engine's clock
}

// cacheParams holds the plan's parameters as stored in the ledger.
type cacheParams struct {
	Engines []cachePrune `json:"engines"`
}

// PruneBuildCache returns the action that empties the build cache of engines.
func PruneBuildCache(engines Engines) actions.Action {
	return actions.Action{ID: pruneCacheID, Verb: "prune-cache", Title: "Prune the build cache", Help: "Remove the build cache that no build is using.",
		Menu:  actions.Menu{Group: actions.GroupRemove},
		Takes: fleet.KindEngine, Many: true, Args: []actions.Arg{olderThan},
		Build: func(ctx context.Context, env *actions.Env, targets []fleet.Target, args actions.Args) (*actions.Plan, error) {
			var p cacheParams
			for _, t := range targets {
				prune, err := readCache(ctx, engines, t, Rule(args, env.Now()).Before)
				if err != nil {
					return nil, err
				}
				if prune.Entries != nil {
					p.Engines = append(p.Engines, prune)
				}
			}

			if p.Engines == nil {
				return nil, fmt.Errorf("prune-cache: %w: the build cache is empty, in use or too recent", actions.ErrNothingToDo)
			}
			return p.plan(engines)
		},
		Rebuild: actions.Rebuilding(func(_ context.Context, _ *actions.Env, p cacheParams) (*actions.Plan, error) {
			return p.plan(engines)
		})}
}

func readCache(ctx context.Context, engines Engines, t fleet.Target, before time.Time) (cachePrune, error) {
	ctx, cancel := context.WithTimeout(ctx, docker.StockLimit)
	defer cancel()

	prune := cachePrune{Engine: t}
	e, ok := engines.Engine(t.Name)
	if !ok {
		return prune, fmt.Errorf("unknown engine %q", t.Name)
	}

	entries, err := e.BuildCache(ctx)
	for _, entry := range entries {
		if tooRecent := !before.IsZero() && entry.LastUsed.After(before); tooRecent || entry.InUse {
			continue
		}
		prune.Entries = append(prune.Entries, entry.ID)
		prune.Frees += entry.Frees
		if entry.LastUsed.After(prune.Newest) {
			prune.Newest = entry.LastUsed
		}
	}
	slices.Sort(prune.Entries)
	return prune, err
}

func (p cacheParams) plan(engines Engines) (*actions.Plan, error) {
	raw, err := json.Marshal(p)
	if err != nil {
		return nil, err
	}

	plan := &actions.Plan{Kind: pruneCacheID, Params: raw, Parallel: askMost, SpansEnvironments: true}
	var total int64
	for _, prune := range p.Engines {
		e, ok := engines.Engine(prune.Engine.Name)
		if !ok {
			return nil, fmt.Errorf("engine %s is not in the fleet any more", prune.Engine.Name)
		}
		plan.Targets = append(plan.Targets, prune.Engine)
		plan.Steps = append(plan.Steps, prune.step(e))
		total += prune.Frees
	}
	plan.Title = fmt.Sprintf("prune the build cache of %s: frees up to %s", human.Count(len(p.Engines), "engine"), human.Size(total))
	return plan, nil
}

// remaining returns the planned entries that exist and have not been used since, with their sizes.
func (p cachePrune) remaining(ctx context.Context, e *docker.Engine) (map[string]int64, error) {
	entries, err := e.BuildCache(ctx)
	sizes := map[string]int64{}
	for _, entry := range entries {
		if _, planned := slices.BinarySearch(p.Entries, entry.ID); planned && !entry.LastUsed.After(p.Newest) {
			sizes[entry.ID] = entry.Frees
		}
	}
	return sizes, err
}

func (p cachePrune) step(e *docker.Engine) actions.Step {
	restIsNeeded := false
	return actions.Step{Target: p.Engine, Timeout: removeLimit, Final: "the next builds take longer",
		Name: fmt.Sprintf("remove %s on %s (%s)", human.Count(len(p.Entries), "cache record"), p.Engine.Name, human.Size(p.Frees)),
		Done: func(ctx context.Context) (bool, error) {
			left, err := p.remaining(ctx, e)
			return err == nil && (len(left) == 0 || restIsNeeded), err
		},
		Do: func(ctx context.Context, pr actions.Progress) error {
			left, err := p.remaining(ctx, e)
			if err != nil {
				return actions.NothingDone(err)
			}

			var freed int64
			for len(left) > 0 && !restIsNeeded { // an entry can go only after those that build on it
				before := len(left)
				removed, err := e.PruneBuildCache(ctx, slices.Sorted(maps.Keys(left)))
				if err != nil {
					return err
				}
				for _, id := range removed {
					freed += left[id]
					delete(left, id)
				}
				restIsNeeded = len(left) == before
			}

			pr.Log("freed %s", human.Size(freed))
			if restIsNeeded {
				pr.Log("the engine kept %s that other builds need", human.Count(len(left), "record"))
			}
			return nil
		}}
}
