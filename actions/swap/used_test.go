package swap_test

import (
	"errors"
	"testing"

	"ringside/actions"
)

// Rolling back an old deploy whose release is now live stops nothing, even with an override.
// Once users have moved off it, the rollback works.
//
// Promise (way back): Taking an old deploy back never stops containers that users have by now.
func TestRollbackOfALiveDeploy(t *testing.T) {
	t.Parallel()
	_, r := newLab(t, shape{})
	stop := r.load(t)
	rec := r.done(t, "service.deploy", actions.Args{"image": "2"})
	r.done(t, "service.swap", nil)
	if _, err := r.Rollback(t.Context(), rec.ID, confirmed); !errors.Is(err, actions.ErrBlocked) {
		t.Errorf("it is not blocked: %v", err)
	}
	id, err := r.Rollback(t.Context(), rec.ID, actions.Approval{Confirmed: true, Override: "no idea"})
	if rec := r.ended(t, id, err); rec.Status == actions.RolledBack {
		t.Errorf("%s\n%s", rec.Status, steps(rec))
	}
	r.expect(t, swapped)
	r.done(t, "service.rollback", nil)
	if res := stop(); res.Failed > 0 {
		t.Errorf("%v, first %s", res, res.First)
	}
	id, err = r.Rollback(t.Context(), rec.ID, confirmed)
	if rec := r.ended(t, id, err); rec.Status != actions.RolledBack {
		t.Errorf("%s %s\n%s", rec.Status, rec.Error, steps(rec))
	}
	r.expect(t, atFirst)
}
