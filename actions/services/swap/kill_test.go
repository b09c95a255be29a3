//go:build unix

package swap_test

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"ringside/actions"
	"ringside/actions/services/lock"
	"ringside/backends/fleet"
	"ringside/backends/lab"
	"ringside/backends/lab/labtest"
)

// TestMain lets the test binary act as a console that crashes. If RINGSIDE_TEST_DIE is set,
// it acts on another process's fleet and kills itself at a given point.
func TestMain(m *testing.M) {
	if at := os.Getenv("RINGSIDE_TEST_DIE"); at != "" {
		if err := die(os.Getenv("RINGSIDE_TEST_DIR"), os.Getenv("RINGSIDE_TEST_DO"), at); err != nil {
			fmt.Println(err)
			os.Exit(1)
		}
		return
	}

	// Runs poll their engines and ledgers. Under the race detector, more of them at once would spend
	// most of both cores on that, and slow each other down.
	if labtest.DetectsRaces {
		_ = flag.Set("test.parallel", "4")
	}
	os.Exit(labtest.RunPatiently(m))
}

// die runs an action, or rolls back or resumes the last run, until it reaches the given point.
func die(dir, do, point string) error {
	ctx, cancel := context.WithTimeout(context.Background(), 2*patience)
	defer cancel()
	f, err := readFleet(dir)
	if err != nil {
		return err
	}
	r, err := open(ctx, f, filepath.Join(dir, "ledger.db"), func(name string, i int) {
		if name == "before" && fmt.Sprint("during ", i) == point {
			time.AfterFunc(400*time.Millisecond, func() { syscall.Kill(os.Getpid(), syscall.SIGKILL) })
		}
		if fmt.Sprint(name, " ", i) == point || name == "after" && fmt.Sprint("during ", i) == point {
			syscall.Kill(os.Getpid(), syscall.SIGKILL)
			select {} // wait for the signal to kill us
		}
	})
	if err != nil {
		return err
	}
	id := ""
	if again := map[string]func(context.Context, string, actions.Approval) (string, error){"undo": r.Rollback, "resume": r.Resume}[do]; again != nil {
		runs, err := r.led.Runs(ctx, actions.RunQuery{Limit: 1})
		if err != nil {
			return err
		}
		id, err = again(ctx, runs[0].ID, confirmed)
		if err != nil {
			return err
		}
	} else {
		p, err := r.reg.Build(ctx, r.env, do, []fleet.Target{r.s.Target()}, argsOf(do))
		if err != nil {
			return err
		}
		if id, err = r.Start(ctx, p, confirmed); err != nil {
			return err
		}
	}
	rec, err := r.Wait(ctx, id)
	if err == nil {
		err = fmt.Errorf("it came to its end, %s %s\n%s", rec.Status, rec.Error, steps(rec))
	}
	return err
}

// argsOf returns the arguments for the action to be killed. A deploy also syncs and swaps.
func argsOf(do string) actions.Args {
	if do != "service.deploy" {
		return nil
	}
	return actions.Args{"image": cmp.Or(os.Getenv("RINGSIDE_TEST_IMAGE"), "2"), "swap": "true", "sync": "true"}
}

