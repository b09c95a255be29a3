package containers

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"ringside/actions"
	"ringside/actions/running/health"
	"ringside/backends/base/bound"
	"ringside/backends/base/human"
	"ringside/backends/docker"
)

// partLimit is how long a partial rollback may take to work before more of the group goes back.
const partLimit = time.Minute

// staysUp reports whether the container ran, and is no job.
func (m member) staysUp() bool {
	if m.Recreates != nil {
		return m.Recreates.Running && !m.Recreates.Job
	}
	return !m.Restarts.Job
}

func (m member) hasNewImage() bool { return m.Recreates != nil && m.Recreates.Offered != "" }

// movesWith reports whether two replaced containers must be of one release, or are tied by their IDs.
func (m member) movesWith(other member) bool {
	if m.Recreates == nil || other.Recreates == nil {
		return false
	}
	return repositoryOf(m.Recreates.Ref) == repositoryOf(other.Recreates.Ref) || m.hosts(other) || other.hosts(m)
}

// hosts reports whether another replaced container has a link to this one, or shares a namespace of it.
func (m member) hosts(guest member) bool {
	if m.Recreates == nil || guest.Recreates == nil {
		return false
	}
	owner := m.Recreates.Old
	return slices.Contains(guest.Recreates.Links, owner.Name) || slices.ContainsFunc(guest.Recreates.Owners, func(o joining) bool { return o.ID == owner.ID })
}

// stepsOf chooses the steps of some members: those with the given keys, or else all.
func stepsOf(members []member, keys ...string) func(actions.Step) bool {
	return func(s actions.Step) bool {
		isTheirs := slices.ContainsFunc(members, func(m member) bool { return m.target().ID == s.Target.ID })
		return isTheirs && (keys == nil || slices.Contains(keys, s.Key))
	}
}

// exchangeKeys are the steps that put one container in the place of the other. Both still exist after them.
var exchangeKeys = []string{"stop", "policy", "rename-old", "rename-new", keyLaunch, "start", "follow"}

func namesOfNew(members []member) string {
	var names []string
	for _, m := range members {
		if m.hasNewImage() {
			names = append(names, m.target().Name)
		}
	}
	return human.Few(names, 3)
}

// recover implements actions.Recovery. It goes back from the dependents down, only until the group works: a
// database that has run on its new image is the likeliest to refuse the old one.
func (g *groupGate) recover(ctx context.Context, m actions.Mover) actions.Recovered {
	failed := m.Failed()
	if g.p.Undo {
		return g.recoverFromRollback(ctx, m, failed)
	}

	if failed != nil && failed.Key == keyCompareFiles && m.Back(stepsOf(g.members)) == nil {
		return actions.Recovered{Text: failed.Target.Name + " was not stopped, and keeps its image."}
	}

	anyRan, allLive := g.readNewContainers(ctx)
	if anyRan && failed != nil {
		if kept := g.goBackInPart(ctx, m, failed); kept != nil {
			returned := g.members[len(kept):]
			text := fmt.Sprintf("Rolled back: %s. That fixed the failure; still on the new image: %s.", namesOfNew(returned), namesOfNew(kept))
			return actions.Recovered{Text: text}
		}
	}

	var still actions.Comparison
	refusal := m.Back(stepsOf(g.members, exchangeKeys...))
	if anyRan && refusal == nil {
		still, refusal = g.awaitOld(ctx, g.startLimit())
	}

	hadWorked := !slices.ContainsFunc(g.recreates, func(x recreating) bool { return x.WasBroken })
	isRefused := anyRan && hadWorked && errors.As(refusal, new(notWorking))
	if isRefused && allLive {
		return g.returnToNew(ctx, m, refusal)
	}

	_ = m.Back(func(s actions.Step) bool { return !slices.Contains(exchangeKeys, s.Key) }) // the runner reports what stands
	if isRefused {
		return actions.Recovered{Lost: still, Text: fmt.Sprintf("Neither image of %s works. After the rollback, %v; its data may need a restore.", namesOfNew(g.members), refusal)}
	}
	return actions.Recovered{}
}

// notWorking is the error for an old container that the engine has started, as opposed to a request that failed.
type notWorking struct{ error }

// readNewContainers reports whether one of them has run, and whether none of those has crashed.
func (g *groupGate) readNewContainers(ctx context.Context) (anyRan, allLive bool) {
	ctx, cancel := bound.Silence(ctx, readLimit)
	defer cancel()

	allLive = true
	for _, x := range g.recreates {
		c, _ := x.fresh(ctx) // in doubt, all goes back
		if c != nil && c.State != docker.Created {
			anyRan = true
			allLive = allLive && ((c.State == docker.Running && c.Restarts == 0) || (x.Job && completed(c)))
		}
	}
	return anyRan, allLive
}

