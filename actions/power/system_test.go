package power_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"ringside/actions"
	"ringside/actions/power"
	"ringside/actions/reading/powerlog"
	"ringside/actions/running/health"
	"ringside/backends/base/retry"
	"ringside/backends/bmc"
	"ringside/backends/bmc/bmcstate"
	"ringside/backends/fleet"
	"ringside/backends/ssh"
	"ringside/backends/ssh/survey"
	"ringside/backends/watch"
)

// bootTime is how long a system stays silent after a start. Its daemon takes as long again.
const bootTime = 30 * time.Second

// system is the operating system behind a board.
type system struct {
	*board
	trouble       fleet.Trouble // of SSH, until the next boot
	heals         time.Time     // when that ends by itself, if ever
	afterBoot     fleet.Trouble
	daemonFails   bool // after the next boot
	way           ssh.Way
	notRoot       bool
	loginTakes    time.Duration
	inhibited     bool
	onReboot      func() // if set, the request is never answered
	reachesOthers bool
	booted        time.Time
}

// newSystems returns hosts that are on and have SSH.
func newSystems(t *testing.T, n int) *rig {
	r := newRig(t, t.TempDir(), n, bmcstate.On)
	for i := range r.fleet.Hosts {
		h := &r.fleet.Hosts[i]
		h.SSH, h.BMC.System = &fleet.SSH{Address: h.Name}, h.Name
		b := r.bmcs[h.Name]
		b.host, b.system = *h, &system{board: b}
	}

	r.env.Read = func(ctx context.Context, targets []fleet.Target, known *watch.State) *watch.State {
		store := watch.NewStore()
		for _, host := range targets {
			if source := "ssh/" + host.Name; known != nil && !known.Heard(source) {
				facts, err := r.bmcs[host.Name].system.Facts(ctx, survey.Detail{})
				store.Put(fleet.Reading{Source: source, At: time.Now(), Facts: facts, Err: err})
			}
		}
		return store.State()
	}
	r.env.Comparer = health.Comparer{Host: func(name string) (health.Host, bool) { return r.bmcs[name].system, true }}
	return r
}

func (r *rack) StateDir() string { return r.dir }

func (r *rack) Shell(host string) (power.Shell, bool) {
	if b := r.bmcs[host]; b != nil && b.system != nil {
		return b.system, true
	}
	return nil, false
}

func (s *system) Facts(ctx context.Context, _ survey.Detail) (*survey.Facts, error) {
	if s.loginTakes > 0 && retry.Sleep(ctx, s.loginTakes) != nil {
		return nil, &fleet.Error{Trouble: ssh.Slow}
	}

	s.mu.Lock()
	defer s.mu.Unlock()

	now := s.read()
	if now.Starts > 0 && s.booted.IsZero() {
		s.booted, s.trouble = time.Now(), s.afterBoot
	}
	switch {
	case s.trouble != "" && (s.heals.IsZero() || time.Now().Before(s.heals)):
		return nil, &fleet.Error{Trouble: s.trouble, Why: string(s.trouble), Err: s.way.Wrap(errLost)}
	case now.Power != bmcstate.On, time.Since(s.booted) < bootTime:
		return nil, &fleet.Error{Trouble: ssh.Unreachable}
	}

	daemon := survey.Service{Name: "nginx", Nature: survey.Daemon, AtBoot: true, Active: "active", Sub: "running"}
	if time.Since(s.booted) < 2*bootTime {
		daemon.Active, daemon.Sub = "activating", "start"
	} else if s.daemonFails && now.Starts > 0 {
		daemon.Active, daemon.Sub = "failed", "failed"
		daemon.Result = "exit-code"
	}

	facts := &survey.Facts{BootID: fmt.Sprint(now.Starts)}
	facts.Services.Known = true
	facts.Services.Items = []survey.Service{daemon}
	return facts, nil
}

func (s *system) Journal(context.Context, survey.JournalQuery) ([]string, string, error) {
	return nil, "", nil
}

