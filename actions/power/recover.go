package power

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"ringside/actions"
	"ringside/actions/planning/impact"
	"ringside/actions/planning/livestate"
	"ringside/actions/reading/liveness"
	"ringside/actions/reading/powerlog"
	"ringside/backends/base/bound"
	"ringside/backends/base/human"
	"ringside/backends/base/retry"
	"ringside/backends/base/safe"
	"ringside/backends/bmc/bmcstate"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
	"ringside/backends/watch"
)

// RecoverID is the ID of the recovery of a hung host.
const RecoverID = "hosts.recover"

// keyEvidence is the key of a recovery's first step. The step that switches the power has the plan's kind.
const keyEvidence = "evidence"

var recovery = act{
	noun: "hosts", verb: "recover", title: "Recover a hung host", does: "recover", single: true, effect: actions.TakesDown, takesOver: softerThanCycle,
	menu: actions.Menu{Group: actions.GroupRun},
	help: "Bring a hung host back: save the evidence, cycle its power, and wait until it serves again.",
	args: []actions.Arg{
		{Name: "nmi", Flag: true, Default: "false", Check: checkBool, Help: "send an NMI first, so that the kernel writes a crash dump"},
		{Name: "dump-time", Default: "5m", Check: checkTimeout, Help: "how long the dump may take before the power is cycled"},
		{Name: "wait", Default: UsualWait, Check: waitArg.Check, Help: "how long the host may take to come back; 0: do not wait"},
		timeoutArg,
	},
	parse: func(a actions.Args, p *params) (err error) {
		if a["nmi"] == "true" {
			p.Dump, err = timeout(a["dump-time"])
		}
		return cmp.Or(err, parseTimeout(a, p))
	},
	read: readForRecovery, notes: netboots, lane: recoverySteps, next: reboot.next,
}

func readForRecovery(ctx context.Context, j *job) error {
	if j.seen.Power == bmcstate.Off {
		j.seen.findings = []actions.Finding{actions.NewFinding("hung/off", actions.Note, "", "is off, not hung: Ringside turns it on")}
		return readBoot(ctx, j)
	}

	var wg safe.Group
	defer wg.Wait()
	wg.Go("diagnose "+j.seen.Name, func() { j.diagnose(ctx) })
	return readWays(bmcstate.Cycle)(ctx, j)
}

func recoverySteps(j *job) []actions.Step {
	steps := []actions.Step{j.evidenceStep()}
	if j.params.Dump > 0 && j.seen.Power != bmcstate.Off {
		steps = append(steps, j.onlyWhileSilent(j.nmiStep()))
	}
	return append(steps, j.thenWait(j.onlyWhileSilent(j.coldStartStep()))...)
}

// coldStartStep makes a host boot, whether it is on or off.
func (j *job) coldStartStep() actions.Step {
	if j.seen.Power == bmcstate.Off {
		return powerOn.step(j)
	}
	return cycle.step(j)
}

// onlyWhileSilent skips a step if the host that the plan found hung answers again. It is more patient
// than the plan, so a host that is merely slow keeps running.
func (j *job) onlyWhileSilent(step actions.Step) actions.Step {
	if !j.seen.Silent || j.seen.Power == bmcstate.Off {
		return step
	}

	step.Timeout += loginLimit
	step.Effects = append(step.Effects, actions.Effect{Verb: actions.Changes, Target: j.seen.Target, Detail: impact.FoundSilent(j.seen.Name)})
	step.Requires = []actions.Precondition{{Text: "nothing on it answers", Holds: func(ctx context.Context) error {
		life := j.readLife(ctx)
		if life.Answers != nil {
			return actions.LeftOut(errors.New("it answers again: " + strings.Join(life.Answers, ", ")))
		}
		if life.Way.Broken {
			return fmt.Errorf("its jump host %s fails, so its state is unknown", life.Way.Via)
		}
		return ctx.Err()
	}}}
	return step
}

// readLife returns what answers on the host now.
func (j *job) readLife(ctx context.Context) liveness.Life {
	ctx, cancel := bound.Silence(ctx, loginLimit)
	defer cancel()

	var system *watch.State
	var wg safe.Group
	wg.Go("read "+j.seen.Name, func() { system = j.readSystem(ctx, loginLimit) })
	now := picture{livestate.ReadPicture(ctx, j.env, []fleet.Target{j.seen.Target}, &watch.State{})}
	wg.Wait()

	now.State = now.State.With(system)
	return now.lifeOf(j.seen.Name)
}

// nmiStep records the serial console while the kernel writes its dump.
func (j *job) nmiStep() actions.Step {
	sent := false
	step := actions.Step{
		Key: powerlog.KeyNMI, Target: j.seen.Target, Once: true, Final: "its kernel may panic", Timeout: j.params.Dump + 2*time.Minute,
		Name:  fmt.Sprintf("send %s an NMI, and allow %s for a crash dump", j.seen.Name, human.Span(j.params.Dump)),
		Done:  func(context.Context) (bool, error) { return sent, nil },
		Begun: func(context.Context) (bool, error) { return true, nil }, // a second one would abort the dump
	}
	step.Effects, _ = cycle.effects(j.seen)
	step.Effects[0].Unproven, step.Effects[0].Awaited = true, j.seen.Carried != nil

	step.Do = func(ctx context.Context, pr actions.Progress) error {
		stopListening := j.listen(ctx)
		if err := j.SendNMI(ctx); err != nil {
			_, _ = stopListening()
			return advice.Errorf("%w; to continue without a dump: %s", err, advice.Action(RecoverID, j.seen.Target))
		}
		pr.Detail("requested: NMI")
		j.awaitDump(ctx)

		sent = ctx.Err() == nil
		lines, err := stopListening()
		if err := pr.SaveLog(section{"serial console after the NMI", lines, err}.text()); err != nil {
			pr.Log("cannot save the serial console: %v", err)
		}
		return ctx.Err()
	}
	return step
}

// awaitDump ends early if the host answers: a kernel restarts by itself after its dump.
func (j *job) awaitDump(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, j.params.Dump)
	defer cancel()

	for retry.Sleep(ctx, pace) == nil {
		if j.seen.Silent && j.readBootID(ctx) != "" {
			return
		}
	}
}
