package power

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"ringside/actions"
	"ringside/actions/impact"
	"ringside/actions/present"
	"ringside/backends/base/human"
	"ringside/backends/base/retry"
	"ringside/backends/bmc"
	"ringside/backends/fleet"
	"ringside/backends/ssh/survey"
)

// UsualWait is how long a recovery, and a restart from the console, waits for a host.
const UsualWait = "15m"

const keyReturn = "return"

// loginLimit is the timeout for one look at a host that may be down.
const loginLimit = 10 * time.Second

var waitArg = actions.Arg{Name: "wait", Check: func(text string) error { _, err := parseWait(text); return err },
	Help: "succeed only if what each host carried is back within this time, such as 15m; 0: do not wait"}

func parseWait(text string) (time.Duration, error) {
	d, err := duration(cmp.Or(text, "0"))
	if err != nil || d < 0 || d > 24*time.Hour {
		return 0, errors.New("must be a duration from 0s to 24h, such as 15m")
	}
	return d, nil
}

// carried is what a host had when the plan was made or, if it was down, when it last answered.
type carried struct {
	Answered bool     `json:"answered,omitempty"` // over SSH
	BootID   string   `json:"boot_id,omitempty"`
	Expected []string `json:"expected,omitempty"`
	Broken   []string `json:"broken,omitempty"` // so the run does not wait for them
}

// noteCarried fills in what the host must have again.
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
	if facts, err := systemOf(now.State, j.seen.Name); facts != nil && err == nil && j.seen.Power != bmc.Off {
		c.Answered, c.BootID = true, facts.BootID
	}
	reported := now.systemLoads(j.seen.Name)
	for _, l := range now.loadsOn(j.seen.Name) {
		byItsOwnReport := l.name != "SSH" && slices.Contains(reported, l)
		downWithHost := l.vital && !c.Answered && !byItsOwnReport
		if l.trouble == "" || downWithHost {
			c.Expected = append(c.Expected, l.name)
		} else {
			c.Broken = append(c.Broken, l.name)
		}
	}

	if c.Expected == nil {
		f := actions.NewFinding("wait/blind", actions.Note, "", "Ringside cannot wait for its return: it knows no SSH login, engine or Swift node there")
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

	last := arrival{missing: "no answer from it"}
	return []actions.Step{start, {
		Key: keyReturn, Target: j.seen.Target, Name: "wait until " + j.seen.Name + " is back", Looks: true, Undo: undoNothing, Timeout: j.params.Wait,
		Do: func(ctx context.Context, pr actions.Progress) error { return j.awaitReturn(ctx, pr, &last) },
		Done: func(context.Context) (bool, error) {
			switch {
			case last.missing != "":
				return false, actions.Observed(last.missing)
			case last.doubtful != nil:
				return true, actions.Unconfirmed("it answers again, but " + human.Few(last.doubtful, 3) + "; whether that is new is unknown")
			}
			return true, nil
		},
	}}
}

// arrival is how far a host is back.
type arrival struct {
	working  []string
	missing  string   // the first thing to wait for
	doubtful []string // what does not work, and was not seen before
}

// doubtPatience is how long a run waits for something that may have been broken before.
const doubtPatience = 30 * time.Second

func (j *job) awaitReturn(ctx context.Context, pr actions.Progress, last *arrival) error {
	lastMissing := time.Now()
	for {
		now := j.checkReturn(ctx)
		if ctx.Err() != nil {
			break
		}
		if now.missing != "" && now.missing != last.missing {
			pr.Log("waiting: %s", now.missing)
		}

		if *last = now; now.missing != "" {
			lastMissing = time.Now()
		} else if now.doubtful == nil || time.Since(lastMissing) > doubtPatience {
			pr.Log("back: %s", human.Few(now.working, 8))
			return nil
		}
		if retry.Sleep(ctx, pace) != nil {
			break
		}
	}
	return fmt.Errorf("not back within %s", human.Span(j.params.Wait))
}

// checkReturn asks the host first, so that Swift and the engines are not read while it boots.
func (j *job) checkReturn(ctx context.Context) arrival {
	was, system := j.seen.Carried, j.readSystem(ctx, survey.ReadLimit)
	oldBoot := cmp.Or(j.bootID, was.BootID)

	switch facts, err := systemOf(system, j.seen.Name); {
	case impact.IsSSHSilent(err):
		return arrival{missing: "SSH does not answer"}
	case err != nil && was.Answered:
		return arrival{missing: "SSH fails: " + fleet.Reason(err)}
	case facts != nil && oldBoot != "" && facts.BootID == oldBoot:
		return arrival{missing: "it has not restarted"}
	}
	return was.compare(picture{present.ReadPicture(ctx, j.env, []fleet.Target{j.seen.Target}, system)}.loadsOn(j.seen.Name))
}

func (was *carried) compare(loads []load) (now arrival) {
	for _, l := range loads {
		switch {
		case l.trouble == "":
			now.working = append(now.working, l.name)
		case slices.Contains(was.Broken, l.name):
		case l.vital || slices.Contains(was.Expected, l.name):
			now.missing = cmp.Or(now.missing, l.name+" "+l.trouble)
		default:
			now.doubtful = append(now.doubtful, l.name+" "+l.trouble)
		}
	}

	for _, name := range was.Expected {
		if !slices.Contains(now.working, name) {
			now.missing = cmp.Or(now.missing, name+" is not running")
		}
	}
	return now
}

func undoNothing(context.Context, actions.Progress) error { return nil }
