package rings

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"ringside/actions"
	"ringside/actions/planning/unreverted"
	"ringside/actions/running/runner"
	"ringside/backends/swift"
)

// model is a site whose ring is a text that grows by one letter in each round. No two builds are alike.
type model struct {
	actions.Progress
	t       *testing.T
	journal journal

	hosts        [3]string // the first has the builders
	pushed       time.Time
	builds       int
	gated        string
	moveTakes    time.Duration
	minPartHours time.Duration

	fault, unsafe, unreachable error // after the first push
	killIn                     int   // events

	reverts int // how often something else gives the last host its first ring back

	lastLine   string
	barTotal   int64
	wasOverdue bool
}

const modelFile, modelRounds = "object.ring.gz", 3

func newModel(t *testing.T) *model {
	return &model{t: t, journal: journal(t.TempDir()), moveTakes: 2 * time.Hour, minPartHours: time.Hour}
}

var errKilled = errors.New("killed")

func (m *model) run() error {
	err, ended := errKilled, make(chan struct{})
	go func() {
		defer close(ended)
		err = (&loop{site: m, journal: m.journal, progress: m, stall: 3 * time.Hour}).run(m.t.Context())
	}()
	<-ended
	m.gated = ""
	return err
}

func (m *model) mayDie() {
	if m.killIn--; m.killIn == 0 {
		runtime.Goexit()
	}
}

func (m *model) Log(format string, args ...any) {
	m.lastLine = fmt.Sprintf(format, args...)
	m.mayDie()
}

// Note looks at the run as a monitor would.
func (m *model) Note(notes actions.Notes) {
	run := actions.RunRecord{Status: actions.Running, Alive: true, Steps: []actions.StepRecord{{Status: actions.Running, Notes: notes}}}
	m.wasOverdue = m.wasOverdue || unreverted.OverdueRuns([]actions.RunRecord{run}, time.Now()) != nil
}

func (m *model) Amount(_, total int64, _ string) { m.barTotal = total }

func (m *model) readFiles(context.Context) (swift.RingFiles, error) {
	return swift.RingFiles{modelFile: []byte(m.hosts[0])}, nil
}

func (m *model) inspect(context.Context, swift.RingFiles, *round) (s status, err error) {
	s.arrived, s.moved = 8, 8
	if m.pushed.IsZero() {
		return s, nil
	}
	if m.reverts > 0 {
		m.reverts--
		m.hosts[2] = ""
	}
	if m.hosts[2] != m.hosts[0] {
		return s, lastingFault{fallback{hosts: []string{"n2"}}}
	}

	if time.Since(m.pushed) < m.moveTakes {
		s.awaited = "waiting for n4/d1"
	}
	s.proof, s.notBefore = "arrived", m.pushed.Add(m.minPartHours)
	return s, m.fault
}

func (m *model) build(_ context.Context, files swift.RingFiles, _ status) (*round, error) {
	if len(files[modelFile]) == modelRounds {
		return nil, nil
	}
	m.builds++
	return &round{Shipment: swift.Shipment{Old: files, New: swift.RingFiles{modelFile: fmt.Appendf(nil, "%s%c", files[modelFile], 'a'+m.builds)}}}, nil
}

func (m *model) gate(_ context.Context, r *round) error {
	if m.unsafe != nil && !m.pushed.IsZero() {
		return m.unsafe
	}
	m.gated = string(r.New[modelFile])
	return nil
}

func (m *model) push(_ context.Context, r *round) error {
	next := string(r.New[modelFile])
	tooEarly := time.Since(m.pushed) < max(m.moveTakes, m.minPartHours)
	if m.hosts[0] != next && (tooEarly || m.gated != next) {
		m.t.Errorf("pushed %q after %v, and the gate saw %q", next, time.Since(m.pushed), m.gated)
	}

	for i, has := range m.hosts {
		if has != next && has != string(r.Old[modelFile]) {
			m.t.Errorf("host %d goes from %q to %q", i, has, next)
		}
		if i == 2 && m.unreachable != nil {
			return m.unreachable
		}
		m.hosts[i], m.pushed = next, time.Now()
		m.mayDie()
	}
	return nil
}

