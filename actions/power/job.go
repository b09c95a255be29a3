package power

import (
	"cmp"
	"context"
	"errors"
	"time"

	"ringside/actions"
	"ringside/backends/base/retry"
	"ringside/backends/bmc"
	"ringside/backends/bmc/bmcstate"
	"ringside/backends/fleet"
)

// job is the state of one host's running step, passed to an action's functions. A step
// runs in a single lane, so no locking is needed.
type job struct {
	Controller       // nil if the host has no BMC
	shell      Shell // nil if it has no SSH address
	clients    Controllers
	env        *actions.Env
	plan       *actions.Plan // nil while the plan is being made
	seen       seen
	params     params

	pr   actions.Progress // nil until the step starts
	sent time.Time        // when the request was accepted; zero until then
	was  bmc.Start        // the host's last boot before the request
	last bmcstate.Power   // result of the last check
	dark bool             // the host was seen off, or its BMC was unreachable, after the request
	lit  bool             // requested state of the light

	owesPower bool     // the first half of a restart was sent, and the second was not
	foundOff  bool     // when the plan was rebuilt
	diagnosed *picture // set if the action has read the host itself
	bootID    string   // just before the request; "" if unknown

	triedLastLogin bool // see awaitLastLogin

	cleared bool // the event log was cleared after the plan was made
}

func newJob(env *actions.Env, c Controllers, s seen, p params) *job {
	j := &job{clients: c, env: env, seen: s, params: p}
	if controller, ok := c.Controller(s.Name); ok {
		j.Controller = controller
		if p.Virtual || s.Virtual {
			j.Controller = imageBooter{controller}
		}
	}
	if shell, ok := c.Shell(s.Name); ok {
		j.shell = shell
	}
	return j
}

// earlier returns what an earlier execution recorded of the host's step with the given key.
func (j *job) earlier(key string) actions.StepRecord {
	for i, record := range j.plan.Recorded {
		if s := j.plan.Steps[i]; s.Target == j.seen.Target && cmp.Or(s.Key, j.plan.Kind) == key {
			return record
		}
	}
	return actions.StepRecord{}
}

// begin runs Do or Undo, and wraps errors that changed nothing in NothingDone.
func (j *job) begin(ctx context.Context, pr actions.Progress, f func(context.Context, *job) error) error {
	j.pr = pr
	if j.seen.Updating {
		ctx = bmc.DespiteUpdate(ctx)
	}
	earlier := j.sent
	known := j.notes()
	err := f(ctx, j)
	j.logUnansweredSince(known)

	isUntouched := untouched[fleet.TroubleOf(err)] || bmc.SaysUpdating(err)
	if isUntouched && j.sent.Equal(earlier) {
		return actions.NothingDone(err)
	}
	return err
}

// untouched lists the errors that are certain to leave the host unchanged: the request never
// reached the BMC, or the BMC does not support it.
var untouched = map[bmcstate.Trouble]bool{
	bmcstate.Refused: true, bmcstate.WrongPassword: true, bmcstate.SessionsFull: true, bmcstate.BadTLS: true,
	bmcstate.Unsupported: true, bmcstate.NoSecret: true,
}

// errUnknown reports an unknown power state, which is never treated as off.
var errUnknown = errors.New("the BMC does not report the power state")

// power reads the power state and logs any change while the step is running.
func (j *job) power(ctx context.Context) (bmcstate.Power, error) {
	f, err := j.Status(ctx)
	switch {
	case err != nil:
		return bmcstate.Unknown, err
	case f.Power == bmcstate.Unknown || f.Power == "":
		return bmcstate.Unknown, errUnknown
	}
	if j.pr != nil && f.Power != j.last {
		j.pr.Detail("observed: %s", saw(f.Power))
	}
	j.last = f.Power
	return f.Power, nil
}

// saw describes a power state for findings, errors and records.
func saw(p bmcstate.Power) actions.Observed {
	if w, ok := words[p]; ok {
		return w
	}
	return "unknown"
}

