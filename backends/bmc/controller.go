// Package bmc talks to hosts' management controllers, using IPMI 2.0 over RMCP+ or Redfish.
// It keeps one session per controller, with one command in flight at a time.
package bmc

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"ringside/backends/base/bound"
	"ringside/backends/base/sanitize"
	"ringside/backends/bmc/bmcstate"
	"ringside/backends/fleet"
)

// Timeouts for one call, unless the caller sets a shorter one. They allow for a slow BMC; a
// call to an unresponsive one fails sooner.
const (
	statusLimit = 45 * time.Second
	actLimit    = time.Minute
	walkLimit   = 3 * time.Minute // sensors and logs take hundreds of sequential commands
	closeLimit  = 1500 * time.Millisecond
)

// Controller is one host's BMC. It is a refreshable watch source and provides the reads and
// changes that operators request. It is safe for concurrent use, and every error it returns
// is a *fleet.Error.
type Controller struct {
	host     *fleet.Host // shared with the fleet, as the credentials are with other controllers
	cred     *fleet.Credential
	second   *fleet.Credential // holds the IPMI K_G key, if the BMC has one
	secrets  *secrets
	stateDir string      // "" if nothing can be kept
	silent   atomic.Bool // the last call got no response

	poller       atomic.Pointer[poller] // of the running Watch, or nil
	wantsRefresh atomic.Bool

	lanes chan struct{} // semaphore shared by the set, limiting concurrent reads

	partLanes chan struct{} // likewise for the parts, which must not crowd out the power
	schedule  schedule

	closing context.Context // cancelled when the controller is closed
	shut    context.CancelFunc
	linger  time.Duration // how long Close waits for the BMC

	choosing turn // held during protocol detection
	mu       sync.Mutex
	driver   driver // nil until detected
	ipmi     *ipmi  // created on demand, as is the redfish field
	redfish  *redfish
	known    bmcstate.Power // last state read; "" before the first poll
	was      bmcstate.Power
	changed  time.Time
	busy     time.Time // a power change is expected until this time
	spared   time.Time // Watch does not poll by itself until this time; see Relay
	watts    float64   // power draw; 0 if unknown
	drawn    time.Time // time of the last attempt to read the power draw

	standsInUntil  time.Time // zero unless the driver replaces one that was unavailable
	standsInFor    string    // the error that it works around
	consultAfter   time.Time // see consultRedfish
	consultFailure error     // for which Redfish is not asked until then
	askedOfUpdate  time.Time // zero if no plan has asked whether firmware is being updated
	retry          retryWish
	lastLogin      login // the latest that has worked
	visit          visit
	logPolicy      atomic.Pointer[string] // Redfish's, once it has been read beside IPMI

	selfTest     selfTest
	selfTestDue  time.Time
	fellSilentAt time.Time // the host's first failed login in a row
	hostSilentAt time.Time // its latest

	summary   summary             // of the last poll
	condition *bmcstate.Condition // of the parts; nil until read
	partsDue  time.Time
	examining atomic.Bool

	recording sync.Mutex             // taken before mu
	recalled  fileStamp              // of the record's file; guarded by recording
	unsaved   atomic.Pointer[record] // set while the file lacks it
	restarted atomic.Pointer[restartRecord]

	listening sync.Mutex
	report    func(fleet.Reading) // callback of the running Watch, or nil
	early     *fleet.Reading      // relayed before there was one
}

// noKey is the second credential of a BMC that has no K_G key.
var noKey fleet.Credential

// newController returns the controller for h, which must have a BMC. It does not connect
// until first use. s is the set's secret cache.
func newController(h *fleet.Host, cred *fleet.Credential, s *secrets) *Controller {
	c := &Controller{host: h, cred: cred, second: &noKey, secrets: s, choosing: newTurn(), linger: closeLimit, schedule: scheduleFor(0, 1)}
	c.closing, c.shut = context.WithCancel(context.Background())
	return c
}

// Host returns the host's configuration.
func (c *Controller) Host() fleet.Host { return *c.host }

// Name returns the source name: "bmc/sw017".
func (c *Controller) Name() string { return bmcstate.SourceOf(c.host.Name) }

// Refresh makes a running Watch poll now.
func (c *Controller) Refresh() {
	c.wantsRefresh.Store(true)
	if p := c.poller.Load(); p != nil {
		p.wake()
	}
}