func writeFleet(t *testing.T, dir string, f *fleet.Fleet) {
	b, err := json.Marshal(f)
	if err == nil {
		err = os.WriteFile(filepath.Join(dir, "fleet.json"), b, 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
}

func readFleet(dir string) (*fleet.Fleet, error) {
	b, err := os.ReadFile(filepath.Join(dir, "fleet.json"))
	if err != nil {
		return nil, err
	}
	f := &fleet.Fleet{}
	return f, json.Unmarshal(b, f)
}

// killed runs a process that kills itself at the given point.
func killed(t *testing.T, dir, do, point string) {
	t.Helper()
	cmd := exec.Command(os.Args[0])
	cmd.Env = append(os.Environ(), "RINGSIDE_TEST_DIR="+dir, "RINGSIDE_TEST_DO="+do, "RINGSIDE_TEST_DIE="+point)
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	var exit *exec.ExitError
	if !errors.As(err, &exit) || exit.Sys().(syscall.WaitStatus).Signal() != syscall.SIGKILL {
		t.Fatalf("%s was not killed at %q: %v\n%s", do, point, err, out)
	}
}

// scene creates isolated environments, each with a ledger, in the state before the action to
// be killed.
type scene struct {
	set   func(t *testing.T, before ...string) (string, *rig)
	quick bool // setup is fast
}

var labScene = scene{set: setLab, quick: true}

// setLab keeps the old colour running, as the scene on real engines does, so that no stream may be cut.
func setLab(t *testing.T, before ...string) (string, *rig) {
	t.Helper()
	return setLabOf(t, shape{proxies: 2, verify: 150 * time.Millisecond, keepsOld: true}, before...)
}

func setLabOf(t *testing.T, s shape, before ...string) (string, *rig) {
	t.Helper()
	l, err := lab.Start(s.options())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	return stage(t, l.Fleet(), before...)
}

// stage opens a fleet and puts it in the scene's initial state.
func stage(t *testing.T, f *fleet.Fleet, before ...string) (string, *rig) {
	t.Helper()
	dir := t.TempDir()
	writeFleet(t, dir, f)
	r, err := open(t.Context(), f, filepath.Join(dir, "ledger.db"), nil)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(r.close)
	for _, id := range before {
		r.done(t, id, argsOf(id))
	}
	return dir, r
}

// left finds the run that the dead process left behind, as the console does at startup.
func left(t *testing.T, r *rig) actions.RunRecord {
	t.Helper()
	runs, err := r.led.Runs(t.Context(), actions.RunQuery{Unfinished: true})
	if err != nil || len(runs) != 1 {
		t.Fatalf("%d unfinished runs, %v", len(runs), err)
	}
	return runs[0]
}

// complete checks that a run's record covers every step.
func complete(t *testing.T, r *rig, rec actions.RunRecord, want actions.Status) {
	t.Helper()
	kept, err := r.led.Run(t.Context(), rec.ID)
	if err != nil || kept.Status != want {
		t.Errorf("the ledger has %s %q, %v, want %s\n%s", kept.Status, kept.Error, err, want, steps(rec))
		return
	}
	for _, s := range kept.Steps {
		ok := s.Status == actions.Succeeded || s.Status == actions.Skipped
		if want == actions.RolledBack {
			ok = s.Status == actions.RolledBack || s.Status == actions.Skipped || s.Status == actions.NotStarted || s.Status == actions.Pending
		}
		if !ok {
			t.Errorf("step %s is recorded as %s %s", s.Name, s.Status, s.Error)
		}
	}
	if locks, err := r.led.Locks(t.Context()); err != nil || len(locks) > 0 {
		t.Errorf("locks: %v, %v", locks, err)
	}
}

// A deploy with swap, and a rollback, are killed under load before and after every step.
// Resuming reaches the normal end state, and rolling back restores the initial state. No
// request fails, and no container is left over.
func TestKilledAtEveryStep(t *testing.T) {
	labtest.Slow(t)
	t.Parallel()
	killEveryStep(t, labScene, "")
}

// The same applies to rolling back a whole run, which undoes as much as it can.
func TestUndoKilledAtEveryStep(t *testing.T) {
	labtest.Slow(t)
	t.Parallel()
	killEveryUndo(t, labScene)
}

// fate describes when a run is killed (before or after a step acts) and whether it is then
// resumed or rolled back.
type fate struct{ point, way string }

var fates = []fate{{"before", "resume"}, {"after", "rollback"}, {"before", "rollback"}, {"after", "resume"}}

// fatesOf returns the fates to test for the nth step. By default it returns one of the
// four, chosen to differ from the fates of the neighbouring steps and of the same step on
// the other engine. In an exhaustive sweep, lab tests try all four; with RINGSIDE_TEST_ALL=1,
// so do tests on real engines.
func fatesOf(scene scene, n int) []fate {
	patient := scene.quick && labtest.Exhaustive()
	if patient && !testing.Short() || os.Getenv("RINGSIDE_TEST_ALL") == "1" {
		return fates
	}
	n = (n + n/len(fates)) % len(fates)
	return fates[n : n+1]
}

// Parallel steps have different fates, and any seven steps cover all four.
func TestFates(t *testing.T) {
	t.Setenv("RINGSIDE_TEST_ALL", "")
	var list []fate
	for n := range 40 {
		list = append(list, fatesOf(scene{}, n)...)
		if n > 0 && list[n] == list[n-1] {
			t.Errorf("%d and %d have the same fate", n-1, n)
		}
	}
	for n := range len(list) - 6 {
		for _, f := range fates {
			if !slices.Contains(list[n:n+7], f) {
				t.Errorf("steps %d to %d have no %v", n, n+6, f)
			}
		}
	}
	t.Setenv("RINGSIDE_TEST_SWEEPS", "1")
	if !testing.Short() && len(fatesOf(scene{quick: true}, 3)) != 4 {
		t.Error("the lab's matrix is not complete")
	}
}

// sampleSteps picks every step in the lab, and some of them on real engines.
func (s scene) sampleSteps() *labtest.Sample {
	if s.quick {
		return labtest.OneIn(1)
	}
	return labtest.OneIn(5)
}

// killEveryStep kills a run at every step, except those whose names start with the prefix
// in the "but" argument.
func killEveryStep(t *testing.T, scene scene, but string) {
	sample := scene.sampleSteps()
	for _, c := range []struct {
		do     string
		before []string
		begin  string // the initial state
		end    string
	}{
		{"service.deploy", nil, atFirst, swapped},
		{"service.rollback", []string{"service.deploy"}, swapped, afterDeploy},
	} {
		var todo []int
		chosen := false // -run may exclude it
		t.Run(c.do, func(t *testing.T) {
			_, r := scene.set(t, c.before...) // skips the test if its dependencies are missing
			chosen = true
			for i, s := range r.build(t, c.do, argsOf(c.do)).Steps {
				if but == "" || !strings.HasPrefix(s.Name, but) {
					todo = append(todo, i)
				}
			}
		})
		if chosen && len(todo) < 6 {
			t.Fatalf("%s has %d steps", c.do, len(todo))
		}
		for n, i := range todo {
			for _, f := range fatesOf(scene, n) {
				if sample.Skips() {
					continue
				}
				at := fmt.Sprint(f.point, " ", i)
				t.Run(c.do+"/"+at+"/"+f.way, func(t *testing.T) {
					t.Parallel()
					dir, r := scene.set(t, c.before...)
					killAndGoOn(t, dir, r, c.do, at, f.way, c.begin, c.end)
				})
			}
		}
	}
}

// killAndGoOn kills an action at a point, under load, and then resumes it or rolls it back.
func killAndGoOn(t *testing.T, dir string, r *rig, do, at, way, begin, end string) {
	t.Helper()
	stop := r.load(t)
	killed(t, dir, do, at)
	was := left(t, r)
	if way == "resume" {
		id, err := r.Resume(t.Context(), was.ID, confirmed)
		complete(t, r, r.ended(t, id, err), actions.Succeeded)
		r.expect(t, end)
	} else {
		id, err := r.Rollback(t.Context(), was.ID, confirmed)
		complete(t, r, r.ended(t, id, err), actions.RolledBack)
		r.expect(t, begin)
	}
	keepsStreams := way == "resume" && !r.s.StopOld
	if res := stop(); res.Failed+res.IdleClosed > 0 || (keepsStreams && res.Cut > 0) {
		t.Errorf("%v, first %s", res, res.First)
	}
}

// A swap killed during its watch leaves its markers on the engines. The local ledger knows
// that it is dead, so a rollback takes them over without an override or a wait.
//
// Promise (way back): After a swap was killed, a new rollback works at once.
func TestRollbackAfterKilledSwap(t *testing.T) {
	t.Parallel()
	dir, r := setLab(t)
	r.done(t, "service.deploy", actions.Args{"image": "2"})
	watch := slices.IndexFunc(r.build(t, "service.swap", nil).Steps, func(s actions.Step) bool { return strings.HasPrefix(s.Name, "watch") })
	killed(t, dir, "service.swap", fmt.Sprint("before ", watch))
	p := r.build(t, "service.rollback", nil)
	if want := "note service lock: web"; p.Blocked() || !strings.Contains(said(p.Findings), want) {
		t.Fatalf("want only %q of\n%s", want, said(p.Findings))
	}
	if holder, err := lock.FindHolder(t.Context(), r.env, r.world, r.s); holder != "" || err != nil {
		t.Errorf("busy: %q, %v", holder, err)
	}
	id, err := r.Start(t.Context(), p, confirmed)
	if rec := r.ended(t, id, err); rec.Status != actions.Succeeded {
		t.Fatalf("%s %s\n%s", rec.Status, rec.Error, steps(rec))
	}
	r.expect(t, afterDeploy)
}

// A suspended swap, as after ctrl-Z, holds its locks forever. When it wakes up, it finds
// that it has lost them and changes nothing.
//
// Promise (way back): A rollback takes users back past a swap that hangs, and what hung changes nothing when it wakes up.
func TestRollbackPastAHungSwap(t *testing.T) {
	labtest.Slow(t)
	t.Parallel()
	dir, r := setLab(t)
	r.done(t, "service.deploy", actions.Args{"image": "2"})
	watch := slices.IndexFunc(r.build(t, "service.swap", nil).Steps, func(s actions.Step) bool { return strings.HasPrefix(s.Name, "watch") })
	hangs, wakes := make(chan bool), make(chan bool)
	hung, err := open(t.Context(), r.fleet, filepath.Join(dir, "ledger.db"), func(point string, i int) {
		if point == "before" && i == watch {
			close(hangs)
			<-wakes
		}
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(hung.close)
	first, err := hung.Start(t.Context(), hung.build(t, "service.swap", nil), confirmed)
	if err != nil {
		t.Fatal(err)
	}
	for hanging := false; !hanging; {
		select {
		case <-hangs:
			hanging = true
		case <-time.After(time.Second):
			if !hung.Busy() {
				t.Fatalf("the swap ended before its watch:\n%s", steps(hung.ended(t, first, nil)))
			}
		}
	}
	p := r.build(t, "service.rollback", nil)
	finds(t, p, "takeover/held", actions.Warn)
	id, err := r.Start(t.Context(), p, confirmed)
	if rec := r.ended(t, id, err); rec.Status != actions.Succeeded {
		t.Errorf("%s %s\n%s", rec.Status, rec.Error, steps(rec))
	}
	close(wakes)
	if rec := hung.ended(t, first, nil); rec.Status == actions.Succeeded {
		t.Errorf("what hung ended as %s", rec.Status)
	}
	r.expect(t, afterDeploy)
}

func killEveryUndo(t *testing.T, scene scene) {
	var todo []int
	t.Run("undo", func(t *testing.T) {
		_, r := scene.set(t)
		rec := r.done(t, "service.deploy", argsOf("service.deploy"))
		id, err := r.Rollback(t.Context(), rec.ID, confirmed)
		back := r.ended(t, id, err)
		complete(t, r, back, actions.RolledBack)
		for i, s := range back.Steps {
			if rec.Steps[i].Acted && !slices.Contains(s.Output, "nothing to undo") { // read-only steps, for example, have nothing to undo
				todo = append(todo, i)
			}
		}
		if len(todo) < 6 {
			t.Errorf("%d steps are taken back\n%s", len(todo), steps(back))
		}
	})
	sample := scene.sampleSteps()
	for n, i := range todo {
		for _, f := range fatesOf(scene, n) {
			if sample.Skips() {
				continue
			}
			at := fmt.Sprint(map[string]string{"before": "undo", "after": "undone"}[f.point], " ", i)
			t.Run(at+"/"+f.way, func(t *testing.T) {
				t.Parallel()
				dir, r := scene.set(t, "service.deploy")
				stop := r.load(t)
				killed(t, dir, "undo", at)
				was := left(t, r)
				if f.way == "resume" {
					id, err := r.Resume(t.Context(), was.ID, confirmed)
					complete(t, r, r.ended(t, id, err), actions.Succeeded)
					r.expect(t, swapped)
				} else {
					id, err := r.Rollback(t.Context(), was.ID, confirmed)
					complete(t, r, r.ended(t, id, err), actions.RolledBack)
					r.expect(t, atFirst)
				}
				if res := stop(); res.Failed+res.IdleClosed > 0 {
					t.Errorf("%v, first %s", res, res.First)
				}
			})
		}
	}
}
