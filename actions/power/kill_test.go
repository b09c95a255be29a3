//go:build unix

package power_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"ringside/actions"
	"ringside/backends/bmc/bmcstate"
	"ringside/backends/lab/labtest"
)

// TestMain lets the test binary act as a console that crashes. If RINGSIDE_TEST_DIE is set,
// it starts a run on the hosts in a directory and kills itself at a given point.
func TestMain(m *testing.M) {
	dir, act, point := os.Getenv("RINGSIDE_TEST_DIR"), os.Getenv("RINGSIDE_TEST_ACT"), os.Getenv("RINGSIDE_TEST_DIE")
	if point == "" {
		os.Exit(labtest.Run(m))
	}
	ctx, cancel := context.WithTimeout(context.Background(), 60*time.Second)
	defer cancel()
	t := processT{ctx: ctx}
	r := newRig(t, dir, killHosts, "")
	p := r.build(t, act, oneByOne, r.hosts()...)
	looks := map[string]int{}
	r.at = func(name, host string) {
		if name == "look" {
			looks[host]++
			name = fmt.Sprint("look", looks[host])
		}
		if name+" "+host == point {
			syscall.Kill(os.Getpid(), syscall.SIGKILL)
			select {} // wait for the signal to kill us
		}
	}
	fmt.Println("came to the end:", r.run(t, p).Status)
}

const killHosts = 3

var oneByOne = actions.Args{"wave": "1", "pause": "", "timeout": "1m", "max-failures": "9"}

// A run killed at any point can be resumed. A shutdown always completes; a host that may
// have been power-cycled is not cycled again, and the user is asked instead.
func TestKilledAtEveryPoint(t *testing.T) {
	labtest.Slow(t)
	sample := labtest.OneIn(5)
	for _, act := range []string{"off", "cycle"} {
		for host := range killHosts {
			for _, at := range []string{"look1", "before", "after", "look3"} {
				if sample.Skips() {
					continue
				}
				point := fmt.Sprintf("%s sw%03d", at, host+1)
				t.Run(act+" "+point, func(t *testing.T) {
					t.Parallel()
					dir := t.TempDir()
					newRig(t, dir, killHosts, bmcstate.On).env.Ledger.Close()
					cmd := exec.Command(os.Args[0])
					cmd.Env = append(os.Environ(), "RINGSIDE_TEST_DIR="+dir, "RINGSIDE_TEST_ACT="+act, "RINGSIDE_TEST_DIE="+point)
					out, err := cmd.CombinedOutput()
					var exit *exec.ExitError
					if !errors.As(err, &exit) || exit.Sys().(syscall.WaitStatus).Signal() != syscall.SIGKILL {
						t.Fatalf("it was not killed: %v\n%s", err, out)
					}
					r := newRig(t, dir, killHosts, "")
					left, err := r.env.Ledger.Runs(t.Context(), actions.RunQuery{Unfinished: true})
					if err != nil || len(left) != 1 {
						t.Fatalf("unfinished runs: %d, %v", len(left), err)
					}
					id, err := r.Resume(t.Context(), left[0].ID, confirmed)
					rec := r.ended(t, id, err)
					if act == "off" {
						if rec.Status != actions.Succeeded || r.powers() != "3 off" {
							t.Errorf("resumed: %s %s; %s", rec.Status, rec.Error, r.powers())
						}
						return
					}
					// The step is recorded as started just before its request is sent.
					begun := at != "look1"
					for i, s := range rec.Steps {
						if n := strings.Count(r.sent(s.Target.Name), "cycle"); n > 1 || n == 0 && !(begun && i == host) {
							t.Errorf("%s was cycled %d times", s.Target.Name, n)
						}
					}
					s := rec.Steps[host]
					if asks := s.Status == actions.Failed && strings.Contains(s.Error, "not repeated"); asks != begun {
						t.Errorf("the step says %s %q", s.Status, s.Error)
					}
					if n, ok := r.reg.Next(rec); ok != begun || begun && (n.Action != "power.cycle" || len(n.Targets) != 1) {
						t.Errorf("suggested: %+v %v", n, ok)
					}
				})
			}
		}
	}
}