// Status reads the current power state. A running Watch also reports the result.
func (c *Controller) Status(ctx context.Context) (*bmcstate.Facts, error) {
	began := time.Now()
	var f *bmcstate.Facts
	err := c.ask(ctx, "read power", statusLimit, func(ctx context.Context, d driver) (err error) {
		f, err = d.status(ctx)
		if r, isRedfish := d.(*redfish); isRedfish && err == nil {
			c.noteSelfTest(ctx, r)
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	at := time.Now()
	c.recallCondition(at)
	c.remember(f, at)
	c.tell(fleet.Reading{Source: c.Name(), At: at, Took: at.Sub(began), Facts: f})
	return f, nil
}

// Read polls once, with the parts, and reports the result as Watch does.
func (c *Controller) Read(ctx context.Context, report func(fleet.Reading)) {
	began := time.Now()
	r := fleet.Reading{Source: c.Name()}
	if leave, err := bound.Turn(ctx, c.lanes, grace); err != nil {
		r.Err = c.fail("read power", err)
	} else if f, err := c.examine(ctx); err != nil {
		leave()
		r.Err = err
	} else {
		leave()
		r.Facts = f
	}
	r.At, r.Took = time.Now(), time.Since(began)
	report(r)
}

// Switch sends a power command. Success means only that the BMC accepted it, so poll the
// state to confirm. It never retries; if there is no response, the error says that the
// command may still have run.
func (c *Controller) Switch(ctx context.Context, v bmcstate.Verb) error {
	if _, known := resetTypes[v]; !known {
		return c.fail("switch power", &reason{Trouble: bmcstate.Unsupported, Why: "unknown power command " + sanitize.Line(string(v))})
	}
	if v == bmcstate.TurnOn { // that interrupts nothing
		ctx = DespiteUpdate(ctx)
	}
	op := "switch power: " + string(v)
	if err := c.refuseIfUpdateHasBegun(ctx, op); err != nil {
		return err
	}
	err := c.sendOnce(ctx, op, actLimit, func(ctx context.Context, d driver) error {
		return d.power(ctx, v)
	})
	if err == nil && v != bmcstate.SoftOff && v != bmcstate.ForceOff {
		c.noteRestart()
	}
	c.changeVisit(func(v *visit) { v.isHurried = false })
	c.expectChange()
	return err
}

// Boot reads the boot override, or else the vendor's own setting for the next boot.
func (c *Controller) Boot(ctx context.Context) (Boot, error) {
	var b Boot
	err := c.ask(ctx, "read boot device", actLimit, func(ctx context.Context, d driver) (err error) {
		b, err = c.readBoot(ctx, d)
		return err
	})
	return b, err
}

// BootMode is the mode that SetBoot uses if the override names none.
type BootMode struct {
	EFI   bool `json:"efi,omitempty"`
	Known bool `json:"known,omitempty"` // the BMC reports it; otherwise IPMI requests EFI
}

// BootMode reads the host's boot mode.
func (c *Controller) BootMode(ctx context.Context) (mode BootMode, err error) {
	err = c.call(ctx, "read boot mode", actLimit, func(ctx context.Context, main driver) error {
		mode = c.findBootMode(ctx, main)
		return nil
	})
	return mode, err
}

// SetBoot sets the boot override and returns what the BMC actually stored.
func (c *Controller) SetBoot(ctx context.Context, b Boot) (Boot, error) {
	if _, known := ipmiDevices[b.Device]; !known && b.Native == "" {
		return Boot{}, c.fail("set boot device", &reason{Trouble: bmcstate.Unsupported, Why: "unknown boot device " + sanitize.Line(string(b.Device))})
	}
	var kept Boot
	err := c.ask(ctx, "set boot device", actLimit, func(ctx context.Context, d driver) (err error) {
		if err := c.writeBoot(ctx, d, b); err != nil {
			return err
		}
		kept, err = c.readBoot(ctx, d)
		return err
	})
	return kept, err
}

// Sensors reads every sensor, which takes seconds on a large server.
func (c *Controller) Sensors(ctx context.Context) ([]Sensor, error) {
	var out []Sensor
	err := c.ask(ctx, "read sensors", walkLimit, func(ctx context.Context, d driver) (err error) {
		out, err = d.sensors(ctx)
		if err == nil && len(out) == 0 && d.name() == "ipmi" {
			_ = c.consultRedfish(ctx, d, "the sensors", func(ctx context.Context, r *redfish) (err error) {
				out, err = r.sensors(ctx)
				return err
			})
		}
		return err
	})
	return out, err
}

// Events returns the newest entries from the system event log, newest first. most is the
// maximum number to return.
func (c *Controller) Events(ctx context.Context, most int) ([]Event, error) {
	if most <= 0 {
		return nil, nil
	}
	var out []Event
	err := c.ask(ctx, "read event log", walkLimit, func(ctx context.Context, d driver) (err error) {
		out, err = d.events(ctx, most)
		return err
	})
	return out, err
}

// Identify turns the identify light on or off. Some IPMI controllers turn it off again after
// 255 seconds.
func (c *Controller) Identify(ctx context.Context, on bool) error {
	err := c.ask(ctx, "switch identify light", actLimit, func(ctx context.Context, d driver) error {
		return d.identify(ctx, on)
	})
	c.Refresh()
	return err
}

// Info reads the identity of the BMC and its host.
func (c *Controller) Info(ctx context.Context) (Info, error) {
	var out Info
	err := c.ask(ctx, "read BMC info", actLimit, func(ctx context.Context, d driver) (err error) {
		out, err = d.info(ctx)
		if err != nil || d.name() != "ipmi" {
			return err
		}

		_ = c.consultRedfish(ctx, d, "the serial number", func(ctx context.Context, r *redfish) error {
			s, err := r.lately(ctx)
			if err == nil {
				out.Model = cmp.Or(out.Model, sanitize.Line(s.Model))
				out.Serial = cmp.Or(out.Serial, sanitize.Line(s.SerialNumber))
				out.BIOS = cmp.Or(out.BIOS, sanitize.Line(s.BIOS))
			}
			return err
		})
		return nil
	})
	return out, err
}

// Close cancels running calls and closes the session. Later calls fail. It may be called
// more than once. A session that cannot be closed in time expires on its own.
func (c *Controller) Close(ctx context.Context) error {
	c.shut()
	c.mu.Lock()
	i, r := c.ipmi, c.redfish
	c.driver, c.ipmi, c.redfish = nil, nil, nil
	c.mu.Unlock()
	return c.logOut(ctx, i, r)
}

// logOut ends the sessions of the drivers that are not nil. A later call would log in again.
func (c *Controller) logOut(ctx context.Context, i *ipmi, r *redfish) error {
	ctx, cancel := context.WithTimeout(ctx, c.linger)
	defer cancel()
	var err error
	if i != nil {
		err = i.close(ctx)
	}
	if r != nil {
		err = errors.Join(err, r.close(ctx))
	}
	return c.fail("close session", err)
}

// finishingLogin returns the context for the request that opens a session. It outlasts ctx a little,
// since the session cannot be closed without the answer, but leaves Close some time to log out.
func (c *Controller) finishingLogin(ctx context.Context) (context.Context, context.CancelFunc) {
	grace := c.linger * 2 / 3
	finishing, cancel := context.WithCancel(context.WithoutCancel(ctx))
	stop := context.AfterFunc(ctx, func() { time.AfterFunc(grace, cancel) })
	return finishing, func() { stop(); cancel() }
}

// call runs one operation on the driver. It is cancelled after limit, or by Close.
func (c *Controller) call(ctx context.Context, op string, limit time.Duration, do func(context.Context, driver) error) error {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	defer context.AfterFunc(c.closing, cancel)()
	d, err := c.choose(ctx)
	if err == nil {
		err = do(ctx, d)
	}
	if err != nil && c.closing.Err() != nil {
		err = errClosed
	}
	t := troubleOf(err)
	if err != nil && (t == bmcstate.Silent || t == bmcstate.Refused) {
		c.doubt(d)
	}
	if ctx.Err() == nil { // a cancelled call says nothing about the BMC
		c.silent.Store(err != nil && t == bmcstate.Silent)
	}
	out := c.fail(op, err)
	isRefusedByIPMI := t == bmcstate.WrongPassword && d != nil && d.name() == "ipmi" && c.auto()
	if e, ok := out.(*fleet.Error); ok && isRefusedByIPMI && c.loadLogins("ipmi").Worked == "" {
		e.Hint += "; if the account is for Redfish only, set driver: redfish"
	}
	return out
}

// remember records the power state and fills in f's history fields.
func (c *Controller) remember(f *bmcstate.Facts, at time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	f.Host = c.host.Name
	if f.Power != bmcstate.Unknown {
		if c.known != "" && c.known != f.Power {
			c.was, c.changed = c.known, at
		}
		c.known = f.Power
	}
	f.Was, f.Changed = c.was, c.changed
	c.noteSummary(f, at)
	f.Summary = f.Health
	f.SetCondition(f.Faults, c.condition)
	if f.Power != bmcstate.Off {
		f.Watts = c.watts
		f.StartingSince = c.selfTest.findStart(at)
	}
}

// tell passes r to the running Watch, if any.
func (c *Controller) tell(r fleet.Reading) {
	c.listening.Lock()
	defer c.listening.Unlock()
	if c.report != nil {
		c.report(r)
	}
}
