package hosts

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"ringside/actions"
	"ringside/backends/base/human"
	"ringside/backends/base/redact"
	"ringside/backends/base/retry"
	"ringside/backends/base/sanitize"
	"ringside/backends/base/secrets"
	"ringside/backends/fleet"
	"ringside/backends/ssh"
)

// contactLimit is how long to keep polling a job when its host does not answer.
const contactLimit = 2 * time.Minute

// slowestUpload is in bytes per second. Many hosts may share one link.
const slowestUpload = 16 << 10

var run = kind{
	Action: actions.Action{ID: RunID, Verb: "run", Title: "Run a command", Help: "Run a shell command on hosts.", Next: retryFailed,
		Menu: actions.Menu{Spoken: "run a command on"},
		Args: append([]actions.Arg{
			{Name: "command", Join: actions.JoinCommands, Help: "the command to run with sh", Required: true},
			{Name: "timeout", Help: "how long to wait for it on each host (default: 1h; 30s for a read-only command)", Check: duration},
			sudoArg,
		}, pacing...)},
	patience: 3 * time.Second,
	parse: func(args actions.Args, p *params) (err error) {
		switch p.typed = strings.TrimSpace(args["command"]); {
		case p.typed == "":
			return errors.New("the command is empty")
		case leftOver.MatchString(p.typed):
			return errors.New("the command contains " + secrets.Masked + ": replace it with the password")
		}
		p.Command, p.secrets = redact.Shell(p.typed)
		p.Timeout, err = human.ParseSpan(cmp.Or(args["timeout"], "1h"))
		return err
	},
	title: func(p *params, hosts string) string {
		return "run on " + hosts + p.privileges() + ": " + visible(p.Command)
	},
	step: runStep,
}

func duration(text string) error {
	if d, err := human.ParseSpan(text); err != nil || d <= 0 {
		return errors.New("it must be a duration such as 90s or 2h")
	}
	return nil
}

// visible formats a command on one line. It makes line breaks and control characters
// visible, because the user must see them before confirming.
func visible(command string) string {
	if sanitize.Line(command) != command {
		return sanitize.Line(strconv.Quote(command))
	}
	return command
}

func runStep(p *params, h *ssh.Host, earlier actions.StepRecord) actions.Step {
	job := ssh.Job{Host: h, ID: p.ID}
	return actions.Step{Name: "run on " + h.Spec().Name, Timeout: p.Timeout, Detached: true, Final: "its effects are unknown",
		Done: func(context.Context) (bool, error) { return false, nil },
		Undone: func(ctx context.Context) (bool, error) {
			s, err := state(ctx, job)
			return s.Phase == ssh.Absent, err
		},
		Do: func(ctx context.Context, progress actions.Progress) error {
			s, err := state(ctx, job)
			if err != nil {
				return actions.NothingDone(plain(err))
			}
			if s.Phase == ssh.Absent {
				if earlier.Unit != "" || len(earlier.Output) > 0 { // the job was seen running earlier
					return errors.New("the command ran before, but the host no longer has a record of the job; not started again")
				}
				if p.script(p.sudoOn(h)) == "" {
					return actions.NothingDone(errors.New("not started: the command's password was not recorded"))
				}
				if p.lacksInput() {
					return actions.NothingDone(errInputGone)
				}
				if err := p.checkMarker(ctx, h); err != nil {
					return err
				}
			}
			if s, err = follow(ctx, job, p.script(p.sudoOn(h)), p.input, s, progress); err != nil {
				return err
			}
			if len(earlier.Output) == 0 && len(s.Output) > 0 {
				progress.Log("%s", p.hide(p.hideInput(cleanOutput(s.Output))))
			}
			switch {
			case s.Phase == ssh.Vanished:
				return errors.New("finished without an exit code: it was killed, or the host restarted")
			case s.Code != 0:
				progress.Note(actions.Notes{actions.NoteExitCode: {strconv.Itoa(s.Code)}})
				return fmt.Errorf(exitCode, s.Code)
			}
			return nil
		}}
}

