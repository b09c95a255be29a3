package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"

	"ringside/actions"
	plans "ringside/actions/sandboxes"
	"ringside/backends/base/retry"
	"ringside/backends/cloud"
	"ringside/backends/fleet"
	"ringside/backends/sandbox"
	"ringside/backends/watch"
	"ringside/views/cli"
)

func sandboxUp(a *cli.App) *cobra.Command {
	x, _ := a.Actions.Get(plans.UpID)
	c := &cobra.Command{Use: "up TEMPLATE", Annotations: cli.RunsPlans(), GroupID: "act", Args: cobra.ExactArgs(1), Short: "Create a sandbox from a template and print its addresses",
		Long: `Create a sandbox from one of the templates under sandboxes: in ringside.yaml.

Running the same command twice creates only one sandbox: the second run completes or
wakes it, and prints its addresses. If the sources or values have changed, it updates the
sandbox. --job implies --yes, and --output env prints the addresses as variables.`,
		Example: "  ringside sandbox up eval --owner tanaka --keep 3d --set VERSION=4.0\n  ringside sandbox up ci --job \"$CI_JOB_ID\" --keep 2h --wait-healthy --output env",
		ValidArgsFunction: func(*cobra.Command, []string, string) (out []cobra.Completion, _ cobra.ShellCompDirective) {
			a.Silence()
			f, _ := a.Load()
			for _, t := range fleet.Templates.Of(f) {
				out = append(out, t.Name)
			}
			return out, cobra.ShellCompDirectiveNoFileComp
		}}
	var vars []string
	for _, arg := range x.Args {
		switch {
		case arg.Name == "set":
			c.Flags().StringArrayVar(&vars, arg.Name, nil, arg.Help+"; may be repeated")
		case arg.Flag:
			c.Flags().Bool(arg.Name, false, arg.Help)
		default:
			c.Flags().String(arg.Name, "", arg.Help)
		}
	}
	allowEnv(a, c)
	c.RunE = a.Handle(func(ctx context.Context, args []string) error {
		values := actions.Args{}
		for _, arg := range x.Args {
			values[arg.Name] = c.Flag(arg.Name).Value.String()
		}
		values["set"] = strings.Join(vars, " ")
		if err := sandbox.CheckSet(values["set"]); err != nil { // checkArgs would print the secret
			return cli.Usagef("--set: %w", err)
		}
		if err := cli.CheckArgs(c, x, args, values); err != nil {
			return err
		}
		if c.Flag("job").Changed && values["job"] == "" {
			return cli.Usagef("--job is empty; check that its variable is set")
		}
		if values["job"] != "" {
			forJob(a, values["job"])
		}
		return upSandbox(ctx, a, args[0], values)
	})
	return c
}

// forJob confirms plans on behalf of a CI job, which cannot prompt anyone.
func forJob(a *cli.App, id string) {
	a.Flags.Yes, a.Flags.Reason = true, cmp.Or(a.Flags.Reason, "job "+id)
}

// upTries is the number of times up starts over after yielding to a concurrent up.
const upTries = 6

func upSandbox(ctx context.Context, a *cli.App, template string, args actions.Args) error {
	f, err := a.Load()
	if err != nil {
		return err
	}
	env := a.Env(f, func() *watch.State { return &watch.State{} }, "command")
	pause, waited := retry.Backoff{Min: 100 * time.Millisecond, Max: 3 * time.Second}, false
	for try := 1; ; pause.Wait(ctx) {
		plan, err := sandboxPlan(ctx, a, env, plans.UpID, []fleet.Target{plans.TemplateTarget(template)}, args)
		if errors.Is(err, sandbox.ErrDeleting) && try < upTries { // a concurrent up may be backing out
			try++
			continue
		} else if err != nil {
			return err
		}
		if holder := plans.Busy(ctx, env, plan.Targets[0]); holder != "" && !a.Flags.DryRun {
			if !waited {
				a.Complain("waiting for %s", holder)
			}
			waited = true
			continue
		}
		if a.Flags.DryRun {
			return a.CarryOut(ctx, env, cli.Job{Plan: plan})
		}
		tellNotes(a, plan)
		if !plan.Blocked() {
			if err := a.CheckAccepted(plan); err != nil { // no further try would change that
				return err
			}
		}
		refused := watchRefusal(plan, try == 1)
		out := a.Out
		a.Out = io.Discard // the result is the sandbox, not the run
		failed := cli.WithCode(a.CarryOut(ctx, env, cli.Job{Plan: plan}))
		a.Out = out
		s, err := ordered(ctx, a, plan)
		if errors.Is(err, sandbox.ErrAborted) { // the next launch would end in the same way
			return cmp.Or(failed, err)
		}

		// A run that backed out, or found the sandbox locked, left nothing behind.
		gaveWay := cli.CodeOf(failed) == cli.ExitFailed && (errors.Is(err, sandbox.ErrGone) || err == nil && s.Deleting) || cli.CodeOf(failed) == cli.ExitBlocked && !plan.Blocked()
		if try++; failed != nil && gaveWay && !refused.Load() && try <= upTries && !keepsLock(ctx, a, env) {
			continue
		}
		if err := cmp.Or(failed, err); err != nil {
			return err
		}
		return printSandboxes(a, []*plans.Row{{Sandbox: s, Now: a.Sandboxes.Now()}})
	}
}

