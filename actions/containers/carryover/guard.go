package carryover

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
	"sync"
	"time"

	"ringside/actions"
	"ringside/backends/base/bound"
	"ringside/backends/base/human"
	"ringside/backends/base/lazyregexp"
	"ringside/backends/base/safe"
	"ringside/backends/docker"
	"ringside/backends/fleet"
)

// Engines looks up engines by name. It is implemented by docker.Set.
type Engines interface {
	Engine(name string) (*docker.Engine, bool)
}

// ReadLimit is the total timeout for checking a plan. It is short because users may be
// waiting; tests that share a busy engine increase it.
var ReadLimit = 4 * time.Second

const (
	readMost = 8         // concurrent reads
	harmless = 1_000_000 // losing fewer bytes than this produces only a note
)

// Guard reports the data that would be lost when a plan, or its rollback, removes
// containers. Measuring that is slow, so it is asked only once.
func Guard(engines Engines) actions.Guard {
	return actions.Guard{Name: "data", Asked: actions.AtPlanning, Check: func(ctx context.Context, env *actions.Env, p *actions.Plan) actions.Answer {
		removed := slices.DeleteFunc(p.EffectsAhead(), func(e actions.Effect) bool {
			return !e.Is(actions.Destroys, fleet.KindContainer) || e.Manner == actions.ByReplacement
		})
		if len(removed) == 0 {
			return actions.DoesNotApply
		}
		return actions.Found(lost(ctx, engines, removed, assetsOf(env, p), p)...).Or("data/none", "the removed containers hold no data", time.Now())
	}}
}

// lost inspects the containers concurrently.
func lost(ctx context.Context, engines Engines, removed []actions.Effect, assets []string, p *actions.Plan) []actions.Finding {
	deleted := actions.TargetsOf(p.EffectsAhead(), func(e actions.Effect) bool { return e.Is(actions.Destroys, fleet.KindVolume) })
	hasOwnStep := func(volume string) bool {
		return slices.ContainsFunc(deleted, func(t fleet.Target) bool { return t.Name == volume })
	}

	ctx, cancel := bound.Silence(ctx, ReadLimit)
	defer cancel()
	sizes := map[string]func() map[string]int64{} // volume sizes by engine, read lazily
	for _, r := range removed {
		if e, ok := engines.Engine(r.Target.Scope); ok && sizes[r.Target.Scope] == nil {
			sizes[r.Target.Scope] = sync.OnceValue(func() map[string]int64 {
				s, _ := e.VolumeSizes(ctx) // missing sizes are reported as unknown
				return s
			})
		}
	}
	found := make([][]actions.Finding, len(removed))
	safe.Each("read what a container wrote", removed, readMost, func(i int, r actions.Effect) {
		e, ok := engines.Engine(r.Target.Scope)
		if !ok {
			return // the plan cannot reach it either
		}
		left, err := e.Left(ctx, cmp.Or(r.Target.ID, r.Target.Name))
		switch {
		case docker.IsNotFound(err):
		case err != nil:
			level := actions.Warn
			if p.Undo {
				level = actions.Note // keep rollbacks easy to confirm
			}
			found[i] = []actions.Finding{{Key: "layer-unknown", Level: level, Text: "loses everything it wrote outside volumes; the size is unknown"}}
		default:
			maps.DeleteFunc(left.Anonymous, func(name, _ string) bool { return hasOwnStep(name) || shared(ctx, e, name, removed) })
			found[i] = append(judgeLayer(left, assets), volumes(left, r.Manner == actions.WithVolumes, sizes[r.Target.Scope])...)
			found[i] = append(found[i], nameKeptFiles(ctx, e, r.Target, left)...)
		}
		for n := range found[i] {
			found[i][n].Guard, found[i][n].Subject = "data", r.Target.String()
		}
	})
	return slices.Concat(found...)
}

// judgeLayer reports the data in a container's writable layer.
func judgeLayer(left docker.Left, assets []string) []actions.Finding {
	amount, where := written(left)
	if amount == "" {
		return nil
	}
	if wroteOnlyIn(left, assets) {
		return []actions.Finding{{Key: "layer", Level: actions.Note, Text: "loses " + amount + " of assets that are not in its image" + where}}
	}
	return []actions.Finding{{Key: "layer", Level: grade(left.Written), Text: "loses " + amount + " stored outside volumes" + where}}
}

