package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"

	"ringside/actions"
	"ringside/actions/hosts"
	"ringside/actions/runner"
	"ringside/actions/services"
	"ringside/actions/services/oneoff"
	"ringside/actions/verdict"
	"ringside/backends/base/safe"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
)

// Job is a plan about to be run.
type Job struct {
	Plan  *actions.Plan
	Asked []fleet.Target // the requested targets; the plan may omit some
	Run   string         // ID of the run to resume or roll back; "" for a new run
	Undo  bool
	Was   []actions.StepRecord // that run's steps before this attempt
}

func (j Job) title() string {
	switch {
	case j.Undo:
		return "roll back run " + j.Run + ": " + j.Plan.Title
	case j.Run != "":
		return "resume run " + j.Run + ": " + j.Plan.Title
	}
	return j.Plan.Title
}

// CarryOut shows a plan, confirms it, runs it and reports progress and results.
func (a *App) CarryOut(ctx context.Context, env *actions.Env, j Job) error {
	if a.HandsOver() {
		return a.handOver(j.forConsole())
	}
	if a.Flags.DryRun {
		rows := planRows(j)
		if a.Flags.Output == "table" {
			rows = foldWaves(j.Plan, rows)
		}
		if err := Emit(a, rows, planColumns); err != nil {
			return err
		}
		if j.Plan.Blocked() && a.Flags.Override == "" || j.Plan.Refused() {
			return ExitQuietly(ExitBlocked)
		}
		return ExitQuietly(ExitPlanned)
	}
	ok, err := a.approve(ctx, j)
	if err != nil {
		return err
	}
	news := make(chan struct{}, 1)
	r := a.NewRunner(env, func() {
		select {
		case news <- struct{}{}:
		default:
		}
	})
	id, err := r.Start(ctx, j.Plan, ok)
	if errors.Is(err, actions.ErrNothingToDo) {
		a.Complain("%v", err)
		return a.PrintResults(SkippedRows(j.Asked))
	}
	if err != nil {
		return err
	}
	a.Log.Info("run", "id", id, "kind", j.Plan.Kind, "title", j.title(), "targets", len(j.Plan.Targets))
	rec, err := a.follow(ctx, r, id, j, news)
	a.Log.Info("run ended", "id", id, "status", rec.Status, "error", rec.Error)
	var out error
	if rec.Kind == hosts.RunID && !j.Undo {
		outcomes, verdict := hosts.Outcomes(rec), strings.Join(verdict.Lines(&rec), "\n")
		for i := range outcomes {
			outcomes[i].Verdict = verdict
		}
		out = a.PrintOutcomes(outcomes)
	} else {
		out = a.PrintResults(resultRows(j, rec))
	}
	if rec.Status == actions.Sent {
		a.Complain("run %s: %s", rec.ID, rec.Error)
	}
	for _, line := range verdict.Lines(&rec) {
		fmt.Fprintln(a.Err, line)
	}
	a.suggest(rec)
	a.offerBuilt(rec)
	if err != nil {
		return err
	}
	return cmp.Or(out, a.leftBehind(ctx, rec))
}

// leftBehind returns an error if a run continued without some of its proxies. A script must
// not mistake that for success, since users of those proxies may still be on the other
// colour.
func (a *App) leftBehind(ctx context.Context, rec actions.RunRecord) error {
	skipped, leftOut := map[string]bool{}, map[fleet.Target]bool{}
	for _, s := range rec.Steps {
		if s.Target.Kind == fleet.KindProxy && s.Status == actions.Skipped {
			skipped[s.Target.Key()] = true
		}
		if s.Key == services.StepSwitch || s.Key == services.StepSwitchAgain {
			leftOut[s.Target] = s.Status == actions.Skipped && s.Error != ""
		}
	}
	if len(skipped) == 0 {
		return nil
	}
	late := slices.DeleteFunc(a.MissedSwitches(ctx), func(l actions.MissedSwitch) bool { return !skipped[l.Proxy.Key()] })
	if len(late) == 0 {
		for _, s := range rec.Steps {
			if leftOut[s.Target] { // the ledger did not take the missed switch
				return Exitf(ExitFailed, "the switch is incomplete on %s; once that is fixed, run: %s", s.Target.Name, a.settleLine(s.Target.Scope))
			}
		}
		return nil
	}
	var names []string
	for _, l := range late {
		names = append(names, l.Proxy.Name)
	}
	return Exitf(ExitFailed, "the switch to %s is incomplete on %s; once that is fixed, run: %s",
		late[0].Want, strings.Join(names, ", "), a.settleLine(late[0].Proxy.Scope))
}