// goBackInPart returns the first members if the group works with only those updated.
func (g *groupGate) goBackInPart(ctx context.Context, m actions.Mover, failed *actions.Step) []member {
	for n := slices.IndexFunc(g.members, func(o member) bool { return o.target() == failed.Target }); n > 0; n-- {
		kept, returning := g.members[:n], g.members[n:]
		isTorn := slices.ContainsFunc(kept, func(o member) bool { return slices.ContainsFunc(returning, o.movesWith) })
		if isTorn || !returning[0].hasNewImage() || namesOfNew(kept) == "" {
			continue
		}

		err := m.Back(stepsOf(returning, exchangeKeys...))
		if err == nil {
			_, err = g.awaitOld(ctx, partLimit)
		}
		if err == nil {
			_ = m.Back(stepsOf(returning)) // the records have the errors
			_ = m.Forward(stepsOf(kept, "hide", keyListFiles))
			return kept
		}
		_ = m.Forward(stepsOf(returning, "stop")) // they start again after their dependencies
	}
	return nil
}

// awaitOld judges the group after some or all of it has gone back.
func (g *groupGate) awaitOld(ctx context.Context, limit time.Duration) (still actions.Comparison, _ error) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()

	for _, x := range g.recreates {
		if !x.WasHealthy || x.Job {
			continue
		}
		err := health.AwaitStarts(ctx, g.e, health.Start{Container: x.Old.Name, MayMigrate: true})
		if errors.As(err, new(*health.StartError)) {
			return still, notWorking{err}
		}
	}

	still, err := g.awaitUsers(ctx, 1, func() {})
	if err == nil || g.isBeyondTheGroup(still) {
		return still, err
	}
	return still, notWorking{err}
}

// isBeyondTheGroup reports whether only other containers or the engine are lost, which says nothing about the data.
func (g *groupGate) isBeyondTheGroup(result actions.Comparison) bool {
	return result.Lost != nil && !slices.ContainsFunc(result.Lost, func(f actions.Finding) bool {
		name := health.LostContainer(f)
		isMember := slices.ContainsFunc(g.members, func(m member) bool { return m.target().Name == name })
		return isMember || (name == "" && !health.IsLostAccess(f))
	})
}

// returnToNew leaves the group on the release that its data is of, whether that works at once or not.
func (g *groupGate) returnToNew(ctx context.Context, m actions.Mover, refusal error) actions.Recovered {
	text := fmt.Sprintf("The old image of %s no longer works (%v), and may be unable to read the new image's data. Ringside returned to the new image", namesOfNew(g.members), refusal)
	g.isReturning = true
	failure := m.Forward(func(actions.Step) bool { return true })
	if failure == nil {
		return actions.Recovered{Text: text + ", which works."}
	}

	ctx, cancel := context.WithTimeout(ctx, partLimit)
	defer cancel()
	still, _ := g.compare(ctx, actions.Comparison{})
	return actions.Recovered{Lost: still, Text: fmt.Sprintf("%s, but: %v.", text, failure)}
}

// judgeRequestedRollback makes the undo that starts the last old container fail unless the group works.
func (g *groupGate) judgeRequestedRollback(starts []actions.Step, firstStop *actions.Step) {
	var once sync.Once
	for i, step := range starts {
		starts[i].Undo = func(ctx context.Context, pr actions.Progress) error {
			if g.p.Undo {
				once.Do(func() {
					anyRan, allLive := g.readNewContainers(ctx)
					g.newWorked = anyRan && allLive
					g.noteListeners(ctx)
				})
			}
			return step.Undo(ctx, pr)
		}
	}

	var refusal error
	start, started := firstStop.Undo, firstStop.Undone
	limit := firstStop.Timeout
	firstStop.Undo = func(ctx context.Context, pr actions.Progress) error {
		if err := start(ctx, pr); err != nil || !g.newWorked || g.isInsistedOn() {
			return err
		}
		_, refusal = g.awaitOld(ctx, limit)
		return refusal
	}
	firstStop.Undone = func(ctx context.Context) (bool, error) {
		if refusal != nil {
			return false, actions.Observed("started again")
		}
		return started(ctx)
	}

	firstStop.Timeout += actions.DefaultStepTimeout
}

// isInsistedOn reports whether a rollback is repeated. The person may be about to restore the data.
func (g *groupGate) isInsistedOn() bool { return g.p.Origin != nil && g.p.Origin.Back }

func (g *groupGate) recoverFromRollback(ctx context.Context, m actions.Mover, failed *actions.Step) actions.Recovered {
	if failed == nil || failed.Key != "stop" || !g.newWorked || g.isInsistedOn() {
		return actions.Recovered{}
	}

	result := g.returnToNew(ctx, m, errors.New(failed.Target.Name+" did not come up"))
	result.Text += " To stay on the old image anyway, roll back again."
	return result
}
