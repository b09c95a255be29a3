package lock

import (
	"context"
	"errors"
	"testing"
	"time"

	"ringside/actions"
	"ringside/actions/reading/record"
	"ringside/backends/fleet"
)

func TestARollbackEndsTheDeploysThatWereWaiting(t *testing.T) {
	requested := time.Now().Add(-10 * time.Minute)
	waiting := context.WithValue(t.Context(), queueKey{}, &Queue{Began: requested, Limit: time.Hour})

	for after, want := range map[time.Duration]bool{-time.Minute: false, time.Minute: true, 24 * time.Hour: false} {
		h := record.History{Outcomes: []record.Outcome{{Release: "a", Trial: record.Rollback, Failed: true, At: requested.Add(after).UnixMilli()}}}
		if err := CheckNewest(waiting, fleet.Service{Name: "shop"}, h, "", requested); errors.Is(err, actions.ErrBlocked) != want {
			t.Errorf("a rollback %v after the request: got %v, want a refusal: %t", after, err, want)
		}
	}
}
