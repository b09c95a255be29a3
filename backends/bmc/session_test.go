package bmc

import (
	"context"
	"errors"
	"net/http"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/bougou/go-ipmi/pkg/client"

	"ringside/backends/bmc/bmcstate"
	"ringside/backends/fleet"
	lab "ringside/backends/lab/bmc"
)

func itoa(n int) string { return strconv.Itoa(n) }

// All calls share one session, and a read is one datagram or request.
func TestOneSession(t *testing.T) {
	each(t, fast, func(t *testing.T, c *Controller, b *lab.BMC) {
		status(t, c)
		before := b.Counters()
		for range 50 {
			status(t, c)
		}
		after := b.Counters()
		if d := after.Datagrams - before.Datagrams; !redfishOnly(c) && d != 50 {
			t.Errorf("%d datagrams for 50 reads", d)
		}
		if d := after.Total() - before.Total(); d != 50 {
			t.Errorf("%d commands for 50 reads", d)
		}
		if after.Opened != 1 || after.Connections > 1 {
			t.Errorf("%d sessions, %d connections", after.Opened, after.Connections)
		}
		c.linger = patience
		must(t, c.Close(soon(t)))
		must(t, c.Close(soon(t)))
		if n := b.Counters(); n.Open != 0 || n.Closed != 1 {
			t.Errorf("after Close: %+v", n)
		}
		_, err := c.Status(soon(t))
		if e := trouble(t, err); !strings.Contains(e.Why, "closed the connection") {
			t.Errorf("%+v", e)
		}
	})
}

// While another process's readings spare the polls, no session stays open.
func TestASparedWatchFreesItsSession(t *testing.T) {
	each(t, fast, func(t *testing.T, c *Controller, b *lab.BMC) {
		status(t, c)
		c.linger = patience
		c.SparePolls(time.Now().Add(time.Hour))
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		done := make(chan struct{})
		go func() { c.Watch(ctx, func(fleet.Reading) {}); close(done) }()
		until(t, "the session ends", func() bool { return b.Counters().Closed == 1 })
		cancel()
		<-done
		status(t, c)
		if n := b.Counters(); n.Opened != 2 || n.Open != 1 {
			t.Errorf("after the next read: %+v", n)
		}
	})
}

// Concurrent calls are serialised.
func TestTurns(t *testing.T) {
	each(t, fast, func(t *testing.T, c *Controller, b *lab.BMC) {
		errs := make(chan error)
		for i := range 16 {
			go func() {
				var err error
				switch i % 4 {
				case 0:
					_, err = c.Sensors(soon(t))
				case 1:
					_, err = c.Events(soon(t), 5)
				case 2:
					err = c.Switch(soon(t), bmcstate.TurnOn)
				default:
					_, err = c.Status(soon(t))
				}
				errs <- err
			}()
		}
		for range 16 {
			if err := <-errs; err != nil {
				t.Error(err)
			}
		}
		if n := b.Counters(); n.Opened != 1 {
			t.Errorf("%d sessions", n.Opened)
		}
	})
}

// A lost read is retried. A power command never is, and the error says that it may have run.
func TestLostDatagrams(t *testing.T) {
	t.Parallel()
	l := start(t, fast, lab.Spec{Name: "sw001"})
	b := l.BMCs.All()[0]
	r, h := behindRelay(t, l.Hosts()[0])
	c := opened(t, New(h, l.Credentials()[lab.Credential]))
	status(t, c)

	lost := 0
	r.set(func([]byte) bool { lost++; return lost > 1 }, nil) // the first request
	sessionWaits(c, ipmiTries*ipmiWait)                       // the same timeout as for each attempt of a command
	status(t, c)
	r.set(nil, func(p []byte) [][]byte { // the response to the command, not to the read before it
		if b.Counters().Commands["Chassis Control"] > 0 {
			return nil
		}
		return [][]byte{p}
	})
	if lost < 2 {
		t.Errorf("the read was sent %d times", lost)
	}
	waits(c, ipmiWait)
	began := time.Now()
	e := trouble(t, c.Switch(soon(t), bmcstate.Reset))
	if e.Trouble != bmcstate.Silent || !strings.Contains(e.Why, "the command may still have run") {
		t.Errorf("%+v", e)
	}
	r.set(nil, nil)
	waits(c, patience)
	if n := b.Counters().Commands["Chassis Control"]; n != 1 {
		t.Errorf("Chassis Control arrived %d times: %v", n, b.Counters().Commands)
	}
	if took := time.Since(began); took < 5*time.Second {
		t.Errorf("the answer was waited for only %v", took)
	}
	status(t, c)
	if _, boots := b.Booted(); boots != 1 {
		t.Errorf("it booted %d times", boots)
	}
}

