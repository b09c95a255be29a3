package drains

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"

	"ringside/actions"
	"ringside/actions/running/runner"
	"ringside/actions/running/verdict"
)

// accident is what happens to the work on one host, in either direction.
type accident string

const (
	noAccident      accident = "none"
	failsHarmlessly accident = "fails, and works"
	breaksHost      accident = "breaks it"
	isCancelled     accident = "is cancelled"
	pausesMidway    accident = "pauses"
)

// story plays the executions of one run, with accidents drawn for each.
type story struct {
	*site
	random *rand.Rand
	told   []string

	accidents map[string]accident
	busy      sync.Map // the hosts whose work has paused
}

func (s *story) drawAccidents(isBack bool) {
	kinds := []accident{noAccident, noAccident, noAccident, failsHarmlessly, breaksHost, isCancelled}
	if !isBack {
		kinds = append(kinds, pausesMidway)
	}

	s.accidents = map[string]accident{}
	for _, host := range s.hosts() {
		s.accidents[host] = kinds[s.random.IntN(len(kinds))]
	}
	s.told = append(s.told, fmt.Sprintf("back=%t %v", isBack, s.accidents))
}

func (s *story) work(host string) error {
	s.busy.Delete(host)
	if out := strings.Count(s.settings(), "drain"); 2*out > len(s.hosts()) {
		s.t.Errorf("%q: got %q during the work on %s, want at least half in the pool", s.told, s.settings(), host)
	}

	switch s.accidents[host] {
	case failsHarmlessly:
		s.broken.Delete(host)
		return actions.Alone(errors.New("a file is in the way"))
	case breaksHost:
		s.broken.Store(host, true)
	case isCancelled:
		s.broken.Delete(host)
		for _, run := range s.runner.Live() {
			s.runner.Cancel(run.ID)
		}
		return context.Canceled
	case pausesMidway:
		s.busy.Store(host, true)
		return runner.Pause{Why: errors.New("somebody must look")}
	default:
		s.broken.Delete(host)
	}
	return nil
}

func (s *story) checkEnd(run actions.RunRecord) {
	settings := strings.Fields(s.settings())
	said := strings.Join(verdict.Lines(&run), "\n")
	out := strings.Count(s.settings(), "drain")
	if 2*out > len(settings) {
		s.t.Errorf("%q: got %q, want at least half in the pool", s.told, settings)
	}

	for i, host := range s.hosts() {
		_, isBroken := s.broken.Load(host)
		_, isBusy := s.busy.Load(host)
		isFoundBroken := slices.ContainsFunc(run.Steps, func(step actions.StepRecord) bool {
			return step.Target.Name == host && step.Notes[actions.NoteLost] != nil
		})
		hasRoom := 2*(out+1) <= len(settings)

		switch isOut := settings[i] != "ready"; {
		case isBusy:
		case isOut && !isBroken:
			s.t.Errorf("%q: %s works, and is left out; %s\n%s", s.told, host, run.Error, said)
		case isOut && !strings.Contains(said, "Left drained"):
			s.t.Errorf("%q: %s is out, and the verdict does not say so:\n%s", s.told, host, said)
		case !isOut && isBroken && isFoundBroken && hasRoom:
			s.t.Errorf("%q: %s is broken, and keeps its visitors; got %q\n%s", s.told, host, settings, said)
		}
	}
}

// Promise (consent): However a run or its rollback ends, each working host that it drained is back in its pool.
func TestEveryEndPutsWorkingHostsBack(t *testing.T) {
	seeds := uint64(12)
	if os.Getenv("RINGSIDE_TEST_ALL") != "" {
		seeds = 60
	}

	for seed := range seeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			random := rand.New(rand.NewPCG(seed, 1))
			s := &story{site: newSiteOf(t, 2+random.IntN(3)), random: random}
			s.whileDown = s.work
			s.staysUp = true
			s.inOneWave = random.IntN(4) == 0
			s.onlyWrites = random.IntN(4) == 0

			s.drawAccidents(false)
			run := s.restart()
			s.checkEnd(run)

			for range 3 {
				isBack := run.Again(false) != nil || run.Back || random.IntN(3) > 0
				if run.Again(isBack) != nil {
					return
				}

				s.drawAccidents(isBack)
				if isBack {
					run = s.await(s.runner.Rollback(t.Context(), run.ID, confirmed))
				} else {
					run = s.await(s.runner.Resume(t.Context(), run.ID, confirmed))
				}
				s.checkEnd(run)
			}
		})
	}
}

func (s *site) signal() {
	withoutWaiting, cancel := context.WithCancel(s.t.Context())
	cancel()
	_ = s.runner.Interrupt(withoutWaiting) // it reports that a step still runs
}

func TestASignalLeavesNoWorkingHostOut(t *testing.T) {
	for _, isAfterWork := range []bool{false, true} {
		s := newSite(t)
		s.staysUp = true
		if isAfterWork {
			var once sync.Once
			s.whileJudged = func(ctx context.Context) { once.Do(func() { s.signal(); <-ctx.Done() }) }
		} else {
			s.isAttached = true
			s.whileDown = func(string) error { s.signal(); return context.Canceled }
		}

		if run := s.restart(); s.settings() != "ready ready" {
			t.Errorf("after the work: %t; got %q after a run that is %s, want both servers ready", isAfterWork, s.settings(), run.Status)
		}
	}
}

func TestACancelledResumePutsBackTheHostThatItHasMended(t *testing.T) {
	s := newSite(t)
	s.staysUp = true
	s.breakHosts("web1")
	run := s.restart()

	s.whileDown = func(host string) error {
		s.broken.Delete(host)
		s.runner.Cancel(run.ID)
		return context.Canceled
	}
	if s.await(s.runner.Resume(t.Context(), run.ID, confirmed)); s.settings() != "ready ready" {
		t.Errorf("got %q, want both servers ready", s.settings())
	}
}

