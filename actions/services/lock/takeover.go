package lock

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"
	"time"

	"ringside/actions"
	"ringside/actions/reading/record"
	"ringside/actions/services"
	"ringside/backends/base/safe"
	"ringside/backends/fleet"
)

// A run looks at its lock containers every yieldPace. A rollback gives it YieldTime to notice a
// takeover, and for its last requests to arrive.
const (
	yieldPace = 500 * time.Millisecond
	YieldTime = 3 * yieldPace
)

// GivesWay lists the actions that a rollback takes over from. Builds count once they deploy.
var GivesWay = []string{"service.deploy", "service.swap", "build.run", "build.rebuild"}

// Rival is a deploy or swap that is running when a rollback is planned.
type Rival struct {
	Run     string
	To      fleet.Colour
	Deploys bool
}

// Seen is one reading of a service's lock containers.
type Seen []engineLock

// NowWithLocks is like Now, and reads the locks in the same round trips.
func NowWithLocks(ctx context.Context, env *actions.Env, w services.World, s fleet.Service) (services.Present, Seen) {
	var locks Seen
	var wg safe.Group
	wg.Go("read the locks of "+s.Name, func() { locks = Read(ctx, w, s) })
	st := services.Now(ctx, env, w, s)
	wg.Wait()
	return st, locks
}

// Read may be a plan's first request, so it waits as long as Now does.
func Read(ctx context.Context, w services.World, s fleet.Service) Seen {
	return Lock{World: w, Service: s}.read(ctx, services.ReadLimit)
}

// FindRival returns the run that a rollback takes over from, or a zero Rival. The lock guard reports
// those that it can see; FindRival adds a finding for any other.
func FindRival(ctx context.Context, t *services.Findings, env *actions.Env, s fleet.Service, runs []actions.RunRecord, locks Seen) Rival {
	for _, r := range runs {
		var p struct {
			Colour fleet.Colour `json:"colour"`
			To     fleet.Colour `json:"to"`
		}
		isRunning := r.Alive && !r.Status.Final() && r.Consent.Given()
		yields := isRunning && slices.Contains(GivesWay, r.Kind) && !r.Building()
		if yields && json.Unmarshal(paramsFor(r, s), &p) == nil {
			return Rival{r.ID, cmp.Or(p.Colour, p.To), p.Colour != "" && !r.Back}
		}
	}

	for _, on := range locks {
		if on.container == nil {
			continue
		}
		lock := record.LockOf(s, on.container)
		to := fleet.Colour(on.container.Labels[record.LabelLockTo])
		level, _ := judgeHolder(ctx, env, s, on.container)
		deploysOrSwaps := to == fleet.Blue || to == fleet.Green
		if level != actions.Block || lock.Building || !deploysOrSwaps {
			continue
		}

		if !guardTakesOver(ctx, env, lock.Run) {
			addLocked(t, s, lock, actions.Warn, "this plan takes over the lock, and the other run stops")
			(*t)[len(*t)-1].Guard = actions.TakeoverGuard
		}
		return Rival{lock.Run, to, on.container.Labels[record.LabelLockDeploys] == "true"}
	}
	return Rival{}
}

// paramsFor returns a run's parameters, or for a build, those of its deploy of one service.
func paramsFor(r actions.RunRecord, s fleet.Service) json.RawMessage {
	var build struct {
		Deploys []struct {
			Service string          `json:"service"`
			Params  json.RawMessage `json:"params"`
		} `json:"deploys"`
	}
	if services.Builds(&r) && json.Unmarshal(r.Params, &build) == nil {
		for _, d := range build.Deploys {
			if d.Service == s.Name {
				return d.Params
			}
		}
	}
	return r.Params
}

// guardTakesOver reports whether the lock guard sees that another account's run gives way.
func guardTakesOver(ctx context.Context, env *actions.Env, run string) bool {
	if env.Ledger == nil {
		return false
	}
	held, _ := env.Ledger.Locks(ctx)
	return slices.ContainsFunc(held, func(l actions.Lock) bool { return l.Run == run && slices.Contains(GivesWay, l.Kind) })
}
