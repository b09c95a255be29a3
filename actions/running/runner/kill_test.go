//go:build unix

package runner_test

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"ringside/actions"
	"ringside/actions/running/runner"
	"ringside/backends/lab/labtest"
)

// TestMain lets the test binary act as a console that crashes. If RINGSIDE_TEST_DIE is set,
// it starts, resumes or rolls back a run in a directory and dies at a given point.
func TestMain(m *testing.M) {
	if os.Getenv("RINGSIDE_TEST_DIE") == "" {
		os.Exit(labtest.Run(m))
	}
	if err := die(os.Getenv("RINGSIDE_TEST_DIR"), os.Getenv("RINGSIDE_TEST_DO"), os.Getenv("RINGSIDE_TEST_DIE")); err != nil {
		fmt.Println(err)
		os.Exit(1)
	}
}

const killSteps = 4

// child sets up the process that will be killed. It uses one lane, so that "step k" is a
// single point in time, and keeps the files and the ledger in dir.
func child(t testing.TB, dir string) (*world, *rig) {
	w := &world{Dir: filepath.Join(dir, "world"), Steps: killSteps, Lanes: 1, Fail: -1}
	return w, newRig(t, filepath.Join(dir, "ledger.db"), w, runner.Options{})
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

// die runs until it reaches a point such as "before 2". There it kills itself or, if do ends
// in "+wait", waits for a signal like the real program.
func die(dir, do, point string) error {
	ctx, cancel := context.WithTimeout(context.Background(), 60*time.Second)
	defer cancel()
	w, r := child(processT{ctx: ctx}, dir)
	do, wait := strings.CutSuffix(do, "+wait")
	id := ""
	looks := map[int]int{}
	hups := make(chan os.Signal, 1)
	signal.Notify(hups, syscall.SIGHUP, syscall.SIGTERM)
	interrupted := make(chan error, 1)
	w.at = func(name string, i int) {
		if name == "look" {
			looks[i]++
			name = fmt.Sprintf("look%d", looks[i])
		}
		if fmt.Sprint(name, " ", i) != point {
			return
		}
		if !wait {
			syscall.Kill(os.Getpid(), syscall.SIGKILL)
			select {} // wait for the signal to kill us
		}
		fmt.Println("there")
		<-hups
		go func() { interrupted <- r.Interrupt(ctx) }()
		for end := time.Now().Add(60 * time.Second); !r.Halted(r.Live()[0].ID) && time.Now().Before(end); {
			time.Sleep(time.Millisecond)
		}
	}
	var err error
	switch do {
	case "start":
		id, err = r.Start(ctx, w.plan(), confirmed)
	case "rollback":
		runs, _ := r.led.Runs(ctx, actions.RunQuery{Limit: 1})
		id, err = r.Rollback(ctx, runs[0].ID, confirmed)
	}
	if err != nil {
		return err
	}
	if _, err = r.Wait(ctx, id); err == nil && wait {
		err = <-interrupted
	}
	return err
}

func dying(t *testing.T, dir, do, point string) *exec.Cmd {
	t.Helper()
	cmd := exec.Command(os.Args[0])
	cmd.Env = append(os.Environ(), "RINGSIDE_TEST_DIR="+dir, "RINGSIDE_TEST_DO="+do, "RINGSIDE_TEST_DIE="+point)
	cmd.Stderr = os.Stderr
	return cmd
}

// killed runs a process that kills itself at the given point.
func killed(t *testing.T, dir, do, point string) {
	t.Helper()
	out, err := dying(t, dir, do, point).Output()
	exit, ok := err.(*exec.ExitError)
	if !ok || exit.Sys().(syscall.WaitStatus).Signal() != syscall.SIGKILL {
		t.Fatalf("%s was not killed at %q: %v\n%s", do, point, err, out)
	}
}

// left finds the run that the dead process left behind, as the console does at startup.
func left(t *testing.T, r *rig) actions.RunRecord {
	t.Helper()
	runs, err := r.led.Runs(t.Context(), actions.RunQuery{Unfinished: true})
	if err != nil || len(runs) != 1 {
		t.Fatalf("unfinished runs: %d, %v", len(runs), err)
	}
	return runs[0]
}

// A run killed before or after any step resumes to the normal end state, or rolls back to
// the initial state. No step runs twice.
func TestKilledAtEveryPoint(t *testing.T) {
	labtest.Slow(t)
	t.Parallel()
	sample := labtest.OneIn(5)
	for i := range killSteps {
		for _, point := range []string{"look1", "before", "after", "look2"} {
			if sample.Skips() {
				continue
			}
			point := fmt.Sprint(point, " ", i)
			t.Run(point, func(t *testing.T) {
				t.Parallel()
				for _, way := range []string{"resume", "rollback"} {
					dir := t.TempDir()
					os.Mkdir(filepath.Join(dir, "world"), 0o700)
					killed(t, dir, "start", point)
					w, r := child(t, dir)
					was := left(t, r)
					// A run that did nothing cannot be rolled back, so resume it instead.
					if way == "rollback" && strings.ContainsAny(statuses(was), "Rd") {
						id, err := r.Rollback(t.Context(), was.ID, confirmed)
						rec := r.ended(t, id, err)
						if rec.Status != actions.RolledBack || w.files() != "" {
							t.Errorf("rolled back: %s %s, files %q", rec.Status, rec.Error, w.files())
						}
						continue
					}
					id, err := r.Resume(t.Context(), was.ID, confirmed)
					rec := r.ended(t, id, err)
					if rec.Status != actions.Succeeded || statuses(rec) != "dddd" || w.files() != "0123" {
						t.Errorf("resumed: %s %s %s, files %q", rec.Status, rec.Error, statuses(rec), w.files())
					}
				}
			})
		}
	}
}

// The same applies to a killed rollback: it can be completed, or the run can be resumed.
func TestRollbackKilledAtEveryPoint(t *testing.T) {
	labtest.Slow(t)
	t.Parallel()
	sample := labtest.OneIn(5)
	for i := range killSteps {
		for _, point := range []string{"look1", "undo", "undone"} {
			if sample.Skips() {
				continue
			}
			point := fmt.Sprint(point, " ", i)
			t.Run(point, func(t *testing.T) {
				t.Parallel()
				for _, way := range []string{"resume", "rollback"} {
					dir := t.TempDir()
					os.Mkdir(filepath.Join(dir, "world"), 0o700)
					w, r := child(t, dir)
					if rec := r.run(t, w.plan()); rec.Status != actions.Succeeded {
						t.Fatal(rec.Error)
					}
					killed(t, dir, "rollback", point)
					was := left(t, r)
					if way == "resume" {
						id, err := r.Resume(t.Context(), was.ID, confirmed)
						if rec := r.ended(t, id, err); rec.Status != actions.Succeeded || w.files() != "0123" {
							t.Errorf("resumed: %s %s, files %q", rec.Status, rec.Error, w.files())
						}
						continue
					}
					id, err := r.Rollback(t.Context(), was.ID, confirmed)
					if rec := r.ended(t, id, err); rec.Status != actions.RolledBack || statuses(rec) != "rrrr" || w.files() != "" {
						t.Errorf("rolled back: %s %s %s, files %q", rec.Status, rec.Error, statuses(rec), w.files())
					}
				}
			})
		}
	}
}

// SIGHUP and SIGTERM let the running step finish and skip the rest.
func TestSignalsInMidPlan(t *testing.T) {
	for _, sig := range []syscall.Signal{syscall.SIGHUP, syscall.SIGTERM} {
		for _, point := range []string{"before 1", "after 2"} {
			t.Run(fmt.Sprint(sig, " ", point), func(t *testing.T) {
				t.Parallel()
				dir := t.TempDir()
				os.Mkdir(filepath.Join(dir, "world"), 0o700)
				cmd := dying(t, dir, "start+wait", point)
				out, err := cmd.StdoutPipe()
				if err != nil {
					t.Fatal(err)
				}
				if err := cmd.Start(); err != nil {
					t.Fatal(err)
				}
				if line, err := bufio.NewReader(out).ReadString('\n'); line != "there\n" {
					t.Fatal(line, err)
				}
				if err := cmd.Process.Signal(sig); err != nil {
					t.Fatal(err)
				}
				if err := cmd.Wait(); err != nil {
					t.Fatal(err)
				}
				want := map[string]string{"before 1": "ddpp", "after 2": "dddp"}[point]
				w, r := child(t, dir)
				was := left(t, r)
				if was.Status != actions.Interrupted || statuses(was) != want {
					t.Errorf("left as %s %s, want %s", was.Status, statuses(was), want)
				}
				id, err := r.Resume(t.Context(), was.ID, confirmed)
				if rec := r.ended(t, id, err); rec.Status != actions.Succeeded || w.files() != "0123" {
					t.Errorf("resumed: %s %s", rec.Status, rec.Error)
				}
			})
		}
	}
}