func (s *site) breakHosts(names ...string) {
	s.whileDown = func(host string) error {
		if slices.Contains(names, host) {
			s.broken.Store(host, true)
		}
		return nil
	}
}

func expectInVerdict(t *testing.T, run actions.RunRecord, want string) {
	t.Helper()
	if said := strings.Join(verdict.Lines(&run), "\n"); !strings.Contains(said, want) {
		t.Errorf("got the verdict %q, want %q in it", said, want)
	}
}

func TestACanaryThatAFileHasBrokenGoesOutUntilItWorks(t *testing.T) {
	for _, isBack := range []bool{false, true} {
		s := newSite(t)
		s.onlyWrites = true
		s.breakHosts("web1")
		run := s.restart()
		s.expect([]string{"ready ready"}, "drain ready", "web1")

		s.whileDown = func(host string) error { s.broken.Delete(host); return nil }
		if isBack {
			s.await(s.runner.Rollback(t.Context(), run.ID, confirmed))
			s.expect([]string{"drain ready"}, "ready ready")
		} else {
			s.await(s.runner.Resume(t.Context(), run.ID, confirmed))
			s.expect([]string{"drain ready", "ready ready"}, "ready ready")
		}
	}
}

func TestBrokenHostsGoOutOnlyUpToHalf(t *testing.T) {
	s := newSiteOf(t, 3)
	s.onlyWrites = true
	s.inOneWave = true
	var written sync.WaitGroup
	written.Add(3)
	s.whileDown = func(host string) error {
		s.broken.Store(host, true)
		written.Done()
		written.Wait()
		return nil
	}

	run := s.restart()
	if got := s.settings(); strings.Count(got, "drain") != 1 {
		t.Errorf("got %q, want one of three out", got)
	}
	expectInVerdict(t, run, labelStillServes)
}

func TestAHostThatCannotBeReadStaysAsItIs(t *testing.T) {
	for onlyWrites, want := range map[bool]struct{ settings, label string }{
		true:  {"ready ready", labelUnreadIn},
		false: {"drain ready", labelUnreadOut},
	} {
		s := newSite(t)
		s.onlyWrites = onlyWrites
		s.silent = "web1"
		run := s.restart()
		if got := s.settings(); got != want.settings {
			t.Errorf("got %q, want %q", got, want.settings)
		}
		expectInVerdict(t, run, want.label+": web1.")
	}
}

func TestAHostWhoseWorkMayStillRunStaysDrained(t *testing.T) {
	s := newSite(t)
	s.whileDown = func(string) error { return actions.MayStillRun(errors.New("timed out")) }
	expectInVerdict(t, s.restart(), labelBusy+": web1.")
	s.expect([]string{"drain ready"}, "drain ready", "web1")
}

func TestFailingUndosLeaveNoWorkingHostOut(t *testing.T) {
	s := newSite(t)
	run := s.restart()
	s.seen = nil

	s.whileDown = func(string) error { return actions.Alone(errors.New("a file is in the way")) }
	run = s.await(s.runner.Rollback(t.Context(), run.ID, confirmed))
	s.expect([]string{"ready drain", "drain ready"}, "ready ready")

	s.whileDown = nil // the retry drains them again
	s.await(s.runner.Rollback(t.Context(), run.ID, confirmed))
	s.expect([]string{"ready drain", "drain ready"}, "ready ready")
}

func TestARollbackThatBreaksAHostSparesTheOthers(t *testing.T) {
	s := newSiteOf(t, 4)
	s.staysUp = true
	run := s.restart()

	s.undoStopsApp = true
	s.breakHosts(s.hosts()...)
	run = s.await(s.runner.Rollback(t.Context(), run.ID, confirmed))
	if _, isBroken := s.broken.Load("web3"); isBroken || s.settings() != "ready ready ready drain" || run.Paused() == nil {
		t.Errorf("got %q, and a rollback that is %s: %s; want it paused, with only web4 undone and out", s.settings(), run.Status, run.Error)
	}

	again, err := runner.Rebuild(t.Context(), s.env, s.reg, run, true)
	if err != nil || !actions.HasFinding(again.Findings, "rollback/harmful") {
		t.Errorf("got %+v and %v, want a second attempt to warn of what the first has broken", again, err)
	}

	s.undoStopsApp = false
	s.whileDown = func(host string) error { s.broken.Delete(host); return nil }
	run = s.await(s.runner.Rollback(t.Context(), run.ID, confirmed))
	if s.settings() != "ready ready ready ready" || run.Status != actions.RolledBack {
		t.Errorf("the second attempt: got %q, and a run that is %s: %s; want all back", s.settings(), run.Status, run.Error)
	}
}

func TestAUnitThatNobodyNeedsHoldsNoRollbackUp(t *testing.T) {
	s := newSiteOf(t, 4)
	s.staysUp = true
	run := s.restart()

	s.undoStopsApp = true
	if run = s.await(s.runner.Rollback(t.Context(), run.ID, confirmed)); s.settings() != "ready ready ready ready" || run.Status != actions.RolledBack {
		t.Errorf("got %q, and a run that is %s: %s; want all back", s.settings(), run.Status, run.Error)
	}
}

func TestARunThatChangesNothingLeavesAnEarlierRunsHostOut(t *testing.T) {
	s := newSite(t)
	s.whileDown = breaks("web1")
	s.restart()

	s.whileDown = func(string) error { return actions.NothingDone(errors.New("it refused")) }
	s.restart()
	s.expect([]string{"drain ready", "drain ready"}, "drain ready", "web1")
}
