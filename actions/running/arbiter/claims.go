package arbiter

import (
	"context"
	"slices"
	"time"

	"ringside/actions"
	"ringside/actions/reading/record"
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

		k := record.NewKeeper(e, run, accesses)
		first, _ := k.Renew(held) // others still see jobs and dumps
		s.own = append(s.own, first)
		renewing.Go("renew the claim of run "+run.ID, func() {
			defer k.Withdraw(held)
			for retry.Sleep(held, record.ClaimRenewal) == nil {
				k.Renew(held)
			}
		})
	}

	return func() {
		stop()
		renewing.Wait()
	}
}

func isOfWholeEngine(a actions.Access) bool { return a.Target.Kind == fleet.KindEngine }

// removeVoidClaims removes those that the last look has found.
func (s *search) removeVoidClaims(ctx context.Context) {
	for name, volumes := range s.void {
		e, _ := s.engines.Engine(name)
		record.RemoveClaims(ctx, e, volumes...)
	}
}

// clockDoubt is how far the clock of another machine may be behind.
const clockDoubt = 10 * time.Minute

// findStandingClaims returns the claims of other runs that are still alive, and notes the rest as void.
func (s *search) findStandingClaims(ctx context.Context, engine string, records []docker.Record) (standing []record.Claim) {
	isOfLock := func(c record.Claim) bool { return len(c.Accesses) == 0 } // whoever takes the lock removes it
	claims := slices.DeleteFunc(record.Claims(records), isOfLock)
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