// nameKeptFiles lists all places of a container that an update has kept.
func nameKeptFiles(ctx context.Context, e *docker.Engine, t fleet.Target, left docker.Left) []actions.Finding {
	if !keptName.MatchString(t.Name) {
		return nil
	}

	files := measure(ctx, ReadLimit/2, e, cmp.Or(t.ID, t.Name), selectNamed(left, func(string) bool { return true }), nil)
	if len(files.Tops) == 0 {
		return nil
	}
	text := "has these files from before an update: " + files.String() + "; to fetch them first: " + DescribeFetch(t.Name, files.Roots)
	return []actions.Finding{{Key: "left", Level: actions.Note, Leads: true, Text: text}}
}

var keptName = lazyregexp.New(`-old-[0-9a-f]{6,}$`) // see docker.KeptName

// assetsOf returns the directories into which deploys of a plan's services copy the other colour's files.
func assetsOf(env *actions.Env, p *actions.Plan) (dirs []string) {
	for _, t := range p.Targets {
		if t.Kind != fleet.KindService {
			continue
		}
		if s, _ := env.Fleet.Service(t.Name); s.Assets != "" {
			dirs = append(dirs, path.Clean(s.Assets))
		}
	}
	return dirs
}

func wroteOnlyIn(left docker.Left, dirs []string) bool {
	isOutside := func(place string) bool {
		return !slices.ContainsFunc(dirs, func(dir string) bool { return strings.HasPrefix(place+"/", dir+"/") })
	}
	where, _ := places(left)
	return len(where) > 0 && !slices.ContainsFunc(where, isOutside)
}

// written describes the amount of data in a writable layer, and its places as the end of a
// sentence. The amount is "" if there are only logs, caches and the like.
func written(left docker.Left) (amount, where string) {
	paths, more := places(left)
	if left.Written == 0 || left.Changes != nil && len(paths) == 0 {
		return "", ""
	}
	switch amount = size(left.Written); {
	case left.Written < 0:
		amount = "data (" + amount + ")"
	case more:
		amount = "up to " + amount
	}
	if len(paths) > 0 {
		where = ": " + human.Few(paths, 3)
	}
	return amount, where
}

// shared reports whether a container that is not being removed mounts a volume, which then
// stays. If that cannot be read, the volume counts as lost.
func shared(ctx context.Context, e *docker.Engine, volume string, removed []actions.Effect) bool {
	found, _ := e.VolumeUsers(ctx, volume)
	return len(found) == 1 && slices.ContainsFunc(found[0].Mounters, func(c *docker.Container) bool {
		return !slices.ContainsFunc(removed, func(r actions.Effect) bool { return c.Is(cmp.Or(r.Target.ID, r.Target.Name)) })
	})
}

// volumes reports what happens to the container's anonymous volumes.
func volumes(left docker.Left, lose bool, sizes func() map[string]int64) (out []actions.Finding) {
	for _, name := range slices.SortedFunc(maps.Keys(left.Anonymous), func(a, b string) int {
		return strings.Compare(left.Anonymous[a], left.Anonymous[b])
	}) {
		n, known := sizes()[name]
		if !known {
			n = -1
		}
		switch at := left.Anonymous[name]; {
		case n == 0:
		case lose:
			out = append(out, actions.Finding{Key: "volume", Level: grade(n), Text: fmt.Sprintf("loses its anonymous volume at %s: %s", at, size(n))})
		default:
			out = append(out, actions.Finding{Key: "volume-kept", Level: actions.Note,
				Text: fmt.Sprintf("its anonymous volume at %s (%s) stays as %.12s until `docker volume prune` deletes it", at, size(n), name)})
		}
	}
	return out
}

// grade returns the finding level for losing n bytes. An unknown amount may be large.
func grade(n int64) actions.Level {
	if n >= 0 && n < harmless {
		return actions.Note
	}
	return actions.Warn
}

func size(n int64) string {
	if n < 0 {
		return "size unknown"
	}
	return human.Size(n)
}