// suggest prints the follow-up command for a finished run. It never runs that command.
func (a *App) suggest(rec actions.RunRecord) {
	n, ok := a.Actions.Next(rec)
	if !ok {
		return
	}
	a.Complain("%s\n  %s", n.Why, n.Advice().Line(a.SameFleet()))
}

// SameFleet returns the command-line prefix that selects the current fleet. A different
// fleet may have hosts with the same names.
func (a *App) SameFleet() string {
	switch {
	case a.Embedded != nil:
		return a.Embedded.Command
	case a.Flags.Config != "":
		return "ringside --config " + SingleQuoted(a.Flags.Config)
	}
	return "ringside"
}

func SingleQuoted(word string) string { return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'" }

// SafePoint is how long to wait for a safe point after a signal: the default step timeout
// plus time to record the result.
const SafePoint = actions.DefaultStepTimeout + 5*time.Second

// follow prints each step as it finishes, until the run ends. A signal cancels the run or
// stops it at a safe point; either outcome is recorded.
func (a *App) follow(ctx context.Context, r *runner.Runner, id string, j Job, news <-chan struct{}) (actions.RunRecord, error) {
	// Without a terminal, a lost SSH session only closes the pipes. The run continues with no
	// output.
	pipes := make(chan os.Signal, 1)
	signal.Notify(pipes, syscall.SIGPIPE)
	defer signal.Stop(pipes)
	told := map[int]time.Time{}
	for _, s := range j.Was {
		told[s.Index] = s.Ended
	}
	var rested time.Time
	var compared string
	lines := map[int]string{}
	tell := func() {
		for _, rec := range r.Live() {
			if rec.ID != id {
				continue
			}
			a.progress(rec, told)
			a.building(rec, lines)
			if rec.Comparing != "" && rec.Comparing != compared {
				fmt.Fprintf(a.Err, "%s comparing %s with before\n", a.Glyphs().Busy, rec.Comparing)
			}
			compared = rec.Comparing
			if rec.Resting.After(rested) {
				rested = rec.Resting
				fmt.Fprintf(a.Err, "%s the next wave starts at %s\n", a.Glyphs().Paused, rested.Local().Format(time.TimeOnly))
			}
		}
	}
	ended := make(chan struct{})
	safe.Go("wait for the run", func() { _, _ = r.Wait(context.Background(), id); close(ended) })
	stop := ctx.Done()
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	var waits WaitLines
	for {
		select {
		case now := <-tick.C:
			for _, rec := range r.Live() {
				if rec.ID != id {
					continue
				}
				if line := waits.Next(rec, now); line != "" && !oneoff.Is(rec.Kind) { // its command has the screen
					fmt.Fprintln(a.Err, a.Glyphs().Busy, line)
				}
			}
			continue
		case <-news:
			tell()
			continue
		case <-stop:
			stop = nil
			a.halt(r, id, context.Cause(ctx))
			continue
		case <-ended:
		}
		tell()
		rec, err := r.Wait(context.Background(), id)
		return rec, errors.Join(err, RunVerdict(rec))
	}
}

// halt cancels a run, or interrupts it and lets its running steps finish.
func (a *App) halt(r *runner.Runner, id string, cause error) {
	if errors.Is(cause, errCancelled) {
		r.Cancel(id)
		a.Complain("cancelling run %s; press ctrl-c again to quit now", id)
		return
	}
	now, cancel := context.WithCancel(context.Background())
	cancel()
	_ = r.Interrupt(now) // returns immediately; ensures the message below is accurate
	safe.Go("interrupt the run", func() {
		ctx, cancel := context.WithTimeout(context.Background(), SafePoint)
		defer cancel()
		if err := r.Interrupt(ctx); err != nil {
			a.Complain("%v", err)
		}
	})
	a.Complain("interrupted: run %s will start no new steps and will stop at a safe point", id)
}

// RunVerdict converts a run's outcome to an exit code and a hint about what to do next.
func RunVerdict(rec actions.RunRecord) error {
	switch {
	case rec.Paused() != nil:
		return pausedError(rec)
	case rec.Status == actions.Interrupted && !slices.ContainsFunc(rec.Steps, func(s actions.StepRecord) bool { return s.Final == "" }):
		return Exitf(ExitCancelled, "run %s was interrupted and cannot be undone; to continue: %s", rec.ID, advice.Command("runs resume", rec.ID))
	case rec.Status == actions.Interrupted:
		return Exitf(ExitCancelled, "run %s was interrupted; to continue: %s; to undo it: %s", rec.ID, advice.Command("runs resume", rec.ID), advice.Command("runs rollback", rec.ID))
	case rec.Status == actions.Cancelled && !rec.CanUndo():
		return Exitf(ExitCancelled, "run %s was cancelled and has nothing that can be undone; to continue: %s", rec.ID, advice.Command("runs resume", rec.ID))
	case rec.Status == actions.Cancelled:
		return Exitf(ExitCancelled, "run %s was cancelled; to undo its finished steps: %s", rec.ID, advice.Command("runs rollback", rec.ID))
	case rec.Status == actions.Failed:
		return Exitf(ExitFailed, "run %s failed: %s", rec.ID, rec.Error)
	}
	return nil
}

// pausedError says what changed, and how to go on.
func pausedError(rec actions.RunRecord) error {
	why, ways := "new since the plan was made", "to review that and continue: "
	if rec.PausedForLosses() {
		why, ways = "this no longer works", "to continue once it is fixed, or to accept it: "
	}

	ways += advice.Command("runs resume", rec.ID).String()
	if rec.Back {
		ways = "to review that and continue: " + advice.Command("runs rollback", rec.ID).String()
	} else if rec.CanUndo() {
		ways += "\nto undo it: " + advice.Command("runs rollback", rec.ID).String()
	}
	return Exitf(ExitFailed, "run %s paused; %s:\n  %s\n%s", rec.ID, why, strings.Join(rec.Paused(), "\n  "), ways)
}

// progress prints the steps that finished since the last call. told holds the end time of
// each step already printed.
func (a *App) progress(rec actions.RunRecord, told map[int]time.Time) {
	g := a.Glyphs()
	signs := map[actions.Status]string{actions.Succeeded: g.Good, actions.Skipped: g.Off, actions.Failed: g.Bad,
		actions.Cancelled: g.Off, actions.RolledBack: g.Good, actions.Sent: g.Warn}
	for _, s := range rec.Steps {
		sign, over := signs[s.Status]
		if !over || s.Ended.IsZero() || s.Ended.Equal(told[s.Index]) {
			continue
		}
		told[s.Index] = s.Ended
		line := fmt.Sprintf("%s %-9s %s", sign, s.Status, s.Name)
		if d := s.Ended.Sub(s.Started); !s.Started.IsZero() {
			line += fmt.Sprintf("  %.1fs", d.Seconds())
		}
		if s.Error != "" {
			line += ": " + s.Why()
		}
		fmt.Fprintln(a.Err, line)
		if rec.Kind == hosts.RunID || oneoff.Is(rec.Kind) || len(rec.Steps) > actions.ManyTargets && s.Status != actions.Failed {
			continue // the output is available from "ringside runs show"
		}
		if s.Target.Kind == fleet.KindBuild { // the build's log was shown while it ran
			s.Output = s.Output[max(0, len(s.Output)-5):]
		}
		for _, o := range s.Output {
			fmt.Fprintln(a.Err, "    "+o)
		}
	}
}
