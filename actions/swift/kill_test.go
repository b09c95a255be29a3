//go:build unix

package swift_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"syscall"
	"testing"
	"time"

	"ringside/actions"
	"ringside/backends/lab/labtest"
)

// TestMain lets the test binary act as a console that crashes. If RINGSIDE_TEST_DIE is set,
// it starts a probe and kills itself at a given point.
func TestMain(m *testing.M) {
	point := os.Getenv("RINGSIDE_TEST_DIE")
	if point == "" {
		os.Exit(m.Run())
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	t := processT{ctx: ctx}
	r := newRig(t, os.Getenv("RINGSIDE_TEST_DIR"), parseFleet(os.Getenv("RINGSIDE_TEST_FLEET")))
	p := r.build(t, "")
	r.at = func(at string) {
		if at == point {
			syscall.Kill(os.Getpid(), syscall.SIGKILL)
			select {} // wait for the signal to kill us
		}
	}
	fmt.Println("came to the end:", r.run(t, p).Status)
}

// A probe killed at any point can be resumed or rolled back. Either way, the object is
// deleted.
func TestKilledAtEveryPoint(t *testing.T) {
	labtest.Slow(t)
	sample := labtest.OneIn(3)
	for _, point := range []string{"look", "before write", "after write", "before read", "after read", "before delete", "after delete"} {
		for _, back := range []bool{false, true} {
			if back && point == "look" {
				continue // nothing started, so there is nothing to roll back
			}
			if sample.Skips() {
				continue
			}
			t.Run(fmt.Sprint(point, " back=", back), func(t *testing.T) {
				t.Parallel()
				dir := t.TempDir()
				l, f := newLab(t, "development")
				cmd := exec.Command(os.Args[0])
				cmd.Env = append(os.Environ(), "RINGSIDE_TEST_DIR="+dir, "RINGSIDE_TEST_FLEET="+fleetOf(f), "RINGSIDE_TEST_DIE="+point)
				out, err := cmd.CombinedOutput()
				var exit *exec.ExitError
				if !errors.As(err, &exit) || exit.Sys().(syscall.WaitStatus).Signal() != syscall.SIGKILL {
					t.Fatalf("it was not killed: %v\n%s", err, out)
				}
				r := newRig(t, dir, f)
				left, err := r.env.Ledger.Runs(t.Context(), actions.RunQuery{Unfinished: true})
				if err != nil || len(left) != 1 {
					t.Fatalf("unfinished runs: %d, %v", len(left), err)
				}
				do, want := r.Resume, actions.Succeeded
				if back {
					do, want = r.Rollback, actions.RolledBack
				}
				id, err := do(t.Context(), left[0].ID, confirmed)
				if rec := r.ended(t, id, err); rec.Status != want {
					t.Errorf("%s %s: %s", rec.Status, statuses(rec), rec.Error)
				}
				if left := l.Objects("ringside-health"); len(left) > 0 {
					t.Errorf("left: %v", left)
				}
			})
		}
	}
}

// processT provides what newRig needs from testing.TB, outside a test.
type processT struct {
	testing.TB
	ctx context.Context
}

func (p processT) Context() context.Context { return p.ctx }
func (processT) Helper()                    {}
func (processT) Cleanup(func())             {}
func (processT) Fatal(args ...any)          { fmt.Println(args...); os.Exit(1) }
