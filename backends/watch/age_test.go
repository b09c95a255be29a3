package watch

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"ringside/backends/fleet"
)

// delayedSource answers after a delay, with facts of some age.
type delayedSource struct {
	Source
	name       string
	delay, age time.Duration
}

func (s delayedSource) Name() string { return s.name }

func (s delayedSource) Read(_ context.Context, report func(fleet.Reading)) {
	time.Sleep(s.delay)
	report(fleet.Reading{Source: s.name, At: time.Now().Add(-s.age), Facts: 1})
}

func TestASlowSourceMakesNoOtherStale(t *testing.T) {
	for _, read := range []func(context.Context, ...Source) *State{Once, OnceOrTwice} {
		synctest.Test(t, func(t *testing.T) {
			state := read(t.Context(), delayedSource{name: "quick"}, delayedSource{name: "slow", delay: time.Hour}, delayedSource{name: "old", age: time.Minute})

			for name, want := range map[string]bool{"quick": false, "slow": false, "old": true} {
				e, _ := state.Entry(name)
				if got := e.IsStale(time.Now()); got != want {
					t.Errorf("%s is stale: %v, want %v", name, got, want)
				}
				if !e.IsStale(time.Now().Add(time.Minute)) {
					t.Errorf("%s is still fresh a minute after the reading has ended", name)
				}
			}
		})
	}
}
