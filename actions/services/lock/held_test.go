package lock

import (
	"context"
	"testing"
	"time"

	"ringside/actions"
	"ringside/backends/docker"
	"ringside/backends/fleet"
)

// oneRun is a ledger that knows one run.
type oneRun struct {
	actions.Ledger
	run actions.RunRecord
}

func (l oneRun) Run(context.Context, string) (actions.RunRecord, error) { return l.run, nil }

func TestAnExpiredLeaseDoesNotProveARunDead(t *testing.T) {
	shop := fleet.Service{Name: "shop"}
	for ended, want := range map[time.Time]bool{{}: true, time.Unix(1, 0): false} {
		run := actions.RunRecord{ID: "1", Actor: actions.Actor{Host: "ci1", Machine: "first"}, Ended: ended}
		env := &actions.Env{Actor: actions.Actor{Host: "ci2", Machine: "second"}, Ledger: oneRun{run: run}, Team: struct{ actions.Team }{}}
		held := &docker.Container{Labels: Lock{Service: shop}.spec(run).Config.Labels}

		if got := hasOnlyLostItsLease(t.Context(), env, shop, held); got != want {
			t.Errorf("ended at %v: its claim decides: %v, want %v", ended, got, want)
		}
	}
}
