// Package engineholds keeps holds and planned downtime on the engines that they concern. Without a team's
// database, an engine is all that a laptop, a CI runner and "ringside serve" share.
package engineholds

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"ringside/actions"
	"ringside/actions/reading/record"
	"ringside/backends/base/safe"
	"ringside/backends/docker"
	"ringside/backends/fleet"
)

// Board reads and writes the declarations on a fleet's engines. It implements actions.Declarations.
type Board struct {
	engines func() *docker.Set // its result is nil until a fleet is loaded

	failures sync.Map // of the first reading, by the engine's name
	runs     sync.Map // of *downtime, by the run's ID
}

// NewBoard returns a board that has sent no request yet.
func NewBoard(engines func() *docker.Set) *Board { return &Board{engines: engines} }

const (
	// requestLimit is short, since holds and reboots are often for an engine that hangs.
	requestLimit = 5 * time.Second
	atOnce       = 32

	// How long a declaration stays on its engine after it has ended.
	downtimeKept = time.Hour
	removalKept  = 90 * 24 * time.Hour // until the hold's own machine has seen it
)

// enginesOf returns the engines that keep what is declared about some targets, by their names.
func (b *Board) enginesOf(f *fleet.Fleet, targets ...fleet.Target) map[string]*docker.Engine {
	set := b.engines()
	if set == nil || len(f.Engines) == 0 {
		return nil
	}

	found := map[string]*docker.Engine{}
	placed := f.WithEnginesPlaced()
	for _, t := range targets {
		for _, name := range record.EnginesOf(placed, t) {
			if e, isConfigured := set.Engine(name); isConfigured {
				found[name] = e
			}
		}
	}
	return found
}

// onEach calls do for all engines within one requestLimit, and returns the first error.
func onEach(ctx context.Context, engines map[string]*docker.Engine, do func(context.Context, string, *docker.Engine) error) error {
	ctx, cancel := context.WithTimeout(ctx, requestLimit)
	defer cancel()

	names := slices.Sorted(maps.Keys(engines))
	errs := make([]error, len(names))
	safe.Each("reach an engine's declarations", names, atOnce, func(i int, name string) {
		errs[i] = do(ctx, name, engines[name])
	})
	return cmp.Or(errs...)
}

// FetchHolds implements actions.Declarations. Most plans have read their engines already.
func (b *Board) FetchHolds(ctx context.Context, env *actions.Env, targets []fleet.Target) error {
	return onEach(ctx, b.enginesOf(env.Fleet, targets...), func(ctx context.Context, name string, e *docker.Engine) error {
		if _, isRead := e.KnownRecords(); isRead {
			readClockForHolds(ctx, e)
			return nil
		}
		if err, hasFailed := b.failures.Load(name); hasFailed {
			return err.(error)
		}

		_, entry := docker.Latest(env.State(), name)
		err := entry.Err
		if err == nil {
			_, err = readRecords(ctx, e)
		}
		if err != nil {
			b.failures.Store(name, err)
		}
		return err
	})
}

// replace stores a declaration, unless it is nil. It then removes those that it outdates, and any that have long ended.
func replace(ctx context.Context, e *docker.Engine, d *record.Declaration, isOutdated func(record.Declaration) bool) error {
	var stored docker.Record
	if d != nil {
		stored = d.Record()
		if err := e.AddRecord(ctx, stored); err != nil {
			return err
		}
	}

	records, err := readRecords(ctx, e)
	for _, old := range record.Declarations(records) {
		if old.Volume != stored.Volume && (isOutdated(old) || hasLongEnded(e, old)) {
			err = cmp.Or(err, e.RemoveVolume(ctx, old.Volume))
		}
	}
	if d != nil { // it is stored, so a failure to clean up harms nobody
		return nil
	}
	return err
}

func hasLongEnded(e *docker.Engine, d record.Declaration) bool {
	if d.Hold == nil {
		return time.Since(d.At) > downtimeKept
	}
	isOldRemoval := d.RemovedBy != "" && time.Since(d.At) > removalKept
	until := convertTimes(e, d).until
	hasExpired := !until.IsZero() && time.Since(until) > downtimeKept
	return isOldRemoval || hasExpired
}
