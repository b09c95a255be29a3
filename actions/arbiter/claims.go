package arbiter

import (
	"context"
	"log/slog"
	"slices"
	"time"

	"ringside/actions"
	"ringside/actions/services/record"
	"ringside/backends/base/bound"
	"ringside/backends/base/redact"
	"ringside/backends/base/retry"
	"ringside/backends/base/safe"
	"ringside/backends/docker"
	"ringside/backends/fleet"
)

// claim stores the run's claims, and renews them until release is called. An engine that goes down with
// its host gets none, since nobody could remove it.
func (s *search) claim(ctx context.Context, run actions.RunRecord) (release func()) {
	held, stop := context.WithCancel(context.WithoutCancel(ctx))
	var renewing safe.Group

	for name, accesses := range s.wanted {
		e, configured := s.engines.Engine(name)
		if !configured || slices.ContainsFunc(accesses, isOfWholeEngine) {
			continue
		}

		k := keeper{e, record.Claim{Run: run.ID, Title: redact.Free(run.PublicTitle()), By: run.Actor.User + " on " + run.Actor.Host, Accesses: accesses}}
		first := k.store(held)
		s.own = append(s.own, first)
		renewing.Go("renew the claim of run "+run.ID, func() { k.renewUntilDone(held, first) })
	}

	return func() {
		stop()
		renewing.Wait()
	}
}

func isOfWholeEngine(a actions.Access) bool { return a.Target.Kind == fleet.KindEngine }

// keeper keeps one claim on one engine.
type keeper struct {
	engine *docker.Engine
	claim  record.Claim
}

// store returns the volume of a new copy. A failure stops nothing: a full disk must not keep anybody
// from restarting or saving a database, and others still see jobs and dumps.
func (k keeper) store(ctx context.Context) (volume string) {
	ctx, cancel := bound.Silence(context.WithoutCancel(ctx), answerLimit)
	defer cancel()

	k.claim.At = time.Now().UTC()
	stored := k.claim.Record()
	if err := k.engine.AddRecord(ctx, stored); err != nil {
		slog.Warn("could not tell other machines of a run", "run", k.claim.Run, "error", err)
	}
	return stored.Volume
}

// renewUntilDone keeps the first copy throughout, so that no list of volumes falls between two renewals.
func (k keeper) renewUntilDone(ctx context.Context, first string) {
	var latest []string
	for retry.Sleep(ctx, record.ClaimRenewal) == nil {
		next := k.store(ctx)
		removeClaims(ctx, k.engine, latest)
		latest = []string{next}
	}
	removeClaims(ctx, k.engine, append(latest, first))
}

func removeClaims(ctx context.Context, e *docker.Engine, volumes []string) {
	ctx, cancel := bound.Silence(context.WithoutCancel(ctx), answerLimit)
	defer cancel()
	for _, name := range volumes {
		_ = e.RemoveVolume(ctx, name) // or the next run finds it void
	}
}

// removeVoidClaims removes those that the last look has found.
func (s *search) removeVoidClaims(ctx context.Context) {
	for name, volumes := range s.void {
		e, _ := s.engines.Engine(name)
		removeClaims(ctx, e, volumes)
	}
}

// clockDoubt is how far the clock of another machine may be behind.
const clockDoubt = 10 * time.Minute

// findStandingClaims returns the claims of other runs that are still alive, and notes the rest as void.
func (s *search) findStandingClaims(ctx context.Context, engine string, records []docker.Record) (standing []record.Claim) {
	claims := record.Claims(records)
	alive := map[string]bool{}
	for _, c := range claims {
		if c.Run != s.run && s.showsLife(ctx, c) {
			alive[c.Run] = true
		}
	}

	for _, c := range claims {
		if alive[c.Run] {
			standing = append(standing, c)
		} else if !slices.Contains(s.own, c.Volume) {
			s.void[engine] = append(s.void[engine], c.Volume)
		}
	}
	return standing
}

// showsLife asks the ledger. For a run of another machine, it times the claim with this machine's clock.
func (s *search) showsLife(ctx context.Context, c record.Claim) bool {
	if s.env.Ledger != nil {
		if run, err := s.env.Ledger.Run(ctx, c.Run); err == nil && run.Elsewhere == "" {
			return run.Alive
		}
	}

	if s.firstSeen[c.Volume].IsZero() {
		s.firstSeen[c.Volume] = time.Now()
	}
	return time.Since(s.firstSeen[c.Volume]) < record.ClaimLife && time.Since(c.At) < clockDoubt
}
