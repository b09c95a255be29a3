package installs

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"ringside/actions"
	"ringside/actions/running/runner"
	"ringside/actions/running/runner/runnertest"
	"ringside/backends/bmc"
	"ringside/backends/bmc/bmcstate"
	"ringside/backends/fleet"
	"ringside/backends/install"
	"ringside/backends/lab/labtest"
	"ringside/backends/ssh"
)

// mortal wraps a machine to simulate a process that is killed at a given point. From then
// on, the process's calls do not reach the machine and its writes to the record are lost.
type mortal struct {
	*machine
	point string
	dead  chan struct{}

	once   sync.Once
	left   *install.Record // the record as it was on disk at that point
	counts sync.Mutex
	calls  map[string]int
}

func (p *mortal) die() { p.once.Do(func() { p.left = p.record(p.name); close(p.dead) }) }

// through makes a call unless the process is dead. A dead process never sees the response.
func through[T any](ctx context.Context, p *mortal, name string, call func() (T, error)) (answer T, err error) {
	p.counts.Lock()
	p.calls[name]++
	name = fmt.Sprint(name, " ", p.calls[name])
	p.counts.Unlock()
	for _, when := range []string{"before ", "after "} {
		if when+name == p.point {
			p.die()
		}
		select {
		case <-p.dead:
			<-ctx.Done()
			return *new(T), ctx.Err()
		default:
		}
		if when == "before " {
			answer, err = call()
		}
	}
	return answer, err
}

func (p *mortal) Status(ctx context.Context) (*bmcstate.Facts, error) {
	return through(ctx, p, "status", func() (*bmcstate.Facts, error) { return p.machine.Status(ctx) })
}

func (p *mortal) SetBoot(ctx context.Context, b bmc.Boot) (bmc.Boot, error) {
	return through(ctx, p, "boot device", func() (bmc.Boot, error) { return p.machine.SetBoot(ctx, b) })
}

func (p *mortal) Switch(ctx context.Context, v bmcstate.Verb) error {
	_, err := through(ctx, p, "switch", func() (any, error) { return nil, p.machine.Switch(ctx, v) })
	return err
}

func (p *mortal) Marker(ctx context.Context) (fleet.Marker, error) {
	return through(ctx, p, "marker", func() (fleet.Marker, error) { return p.machine.Marker(ctx) })
}

func (p *mortal) Run(ctx context.Context, s ssh.Script) (ssh.Result, error) {
	return through(ctx, p, "tests", func() (ssh.Result, error) { return p.machine.Run(ctx, s) })
}

// restart stops the runner, and returns a function that resumes a run with a new runner.
func (r *rig) restart() (resume func(run string)) {
	r.must(r.runner.Interrupt(r.Context()))
	return func(run string) {
		r.runner = runnertest.New(r.env, r.registry, runner.Options{})
		_, err := r.runner.Resume(r.Context(), run, confirmed)
		r.must(err)
	}
}

// The hosts are powered on and released, so they are powered off first. The first status
// call is made by the plan. The timed kill points fall within the stages that make no
// calls.
func TestKilledAtEveryPoint(t *testing.T) {
	labtest.Slow(t)
	points := []string{"4s", "12s", "20s", "28s", "36s"}
	for _, call := range []string{"status 2", "switch 1", "status 3", "boot device 1", "switch 2", "status 4", "boot device 2", "marker 1", "boot device 3", "change 1", "tests 1"} {
		points = append(points, "before "+call, "after "+call)
	}
	sample := labtest.OneIn(5)
	for _, away := range []time.Duration{0, 10 * time.Minute} {
		t.Run(fmt.Sprint("away for ", away), func(t *testing.T) {
			bubble(t, func(t *testing.T) {
				r := newRig(t, make([]string, len(points))...)
				for i, point := range points {
					if sample.Skips() {
						continue
					}
					r.killAndResume(r.machines[fmt.Sprint("h", i+1)], point, away)
				}
			})
		})
	}
}