func (m *model) pushAgain(_ context.Context, files swift.RingFiles) error {
	m.hosts[2] = string(files[modelFile])
	m.mayDie()
	return nil
}

func (m *model) expectToFinish() {
	m.t.Helper()
	if err := m.run(); err != nil || len(m.hosts[2]) != modelRounds {
		m.t.Fatalf("got %v with the rings %q, want %d rounds everywhere", err, m.hosts, modelRounds)
	}
	if last, err := m.journal.loadLast(); err != nil || last.Proof == "" || string(last.New[modelFile]) != m.hosts[2] {
		m.t.Errorf("the journal ends with %+v, %v; want the proven ring %q", last, err, m.hosts[2])
	}
}

func TestAKillAnywhereIsResumed(t *testing.T) {
	for point, killed := 1, true; killed; point++ {
		synctest.Test(t, func(t *testing.T) {
			m := newModel(t)
			m.minPartHours = 4 * time.Hour // longer than a stall
			m.reverts = 1
			m.killIn = point
			killed = errors.Is(m.run(), errKilled)
			m.killIn = 0
			m.expectToFinish()
		})
	}
}

func TestTroublePausesUntilItIsMended(t *testing.T) {
	cause := errors.New("n4/d1")
	for name, c := range map[string]struct {
		spoil func(*model)
		after time.Duration
	}{
		"stall":        {func(m *model) { m.moveTakes = 4 * time.Hour }, 3 * time.Hour},
		"foreign ring": {func(m *model) { m.fault = lastingFault{cause} }, 0},
		"dead disk":    {func(m *model) { m.fault = cause }, faultGrace},
		"unsafe round": {func(m *model) { m.unsafe = cause }, 5 * time.Hour},
		"too few left": {func(m *model) { m.unsafe = lastingFault{cause} }, 2 * time.Hour},
		"half a push":  {func(m *model) { m.unreachable = cause }, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			m, began := newModel(t), time.Now()
			c.spoil(m)
			err := m.run()
			if !errors.As(err, new(runner.Pause)) || !strings.Contains(err.Error(), "n4/d1") || len(m.hosts[0]) != 1 {
				t.Fatalf("%s: got %v with the rings %q, want a pause in round 1 that names the disk", name, err, m.hosts)
			}
			if took := time.Since(began); took < c.after || took > c.after+3*longestNap {
				t.Errorf("%s: paused after %v of simulated time, want %v", name, took, c.after)
			}

			m.fault, m.unsafe, m.unreachable = nil, nil, nil
			m.moveTakes = time.Hour
			m.expectToFinish()
		})
	}
}

func TestAFaultAnnouncesThePauseAndShowsNoOldProgress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newModel(t)
		m.fault = errors.New("n4 is dead")
		pauseAt := time.Now().Add(ringReload + faultGrace)

		expectText(t, m.run(), "n4 is dead")
		expectText(t, m.lastLine, "the run pauses at "+pauseAt.Format("15:04"))
		if m.barTotal != 0 {
			t.Errorf("the bar still counts the %d partitions from before the push", m.barTotal)
		}
	})
}

func TestAResumeNeverPushesOverALaterRing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newModel(t)
		m.unreachable = errors.New("dead")
		_ = m.run()

		m.unreachable = nil
		m.hosts = [3]string{"XY", "XY", "XY"}
		m.expectToFinish()
	})
}

func TestASecondFallbackPauses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newModel(t)
		m.reverts = 2
		if err := m.run(); !errors.As(err, new(runner.Pause)) || !strings.Contains(err.Error(), "n2 again: something else delivers rings") {
			t.Fatalf("got %v, want a pause that names n2", err)
		}
		m.expectToFinish()
	})
}

func TestAnHourWithoutProgressIsAProblem(t *testing.T) {
	for moveTakes, want := range map[time.Duration]bool{50 * time.Minute: false, 2 * time.Hour: true} {
		synctest.Test(t, func(t *testing.T) {
			m := newModel(t)
			m.moveTakes = moveTakes
			m.minPartHours = 24 * time.Hour // a known time
			if err := m.run(); err != nil || m.wasOverdue != want {
				t.Errorf("moves of %v: got %v and a problem: %v; want %v", moveTakes, err, m.wasOverdue, want)
			}
		})
	}
}