var words = map[bmcstate.Power]actions.Observed{bmcstate.On: "on", bmcstate.Off: "off", bmcstate.TurningOn: "turning on", bmcstate.TurningOff: "turning off"}

// until waits for a power transition to finish, since BMCs drop requests during one.
func (j *job) until(ctx context.Context, not bmcstate.Power) (bmcstate.Power, error) {
	pause := retry.Backoff{Min: pace / 10, Max: pace}
	for {
		p, err := j.power(ctx)
		if err != nil || p != not {
			return p, err
		}
		if !pause.Wait(ctx) {
			return p, ctx.Err()
		}
	}
}

// send sends one request.
func (j *job) send(ctx context.Context, v bmcstate.Verb) error {
	if err := j.Switch(ctx, v); err != nil {
		return err
	}
	j.sent = time.Now()
	j.pr.Detail("requested: %s", asked[v])
	return nil
}

var asked = map[bmcstate.Verb]string{bmcstate.TurnOn: "turn on", bmcstate.SoftOff: "shut down and turn off (ACPI)", bmcstate.ForceOff: "cut the power",
	bmcstate.Cycle: "power off and on again", bmcstate.Reset: "reset", bmcstate.Restart: "restart (through the operating system)"}

// is returns a check for the given power state.
func is(want bmcstate.Power) func(context.Context, *job) (bool, error) {
	return func(ctx context.Context, j *job) (bool, error) {
		p, err := j.power(ctx)
		if err != nil {
			return false, err
		}
		return p == want, saw(p)
	}
}

// turn returns a function that waits for any opposite transition to finish and then sends
// v, unless the host has reached or is already moving to the desired state.
func turn(v bmcstate.Verb, to, way, back bmcstate.Power) func(context.Context, *job) error {
	return func(ctx context.Context, j *job) error {
		p, err := j.until(ctx, back)
		if err != nil {
			return err
		}
		if p == to || p == way {
			j.pr.Log("already %s: nothing sent", saw(p))
			return nil
		}
		if v == bmcstate.TurnOn {
			return j.powerOn(ctx)
		}
		return j.send(ctx, v)
	}
}

// These requests first wait for any transition in progress to finish.
var (
	turnOn  = turn(bmcstate.TurnOn, bmcstate.On, bmcstate.TurningOn, bmcstate.TurningOff)
	softOff = turn(bmcstate.SoftOff, bmcstate.Off, bmcstate.TurningOff, bmcstate.TurningOn)
)

// send returns a function that sends v regardless of the host's state.
func send(v bmcstate.Verb) func(context.Context, *job) error {
	return func(ctx context.Context, j *job) error { return j.send(ctx, v) }
}

// settle is how long to wait for a host to be reported as off, if its BMC has no other way
// to indicate a restart.
var settle = 10 * time.Second

// restarted reports whether the request was sent, the host is on, and it has since been
// seen to boot or lose power. If the BMC can report neither event, the result is
// Unconfirmed.
func restarted(ctx context.Context, j *job) (bool, error) {
	p, err := j.power(ctx)
	switch {
	case err != nil:
		return false, err
	case j.sent.IsZero(), j.owesPower && !j.dark:
		return false, saw(p)
	case p != bmcstate.On:
		j.dark = true
		return false, saw(p)
	case j.dark:
		return true, saw(p)
	}
	now, err := j.Start(ctx)
	switch {
	case err != nil:
		return false, err
	case now.Since(j.was):
		j.pr.Detail("observed: restarted")
		return true, saw(p)
	case j.hasNewBootID(ctx):
		return true, saw(p)
	case j.was.Shows() && now.IsComparable(j.was):
		return false, notRestarted
	case time.Since(j.sent) < settle:
		return false, saw(p)
	case j.seen.Carried != nil && (j.bootID != "" || j.seen.Silent):
		j.pr.Detail("the BMC does not report restarts: the next step checks that the host restarted")
		return true, saw(p)
	}
	return true, actions.Unconfirmed("the BMC accepted the request but does not report restarts: check the host")
}

// notRestarted is the state of a host that was asked to restart but did not.
const notRestarted actions.Observed = "on, but not restarted"
