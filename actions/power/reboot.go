package power

import (
	"context"
	"errors"
	"fmt"

	"ringside/actions"
	"ringside/backends/bmc/bmcstate"
	"ringside/backends/fleet"
	"ringside/backends/ssh"
)

// RebootID is the ID of the reboot over SSH.
const RebootID = "hosts.reboot"

var reboot = act{
	noun: "hosts", verb: "reboot", title: "Reboot hosts", does: "reboot", surge: true, overSSH: true, effect: actions.TakesDown,
	menu: actions.Menu{Group: actions.GroupRun, Spoken: "reboot over SSH", Title: "Reboot hosts over SSH"},
	help: "Reboot hosts over SSH, in waves. If SSH is not possible, Ringside restarts the host through its BMC.",
	args: []actions.Arg{
		{Name: "timeout", Default: "10m", Check: checkTimeout, Help: "how long to wait for each host's new boot"},
		{Name: waitArg.Name, Default: UsualWait, Check: waitArg.Check, Help: waitArg.Help},
		{Name: "sudo", Flag: true, Default: "false", Check: checkBool, Help: `as root, with sudo -n (always on hosts with "sudo: true")`},
	},
	parse: func(a actions.Args, p *params) error {
		p.Sudo = a["sudo"] == "true"
		return parseTimeout(a, p)
	},
	cannot: gracefulRestart.cannot, notes: gracefulRestart.notes, read: readForReboot,
	lane: func(j *job) []actions.Step { return j.thenWait(j.rebootStep()) },
	next: func(run actions.RunRecord) (actions.Next, bool) {
		n := still(run, false, words[bmcstate.Off])
		n.Action, n.Why = "power.on", hosts(n)+" still off: turn on?"
		return n, true
	},
}

// readForReboot needs an answer from the host or from its BMC.
func readForReboot(ctx context.Context, j *job) error {
	noBMC := gracefulRestart.readOne(ctx, j)
	if j.shell == nil || j.seen.Power == bmcstate.Off {
		return noBMC
	}
	if noBMC != nil {
		j.seen.Ways = nil
	}

	facts, err := systemOf(j.readSystem(ctx, loginLimit), j.seen.Name)
	switch {
	case err != nil:
	case facts.Marker.Conflict(j.spec()) != "":
		return errors.New("this may not be the intended host: its " + facts.Marker.Conflict(j.spec()))
	case facts.BootID == "":
		err = errors.New("it reports no boot ID")
	default:
		j.seen.BootID = facts.BootID
		return nil
	}

	if noBMC != nil {
		return err
	}
	j.seen.findings = append(j.seen.findings, actions.NewFinding("way/bmc", actions.Note, "", "using its BMC, since SSH fails: "+fleet.Reason(err)))
	return nil
}

// rebootStep ends when the host has a new boot ID. The request names the old one, so it can reach
// neither another machine nor a host that has restarted since.
func (j *job) rebootStep() actions.Step {
	step := gracefulRestart.step(j)
	if j.seen.BootID == "" || j.foundOff {
		return step
	}

	step.Name = "reboot " + j.seen.Name + " over SSH"
	if j.seen.Ways == nil {
		step.Effects[0].Identity, step.Effects[0].Detail = actions.ViaSSH(j.spec()), nil
	}

	byBMC := step.Do
	step.Do = func(ctx context.Context, pr actions.Progress) error {
		inhibited, refusal := j.askToReboot(ctx)
		switch {
		case refusal == nil:
			pr.Detail("requested: reboot")
			return nil
		case inhibited, j.seen.Ways == nil:
			return actions.NothingDone(refusal)
		}
		pr.Log("%v; using its BMC", refusal)
		return byBMC(ctx, pr)
	}

	step.Done = func(ctx context.Context) (bool, error) {
		switch facts, _ := systemOf(j.readSystem(ctx, loginLimit), j.seen.Name); {
		case facts == nil:
			return false, actions.Observed("no answer over SSH")
		case facts.Marker.Conflict(j.spec()) != "":
			return false, errors.New("this may not be the intended host: its " + facts.Marker.Conflict(j.spec()))
		case facts.BootID == j.seen.BootID, facts.BootID == "":
			return false, notRestarted
		}
		return true, nil
	}
	step.Begun = step.Done

	if j.seen.mayRestartInHalves() { // an earlier attempt may have fallen back on the BMC
		j.finishRestartIfOffLater(&step)
	}
	return step
}

// askToReboot returns an error only if the host is certain not to reboot.
func (j *job) askToReboot(ctx context.Context) (inhibited bool, refusal error) {
	if j.readBootID(ctx) == "" {
		return false, errors.New("it does not answer over SSH")
	}

	ctx, cancel := context.WithTimeout(ctx, loginLimit) // a host that goes down may never answer
	defer cancel()
	if refused, err := j.shell.Reboot(ctx, j.seen.BootID, j.params.Sudo || j.spec().SSH.Sudo); refused && ctx.Err() == nil { // a cancelled request may have arrived
		return errors.As(err, new(ssh.InhibitedError)), fmt.Errorf("it refused to reboot: %s", fleet.Reason(err))
	}
	return false, nil
}
