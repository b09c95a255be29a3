package cli

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"ringside/actions"
	"ringside/actions/monitoring/alerts"
	"ringside/actions/store/team/database"
	"ringside/backends/fleet"
)

// oneLease follows the rule of the database's function "claim".
type oneLease struct {
	holder string
	until  time.Time
}

func (l *oneLease) claim(ctx context.Context, _, holder string, length time.Duration) (database.Lease, error) {
	if ctx.Err() != nil {
		return database.Lease{}, ctx.Err()
	}
	if l.holder == holder || !l.until.After(time.Now()) {
		l.holder, l.until = holder, time.Now().Add(length)
	}
	return database.Lease{Mine: l.holder == holder && length > 0}, nil
}

func TestASuccessorMissesNoInterval(t *testing.T) {
	for name, c := range map[string]struct {
		length, waits time.Duration
		stops, starts bool
	}{
		"reloaded":     {length: 24 * time.Hour, stops: true, starts: true},
		"killed":       {length: 24 * time.Hour, waits: 12 * time.Hour, starts: true},
		"a short turn": {length: time.Minute},
	} {
		synctest.Test(t, func(t *testing.T) {
			lease := &oneLease{}
			first := &turn{claim: lease.claim, holder: "first", length: c.length}
			next := &turn{claim: lease.claim, holder: "next", length: c.length}

			ctx, stop := context.WithCancel(t.Context())
			if mine, err := first.take(ctx); !mine {
				t.Errorf("%s: a free turn was refused: %v", name, err)
			}
			time.Sleep(c.length / 2)
			if stop(); c.stops {
				first.giveBack(ctx)
			}

			asked := time.Now()
			if mine, err := next.take(t.Context()); mine != c.starts || time.Since(asked) != c.waits {
				t.Errorf("%s: got %t (%v) after %v, want %t after %v", name, mine, err, time.Since(asked), c.starts, c.waits)
			}
		})
	}
}

func TestANewCopyKeepsTheSilencesOfAcknowledgements(t *testing.T) {
	now, acks := time.Now(), []actions.Ack{{}}
	for name, c := range map[string]struct {
		joined time.Time
		acks   []actions.Ack
		keeps  bool
	}{
		"new":                  {now, acks, true},
		"caught up":            {now.Add(-alerts.CatchUp), acks, false},
		"nothing acknowledged": {now, nil, false},
		"no team":              {time.Time{}, acks, false},
	} {
		x := &alerter{joined: c.joined, wake: []chan struct{}{nil}}
		x.update(alerts.Moment{Fleet: &fleet.Fleet{}, Now: now, Acks: c.acks})
		if got := x.batch.Load().Keep; got != c.keeps {
			t.Errorf("%s: keeps silences: %t, want %t", name, got, c.keeps)
		}
	}
}
