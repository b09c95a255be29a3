package power

import (
	"cmp"
	"context"
	"errors"
	"time"

	"ringside/actions"
	"ringside/actions/reading/powerlog"
	"ringside/backends/base/human"
	"ringside/backends/bmc/bmcstate"
)

// UsualWait is how long a reboot, a recovery, and a restart from the console wait for a host.
const UsualWait = "15m"

// loginLimit is the timeout for one look at a host that may be down.
const loginLimit = 10 * time.Second

var awaitsReturn = actions.Args{"wait": UsualWait}

var waitArg = actions.Arg{Name: "wait", Check: func(text string) error { _, err := parseWait(text); return err },
	Help: "succeed only if everything that ran on each host is back within this time, such as 15m; 0: do not wait"}

func parseWait(text string) (time.Duration, error) {
	d, err := duration(cmp.Or(text, "0"))
	if err != nil || d < 0 || d > 24*time.Hour {
		return 0, errors.New("must be a duration from 0s to 24h, such as 15m")
	}
	return d, nil
}

// carried is how a host whose return is awaited was when the plan was made.
type carried struct {
	Answered bool   `json:"answered,omitempty"` // over SSH
	BootID   string `json:"boot_id,omitempty"`
}

// noteCarried notes whether the host answers, and whether its return can be awaited.
func (j *job) noteCarried(around func() picture) {
	now := j.diagnosed
	if now == nil {
		now = new(around())
	}
	life := now.lifeOf(j.seen.Name)
	j.seen.Silent = life.IsSilent()
	if j.params.Wait == 0 {
		return
	}

	c := &carried{}
	if facts, err := systemOf(now.State, j.seen.Name); facts != nil && err == nil && j.seen.Power != bmcstate.Off {
		c.Answered, c.BootID = true, facts.BootID
	}
	if !now.canSee(j.seen.Name) {
		f := actions.NewFinding("wait/blind", actions.Note, "", "Ringside cannot wait until the host is back: it knows no SSH login, engine or Swift node there")
		f.NoMeans = true
		j.seen.findings = append(j.seen.findings, f)
		return
	}
	j.seen.Carried = c
}

func (j *job) readBootID(ctx context.Context) string {
	if facts, _ := systemOf(j.readSystem(ctx, loginLimit), j.seen.Name); facts != nil {
		return facts.BootID
	}
	return ""
}

func (j *job) hasNewBootID(ctx context.Context) bool {
	return j.bootID != "" && cmp.Or(j.readBootID(ctx), j.bootID) != j.bootID
}

// thenWait returns the step that starts a host and, if the plan waits, the step that does.
func (j *job) thenWait(start actions.Step) []actions.Step {
	if j.seen.Carried == nil {
		return []actions.Step{start}
	}
	for i := range start.Effects {
		start.Effects[i].Awaited = true
	}

	var result error = actions.Observed("no answer from it")
	return []actions.Step{start, {
		Key: powerlog.KeyReturn, Target: j.seen.Target, Name: "wait until " + j.seen.Name + " is back", Looks: true, Undo: undoNothing,
		Timeout: j.params.Wait + j.params.Wait/2 + settleMargin,
		Do: func(ctx context.Context, _ actions.Progress) (err error) {
			result, err = j.awaitReturn(ctx)
			return err
		},
		Done: func(context.Context) (bool, error) { return !errors.As(result, new(actions.Observed)), result },
	}}
}

// settleMargin lets the judge finish with a host that came back at the last moment.
const settleMargin = 3 * time.Minute

// awaitReturn waits for the judge. seen is its result, as Step.Done gives it.
func (j *job) awaitReturn(ctx context.Context) (seen, err error) {
	last := "no answer from it"
	result, err := actions.AwaitHealth(ctx, actions.Awaiting{OldBoot: cmp.Or(j.bootID, j.seen.Carried.BootID), Waiting: func(what string) {
		actions.ReportWait(ctx, what)
		last = what
	}})

	switch broken, isBroken := errors.AsType[*actions.BrokenError](err); {
	case isBroken:
		return actions.Observed(broken.Why), &actions.BrokenError{Why: "back up, but does not work as before", Report: broken.Report}
	case err != nil:
		return actions.Observed(last), err
	case result.Doubts != nil:
		return actions.Unconfirmed("it answers again, but " + human.Few(result.Doubts, 3) + "; it is unknown whether this problem is new"), nil
	}
	return nil, nil
}

func undoNothing(context.Context, actions.Progress) error { return nil }
