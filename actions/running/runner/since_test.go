package runner_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"ringside/actions"
	"ringside/actions/planning/guards"
	"ringside/actions/running/runner"
)

// Promise (way back): A plan to resume a run or to roll it back warns of what was changed later on the same targets.
func TestLaterRunsAreTold(t *testing.T) {
	w := &world{Dir: t.TempDir(), Steps: 2, Lanes: 2, Fail: -1}
	r := newRig(t, filepath.Join(t.TempDir(), "ledger.db"), w, runner.Options{}, guards.Common()...)
	first := r.run(t, w.plan())
	warned := func(undo bool) (out []string) {
		p, err := runner.Rebuild(t.Context(), r.env, r.reg, first, undo)
		if err != nil {
			t.Fatal(err)
		}
		for _, f := range p.Findings {
			out = append(out, f.Subject+": "+f.Text)
		}
		return out
	}
	if got := warned(true); len(got) > 0 {
		t.Errorf("before anything else ran: %q", got)
	}
	os.Remove(w.file(0)) // someone removed it and now recreates it, giving a reason
	id, err := r.Start(t.Context(), w.plan(), actions.Approval{Confirmed: true, Reason: "disk swap"})
	r.ended(t, id, err)
	for _, undo := range []bool{true, false} {
		got := warned(undo)
		if len(got) != 1 || !strings.Contains(got[0], "/lane0: ") || !strings.HasSuffix(got[0], ": disk swap") {
			t.Errorf("undo %v: %q", undo, got)
		}
	}
}