func (r *rig) killAndResume(m *machine, point string, away time.Duration) {
	p := &mortal{machine: m, point: point, dead: make(chan struct{}), calls: map[string]int{}}
	living := *r.set
	r.set = &Set{Store: living.Store, Unverified: living.Unverified, Reach: func(string) (BMC, Shell) { return p, p },
		Apply: func(ctx context.Context, env *actions.Env, change string, h fleet.Host, progress actions.Progress) error {
			_, err := through(ctx, p, "change", func() (any, error) { return nil, living.Apply(ctx, env, change, h, progress) })
			return err
		}}
	r.with(m.name, func(m *machine) { m.on = true })
	run := r.start(RunID, m.name, actions.Args{"erase": m.name})
	if after, err := time.ParseDuration(point); err == nil {
		time.AfterFunc(after, p.die)
	}
	select {
	case <-p.dead:
	case <-time.After(time.Hour):
		r.Fatalf("the install never came to the point %q", point)
	}
	resume := r.restart()
	r.must(living.Store.Put(*p.left))
	time.Sleep(away)
	r.set = &living
	resume(run)
	status, changes := r.wait(run), 1
	if point == "after change 1" { // applied but not recorded; a real change would be a no-op the second time
		changes = 2
	}
	r.with(m.name, func(m *machine) {
		if status != actions.Succeeded || r.record(m.name).State(false) != install.Tested || m.boots != 1 || m.changes != changes || m.device == bmc.PXE || !m.up {
			r.Errorf("killed %s: %s, %d boots, %d changes, device %s: %+v", point, status, m.boots, m.changes, m.device, r.record(m.name))
		}
	})
}

func TestAnUnfinishedInstallIsNotRolledBack(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t, "")
		run := r.start(RunID, "h1", actions.Args{})
		time.Sleep(30 * time.Second) // its disks are being erased
		r.restart()
		r.runner = runnertest.New(r.env, r.registry, runner.Options{})
		_, err := r.runner.Rollback(t.Context(), run, confirmed)
		r.must(err)
		if rec := r.ended(run); rec.Status == actions.RolledBack || !strings.Contains(rec.Steps[0].Error, "cannot be undone") {
			t.Errorf("%s: %+v", rec.Status, rec.Steps[0])
		}
	})
}

func TestResumeKeepsTheWaveAndSaysWhatIsLeft(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t, "", "", "", "")
		run := r.start(RunID, "h[1-4]", actions.Args{"wave": "1"})
		time.Sleep(62 * time.Second) // one host is tested, one installed, one booting and one waiting
		resume := r.restart()
		plan, err := runner.Rebuild(t.Context(), r.env, r.registry, r.ended(run), false)
		r.must(err)
		for host := range r.machines {
			want := map[bool]string{true: "erased", false: "without booting again"}[r.record(host).Began.IsZero()]
			if r.record(host).Stage == install.Done {
				want = "skipped"
			}
			said := slices.DeleteFunc(slices.Clone(plan.Findings), func(f actions.Finding) bool {
				names, _ := fleet.Expand(f.Subject)
				return !slices.Contains(names, host)
			})
			if len(plan.Findings) != 3 || len(said) != 1 || !strings.HasSuffix(said[0].Text, want) {
				t.Errorf("%s should be %s: %+v", host, want, plan.Findings)
			}
		}
		if resume(run); r.wait(run) != actions.Succeeded || r.most != 1 {
			t.Errorf("%d hosts were booting at once", r.most)
		}
	})
}

// The lines of an earlier install look recent for as long as the log's clock is ahead.
func TestAnEarlierInstallIsNoProgress(t *testing.T) {
	for fault, want := range map[string]install.Stage{"cable": install.DHCP, "hang": install.Installed, "": install.Done} {
		t.Run(want.String(), func(t *testing.T) {
			bubble(t, func(t *testing.T) {
				r := newRig(t, "")
				r.ahead = 2 * time.Hour
				r.wait(r.start(RunID, "h1", actions.Args{}))
				r.with("h1", func(m *machine) { m.fault = fault })
				run := r.start(RunID, "h1", actions.Args{"erase": "h1"})
				time.Sleep(4 * time.Second)
				resume := r.restart()
				time.Sleep(time.Minute)
				r.with("h1", func(m *machine) { m.up = true }) // if the install failed, this is the old system
				resume(run)
				r.wait(run)
				time.Sleep(time.Hour) // nor is the earlier report a late one
				if got := r.record("h1"); got.Stage != want {
					t.Errorf("%+v", got)
				}
			})
		})
	}
}
