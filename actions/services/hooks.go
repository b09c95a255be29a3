package services

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"ringside/actions"
	"ringside/actions/reading/deployed"
	"ringside/backends/base/bound"
	"ringside/backends/base/evidence"
	"ringside/backends/base/human"
	"ringside/backends/base/proc"
	"ringside/backends/base/sanitize"
	"ringside/backends/fleet"
)

// Time limits of a hook. Users wait for the one before a rollback. An automatic rollback cannot be
// cancelled, so the one after it is short too.
const (
	hookLimit     = 10 * time.Minute
	hookLimitBack = 3 * time.Second
	hookLimitUndo = 30 * time.Second
)

// Hooks returns those of the named hooks that the service has.
func Hooks(s fleet.Service, names ...fleet.Hook) []fleet.Hook {
	return slices.DeleteFunc(names, func(h fleet.Hook) bool { return s.Hooks[h] == nil })
}

// Event is the moment of a run at which a hook is called.
type Event struct {
	Hook      fleet.Hook
	Run, By   string
	From, To  fleet.Colour
	Was, Will deployed.Release
}

// input returns what the command reads. Scripts rely on its names, so they never change.
func (e Event) input(s fleet.Service) ([]byte, error) {
	side := func(c fleet.Colour, r deployed.Release) map[string]string {
		return map[string]string{"colour": string(c), "image": r.Image, "version": r.Version, "digest": r.Digest}
	}
	return json.Marshal(map[string]any{"hook": e.Hook, "run": e.Run, "user": e.By, "service": s.Name, "environment": s.Environment,
		"engines": s.Engines, "from": side(e.From, e.Was), "to": side(e.To, e.Will)})
}

// Step returns the step that runs the hook. A resume repeats it only if it has not succeeded.
func (e Event) Step(s fleet.Service) actions.Step {
	limit := hookLimit
	if e.Hook == fleet.BeforeRollback {
		limit = hookLimitBack
	}
	hasSucceeded := false // a step that nests this one may be repeated
	return Stays(actions.Step{Target: s.Target(), Key: StepHook + "-" + string(e.Hook), Name: "run the hook " + string(e.Hook), Timeout: limit + time.Minute, Detached: true,
		Done: func(context.Context) (bool, error) { return hasSucceeded, nil },
		Do: func(ctx context.Context, pr actions.Progress) error {
			err := e.call(ctx, pr, s, limit)
			hasSucceeded = err == nil
			return err
		}})
}

// OnUndo returns a step that does nothing, and whose undo runs the hook. The run holds its lock
// meanwhile, so the hook is put off while ready fails.
func (e Event) OnUndo(s fleet.Service, ready func(context.Context) error) actions.Step {
	var passed, called bool // used by a single lane, so no race
	return actions.Step{Target: s.Target(), Key: StepUndoHook, Name: "prepare the hook " + string(e.Hook), Timeout: hookLimitUndo + time.Minute,
		Done:   func(context.Context) (bool, error) { return passed, nil },
		Undone: func(context.Context) (bool, error) { return called, nil },
		Do:     func(context.Context, actions.Progress) error { passed = true; return nil },
		Undo: func(ctx context.Context, pr actions.Progress) error {
			if err := ready(ctx); err != nil {
				return actions.NothingDone(fmt.Errorf("the hook was not called: %w", err))
			}
			pr.Detail("calling the hook")
			called = true
			return e.call(ctx, pr, s, hookLimitUndo)
		}}
}

// call runs the hook. The failure of a rollback's hook is only logged.
func (e Event) call(ctx context.Context, pr actions.Progress, s fleet.Service, limit time.Duration) error {
	argv := s.Hooks[e.Hook]
	if argv == nil {
		pr.Log("it is no longer configured")
		return nil
	}

	limited, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	input, err := e.input(s)
	if err == nil {
		err = RunLocally(limited, pr, argv, bytes.NewReader(append(input, '\n')))
	}
	if err != nil && limited.Err() != nil && ctx.Err() == nil {
		err = fmt.Errorf("timed out after %s", human.Span(limit))
	}

	if err != nil && (e.Hook == fleet.BeforeRollback || e.Hook == fleet.AfterRollback) {
		pr.Log("warning: it failed, which does not stop a rollback: %v", err)
		return nil
	}
	return err
}

// RunLocally runs a command of the user on this machine, and logs the end of its output.
func RunLocally(ctx context.Context, p actions.Progress, argv []string, input io.Reader, env ...string) error {
	out := bound.NewOutput(1 << 20)
	tail := new(evidence.Tail)
	both := io.MultiWriter(tail, out)
	cmd := proc.Command(ctx, argv[0], argv[1:]...)
	cmd.Stdin = input
	cmd.Stdout = both
	cmd.Stderr = both
	cmd.Env = append(os.Environ(), env...)
	err := proc.Run(cmd)
	if err != nil {
		evidence.Keep(ctx, evidence.Output{Source: argv[0], Lines: tail.Lines()})
	}

	said := strings.TrimSpace(sanitize.Lines(out.String())) // redact before truncating: half a secret would not be recognized
	said = strings.ToValidUTF8(said[max(0, len(said)-2000):], "")
	if _, long := out.All(); long != nil {
		p.Log("%s %v", argv[0], long)
	} else if said != "" {
		actions.LogToolOutput(p, said)
	}
	return err
}