func (s *system) ContainerLog(context.Context, string, int) ([]string, error) { return nil, nil }

func (s *system) Reboot(ctx context.Context, _ string, _ bool) (bool, error) {
	if s.onReboot != nil {
		s.onReboot()
		<-ctx.Done()
		return true, ctx.Err()
	}
	if s.inhibited {
		return true, ssh.InhibitedError{Err: errors.New("a backup is running")}
	}
	if s.notRoot {
		return true, errors.New("permission denied")
	}
	return false, s.asked("reboot", func(now *state) { now.Starts++ })
}

func (s *system) Endpoint(context.Context) string { return s.host.Name + ":22" }

func (s *system) Dial(context.Context, string, string) (net.Conn, error) {
	if !s.reachesOthers {
		return nil, errLost
	}
	near, far := net.Pipe()
	go io.WriteString(far, "SSH-2.0")
	return near, nil
}

func (b *board) Sensors(context.Context) ([]bmc.Sensor, error) {
	return []bmc.Sensor{{Name: "Inlet", Value: 55, Unit: "C"}}, nil
}

func (b *board) Console(ctx context.Context, s bmc.Serial) error {
	s.Opened()
	_, err := io.WriteString(s.Out, "soft lockup\n")
	<-ctx.Done()
	return err
}

func (b *board) Screenshot(context.Context) (bmc.Picture, error) {
	return bmc.Picture{Data: []byte("\x89PNG"), Format: "png"}, nil
}

func (b *board) SendNMI(context.Context) error { return b.asked("NMI", func(*state) {}) }

func (b *board) Media(context.Context) (string, error) { return b.read().Image, nil }

func (b *board) SetMedia(_ context.Context, image string) error {
	return b.asked("media "+cmp.Or(image, "none"), func(s *state) { s.Image = image })
}

func (b *board) ImageBoot(ctx context.Context) (bmc.Boot, error) { return b.Boot(ctx) }

func (b *board) SetImageBoot(ctx context.Context, to bmc.Boot) (bmc.Boot, error) {
	return b.SetBoot(ctx, to)
}

// A board has no HTTPS port.
func (b *board) Certificate(context.Context) (bmc.Certificate, error) { return bmc.Certificate{}, nil }
func (b *board) RetryLogin() {
	if b.onRetry != nil {
		b.onRetry()
	}
}
func (b *board) BeginPlan(needs bmc.PlanNeeds) { b.needs = needs }
func (b *board) AskIfUpdating(context.Context) {}
func (b *board) Notes() bmc.Notes              { return b.notes }
func (b *board) Pinned() (string, error)       { return "", nil }
func (b *board) Pin(string) error              { return errors.ErrUnsupported }

func TestACancelledRebootIsNoRefusal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newSystems(t, 1)
		s := r.bmcs["sw001"].system
		s.host.BMC = nil
		s.onReboot = func() { r.Cancel(r.Live()[0].ID) }

		step := r.run(t, r.build(t, power.RebootID, nil, r.hosts()...)).Steps[0]
		if !step.Acted || strings.Contains(step.Error, "refused") {
			t.Errorf("got %+v, want a step that may have acted", step)
		}
	})
}

func TestARebootWaitsAndComparesUnlessToldNotTo(t *testing.T) {
	r := newSystems(t, 1)
	for _, c := range []struct {
		args  actions.Args
		waits bool
	}{{nil, true}, {actions.Args{"wait": "0"}, false}} {
		plan := r.build(t, power.RebootID, c.args, r.hosts()...)
		hasWait := slices.ContainsFunc(plan.Steps, func(s actions.Step) bool { return s.Key == powerlog.KeyReturn })
		if compares := plan.Compare != nil; hasWait != c.waits || compares != c.waits {
			t.Errorf("%v: got a wait: %v, and a comparison: %v; want %v", c.args, hasWait, compares, c.waits)
		}
	}
}