const exitCode = "exit code %d"

func state(ctx context.Context, job ssh.Job) (ssh.JobState, error) {
	ctx, cancel := context.WithTimeout(ctx, callLimit)
	defer cancel()
	return job.State(ctx)
}

// follow starts a job if it is absent and waits for it to finish, reconnecting as needed.
func follow(ctx context.Context, job ssh.Job, command string, input []byte, s ssh.JobState, progress actions.Progress) (ssh.JobState, error) {
	pause, heard := retry.Backoff{Min: 20 * time.Millisecond, Max: 2 * time.Second}, time.Now()
	for started := s.Phase != ssh.Absent; s.Phase == ssh.Absent || s.Phase == ssh.Running; {
		if !started {
			limited, cancel := context.WithTimeout(ctx, callLimit+time.Duration(len(input)/slowestUpload)*time.Second)
			err := job.Start(limited, command, input)
			cancel()
			if fleet.TroubleOf(err) == ssh.Failed && ctx.Err() == nil { // the host refused to start it
				return s, actions.NothingDone(plain(err))
			}
			started = err == nil
		}
		if !pause.Wait(ctx) {
			return s, abandon(ctx, job)
		}
		now, err := state(ctx, job)
		switch {
		case err == nil && now.Phase == ssh.Absent && started:
			return ssh.JobState{Phase: ssh.Vanished}, nil
		case err == nil:
			s, heard, started = now, time.Now(), now.Phase != ssh.Absent
			progress.Amount(s.Bytes, 0, "bytes")
		case time.Since(heard) > contactLimit:
			return s, actions.MayStillRun(fmt.Errorf("%s; the command may still be running: resume the run to find out", why(err)))
		}
	}
	return s, nil
}

// abandon stops a job only if the user cancelled the run. After a timeout, or when Ringside
// exits, the job keeps running: interrupting a package upgrade would do more harm.
func abandon(ctx context.Context, job ssh.Job) error {
	if !errors.Is(context.Cause(ctx), context.Canceled) {
		return actions.MayStillRun(errors.New("still running after the timeout; resume the run to keep waiting"))
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), callLimit)
	defer cancel()
	if err := job.Stop(ctx); err != nil {
		return actions.MayStillRun(fmt.Errorf("cancelled, but the command could not be stopped: %s", why(err)))
	}
	return errors.New("cancelled: the command was sent SIGTERM and has ended")
}

// retryFailed offers to rerun the command on the hosts where that is safe.
func retryFailed(rec actions.RunRecord) (actions.Next, bool) {
	var p params
	if rec.Back || json.Unmarshal(rec.Params, &p) != nil {
		return actions.Next{}, false
	}
	if p.InputSize > 0 { // without it, tee would empty its file
		return actions.Next{}, false
	}
	next := actions.Next{Action: RunID, Args: actions.Args{"command": p.Command}}
	for name, n := range map[string]int{"parallel": p.Parallel, "max-failures": p.StopAt} {
		if n > 0 {
			next.Args[name] = strconv.Itoa(n)
		}
	}
	if p.Timeout != time.Hour {
		next.Args["timeout"] = p.Timeout.String()
	}
	for i, o := range Outcomes(rec) {
		if o.Retry() {
			next.Targets = append(next.Targets, rec.Steps[i].Target)
		}
	}
	if len(p.Sudo) > 0 && !slices.ContainsFunc(next.Targets, func(t fleet.Target) bool { return !slices.Contains(p.Sudo, t.Name) }) {
		next.Args["sudo"] = "true"
	}
	next.Why = "the command failed or did not start on " + human.Count(len(next.Targets), "host")
	if p.masked() {
		next.Why += "; to retry, enter the password in place of " + secrets.Masked
	}
	return next, true
}

// Command returns the command that a run executed, with its secrets masked. It returns "" for
// any other kind of run.
func Command(rec actions.RunRecord) string {
	var p params
	if rec.Kind != RunID || json.Unmarshal(rec.Params, &p) != nil {
		return ""
	}
	return p.Command
}
