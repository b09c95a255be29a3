package actions

import (
	"context"
	"fmt"
	"strings"
	"time"

	"ringside/backends/fleet"
)

func (e *HeldError) Error() string {
	return fmt.Sprintf("%s is locked by %s: %s", e.Target, e.Lock.Holder(), e.Lock.Title)
}

// TakenOver is the reason a process may no longer continue its run.
type TakenOver string

func (t TakenOver) Error() string { return string(t) }

// AloneError explains why locks and holds apply only to this account, rather than to all
// accounts on the machine.
type AloneError struct{ Why error }

func (e *AloneError) Error() string {
	return fmt.Sprintf("locks apply to this account only: %v", e.Why)
}

func (e *AloneError) Unwrap() error { return e.Why }

// Concerns reports whether the lock applies to t, even if its holder uses another name.
func (l Lock) Concerns(env *Env, t fleet.Target) bool {
	return l.Account == "" && l.Target == t.Key() || l.Team && l.Keys.Meet(NamesOf(t)) || l.Keys.Meet(KeysOf(env, t))
}

// Yields reports whether the lock yields to a rollback because its run is still building.
func (l Lock) Yields(ctx context.Context, env *Env) bool {
	if env.Ledger == nil || l.Account != "" || l.Building {
		return l.Building
	}
	run, err := env.Ledger.Run(ctx, l.Run)
	return err == nil && run.Building()
}

// Concerns reports whether the hold applies to t, either directly or through its engine,
// host, rack or site.
func (h Hold) Concerns(env *Env, t fleet.Target) bool {
	return h.Account == "" && h.covers(env.Fleet, t) && !h.elsewhere(env) || h.Keys.Meet(KeysOf(env, t)) || h.Keys.Meet(CarriersOf(env, t))
}

// elsewhere reports whether this configuration uses the name of the hold's target for
// something else. Targets are identified by address, not name, except for sites and racks.
func (h Hold) elsewhere(env *Env) bool {
	place := h.Target.Kind == fleet.KindSite || h.Target.Kind == fleet.KindRack
	return h.Keys != nil && !h.Team && !place && Identified(env, h.Target) && !h.Keys.Meet(KeysOf(env, h.Target))
}

// Holder describes the lock's holder: "aoi on ops-1 (console, pid 4711) since 12:04:31, run
// 01J…".
func (l Lock) Holder() string {
	at := l.Actor.Console
	if l.Actor.PID > 0 {
		at = strings.TrimPrefix(fmt.Sprintf("%s, pid %d", at, l.Actor.PID), ", ")
	}
	return fmt.Sprintf("%s on %s (%s) since %s, run %s", l.Actor.User, l.Actor.Host, at, l.Since.Local().Format(time.TimeOnly), l.Run)
}