// keepsLock reports whether our own run could not record its end. Another try would wait for it for ever.
func keepsLock(ctx context.Context, a *cli.App, env *actions.Env) bool {
	runner := a.Shutdown.Runner.Load()
	locks, _ := env.Ledger.Locks(ctx) // the next plan reports an error
	return runner != nil && slices.ContainsFunc(runner.Live(), func(r actions.RunRecord) bool {
		return slices.ContainsFunc(locks, func(l actions.Lock) bool { return l.Run == r.ID })
	})
}

// watchRefusal reports whether a cloud rejected the plan's first step. Retrying would not
// help, and could create a second instance. A name conflict is worth one more try, since
// the name may belong to the same sandbox, which the next plan would reuse.
func watchRefusal(plan *actions.Plan, first bool) *atomic.Bool {
	refused, do := new(atomic.Bool), plan.Steps[0].Do
	plan.Steps[0].Do = func(ctx context.Context, p actions.Progress) error {
		err := do(ctx, p)
		var e *fleet.Error
		refused.Store(errors.As(err, &e) && errors.Is(err, cloud.ErrRequest) && !(first && e.Trouble == cloud.Conflict))
		return err
	}
	return refused
}

// ordered reads the sandbox requested by an "up" plan.
func ordered(ctx context.Context, a *cli.App, plan *actions.Plan) (*sandbox.Sandbox, error) {
	h, err := plans.Ordered(a.Sandboxes, plan)
	if err != nil {
		return nil, err
	}
	ctx, cancel := a.Flags.WithReadLimit(ctx, sandbox.ReadLimitOf(h.Provider))
	defer cancel()
	s, _, err := h.Read(ctx)
	return s, err
}

// allowEnv makes a command also accept --output env.
func allowEnv(a *cli.App, c *cobra.Command) {
	c.PersistentPreRunE = func(*cobra.Command, []string) error {
		if a.Flags.Output == "env" {
			return a.StartLog()
		}
		return a.CheckFlags()
	}
}

var (
	notInVariable = regexp.MustCompile(`[^A-Z0-9]+`)
	notInValue    = regexp.MustCompile(`[^A-Za-z0-9.:_-]`)
)

// variables returns a sandbox's addresses as NAME=VALUE lines. They never need quoting, so
// a shell, a dotenv file and $GITHUB_ENV all read them the same way.
func variables(s *sandbox.Sandbox) string {
	var b strings.Builder
	seen := map[string]bool{}
	set := func(value any, name string) {
		if name = notInVariable.ReplaceAllString(strings.ToUpper("sandbox "+name), "_"); !seen[name] {
			fmt.Fprintf(&b, "%s=%s\n", name, notInValue.ReplaceAllString(fmt.Sprint(value), "_"))
		}
		seen[name] = true
	}
	set(s.Name, "name")
	for _, at := range s.Addresses() {
		set(at.Host, at.Service+" host")
		if at.Port != 0 {
			set(at.Port, at.Service+" port")
			set(at.Port, strings.TrimSuffix(fmt.Sprintf("%s port %d %s", at.Service, at.Inside, at.Protocol), " tcp"))
		}
	}
	return b.String()
}