// A challenge that arrives late enough to cause a retransmission is not reported as a wrong
// password, even though we answer the first challenge and the BMC expects an answer to the
// second.
func TestLateChallenge(t *testing.T) {
	t.Parallel()
	const challenge = 0x13 // RAKP Message 2
	c, b, r := through(t)
	var held []byte
	late := 0 // challenges
	r.set(nil, func(p []byte) [][]byte {
		if late == 2 || len(p) < 6 || p[5] != challenge {
			return [][]byte{p}
		}
		if late++; late == 1 {
			held = p
			return nil
		}
		return [][]byte{held, p}
	})
	waits(c, 5*time.Second) // only the challenge times out, but this applies to every response
	status(t, c)
	r.set(nil, nil)
	if n := b.Counters(); late != 2 || n.Opened != 1 {
		t.Errorf("%d challenges were late, %+v", late, n)
	}
}

// If the BMC has dropped the session, we open a new one without losing a power command.
func TestForgottenSession(t *testing.T) {
	t.Parallel()
	each(t, fast, func(t *testing.T, c *Controller, b *lab.BMC) {
		status(t, c)
		b.Set(lab.SessionsFull, true) // ends our session
		b.Set(lab.SessionsFull, false)
		sessionWaits(c, brief)
		must(t, c.Switch(soon(t), bmcstate.ForceOff))
		until(t, "off", func() bool { return b.Power() == "Off" })
		if n := b.Counters(); n.Open != 1 || n.Opened != 2 {
			t.Errorf("%+v", n)
		}
	})
}

// A response that the library cannot parse kills neither the session nor the process.
func TestUnreadableAnswer(t *testing.T) {
	c, b := one(t, fast, lab.Spec{})
	status(t, c)
	d := c.driver.(*ipmi)
	for name, f := range map[string]func(context.Context, *client.Client) error{
		"error": func(context.Context, *client.Client) error { return errors.New("unpack failed") },
		"panic": func(context.Context, *client.Client) error { var p []byte; _ = p[3]; return nil },
	} {
		if err := d.read(soon(t), f); troubleOf(err) != bmcstate.Rejected {
			t.Errorf("%s: %v", name, err)
		}
	}
	status(t, c)
	if n := b.Counters().Opened; n != 1 {
		t.Errorf("%d sessions", n)
	}
}

// A BMC has few sessions, so one that it opened for a caller who gave up is closed too.
func TestACancelledLoginLeavesNoSession(t *testing.T) {
	t.Parallel()
	const acknowledgement = 0x15 // RAKP Message 4
	c, b, r := through(t)
	ctx, cancel := context.WithCancel(soon(t))
	defer cancel()
	r.set(nil, func(p []byte) [][]byte {
		if len(p) > 5 && p[5] == acknowledgement {
			cancel()
		}
		return [][]byte{p}
	})

	if _, err := c.Status(ctx); !errors.Is(err, context.Canceled) {
		t.Errorf("got %v, want it cancelled", err)
	}
	must(t, c.Close(soon(t)))
	if n := b.Counters(); n.Opened != 1 || n.Open != 0 {
		t.Errorf("%+v", n)
	}
}

func TestACancelledRedfishLoginLeavesNoSession(t *testing.T) {
	t.Parallel()
	f := newFake(t, true)
	ctx, cancel := context.WithCancel(soon(t))
	defer cancel()
	f.with(func() {
		f.on["POST /redfish/v1/Sessions"] = func(w http.ResponseWriter, _ *http.Request) {
			cancel()
			f.session(w, `"secret"`)
		}
	})

	c := f.controller(t)
	if _, err := c.Status(ctx); !errors.Is(err, context.Canceled) {
		t.Errorf("got %v, want it cancelled", err)
	}
	must(t, c.Close(soon(t)))
	if logouts := f.seen("DELETE /redfish/v1/Sessions/"); len(logouts) != 1 {
		t.Errorf("want one logout among %q", f.seen(""))
	}
}
